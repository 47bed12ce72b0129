"""The configurations of deploy/cdn before a gateway without a cache. Each case gets the site, a running proxy, and a client of that."""
import datetime
import functools
import gzip
import json
import time

from tests.caching.edge_world import S3, Load, configure, equal, has, ok, open_to_all, path_of, pattern, plain, same, true
from tests.caching.proxies import Haproxy, Nginx, Varnish
from tests.harness import latency
from tests.harness.waiting import until

ODD_KEYS = "plain", "a b+c%d", "ü/日本?#&=,", "a/../b", "a//b", "a/b", "x" * 1000
EVENTS = "ObjectCreated:*", "ObjectRemoved:*", "LifecycleExpiration:*", "ObjectAcl:Put", "ObjectTagging:*"
STALE_S = {Varnish: 1, Nginx: 0, Haproxy: 2}  # docs/reference/serve.md


def target(site, name):
    return next(found for found in site.ask("target", "list")["targets"] if found["name"] == name)


def purged_bucket(site, proxy, *settings):
    """A public bucket whose changes this Varnish is told of; it has had its greeting, which purges all of it."""
    bucket = site.bucket()
    open_to_all(site.home, bucket)
    if isinstance(proxy, Varnish):
        site.output("target", "add", bucket, "purge", f"http://127.0.0.1:{proxy.port}", *settings)
        events = "".join(f"<Event>s3:{event}</Event>" for event in EVENTS)
        ok(configure(site.home, bucket, "notification", f"<NotificationConfiguration><QueueConfiguration><Queue>arn:cairn:sqs::{bucket}:purge"
                                                        f"</Queue>{events}</QueueConfiguration></NotificationConfiguration>"))
        ok(site.home.put(bucket, "behind the greeting", b""))
        purges_await(site, bucket)
    return bucket


def purges_await(site, bucket):
    until("the purges are through", lambda: target(site, bucket)["waiting"] == 0)


def hit(s3, path, body, headers=None):
    until(f"a hit of {path[:80]}", lambda: same(plain(s3, path, headers), body, path[:80]).headers.get("x-cache") == "HIT")


def signed_requests_pass(site, proxy, s3):
    bucket = site.bucket()
    for key in ODD_KEYS:
        ok(s3.put(bucket, key, pattern(key, 1000), {"x-amz-meta-a_b": "c"}))
        same(s3.get(bucket, key), pattern(key, 1000), key)
        same(s3.get(bucket, key, {"range": "bytes=10-19"}), pattern(key, 1000)[10:20], key)
        equal(s3.stat(bucket, key).headers["x-amz-meta-a_b"], "c", "metadata")
        equal(plain(s3, path_of(bucket, key)).code, "AccessDenied", "a stranger after the owner")
    equal(s3.list_all(bucket), sorted(ODD_KEYS), "listing")
    parts = [pattern("part", 5 << 20), b"end"]
    ok(s3.multipart_put(bucket, "large", parts))
    same(s3.get(bucket, "large"), b"".join(parts), "an upload in parts")
    ok(s3.delete(bucket, "large"))
    equal(s3.get(bucket, "large").code, "NoSuchKey", "deleted")


def public_objects_ranges_and_revalidation(site, proxy, s3):
    bucket = site.bucket()
    open_to_all(site.home, bucket)
    body, path = pattern("public", 3000000), path_of(bucket, "k")
    etag = ok(site.home.put(bucket, "k", body)).headers["etag"]
    for _ in "cold", "warm":
        for wanted, part in ("2000000-2000009", body[2000000:2000010]), ("-5", body[-5:]), ("0-9", body[:10]):
            equal(same(plain(s3, path, {"range": "bytes=" + wanted}), part, wanted).status, 206, wanted)
        equal(plain(s3, path, {"range": "bytes=3000000-"}).status, 416, "a range behind the end")
        same(plain(s3, path, {"range": "bytes=0-9", "if-range": '"other"'}), body, "If-Range of another version")
        equal(plain(s3, path, {"if-none-match": etag}).status, 304, "If-None-Match")
        equal(plain(s3, path, {"if-match": '"other"'}).status, 412, "If-Match")
        hit(s3, path, body)
    if not isinstance(proxy, Haproxy):
        hit(s3, path, body[2000000:2000010], {"range": "bytes=2000000-2000009"})
    packed = gzip.compress(body)
    for key, stored, headers in [("empty", b"", {}), ("packed", packed, {"content-encoding": "gzip"}),
                                 *((key, pattern(key, 100), {}) for key in ODD_KEYS)]:
        ok(site.home.put(bucket, key, stored, headers))
        hit(s3, path_of(bucket, key), stored)
    ok(site.home.put(bucket, "private", b"x", {"cache-control": "no-store"}))
    equal({plain(s3, path_of(bucket, "private")).headers.get("x-cache") == "HIT" for _ in range(3)}, {False}, "hits of no-store")


