"""The COSI driver as a process of a test, and the program that stands opposite it (cosi_peer/main.go)."""
import functools
import json
import os
import socket
import subprocess

from tests.harness import gomod, process
from tests.harness.server_world import ROOT
from tests.harness.waiting import until

DRIVER_SOURCE = os.path.join(ROOT, "deploy", "cosi")
PEER_SOURCE = os.path.join(ROOT, "tests", "kubernetes", "cosi_peer")


def go(folder, *arguments):
    return process.run([process.need("go"), *arguments], dict(os.environ, CGO_ENABLED="0"), cwd=folder, timeout=3600)


@functools.cache
def built(folder):
    target = os.path.join(gomod.CACHE, os.path.basename(folder))
    go(folder, "build", "-ldflags", "-s -w", "-o", target, ".")
    return target


class Driver:
    """Options that are given stand in place of those that fit the server."""

    def __init__(self, server, *options, keys=None):
        self.socket = os.path.join(server.base, os.urandom(4).hex() + ".sock")
        self.command = [built(DRIVER_SOURCE), "--admin", f"http://127.0.0.1:{server.admin_port}", "--s3", server.url,
                        "--socket", self.socket, *options]
        self.environment = server.client_environment() | (keys or {})
        self.log_path = self.socket + ".log"
        self.process = None

    def __enter__(self):
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(self.command, env=self.environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        until("the driver listens", self._listens)
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def restart(self):
        self.__exit__()
        self.__enter__()

    def log(self):
        with open(self.log_path, encoding="utf-8") as f:
            return f.read()

    def _listens(self):
        assert self.process.poll() is None, self.log()
        with socket.socket(socket.AF_UNIX) as probe:
            return probe.connect_ex(self.socket) == 0

    def call(self, method, **request):
        return json.loads(process.run([built(PEER_SOURCE), "call", self.socket, "Driver" + method, json.dumps(request)], None))

    def create(self, bucket, **parameters):
        return self.call("CreateBucket", name=bucket, parameters=parameters)

    def delete(self, bucket):
        return self.call("DeleteBucket", bucket_id=bucket)

    def grant(self, bucket, user, authentication="Key", **parameters):
        return self.call("GrantBucketAccess", bucket_id=bucket, name=user, authentication_type=authentication, parameters=parameters)

    def revoke(self, bucket, account):
        return self.call("RevokeBucketAccess", bucket_id=bucket, account_id=account)
