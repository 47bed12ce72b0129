# Targets that `make help` does not list: short names for `make test SUITE=...`, and runs with a length of your choice.
ROUNDS ?= 200
SECONDS ?= 3600

suites_of_clients := clients clients_basic
suites_of_operators := operators
suites_of_master-key-test := master_key
suites_of_partners-test := encryption_partners
suites_of_clients-cluster := clients_cluster clients_cluster_rest
suites_of_differential := signature_differential
suites_of_policy-differential := policy_differential
suites_of_durability := durability
suites_of_brokers := brokers
suites_of_watch-test := watch_files watch autoscalers traces_collector
suites_of_federation-test := federation identity_providers
suites_of_kms-test := kms vault
suites_of_code-test := apply apply_nodes providers providers_iam
suites_of_edge-test := edge
suites_of_chaos-replication := long_two_clusters
suites_of_large := large
suites_of_encryption-jobs := encryption_jobs_packed encryption_jobs_long
suites_of_lake-test := lake
suites_of_image-test := image
suites_of_kubernetes-test := kubernetes
suites_of_cosi-test := cosi
suites_of_velero-test := velero
shortcuts := $(patsubst suites_of_%,%,$(filter suites_of_%,$(.VARIABLES)))

.PHONY: $(shortcuts) asan clients-encryption timing soak chaos drill iam-scale planted

$(shortcuts):
	@tests/run.sh --suites $(suites_of_$@)

asan: unit

clients-encryption: build
	@tools/dev/install.sh test sdks clients hadoop
	@tests/clients/run_clients.py encryption minio_go_tls tofu_encryption hadoop

timing: bench-timing

soak: build
	@tests/durability/run_durability.py --kill-rounds $(ROUNDS) --long

chaos: build
	@tests/chaos/run_chaos.py --seconds $(SECONDS)

drill: build
	@tests/recovery/drill.py --seconds $(SECONDS)

iam-scale: bench-iam-scale

planted:
	@tools/dev/install.sh machines
	@tests/sim/run_planted.sh
