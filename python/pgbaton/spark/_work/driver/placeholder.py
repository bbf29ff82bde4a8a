"""Gives Spark something to cancel while `process` has no task, without taking a slot.

Spark has no public call for that. Where these ways fail or are untested, the call goes on with a
warning.
"""

from __future__ import annotations

import logging
import threading
import uuid
from contextlib import suppress
from typing import Any

from pyspark.sql import SparkSession

from pgbaton._util.safe_log import SafeLog
from pgbaton.spark._compat import Py4JJavaError
from pgbaton.spark._errors import CANCELLED

SLEEP = "select reflect('java.lang.Thread', 'sleep', ms) from values (600000L) as pgbaton (ms)"
TESTED_VERSIONS = ("4.0", "4.1", "4.2", "4.3")
"""The versions of Spark whose scheduler JobPlaceholder may change."""
log = SafeLog(logging.getLogger("pgbaton.spark"))


class JobPlaceholder:
    """A job that stays active after its one empty task, which Spark takes for a duplicate."""

    def __init__(self, spark: SparkSession) -> None:
        self._spark = spark
        self._future: Any = None
        self._is_possible = True

    def hold(self) -> None:
        """Call it again and again: the job ends if its task was faster than this."""
        if self._future is None and self._is_possible:
            try:
                self._submit()
            except Exception as error:
                self._is_possible = False
                _warn(error)

    def check(self) -> None:
        """Raises Spark's error if it was cancelled."""
        if self._future is not None and self._future.isDone():
            future, self._future = self._future, None
            try:
                future.get()
            except Py4JJavaError as error:
                if CANCELLED.search(str(error)):
                    raise

    def close(self) -> None:
        future, self._future = self._future, None
        if future is not None:
            with suppress(Exception):  # the session may be gone
                future.cancel(True)
                future.get()

    def _submit(self) -> None:
        version = self._spark.version  # of the JVM, which need not be that of the package
        if ".".join(version.split(".")[:2]) not in TESTED_VERSIONS:
            raise NotImplementedError(f"that is not tested with Spark {version}")
        context = self._spark.sparkContext
        core = context._jsc.sc()
        jobs, properties = core.dagScheduler().jobIdToActiveJob(), core.getLocalProperties()
        core.setLocalProperties(properties.clone())
        try:
            context.setJobDescription("pgbaton: process waits for jobs; cancelled when it returns")
            # Spark adds the session's tags only to the jobs of queries.
            session = self._spark._jsparkSession
            core.addJobTag(session.sessionJobTag())
            core.addJobTags(session.managedJobTags().get().values().toSet())
            self._future = context._jsc.parallelize([0], 1).countAsync()
        finally:
            core.setLocalProperties(properties)
        number = self._future.jobIds().get(0)
        while not self._future.isDone():
            # Not before its stage runs, since cancelAllJobs looks only at running stages.
            job = jobs.get(number)
            if job.isDefined() and job.get().finalStage().latestInfo().submissionTime().isDefined():
                job.get().finished()[0] = True
                return


class QueryPlaceholder:
    """For Spark Connect: a query that sleeps on the server while it is optimized."""

    def __init__(self, spark: SparkSession) -> None:
        self._spark = spark
        self._tag = f"pgbaton-{uuid.uuid4()}"
        self._thread: threading.Thread | None = None
        self._cancellation: Exception | None = None

    def hold(self) -> None:
        if self._thread is None:
            tags = [self._tag, *self._spark.getTags()]
            self._thread = threading.Thread(
                target=self._sleep, args=tags, name="pgbaton placeholder", daemon=True
            )
            self._thread.start()

    def check(self) -> None:
        """Raises Spark's error if it was interrupted."""
        if self._cancellation is not None:
            raise self._cancellation

    def close(self) -> None:
        thread, self._thread = self._thread, None
        with suppress(Exception):  # the session may be gone
            while thread is not None and thread.is_alive():  # the query may not have arrived yet
                self._spark.interruptTag(self._tag)
                thread.join(0.1)
        self._cancellation = None

    def _sleep(self, *tags: str) -> None:
        try:
            for tag in tags:
                self._spark.addTag(tag)
            while self._thread is not None:
                self._spark.sql(SLEEP).collect()
        except Exception as error:
            if CANCELLED.search(str(error)):
                self._cancellation = error
            elif self._thread is not None:
                _warn(error)


def _warn(error: Exception) -> None:
    log.warning(
        "pgbaton: cancelling Spark jobs cannot end this call while it has no task; interrupt the"
        " driver or pause the queue instead (%s)",
        str(error).partition("\n")[0],
    )
