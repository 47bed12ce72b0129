#!/bin/bash
# The simulated cluster over many seeds (tests/sim/cluster_sim_test.c). It counts as one test.
#   CLUSTER_SEEDS=n  so many seeds (500)      CAIRN_FIRST_SEED=s  from this one on (1)      CLUSTER_SEED=s  that one alone
#   CLUSTER_FAULTS=n  the faults of this decimal bit mask in all seeds
#   CLUSTER_MOVE=1|0  a node joins and another leaves in all seeds, or in none
#   CLUSTER_VERSIONS=1|0  the bucket keeps versions in all seeds, or in none      CLUSTER_LOG=1  shows what the servers log
set -u
cd "$(dirname "$0")/../.." || exit 1
seeds=${CLUSTER_SEEDS-500}
[ -n "${CLUSTER_SEED:-}" ] && seeds=1
if tools/dev/build.sh release cluster_sim_test && CLUSTER_SEEDS=$seeds timeout 900 build/release/tests/cluster_sim_test; then
    echo "ok simulation: $seeds seeds"
    echo "suite simulation: 1 passed, 0 failed, 0 skipped"
else
    echo "suite simulation: 0 passed, 1 failed, 0 skipped" # the first seed that fails ends the run
    exit 1
fi
