"""Reads CSV from spreadsheets and hand-written files, detecting the delimiter and the header."""

from __future__ import annotations

import csv
import re
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from itertools import chain, pairwise
from typing import NamedTuple

from pgbaton._util.encoding import TextReader
from pgbaton.cli._records import MAX_RECORD, TOO_LARGE, bad_line, has_any, lines_of, names_like
from pgbaton.cli._text import one_line

DELIMITERS = ",;\t|"
SAMPLE_LINES, SAMPLE_SIZE = 200, 1 << 20
SWALLOWS = (
    "a quote opens a cell that takes in the rows below it; pass --no-quotes if quotes are"
    " ordinary text, or --quotes if this is one cell"
)
_UNIT = re.compile(r"|[$€£¥%]|°[CF]|EUR|USD|[kmc]?[gm]|[(\[][^\d\"]{1,10}[)\]]")
_TOTAL = re.compile(r"((grand )?totals?|sum|summe|gesamt):?", re.I)
_VALUE = re.compile(r"[-+$€£]?\d[\d\s.,:/TZ%+-]*|\S+@\S+\.\w+|https?://\S+")


class Row(NamedTuple):
    line: int
    cells: list[str]

    @property
    def names(self) -> list[str]:
        return [cell.strip().lstrip("\ufeff") for cell in self.cells]

    @property
    def filled(self) -> int:
        return sum(map(bool, self.names))

    @property
    def has_values(self) -> bool:
        """Whether a cell is a number, date or address, as a column name rarely is."""
        return any(len(name) < 200 and _VALUE.fullmatch(name) for name in self.names)


@dataclass(frozen=True)
class Layout:
    """The options that the user gave for a file; the rest is detected."""

    delimiter: str | None = None
    header_line: int | None = None
    columns: tuple[str, ...] = ()
    """Those that the header must have."""
    quotes: bool | None = None
    """Whether quotes enclose cells. None: they do, unless that would swallow rows of a TSV file."""
    usual_delimiter: str = ","
    """Used when no delimiter is detected."""


def csv_rows(
    reader: TextReader, layout: Layout, note: Callable[[str], None]
) -> Iterator[tuple[int, dict[str, str]]]:
    """Yields each data row with its line number, as text by column name. `note` gets the header."""
    csv.field_size_limit(MAX_RECORD)
    lines = lines_of(reader)
    first, sample, declared = _sample(lines, layout.header_line or 1)
    delimiter = layout.delimiter or declared or _delimiter(sample, first, layout)
    if found := _sample_rows(sample, first, delimiter, layout.quotes):
        start = found[0] if layout.header_line else _header(found, layout.columns)
        sample, first = sample[start.line - first :], start.line
    is_spaced = bool(found) and 0 < sample[0].count(delimiter) == sample[0].count(f"{delimiter} ")
    rows = _rows(chain(sample, lines), first, delimiter, is_spaced, layout.quotes)
    if (header := next(rows, None)) is None:
        return
    names = _column_names(header, layout.columns)
    note(f"columns from line {header.line:,}: {one_line(', '.join(filter(None, names)), 200)}")
    for row in rows if layout.header_line or len(names) == 1 else _only_data(rows, header):
        if len(names) > 1 and names[0] in row.cells[0] and row.names == names:
            raise bad_line(row.line, "the header is repeated; remove this line")
        yield row.line, _by_name(row, names)


def _only_data(rows: Iterator[Row], header: Row) -> Iterator[Row]:
    """Refuses a leading row of units and a closing row of totals."""
    advice = f"remove it, or pass --header-line {header.line} to enqueue every row"
    count, row = 0, header
    for count, row in enumerate(rows):
        if not count and all(map(_UNIT.fullmatch, row.names)):
            raise bad_line(row.line, f"this looks like a row of units; {advice}")
        yield row
    if count and _TOTAL.fullmatch(next(filter(None, row.names), "")):
        raise bad_line(row.line, f"this looks like a row of totals; {advice}")


def _sample(lines: Iterator[str], first: int) -> tuple[int, list[str], str | None]:
    """The number of the first sampled line, the lines, and the delimiter of Excel's sep= line."""
    sample: list[str] = []
    size, count, declared = 0, 0, None
    for number, line in enumerate(lines, 1):
        if number == 1 and (found := re.fullmatch(r'"?sep=(.)"?\s*', line, re.I)):
            declared, first = found[1], max(first, 2)
        elif number == first and line.isspace():
            first += 1
        elif number >= first:
            sample.append(line)
            size, count = size + len(line), count + (not line.isspace())
            if count == SAMPLE_LINES or size > SAMPLE_SIZE:
                break
    return first, sample, declared


def _rows(
    lines: Iterable[str], first: int, delimiter: str, is_spaced: bool, quotes: bool | None
) -> Iterator[Row]:
    """Rows that are not blank."""
    number, size = first, 0
    later_widths: set[int] = set()  # of the row's lines after its first, if quotes were text

    def bounded() -> Iterator[str]:
        nonlocal size
        for line in lines:
            if size and not line.isspace():
                later_widths.add(line.count("\t") + 1)
            if (size := size + len(line)) > MAX_RECORD:
                raise bad_line(number, TOO_LARGE)
            yield line

    parser = csv.reader(
        bounded(),
        delimiter=delimiter,
        skipinitialspace=is_spaced,
        strict=True,
        quoting=csv.QUOTE_NONE if quotes is False else csv.QUOTE_MINIMAL,
    )
    try:
        for cells in parser:
            if later_widths:
                if delimiter == "\t" and quotes is None and _swallows(cells, later_widths):
                    raise bad_line(number, SWALLOWS)
                later_widths.clear()
            if any(map(str.strip, cells)):
                yield Row(number, cells)
            number, size = first + parser.line_num, 0
    except csv.Error as error:
        cause = (
            f'{error}; close each quote, and write a quote inside a cell as "",'
            " or pass --no-quotes if quotes are ordinary text"
        )
        raise bad_line(number, cause) from error


