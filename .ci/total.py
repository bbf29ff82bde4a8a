"""Sums up the JUnit files and the stages of .ci/run; exits 1 unless all is well.

It reads the folders that it is given, or build/. The last line is 'N passed, N failed'.
"""

from __future__ import annotations

import sys
import xml.etree.ElementTree as ET
from collections import defaultdict
from pathlib import Path

STAGES = "stages.txt"
"""A line for each stage: its name, seconds and exit code."""
WITHOUT_TESTS = {"set-up", "lint", "demo"}
SLOWEST = 20


def read_stages(folders: list[Path]) -> list[tuple[str, int, int]]:
    files = [file for folder in folders for file in folder.glob(STAGES)]
    lines = [line for file in files for line in file.read_text().splitlines()]
    return [(name, int(seconds), int(code)) for name, seconds, code in map(str.split, lines)]


def read_cases(folders: list[Path]) -> list[ET.Element]:
    files = sorted(file for folder in folders for file in folder.rglob("*.xml"))
    # Our own tests wrote them.
    return [case for file in files for case in ET.parse(file).iter("testcase")]  # noqa: S314


def print_slowest(cases: list[ET.Element]) -> None:
    seconds: dict[str, float] = defaultdict(float)
    for case in cases:
        if time := case.get("time"):
            seconds[case.get("classname", "")] += float(time)
    for name in sorted(seconds, key=lambda name: -seconds[name])[:SLOWEST]:
        print(f"slow file: {seconds[name]:5.0f} s  {name}")


def main() -> int:
    folders = [Path(name) for name in sys.argv[1:] or ["build"]]
    cases, stages = read_cases(folders), read_stages(folders)
    print_slowest(cases)
    for name, seconds, code in stages:
        print(f"stage {name}: {seconds} s{', FAILED' if code else ''}")
    passed = failed = 0
    for case in cases:
        if problems := case.findall("failure") + case.findall("error"):
            failed += 1
            # A long log may be cut in the middle, so the causes are repeated at its end.
            print(f"failed: {case.get('name')}: {problems[0].get('message', '')[:600]}")
        elif case.find("skipped") is None:
            passed += 1
    print(f"{passed} passed, {failed} failed")
    needs_tests = not stages or any(name not in WITHOUT_TESTS for name, _, _ in stages)
    return int(bool(failed or any(code for _, _, code in stages) or (needs_tests and not passed)))


if __name__ == "__main__":
    sys.exit(main())
