"""Repairs the classes that cloudpickle sends by value, such as those of the driver's script.

cloudpickle creates an empty class and then sets its attributes. That loses whatever a metaclass
computes from the class's body. msgspec is imported late, since it would slow the start of every
worker.
"""

from __future__ import annotations

import inspect
import sys
import types
import uuid
from annotationlib import Format, get_annotations
from collections.abc import Callable
from contextlib import suppress
from enum import Enum
from functools import partial
from typing import Any, get_type_hints, is_typeddict
from weakref import WeakKeyDictionary, WeakValueDictionary

from pgbaton._serde.codec import fields_of

STRUCT_OPTIONS = (
    *("frozen", "eq", "order", "array_like", "gc", "weakref", "dict", "cache_hash"),
    *("omit_defaults", "forbid_unknown_fields", "repr_omit_defaults", "tag_field"),
)
ADVICE = "move it to a module that you ship"
# A process that loads a class twice gets the same class, as with cloudpickle.
_sent: WeakKeyDictionary[type, str] = WeakKeyDictionary()
_received: WeakValueDictionary[str, type] = WeakValueDictionary()


class UnsendableClass(Exception):
    """A class would not behave on the executors as it does on the driver."""


def repaired(kind: type, reduced: tuple[Any, ...]) -> tuple[Any, ...]:
    """Takes and returns the class's reduce value, with a state setter as its sixth item."""
    make, arguments, (attributes, slots), *_, set_state = reduced
    _resolve_annotations(kind, attributes)
    for name in [name for name, value in attributes.items() if _is_slot(value, kind)]:
        del attributes[name]
    if hasattr(kind, "__struct_config__"):
        make, arguments = _make_struct, _struct_arguments(kind, attributes)
    elif issubclass(kind, Enum):
        arguments, slots = _enum_arguments(kind, arguments, attributes), _member_attributes(kind)
        set_state = partial(_set_enum_state, set_state)
    return make, arguments, (attributes, slots), None, None, set_state


def rebuild_if_incomplete(kind: Any) -> bool:
    """Finishes a class of pydantic that names a later one, while that name can be resolved."""
    if getattr(kind, "__pydantic_complete__", True) is not False:
        return False
    if hasattr(kind, "model_rebuild"):
        return bool(kind.model_rebuild(raise_errors=False))
    return bool(sys.modules["pydantic.dataclasses"].rebuild_dataclass(kind, raise_errors=False))


def reduce_constraints(value: Any) -> Any:
    """The reduce value of a msgspec.Meta, which has none of its own; else NotImplemented."""
    if (type(value).__module__, type(value).__name__) != ("msgspec", "Meta"):
        return NotImplemented
    kind: Any = type(value)
    given = inspect.signature(kind).parameters
    return partial(kind, **{name: getattr(value, name) for name in given}), ()


def _is_slot(attribute: Any, kind: type) -> bool:
    return isinstance(attribute, types.MemberDescriptorType) and attribute.__objclass__ is kind


def _annotations(kind: type) -> dict[str, Any]:
    """Its own; as text if one names what is not defined."""
    try:
        return get_annotations(kind)
    except NameError:
        return get_annotations(kind, format=Format.STRING)


def _resolve_annotations(kind: type, attributes: dict[str, Any]) -> None:
    """cloudpickle drops lazy annotations, and the names in quoted ones exist only on the driver.

    msgspec's cache cannot be pickled.
    """
    was_decoded = attributes.pop("__msgspec_cache__", None) is not None
    attributes.pop("__annotations_cache__", None)
    if not (own := _annotations(kind)):
        return
    attributes["__annotations__"] = own
    if was_decoded or fields_of(kind) or is_typeddict(kind) or hasattr(kind, "_fields"):
        with suppress(AttributeError, NameError, SyntaxError, TypeError):  # nothing can decode it
            hints = get_type_hints(kind, include_extras=True)
            attributes["__annotations__"] = {name: hints[name] for name in own}


