# Verbs only: what they do stands in CMakePresets.json and in the scripts they call. `make help` lists them.
SHELL := /bin/bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := help
DISKS := ./data/disk{1..6}
ROUNDS ?= 200
SECONDS ?= 3600
MINUTES ?= 10
TARGET ?= all
BASE ?= HEAD
PART ?= full
PREFIX ?= /usr/local
DESTDIR ?=
ARCHITECTURES ?= amd64 arm64
export DESTDIR
# Not every shell expands the tilde in PREFIX=~/.local.
install_prefix = $(patsubst ~/%,$(HOME)/%,$(PREFIX))

.PHONY: help deps install uninstall dist build serve cluster test test-full lint unit check fmt asan tsan fuzz clients clients-cluster clients-encryption operators master-key-test partners-test differential policy-differential timing durability soak chaos drill chaos-replication brokers watch-test code-test federation-test kms-test edge-test large iam-scale encryption-jobs lake-test planted bench bench-peers bench-growth bench-placement bench-tail bench-latency bench-repair bench-backlog bench-tenants bench-jobs bench-migration bench-encryption bench-scaling bench-console deb image image-test cosi-image cosi-test velero-test kubernetes-test clean

.NOTPARALLEL: # deps must end before build begins; ninja uses every core

help: ## this list
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-15s %s\n", $$1, $$2 }' Makefile

deps: ## install the Debian packages that building needs (says which)
	@tools/install.sh build

build: ## build build/release/cairn; installs nothing
	@tools/build.sh release cairn

install: $(if $(DESTDIR),,deps) build ## install the program, manual, completions and units in PREFIX=/usr/local; deps first, unless DESTDIR is set
	@tools/install_program.sh "$(install_prefix)"

uninstall: ## remove them from PREFIX; configuration and data stay
	@tools/uninstall.sh "$(install_prefix)"

serve: deps build ## deps, build, start an S3 server on six directories under ./data
	@mkdir -p $(DISKS)
	@exec build/release/cairn server $(DISKS)

cluster: deps build ## deps, build, start a cluster on loopback: 3 voters, 6 nodes of 2 disks, 2 gateways in 3 zones
	@deploy/local-cluster up

test: ## deps, build, run the linters and the quick tier of tests (at least ten minutes on two cores)
	@exec tests/run.sh quick

test-full: ## deps, build, run every test (hours), or some parts of them: PART="core servers" (docs/internals/testing.md)
	@exec tests/run.sh $(PART)

lint: ## clang-tidy, ruff, mypy, shellcheck, tsc and Biome on the files that are new since the release 97b3db3
	@tools/install.sh build lint
	@/usr/bin/python3 tools/lint/lint.py

unit: ## unit tests and replays of the fuzz corpora, under AddressSanitizer
	@tools/install.sh build test
	@tests/run_unit.sh asan

asan: unit ## the same as unit

tsan: ## the tests with threads, under ThreadSanitizer
	@tests/run_unit.sh tsan

fmt: ## format the lines of C that differ from BASE=HEAD, and no others
	@tools/install.sh fmt
	@git clang-format --extensions c,h $(BASE)

check: ## layers, banned functions, hosts and paths, names, headers alone, packages
	@tests/tools/checks_test.py

fuzz: ## fuzz each parser for MINUTES=10 of CPU time, or one: TARGET=name
	@tools/install.sh build fuzz
	@tests/run_fuzz.sh $(TARGET) $(MINUTES)

clients: ## real S3 clients against a server of their own
	@tests/run.sh --suites clients clients_basic

operators: ## operators, roles, sessions and the access report; service accounts with mc
	@tests/run.sh --suites operators

master-key-test: ## the credentials at rest: also a replaced disk, a key service, shares over voters
	@tests/run.sh --suites master_key

partners-test: ## encrypted objects at other stores: also large and packed ones, MinIO, a key service that is away (three minutes)
	@tests/run.sh --suites encryption_partners

clients-cluster: ## the same against a cluster with two gateways behind haproxy
	@tests/run.sh --suites clients_cluster clients_cluster_rest

