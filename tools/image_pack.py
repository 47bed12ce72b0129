#!/usr/bin/env python3
"""Put the root of a system into one file that container engines load: an OCI image layout, with the list that `docker load` reads.

    tools/image_pack.py ROOT.tar NAME_VERSION_ARCHITECTURE.tar      NAME is cairn or cairn-cosi
"""
import gzip
import hashlib
import io
import json
import os
import re
import sys
import tarfile
import time

PIECE_BYTES = 1 << 20
SECOND_NS = 1_000_000_000
GZIP_LEVEL = 4  # half the time of 6, for 3% more
EPOCH = int(os.environ.get("SOURCE_DATE_EPOCH", "0"))
# What an engine does with the image where nobody says otherwise; deploy/Dockerfile says the same.
CONFIG = {
    "Env": ["PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"],
    "Entrypoint": ["cairn-entrypoint"],
    "Cmd": ["server", "/data"],
    "ExposedPorts": {"9000/tcp": {}, "9001/tcp": {}},
    "Volumes": {"/data": {}},
    "StopSignal": "SIGTERM",
    "Healthcheck": {"Test": ["CMD", "cairn-healthcheck"], "Interval": 10 * SECOND_NS, "Timeout": 10 * SECOND_NS,
                    "StartPeriod": 60 * SECOND_NS, "Retries": 3},
}
COSI_CONFIG = {"Entrypoint": ["/cairn-cosi"], "User": "10001:10001", "StopSignal": "SIGTERM"}


def digest(path: str) -> str:
    """SHA-256 of a file, in hex."""
    with open(path, "rb") as f:
        return hashlib.file_digest(f, "sha256").hexdigest()


def compress(source: str, target: str) -> None:
    """The same bytes give the same file."""
    with open(source, "rb") as f, open(target, "wb") as raw, gzip.GzipFile("", "wb", GZIP_LEVEL, raw, mtime=0) as out:
        while piece := f.read(PIECE_BYTES):
            out.write(piece)


class Layout:
    """The tar file that comes out; a blob's name is its digest."""

    def __init__(self, path: str) -> None:
        self.tar = tarfile.open(path, "w", format=tarfile.USTAR_FORMAT)

    def add(self, name: str, body: bytes) -> None:
        entry = tarfile.TarInfo(name)
        entry.size, entry.mtime = len(body), EPOCH
        self.tar.addfile(entry, io.BytesIO(body))

    def add_file(self, name: str, path: str) -> None:
        entry = tarfile.TarInfo(name)
        entry.size, entry.mtime = os.path.getsize(path), EPOCH
        with open(path, "rb") as f:
            self.tar.addfile(entry, f)

    def add_json(self, kind: str, value: object) -> dict[str, object]:
        """Gives the descriptor by which others name it."""
        body = json.dumps(value, sort_keys=True).encode()
        name = hashlib.sha256(body).hexdigest()
        self.add(f"blobs/sha256/{name}", body)
        return {"mediaType": f"application/vnd.oci.image.{kind}.v1+json", "digest": f"sha256:{name}", "size": len(body)}


def pack(root: str, image: str) -> None:
    found = re.fullmatch(r"(cairn|cairn-cosi)_([^_]+)_([^_]+)\.tar", os.path.basename(image))
    if found is None:
        sys.exit(f"image_pack: '{image}' is not NAME_VERSION_ARCHITECTURE.tar")
    name, version, architecture = found.groups()
    defaults = CONFIG if name == "cairn" else COSI_CONFIG
    created = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(EPOCH))
    labels = {"org.opencontainers.image.title": "Cairn", "org.opencontainers.image.version": version,
              "org.opencontainers.image.licenses": "Apache-2.0", "org.opencontainers.image.created": created}
    packed = root + ".gz"
    compress(root, packed)
    layer = {"mediaType": "application/vnd.oci.image.layer.v1.tar+gzip", "digest": f"sha256:{digest(packed)}",
             "size": os.path.getsize(packed)}
    layout = Layout(image)
    layout.add("oci-layout", b'{"imageLayoutVersion": "1.0.0"}')
    layout.add_file("blobs/" + str(layer["digest"]).replace(":", "/"), packed)
    os.remove(packed)
    config = layout.add_json("config", {
        "architecture": architecture, "os": "linux", "created": created, "config": defaults | {"Labels": labels},
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{digest(root)}"]},
        "history": [{"created": created, "created_by": "tools/image.sh"}]})
    manifest = layout.add_json("manifest", {"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json",
                                            "config": config, "layers": [layer]})
    names = {"org.opencontainers.image.ref.name": version, "io.containerd.image.name": f"docker.io/library/{name}:{version}"}
    layout.add("index.json", json.dumps({"schemaVersion": 2, "manifests": [manifest | {"annotations": names}]}).encode())
    blobs = ["blobs/" + str(blob["digest"]).replace(":", "/") for blob in (config, layer)]
    layout.add("manifest.json", json.dumps([{"Config": blobs[0], "RepoTags": [f"{name}:{version}"], "Layers": blobs[1:]}]).encode())
    layout.tar.close()


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    pack(sys.argv[1], sys.argv[2])
