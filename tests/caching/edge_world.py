"""A small cluster of real processes whose second gateway has a cache, and a load that tells how stale reads were."""
import hashlib
import os
import random
import threading
import time

from tests.cluster.cluster_world import BINARY, Cluster, pattern  # noqa: F401
from tests.harness import balanced, debian  # noqa: F401
from tests.harness.ports import free_ports  # noqa: F401
from tests.harness.s3http import S3, md5_base64, quote
from tests.harness.server_world import ROOT, Counter, NeedsPrivilege, Skip, equal, has, true  # noqa: F401
from tests.harness.store_client import read_metric  # noqa: F401
from tests.harness.waiting import until

EDGE = "gateway2"


def ok(answer):
    true(answer.status // 100 == 2, f"{answer}: {answer.body[:300]}")
    return answer


def same(answer, body, what):
    true(answer.status // 100 == 2 and answer.body == body, f"{what}: {answer}, wanted {len(body)} other bytes")
    return answer


def plain(s3, target, headers=None, method="GET"):
    """A request without a signature of its own."""
    return s3.raw(s3.head(method, target, {"host": f"{s3.host}:{s3.port}", **(headers or {})}), method, fresh=False)


def configure(s3, bucket, what, text):
    return s3.request("PUT", f"/{bucket}", what + "=", text.encode(), {"content-md5": md5_base64(text.encode())})


def open_to_all(s3, bucket):
    ok(configure(s3, bucket, "policy", '{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": "*", '
                                       f'"Action": "s3:GetObject", "Resource": "arn:aws:s3:::{bucket}/*"}}]}}'))


def stale_tag(seconds):
    return f"<Tag><Key>cairn:max-stale-seconds</Key><Value>{seconds}</Value></Tag>"


def allow_stale(s3, bucket, seconds):
    return configure(s3, bucket, "tagging", f"<Tagging><TagSet>{stale_tag(seconds)}</TagSet></Tagging>")


def path_of(bucket, key):
    return f"/{bucket}/{quote(key, '/')}"


class Site(Cluster):
    """`home` is a client of the gateway without a cache, `edge` of the one with it."""

    def __init__(self):
        super().__init__(nodes=3, disks=1, gateways=2)
        self.cache = os.path.join(self.base, "cache")
        self.file = os.path.join(self.cache, "cairn-cache")
        self.home, self.edge = self.gateway_s3(0), self.gateway_s3(1)
        self.buckets = 0

    def edge_restart(self, size="64MiB", how="stop"):
        self.edge.close()
        self.tool(how, EDGE)
        state = self.state()
        next(p for p in state["processes"] if p["name"] == EDGE)["options"] = ["--cache", self.cache, "--cache-size", size]
        self.state_write(state)
        self.tool("start", EDGE)
        until("the cache is loaded", lambda: self.count("loading") == 0)

    def metric_of(self, process, name):
        return read_metric(self.process(process)["admin"], name)

    def count(self, name):
        return self.metric_of(EDGE, "cairn_cache_" + name)

    def settle(self):
        until("the cache is written", lambda: self.count("queued_bytes") == 0)

    def bucket(self):
        self.buckets += 1
        name = f"bucket{self.buckets}"
        ok(self.home.make_bucket(name))
        return name

    def client(self, port):
        return S3("127.0.0.1", port, self.home.access, self.home.secret)


class Load:
    """One writer replaces objects, readers read them whole or in ranges. Each 32 bytes of an object name its key and version, so a read
    tells which one it got, and whether all of it is of that one. It is stale by the time from the next version's 200 to its own start."""
    KEYS, SIZES, READERS = 20, (2048, 40960, 409600), 3

    def __init__(self, writer, bucket):
        self.writer, self.bucket = writer, bucket
        self.purged = {}  # by key and version: when its purge was known to be through
        self.acknowledged = [[] for _ in range(self.KEYS)]
        self.reads, self.wrong, self.is_over = [], [], False
        for key in range(self.KEYS):
            self.write(key)

    def body(self, key, version):
        block = b"%08d" % version + hashlib.sha256(b"%d %d" % (key, version)).digest()[:24]
        return block * (self.SIZES[key % len(self.SIZES)] // 32)

    def write(self, key):
        ok(self.writer.put(self.bucket, f"k{key}", self.body(key, len(self.acknowledged[key]))))
        self.acknowledged[key].append(time.monotonic())

    def read(self, get, chance):
        key = chance.choices(range(self.KEYS), [1 / (rank + 1) for rank in range(self.KEYS)])[0]
        first, end = 0, self.SIZES[key % len(self.SIZES)]
        headers = {}
        if chance.random() < 0.2:
            first = chance.randrange(end // 32) * 32
            end = chance.randrange(first + 32, end + 1)
            headers["range"] = f"bytes={first}-{end - 1}"
        began = time.monotonic()
        answer = ok(get(path_of(self.bucket, f"k{key}"), headers))
        version = int(answer.body[:8])
        same(answer, self.body(key, version)[first:end], f"k{key} {headers}")
        self.reads.append((key, version, began, answer.headers.get("x-cache") == "HIT"))

    def reader(self, get, seed):
        chance = random.Random(seed)
        try:
            while not self.is_over:
                self.read(get, chance)
                time.sleep(0.002)
        except Exception as error:  # noqa: BLE001 (told by run)
            self.wrong.append(repr(error))

    def run(self, getter, seconds, writes_a_second=5, purges_await=None):
        """Returns the greatest staleness in seconds. purges_await() is called after each write."""
        threads = [threading.Thread(target=self.reader, args=(getter(), seed)) for seed in range(self.READERS)]
        chance, end = random.Random(0), time.monotonic() + seconds
        for thread in threads:
            thread.start()
        try:
            while not self.wrong and (time.monotonic() < end or len(self.reads) < 50):
                key = chance.randrange(self.KEYS)
                self.write(key)
                if purges_await:
                    purges_await()
                    self.purged[key, len(self.acknowledged[key]) - 1] = time.monotonic()
                time.sleep(max(0, self.acknowledged[key][-1] + 1 / writes_a_second - time.monotonic()))
        finally:
            self.is_over = True
            for thread in threads:
                thread.join()
        equal(self.wrong, [], "reads that failed")
        stale = [began - self.acknowledged[key][version + 1] for key, version, began, _ in self.reads
                 if version + 1 < len(self.acknowledged[key])]
        return max([0, *stale])

    def stale_after_purges(self):
        """The greatest staleness in seconds, counted from the purge of the next version: that leaves out how long its delivery took."""
        return max([0, *(began - self.purged[key, version + 1] for key, version, began, _ in self.reads
                         if (key, version + 1) in self.purged)])

    def tell(self, what, hit_ratio, stale_s):
        writes = sum(map(len, self.acknowledged)) - self.KEYS
        print(f"   {what}: {len(self.reads)} reads, {writes} writes, hits {hit_ratio:.1%}, stale by {stale_s:.2f} s at most", flush=True)
