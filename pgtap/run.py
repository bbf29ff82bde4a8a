#!/usr/bin/env python3
"""Runs the pgTAP files of pgbaton on one or several PostgreSQL majors.

    pgtap/run.py                            every pgtap/**/*.pg on every major found here
    pgtap/run.py pgtap/functions -k claim   files of that folder whose path matches "claim"
    pgtap/run.py --tier fast                the files of `make test`, on the newest major
    pgtap/run.py --bindir /usr/lib/postgresql/15/bin
    pgtap/run.py --dsn postgresql:///postgres
                                            a server of your own, as a role that may create
                                            databases and roles

Per server, pgTAP and the assembled install.sql are loaded once into a template database, and every
file gets a fresh copy of it. A file fails on a failed assertion that is not TODO, a missing or
wrong plan, no assertion at all, a number out of sequence, a bail-out, any SQL error, a psql exit
code other than 0, or a timeout. Exit code: 0 all passed, 1 something failed, 2 no test ran.
"""

from __future__ import annotations

import argparse
import json
import os
import random
import re
import shutil
import subprocess
import sys
import time
import xml.etree.ElementTree as ET
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import dataclass, field
from pathlib import Path
from types import MappingProxyType

from psycopg.conninfo import conninfo_to_dict, make_conninfo

PGTAP = Path(__file__).resolve().parent
ROOT = PGTAP.parent
sys.path[:0] = [str(ROOT / "python"), str(PGTAP)]
sys.path.append(str(ROOT / "python" / "tests" / "helpers"))

import framework  # noqa: E402
import public_api  # noqa: E402

from pgbaton import _assemble, embedded  # noqa: E402

PLAN = re.compile(r"1\.\.(\d+)\s*(?:#\s*skip\S*\s*(.*))?", re.IGNORECASE)
ASSERTION = re.compile(r"(ok|not ok)\b(?:\s+(\d+))?(?:\s+-)?\s*(.*)")
DIRECTIVE = re.compile(r"(?:^|\s)#\s*(todo|skip)\S*\s*(.*)$", re.IGNORECASE)
SQL_ERROR = re.compile(r"\b(ERROR|FATAL|PANIC):")
SEED = int(os.environ.get("PGBATON_SEED") or 1)
SAMPLED_SHARE = 0.15
# These files run on every server that has the extension, and on no other.
NEEDED_EXTENSIONS = {PGTAP / "lint.pg": "plpgsql_check"}
SLOW = "-- mark: slow"
SLOW_FOLDERS = [PGTAP / name for name in ("functions/internal", "plans", "text", "time")]
# A backend reports its calls when it exits, which may be after psql has.
CALLED_FUNCTIONS = """
    select pg_terminate_backend(pid, 10000) from pg_stat_activity
    where datname = current_database() and pid <> pg_backend_pid() \\g /dev/null
    select funcname from pg_stat_user_functions where schemaname = 'pgbaton' and calls > 0;
"""


@dataclass
class Assertion:
    number: int
    ok: bool
    description: str
    directive: str = ""
    reason: str = ""
    diagnostics: list[str] = field(default_factory=list)

    @property
    def outcome(self) -> str:
        if self.directive == "skip":
            return "skipped"
        if self.directive == "todo":
            return "todo"
        return "passed" if self.ok else "failed"


@dataclass
class Result:
    """What one file said; `problems` are the failures that belong to no single assertion."""

    name: str
    assertions: list[Assertion] = field(default_factory=list)
    problems: list[str] = field(default_factory=list)
    skip_all: str = ""
    seconds: float = 0.0
    stdout: str = ""
    stderr: str = ""
    public_calls: list[str] = field(default_factory=list)

    def count(self, outcome: str) -> int:
        own = sum(a.outcome == outcome for a in self.assertions)
        if outcome == "failed":
            own += len(self.problems)
        if outcome == "skipped" and self.skip_all:
            own += 1
        return own