clients-encryption: build ## encryption through real clients over TLS; also minio-go, OpenTofu and Hadoop (1 GB of downloads)
	@tools/install.sh test sdks clients hadoop
	@tests/clients/run_clients.py encryption minio_go_tls tofu_encryption hadoop

differential: ## a million requests signed by botocore, and most of them changed, against our check of signatures
	@tests/run.sh --suites signature_differential

policy-differential: ## a million random policies and requests: our decisions against those of a second evaluator
	@tests/run.sh --suites policy_differential

timing: ## does the time of a refused signature depend on how much of it was right?
	@tools/build.sh release auth_timing
	@build/release/tests/auth_timing

durability: ## kill -9, lost disks, full disks, flipped bits, failed system calls: the short run
	@tests/run.sh --suites durability

soak: build ## the long run of the same: ROUNDS=200 kills
	@tests/durability/run_durability.py --kill-rounds $(ROUNDS) --long

brokers: ## events to real Kafka, NATS, RabbitMQ, Redis, PostgreSQL, MQTT and Lambda's emulator, through faults (10 minutes)
	@tests/run.sh --suites brokers

watch-test: ## dashboards and alerts in a real Prometheus, through load and staged faults (20 minutes)
	@tests/run.sh --suites watch_files watch autoscalers traces_collector

federation-test: ## keys by Keycloak and by a service account of Kubernetes; mc idp (fetches 400 MB)
	@tests/run.sh --suites federation identity_providers

kms-test: ## the KMS in a cluster, at a stand-by and with OpenTofu; a real Vault (fetches 500 MB)
	@tests/run.sh --suites kms vault

code-test: ## cairn apply, also on machines over ssh (as root), and the examples for OpenTofu and Ansible (fetches 350 MB)
	@tests/run.sh --suites apply apply_nodes providers providers_iam

edge-test: ## a gateway's cache, and real Varnish, nginx and haproxy while objects change (5 minutes)
	@tests/run.sh --suites edge

chaos: build ## a cluster under load while it is broken on purpose: SECONDS=3600, one hour
	@tests/chaos/run_chaos.py --seconds $(SECONDS)

drill: build ## features mixed with disasters and the operator's procedures, over new seeds: SECONDS=3600, one hour
	@tests/recovery/drill.py --seconds $(SECONDS)

chaos-replication: ## two clusters that replicate to each other, likewise, for five minutes
	@tests/run.sh --suites long_two_clusters

large: ## a disk's index and metadata of 2 GB, restarted, damaged and read (ten minutes, 10 GB of disk)
	@tests/run.sh --suites large

iam-scale: build ## what a decision costs with policies at their limits; 100,000 users and 10,000 sessions (ten minutes)
	@tools/build.sh release bench_decide
	@build/release/tests/bench_decide
	@tests/iam/scale.py

encryption-jobs: ## jobs on sealed objects that lie in packs; kill -9 in a rotation; salvage; keys wrapped a second (five minutes)
	@tests/run.sh --suites encryption_jobs_packed encryption_jobs_long

lake-test: ## PyIceberg and Spark write tables with temporary keys that are limited to a prefix (fetches 1 GB)
	@tests/run.sh --suites lake

planted: ## which defects, put in on purpose, the tests find, and how; fails if one is found by nothing (long)
	@tools/install.sh machines
	@tests/sim/run_planted.sh

bench: build ## measure one server; benchmarks write their reports to build/bench-reports
	@tools/bench/run_bench.py

bench-growth: build ## one bucket at 10 thousand to 10 million objects (half an hour)
	@tools/bench/growth.py
	@tools/bench/put_cost.py
	@tools/bench/journal_cost.py

.PHONY: bench-state
bench-state: ## requests, status, a start and the audit at 10 and 100 million objects (13 GB, 20 minutes; ARGS=--help)
	@tools/build.sh release cairn bench_state
	@tools/bench/state.py $(ARGS)

