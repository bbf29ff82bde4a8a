-- Empties the daily partitions of these days, for at most three seconds. For each day that is then empty, an 'empty
-- day' watermark records this transaction's id.
create or replace function pgbaton._empty_days(at timestamptz, days date[])
returns void
language plpgsql volatile
as $$
declare
    v_deadline constant timestamptz := pgbaton._deadline('3 seconds');
    v_day date;
    v_table record;
    v_ids bigint[];
    v_after bigint;
    v_size integer := least(256, pgbaton._row_limit_in_time(10000));
    v_is_out_of_time boolean := false;
begin
    foreach v_day in array days loop
        for v_table in
            select
                p.parent || to_char(v_day, '_YYYYMMDD') as name,
                case p.parent when 'job' then 'id' when 'job_history' then 'lo' else 'job_id' end as id
            from pgbaton._daily_partitions() as p
            where p.day = v_day
            order by p.parent
        loop
            v_after := 0;
            loop
                execute format(
                    'select array(select %1$I from pgbaton.%2$I where %1$I > $1 order by 1 limit $2)',
                    v_table.id, v_table.name
                ) into v_ids using v_after, v_size;
                exit when v_ids = '{}';
                if v_is_out_of_time then
                    perform pgbaton._note_work_left();
                    return;
                end if;
                v_is_out_of_time := pgbaton._move_jobs(at, v_day, v_ids) > 0 and pgbaton._is_past(v_deadline);
                v_after := v_ids[cardinality(v_ids)];
                v_size := least(v_size + cardinality(v_ids), 8192);
            end loop;
        end loop;
        if pgbaton._is_day_empty(v_day) then
            delete from pgbaton.watermark as w where w.kind = 'empty day' and w.lane_id = v_day - date '1970-01-01';
            insert into pgbaton.watermark (kind, lane_id, value, below_xid, recorded_at)
            values ('empty day', v_day - date '1970-01-01', 0, pg_current_xact_id(), at);
        end if;
        if pgbaton._is_past(v_deadline) then
            perform pgbaton._note_work_left(v_day <> days[cardinality(days)]);
            return;
        end if;
    end loop;
end;
$$;
