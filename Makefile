CARGO ?= cargo

# Real nodes need root on Debian or a derivative, and the permission to create namespaces.
REAL_NODES := $(shell [ -e /etc/debian_version ] && [ "$$(id -u)" = 0 ] && unshare --mount --net --pid --fork true 2>/dev/null && echo yes)

NO_REAL_NODES := real nodes need root on Debian or a derivative, and the permission to create namespaces

# Every build selects the same packages and features, because another selection compiles the dependencies again. The
# operator has the features of the image.
SELECTION := --workspace --features multigres-operator/otlp
CARGO_TEST := $(CARGO) test $(SELECTION)
# Without a test program, cargo would leave out the features that tests add to the dependencies.
CARGO_BUILD := $(CARGO) build $(SELECTION) --test testbed
TARGET_DIR := $(or $(CARGO_TARGET_DIR),target)
TESTBED := $(TARGET_DIR)/debug/testbed
# The agent runs in any image, so it is linked statically.
MUSL := $(shell uname -m)-unknown-linux-musl

# Scripts from before shellcheck was a part of the lints. All others must pass it.
UNCHECKED_SCRIPTS := $(addprefix tests/,demo/demo.sh fuzz/fuzz.sh image/image.sh) \
	$(addprefix tests/testbed/src/,images/official.sh images/rootfs.sh namespaces.sh)
SCRIPTS = $(filter-out $(UNCHECKED_SCRIPTS),$(patsubst ./%,%,$(shell \
	find . \( -name .git -o -name target \) -prune -o -type f \( -name '*.sh' -o -path './.ci/*' \) -print)))

# tests/tiers.txt has the tests of each.
TIERS := test test-api test-node test-all

# Property tests try the same cases in each run. Another number gives other cases.
$(TIERS) check: export PROPTEST_RNG_SEED ?= 1

.DEFAULT_GOAL := help

# Name and version of the image. src/install.rs uses the same in the manifests. IMAGE_FLAGS are passed to the build.
VERSION := $(shell sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml | head -n 1)
IMAGE ?= multigres-operator:$(VERSION)
IMAGE_ARGS := --build-arg VERSION=$(VERSION) --build-arg COMMIT=$$(git rev-parse --short=12 HEAD 2>/dev/null) \
	$(foreach name,BUILDER BASE PROFILE,$(if $($(name)),--build-arg $(name)=$($(name)))) $(IMAGE_FLAGS)

.PHONY: image image-test help $(TIERS) test-kubernetes real-nodes check lint format-check clippy shellcheck integration fuzz e2e upgrade soak soak-anything
.PHONY: soak-differential soak-world soak-memory soak-roundtrip soak-node testbed testbed-real testbed-program operator-program agent-program generate demo demo-down

help: ## Show this help
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / { printf "  %-15s %s\n", $$1, $$2 }' $(firstword $(MAKEFILE_LIST))

test: ## Run the lints and the main tests, on a real node too if possible: what CI runs
test-api: ## Run the other tests that need no real node, among them the load tests
test-node: real-nodes ## Run the short scenarios of faults and changes on real nodes
test-all: ## Run test, test-api and test-node, and check that they use each permission of the operator

test test-node test-all: export TESTBED_REAL = $(REAL_NODES)
$(TIERS):
	@[ -n "$(REAL_NODES)" ] || echo "e2e: skipped here: $(NO_REAL_NODES)"
	@tests/run.sh $@ $(CARGO_TEST)

test-kubernetes: export TESTBED_REAL = 1
test-kubernetes: real-nodes ## Run the main job on real nodes with the oldest and the newest Kubernetes, or one of them: KUBERNETES=newest
	for version in $(or $(KUBERNETES),oldest newest); do KUBERNETES=$$version tests/run.sh $@ $(CARGO_TEST) || exit; done

real-nodes:
	@[ "$(REAL_NODES)" = yes ] || { echo "$(NO_REAL_NODES)" >&2; exit 1; }

check: format-check clippy ## Check formatting and clippy's lints, and run the unit tests. ONLY=rollout selects some
	$(CARGO_TEST) --lib $(ONLY)

lint: format-check shellcheck clippy ## Check formatting and lints only

format-check:
	$(CARGO) fmt --all --check
	! gofmt -l tests/testbed/gomod tests/clients | grep .

clippy:
	$(CARGO) clippy $(SELECTION) --all-targets -- -D warnings

shellcheck: testbed-program
	"$$($(TESTBED) path shellcheck)" $(SCRIPTS)

# Some of these tests mostly wait, so more of them run at once than there are cores.
integration: export RUST_TEST_THREADS ?= $(shell echo $$(($$(nproc) * 2)))
integration: ## Run the tests against real API servers. ONLY=passwords selects those with this text in their names
	$(CARGO_TEST) --test integration $(ONLY)

e2e: export TESTBED_REAL = 1
e2e: real-nodes testbed-real ## Run all tests on real nodes, also long ones. ONLY=failover,hang selects some
	[ -n "$(ONLY)" ] || $(CARGO_TEST) --test testbed -- --include-ignored node:: workers::
	$(CARGO_TEST) --test e2e -- $(ONLY)

upgrade: export TESTBED_REAL = 1
upgrade: real-nodes $(if $(FROM),testbed-real) ## Upgrade the operator from FROM=COMMIT to this version under a running database. ONLY=elections runs those scenarios on COMMIT instead
	@[ -n "$(FROM)" ] || { echo "name the commit to upgrade from: make upgrade FROM=COMMIT" >&2; exit 1; }
	tests/e2e/upgrade.sh $(FROM) $(ONLY)

