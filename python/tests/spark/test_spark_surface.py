"""The part of the public surface that needs PySpark; compatibility/ checks the rest."""

from compatibility.python_surface import spark as spark_surface
from compatibility.record import RECORDED, check


def test_the_spark_module_matches_its_record():
    check(RECORDED / "spark.txt", spark_surface())
