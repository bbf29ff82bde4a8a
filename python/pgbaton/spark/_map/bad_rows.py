"""Finds the rows that PostgreSQL cannot store, and says why in terms of the user's columns.

The database refuses one row at a time, and a NUL would already fail the hashing of its values.
So the common faults are found first: a cheap test in Spark picks suspects, and Python judges
those. The database has the last word on the rest, such as a payload that only grows too large as
jsonb.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING, Any

from pyspark.sql import DataFrame
from pyspark.sql import functions as F

from pgbaton._util.text import quoted
from pgbaton.models import _tenants
from pgbaton.spark._errors import Refusal
from pgbaton.spark._map.columns import FAULT, ID, KEY, PAYLOAD, job_values

if TYPE_CHECKING:
    import pyarrow as pa

MOST_PAYLOAD_BYTES, MOST_KEY_BYTES = 16 * 2**20, 1024
NUL_IN_JSON, NO_TEXT, NO_KEY, BAD_LENGTH, TOO_LARGE = "22P05", "22021", "PB005", "22023", "PB011"
NUL = "holds a NUL character (\\u0000), which PostgreSQL cannot store"
LABELS = {"id": "the id", "key": "the key", "tag": "the tenant"}
ADVICE = 'Correct the row, or pass on_bad_rows="aside" to get such rows back as failed.'


@dataclass(frozen=True)
class BadRows:
    """Which faults are looked for before the database sees a row."""

    sets_aside: bool
    """All of them. Otherwise only text that the database could not hash."""

    def suspect(self, frame: DataFrame) -> str:
        """SQL that is true for each bad row, and for few others."""
        values = job_values(frame)
        # Java reads bytes that are not UTF-8 as U+FFFD. Literals depend on the session's settings.
        texts = f"string(binary(concat_ws('', {ID}, {values['key']}, {values['tag']})))"
        tests = [
            f"{texts} rlike ('[' || chr(0) || '\ufffd]')",
            f"instr({PAYLOAD}, chr(92) || 'u0000') > 0",
        ]
        if self.sets_aside:
            tests.append(f"octet_length({PAYLOAD}) > {MOST_PAYLOAD_BYTES}")
            tests.append(f"{values['tag']} = '{_tenants.PREFIX}'")
            tests.append(f"octet_length({values['tag']}) > {MOST_KEY_BYTES}")
        if self.sets_aside and KEY in frame.columns:
            tests.append(f"nvl(octet_length({KEY}), 0) not between 1 and {MOST_KEY_BYTES}")
        return " or ".join(tests)

    def find(self, frame: DataFrame) -> DataFrame:
        """The id, as bytes, the sqlstate and the reason of each bad row."""
        suspects = _as_bytes(frame.where(self.suspect(frame)))
        judge = partial(self._judge, KEY in frame.columns)
        return suspects.mapInArrow(judge, "id binary, sqlstate string, reason string").distinct()

    def _judge(self, has_key: bool, batches: Iterator[pa.RecordBatch]) -> Iterator[pa.RecordBatch]:
        import pyarrow as pa

        for batch in batches:
            for row in batch.to_pylist():
                if fault := next(self._faults(row, has_key), None):
                    found = [[row["id"]], [fault.sqlstate], [fault.message]]
                    yield pa.record_batch(found, names=["id", "sqlstate", "reason"])

    def _faults(self, row: dict[str, Any], has_key: bool) -> Iterator[Refusal]:
        for name in LABELS:
            text = row[name] or b""
            if b"\0" in text:
                yield Refusal(NO_TEXT, f"{LABELS[name]} {NUL}")
            if text.decode(errors="replace").encode() != text:
                yield Refusal(NO_TEXT, f"{LABELS[name]} holds bytes that are not UTF-8")
        if column := _column_with_nul(row["payload"]):
            yield Refusal(NUL_IN_JSON, f"{column} {NUL}")
        if not self.sets_aside:
            return
        if len(row["payload"]) > MOST_PAYLOAD_BYTES:
            yield Refusal(TOO_LARGE, f"the payload is above 16 MB{_largest(row['payload'])}")
        if has_key and not row["key"]:
            yield Refusal(NO_KEY, "the key is null or empty")
        for name in ("key", "tag"):
            if len(row[name] or b"") > MOST_KEY_BYTES:
                yield Refusal(BAD_LENGTH, f"{LABELS[name]} is too long")
        if row["tag"] == _tenants.PREFIX.encode():
            yield Refusal(BAD_LENGTH, "the tenant is empty")


def storable(frame: DataFrame) -> DataFrame:
    return frame.where(F.col(FAULT).isNull()) if FAULT in frame.columns else frame


def explained(rows: DataFrame, refusal: Refusal) -> tuple[bytes, Refusal]:
    """The id of the row that the database has refused, and the refusal with the user's column."""
    [row] = _as_bytes(rows).take(1)
    payload, message = bytes(row.payload), refusal.unnumbered().message
    if refusal.sqlstate == TOO_LARGE:
        message += _largest(payload)
    elif column := _column_with_nul(payload):
        message = f"{column} {NUL}"
    return bytes(row.id), replace(refusal, message=message, place=None)


def named(row_id: bytes, refusal: Refusal) -> Refusal:
    """What the call raises for a bad row."""
    message = f"{refusal.message}, in the row with the id {shown_id(row_id)}"
    return replace(refusal, message=message, hint=" ".join(filter(None, [refusal.advice, ADVICE])))


def shown_id(row_id: bytes) -> str:
    """Whole, since ids such as paths may differ only at their end. It has at most 1,024 bytes."""
    return repr(row_id.decode(errors="backslashreplace"))


def _as_bytes(frame: DataFrame) -> DataFrame:
    """Arrow and Java would refuse or replace bytes that are not UTF-8."""
    columns = {"id": ID, **job_values(frame)}
    return frame.selectExpr(*(f"binary({value}) as {name}" for name, value in columns.items()))


def _column_texts(payload: bytes) -> dict[str, str]:
    members = json.loads(payload.decode(errors="replace"))
    return {name: json.dumps({name: one}, ensure_ascii=False) for name, one in members.items()}


def _column_with_nul(payload: bytes) -> str | None:
    for name, text in _column_texts(payload).items() if b"\\u0000" in payload else ():
        if "\\u0000" in text.replace("\\\\", ""):
            return f"column {quoted(name)}"
    return None


def _largest(payload: bytes) -> str:
    texts = _column_texts(payload)
    return f"; its largest column is {quoted(max(texts, key=lambda name: len(texts[name])))}"
