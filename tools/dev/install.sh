#!/bin/sh
# Install what is missing of tools/dev/packages.txt. Says first what it is about to install; safe to run again.
#
#   tools/dev/install.sh [SECTION...]       default: build
#
# As root, or through sudo. A package that cannot be installed is an error.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
list=$here/packages.txt
apt_dir=${CAIRN_APT_DIR:-/etc/apt}
[ $# -gt 0 ] || set -- build
codename=$("$here/debian_release.sh")

refuse_system() {
    echo "cairn: packages are installed on Debian 12 and 13 only. On this system, 'make serve', 'make test' and 'make dist' work" \
        "in a container, and 'make dist' gives you a package or tarball to install (docs/guides/install.md)." >&2
    exit 1
}

as_root() {
    if [ "$(id -u)" -eq 0 ]; then "$@"; else sudo "$@"; fi
}

# apt-get fails while another one runs, so runs in several checkouts take turns. The time-out is for other users of dpkg, such as
# unattended upgrades; it does not apply to `apt-get update`.
apt_get() {
    as_root flock --close "$apt_dir" env DEBIAN_FRONTEND=noninteractive \
        apt-get -q -y -o Dpkg::Use-Pty=0 -o DPkg::Lock::Timeout=300 "$@"
}

# Lines of one section, without comments.
section() {
    awk -v want="[$1]" '{ sub(/#.*/, "") } /^\[/ { on = $1 == want; next } on && NF { print }' "$list"
}

option() { # option NAME WORD... : the value of NAME=... among the words
    wanted=$1; shift
    for word in "$@"; do
        case $word in "$wanted"=*) echo "${word#*=}"; return ;; esac
    done
}

is_installed() {
    [ "$(dpkg-query -W -f '${db:Status-Status}\n' "$1" 2>/dev/null | grep -cx installed)" -gt 0 ]
}

is_there() { # a line of the list
    package=$1
    command=$(option command "$@")
    arch=$(option arch "$@")
    release=$(option release "$@")
    if [ -n "$release" ] && [ "$release" != "$codename" ]; then return 0; fi
    if [ -n "$arch" ] && [ "$arch" != "$(dpkg --print-architecture 2>/dev/null)" ]; then return 0; fi
    if [ -n "$command" ] && command -v "$command" >/dev/null 2>&1; then return 0; fi
    is_installed "$package"
}

missing() { # missing SECTION : the names of its packages that are not there
    section "$1" | while read -r line; do
        # shellcheck disable=SC2086  # words of the line
        is_there $line || printf '%s ' "${line%% *}"
    done
}

for name in "$@"; do
    packages=$(missing "$name")
    [ -n "$packages" ] || continue
    [ -n "$codename" ] || refuse_system
    echo "cairn: installing for '$name': $packages"
    [ -n "${updated:-}" ] || apt_get update
    updated=yes
    # shellcheck disable=SC2086  # a list of names
    apt_get install --no-install-recommends $packages
done