bench-peers: ## Cairn beside MinIO, SeaweedFS and the processor's floor (about 18 minutes; ARGS=--help)
	@tools/install.sh build bench
	@tools/build.sh release cairn bench_floor
	@tools/bench/bench_peers.py $(ARGS)

.PHONY: bench-layout
bench-layout: ## the time to plan placement groups for 4,096 and 32,768 disks (ARGS="NODES DISKS")
	@tools/build.sh release bench_layout
	@build/release/tests/bench_layout $(ARGS)

bench-placement: ## CPU time of choosing an extent's disks, at 6, 4,096 and 32,768 disks
	@tools/build.sh release bench_placement
	@build/release/tests/bench_placement

.PHONY: bench-node
bench-node: ## the start of a disk with 300,000 segments, and the shares of a node's two network loops
	@tools/build.sh release cairn node_scale_test
	@tests/recovery/large_nodes.py a_disk_with_300000_segments_opens_few two_loops_share_a_gateways_traffic

bench-tail: build ## p99 with a slow disk, and rates under overload (3 minutes)
	@tools/bench/tail.py

bench-latency: ## enforce the limits on time that tests only print: failover, upgrades, quotas, purges, slow clients
	@tools/bench/latency.sh

.PHONY: bench-machines
bench-machines: build ## what one bad machine of four costs the other gateways' clients (root, 20 minutes; ARGS=--help)
	@tools/install.sh machines
	@tests/machines/bench_machines.py $(ARGS)

bench-repair: build ## a single server's rebuild beside its write rate, on a mock of hard disks
	@tests/recovery/bench_repair.py

bench-backlog: build ## the backlogs of packing and garbage collection during a minute of full load (ARGS=--help)
	@tools/bench/backlog.py $(ARGS)

.PHONY: bench-heartbeat
bench-heartbeat: ## the leader's CPU time for a heartbeat with 6, 4,096 and 32,768 disks
	@tools/build.sh release bench_heartbeat
	@build/release/tests/bench_heartbeat

bench-tenants: build ## one tenant's latency beside another's costliest requests, and the memory of 20,000 half-sent bodies
	@tests/tenants/bench.py

bench-jobs: build ## a million keys under three lifecycle rules beside a load, and batches (10 minutes)
	@tools/bench/jobs.py

bench-migration: build ## cairn migrate beside mc mirror and rclone, and its memory at two bucket sizes (ARGS=--help)
	@tools/bench/migration_bench.py $(ARGS)

bench-encryption: build ## PUT and GET with and without SSE-S3, beside MinIO (5 minutes)
	@tools/bench/encryption.py

bench-scaling: build ## what each role of a cluster costs, with 1, 2 and 3 of it (13 minutes)
	@tools/bench/scaling.py

bench-console: build ## the console's memory in large uploads, and its frames in a folder of a million objects (ARGS=--help)
	@tools/install.sh browser
	@tests/console/bench_console.py $(ARGS)

dist: ## a program for any Linux with glibc 2.34, as tarball, .deb, .rpm and image in build/dist: ARCHITECTURES="amd64 arm64"
	@tools/install.sh dist image
	@tools/dist/dist.py all $(ARCHITECTURES)

deb: build ## this machine's build as a package for its Debian release, in build/deb
	@tools/dist/dist.py deb

image: build ## this machine's build as a container image in build/image, made without a container engine
	@tools/install.sh image
	@tools/dist/dist.py image

image-test: ## make that image, and run it with runc
	@tests/run.sh --suites image

kubernetes-test: ## the Helm chart on four real kubelets, through losses, scaling and an upgrade, under load (root; 20 minutes)
	@tests/run.sh --suites kubernetes

cosi-image: ## the image of the COSI driver in build/cosi-image, made without a container engine; needs Go
	@tools/cosi_image.sh

cosi-test: ## the COSI driver with real servers and a real control plane (the first run builds for minutes)
	@tests/run.sh --suites cosi

velero-test: ## Velero backs a namespace up into Cairn and restores it (the first run builds it: long)
	@tests/run.sh --suites velero

clean: ## remove what was built; ./data stays
	@rm -rf build
