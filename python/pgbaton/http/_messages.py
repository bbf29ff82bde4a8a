"""Requests and responses of the message endpoints, which are also their OpenAPI schemas.

The database enforces what `extra_json_schema` adds, with its own errors and hints.
"""

from __future__ import annotations

from typing import Annotated, Any, Literal

from msgspec import UNSET, Meta, Raw, UnsetType, field

from pgbaton.http._requests import MAX_INTEGER, Closed

DAY = 86_400_000
RESULT_TOKEN = "^[!-~]{16,255}$"  # noqa: S105
"""Restricted to what can be sent back in a header."""


def schema(**constraints: Any) -> Meta:
    return Meta(extra_json_schema=constraints)


Text = Annotated[str, schema(pattern="^[^\\u0000]*$")]
Name = Annotated[str, schema(pattern="^[^\\u0000]+$", maxLength=255)]
Key = Annotated[Name, schema(maxLength=1024)]
KeyPath = Annotated[list[Annotated[Name, schema(maxLength=1020)]], schema(minItems=1)]
Id = Annotated[str, schema(pattern="^[0-9]{1,18}(-[0-9]{1,18})?$", example="42")]
Milliseconds = Annotated[int, Meta(ge=0, le=366 * DAY)]
Period = Annotated[int, Meta(ge=1, le=366 * DAY)]
RateInterval = Annotated[int, Meta(ge=1, le=31 * DAY)]
Running = Annotated[int, Meta(ge=1, le=1000)]
Starts = Annotated[int, Meta(ge=1, le=1_000_000)]
KeyStarts = Annotated[int, Meta(ge=1, le=100)]
Count = Annotated[int, Meta(ge=0)]
Instant = Annotated[int, Meta(description="Milliseconds since 1970.")]


class Camel(Closed, rename="camel"):
    pass


# Requests. A field's Python name is the argument of the client method that receives it.


class Options(Camel):
    delay: Milliseconds | UnsetType = UNSET
    backoff_schedule: list[Milliseconds] | UnsetType = UNSET
    keys_if_undelivered: Annotated[list[KeyPath], schema(minItems=1)] | UnsetType = UNSET
    singleton_key: Key | UnsetType = UNSET
    priority: Annotated[int, Meta(ge=-MAX_INTEGER, le=MAX_INTEGER)] | UnsetType = UNSET
    job_type: Annotated[Text, schema(maxLength=255)] | UnsetType = UNSET
    tags: list[Name] | UnsetType = UNSET
    dedup_id: Key | UnsetType = UNSET
    on_duplicate: Annotated[str, Meta(pattern="^(error|skip|replace)$")] | UnsetType = UNSET
    debounce: Period | UnsetType = UNSET
    max_wait: Period | UnsetType = UNSET
    expires_at: Annotated[str, schema(format="date-time")] | UnsetType = UNSET
    expires_in: Period | UnsetType = UNSET
    after: list[Id] | UnsetType = UNSET
    on_failed: Annotated[str, Meta(pattern="^(wait|cancel|run)$")] | UnsetType = UNSET
    result_token: Annotated[str, schema(pattern=RESULT_TOKEN)] | UnsetType = UNSET


class Enqueue(Camel):
    value: Raw
    options: Options | UnsetType = UNSET


class Ack(Camel):
    id: Id


class Nack(Ack):
    error_message: Text = ""


class SetLimits(Camel):
    max_running: Running | UnsetType | None = UNSET
    key_limit: Running | UnsetType | None = UNSET
    rate_count: Starts | UnsetType | None = UNSET
    rate_interval: RateInterval | UnsetType | None = UNSET
    rate_burst: Starts | UnsetType | None = UNSET
    key_rate_count: KeyStarts | UnsetType | None = UNSET
    key_rate_interval: RateInterval | UnsetType | None = UNSET
    key_rate_burst: KeyStarts | UnsetType | None = UNSET


class Listen(Camel):
    capacity: Annotated[int, Meta(ge=1, le=100, description="Messages held at once.")] = 10


class Wait(Camel):
    id: list[Id] = field(default_factory=list)
    wait: Annotated[int, Meta(ge=0, le=60, description="Seconds until all have finished.")] = 0


class Page(Camel):
    limit: Annotated[int, Meta(ge=0, le=1000)] = 50
    offset: Annotated[int, Meta(ge=0, le=999_999_999)] = 0


class Prefix(Camel):
    prefix: list[Annotated[Text, schema(minLength=1)]] = field(default_factory=list)


# Responses


class Error(Camel):
    ok: Literal[False]
    error: str
    code: str | UnsetType = UNSET
    hint: str | UnsetType = UNSET


class Ok(Camel):
    ok: Literal[True]


class Enqueued(Ok):
    id: Id
    outcome: str | UnsetType = UNSET


class Message(Camel):
    id: Annotated[Id, Meta(description="Send it back unchanged; it names this delivery.")]
    value: Any
    attempts: Count


class Polled(Camel):
    message: Message | None


class Stats(Camel):
    pending: Count
    processing: Count
    dlq: Count
    total: Count


class Outcome(Camel):
    id: Id
    state: str | None
    resolution: str | None
    result: Any
    error_message: str | None
    ended_at: Instant | None


class Limits(SetLimits):
    running: Count | None = None
    next_start_at: Instant | None = None


class DeadMessage(Camel):
    id: Id
    original_id: Id
    value: Any
    attempts: Count
    error_message: str | None
    original_created_at: Instant
    failed_at: Instant


class Requeued(Ok):
    new_id: Id


class Purged(Camel):
    deleted_count: Count


class KeyValue(Camel):
    key: list[str]
    value: Any
    updated_at: Instant
