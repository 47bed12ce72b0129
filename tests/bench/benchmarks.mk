# The benchmarks. `make bench NAME=peers` is the same as `make bench-peers`.
benchmarks := $(shell grep -o '^bench-[a-z-]*' tests/bench/benchmarks.mk)
.PHONY: $(benchmarks)

bench-list:
	@awk -F ':.*## ' '/^bench-[a-z-]+:.*## / { printf "  make bench NAME=%-11s %s\n", substr($$1, 7), $$2 }' tests/bench/benchmarks.mk

bench-unknown: bench-list
	@echo "There is no benchmark '$(NAME)'." >&2; exit 2

bench-backlog: build ## the backlogs of packing and garbage collection during a minute of full load (ARGS=--help)
	@tests/bench/backlog.py $(ARGS)

bench-console: build ## the console's memory in large uploads, and its frames and search in a folder of a million objects (ARGS=--help)
	@tools/dev/install.sh browser
	@tests/console/bench_console.py $(ARGS)

bench-encryption: build ## PUT and GET with and without SSE-S3, beside MinIO (5 minutes)
	@tests/bench/encryption.py

bench-export: build ## `cairn export` beside GETs of the same objects (5 minutes)
	@tests/bench/export_bench.py $(ARGS)

bench-compression: build ## the disk space of real data beside MinIO and zstd, and what compression costs (8 minutes)
	@tools/dev/install.sh bench
	@tests/bench/compression_bench.py

bench-growth: build ## one bucket at 10 thousand to 10 million objects (half an hour)
	@tests/bench/growth.py
	@tests/bench/put_cost.py
	@tests/bench/journal_cost.py

bench-heartbeat: ## the leader's CPU time for a heartbeat with 6, 4,096 and 32,768 disks
	@tools/dev/build.sh release bench_heartbeat
	@build/release/tests/bench_heartbeat

bench-iam-scale: build ## what a decision costs with policies at their limits; 100,000 users and 10,000 sessions (ten minutes)
	@tools/dev/build.sh release bench_decide
	@build/release/tests/bench_decide
	@tests/iam/scale.py

bench-jobs: build ## a million keys under three lifecycle rules beside a load, and batches (10 minutes)
	@tests/bench/jobs.py

bench-latency: ## enforce the limits on time that tests only print: failover, upgrades, quotas, purges, slow clients
	@tests/bench/latency.sh

bench-layout: ## the time to plan placement groups for 4,096 and 32,768 disks (ARGS="NODES DISKS")
	@tools/dev/build.sh release bench_layout
	@build/release/tests/bench_layout $(ARGS)

bench-machines: build ## what one bad machine of four costs the other gateways' clients (root, 20 minutes; ARGS=--help)
	@tools/dev/install.sh machines
	@tests/machines/bench_machines.py $(ARGS)

bench-zones: build ## round trips and bytes between three zones, and the wait when one is cut off (root, 2 minutes)
	@tools/dev/install.sh machines
	@tests/machines/bench_zones.py

bench-supervised: build ## how soon machines of `cairn server --cluster` serve, and what an idle one uses (root, 5 minutes; ARGS=--help)
	@tools/dev/install.sh machines
	@tests/machines/bench_supervised.py $(ARGS)

bench-mirrors: build ## small PUTs with the voters' logs on one device, and on two (root, 3 minutes; ARGS=--help)
	@tools/dev/install.sh machines
	@tests/machines/bench_mirrors.py $(ARGS)

bench-compaction: build ## bytes written for each shard byte on a disk that is 60% and 85% full (root, 16 GB, 10 minutes; ARGS=--help)
	@tools/dev/install.sh machines filesystems
	@tests/machines/bench_full_disks.py writes $(ARGS)

bench-ageing: build ## what grows while 20 times a store's capacity is written (root, 20 minutes; ARGS=--help)
	@tools/dev/install.sh machines
	@tests/machines/bench_full_disks.py ageing $(ARGS)

bench-recovery: ## the metadata backup's cost and size, a restore of 10 million objects, and a site switch (15 minutes; ARGS=--help)
	@tools/dev/build.sh release cairn bench_state
	@tests/recovery/bench_recovery.py $(ARGS)

bench-migration: build ## cairn migrate beside mc mirror and rclone, and its memory at two bucket sizes (ARGS=--help)
	@tests/bench/migration_bench.py $(ARGS)

bench-minio-drives: build ## a start on a million of MinIO's objects, and the import's rate beside one over S3 (ARGS=--help)
	@tests/bench/minio_drives_bench.py $(ARGS)

bench-node: ## the start of a disk with 300,000 segments, and the shares of a node's two network loops
	@tools/dev/build.sh release cairn node_scale_test
	@tests/scale/large_nodes.py a_disk_with_300000_segments_opens_few two_loops_share_a_gateways_traffic

bench-peers: ## Cairn beside MinIO, SeaweedFS, Garage and the processor's floor (about an hour; ARGS=--help)
	@tools/dev/install.sh build bench machines
	@tools/dev/build.sh release cairn bench_floor
	@cmake build/release >/dev/null # finds FUSE if it has just been installed
	@tools/dev/build.sh release bench_hard_disk
	@tests/bench/bench_peers.py $(ARGS)

bench-placement: ## CPU time of choosing an extent's disks, at 6, 4,096 and 32,768 disks
	@tools/dev/build.sh release bench_placement
	@build/release/tests/bench_placement

bench-repair: build ## a single server's rebuild beside its write rate, on a mock of hard disks
	@tests/upkeep/bench_repair.py

bench-scaling: build ## what each role of a cluster costs, with 1, 2 and 3 of it (13 minutes)
	@tests/bench/scaling.py

bench-server: build ## one server (the default)
	@tests/bench/run_bench.py

bench-small: build ## peak memory and tasks of 500 transfers, with limits of 256 MiB and 128 tasks (root; ARGS=--help)
	@tests/bench/small_machine.py $(ARGS)

bench-state: ## requests, status, a start and the audit at 10 and 100 million objects (13 GB, 20 minutes; ARGS=--help)
	@tools/dev/build.sh release cairn bench_state
	@tests/bench/state.py $(ARGS)

bench-tail: build ## p99 with a slow disk, and rates under overload (3 minutes)
	@tests/bench/tail.py

bench-tenants: build ## one tenant's latency beside another's costliest requests, and the memory of 20,000 half-sent bodies
	@tests/tenants/bench.py

bench-timing: ## does the time of a refused signature depend on how much of it was right?
	@tools/dev/build.sh release auth_timing
	@build/release/tests/auth_timing

bench-veeam: build ## an imitation of Veeam: locked blocks of 512 KiB, longer retention, deletes by version (ARGS=--help)
	@tests/bench/veeam_load.py $(ARGS)
