do $$ begin perform set_config('role', current_setting('pgbaton.upgrading_role'), true); end $$;
