#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Version ids and ETags of a real MinIO after its migration: wherever Cairn prints, parses or copies them."""
import json
import os
import urllib.error
import urllib.request

from tests.backup import backup
from tests.events import event_world
from tests.events.changes import lines
from tests.harness import inventories
from tests.harness.server_world import run_cases
from tests.harness.waiting import until
from tests.jobs.inventory import ended
from tests.jobs.jobs import batch, counts, list_write, report_lines
from tests.migration.migration_world import (KMS_KEY, Minio, Partner, Target, assert_same_bucket, client, code_of, days, equal, fill, has,
                                             true, version_rows, versioned)
from tests.migration.mock_source import MockSource, Version
from tests.replication import replica_world
from tests.sites import sites

BUCKET, KEY = {"Bucket": "bucket"}, {"Bucket": "bucket", "Key": "key"}
UNKNOWN = "7f1c9b1e-52f0-4d0f-9a37-1f0f5dbb7c55"


def ids_of(s3, **listing):
    return [row["VersionId"] for row in version_rows(s3, **listing)]


def states(store):
    return [row["state"] for row in store.ask("migrate", "status")["migrations"]]


def paused(world):
    """The source's key has three versions and then a delete marker. Their ids are returned oldest first."""
    source, target = Minio(world), Target(world)
    versioned(source.boto, lock=True)
    ids = [source.boto.put_object(**KEY, Body=b"%d" % number, Tagging=f"number={number}")["VersionId"] for number in range(3)]
    ids.append(source.boto.delete_object(**KEY)["VersionId"])
    target.connect(source)
    target.ask("migrate", "start", "old", "--paused")
    return source, target, ids


def complete(target):
    target.ask("migrate", "resume", "old", "--wait")
    target.ask("migrate", "verify", "old")
    target.ask("migrate", "finish", "old")


def requests_use_them(world):
    source, target, ids = paused(world)
    complete(target)
    source.stop()
    s3, raw, first = target.boto, target.s3(), {**KEY, "VersionId": ids[0]}
    equal(ids_of(s3, page=1), ids[::-1], "pages of one version")
    for answer in (s3.get_object(**first), s3.head_object(**first), s3.get_object_tagging(**first), s3.delete_object_tagging(**first),
                   s3.put_object_tagging(**first, Tagging={"TagSet": []}), s3.get_object_attributes(**first, ObjectAttributes=["ETag"])):
        equal((answer["VersionId"], answer.get("ReplicationStatus")), (ids[0], None), f"the id in {answer}")
    equal(raw.get("bucket", "key").headers["x-amz-version-id"], ids[3], "the current delete marker")
    equal(raw.request("GET", "/bucket/key", f"versionId={ids[3]}").status, 405, "the marker by its id")
    copy = s3.copy_object(**BUCKET, Key="z", CopySource=first)
    equal((copy["CopySourceVersionId"], len(copy["VersionId"])), (ids[0], 32), "a copy gets an id of its own")
    upload = {**KEY, "UploadId": s3.create_multipart_upload(**KEY)["UploadId"]}
    equal(s3.upload_part_copy(**upload, PartNumber=1, CopySource=first)["CopySourceVersionId"], ids[0], "a copied part")
    s3.put_object_retention(**first, Retention={"Mode": "GOVERNANCE", "RetainUntilDate": days(1)})
    equal(code_of(lambda: s3.delete_object(**first)), "AccessDenied", "a locked version")

    def after(marker):
        listed = s3.list_object_versions(**BUCKET, Prefix="key", KeyMarker="key", VersionIdMarker=marker)
        return [row["VersionId"] for row in listed["Rows"]]
    equal(after(ids[2]), [ids[1], ids[0]], "an id as the marker")
    marker = s3.list_object_versions(**BUCKET, MaxKeys=2)["NextVersionIdMarker"]
    equal(s3.delete_object(**KEY, VersionId=ids[2])["VersionId"], ids[2], "a delete")
    equal(after(marker), [ids[1], ids[0]], "the page after a deleted version")
    deleted = s3.delete_objects(**BUCKET, Delete={"Objects": [{"Key": "key", "VersionId": ids[3]}]})["Deleted"]
    equal((deleted[0]["DeleteMarkerVersionId"], s3.head_object(**KEY)["VersionId"]), (ids[3], ids[1]), "without the marker")
    equal([code_of(lambda text=text: s3.get_object(**KEY, VersionId=text)) for text in (UNKNOWN, "non sense")],
          ["NoSuchVersion", "InvalidArgument"], "other ids")
    versioned(s3, "ordinary")
    equal(code_of(lambda: s3.list_object_versions(Bucket="ordinary", KeyMarker="key", VersionIdMarker=UNKNOWN)), "InvalidArgument",
          "a foreign marker in an ordinary bucket")
    has(target.text("explain", "ordinary", "key", "--version-id", UNKNOWN, status=1), ["version id is invalid"], "explain there")
    listed = list_write(world, f"ordinary,key,{UNKNOWN}\n")
    has(target.text("batch", "delete", "--from", listed, status=1), ["invalid version id"], "a job's list there")


