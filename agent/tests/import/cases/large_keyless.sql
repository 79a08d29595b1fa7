-- Logical refuses: public.bulk (no replica identity)
create table bulk with (fillfactor = 10) as select repeat('x', 800) from generate_series(1, 2500);
