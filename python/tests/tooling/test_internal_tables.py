"""Only the files of internal_tables.txt name an internal table."""

import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
ALLOWED = Path(__file__).with_name("internal_tables.txt")
SCHEMA = "".join(file.read_text("utf-8") for file in ROOT.glob("sql/schema/*.sql"))
TABLES = set(re.findall(r"create (?:unlogged )?table pgbaton\.(\w+)", SCHEMA)) - {"audit"}
USE = re.compile(
    rf"\b(?:from|join|update|into|table|only|truncate|on)\s+pgbaton\.({'|'.join(TABLES)})\b"
    r"(?![.(]| import)"
)


def tables_by_file():
    paths = [*ROOT.glob("pgtap/**/*.pg"), *ROOT.glob("pgtap/**/*.sql")]
    paths += [*ROOT.glob("python/tests/**/*.py"), *ROOT.glob("python/tests/**/*.sql")]
    found = {p.relative_to(ROOT).as_posix(): USE.findall(p.read_text("utf-8")) for p in paths}
    return {file: sorted(set(tables)) for file, tables in sorted(found.items()) if tables}


def is_allowed(file):
    entries = [line for line in ALLOWED.read_text("utf-8").splitlines() if re.match(r"\w", line)]
    return any(map(Path(file).is_relative_to, entries))


def test_other_tests_use_public_calls_or_the_helpers():
    found = tables_by_file()
    assert "span" in found["python/tests/helpers/internals.py"]
    others = [f"{file}: {found[file]}" for file in found if not is_allowed(file)]
    assert not others, "\n".join([f"See the head of {ALLOWED.name}:", *others])
