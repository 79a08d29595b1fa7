#!/usr/bin/env bash
# Builds the image with `make image`, but without image registries: buildah uses a base that debootstrap creates.
# Then installs the chart with this image on a real node. Needs root on Debian. PROFILE=dist builds the image as it
# is published; PROFILE=dev is faster.
set -euo pipefail
cd "$(dirname "$0")/../.."

target=$(realpath -m "${CARGO_TARGET_DIR:-target}")
testbed=$target/debug/testbed
version=$(sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml | head -n 1)
image=multigres-operator:$version
work=$(mktemp -d)

# Maximum size of the published program in bytes.
largest=$((20 * 1000 * 1000))

say() { printf '\n── %s\n' "$*"; }

expect() {
    if [[ $2 != "$3" ]]; then
        echo "$1: expected \"$3\", found \"$2\"" >&2
        exit 1
    fi
}

setting() { buildah inspect --type image --format "{{$1}}" "$image"; }

clean_up() {
    if [[ -d $work/node ]]; then "$testbed" down --dir "$work/node"; fi
    rm -rf "$work"
}
trap clean_up EXIT

if ! command -v buildah >/dev/null; then
    say "Installing buildah"
    apt-get update --quiet
    apt-get install --yes --no-install-recommends buildah
fi
# Keep images in the directory of this run, and use no kernel features that a virtual machine may lack.
export BUILDAH_ISOLATION=chroot CONTAINERS_STORAGE_CONF=$work/storage.conf
printf '[storage]\ndriver = "vfs"\ngraphroot = "%s/storage"\nrunroot = "%s/run"\n' "$work" "$work" >"$CONTAINERS_STORAGE_CONF"

say "A Debian with a C compiler, in place of both bases"
mirror=$(apt-get indextargets --format='$(REPO_URI)' 'Created-By: Packages' 'Label: Debian' | head -n 1)
debootstrap --variant=minbase --include=ca-certificates,gcc,libc6-dev,make bookworm "$work/debian" "$mirror" >"$work/debian.log" ||
    { tail "$work/debian.log" >&2; exit 1; }
container=$(buildah from scratch)
buildah add --quiet "$container" "$work/debian" /
buildah commit --quiet --rm "$container" localhost/debian
rm -rf "$work/debian"

say "make image"
# The builder has no rustup, so this machine adds the target of the agent.
make --no-print-directory agent-program
# DOCKER_HOST hides a running docker, so that buildah is used. The build uses the toolchain, the crates, the
# certificate authorities and the target directory of this machine.
DOCKER_HOST=unix:///dev/null make image BUILDER=localhost/debian BASE=localhost/debian PROFILE="${PROFILE:-release}" \
    IMAGE_FLAGS="--volume $(rustc --print sysroot):/usr/local:ro --volume ${CARGO_HOME:-$HOME/.cargo}/registry:/root/.cargo/registry \
        --volume /etc/ssl/certs:/etc/ssl/certs:ro --volume $target:/src/target"
commit=$(git rev-parse --short=12 HEAD)
expect user "$(setting .OCIv1.Config.User)" 65532:65532
while read -r label value; do
    expect "label $label" "$(setting "index .OCIv1.Config.Labels \"org.opencontainers.image.$label\"")" "$value"
done <<LABELS
title multigres-operator
description Kubernetes operator for Multigres: PostgreSQL with gateways, connection poolers and automatic failover
licenses Apache-2.0
version $version
revision $commit
LABELS
container=$(buildah from "$image")
program=$(buildah mount "$container")/usr/local/bin/multigres-operator
expect --version "$("$program" --version)" "multigres-operator $version ($commit)"
size=$(stat --format=%s "$program")
echo "the program has $size bytes"
if [[ ${PROFILE:-} == dist ]] && ((size > largest)); then
    echo "the program is larger than $largest bytes" >&2
    exit 1
fi
# An empty directory has no C library.
mkdir "$work/empty" && cp "${program%-*}-agent" "$work/empty/agent"
chroot "$work/empty" /agent version >/dev/null
buildah rm "$container" >/dev/null
buildah push --quiet "$image" "docker-archive:$work/image.tar:$image"

say "The chart with this image on a real node"
settings=$("$testbed" up --dir "$work/node" --real)
eval "$settings"
"$testbed" exec --dir "$work/node" -- \
    ctr --address /run/containerd/containerd.sock --namespace k8s.io images import "$work/image.tar"
helm=$("$testbed" path helm)
kubectl=$("$testbed" path kubectl)
"$helm" install multigres-operator charts/multigres-operator --namespace multigres-system --create-namespace --wait || {
    "$kubectl" --namespace multigres-system describe pods >&2
    exit 1
}
"$helm" test multigres-operator --namespace multigres-system || {
    "$kubectl" --namespace multigres-system logs multigres-operator-test >&2
    exit 1
}
