"""A default name stands for one function in its queue."""

import importlib
import runpy
import sys

import pytest

REMOVE = """
from pgbaton import task

@task({arguments})
def remove(id: int): ...
"""
IN_A_TEST = """
from pgbaton import task

def test():
    @task("accounts")
    def remove(id: int): ...
    return remove

kept = test()
"""


@pytest.fixture
def load(tmp_path, monkeypatch):
    """Writes a module and imports it."""
    monkeypatch.syspath_prepend(tmp_path)

    def load(name, arguments="'accounts'", source=REMOVE):
        (tmp_path / f"{name}.py").write_text(source.format(arguments=arguments))
        importlib.invalidate_caches()
        return importlib.import_module(name)

    yield load
    for file in tmp_path.glob("*.py"):
        sys.modules.pop(file.stem, None)


def test_a_namesake_in_another_module_is_refused(load):
    users = load("app_users")
    with pytest.raises(ValueError, match=r"app_comments\.remove and app_users\.remove .* accounts"):
        load("app_comments")
    assert importlib.reload(users).remove.name == "remove"


def test_a_shared_decorator_hides_no_namesake(load):
    load(
        "app_tools", source="import functools\ndef logged(f): return functools.wraps(f)(lambda: 0)"
    )
    source = "import app_tools" + REMOVE.replace("def ", "@app_tools.logged\ndef ")
    load("app_users", source=source)
    with pytest.raises(ValueError, match=r"app_users\.remove"):
        load("app_comments", source=source)


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        ("'comments'", ("comments", "remove")),
        ("'accounts', 'comments.remove'", ("accounts", "comments.remove")),
        ("'accounts', 'remove'", ("accounts", "remove")),
    ],
)
def test_another_queue_or_an_explicit_name_is_accepted(load, arguments, expected):
    load("app_users")
    second = load("app_comments", arguments).remove
    assert (second.queue, second.name) == expected


@pytest.mark.parametrize("name", ["__main__", "__mp_main__", "app.users"])
def test_one_file_may_be_loaded_under_several_names(load, tmp_path, name):
    users = load("app_users")
    (link := tmp_path / "current").symlink_to(tmp_path)
    again = runpy.run_path(str(link / "app_users.py"), run_name=name)["remove"]
    assert again.name == importlib.reload(users).remove.name == "remove"


def test_tasks_inside_functions_and_of_unloaded_modules_do_not_count(load):
    first = load("app_test_a", source=IN_A_TEST).kept
    load("app_users")
    second = load("app_test_b", source=IN_A_TEST).kept
    del sys.modules["app_users"]
    assert first.name == second.name == load("app_comments").remove.name
