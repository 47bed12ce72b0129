#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Quotas and rates with real processes: the verbs, who is refused, what warns, and that limits are those of the cluster.

    tests/quotas/quotas.py [CASE...]

CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import json
import os
import socket
import tarfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from tests.cluster.cluster_world import clean, pattern, with_cluster
from tests.harness import latency
from tests.harness.any_store import any_store
from tests.harness.s3http import S3
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.waiting import until
from tests.quotas.quota_world import sample, signed_metrics, user

MIB = 1 << 20


def filled(s3, bucket, size):
    equal((s3.make_bucket(bucket).status, s3.put(bucket, "first", bytes(size)).status), (200, 200), f"bucket {bucket}")


def refused_by(answer):
    equal((answer.status, answer.code), (403, "QuotaExceeded"), "answer")
    return answer.value("QuotaScope")


def used(shown):
    return {f"{quota['scope']} {quota['name']}": quota["bytes"] for quota in shown["quotas"]}


# ---- one server ----

def the_verbs(world):
    up = world.up(world.dirs(1))
    filled(up.s3(), "photos", 1536)
    equal(up.output("quota", "list") + up.output("rate", "list"), "There are no quotas.\nThere are no rates.\n", "empty lists")
    quota = {"scope": "bucket", "name": "photos", "state": "ok", "bytes": 1536, "objects": 1, "max_bytes": 3 << 29, "max_objects": 20000,
             "soft_bytes": None, "soft_objects": None}
    equal(up.ask("quota", "set", "bucket", "photos", "--size", "1.5GiB", "--objects=20k")["quotas"], [quota], "set")
    quota.update(max_objects=None, soft_bytes=10**9)
    up.ask("quota", "set", "bucket", "photos", "--soft-size", "1GB", "--objects", "none")
    equal((up.ask("quota", "list")["quotas"], up.ask("bucket", "show", "photos")["quotas"]), ([quota], [quota]), "the others stay")
    for words in (("quota", "show", "bucket", "photos"), ("bucket", "show", "photos")):
        has(up.output(*words), "bucket photos: 1.5 KiB of 1.5 GiB (soft limit 953.7 MiB), 1 object\n", words[0])
    has(up.output("quota", "set", "bucket", "photos", "--size", "1KiB"), ["photos is full", "Reads and deletes still work"], "too low")
    user(up, "bob", "--account", "root")
    for status, words, said in (
            (2, "quota set bucket photos", "specify a limit"), (2, "quota set bucket photos --size lots", "500MiB"),
            (2, "quota set bucket photos --objects 1.5", "a number"), (2, "quota set photos --size 1", "usage"),
            (2, "quota show bucket photos --size 1", "option '--size'"), (1, "quota set bucket photos --soft-size 1TB", "never warn"),
            (1, "quota set bucket none --size 1", "no bucket 'none'"), (1, "quota show user nobody", "no user 'nobody'"),
            (1, "quota set account bob --size 1", "in the account 'root'"), (1, "quota set user root --size 1", "account root"),
            (1, "quota remove user bob", "has no quota"), (1, "quota remove account nobody", "no account"),
            (1, "quota assign photos nobody", "no user"), (2, "rate set account root", "specify a limit"),
            (2, "rate set account root --requests 0", "'none'"), (2, "rate set account root --bytes-in 10", "at least 1024 bytes"),
            (1, "rate set key NOKEY --requests 1", "no access key"), (1, "rate set account bob --requests 1", "in the account 'root'"),
            (1, "rate remove account root", "has no rate"), (1, "quota show user x" + "é" * 40, "no user 'x")):
        has(up.output(*words.split(), status=status), said, words)
    up.ask("rate", "set", "account", "000000000000", "--bytes-in", "1MiB")
    has(up.output("rate", "set", "account", "root", "--requests", "9k"), "account root: 9000 requests, 1.0 MiB in per second", "rate set")
    equal(up.stop(), 0, "stop")
    up = world.up(world.dirs(1))
    equal(sample(up.all_metrics(), 'cairn_rate_limit{scope="account",name="root",kind="requests"}'), 9000, "from the start on")
    equal(refused_by(up.s3().put("photos", "more", b"x")), "bucket", "after a restart")
    up.ask("quota", "remove", "bucket", "photos")
    up.ask("rate", "remove", "account", "root")
    equal((up.s3().put("photos", "more", b"x").status, up.ask("quota", "list"), up.ask("rate", "list")),
          (200, {"quotas": []}, {"rates": []}), "removed")


