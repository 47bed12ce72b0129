#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""What migration, tiering and replication share about a remote: listings, throttling, bandwidth, settings and who may write there.

    tests/remotes/remotes.py [CASE...]

The cases named mock_* use a MOCK, which imitates one documented or reported behavior of a service.
"""
import dataclasses
import http.server
import json
import os
import re
import shutil
import ssl
import subprocess
import threading
import time

from tests.harness.s3http import S3
from tests.harness.server_world import run_cases
from tests.migration.migration_world import MIB, CairnSource, Target, client, equal, has, true, until, version_rows, versioned
from tests.migration.mock_source import Handler, MockSource, Version, document, refusal
from tests.replication.replica_world import replicate, rule, rules_put
from tests.tiering.tier_world import CairnRemote, ClusterStore, FaultLink, ServerStore, tiered


def connected(world, source, *settings):
    target = Target(world)
    target.connect(source, *settings)
    return target


def add(target, name, url, keys, *more, status=0):
    return target.text("remote", "add", name, url, f"access-key={keys[0]}", f"secret-key={keys[1]}", *more, status=status)


def with_headers(answer, headers):
    return dataclasses.replace(answer, headers=headers)


def mock_googles_own_markers_are_followed(world):
    class Google(MockSource):
        def listing(self, query):
            names = {"marker": "key-marker", "generation-marker": "version-id-marker"}
            answer = super().listing({names.get(name, name): value for name, value in query.items() if name not in names.values()})
            body = re.sub(rb"VersionId", b"Generation", answer.body.replace(b"ListVersionsResult", b"ListBucketResult"))
            return dataclasses.replace(answer, body=body)
    versions = [Version(key, [b"x" * n], id=f"{n:08}-0000-4000-8000-000000000000") for key in "ab" for n in (3, 2, 1)]
    target = connected(world, Google(world, versions, page_rows=2))
    target.ask("migrate", "start", "old", "--wait")
    equal([(row["Key"], row["Size"]) for row in version_rows(target.boto)], [(key, n) for key in "ab" for n in (3, 2, 1)], "versions")


def mock_throttling_fails_nothing(world):
    """Only one object is throttled, so the source looks healthy. A damaged object gets fewer attempts than this."""
    source, refused = MockSource(world, [Version("key", [b"contents"])]), []
    target = connected(world, source)

    def throttle(key, _query):
        if key == "key" and len(refused) < 45:
            refused.append(key)
            return refusal(429, "TooManyRequests") if len(refused) % 2 else refusal(503, "SlowDown")
        return None
    target.ask("migrate", "start", "old", "--paused")
    source.intercept = throttle
    target.ask("migrate", "resume", "old", "--wait")
    equal(len(refused), 45, "refusals during the copy")
    refused.clear()
    target.ask("migrate", "verify", "old", "--bytes")
    equal(len(refused), 45, "refusals during the comparison")


def mock_a_plan_waits_for_retry_after(world):
    """A slow machine only makes the pause longer."""
    source, times = MockSource(world, [Version("key", [b"contents"])]), []
    refusals = iter([with_headers(refusal(503, "SlowDown"), {"Retry-After": 5}), refusal(500, "InternalError")])
    source.intercept = lambda _key, _query: times.append(time.monotonic()) or next(refusals, None)
    has(connected(world, source).text("migrate", "plan", "old"), ["throttled", "The data fits"])
    true(times[1] - times[0] >= 5, "the pause")


def mock_aws_regions_charges_and_pages_of_buckets(world):
    class Charging(MockSource):
        def answer(self, method, target, headers):
            pays = headers["x-amz-request-payer"] == "requester" and "x-amz-request-payer" in headers["Authorization"]
            return super().answer(method, target, headers) if pays else refusal(403, "AccessDenied")

    def buckets(key, query):
        if "max-buckets" not in query:
            return not key and not query and refusal(400, "InvalidRequest")
        name, more = query.get("continuation-token", "first"), "<ContinuationToken>second</ContinuationToken>"
        return document("ListAllMyBucketsResult", f"<Buckets><Bucket><Name>{name}</Name></Bucket></Buckets>{more * (name == 'first')}")
    source = Charging(world, [])
    source.intercept = buckets
    target = connected(world, source)
    has(target.text("migrate", "plan", "old", status=1), "AccessDenied")
    target.connect(source, "requester-pays=on", "--replace")
    target.ask("remote", "test", "old")
    equal([row["bucket"] for row in target.ask("migrate", "plan", "old")["buckets"]], ["first", "second"], "the buckets")
    source.intercept = lambda _key, _query: with_headers(refusal(301, "PermanentRedirect"), {"x-amz-bucket-region": "eu-west-1"})
    has(target.text("migrate", "plan", "old", "first", status=1), "region=eu-west-1")


def mock_trust_follows_the_system_bundle(world):
    own, other, bundle = (os.path.join(world.base, name) for name in ("own", "other", "bundle"))
    for path in (own, other):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", f"/CN={os.path.basename(path)}", "-addext",
                        "subjectAltName=IP:127.0.0.1", "-keyout", path + ".key", "-out", path], check=True, capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(own, own + ".key")
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    server.mock, server.socket = MockSource(world, []), context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    world.cleanup.callback(server.shutdown)
    environment = world.environment
    world.environment = lambda *more: environment(*more) | {"SSL_CERT_FILE": bundle}
    target = Target(world)
    for trusted, status in ((other, 1), (own, 0), (own, 0), (other, 1)):
        shutil.copy(trusted, bundle)
        add(target, "old", f"https://127.0.0.1:{server.server_port}", server.mock.keys, "--replace")  # This ends its connections.
        has(target.text("migrate", "plan", "old", status=status), "certificate" if status else "The data fits")


def total_bandwidth_caps_the_sum(world, store_type=ServerStore):
    """A slow machine only makes the work slower, so the lower bound always holds. A move sends its data, and reads it back."""
    store, remote = tiered(world, store_type=store_type)
    has(add(store, "far", remote.link.url, remote.keys, "--replace", "total-bandwidth=1", status=1), "'total-bandwidth' must be")
    add(store, "far", remote.link.url, remote.keys, "--replace", "total-bandwidth=512KiB")
    store.ask("remote", "test", "far")  # A gateway now replicates with the new settings.
    for s3, bucket in ((remote.boto, "old"), (remote.boto, "copy"), (store.boto, "replicated")):
        versioned(s3, bucket)
    remote.boto.put_object(Bucket="old", Key="key", Body=os.urandom(MIB))
    replicate(S3("127.0.0.1", store.port, *store.keys), rule("far", "copy"), bucket="replicated")
    store.put("key", MIB)
    began = time.monotonic()
    store.put("key", MIB, bucket="replicated")
    store.ask("migrate", "start", "far", "old")
    store.move()
    store.ask("migrate", "status", "far", "--wait")
    until("the replica", lambda: remote.bundles("copy"))
    true(time.monotonic() - began > 7.5, "four transfers of two seconds each")


def total_bandwidth_holds_in_a_cluster(world):
    total_bandwidth_caps_the_sum(world, ClusterStore)


def new_keys_of_a_tier_are_tried(world):
    store, remote = tiered(world)
    body = store.put("key", MIB)
    store.move()

    def replace(keys, *more, status=0):
        return add(store, "far", remote.link.url, keys, "--replace", *more, status=status)
    has(replace((remote.keys[0], "mistyped"), status=1), ["old settings were kept", "class COLD", "SignatureDoesNotMatch"])
    user = remote.ask("user", "create", "next", "--account", "root", "--policy", "readwrite")
    keys = user["access_key"], user["secret_key"]
    true(store.get("key") == body, "the object after the refusal")
    replace(keys, "bandwidth=50MiB")
    has(store.text("remote", "list"), "bandwidth=50MiB")
    remote.link.cut()
    has(replace(keys, "parallel=2"), "no longer apply: bandwidth=50MiB", "a change of limits during an outage")
    replace(keys, "region=far", f"proxy=http://user:unsaid@127.0.0.1:{remote.port}", "session-token=unsaid", "--force")
    row, = store.ask("remote", "list")["remotes"]
    equal(row["settings"], {"region": "far", **dict.fromkeys(("access-key", "secret-key", "proxy", "session-token"))}, "the settings")
    true("unsaid" not in json.dumps(row), "secrets")


def tenant_of(target, name):
    user = target.ask("user", "create", name, "--policy", "readwrite")
    keys = user["access_key"], user["secret_key"]
    s3 = client(target.port, *keys)
    versioned(s3, name)
    return s3, S3("127.0.0.1", target.port, *keys)


def a_second_address_does_not_bypass_an_owner(world):
    source = CairnSource(world)
    target = connected(world, source)
    add(target, "alias", f"http://localhost:{source.port}", source.keys)
    (_, acme), (_, beta) = tenant_of(target, "acme"), tenant_of(target, "beta")
    replicate(acme, rule("old", "copy"), bucket="acme")
    equal(rules_put(beta, rule("alias", "copy"), bucket="beta").code, "AccessDenied", "another account")
    replicate(acme, rule("alias", "copy"), bucket="acme")
    target.ask("remote", "share", "alias", "copy", "--accounts", "beta")
    replicate(beta, rule("alias", "copy"), bucket="beta")


def forbid_versions(link):
    link.refuse(lambda _, path: "?versions" in path, 403, "AccessDenied")


def a_second_address_does_not_open_a_source_or_tier(world, may_list=True, has_marker=True):
    store, remote = tiered(world)
    if not has_marker:
        for row in remote.boto.list_objects_v2(Bucket="tier")["Contents"]:
            remote.boto.delete_object(Bucket="tier", Key=row["Key"])
    remote.boto.put_bucket_versioning(Bucket="tier", VersioningConfiguration={"Status": "Enabled"})
    versioned(remote.boto, "ledger")
    remote.boto.put_object(Bucket="ledger", Key="first", Body=b"text")
    true("other account" not in store.text("migrate", "plan", "far", "ledger"), "a plan without tenants")
    store.connect(remote, name="twin")
    alias = FaultLink(remote.port)
    if not may_list:
        forbid_versions(alias)
    add(store, "alias", alias.url, remote.keys)
    s3, raw = tenant_of(store, "acme")
    replicate(raw, rule("alias", "ledger"), bucket="acme")
    s3.delete_bucket_replication(Bucket="acme")
    for command in ("plan", "start"):
        has(store.text("migrate", command, "far", "ledger"), ["'twin' leads to the same store", "has been a replication destination"])
    for bucket, reason in (("ledger", "source of a migration"), ("tier", "holds a storage class")):
        replicate(raw, rule("alias", bucket), bucket="acme")
        s3.put_object(Bucket="acme", Key="key", Body=b"the tenant's")
        until("the rule is held", lambda reason=reason: reason in store.text("replication", "status", "acme"))
        true("key" not in remote.bundles(bucket), f"a replica in {bucket}")


def a_second_address_that_cannot_list_opens_nothing(world):
    a_second_address_does_not_open_a_source_or_tier(world, may_list=False)


def a_lost_marker_does_not_open_a_tier(world):
    a_second_address_does_not_open_a_source_or_tier(world, has_marker=False)


def the_same_name_at_another_store_is_no_obstacle(world):
    store, remote = tiered(world)
    other = CairnRemote(world, name="other")
    other.boto.put_bucket_versioning(Bucket="tier", VersioningConfiguration={"Status": "Enabled"})
    for side in (remote, other):
        versioned(side.boto, "ledger")
    remote.boto.put_object(Bucket="ledger", Key="first", Body=b"text")
    store.ask("migrate", "start", "far", "ledger")
    store.connect(other, name="other")
    s3, raw = tenant_of(store, "acme")
    for key in ("by a listing", "by its identity"):
        for bucket in ("ledger", "tier"):
            replicate(raw, rule("other", bucket), bucket="acme")
            s3.put_object(Bucket="acme", Key=key, Body=b"the tenant's")
            until(f"{bucket} is told apart {key}", lambda key=key, bucket=bucket: key in other.bundles(bucket))
        forbid_versions(other.link)


CASES = (mock_googles_own_markers_are_followed, mock_throttling_fails_nothing, mock_a_plan_waits_for_retry_after,
         mock_aws_regions_charges_and_pages_of_buckets, mock_trust_follows_the_system_bundle, total_bandwidth_caps_the_sum,
         total_bandwidth_holds_in_a_cluster, new_keys_of_a_tier_are_tried, a_second_address_does_not_bypass_an_owner,
         a_second_address_does_not_open_a_source_or_tier, a_second_address_that_cannot_list_opens_nothing,
         a_lost_marker_does_not_open_a_tier, the_same_name_at_another_store_is_no_obstacle)

if __name__ == "__main__":
    run_cases("remotes", {case.__name__: case for case in CASES})
