"""Public functions, views, types and grants, read from the catalog."""

from __future__ import annotations

from typing import Any

import psycopg

from compatibility.record import Member, Surface, named

ROLES = ["producer", "worker", "monitor", "operator"]
# Trigger functions cannot be called.
FUNCTIONS = """
select p.oid, p.proname, format_type(t.oid, null), p.proretset
from pg_proc p join pg_type t on t.oid = p.prorettype
where p.pronamespace = 'pgbaton'::regnamespace and p.proname !~ '^_' and t.typname <> 'trigger'
order by p.oid
"""
ARGUMENTS = """
select coalesce(nullif(proargnames[n], ''), '$' || n), coalesce(proargmodes[n], 'i'),
    format_type(t, null), pg_get_function_arg_default(oid, n::int)
from pg_proc, unnest(coalesce(proallargtypes, proargtypes::oid[])) with ordinality a (t, n)
where oid = %s order by n
"""
RELATIONS = """
select oid, relname from pg_class
where relnamespace = 'pgbaton'::regnamespace
    and (relkind = 'v' and relname !~ '^_' or relname = 'audit')
"""
COLUMNS = """
select attname, format_type(atttypid, atttypmod) from pg_attribute
where attrelid = %s and attnum > 0 and not attisdropped order by attnum
"""
TYPE = """
select typrelid, array(select enumlabel::text from pg_enum where enumtypid = t.oid)
from pg_type t where oid = %s::regtype
"""
EXECUTE = """
select 'execute by ' || role from unnest(%s::text[]) role
where has_function_privilege('pgbaton_' || role, %s::oid, 'execute')
"""
ACCESS = """
select privilege || ' by ' || role
from unnest(%s::text[]) role, unnest(array['select', 'insert']) privilege
where has_table_privilege('pgbaton_' || role, %s::oid, privilege)
"""


def sql(conn: psycopg.Connection[Any]) -> Surface:
    """The surface of the schema pgbaton."""
    surface: Surface = {}
    for oid, name, result, is_set in conn.execute(FUNCTIONS):
        if f"{name}()" in surface:
            # Clients send untyped arguments, so a second signature makes calls ambiguous.
            surface[f"{name}()"].add(Member("a choice between overloads", required=True))
            continue
        inputs: set[Member] = set()
        outputs: set[Member] = set()
        for argument, mode, kind, default in conn.execute(ARGUMENTS, [oid]):
            if mode in "ibv":
                value = default and default.removesuffix(f"::{kind}")
                inputs.add(Member(argument, len(inputs) + 1, default is None, kind, value))
            if mode in "obt":
                outputs.add(Member(argument, len(outputs) + 1, type=kind))
        returns = Member("returns setof" if is_set else "returns", type=result)
        grants = named(grant for (grant,) in conn.execute(EXECUTE, [ROLES, oid]))
        surface[f"{name}()"] = {*inputs, returns, *grants}
        if outputs:
            surface[f"{name}() columns"] = outputs
    for oid, name in conn.execute(RELATIONS):
        grants = named(grant for (grant,) in conn.execute(ACCESS, [ROLES, oid]))
        if grants or name == "audit":  # a view without grants is internal
            surface[f"relation {name}"] = _columns(conn, oid) | grants
    _add_types(conn, surface, set().union(*surface.values()))
    return surface


def _columns(conn: psycopg.Connection[Any], relation: int) -> set[Member]:
    rows = conn.execute(COLUMNS, [relation])
    return {Member(name, position, type=kind) for position, (name, kind) in enumerate(rows, 1)}


def _add_types(conn: psycopg.Connection[Any], surface: Surface, members: set[Member]) -> None:
    """A composite type or enum is public if a public member uses it."""
    for kind in {member.type.removesuffix("[]") for member in members if member.type}:
        if kind.startswith("pgbaton.") and f"type {kind}" not in surface:
            [(relation, labels)] = conn.execute(TYPE, [kind])
            surface[f"type {kind}"] = _columns(conn, relation) | named(labels)
            _add_types(conn, surface, surface[f"type {kind}"])
