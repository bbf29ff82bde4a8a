"""Users' text cannot forge a log line or reach a terminal as an escape code."""

import logging
import re
from pathlib import Path

import pytest

import pgbaton
from pgbaton._util.log_filter import LOGGERS, Block

TEXT = "k\x1b[31m\x9b\r\nforged"
ESCAPED = r"k\x1b[31m\x9b\r\nforged"


def test_every_logger_is_filtered():
    source = "".join(f.read_text("utf-8") for f in Path(pgbaton.__file__).parent.rglob("*.py"))
    assert set(re.findall(r'getLogger\("(pgbaton[^"]*)"\)', source)) <= set(LOGGERS)


@pytest.mark.parametrize("name", LOGGERS)
def test_arguments_are_escaped(name, caplog):
    logging.getLogger(name).error("%s %s %r %d", TEXT, ValueError(TEXT), TEXT, 7)
    assert caplog.messages == [f"{ESCAPED} {ESCAPED} '{ESCAPED}' 7"]


def test_a_block_keeps_its_lines_indented(caplog):
    logging.getLogger("pgbaton.worker").error("%s", Block("a\x1b\nb"))
    assert caplog.messages == ["a\\x1b\n  b"]


@pytest.mark.slow
def test_a_failure_in_a_worker(dsn, caplog):
    with pgbaton.Client(dsn) as client:
        client.create_fifo_queue("q", max_attempts=1)
        client.enqueue_job("q", singleton_key=TEXT)
    worker = pgbaton.Worker(dsn)

    @worker.handler("q")
    def handle(job):
        raise ValueError(job.singleton_key)

    worker.run(burst=True)
    text = "\n".join(map(logging.Formatter().format, caplog.records))
    assert ESCAPED in text
    assert "Traceback" in text
    assert not re.search("[\x1b\x9b\r]|\nforged", text)