def _swallows(cells: list[str], later_widths: set[int]) -> bool:
    """Whether a quote swallowed later rows.

    Spreadsheets quote the cells of a TSV file, but most programs write quotes as plain text.
    """
    has_rows = len(cells) == 1 or any("\t" in cell and "\n" in cell for cell in cells)
    return has_rows and len(cells) in later_widths


def _sample_rows(sample: list[str], first: int, delimiter: str, quotes: bool | None) -> list[Row]:
    """The rows up to the first error, since the sample may end inside a cell."""
    rows: list[Row] = []
    lines = (line[:SAMPLE_SIZE] for line in sample)
    with suppress(ValueError):
        rows.extend(_rows(lines, first, delimiter, True, quotes is not False))
    return rows


def _usual_width(rows: list[Row]) -> int:
    counts = Counter(len(row.cells) for row in rows)
    return max(counts, key=lambda width: (counts[width], width))


def _delimiter(sample: list[str], first: int, layout: Layout) -> str:
    """The one that gives most rows the same width.

    csv.Sniffer is misled by titles and decimal commas, and guesses when two delimiters fit.
    """
    scores = {}
    for delimiter in DELIMITERS:
        rows = _sample_rows(sample, first, delimiter, layout.quotes)
        split = [row for row in rows if len(row.cells) > 1]
        if split and (split[0] is rows[0] or split[-1] is rows[-1]):
            width = _usual_width(split)
            scores[delimiter] = sum(len(row.cells) == width for row in split)
    best = [delimiter for delimiter in scores if scores[delimiter] == max(scores.values())]
    if len(best) > 1:
        raise bad_line(first, f"the delimiter may be {best[0]!r} or {best[1]!r}; pass --delimiter")
    return best[0] if best else layout.usual_delimiter


def _header(rows: list[Row], columns: tuple[str, ...]) -> Row:
    """The first row that is not a title. Skipping rows needs evidence that they are not data."""
    widest = max(row.filled for row in rows)
    place = next(
        n for n, row in enumerate(rows) if row.filled == widest or not _is_title(rows, n, widest)
    )
    if widest == 1:
        place = next((n for n, row in enumerate(rows[:5]) if has_any(columns, row.names)), 0)
    header, below = rows[place], rows[place + 1 :]
    if has_any(columns, header.names):
        return header
    gaps = [b.line - a.line > 1 for a, b in pairwise(rows)]
    if header.has_values:
        cause = "the header looks like data; add a line of column names, or pass --header-line"
        raise bad_line(header.line, cause)
    if place:
        is_clear = bool(below) and (gaps[place - 1] or any(row.has_values for row in below))
    else:
        is_clear = widest > 1 or not _may_have_title(rows, gaps)
    if not is_clear:
        raise bad_line(rows[0].line, "this may be a title or the header; pass --header-line")
    return header


def _is_title(rows: list[Row], place: int, widest: int) -> bool:
    """A single cell, or a short row in a leading block that a blank line ends."""
    if rows[place].filled == 1 and rows[place].names[0]:
        return True
    for above, below in pairwise(rows[place:]):
        if below.filled == widest:
            return below.line - above.line > 1 and not below.has_values
    return False


def _may_have_title(rows: list[Row], gaps: list[bool]) -> bool:
    """For a single column, where a title is as wide as the header."""
    if len(rows) < 3 or rows[1].has_values:
        return False
    return (any(gaps[:3]) and not all(gaps)) or all(row.has_values for row in rows[2:])


def _column_names(header: Row, columns: tuple[str, ...]) -> list[str]:
    names = header.names
    for name, count in Counter(filter(None, names)).items():
        if count > 1:
            raise bad_line(header.line, f"{count} columns are named {one_line(name)!r}")
    for column in columns:
        like = names_like(column, names)
        if len(like) > 1:
            raise bad_line(header.line, f"the column {column!r} may be {like[0]!r} or {like[1]!r}")
        if not like:
            known = one_line(", ".join(names), 200)
            raise bad_line(header.line, f"no column is named {column!r}; the header has {known}")
    return names


def _by_name(row: Row, names: list[str]) -> dict[str, str]:
    if len(row.cells) != len(names):
        raise bad_line(
            row.line,
            f"{len(row.cells)} cells, but the header has {len(names)}; quote cells that contain"
            " the delimiter, or pass --delimiter or --header-line",
        )
    cells = dict(zip(names, row.cells, strict=True))
    if cells.pop("", None) is not None:
        for column, (name, cell) in enumerate(zip(names, row.cells, strict=True), 1):
            if not name and cell.strip():
                if column > 1:
                    raise bad_line(row.line, f"column {column} has a value but no name")
                cells[""] = cell  # the index column of pandas and R
    return cells
