"""docs/defaults.md states the defaults that a new queue, job and worker have."""

import inspect
import re
from datetime import timedelta

from pgbaton import Client, Worker, _assemble

PAGE = (_assemble.source_root() / "docs" / "defaults.md").read_text("utf-8")


def stated(section):
    text = PAGE.split(f"## {section}\n")[1].split("\n## ")[0]
    return {name: value_of(cell) for name, cell in re.findall(r"(?m)^\| `(\w+)` \| (.*?) \|", text)}


def value_of(cell):
    if duration := re.fullmatch(r"(\d+) (seconds|minutes|days)", cell):
        return timedelta(**{duration[2]: int(duration[1])})
    return int(cell) if cell.isdigit() else {"none": None, "false": False}.get(cell, cell)


def test_those_of_a_queue_and_a_job(db):
    client = Client(connection=db.conn)
    client.create_queue("mail")
    [queue] = client.list_queues()
    defaults = stated("Queues")
    assert len(defaults) == 6
    assert {name: getattr(queue, name) for name in defaults} == defaults
    assert client.get_job(client.enqueue_job("mail")).priority == stated("Tasks")["priority"]


def test_those_of_a_worker():
    defaults, parameters = stated("Workers"), inspect.signature(Worker).parameters
    assert len(defaults) == 4
    assert {name: parameters[name].default for name in defaults} == defaults
