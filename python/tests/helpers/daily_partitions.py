"""The daily partitions that earlier versions made, and that an upgraded database still has."""

from psycopg import sql

TABLES = ("job", "job_history", "job_report", "job_error")
COUNT = """
    select count(*) from pg_class as c
    where c.relnamespace = 'pgbaton'::regnamespace and c.relkind = 'r' and c.relname ~ '_[0-9]{8}$'
"""


def add_today(conn):
    """Makes those of the clock's day, and returns it as yyyymmdd."""
    [(day, after)] = conn.execute(
        "select d, d + 1 from pgbaton._day(pgbaton._now()) as d"
    ).fetchall()
    create = sql.SQL("create table {} partition of {} for values from ({}) to ({})")
    for table in TABLES:
        names = sql.Identifier("pgbaton", f"{table}_{day:%Y%m%d}"), sql.Identifier("pgbaton", table)
        conn.execute(create.format(*names, day, after))
        if table in ("job_history", "job_error"):
            conn.execute(sql.SQL("alter table {} replica identity full").format(names[0]))
    return f"{day:%Y%m%d}"


def drop_all(conn):
    """Leaves a shared database as the next test expects it."""
    for (name,) in conn.execute("select partition::text from pgbaton._daily_partitions()"):
        conn.execute(f"drop table {name}")
