"""Connects Spark to the database through PostgreSQL's JDBC driver."""

from __future__ import annotations

import os
from pathlib import Path

from pyspark.errors import PySparkException
from pyspark.sql import DataFrame, SparkSession

from pgbaton._packaging.debian import jdbc_jar
from pgbaton.spark._compat import Py4JError, Py4JJavaError
from pgbaton.spark._dsn import Target
from pgbaton.spark._errors import Refusal, RowRefused

DRIVER = "org.postgresql.Driver"
COORDINATES = "org.postgresql:postgresql:42.7.14"
HOW_TO_GET_ONE = (
    f"set spark.jars.packages to {COORDINATES}, or PGBATON_JDBC_JAR to a jar, "
    "or install libpostgresql-jdbc-java"
)
# How many rows are sent at once. A statement has at most 128 of them; in drivers newer than June
# 2026 (pull request 4207 of pgjdbc) all.
BATCH_SIZE = "1024"
# Named prepared statements fail behind a pooler in transaction mode.
UNPREPARED = {"prepareThreshold": "0"}
INVALID_AUTHORIZATION = "28"  # a class of SQLSTATEs
WRITE_ATTEMPTS = 3


def obstacle(spark: SparkSession, target: Target) -> str | None:
    """Why this session cannot reach the database through JDBC; None if a connection succeeds."""
    if found := target.jdbc_obstacle() or load_driver(spark):
        return found
    java = spark._jvm.java
    driver = java.lang.Thread.currentThread().getContextClassLoader().loadClass(DRIVER)
    login = java.util.Properties()
    login.setProperty("user", target.user)
    if password := target.password:
        login.setProperty("password", password)
    try:
        driver.newInstance().connect(target.jdbc_url(), login).close()
    except Py4JJavaError as error:
        refusal = _refusal(error)
        if refusal and refusal.sqlstate.startswith("53"):
            return None  # no free connection at the moment, which is no fault of the DSN
        settings = ", ".join(sorted(target.options))
        said = error.java_exception.getMessage()
        return f"JDBC cannot connect with {settings or 'this DSN'}: {said}"
    return None


def remote_obstacle(spark: SparkSession, target: Target) -> str | None:
    """The same as `obstacle` for Spark Connect, whose server is asked to connect."""
    if found := target.jdbc_obstacle():
        return found
    try:
        _ = spark.read.format("jdbc").options(**options(target), query="select 1").load().schema
    except PySparkException as error:
        return f"the server of Spark Connect cannot use JDBC: {str(error).splitlines()[0]}"
    return None


def load_driver(spark: SparkSession) -> str | None:
    """Loads the JDBC driver into the session. Returns why it could not, or None."""
    if is_connect(spark):
        return "Spark Connect does not say whether its server has the JDBC driver"
    loader = spark._jvm.java.lang.Thread.currentThread().getContextClassLoader()
    try:
        loader.loadClass(DRIVER)
        return None
    except Py4JJavaError:
        jar = find_jar()
    if jar is None:
        return f"no PostgreSQL JDBC driver ({HOW_TO_GET_ONE})"
    try:
        # ADD JAR would do for the work, but then Spark cannot read the driver's exceptions.
        loader.addURL(spark._jvm.java.io.File(str(jar)).toURI().toURL())
        spark.sparkContext._jsc.addJar(str(jar))
        loader.loadClass(DRIVER)
    except Py4JError:
        return f"this Spark session cannot load {jar}: set spark.jars to it"
    return None


def is_connect(spark: SparkSession) -> bool:
    """Whether the session is one of Spark Connect, without a JVM of its own."""
    return type(spark).__module__.startswith("pyspark.sql.connect")


def find_jar() -> Path | None:
    if wanted := os.environ.get("PGBATON_JDBC_JAR"):
        if not Path(wanted).is_file():
            raise ValueError(f"PGBATON_JDBC_JAR is {wanted}: no such file")
        return Path(wanted)
    return jdbc_jar()


def write(rows: DataFrame, target: Target, view: str, batch_size: str = BATCH_SIZE) -> None:
    """Appends to a view that ignores repeated rows.

    Spark keeps one password for a whole write. If that is refused and has been replaced meanwhile,
    the write starts again with the new one.

    Raises:
        RowRefused: what the database said, without Java's stack.
    """
    settings = UNPREPARED | {"dbtable": f"pgbaton.{view}", "batchsize": batch_size}
    if target.has_external_password and not is_connect(rows.sparkSession):
        rows = _shuffled(rows)
    for attempt in range(1, WRITE_ATTEMPTS + 1):
        given = options(target) | settings
        try:
            rows.write.format("jdbc").options(**given).mode("append").save()
            return
        except (Py4JJavaError, PySparkException) as error:
            refusal = _refusal(error)
            if refusal is None:
                raise
            is_login = refusal.sqlstate.startswith(INVALID_AUTHORIZATION)
            is_replaced = is_login and target.password != given.get("password", "")
            if not is_replaced or attempt == WRITE_ATTEMPTS:
                raise RowRefused(refusal) from None


def _shuffled(rows: DataFrame) -> DataFrame:
    """The same rows over one RDD, so that the stages before the last run first, and only once."""
    spark = rows.sparkSession
    return DataFrame(
        spark._jsparkSession.createDataFrame(rows._jdf.rdd(), rows._jdf.schema()), spark
    )


def jdbc_options(dsn: str) -> dict[str, str]:
    """Options for `format("jdbc")` with which Spark reaches the database of a DSN.

    With user and password: keep them out of logs. To enqueue, append with them to the table
    `pgbaton.enqueue_inbox`.

    Args:
        dsn (str): connection string or URL, as psycopg takes it.

    Returns:
        dict[str, str]: url, driver, user, password if there is one, and how Spark is to write.

    Raises:
        ValueError: JDBC cannot reach it, for example through a unix socket.
    """
    target = Target.resolve(dsn)
    if reason := target.jdbc_obstacle():
        raise ValueError(reason)
    return options(target)


def options(target: Target) -> dict[str, str]:
    """What Spark's JDBC source needs to connect."""
    found = {
        "url": target.jdbc_url(),
        "driver": DRIVER,
        "user": target.user,
        "batchsize": BATCH_SIZE,
        # Spark's default has another name in PostgreSQL, and FIFO keys want this one.
        "isolationLevel": "READ_COMMITTED",
    }
    if password := target.password:
        found["password"] = password
    return found


def _refusal(error: Py4JJavaError | PySparkException) -> Refusal | None:
    cause = getattr(error, "java_exception", None) or getattr(error, "_origin", None)
    while cause is not None:
        if cause.getClass().getName() == "org.postgresql.util.PSQLException":
            said = cause.getServerErrorMessage()
            message, hint = (said or cause).getMessage(), said and said.getHint()
            return Refusal.said(cause.getSQLState() or "", message, hint)
        cause = cause.getCause()
    # Spark Connect passes on the text alone.
    refusal = Refusal.said("", str(error).partition("ERROR: ")[2].partition("\n")[0])
    return refusal if refusal.place else None
