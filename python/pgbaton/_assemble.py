"""Builds the install and upgrade scripts from sql/, functions/ and migrations/.

Needs only the standard library: `python3 python/pgbaton/_assemble.py OUTDIR` works without a venv.
"""

from __future__ import annotations

import atexit
import hashlib
import json
import re
import sys
from functools import cache
from importlib import resources
from importlib.resources.abc import Traversable
from pathlib import Path
from tempfile import TemporaryDirectory

ROLES_OF = {
    "internal": "",
    "queue": "pgbaton_operator",
    "producer": "pgbaton_producer",
    "worker": "pgbaton_worker",
    "operator": "pgbaton_operator",
    "monitor": "pgbaton_monitor",
    "stream": "pgbaton_monitor",
    "spark": "pgbaton_producer",
}
# The folder of the functions that only this package calls, by audience. The manual leaves them out.
PACKAGE = "package"
# Every version of the extension updates to this one by an empty script, and from it by the upgrade.
ANY_VERSION = "any"
# Starts each transaction that installs or upgrades: a second one waits, then sees the first's work.
SERIALIZE = (
    "set transaction isolation level read committed;\n"
    "do $$ begin perform pg_catalog.pg_advisory_xact_lock("
    "pg_catalog.hashtextextended('pgbaton.install', 0)); end $$;\n"
)
# How long a concurrent index build waits for each open transaction. Nobody waits behind it.
INDEX_LOCK_TIMEOUT = "30s"

_CONTROL = "sql/pgbaton.control"
_VERSIONS = "migrations/versions.txt"
_STAMP = "comment on schema pgbaton is 'pgbaton @version@ build @build@';\n"
_VERSION = re.compile(r"^default_version = '([^']+)'", re.MULTILINE)
_VERSION_FORM = re.compile(r"[0-9]+\.[0-9]+\.[0-9]+(\.dev[0-9]+)?")
_CREATE = re.compile(r"^create or replace function pgbaton\.(\w+)", re.MULTILINE)
_TABLE = re.compile(r"^create (?:unlogged )?table pgbaton\.(\w+)", re.MULTILINE)
_CALL = re.compile(r"\bpgbaton\.(\w+)\s*\(")
_OR_REPLACE = re.compile(r"^create or replace ", re.MULTILINE)
_FUNCTION = re.compile(
    r"(?P<description>(?:--[^\n]*\n)+)"
    r"create or replace function (?P<name>[\w.]+)\((?P<parameters>.*?)\)\s+(?:returns|language) ",
    re.DOTALL,
)
_DEFAULT_OR_COMMENT = re.compile(r"\sdefault\s+(?:'[^']*'|[^,])*|--[^\n]*")
_COMMENT_ON = re.compile(r"^comment on (\w+) (\S+) is\s+'((?:[^']|'')*)';", re.MULTILINE)
_LINE_COMMENT = re.compile(r"^ *--.*", re.MULTILINE)
_LOCKS = re.compile(r"^-- locks: (.*)", re.MULTILINE)
_APPLY = re.compile(r"^-- apply: (.*)\n", re.MULTILINE)
_APPLY_MODES = ("always", "before the locks", "concurrently", "never", "unless replicated")
_INDEX = re.compile(
    r"^create (?P<kind>(?:unique )?index) if not exists (?P<name>\w+)"
    r" (?P<definition>on pgbaton\.(?P<relation>\w+) [^;]+);",
    re.MULTILINE,
)
_PLACEHOLDER = re.compile(r"'@(\w+)@'")


class SourceError(Exception):
    """The source tree breaks one of its own rules."""


def source_root() -> Path:
    """The checkout this file stands in, else the copy a wheel carries, or a zip."""
    here = Path(__file__).resolve().parent
    for root in (here.parents[1], here / "_sql"):
        if (root / _CONTROL).is_file():
            return root
    if __package__ and (resources.files(__package__) / "_sql").is_dir():
        return _unpacked(__package__)
    raise SourceError(f"no {_CONTROL} beside {here}")


@cache
def _unpacked(package: str) -> Path:
    """The same files outside of the zip that this is imported from, until the process ends."""
    folder = TemporaryDirectory(prefix="pgbaton-sql-")
    atexit.register(folder.cleanup)
    _unpack(resources.files(package) / "_sql", Path(folder.name))
    return Path(folder.name)


def _unpack(packed: Traversable, target: Path) -> None:
    for member in packed.iterdir():
        if member.is_dir():
            (target / member.name).mkdir()
            _unpack(member, target / member.name)
        else:
            (target / member.name).write_bytes(member.read_bytes())


