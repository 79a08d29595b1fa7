#!/bin/sh
# Installs the clients into DIR. Needs python3, npm, mvn, go and micromamba. run.py skips the clients of a part that is missing.
# usage: install.sh DIR [python node java go gitea]
# Rails comes from Debian: apt-get install ruby-activerecord ruby-pg
set -eu
here=$(cd "$(dirname "$0")" && pwd)
mkdir -p "$1"; dir=$(cd "$1" && pwd); shift
[ $# -gt 0 ] || set -- python node java go gitea
for part; do
  ! cmp -s "$0" "$dir/$part.installed" || continue
  echo "installing the clients for $part" >&2
  case $part in
    python)
      python3 -m venv "$dir/venv"
      "$dir/venv/bin/pip" install -q 'django~=6.1.0' 'sqlalchemy[asyncio]==2.1.11' alembic==1.21.0 asyncpg==0.32.0 \
        'psycopg[binary]==3.3.11' psycopg2-binary==2.9.13 ;;
    node)
      npm install --prefix "$dir/node" --no-audit --no-fund --ignore-scripts --loglevel=error \
        pg@8 knex@3 sequelize@6 postgres@4 pg-boss@12 node-pg-migrate@9 ;;
    java)
      mkdir -p "$dir/java"; cp "$here/java/pom.xml" "$dir/java/"
      mvn -q -B -f "$dir/java/pom.xml" dependency:copy-dependencies -DoutputDirectory="$dir/java/lib"
      javac -proc:none -cp "$dir/java/lib/*" -d "$dir/java/classes" "$here/java/Clients.java" ;;
    go)
      mkdir -p "$dir/go"; cp "$here/go/main.go" "$dir/go/"
      (cd "$dir/go"; [ -f go.mod ] || go mod init clients
       go get github.com/jackc/pgx/v5@v5.14.1; go mod tidy; CGO_ENABLED=0 go build -p 1 -o clients .) ;;
    gitea) micromamba create -q -y -p "$dir/gitea" -c conda-forge gitea=1.25.5 ;;
    *) echo "unknown part $part" >&2; exit 2 ;;
  esac
  # The checks in Java and Go are compiled here, and may have changed.
  case $part in java | go) ;; *) cp "$0" "$dir/$part.installed" ;; esac
done
