#!/bin/sh
# Installs the packages of package-lock.json into node_modules, unless they are there, and then runs COMMAND in this folder.
#
#   console/install.sh build|development [COMMAND...]
#
# "build" installs only what bundling needs. "development" adds the type checker, the linter and axe-core.
set -eu
cd "$(dirname "$0")"
kind=$1
shift
wanted="$(uname -m) $(sha256sum <package-lock.json)"
without_console="'cmake --preset release -DCAIRN_CONSOLE=OFF' builds without the console"

# npm's engine-strict would also refuse Debian 12's npm, on behalf of a checker that works with it.
require_node_version() {
    node -e 'process.exit(parseInt(process.versions.node) >= 18 ? 0 : 1)' && return
    echo "cairn: the console needs Node.js 18 or later. 'make deps' installs Debian's, and $without_console." >&2
    exit 1
}

is_installed() {
    grep -qsxF -e "$kind $wanted" -e "development $wanted" node_modules/.installed
}

# Several build folders share node_modules. Commands hold a shared lock, and an installation holds an exclusive one.
exec 8<install.sh
flock --shared 8
is_installed || flock --exclusive 8
if ! is_installed; then
    require_node_version
    echo "cairn: installing the console's npm packages ($kind)"
    if [ "$kind" = build ]; then selection=--omit=dev; else selection=--include=dev; fi
    npm ci "$selection" --prefer-offline --loglevel=error || {
        echo "cairn: npm failed. 'make deps' installs it, and $without_console." >&2
        exit 1
    }
    echo "$kind $wanted" >node_modules/.installed
fi
flock --shared 8
"$@"
