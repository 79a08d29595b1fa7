#!/usr/bin/env bash
# Shows the operator at work on a real control plane with fake nodes: each step prints a command and its real output.
# REAL=1 uses a real node with a database, and needs root. `demo.sh down` stops what `demo.sh` left running. With
# DEMO_EXIT=1, everything is stopped at the end.
set -euo pipefail
cd "$(dirname "$0")/../.."

state=${DEMO_DIR:-${XDG_STATE_HOME:-$HOME/.local/state}/multigres-demo}
target=${CARGO_TARGET_DIR:-target}
operator=$target/debug/multigres-operator
testbed=$target/debug/testbed
samples=tests/samples

say() { printf '\n\033[1m── %s\033[0m\n' "$*"; }
show() { printf '\n$ %s\n' "$*"; "$@"; }
# Runs a command that must be refused.
refused() {
    printf '\n$ %s\n' "$*"
    if "$@"; then
        echo "error: this command should have been refused" >&2
        exit 1
    fi
}

down() {
    local pid
    pid=$(cat "$state/operator.pid" 2>/dev/null || true)
    # End the process only if its id still belongs to the operator that was started here.
    if [[ -n $pid ]] && tr '\0' ' ' <"/proc/$pid/cmdline" 2>/dev/null | grep -qF "$state/operator.kubeconfig"; then
        kill "$pid"
        while kill -0 "$pid" 2>/dev/null; do sleep 0.1; done
    fi
    if [[ -x $testbed && -d $state ]]; then "$testbed" down --dir "$state"; fi
    rm -rf "$state"
}

build() {
    say "Building the operator and the programs of a control plane (about ten minutes the first time)"
    make --no-print-directory testbed-program
    # Together, because each of the builds leaves a core idle at times.
    local programs status=0
    "$testbed" build ${REAL:+--real} &
    programs=$!
    make --no-print-directory operator-program ${REAL:+agent-program} || status=$?
    wait "$programs"
    return "$status"
}

free_port() {
    local port
    while port=$((RANDOM % 10000 + 20000)) && (exec 3<>"/dev/tcp/127.0.0.1/$port") 2>/dev/null; do :; done
    echo "$port"
}

# Starts a control plane, and lets kubectl use it. A failure ends the demo: kubectl would otherwise use another cluster.
up() {
    local settings
    settings=$("$testbed" up --dir "$state" "$@")
    eval "$settings"
    PATH=$(dirname "$("$testbed" path kubectl)"):$PATH
}

start_control_plane() {
    say "Starting a real kube-apiserver, etcd, scheduler and controller manager, with three fake nodes"
    up --fake-nodes 3
}

install() {
    say "Installing the CRDs, the operator's ServiceAccount and permissions, and the webhook configurations"
    webhooks=$(free_port)
    show kubectl apply -f charts/multigres-operator/files/crds
    printf '\n$ %s manifests --webhook-url https://127.0.0.1:%s | kubectl apply -f -\n' "$operator" "$webhooks"
    "$operator" manifests --webhook-url "https://127.0.0.1:$webhooks" | kubectl apply -f -
    # The operator connects as its own service account, never as the admin.
    cp "$KUBECONFIG" "$state/operator.kubeconfig"
    local context
    context=$(kubectl config current-context)
    kubectl config --kubeconfig "$state/operator.kubeconfig" set-credentials operator \
        --token "$(kubectl -n multigres-system create token multigres-operator --duration 24h)" >/dev/null
    kubectl config --kubeconfig "$state/operator.kubeconfig" set-context "$context" --user operator >/dev/null
}

# Returns true if the operator is ready. Uses only bash, because a new machine may lack curl.
is_ready() {
    local status
    { exec 3<>"/dev/tcp/127.0.0.1/$1"; } 2>/dev/null || return 1
    printf 'GET /readyz HTTP/1.0\r\n\r\n' >&3
    read -r _ status _ <&3
    exec 3>&-
    [[ $status == 200 ]]
}

start_operator() {
    say "Running the operator"
    local ops
    ops=$(free_port)
    printf '\n$ %s run --webhook-address 127.0.0.1:%s …\n' "$operator" "$webhooks"
    setsid "$operator" run --kubeconfig "$state/operator.kubeconfig" --webhook-name 127.0.0.1 --topology absent --drain 0s \
        --webhook-address "127.0.0.1:$webhooks" --ops-address "127.0.0.1:$ops" \
        >"$state/operator.log" 2>&1 </dev/null &
    echo $! >"$state/operator.pid"
    for _ in $(seq 300); do
        if is_ready "$ops"; then return; fi
        sleep 0.1
    done
    cat "$state/operator.log" >&2
    exit 1
}

proposal() {
    say "Creating a cluster from the first sample of the proposal"
    kubectl create namespace multigres >/dev/null
    show kubectl apply -f $samples/proposal-cluster.yaml
    show kubectl -n multigres wait --for=condition=Progressing=False mgc/example-multigres-cluster --timeout=60s
    say "Creating a second cluster with table groups"
    show kubectl apply -f $samples/tablegroups-cluster.yaml
    show kubectl -n multigres wait --for=condition=Progressing=False mgc/example-sharded-cluster --timeout=60s
    say "The created objects (fake nodes run no containers, so the operator cannot know if writes are served)"
    show kubectl -n multigres get multigres
    show kubectl -n multigres get deployment,statefulset,service,configmap,pdb,pvc,secret \
        -l multigres.com/cluster=example-multigres-cluster \
        -o custom-columns='OWNER KIND:.metadata.ownerReferences[0].kind,OWNER:.metadata.ownerReferences[0].name,KIND:.kind,NAME:.metadata.name'
}

