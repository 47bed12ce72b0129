#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Restores of the metadata of a cluster that has remote storage classes. The remote is a second Cairn.

    tests/tiering/tiers.py [CASE...]
"""
import hashlib
import os

from tests.recovery.stores import ACCESS, MIB, SECRET, Cluster, run_cases
from tests.tiering.move_checks import is_ownership_known
from tests.tiering.tier_world import FaultLink, client, code_of, equal, fill, is_probe, put_parts, true, until, versioned


def boto(store):
    return client(int(store.endpoint().rpartition(":")[2]), ACCESS, SECRET)


class TieredCluster(Cluster):
    def __init__(self, world, defines=True):
        super().__init__(world)
        self.run("recovery", "export", self.recovery_file)
        self.remote = boto(world.vault)
        self.link = FaultLink(int(world.vault.endpoint().rpartition(":")[2]))
        self.remote.create_bucket(Bucket="tier")
        self.client().create_bucket(Bucket="plain")
        self.client().delete_object(Bucket="probe", Key="probe")
        if defines:
            self.connect()
            self.define()

    def client(self):
        return boto(self)

    def connect(self):
        self.run("remote", "add", "far", self.link.url, f"access-key={ACCESS}", f"secret-key={SECRET}")

    def define(self, name="COLD", *flags):
        self.run("class", "set", name, "--remote", "far", "--bucket", "tier", "--prefix", name, "--keep-deleted", "0", *flags)

    def put(self, key, size=300_000, bucket="plain", **settings):
        self.client().put_object(Bucket=bucket, Key=key, Body=os.urandom(size), **settings)

    def move_and_free(self, *sources, to="COLD"):
        for source in sources:
            self.change_class(source, to)
        until("the old shards are freed", lambda: self.ask("status")["gc_items"] == 0)

    def bundles(self):
        return [row["Key"] for row in self.remote.list_objects_v2(Bucket="tier")["Contents"] if not is_probe(row["Key"])]

    def tier(self):
        return next(row for row in self.ask("class", "list")["classes"] if row["name"] == "COLD")

    def contents(self, *buckets):
        """What a client can learn about the versions that have data, in the order of their listing."""
        s3 = self.client()
        return [described(s3, bucket, row) for bucket in buckets for row in s3.list_object_versions(Bucket=bucket).get("Versions", [])
                if row["Size"] > 0]

    def finish(self):
        equal(self.ask("metadata", "salvage", "--discard")["objects_back"], 0, "what a second salvage recovers")
        self.insist("fsck", "--read-tiers")
        equal(self.ask("metadata", "salvage")["bundles"], 0, "bundles that are not settled")


def described(s3, bucket, row):
    version = {"Bucket": bucket, "Key": row["Key"], "VersionId": row["VersionId"]}
    answer = s3.get_object(**version, ChecksumMode="ENABLED")
    parts = s3.get_object_attributes(**version, ObjectAttributes=["ObjectParts"]).get("ObjectParts")
    return {**answer, **version, "Body": hashlib.sha256(answer["Body"].read()).hexdigest(), "ResponseMetadata": None, "Parts": parts,
            "FirstPart": s3.head_object(**version, PartNumber=1)["ContentLength"], "Tags": s3.get_object_tagging(**version)["TagSet"],
            "StorageClass": answer.get("StorageClass") if row["Size"] > 8192 else "one that was in the metadata may be there again"}


def assert_same(found, wanted):
    for one, other in zip(found, wanted, strict=False):
        equal(one, other, "a version")
    equal(len(found), len(wanted), "versions")


def old_versions_and_their_clones_find_their_bundles(world):
    cluster = TieredCluster(world)
    fill(cluster.client())
    cluster.put("sealed", bucket="bucket", ServerSideEncryption="AES256")
    cluster.run("bucket", "clone", "bucket", "clone", "--wait")
    cluster.back_up()
    cluster.move_and_free("bucket", "clone")
    wanted = cluster.contents("bucket", "clone")
    cluster.link.bytes = 0
    _, report = cluster.restore()
    equal(report["findings"], [], "the findings")
    true(cluster.link.bytes < MIB, f"only indexes are read, not {cluster.link.bytes} bytes")
    cluster.finish()
    assert_same(cluster.contents("bucket", "clone"), wanted)


def newer_versions_come_back_from_bundles(world):
    cluster = TieredCluster(world)
    s3 = cluster.client()
    versioned(s3, "bucket", lock=True)
    cluster.back_up()
    for size in (2000, 300_000, 5000, 65 * MIB):
        cluster.put("history", size, "bucket", ServerSideEncryption="AES256", Metadata={"size": str(size)}, Tagging="a=b")
    cluster.put("held", bucket="bucket", ObjectLockLegalHoldStatus="ON", ContentType="text/plain")
    cluster.put("unversioned", 3000)
    put_parts(s3, "bucket", "parts", [os.urandom(5 * MIB + 1), b"end"], ChecksumAlgorithm="SHA256")
    put_parts(s3, "plain", "empty end", [os.urandom(5 * MIB), b""])
    put_parts(s3, "plain", "sealed parts", {3: os.urandom(5 * MIB), 7: b"end"}, ServerSideEncryption="AES256")
    s3.copy_object(Bucket="plain", Key="copy", CopySource="plain/sealed parts", ServerSideEncryption="AES256")
    cluster.move_and_free("bucket", "plain")
    cluster.put("history", bucket="bucket")
    wanted = cluster.contents("bucket", "plain")
    _, report = cluster.restore()
    equal((report["findings"], report["objects_back"]), ([], len(wanted)), "the report")
    assert_same(cluster.contents("bucket", "plain"), wanted)
    cluster.client().delete_object(Bucket="plain", Key="unversioned")
    cluster.finish()
    equal(code_of(cluster.client().get_object, Bucket="plain", Key="unversioned"), "NoSuchKey", "what was deleted after the first salvage")


def moves_back_and_onwards_are_followed(world):
    cluster = TieredCluster(world)
    cluster.define("COLDER")
    versioned(cluster.client(), "bucket")

    def put_all(name):
        for bucket in ("plain", "bucket"):
            for way in ("back", "onwards"):
                cluster.put(f"{way}/{name}", bucket=bucket, ServerSideEncryption="AES256")
    put_all("tiered before the backup")
    cluster.move_and_free("plain", "bucket")
    put_all("written before the backup")
    cluster.back_up()
    put_all("written after the backup")
    cluster.move_and_free("plain", "bucket")
    cluster.move_and_free("plain/back", "bucket/back", to="STANDARD")
    cluster.move_and_free("plain/onwards", "bucket/onwards", to="COLDER")
    wanted = cluster.contents("plain", "bucket")
    equal(cluster.restore()[1]["findings"], [], "the findings")
    cluster.finish()
    assert_same(cluster.contents("plain", "bucket"), wanted)
    equal(cluster.tier()["live_bytes"], 0, "what is left in the first class")


def a_class_that_is_newer_than_the_backup_is_defined_again(world):
    cluster = TieredCluster(world, defines=False)
    cluster.put("old")
    cluster.back_up()
    cluster.connect()
    cluster.define()
    cluster.client().create_bucket(Bucket="newer")
    cluster.put("key", bucket="newer")
    cluster.move_and_free("plain", "newer")
    *wanted, newer = cluster.contents("plain", "newer")
    cluster.restore()
    cluster.run("metadata", "salvage", "--discard")
    true(code_of(cluster.client().get_object, Bucket="plain", Key="old") is not None, "it cannot be read without its class")
    cluster.connect()
    cluster.define()
    true("bundle_unknown" in cluster.run("fsck", status=1).stdout, "fsck points to the bundles")
    cluster.link.cut()
    true("COLD" in cluster.run("metadata", "salvage", "--discard", status=1).stderr, "the salvage needs the remote")
    equal(cluster.ask("metadata", "salvage", "--partial")["tiers_away"], 1, "classes that were not searched")
    cluster.link.heal()
    equal(cluster.salvage()["objects_set_aside"], 1, "objects without a bucket")
    cluster.finish()
    assert_same(cluster.contents("plain"), wanted)
    equal(cluster.contents("cairn-salvage-1")[0]["Body"], newer["Body"], "what was set aside")


def damage(cluster, bundle, offset):
    data = bytearray(cluster.remote.get_object(Bucket="tier", Key=bundle)["Body"].read())
    data[offset] ^= 1
    cluster.remote.put_object(Bucket="tier", Key=bundle, Body=bytes(data))


def a_bundle_that_failed_its_verification_replaces_nothing(world):
    cluster = TieredCluster(world)
    cluster.define("COLDER")
    cluster.put("local")
    cluster.put("tiered")
    cluster.back_up()
    cluster.move_and_free("plain/tiered")
    cluster.link.corrupt(lambda method, path: method == "GET" and "COLDER" in path and not is_probe(path))
    cluster.change_class("plain", "COLDER", status=1)
    cluster.link.heal()
    failed = [bundle for bundle in cluster.bundles() if "COLDER" in bundle]
    true(failed, "the failed move has left bundles")
    for bundle in failed:
        for offset in range(0, cluster.remote.head_object(Bucket="tier", Key=bundle)["ContentLength"] - 10_000, 200_000):
            damage(cluster, bundle, offset)
    wanted = cluster.contents("plain")
    cluster.restore()
    cluster.finish()
    assert_same(cluster.contents("plain"), wanted)


def only_a_discard_gives_up_an_incomplete_version(world):
    cluster = TieredCluster(world)
    cluster.back_up()
    cluster.put("large", 65 * MIB)
    cluster.move_and_free("plain")
    _, damaged = cluster.bundles()
    damage(cluster, damaged, -50)
    _, report = cluster.restore()
    equal(([finding["key"] for finding in report["findings"]], report["bundles_damaged"]), (["large"], 1), "the report")
    equal((cluster.tier()["bundles"], cluster.tier()["deleted_bundles"]), (1, 0), "the bundles before the discard")
    cluster.run("metadata", "salvage", "--discard")
    until("the cluster knows whether it may delete", lambda: is_ownership_known(cluster.leader().admin))
    for destination in cluster.ask("metadata", "backup-destinations")["destinations"]:
        cluster.run("metadata", "forget-backups", destination["name"])
    until("only the bundle that cannot be read is left", lambda: cluster.bundles() == [damaged])


def an_archived_version_is_archived_again(world):
    cluster = TieredCluster(world)
    cluster.define("ARCHIVE", "--archive")
    cluster.put("key")
    wanted = cluster.contents("plain")[0]["Body"]
    cluster.back_up()
    cluster.move_and_free("plain", to="ARCHIVE")

    def restore_object():
        s3 = cluster.client()
        equal(code_of(s3.get_object, Bucket="plain", Key="key"), "InvalidObjectState", "the answer before RestoreObject")
        s3.restore_object(Bucket="plain", Key="key", RestoreRequest={"Days": 1})
        until("the object is restored", lambda: "expiry" in s3.head_object(Bucket="plain", Key="key")["Restore"])
        equal(cluster.contents("plain")[0]["Body"], wanted, "the contents")
    restore_object()
    _, report = cluster.restore()
    equal((report["findings"], report["lone_extents"]), ([], 0), "what is reported about the temporary copy")
    cluster.finish()
    restore_object()


def a_remote_that_is_down_does_not_keep_repair_paused(world):
    cluster = TieredCluster(world)
    cluster.put("key")
    cluster.move_and_free("plain")
    wanted, voter = cluster.contents("plain"), cluster.voters[0].kill()
    cluster.link.cut()
    world.run("metadata", "recover", "--data", voter.data, "--i-accept-data-loss")
    voter.start().ready()
    until("the salvage has run by itself", lambda: not cluster.ask("status")["needs_salvage"])
    cluster.link.heal()
    cluster.await_writes()
    cluster.run("metadata", "salvage", "--existing-only", "--discard")
    assert_same(cluster.contents("plain"), wanted)


if __name__ == "__main__":
    run_cases("tier_recovery", [
        old_versions_and_their_clones_find_their_bundles, newer_versions_come_back_from_bundles, moves_back_and_onwards_are_followed,
        a_class_that_is_newer_than_the_backup_is_defined_again, a_bundle_that_failed_its_verification_replaces_nothing,
        only_a_discard_gives_up_an_incomplete_version, an_archived_version_is_archived_again,
        a_remote_that_is_down_does_not_keep_repair_paused,
    ])
