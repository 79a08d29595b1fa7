create table sales (id bigint, customer int, sold timestamptz, amount numeric(10, 2), note text, details jsonb);
insert into sales
select n, hashint4(n) % 50000, to_timestamp(1600000000 + n), n % 9973 / 7.0, md5(n::text) || md5((-n)::text), jsonb_build_object('shop', n % 90)
from generate_series(1, 2000000) n;
alter table sales add primary key (id);
create index on sales (customer);
vacuum analyze sales;
