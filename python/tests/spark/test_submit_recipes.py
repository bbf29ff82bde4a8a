"""The recipes of spark-clusters.md, with executors whose Python lacks what the recipe ships."""

import os
import re
import shutil
import sys
import sysconfig
import tarfile
import venv
from pathlib import Path

import pyspark
import pytest
from drivers import run_program
from test_cluster import bare_python  # noqa: F401

from pgbaton import _assemble
from pgbaton.demo._java import java_for_spark
from pgbaton.spark._jdbc import find_jar

PAGE = (_assemble.source_root() / "docs" / "spark-clusters.md").read_text("utf-8")
RECIPES = {
    re.search(r"spark-submit --(\S+)", text)[1]: text
    for text in re.findall(r"```sh\n(.*?)```", PAGE, re.DOTALL)
}
APP = """
import os
from pyspark.sql import SparkSession
from pgbaton.spark import _jdbc, enqueue

_jdbc.find_jar = lambda: None  # only what the recipe ships
rows = SparkSession.builder.getOrCreate().range(0, 3, 1, 1)
enqueue(rows, os.environ["DSN"], "mail", method=os.environ["METHOD"], partitions=1)
"""
DEFAULTS = """
spark.master local-cluster[1,1,1024]
spark.executor.memory 512m
spark.ui.enabled false
spark.log.level ERROR
"""


def pack_environment(folder):
    """What venv-pack writes: an environment whose Python is a link, here with linked packages."""
    venv.create(folder / "packed", symlinks=True)
    [packages] = (folder / "packed").glob("lib/python*/site-packages")
    (packages / "all.pth").write_text(
        f"import site; site.addsitedir({sysconfig.get_path('purelib')!r})\n"
    )
    with tarfile.open(folder / "environment.tar.gz", "w:gz") as archive:
        archive.add(folder / "packed", ".")
    shutil.rmtree(folder / "packed")


@pytest.mark.proof  # each starts two JVMs
@pytest.mark.parametrize("option", RECIPES)
def test_a_recipe_enqueues(dsn, conn, queues, tmp_path, bare_python, option):  # noqa: F811
    (tmp_path / "app.py").write_text(APP)
    (tmp_path / "spark-defaults.conf").write_text(DEFAULTS)
    shutil.copy(find_jar(), tmp_path / "postgresql.jar")
    pack_environment(tmp_path)
    home = Path(pyspark.__file__).parent
    with java_for_spark():
        environment = {k: v for k, v in os.environ.items() if not k.startswith("PYSPARK_")} | {
            "PATH": f"{home}/bin:{Path(sys.executable).parent}:{os.environ['PATH']}",
            "SPARK_HOME": str(home),
            "SPARK_CONF_DIR": str(tmp_path),
            "SPARK_LOCAL_HOSTNAME": "localhost",
            "DSN": dsn,
            "METHOD": "jdbc" if option == "jars" else "datasource",
        }
        environment.pop("PYTHONPATH", None)
        if option != "archives":
            environment["PYSPARK_DRIVER_PYTHON"] = sys.executable
            environment["PYSPARK_PYTHON"] = str(bare_python)
        command = ["bash", "-ec", f'cd "$0"\n{RECIPES[option]}', str(tmp_path)]
        done = run_program(command, environment)
    assert done.returncode == 0, done.stdout[-2000:] + done.stderr[-2000:]
    assert conn.execute("select count(*) from pgbaton.jobs").fetchone() == (3,)


def test_every_module_imports_with_pyspark_client():
    """That package is PySpark without pyspark.core and Py4J."""
    program = """
import importlib, pkgutil, sys
sys.modules["py4j"] = sys.modules["pyspark.core"] = None
import pgbaton.spark
for module in pkgutil.walk_packages(pgbaton.spark.__path__, "pgbaton.spark."):
    importlib.import_module(module.name)
"""
    done = run_program([sys.executable, "-c", program])
    assert done.returncode == 0, done.stderr
