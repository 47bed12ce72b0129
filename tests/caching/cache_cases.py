"""`cairn gateway --cache`, in a cluster of real processes. Each case gets the site with its cache running, and leaves it so."""
import functools
import os
import random
import shutil
import subprocess
import time

from tests.caching.edge_world import (BINARY, EDGE, Load, NeedsPrivilege, Site, allow_stale, configure, equal, has, ok, open_to_all,
                                      path_of, pattern, plain, same, stale_tag, true)
from tests.harness.waiting import until

MIB = 1 << 20


def noise(seed, size):
    return random.Random(seed).randbytes(size)


def warm(site, size=3 * MIB + 17):
    bucket, body = site.bucket(), noise(site.buckets, size)
    ok(site.home.put(bucket, "k", body))
    same(site.edge.get(bucket, "k"), body, "the first read")
    site.settle()
    return bucket, body


class LateRead(Exception):
    """A read of the cache took a second, so the gateway has asked the nodes instead, as docs/reference/serve.md says."""


def counts_misses(case):
    """Misses prove nothing after a late read. The case then begins again, with a gateway whose counters are zero.

    No failed assertion is repeated, and a gateway whose reads are always late fails the case."""
    def is_through(site):
        try:
            case(site)
        except LateRead:
            print("   a read of the cache was late: the case begins again", flush=True)
            site.edge_restart()
            return False
        return True
    return functools.wraps(case)(lambda site: until("a run without a late read of the cache", lambda: is_through(site)))


def missed(site):
    if site.count("late_reads_total") > 0:
        raise LateRead
    return site.count("miss_bytes_total")


def fetched(site, bucket, body, key="k"):
    """Reads it at the edge; returns how many bytes the nodes were asked for."""
    before = missed(site)
    same(site.edge.get(bucket, key), body, key)
    site.settle()
    return missed(site) - before


def kept(site, bucket, key):
    """Reads until the gateway answers by itself."""
    until("an answer is kept", lambda: "age" in ok(site.edge.get(bucket, key)).headers)


@counts_misses
def second_reads_and_their_ranges_stay_near(site):
    bucket, body = warm(site)
    before, chance = missed(site), random.Random(1)
    equal(fetched(site, bucket, body), 0, "bytes from the nodes")
    for _ in range(20):
        first = chance.randrange(len(body))
        last = chance.randrange(first, min(len(body), first + MIB))
        same(site.edge.get(bucket, "k", {"range": f"bytes={first}-{last}"}), body[first:last + 1], f"{first}-{last}")
    equal(missed(site), before, "bytes from the nodes")


@counts_misses
def sealed_objects_lie_there_as_ciphertext(site):
    bucket, plain_body = warm(site, 300000)
    body, chance = noise("sealed", MIB + 17), random.Random(2)
    ok(site.home.put(bucket, "sealed", body, {"x-amz-server-side-encryption": "AES256"}))
    true(fetched(site, bucket, body, "sealed") >= len(body), "bytes from the nodes")
    before = missed(site)
    for first, last in [(65519, 65520), (len(body) - 1, len(body) - 1)] + [sorted(chance.sample(range(len(body)), 2)) for _ in range(20)]:
        same(site.edge.get(bucket, "sealed", {"range": f"bytes={first}-{last}"}), body[first:last + 1], f"{first}-{last}")
    equal(missed(site), before, "bytes from the nodes")
    with open(site.file, "rb") as file:
        held = file.read()
    true(plain_body[1000:1032] in held, "a plain object is not found there either")
    true(not any(body[at:at + 32] in held for at in range(1000, len(body), 100000)), "plain bytes of a sealed object")


def changes_elsewhere_are_seen_at_once(site):
    bucket, body = warm(site, 200000)
    open_to_all(site.home, bucket)
    for _ in range(3):
        same(plain(site.edge, path_of(bucket, "k")), body, "public")
    ok(site.home.request("DELETE", f"/{bucket}", "policy="))
    equal(plain(site.edge, path_of(bucket, "k")).status, 403, "no longer public")
    ok(site.home.put(bucket, "k", body[::-1]))
    same(site.edge.get(bucket, "k"), body[::-1], "replaced")
    ok(site.home.delete(bucket, "k"))
    equal(site.edge.get(bucket, "k").status, 404, "deleted")


