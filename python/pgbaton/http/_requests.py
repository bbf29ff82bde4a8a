"""Bodies and parameters of the message endpoints.

`_queue` parses requests with these definitions, and `_openapi` documents them. A member's name in
snake_case is the argument of the client method that receives it.
"""

from __future__ import annotations

from datetime import timedelta

from pgbaton.http._responses import delivery_id, job_id, text
from pgbaton.http._search import instant_of
from pgbaton.http._types import (
    Object,
    Type,
    array,
    header,
    integer,
    integer_parameter,
    list_parameter,
    matching,
)

DAY = 86_400_000
MAX_INTEGER = 2**31 - 1

ANY = Type({}, lambda _, value: value)
STRING = Type({"type": "string"}, text)
STORABLE = STRING.checked_later(pattern="^[^\\u0000]*$")
NAME = STRING.checked_later(pattern="^[^\\u0000]+$", maxLength=255)
KEY = NAME.checked_later(maxLength=1024)
DELIVERY_ID = Type(
    {"type": "string", "pattern": "^[0-9]{1,18}(-[0-9]{1,18})?$", "example": "42"},
    lambda _, value: delivery_id(value),
)
ID = DELIVERY_ID.converted(lambda delivery: delivery.job_id)
MILLISECONDS = integer(0, 366 * DAY).converted(lambda count: timedelta(milliseconds=count))
INSTANT = Type(
    {"type": "string", "format": "date-time"},
    lambda name, value: instant_of(name, text(name, value)),
)
RESULT_TOKEN = matching("^[!-~]{16,255}$", "16 to 255 ASCII characters without spaces")
"""Restricted to what can be sent back in a header."""

KEY_PATH = array(NAME.checked_later(maxLength=1020)).checked_later(minItems=1)
OPTIONS = Object(
    "Options",
    optional={
        "delay": MILLISECONDS,
        "backoffSchedule": array(MILLISECONDS),
        "keysIfUndelivered": array(KEY_PATH).checked_later(minItems=1),
        "singletonKey": KEY,
        "priority": integer(-MAX_INTEGER, MAX_INTEGER),
        "jobType": STORABLE.checked_later(maxLength=255),
        "tags": array(NAME),
        "dedupId": KEY,
        "onDuplicate": Type({"enum": ["error", "skip", "replace"]}, text),
        "debounce": MILLISECONDS.checked_later(minimum=1),
        "maxWait": MILLISECONDS.checked_later(minimum=1),
        "expiresAt": INSTANT,
        "expiresIn": MILLISECONDS.checked_later(minimum=1),
        "after": array(Type(ID.schema, text).converted(job_id)),
        "onFailed": Type({"enum": ["wait", "cancel", "run"]}, text),
        "resultToken": RESULT_TOKEN,
    },
)
ENQUEUE = Object("Enqueue", {"value": ANY}, {"options": OPTIONS.nested()}, raw="value")
ACK = Object("Ack", {"id": DELIVERY_ID})
NACK = Object("Nack", ACK.required, {"errorMessage": STORABLE})


def limit(maximum: int) -> Type[int | None]:
    return integer(1, MAX_INTEGER).checked_later(maximum=maximum).or_null()


RATE_INTERVAL = MILLISECONDS.checked_later(minimum=1, maximum=31 * DAY).or_null()
LIMITS = Object(
    "SetLimits",
    optional={
        "maxRunning": limit(1000),
        "keyLimit": limit(1000),
        "rateCount": limit(1_000_000),
        "rateInterval": RATE_INTERVAL,
        "rateBurst": limit(1_000_000),
        "keyRateCount": limit(100),
        "keyRateInterval": RATE_INTERVAL,
        "keyRateBurst": limit(100),
    },
)
OBJECTS = (ENQUEUE, OPTIONS, ACK, NACK, LIMITS)

CAPACITY = integer_parameter("capacity", "Messages held at once", 10, 1, 100)
OUTCOME_IDS = list_parameter("id", "Message ids, one parameter each.", ID, max_distinct=100)
OUTCOME_WAIT = integer_parameter("wait", "Seconds to wait until all have finished", 0, 0, 60)
OUTCOME_TOKEN = header(
    "Result-Token",
    "The resultToken of these messages; with it, the producer role is enough.",
    RESULT_TOKEN,
)
DEAD_LIMIT = integer_parameter("limit", "Maximum number of dead letters", 50, 0, 1000)
DEAD_OFFSET = integer_parameter("offset", "Number of dead letters to skip", 0, 0, 999_999_999)
KEY_PREFIX = list_parameter("prefix", "First parts of the key, one parameter each.", STORABLE)
