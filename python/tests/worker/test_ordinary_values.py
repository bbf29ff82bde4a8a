"""Subclasses and paths are accepted; a refusal names the part and quotes nothing."""

import traceback
from collections import OrderedDict
from dataclasses import dataclass, make_dataclass
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from pathlib import Path, PurePosixPath
from typing import Any
from uuid import UUID
from zoneinfo import ZoneInfo

import pydantic
import pytest

from pgbaton import BadArguments, Codec, Worker, task

SECRET = "s3" + "cr3t"
BERLIN = ZoneInfo("Europe/Berlin")
VALUES = [
    (str, ["<b>"], {}),
    (int, [7], {}),
    (float, [1.5], {}),
    (bytes, [b"\xff"], {}),
    (bytearray, [b"\xff"], {}),
    (Decimal, ["1.50"], {}),
    (date, [2030, 1, 2], {}),
    (time, [9, 30, 0, 5], {}),
    (timedelta, [-1, 2, 3], {}),
    (datetime, [2030, 1, 2, 9, 0, 0, 5, UTC], {}),
    (datetime, [2030, 10, 27, 2, 30], {"tzinfo": BERLIN, "fold": 1}),
]


def taking(hint, codec=None):
    def take(value): ...

    take.__annotations__["value"] = hint
    return task("mail", codec=codec)(take)


def arriving(hint, value, codec=None):
    declared = taking(hint, codec)
    declared.check()
    job = declared.job(value)
    return declared.arguments(job["payload"], job.get("headers"))["value"]


@pytest.mark.parametrize(("base", "args", "kwargs"), VALUES)
def test_a_subclass_is_stored_as_its_base_type(base, args, kwargs):
    kind = type("Sub", (base,), {"__str__": lambda self: "misleading"})
    value, plain = kind(*args, **kwargs), base(*args, **kwargs)
    assert taking(base).job(value) == taking(base).job(plain)
    assert repr(arriving(list[base], [value])) == repr([plain])
    assert Codec().encode({"result": value}) == Codec().encode({"result": plain})
    # Under freezegun, an annotation resolves to the subclass too.
    arrived = arriving(kind, value)
    assert (type(arrived), arrived) == (kind, plain)


def test_a_subclass_that_loses_something_is_refused():
    class Precise(datetime):
        def __eq__(self, other):
            return isinstance(other, Precise)

    with pytest.raises(BadArguments, match=r"as an equal datetime.* at `\$\[0\]`"):
        taking(list[datetime]).job([Precise(2030, 1, 1)])
    with pytest.raises(TypeError, match="as an equal datetime"):
        Codec().encode(Precise(2030, 1, 1))


@pytest.mark.parametrize("body", [{}, {"__slots__": ("currency",)}])
def test_a_subclass_with_data_of_its_own_is_refused(body):
    price = type("Money", (Decimal,), body)("1.50")
    price.currency = "EUR"
    with pytest.raises(BadArguments, match="without losing 'currency'"):
        taking(Decimal).job(price)


def test_an_encoder_may_return_the_subclass_itself():
    class Safe(str):
        def __str__(self):
            return self

    codec = Codec()
    codec.add(Safe, str, Safe)
    assert arriving(Safe, Safe("a"), codec) == "a"


def test_paths():
    assert taking(Path).job(Path("/tmp/a b"))["payload"] == {"value": "/tmp/a b"}  # noqa: S108
    assert arriving(Path | None, Path("a")) == Path("a")
    assert arriving(dict[Path, PurePosixPath], {Path("a"): Path("b")}) == {Path("a"): Path("b")}
    with pytest.raises(BadArguments, match="would come back as str"):
        taking(Any).job(Path("a"))
    with pytest.raises(BadArguments, match="Expected `str`, got `int`"):
        taking(Path).arguments({"value": 5})


def test_a_registered_form_of_a_path_stays():
    codec = Codec()
    codec.add(Path, lambda path: list(path.parts), lambda parts: Path(*parts))
    assert taking(Path, codec).job(Path("a/b"))["payload"] == {"value": ["a", "b"]}


