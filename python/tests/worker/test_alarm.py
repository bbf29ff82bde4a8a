"""An alarm rings once, at the time that was set last."""

import asyncio

import pytest

from pgbaton._util.alarm import Alarm


@pytest.mark.parametrize(
    ("times", "rings"),
    [([0], 1), ([0, 0.001], 1), ([3600, 0], 1), ([0, None, 0], 1), ([0, 3600], 0), ([0, None], 0)],
)
def test_only_the_last_time_counts(times, rings):
    rung = []

    async def main():
        alarm, now = Alarm(lambda: rung.append(True)), asyncio.get_running_loop().time()
        for seconds in times:
            if seconds is None:
                alarm.clear()
            else:
                alarm.set(now + seconds)
        for _ in times:  # the loop runs timers in order, however late
            await asyncio.sleep(0.002)

    asyncio.run(main())
    assert len(rung) == rings
