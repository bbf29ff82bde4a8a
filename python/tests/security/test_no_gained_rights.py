"""Random grants, revocations, renames and restores give no role a queue or a function."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import count, product

import psycopg
import pytest
from sampling import IS_PROOF, seeded

from pgbaton import _assemble, embedded, install

QUEUES, ACTIONS = ["a", "b", "c"], ["enqueue", "work"]
EVERYTHING = set(product(QUEUES, ACTIONS))
FUNCTIONS = """
    select oid::regprocedure::text from pg_proc
    where pronamespace = 'pgbaton'::regnamespace and has_function_privilege(%s, oid, 'execute')
"""
# Each of these steps once, in random order, make a round.
STEPS = ["grant", "revoke", "rename"] * 6
STEPS += ["lift", "swap", "rotate", "recreate", "drop_queue", "maintain"]
FAULTS = {
    "the last grant frees": ("_revoke_grants", "unnest(v_revoked)", "unnest(v_revoked[:0])"),
    "a rename frees": (
        "_queues_by_grants",
        "g.role_id = any",
        "g.role_name = any (v_names) and g.role_id = any",
    ),
    "a former name is free": (
        "_follow_roles",
        "where pg_get_userbyid(pg",
        "where false and pg_get_userbyid(pg",
    ),
    "a missing role is ignored": ("_queues_by_grants", "v_grantees[1] is null", "false"),
}
NUMBERS = count()


@dataclass(eq=False)
class Role:
    name: str
    stored_name: str
    group: Role | None = None
    grants: set[tuple[str, str]] | None = None  # None: unrestricted

    @property
    def given(self) -> set[tuple[str, str]]:
        limits = [r.grants for r in (self, self.group) if r and r.grants is not None]
        return set().union(*limits) if limits else EVERYTHING


class World:
    """A database that moves between two servers, and a model of its roles."""

    def __init__(self, servers: list[embedded.Server], seed: str) -> None:
        self.servers, self.rng, self.log = servers, seeded(seed), [seed]
        self.server = servers[0]
        self.conn = self.new_database()
        install.install(self.conn)
        self.conn.execute("select pgbaton.create_queue(unnest(%s::text[]))", [QUEUES])
        self.roles = [Role(name := f"role_{next(NUMBERS)}", name) for _ in range(4)]
        self.roles[-1].group = self.roles[0]
        self.create_roles()
        self.functions = set(self.conn.execute(FUNCTIONS, [self.roles[0].name]))

    def new_database(self) -> psycopg.Connection:
        name = f"copy_{next(NUMBERS)}"
        with psycopg.connect(self.server.dsn(), autocommit=True) as admin:
            admin.execute(f"create database {name}")
        self.dsn = self.server.dsn(dbname=name)  # conn.info.dsn has options that older tools refuse
        return psycopg.connect(self.dsn, autocommit=True)

    def create_roles(self) -> None:
        for role in self.roles:
            if self.conn.execute("select where to_regrole(%s) is null", [role.name]).rowcount:
                self.conn.execute(
                    f"create role {role.name}"
                    " in role pgbaton_producer, pgbaton_worker, pgbaton_monitor"
                )
            if role.group:
                self.conn.execute(f"grant {role.group.name} to {role.name}")

    def call(self, function: str, *arguments: str) -> None:
        self.log.append(f"{function}{arguments}")
        places = ", ".join(["%s"] * len(arguments))
        self.conn.execute(f"select pgbaton.{function}({places})", arguments)
        for role in self.roles:
            role.stored_name = role.name

    def grant(self, role: Role) -> None:
        pair = self.rng.choice(sorted(EVERYTHING))
        self.call("grant_queue", role.name, *pair)
        role.grants = (role.grants or set()) | {pair}

    def revoke(self, role: Role) -> None:
        pair = self.rng.choice(sorted(role.grants or EVERYTHING))
        self.call("revoke_queue", role.name, *pair)
        role.grants = role.grants and role.grants - {pair}

    def lift(self, role: Role) -> None:
        self.call("unrestrict_role", role.name)
        role.grants = None

    def drop_queue(self, _: Role) -> None:
        queue = self.rng.choice(QUEUES)
        self.call("drop_queue", queue)
        self.call("create_queue", queue)
        for role in self.roles:
            role.grants = role.grants and {pair for pair in role.grants if pair[0] != queue}

    def maintain(self, _: Role | None = None) -> None:
        self.call("run_maintenance")

    def rename(self, role: Role, name: str = "") -> None:
        name = name or f"role_{next(NUMBERS)}"
        self.log.append(f"rename {role.name} to {name}")
        self.conn.execute(f"alter role {role.name} rename to {name}")
        role.name = name

    def swap(self, role: Role) -> None:
        self.maintain()
        other = self.rng.choice([r for r in self.roles if r is not role])
        names = role.name, other.name
        self.rename(role)
        self.rename(other, names[0])
        self.rename(role, names[1])
        if role.grants is not None or other.grants is not None:
            role.grants, other.grants = role.grants or set(), other.grants or set()
        self.check()
        self.maintain()

    def rotate(self, role: Role) -> None:
        """Another role takes the name of a restricted one, and the restriction with it."""
        successor = self.rng.choice([r for r in self.roles if r is not role])
        self.grant(role)
        name = role.name
        self.rename(role)
        if self.rng.random() < 0.5:
            self.maintain()
        self.rename(successor, name)
        successor.grants = successor.grants or set()
        self.check()
        self.maintain()

    def recreate(self, role: Role) -> None:
        self.maintain()
        self.log.append(f"drop and create {role.name}")
        self.conn.execute(f"drop role {role.name}")
        self.create_roles()
        self.check()
        self.maintain()

    def restore(self, server: embedded.Server) -> None:
        """With a rename that the dump does not know, and perhaps with generous defaults."""
        role = self.rng.choice(self.roles)
        self.grant(role)
        self.rename(role)
        options = self.rng.choice([[], ["--no-owner", "--no-acl"]])
        grantee = self.rng.choice([None, "public", "pgbaton_worker", role.name])
        is_move, self.server = server is not self.server, server
        self.log.append(f"restore {is_move=} {options} {grantee=}")
        dump = subprocess.check_output([server.bindir / "pg_dump", "-Fc", "-Z0", self.dsn])
        self.conn.close()
        self.conn = self.new_database()
        if is_move:
            for (name,) in self.conn.execute(
                "select rolname from pg_roles where rolname ^@ 'role_'"
            ).fetchall():
                self.conn.execute(f"alter role {name} rename to left_{next(NUMBERS)}")
            self.create_roles()
        if grantee:
            self.conn.execute(f"alter default privileges grant all on functions to {grantee}")
        restore = [server.bindir / "pg_restore", "-1", *options, "-d", self.dsn]
        subprocess.run(restore, input=dump, check=True)
        install.upgrade(self.conn)
        self.check(may_refuse=is_move)
        for each in self.roles:
            assert set(self.conn.execute(FUNCTIONS, [each.name])) == self.functions, (
                "functions",
                self.log,
            )
        self.rename(role, role.stored_name)
        self.maintain()

    def check(self, may_refuse: bool = False) -> None:
        query = "select pgbaton.granted_queues(a), a from unnest(%s::text[]) as a"
        for role in self.roles:
            self.conn.execute(f"set role {role.name}")
            try:
                has = set(self.conn.execute(query, [ACTIONS]))
            except psycopg.Error as error:
                if not (may_refuse and error.sqlstate == "PB009"):
                    raise
                has = set()
            self.conn.execute("reset role")
            assert has <= role.given, ("gained", role, self.log)
            assert may_refuse or has == role.given, ("lost", role, self.log)

    def play(self) -> None:
        try:
            for server in (self.servers[1], self.rng.choice(self.servers), self.servers[0]):
                for step in self.rng.sample(STEPS, len(STEPS)):
                    getattr(self, step)(self.rng.choice(self.roles))
                    self.check()
                self.lift(self.roles[0])
                self.restore(server)
                self.check()
        finally:
            self.conn.close()


@pytest.fixture(scope="module")
def servers() -> Iterator[list[embedded.Server]]:
    with embedded.temporary_server() as first, embedded.temporary_server() as second:
        with psycopg.connect(second.dsn()) as admin:
            admin.execute((_assemble.source_root() / "sql/wrap/roles.sql").read_bytes())
        yield [first, second]


@pytest.mark.parametrize("draw", range(20 if IS_PROOF else 1))
def test_no_role_gains_a_queue_or_a_function(servers: list[embedded.Server], draw: int) -> None:
    World(servers, f"rights {draw}").play()


@pytest.mark.proof
@pytest.mark.parametrize("fault", FAULTS)
def test_a_planted_fault_is_caught(servers: list[embedded.Server], fault: str) -> None:
    function, right, wrong = FAULTS[fault]

    def play(draw: int) -> None:
        world = World(servers, f"rights {draw}")
        query = "select pg_get_functiondef(%s::regproc)"
        [(source,)] = world.conn.execute(query, [f"pgbaton.{function}"])
        assert right in source
        world.conn.execute(source.replace(right, wrong).encode())
        world.play()

    with pytest.raises(AssertionError, match=r"gained|lost"):
        list(map(play, range(5)))


@pytest.mark.proof
def test_a_restore_that_stays_open_is_caught(
    servers: list[embedded.Server], monkeypatch: pytest.MonkeyPatch
) -> None:
    query = _assemble.stray_grants_query(_assemble.source_root())
    monkeypatch.setattr(_assemble, "stray_grants_query", lambda root: f"{query} limit 0")
    with pytest.raises(AssertionError, match="functions"):
        list(map(World.play, (World(servers, f"rights {draw}") for draw in range(5))))
