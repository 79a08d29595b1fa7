-- The rows that have been copied by workers from well before the time `since`. One that keeps failing is younger.
select pg_catalog.sum(tuples_processed) from pg_catalog.pg_stat_progress_copy join pg_catalog.pg_stat_activity using (pid)
where backend_start < pg_catalog.to_timestamp(:since - 30)