def parse_tap(name: str, stdout: str, stderr: str = "", exit_code: int = 0) -> Result:
    result = Result(name, stdout=stdout, stderr=stderr)
    problems = result.problems
    planned: int | None = None
    for line in stdout.splitlines():
        if match := PLAN.fullmatch(line):
            if planned is not None:
                problems.append(f"a second plan: {line}")
            planned, planned_after = int(match[1]), len(result.assertions)
            result.skip_all = (match[2] or "no reason given") if "#" in line else ""
        elif match := ASSERTION.fullmatch(line):
            verdict, number, text = match.groups()
            due = len(result.assertions) + 1
            if number is None or int(number) != due:
                problems.append(f'expected assertion {due}, got "{line}"')
            directive = DIRECTIVE.search(text)
            result.assertions.append(
                Assertion(
                    due,
                    verdict == "ok",
                    text[: directive.start()].strip() if directive else text,
                    directive[1].lower() if directive else "",
                    directive[2] if directive else "",
                )
            )
        elif line.startswith("Bail out!"):
            problems.append(line)
        elif line.startswith("#") and result.assertions:
            result.assertions[-1].diagnostics.append(line)

    ran = len(result.assertions)
    if exit_code != 0:
        problems.append(f"psql exited with {exit_code}\n{stderr.strip()}".strip())
    elif SQL_ERROR.search(stderr):
        problems.append(f"SQL error\n{stderr.strip()}")
    if planned is None:
        problems.append(f"no plan, {ran} assertions")
    elif result.skip_all and (planned or ran):
        problems.append(f"a skipped file that plans {planned} and ran {ran} assertions")
    elif not result.skip_all and planned == 0:
        problems.append("a plan of no assertions")
    elif planned != ran:
        problems.append(f"planned {planned} assertions, ran {ran}")
    elif planned_after not in (0, ran):
        problems.append("the plan stands in the middle")
    return result


@dataclass
class Target:
    """A server to test on, and how to reach its databases."""

    psql: str
    dsn: str
    label: str
    database_strategy: str = ""

    def dsn_of(self, database: str) -> str:
        """Without the password."""
        return make_conninfo(
            "", **conninfo_to_dict(self.dsn) | {"dbname": database, "password": None}
        )

    def run(
        self, database: str, *args: str, stdin: str | None = None, timeout: float | None = None
    ) -> subprocess.CompletedProcess[str]:
        settings = "-c search_path=tap,public -c client_min_messages=warning -c timezone=UTC"
        environment = {**os.environ, "PGOPTIONS": settings, "PGCLIENTENCODING": "UTF8"}
        if password := conninfo_to_dict(self.dsn).get("password"):
            environment["PGPASSWORD"] = str(password)  # all users can read a command line
        return subprocess.run(
            [self.psql, "-XqAt", "-v", "ON_ERROR_STOP=1", *args, "-d", self.dsn_of(database)],
            input=stdin,
            stdin=subprocess.DEVNULL if stdin is None else None,
            capture_output=True,
            encoding="utf-8",
            errors="replace",
            timeout=timeout,
            env=environment,
        )

    def query(self, database: str, sql: str) -> str:
        done = self.run(database, "-f", "-", stdin=sql)
        if done.returncode != 0:
            raise RuntimeError(f"{self.label}: {done.stderr.strip()}")
        return done.stdout.strip()


def facts() -> dict[str, str]:
    """What the repository says and the catalog does not, as variables of psql."""
    functions = _assemble.function_files(ROOT)
    errors = ROOT / "docs" / "errors.md"
    documented = errors.read_text("utf-8") if errors.exists() else ""
    access = {
        name: {key: value for key, value in entry.items() if key not in ("plans", "writes")}
        for name, entry in public_api.ENTRIES.items()
    }
    return {
        "public_api": json.dumps(access),
        "audiences": ",".join(f"{_assemble.audience_of(f)}/{f.stem}" for f in functions),
        "documented_codes": ",".join(sorted(set(re.findall(r"\bPB\d{3}\b", documented)))),
    }


