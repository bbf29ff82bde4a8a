"""The scheduler's private state is changed only on the versions of Spark that the tests run on."""

import re
from types import SimpleNamespace

import pytest

from pgbaton import _assemble
from pgbaton.spark._work.driver.placeholder import TESTED_VERSIONS, JobPlaceholder

ROOT = _assemble.source_root()


def test_the_tested_versions_are_those_of_the_makefile_and_the_lock():
    [older] = re.findall(r"^OLDER_PYSPARKS := (.*)", (ROOT / "Makefile").read_text(), re.MULTILINE)
    lock = (ROOT / ".ci" / "constraints.txt").read_text()
    versions = [*older.split(), *re.findall(r"^pyspark==(\S+)", lock, re.MULTILINE)]
    assert {".".join(version.split(".")[:2]) for version in versions} == set(TESTED_VERSIONS)


@pytest.mark.parametrize("version", ["3.4.4", "4.10.1", "4.4.0-preview1", "5.0.0"])
def test_another_version_gets_one_warning_instead(version, caplog):
    placeholder = JobPlaceholder(SimpleNamespace(version=version))
    for _ in range(2):
        placeholder.hold()
        placeholder.check()
    placeholder.close()
    [warning] = caplog.messages
    assert "cancelling Spark jobs cannot end this call" in warning
    assert warning.endswith(f"(that is not tested with Spark {version})")
