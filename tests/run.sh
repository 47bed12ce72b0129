#!/bin/bash
# Installs and builds what tests need, and runs them with pytest. The last line counts them all. See docs/internals/testing.md.
#
#   tests/run.sh TIER...             quick, ci, parts of the full tier, or "full" for every part; one after the other
#   tests/run.sh --suites NAME...    suites of tests/suites.toml, side by side
set -u
cd "$(dirname "$0")/.." || exit 1
if [ $# -eq 0 ]; then
    echo "usage: tests/run.sh TIER... | --suites NAME..." >&2
    exit 2
fi
if ! tools/install.sh build test; then
    echo "0 passed, 1 failed, 0 skipped"
    exit 1
fi
# With a parent-death signal, pytest and its suites end even if this script is killed.
pytest=(setpriv --pdeathsig TERM /usr/bin/python3 -B -m pytest --quiet --install)
if [ "$1" = --suites ]; then
    shift
    exec "${pytest[@]}" "${@/#/--suite=}"
fi

tiers=("$@")
mapfile -t parts < <(sed -n 's/^part = "\(.*\)"$/\1/p' tests/suites.toml | awk '!seen[$0]++')
if [ "$*" = full ]; then
    tiers=("${parts[@]}")
fi
for tier in "${tiers[@]}"; do
    if [[ " quick ci ${parts[*]} " != *" $tier "* ]]; then
        echo "There is no part '$tier'. The parts are: ${parts[*]}" >&2
        exit 2
    fi
done
if [ ${#tiers[@]} -eq 1 ]; then
    exec "${pytest[@]}" --tier="${tiers[0]}"
fi
CAIRN_TEST_TALLY=$(mktemp) || exit 1
export CAIRN_TEST_TALLY
trap 'rm -f "$CAIRN_TEST_TALLY"' EXIT
trap 'exit 130' INT # pytest handles the signal, so the shell would otherwise go on with the next tier
status=0
for tier in "${tiers[@]}"; do
    echo "== $tier"
    "${pytest[@]}" --tier="$tier" || status=1
done
exit $status
