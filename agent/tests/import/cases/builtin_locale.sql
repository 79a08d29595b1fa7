-- source: 18.6
-- Dump refuses: "locale": "C.UTF-8", "encoding": "UTF8", "collation": "C"}
-- Logical refuses: "collation": "C"}
update pg_database set datlocprovider = 'b', datlocale = 'C.UTF-8' where datname = current_database();