def an_old_copy_is_revalidated_not_fetched(site, proxy, s3):
    bucket, body = site.bucket(), pattern("short", 1000000)
    open_to_all(site.home, bucket)
    ok(site.home.put(bucket, "k", body, {"cache-control": "max-age=1"}))
    hit(s3, path_of(bucket, "k"), body)
    sent = site.metric_of("gateway1", "cairn_s3_sent_bytes_total")
    until("it is revalidated", lambda: same(plain(s3, path_of(bucket, "k")), body, "k").headers["x-cache"] != "HIT")
    true(site.metric_of("gateway1", "cairn_s3_sent_bytes_total") - sent < len(body), "it was fetched again")


def a_signed_url_serves_its_signer_until_its_end(site, proxy, s3):
    bucket, body = site.bucket(), pattern("signed", 100000)
    path = path_of(bucket, "k")
    ok(site.home.put(bucket, "k", body))

    def user(name, *policy):
        site.output("user", "create", name + bucket, "--account", "root", *policy)
        key = site.ask("key", "create", name + bucket)
        return S3(s3.host, s3.port, key["access_key"], key["secret_key"])

    ann, bob = user("ann", "--policy", "readonly"), user("bob")
    url = s3.presign("GET", path, 600)
    same(plain(s3, url), body, "the signer")
    if not isinstance(proxy, Haproxy):
        hit(s3, url, body)
        hit(s3, url, body[5:10], {"range": "bytes=5-9"})
        equal(plain(s3, s3.presign("GET", path, 601)).headers["x-cache"], "HIT", "another URL of the same signer")
    true(same(plain(s3, ann.presign("GET", path, 600)), body, "another signer").headers.get("x-cache") != "HIT", "she got his copy")
    equal(plain(s3, bob.presign("GET", path, 600)).code, "AccessDenied", "a signer who may not")
    equal(plain(s3, url[:-8] + "0" * 8).code, "SignatureDoesNotMatch", "a wrong signature")
    for headers in {}, {"x-cairn-checked": "x"}, {"x-cairn-step": "check"}:
        equal(plain(s3, path, headers).code, "AccessDenied", f"no signature, {headers}")
    ok(site.home.put(bucket, "k", body[::-1]))
    same(plain(s3, url), body[::-1], "a new version, without a purge")
    began = datetime.datetime.now(datetime.UTC).replace(microsecond=0)
    short = s3.presign("GET", path, 8, when=began)
    for _ in range(2):
        same(plain(s3, short), body[::-1], "before its end")
    until("the gateway refuses the URL", lambda: plain(site.home, short, {"host": f"{s3.host}:{s3.port}"}).status == 403)
    equal(plain(s3, short).code, "AccessDenied", "after its end")


def changes(s3, path, wanted, since):
    """Seconds until the proxy gives this body or status."""
    until(f"{path[:80]} changes", lambda: wanted in ((answer := plain(s3, path)).body, answer.status))
    return time.monotonic() - since


def purge_by_key(site, proxy, s3):
    bucket, took = purged_bucket(site, proxy), []
    for key in ODD_KEYS:
        ok(site.home.put(bucket, key, b"old"))
    ok(site.home.put(bucket, "stays", b"old"))
    purges_await(site, bucket)
    hit(s3, path_of(bucket, "stays"), b"old")
    for key in ODD_KEYS:
        other_spelling = f"/{bucket}/" + "".join(f"%{byte:02x}" for byte in key.encode())
        hit(s3, path_of(bucket, key), b"old")
        hit(s3, other_spelling, b"old")
        ok(site.home.put(bucket, key, b"new"))
        since = time.monotonic()
        took += [changes(s3, path_of(bucket, key), b"new", since), changes(s3, other_spelling, b"new", since)]
    hit(s3, path_of(bucket, "plain"), b"new")
    ok(site.home.delete(bucket, "plain"))
    took.append(changes(s3, path_of(bucket, "plain"), 403, time.monotonic()))
    latency.expect("the slowest purge", max(took), 1)
    # This copy is older than all the others. As long as it has not expired, they were purged and did not expire either.
    equal(plain(s3, path_of(bucket, "stays")).headers["x-cache"], "HIT", "another key")
    equal(plain(s3, path_of(bucket, "stays"), {"x-forwarded-for": "192.0.2.1"}, "PURGE").status, 403, "a purge through another proxy")


def a_bucket_in_the_host_is_purged_too(site, proxy, s3):
    site.state_write({**site.state(), "domain": "s3.example.com"})  # the one that the file names; it is only ever a header
    site.tool("restart", "gateway1")
    bucket = purged_bucket(site, proxy)
    host = {"host": f"{bucket}.s3.example.com"}
    ok(site.home.put(bucket, "k", b"old"))
    purges_await(site, bucket)
    hit(s3, "/k", b"old", host)
    ok(site.home.put(bucket, "k", b"new"))
    purges_await(site, bucket)
    same(plain(s3, "/k", host), b"new", "after the purge")


