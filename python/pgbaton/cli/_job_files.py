"""Reads jobs from JSON, JSON Lines and CSV files."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from enum import StrEnum
from itertools import chain, islice
from pathlib import Path
from typing import Any

import typer

from pgbaton._serde.arguments import SingleJob
from pgbaton._serde.json_text import JsonText, read_exact
from pgbaton._util.encoding import TextReader
from pgbaton._util.text import quoted
from pgbaton.cli._csv import Layout, csv_rows
from pgbaton.cli._io import instant
from pgbaton.cli._payload import Members, Written, check_spaces, line_error, parse, parse_object
from pgbaton.cli._records import Record, bad_line, has_any, json_array, json_lines


class Format(StrEnum):
    JSONL = "jsonl"
    JSON = "json"
    CSV = "csv"


PARAMETERS = tuple(SingleJob.__annotations__)
_NAMES = ("singleton_key", "tenant", "dedup_id", "job_type")
_JSON_COLUMNS = ("payload", "tags", "headers", "after", "backoff_schedule", "keys_if_undelivered")
_DURATION_COLUMNS = ("delay", "retry_delay", "debounce", "max_wait", "expires_in")
_INTEGER_COLUMNS = ("priority", "max_attempts")
_NUMBER = re.compile(r"\s*\d+(\.\d+)?\s*")
# A spreadsheet may write 3600 as 3.600 or 3 600.
_GROUPED = re.compile(r"(?<![\d.:])[1-9]\d{0,2}[.\s'\u2019]\d{3}(?![\d:])")
_OPEN_OBJECT = re.compile(r"\s*\{(?:[^\r\n]*[^\s}])?[ \t]*[\r\n]")
_OBJECTS = re.compile(r"\[\s*\{")
_dump = json.JSONEncoder(ensure_ascii=False).encode


def format_of(path: str, head: str) -> Format:
    """Detects the format from the extension, or else from the first character."""
    suffix, first = Path(path).suffix.lower(), head.lstrip()[:1]
    if head.startswith(("PK\x03\x04", "\x1f\ufffd")) or suffix in (".xls", ".parquet"):
        raise ValueError("line 1: this is a workbook or an archive; unpack it or save it as CSV")
    if suffix in (".csv", ".tsv"):
        return Format.CSV
    if _OPEN_OBJECT.match(head) or (suffix == ".json" and "\n{" not in head):  # not one a line
        return Format.JSON
    if suffix in (".jsonl", ".ndjson") or first == "{":
        return Format.JSONL
    if first in ("[", ""):
        return Format.JSON
    if suffix == ".txt" and not set(head).isdisjoint(",;\t|"):
        return Format.CSV
    raise ValueError("line 1: cannot tell the format; pass --format csv, jsonl or json")


def records(reader: TextReader, format: Format, layout: Layout, are_jobs: bool) -> Iterator[Record]:
    if reader.head.lstrip().startswith("```"):
        raise ValueError("the file starts with a Markdown fence; remove the lines with ```")
    if format is Format.CSV:
        return _csv_records(reader, layout, are_jobs)
    if layout.delimiter or layout.header_line or layout.quotes is not None:
        raise ValueError(
            "--delimiter and --header-line need CSV, as --quotes does; pass --format csv"
        )
    if format is Format.JSONL:
        return json_lines(reader)
    if are_jobs or not reader.head.lstrip().startswith("{"):
        return json_array(reader)
    return _refusing_a_wrapper(json_array(reader), layout.columns)


def _refusing_a_wrapper(objects: Iterator[Record], fields: tuple[str, ...]) -> Iterator[Record]:
    """Rejects a single object around a list of objects: it could mean one job or many."""
    first = list(islice(objects, 2))
    if len(first) == 1:
        [(number, text)] = first
        try:
            members = parse_object(text, "payload") or {}
        except typer.BadParameter as error:
            raise line_error(number, error) from error
        name = next((name for name, value in members.items() if _OBJECTS.match(value)), None)
        if name is not None and not has_any(fields, members):
            raise bad_line(
                number,
                f"this is one object with an array in its field {quoted(name)}. For a job per"
                " element, pass only that array; for a single job, pass @FILE instead of --file",
            )
    yield from chain(first, objects)


def _csv_records(reader: TextReader, layout: Layout, are_jobs: bool) -> Iterator[Record]:
    for number, cells in csv_rows(reader, layout):
        try:
            text = _job_object(cells) if are_jobs else _written(_dump(cells), cells)
        except typer.BadParameter as error:
            raise line_error(number, error) from error
        yield number, text


def _job_object(cells: dict[str, str]) -> Written:
    """An empty cell leaves its parameter out."""
    members = {name: _parameter(name.lower(), cell) for name, cell in cells.items() if cell}
    parts = (
        f"{_dump(name)}:{part if isinstance(part, JsonText) else _dump(part)}"
        for name, part in members.items()
    )
    return _written("{" + ",".join(parts) + "}", members)


def _parameter(name: str, cell: str) -> str:
    if name in _JSON_COLUMNS:
        return parse(cell, f"{name} cell")
    if name in _INTEGER_COLUMNS:
        return cell.removesuffix(".0")  # as pandas writes a column that has empty cells
    if name not in _DURATION_COLUMNS:
        return cell
    if _GROUPED.search(cell):
        raise typer.BadParameter(
            f"{name}: {quoted(cell)} may have a thousands separator; write it like 3600 or 3.6"
        )
    return f"{cell.strip()} seconds" if _NUMBER.fullmatch(cell) else cell


def _written(text: str, members: Members) -> Written:
    written = Written(text)
    written.members = members
    return written


def job_arguments(text: str) -> dict[str, Any]:
    """The enqueue arguments of one record. The payload stays JSON text.

    In other arguments, a number that a float would alter is refused.
    """
    members = parse_object(text, "line")
    if members is None:
        raise typer.BadParameter('with --jobs each line is an object: {"payload": …}')
    job: dict[str, Any] = {}
    for written, part in members.items():
        if (name := written.lower()) not in SingleJob.__annotations__:
            raise typer.BadParameter(f"enqueue_job has no parameter {quoted(written)}")
        if name in job:
            raise typer.BadParameter(f"{name} is given twice")
        try:
            is_json = isinstance(part, JsonText) and name != "payload"
            job[name] = read_exact(part) if is_json else part
        except ValueError as error:
            raise typer.BadParameter(f"{name}: {str(error).partition(';')[0]}") from error
        if name in _NAMES:
            check_spaces(name, job[name])
    if isinstance(after := job.get("after"), list):  # an id may be a string, as in SQL
        job["after"] = [int(i) if isinstance(i, str) and i.isdecimal() else i for i in after]
    for name in ("run_at", "expires_at"):
        if job.get(name) is not None:
            job[name] = instant(str(job[name]))
    return job
