#!/bin/bash
# Which planted defects the tests find, and how. `make planted`. Each is a patch, tests/sim/planted/NAME.patch, whose first lines say
# what the defect is and the quickest way that is known to find it. It goes into a copy of the tree, which is built and
# tested, and out again. Each core has its own copy in build/planted. Ways:
#   sim     the simulated cluster                 crash   tests/durability, but for lost and full disks
#   unit    one program of ctest                  chaos   20 s of tests/chaos
#   wire    requests signed wrongly (tests/clients/client_auth_matrix.py)
#   rig     one round of tests/machines/machine_chaos.py with closed storage ports (needs root)
#   source  one case of tests/migration/verification.py
#   drives  one case of tests/migration/minio_freeing.py
# Where the way that the patch names does not find it, the others are tried until one does.
#   PLANTED_ONLY=LIST   names of defects (all)
#   PLANTED_BY=LIST     ways to be tried (all)
#   PLANTED_SEEDS=n     seeds of the simulated cluster (200)
#   PLANTED_FIRST_SEED=s  the first seed of the simulations (their defaults)
#   PLANTED_ALL=1       every way for every defect: a table of them all, in hours
# Exit status: 0 if every defect is found by something; 2 if a test fails without one, since it can say nothing then.
set -u
cd "$(dirname "$0")/../.." || exit 2
ways=${PLANTED_BY:-sim unit crash chaos wire rig source drives}
patches=tests/sim/planted
unset CAIRN_BINARY # the copy's own
# Some defects show in few seeds, so a range that CI happens to choose could miss them.
if [ -n "${CAIRN_FIRST_SEED+set}" ]; then
    echo "CAIRN_FIRST_SEED is ignored here; PLANTED_FIRST_SEED chooses other seeds" >&2
    unset CAIRN_FIRST_SEED
fi
read -ra names <<<"${PLANTED_ONLY:-$(basename -s .patch $patches/*.patch | xargs)}"
for name in "${names[@]}"; do
    [ -f "$patches/$name.patch" ] || { echo "there is no planted defect '$name'"; exit 2; }
done

# In the copy; each fails if the defect shows. run_unit PROGRAM
run_sim() { CLUSTER_SEEDS=${PLANTED_SEEDS-200} timeout 900 build/release/tests/cluster_sim_test; }
run_unit() { cd tests && timeout 300 "../build/release/tests/$1"; }
run_crash() { timeout 900 tests/durability/run_durability.py --kill-rounds 5 kill9 corruption inject; }
run_chaos() { TMPDIR=$work timeout 600 tests/chaos/run_chaos.py --seconds 20 --graves 0 --seed 4; }
run_rig() { TMPDIR=$work timeout 900 tests/machines/machine_chaos.py --seconds 1 --seed 1 --layout 2,2,2 --fault all-ports; }
run_source() { MIGRATION_SEED=1 TMPDIR=$work timeout 600 tests/migration/verification.py "$1"; }
run_drives() { TMPDIR=$work timeout 600 tests/migration/minio_freeing.py "$1"; }
run_wire() { timeout 600 tests/clients/run_clients.py auth_matrix; }

# What the output says of the first thing that went wrong.
story() {
    local text
    text=$(grep -a -m1 -oE '([A-Z]+_SEED=|seed )[0-9]+: .*' "$work/out" || grep -a -m1 -o '^replay: [^ ]*' "$work/out" ||
           grep -a -m1 '^FAILED ' "$work/out" || grep -a '^\[  FAILED  \] [a-z]' "$work/out" | head -1 | sed 's/^[^]]*\] //' | grep . ||
           grep -a -m1 -o 'does not start: .*' "$work/out" || grep -a -m1 -o 'condition=.*' "$work/out" || echo "a crash or a hang")
    echo "${text:0:110}" | tr '|' '/'
}