@counts_misses
def damage_costs_a_miss(site):
    def flip():
        with open(site.file, "r+b") as file:
            at = file.read().index(body[MIB:MIB + 32])
            file.seek(at)
            file.write(bytes([body[MIB] ^ 1]))

    for spoil in flip, lambda: os.truncate(site.file, 0):
        bucket, body = warm(site)
        errors = site.count("read_errors_total")
        spoil()
        true(fetched(site, bucket, body) > 0, "the damage was not seen")
        true(site.count("read_errors_total") > errors, "the damage was not counted")
        equal(fetched(site, bucket, body), 0, "bytes from the nodes once it is mended")


def a_bucket_may_allow_stale_reads(site):
    bucket = site.bucket()
    ok(allow_stale(site.home, bucket, 300))
    for key, size in ("inline", 3000), ("coded", 300000), ("empty", 0):
        old = noise(key, size)
        ok(site.home.put(bucket, key, old))
        kept(site, bucket, key)
        ok(site.home.put(bucket, key, b"new"))
        same(site.edge.get(bucket, key), old, "stale")
        equal(site.edge.stat(bucket, key).headers["content-length"], str(size), "HEAD agrees")
        for wanted, part in [("100-199", old[100:200]), ("-7", old[-7:])] if size else []:
            same(site.edge.get(bucket, key, {"range": "bytes=" + wanted}), part, "a range agrees")
        same(site.edge.get(bucket, key, {"cache-control": "no-cache"}), b"new", "no-cache")
        same(site.edge.get(bucket, key), b"new", "after no-cache")
    equal(plain(site.edge, path_of(bucket, "inline")).status, 403, "a stranger, of an answer that is kept")
    equal(site.edge.get(bucket, "later").status, 404, "not there yet")
    ok(site.home.put(bucket, "later", b"here"))
    same(site.edge.get(bucket, "later"), b"here", "an absence is not kept")


def own_writes_are_seen_at_once(site):
    bucket, edge = site.bucket(), site.edge
    ok(allow_stale(site.home, bucket, 300))
    ok(edge.put(bucket, "source", b"copied"))
    for name, change, body in [
        ("put", lambda: edge.put(bucket, "k", b"put"), b"put"),
        ("copy", lambda: edge.put(bucket, "k", b"", {"x-amz-copy-source": f"{bucket}/source"}), b"copied"),
        ("complete", lambda: edge.multipart_put(bucket, "k", [b"part"]), b"part"),
        ("delete", lambda: edge.delete(bucket, "k"), None),
        ("delete many", lambda: edge.delete_all(bucket, ["k"]), None),
        ("rename", lambda: edge.request("PUT", f"/{bucket}/other", "renameObject=", headers={"x-amz-rename-source": f"/{bucket}/k"}), None),
    ]:
        ok(edge.put(bucket, "k", b"old"))
        kept(site, bucket, "k")
        change()
        answer = edge.get(bucket, "k")
        equal(answer.body if answer.status == 200 else answer.status, body or 404, name)


def stale_ends_when_the_bucket_says(site):
    bucket = site.bucket()
    ok(allow_stale(site.home, bucket, 1))
    open_to_all(site.home, bucket)
    ok(site.home.put(bucket, "k", b"old"))
    for _ in range(3):
        same(plain(site.edge, path_of(bucket, "k")), b"old", "public")
    ok(site.home.put(bucket, "k", b"new"))
    ok(site.home.request("DELETE", f"/{bucket}", "policy="))
    time.sleep(1)  # the promise itself
    equal(plain(site.edge, path_of(bucket, "k")).status, 403, "the permission")
    same(site.edge.get(bucket, "k"), b"new", "the bytes")