def lists_have_pages(world):
    up = any_store(world)
    admin = {"host": "127.0.0.1", "port": up.admin_port, "access": up.access, "secret": up.secret}
    bob, names = user(up, "bob", "--account", "root"), [f"many-{i:04}" for i in range(1010)]

    def make(name):
        equal(up.s3(bob.access, bob.secret).make_bucket(name).status, 200, "make bucket")
        body = json.dumps({"scope": "bucket", "name": name, "max_objects": 0}).encode()
        equal(S3(**admin).request("POST", "/admin/v1/quotas", body=body).status, 200, "quota")
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(make, names))
    equal([quota["name"] for quota in up.ask("quota", "list")["quotas"]], names, "quota list")
    has(up.output("quota", "show", "user", "bob"), "many-0019 and 990 more", "his buckets")
    has(up.output("status", "--verbose"), ["many-0019 is full", "and 990 more"], "status")
    with latency.limit("metrics of 1,010 quotas", 10):
        until("all are watched", lambda: sample(up.all_metrics(), 'cairn_quotas{state="full"}') == 1010)
    for limit in (-1, 1.5, "1"):
        body = json.dumps({"scope": "bucket", "name": names[0], "max_bytes": limit}).encode()
        equal(S3(**admin).request("POST", "/admin/v1/quotas", body=body).status, 400, f"a limit of {limit!r}")


def accounts_and_users(world):
    up = any_store(world)
    root, ann, bob = up.s3(), user(up, "Ann"), user(up, "bob", "--account", "root")
    helper = user(up, "helper", "--account", "ann")
    for s3, bucket, size in ((ann, "ann-1", 100), (ann, "ann-old", 20), (helper, "ann-helper", 3),
                             (bob, "bobs", 4000), (root, "roots", 500)):
        filled(s3, bucket, size)
    equal(bob.make_bucket("roots").status, 200, "a bucket that is there")
    equal(up.ask("quota", "unassign", "ann-old")["quota_user"], None, "as one from before buckets had users")
    shown = up.ask("quota", "set", "user", "ann", "--size", "130")
    equal((used(shown), shown["buckets"]), ({"user Ann": 120}, ["ann-1", "ann-old"]), "who is her own account gets what is nobody's")
    shown = up.ask("quota", "set", "user", "bob", "--size", "4500")
    equal((used(shown), shown["buckets"], shown["unassigned_bucket_count"]), ({"user bob": 4000}, ["bobs"], 1), "in a shared account")
    equal(used(up.ask("quota", "set", "account", "ann", "--size", "200")), {"account Ann": 123}, "an account")
    refusal = helper.put("ann-1", "more", bytes(11))  # whoever writes
    equal(refused_by(refusal), "user", "her quota")
    has(refusal.value("Message"), ["the user Ann", "120 B of 130 B", "any of the buckets"], "message")
    equal(refused_by(ann.put("ann-helper", "more", bytes(78))), "account", "the account's")
    equal((ann.put("ann-helper", "more", bytes(77)).status, bob.put("roots", "more", bytes(1000)).status), (200, 200), "elsewhere")
    equal(used(up.ask("quota", "assign", "roots", "BOB")), {"user bob": 5500}, "assigned")
    equal(refused_by(root.put("roots", "again", b"x")), "user", "the root keys too")
    up.ask("quota", "unassign", "ann-old")
    equal(used(up.ask("quota", "set", "user", "ann", "--size", "131"))["user Ann"], 100, "what was taken from her is not given back")
    second = up.ask("key", "create", "ann")["access_key"]
    for words in (("account", "ann"), ("key", ann.access), ("key", second), ("key", bob.access), ("account", "root")):
        up.ask("rate", "set", *words, "--requests", "5k")
    has(up.output("user", "show", "ann"), ["user Ann: 100 B of 131 B", "account Ann is full: 200 B of 200 B", "account Ann: 5000 requests",
                                          f"key {second}: 5000 requests"], "user show")
    up.ask("key", "delete", second)
    up.ask("user", "delete", "helper")
    equal((len(up.ask("quota", "list")["quotas"]), len(up.ask("rate", "list")["rates"])), (3, 4), "the account's stay")
    up.ask("user", "delete", "bob")
    up.ask("user", "delete", "ann", "--force")
    equal((up.ask("quota", "list")["quotas"], [rate["name"] for rate in up.ask("rate", "list")["rates"]]), ([], ["root"]), "left")
    user(up, "bob", "--account", "root")
    equal(used(up.ask("quota", "set", "user", "bob", "--size", "1")), {"user bob": 0}, "another of that name")
    equal(up.ask("fsck")["findings"], [], "fsck")


