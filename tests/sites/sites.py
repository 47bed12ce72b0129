#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""A first site and its stand-by (docs/guides/sites.md): real servers, and a real cluster on either side.

    tests/sites/sites.py [CASE...]

CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import hashlib
import itertools
import json
import os
import random
import shutil
import subprocess
import threading
import time
import types

import botocore.exceptions

from tests.cluster.cluster_world import with_cluster
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.waiting import PATIENCE_SECONDS, until
from tests.replication.replica_world import MIB, Link, Partner, PartnerCluster, assert_equal, client, code_of, content, upload, versioned

PLAIN, KEPT, LOCKED = ({"Bucket": name} for name in ("plain", "kept", "locked"))
DOCUMENTS = ("get_bucket_versioning", "get_object_lock_configuration", "get_bucket_policy", "get_bucket_acl", "get_bucket_tagging",
             "get_bucket_cors", "get_bucket_lifecycle_configuration", "get_public_access_block", "list_bucket_metrics_configurations")
SPOILT = b"on its way"
BLOCK = b"<PublicAccessBlockConfiguration><RestrictPublicBuckets>true</RestrictPublicBuckets></PublicAccessBlockConfiguration>"


class Spoiling(Link):
    """While `spoils`, the bytes SPOILT do not arrive as they are."""
    spoils = False

    def carry(self, source, target, goes_there):
        def sendall(data):
            target.sendall(data.replace(SPOILT, SPOILT.upper()) if self.spoils else data)
        super().carry(source, types.SimpleNamespace(sendall=sendall, shutdown=target.shutdown), goes_there)


def now_ms():
    return time.time_ns() // 1000000


def site_of(store, what, holds):
    """Its status, once that holds."""
    def look():
        return holds(shown := store.ask("site", "status")) and shown
    return until(lambda: f"{what}: {store.ask('site', 'status')}", look)


def reached(store):
    """Nothing else is waited for: whatever is compared after this puts the cursor to the test."""
    moment = now_ms()
    return site_of(store, "the cursor passes this moment", lambda shown: (shown["cursor_ms"] or 0) > moment)


def held(store, words):
    return site_of(store, f"the cursor is held by '{words}'", lambda shown: words in (shown["held_by"] or ""))


def join(first, second, url=None):
    first.remote("far", url or second.url, second.keys)
    equal(first.ask("site", "add", "far")["role"], "first", "role")


def document(s3, name, bucket):
    try:
        return {key: value for key, value in getattr(s3, name)(Bucket=bucket).items() if key != "ResponseMetadata"}
    except botocore.exceptions.ClientError as error:
        return error.response["Error"]["Code"]


def buckets_of(store):
    return [row["name"] for row in store.ask("bucket", "list")["buckets"]]


def assert_alike(first, second):
    equal(buckets_of(second), buckets_of(first), "buckets")
    for bucket in buckets_of(first):
        assert_equal(content(first.boto, bucket), content(second.boto, bucket), bucket)
        for name in DOCUMENTS:
            equal(document(second.boto, name, bucket), document(first.boto, name, bucket), f"{name} of {bucket}")
    for noun in ("user", "group", "policy"):
        equal(second.ask(noun, "list"), first.ask(noun, "list"), f"{noun} list")


def user(store, name, policy, *more):
    made = store.ask("user", "create", name, "--policy", policy, *more)
    return made["access_key"], made["secret_key"]


