"""Records additions to the public surface. A file with a breaking change stays as it is."""

from __future__ import annotations

import sys
from importlib.util import find_spec

import psycopg

from compatibility.cli_surface import cli
from compatibility.http_surface import http, metrics
from compatibility.python_surface import python, spark, spark_options
from compatibility.record import RECORDED, BreakingChange, update
from compatibility.sql_surface import sql
from pgbaton.embedded import temporary_server
from pgbaton.install import install


def main() -> int:
    """Returns 1 if a change was refused."""
    surfaces = {describe.__name__: describe() for describe in (python, cli, spark_options)}
    if find_spec("pyspark"):
        surfaces["spark"] = spark()
    else:
        print("spark: not recorded, because PySpark is not installed", file=sys.stderr)
    with temporary_server() as server:
        dsn = server.dsn()
        install(dsn)
        with psycopg.connect(dsn, autocommit=True) as conn:
            surfaces |= {"sql": sql(conn), "http": http(dsn), "metrics": metrics(dsn)}
    status = 0
    for name, surface in surfaces.items():
        try:
            for addition in update(RECORDED / f"{name}.txt", surface):
                print(f"{name}: recorded {addition}")
        except BreakingChange as error:
            print(f"{name}: not recorded. {error}", file=sys.stderr)
            status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