def version(root: Path) -> str:
    found = _VERSION.search((root / _CONTROL).read_text("utf-8"))
    if not found:
        raise SourceError(f"{root / _CONTROL} has no default_version")
    if not _VERSION_FORM.fullmatch(found[1]):
        raise SourceError(
            f"{root / _CONTROL} has the version {found[1]!r}, which installed packages cannot"
            " parse: use the form 1.2.3 or 1.2.3.dev4"
        )
    return found[1]


def number(version: str) -> tuple[int, ...]:
    """A version to compare by; 0.2.0.dev0 counts as the 0.2.0 that it becomes."""
    return tuple(int(part) for part in version.split(".dev")[0].split("."))


def precedence(version: str) -> tuple[float, ...]:
    """Orders all versions: 0.2.0.dev0, 0.2.0.dev1, 0.2.0."""
    return (*number(version), float(version.partition(".dev")[2] or "inf"))


def recorded_builds(root: Path) -> dict[str, str]:
    """The digest of each version that main has had, oldest first."""
    lines = _read(root / _VERSIONS).splitlines() if (root / _VERSIONS).exists() else []
    return dict(line.split() for line in lines)


def migration_files(root: Path) -> list[Path]:
    """The migrations in order; they must be numbered from 1 without a gap."""
    files = sorted((root / "migrations").glob("*.sql"))
    for expected, file in enumerate(files, 1):
        if not file.name.startswith(f"{expected:04}_"):
            raise SourceError(f"migrations/{file.name} must start with {expected:04}_")
    return files


def function_files(root: Path) -> list[Path]:
    """All function files by audience and name; each must define the function it is named for.

    Within an audience they may be grouped into modules, which change nothing here.
    """
    tops = (root / "functions", root / "functions" / PACKAGE)
    folders = [top / audience for audience in ROLES_OF for top in tops]
    files = [f for folder in folders for f in sorted(folder.rglob("*.sql"), key=_name_of)]
    for file in files:
        names = _CREATE.findall(_read(file))
        if names != [file.stem]:
            raise SourceError(
                f"{file.relative_to(root)} must create exactly pgbaton.{file.stem}, found: {names}"
            )
    misplaced = set((root / "functions").rglob("*.sql")) - set(files)
    if misplaced:
        raise SourceError(f"{min(misplaced).relative_to(root)} is in no audience folder")
    return files


def audience_of(file: Path) -> str:
    """The folder that says who may call it."""
    return next(f.name for f in file.parents if f.parent.name in ("functions", PACKAGE))


def _name_of(file: Path) -> str:
    return file.name


def callees_first(files: list[Path]) -> list[Path]:
    """The same files, callees before callers: PostgreSQL resolves a SQL body when it creates it."""
    by_name = {file.stem: file for file in files}
    ordered: dict[Path, None] = {}
    seen: set[Path] = set()

    def visit(file: Path) -> None:
        if file in seen:
            return
        seen.add(file)
        for name in _CALL.findall(_read(file)):
            if name in by_name:
                visit(by_name[name])
        ordered[file] = None

    for file in files:
        visit(file)
    return list(ordered)


def _read(file: Path) -> str:
    return file.read_text("utf-8")


def _header(file: Path) -> re.Match[str]:
    found = _FUNCTION.match(_read(file))
    if not found:
        raise SourceError(f"{file.name} must start with a comment that describes the function")
    return found


def _signature(file: Path) -> str:
    """The name and input types of a function, as to_regprocedure takes them."""
    header = _header(file)
    parameters = (p.split() for p in _DEFAULT_OR_COMMENT.sub("", header["parameters"]).split(","))
    types = [" ".join(p[1 + (p[0] == "inout") :]) for p in parameters if p and p[0] != "out"]
    return f"{header['name']}({', '.join(types)})"


def definition(file: Path) -> str:
    """The statement in a function's file."""
    return _read(file)[_header(file).end("description") :]


def _with_comment(file: Path) -> str:
    """The definition of a function, and its leading comment as COMMENT ON."""
    lines = _header(file)["description"].splitlines()
    description = "\n".join(line[3:] for line in lines).replace("'", "''")
    return f"{definition(file)}comment on function {_signature(file)} is\n'{description}';\n"


def _sql_files(root: Path, folder: str) -> list[Path]:
    return sorted((root / "sql" / folder).glob("*.sql"))


def table_names(root: Path) -> set[str]:
    """The tables of a fresh installation."""
    return {name for file in _sql_files(root, "schema") for name in _TABLE.findall(_read(file))}


def _hash(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:16]


def _template(root: Path, name: str, **values: object) -> str:
    """sql/NAME.sql with each '@key@' replaced by a literal: a text as it is, the rest as JSON."""

    def literal(placeholder: re.Match[str]) -> str:
        if placeholder[1] not in values:
            return placeholder[0]
        value = values[placeholder[1]]
        text = value if isinstance(value, str) else json.dumps(value, indent=0, ensure_ascii=False)
        return f"$value${text}$value$"

    return _PLACEHOLDER.sub(literal, _read(root / "sql" / f"{name}.sql"))


