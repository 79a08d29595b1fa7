// The client pgx.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/jackc/pgx/v5"
)

type wrong string

var ctx, table = context.Background(), os.Getenv("H_T")

func sure(err error) {
	if err != nil {
		panic(err)
	}
}

func must[V any](value V, err error) V { sure(err); return value }

func expect(db *pgx.Conn, query string, want any) {
	var got any
	sure(db.QueryRow(ctx, query).Scan(&got))
	if fmt.Sprint(got) != fmt.Sprint(want) {
		panic(wrong(fmt.Sprintf("%s: %v instead of %v", query, got, want)))
	}
}

func check(name string, body func(*pgx.Conn)) {
	fmt.Println("@", name, "start")
	defer func() {
		switch problem := recover().(type) {
		case nil:
			fmt.Println("@", name, "ok")
		case wrong:
			fmt.Println("@", name, "wrong", problem)
		default:
			fmt.Println("@", name, "loud", strings.ReplaceAll(fmt.Sprint(problem), "\n", " "))
		}
	}()
	config := must(pgx.ParseConfig(os.ExpandEnv("host=$H_HOST port=$H_PORT user=$H_USER dbname=$H_DB")))
	config.Password = os.Getenv("H_PASSWORD")
	db := must(pgx.ConnectConfig(ctx, config))
	defer db.Close(ctx)
	body(db)
}

func main() {
	insert := "insert into " + table + " (name) values ($1)"
	count := func(name string) string { return "select count(*) from " + table + " where name = '" + name + "'" }
	check("uri", func(*pgx.Conn) {
		expect(must(pgx.Connect(ctx, os.Getenv("H_URI"))), "select pg_is_in_recovery()", false)
	})
	check("crud", func(db *pgx.Conn) {
		sure(db.Ping(ctx))
		must(db.Exec(ctx, "create table "+table+" (id serial primary key, name text unique)"))
		must(db.Exec(ctx, insert, "a"))
		must(db.Exec(ctx, "update "+table+" set name = $1", `it's \ ü`))
		expect(db, "delete from "+table+" returning name", `it's \ ü`)
	})
	check("rollback", func(db *pgx.Conn) {
		expect(db, "select 1", 1)
		tx := must(db.Begin(ctx))
		must(tx.Exec(ctx, insert, "undone"))
		sure(tx.Rollback(ctx))
		expect(db, count("undone"), 0)
	})
	check("savepoint", func(db *pgx.Conn) {
		tx := must(db.Begin(ctx))
		must(tx.Exec(ctx, insert, "kept"))
		inner := must(tx.Begin(ctx))
		inner.Exec(ctx, insert, "kept") // a duplicate
		sure(inner.Rollback(ctx))
		sure(tx.Commit(ctx))
		expect(db, count("kept"), 1)
	})
	check("batch_is_atomic", func(db *pgx.Conn) {
		batch := &pgx.Batch{}
		batch.Queue(insert, "twice")
		batch.Queue(insert, "twice")
		if err := db.SendBatch(ctx, batch).Close(); !strings.Contains(fmt.Sprint(err), "23505") {
			sure(err)
		}
		expect(db, count("twice"), 0)
	})
	check("copy", func(db *pgx.Conn) {
		must(db.CopyFrom(ctx, pgx.Identifier{table}, []string{"name"}, pgx.CopyFromRows([][]any{{"copied"}})))
		expect(db, count("copied"), 1)
	})
}
