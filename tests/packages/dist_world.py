"""What the cases of dist_test.py work with: the files of `make dist`, clean Debian systems, and servers that run in them."""
import contextlib
import functools
import os
import random
import shutil
import subprocess
import tempfile
from pathlib import Path

from tests.harness import process
from tests.harness.counter import NeedsPrivilege, equal
from tests.harness.server import Server
from tools.dev.dist.debian_archive import source_entry

ROOT = Path(__file__).resolve().parents[2]
BUILD_SECONDS = 3000
SYSTEM_ENVIRONMENT = {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "DEBIAN_FRONTEND": "noninteractive"}
OBJECT_BYTES = (0, 1000, 40_000, 5_000_000)  # inline, as copies, and erasure-coded
ENCRYPTIONS = {"plain": {}, "encrypted": {"x-amz-server-side-encryption": "AES256"}}
TAGS = "<Tagging><TagSet><Tag><Key>größe</Key><Value>中文</Value></Tag></TagSet></Tagging>"


def run(*arguments, env=None, **options):
    return process.run(arguments, env, **options)


class Dist:
    def __init__(self, scratch):
        self.scratch = scratch
        self.checkout = Path(os.environ.get("CAIRN_DIST_CHECKOUT") or scratch / "clone").resolve()
        self.folder = self.checkout / "build/dist"

    def build(self):
        if not os.environ.get("CAIRN_DIST_CHECKOUT"):
            run("git", "clone", "--depth=1", ROOT.as_uri(), self.checkout)
            run("make", "dist", cwd=self.checkout, timeout=BUILD_SECONDS)
        self.file("SHA256SUMS")

    def file(self, pattern):
        found = list(self.folder.glob(pattern))
        equal(len(found), 1, f"files like {pattern} in {self.folder}")
        return found[0]

    def unpacked(self, architecture):
        """The tarball's files, outside the checkout."""
        folder = self.scratch / architecture
        if not folder.exists():
            folder.mkdir()
            run("tar", "-xf", self.file(f"*_{architecture}.tar.gz"), "--strip-components=1", "-C", folder)
        return folder

    @functools.cached_property
    def program(self):
        return self.unpacked("amd64") / "bin/cairn"

    @contextlib.contextmanager
    def debian(self, release):
        """A new copy of the smallest system that has apt."""
        if os.geteuid() != 0 or subprocess.run(["unshare", "--mount", "true"], check=False).returncode != 0:
            raise NeedsPrivilege("only root can install packages in another root")
        clean, copy = self.scratch / release, Path(tempfile.mkdtemp(dir=self.scratch, prefix="system-"))
        if not clean.exists():
            sources = self.scratch / "debian.sources"
            sources.write_text(source_entry(release))
            run("mmdebstrap", "--variant=apt", "--skip=cleanup/apt/lists", "--dpkgopt=force-unsafe-io", release, clean, sources,
                timeout=BUILD_SECONDS)
        run("cp", "-a", "--no-target-directory", clean, copy)
        try:
            yield System(copy)
        finally:
            shutil.rmtree(copy)


class System:
    def __init__(self, root):
        self.root = root

    def enter(self, user="root"):
        """The words before a command that is to run inside. Its mounts end with it."""
        script = f'mount -t proc proc "$0/proc" && exec chroot --userspec={user}:{user} "$0" "$@"'
        return ["unshare", "--mount", "sh", "-c", script, self.root]

    def sh(self, script, status=0):
        return run(*self.enter(), "sh", "-ec", script, env=SYSTEM_ENVIRONMENT, stdin="", status=status, timeout=BUILD_SECONDS)

    def install(self, deb, options="--no-install-recommends"):
        """Its input is empty, so a question from dpkg makes it fail."""
        shutil.copy(deb, self.root / "cairn.deb")
        return self.sh(f"apt-get install -y --reinstall --allow-downgrades {options} /cairn.deb")


class ServerOf(Server):
    """`program` is the command that stands for `cairn`. It may be replaced between two starts."""

    def __init__(self, program, **options):
        super().__init__(**options)
        self.program = program

    def command(self):
        return [*self.program, *super().command()[1:]]


def objects():
    for size in OBJECT_BYTES:
        for name, headers in ENCRYPTIONS.items():
            yield f"{name}-{size}", random.Random(size).randbytes(size), headers


def write_objects(server, bucket):
    s3 = server.s3()
    equal(s3.make_bucket(bucket).status, 200)
    for key, body, headers in objects():
        equal(s3.put(bucket, key, body, headers).status, 200, key)
    equal(s3.request("PUT", f"/{bucket}/plain-0", "tagging", TAGS.encode()).status, 200, "tags")


def check_objects(server, bucket):
    s3 = server.s3()
    for key, body, _ in objects():
        answer = s3.get(bucket, key)
        equal((answer.status, answer.body == body), (200, True), key)
    equal(s3.request("GET", f"/{bucket}/plain-0", "tagging").value("Value"), "中文")


def check_it_stores(program, **options):
    with ServerOf(program, **options) as server:
        write_objects(server, "kept")
        equal(server.restart(), 0, "exit status")
        check_objects(server, "kept")
