"""What a consumer knows of its registration as an idle worker."""

from __future__ import annotations

import time
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import timedelta

from pgbaton._client.protocol import Subscription
from pgbaton._connection.listener import Listener


@dataclass(slots=True)
class Registration:
    """While it stands, the server notifies the consumer of every job that it could claim."""

    subscriptions: Sequence[Subscription]
    listener: Listener
    wake_ups: int
    """The listener's count before the registering call. A wake-up ends the registration."""
    filter_id: int | None
    """Set if single jobs are announced with their lanes."""
    until: float = float("inf")
    """When the next full check is due, by the monotonic clock."""

    def limit(self, wait: timedelta | None) -> None:
        self.until = min(self.until, time.monotonic() + (wait.total_seconds() if wait else 0))

    @property
    def seconds_left(self) -> float:
        return max(self.until - time.monotonic(), 0)

    def stands_for(self, subscriptions: Sequence[Subscription]) -> bool:
        return (
            self.wake_ups == self.listener.wake_ups
            and self.listener.is_up
            and self.seconds_left > 0
            and (subscriptions is self.subscriptions or subscriptions == self.subscriptions)
        )
