-- Prints the last error of a worker of the subscription. PostgreSQL has it only in its log.
with lines as materialized (
  select line, number from coalesce(pg_catalog.pg_current_logfile('stderr'),
      (select '../postgresql.log' from pg_catalog.pg_stat_file('../postgresql.log', true) where size > 0), '/proc/self/fd/2') file,
    pg_catalog.pg_stat_file(file, true),
    pg_catalog.string_to_table(pg_catalog.encode(case when size > 0
      then pg_catalog.pg_read_binary_file(file, greatest(size - 1000000, 0), 1000000) end, 'escape'), E'\n')
      with ordinality as it (line, number)
)
select pg_catalog.left(pg_catalog.substring(line, 'ERROR: +(.*)'), 300) from lines
where line like '%ERROR:%' and pg_catalog.substring(line, '\[(\d+)\]') in (
  select pg_catalog.substring(line, 'PID (\d+)') from lines where line like '%"logical replication %exited with exit code%')
order by number desc limit 1;
