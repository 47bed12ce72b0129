"""What the tests of tiering share: a store with the class COLD, and a real remote behind a link that can fail.

    def case(world):
        store, remote = tiered(world, "--archive")      # also store_type=ClusterStore, remote_type=MinioRemote, options=[...]
        body = store.put("key", MIB)                    # into "bucket", which exists
        store.move()                                    # cairn batch change-class --all-versions --wait
        remote.link.cut()                               # or hold(), refuse(), corrupt(); heal() ends them all
        equal(len(remote.bundles()), 1, "bundles")

The remote is named "far" and its bucket "tier". `s3`, verb() and text() are as in tests/migration/migration_world.py.
"""
import contextlib
import json
import os

from tests.harness.server_world import run_cases  # noqa: F401
from tests.migration.migration_world import (MIB, REQUEST_LINE, ClusterTarget, Minio, SourceLink, Target, client, code_of,  # noqa: F401
                                             equal, fill, has, put_parts, true, until, versioned)


def is_probe(path):
    """Whether a request belongs to the checks of `cairn class set` or of a tier's health, which move no data."""
    return "cairn-probe" in path


class FaultLink(SourceLink):
    """Can also answer in the remote's place, or damage its answers. A condition is a function of (method, path)."""

    def __init__(self, port):
        self.refuses = self.corrupts = None
        self.refusal, self.damaged = b"", set()
        self.mocked = {}  # XML that answers a GET of a bucket's setting, by the name of the setting
        super().__init__(port)

    def refuse(self, condition, status=507, code="InsufficientStorage"):
        body = f"<Error><Code>{code}</Code><Message>The test's link refuses this request.</Message></Error>"
        self.refusal = f"HTTP/1.1 {status} Refused\r\nContent-Length: {len(body)}\r\nConnection: close\r\n\r\n{body}".encode()
        self.refuses = condition

    def corrupt(self, condition=lambda method, _path: method == "GET"):
        """Inverts every thousandth byte of the answers' bodies."""
        self.corrupts = condition

    def heal(self):
        self.refuses = self.corrupts = None
        self.release()
        self.cut(False)

    def sent(self, method):
        """The paths of the requests with this method, without probes."""
        return [path for used, path in list(self.requests) if used == method and not is_probe(path)]

    def carry(self, source, target, goes_there):
        with contextlib.suppress(OSError):
            (self.carry_requests if goes_there else self.carry_answers)(source, target)
        self.end(source, target)
        self.open.discard(source)
        source.close()

    def carry_requests(self, near, far):
        is_refused = False
        while (data := near.recv(1 << 18)) and self.watch(data):
            if line := REQUEST_LINE.match(data):
                request, refuses, corrupts = (line[1].decode(), line[2].decode()), self.refuses, self.corrupts
                (self.damaged.add if corrupts and corrupts(*request) else self.damaged.discard)(far)
                if is_refused := refuses and refuses(*request):
                    near.sendall(self.refusal)
                elif body := self.mocked.get(request[1].partition("?")[2].rstrip("=")):
                    is_refused = True
                    near.sendall(f"HTTP/1.1 200 OK\r\nContent-Length: {len(body)}\r\nConnection: close\r\n\r\n{body}".encode())
            if not is_refused:
                self.bytes += len(data)
                far.sendall(data)

    def carry_answers(self, far, near):
        while data := bytearray(far.recv(1 << 18)):
            if far in self.damaged:
                body = data.find(b"\r\n\r\n") + 4 if data.startswith(b"HTTP/1.") else 0
                data[body::1000] = bytes(byte ^ 0xFF for byte in data[body::1000])
            self.bytes += len(data)
            near.sendall(data)


class TierBucket:
    def __init__(self, world, *options, name="far"):
        super().__init__(world, *options, name=name)
        self.link = FaultLink(self.port)
        world.cleanup.callback(self.link.heal)
        self.boto.create_bucket(Bucket="tier")

    def bundles(self, bucket="tier"):
        """{key: size} of what the store keeps here."""
        pages = self.boto.get_paginator("list_objects_v2").paginate(Bucket=bucket)
        return {row["Key"]: row["Size"] for page in pages for row in page.get("Contents", []) if not is_probe(row["Key"])}


class CairnRemote(TierBucket, Target):
    pass


class MinioRemote(TierBucket, Minio):
    pass


class TierCommands:
    def define(self, *flags, name="COLD", remote="far", bucket="tier"):
        return self.ask("class", "set", name, "--remote", remote, "--bucket", bucket, *flags)

    def tier(self, name="COLD"):
        """The class's row of `cairn class list`."""
        return next(row for row in self.ask("class", "list")["classes"] if row["name"] == name)

    def move(self, source="bucket", to="COLD", status=0):
        """Moves all versions below BUCKET[/PREFIX]. Returns the job's JSON."""
        return self.ask("batch", "change-class", f"s3://{source}", "--class", to, "--all-versions", "--wait", status=status)

    def put(self, key, size, bucket="bucket", **settings):
        """Stores random bytes, and returns them."""
        body = os.urandom(size)
        self.boto.put_object(Bucket=bucket, Key=key, Body=body, **settings)
        return body

    def get(self, key, bucket="bucket", **settings):
        return self.boto.get_object(Bucket=bucket, Key=key, **settings)["Body"].read()

    def advice(self):
        """The problems and notices of `cairn status`, by id."""
        status = json.loads(self.attempt("status", "--json").stdout)
        return {row["id"]: row for row in status["problems"] + status["notices"]}


class ServerStore(TierCommands, Target):
    pass


class ClusterStore(TierCommands, ClusterTarget):
    pass


def connected(world, store_type=ServerStore, remote_type=CairnRemote, options=(), settings=()):
    """A store with a bucket and a remote, but no class. `options` are the server's, and `settings` the remote's."""
    remote, store = remote_type(world), store_type(world, *options)
    store.connect(remote, *settings, name="far")
    store.boto.create_bucket(Bucket="bucket")
    return store, remote


def tiered(world, *flags, **shape):
    """Like connected(), with the class COLD. `flags` are those of `cairn class set`."""
    store, remote = connected(world, **shape)
    store.define(*flags)
    return store, remote
