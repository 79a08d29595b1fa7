create schema "it's $(odd) `x`";
create type mood as enum ('sad', 'glad');
alter type mood add value 'fine' before 'glad';
create type span as range (subtype = float8);
create collation plain from "C";
create aggregate total (int) (sfunc = int4pl, stype = int);
create operator === (function = int4eq, leftarg = int, rightarg = int);
create text search configuration words (copy = english);
create table "it's $(odd) `x`"."a|%s\" (id bigint generated always as identity primary key, gone int, "b""%I" mood, c span, d money,
  e interval, f float4, g bytea, h xml, i jsonb, j numeric[], k text collate plain, l regclass, m date, n uuid, o bool, p char(3),
  exclude using gist (c with &&));
alter table "it's $(odd) `x`"."a|%s\" drop gone;
create statistics pairs on d, e from "it's $(odd) `x`"."a|%s\";
insert into "it's $(odd) `x`"."a|%s\" values (default, 'fine', '[1,2)', 1.5, '-1 day 2 s', 0.1, '\x00', 'a<b/>', '{"ü": 1.0}',
  '{NaN,null}', E'\n', 'pg_class', 'infinity', gen_random_uuid(), true, 'a');
alter database :"DBNAME" set datestyle = 'SQL, DMY';
alter database :"DBNAME" set extra_float_digits = -3;
-- meanwhile
insert into "it's $(odd) `x`"."a|%s\" (m) values ('2020-02-01');
