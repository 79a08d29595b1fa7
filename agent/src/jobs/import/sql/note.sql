-- Changes `fields` of the record, with a `remark` and advice about what is `left` in a source.
begin;
select 'create role multigres_import' where pg_catalog.to_regrole('multigres_import') is null \gexec
select case when former ->> 'stage' in ('Finishing', 'Imported', 'Abandoned') and fields ->> 'stage' is distinct from 'Imported'
    then 'do $$ begin raise ''the import has ended''; end $$'
    else pg_catalog.format('comment on role multigres_import is %L', former || fields || pg_catalog.jsonb_build_object(
        'remark', nullif(:'remark', ''), 'leftovers', coalesce(nullif(:'left', ''), former ->> 'leftovers')))
    end
from cast(coalesce(pg_catalog.shobj_description(pg_catalog.to_regrole('multigres_import'), 'pg_authid'), '{}') as jsonb) as former,
    cast(:'fields' as jsonb) as fields \gexec
commit;
