#!/usr/bin/env bash
# The phases of `make test`, and the minutes of each: run.sh CARGO TEST ARGUMENTS...
#
# A failed build of the operator ends the run. After any other failure, the remaining phases still run. Work beside the
# real node gets only the CPU time that the node leaves, because its scenarios have time limits.
# shellcheck disable=SC2317,SC2329 # `phase` calls the functions.
set -uo pipefail
cd "$(dirname "$0")/.." || exit

cargo_test=("$@")
logs=${CARGO_TARGET_DIR:-target}/tmp
phases=$logs/phases.txt
# A control group for that work, in version 1 or 2. A nice value would not count against pods, which have their own groups.
idle=/sys/fs/cgroup/cpu/make-test-$$
[[ -d ${idle%/*} ]] || idle=/sys/fs/cgroup/make-test-$$

# Runs a command, and adds its name, time and result to the table of phases.
phase() {
    local name=$1 began=$SECONDS result=ok
    shift
    printf '\n── %s\n' "$name"
    "$@" || result=FAILED
    printf '%-46s %5s  %s\n' "$name" "$(minutes $((SECONDS - began)))" "$result" >>"$phases"
    [[ $result == ok ]]
}

minutes() {
    local tenths=$((($1 + 3) / 6))
    echo "$((tenths / 10)).$((tenths % 10))"
}

finish() {
    wait
    # A phase that was killed has no line, so the successful ones are counted.
    local result=FAILED
    if (($(grep -c ' ok$' "$phases") == $(grep -c '^ *phase "' tests/run.sh))); then result=passed; fi
    printf '\n%-46s %5s\n' "phase (indented: can run beside the next one)" min
    cat "$phases"
    echo "make test $result in $(minutes $SECONDS) minutes; $(grep -s '^e2e: ' "$logs/e2e.log" || echo 'e2e: not run')"
    [[ $result == passed ]]
    exit
}

target() { make --no-print-directory "$@"; }

# The test programs that no other phase runs, as arguments of cargo.
other_programs() {
    "${cargo_test[0]}" metadata --no-deps --format-version 1 |
        grep -o '"kind":\["test"\],"crate_types":\["bin"\],"name":"[^"]*' | sed 's/.*"/--test=/' |
        grep -vx -e --test=e2e -e --test=integration -e --test=testbed
}

# The tests without an API server that start PostgreSQL, and so have time limits.
postgresql=(import:: differential::)

without_time_limits() {
    local programs
    mapfile -t programs < <(other_programs)
    ((${#programs[@]} > 0)) && "${cargo_test[@]}" --no-fail-fast --bins "${programs[@]}" -- "${postgresql[@]/#/--skip=}"
}

e2e() { "${cargo_test[@]}" --test e2e 2>&1 | tee "$logs/e2e.log"; }

# The phases that can wait for CPU time.
patient_phases() {
    phase "  build the other tests" "${cargo_test[@]}" --no-run --tests
    phase "  clippy" target clippy
    phase "  tests without time limits" without_time_limits
}

# Fails without root, and before Linux 5.15.
create_idle_group() { mkdir "$idle" && [[ -f $idle/cpu.idle ]] && echo 1 >"$idle/cpu.idle"; }

beside_e2e() {
    echo "$BASHPID" >"$idle/cgroup.procs" || return
    # The scenarios need cargo's lock of the target directory first.
    until grep -qs '^running\|^error' "$logs/e2e.log"; do sleep 1; done
    patient_phases
}

# The operator's requests in all tests against its permissions, and its logs for readable messages without passwords.
conduct() {
    local skipped=()
    # Without real nodes, some permissions are not used.
    if [[ -z ${TESTBED_REAL:-} ]]; then skipped=(--skip every_granted_permission_is_used); fi
    "${cargo_test[@]}" --test offline -- --ignored conduct:: "${skipped[@]}"
}

# Background jobs ignore Ctrl-C.
trap 'kill 0' INT
trap 'rmdir "$idle" 2>/dev/null' EXIT
mkdir -p "$logs"
rm -rf "$logs/evidence" "$logs"/{e2e,beside-e2e}.log "$phases"

phase "format, testbed, shellcheck" target format-check shellcheck || finish

phase "  programs and images" "${CARGO_TARGET_DIR:-target}/debug/testbed" build --clients ${TESTBED_REAL:+--real} &
building=$!
phase "build the operator" "${cargo_test[@]}" --no-run --test e2e || finish
wait "$building" || finish

if [[ -n ${TESTBED_REAL:-} ]] && create_idle_group 2>/dev/null; then
    beside_e2e >"$logs/beside-e2e.log" 2>&1 &
else
    patient_phases
fi
phase "scenarios on a real node" e2e
wait
cat "$logs/beside-e2e.log" 2>/dev/null

phase "unit tests" "${cargo_test[@]}" --no-fail-fast --lib
phase "tests with PostgreSQL" "${cargo_test[@]}" --test offline -- "${postgresql[@]}"
phase "tests of the testbed" "${cargo_test[@]}" --test testbed
phase "integration tests" target integration
phase "conduct in all tests" conduct
finish