def soft_limits_warn(world):
    up = any_store(world)
    ann = user(up, "ann")
    filled(ann, "bucket", 100)
    up.ask("quota", "set", "account", "ann", "--soft-size", "100", "--size", "8MiB")
    head = ann.sign("PUT", "/bucket/large", "", {"content-length": str(8 * MIB)}, "UNSIGNED-PAYLOAD")

    def is_refused_by_its_head():
        with socket.create_connection((ann.host, ann.port), ann.timeout) as probe:
            probe.sendall(ann.head("PUT", "/bucket/large", {**head, "expect": "100-continue"}))
            return b" 403 " in probe.makefile("rb").readline()
    with latency.limit("the first quota at a gateway", 2):  # docs/reference/users.md
        until("the gateway knows that there are quotas", is_refused_by_its_head)
    equal((up.status()["quota_warnings"], "Quotas" in up.output("status", "--verbose")), ([], False), "at the soft limit")
    equal(ann.put("bucket", "more", b"x").status, 200, "beyond it")
    has(up.output("status", "--verbose"),
        ["State         ok", "Quotas        account ann is over its soft limit: 101 B of 8.0 MiB"], "status")
    with latency.limit("the log line of a soft limit", 10):
        until("the log", lambda: "level=warn event=quota_soft_limit_passed scope=account name=ann bytes=101 " in up.log)
    equal(refused_by(ann.raw(ann.head("PUT", "/bucket/large", head), "PUT")), "account", "without a byte of its body")
    metrics = up.all_metrics()
    equal([sample(metrics, f'cairn_quota_{name}{{scope="account",name="ann"}}')
           for name in ("used_bytes", "soft_limit_bytes", "limit_bytes", "used_objects", "limit_objects")],
          [101, 100, 8 * MIB, 2, None], "metrics")
    equal((sample(metrics, 'cairn_quotas{state="soft"}'), sample(metrics, 'cairn_s3_quota_refused_total{scope="account"}')), (1, 2))
    equal(ann.delete("bucket", "more").status, 204, "delete")
    with latency.limit("the log line of a soft limit", 10):
        until("the log", lambda: "event=quota_ok scope=account name=ann" in up.log)
    equal(up.log.count("quota_soft_limit_passed"), 1, "warnings")


def names_are_not_for_everybody(world):
    up = world.up(world.dirs(1))
    ann = user(up, "ann-herself")
    filled(ann, "her-bucket", 1)
    up.ask("quota", "set", "bucket", "her-bucket", "--size", "1GB")
    up.ask("quota", "set", "user", "ann-herself", "--size", "1GB")
    up.ask("rate", "set", "key", ann.access, "--requests", "9k")
    names = ["ann-herself", "her-bucket", ann.access]

    def named(metrics):
        return [name for name in names if name in metrics]

    def restarted(*args, **env):
        equal(up.stop(), 0, "stop")
        again = world.up(world.dirs(1), *args, env=env)
        equal(again.s3(ann.access, ann.secret).get("her-bucket", "first").status, 200, "get")
        with latency.limit("metrics of quotas after a start", 10):
            until("all are named to the root keys", lambda: named(again.all_metrics()) == names)
        return again
    up = restarted(MINIO_PROMETHEUS_AUTH_TYPE="public")
    s3 = up.s3()
    for path, metrics in (("unsigned", up.http("/metrics")[1]), ("signed by her", signed_metrics(up.admin_port, ann.access, ann.secret)),
                          ("public", s3.raw(b"GET /minio/v2/metrics/cluster HTTP/1.1\r\nHost: h\r\n\r\n").body.decode())):
        equal((named(metrics), sample(metrics, 'cairn_quotas{state="ok"}')), ([], 2), path)
    up = restarted("--metrics-names")
    equal(named(up.http("/metrics")[1]), names, "--metrics-names")
    bundle = os.path.join(world.base, "bundle.tar.gz")
    up.output("support", "bundle", "--output", bundle)
    with tarfile.open(bundle) as files:
        [metrics] = [files.extractfile(file).read().decode() for file in files if file.name.endswith("/metrics.txt")]
    equal(named(metrics), names[:-1], "a support bundle has no key")