mistakes() {
    say "A manifest with three mistakes: all are reported at once"
    sed -e 's/name: example-sharded-cluster/name: mistaken/' -e 's#/multigres-sharded/#/mistaken/#' -e '0,/type: "replica"/s//type: "primary"/' \
        -e '0,/cell: "us-west-2"/s//cell: "us-wst-2"/' -e '0,/name: "orders_tg"/s//name: "default"/' \
        $samples/tablegroups-cluster.yaml >"$state/mistaken.yaml"
    refused kubectl apply -f "$state/mistaken.yaml"
}

protection() {
    say "Editing a child is refused, and the message names the field of the cluster to change"
    refused kubectl -n multigres patch multicell example-multigres-cluster-us-east-1 --type merge \
        -p '{"spec":{"multiGateway":{"replicas":5}}}'
    say "An edited workload is reverted"
    local deployment=deployment/example-multigres-cluster-multigateway-us-east-1
    show kubectl -n multigres scale "$deployment" --replicas 5
    show kubectl -n multigres wait --for=jsonpath='{.spec.replicas}'=2 "$deployment" --timeout=10s
    show kubectl -n multigres get events.events.k8s.io --field-selector reason=DriftReverted \
        -o custom-columns=REASON:.reason,NOTE:.note
}

again() {
    say "Applying the manifests again changes nothing"
    show kubectl apply -f $samples/proposal-cluster.yaml
    show kubectl apply -f $samples/tablegroups-cluster.yaml
}

start_node() {
    say "Starting a real node: control plane, containerd, kubelet, and the images of Multigres"
    up --real --operator "$operator"
}

install_on_node() {
    say "Installing the CRDs and the operator"
    show kubectl apply -f charts/multigres-operator/files/crds
    printf '\n$ %s manifests --image localhost/multigres/multigres-operator:dev | kubectl apply -f -\n' "$operator"
    "$operator" manifests --image localhost/multigres/multigres-operator:dev | kubectl apply -f -
    show kubectl -n multigres-system rollout status deployment/multigres-operator --timeout 3m
}

databases() {
    say "Creating a cluster from a single manifest"
    kubectl create namespace multigres >/dev/null
    sed 's/^        pools:$/        roles: [{name: web, access: owner}]\n&/' $samples/two-cells.yaml >"$state/two-cells.yaml"
    show kubectl apply -f "$state/two-cells.yaml"
    show kubectl -n multigres wait --for=condition=Ready mgc/two-cells --timeout 5m
    show kubectl -n multigres get multigres
    say "Running SQL with the Secret of an application's role"
    kubectl -n multigres run client --image=localhost/multigres/pgctld:v0.1.0 -- sleep infinity >/dev/null
    kubectl -n multigres wait --for=condition=Ready pod/client --timeout 2m >/dev/null
    connection=$(kubectl -n multigres get secret -l multigres.com/role=web -o name)
    sql "create table users (id int primary key, name text); insert into users values (1, 'Ada')"
    sql 'select * from users'
}

# psql runs in a pod of its own. The operator has created a Secret with the connection settings.
uri='{{.data.uri | base64decode}}'
psql=(kubectl -n multigres exec -i client -- psql)
sql() {
    printf '\n$ psql "$uri" -c "%s"\n' "$1"
    "${psql[@]}" "$(kubectl -n multigres get "$connection" -o go-template="$uri")" -c "$1"
}

failover() {
    say "Deleting the pod of the primary: another instance takes over with all data"
    local primary
    primary=$(kubectl -n multigres get multishard -o jsonpath='{.items[0].status.primary}')
    show kubectl -n multigres delete pod "$primary" --wait=false
    until sql "insert into users values (2, 'Grace')" 2>/dev/null; do sleep 0.2; done
    show kubectl -n multigres wait --for=condition=Ready mgc/two-cells --timeout 5m
    show kubectl -n multigres get multishard -o custom-columns='SHARD:.metadata.name,PRIMARY:.status.primary'
    sql 'select * from users'
}

on_control_plane() {
    start_control_plane
    install
    start_operator
    proposal
    mistakes
    protection
    again
}

on_node() {
    start_node
    install_on_node
    databases
    failover
}

if [[ ${1:-} == down ]]; then
    down
    exit
fi
if [[ -n ${REAL:-} && $(id -u) != 0 ]]; then
    echo "error: REAL=1 needs root" >&2
    exit 1
fi
build
down
mkdir -p "$state"
trap down EXIT
if [[ -n ${REAL:-} ]]; then on_node; else on_control_plane; fi
trap - EXIT
if [[ ${DEMO_EXIT:-} == 1 ]]; then
    down
    say "Done; everything was stopped"
    exit
fi
say "The demo keeps running. Use it with these settings, and stop it with \`make demo-down\`"
printf '\nexport KUBECONFIG=%s PATH=%s:$PATH\n' "$KUBECONFIG" "$(dirname "$("$testbed" path kubectl)")"
if [[ -n ${REAL:-} ]]; then
    command=${psql[*]}
    printf '%s "$(kubectl -n multigres get %s -o go-template='"'%s'"')"\n' "${command/ -i / -it }" "$connection" "$uri"
fi
