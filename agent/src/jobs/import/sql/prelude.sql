-- Gives equal values the same text at both ends, and enters the snapshot of a dump, if there is one.
set time zone 0; set datestyle = 'ISO'; set intervalstyle = 'postgres'; set extra_float_digits = 3; set bytea_output = 'hex';
select :'profile'::pg_catalog.jsonb ->> 'encoding' as charset \gset
\if :{?snapshot}
begin isolation level repeatable read;
set transaction snapshot :'snapshot';
\endif
