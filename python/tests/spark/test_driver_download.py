"""Without apt, the demo gets the JDBC driver through spark.jars.packages."""

import shutil
from unittest.mock import Mock

import pytest

from pgbaton._packaging import debian
from pgbaton.demo import ensure_jdbc_driver, java_for_spark
from pgbaton.spark import _jdbc

pytestmark = pytest.mark.proof

IVY = """<ivysettings><settings defaultResolver="local"/><resolvers><filesystem name="local">
<artifact pattern="{}/[organisation]-[module]-[revision].jar"/>
</filesystem></resolvers></ivysettings>"""


def test_spark_resolves_the_driver_or_the_demo_says_why_not(tmp_path, monkeypatch, capfd):
    real = _jdbc.find_jar()
    (tmp_path / "ivy.xml").write_text(IVY.format(tmp_path))
    (tmp_path / "spark-defaults.conf").write_text(f"spark.jars.ivySettings {tmp_path}/ivy.xml\n")
    monkeypatch.setenv("SPARK_CONF_DIR", str(tmp_path))
    monkeypatch.setenv("PGBATON_PROGRAMS", str(tmp_path / "programs"))
    monkeypatch.delenv("PGBATON_JDBC_JAR", raising=False)
    monkeypatch.setattr(debian, "SYSTEM_JAR", tmp_path / "postgresql.jar")
    monkeypatch.setattr(debian, "unpack", Mock(side_effect=debian.DownloadError("no apt")))

    with java_for_spark():
        ensure_jdbc_driver()
        assert _jdbc.find_jar() is None
        reasons = capfd.readouterr().err.splitlines()[1::2]
        assert reasons == ["  no apt", "  Spark could not resolve the package"]

        shutil.copy(real, tmp_path / f"{_jdbc.COORDINATES.replace(':', '-')}.jar")
        ensure_jdbc_driver()
    assert _jdbc.find_jar().read_bytes() == real.read_bytes()
    ensure_jdbc_driver()
    assert debian.unpack.call_count == 2
