"""The answers of map_rows, without Spark: races, the cost of a row, and a changing table."""

import json
from hashlib import sha256

import pytest
from cost import measure
from sampling import seeded

TAG = "map_rows:0000000000000001"
BEGIN = f"select pgbaton.spark_begin_map('q', '1', '{TAG}', 'h', 'd')"
LOOK = f"""
    select step, dedup_id, state::text, result, outdated_jobs, row_id from pgbaton.spark_answers(
        'q', '{TAG}', 'sync', array[%(hash)s::bytea], case when %(payload)s::jsonb is not null then
            pgbaton.spark_hash_values(array[%(payload)s::jsonb], array[%(key)s::text])
        end, reserves => %(reserves)s, row_ids => array[%(id)s::jsonb])
"""  # noqa: S608


def row(number, payload=None, key=None, reserves=True):
    """The arguments of LOOK. Without a payload, the row has left the table."""
    given = {"hash": sha256(str(number).encode()).digest(), "key": key, "reserves": reserves}
    given["payload"] = None if payload is None else json.dumps(payload)
    return given | {"id": json.dumps({"id": number, "key": key})}


@pytest.mark.parametrize("end", ["commit", "rollback"])
def test_concurrent_calls_reserve_one_answer(db, open_session, end):
    db.rows("select pgbaton.create_queue('q')")
    db.rows(BEGIN)
    first = open_session()
    first.begin()
    [(_, reserved, *_)] = first.rows(LOOK, **row(1, "a"))
    second = open_session().start(LOOK, **row(1, "a")).until_blocked(first)
    first.end(end)
    [(step, dedup_id, *_)] = second.rows()
    assert (step, dedup_id == reserved) == ("new", end == "commit")
    assert db.rows(LOOK, **row(1, "a"))[0][1] == dedup_id


def test_a_job_that_completes_during_the_conversion_keeps_its_answer(db, open_session):
    db.rows("select pgbaton.create_queue('q')")
    db.rows("select pgbaton.enqueue_job('q', '7', dedup_id => '1')")
    [(job, token)] = db.claim("q").items()
    worker = open_session()
    worker.begin()
    worker.rows("select pgbaton.complete_job(%s, '8', %s)", job, token)
    db.rows(BEGIN)
    worker.commit()
    assert db.rows(LOOK, **row(1, 7)) == [(None, None, "completed", 8, None, None)]


def test_two_first_calls_convert_once(db, open_session):
    db.rows("select pgbaton.create_queue('q'), pgbaton.enqueue_job('q', '7', dedup_id => '1')")
    first = open_session()
    first.begin()
    first.rows(BEGIN)
    second = open_session().start(BEGIN.replace("'1'", "'2'") + "::text").until_blocked(first)
    first.commit()
    assert second.one().startswith("(1,")
    assert db.rows(LOOK, **row(1, 7))[0][:3] == (None, None, "pending")


@pytest.mark.slow
def test_a_row_costs_the_same_among_many(db, clock):
    """The plans are made while the tables are empty."""
    db.rows("select pgbaton.create_queue('q')")
    db.rows(BEGIN)
    hashes = "array(select sha256(n::text::bytea) from generate_series(%s::int, %s::int) as n)"
    values = "pgbaton.spark_hash_values(array_fill('1'::jsonb, array[%s::int]))"
    send = f"""select count(pgbaton.enqueue_job('q', dedup_id => dedup_id))
        from pgbaton.spark_answers('q', 't', 'sync', {hashes}, {values}, reserves => true)
        where dedup_id is not null"""  # noqa: S608
    complete = """select pgbaton.complete_job(id, '1', lease_token)
        from pgbaton.claim_job_batch('w', batch_size => %s)"""

    def reads(first):
        db.begin()
        costs = [
            measure(db, send, first, first + 4, 5),
            measure(db, send, first, first + 4, 5),
            measure(db, complete, 5),
            measure(db, send, first, first + 4, 5),
            measure(db, "select pgbaton.erase_row('q', array[%s::text])", first),
            measure(db, "select pgbaton.run_maintenance()"),
        ]
        db.commit()
        return [sum(n for name, n in cost.reads.items() if "answer" in name) for cost in costs]

    few = reads(1)
    db.rows(send, 10, 2009, 2000)
    for _ in range(2):
        db.rows(complete, 1000)
    many = reads(5000)
    assert all(n <= 2 * alone + 10 for n, alone in zip(many, few, strict=True)), (many, few)