def long_ids_need_a_migration(world):
    """The source is a mock, because no store that runs here has such ids."""
    def answers(bucket, version):
        named = {"Key": "key", "VersionId": version}
        codes = [code_of(call, Bucket=bucket, **named) for call in (s3.get_object, s3.get_object_tagging, s3.delete_object_tagging)]
        codes.append(code_of(s3.copy_object, **BUCKET, Key="copy", CopySource={"Bucket": bucket, **named}))
        return set(codes), code_of(s3.delete_object, Bucket=bucket, **named)

    def batch_errors(bucket, version):
        answer = s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": "key", "VersionId": version}]})
        return [row["Code"] for row in answer.get("Errors", [])]

    target, ids = Target(world), [f"{number}{'aB' * 20}+/" for number in range(3)]
    s3 = target.boto
    target.connect(MockSource(world, [Version("key", [b"content"], version) for version in ids[:2]]))
    target.ask("migrate", "start", "old", "--paused")
    complete(target)
    equal((answers("bucket", ids[2]), batch_errors("bucket", ids[2])), (({"NoSuchVersion"}, None), []), "a migrated bucket")
    versioned(s3, "versioned")
    s3.create_bucket(Bucket="plain")
    s3.put_object(Bucket="plain", Key="key")
    for bucket in ("versioned", "plain"):
        equal((answers(bucket, ids[2]), batch_errors(bucket, ids[2])), (({"InvalidArgument"}, "InvalidArgument"), ["InvalidArgument"]),
              bucket)
    partner = Partner(world, "partner")
    versioned(partner.boto)
    target.remote("partner", partner.url, partner.keys)
    replica_world.replicate(target.s3(), replica_world.rule("partner", everything=True, existing=True))
    s3 = partner.boto
    until("both versions are replicated", lambda: ids_of(s3) == ids[:2])
    equal((answers("bucket", ids[0]), batch_errors("bucket", ids[1])), (({None}, None), []), "replicas in an ordinary bucket")


def anonymous_status(target, version):
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"{target.url}/bucket/key?versionId={version}") as answer:
            return answer.status
    except urllib.error.HTTPError as error:
        return error.code


def policies_see_them(world):
    _, target, ids = paused(world)
    complete(target)
    reading = {"Principal": "*", "Action": "s3:GetObjectVersion", "Resource": "arn:aws:s3:::bucket/*"}
    denials = [{**reading, "Effect": "Deny", "Condition": {"StringEquals": condition}}
               for condition in ({"s3:VersionId": ids[0]}, {"s3:ExistingObjectTag/number": "1"})]
    target.boto.delete_public_access_block(**BUCKET)
    target.boto.put_bucket_policy(**BUCKET,
                                Policy=json.dumps({"Version": "2012-10-17", "Statement": [{**reading, "Effect": "Allow"}, *denials]}))
    equal([anonymous_status(target, version) for version in ids[:3]], [403, 403, 200], "denied by id, denied by tag, and allowed")


