#!/bin/bash
# Which planted defects the tests find, and how. `make planted`. Each is a patch, tests/sim/planted/NAME.patch, whose first lines say
# what the defect is and the quickest way that is known to find it. It goes into a copy of the tree, build/planted, which is built and
# tested, and out again. Ways:
#   sim     the simulated cluster                 crash   tests/durability, but for lost and full disks
#   unit    one program of ctest                  chaos   20 s of tests/chaos
#   wire    requests signed wrongly (tests/clients/client_auth_matrix.py)
#   rig     one round of tests/machines/machine_chaos.py with closed storage ports (needs root)
# Where the way that the patch names does not find it, the others are tried until one does.
#   PLANTED_ONLY=LIST   names of defects (all)
#   PLANTED_BY=LIST     ways to be tried (all)
#   PLANTED_SEEDS=n     seeds of the simulated cluster (200)
#   PLANTED_ALL=1       every way for every defect: a table of them all, in hours
# Exit status: 0 if every defect is found by something; 2 if a test fails without one, since it can say nothing then.
set -u
cd "$(dirname "$0")/../.." || exit 2
ways=${PLANTED_BY:-sim unit crash chaos wire rig}
patches=tests/sim/planted
tree=build/planted
unset CAIRN_BINARY # the copy's own
rm -rf $tree # its objects may have a defect
mkdir -p $tree && git ls-files -co --exclude-standard -z | xargs -0 cp --parents -t $tree || exit 2
work=$(mktemp -d) || exit 2
trap 'rm -rf "$work"' EXIT

# In the copy; each fails if the defect shows. run_unit PROGRAM
run_sim() { CLUSTER_SEEDS=${PLANTED_SEEDS:-200} timeout 900 build/release/tests/cluster_sim_test; }
run_unit() { cd tests && timeout 300 "../build/release/tests/$1"; }
run_crash() { timeout 900 tests/durability/run_durability.py --kill-rounds 5 kill9 corruption inject; }
run_chaos() { TMPDIR=$work timeout 600 tests/chaos/run_chaos.py --seconds 20 --graves 0 --seed 4; }
run_rig() { TMPDIR=$work timeout 900 tests/machines/machine_chaos.py --seconds 1 --seed 1 --layout 2,2,2 --fault all-ports; }
run_wire() { timeout 600 tests/clients/run_clients.py auth_matrix; }

# What the output says of the first thing that went wrong.
story() {
    local text
    text=$(grep -a -m1 -o 'CLUSTER_SEED=[0-9]*: .*' "$work/out" || grep -a -m1 -o 'CLUSTER_SEED=[0-9]*' "$work/out" ||
           grep -a -m1 '^FAILED ' "$work/out" || grep -a '^\[  FAILED  \] [a-z]' "$work/out" | head -1 | sed 's/^[^]]*\] //' | grep . ||
           grep -a -m1 -o 'does not start: .*' "$work/out" || grep -a -m1 -o 'condition=.*' "$work/out" || echo "a crash or a hang")
    echo "${text:0:110}" | tr '|' '/'
}

run() { # WAY [PROGRAM]
    local target=cairn
    case $1 in sim) target=cluster_sim_test ;; unit) target=$2 ;; esac
    if ! $tree/tools/build.sh release "$target" >"$work/out" 2>&1; then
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

if [ -n "${PLANTED_ALL:-}" ]; then
    echo "| planted defect |$(printf ' %s |' $ways)"
    echo "|---|$(for way in $ways; do printf -- '---|'; done)"
else
    printf '| planted defect | found by | how |\n|---|---|---|\n'
fi
tried=0 found=0
for name in $(cd "$patches" && printf '%s\n' *.patch | sed 's/\.patch$//'); do
    case " ${PLANTED_ONLY:-$name} " in *" $name "*) ;; *) continue ;; esac
    tried=$((tried + 1))
    read -r first program < <(sed -n 's/^Found by: //p' "$patches/$name.patch")
    order=$ways
    [ -z "${PLANTED_ALL:-}" ] && order=$(printf '%s\n' $ways | grep -x "$first"; printf '%s\n' $ways | grep -vx "$first")
    row="| ${name//_/ } |" seen=no
    for way in $order; do
        cell="-"
        if [ "$way" != unit ]; then
            try "$name" "$way"
        elif [ -n "${program:-}" ]; then
            try "$name" unit "$program"
        fi
        [ -n "${PLANTED_ALL:-}" ] && row="$row $cell |"
        [ "$cell" = "-" ] && continue
        seen=$way
        [ -z "${PLANTED_ALL:-}" ] && break
    done
    [ -z "${PLANTED_ALL:-}" ] && row="$row $seen | $cell |"
    echo "$row"
    [ "$seen" != no ] && found=$((found + 1))
done
echo "$found of $tried found"
[ "$found" -eq "$tried" ]
