#!/bin/sh
# Make an OCI image out of Debian's smallest system and the package: build/image/cairn_VERSION_ARCHITECTURE.tar
#
#   tools/image.sh
#
# Needs build/release/cairn and mmdebstrap, no container engine, and no root where users may have namespaces. The packages come from where
# this machine's apt has Debian's; the image itself names Debian's usual addresses. deploy/Dockerfile makes the same with an engine.
set -eu
umask 022
cd "$(dirname "$0")/.."
out=build/image
. /etc/os-release
deb=$(tools/package_deb.sh)
name=$(basename "$deb" .deb)
: "${SOURCE_DATE_EPOCH:=$(git log -1 --format=%ct 2>/dev/null || date +%s)}"
export SOURCE_DATE_EPOCH

rm -rf "$out"
mkdir -p "$out"
# shellcheck disable=SC2016  # apt's variables
apt-get indextargets --format 'deb $(REPO_URI) $(RELEASE) $(COMPONENT)' 'Created-By: Packages' 'Origin: Debian' |
    grep -E " $VERSION_CODENAME(-updates|-security)? main\$" >"$out/sources.list" || {
    echo "cairn: apt has no package lists of Debian's $VERSION_CODENAME: apt-get update" >&2
    exit 1
}
apt-config dump Acquire | grep -E '^Acquire::(http|https|ftp|Check|Retries)' >"$out/apt.conf" || true

# Inside, "$1" is the root of the image. apt's own example of a sources.list has the usual addresses for its release.
cat >"$out/finish" <<'END'
#!/bin/sh
set -eu
root=$1
cp "$DEB" "$root/cairn.deb"
chroot "$root" apt-get install -qq -y --no-install-recommends -o Dpkg::Use-Pty=0 /cairn.deb ca-certificates curl \
    $(dpkg-deb -f "$DEB" Recommends | tr -d ,) >&2
rm "$root/cairn.deb"
install -m 755 deploy/image/entrypoint "$root/usr/local/bin/cairn-entrypoint"
install -m 755 deploy/image/healthcheck "$root/usr/local/bin/cairn-healthcheck"
install -m 755 deploy/image/mc "$root/usr/local/bin/mc"
install -m 1777 -d "$root/data"
grep '^deb ' "$root/usr/share/doc/apt/examples/sources.list" >"$root/etc/apt/sources.list"
rm -rf "$root/usr/share/doc/apt/examples" "$root/etc/apt/apt.conf.d/99mmdebstrap" "$root/etc/hostname" "$root/etc/resolv.conf"
END
chmod 755 "$out/finish"
DEB=$deb mmdebstrap --quiet --variant=apt --format=tar --aptopt="$out/apt.conf" --hook-dir=/usr/share/mmdebstrap/hooks/merged-usr \
    --dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-include=/usr/share/doc/*/copyright' \
    --dpkgopt='path-include=/usr/share/doc/apt/examples/sources.list' --dpkgopt='path-exclude=/usr/share/man/*' \
    --dpkgopt='path-exclude=/usr/share/info/*' --dpkgopt='path-exclude=/usr/share/locale/*' \
    --customize-hook="$out/finish" "$VERSION_CODENAME" "$out/root.tar" - <"$out/sources.list"
tools/image_pack.py "$out/root.tar" "$out/$name.tar"
rm -f "$out/root.tar" "$out/finish" "$out/sources.list" "$out/apt.conf"
echo "$out/$name.tar"
