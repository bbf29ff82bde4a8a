"""A stored error leads to the application's line."""

import json
from functools import partial

import pytest

from pgbaton import Client, Worker, task
from pgbaton._runtime.frames import OURS
from pgbaton._runtime.outcomes import message_of

pytestmark = pytest.mark.slow


def in_a_library() -> None:
    json.loads("{")


async def in_pgbaton() -> None:
    Client()


@pytest.mark.parametrize("function", [in_a_library, in_pgbaton])
def test_message_and_stack_name_the_applications_line(dsn, client, function):
    failing = task("mail", max_attempts=1)(function)
    job_id = failing.enqueue(client)
    worker = Worker(dsn)
    worker.add(failing)

    @worker.around
    def hook(job):
        yield

    worker.run(burst=True)
    [attempt] = client.job_attempts(job_id)
    line, name = function.__code__.co_firstlineno + 1, function.__name__
    assert attempt.error_message.endswith(f"({__file__}:{line} in {name})")
    above, found, _ = attempt.error_stack.partition(f'File "{__file__}", line {line}, in {name}')
    assert found
    assert above.startswith("Traceback")
    assert OURS not in above


def test_an_installed_application_is_told_from_its_libraries():
    call = partial(int, "x")
    for path in ("httpx/api.py", "shop/mail.py", "shop/tasks.py", "django/tasks/base.py"):
        code = compile("lambda: call()", f"/venv/site-packages/{path}", "eval")
        call = eval(code, {"call": call})  # noqa: S307
    with pytest.raises(ValueError, match="invalid literal") as caught:
        call()
    error = caught.value.with_traceback(caught.tb.tb_next)  # without this test's frame
    assert "(/venv/site-packages/shop/mail.py:1 " in message_of(error)