def stale_answers_end_with_their_grant_or_bucket(site):
    """The answers would last for 300 seconds, which is longer than `until` waits."""
    block = b"<PublicAccessBlockConfiguration><RestrictPublicBuckets>true</RestrictPublicBuckets></PublicAccessBlockConfiguration>"

    def account_block(method, body=b""):
        return site.home.request(method, "/v20180820/configuration/publicAccessBlock", body=body, headers={"x-amz-account-id": "0" * 12})

    def made_again(bucket):
        ok(site.home.delete(bucket, "k"))
        ok(site.home.request("DELETE", f"/{bucket}"))
        return site.home.make_bucket(bucket)

    for change in (lambda bucket: site.home.request("DELETE", f"/{bucket}", "policy="), made_again, lambda _: account_block("PUT", block)):
        bucket = site.bucket()
        ok(allow_stale(site.home, bucket, 300))
        open_to_all(site.home, bucket)
        ok(site.home.put(bucket, "k", b"old"))
        until("an answer is kept", lambda: "age" in ok(plain(site.edge, path_of(bucket, "k"))).headers)
        ok(change(bucket))
        until("it is refused", lambda: plain(site.edge, path_of(bucket, "k")).status == 403)
    ok(account_block("DELETE"))


def a_tag_that_cannot_act_is_refused(site):
    bucket = site.bucket()
    for value in "301", "-1", "1.5", "5s", "", "99999999999":
        equal(allow_stale(site.home, bucket, value).code, "InvalidTag", repr(value))
    body = f"<CreateBucketConfiguration><Tags>{stale_tag('x')}</Tags></CreateBucketConfiguration>".encode()
    equal(site.home.request("PUT", "/tagged", body=body).code, "InvalidTag", "CreateBucket")
    body = f"<TagResourceRequest><Tags>{stale_tag('x')}</Tags></TagResourceRequest>".encode()
    equal(site.home.request("POST", f"/v20180820/tags/arn%3Aaws%3As3%3A%3A%3A{bucket}", body=body,
                            headers={"x-amz-account-id": "000000000000"}).code, "InvalidTag", "TagResource")


def refused(site, *options, status=1):
    token = site.ask("token", "create", "--role", "gateway")["token"]
    data = os.path.join(site.base, f"stranger{time.monotonic_ns()}")
    return site.join("gateway", token, "--name", os.path.basename(data), "--s3-listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0",
                     *options, data=data, expect=status)


def wrong_options_are_refused(site):
    has(refused(site, "--cache", site.cache), "is in use by another gateway")
    has(refused(site, "--cache", site.file), "' for the cache: ")
    for options, words in [(["--cache-size", "1G"], "requires --cache"),
                           (["--cache", "c", "--cache-size", "1M"], "between 16MiB and")]:
        done = subprocess.run([BINARY, "gateway", "--data", "d", *options], cwd=site.base, capture_output=True, text=True, check=False)
        has(done.stderr, words)


# ---- the longer cases ----

def own_changes_of_permissions_are_seen_at_once(site):
    bucket = site.bucket()
    account = {"x-amz-account-id": "000000000000"}
    block = b"<PublicAccessBlockConfiguration><RestrictPublicBuckets>true</RestrictPublicBuckets></PublicAccessBlockConfiguration>"
    ok(allow_stale(site.home, bucket, 300))
    ok(site.home.put(bucket, "k", b"x"))
    for change in (lambda: site.edge.request("DELETE", f"/{bucket}", "policy="),
                   lambda: site.edge.request("PUT", "/v20180820/configuration/publicAccessBlock", body=block, headers=account)):
        open_to_all(site.edge, bucket)
        until("an answer is kept", lambda: "age" in ok(plain(site.edge, path_of(bucket, "k"))).headers)
        ok(change())
        equal(plain(site.edge, path_of(bucket, "k")).status, 403, "status")
    ok(site.edge.request("DELETE", "/v20180820/configuration/publicAccessBlock", headers=account))


