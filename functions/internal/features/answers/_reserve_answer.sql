-- Reserves the next answer of a row, and returns its dedup id; null if a concurrent call was first.
-- answers: the row's _answers_of. prunes: deletes the earlier ones whose jobs are gone, except the latest.
create or replace function pgbaton._reserve_answer(
    queue_id integer, row_hash bytea, answers pgbaton.sent_row[], values_hash bytea, version_tag text, row_id jsonb,
    prunes boolean
)
returns text
language plpgsql volatile
as $$
declare
    v_last constant integer := coalesce((answers[1]).answer.ordinal, 0);
    v_key_hash bytea := nullif(substr(values_hash, 33, 8), int8send(0));
    v_dedup_id text;
begin
    if values_hash is null then
        v_key_hash := substr(pgbaton._values_hash('null', row_id ->> 'key', null, '{}'), 33, 8);
        v_key_hash := nullif(v_key_hash, int8send(0));
    end if;
    insert into pgbaton.answer as a (
        queue_id, row_hash, ordinal, is_removal, values_hash, key_hash, version_tag, dedup_id, row_id
    )
    values (
        queue_id, row_hash, v_last + 1, values_hash is null, values_hash, v_key_hash, version_tag,
        'map_rows:' || gen_random_uuid(), case when values_hash is not null then row_id end
    )
    on conflict on constraint answer_pkey do nothing
    returning a.dedup_id into v_dedup_id;
    if prunes and v_last > 1 and values_hash is not null then
        delete from pgbaton.answer as a where a.ctid = any (array(
            select o.ctid from pgbaton.answer as o
            where o.queue_id = _reserve_answer.queue_id and o.row_hash = _reserve_answer.row_hash
                and o.ordinal < v_last and o.state is not null and (answers[1]).job_id is not null
                and (o.row_id is null or _reserve_answer.row_id is not null)
                and not exists (select from pgbaton.job as j where j.id = o.job_id offset 0)
            for update skip locked
        ));
    end if;
    return v_dedup_id;
end;
$$;
