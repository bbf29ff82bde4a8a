"""Refuses oversized payloads before they are sent: parsing one can cost a server gigabytes."""

from __future__ import annotations

from contextlib import suppress

from psycopg.pq import DiagnosticField

from pgbaton.errors import PayloadTooLarge

MAX_BYTES = 16 << 20
HINT = "Store the data elsewhere and pass a reference to it."
# The most bytes that each spelling loses when PostgreSQL prints it.
_SHRINKS = {b"\\u": 5, b"\\/": 1, b"e+0": 4, b"E+0": 4}


def fitting[T](text: T, name: str = "payload") -> T:
    """Returns the JSON text. Raises PayloadTooLarge only if the server certainly would."""
    if isinstance(text, str) and _may_be_large(text):
        _check(text.encode("utf-8", "replace"), name)
    return text


def all_fitting[T](texts: T) -> T:
    """Checks and returns a list of payloads."""
    if isinstance(texts, list) and max(map(len, filter(None, texts)), default=0) > MAX_BYTES // 4:
        for number, text in enumerate(texts, 1):
            fitting(text, f"payload {number}")
    return texts


def fitting_jobs[T](jobs: T) -> T:
    """Checks and returns a JSON list of jobs."""
    if isinstance(jobs, str) and _may_be_large(jobs):
        import msgspec  # only here, so that importing pgbaton needs nothing but psycopg

        with suppress(msgspec.DecodeError, RecursionError):
            parsed = msgspec.json.decode(jobs, type=list[dict[str, msgspec.Raw]])
            for number, job in enumerate(parsed, 1):
                _check(bytes(job.get("payload", b"")), f"payload {number}")
    return jobs


def _may_be_large(text: str) -> bool:
    return len(text) > MAX_BYTES // 4  # a character has up to four bytes


def _check(data: bytes, name: str) -> None:
    if len(data) <= MAX_BYTES * 2 // 3:  # spaces add at most a half
        return
    import msgspec

    try:
        size = len(msgspec.json.format(data, indent=0))  # spaced as jsonb is
    except msgspec.DecodeError, RecursionError:
        return
    if size - sum(data.count(part) * lost for part, lost in _SHRINKS.items()) > MAX_BYTES:
        message = f"{name} of {size} bytes is above 16 MB"
        fields = {
            DiagnosticField.SQLSTATE: "PB011",
            DiagnosticField.MESSAGE_PRIMARY: message,
            DiagnosticField.MESSAGE_HINT: HINT,
        }
        raise PayloadTooLarge(
            f"{message}\nHINT:  {HINT}", info={key: part.encode() for key, part in fields.items()}
        )
