"""The one test of the sentences that explain waits and findings. Others assert kinds and actions.

It plays the scenes of wording.txt, whose head explains the format. To approve a new wording, run it
with PGBATON_APPROVE=1 and without xdist, and read the diff of that file.
"""

import os
import re
import textwrap
from pathlib import Path

import psycopg
import pytest
from sessions import Clock

from pgbaton import _assemble
from pgbaton.cli._actions import command_of

pytestmark = pytest.mark.slow

TRANSCRIPT = Path(__file__).with_name("wording.txt")
SETUP, *SCENES = re.split(r"(?m)^(?=## )", TRANSCRIPT.read_text("utf-8"))
OPTIONS = "-c search_path=public,pgbaton -c timezone=UTC"


def play(script, conn, other):
    """The script with the answers that the database gives."""
    played = ""
    for step in re.findall(r"(?m)^(?!>).*\n(?: .*\n)*", script):
        played += step
        if step.startswith("?"):
            for row in conn.execute(step[1:]):
                text = " | ".join(str(value) for value in row if value is not None)
                text = re.sub(rf"(?<=session |process ){other.info.backend_pid}\b", "PID", text)
                lines = textwrap.wrap(text, 116, subsequent_indent="  ", break_on_hyphens=False)
                played += "".join(f"> {line}\n" for line in lines)
        elif step.startswith("&"):
            other.execute(step[1:])
        elif step.strip() and not step.startswith("#"):
            conn.execute(step)
    return played


@pytest.mark.parametrize("scene", SCENES, ids=lambda scene: scene[3:].partition("\n")[0])
def test_the_wording_is_the_approved_one(dsn, scene):
    with (
        psycopg.connect(dsn, autocommit=True, options=OPTIONS) as conn,
        Clock(conn),
        psycopg.connect(dsn, options=OPTIONS) as other,
    ):
        play(SETUP, conn, other)
        played = play(scene, conn, other)
    if os.environ.get("PGBATON_APPROVE"):
        TRANSCRIPT.write_text(TRANSCRIPT.read_text("utf-8").replace(scene, played), "utf-8")
    else:
        assert played == scene


def test_every_kind_of_wait_cause_has_a_scene(conn):
    files = _assemble.function_files(_assemble.source_root())
    source = "".join(file.read_text("utf-8") for file in files)
    kinds = set(re.findall(r"_wait_cause\(\s*'([a-z ]+)'", source))
    kinds |= {hold for (hold,) in conn.execute("select hold from pgbaton._hold_statuses()")}
    shown = re.findall(r"(?m)^> \[([a-z, ]+)\]", TRANSCRIPT.read_text("utf-8"))
    assert kinds - set(", ".join(shown).split(", ")) == set()


def test_every_action_of_a_finding_can_be_pasted():
    actions = set(re.findall(r"→(?:\n>)? +(\w+)", TRANSCRIPT.read_text("utf-8")))
    actions -= {"act_on_jobs", "find_jobs", "repair_sequences"}  # a filter, or no argument at all
    assert [one for one in actions if "select pgbaton." in command_of(one, {})] == []


def test_every_kind_of_finding_has_a_scene(conn):
    kinds = {kind for (kind,) in conn.execute("select kind from pgbaton._finding_kinds()")}
    assert kinds == set(re.findall(r"(?m)^> \{([a-z -]+)\}", TRANSCRIPT.read_text("utf-8")))
