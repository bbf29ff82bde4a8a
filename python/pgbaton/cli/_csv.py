"""Reads CSV from spreadsheets and hand-written files, and never skips a row on a guess."""

from __future__ import annotations

import csv
import re
from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from itertools import chain, pairwise
from typing import NamedTuple

from pgbaton._util.encoding import TextReader
from pgbaton._util.text import quoted
from pgbaton.cli._records import MAX_RECORD, TOO_LARGE, bad_line, either, lines_of, names_like

DELIMITERS = ",;\t|"
SAMPLE_LINES, SAMPLE_SIZE = 200, 1 << 20
TITLE_ROWS = 10
SWALLOWS = (
    "a quote opens a cell that takes in the rows below it; pass --no-quotes if quotes are"
    " ordinary text, or --quotes if this is one cell"
)
_UNIT = re.compile(r"|[-$€£¥%]|°[CF]|EUR|USD|[kmc]?[gm]|[(\[][^\d\"]{1,10}[)\]]")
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
    known: tuple[str, ...] = ()
    """If given, all that it may have."""
    quotes: bool | None = None
    """Whether quotes enclose cells. None: they do, unless that would swallow rows of a TSV file."""
    usual_delimiter: str = ","
    """Used when no delimiter is detected."""


def csv_rows(reader: TextReader, layout: Layout) -> Iterator[tuple[int, dict[str, str]]]:
    """Yields each data row with its line number, as text by column name."""
    csv.field_size_limit(MAX_RECORD)
    lines = lines_of(reader)
    first, sample, declared = _sample(lines, layout.header_line or 1)
    delimiter = layout.delimiter or declared or _delimiter(sample, first, layout)
    if found := _sample_rows(sample, first, delimiter, layout.quotes):
        start = found[0] if layout.header_line else _header(found, layout)
        sample, first = sample[start.line - first :], start.line
    is_spaced = bool(found) and 0 < sample[0].count(delimiter) == sample[0].count(f"{delimiter} ")
    rows = _rows(chain(sample, lines), first, delimiter, is_spaced, layout.quotes)
    if (header := next(rows, None)) is None:
        return
    names = _column_names(header, layout.columns)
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
        raise bad_line(first, f"the delimiter may be {either(best)}; pass --delimiter")
    return best[0] if best else layout.usual_delimiter


def _header(rows: list[Row], layout: Layout) -> Row:
    """The first row, unless it is certain that a title comes before the header."""
    for place, row in enumerate(rows[:TITLE_ROWS]):
        if _is_named(row, layout) and all(_is_title(one, row, rows) for one in rows[:place]):
            return row
    first = header = rows[0]
    # A spreadsheet pads a title to the width of the table. An empty row ends it.
    for place, (above, below) in enumerate(pairwise(rows[:TITLE_ROWS]), 1):
        if not (above.filled == 1 < len(above.cells) == len(below.cells) and above.names[0]):
            break
        if below.filled > 1 and below.line > above.line + 1 and _is_unlike_data(rows[place:]):
            header = below
    if header.has_values:
        cause = "the header looks like data; add a line of column names, or pass --header-line"
        raise bad_line(header.line, cause)
    if header is first and _may_be_title(rows):
        raise bad_line(
            first.line,
            "this may be a title, or the header of a single column. Pass --header-line with the"
            " line of the header; for a single column, pass --header-line"
            f" {first.line} --delimiter tab",
        )
    if header is first and len(rows) > 3 and _is_unlike_data(rows[1:]):
        cause = "this may be the header, below a title; pass --header-line with the header's line"
        raise bad_line(rows[1].line, cause)
    return header


def _is_unlike_data(rows: list[Row]) -> bool:
    """Whether the first row has only words, and each row below it a number, date or address."""
    first, *rest = rows
    is_words = first.filled == len(first.cells) and not first.has_values
    return is_words and bool(rest) and all(row.has_values for row in rest)


def _is_named(row: Row, layout: Layout) -> bool:
    """Whether the row has the column names that the options imply."""
    if layout.known:
        return all(name.lower() in layout.known for name in row.names if name)
    return bool(layout.columns) and all(names_like(one, row.names) for one in layout.columns)


def _is_title(row: Row, header: Row, rows: list[Row]) -> bool:
    """Whether a row above the header is unlike data. Sorting a sheet can move its header down."""
    if row._replace(cells=row.cells[:1]).has_values:
        return False
    return row.filled < header.filled or (row.filled == 1 and _may_be_title(rows))


def _may_be_title(rows: list[Row]) -> bool:
    """Whether the first row is one cell above a wider table, or is set off from its column."""
    if rows[0].filled > 1 or not rows[0].names[0]:
        return False
    if any(row.filled > 1 for row in rows):
        return True
    if len(rows) < 3 or rows[1].has_values:
        return False
    gaps = [below.line > above.line + 1 for above, below in pairwise(rows)]
    return (any(gaps[:3]) and not all(gaps)) or all(row.has_values for row in rows[2:])


def _column_names(header: Row, columns: tuple[str, ...]) -> list[str]:
    names = header.names
    for name, count in Counter(filter(None, names)).items():
        if count > 1:
            raise bad_line(header.line, f"{count} columns are named {quoted(name)}")
    for column in columns:
        if len(like := names_like(column, names)) > 1:
            raise bad_line(header.line, f"the column {quoted(column)} may be {either(like)}")
        if not like:
            cause = f"no column is named {quoted(column)} in the header {quoted(', '.join(names))}"
            raise bad_line(header.line, cause)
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
