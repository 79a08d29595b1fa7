-- PostgreSQL 17 has neither of these columns. One message has both errors.
-- Dump refuses: checkpoints_timed does not exist
-- Logical refuses: daticulocale does not exist
create view checkpoints as select checkpoints_timed from pg_stat_bgwriter;
create view locales as select daticulocale from pg_database;
