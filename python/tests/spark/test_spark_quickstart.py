"""docs/spark-quickstart.md, followed with the package from a wheel."""

import os
import re
import sys
from pathlib import Path

import pytest
from drivers import run_program
from wheel_site import use_wheel

from pgbaton import _assemble
from pgbaton.demo._java import java_for_spark

pytestmark = pytest.mark.proof

PAGE = (_assemble.source_root() / "docs" / "spark-quickstart.md").read_text("utf-8")


def blocks(language):
    return re.findall(rf"```{language}\n(.*?)```", PAGE, re.DOTALL)


def test_the_program_prints_what_the_page_shows(empty_dsn, tmp_path, monkeypatch):
    use_wheel(tmp_path, monkeypatch)
    (tmp_path / "words.py").write_text(blocks("python")[0])
    monkeypatch.setenv("PATH", str(Path(sys.executable).parent), prepend=os.pathsep)
    monkeypatch.setenv("PGBATON_DSN", empty_dsn)
    monkeypatch.setenv("SPARK_LOCAL_HOSTNAME", "localhost")
    monkeypatch.delenv("PYSPARK_PYTHON", raising=False)
    with java_for_spark():
        done = run_program(["bash", "-ec", re.sub("pip install.*", "", "".join(blocks("sh")))])
    assert done.returncode == 0, done.stderr[-3000:]
    assert blocks("text")[0] in done.stdout
