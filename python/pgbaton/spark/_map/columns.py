"""The columns that a call adds to its input rows while it works on them."""

from __future__ import annotations

from pyspark.sql import DataFrame

from pgbaton.spark._rows import PREFIX

ID, PAYLOAD, KEY, TAGS = (PREFIX + n for n in ("dedup_id", "payload", "singleton_key", "tags"))
VALUES, POSITION = PREFIX + "values", PREFIX + "position"
HASH = PREFIX + "hash"
"""SHA-256 of the id, by which the queue knows the row."""
CLEAR_ID = PREFIX + "clear_id"
"""JSON text of the id's columns. Only a call with on_removed has the column."""
FAULT = PREFIX + "fault"
"""Why the row cannot be stored. Only an input that has such rows has the column."""
IS_HELD = PREFIX + "is_held"
"""Whether the row comes after such a one in its key."""


def job_values(frame: DataFrame) -> dict[str, str]:
    """SQL for the payload, the key and the tenant's tag."""
    return {
        "payload": PAYLOAD,
        "key": KEY if KEY in frame.columns else "string(null)",
        "tag": f"get({TAGS}, 0)" if TAGS in frame.columns else "string(null)",
    }
