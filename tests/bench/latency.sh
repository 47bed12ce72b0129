#!/bin/bash
# Runs the test cases that use tests/harness/latency.py one at a time, and enforces their limits. It needs a quiet machine.
set -u
cd "$(dirname "$0")/../.." || exit 1
suites=(chaos clients_basic clients_cluster cut_off edge machines package quotas upkeep versions voters)
cases='chaos or auth_matrix or bad_input or gateways or purge_by or reads_while_objects_change or package or quotas'
cases+=' or repair_is_shared or previous_to_this or this_to_next or the_leader_is_lost or cut_off_is_not_ready or named_and_avoided'
cases+=' or a_gateway_without_a_leader'
started=$(mktemp) || exit 1
trap 'rm -f "$started"' EXIT
CAIRN_BENCH_LATENCY=1 PYTEST_ADDOPTS="--jobs=1 -k '$cases'" tests/run.sh --suites "${suites[@]}"
status=$?
find build/test-logs -name '*.log' -newer "$started" -exec grep -h '^latency: ' {} +
exit $status