class Mirror:
    """Makes the calls that map_rows makes, and plays the workers and the CRM."""

    def __init__(self, db, clock, chance, has_keys):
        self.db, self.clock, self.chance, self.has_keys = db, clock, chance, has_keys
        self.crm, self.sent = {}, []

    def send(self, table, crashes=False):
        """Returns how many steps it took, and the state of each row and removal."""
        rows = {
            n: row(n, [n, plan], key if self.has_keys else None) for n, (plan, key) in table.items()
        }
        known = self.db.one("select pgbaton.spark_known_rows('q')")
        left = {n: row(n) for n in range(9) if n not in table and row(n)["hash"] in known}
        steps, states = 0, {}
        for number, given in (left | rows).items():
            [(step, dedup_id, states[number], _, outdated, row_id)] = self.db.rows(LOOK, **given)
            if step and crashes and self.chance.random() < 0.3:
                break
            if step:
                self.sent.append(number)
                self.db.rows(
                    "select pgbaton.enqueue_job('q', %s, dedup_id => %s, singleton_key => %s)",
                    given["payload"] or json.dumps([row_id["id"], None]),
                    dedup_id,
                    row_id["key"] if row_id else given["key"],
                )
            for job in outdated or ():
                self.db.rows("select pgbaton.skip_job('q', %s)", job)
            steps += bool(step or outdated)
        return steps, states

    def work(self, has_trouble):
        """Jobs of one claim have their effects and finish in any order."""
        claim = "select id, payload, lease_token from pgbaton.claim_job_batch('w')"
        while jobs := self.db.rows(claim):
            for _, (number, plan), _ in (
                done := self.chance.sample(jobs, self.succeed(jobs, has_trouble))
            ):
                self.crm[number] = plan
            for job, _, token in self.chance.sample(jobs, len(jobs)):
                self.clock.advance("1 second")
                if job in [each[0] for each in done]:
                    self.db.rows("select pgbaton.complete_job(%s, null, %s)", job, token)
                else:
                    fail = "select pgbaton.fail_job(%s, 'no', %s, %s, '30 hours')"
                    self.db.rows(fail, job, token, self.chance.random() < 0.5)
            self.clock.advance("1 second")

    def succeed(self, jobs, has_trouble):
        return sum(not has_trouble or self.chance.random() < 0.8 for _ in jobs)

    def call(self, table, has_trouble):
        """Returns the states once nothing is left to do."""
        self.send(table)
        for _ in range(20):
            self.work(has_trouble)
            steps, states = self.send(table)
            if not steps:
                return states
        raise AssertionError("the call does not end")


@pytest.mark.parametrize(
    "seed", [0, *(pytest.param(n, marks=pytest.mark.slow) for n in range(1, 6))]
)
@pytest.mark.parametrize("policy", ["standard", "block", "continue"])
def test_a_crm_follows_a_changing_table(db, clock, policy, seed):
    chance = seeded(f"a changing table, {policy} {seed}")
    if policy == "standard":
        db.rows("select pgbaton.create_queue('q')")
    else:
        db.rows("select pgbaton.create_fifo_queue('q', %s)", policy)
    db.rows(BEGIN.replace(")", ", is_accepted => true, has_removals => true)"))
    mirror, table, in_step = Mirror(db, clock, chance, policy != "standard"), {}, {}
    for _ in range(25):
        for number in chance.sample(range(9), 3):
            table[number] = chance.choice(["on", "off"]), chance.choice("aab")
            if chance.random() < 0.3:
                del table[number]
        in_step = {n: values for n, values in in_step.items() if table.get(n) == values}
        mirror.sent.clear()
        if chance.random() < 0.2:
            mirror.send(table, crashes=True)
        elif chance.random() < 0.6:
            mirror.call(table, has_trouble=True)
        else:
            clock.advance("2 days")
            for _ in range(9):
                mirror.send(table)
                db.rows("select pgbaton.retry_jobs('q')")
                states = mirror.call(table, has_trouble=False)
                if set(states.values()) <= {"completed"}:
                    break
            assert states == dict.fromkeys(table, "completed")
            assert {n: plan for n, plan in mirror.crm.items() if plan} == {
                n: plan for n, (plan, _) in table.items()
            }
            assert not in_step.keys() & mirror.sent
            in_step = dict(table)
            mirror.sent.clear()
        assert not in_step.keys() & mirror.sent
        clock.advance(chance.choice(["1 day", "1 day", "70 days"]))
        db.rows("select pgbaton.run_maintenance()")
