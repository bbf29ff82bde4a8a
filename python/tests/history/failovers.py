"""Free runs in which the primary dies and its standby takes over."""

from __future__ import annotations

import shutil
import time
from dataclasses import dataclass, replace

import psycopg
from checker import History
from controller import SETTINGS, Controller, make_queues
from load import wait_until
from standbys import PRIMARY, catch_up, crash, promote, standby_of

from pgbaton.embedded import temporary_server
from pgbaton.install import install


@dataclass
class Loss:
    """Calls that ended before `safe` survived; those that began from `cut` to `dead` did not."""

    safe: float
    cut: float
    dead: float

    def covers(self, call):
        return self.cut <= call.begin < self.dead

    def is_unsure(self, call):
        return call.begin < self.cut and not call.error and (call.end or 0) >= self.safe

    def survivors(self, history):
        """The history of the new primary: a call that may have been lost counts as unanswered."""
        unsure = {}
        for claim in (*history.claims, *history.reserved):
            ends = history.commits.get(claim.call.tx, claim.call)
            if self.is_unsure(claim.call) or self.is_unsure(ends):
                unsure.setdefault(claim.token, []).append(claim.job)
        calls = []
        for call in history.calls:
            if self.covers(call):
                continue
            if call.name == "complete_claim" and call.args["token"] in unsure:
                # The checker knows the jobs of a token only from an answered claim.
                args = {**call.args, "jobs": unsure[call.args["token"]]}
                calls.append(replace(call, name="complete_jobs", args=args, end=None, result=None))
            else:
                calls.append(replace(call, end=None, result=None) if self.is_unsure(call) else call)
        return History(calls, history.jobs)


def wait_for_work(controller, spans):
    """Waits until so many more spans of jobs have finished."""
    with psycopg.connect(controller.server.dsn(), autocommit=True) as conn:

        def finished():
            controller.check_alive()
            return conn.execute("select count(*) from pgbaton.job_history").fetchone()[0]

        before = finished()
        for more in range(0, spans, 50):  # in steps, so that a busy machine has time for each
            wait_until(lambda more=more: finished() >= before + more + 50, "jobs to finish")


def run_with_failover(seed, folder, *, synchronous, spans):
    """Returns all that the processes saw, and what the standby missed of it, if anything."""
    with temporary_server(settings=SETTINGS | PRIMARY) as primary:
        install(primary.dsn())
        make_queues(primary.dsn())
        with standby_of(primary, synchronous=synchronous) as standby:
            controller = Controller(primary, folder, seed, None)
            try:
                controller.tell_where()
                controller.start_all()
                wait_for_work(controller, spans)
                loss = None
                if synchronous:
                    crash(primary)
                else:
                    safe = time.time()
                    catch_up(primary, standby)
                    crash(standby)
                    cut = time.time()
                    wait_for_work(controller, spans)
                    crash(primary)
                    loss = Loss(safe, cut, time.time())
                    standby.start()
                promote(standby)
                controller.server = standby
                controller.tell_where()
                wait_for_work(controller, spans)
                controller.drain()
                return controller.result().history, loss
            finally:
                controller.stop()
                shutil.copy(controller.server.home / "server.log", folder)