def _scripts(files: list[Path]) -> dict[str, str]:
    """Migrations or repeatable scripts by their names in pgbaton.schema_history."""
    return {f"{file.parent.name}/{file.stem}": _read(file) for file in files}


def checksums(root: Path) -> dict[str, str]:
    """The rows of pgbaton.schema_history. Comments and layout do not count."""
    return {
        name: _hash(" ".join(_LINE_COMMENT.sub("", _COMMENT_ON.sub("", text)).split()))
        for name, text in _scripts(migration_files(root) + _sql_files(root, "replay")).items()
    }


def _sections(name: str, text: str) -> list[tuple[str, str]]:
    """The parts of a script between its `-- apply:` lines, each with its mode."""
    parts = ["always", *_APPLY.split(text)]
    sections = list(zip(parts[::2], parts[1::2], strict=True))
    for mode, source in sections:
        if mode not in _APPLY_MODES:
            raise SourceError(f"{name}: apply must be one of {_APPLY_MODES}, not {mode!r}")
        if mode == "concurrently" and _INDEX.sub("", _LINE_COMMENT.sub("", source)).strip():
            raise SourceError(f"{name}: only `create index if not exists` applies concurrently")
    return sections


def _concurrent_indexes(root: Path) -> list[dict[str, str]]:
    """The indexes that migrations build on tables which grow with the history."""
    return [
        {"script": name, **index.groupdict()}
        for name, text in _scripts(migration_files(root)).items()
        for mode, source in _sections(name, text)
        if mode == "concurrently"
        for index in _INDEX.finditer(source)
    ]


def _signatures(functions: list[Path]) -> dict[str, str]:
    return {file.stem: _signature(file) for file in functions}


def _functions_by_role(functions: list[Path]) -> dict[str, list[str]]:
    by_role: dict[str, list[str]] = {role: [] for role in ROLES_OF.values() if role}
    for file in functions:
        if role := ROLES_OF[audience_of(file)]:
            # Every kind of program needs get_queue, also under a role with grants of its own.
            for one in by_role if file.stem == "get_queue" else [role]:
                by_role[one].append(file.stem)
    return by_role


def _grants(root: Path, functions: list[Path]) -> str:
    return _template(root, "wrap/grants", grants=_functions_by_role(functions))


def stray_grants_query(root: Path) -> str:
    """Selects what a restore left open: the body of _stray_grants, which older builds lack."""
    files = (root / "functions").rglob("_stray_grants.sql")
    return "".join(_read(file).split("$$")[1] for file in files)


def _revoke_stray_grants(root: Path) -> str:
    return _template(root, "wrap/stray_grants", stray_grants=stray_grants_query(root))


def _wrapped(root: Path, functions: list[Path], parts: list[str]) -> str:
    """The parts between what every install and upgrade begins and ends with."""
    whole = [
        _template(root, "wrap/head"),
        _template(root, "wrap/roles"),
        *parts,
        _template(root, "wrap/history", checksums=checksums(root)),
        _template(root, "wrap/no_default_privileges"),
        _grants(root, functions),
    ]
    return "\n".join(whole)


def _stamped(root: Path, text: str) -> str:
    return text.replace("@version@", version(root)).replace("@build@", digest(root))


def digest(root: Path) -> str:
    """Names this build: equal sources give an equal digest."""
    folders = ("sql/schema", "sql/replay", "sql/wrap", "functions", "migrations")
    files = sorted(file for folder in folders for file in (root / folder).rglob("*.sql"))
    return _hash(version(root) + "".join(map(_read, files)))


def body(root: Path) -> str:
    """What the plain and the extension script share; the schema pgbaton must exist."""
    functions = function_files(root)
    parts = [
        *map(_read, _sql_files(root, "schema")),
        *map(_with_comment, callees_first(functions)),
        *map(_read, _sql_files(root, "replay")),
    ]
    # A fresh install adopts nothing that somebody else made beforehand.
    return _OR_REPLACE.sub("create ", _wrapped(root, functions, parts))


