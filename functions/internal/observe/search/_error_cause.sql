-- Normalizes an error message so that similar errors can be grouped: one line of at most 300 characters, with # for
-- each UUID, email address, number and word that contains a digit. Normalizing the result again does not change it.
create or replace function pgbaton._error_cause(message text)
returns text
language sql immutable parallel safe
as $$
    -- Collation C gives the same cause in every locale, and keeps letters of scripts that are written without spaces.
    select coalesce(nullif(btrim(left(
        regexp_replace(
            regexp_replace(
                regexp_replace(
                    left(message, 1000) collate "C",
                    '[[:xdigit:]]{8}(?:-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}'
                    || '|[[:word:].+-]+@[[:word:]-]+(?:[.][[:word:]-]+)+|[[:word:]]*[0-9][[:word:]]*',
                    '#', 'g'
                ),
                '#(?:[-.,:/+]?#)+', '#', 'g'
            ),
            '[[:space:]]+', ' ', 'g'
        ), 300
    )), ''), '(no error message)')
$$;
