#!/usr/bin/env bash
# Builds the operator of an earlier commit, and has the end-to-end tests upgrade it: upgrade.sh COMMIT [ONLY]
#
# With ONLY, those scenarios run on the earlier build instead.
set -euo pipefail
cd "$(dirname "$0")/../.."

commit=$(git rev-parse --verify --short=12 "${1:?names no commit}^{commit}")
directory=$(realpath -m "${CARGO_TARGET_DIR:-target}")/earlier
earlier=$directory/$commit

if [[ ! -x $earlier ]]; then
    sources=$(mktemp -d)
    trap 'rm -rf "$sources"' EXIT
    # The build needs its own directory, and the files need the current time. Otherwise, cargo would treat these
    # crates as those of the checkout, and not rebuild crates whose files are older than the last build.
    git archive "$commit" | tar --extract --touch --directory "$sources"
    (cd "$sources" && CARGO_TARGET_DIR=$directory/target cargo build --locked --package multigres-operator --bin multigres-operator)
    cp "$directory/target/debug/multigres-operator" "$earlier"
fi
UPGRADE_FROM=$earlier cargo test --workspace --features multigres-operator/otlp --test e2e -- "${@:2}"