def make_template(target: Target, template: str) -> None:
    target.query("postgres", f"create database {template}")
    target.query(
        template,
        "begin; create schema tap; grant usage on schema tap to public;\n"
        + framework.read()
        + "commit;\n",
    )
    target.query(template, "begin;\n" + _assemble.statements(ROOT) + "commit;\n")
    target.query(
        template,
        """select exists (select from pg_available_extensions where name = 'plpgsql_check')
              and current_setting('is_superuser')::boolean as has_check \\gset
           \\if :has_check
             create extension plpgsql_check schema tap;
           \\endif""",
    )


def run_file(
    target: Target,
    path: Path,
    database: str,
    template: str,
    args: Options,
    look: Callable[[Target, str], None] | None = None,
) -> Result:
    name = display_name(path)
    started = time.monotonic()
    target.query(
        "postgres", f"create database {database} template {template} {target.database_strategy}"
    )
    variables = [f"{key}={value}" for key, value in args.facts.items()]
    flags = [part for variable in variables for part in ("-v", variable)]
    share = SAMPLED_SHARE if args.sample else 1
    flags += ["-c", f"set tap.seed = {SEED}; set tap.share = {share}"]
    flags += ["-c", f"set seed = {draw_for(path)}"]  # of the server's random()
    if args.check_usage:
        flags += ["-c", "set track_functions = 'all'"]
    try:
        done = target.run(database, *flags, "-f", str(path), timeout=args.timeout)
        result = parse_tap(name, done.stdout, done.stderr, done.returncode)
    except subprocess.TimeoutExpired as expired:
        partial = expired.stdout or b""
        text = partial.decode("utf-8", "replace") if isinstance(partial, bytes) else partial
        result = parse_tap(name, text)
        result.problems.append(f"still running after {args.timeout:g} s")
    if args.check_usage:
        called = target.query(database, CALLED_FUNCTIONS).split()
        result.public_calls = sorted(name for name in called if not name.startswith("_"))
    if look:
        look(target, database)
    target.query("postgres", f"drop database {database} with (force)")
    result.seconds = time.monotonic() - started
    return result


def display_name(path: Path) -> str:
    return str(path.relative_to(ROOT)) if path.is_relative_to(ROOT) else str(path)


def draw_for(path: Path) -> float:
    """A number from 0 to 1 that depends only on PGBATON_SEED and the file."""
    return random.Random(f"{SEED} {display_name(path)}").random()  # noqa: S311


def run_target(
    target: Target,
    files: list[Path],
    args: Options,
    look: Callable[[Target, str], None] | None = None,
) -> list[Result]:
    """Runs the files; `look` gets the server and the database of each before it is dropped."""
    prefix = f"pgbaton_tap_{os.getpid()}"
    template = f"{prefix}_template"
    try:
        make_template(target, template)
        with ThreadPoolExecutor(args.jobs) as pool:
            # Backwards, so that the short files of functions/ fill the end of the run.
            futures = [
                pool.submit(run_file, target, path, f"{prefix}_{n}", template, args, look)
                for n, path in enumerate(reversed(files))
            ]
            return [future.result() for future in futures]
    finally:
        target.query("postgres", f"drop database if exists {template}")


@contextmanager
def throw_away(
    bindir: embedded.Bindir, settings: Mapping[str, str] = MappingProxyType({})
) -> Iterator[Target]:
    # Statistics change only when a test says analyze.
    with embedded.temporary_server(bindir, {"autovacuum": "off", **settings}) as server:
        label = str(bindir.path)
        yield Target(str(bindir.path / "psql"), server.dsn(), label, "strategy file_copy")


def any_psql() -> str:
    """One beside a server that was found: Debian's psql may be a wrapper without a client."""
    found = [bindir.path / "psql" for bindir in embedded.find_bindirs()]
    return next((str(psql) for psql in found if psql.exists()), "psql")


def servers(args: Options) -> list[AbstractContextManager[Target]]:
    if args.dsn:
        return [nullcontext(Target(any_psql(), args.dsn, "--dsn"))]
    bindirs = [embedded.use_bindir(path) for path in args.bindir]
    if not bindirs:
        first_of_major = {b.major: b for b in reversed(embedded.find_bindirs())}
        bindirs = [first_of_major[major] for major in sorted(first_of_major)]
    if not bindirs:
        bindirs = [embedded.default_bindir()]  # says what to install
    return [throw_away(bindir) for bindir in bindirs]