@dataclass
class Request:
    token: str
    body: Any


class Model(pydantic.BaseModel):
    token: str
    body: Any = None


class Excluding(Model):
    pin: str = pydantic.Field(exclude=True)


@pytest.mark.parametrize(
    ("value", "place"),
    [
        (Request(SECRET, {"invoice": {"due": date(2030, 1, 1)}}), "`$.body.invoice.due`"),
        (Request(SECRET, [SECRET, (SECRET,)]), "tuple would come back as list - at `$.body[1]`"),
        (Request(SECRET, {"a b": {1: SECRET}}), "another - at `$.body['a b']`"),
        (Request(SECRET, [SECRET, object()]), "add it to the codec - at `$.body[1]`"),
        (Request(SECRET, {"rate": float("nan")}), "`$.body.rate`"),
        (Request(SECRET, [SECRET + "\0"]), "`$.body[0]`"),
        (Model(token=SECRET, body={"ids": {SECRET}}), "`$.body.ids`"),
        (Excluding(token=SECRET, pin=SECRET), "Excluding.pin: Field required"),
    ],
)
def test_a_refusal_names_the_part_and_quotes_no_value(value, place):
    with pytest.raises(BadArguments) as refusal:
        taking(type(value)).job(value)
    assert place in str(refusal.value)
    assert SECRET not in "".join(traceback.format_exception(refusal.value))


@pytest.mark.parametrize("zone", [None, UTC, BERLIN])
@pytest.mark.parametrize("fold", [0, 1])
def test_a_pandas_timestamp(zone, fold):
    import pandas

    value = pandas.Timestamp(datetime(2030, 10, 27, 2, 30, 0, 5, zone, fold=fold))
    [arrived] = arriving(list[pandas.Timestamp], [value])
    assert (repr(arrived), arrived.utcoffset()) == (repr(value), value.utcoffset())
    with pytest.raises(BadArguments, match="as an equal datetime"):
        taking(pandas.Timestamp).job(value + pandas.Timedelta(nanoseconds=1))


@pytest.mark.parametrize("base", [*dict.fromkeys(base for base, _, _ in VALUES), PurePosixPath])
@pytest.mark.parametrize("method", ["__new__", "__init__"])
def test_a_subclass_with_another_constructor_is_refused_when_it_is_added(base, method):
    kind = type("Sub", (base,), {method: lambda self, *parts, unit, **named: None})
    with pytest.raises(TypeError, match=r"argument 'value' of take: Sub cannot be made .*'unit'"):
        Worker("").add(taking(kind))


class Registered:
    pass


@pytest.mark.parametrize("base", [list, tuple, set, frozenset, dict, UUID, Registered])
def test_a_subclass_that_cannot_be_decoded_is_refused_until_the_codec_has_it(base):
    kind, codec = type("Sub", (base,), {}), Codec()
    codec.add(Registered, str, str)
    holder = make_dataclass("Holder", [("items", dict[str, kind | None])])
    with pytest.raises(TypeError, match="Sub cannot be decoded"):
        Worker("").add(taking(holder, codec))
    codec.add(kind, str, kind)
    Worker("").add(taking(holder, codec))


def test_a_codec_with_its_own_scheme_decides_what_it_decodes():
    class Ordered(Codec):
        def decode(self, value, hint):
            return hint(value)

    assert type(arriving(OrderedDict, OrderedDict(a=1), Ordered())) is OrderedDict


@pytest.mark.parametrize("error", [ValueError, TypeError, AssertionError])
@pytest.mark.parametrize(("base", "good", "bad"), [(str, "a@b", "a"), (bytes, b"a@b", b"a")])
def test_a_subclass_may_validate_its_value(error, base, good, bad):
    class Address(base):
        def __new__(cls, value):
            if not value.endswith(good[1:]):
                raise error("no address")
            return super().__new__(cls, value)

    assert type(arriving(Address, Address(good))) is Address
    with pytest.raises(BadArguments, match="no address"):
        taking(Address).job(bad)
