# shellcheck shell=sh
# Adds the helpers of the cases in this directory, and programs with which a start and a rewind succeed.
touch "$ROOT/etc/pgctld/postgresql.conf" "$ROOT/pings" "$ROOT/starts" "$ROOT/output" pg_hba.conf
echo word >"$ROOT/var/run/secrets/multigres/password"
stub pg_ctl "printf '%s\n' \"\$@\" >$ROOT/arguments; echo \"\$1\" >>$ROOT/starts"
stub postgres "case \$2 in max_*) echo 60 ;; esac"
stub psql 'echo acknowledged'
stub pg_rewind 'echo rewound'
stub pgbackrest :

# Runs a program as pgctld finds it.
as_pgctld() (
    PATH=$LINKS:$PATH
    exec "$@"
)

rewind() {
    as_pgctld pg_rewind --source-server host=a "$@"
}

# Prints the options of the last start that match the pattern $1.
options() {
    sed -n "s|$ROOT||g; s/^-c '\(.*\)'\$/\1/p" "$ROOT/arguments" | grep "$1"
}

# Starts a process with the name $1 that works in the data, and sets $process to its number.
process() {
    ln -sf /bin/sleep "$ROOT/$1"
    (cd "$PGDATA" && exec env --default-signal=INT "$ROOT/$1" 600) >/dev/null 2>&1 &
    process=$!
    await grep -qx "$1" "/proc/$process/comm"
}

# Starts a postmaster in the state $1.
postmaster() {
    process postgres
    printf '%s\n' "$process" "${1:-starting}" >"$PGDATA/postmaster.pid"
}

# Makes the server accept or reject a ping, or stay silent. Other logins run the script $2.
answer() {
    case $1 in
    accepts) set -- 'exit 0' "${2-}" ;;
    rejects) set -- 'echo "57P03: it starts" >&2; exit 1' "${2-}" ;;
    silent) set -- 'exit 2' "${2-}" ;;
    esac
    stub on_login "[ \$PGUSER != pg_isready ] || { echo >>pings; $1; }; $2"
}

has_lines() {
    [ "$(wc -l <"$ROOT/$2")" -ge "$1" ]
}

# Waits for $1 further checks of the watchdog. Those of a server that accepts no connection are at least a second apart.
rounds() {
    await has_lines $(($(wc -l <"$ROOT/pings") + $1)) pings
}

# Starts the container with this command in place of pgctld.
container() {
    multigres-agent instance "$@" >"$ROOT/output" 2>&1 &
}

# Runs the watchdog for $1 complete rounds.
watch() {
    multigres-agent watch &
    rounds $((${1:-1} + 1))
    kill $!
    wait $!
}

# Gives the Secret in the directory $1 the version $2.
version() {
    mkdir -p "$ROOT/$1/$2"
    ln -sfn "$2" "$ROOT/$1/..data"
}

# Runs an init container, and prints its exit code and its last words.
ends() {
    : >"$ROOT/dev/termination-log"
    "$BUILT" "$@" >&2
    echo $?
    sed "s|$ROOT||g" "$ROOT/dev/termination-log"
}

# Asks the agent to reload the digest $1, with the parameters $2 and the rules $3.
reload() {
    printf '{"Reload": {"digest": "%s", "parameters": "%s\\n%s", "rules": "%s"}}' \
        "$1" "$2" "multigres_operator.configuration = '$1'" "${3-}" | base64 -w 0 | multigres-agent call
}