def write_tap(results: list[Result], folder: Path) -> None:
    shutil.rmtree(folder, ignore_errors=True)
    for result in results:
        path = (folder / result.name.removeprefix("pgtap/").lstrip("/")).with_suffix(".tap")
        path.parent.mkdir(parents=True, exist_ok=True)
        notes = "".join(f"# stderr: {line}\n" for line in result.stderr.splitlines())
        path.write_text(result.stdout + notes, "utf-8")


def write_junit(results: list[Result], path: Path) -> None:
    def text(value: str) -> str:
        return re.sub(r"[^\t\n\r -\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]", "?", value)

    suites = ET.Element("testsuites")
    for result in results:
        suite = ET.SubElement(
            suites,
            "testsuite",
            name=result.name,
            tests=str(len(result.assertions) + len(result.problems) + bool(result.skip_all)),
            failures=str(sum(a.outcome == "failed" for a in result.assertions)),
            errors=str(len(result.problems)),
            skipped=str(result.count("skipped") + result.count("todo")),
            time=f"{result.seconds:.3f}",
        )

        def case(name: str, suite: ET.Element = suite, of: Result = result) -> ET.Element:
            return ET.SubElement(suite, "testcase", classname=of.name, name=text(name))

        for a in result.assertions:
            element = case(f"{a.number} - {a.description}")
            if a.outcome == "failed":
                ET.SubElement(element, "failure").text = text("\n".join(a.diagnostics))
            elif a.outcome != "passed":
                ET.SubElement(element, "skipped", message=text(f"{a.outcome}: {a.reason}"))
        if result.skip_all:
            ET.SubElement(case("file"), "skipped", message=text(result.skip_all))
        for problem in result.problems:
            ET.SubElement(case("file"), "error").text = text(problem)
    path.parent.mkdir(parents=True, exist_ok=True)
    ET.ElementTree(suites).write(path, "utf-8", xml_declaration=True)


def totals(results: list[Result]) -> str:
    counts = {o: sum(r.count(o) for r in results) for o in ("passed", "failed", "skipped", "todo")}
    line = "{passed} passed, {failed} failed, {skipped} skipped".format(**counts)
    return line + (f", {counts['todo']} todo" if counts["todo"] else "")


def report(result: Result, verbose: bool) -> None:
    failed = result.count("failed") > 0
    if failed or verbose:
        print(f"{'FAIL' if failed else 'ok  '} {result.name} ({result.seconds:.2f} s)")
    for a in result.assertions:
        if a.outcome == "failed" or verbose:
            directive = f" # {a.directive.upper()} {a.reason}" if a.directive else ""
            print(f"  {'ok' if a.ok else 'not ok'} {a.number} - {a.description}{directive}")
        if a.outcome == "failed":
            print(*(f"    {line}" for line in a.diagnostics), sep="\n")
    for problem in result.problems:
        print("  " + problem.replace("\n", "\n    "))
    if result.skip_all and verbose:
        print(f"  skipped: {result.skip_all}")
    if verbose and result.stderr and not result.problems:
        print("  stderr: " + result.stderr.strip().replace("\n", "\n    "))


class Options(argparse.Namespace):
    paths: list[Path]
    bindir: list[Path]
    dsn: str | None
    jobs: int
    k: str
    timeout: float
    output: Path
    verbose: bool
    sample: bool
    no_skips: bool
    tier: str | None
    check_usage: bool
    facts: dict[str, str]


