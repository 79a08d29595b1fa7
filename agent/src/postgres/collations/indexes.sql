-- The indexes that may depend on the collations in CHANGED, and if each can be rebuilt beside its clients.
select indexrelid::regclass, not indisexclusion from pg_index join pg_class on oid = indexrelid
where relkind = 'i' and relpersistence <> 't' and indisvalid and relnamespace <> 'pg_catalog'::regnamespace
  and (indcollation::oid[] && CHANGED or indexprs is not null or indpred is not null)
order by indisunique desc, indexrelid