def a_stop_lets_slowed_transfers_end(world):
    up = any_store(world)
    filled(up.s3(), "bucket", MIB)
    up.ask("rate", "set", "account", "root", "--bytes-in", "1KiB", "--bytes-out", "1KiB")
    with latency.limit("a new rate at a gateway", 5):
        until("the gateway knows", lambda: "cairn_rate_limit" in up.all_metrics())
    with ThreadPoolExecutor(2) as pool:
        get, put = pool.submit(up.s3().get, "bucket", "first"), pool.submit(up.s3().put, "bucket", "second", bytes(MIB))
        until("both are under way", lambda: sample(up.all_metrics(), "cairn_s3_requests_active") == 2)
        equal(up.stop(), 0, "stop")
        equal((len(get.result().body), put.result().status), (MIB, 200), "answers")


# ---- two gateways ----

def client(cluster, gateway, keys):
    s3 = cluster.gateway_s3(gateway)
    return S3(s3.host, s3.port, keys["access_key"], keys["secret_key"])


def cluster_user(cluster, name):
    keys = cluster.ask("user", "create", name, "--policy", "readwrite")
    equal(client(cluster, 0, keys).make_bucket(name).status, 200, "make bucket")
    return keys


def gateway_metrics(cluster, gateway):
    admin = [process for process in cluster.state()["processes"] if process["role"] == "gateway"][gateway]["admin"]
    root = cluster.gateway_s3(gateway)
    return signed_metrics(int(admin.rpartition(":")[2]), root.access, root.secret)


def race(cluster, keys, write):
    """Twelve writers, six at each gateway, each until he is refused; how many writes were taken."""
    start = threading.Barrier(12)

    def writer(number):
        s3 = client(cluster, number % 2, keys)
        start.wait()
        for count in range(1000):
            answer = write(s3, number, count)
            if answer.status != 200:
                refused_by(answer)
                return count
        raise AssertionError("never refused")
    with ThreadPoolExecutor(12) as pool:
        return sum(pool.map(writer, range(12)))


def writers_reach_a_quota_and_never_pass_it(cluster):
    ann = cluster_user(cluster, "ann")
    s3 = client(cluster, 0, ann)
    equal(s3.make_bucket("ann-2").status, 200, "make bucket")
    cluster.output("quota", "set", "bucket", "ann", "--objects", "100")
    equal(race(cluster, ann, lambda s3, writer, count: s3.put("ann", f"{writer}-{count}", b"")), 100, "objects")
    equal(len(s3.list_all("ann")), 100, "listed")
    cluster.output("quota", "remove", "bucket", "ann")
    cluster.output("quota", "set", "user", "ann", "--size", "30MiB")
    upload = s3.request("POST", "/ann-2/parts", "uploads=").value("UploadId")
    body = pattern("body", MIB)

    def object_or_part(s3, writer, count):
        if writer % 4 < 2:
            return s3.put("ann", f"large-{writer}-{count}", body)
        return s3.request("PUT", "/ann-2/parts", f"partNumber={1 + writer * 100 + count}&uploadId={upload}", body)
    equal(race(cluster, ann, object_or_part), 30, "objects and parts in two buckets")
    parts = s3.request("GET", "/ann-2/parts", f"uploadId={upload}").values("PartNumber")
    equal(len(s3.list_all("ann", "large-")) + len(parts), 30, "listed")
    equal(used(cluster.ask("quota", "show", "user", "ann")), {"user ann": 30 * MIB}, "used")
    true(clean(cluster), "fsck")


class Load:
    """Clients that ask again and again, and note when they were answered how."""

    def __init__(self, clients):
        self.ended, self.answers, self.pool = threading.Event(), [], ThreadPoolExecutor(len(clients))
        self.runs = [self.pool.submit(self.run, s3) for s3 in clients]

    def run(self, s3):
        while not self.ended.wait(0.005):
            answer = s3.request("GET", "/")
            self.answers.append((time.monotonic(), answer))

    def passed_per_second(self, seconds):
        """Measured over so many seconds in which the rate was the limit, and not the machine: between refusals that are close together."""
        first = len(self.answers)

        def measured():
            refusals = [(number, when) for number, (when, answer) in enumerate(self.answers[first:]) if answer.status != 200]
            spans = [(j - i - 1, end - begin) for (i, begin), (j, end) in zip(refusals, refusals[1:]) if end - begin < 0.5]
            passed, elapsed = sum(count for count, _ in spans), sum(length for _, length in spans)
            return elapsed >= seconds and (passed, elapsed)
        passed, elapsed = until(f"the rate has limited the clients for {seconds} s", measured)
        return passed / elapsed

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.ended.set()
        for run in self.runs:
            run.result()


