"""Downloads the JDBC driver if the machine has none."""

from __future__ import annotations

import subprocess
import sys
import tempfile
from pathlib import Path

from pgbaton._packaging import debian

RESOLVE = """
import sys
from pyspark import SparkConf
from pyspark.java_gateway import launch_gateway
settings = zip(["spark.jars.packages", "spark.jars.ivy"], sys.argv[1:])
launch_gateway(SparkConf().setAll(list(settings)))
"""


def ensure_jdbc_driver() -> None:
    """Makes the driver available to pgbaton.spark, or prints why it could not.

    Tries Debian's package, then `spark.jars.packages`. Call it inside java_for_spark().
    """
    from pgbaton.spark._jdbc import COORDINATES, find_jar

    if find_jar():
        return
    for source, download in (
        (debian.JDBC_PACKAGE, debian.download_jdbc_jar),
        (COORDINATES, lambda: _download_with_spark(COORDINATES)),
    ):
        print(f"downloading the JDBC driver: {source}", file=sys.stderr)
        try:
            download()
            return
        except debian.DownloadError as error:
            print(f"  {error}", file=sys.stderr)


def _download_with_spark(coordinates: str) -> None:
    """In a separate JVM, because Spark does not start when it cannot resolve a package."""
    with tempfile.TemporaryDirectory(prefix="pgbaton-ivy-") as folder:
        command = [sys.executable, "-c", RESOLVE, coordinates, folder]
        try:
            subprocess.run(command, capture_output=True, check=True, timeout=debian.TIMEOUT_SECONDS)
            jar = next(Path(folder).glob("jars/org.postgresql_postgresql-*.jar"))
        except subprocess.SubprocessError, StopIteration:
            raise debian.DownloadError("Spark could not resolve the package") from None
        debian.keep_jdbc_jar(jar)
