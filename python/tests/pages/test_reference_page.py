"""The generated reference pages say what the comments and docstrings say."""

from __future__ import annotations

import importlib

import pytest
from sessions import Session

from pgbaton import _assemble

pytestmark = pytest.mark.slow


ROOT = _assemble.source_root()


def test_it_is_current(db: Session, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.syspath_prepend(str(ROOT / "python" / "docs"))
    page = importlib.import_module("reference").page(db.conn)
    written = (ROOT / "docs" / "reference.md").read_text("utf-8")
    assert written.split() == page.split(), "run `make docs`"


def test_the_python_reference_is_current(monkeypatch):
    monkeypatch.syspath_prepend(str(ROOT / "python" / "docs"))
    for name, page in importlib.import_module("python_reference").pages().items():
        assert (ROOT / "docs" / name).read_text("utf-8") == page, "run `make docs`"
