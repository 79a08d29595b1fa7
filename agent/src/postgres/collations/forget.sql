-- From now on, the indexes fit no image. Otherwise, the former one would trust those that are rebuilt already.
update pg_database set datcollversion = 'unknown' where datname = current_database() and 100 = any (CHANGED);
update pg_collation set collversion = 'unknown' where collprovider <> 'd' and oid = any (CHANGED)
