#!/bin/sh
# Make the OCI image of the COSI driver, one static program: build/cosi-image/cairn-cosi_VERSION_ARCHITECTURE.tar
#
#   tools/cosi_image.sh
#
# Needs Go, no container engine and no root. GOARCH=arm64 makes it for another machine. Its version is the chart's appVersion.
set -eu
umask 022
cd "$(dirname "$0")/.."
out=$PWD/build/cosi-image
version=$(sed -n 's/^appVersion: *//p' deploy/helm/cairn/Chart.yaml | tr -d '"')
image=$out/cairn-cosi_${version}_$(go env GOARCH).tar
: "${SOURCE_DATE_EPOCH:=$(git log -1 --format=%ct 2>/dev/null || date +%s)}"
export SOURCE_DATE_EPOCH CGO_ENABLED=0

rm -rf "$out"
install -d "$out/tree/var/lib/cosi"
go -C deploy/cosi build -trimpath -buildvcs=false -ldflags '-s -w' -o "$out/tree/cairn-cosi" .
install -D -m 644 LICENSE "$out/tree/licenses/cairn/LICENSE"
{
    echo "go $(go env GOROOT)"
    go -C deploy/cosi list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}} {{.Dir}}{{end}}{{end}}' .
} | sort -u | while read -r module folder; do
    find "$folder/" -maxdepth 1 \( -name 'LICENSE*' -o -name 'NOTICE*' \) -exec install -D -m 644 -t "$out/tree/licenses/$module" {} +
done
chmod 1777 "$out/tree/var/lib/cosi"
tar -C "$out/tree" --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" -cf "$out/root.tar" .
tools/image_pack.py "$out/root.tar" "$image"
rm -rf "$out/tree" "$out/root.tar"
echo "${image#"$PWD"/}"
