#!/usr/bin/env bash
# Runs a tier of the tests, and prints the minutes of each phase: run.sh TIER CARGO TEST ARGUMENTS...
#
# tiers.txt gives each test its phase. Cheap phases come first. `make test` ends after the first one that fails, and the
# longer tiers go on.
# shellcheck disable=SC2317,SC2329 # `phase` calls the functions.
set -uo pipefail
cd "$(dirname "$0")/.." || exit

tier=$1
cargo_test=("${@:2}")
tmp=${CARGO_TARGET_DIR:-target}/tmp
log=$tmp/$tier.log
plan=$tmp/tiers.txt
phases=()
outcome=passed

# Runs a command, and adds its name, time and result to the table of phases.
phase() {
    local name=$1 began=$SECONDS result=ok
    shift
    printf '\n── %s\n' "$name"
    "$@" || result=FAILED outcome=FAILED
    phases+=("$(printf '%-40s %5s  %s' "$name" "$(minutes $((SECONDS - began)))" "$result")")
    [[ $result == ok ]] && return
    [[ $tier == test ]] && finish
    return 1
}

minutes() {
    local tenths=$((($1 + 3) / 6))
    echo "$((tenths / 10)).$((tenths % 10))"
}

finish() {
    printf '\n%7s  %s\n' seconds "slowest tests"
    sed -nE 's/^test ([^ ]+) .*<([0-9]+)\.[0-9]+s>$/\2 \1/p' "$log" | sort -rn | awk 'NR <= 10 { printf "%7d  %s\n", $1, $2 }'
    printf '\n%-40s %5s\n' phase min
    printf '%s\n' "${phases[@]}"
    grep '^e2e: ' "$log"
    awk '/^test result: / { passed += $4; failed += $6 } END { printf "%d passed, %d failed\n", passed, failed }' "$log"
    echo "make $tier $outcome in $(minutes $SECONDS) minutes"
    [[ $outcome == passed ]]
    exit
}

target() { make --no-print-directory "$@"; }

build() {
    target testbed-program ${TESTBED_REAL:+agent-program} || return
    # This mostly waits for downloads. Without `env`, a background job would ignore Ctrl-C.
    env --default-signal=INT "${CARGO_TARGET_DIR:-target}/debug/testbed" build --clients ${TESTBED_REAL:+--real} &
    local status=0
    "${cargo_test[@]}" --no-run --tests || status=$?
    wait $! && ((status == 0)) && all_tests | awk -f tests/tiers/sort.awk tests/tiers.txt - >"$plan"
}

# Prints "PROGRAM TEST" for all tests but the unit tests.
all_tests() {
    "${cargo_test[0]}" metadata --no-deps --format-version 1 |
        grep -o '"kind":\["test"\],"crate_types":\["bin"\],"name":"[^"]*' | sed 's/.*"//' |
        while read -r program; do
            "${cargo_test[@]}" --quiet --test "$program" -- --list | sed -n "s/^\(.*\): test$/$program \1/p" || exit
        done
}

# Runs tests, and logs the seconds of each: timed CARGO-ARGUMENTS... -- LIBTEST-ARGUMENTS...
timed() {
    # These options of libtest are unstable. Only the test programs get the variable, because cargo would build anew.
    local runner='target."cfg(all())".runner = ["env", "RUSTC_BOOTSTRAP=1"]' options=(-Zunstable-options --report-time)
    if [[ $tier == test ]]; then options+=(--fail-fast); fi
    "${cargo_test[@]}" --config "$runner" "$@" "${options[@]}" | tee --append "$log"
}

# Runs the tests of a phase in tiers.txt: tests_of PHASE LIBTEST-ARGUMENTS...
tests_of() {
    local program programs names status=0
    mapfile -t programs < <(awk -v phase="$1" '$1 == phase { print $2 }' "$plan" | uniq)
    ((${#programs[@]} > 0)) || { echo "the phase $1 has no tests: correct tests/tiers.txt" >&2 && return 1; }
    for program in "${programs[@]}"; do
        mapfile -t names < <(sed -n "s/^$1 $program //p" "$plan")
        # Each phase keeps its logs for `conduct`.
        if [[ $program == e2e ]]; then
            EVIDENCE_OF=$1 "${cargo_test[@]}" --test e2e -- "$(IFS=, && echo "${names[*]}")" | tee --append "$log"
        else
            EVIDENCE_OF=$1 timed --test "$program" -- --exact "${names[@]}" "${@:2}"
        fi || status=1
    done
    return "$status"
}

# The operator's requests in all phases against its permissions, and its logs for readable messages without passwords.
conduct() {
    local skipped=()
    [[ $tier == test-all && -n ${TESTBED_REAL:-} ]] || skipped+=(--skip every_granted_permission_is_used)
    timed --test offline -- --ignored conduct:: "${skipped[@]}"
}

has() { [[ $tier == "$1" || $tier == test-all ]]; }

# Ctrl-C ends the tier, even if the running command handles it.
trap 'exit 130' INT
mkdir -p "$tmp"
rm -rf "$tmp/evidence"
: >"$log"
# Integration tests mostly wait, so more of them run at once than there are cores.
waiting=--test-threads=${RUST_TEST_THREADS:-$(($(nproc) * 2))}

if has test; then phase "lints" target lint; fi
phase "build" build || finish
if has test; then
    phase "unit tests" timed --lib --bins --
    phase "offline tests" tests_of offline
    phase "admission and reconciling" tests_of integration "$waiting"
fi
if has test || [[ $tier == test-kubernetes ]]; then
    phase "main job on a real node" tests_of main-job
fi
if has test-api; then
    phase "tests with PostgreSQL" tests_of postgresql
    phase "other tests with API servers" tests_of api "$waiting"
    phase "load tests" tests_of load --test-threads=1 --fail-fast
fi
if has test-node; then
    phase "tests of the testbed's nodes" tests_of testbed
    phase "faults and changes on real nodes" tests_of faults
fi
phase "conduct in all tests" conduct
finish
