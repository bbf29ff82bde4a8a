"""Collects the claimed jobs of batch handlers into lists.

A claimed job never waits for other jobs or for slots: its list takes what further claims bring at
once, and starts. All waiting happens before the claim, while the jobs are still in the queue.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from math import ceil

from pgbaton._client.protocol import MAX_CLAIM
from pgbaton._runtime.decisions.held_jobs import outcome_without_call
from pgbaton._runtime.handlers.batch import jobs_per_slot
from pgbaton._runtime.handlers.isolation import Followers, group_of, list_size
from pgbaton._runtime.jobs.run import Handler, Run
from pgbaton._runtime.jobs.slots import Slot
from pgbaton._runtime.settings import DefaultInt
from pgbaton._runtime.shared.context import Context


@dataclass(frozen=True)
class TopUp:
    """A claim for the jobs that one list lacks."""

    queue: str
    handler: Handler
    size: int


@dataclass(eq=False)
class OpenList:
    """Claimed jobs of one handler and attempt that have not started."""

    first: Run
    slots: list[Slot] = field(default_factory=list)
    jobs: int = 0
    has_backlog: bool = True
    """Whether a further claim is likely to add jobs."""


@dataclass
class Calls:
    """What is known of the recent lists of one handler."""

    has_backlog: bool = False
    last_seconds: float = 0.0
    timer: asyncio.TimerHandle | None = None


class ListBuilder:
    """Open lists occupy capacity, and get free slots before any other job does."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._slots = context.slots
        self._loop = asyncio.get_running_loop()
        self._open: dict[object, OpenList] = {}
        self._full: list[OpenList] = []
        self._calls: dict[int, Calls] = {}
        self.followers = Followers()

    def __bool__(self) -> bool:
        return bool(self._open or self._full)

    def add(self, slots: list[Slot], has_backlog: bool) -> list[Slot]:
        """Lists the jobs at the front of each slot. Returns the slots that there is no room for."""
        refused = []
        for slot in slots:
            slot.started_at = None
            self._slots.share(slot, True)
        for slot in slots:
            run, group = slot.runs[0], group_of(slot.runs[0])
            if (own := self._open.get(group)) is None:
                if self._slots.free <= 0:
                    refused.append(slot)
                    continue
                own = self._open[group] = OpenList(run)
            self._slots.share(slot, len(own.slots) % self._per_slot(run.handler) > 0)
            own.slots.append(slot)
            own.jobs += len(self.runs_of(slot, list_size(run)))
            own.has_backlog = has_backlog
            if own.jobs >= list_size(run):
                self._full.append(self._open.pop(group))
        return refused

    def runs_of(self, slot: Slot, most: int) -> list[Run]:
        """The jobs at the front of a slot that may be in one list."""
        runs = [slot.runs[0]]
        if runs[0].handler.key_batches and self.followers.may_lead(runs[0]):
            while len(runs) < most and (run := runs[-1].next) is not None:
                if run.handler is not runs[0].handler or outcome_without_call(run) is not None:
                    break
                runs.append(run)
        return runs

    def top_up(self) -> TopUp | None:
        """The claim for the oldest list that can grow."""
        for own in self._open.values():
            if size := self._lacks(own):
                own.has_backlog = False  # until the claim adds to it
                most = self._context.settings.batch_size
                size = min(size, MAX_CLAIM if isinstance(most, DefaultInt) else most)
                return TopUp(own.first.job.queue, own.first.handler, size)
        return None

    def take_due(self) -> Iterator[list[Slot]]:
        """The lists that are full or cannot grow."""
        due, self._full = self._full, []
        due += [
            self._open.pop(group) for group, own in [*self._open.items()] if not self._lacks(own)
        ]
        for own in due:
            self._calls_of(own.first.handler).has_backlog = own.has_backlog
            if slots := [slot for slot in own.slots if slot.runs]:  # the others were abandoned
                yield slots

    def has_room(self, handler: Handler) -> bool:
        """False while a backlog would get a short list because the handler's own calls hold slots.

        Otherwise a few short lists would keep all later ones short. A call that takes twice as long
        as the last one is not waited for. A wrong guess only makes one list shorter or later.
        """
        calls = self._calls.get(id(handler))
        if not (calls and calls.has_backlog and handler.is_filled) or self._per_slot(handler) > 1:
            return True
        if self._slots.free <= 0:  # nothing is claimed anyway
            return True
        own = [slot for slot in self._slots.awaited() if slot.runs[0].handler is handler]
        if self._context.settings.capacity - len(own) >= (handler.max_size or 1):
            return True
        started_at = max((slot.started_at or 0.0 for slot in own), default=0.0)
        if not started_at or (left := started_at + 2 * calls.last_seconds - time.monotonic()) <= 0:
            return True
        if calls.timer is not None:
            calls.timer.cancel()
        calls.timer = self._loop.call_later(left, self._context.wake.set)
        return False

    def note_call(self, handler: Handler, seconds: float) -> None:
        self._calls_of(handler).last_seconds = seconds

    def _calls_of(self, handler: Handler) -> Calls:
        return self._calls.setdefault(id(handler), Calls())

    def _per_slot(self, handler: Handler) -> int:
        return jobs_per_slot(handler, self._context.settings.capacity)

    def _lacks(self, own: OpenList) -> int:
        """How many more jobs or key batches to claim for it now."""
        handler = own.first.handler
        if not (own.has_backlog and handler.is_filled):
            return 0
        missing = ceil((list_size(own.first) - own.jobs) * len(own.slots) / own.jobs)
        if self._per_slot(handler) == 1:  # otherwise the capacity is a default, which lists exceed
            missing = min(missing, max(0, self._slots.free))
        return self._context.lifecycle.allowance(missing)
