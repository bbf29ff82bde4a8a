"""Task arguments that come back as they went in.

The payload is plain JSON, which other languages read. What it cannot say, the zone of a datetime
and the unset fields of a model, travels as metadata in a header:

    {argument: {"style": a key of pydantic_models.STYLES, "marks": {path: [marks, choices]}}}

A path names fields, with * for all items of a collection, so it outlives changes to a class. Where
the values at a path differ, `choices` has a character for each: its index in `marks`, from "0".

An operator may correct the payload, which sets the header CORRECTED. The marks then yield to the
values. "digests": {path: digests} identifies the values at the paths with choices, so that their
marks follow them when items were added or removed.
"""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Callable, Collection, Mapping
from datetime import datetime
from difflib import SequenceMatcher
from enum import Enum
from operator import is_
from typing import Any
from zlib import crc32
from zoneinfo import ZoneInfo

from pgbaton._serde import pydantic_models
from pgbaton._serde.arguments import Json, json_value
from pgbaton._serde.codec import Codec, fields_of, is_same
from pgbaton._serde.refusals import difference, unencodable_path

HEADER = "pgbaton-arguments"
CORRECTED = "pgbaton-corrected"
MAX_METADATA = 3500
"""Bytes for one argument; all headers of a job may have 4,096."""
MAX_WITH_DIGESTS = 3000
"""Bytes for all headers. Above it the digests are left out, so they never get a job refused."""
DIGEST = 4
"""Characters of one digest."""

type Metadata = dict[str, Any]
_SCALARS = frozenset({str, int, float, bool, type(None)})


def stored(codec: Codec, value: Any, hint: Any) -> tuple[Json, Metadata]:
    """The value as JSON, and its metadata. What would not come back the same is refused."""
    if type(value) in _SCALARS:
        return _compared(codec, value, hint)[0], {}
    errors = []
    for style in pydantic_models.STYLES:
        try:
            return _stored_as(style, codec, value, hint)
        except (TypeError, ValueError) as error:
            errors.append(error)
    raise errors[0]


def _compared(codec: Codec, value: Any, hint: Any) -> tuple[Json, Any]:
    """The value encoded and decoded again; raises ValueError unless that equals it."""
    try:
        encoded = json.loads(json_value(codec.encode(value)) or "null")
    except (TypeError, ValueError) as error:
        if (path := unencodable_path(codec, value)) == "$":
            raise
        kind = TypeError if isinstance(error, TypeError) else ValueError
        raise kind(f"{error} - at `{path}`") from error
    decoded = codec.decode(encoded, hint)
    if not is_same(value, decoded):
        raise ValueError(difference(value, decoded))
    return encoded, decoded


def _stored_as(style: str, codec: Codec, value: Any, hint: Any) -> tuple[Json, Metadata]:
    with pydantic_models.styled(style):
        encoded, decoded = _compared(codec, value, hint)
    metadata: Metadata = {"style": style} if style else {}
    if wanted := _marks(value):
        found = _marks(decoded)
        if lost := {path: _packed(m) for path, m in wanted.items() if found.get(path, m) != m}:
            metadata["marks"] = lost
            if len(json.dumps(json_value(metadata))) > MAX_METADATA:
                raise ValueError("it mixes too many time zones or partial models: split the job")
            if mixed := [path for path, (_, choices) in lost.items() if choices]:
                digests = _digests(codec, decoded, style, mixed)
                metadata["digests"] = {path: "".join(digests[path]) for path in mixed}
            restored = _marks(loaded(codec, encoded, hint, metadata))
            for path in lost:
                if restored[path] != wanted[path]:
                    raise ValueError(
                        f"it would come back with other zones or unset fields - at `${path}`"
                    )
    return encoded, metadata


def loaded(codec: Codec, encoded: Json, hint: Any, metadata: Metadata | None) -> Any:
    if not metadata:
        return codec.decode(encoded, hint)
    with pydantic_models.styled(metadata.get("style", "")):
        value = codec.decode(encoded, hint)
    packed, is_corrected = metadata.get("marks", {}), "is_corrected" in metadata
    choices = {path: iter(chosen) for path, (_, chosen) in packed.items()}
    if is_corrected and (before := metadata.get("digests")):
        for path, after in _digests(codec, value, metadata.get("style", ""), before).items():
            choices[path] = iter(_realigned(packed[path][1], before[path], after))

    def restore(part: Any, path: str) -> Any:
        if path not in packed:
            return part
        marks = [packed[path][0][ord(choice) - ord("0")] for choice in next(choices[path], "0")]
        if is_corrected:
            return _as_typed(part, marks)
        if isinstance(part, datetime):
            return _in_zone(part, ZoneInfo(marks[0])) if marks[0] and part.tzinfo else part
        # Only removes: a field that the model gained since must stay unset.
        part.model_fields_set.difference_update(marks[0].split())
        return part

    return _walk(value, "", restore)


def metadata_of(headers: Mapping[str, str] | None) -> dict[str, Metadata]:
    if not headers or HEADER not in headers:
        return {}
    found = dict(json.loads(headers[HEADER]))
    if CORRECTED in headers:
        return {name: metadata | {"is_corrected": True} for name, metadata in found.items()}
    return found


def with_metadata(headers: Mapping[str, str], metadata: dict[str, Metadata]) -> dict[str, str]:
    """The headers of a new job. The given ones may be those of another job."""
    others = {name: value for name, value in headers.items() if name != CORRECTED}
    whole = others | {HEADER: str(json_value(metadata))}
    if not any("digests" in one for one in metadata.values()):
        return whole
    if len(json.dumps(whole, default=str)) <= MAX_WITH_DIGESTS:
        return whole
    short = {
        name: {part: value for part, value in one.items() if part != "digests"}
        for name, one in metadata.items()
    }
    return others | {HEADER: str(json_value(short))}


