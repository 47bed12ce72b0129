"""Types the release page's commands for signing and publishing, against a real registry on this machine, and pulls as a user."""
import contextlib
import json
import os
import re
import socket
import subprocess

from tests.harness import conda, debian, manual
from tests.harness.counter import equal
from tests.harness.ports import free_ports
from tests.harness.waiting import until
from tests.packages.dist_world import BUILD_SECONDS, run

PAGE = "docs/internals/releasing.md"


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@contextlib.contextmanager
def registry_in(folder):
    """Yields its address. Its certificate is cert.pem."""
    [port] = free_ports(1)
    run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", "key.pem", "-out", "cert.pem", "-days", "2",
        "-subj", "/CN=tests", "-addext", "subjectAltName=IP:127.0.0.1", cwd=folder)
    settings = {"version": "0.1", "storage": {"filesystem": {"rootdirectory": str(folder / "data")}},
                "http": {"addr": f"127.0.0.1:{port}", "tls": {"certificate": "cert.pem", "key": "key.pem"}}}
    (folder / "registry.yml").write_text(json.dumps(settings))
    program = os.path.join(debian.folders("docker-registry", ["usr/bin"]), "usr/bin/docker-registry")  # installed, it would start itself
    with (folder / "registry.log").open("w") as log, \
            subprocess.Popen([program, "serve", "registry.yml"], cwd=folder, stdout=log, stderr=log) as registry:
        try:
            until("the registry listens", lambda: listens(port))
            yield f"127.0.0.1:{port}"
        finally:
            registry.kill()


def the_release_page_publishes(dist):
    folder = dist.scratch / "publishing"
    (folder / "gnupg").mkdir(mode=0o700, parents=True)
    version = run(dist.program, "version").split()[1]
    with registry_in(folder) as address:
        env = dict(os.environ, VERSION=version, REGISTRY=f"{address}/owner", GNUPGHOME=folder / "gnupg", SSL_CERT_DIR=folder,
                   PATH=f"{conda.programs('kubernetes-helm')}:{os.environ['PATH']}")
        try:
            run("gpg", "--batch", "--passphrase=", "--quick-generate-key", "tests", "ed25519", env=env)
            [steps] = manual.blocks(PAGE, "Publish")
            run("sh", "-ec", steps, cwd=dist.checkout, env=env, timeout=BUILD_SECONDS)
            run("gpg", "--verify", dist.checkout / "build/SHA256SUMS.asc", dist.file("SHA256SUMS"), env=env)
        finally:
            run("gpgconf", "--kill", "all", env=env)
        rendered = run("helm", "template", "cairn", f"oci://{address}/owner/charts/cairn", "--version", version,
                       "--set", "cosi.enabled=true,cosi.sidecarImage=sidecar", env=env, cwd=folder)
        images = [f"{address}/owner/{name}:{version}" for name in ("cairn", "cairn-cosi")]
        equal(sorted(set(re.findall(rf'image: "?({re.escape(address)}[^"\s]*|cairn\S*)', rendered))), sorted(images), "the chart's images")
        for image, architecture in ((images[0], "amd64"), (images[0], "arm64"), (images[1], "amd64")):
            pulled = f"dir:{folder}/pulled"
            run("skopeo", "copy", f"--override-arch={architecture}", f"docker://{image}", pulled, env=env)
            equal(json.loads(run("skopeo", "inspect", pulled))["Architecture"], architecture, image)