soak: ## Repeat a scenario of the tests for a long time: ONLY=anything, differential, memory, roundtrip or world, or one on a real node, such as ONLY=bringup
	$(MAKE) $(if $(filter anything differential memory roundtrip world,$(ONLY)),soak-$(ONLY),soak-node)

soak-differential: export CASES ?= 5000
soak-differential: ## Compare admission with PostgreSQL and with the cron library of Kubernetes in CASES=5000 cases each
	$(CARGO_TEST) --test offline -- --nocapture differential

soak-roundtrip: export ROUNDTRIP ?= 5000
soak-roundtrip: ## Send the objects of ROUNDTRIP=5000 random clusters to an API server
	$(CARGO_TEST) --test integration -- --nocapture roundtrip

soak-world: export HISTORIES ?= 30000
soak-world: ## Judge the decisions about a shard in HISTORIES=30000 random histories
	$(CARGO_TEST) --lib shard::tests::world

soak-memory: export CLUSTERS ?= 2000
soak-memory: ## Create and delete CLUSTERS=2000 clusters, and check that the controllers forget them
	$(CARGO_TEST) --lib -- --nocapture nothing_is_remembered

soak-anything: export PARALLEL ?= 2
soak-anything: ## Run SEQUENCES=200 random sequences of edits and faults, in rounds of ROUND=20, PARALLEL=2 rounds at a time
	ANYTHING_SEQUENCES=$(or $(SEQUENCES),200) $(CARGO_TEST) --test integration -- --nocapture anything_in_any_order

soak-node: export TESTBED_REAL = 1
soak-node: export SOAK = 1
soak-node: export REPEATS ?= 30
soak-node: export PARALLEL ?= 3
soak-node: real-nodes testbed-real ## Repeat scenarios REPEATS=30 times on a busy real node, PARALLEL=3 at a time
	$(CARGO_TEST) --test e2e -- $(ONLY)

fuzz: ## Search for failing inputs with libFuzzer. ONLY=handler selects a target, FUZZ_SECONDS=600 runs each for longer
	@tests/fuzz/fuzz.sh $(ONLY)

# Tests also build the programs that they lack.
testbed: testbed-program ## Build the programs of the control planes for the tests
	$(TESTBED) build --clients

testbed-real: testbed-program agent-program ## Build the programs of the control planes and of real nodes
	$(TESTBED) build --clients --real

testbed-program:
	$(CARGO_BUILD) --bin testbed

agent-program:
	[ -d "$$(rustc --print target-libdir --target $(MUSL))" ] || rustup target add $(MUSL)
	$(CARGO) build --package multigres-agent --target $(MUSL) --profile agent
	install -D -p $(TARGET_DIR)/$(MUSL)/agent/multigres-agent $(TARGET_DIR)/debug/multigres-agent-static

operator-program:
	$(CARGO_BUILD) --bin multigres-operator

demo: ## Show the operator on a control plane with fake nodes. REAL=1 uses a real node with databases, DEMO_EXIT=1 stops everything at the end
	@REAL=$(REAL) tests/demo/demo.sh

demo-down: ## Stop what the demo left running
	@tests/demo/demo.sh down

image: ## Build the image with docker or buildah. IMAGE=name:tag sets its name, PROFILE=dist optimizes it for publication
	@if docker info >/dev/null 2>&1; then docker build $(IMAGE_ARGS) --tag $(IMAGE) .; \
	elif command -v buildah >/dev/null; then buildah build $(IMAGE_ARGS) --tag $(IMAGE) .; \
	else echo "cannot build the image: install buildah, or install docker and start its daemon" >&2; exit 1; fi

image-test: real-nodes testbed-real ## Build the image without registries, and install the chart with it on a real node; PROFILE=dev is faster
	tests/image/image.sh

generate: ## Regenerate the committed files: messages, the chart, the CRDs, deploy/install.yaml and kustomize/, generated docs, the snapshot of the interfaces, the fuzz corpus
	UPDATE=1 $(CARGO_TEST) --test generated
	UPDATE=1 $(CARGO_TEST) --lib generated_definitions
	UPDATE=1 $(CARGO_TEST) --test offline the_reference_is_up_to_date
	UPDATE=1 $(CARGO_TEST) --lib metrics::tests::the_documentation
	UPDATE=1 $(CARGO_TEST) --test offline generated_files
	UPDATE=1 $(CARGO_TEST) --test offline the_snapshot_of_the_interfaces
	UPDATE=1 $(CARGO_TEST) --test integration documentation
	UPDATE=1 $(CARGO_TEST) --test replay generated_entries

.PHONY: crds dist

crds: generate ## The same as generate

# PROFILE=dev reuses the build of the tests. BINARIES is a directory with finished binaries, one for each architecture.
DIST_PROFILE := $(if $(BINARIES),,$(or $(PROFILE),dist))
dist: HELM ?= $(shell command -v helm)
dist: $(if $(filter dev,$(DIST_PROFILE)),operator-program) ## Write the files of a release to dist/: binary, plugin, chart, install.yaml, Kustomize component. PROFILE=dev is faster, REGISTRY=… is that of the image
	$(if $(filter-out dev,$(DIST_PROFILE)),MULTIGRES_OPERATOR_COMMIT=$$(git rev-parse --short=12 HEAD) \
		$(CARGO) build --locked --package multigres-operator --features otlp --profile $(DIST_PROFILE))
	$(if $(HELM),,$(MAKE) testbed-program)
	rm -rf dist
	HELM="$(or $(HELM),$$($(TESTBED) path helm))" deploy/dist.sh dist $(VERSION) \
		$(if $(BINARIES),"$(BINARIES)"/*,$(TARGET_DIR)/$(DIST_PROFILE:dev=debug)/multigres-operator)
