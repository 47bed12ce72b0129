#!/bin/sh
# Prints bookworm on Debian 12 and trixie on Debian 13, the systems that tools/dev/packages.txt describes. Elsewhere it prints nothing.
set -eu
os_release=${CAIRN_OS_RELEASE:-/etc/os-release}
# shellcheck source=/dev/null
[ ! -r "$os_release" ] || . "$os_release"
codename=${DEBIAN_CODENAME:-${VERSION_CODENAME:-}}
case $codename in bookworm | trixie) echo "$codename" ;; esac
