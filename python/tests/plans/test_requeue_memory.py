"""A bulk requeue holds one payload at a time."""

PAYLOAD_BYTES = 320_000
JOBS = 40


def test_a_bulk_requeue_does_not_hold_all_payloads(conn):
    conn.execute("select pgbaton.create_queue('q', max_attempts => 1)")
    conn.execute(
        """
        select pgbaton.enqueue_job('q', p.payload)
        from (select to_jsonb(string_agg(md5(n::text), '')) from generate_series(1, %s) as n)
            as p (payload), generate_series(0, %s)
        """,
        [PAYLOAD_BYTES // 32, JOBS],
    )
    fail = "select pgbaton.fail_job(id, 'no', lease_token) from pgbaton.claim_job_batch('w', '{q}')"
    while conn.execute(fail).fetchall():
        pass
    conn.execute("""
        create table public.memory (bytes bigint);
        create function public.note() returns trigger language plpgsql security definer as $$
        begin
            insert into public.memory select sum(used_bytes) from pg_backend_memory_contexts;
            return new;
        end
        $$;
        create trigger note before insert on pgbaton.job
            for each row execute function public.note();
        create trigger note before insert on pgbaton.audit execute function public.note()
    """)

    def peak(jobs):
        call = """select done from pgbaton.act_on_jobs('requeue', '{"queue": "q"}', null, %s)"""
        assert conn.execute(call, [jobs]).fetchone() == (jobs,)
        return conn.execute("select max(bytes) from public.memory").fetchone()[0]

    of_one = peak(1)
    assert peak(JOBS) - of_one < JOBS * PAYLOAD_BYTES / 5
