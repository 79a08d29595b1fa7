-- alone: together, its indexes need more locks than the servers have
select format('create table wide_%s (id int primary key); ', n) || repeat(format('create index on wide_%s using brin (id); ', n), 40)
from generate_series(1, 100) n \gexec
