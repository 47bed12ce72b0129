#!/bin/sh
# Make the OCI image of the COSI driver, one static program: build/cosi-image/cairn-cosi_VERSION_ARCHITECTURE.tar
#
#   tools/dev/cosi_image.sh
#
# Needs Go, no container engine and no root. GOARCH=arm64 makes it for another machine.
set -eu
umask 022
cd "$(dirname "$0")/../.."
out=$PWD/build/cosi-image
export CGO_ENABLED=0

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
tools/dev/dist/dist.py cosi "$(go env GOARCH)" "$out/tree"
rm -rf "$out/tree"