def events_and_jobs_show_them(world):
    _, target, ids = paused(world)
    up, raw, hook = target, target.s3(), event_world.Hook()
    arn = target.ask("target", "add", "hook", "webhook", hook.url)["arn"]
    rule = event_world.rule(arn, "ObjectCreated:*", "ObjectRemoved:*", "ObjectAccessed:*")
    equal((event_world.configure(raw, "bucket", rule).status, lines(up, "feed")), (200, []), "a rule and a reader")
    has(target.text("batch", "delete", "--from", "s3://bucket", status=1), "being migrated", "a job before the finish")
    has(target.text("bucket", "snapshot", "bucket", "frozen", status=1), "being migrated", "a snapshot before the finish")
    complete(target)
    target.boto.delete_object(**KEY, VersionId=ids[0])
    target.boto.head_object(**KEY, VersionId=ids[1])
    equal([record["s3"]["object"]["versionId"] for record in hook.records(2)], ids[:2], "events: none for the copy")
    equal(sorted((change["cause"], change["version_id"]) for change in lines(up, "feed")),
          sorted([("client", ids[0])] + [("migration", version) for version in ids]), "the change feed")
    has(target.text("explain", "bucket", "key", "--version-id", ids[1], "--json"), ids[1], "explain")

    target.boto.create_bucket(Bucket="reports")
    inventories.configure(raw, "bucket", "all", versions="All")
    ended(up, "all")
    equal([row["VersionId"] for row in inventories.csv_rows(*inventories.delivered(raw, "bucket/all/")[1:])], ids[:0:-1], "an inventory")
    listed = list_write(world, "Bucket,Key,VersionId\n" + "".join(f"bucket,key,{version}\n" for version in ids[:2]))
    job = json.loads(target.attempt("batch", "delete", "--from", listed, "--report", "s3://reports", "--wait", "--json").stdout)
    equal([line.split(",")[2] for line in report_lines(raw, job)], sorted(ids[:2]), "the report also names the version that was gone")
    equal(ids_of(target.boto), ids[:1:-1], "what the job has left")


def copies_keep_them(world):
    """The standby follows the migration, and replication starts after it. MinIO's ETag for SSE-KMS only looks like an MD5."""
    source, target, standby, partner = Minio(world), Target(world), Partner(world, "standby"), Partner(world, "partner")
    fill(source.boto, kms_key=KMS_KEY)
    versioned(partner.boto, lock=True)
    sites.join(target, standby)
    target.connect(source)
    target.remote("partner", partner.url, partner.keys)
    target.ask("migrate", "start", "old", "--paused")
    arn = partner.ask("kms", "key", "create")["arn"]
    key = f"<EncryptionConfiguration><ReplicaKmsKeyID>{arn}</ReplicaKmsKeyID></EncryptionConfiguration>"
    rule = replica_world.rule("partner", everything=True, existing=True, more=key)
    rule = rule.replace("</SourceSel", replica_world.status("SseKmsEncryptedObjects", True) + "</SourceSel")
    equal(replica_world.rules_put(target.s3(), rule).status, 409, "replication rules before the finish")
    complete(target)
    replica_world.replicate(target.s3(), rule)
    wanted = set(ids_of(source.boto)) - {"null"}  # the replica of a null version gets an id
    until(lambda: f"these are replicated: {wanted - set(ids_of(partner.boto))}", lambda: wanted <= set(ids_of(partner.boto)))
    equal(ids_of(partner.boto, page=2), ids_of(partner.boto), "pages of replicas")
    deleted = ids_of(source.boto, prefix="sizes")[2]
    for store in (source, target):
        store.boto.delete_object(**BUCKET, Key="sizes", VersionId=deleted)
    until("the delete is replicated", lambda: deleted not in ids_of(partner.boto))
    equal(counts(batch(target, "change-class", "--from", "s3://bucket", "--class", "REDUCED_REDUNDANCY"))[2], {}, "a class change")
    equal(counts(batch(target, "verify", "--from", "s3://bucket"))[2], {}, "no ETag is mistaken for damage")
    sites.reached(target)
    for store in (target, standby):
        assert_same_bucket(source.boto, store.boto)
        true(store.ask("fsck")["clean"], "fsck")
    for prefix in ("sizes", "revived", "parts/", "encrypted/"):
        assert_same_bucket(source.boto, partner.boto, prefix=prefix)
    standby.ask("site", "promote")
    equal(states(standby), ["finished"], "the migration after a promotion")