def parse_args(argv: list[str] | None) -> Options:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("paths", nargs="*", type=Path, default=[PGTAP], help="files or folders")
    parser.add_argument("--bindir", action="append", type=Path, default=[], help="repeatable")
    parser.add_argument("--dsn", help="an existing server instead of throw-away ones")
    parser.add_argument("-j", dest="jobs", type=int, default=os.cpu_count() or 2)
    parser.add_argument("-k", default="", metavar="PATTERN", help="regular expression on the path")
    parser.add_argument("--timeout", type=float, default=600, help="seconds per file")
    parser.add_argument("--output", type=Path, default=ROOT / "build")
    parser.add_argument("--verbose", action="store_true", help="every assertion")
    parser.add_argument(
        "--sample",
        action="store_true",
        help="sample large matrices, and the files for all servers but the last (PGBATON_SEED)",
    )
    parser.add_argument("--no-skips", action="store_true", help="fail if a test cannot run here")
    parser.add_argument(
        "--tier", choices=("fast", "integration"), help="the files of that make target"
    )
    parser.add_argument(
        "--check-usage", action="store_true", help="fail if a public function was never called"
    )
    args = parser.parse_args(argv, Options())
    if args.dsn and args.bindir:
        parser.error("--dsn and --bindir exclude each other")
    for path in args.paths:
        if not path.exists():
            parser.error(f"no such file or folder: {path}")
    return args


def collect(paths: list[Path], pattern: str) -> list[Path]:
    found: set[Path] = set()
    for path in (p.resolve() for p in paths):
        found.update(path.rglob("*.pg") if path.is_dir() else [path])
    return sorted(p for p in found if re.search(pattern, display_name(p)))


def files_for(target: Target, files: list[Path], share: float) -> list[Path]:
    """A seeded share of the files, plus those that need an extension that this server has."""
    extensions = target.query("postgres", "select name from pg_available_extensions").split()

    def is_chosen(path: Path) -> bool:
        if path in NEEDED_EXTENSIONS:
            return NEEDED_EXTENSIONS[path] in extensions
        return draw_for(path) < share

    return list(filter(is_chosen, files))


def is_slow(file: Path) -> bool:
    in_slow_folder = any(map(file.is_relative_to, SLOW_FOLDERS))
    return in_slow_folder or SLOW in file.read_text("utf-8").splitlines()


def files_of_tier(files: list[Path], tier: str | None, is_newest: bool) -> list[Path]:
    """The fast tier is the files that are not slow, on the newest server."""
    if tier is None:
        return files
    return [file for file in files if (is_newest and not is_slow(file)) == (tier == "fast")]


def public_functions() -> set[str]:
    return {f.stem for f in _assemble.function_files(ROOT) if not f.stem.startswith("_")}


def main(argv: list[str] | None = None) -> int:
    args = parse_args(argv)
    args.facts = facts()
    files = collect(args.paths, args.k)
    everything: list[Result] = []
    not_run = set(files_of_tier(files, args.tier, is_newest=True))
    uncalled = public_functions() if args.check_usage else set()
    available = servers(args) if files else []
    if args.sample:
        print(f"PGBATON_SEED={SEED}")
    for server in available:
        is_newest = server is available[-1]
        if not (candidates := files_of_tier(files, args.tier, is_newest)):
            continue
        share = SAMPLED_SHARE if args.sample and not is_newest else 1
        started = time.monotonic()
        with server as target:
            version = target.query("postgres", "show server_version").split()[0]
            name = version.split(".")[0] + (f"-{args.tier}" if args.tier else "")
            chosen = files_for(target, candidates, share)
            results = run_target(target, chosen, args)
        uncalled.difference_update(*(result.public_calls for result in results))
        not_run -= set(chosen)
        took = time.monotonic() - started
        everything += results
        write_tap(results, args.output / "tap" / name)
        write_junit(results, args.output / "junit" / f"pgtap-{name}.xml")
        for result in results:
            report(result, args.verbose)
        where = f"PostgreSQL {version} ({target.label})"
        print(f"{where}: files: {len(chosen)}, {totals(results)}, {took:.1f} s")
    for path in sorted(not_run):
        print(f"NOT RUN: {display_name(path)}: needs {NEEDED_EXTENSIONS[path]}")
    for function in sorted(uncalled):
        print(f"NOT USED by any test of this run: pgbaton.{function}")
    print(totals(everything))
    if args.no_skips and (not_run or any(r.count("skipped") for r in everything)):
        return 1
    if uncalled or any(r.count("failed") for r in everything):
        return 1
    return 0 if any(r.count("passed") for r in everything) else 2


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (RuntimeError, _assemble.SourceError) as error:
        sys.exit(str(error))