def a_stale_answer_holds_its_extents(site):
    """The extent of a deleted object is not freed at any time while the edge still answers with it, and is freed afterwards."""
    def freed():
        return sum(site.metric_of(name, "cairn_gc_extents_freed_total") for name in ("voter1", "gateway1", EDGE))

    site.edge_restart()  # answers of earlier cases hold the collector back
    bucket, body = site.bucket(), noise(5, MIB)
    ok(allow_stale(site.home, bucket, 25))
    ok(site.home.put(bucket, "k", body))
    until("earlier deletions are collected", lambda: site.metric_of("voter1", "cairn_gc_queue_items") == 0)
    until("an answer is kept", lambda: "age" in ok(site.edge.stat(bucket, "k")).headers)
    before = freed()
    ok(site.home.delete(bucket, "k"))
    same(site.edge.get(bucket, "k"), body, "the deleted object")

    def is_gone():
        """The counter is read first: if the answer is still given afterwards, nothing may have been freed."""
        count, answer = freed(), site.edge.get(bucket, "k")
        if answer.status == 404:
            return True
        same(answer, body, "the deleted object")
        equal(count, before, "extents freed while the answer is kept")
        return False

    until("it is gone", is_gone)
    until("it is collected", lambda: freed() > before and site.count("answers_bytes") == 0)


def without_nodes_only_reads_are_served(site):
    """A copy is stored, so it must not come from the cache."""
    bucket, body = warm(site)
    upload = ok(site.edge.request("POST", f"/{bucket}/copy", "uploads=")).value("UploadId")
    hits = site.count("hit_bytes_total")
    ok(site.edge.request("PUT", f"/{bucket}/copy", f"partNumber=1&uploadId={upload}",
                         headers={"x-amz-copy-source": f"{bucket}/k", "x-amz-copy-source-range": "bytes=1-2000000"}))
    equal(site.count("hit_bytes_total"), hits, "bytes of the copy from the cache")
    try:
        for node in 1, 2, 3:
            site.tool("stop", f"node{node}")
        same(site.edge.get(bucket, "k"), body, "without any node")
    finally:
        site.tool("up")
    until("both write again", lambda: all(s3.put(bucket, "again", body).status == 200 for s3 in (site.home, site.edge)))


@counts_misses
def the_cache_outlives_its_process(site):
    site.edge_restart()  # its label may have been cut off
    for how in "stop", "kill":
        bucket, body = warm(site)
        site.edge_restart(how=how)
        equal(fetched(site, bucket, body), 0, f"bytes from the nodes after a {how}")
    shutil.rmtree(site.cache)
    same(site.edge.get(bucket, "k"), body, "when the folder has vanished")
    site.edge_restart()
    equal(fetched(site, bucket, body), len(body), "bytes from the nodes into a new folder")


@counts_misses
def the_size_holds_and_what_is_read_stays(site):
    site.edge_restart("16MiB")
    hot, hot_body = warm(site, MIB)
    cold, cold_body = warm(site, MIB)
    for number in range(40):
        ok(site.home.put(hot, "other", noise(number, MIB)))
        fetched(site, hot, noise(number, MIB), "other")
        equal(fetched(site, hot, hot_body), 0, "bytes of the popular object from the nodes")
    equal(fetched(site, cold, cold_body), MIB, "bytes of the other from the nodes")
    true(os.path.getsize(site.file) <= 16 * MIB, "the file is larger than --cache-size")
    site.edge_restart()


@counts_misses
def a_full_disk_costs_misses(site):
    usual, small = site.cache, os.path.join(site.base, "small")
    os.makedirs(small, exist_ok=True)
    if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", small], capture_output=True, check=False).returncode != 0:
        raise NeedsPrivilege("no file system can be mounted here")
    try:
        site.cache = small
        site.edge_restart()
        bucket, body = warm(site)
        true(fetched(site, bucket, body) > 0 and site.count("write_errors_total") > 0, "the disk was not full")
        has(site.log_of(EDGE), "event=cache_write_failed")
    finally:
        site.cache = usual
        site.edge_restart()
        subprocess.run(["umount", small], check=True)


