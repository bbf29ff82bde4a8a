"""Reads the files of earlier releases from git."""

import subprocess
from pathlib import Path

import pytest
from prerequisites import require

ROOT = Path(__file__).resolve().parents[3]
# The commit whose recorded/ describes each release. For 0.1.0 that is the first one with a record.
COMMITS = {
    "0.1.0": "c9350467",
    "0.2.0": "866e7a2e",
    "0.3.0": "7f729239",
    "0.4.0": "28a6eb29",
    "0.5.0": "79680ff5",
    "0.6.0": "feb1b0dd",
}


def show(commit, path):
    """A file's text, or the names in a folder. Skips the test in a clone without that commit."""
    require("git")
    found = subprocess.run(["git", "cat-file", "-e", commit], cwd=ROOT, capture_output=True)
    if found.returncode != 0:
        pytest.skip(f"needs a git clone that contains commit {commit}")
    command = ["git", "show", f"{commit}:{path}"]
    return subprocess.run(command, cwd=ROOT, capture_output=True, check=True).stdout.decode("utf-8")
