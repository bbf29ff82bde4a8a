"""Who may use which queues, for random roles with real logins, against a plain model."""

from __future__ import annotations

import uuid
from collections import Counter
from contextlib import suppress

import psycopg
import pytest
from psycopg import errors, sql
from sampling import IS_PROOF, seeded

ACTIONS = ["enqueue", "work", "monitor", "operate"]
GROUPS = ["pgbaton_producer", "pgbaton_worker", "pgbaton_monitor", "pgbaton_operator"]
PASSWORD = uuid.uuid4().hex
QUEUES = [f"q{n}" for n in range(6)]
# `expected` is the rule in its plain form: one walk over the catalog, without shortcuts.
SET_UP = """
    create function public.expected(action text) returns integer[]
    language plpgsql stable security definer as $$
    declare
        v_membership constant text := case
            when current_setting('server_version_num')::integer < 160000 then 'member' else 'set'
        end;
        v_actor constant text := coalesce(nullif(current_setting('role'), 'none'), session_user);
        v_caller record;
        v_may_act boolean := false;
        v_allowed integer[];
    begin
        if not exists (select from pgbaton.queue_grant)
            or exists (select from pg_roles where rolsuper and rolname = v_actor)
        then
            return null;
        end if;
        for v_caller in
            with recursive membership as (
                select oid as caller, oid as role from pg_roles
                where rolname in (session_user, v_actor) and not rolsuper
                union
                select m.caller, a.roleid from membership as m
                inner join pg_auth_members as a on a.member = m.role
            )
            select
                count(g.role_name) > 0 as is_restricted,
                array_agg(g.queue_id) filter (
                    where g.action = expected.action and m.role = coalesce(
                        (select oid from pg_roles where oid = g.role_id), m.role
                    )
                ) as ids,
                bool_or(
                    pg_get_userbyid(m.role) = 'pgbaton_' || case expected.action
                        when 'enqueue' then 'producer' when 'work' then 'worker'
                        when 'monitor' then 'monitor' else 'operator'
                    end
                    or m.role = (select nspowner from pg_namespace where nspname = 'pgbaton')
                ) as may_act
            from membership as m
            left join pgbaton.queue_grant as g
                on m.role = g.role_id or pg_get_userbyid(m.role) = g.role_name
            where pg_has_role(m.caller, m.role, v_membership)
                or pg_has_role(m.caller, m.role, 'usage')
            group by m.caller
        loop
            v_may_act := v_may_act or v_caller.may_act;
            if v_caller.is_restricted then
                v_allowed := array(
                    select distinct id from unnest(v_caller.ids) as id
                    where v_allowed is null or id = any (v_allowed)
                    order by id
                );
            end if;
        end loop;
        return case when v_allowed is not null then v_allowed when not v_may_act then '{}' end;
    end;
    $$;
    create function public.actual(action text) returns integer[]
    language sql security definer return pgbaton._allowed_queues(action);
"""


class Roles:
    """Roles whose names need quoting, and sessions that have logged in as them."""

    def __init__(self, admin, dsn):
        self.admin, self.dsn, self.names, self.sessions = admin, dsn, [], []

    def do(self, statement, *names, session=None):
        (session or self.admin).execute(sql.SQL(statement).format(*map(sql.Identifier, names)))

    def new_name(self):
        self.names.append(f'Rule "{uuid.uuid4().hex[:8]}".x')
        return self.names[-1]

    def make(self, options=""):
        self.do(f"create role {{}} login password '{PASSWORD}' {options}", name := self.new_name())
        return name

    def log_in(self, name):
        self.sessions.append(
            psycopg.connect(self.dsn, user=name, password=PASSWORD, autocommit=True)
        )
        return self.sessions[-1]

    def grant(self, role, queue, action):
        self.admin.execute("select pgbaton.grant_queue(%s, %s, %s)", [role, queue, action])

    def drop_all(self):
        while self.sessions:
            self.sessions.pop().close()
        self.admin.execute("delete from pgbaton.queue_grant")
        self.admin.execute("alter schema pgbaton owner to current_user")
        while self.names:
            self.do("drop role if exists {}", self.names.pop())