def _upgrade_body(root: Path, *, is_extension: bool) -> str:
    """The upgrade from any earlier build; the database decides which scripts are pending."""
    functions = function_files(root)
    migrations, replayed = _scripts(migration_files(root)), _scripts(_sql_files(root, "replay"))
    definitions = "\n".join([*map(_read, _sql_files(root, "schema")), *replayed.values()])
    values = {
        "is_extension": is_extension,
        "checksums": checksums(root),
        "signatures": _signatures(functions),
        "grants": _functions_by_role(functions),
        "indexes": _concurrent_indexes(root),
        "sources": {file.stem: _with_comment(file) for file in functions},
        "locks": {
            name: [table.strip() for line in _LOCKS.findall(text) for table in line.split(",")]
            for name, text in (migrations | replayed).items()
        },
        "comments": [
            {"kind": kind, "name": name, "description": text.replace("''", "'")}
            for kind, name, text in _COMMENT_ON.findall(definitions)
        ],
    }

    def step(name: str, **more: str) -> str:
        return _template(root, f"upgrade/{name}", **values, **more)

    def run(scripts: dict[str, str], *modes: str) -> list[str]:
        return [
            step("script", script=name, mode=mode, source=source)
            for name, text in scripts.items()
            for mode, source in _sections(name, text)
            if mode in modes
        ]

    parts = [
        step("begin"),
        step("check_indexes"),
        _revoke_stray_grants(root),
        step("pending"),
        *run(migrations, "before the locks"),
        step("lock"),
        step("invalid_indexes"),
        *run(migrations, "always", "concurrently", "unless replicated"),
        step("functions"),
        *run(replayed, "always"),
        step("comments"),
    ]
    last = [
        step("own_grants"),
        step("check_idle"),
        step("end"),
        *([step("cleanup")] if is_extension else []),
    ]
    return _wrapped(root, functions, parts) + "".join(last)


def statements(root: Path) -> str:
    """The plain install without psql's commands and without begin and commit."""
    return _stamped(root, _template(root, "wrap/schema") + body(root) + _STAMP)


def upgrade_statements(root: Path) -> str:
    """The plain upgrade, for one transaction."""
    return _stamped(root, _upgrade_body(root, is_extension=False) + _STAMP)


def index_query(root: Path) -> str:
    """Selects the statements to run before an upgrade, each outside any transaction."""
    return _template(root, "upgrade/indexes", indexes=_concurrent_indexes(root))


def role_statements(root: Path) -> str:
    """Closes what a restore left open and sets up the missing roles, as far as the caller may."""
    head = _template(root, "wrap/head") + _template(root, "wrap/roles")
    return head + _revoke_stray_grants(root) + _grants(root, function_files(root))


def cleanup_statements(root: Path) -> str:
    """Drops obsolete internal functions, in a transaction after that of the upgrade."""
    signatures = _signatures(function_files(root))
    cleanup = _template(root, "upgrade/cleanup", is_extension=False, signatures=signatures)
    return _stamped(root, _template(root, "wrap/head") + cleanup)


def _transaction(statements: str) -> str:
    return f"begin;\n{SERIALIZE}{statements}commit;\n"


def plain_script(*transactions: str) -> str:
    return "\\set ON_ERROR_STOP on\n" + "".join(map(_transaction, transactions))


def _index_script(root: Path) -> str:
    query = index_query(root).rstrip().removesuffix(";")
    return (
        f"\\set ON_ERROR_STOP on\nset lock_timeout = '{INDEX_LOCK_TIMEOUT}';\n"
        f"{query}\n\\gexec\nreset lock_timeout;\n"
    )


def _upgrade_script(root: Path) -> str:
    # The upgrade is committed by then, so a failed clean-up must not make psql fail.
    cleanup = _transaction(cleanup_statements(root))
    return (
        _index_script(root)
        + _transaction(upgrade_statements(root))
        + f"\\set ON_ERROR_STOP off\n{cleanup}\\set ON_ERROR_STOP on\n"
    )


def extension_script(root: Path, body: str, command: str) -> str:
    guard = f'\\echo Use "{command}" to load this file. \\quit\n'
    return _stamped(root, guard + body + "\n" + _template(root, "wrap/extension_end"))


def write(root: Path, outdir: Path) -> None:
    """Writes the install and upgrade scripts, plain and for the extension."""
    new = version(root)
    files = {
        "install.sql": plain_script(statements(root)),
        "upgrade.sql": _upgrade_script(root),
        "indexes.sql": _index_script(root),
        "roles.sql": plain_script(role_statements(root)),
        "pgbaton.control": _read(root / _CONTROL),
        f"pgbaton--{new}.sql": extension_script(root, body(root), "create extension pgbaton"),
        f"pgbaton--{ANY_VERSION}--{new}.sql": extension_script(
            root, _upgrade_body(root, is_extension=True), "alter extension pgbaton update"
        ),
    }
    for old in (*recorded_builds(root), new):
        files[f"pgbaton--{old}--{ANY_VERSION}.sql"] = "-- The next script does the upgrade.\n"
    outdir.mkdir(parents=True, exist_ok=True)
    for name, text in files.items():
        (outdir / name).write_text(text, "utf-8")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit("usage: _assemble.py OUTDIR")
    try:
        write(source_root(), Path(sys.argv[1]))
    except SourceError as error:
        sys.exit(str(error))