run() { # WAY [PROGRAM]
    local target=cairn
    case $1 in sim) target=cluster_sim_test ;; unit) target=$2 ;; esac
    if ! $tree/tools/dev/build.sh release "$target" >"$work/out" 2>&1; then
        tail -n 20 "$work/out"
        echo "$target does not build"
        exit 2
    fi
    (cd $tree && "run_$1" "${@:2}") >"$work/out" 2>&1
}

declare -A sound
check_sound() { # WAY [PROGRAM]: without a defect it passes
    [ -n "${sound[$*]:-}" ] && return
    if ! run "$@"; then
        echo "without a defect '$*' fails ($(story)): nothing can be said"
        exit 2
    fi
    sound[$*]=yes
}

try() { # NAME WAY [PROGRAM]: sets `cell`
    check_sound "${@:2}"
    git apply --directory=$tree "$patches/$1.patch" || exit 2
    if run "${@:2}"; then
        cell="-"
    else
        cell="${3:+$3: }$(story)"
    fi
    git apply --directory=$tree --reverse "$patches/$1.patch" || exit 2
    rm -rf "$work"/cairn-chaos-* # what a failed run keeps
}

judge() { # NAME: prints its row, and fails if nothing finds it
    local name=$1
    read -r first program < <(sed -n 's/^Found by: //p' "$patches/$name.patch")
    order=$ways
    [ -z "${PLANTED_ALL:-}" ] && order=$(printf '%s\n' $ways | grep -x "$first"; printf '%s\n' $ways | grep -vx "$first")
    row="| ${name//_/ } |" seen=no
    for way in $order; do
        cell="-"
        if [ "$way" != unit ] && [ "$way" != source ] && [ "$way" != drives ]; then
            try "$name" "$way"
        elif [ -n "${program:-}" ] && [ "$way" = "$first" ]; then
            try "$name" "$way" "$program"
        fi
        [ -n "${PLANTED_ALL:-}" ] && row="$row $cell |"
        [ "$cell" = "-" ] && continue
        seen=$way
        [ -z "${PLANTED_ALL:-}" ] && break
    done
    [ -z "${PLANTED_ALL:-}" ] && row="$row $seen | $cell |"
    echo "$row"
    [ "$seen" != no ]
}

worker() { # NUMBER: takes the defects that no other worker has taken
    [ -z "${PLANTED_FIRST_SEED+set}" ] || export CAIRN_FIRST_SEED=$PLANTED_FIRST_SEED
    tree=build/planted/$1 work=$PLANTED_SHARED/worker-$1
    mkdir -p "$tree" "$work" && git ls-files -co --exclude-standard -z | xargs -0 cp --parents -t "$tree" || exit 2
    # In turns, so that only the first compiles and the others find its objects in the cache.
    flock "$PLANTED_SHARED" $tree/tools/dev/build.sh release cluster_sim_test >"$work/out" 2>&1 || { tail -n 20 "$work/out"; exit 2; }
    for name in "${names[@]}"; do
        mkdir "$PLANTED_SHARED/$name" 2>/dev/null || continue
        if judge "$name"; then echo "$name" >>"$PLANTED_SHARED/found"; fi
    done
}

if [ "${1:-}" = --worker ]; then
    worker "$2"
    exit 0
fi
rm -rf build/planted # its objects may have a defect
PLANTED_SHARED=$(mktemp -d) || exit 2
export PLANTED_SHARED
trap 'rm -rf "$PLANTED_SHARED"' EXIT
touch "$PLANTED_SHARED/found"
if [ -n "${PLANTED_ALL:-}" ]; then
    echo "| planted defect |$(printf ' %s |' $ways)"
    echo "|---|$(for way in $ways; do printf -- '---|'; done)"
else
    printf '| planted defect | found by | how |\n|---|---|---|\n'
fi
seq "$(nproc)" | head -n ${#names[@]} | xargs -P 0 -n 1 tests/sim/run_planted.sh --worker || exit 2
found=$(wc -l <"$PLANTED_SHARED/found")
echo "$found of ${#names[@]} found"
[ "$found" -eq ${#names[@]} ]
