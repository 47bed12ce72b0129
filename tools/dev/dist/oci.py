"""Packs file systems into one file that container engines load: an OCI image layout, with the list that `docker load` reads."""
import gzip
import hashlib
import json
from pathlib import Path

from tools.dev.dist.steps import file_digest, fresh_folder, make_tar, source_commit, source_time, version, write

SECOND_NS = 1_000_000_000
GZIP_LEVEL = 4  # half the time of 6, for 3% more
MEDIA_TYPE = "application/vnd.oci.image."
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

Descriptor = dict[str, object]


def _blob_path(descriptor: Descriptor) -> str:
    return "blobs/" + str(descriptor["digest"]).replace(":", "/")


def _add_blob(layout: Path, kind: str, body: bytes) -> Descriptor:
    descriptor = {"mediaType": MEDIA_TYPE + kind, "digest": f"sha256:{hashlib.sha256(body).hexdigest()}", "size": len(body)}
    (layout / _blob_path(descriptor)).write_bytes(body)
    return descriptor


def _add_document(layout: Path, kind: str, fields: dict[str, object]) -> Descriptor:
    return _add_blob(layout, kind, json.dumps({"schemaVersion": 2, "mediaType": MEDIA_TYPE + kind, **fields}).encode())


def _config(name: str, architecture: str, layer: Path) -> bytes:
    labels = {"org.opencontainers.image.title": "Cairn", "org.opencontainers.image.version": version(),
              "org.opencontainers.image.licenses": "Apache-2.0", "org.opencontainers.image.created": source_time(),
              "org.opencontainers.image.revision": source_commit()}
    defaults = CONFIG if name == "cairn" else COSI_CONFIG
    return json.dumps({
        "architecture": architecture, "os": "linux", "created": source_time(), "config": {**defaults, "Labels": labels},
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{file_digest(layer)}"]},
        "history": [{"created": source_time(), "created_by": "tools/dev/dist/dist.py"}]}).encode()


def pack(name: str, roots: dict[str, Path], work: Path, target: Path) -> None:
    """`roots` has a folder for each architecture.

    Docker's classic image store knows no index. It gets NAME:VERSION for the first architecture and NAME:VERSION-ARCHITECTURE for each.
    """
    layout, layer_tar, tag = work / "layout", work / "layer.tar", f"{name}:{version()}"
    fresh_folder(layout / "blobs/sha256")
    manifests: list[Descriptor] = []
    for_docker = []
    for architecture, root in roots.items():
        make_tar(layer_tar, root)
        layer = _add_blob(layout, "layer.v1.tar+gzip", gzip.compress(layer_tar.read_bytes(), GZIP_LEVEL, mtime=0))
        config = _add_blob(layout, "config.v1+json", _config(name, architecture, layer_tar))
        tags = [] if manifests else [tag]
        if len(roots) > 1:
            tags.append(f"{tag}-{architecture}")
        for_docker.append({"Config": _blob_path(config), "RepoTags": tags, "Layers": [_blob_path(layer)]})
        manifest = _add_document(layout, "manifest.v1+json", {"config": config, "layers": [layer]})
        manifests.append({**manifest, "platform": {"architecture": architecture, "os": "linux"}})
    top = manifests[0] if len(manifests) == 1 else _add_document(layout, "index.v1+json", {"manifests": manifests})
    names = {"org.opencontainers.image.ref.name": version(), "io.containerd.image.name": f"docker.io/library/{tag}"}
    write(layout / "oci-layout", '{"imageLayoutVersion": "1.0.0"}')
    write(layout / "index.json", json.dumps({"schemaVersion": 2, "manifests": [{**top, "annotations": names}]}))
    write(layout / "manifest.json", json.dumps(for_docker))
    make_tar(target, layout, *sorted(path.name for path in layout.iterdir()))
