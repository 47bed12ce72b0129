#!/bin/sh
# Install build/release below a prefix, for `make install`. It honours DESTDIR.
#
#   tools/dev/install_program.sh PREFIX
#
# Like `make deps` it uses sudo where that is needed, so the build itself does not have to run as root. A staged installation never does.
set -eu
umask 022
cd "$(dirname "$0")/../.."
prefix=${1:?PREFIX}
# CMake rewrites this file at each installation. One that belongs to root would stop the user's next `make deb` or `make image`.
trap 'rm -f build/release/install_manifest.txt' EXIT

existing=$prefix/bin
while [ ! -e "$existing" ]; do
    existing=$(dirname "$existing")
done
set -- cmake --install build/release --prefix "$prefix"
if [ -z "${DESTDIR:-}" ] && [ ! -w "$existing" ] && [ "$(id -u)" -ne 0 ]; then
    echo "cairn: using sudo to write to $prefix; 'make install PREFIX=~/.local' installs for you alone"
    set -- sudo "$@"
fi
"$@" >/dev/null
echo "cairn: installed ${DESTDIR:-}$prefix/bin/cairn"
