#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Builds deploy/Dockerfile with buildah, and runs `docker compose up` against podman, in a clone of the last commit.

    tests/packages/compose_test.py [--list | CASE...]

No image is pulled: mmdebstrap makes the base. Podman has a store and a network namespace of its own. That namespace has no route out, so
the build that Compose starts relies on the layers that buildah has left.
"""
import contextlib
import os
import re
import ssl
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from tests.harness import conda
from tests.harness.counter import Counter, NeedsPrivilege, choose, equal, true
from tests.harness.waiting import until
from tests.packages.dist_world import BUILD_SECONDS, ROOT, run
from tools.dev.dist.debian_archive import source_entry

ENGINE_SETTINGS = """[containers]
default_ulimits = []
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
tmp_dir = "{folder}/engine"
[network]
network_config_dir = "{folder}/networks"
"""
STORAGE_SETTINGS = """[storage]
driver = "overlay"
graphroot = "{folder}/store"
runroot = "{folder}/run"
"""


def need_privileges() -> None:
    if os.geteuid() != 0 or subprocess.run(["unshare", "--mount", "--net", "true"], check=False).returncode != 0:
        raise NeedsPrivilege("podman needs root and namespaces here")


class Engine:
    def __init__(self, folder: Path) -> None:
        self.folder, self.clone, self.socket = folder, folder / "cairn", folder / "podman.sock"
        self.network = f"cairn-compose-{os.getpid()}"
        self.enter = ["nsenter", f"--net=/run/netns/{self.network}"]
        (folder / "containers.conf").write_text(ENGINE_SETTINGS.format(folder=folder))
        (folder / "storage.conf").write_text(STORAGE_SETTINGS.format(folder=folder))
        self.environment = {name: value for name, value in os.environ.items()
                            if not name.startswith(("CAIRN_ROOT_", "MINIO_", "DOCKER_", "COMPOSE_"))}
        self.environment |= {"CONTAINERS_CONF": f"{folder}/containers.conf", "CONTAINERS_STORAGE_CONF": f"{folder}/storage.conf",
                             "DOCKER_HOST": f"unix://{self.socket}", "DOCKER_BUILDKIT": "0"}

    def run(self, *command: str | Path) -> str:
        return str(run(*command, env=self.environment, cwd=self.clone, stdin="", timeout=BUILD_SECONDS))

    def compose(self, *arguments: str) -> str:
        return self.run(Path(conda.programs("docker-compose"), "docker-compose"), *arguments)

    def make_base(self) -> None:
        """It has this machine's Debian mirror and CA certificates, so that it can download wherever the machine can."""
        sources, base = self.folder / "debian.sources", self.folder / "base.tar"
        sources.write_text("\n".join(map(source_entry, ("bookworm", "bookworm-security"))))
        self.run("mmdebstrap", "--variant=minbase", "--dpkgopt=force-unsafe-io",
                 f"--customize-hook=upload {ssl.get_default_verify_paths().cafile} /etc/host-ca.pem", "bookworm", base, sources)
        self.run("podman", "import", "--change=ENV NODE_EXTRA_CA_CERTS=/etc/host-ca.pem", "--change=ENV CCACHE_DIR=/ccache", base,
                 "docker.io/library/debian:12-slim")

    def build(self) -> None:
        need_privileges()
        run("git", "clone", "--depth=1", ROOT.as_uri(), self.clone)
        self.make_base()
        cache = Path(run("ccache", "--get-config", "cache_dir").strip())
        cache.mkdir(parents=True, exist_ok=True)
        self.run("buildah", "build", "--layers", "--format=docker", "--pull-never", "--network=host", f"--volume={cache}:/ccache",
                 "--file=deploy/Dockerfile", "--tag=built", ".")

    @contextlib.contextmanager
    def serving(self) -> Iterator[None]:
        with contextlib.ExitStack() as cleanup:
            run("ip", "netns", "add", self.network)
            cleanup.callback(run, "ip", "netns", "delete", self.network)
            run(*self.enter, "ip", "link", "set", "lo", "up")
            self.socket.unlink(missing_ok=True)
            command = [*self.enter, "podman", "system", "service", "--time=0", f"unix://{self.socket}"]
            service = cleanup.enter_context(subprocess.Popen(command, env=self.environment))
            cleanup.callback(service.terminate)
            until("podman listens", self.socket.exists)
            cleanup.callback(self.compose, "down", "--volumes")
            yield

    def unmount(self) -> None:
        """Podman may leave a bind mount, which os.path.ismount() does not detect."""
        if f" {self.folder}/store/overlay " in Path("/proc/self/mounts").read_text():
            run("umount", "--recursive", self.folder / "store/overlay")

    def up(self) -> str:
        """Returns the container's id. Without systemd, podman runs health checks only when asked."""
        self.compose("up", "--detach")
        container = self.compose("ps", "--all", "--quiet").strip()
        check = ["podman", "healthcheck", "run", container]
        until(lambda: self.compose("logs"),
              lambda: subprocess.run(check, env=self.environment, capture_output=True, check=False).returncode == 0)
        return container

    def s3(self, keys: str, path: str, *options: str) -> str:
        return self.run(*self.enter, "curl", "-fsS", "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", keys,
                        "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", f"http://127.0.0.1:9000/{path}", *options)


def starts_without_settings_and_keeps_objects(engine: Engine) -> None:
    with engine.serving():
        container = engine.up()
        keys = ":".join(re.findall(r"(?:access|secret) key {2,}(\S+)", engine.compose("logs")))
        engine.s3(keys, "bucket", "-X", "PUT")
        engine.s3(keys, "bucket/key", "-X", "PUT", "-H", "Content-Type: text/plain", "--data-binary", "kept")
        true("<html" in engine.run(*engine.enter, "curl", "-fsSL", "-H", "Accept: text/html", "http://127.0.0.1:9001/"), "the console")
        engine.compose("stop")
        equal(engine.run("podman", "inspect", "--format={{.State.ExitCode}}", container), "0\n", "exit status")
        engine.compose("down")
        engine.up()
        equal(engine.s3(keys, "bucket/key"), "kept")


def takes_keys_from_an_env_file(engine: Engine) -> None:
    settings = engine.clone / ".env"
    settings.write_text("MINIO_ROOT_USER=composetest\nMINIO_ROOT_PASSWORD=composetestsecret\n")
    try:
        with engine.serving():
            engine.up()
            engine.s3("composetest:composetestsecret", "bucket", "-X", "PUT")
    finally:
        settings.unlink()


def image_knows_its_commit(engine: Engine) -> None:
    details = engine.run("podman", "run", "--rm", "--pull=never", "--network=none", "built", "version", "--verbose")
    true(f"\ncommit {engine.run('git', 'rev-parse', 'HEAD')[:12]}\n" in details and "not installed" not in details, details)


CASES = (starts_without_settings_and_keeps_objects, takes_keys_from_an_env_file, image_knows_its_commit)


def main() -> None:
    counter, cases = Counter("compose"), {case.__name__: case for case in CASES}
    chosen = choose(cases, sys.argv[1:])
    with tempfile.TemporaryDirectory(dir="/tmp") as folder:  # podman limits the length of its paths
        engine = Engine(Path(folder))
        if counter.case("buildah builds the Dockerfile", engine.build):
            for name in chosen:
                counter.case(name, cases[name], engine)
        engine.unmount()
    counter.finish()


if __name__ == "__main__":
    main()