def a_rate_is_the_clusters(cluster):
    fast, slow = cluster_user(cluster, "fast"), cluster_user(cluster, "slow")
    cluster.output("rate", "set", "account", "slow", "--requests", "40")

    def shares(*gateways):
        return [sample(gateway_metrics(cluster, i), 'cairn_rate_share{scope="account",name="slow",kind="requests"}') for i in gateways]
    with Load([client(cluster, 0, fast), client(cluster, 1, fast)]) as other, Load([client(cluster, 0, slow) for _ in range(2)]) as first:
        with Load([client(cluster, 1, slow) for _ in range(2)]) as second:
            with latency.limit("dividing a rate between gateways", 10):
                until("each gateway has half", lambda: shares(0, 1) == [20, 20])
            with ThreadPoolExecutor(2) as pool:
                both = sum(pool.map(lambda load: load.passed_per_second(3), (first, second)))
            true(28 <= both <= 54, f"{both} requests a second at two gateways")  # 40, and a second that may be saved up
            other.ended.set()
            other.runs[1].result()
            second.ended.set()
        cluster.tool("kill", "gateway2")  # while it wants its half
        with latency.limit("the share of a dead gateway", 10):
            until("the other has all", lambda: shares(0) == [40])
        alone = first.passed_per_second(2)
        true(28 <= alone <= 61, f"{alone} requests a second at one")
    equal({answer.status for _, answer in other.answers}, {200}, "the other account")
    refusals = {(answer.status, answer.code, answer.headers["retry-after"], answer.value("Message"))
                for _, answer in first.answers + second.answers if answer.status != 200}
    equal(refusals, {(503, "SlowDown", "1", "Please reduce your request rate: this account may make 40 requests a second.")}, "refusals")


def bytes_are_slowed(cluster):
    keys = cluster_user(cluster, "bytes")
    other = cluster.ask("key", "create", "bytes")
    cluster.output("rate", "set", "key", keys["access_key"], "--bytes-in", "1MiB", "--bytes-out", "1MiB")
    with latency.limit("a new rate at a gateway", 5):
        until("the gateway knows", lambda: f'name="{keys["access_key"]}"' in gateway_metrics(cluster, 0))
    body = pattern("body", 3 * MIB)
    equal(client(cluster, 0, other).put("bytes", "there", body).status, 200, "by the other key")

    def timed(call):
        began = time.monotonic()
        return call(client(cluster, 0, keys)), time.monotonic() - began
    with ThreadPoolExecutor(2) as pool:
        (put, put_s), (got, get_s) = pool.map(timed, (lambda s3: s3.put("bytes", "new", body), lambda s3: s3.get("bytes", "there")))
    true(put.status == 200 and got.body == body and min(put_s, get_s) > 1.9, f"{put} in {put_s} s, {got} in {get_s} s")
    true(client(cluster, 0, other).get("bytes", "new").body == body, "what was written slowly")
    metrics = gateway_metrics(cluster, 0)
    equal([sample(metrics, f'cairn_rate_used_total{{scope="key",name="{keys["access_key"]}",kind="bytes_{way}"}}')
           for way in ("in", "out")], [3 * MIB, 3 * MIB], "counted for this key alone")


def at_two_gateways(_world):
    def all_of_them(cluster):
        writers_reach_a_quota_and_never_pass_it(cluster)
        bytes_are_slowed(cluster)
        a_rate_is_the_clusters(cluster)
    with_cluster(all_of_them, nodes=3, disks=1, gateways=2)


CASES = {case.__name__: case for case in (the_verbs, lists_have_pages, accounts_and_users, soft_limits_warn, names_are_not_for_everybody,
                                          a_stop_lets_slowed_transfers_end, at_two_gateways)}

if __name__ == "__main__":
    run_cases("quotas", CASES)