def a_promotion_must_be_forced(world):
    source, target, standby = Minio(world), Target(world), Partner(world, "standby")
    versioned(source.boto)
    source.boto.put_object(**KEY, Body=b"not copied")
    rules = {"Rules": [{"ID": "logs", "Status": "Enabled", "Filter": {"Prefix": "logs/"}, "Expiration": {"Days": 30}}]}
    source.boto.put_bucket_lifecycle_configuration(**BUCKET, LifecycleConfiguration=rules)
    target.connect(source)
    target.ask("migrate", "start", "old", "--paused")
    target.boto.put_bucket_lifecycle_configuration(**BUCKET, LifecycleConfiguration=rules)  # as a refused finish leaves them
    sites.join(target, standby)
    sites.reached(target)
    equal(states(standby), ["incomplete"], "the migration at the standby")
    sites.refused(standby, ["bucket was still migrating", "--force"], "site", "promote")
    standby.ask("site", "promote", "--force")
    equal(states(standby), ["abandoned"], "the migration afterwards")
    equal(standby.boto.get_bucket_lifecycle_configuration(**BUCKET)["Rules"][0]["Status"], "Disabled", "the source's rule")
    true(standby.ask("fsck")["clean"], "fsck")


def salvage_restores_them(world):
    """The backup is older than the copy, and the source is gone."""
    source, names = Minio(world), [f"small/{number:03}" for number in range(100)]
    versioned(source.boto, "archive")
    for key, size in [("large", 100_000)] * 3 + [(name, 8000) for name in names]:
        source.boto.put_object(Bucket="archive", Key=key, Body=os.urandom(size))
    with backup.Site(world, nodes=3, disks=1, gateways=1) as site:
        shown = site.cluster.shown
        backup.fill(site.cluster, "a")
        site.cairn("remote", "add", "old", source.link.url, f"access-key={source.keys[0]}", f"secret-key={source.keys[1]}")
        site.cairn("migrate", "start", "old", "--paused")
        site.backup()
        site.cairn("migrate", "resume", "old", "--wait")
        until("most are packed", lambda: backup.metric(site, "cairn_objects_packed_total") >= 60)
        source.link.cut()
        voter = site.lose_voters()
        site.rebuild(voter, "--i-accept-data-loss")
        site.begin_again(voter)
        equal(backup.salvaged(site)["objects_refused"], 0, "refused objects")
        site.cairn("migrate", "finish", "old", "--force")
        s3 = client(int(shown["gateways"][0].rpartition(":")[2]), shown["access_key"], shown["secret_key"])
        assert_same_bucket(source.boto, s3, "archive", "large")
        restored = set(ids_of(s3, bucket="archive", prefix="small/"))
        true(len(restored) >= 50 and restored <= set(ids_of(source.boto, bucket="archive")), f"ids of packed objects: {restored}")


CASES = (requests_use_them, long_ids_need_a_migration, policies_see_them, events_and_jobs_show_them, copies_keep_them,
         a_promotion_must_be_forced, salvage_restores_them)

if __name__ == "__main__":
    run_cases("migration_ids", {case.__name__: case for case in CASES})
