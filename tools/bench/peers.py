"""The servers that bench_peers.py compares: each starts on fresh directories below a folder, and says how it keeps data."""
import os
import secrets
import subprocess
import sys
import time
import urllib.error
import urllib.request

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "tests", "clients", "lib"))

import gomod  # noqa: E402
from ports import free_ports  # noqa: E402
from server import Server, binary  # noqa: E402

START_SECONDS = 60


class Cairn:
    name = "cairn"
    keeps = "4+2, every acknowledgement synced"

    def install(self):
        return "this commit"

    def start(self, folder):
        self.server = Server([os.path.join(folder, f"disk{i}") for i in range(1, 7)]).start()
        self.access, self.secret, self.port = self.server.access, self.server.secret, self.server.port
        self.pids, self.admin = [self.server.process.pid], f"127.0.0.1:{self.server.admin_port}"

    def opaque_etags(self, bucket: str) -> None:
        subprocess.run([binary(), "bucket", "etag", bucket, "opaque", "--admin", self.admin], check=True, stdout=subprocess.DEVNULL,
                       env=dict(os.environ, CAIRN_ACCESS_KEY=self.access, CAIRN_SECRET_KEY=self.secret))

    def stop(self):
        self.server.remove()


class Peer:
    """One program that is told its keys and its port."""
    package, version, replace = None, None, ()

    def install(self):
        type(self).program = gomod.build(self.name, self.package, self.version, self.replace)
        return self.version

    def start(self, folder):
        self.access, self.secret = "BENCH" + secrets.token_hex(6).upper(), secrets.token_hex(20)
        self.port = free_ports(1)[0]
        self.log = os.path.join(folder, "log")
        command, env = self.command(folder)
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(command, env=dict(os.environ, **env), stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.pids = [self.process.pid]
        deadline = time.monotonic() + START_SECONDS
        while not self.answers():
            if self.process.poll() is not None or time.monotonic() > deadline:
                self.stop()
                with open(self.log, encoding="utf-8", errors="replace") as log:
                    raise SystemExit(f"{self.name} did not start:\n{log.read()[-2000:]}")
            time.sleep(0.1)

    def opaque_etags(self, bucket: str) -> None:
        """It goes on as it is installed."""

    def answers(self):
        """Any answer of S3's front but that it is still starting."""
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            opener.open(f"http://127.0.0.1:{self.port}/", timeout=5)
            return True
        except urllib.error.HTTPError as e:
            return e.code != 503
        except OSError:
            return False

    def stop(self):
        if self.process.poll() is None:
            self.process.terminate()
            try:
                self.process.wait(20)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.wait()


class Minio(Peer):
    name = "minio"
    keeps = "4+2, synced"
    package = "github.com/minio/minio"
    version = "v0.0.0-20260212201848-7aac2a2c5b7c"  # the last commit of the open edition

    def command(self, folder):
        disks = [os.path.join(folder, f"disk{i}") for i in range(1, 7)]
        return ([self.program, "server", "--quiet", "--address", f"127.0.0.1:{self.port}", *disks],
                {"MINIO_ROOT_USER": self.access, "MINIO_ROOT_PASSWORD": self.secret, "MINIO_STORAGE_CLASS_STANDARD": "EC:2",
                 "MINIO_BROWSER": "off", "MINIO_UPDATE": "off",
                 "MINIO_CI_CD": "1"})  # else it refuses directories on the disk of the system


class Versitygw(Peer):
    name = "versitygw"
    keeps = "one plain file, not synced"
    package = "github.com/versity/versitygw/cmd/versitygw"
    version = "v1.8.0"

    def command(self, folder):
        data, versions, sidecar = (os.path.join(folder, name) for name in ("data", "versions", "sidecar"))
        for path in (data, versions, sidecar):
            os.makedirs(path)
        return ([self.program, "--port", f"127.0.0.1:{self.port}", "--access", self.access, "--secret", self.secret, "--quiet",
                 "posix", "--versioning-dir", versions, data], {})


PEERS = (Minio, Versitygw)
