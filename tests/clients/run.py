#!/usr/bin/env python3
"""Checks real clients and PostgreSQL's semantics against a URI whose role may create tables and schemas.

Prints one line per check: ok, fails loudly (the client got an error), or SILENTLY WRONG (it got none, and a wrong result).
Each client connects with host, port, user and password; only its check `uri` uses the URI as it stands.
Use a role that nothing else uses: through a faulty pooler, the probes change the state of the role's other sessions.
"""
import argparse, collections, fnmatch, os, queue, re, secrets, shutil, signal, subprocess, sys, tempfile, threading, time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.dont_write_bytecode = True
HERE = Path(__file__).resolve().parent
parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("uri")
parser.add_argument("jdbc_uri")
parser.add_argument("--only", default="*", help="clients or probes, with commas and wildcards: django,probe.set_*,slow.*")
parser.add_argument("--deps", required=True, help="the DIR of install.sh")
parser.add_argument("--timeout", type=int, default=45, help="seconds for each check")
args = parser.parse_args()
DEPS = Path(args.deps).resolve()
PYTHON = str(DEPS / "venv/bin/python")
if Path(sys.prefix) != DEPS / "venv":
    os.execv(PYTHON, [PYTHON, *sys.argv])

import psycopg

PREFIX = "hx" + secrets.token_hex(3)
WORDS = {"ok": "ok", "loud": "fails loudly", "wrong": "SILENTLY WRONG", "skip": "skipped"}
counts = collections.Counter()


def wanted(name):
    return any(fnmatch.fnmatch(name, p) or name.startswith(p + ".") for p in args.only.split(","))


def report(name, status, detail=""):
    counts[status] += 1
    detail = detail.replace(os.environ["H_PASSWORD"] or "\0", "***").replace(PREFIX, "hx")
    print(f"{name:38} {WORDS[status]:15} {detail[:260]}".rstrip(), flush=True)


def run(name, command, emit=report):
    """A client prints `@ CHECK start`, and then `@ CHECK STATUS DETAIL`. Returns the checks that it has started."""
    env = dict(os.environ, H_T=f"{PREFIX}_{name.replace('-', '_')}", H_DIR=tempfile.mkdtemp(dir=work))
    child = subprocess.Popen(command, env=env, cwd=env["H_DIR"], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                             stderr=subprocess.STDOUT, text=True, errors="replace", start_new_session=True)
    lines, started, current, noise = queue.Queue(), [], "start", []
    threading.Thread(target=lambda: [*map(lines.put, child.stdout), lines.put(None)], daemon=True).start()
    deadline = time.time() + args.timeout
    try:
        while (line := lines.get(timeout=max(0, deadline - time.time()))) is not None:
            if not line.startswith("@ "):
                noise.append(line.strip())
                continue
            _, check, status, *detail = line.split()
            deadline, current = time.time() + args.timeout, check if status == "start" else None
            if current:
                started.append(check)
            else:
                emit(f"{name}.{check}", status, " ".join(detail))
        if child.wait() or current:
            errors = [line for line in noise if "rror" in line] or noise
            emit(f"{name}.{current or 'exit'}", "loud", "crashed: " + " ".join(errors[-3:]))
    except queue.Empty:
        emit(f"{name}.{current or 'exit'}", "loud", f"hangs for {args.timeout} s: " + " ".join(noise[-2:])[-230:])
    finally:
        if child.poll() is None:
            os.killpg(child.pid, signal.SIGKILL)
            child.wait()
    return started


def clients():
    for name in "django sqlalchemy sqlalchemy-asyncpg psycopg3 asyncpg".split():
        yield name, [PYTHON, HERE / "clients.py", name], True
    for name in "node-pg knex sequelize node-pg-migrate postgres-js pg-boss".split():
        yield name, ["node", HERE / "clients.js", name], (DEPS / "node").exists()
    java = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{DEPS}/java/classes:{DEPS}/java/lib/*", "Clients"]
    for name in "jdbc jdbc-simple flyway flyway-simple".split():
        yield name, [*java, name], (DEPS / "java/classes").exists()
    yield "pgx", [DEPS / "go/clients"], (DEPS / "go/clients").exists()
    yield "rails", ["ruby", HERE / "rails.rb"], shutil.which("ruby")
    yield "gitea", [PYTHON, HERE / "clients.py", "gitea"], (DEPS / "gitea").exists()


def clean():
    kinds = [("schema", "nspname", "pg_namespace where true"), ("table", "relname", "pg_class where relkind = 'r' and relpersistence <> 't'"),
             ("sequence", "relname", "pg_class where relkind = 'S' and relpersistence <> 't'"), ("routine", "proname", "pg_proc where true")]
    with psycopg.connect(args.uri, autocommit=True, prepare_threshold=None) as db:
        db.execute("set statement_timeout = '40s'")
        log = Path(work, "gitea.log")
        if names := log.exists() and re.findall(r'CREATE TABLE IF NOT EXISTS ([\w".]+)', log.read_text()):
            db.execute(f"drop table if exists {', '.join(names)} cascade")
        for kind, column, source in kinds:
            names = [n for n, in db.execute(f"select quote_ident({column}) from {source} and {column} ~ '^{PREFIX}'")]
            if names:
                db.execute(f"drop {kind} if exists {', '.join(names)} cascade")


began = time.time()
with tempfile.TemporaryDirectory() as work, ThreadPoolExecutor(8) as background:
    with psycopg.connect(args.uri, connect_timeout=10) as db:
        i = db.info
        os.environ.update(H_HOST=i.host, H_PORT=str(i.port), H_USER=i.user, H_PASSWORD=i.password, H_DB=i.dbname, H_URI=args.uri,
                          H_JDBC=args.jdbc_uri, H_T=PREFIX,
                          H_DEPS=str(DEPS), NODE_PATH=f"{DEPS}/node/node_modules", PYTHONDONTWRITEBYTECODE="1",
                          REDGATE_DISABLE_TELEMETRY="true",
                          PGHOST=work)  # A client that misreads the URI must not fall back to some other server.
    import probes
    try:
        late = []
        slow = [background.submit(run, "slow", [PYTHON, HERE / "probes.py", name], lambda *result: late.append(result))
                for name in probes.SLOW if wanted("slow." + name)]
        for name, command, installed in clients():
            if wanted(name):
                run(name, command) if installed else report(name, "skip", "not installed")
        for future in slow:
            future.result()
        for result in sorted(late):
            report(*result)
        left = [name for name in probes.FAST if wanted("probe." + name)]
        while left:
            left = left[max(1, len(run("probe", [PYTHON, HERE / "probes.py", *left]))):]
    finally:
        try:
            clean()
        except psycopg.Error as error:
            report("cleanup", "loud", f"objects with the prefix {PREFIX.upper()} remain: {error}")
print(", ".join(f"{counts[key]} {word}" for key, word in WORDS.items()) + f" in {time.time() - began:.0f} s")
sys.exit(2 if counts["wrong"] else 1 if counts["loud"] else 0)