def the_cache_of_another_cluster_is_refused(site):
    other = Site()
    try:
        other.edge_restart()
        other.tool("stop", EDGE)
        has(refused(site, "--cache", other.cache), "is the cache of another cluster")
    finally:
        other.close()


def versions_parts_and_packed_objects(site):
    bucket = site.bucket()
    ok(configure(site.home, bucket, "versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"))
    parts = [noise(1, 5 * MIB), noise(2, 70001)]
    version = ok(site.edge.multipart_put(bucket, "k", parts)).headers["x-amz-version-id"]
    ok(site.edge.put(bucket, "k", b"newer"))
    packed = site.metric_of("voter1", "cairn_objects_packed_total")
    small = {f"s{number}": pattern(f"s{number}", 8000 - number) for number in range(600)}
    for key, body in small.items():
        ok(site.home.put(bucket, key, body))
    until("small objects are packed", lambda: site.metric_of("voter1", "cairn_objects_packed_total") > packed, 180)
    for _ in range(2):
        same(site.edge.request("GET", f"/{bucket}/k", f"versionId={version}"), b"".join(parts), "the version")
        same(site.edge.request("GET", f"/{bucket}/k", f"partNumber=2&versionId={version}"), parts[1], "its part")
        hits = site.count("hit_bytes_total")
        for key, body in small.items():
            same(site.edge.get(bucket, key), body, key)
        site.settle()
    true(site.count("hit_bytes_total") > hits, "no packed object came from the cache")


def reads_while_objects_change(site):
    def getter():
        s3 = site.gateway_s3(1)
        return lambda path, headers: s3.request("GET", path, headers=headers)

    for seconds in 0, 2:
        bucket = site.bucket()
        ok(allow_stale(site.home, bucket, seconds))
        load = Load(site.home, bucket)
        names = "hit_bytes_total", "miss_bytes_total", "stale_reads_total"
        before = [site.count(name) for name in names]
        stale_s = load.run(getter, 15)
        hit, miss, unasked = (site.count(name) - was for name, was in zip(names, before))
        load.tell(f"--cache, {seconds} s allowed, {unasked / len(load.reads):.1%} ask no voter", hit / (hit + miss), stale_s)
        true(stale_s <= seconds, f"stale by {stale_s} s")
        true(hit > miss and (unasked > 0) == (seconds > 0), "the cache did not act")


def veeams_capacity_is_never_stale(site):
    bucket, key = site.bucket(), ".system-d26a9498-cb7c-4a87-a44a-8ae204f5ba6c/capacity.xml"
    ok(allow_stale(site.home, bucket, 300))
    until("the disks report their space", lambda: site.edge.get(bucket, key).status != 503)
    for size in 100, 200, 300:
        ok(site.home.put(bucket, "k", bytes(size)))
        kept(site, bucket, "k")
        equal(ok(site.edge.get(bucket, key)).value("Used"), str(size), "Used")


FAST = [second_reads_and_their_ranges_stay_near, changes_elsewhere_are_seen_at_once, a_bucket_may_allow_stale_reads,
        own_writes_are_seen_at_once, stale_ends_when_the_bucket_says, a_tag_that_cannot_act_is_refused,
        sealed_objects_lie_there_as_ciphertext, damage_costs_a_miss, stale_answers_end_with_their_grant_or_bucket]
SLOW = [wrong_options_are_refused, own_changes_of_permissions_are_seen_at_once, the_cache_outlives_its_process,
        the_size_holds_and_what_is_read_stays, a_full_disk_costs_misses, the_cache_of_another_cluster_is_refused,
        versions_parts_and_packed_objects, a_stale_answer_holds_its_extents, reads_while_objects_change,
        veeams_capacity_is_never_stale, without_nodes_only_reads_are_served]
