select pg_catalog.json_build_object(
  'discarded', coalesce(pg_catalog.pg_read_file('/data/rewound/notice', 0, 200, true), ''),
  'has_role', exists (select from pg_catalog.pg_authid where rolname = 'multigres_pooler' and rolsuper),
  -- The pooler writes this file when it starts.
  'uses_role', pg_catalog.pg_read_file('/data/pgbackrest/pgbackrest.conf') !~ '(?n)^pg1-user *= *postgres$')
