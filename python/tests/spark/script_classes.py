"""A driver's script with classes of every kind. Each case must give the same on an executor."""

import collections
import copy
import dataclasses
import enum
import functools
import json
import typing
from decimal import Decimal
from typing import Annotated, ClassVar, Generic, NamedTuple, NotRequired, TypedDict, TypeVar

import attrs
import msgspec
import pydantic

import pgbaton

if typing.TYPE_CHECKING:
    from fractions import Fraction

T = TypeVar("T")


class Color(enum.StrEnum):
    RED = "r"
    CRIMSON = "r"
    BLUE = "b"


class Planet(enum.Enum):
    EARTH = (6, 2)

    def __init__(self, mass, radius):
        self.mass, self._radius = mass, radius


class Status(int, enum.Enum):
    OK = (200, "fine")

    def __new__(cls, code, phrase):
        member = int.__new__(cls, code)
        member._value_, member.phrase = code, phrase
        return member

    @classmethod
    def _missing_(cls, value):
        return cls.OK


class Right(enum.Flag):
    NONE = 0
    READ = 1
    WRITE = 2
    ALL = 3


class Line(msgspec.Struct, frozen=True, order=True, array_like=True):
    item: str
    price: Decimal = Decimal(1)


class Event(msgspec.Struct, tag=str.lower, tag_field="kind", rename="camel", omit_defaults=True):
    event_id: Annotated[int, msgspec.Meta(gt=0)]
    known: ClassVar[int] = 7

    def __post_init__(self):
        self.event_id = max(self.event_id, 100)

    def describe(self):
        return f"event {self.event_id}"


class Paid(Event, kw_only=True, forbid_unknown_fields=True, dict=True):
    note: str | msgspec.UnsetType = msgspec.UNSET
    paid_lines: list[Line] = msgspec.field(default_factory=lambda: [Line("fee")])
    color: Color = msgspec.field(name="colour")

    def __post_init__(self):
        super().__post_init__()
        self.seen = True

    def describe(self):
        return f"paid {super().describe()}"


class Refunded(Event, rename="kebab", tag=5 * "r"):
    refund_of: Paid | None = None
    history: list[int] = []


class Tree(msgspec.Struct, Generic[T], frozen=True, cache_hash=True):  # noqa: UP046
    leaf: T
    children: tuple[Tree[T], ...] = ()


class Lines(Tree[Line]):
    pass


@dataclasses.dataclass(slots=True, frozen=True)
class Slotted:
    line: Line
    tags: list[Color] = dataclasses.field(default_factory=list)
    _: dataclasses.KW_ONLY
    count: int = 3


@attrs.frozen
class Attributed:
    line: Line
    size: int = attrs.field(default=1, converter=abs, validator=attrs.validators.lt(9))
    more: list[int] = attrs.Factory(list)


@attrs.define
class Mutable:
    amount: Decimal
    size: int = attrs.field(default=1, converter=abs)


class Point(NamedTuple):
    x: Decimal
    color: Color = Color.BLUE


class Keys(TypedDict):
    point: Point
    line: NotRequired[Line]


class Model(pydantic.BaseModel):
    name: str = pydantic.Field(alias="Name")
    later: Later | None = None
    color: Color = Color.RED
    _secret: int = pydantic.PrivateAttr(default=4)

    @pydantic.field_validator("name")
    @classmethod
    def shout(cls, name):
        return name.upper()


class Later(pydantic.BaseModel, extra="allow", frozen=True):
    amount: Decimal


class Page(pydantic.BaseModel, Generic[T]):  # noqa: UP046
    items: list[T]


@pydantic.dataclasses.dataclass
class Checked:
    size: int = pydantic.Field(default=1, gt=0)
    last: Last | None = None


class Last(NamedTuple):
    n: int


class Private:
    __slots__ = ("__hidden", "shown")

    def __init__(self):
        self.__hidden, self.shown = 1, 2

    def total(self):
        return self.__hidden + self.shown


class Box[Item](msgspec.Struct):
    items: list[Item]


type Amounts = list[Decimal]


@dataclasses.dataclass
class Share:
    part: Fraction | int


