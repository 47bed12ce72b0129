#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Cairn starts on the drives that a real MinIO has written, and must answer as that did.

    tests/migration/minio_drives.py [--list | CASE...]
"""
import json
import os
import random
import shutil
import urllib.request
from pathlib import Path

import boto3
import botocore.exceptions

from tests.harness.counter import equal, true
from tests.harness.process import run
from tests.harness.server_world import has, run_cases
from tests.harness.waiting import until
from tests.iam.federation_world import PEOPLE, SERVICE, SERVICE_PASSWORD, Slapd
from tests.migration.drives_world import OLDEST, REMOTE, DrivesMinio, assert_snapshot, compressible, finish, snapshot, write_history
from tests.migration.migration_world import KMS_KEY, MIB, Minio, client, code_of, fill, put_parts

SEED = int(os.environ.get("SEED", "1"))


def status_of(call, **arguments):
    try:
        answer = call(**arguments)
        if "Body" in answer:
            answer["Body"].read()
    except botocore.exceptions.ClientError as error:
        return error.response["ResponseMetadata"]["HTTPStatusCode"]
    return 200


def paused(minio, *options, **variables):
    up = minio.cairn(*options, **variables)
    up.ask("migrate", "pause", REMOTE)
    return up


def served_and_imported(minio, expected):
    minio.stop()
    before = minio.fingerprint()
    up = paused(minio)
    assert_snapshot(up.boto, expected, "while they are on MinIO's drives")
    finish(up)
    equal(up.stop(), 0, "the exit status")
    equal(minio.fingerprint(), before, "MinIO's files")
    for path in (path for drive in minio.drives for path in drive.iterdir() if path.name != ".cairn"):
        shutil.rmtree(path)
    assert_snapshot(minio.cairn().boto, expected, "without MinIO's files")


def history_on(world, drive_count, **settings):
    minio = DrivesMinio(world, drive_count, **settings)
    write_history(minio.boto, "history", SEED + drive_count, 80, minio.has_key)
    return minio, snapshot(minio.boto)


def one_drive(world):
    minio = DrivesMinio(world, 1)
    fill(minio.boto, kms_key=KMS_KEY)
    write_history(minio.boto, "history", SEED, 60)
    served_and_imported(minio, snapshot(minio.boto))


def four_drives(world):
    served_and_imported(*history_on(world, 4))


def two_pools(world):
    minio, expected = history_on(world, 2, pools=2, has_key=False)
    minio.stop()
    for pool in (minio.drives[:2], minio.drives[2:]):
        world.refused(pool, ["2 pools", "name them all"], env=minio.shared_variables())
    served_and_imported(minio, expected)


def a_pool_that_is_missing_at_a_restart_is_not_empty(world):
    minio = DrivesMinio(world, 2, pools=2, has_key=False)
    minio.boto.create_bucket(Bucket="bucket")
    minio.boto.put_object(Bucket="bucket", Key="key", Body=b"bytes")
    minio.cairn().stop()
    for drive in minio.drives[2:]:
        (drive / ".minio.sys").rename(drive / ".hidden")
    up = minio.cairn()
    equal(status_of(up.boto.get_object, Bucket="bucket", Key="unknown"), 503, "a read of a key that the second pool may have")
    equal(status_of(up.boto.list_objects_v2, Bucket="bucket"), 503, "a listing")
    has(up.log, ["minio_drives_unreadable", "pool"], "the log")
    up.stop()
    for drive in minio.drives[2:]:
        (drive / ".hidden").rename(drive / ".minio.sys")
    up = minio.cairn()
    equal(status_of(up.boto.get_object, Bucket="bucket", Key="unknown"), 404, "that read with the pool back")
    finish(up)


def a_deletion_that_waits_for_replication_counts(world):
    minio, replica = DrivesMinio(world, 1, has_key=False), Minio(world, "replica")
    s3 = minio.boto
    for side in (s3, replica.boto):
        side.create_bucket(Bucket="bucket")
        side.put_bucket_versioning(Bucket="bucket", VersioningConfiguration={"Status": "Enabled"})
    minio.mc("replicate", "add", "old/bucket", "--replicate", "delete,delete-marker", "--remote-bucket",
             f"http://{replica.keys[0]}:{replica.keys[1]}@127.0.0.1:{replica.port}/bucket")
    keys = ("twice", "twice", "once", "hidden")
    ids = [s3.put_object(Bucket="bucket", Key=key, Body=b"bytes")["VersionId"] for key in keys]
    until("MinIO has replicated them", lambda: all(
        s3.head_object(Bucket="bucket", Key=key, VersionId=version).get("ReplicationStatus") == "COMPLETED"
        for key, version in zip(keys, ids, strict=True)))
    replica.stop()
    marker = s3.delete_object(Bucket="bucket", Key="hidden")["VersionId"]
    for key, version in (("twice", ids[1]), ("once", ids[2])):
        s3.delete_object(Bucket="bucket", Key=key, VersionId=version)
    true((minio.drives[0] / "bucket/once/xl.meta").exists(), "MinIO keeps the deleted version for now")
    up = minio.cairn()
    finish(up)
    listing = up.boto.list_object_versions(Bucket="bucket")
    equal([row["VersionId"] for row in listing["Versions"] + listing["DeleteMarkers"]], [ids[3], ids[0], marker], "the versions")


def the_oldest_release_without_aes_instructions(world):
    """It then encrypts with ChaCha20."""
    served_and_imported(*history_on(world, 4, package=OLDEST, GODEBUG="cpu.aes=off"))


def a_cap_counts_only_the_new_store(world):
    minio = DrivesMinio(world, 1, has_key=False)
    minio.boto.create_bucket(Bucket="bucket")
    minio.boto.put_object(Bucket="bucket", Key="large", Body=os.urandom(130 * MIB))
    minio.stop()
    before = minio.fingerprint()
    up = paused(minio, "--dir-limit", "128MiB")
    equal(up.ask("status")["capacity"]["size_bytes"], 128 * MIB, "the size")
    up.boto.put_object(Bucket="bucket", Key="new", Body=os.urandom(MIB))
    equal(up.stop(), 0, "the exit status")
    equal(minio.fingerprint(), before, "MinIO's files")


def an_export_finds_the_store_beside_minio(world):
    minio = DrivesMinio(world, 4, has_key=False)
    minio.boto.create_bucket(Bucket="bucket")
    minio.boto.put_object(Bucket="bucket", Key="old", Body=b"bytes")
    minio.stop()
    up = paused(minio)
    has(up.run("remote", "add", "second", f"http://{REMOTE}.invalid", "access-key=any", "secret-key=any-secret", status=1).stderr,
        "reserved", "a second remote for the drives")
    up.stop()
    early, late = Path(world.base, "early"), Path(world.base, "late")
    has(world.cairn("export", *minio.drives, "--to", minio.drives[0] / "out").stderr, "must not change", "a folder on a drive")
    unfinished = world.cairn("export", *minio.drives, "--to", early)
    has(unfinished.stdout + unfinished.stderr, "migration is not finished", "an export during the import")
    up = minio.cairn()
    finish(up)
    up.stop()
    equal([unfinished.returncode, world.cairn("export", *minio.drives, "--to", late).returncode], [1, 0], "the exit statuses")
    equal((late / "objects/bucket/old").read_bytes(), b"bytes", "the exported file")


def an_export_names_buckets_that_only_minio_has(world):
    minio = DrivesMinio(world, 1, has_key=False)
    for bucket in ("abandoned", "finished", "forced"):
        minio.boto.create_bucket(Bucket=bucket)
        minio.boto.put_object(Bucket=bucket, Key="old", Body=b"bytes")
    minio.stop()

    def missing(*options):
        folder = Path(world.base, world.unique_name("out"))
        done = world.cairn("export", *minio.drives, "--to", folder, "--scratch", world.base, *options)
        buckets = sorted(json.loads(line)["bucket"] for line in (folder / "unreadable.jsonl").read_text().splitlines())
        equal(done.returncode, 1 if buckets else 0, f"the exit status after {done.stderr!r}")
        return buckets
    (minio.drives[0] / "Old_Name").mkdir()
    equal(world.spawn(minio.drives, env=minio.shared_variables()).wait_for_end(), 1, "the exit status of the first start")
    equal(missing(), ["Old_Name", "abandoned", "finished", "forced"], "what is missing after a refused first start")
    (minio.drives[0] / "Old_Name").rmdir()
    up = minio.cairn()
    up.ask("migrate", "abandon", REMOTE, "abandoned", "--force")
    up.ask("migrate", "finish", REMOTE, "forced", "--force")
    up.ask("migrate", "start", REMOTE, "finished", "--wait")
    up.ask("migrate", "verify", REMOTE, "finished")
    up.ask("migrate", "finish", REMOTE, "finished")
    up.stop()
    equal([missing(), missing("--only", "finished")], [["abandoned", "forced"], []], "what is missing after the import")
    shutil.rmtree(minio.drives[0] / ".minio.sys")
    equal(missing(), [], "what is missing without MinIO")


def flip_bytes(drive, rng):
    for path in drive.rglob("*"):
        if path.is_file() and path.name != "format.json" and path.stat().st_size > 0:
            data = bytearray(path.read_bytes())
            data[rng.randrange(len(data))] ^= 1 << rng.randrange(8)
            path.write_bytes(data)


def six_drives_missing_damaged_and_rolled_back(world):
    minio = DrivesMinio(world, 6)
    write_history(minio.boto, "history", SEED, 40)
    minio.stop()
    earlier = Path(world.base) / "earlier"
    shutil.copytree(minio.drives[4], earlier)
    minio.start()
    rows = minio.boto.list_object_versions(Bucket="history")["Versions"]
    for row in rows[::2]:
        minio.boto.delete_object(Bucket="history", Key=row["Key"], VersionId=row["VersionId"])
    for row in rows[1::4]:
        minio.boto.put_object_tagging(Bucket="history", Key=row["Key"], VersionId=row["VersionId"],
                                      Tagging={"TagSet": [{"Key": "later", "Value": "yes"}]})
    write_history(minio.boto, "later", SEED + 1, 40)
    expected = snapshot(minio.boto)
    minio.stop()
    shutil.rmtree(minio.drives[4])
    shutil.copytree(earlier, minio.drives[4])
    flip_bytes(minio.drives[1], random.Random(SEED))
    up = paused(minio)
    assert_snapshot(up.boto, expected, "with a drive that is rolled back and one that is damaged")
    up.stop()
    minio.forget_cairn()
    for drive in minio.drives[:5:4] + minio.drives[1:2]:
        shutil.rmtree(drive)
        drive.mkdir()
    served_and_imported(minio, expected)


def a_version_in_doubt_is_never_absent(world):
    minio = DrivesMinio(world, 4, has_key=False)
    minio.boto.create_bucket(Bucket="bucket")
    for key in ("kept", "only/on/one"):
        minio.boto.put_object(Bucket="bucket", Key=key, Body=b"bytes")
    minio.stop()
    for drive in minio.drives[1:3]:
        shutil.rmtree(drive / "bucket/only")
    hidden = minio.drives[3] / "hidden"
    (minio.drives[3] / ".minio.sys").rename(hidden)
    up = minio.cairn()
    equal([status_of(up.boto.get_object, Bucket="bucket", Key=key) for key in ("kept", "only/on/one", "absent")], [200, 503, 404], "reads")
    equal(status_of(up.boto.list_objects_v2, Bucket="bucket"), 503, "a listing")
    has(up.run("migrate", "start", REMOTE, "bucket", "--wait", status=1).stdout, "missing", "the report")
    up.run("migrate", "finish", REMOTE, status=1)
    hidden.rename(minio.drives[3] / ".minio.sys")
    equal(up.boto.get_object(Bucket="bucket", Key="only/on/one")["Body"].read(), b"bytes", "with the drive back")
    finish(up)


def a_write_does_not_replace_versions_in_doubt(world):
    minio = DrivesMinio(world, 4, has_key=False)
    buckets = {"enabled": "Enabled", "suspended": "Suspended"}
    for bucket, status in buckets.items():
        minio.boto.create_bucket(Bucket=bucket)
        minio.boto.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
        for _ in range(3):
            minio.boto.put_object(Bucket=bucket, Key="key", Body=b"old")
        minio.boto.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": status})
    minio.stop()
    for drive in minio.drives[1:3]:
        for bucket in buckets:
            shutil.rmtree(drive / bucket / "key")
    hidden = (minio.drives[3] / ".minio.sys").rename(minio.drives[3] / "hidden")
    up = minio.cairn()
    for bucket in buckets:
        up.boto.put_object(Bucket=bucket, Key="key", Body=b"new")
        for command in (["start", "--wait"], ["verify"]):
            has(up.run("migrate", *command, REMOTE, bucket, status=1).stdout, "missing: mount them", f"{command} of {bucket}")
        up.run("migrate", "finish", REMOTE, bucket, status=1)
        equal(up.boto.get_object(Bucket=bucket, Key="key")["Body"].read(), b"new", "the current version")
    hidden.rename(minio.drives[3] / ".minio.sys")
    finish(up)
    equal([len(up.boto.list_object_versions(Bucket=bucket)["Versions"]) for bucket in buckets], [4, 4], "the versions")


def ranges_and_listings_match(world):
    minio, rng = DrivesMinio(world, 4), random.Random(SEED)
    s3, bodies = minio.boto, {}
    s3.create_bucket(Bucket="bucket")
    for key, settings in (("z/plain", {}), ("z/packed.log", {}), ("z/secret", {"ServerSideEncryption": "AES256"}),
                          ("z/both.log", {"ServerSideEncryption": "AES256"})):
        parts = {1: compressible(rng, 5 * MIB + 1), 4: compressible(rng, MIB + 9)}
        put_parts(s3, "bucket", key, parts, **settings)
        bodies[key] = b"".join(parts.values())
    names = ("a", "a-", "a!b", "a0", "b")
    keys = {"/".join(rng.choices(names, k=rng.randint(1, 3))) + rng.choice(("", "", "/")) for _ in range(90)}
    for key in keys:  # some lie below others, which MinIO's own listing hides
        s3.put_object(Bucket="bucket", Key=key, Body=b"")
    keys = sorted({key for key in keys if status_of(s3.head_object, Bucket="bucket", Key=key) == 200} | bodies.keys())
    up = paused(minio)
    for key, body in bodies.items():
        for first in (0, 65_535, MIB - 1, 5 * MIB, len(body) - 1, rng.randrange(len(body))):
            got = up.boto.get_object(Bucket="bucket", Key=key, Range=f"bytes={first}-{first + 70_000}")["Body"].read()
            true(got == body[first:first + 70_001], f"the range of {key} from {first}")
    for _ in range(150):
        prefix, after = rng.choice(keys)[:rng.randint(0, 4)], rng.choice(keys)[:rng.randint(0, 6)]
        delimiter = rng.choice(("", "/", "/", "-"))
        expected = {prefix + "".join(key[len(prefix):].partition(delimiter or "\0")[:2]) for key in keys if key.startswith(prefix)}
        pages = up.boto.get_paginator("list_objects").paginate(Bucket="bucket", Prefix=prefix, Delimiter=delimiter, Marker=after,
                                                               PaginationConfig={"PageSize": rng.choice((2, 9))})
        found = [row.get("Key") or row["Prefix"] for page in pages for row in page.get("Contents", []) + page.get("CommonPrefixes", [])]
        equal(sorted(found), sorted(name for name in expected if name > after), f"the listing {(prefix, delimiter, after)}")
    finish(up)
    equal([row["Key"] for row in up.boto.list_objects_v2(Bucket="bucket")["Contents"]], keys, "the keys after the import")


def policy_file(minio, name, *statements):
    Path(minio.world.base, name).write_text(json.dumps({"Version": "2012-10-17", "Statement": statements}), encoding="utf-8")
    return name


def users_and_settings_come_once(world):
    minio = DrivesMinio(world, 4)
    minio.boto.create_bucket(Bucket="bucket")
    for key in ("open", "secret"):
        minio.boto.put_object(Bucket="bucket", Key=key, Body=b"bytes")
    deny = {"Effect": "Deny", "Action": ["s3:GetObject"], "Resource": ["arn:aws:s3:::bucket/secret"]}
    only_list = {"Effect": "Allow", "Action": ["s3:ListBucket"], "Resource": ["arn:aws:s3:::bucket"]}
    for line in (f"admin policy create old no-secret {policy_file(minio, 'deny.json', deny)}", "admin user add old ann ann-secret",
                 "admin user add old Ann other-secret", "admin user add old bob bob-secret", "admin user add old cyd cyd-secret",
                 "admin policy attach old readwrite --user bob", "admin policy attach old readonly --user cyd",
                 "admin policy attach old readwrite --user ann", "admin group add old limited bob",
                 "admin policy attach old no-secret --group limited", "admin user disable old cyd",
                 "admin user svcacct add old bob --access-key bob-inherits --secret-key bob-inherits-secret",
                 "admin user svcacct add old bob --access-key bob-lists --secret-key bob-lists-secret --policy "
                 + policy_file(minio, "list.json", only_list), "anonymous set download old/bucket", "quota set old/bucket --size 1GB",
                 "tag set old/bucket team=data", "ilm rule add --expire-days 300 old/bucket"):
        minio.mc(*line.split())

    def rights(port):
        """Each request has its own connection, because MinIO may close one after an error without announcing that."""
        calls = (("get_object", {"Key": "open"}), ("get_object", {"Key": "secret"}), ("list_objects_v2", {}))
        return {name: [status_of(getattr(client(port, name, f"{name}-secret"), call), Bucket="bucket", **more) for call, more in calls]
                for name in ("bob", "cyd", "bob-inherits", "bob-lists")}
    expected = rights(minio.port)
    up = minio.cairn()
    equal(rights(up.port), expected, "what each key may do")
    has(up.log, ["minio_import_skipped", "case"], "the log")
    true(status_of(client(up.port, "Ann", "other-secret").get_object, Bucket="bucket", Key="open") == 403, "Ann has not got ann's rights")
    with urllib.request.urlopen(f"http://127.0.0.1:{up.port}/bucket/open") as answer:
        equal(answer.read(), b"bytes", "an anonymous read")
    equal(up.boto.get_bucket_tagging(Bucket="bucket")["TagSet"], [{"Key": "team", "Value": "data"}], "the bucket's tags")
    has(up.text("quota", "list"), "bucket", "the quotas")
    finish(up)
    equal(up.boto.get_bucket_lifecycle_configuration(Bucket="bucket")["Rules"][0]["Status"], "Enabled", "the lifecycle rule")
    up.ask("user", "disable", "bob")
    up.boto.delete_objects(Bucket="bucket", Delete={"Objects": [{"Key": "open"}, {"Key": "secret"}]})
    up.boto.delete_bucket(Bucket="bucket")
    up.stop()
    up = minio.cairn()
    equal(code_of(up.boto.head_bucket, Bucket="bucket"), "404", "the deleted bucket after a restart")
    equal(status_of(client(up.port, "bob", "bob-secret").list_buckets), 403, "the disabled user after a restart")
    up.stop()
    minio.start()
    equal(rights(minio.port), expected, "the way back")


def users_that_ldap_has_replaced_stay_locked_out(world):
    minio = DrivesMinio(world, 1, has_key=False)
    for line in ("admin user add old bob bob-secret", "admin policy attach old readwrite --user bob",
                 "admin user svcacct add old bob --access-key bob-key --secret-key bob-key-secret"):
        minio.mc(*line.split())

    def answers(port):
        return [status_of(client(port, name, f"{name}-secret").list_buckets) for name in ("bob", "bob-key")]
    up = minio.cairn(MINIO_IDENTITY_LDAP_SERVER_ADDR="ldap.invalid:636")
    equal(answers(up.port), [403, 403], "with LDAP in the variables")
    up.stop()
    minio.forget_cairn()
    with Slapd(world) as directory:
        minio.start()
        minio.mc("idp", "ldap", "add", "old", f"server_addr=127.0.0.1:{directory.port}", "server_insecure=on", f"lookup_bind_dn={SERVICE}",
                 f"lookup_bind_password={SERVICE_PASSWORD}", f"user_dn_search_base_dn={PEOPLE}", "user_dn_search_filter=(uid=%s)")
        minio.stop()
        minio.start()
        equal(answers(minio.port), [403, 403], "MinIO with LDAP")
        up = minio.cairn()
    equal(answers(up.port), [403, 403], "with LDAP in the stored configuration")
    has(up.log, "cairn user enable", "the log")
    up.ask("user", "enable", "bob")
    equal(answers(up.port), [200, 200], "once the user is enabled")


def the_first_start_is_refused_with_the_remedy(world):
    minio = DrivesMinio(world, 4)
    minio.mc("admin", "config", "set", "old", "api", "cors_allow_origin=https://app.example.org")
    variables = minio.shared_variables()
    up = world.spawn(minio.drives, env=variables)
    equal(up.wait_for_end(), 1, "the exit status beside a running MinIO")
    has(up.log, "MinIO is running", "the message")
    minio.stop()
    world.refused(minio.drives, ["cors_allow_origin", "MINIO_API_CORS_ALLOW_ORIGIN"], env=variables)
    variables["MINIO_API_CORS_ALLOW_ORIGIN"] = "https://app.example.org"
    world.refused(minio.drives, ["MINIO_WORM"], env=variables | {"MINIO_WORM": "on"})
    other_key = {"MINIO_KMS_SECRET_KEY": "a:" + os.urandom(32).hex()}
    world.refused(minio.drives, ["encrypted", "MINIO_KMS_SECRET_KEY"], env=variables | other_key)
    world.refused(minio.drives[:2], ["4 drives", "several machines"], env=variables)
    format_file = minio.drives[0] / ".minio.sys/format.json"
    text = format_file.read_text()
    for changed, words in ((text.replace('"version":"3"', '"version":"4"'), "does not know"), ('{"format":"fs"}', "October 2022")):
        format_file.write_text(changed)
        world.refused(minio.drives, [words, "cairn migrate"], env=variables)
    format_file.write_text(text)
    minio.cairn(**variables)


def a_refused_start_keeps_nothing_that_minio_then_revokes(world):
    minio = DrivesMinio(world, 1, has_key=False)
    minio.boto.create_bucket(Bucket="bucket")
    minio.mc("admin", "user", "add", "old", "bob", "bob-secret")
    minio.mc("admin", "policy", "attach", "old", "readwrite", "--user", "bob")
    minio.stop()
    (minio.drives[0] / "Old_Name").mkdir()
    up = world.spawn(minio.drives, env=minio.shared_variables())
    equal(up.wait_for_end(), 1, "the exit status")
    has(up.log, "'Old_Name' cannot be served", "the message")
    (minio.drives[0] / "Old_Name").rmdir()
    minio.start()
    minio.mc("admin", "user", "disable", "old", "bob")
    equal(status_of(client(minio.cairn().port, "bob", "bob-secret").list_buckets), 403, "the user that MinIO has disabled")


def an_interrupted_start_goes_on_only_if_minio_has_not_run(world):
    minio = DrivesMinio(world, 1, has_key=False)
    buckets = [f"bucket-{number}" for number in range(60)]
    for bucket in buckets:
        minio.boto.create_bucket(Bucket=bucket)
    for name in ("ann", "Ann"):  # the second is logged as skipped, before any bucket is imported
        minio.mc("admin", "user", "add", "old", name, f"{name}-secret")
    minio.stop()

    def interrupt():
        up = world.spawn(minio.drives, env=minio.shared_variables())
        while "minio_import_skipped" not in up.log:
            true(up.process.poll() is None, f"the start has ended: {up.log}")
        up.process.kill()
        up.process.wait()
        true("minio_import_started" not in up.log, "the start was interrupted in time")
    interrupt()
    up = minio.cairn()
    equal({row["Name"] for row in up.boto.list_buckets()["Buckets"]} & set(buckets), set(buckets), "the buckets after a second start")
    up.stop()
    minio.forget_cairn()
    interrupt()
    minio.start()
    minio.mc("admin", "user", "remove", "old", "Ann")
    minio.stop()
    up = world.spawn(minio.drives, env=minio.shared_variables())
    equal(up.wait_for_end(), 1, "the exit status once MinIO has run")
    has(up.log, ["MinIO has run since", ".cairn"], "the message")


def a_second_switch_needs_the_operators_word(world):
    minio = DrivesMinio(world, 1, has_key=False)
    minio.boto.create_bucket(Bucket="bucket")
    up = minio.cairn()
    finish(up)
    minio.start()
    minio.boto.put_object(Bucket="bucket", Key="later", Body=b"only MinIO has it")
    minio.stop()
    equal([row["id"] for row in up.ask("status")["notices"] if row["id"].startswith("minio")], ["minio_has_written"], "before a restart")
    up.stop()
    refused = world.spawn(minio.drives, env=minio.shared_variables())
    equal(refused.wait_for_end(), 1, "the exit status once MinIO has run")
    has(refused.log, ["MinIO has run since", "--accept-minio-writes", "from-minio.md"], "the message")
    minio.cairn("--accept-minio-writes").stop()
    up = minio.cairn()
    equal([row["id"] for row in up.ask("status")["notices"] if row["id"].startswith("minio")], ["minio_has_written"], "the notices")
    up.stop()
    folder = Path(world.base, "out")
    equal(world.cairn("export", *minio.drives, "--to", folder, "--scratch", world.base).returncode, 1, "the exit status of the export")
    equal(json.loads((folder / "unreadable.jsonl").read_text())["bucket"], "bucket", "what the export lacks")


def what_cannot_be_read_blocks_the_finish(world):
    minio = DrivesMinio(world, 1, has_key=False)
    minio.boto.create_bucket(Bucket="bucket")
    keys = ("bad-bytes", "bad-meta", "future", "linked", "linked-part")
    for key in (*keys, "good"):
        minio.boto.put_object(Bucket="bucket", Key=key, Body=os.urandom(300_000))
    minio.stop()
    folder, outside = minio.drives[0] / "bucket", Path(world.dir("outside"))
    for pattern, offset in (("bad-bytes/*/part.1", 100), ("bad-meta/xl.meta", 40), ("future/xl.meta", 6)):
        path = next(folder.glob(pattern))
        data = bytearray(path.read_bytes())
        data[offset] ^= 8
        path.write_bytes(data)
    for path in (folder / "linked", next(folder.glob("linked-part/*/part.1"))):
        path.symlink_to(path.rename(outside / path.name))
    linked_part = str(next(folder.glob("linked-part/*/part.1")).relative_to(folder))  # Cairn does not look whether it leads to a folder
    keys += ("linked/?", linked_part, f"{linked_part}/?")
    up = minio.cairn()
    equal([status_of(up.boto.get_object, Bucket="bucket", Key=key) for key in keys], [503] * len(keys), "reads")
    equal([row["Key"] for row in up.boto.list_objects_v2(Bucket="bucket")["Contents"]], sorted([*keys, "good"]), "the listing")
    for key in ("../bucket/good", "good/../good", "good/xl.meta", "good__XLDIR__", "x" * 300):
        equal(status_of(up.boto.get_object, Bucket="bucket", Key=key), 404, f"a read of {key[:20]}")
    up.run("migrate", "start", REMOTE, "--wait", status=1)
    has(up.run("migrate", "verify", REMOTE, status=1).stdout, keys[:5], "the comparison")
    up.run("migrate", "finish", REMOTE, status=1)
    for key in keys:
        up.boto.put_object(Bucket="bucket", Key=key, Body=b"uploaded again")
    finish(up)


def tiered_objects_and_sse_c_are_named(world):
    minio, tier = DrivesMinio(world, 1), Minio(world, "tier")
    tier.boto.create_bucket(Bucket="cold")
    minio.boto.create_bucket(Bucket="bucket")
    minio.mc("ilm", "tier", "add", "minio", "old", "COLD", "--endpoint", tier.url, "--access-key", tier.keys[0], "--secret-key",
             tier.keys[1], "--bucket", "cold")
    minio.mc("ilm", "rule", "add", "old/bucket", "--prefix", "tiered", "--transition-days", "0", "--transition-tier", "COLD")
    minio.boto.put_object(Bucket="bucket", Key="tiered", Body=os.urandom(300_000))
    until("MinIO has moved it", lambda: minio.boto.head_object(Bucket="bucket", Key="tiered").get("StorageClass") == "COLD")
    minio.stop()
    certificates = world.dir("certificates")  # MinIO takes a customer's key only over HTTPS
    run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=minio", "-addext", "subjectAltName=IP:127.0.0.1",
         "-keyout", "private.key", "-out", "public.crt"], None, certificates)
    minio.process = minio.spawn([*minio.command(), "--certs-dir", certificates])
    minio.boto = boto3.client("s3", endpoint_url=f"https://127.0.0.1:{minio.port}", verify=f"{certificates}/public.crt",
                              aws_access_key_id=minio.keys[0], aws_secret_access_key=minio.keys[1], region_name="us-east-1")
    until("MinIO serves HTTPS", minio.serves)
    minio.boto.put_object(Bucket="bucket", Key="customer", Body=b"bytes", SSECustomerAlgorithm="AES256", SSECustomerKey="k" * 32)
    up = minio.cairn()
    has(up.log, "moved to a tier", "the log of the start")
    equal([status_of(up.boto.get_object, Bucket="bucket", Key=key) for key in ("tiered", "customer")], [503, 503], "reads")
    equal([row["Size"] for row in up.boto.list_objects_v2(Bucket="bucket")["Contents"]], [5, 300_000], "the listed sizes")
    has(up.run("migrate", "start", REMOTE, "--wait", status=1).stdout, ["SSE-C", "tier", "Read it with MinIO"], "the report")
    up.run("migrate", "finish", REMOTE, status=1)


if __name__ == "__main__":
    run_cases("minio_drives", {case.__name__: case for case in (
        one_drive, four_drives, two_pools, the_oldest_release_without_aes_instructions, six_drives_missing_damaged_and_rolled_back,
        a_version_in_doubt_is_never_absent, ranges_and_listings_match, users_and_settings_come_once,
        the_first_start_is_refused_with_the_remedy, what_cannot_be_read_blocks_the_finish, tiered_objects_and_sse_c_are_named,
        a_cap_counts_only_the_new_store, a_pool_that_is_missing_at_a_restart_is_not_empty, a_deletion_that_waits_for_replication_counts,
        a_refused_start_keeps_nothing_that_minio_then_revokes, an_interrupted_start_goes_on_only_if_minio_has_not_run,
        users_that_ldap_has_replaced_stay_locked_out, an_export_finds_the_store_beside_minio,
        an_export_names_buckets_that_only_minio_has, a_write_does_not_replace_versions_in_doubt,
        a_second_switch_needs_the_operators_word)})
