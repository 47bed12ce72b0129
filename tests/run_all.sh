#!/bin/bash
# Every suite; the last line counts them all. A suite ends with a line "suite NAME: P passed, F failed, S skipped"; one that
# does not has failed. Four rows of suites run side by side, since real processes mostly wait for one another; a line begins with
# the name of its row.
#
# Exit status: 0 only when nothing failed.
set -u
cd "$(dirname "$0")/.." || exit 1
work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT

suite() { # name command...
    local name=$1 start=$SECONDS log line
    shift
    log=$(mktemp -p "$work")
    echo "== $name: $*"
    "$@" 2>&1 | tee "$log"
    local status=${PIPESTATUS[0]}
    local p=0 f=0 s=0 seen=no
    while read -r line; do
        if [[ $line =~ ^suite\ [^:]*:\ ([0-9]+)\ passed,\ ([0-9]+)\ failed,\ ([0-9]+)\ skipped ]]; then
            p=$((p + BASH_REMATCH[1])); f=$((f + BASH_REMATCH[2])); s=$((s + BASH_REMATCH[3])); seen=yes
        fi
    done < "$log"
    if [ $seen = no ] || { [ "$status" -ne 0 ] && [ $f -eq 0 ]; }; then f=$((f + 1)); fi
    if [ $f -gt 0 ]; then
        {
            { grep -aE 'FAILED|^\[ +(ERROR|LINE) ' "$log" || tail -n 5 "$log"; } | head -n 20
            grep -a 'event=request_failed' "$log" | tail -n 5 # why a server answered 5xx
        } | cut -c 1-500 | sed "s/^/$name| /" >> "$work/failures"
    fi
    rm -f "$log"
    echo "$name $p $f $s $((SECONDS - start))" >> "$work/counts"
}

build_release() {
    if tools/build.sh release cairn budget_counters; then
        echo "suite build: 1 passed, 0 failed, 0 skipped"
    else
        echo "suite build: 0 passed, 1 failed, 0 skipped"
        return 1
    fi
}

# Needs the processors; gives way to the others, whose clients have time-outs.
computing() {
    renice -n 10 -p $BASHPID > /dev/null
    suite check tools/check/run_checks.sh
    suite unit tests/run_unit.sh asan
    suite s3_asan env CAIRN_BOTOCORE=current tests/s3/run_s3.py --asan
    suite threads tests/run_unit.sh tsan
    suite optimized tests/run_unit.sh release
    suite simulation tests/sim/run_cluster.sh
    suite linear tests/chaos/linear_test.py
}

serving() {
    suite budgets tests/budgets/run_budgets.py
    suite cluster_budgets tests/budgets/cluster_budgets.py
    suite reads tests/server/reads.py
    suite s3 tests/s3/run_s3.py
    suite clients tests/clients/run_clients.py
    suite start_rules tests/server/start_rules.py
    suite from_minio tests/server/from_minio.py
    suite changes tests/events/changes.py
    suite events tests/events/events.py
    suite logs tests/events/logs.py
    suite replication tests/events/replication.py
    suite transforms tests/events/transforms.py
    suite top tests/watch/top.py
    suite traces tests/watch/traces.py
    suite s3_cluster tests/s3/run_s3.py --cluster
    suite gateways tests/clients/run_clients.py --cluster gateways smoke boto3 botocore_current awscli rclone
    suite edge tests/edge/run_edge.py --fast
    suite apply tests/code/apply.py
    suite chart tests/kubernetes/chart.py
    suite watch_files tests/watch/files.py
}

clusters() {
    suite cluster tests/server/cluster.py
    suite voters tests/server/voters.py
    suite upkeep tests/server/upkeep.py
    suite versions tests/server/versions.py
    suite operate tests/server/operate.py
    suite verbs tests/server/verbs.py
    suite overload tests/server/overload.py
    suite identities tests/server/identities.py
    suite sessions tests/iam/sessions.py
    suite reader tests/encryption/reader.py
    suite partners tests/encryption/partners.py --fast
    suite encryption-jobs tests/encryption/jobs.py
    suite master_key tests/encryption/master_key.py --fast
    suite kms tests/encryption/kms.py --fast
    suite federation tests/iam/federation.py --fast
    suite iam tests/iam/iam.py
    suite roles tests/iam/roles.py
    suite operators tests/iam/operators.py --fast
    suite two_clusters tests/events/replication_chaos.py
    suite golden tests/golden/golden_test.py
    suite durability tests/durability/run_durability.py
}

repairing() {
    suite disks tests/server/disks.py
    suite scrub tests/server/scrub.py
    suite packing tests/server/packing.py
    suite lifecycle tests/server/lifecycle.py
    suite jobs tests/server/jobs.py
    suite inventory tests/server/inventory.py
    suite usage tests/server/usage.py
    suite classes tests/server/classes.py
    suite quotas tests/server/quotas.py
    suite sites tests/events/sites.py
    suite encryption tests/encryption/modes.py
    suite encryption_model tests/encryption/model.py
    suite runbooks tests/server/runbooks.py
    suite backup tests/server/backup.py
    suite convert tests/server/convert.py
    suite links tests/chaos/links_test.py
    suite chaos tests/chaos/run_chaos.py --seconds 120
    suite packages tests/tools/backports_source_test.sh
    suite package tests/tools/package_test.py
    suite image tests/tools/image_test.py
}

row() { # name ports...: in the background; ports of its own, so that no two rows draw the same
    CAIRN_CLUSTER_PORTS=$2 CAIRN_SERVER_PORTS=$3 "$1" 2>&1 | sed -u "s/^/$1| /" &
}

suite build build_release
row computing 10240-10999 24576-25599
row serving 11000-14999 25600-27999
row clusters 15000-18999 28000-30399
row repairing 19000-24575 30400-32767
wait

echo
awk '{ printf "%-16s %4d passed %4d failed %4d skipped %5d s\n", $1, $2, $3, $4, $5 }' "$work/counts"
cat "$work/failures" 2> /dev/null # once more, and last: the end of a long log is often all that is kept
awk '{ p += $2; f += $3; s += $4 } END { printf "%d passed, %d failed, %d skipped\n", p, f, s; exit f > 0 }' "$work/counts"