def policy(bucket, effect, *actions):
    return json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": effect, "Principal": "*", "Action": actions, "Resource": f"arn:aws:s3:::{bucket}/*"}]})


def versioning(s3, bucket, status):
    s3.put_bucket_versioning(**bucket, VersioningConfiguration={"Status": status})


def empty(s3, bucket):
    for key, versions in content(s3, bucket["Bucket"]).items():
        for version in versions:
            s3.delete_object(**bucket, Key=key, VersionId=version["id"])


def refused(store, words, *verb):
    has(store.output(*verb, status=1), words, f"cairn {verb}")


def everything_is_mirrored(world):
    first, second = Partner(world, "first"), Partner(world, "second")
    link, seen, s3 = Link(second.port), [], first.boto
    link.watch = lambda data: seen.append(data) or True
    ann, bob = user(first, "ann", "readwrite"), user(first, "bob", "readonly", "--account", "root")
    first.ask("group", "create", "staff")
    anns = client(first.port, *ann)
    anns.create_bucket(Bucket="anns")
    anns.put_object(Bucket="anns", Key="hers", Body=b"hers", ACL="public-read")
    s3.create_bucket(**PLAIN)
    s3.create_bucket(**KEPT)
    versioned(s3, "locked", lock=True)
    for bucket, key in itertools.product((PLAIN, KEPT, LOCKED), ("stays", "changes", "goes")):
        s3.put_object(**bucket, Key=key, Body=os.urandom(70000), Tagging="a=b")
    s3.put_object_legal_hold(**LOCKED, Key="goes", LegalHold={"Status": "ON"})
    s3.put_object_lock_configuration(**LOCKED, ObjectLockConfiguration={  # which the versions of before do not get
        "ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 1}}})
    s3.put_bucket_tagging(**PLAIN, Tagging={"TagSet": [{"Key": "team", "Value": "a"}]})
    for name in ("one", "two"):
        s3.put_bucket_metrics_configuration(**PLAIN, Id=name, MetricsConfiguration={"Id": name})
    join(first, second, link.url)
    reached(second)
    assert_alike(first, second)
    equal(client(second.port, *ann).get_object(Bucket="anns", Key="hers")["Body"].read(), b"hers", "with her keys")

    link.cut()  # so that the stand-by sees only the end of each story
    moment = now_ms()
    versioning(s3, KEPT, "Enabled")
    for bucket in (PLAIN, KEPT, LOCKED):
        for body in (b"2", b"3"):
            s3.put_object(**bucket, Key="changes", Body=body)
        s3.delete_object_tagging(**bucket, Key="stays")
    s3.delete_object(**PLAIN, Key="goes")
    s3.delete_object(**KEPT, Key="goes")
    s3.put_object_legal_hold(**LOCKED, Key="goes", LegalHold={"Status": "OFF"})
    s3.delete_object(**LOCKED, Key="goes", VersionId=s3.head_object(**LOCKED, Key="goes")["VersionId"])
    upload(s3, "parts", (5 * MIB, 1), "kept")
    versioning(s3, KEPT, "Suspended")
    s3.put_object(**KEPT, Key="changes", Body=b"null again")
    s3.delete_object(**KEPT, Key="stays")
    s3.put_bucket_policy(**KEPT, Policy=policy("kept", "Deny", "s3:PutObject", "s3:DeleteObject", "s3:DeleteObjectVersion"))
    s3.delete_bucket_tagging(**PLAIN)
    s3.delete_bucket_metrics_configuration(**PLAIN, Id="one")
    empty(anns, {"Bucket": "anns"})
    anns.delete_bucket(Bucket="anns")
    s3.create_bucket(Bucket="anns")  # another one, of another owner
    s3.put_object(Bucket="anns", Key="hers", Body=b"root's")
    first.ask("user", "delete", "bob", "--force")
    first.ask("group", "delete", "staff")
    true(held(first, "does not answer")["cursor_ms"] <= moment, "the cursor stands while the link is cut")
    link.cut(False)
    shown = reached(second)
    equal([shown[name] for name in ("deletes_lost", "buckets_left", "failed")], [0, 0, 0], "what did not go well")
    assert_alike(first, second)
    equal(code_of(client(second.port, *bob).list_buckets), "InvalidAccessKeyId", "a deleted user")
    sent = b"".join(seen) + (first.log + second.log).encode()
    true(b"/_cairn/site" in sent and all(secret.encode() not in sent for secret in (ann[1], bob[1], second.keys[1])), "secrets")
    has(second.http("/metrics")[1], 'cairn_site_role{role="stand-by"} 1')
    equal(first.s3().request("PUT", "/kept/x", "", b"x", {"x-amz-cairn-mirror": "1"}).status, 503, "the mirror's header, past a Deny")
    first.stop()
    second.stop()


def a_stand_by_only_reads(world):
    first, second = Partner(world, "first"), Partner(world, "second", "--lifecycle-day", "1s")
    s3, there = first.boto, second.boto
    first.remote("self", first.url, first.keys)
    refused(first, "this site itself", "site", "add", "self")
    refused(first, "no remote", "site", "add", "far")
    first.remote("far", second.url, user(second, "own", "readwrite"))
    refused(first, "not its root keys", "site", "add", "far")
    first.remote("far", second.url, second.keys, "--replace")
    refused(first, "it has users", "site", "add", "far")
    second.ask("user", "delete", "own", "--force")
    there.create_bucket(Bucket="own")
    refused(first, "it has buckets", "site", "add", "far")
    there.delete_bucket(Bucket="own")

    s3.create_bucket(**PLAIN)
    s3.put_object(**PLAIN, Key="key", Body=b"x")
    s3.put_bucket_lifecycle_configuration(**PLAIN, LifecycleConfiguration={
        "Rules": [{"ID": "soon", "Status": "Enabled", "Filter": {}, "Expiration": {"Days": 1}}]})  # a second, at the stand-by
    s3.put_bucket_policy(**PLAIN, Policy=policy("plain", "Allow", "s3:GetObject"))
    account = {"x-amz-account-id": "0" * 12}
    equal(first.s3().request("PUT", "/v20180820/configuration/publicAccessBlock", "", BLOCK, account).status, 200, "root's block")
    first.ask("site", "add", "far")
    reached(second)
    has(second.s3().request("GET", "/v20180820/configuration/publicAccessBlock", "", b"", account).body.decode(), ">true<")
    equal(second.ask("lifecycle", "list")["buckets"][0]["state"], "asleep", "the rules of a stand-by")

    answer = second.s3().put("plain", "new", b"x")
    equal(answer.status, 403, "a client's write")
    has(answer.value("Message"), "cairn site promote")
    key, tags = {**PLAIN, "Key": "key"}, {"Tagging": {"TagSet": [{"Key": "a", "Value": "b"}]}}
    for call, arguments in ((there.delete_object, key), (there.create_multipart_upload, key), (there.put_object_tagging, key | tags),
                            (there.copy_object, {**PLAIN, "Key": "copy", "CopySource": key}), (there.create_bucket, KEPT),
                            (there.delete_bucket, PLAIN), (there.delete_bucket_policy, PLAIN), (there.put_bucket_tagging, PLAIN | tags),
                            (there.put_bucket_versioning, {**PLAIN, "VersioningConfiguration": {"Status": "Enabled"}})):
        equal(code_of(call, **arguments), "AccessDenied", call.__name__)
    equal(there.delete_objects(**PLAIN, Delete={"Objects": [{"Key": "key"}]})["Errors"][0]["Code"], "AccessDenied", "DeleteObjects")
    for verb in (("user", "create", "own"), ("lifecycle", "start", "plain"), ("site", "add", "far"), ("site", "remove"),
                 ("batch", "delete", "s3://plain/k")):
        refused(second, "is a standby", *verb)
    refused(first, "not a standby", "site", "promote")
    refused(first, "only one standby", "site", "add", "far")
    assert_alike(first, second)

    equal(first.ask("site", "remove"), {"role": "none"}, "after remove")
    equal(first.ask("replication", "status")["destinations"], [], "mirrors")
    refused(first, "it has buckets", "site", "add", "far")
    second.ask("site", "promote")
    second.ask("lifecycle", "start", "plain")
    until("the rules act once they are woken", lambda: code_of(there.get_object, **key) == "NoSuchKey")
    first.stop()
    second.stop()


def it_converges_alone(world):
    first, second = Partner(world, "first"), Partner(world, "second")
    link, s3 = Spoiling(second.port), first.boto
    s3.create_bucket(**PLAIN)
    s3.put_object(**PLAIN, Key="old", Body=SPOILT)
    link.spoils = True
    join(first, second, link.url)
    equal(held(second, "the bucket plain has failed versions")["cursor"], None, "the cursor while a version is missing")
    refused(second, "--force", "site", "promote")
    second.ask("quota", "set", "bucket", "plain", "--size", "1")  # to the sender the same as full disks
    link.spoils = False
    first.ask("replication", "resync", "plain", "--failed")
    equal(held(second, "QuotaExceeded")["cursor"], None, "the cursor while there is no room")
    second.ask("quota", "remove", "bucket", "plain")

    second.stop()
    s3.put_object(**PLAIN, Key="old", Body=b"while it was away")
    s3.create_bucket(**KEPT)
    versioning(s3, KEPT, "Suspended")
    s3.put_object(**KEPT, Key="key", Body=b"stale")
    user(first, "ann", "readonly")
    first.kill()
    second.keys = ("other-root", "other-root-secret")
    second.boto = client(second.port, *second.keys)
    second.start()
    first.start()
    equal(code_of(second.boto.create_bucket, Bucket="own"), "AccessDenied", "a stand-by after its restart")
    held(first, "not its root keys")
    has(first.output("status", "--verbose"), "not its root keys")
    first.remote("far", link.url, second.keys, "--replace")
    reached(second)
    assert_alike(first, second)
    an_overwrite_hides_nothing(first, second, link, in_its_turn=False)
    link.watch = lambda _data: True
    reached(second)
    an_overwrite_hides_nothing(first, second, link, in_its_turn=True)
    first.stop()
    second.stop()


def an_overwrite_hides_nothing(first, second, link, in_its_turn):
    """A null version is replaced by one that is a page of the journal further on and does not get through either: before its turn, or
    between the offer and the reading of its bytes."""
    s3, stopped, arm, offered, go_on = first.boto, [], threading.Event(), threading.Event(), threading.Event()

    def watch(data):
        if arm.is_set() and b"/kept/key?replica" in data:
            offered.set()
            go_on.wait(PATIENCE_SECONDS)
        return b"no way" not in data or stopped.append(data)
    link.watch = watch
    s3.put_object(**KEPT, Key="key", Body=b"no way")
    acknowledged = now_ms()
    held(second, "waits")
    if in_its_turn:
        arm.set()
        true(offered.wait(PATIENCE_SECONDS), "it is offered again")
    s3.delete_objects(**KEPT, Delete={"Objects": [{"Key": "filler"}] * 500})
    s3.put_object(**KEPT, Key="key", Body=b"no way either")
    go_on.set()
    until("the later one is tried", lambda: any(b"either" in data for data in stopped))
    contacts = set()
    shown = site_of(second, "two more rounds", lambda shown: contacts.add(shown["last_contact"]) or len(contacts) > 2)
    true(shown["cursor_ms"] <= acknowledged, "the cursor has passed a write, and the stand-by has what was before it")


def write_on(s3, writer, history):
    """Until the site is gone. history: by bucket and key, each write's hash, its version and when it was acknowledged."""
    chance = random.Random(writer)
    for count in itertools.count():
        bucket = chance.choice(("plain", "kept"))
        key, body = f"{writer}/{chance.choice((count, count % 3))}", os.urandom(chance.choice((10, 5000, 200000)))
        write = {"hash": hashlib.sha256(body).digest(), "ms": float("inf")}
        history.setdefault((bucket, key), []).append(write)
        try:
            write.update(version=s3.put_object(Bucket=bucket, Key=key, Body=body).get("VersionId"), ms=now_ms())
        except (botocore.exceptions.BotoCoreError, botocore.exceptions.ClientError):
            return
        time.sleep(0.02)


def history_check(s3, history, cursor_ms):
    """Returns how many writes were acknowledged before the cursor, and how many later."""
    def hash_of(**what):
        return hashlib.sha256(s3.get_object(**what)["Body"].read()).digest()

    for (bucket, key), writes in history.items():
        owed = [write for write in writes if write["ms"] < cursor_ms]
        if owed:
            true(hash_of(Bucket=bucket, Key=key) in [write["hash"] for write in writes[len(owed) - 1:]], f"{bucket}/{key} is older")
        for write in owed if bucket == "kept" else ():
            equal(hash_of(Bucket=bucket, Key=key, VersionId=write["version"]), write["hash"], f"a version of {key}")
    times = [write["ms"] for writes in history.values() for write in writes if write["ms"] != float("inf")]
    return sum(ms < cursor_ms for ms in times), sum(ms >= cursor_ms for ms in times)


def copy_of(store):
    """Returns what puts the store back to now."""
    store.stop()
    for folder in store.disks:
        subprocess.run(["cp", "-a", "--sparse=always", folder, folder + ".copy"], check=True)
    store.start()

    def restore():
        store.stop()
        for folder in store.disks:
            shutil.rmtree(folder)
            os.rename(folder + ".copy", folder)
        store.start()
    return restore


def pair(world, name):
    first, second = Partner(world, name), Partner(world, f"{name}-second")
    link = Link(second.port)
    first.boto.create_bucket(**PLAIN)
    first.boto.put_object(**PLAIN, Key="k", Body=name.encode())
    join(first, second, link.url)
    reached(second)
    return first, second, link


def waits_for(store, words):
    until(words, lambda: words in (store.destination("plain")["error"] or ""))


def a_site_that_goes_back_destroys_nothing(world):
    first, second, link = pair(world, "first")
    link.cut()
    first.boto.delete_object(**PLAIN, Key="k")
    first_back = copy_of(first)
    link.cut(False)
    first.boto.put_object(**PLAIN, Key="k", Body=b"later")
    user(first, "ann", "readonly")
    for _ in range(2):
        first.boto.put_object(**PLAIN, Key="more", Body=b"x")
        reached(second)
    first_back()
    held(first, "ahead of this site")
    waits_for(first, "was restored")
    equal((second.boto.get_object(**PLAIN, Key="k")["Body"].read(), len(second.ask("user", "list")["users"])), (b"later", 1),
          "the stand-by")
    second.ask("batch", "verify", "s3://plain")

    other, its_second, _ = pair(world, "other")
    its_back = copy_of(its_second)
    first.remote("far", its_second.url, its_second.keys, "--replace")
    waits_for(first, "not the store that was added")
    equal(its_second.boto.get_object(**PLAIN, Key="k")["Body"].read(), b"other", "the stand-by of another site")
    moment = now_ms()
    for _ in range(2):
        other.boto.put_object(**PLAIN, Key="lost", Body=b"x")
        reached(other)
    its_back()
    held(other, "has lost data")
    equal([row["id"] for row in other.ask("status")["problems"]], ["site_mirror_stopped"], "problems")
    true(its_second.ask("site", "promote")["cursor_ms"] < moment, "a cursor past what it has")


def the_first_site_is_lost(world):
    with_cluster(lambda cluster: rehearsal(world, cluster), PartnerCluster, nodes=3, disks=1, gateways=1)


def rehearsal(world, second):
    first, link, history = Partner(world, "first"), Link(second.port), {}
    writer, reader = user(first, "writer", "readwrite", "--account", "root"), user(first, "reader", "readonly", "--account", "root")
    first.boto.create_bucket(**PLAIN)
    versioned(first.boto, "kept")
    first.boto.put_object(**PLAIN, Key="contested", Body=b"old")
    join(first, second, link.url)
    threads = [threading.Thread(target=write_on, args=(client(first.port, *writer), number, history), daemon=True) for number in range(2)]
    for thread in threads:
        thread.start()
    until("some load", lambda: len(history) > 30)
    reached(second)
    link.watch = lambda data: not data.startswith(b"PUT ")  # a cursor that did not wait for objects would run on
    first.boto.delete_object(**PLAIN, Key="contested")
    held(second, "waits")
    first.kill()
    for thread in threads:
        thread.join()

    promoted = second.ask("site", "promote")
    before, after = history_check(second.boto, history, promoted["cursor_ms"])
    true(before > 25 and after > 0, f"{before} writes before the cursor, {after} after it")
    writes, reads = client(second.port, *writer), client(second.port, *reader)
    writes.put_object(**PLAIN, Key="contested", Body=b"new")
    equal(reads.get_object(**PLAIN, Key="contested")["Body"].read(), b"new", "what the reader reads")
    equal(code_of(reads.put_object, **PLAIN, Key="x", Body=b"x"), "AccessDenied", "what he may not")

    listed = [second.boto.list_object_versions(**bucket)["Versions"] for bucket in (PLAIN, KEPT)]
    link.watch = lambda _data: True
    first.start()
    first.boto.put_object(**PLAIN, Key="contested", Body=b"of the old first site")
    first.ask("user", "delete", "reader", "--force")
    site_of(first, "it knows that it is replaced", lambda shown: shown["role"] == "replaced")
    has(first.output("site", "status"), "REPLACED")
    until("both mirrors have tried", lambda: all("promoted" in (first.destination(name)["error"] or "") for name in ("plain", "kept")))
    equal([second.boto.list_object_versions(**bucket)["Versions"] for bucket in (PLAIN, KEPT)], listed, "versions since")
    equal(reads.get_object(**PLAIN, Key="contested")["Body"].read(), b"new", "the key that both have written")
    equal(second.ask("site", "status")["cursor"], promoted["cursor"], "the cursor since")
    first.stop()

    third = Partner(world, "third")  # the way back: an empty site, and the same once more
    join(second, third)
    reached(third)
    third.ask("site", "promote")
    history_check(third.boto, history, promoted["cursor_ms"])
    client(third.port, *writer).put_object(**PLAIN, Key="contested", Body=b"back")
    third.stop()


def paused_rules_stay_paused_after_a_promotion(world):
    first, second = Partner(world, "first", "--lifecycle-day", "2s"), Partner(world, "second", "--lifecycle-day", "2s")
    made = first.ask("account", "create", "acme")
    client(first.port, made["access_key"], made["secret_key"]).create_bucket(Bucket="paused")
    first.boto.create_bucket(Bucket="other")
    first.ask("account", "suspend", "acme", "--pause-lifecycle")
    first.boto.put_object(Bucket="paused", Key="k", Body=b"x")
    rules = {"Rules": [{"ID": "all", "Status": "Enabled", "Filter": {}, "Expiration": {"Days": 1}}]}
    join(first, second)
    reached(second)
    first.stop()
    second.ask("site", "promote")
    second.boto.put_object(Bucket="other", Key="k", Body=b"x")
    for bucket in ("paused", "other"):
        second.boto.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration=rules)
    until("the later object of root's bucket has expired", lambda: second.boto.list_objects_v2(Bucket="other")["KeyCount"] == 0)
    shown = second.ask("bucket", "show", "paused")
    equal((shown["objects"], shown["lifecycle_rules"]["paused"]), (1, True), "the suspended account's bucket")
    second.ask("account", "resume", "acme")
    until("its object has expired", lambda: second.boto.list_objects_v2(Bucket="paused")["KeyCount"] == 0)
    second.stop()


def a_speedtest_is_not_mirrored(world):
    first, second = Partner(world, "first"), Partner(world, "second")
    join(first, second)
    words = ["speedtest", "s3", "--size", "1KiB", "--concurrency", "1", "--force"]
    tester = world.spawn_any([*words, "--duration", "60s", "--admin", f"127.0.0.1:{first.admin_port}"],
                             env={"CAIRN_ACCESS_KEY": first.keys[0], "CAIRN_SECRET_KEY": first.keys[1]})
    until("the test bucket exists", lambda: buckets_of(first))
    reached(first)
    equal((len(buckets_of(first)), buckets_of(second)), (1, []), "buckets")
    second.remote("back", first.url, first.keys, "--accounts", "root")
    first.ask("site", "switch", "--reverse-remote", "back", "--yes")
    tester.stop()
    until("the former primary removes the test bucket", lambda: not buckets_of(first))
    equal(first.ask(*words)["skipped"], [{"part": "s3", "reason": "this site takes no writes from clients"}], "at the standby")


CASES = {case.__name__: case for case in (everything_is_mirrored, a_stand_by_only_reads, it_converges_alone,
                                          a_site_that_goes_back_destroys_nothing, the_first_site_is_lost,
                                          paused_rules_stay_paused_after_a_promotion, a_speedtest_is_not_mirrored)}

if __name__ == "__main__":
    run_cases("sites", CASES)