def _digests(codec: Codec, value: Any, style: str, paths: Collection[str]) -> dict[str, list[str]]:
    """A digest of each datetime or model at these paths of a decoded value."""
    digests = defaultdict(list)

    def note(part: Any, path: str) -> Any:
        if path in paths:
            text = json.dumps(codec.encode(part), sort_keys=True, default=str)
            digests[path].append(f"{crc32(text.encode()):08x}"[:DIGEST])
        return part

    with pydantic_models.styled(style):
        _walk(value, "", note)
    return digests


def _realigned(choices: str, digests: str, after: list[str]) -> list[str]:
    """For each value of a corrected payload, the choices of the old values that it may be."""
    before = [digests[at : at + DIGEST] for at in range(0, len(digests), DIGEST)]
    choices = choices.ljust(len(before), "0")
    known, kept = dict(zip(before, choices, strict=True)), set(after)
    aligned = [known.get(digest, "") for digest in after]  # also if it was moved
    matcher = SequenceMatcher(None, before, after, autojunk=False)
    for change, first, end, new_first, new_end in matcher.get_opcodes():
        if change == "equal":
            aligned[new_first:new_end] = choices[first:end]
        gone = "".join(choices[at] for at in range(first, end) if before[at] not in kept)
        edited = [at for at in range(new_first, new_end) if after[at] not in known]
        for number, at in enumerate(edited):
            aligned[at] = gone[number] if len(gone) == len(edited) else "".join(set(gone))
    return aligned


def _as_typed(part: Any, marks: list[str]) -> Any:
    """Applies what the possible marks agree on, as far as it changes no value."""
    if isinstance(part, datetime):
        zoned = (_in_zone(part, ZoneInfo(mark)) for mark in sorted(marks) if mark and part.tzinfo)
        return next((one for one in zoned if one.utcoffset() == part.utcoffset()), part)
    unset = [set(mark.split()) for mark in marks]
    defaults = {name for name in set().union(*unset) if _has_default(part, name)}
    fitting = [names for names in unset if names <= defaults] or unset
    part.model_fields_set.difference_update(defaults.intersection(*fitting))
    return part


def _has_default(model: Any, name: str) -> bool:
    """Whether the field has the value that it would have if it were left out."""
    field = type(model).model_fields.get(name)
    if field is None:
        return False
    try:
        return is_same(getattr(model, name), field.get_default(call_default_factory=True))
    except TypeError, ValueError:  # its factory needs the other fields
        return False


def _marks(value: Any) -> dict[str, list[str]]:
    marks = defaultdict(list)

    def note(part: Any, path: str) -> Any:
        if isinstance(part, datetime):
            mark = part.tzinfo.key if isinstance(part.tzinfo, ZoneInfo) else None
        else:
            mark = " ".join(n for n in type(part).model_fields if n not in part.model_fields_set)
        marks[path].append(mark or "")
        return part

    _walk(value, "", note)
    return marks


def _packed(marks: list[str]) -> tuple[list[str], str]:
    codes = {mark: chr(ord("0") + n) for n, mark in enumerate(dict.fromkeys(marks))}
    return list(codes), "".join(codes[mark] for mark in marks).rstrip("0")


def _in_zone(instant: datetime, zone: ZoneInfo) -> datetime:
    """Keeps the instant, and also a wall-clock time that summer time skips."""
    for fold in (0, 1):
        if (same := instant.replace(tzinfo=zone, fold=fold)).utcoffset() == instant.utcoffset():
            return same
    return instant.astimezone(zone)


def _walk(value: Any, path: str, visit: Callable[[Any, str], Any]) -> Any:
    """Replaces each datetime and model by what `visit` returns, in an order that jsonb keeps."""
    kind = type(value)
    if kind in _SCALARS or isinstance(value, Enum):
        return value
    if isinstance(value, datetime):
        return visit(value, path)
    if isinstance(value, dict):
        new = {
            key: (_walk(key, f"{path}.<key>", visit), _walk(value[key], f"{path}.*", visit))
            for key in sorted(value, key=_order)
        }
        if any(k is not key or v is not value[key] for key, (k, v) in new.items()):
            pairs = [new[key] for key in value]
            value.clear()
            value.update(dict(pairs))
    elif isinstance(value, list | tuple | set | frozenset):
        old = sorted(value, key=_order) if isinstance(value, set | frozenset) else value
        items = [_walk(item, f"{path}.*", visit) for item in old]
        if not all(map(is_, old, items, strict=True)):
            return getattr(kind, "_make", kind)(items)
    else:
        for name in fields_of(kind):
            field = getattr(value, name, None)
            if (changed := _walk(field, f"{path}.{name}", visit)) is not field:
                object.__setattr__(value, name, changed)
        if hasattr(kind, "model_fields_set"):
            return visit(value, path)
    return value


def _order(key: Any) -> str:
    """A sort key that is the same before and after the round trip."""
    if isinstance(key, Enum):
        return str(key.value)
    if isinstance(key, frozenset):
        return str(sorted(map(_order, key)))
    if isinstance(key, tuple):
        return str([_order(part) for part in key])
    if type(key) not in _SCALARS and (names := fields_of(type(key))):
        return _order(tuple(getattr(key, name, None) for name in names))
    return str(key)