@pytest.fixture
def roles(conn, dsn):
    for queue in QUEUES:
        conn.execute("select pgbaton.create_queue(%s)", [queue])
    roles = Roles(conn, dsn)
    yield roles
    roles.drop_all()


def make_random_roles(roles, rng):
    has_options = roles.admin.info.server_version >= 160000
    names = []
    for _ in range(6):
        name = roles.make(rng.choice(["inherit"] * 6 + ["noinherit"] * 3 + ["superuser"]))
        for group in [*(g for g in names if rng.random() < 0.25), *rng.sample(GROUPS, 2)]:
            options = rng.choice(["", " with admin option"])
            if has_options and rng.random() < 0.4:
                flags = (
                    f"{o} {rng.choice(['true', 'false'])}" for o in ("admin", "inherit", "set")
                )
                options = " with " + ", ".join(flags)
            roles.do("grant {} to {}" + options, group, name)
        names.append(name)
    roles.do("alter schema pgbaton owner to {}", rng.choice(names))
    return names


def grant_at_random(roles, rng, names):
    """Sometimes after many grants to a stranger, or to a pgbaton role."""
    stranger = roles.make()
    pairs = [(queue, action) for queue in QUEUES for action in ACTIONS]
    for pair in rng.sample(pairs, rng.choice([1, 1, 1, 14, 16, 17, 24])):
        roles.grant(stranger, *pair)
    for role in rng.sample(names * 4 + GROUPS[:1], rng.randint(0, 3)):
        for pair in rng.sample(pairs, rng.choice([1, 2, 12])):
            roles.grant(role, *pair)
    return stranger


def test_random_roles_get_the_queues_of_the_rule(roles):
    roles.admin.execute(SET_UP)
    answers = Counter()

    def compare(session):
        for action, expected, actual in session.execute(
            "select a, expected(a), actual(a) from unnest(%s::text[]) as a", [ACTIONS]
        ):
            assert actual == expected, (graph, action)
            answers["all" if expected is None else "some" if expected else "none"] += 1

    for graph in range(300 if IS_PROOF else 8):
        rng = seeded(f"role graph {graph}")
        names = make_random_roles(roles, rng)
        stranger = grant_at_random(roles, rng, names)
        sessions = [roles.log_in(name) for name in rng.sample(names, 3)]
        sessions.append(roles.log_in(roles.make("superuser")))
        if rng.random() < 0.5:
            roles.do("set session authorization {}", rng.choice(names), session=sessions[-1])
        for session in sessions:
            compare(session)
            for role in rng.sample(names + GROUPS, 10):
                with suppress(errors.InsufficientPrivilege):
                    roles.do("set role {}", role, session=session)
                    compare(session)
        # Open sessions see changes at once, also to the role that they have set.
        renamed = rng.choice(names)
        for statement, *arguments in [
            ("revoke {} from {}", rng.choice(GROUPS), rng.choice(names)),
            ("grant {} to {}", stranger, rng.choice(names)),
            ("drop role {}", stranger),
            ("alter role {} rename to {}", renamed, roles.new_name()),
            ("create role {}", renamed),
        ]:
            roles.do(statement, *arguments)
            for session in sessions:
                compare(session)
        roles.drop_all()
    assert min(answers[kind] for kind in ("all", "some", "none")) >= 10, answers


def test_execute_for_public_is_no_membership(roles):
    roles.grant(roles.make(), "q1", "enqueue")
    roles.admin.execute("select pgbaton.enqueue_job('q0')")
    roles.admin.execute("grant usage on schema pgbaton to public")
    roles.admin.execute("grant execute on function pgbaton.enqueue_job to public")
    with pytest.raises(psycopg.Error, match="may not enqueue"):
        roles.log_in(roles.make()).execute("select pgbaton.enqueue_job('q0')")


