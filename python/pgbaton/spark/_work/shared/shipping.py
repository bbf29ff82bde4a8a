"""Carries the user's functions, and what they use of Spark, to a worker's own interpreter.

The Spark task passes them on unopened, so their modules are imported only where they run.
"""

from __future__ import annotations

import dataclasses
import io
import os
import pickle
import sys
import threading
import weakref
from annotationlib import Format, ForwardRef, get_annotations
from contextlib import suppress
from copy import deepcopy
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from types import FunctionType
from typing import Any, TypeAliasType

import pyspark
from pyspark import TaskContext, cloudpickle
from pyspark.accumulators import Accumulator
from pyspark.sql import SparkSession

from pgbaton._runtime.logs.setup import LogSetup
from pgbaton.spark._jdbc import is_connect
from pgbaton.spark._work.shared.classes import (
    UnsendableClass,
    rebuild_if_incomplete,
    reduce_constraints,
    repaired,
)
from pgbaton.tasks import Task, can_be_found, copy_of, find

LARGE_BYTES = 2**20
# Dataclasses compare these by identity, but cloudpickle copies some.
SENTINELS = {
    id(getattr(dataclasses, name)): name
    for name in ("MISSING", "_FIELD", "_FIELD_CLASSVAR", "_FIELD_INITVAR")
}
Broadcast: Any = getattr(pyspark, "Broadcast", ())  # pyspark-client has none
_descriptors: weakref.WeakKeyDictionary[Any, int] = weakref.WeakKeyDictionary()
"""The open file of each broadcast variable that Spark's Python worker knows."""


@dataclass(frozen=True)
class Pickled:
    """A pickled value, beside the shared variables in it, which Spark itself must ship."""

    data: Any
    """Bytes, or a broadcast variable with them."""
    broadcasts: dict[int, Any]
    accumulators: dict[int, Accumulator[Any]]

    def __setstate__(self, state: dict[str, Any]) -> None:
        vars(self).update(state)
        for each in self.broadcasts.values():
            _keep_file(each)  # also in a task that starts no worker

    @classmethod
    def of(cls, value: object) -> Pickled:
        """On the driver."""
        pickler = _Pickler(file := io.BytesIO())
        try:
            pickler.dump(value)
        except UnsendableClass as error:
            raise pickle.PicklingError(f"the executors cannot be sent {error}") from None
        except Exception as error:
            raise pickle.PicklingError(
                "the handler, or another function given to process, uses an object that cannot be"
                f" sent to the executors ({error}). Open clients and connections in lifespan, and"
                " use them as job.state. The session and DataFrames work only on the driver"
            ) from None
        return cls(file.getvalue(), pickler.broadcasts, pickler.accumulators)

    def shared(self, spark: SparkSession) -> Pickled:
        """Broadcasts a large value once, where Spark would do so for each task."""
        if is_connect(spark) or len(self.data) < LARGE_BYTES:
            return self
        return replace(self, data=spark.sparkContext.broadcast(self.data))

    def for_child(self) -> Pickled:
        """In the task."""
        states = {number: _broadcast_state(each) for number, each in self.broadcasts.items()}
        data = self.data if isinstance(self.data, bytes) else self.data.value
        return Pickled(data, states, self.accumulators)

    def load(self) -> Any:
        """Also loads the broadcast variables, since each of several threads would load a copy."""
        for number, state in self.broadcasts.items():
            registry = sys.modules[Broadcast.__module__]._broadcastRegistry
            if number not in registry:
                registry[number] = variable = Broadcast(path="")
                vars(variable).update(state)
                try:
                    _ = variable.value
                except FileNotFoundError:
                    variable._path = state["kept_path"]
                    _ = variable.value
        return pickle.loads(self.data)  # noqa: S301


def _keep_file(variable: Any) -> None:
    """`unpersist` deletes the file, but Spark sends no new one to a Python worker that had it."""
    if hasattr(variable, "_path") and variable not in _descriptors:
        with suppress(OSError):
            _descriptors[variable] = descriptor = os.open(variable._path, os.O_RDONLY)
            weakref.finalize(variable, os.close, descriptor)


def _broadcast_state(variable: Any) -> dict[str, Any]:
    """It has no file if it is encrypted, or if a UDF has loaded it before `unpersist`."""
    if (descriptor := _descriptors.get(variable)) is None:
        return {"_value": variable.value}
    return {"_path": variable._path, "kept_path": f"/proc/{os.getpid()}/fd/{descriptor}"}


