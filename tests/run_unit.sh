#!/bin/bash
# Build and run the unit tests of one preset with ctest; the last line counts their cmocka tests.
#
#   tests/run_unit.sh asan          every tests/unit, tests/sim program and every fuzz corpus
#   tests/run_unit.sh tsan          those of tests/threaded.txt
#   tests/run_unit.sh asan REGEX    those whose name matches
#   tests/run_unit.sh release       all but the longest: what only an optimizing compiler shows (an endless loop was)
#   tests/run_unit.sh quick         for `make test`: the release preset with few seeds, and without those of tests/slow.txt
set -u
cd "$(dirname "$0")/.." || exit 1
preset=$1
filter=${2:-}
suite=unit-$preset
targets=(unit_tests)
exclude=
options=(-j "$(nproc)")
# These take 5 s and more each, two thirds of the time of all. The asan preset runs them.
longest='node_store|node_hang|node_fault|object_stream|log_voter|repair_walk|http_front|kv_rocksdb|background'
if [ "$preset" = quick ]; then
    preset=release
    targets=(quick_tests)
    options=(--label-exclude slow -j "$((2 * $(nproc)))") # many of them wait for the disk
    export CLUSTER_SEEDS=10 MACHINE_SEEDS=3 SERVER_SEEDS=20 JOURNAL_SEEDS=25 NODE_SEEDS=10 TIER_SEEDS=4
    export LIFECYCLE_SEEDS=10 VOTER_SEEDS=10 VOTER_SINGLE_SEEDS=10
elif [ "$preset" = release ]; then
    export NODE_SIM_STRIDE=${NODE_SIM_STRIDE:-1}
fi
if [ "$preset" = tsan ]; then
    mapfile -t targets < <(sed 's/#.*//' tests/threaded.txt | awk 'NF { print $1 }')
    if [ ${#targets[@]} -eq 0 ]; then
        echo "suite $suite: 0 passed, 0 failed, 0 skipped"
        exit 0
    fi
    filter="^($(IFS='|'; echo "${targets[*]}"))\$"
fi
if [ "$preset" = release ] && [ -z "$filter" ]; then
    exclude="^($longest)_test\$"
fi
if ! tools/dev/build.sh "$preset" "${targets[@]}"; then
    echo "suite $suite: 0 passed, 1 failed, 0 skipped (it does not build)"
    exit 1
fi
export ASAN_OPTIONS=${ASAN_OPTIONS:-detect_leaks=1:abort_on_error=0}
export TSAN_OPTIONS=${TSAN_OPTIONS:-halt_on_error=1:second_deadlock_stack=1:suppressions=$PWD/tests/tsan.supp}
if [ "$preset" = asan ] || [ "$preset" = coverage ]; then # five times as slow: the many seeds run on the release preset
    export SERVER_SEEDS=${SERVER_SEEDS-50} CLUSTER_SEEDS=${CLUSTER_SEEDS-30} TIER_SEEDS=${TIER_SEEDS-8}
    export LIFECYCLE_SEEDS=${LIFECYCLE_SEEDS-30}
    export NODE_SIM_STRIDE=${NODE_SIM_STRIDE:-59}
fi
report=$(mktemp)
trap 'rm -f "$report"' EXIT
ctest --test-dir "build/$preset" --output-on-failure --no-tests=error "${options[@]}" ${filter:+-R "$filter"} ${exclude:+-E "$exclude"} \
    --output-junit "$report" --test-output-size-passed 10000000 --test-output-size-failed 10000000 2>&1 | grep -v '^ *Start '
status=${PIPESTATUS[0]}
python3 tests/runner/ctest_cases.py "$suite" "$report" && [ "$status" -eq 0 ]
