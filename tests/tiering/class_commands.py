#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Remote classes as an operator sees them: `cairn class`, its refusals, status, usage, apply, and the manual's page, typed.

    tests/tiering/class_commands.py [CASE...]
"""
import json
import math
import os
import tarfile

from tests.cluster.cluster_world import BINARY
from tests.harness.manual import blocks
from tests.harness.past_program import program_of
from tests.harness.s3http import S3
from tests.minio.from_minio import path_with, type_in
from tests.replication.replica_world import replicate, rule, rules_put, versioned
from tests.tiering.move_checks import delete_all, put_many
from tests.tiering.tier_world import (MIB, CairnRemote, ClusterStore, MinioRemote, ServerStore, client, connected, equal, has, run_cases,
                                      tiered, true, until)

RELEASED = "34b47c5"
PLACE = ("--remote", "far", "--bucket", "tier")


def refused(store, words, *expected, status=1):
    has(store.text("class", "set", *words, status=status), list(expected), f"class set {words}")


def class_names(store):
    return [row["name"] for row in store.ask("class", "list")["classes"]]


def put_rule(remote, prefix, **actions):
    remote.boto.put_bucket_lifecycle_configuration(Bucket="tier", LifecycleConfiguration={"Rules": [
        {"ID": "tidy", "Status": "Enabled", "Filter": {"Prefix": prefix}, **actions}]})


def remote_replace(store, remote, *flags, status=0):
    keys = (f"access-key={remote.keys[0]}", f"secret-key={remote.keys[1]}")
    return store.text("remote", "add", "far", remote.link.url, *keys, "--replace", *flags, status=status)


def advised(store, name):
    return until(lambda: f"the status has {name}: {store.advice()}", lambda: store.advice().get(name))


def bad_input_is_refused(world):
    store, _ = connected(world)
    for words in (["COLD"], ["COLD", "2+1", *PLACE], ["COLD", "2+1", "--archive"]):
        refused(store, words, "either an erasure scheme", status=2)
    for option, values in (("--keep-deleted", ["7", "soon", "-1d", "9999d"]), ("--cost-per-gib-month", ["-1", "nan", "0,5"])):
        for value in values:
            refused(store, ["COLD", *PLACE, f"{option}={value}"], option, status=2)
    for prefix in ("/a", "a//b", "..", "a b", "a" * 256):
        refused(store, ["COLD", *PLACE, "--prefix", prefix], "the prefix must")
    refused(store, ["COLD", "--remote", "far"], "--bucket")
    refused(store, ["COLD", "--archive"], "there is no class COLD", "--remote")
    refused(store, ["COLD", "--remote", "absent", "--bucket", "tier"], "cairn remote list")
    refused(store, ["STANDARD", *PLACE], "bucket's own")
    has(store.text("class", "set", "GLACIER", "2+1"), ["without a restore", "Uploads cannot"], "a local class with an archival name")
    refused(store, ["GLACIER", *PLACE], "cairn class remove GLACIER")
    equal(class_names(store), ["STANDARD", "GLACIER"], "after the refusals")

    store.define()
    refused(store, ["COLD", "2+1"], "cairn class remove COLD")
    refused(store, ["OTHER", *PLACE], "COLD already uses")
    has(store.text("bucket", "class", "bucket", "COLD", status=1), "lifecycle transition", "a bucket's class")


def the_place_is_probed(world):
    store, remote = connected(world)
    refused(store, ["COLD", "--remote", "far", "--bucket", "absent"], "NoSuchBucket")
    for action, condition in (("s3:PutObject", lambda method, _: method == "PUT"), ("s3:GetObject", lambda method, _: method == "GET"),
                              ("s3:ListBucket", lambda _, path: "prefix=" in path),
                              ("s3:DeleteObject", lambda method, _: method == "DELETE")):
        equal(remote.boto.list_objects_v2(Bucket="tier")["KeyCount"], 0, "test objects that were left behind")
        remote.link.refuse(condition, 403, "AccessDenied")
        refused(store, ["COLD", *PLACE], action, "AccessDenied")
    remote.link.heal()
    remote.link.corrupt()
    refused(store, ["COLD", *PLACE], "wrong bytes")
    remote.link.cut()
    refused(store, ["COLD", *PLACE], "s3:PutObject", "far")
    store.remote("self", store.url, store.keys)
    refused(store, ["COLD", "--remote", "self", "--bucket", "bucket"], "this store itself")
    equal(class_names(store), ["STANDARD"], "after the refusals")
    equal([row["accounts"] for row in store.ask("remote", "list")["remotes"]], [None, None], "a refusal restricts no remote")

    remote.link.heal()
    put_rule(remote, "", Transitions=[{"Days": 30, "StorageClass": "GLACIER"}])
    refused(store, ["COLD", *PLACE], "'tidy'")
    remote.link.refuse(lambda _, path: "lifecycle" in path, 403, "AccessDenied")
    has(store.text("class", "set", "COLD", *PLACE), "could not be read", "keys that may not read the rules")


def the_settings_of_a_minio_bucket_are_checked(world):
    store, remote = connected(world, remote_type=MinioRemote)
    put_rule(remote, "logs/", Expiration={"Days": 30})
    for prefix in ([], ["--prefix", "logs/cold"]):
        refused(store, ["COLD", *PLACE, *prefix], "'tidy'", "remove the rule")
    equal(store.define("--prefix", "cold")["warnings"], [], "beside the rule")
    put_rule(remote, "", NoncurrentVersionExpiration={"NoncurrentDays": 1}, Expiration={"ExpiredObjectDeleteMarker": True})
    equal(store.define()["prefix"], "cold/", "with a rule that spares current objects")
    versioned(remote.boto, "locked", lock=True)
    remote.boto.put_object_lock_configuration(Bucket="locked", ObjectLockConfiguration={
        "ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 1}}})
    has(store.text("class", "set", "COLD", "--bucket", "locked"), ["noncurrent versions", "default retention"], "a locked bucket")


def tenants_cannot_reach_the_tier(world):
    store, remote = connected(world)
    user = store.ask("user", "create", "tenant", "--policy", "readwrite")
    keys = user["access_key"], user["secret_key"]
    tenant, raw = client(store.port, *keys), S3("127.0.0.1", store.port, *keys)
    versioned(tenant, "theirs")
    versioned(remote.boto, "spare")
    replicate(raw, rule("far", "spare"), bucket="theirs")
    refused(store, ["COLD", *PLACE], "another account's bucket theirs")
    tenant.delete_bucket_replication(Bucket="theirs")
    store.connect(remote, name="alias")
    store.define()
    refused(store, ["OTHER", "--remote", "alias", "--bucket", "tier"], "COLD already uses")
    true(rules_put(raw, rule("far", "tier"), bucket="theirs").status in (400, 403), "a tenant's rule into the tier")
    has(remote_replace(store, remote, "--accounts", "*", status=1), "class COLD uses this remote", "opening the remote")


def no_rule_writes_into_the_tier(world):
    """A tenant can use a second remote for the same service, and a user of root's account even the class's own."""
    store, remote = tiered(world)
    remote.boto.put_bucket_versioning(Bucket="tier", VersioningConfiguration={"Status": "Enabled"})
    versioned(remote.boto, "spare")
    body = store.put("key", MIB)
    store.move()
    bundle, = remote.bundles()
    store.connect(remote, name="alias")
    for bucket in ("tier", "spare"):
        store.ask("remote", "share", "far", bucket, "--accounts", "*")
    for name, through, account in (("tenant", "alias", []), ("backup", "far", ["--account", "root"])):
        user = store.ask("user", "create", name, "--policy", "readwrite", *account)
        keys = user["access_key"], user["secret_key"]
        s3 = client(store.port, *keys)
        versioned(s3, name)
        raw = S3("127.0.0.1", store.port, *keys)
        equal(rules_put(raw, rule(through, "tier"), bucket=name).code, "AccessDenied", "a rule into the tier")
        replicate(raw, rule(through, "spare"), bucket=name)
        s3.put_object(Bucket=name, Key=bundle, Body=b"overwritten")
        until("another bucket there gets its replica", lambda: remote.bundles("spare"))
        refused(store, ["OTHER", "--remote", "far", "--bucket", "spare"], "the replication of", "already uses this place")
    store.define()
    true(store.get("key") == body, "the tiered object")


def a_class_with_data_stays(world):
    store, remote = tiered(world, "--prefix", "cold", "--keep-deleted", "30d", "--archive")
    body = store.put("key", MIB)
    store.move()
    (bundle, size), = remote.bundles().items()
    equal([store.tier()[name] for name in ("versions", "bytes", "bundles", "stored_bytes")], [1, MIB, 1, size], "the totals")
    has(store.text("explain", "bucket", "key"), [f"tier/{bundle}", "need RestoreObject"], "explain")
    store.boto.restore_object(Bucket="bucket", Key="key", RestoreRequest={"Days": 1})
    until("the restore has ended", lambda: store.tier()["restored"] == 1)
    has(store.text("explain", "bucket", "key"), ["restored until", "a restored copy"], "explain after a restore")
    has(store.text("class", "remove", "COLD", status=1), "batch change-class", "removing it")
    refused(store, ["COLD", "--prefix", "other"], "holds data")
    has(store.text("remote", "remove", "far", "--force", status=1), "class COLD", "removing its remote")
    equal(store.define("--no-archive")["keep_deleted_seconds"], 30 * 86400, "an option that is left out")

    store.move(to="STANDARD")
    until("the bundle is dead", lambda: store.tier()["deleted_bytes"] == size)
    has(store.text("class", "list"), "delay (--keep-deleted) lasts until", "why it is kept")
    has(store.text("class", "remove", "COLD", status=1), "deleted data", "removing it too early")
    remote.link.cut()
    store.ask("class", "set", "COLD", "--keep-deleted", "0")
    until("the deletion waits for the remote", lambda: "not confirmed" in store.tier()["kept_because"])
    remote.link.heal()
    until("the bundle is deleted", lambda: store.tier()["bundles"] == 0)
    store.ask("class", "remove", "COLD")
    store.ask("remote", "remove", "far")
    equal((store.get("key") == body, remote.bundles()), (True, {}), "at the end")


def a_class_without_its_remote_is_removed(world):
    store, remote = tiered(world)
    store.define("--prefix", "other", name="OTHER")
    store.put("other", MIB)
    store.move(to="OTHER")
    delete_all(store, ["other"])
    last, *keys = put_many(store, 101, MIB)  # one request forgets 100 bundles
    store.move()
    remote.link.cut()
    delete_all(store, keys)
    until("the status names the way out", lambda: "guides/restore.md" in store.attempt("status", "--verbose").stdout)
    has(store.text("class", "remove", "COLD", "--force", status=1), "move its versions", "while a version is left")
    delete_all(store, [last])
    until("all bundles are dead", lambda: store.tier()["deleted_bundles"] == 101)
    has(store.text("status", "--verbose"), "cairn class remove COLD --force", "once no version is left")
    has(store.text("class", "remove", "COLD", status=1), "--force", "without force")
    has(store.text("class", "remove", "COLD", "--force"), "stays at the remote", "with force")
    equal((class_names(store), store.tier("OTHER")["bundles"]), (["STANDARD", "OTHER"], 1), "what is left")
    store.ask("class", "set", "OTHER", "--keep-deleted", "0")
    until("the deletion waits for the remote", lambda: "not confirmed" in store.tier("OTHER")["kept_because"])
    store.ask("class", "remove", "OTHER", "--force")
    store.ask("remote", "remove", "far")
    true(store.ask("fsck")["clean"], "fsck")


def the_status_names_the_fix(world):
    store, remote = tiered(world)
    store.put("key", MIB)
    store.move()
    remote.link.refuse(lambda *_: True, 403, "Denied\x1b[2J")
    fix = advised(store, "tier_unreadable")["command"]
    true("\x1b" not in store.attempt("status", "--verbose").stdout + store.text("class", "list"), "the remote's text is escaped")
    has(store.all_metrics(), ['cairn_tier_failing{class="COLD"} 1', f'cairn_tier_live_bytes{{class="COLD"}} {MIB}'], "metrics")
    with tarfile.open(store.ask("support", "bundle", "--output", os.path.join(world.base, "support.tar.gz"))["file"]) as archive:
        classes = archive.extractfile(next(name for name in archive.getnames() if name.endswith("classes.json")))
        equal(json.load(classes)["classes"][1]["state"], "unreadable", "the support bundle")
    remote.link.refuse(lambda method, _: method == "PUT")
    has(advised(store, "tier_unwritable")["text"], "InsufficientStorage", "a full remote")
    put_rule(remote, "", Expiration={"Days": 30})
    has(advised(store, "tier_endangered")["text"], "'tidy'", "a rule that was added later")
    remote.boto.delete_bucket_lifecycle(Bucket="tier")

    stranger = CairnRemote(world, name="stranger")
    has(remote_replace(store, stranger, status=1), "--moved", "a new URL")
    has(remote_replace(store, stranger, "--moved", status=1), "old settings were kept", "a bucket without the data")
    remote_replace(store, stranger, "--moved", "--force")
    equal(advised(store, "tier_unmarked")["command"], "cairn fsck", "another store")
    has(store.text(*fix.split()[1:]), "data may be missing", "a test that writes the marker again")
    remote.link.heal()
    remote_replace(store, remote, "--moved")
    equal(store.ask(*fix.split()[1:])["warnings"], [], "a test of the right store")
    has(store.text("status", "--verbose", "--wait", "120s"), "Tier          COLD", "after the fix")

    remote.link.hold(lambda *_: True)
    until("a test waits for the remote", lambda: remote.link.held)
    store.ask("class", "list")
    store.stop()


def usage_has_the_price_of_each_class(world):
    store, _ = tiered(world, "--cost-per-gib-month", "2", options=["--cost-per-gib-month", "10"])
    store.define("--prefix", "unpriced", name="UNPRICED")
    store.boto.create_bucket(Bucket="bucket-2")
    store.put("hot", MIB, bucket="bucket-2")
    for key, size in (("hot", MIB), ("cold", 2 * MIB), ("unpriced", MIB)):
        store.put(key, size)
    store.move("bucket/cold")
    store.move("bucket/unpriced", to="UNPRICED")
    for words, mean_prices in ((["--every", "hour"], [6, 10]), (["--name", "bucket"], [6]), (["--by", "account"], [6.8])):
        rows = store.ask("usage", "--since", "1h", *words)["usage"]
        equal([round(row["cost"] / row["gib_months"], 6) for row in rows], mean_prices, f"prices with {words}")
        equal({tier["class"]: tier["bytes"] for tier in rows[0]["tiers"]}, {"COLD": 2 * MIB, "UNPRICED": MIB}, f"tiers with {words}")
    has(store.text("usage"), "of which in COLD, at 2 per", "the table")
    store.move(to="STANDARD")
    row = store.ask("usage", "--since", "1h")["usage"][0]
    true("tiers" not in row and math.isclose(row["cost"], 10 * row["gib_months"]), f"after the move back: {row}")


def apply_defines_a_class(world):
    store, remote = connected(world)
    path = os.path.join(world.base, "cairn.yaml")

    def apply(settings, *flags, more="", status=0):
        with open(path, "w", encoding="utf-8") as file:
            file.write(f"s3: {store.url}\nremote_classes:\n  COLD: {{remote: far, {settings}}}\n{more}")
        return store.text("apply", path, *flags, status=status)

    settings = "bucket: tier, prefix: cold, archive: true, keep_deleted: 30d, cost_per_gib_month: 0.0036"
    has(apply("prefix: cold", "--dry-run", status=2), "needs 'remote' and 'bucket'", "no bucket")
    remote.boto.put_bucket_versioning(Bucket="tier", VersioningConfiguration={"Status": "Enabled"})
    has(apply(settings, "--yes"), "is versioned", "the probe's warning")
    true("COLD" not in apply(settings, "--dry-run"), "a second run has nothing to do")
    apply("bucket: tier, keep_deleted: 0", "--yes")
    equal([store.tier()[name] for name in ("prefix", "archive", "keep_deleted_seconds", "cost_per_gib_month")], ["cold/", True, 0, 0.0036],
          "only what the file names is changed")
    has(apply(settings, "--dry-run", more="buckets: {bucket: {class: COLD}}", status=2), "lifecycle transition", "a bucket's class")


def an_unfinished_upgrade_refuses(world):
    store, _ = connected(world, store_type=lambda world: ClusterStore(world, program=program_of(RELEASED), voters=1, nodes=3, gateways=1))
    body = store.put("key", MIB)
    voter, *others = (process["name"] for process in store.state()["processes"])
    store.tool("restart", voter, "--binary", BINARY)
    store.output("status", "--wait", "60s")
    refused(store, ["COLD", *PLACE], "need level 11", "cairn node list")
    equal((class_names(store), store.ask("usage")["usage"][0]["bytes"]), (["STANDARD"], MIB), "classes and usage at level 10")
    for name in others:
        store.tool("restart", name, "--binary", BINARY)
    until("the level has risen", lambda: store.attempt("class", "set", "COLD", *PLACE).returncode == 0)
    store.output("status", "--wait", "60s")
    store.move()
    equal((store.tier()["versions"], store.get("key") == body), (1, True), "an object of the previous release")


def the_page_is_typed(world):
    remote, store = CairnRemote(world), ServerStore(world)
    remote.boto.create_bucket(Bucket="cold-data")
    store.boto.create_bucket(Bucket="photos")
    body = store.put("2019/beach.jpg", MIB, bucket="photos")
    with open(os.path.join(world.base, "secret.txt"), "w", encoding="utf-8") as file:
        file.write(remote.keys[1])
    env = world.environment({"PATH": path_with(world), "CAIRN_ADMIN": store.admin, "CAIRN_ENDPOINT": store.url,
                             "CAIRN_ACCESS_KEY": store.keys[0], "CAIRN_SECRET_KEY": store.keys[1]})
    *steps, removal = blocks("docs/guides/storage-classes.md", "Tier data to another store")
    text = "\n".join(steps).replace("https://s3.example.com", remote.url).replace("=KEY", f"={remote.keys[0]}")
    true("https:" not in text, "the page names only the test's remote")
    has(type_in(world, text, env), ["in the class COLD", "of which in COLD"], "what the commands print")
    with open(os.path.join(world.base, "beach.jpg"), "rb") as file:
        true(file.read() == body, "the download")
    until("the class is empty", lambda: store.tier()["bundles"] == 0)
    type_in(world, removal, env)


if __name__ == "__main__":
    run_cases("tiering_classes", {case.__name__: case for case in (
        bad_input_is_refused, the_place_is_probed, the_settings_of_a_minio_bucket_are_checked, tenants_cannot_reach_the_tier,
        a_class_with_data_stays, the_status_names_the_fix, usage_has_the_price_of_each_class, apply_defines_a_class,
        an_unfinished_upgrade_refuses, the_page_is_typed, no_rule_writes_into_the_tier, a_class_without_its_remote_is_removed)})
