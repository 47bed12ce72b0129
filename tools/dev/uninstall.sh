#!/bin/sh
# Remove what `make install` puts below a prefix. It honours DESTDIR. Configuration, data and the user cairn stay.
#
#   tools/dev/uninstall.sh PREFIX
#
# The files are removed by name, so this also works after `make clean`, and for an unpacked tarball.
set -eu
prefix=${DESTDIR:-}${1:?PREFIX}
if [ ! -e "$prefix/bin/cairn" ] && [ ! -e "$prefix/share/cairn" ]; then
    echo "cairn: nothing is installed in $prefix; name the PREFIX that 'make install' was given" >&2
    exit 1
fi
cd "$prefix"
for role in server metadata storage-node gateway; do
    rm -f "lib/systemd/system/cairn-$role.service"
done
rm -f bin/cairn lib/systemd/system-generators/cairn-mounts lib/sysusers.d/cairn.conf share/man/man?/cairn.? share/man/man?/cairn-*.? \
    share/bash-completion/completions/cairn share/zsh/*/_cairn share/fish/vendor_completions.d/cairn.fish share/cairn/cairn.ini
rm -rf share/cairn/helm share/doc/cairn
[ ! -d share/cairn ] || rmdir --ignore-fail-on-non-empty share/cairn