def a_large_object_is_passed_on(site, proxy, s3):
    bucket, body = site.bucket(), pattern("large", (64 << 20) + 1)
    ok(site.home.put(bucket, "k", body))
    for _ in range(2):
        answer = plain(s3, s3.presign("GET", path_of(bucket, "k"), 600), {"range": "bytes=-9"})
        equal(same(answer, body[-9:], "its end").headers["x-cache"], "MISS", "X-Cache")


def purge_by_tag_and_bucket(site, proxy, s3):
    bucket, other = purged_bucket(site, proxy), purged_bucket(site, proxy)
    tags = {(bucket, "a"): "tags/album, tags/all", (bucket, "b"): "tags/all", (bucket, "c"): "tags/albums", (other, "a"): "tags/album"}
    for (where, key), names in tags.items():
        ok(site.home.put(where, key, b"x", {"x-amz-meta-cache-tags": names}))
    for change, wanted in [
        (lambda: ok(site.home.put(bucket, "tags/album", b"")), {(bucket, "a")}),
        (lambda: ok(site.home.put(bucket, "tags/all", b"")), {(bucket, "a"), (bucket, "b")}),
        (lambda: ok(plain(s3, f"/{bucket}/", method="PURGE")), {(bucket, "a"), (bucket, "b"), (bucket, "c")}),
    ]:
        for where in bucket, other:
            purges_await(site, where)
        for where, key in tags:
            hit(s3, path_of(where, key), b"x")
        change()
        with latency.limit("a purge by tag or bucket", 1):
            until("the purge", lambda: plain(s3, path_of(bucket, "a")).headers["x-cache"] == "MISS")
        purges_await(site, bucket)
        purged = {place for place in tags if place != (bucket, "a") and plain(s3, path_of(*place)).headers["x-cache"] == "MISS"}
        equal(purged | {(bucket, "a")}, wanted, "purged")


def purges_reach_every_cache_and_wait_for_one_that_is_away(site, proxy, s3):
    has(site.output("target", "add", "wrong", "purge", "http://127.0.0.1:1", "also=127.0.0.1:2", status=1), "a cache URL must look like")
    with Varnish(site.process("gateway1")).start() as second:
        bucket, both = purged_bucket(site, proxy, f"also=http://127.0.0.1:{second.port}"), (s3, site.client(second.port))
        site.output("target", "test", bucket)
        for body in b"one", b"two":
            ok(site.home.put(bucket, "k", body))
            purges_await(site, bucket)
            for client in both:
                same(plain(client, path_of(bucket, "k")), body, "after the purge")
                hit(client, path_of(bucket, "k"), body)
        second.stop()
        ok(site.home.put(bucket, "k", b"three"))
        until("the list names it", lambda: f":{second.port}: " in json.dumps(target(site, bucket)))
        same(plain(s3, path_of(bucket, "k")), b"three", "at the cache that runs")
        second.start()
        purges_await(site, bucket)


def reads_while_objects_change(site, proxy, s3):
    def public():
        client = site.client(proxy.port)
        return lambda path, headers: plain(client, path, headers)

    def signed():
        client = site.client(proxy.port)
        return lambda path, headers: plain(client, client.presign("GET", path, 600), headers)

    for getter, allowed_s in (public, STALE_S[type(proxy)]), (signed, 0):
        load = Load(site.home, purged_bucket(site, proxy) if getter is public else site.bucket())
        is_purged = getter is public and isinstance(proxy, Varnish)
        stale_s = load.run(getter, 15, purges_await=functools.partial(purges_await, site, load.bucket) if is_purged else None)
        ratio = sum(read[3] for read in load.reads) / len(load.reads)
        load.tell(f"{proxy.PROGRAM}, {getter.__name__}", ratio, stale_s)
        if is_purged:
            latency.expect("the oldest answer of Varnish after a write", stale_s, allowed_s)
            stale_s = load.stale_after_purges()
        true(stale_s <= allowed_s, f"stale by {stale_s} s")
        true(ratio > 0.2 or (getter is signed and isinstance(proxy, Haproxy)), "it hardly keeps anything")


EACH = [signed_requests_pass, public_objects_ranges_and_revalidation, a_signed_url_serves_its_signer_until_its_end,
        reads_while_objects_change]
CASES = {
    Varnish: [*EACH, an_old_copy_is_revalidated_not_fetched, purge_by_key, purge_by_tag_and_bucket,
              a_bucket_in_the_host_is_purged_too, a_large_object_is_passed_on, purges_reach_every_cache_and_wait_for_one_that_is_away],
    Nginx: [*EACH, an_old_copy_is_revalidated_not_fetched],
    Haproxy: EACH,
}
