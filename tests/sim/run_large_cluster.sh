#!/bin/bash
# The map, the planner and placement at the largest sizes (tests/sim/large_cluster_sim_test.c), and a long growth node by node.
set -u
cd "$(dirname "$0")/../.." || exit 1
passed=0
failed=0

run() {
    if "$@"; then
        passed=$((passed + 1))
    else
        failed=$((failed + 1))
    fi
}

run build/release/tests/large_cluster_sim_test 256 16 4 2
run build/release/tests/large_cluster_sim_test 1024 32 4 2
run build/release/tests/large_cluster_sim_test 1024 32 8 4
run env LAYOUT_NODES=510 build/release/tests/layout_growth_test
echo "suite large_cluster_simulation: $passed passed, $failed failed, 0 skipped"
[ "$failed" -eq 0 ]
