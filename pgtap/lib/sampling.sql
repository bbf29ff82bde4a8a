-- Seeded sampling of large matrices. Without run.py --sample, every case is chosen.
create function tap.share()
returns numeric
language sql stable
as $$ select coalesce(current_setting('tap.share', true), '1')::numeric $$;

create function tap.is_sampled(case_name text)
returns boolean
language sql stable
as $$ select hashtext(concat(current_setting('tap.seed', true), ' ', case_name)) & 1023 < 1024 * tap.share() $$;