ENQUEUE = "select pgbaton.enqueue_job(%(queue)s, singleton_key => %(key)s)"
REPORT = "completed_ids => array[%(id)s::bigint], completed_tokens => array[%(token)s::bigint]"
# A call that takes each of these fast paths.
FAST_PATHS = [
    ("_add_job", None, ENQUEUE),
    ("_add_job", "k", ENQUEUE),
    (
        "_claim_first",
        None,
        "select pgbaton.claim_job_batch('v', array[%(queue)s], batch_size => 1)",
    ),
    ("_complete_one_job", None, "select pgbaton.complete_job(%(id)s, lease_token => %(token)s)"),
    ("_complete_one_job", "k", "select pgbaton.complete_job(%(id)s, lease_token => %(token)s)"),
    ("_complete_whole_spans", None, "select pgbaton.complete_jobs(%(ids)s::bigint[], %(token)s)"),
    ("_complete_by_tokens", None, f"select pgbaton.report_and_claim({REPORT})"),
    ("_complete_by_tokens", "k", f"select pgbaton.report_and_claim({REPORT})"),
    ("_hand_over_keys", "k", f"select pgbaton.report_and_claim('[]', 'w', {REPORT})"),
]


@pytest.mark.parametrize("other_grants", [1, 20])
def test_fast_paths_serve_unrestricted_roles_and_refuse_restricted_ones(roles, other_grants):
    admin = roles.admin
    admin.execute("select pgbaton.create_fifo_queue('keyed')")
    admin.execute(
        "create or replace function pgbaton._now() returns timestamptz language sql volatile"
        " return timestamptz '2030-01-01 12:00Z'"
    )
    stranger, free, restricted = (roles.make("in role pgbaton_operator") for _ in range(3))
    for n in range(other_grants):
        roles.grant(stranger, QUEUES[1 + n // 4], ACTIONS[n % 4])
    for action in ACTIONS:
        roles.grant(restricted, "q1", action)
    roles.do("alter role {} set track_functions = 'pl'", free)
    sessions = {name: roles.log_in(name) for name in (free, restricted)}
    for session in sessions.values():  # so that no maintenance is due
        session.execute("select pgbaton.claim_job_batch('w', '{q1}')")
    states = "select id, state from pgbaton.jobs order by id"

    for path, key, call in FAST_PATHS:
        job = {"queue": "keyed" if key else "q0", "key": key and uuid.uuid4().hex}
        for _ in range(2):
            admin.execute(ENQUEUE, job)
        job["size"] = 2 if "%(ids)s" in call else 1
        job["ids"], job["id"], job["token"] = admin.execute(
            "select array_agg(id), min(id), min(lease_token)"
            " from pgbaton.claim_job_batch('w', array[%(queue)s], batch_size => %(size)s)",
            job,
        ).fetchone()
        before = admin.execute(states).fetchall()
        try:
            sessions[restricted].execute(call, job)
        except psycopg.Error as error:
            if error.sqlstate not in ("PB009", "PB002"):  # refused, or not found
                raise
        assert admin.execute(states).fetchall() == before, path

        with sessions[free].transaction():
            earlier = calls_of(sessions[free])
            sessions[free].execute(call, job)
            called = set(calls_of(sessions[free]) - earlier)
        assert admin.execute(states).fetchall() != before, path
        assert path in called
        general = {"_add_request", "_pick_and_lease", "_detach_jobs", "_report_outcomes"}
        assert not called & general, path
        admin.execute("select count(*) from pgbaton.claim_job_batch('rest', batch_size => 100)")


def calls_of(session):
    query = "select funcname, calls from pg_stat_xact_user_functions"
    return Counter(dict(session.execute(query).fetchall()))
