#!/bin/bash
# Configure one preset where that has not been done, and build targets of it.
#
#   tools/dev/build.sh PRESET [TARGET...]       default: everything
#
# CAIRN_WERROR=ON or OFF says whether warnings are errors; the build folder remembers it (tools/dev/cmake/warnings.cmake).
set -eu -o pipefail
cd "$(dirname "$0")/../.."
preset=$1
shift
mkdir -p build
exec 9>"build/$preset.lock" # two runs of ninja in one folder damage its log
flock 9
if [ ! -f "build/$preset/build.ninja" ]; then
    echo "building in build/$preset for the first time, which takes several minutes on two cores"
    cmake --preset "$preset" -Wno-dev >"/tmp/cairn-configure.$$" 2>&1 || {
        cat "/tmp/cairn-configure.$$" >&2
        rm -f "/tmp/cairn-configure.$$"
        echo "cairn: not configured; 'make deps' fetches what is missing" >&2
        exit 1
    }
    rm -f "/tmp/cairn-configure.$$"
fi
if [ -n "${CAIRN_WERROR:-}" ] && ! grep -qx "CAIRN_WERROR:BOOL=$CAIRN_WERROR" "build/$preset/CMakeCache.txt"; then
    cmake "-DCAIRN_WERROR=$CAIRN_WERROR" "build/$preset" >/dev/null
fi
[ $# -gt 0 ] || set -- all
if [ -t 1 ]; then # one line that tells how far it is
    NINJA_STATUS="building: %p of %t steps, %es  " exec ninja -C "build/$preset" "$@"
fi
# A log gets a line of progress every 20 seconds, and all messages of the compiler.
NINJA_STATUS="building: %f of %t steps|" ninja -C "build/$preset" "$@" | {
    SECONDS=0
    while IFS= read -r line; do
        case $line in
        "ninja: Entering directory"*) ;;
        "building: "*)
            if [ "$SECONDS" -ge 20 ]; then
                echo "${line%%|*}"
                SECONDS=0
            fi
            ;;
        *) printf '%s\n' "$line" ;;
        esac
    done
}
