"""Uses parameters, prepared statements and a rollback."""

import os

import psycopg

with psycopg.connect(os.environ["URI"]) as session:
    session.execute("create table if not exists drivers (n int, word text)")
    session.execute("delete from drivers")
    for n in range(10):
        session.execute("insert into drivers values (%s, %s)", (n, "it's"), prepare=True)
    session.commit()
    session.execute("delete from drivers")
    session.rollback()
    row = session.execute("select sum(n) from drivers where word = %s", ("it's",)).fetchone()
    assert row == (45,), row
