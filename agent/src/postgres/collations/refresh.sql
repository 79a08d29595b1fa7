-- Records the versions of the image, also for the collations that nothing uses yet.
update pg_database set datcollversion = pg_database_collation_actual_version(oid)
where datname = current_database() and datcollversion is not null;
update pg_collation set collversion = pg_collation_actual_version(oid) where collversion <> pg_collation_actual_version(oid)
