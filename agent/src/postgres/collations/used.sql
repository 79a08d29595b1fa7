-- The collations of this database that have a version: oid, provider, locale, recorded version, and that of the image.
select * from (
  select 100::oid, datlocprovider, coalesce(to_jsonb(it)->>'datlocale', to_jsonb(it)->>'daticulocale'), datcollversion,
    pg_database_collation_actual_version(oid)
  from pg_database it where datname = current_database()
  union all
  select oid, collprovider, coalesce(to_jsonb(it)->>'colllocale', to_jsonb(it)->>'colliculocale'), collversion,
    pg_collation_actual_version(oid)
  from pg_collation it where collprovider <> 'd' and oid in (
    select refobjid from pg_depend where refclassid = 'pg_collation'::regclass
    union select unnest(indcollation::oid[]) from pg_index)
) used (oid, provider, locale, recorded, actual)
where provider in ('c', 'i') and actual is not null