def _struct_arguments(kind: Any, attributes: dict[str, Any]) -> tuple[Any, ...]:
    """Moves what msgspec reads or makes at the creation of a class out of its attributes."""
    import msgspec

    try:
        fields, parameters = msgspec.structs.fields(kind), inspect.signature(kind).parameters
    except NameError as error:
        raise UnsendableClass(f"the struct {kind.__name__} ({error}): {ADVICE}") from None
    annotated = _annotations(kind)
    own = [field for field in fields if field.name in annotated]
    defaults = {field.name: (field.default, field.default_factory) for field in own}
    config = kind.__struct_config__
    options = {name: getattr(config, name) for name in STRUCT_OPTIONS} | {
        "tag": False if config.tag is None else config.tag,
        "kw_only": any(parameters[f.name].kind is inspect.Parameter.KEYWORD_ONLY for f in own),
    }
    body = {"__module__": kind.__module__, "__qualname__": kind.__qualname__}
    if "__post_init__" in attributes:
        body["__post_init__"] = attributes.pop("__post_init__")
    for name in list(attributes):
        if name.startswith("__struct_") or name == "__slots__":
            del attributes[name]
    names = {field.name: field.encode_name for field in fields}
    bases = vars(kind).get("__orig_bases__", kind.__bases__)
    token = _sent.setdefault(kind, uuid.uuid4().hex)
    return token, type(kind), kind.__name__, bases, body, defaults, names, options


def _make_struct(
    token: str,
    metaclass: type,
    name: str,
    bases: tuple[Any, ...],
    body: dict[str, Any],
    defaults: dict[str, tuple[Any, Any]],
    names: dict[str, str],
    options: dict[str, Any],
) -> type:
    """The annotations are set afterwards, since they may refer to the class itself."""
    import msgspec

    if (known := _received.get(token)) is not None:
        return known
    body = body | {"__annotations__": dict.fromkeys(defaults, Any)}
    for field, (default, factory) in defaults.items():
        body[field] = msgspec.field(default=default, default_factory=factory, name=names[field])  # type: ignore[call-overload]
    keywords = options | {"metaclass": metaclass, "rename": names}
    kind: Any = types.new_class(name, bases, keywords, lambda namespace: namespace.update(body))
    if [*zip(kind.__struct_fields__, kind.__struct_encode_fields__, strict=True)] != [
        *names.items()
    ]:
        raise UnsendableClass(f"the struct {name} arrived with other fields: {ADVICE}")
    return _received.setdefault(token, kind)


def _enum_arguments(
    kind: type[Enum], arguments: tuple[Any, ...], attributes: dict[str, Any]
) -> tuple[Any, ...]:
    """With the aliases and combined flags, which cloudpickle leaves out of the members."""
    mixin: Any = next((t for t in (str, int, float, bytes, tuple) if issubclass(kind, t)), None)
    for name, member in kind.__members__.items():
        attributes.pop(name, None)
        if mixin is not None and mixin.__eq__(member, member.value) is not True:
            raise UnsendableClass(
                f"the enum {kind.__name__}, whose members differ from their values: {ADVICE}"
            )
    members = {name: member.value for name, member in kind.__members__.items()}
    return *arguments[:3], members, *arguments[4:]


def _member_attributes(kind: type[Enum]) -> dict[str, dict[str, Any]]:
    """What the enum's own __new__ and __init__ stored, which do not run again."""
    return {
        name: {key: value for key, value in vars(member).items() if not _is_of_enum(key)}
        for name, member in kind.__members__.items()
    }


def _is_of_enum(attribute: str) -> bool:
    return attribute != "__doc__" and attribute.startswith("_") and attribute.endswith("_")


def _set_enum_state(
    set_state: Callable[..., Any], kind: type[Enum], state: tuple[Any, dict[str, dict[str, Any]]]
) -> None:
    attributes, members = state
    set_state(kind, (attributes, {}))
    for name, own in members.items():
        vars(kind[name]).update(own)