class _Pickler(cloudpickle.CloudPickler):
    def __init__(self, file: io.BytesIO) -> None:
        super().__init__(file)
        self.broadcasts: dict[int, Any] = {}
        self.accumulators: dict[int, Accumulator[Any]] = {}

    def reducer_override(self, value: Any) -> Any:
        if isinstance(value, Task):
            return _reduce_task(value)
        if id(value) in SENTINELS:
            return getattr, (dataclasses, SENTINELS[id(value)])
        if isinstance(value, ForwardRef):  # it holds all globals of its module
            return ForwardRef, (value.__forward_arg__,)
        if isinstance(value, TypeAliasType) and not _is_importable_alias(value):
            make = partial(TypeAliasType, type_params=value.__type_params__)
            return make, (value.__name__, value.__value__)
        if isinstance(value, Accumulator):
            self.accumulators[value.aid] = value
        elif isinstance(value, Broadcast):
            lookup, (number,) = value.__reduce__()
            value._pickle_registry.clear()  # else this thread's next Spark job would ship it
            self.broadcasts[number] = value
            return lookup, (number,)
        elif isinstance(value, FunctionType):
            _settle_annotations(value)
        reduced = super().reducer_override(value)
        if isinstance(value, type) and reduced is not NotImplemented and len(reduced) > 2:
            if rebuild_if_incomplete(value):
                reduced = super().reducer_override(value)
            return repaired(value, reduced)
        return reduce_constraints(value) if reduced is NotImplemented else reduced


def _settle_annotations(function: FunctionType) -> None:
    """cloudpickle evaluates them, but they may name what only a type checker imports."""
    try:
        _ = function.__annotations__
    except NameError:
        function.__annotations__ = get_annotations(function, format=Format.STRING)


def is_importable(task: Task[..., Any]) -> bool:
    """Whether cloudpickle would send a function in the task's place by name."""
    return can_be_found(task) and not _is_sent_by_value(task.function.__module__)


def _is_importable_alias(alias: TypeAliasType) -> bool:
    module = alias.__module__ or "__main__"
    found = getattr(sys.modules.get(module), alias.__name__, None)
    return found is alias and not _is_sent_by_value(module)


def _is_sent_by_value(module: str) -> bool:
    by_value = ("__main__", *cloudpickle.cloudpickle.list_registry_pickle_by_value())
    return any(f"{module}.".startswith(f"{name}.") for name in by_value)


def _reduce_task(task: Task[..., Any]) -> Any:
    if not is_importable(task):
        task.check()  # resolves its annotations while their names are known
        return object.__new__, (Task,), vars(task)
    original = find(task.function.__module__, task.function.__qualname__)
    if task is original:
        return NotImplemented
    return copy_of, (original,), {"options": task.options, "_result_token": task._result_token}


@dataclass(frozen=True)
class TaskState:
    """What TaskContext, SparkFiles and logging know in a Spark task."""

    context: dict[str, Any]
    files: str
    logging: LogSetup | None = None

    @classmethod
    def capture(cls, partition_id: int) -> TaskState:
        """Each task is a Spark job of its own, in which Spark's partition id is always 0."""
        context = vars(TaskContext.get()) | {"_partitionId": partition_id}
        return cls(context, pyspark.SparkFiles.getRootDirectory(), LogSetup.capture())

    def working_folder(self) -> Path:
        """That of this process, unless it was deleted.

        Spark deletes the folder of an idle Connect session under its Python workers, and makes a
        new one for the files of the next task.
        """
        with suppress(OSError):
            return Path.cwd()
        files = Path(self.files)
        return files if files.is_absolute() and files.is_dir() else Path(os.sep)

    def restore(self) -> None:
        vars(TaskContext._getOrCreate()).update(self.context)
        pyspark.SparkFiles._root_directory = self.files
        pyspark.SparkFiles._is_running_on_worker = True


class Accumulators:
    """Lets several threads add to accumulators, and collects what they add."""

    def __init__(self, accumulators: dict[int, Accumulator[Any]]) -> None:
        self._lock = threading.RLock()
        self._changed: set[Accumulator[Any]] = set()
        # Copied, since zero() may return the very object that addInPlace changes.
        self._zeros = {number: deepcopy(each._value) for number, each in accumulators.items()}
        for each in accumulators.values():
            vars(each)["add"] = partial(self._add, each)

    def take(self) -> dict[int, Any]:
        """What was added since the last call, by the accumulator's id."""
        with self._lock:
            added = {each.aid: each._value for each in self._changed}
            while self._changed:
                each = self._changed.pop()
                each._value = deepcopy(self._zeros[each.aid])
            return added

    def _add(self, accumulator: Accumulator[Any], term: Any) -> None:
        with self._lock:
            Accumulator.add(accumulator, term)
            self._changed.add(accumulator)
