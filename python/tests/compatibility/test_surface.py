"""The public surface equals the recorded one. spark/test_spark_surface.py covers pgbaton.spark."""

import pytest

from compatibility.cli_surface import cli
from compatibility.http_surface import http, metrics
from compatibility.python_surface import python, spark_options
from compatibility.record import RECORDED, check
from compatibility.sql_surface import sql


@pytest.mark.parametrize("describe", [python, cli, spark_options])
def test_the_package_matches_its_record(describe):
    check(RECORDED / f"{describe.__name__}.txt", describe())


@pytest.mark.parametrize("describe", [http, metrics])
def test_the_gateway_matches_its_record(describe, dsn):
    check(RECORDED / f"{describe.__name__}.txt", describe(dsn))


def test_the_schema_matches_its_record(conn):
    check(RECORDED / "sql.txt", sql(conn))