def halved(number: Fraction | int) -> Fraction | float:
    return number / 2


Pair = collections.namedtuple("Pair", "a b", defaults=[2])
PAID = {"kind": "paid", "eventId": 1, "colour": "r"}


def outcome(function):
    try:
        return function()
    except Exception as error:
        return f"{type(error).__name__}: {error}"


def argument(hint, *payloads):
    """A task that takes the type, and says what it got for each payload."""

    def show(value):
        return value

    show.__annotations__ = {"value": hint}
    task = pgbaton.task("q", "show")(show)

    def seen(payload):
        value = task.arguments({"value": payload})["value"]
        return value, json.dumps(task.job(value), sort_keys=True), copy.copy(value) == value

    return lambda: [seen(payloads[0]), *(outcome(functools.partial(seen, p)) for p in payloads)]


def closure(value, use):
    return lambda: (value, use(value))


CASES = {
    "struct": argument(Line, ["tea"], ["tea", "2.50"], []),
    "tagged structs": argument(
        list[Paid | Refunded],
        [PAID, {"kind": "rrrrr", "eventId": 2, "refund-of": PAID}],
        [{"kind": "rrrrr", "event-id": 2}],
        [PAID | {"eventId": 0}],
        [PAID | {"other": 0}],
    ),
    "generic struct": argument(Tree[Color], {"leaf": "r", "children": [{"leaf": "b"}]}),
    "type parameters": argument(Box[Color], {"items": ["r"]}),
    "type statement": argument(Amounts, ["1.5"]),
    "names for type checkers": lambda: dataclasses.replace(Share(halved(1))),
    "its subclass": argument(Lines, {"leaf": ["tea"]}),
    "slotted dataclass": argument(dict[str, Slotted], {"a": {"line": ["tea"], "tags": ["b"]}}),
    "attrs": argument(Attributed, {"line": ["tea"]}, {"line": ["tea"], "size": 10}),
    "named tuple": argument(Point, ["1.5"]),
    "typed dict": argument(Keys, {"point": ["1"]}, {"point": ["1"], "line": ["tea"]}, {}),
    "model": argument(Model, {"Name": "a", "later": {"amount": "1", "x": 2}}, {}),
    "models": argument(Page[Later] | Later, {"items": [{"amount": "1"}]}),
    "enum": argument(Status, 200, 404),
    "struct value": closure(
        Paid(1, color=Color.RED),
        lambda paid: (paid.describe(), paid.known, msgspec.json.encode(paid)),
    ),
    "struct rules": lambda: (
        sorted({Line("b"), Line("a"), Line("a")}),
        outcome(lambda: setattr(Line("a"), "item", "b")),
        outcome(lambda: Paid(1, "note")),
        Paid(1, color=Color.RED).seen,
        Refunded(1).history is Refunded(1).history,
    ),
    "dataclass value": closure(Slotted(Line("a")), lambda s: dataclasses.replace(s, count=4)),
    "attrs value": closure(Attributed(Line("a"), -2), lambda a: (attrs.evolve(a), attrs.asdict(a))),
    "attrs setter": closure(Mutable(Decimal(1)), lambda m: (setattr(m, "size", -1), m.size)),
    "model value": closure(Later(amount=1, x=2), lambda m: (m.model_dump_json(), m.x)),
    "model built late": lambda: (Model(Name="a", later={"amount": 1}), Model(Name="b")._secret),
    "dataclass of pydantic": lambda: (Checked("2", ["3"]), outcome(lambda: Checked(0))),
    "slots": lambda value=Private(): (value.total(), copy.copy(value).total()),  # noqa: B008
    "tuple value": closure(Pair(1), lambda pair: (pair._asdict(), pair._replace(a=5))),
    "decoded by the handler": lambda: (
        msgspec.convert({"point": ["1"]}, Keys),
        msgspec.convert({"amount": "1"}, Mutable),
        typing.get_type_hints(Point),
    ),
    "enum attributes": closure(Planet.EARTH, lambda p: (p.mass, p._radius, Status(200).phrase)),
    "enum aliases": lambda: (Color["CRIMSON"], list(Color), Right["ALL"], Right(0), ~Right.READ),
}
