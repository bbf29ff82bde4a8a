"""Runs sqlfluff on the SQL that differs from the last release's; part of `make lint`.

sqlfluff checks each file alone, and `make proof` checked all those of the release. So the result
does not depend on branches, or on which later commits were checked. Everything is linted if git
does not have the release, or if sqlfluff's version, settings or folders have changed since.
"""

from __future__ import annotations

import argparse
import re
import subprocess
import sys
from contextlib import suppress
from importlib.metadata import version
from pathlib import Path

SUFFIXES = (".sql", ".pg")
OWN_SETTINGS = (".sqlfluff", ".sqlfluffignore")
SHARED_SETTINGS = ("pep8.ini", "pyproject.toml", "setup.cfg", "tox.ini")
SECTION = r"^\[(tool\.)?sqlfluff"


def git(*arguments: str, good_exits: tuple[int, ...] = (0,)) -> str:
    done = subprocess.run(["git", *arguments], capture_output=True, text=True, check=False)
    if done.returncode not in good_exits:
        raise OSError(done.stderr)
    return done.stdout


def last_release() -> str:
    """The commit whose subject is "Release X.Y.Z"; a name that git refuses if there is none."""
    with suppress(OSError):
        if commit := git("log", "-1", "--format=%H", "--grep=^Release [0-9][0-9.]*$").strip():
            return commit
    return "no release"


def has_settings(file: Path, release: str) -> bool:
    """Whether sqlfluff reads settings from this file, now or in the release."""
    if file.name not in SHARED_SETTINGS:
        return file.name in OWN_SETTINGS
    searches = (("--untracked", SECTION), (SECTION, release))
    return any(git("grep", "-E", *each, "--", str(file), good_exits=(0, 1)) for each in searches)


def changed_files(commit: str) -> list[Path]:
    """Those that differ from the commit's, including deleted and untracked ones."""
    names = git("diff", "-z", "--name-only", "--no-renames", commit, "--")
    names += git("ls-files", "-z", "--others", "--exclude-standard")
    return sorted({Path(name) for name in names.split("\0") if name})


def paths_to_lint(folders: list[str], release: str) -> list[str]:
    """The files that have changed, committed or not; or the whole folders."""
    try:
        changed = changed_files(release)
        then = git("show", f"{release}:.ci/constraints.txt", f"{release}:Makefile").splitlines()
    except OSError:
        return folders
    now = {f"sqlfluff=={version('sqlfluff')}", f"LINTED_SQL := {' '.join(folders)}"}
    if not now.issubset(then) or any(has_settings(file, release) for file in changed):
        return folders
    return [
        str(file)
        for file in changed
        if file.suffix.lower() in SUFFIXES and file.exists()
        if any(map(file.is_relative_to, folders))
    ]


def lint(paths: list[str]) -> int:
    if not paths:  # sqlfluff would take the current folder
        return 0
    command = [sys.executable, "-m", "sqlfluff", "lint", "--processes", "0", *paths]
    done = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
    # It warns of each named file that a .sqlfluffignore lists.
    print(re.sub(r"(?m)^WARNING +Exact file path .*\n", "", done.stdout), end="")
    return done.returncode


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folders", nargs="+")
    parser.add_argument("--since", metavar="COMMIT", help="instead of the last release")
    args = parser.parse_args()
    paths = paths_to_lint(args.folders, args.since or last_release())
    print("sqlfluff:", "all files" if paths == args.folders else f"{len(paths)} changed files")
    return lint(paths)


if __name__ == "__main__":
    sys.exit(main())
