"""Adds up the JUnit files in build/ and prints 'N passed, N failed'; exits 1 unless all is well."""

from __future__ import annotations

import sys
import xml.etree.ElementTree as ET
from pathlib import Path


def main() -> int:
    passed = failed = 0
    for file in sorted(Path("build").rglob("*.xml")):
        for case in ET.parse(file).iter("testcase"):  # noqa: S314 - written by our own tests
            if problems := case.findall("failure") + case.findall("error"):
                failed += 1
                # A long log may be cut in the middle, so the causes are repeated at its end.
                print(f"failed: {case.get('name')}: {problems[0].get('message', '')[:600]}")
            elif case.find("skipped") is None:
                passed += 1
    print(f"{passed} passed, {failed} failed")
    return 1 if failed or not passed else 0


if __name__ == "__main__":
    sys.exit(main())
