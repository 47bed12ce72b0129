#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Limits of accounts, full quotas, and the owners of readers.

    tests/tenants/limits.py [CASE...]
"""
from tests.harness.form import Form
from tests.replication.replica_world import Partner
from tests.tenants.tenant_world import (allow, arns, equal, has, link, outcome, policy, refusal, root_of, run_cases, two_tenants, until,
                                        upgraded, verb, versioned, with_release)

B = {"Bucket": "bucket"}


def limits(up, *options, account="acme"):
    return verb(up, "account", "limits", account, *options)["limits"]


def used(up):
    return {name: row["used"] for name, row in limits(up).items() if row["used"]}


def reader(caller, name, method="POST", more=""):
    return link(caller).request(method, "/bucket", f"changes=&reader={name}{more}")


def metrics(name):
    return {"Id": name, "MetricsConfiguration": {"Id": name}}


def names(caller):
    return [row["Name"] for row in caller.s3.list_buckets()["Buckets"]]


def upload_begin(caller):
    return {**B, "Key": "k", "UploadId": caller.s3.create_multipart_upload(**B, Key="k")["UploadId"]}


def each_limit_is_reached_and_named(world):
    up, acme, beta = two_tenants(world)
    equal([limits(up)["buckets"], limits(up, account="root")["buckets"]], [{"used": 0, "limit": 10000}, {"used": None, "limit": None}])
    limits(up, "--buckets=2", "--delete-markers=1", "--empty-versions=1", "--uploads=1", "--readers=1", "--configurations=1")
    versioned(acme, "bucket")
    s3 = acme.s3
    for words, code, call in [
        ("2 buckets", "TooManyBuckets", lambda name: s3.create_bucket(Bucket=name)),
        ("1 delete markers", "QuotaExceeded", lambda name: s3.delete_object(**B, Key=name)),
        ("1 empty versions", "QuotaExceeded", lambda name: s3.put_object(**B, Key=name)),
        ("1 unfinished uploads", "QuotaExceeded", lambda name: s3.create_multipart_upload(**B, Key=name)),
        ("1 named configurations", "QuotaExceeded", lambda name: s3.put_bucket_metrics_configuration(**B, **metrics(name))),
    ]:
        call("first")
        equal(refusal(call, name="second"), (code, f"The account has reached its limit of {words}. The operator can raise it."))
    equal([reader(acme, name).status for name in ("first", "first", "second")], [200, 200, 403], "readers")
    has(s3.delete_objects(**B, Delete={"Objects": [{"Key": "second"}]})["Errors"][0]["Message"], "1 delete markers")
    has(verb(up, "bucket", "clone", "bucket", "clone", code=1), "limit of buckets")
    s3.put_bucket_metrics_configuration(**B, **metrics("first"))
    beta.s3.create_bucket(Bucket="second")
    equal([names(acme), names(beta)], [["bucket", "first"], ["second"]], "lists")
    equal(used(up), {"buckets": 2, "delete_markers": 1, "empty_versions": 1, "uploads": 1, "readers": 1, "configurations": 1})
    listed = s3.list_object_versions(**B)
    for row in listed["Versions"] + listed["DeleteMarkers"]:
        s3.delete_object(**B, Key=row["Key"], VersionId=row["VersionId"])
    s3.delete_bucket(**B)
    equal([used(up), names(acme)], [{"buckets": 1}, ["first"]], "after the bucket is deleted with all that it had")
    equal(limits(up, "--buckets", "none")["buckets"], {"used": 1, "limit": None})
    has(up.cli("account", "limits", "acme", json_wanted=False)[1], "delete-markers")
    equal(verb(up, "fsck")["clean"], True, "fsck")


def existing_objects_can_always_be_deleted(world):
    up, acme, _ = two_tenants(world)
    versioned(acme, "bucket")
    limits(up, "--delete-markers=0")
    acme.s3.put_object(**B, Key="k", Body=b"x")
    marker = acme.s3.delete_object(**B, Key="k")["VersionId"]
    equal([outcome(acme.s3.delete_object, **B, Key="k"), outcome(acme.s3.put_object, **B, Key="k", Body=b"x")], ["QuotaExceeded"] * 2,
          "beyond the limit")
    acme.s3.delete_object(**B, Key="k", VersionId=marker)
    equal(outcome(acme.s3.put_object, **B, Key="k", Body=b"x"), "ok", "at the limit")


def a_full_quota_takes_no_empty_versions(world):
    up, acme, _ = two_tenants(world)
    versioned(acme, "bucket")
    acme.s3.put_object(**B, Key="k", Body=b"x")
    for quota in (["--size=1", "--objects=none"], ["--size=none", "--objects=1"]):
        verb(up, "quota", "set", "account", "acme", *quota)
        equal([outcome(acme.s3.put_object, **B, Key="k"), outcome(acme.s3.delete_object, **B, Key="absent")], ["QuotaExceeded"] * 2, quota)
    has(refusal(acme.s3.delete_object, **B, Key="absent")[1], "only add a delete marker")
    has(acme.s3.delete_objects(**B, Delete={"Objects": [{"Key": "absent"}]})["Errors"][0]["Message"], "only add a delete marker")
    equal(outcome(acme.s3.delete_object, **B, Key="k"), "ok", "an existing object")


def readers_belong_to_who_made_them(world):
    up, acme, beta = two_tenants(world)
    acme.s3.create_bucket(**B)
    acme.s3.put_bucket_policy(**B, Policy=policy(allow("s3:ReadBucketChanges", arns("bucket"), Principal={"AWS": beta.keys["arn"]})))
    equal(up.cli("changes", "bucket", "--reader", "operators", json_wanted=False)[0], 0, "the operator's reader")
    equal([reader(acme, "acmes").status, reader(beta, "betas").status], [200, 200], "new readers")
    for caller, name in ((beta, "operators"), (beta, "acmes"), (acme, "operators")):
        answers = [reader(caller, name, more=more) for more in ("", "&ack=0", "&since=oldest")] + [reader(caller, name, "DELETE")]
        equal({answer.code for answer in answers}, {"AccessDenied"}, name)
    equal([reader(acme, "betas").status, reader(root_of(up), "betas").status, reader(acme, "betas", "DELETE").status], [403, 200, 204])
    equal([reader(beta, f"r{number}").status for number in range(33)], [200] * 32 + [400], "a guest's share of the bucket")
    limits(up, "--readers=40")
    equal([reader(beta, "r0", "DELETE").status, reader(beta, "r0").status, reader(acme, "r0").status], [204, 403, 200], "of the account")
    equal(used(up)["readers"], 34, "readers")


def accounts_of_the_release_have_no_limits(world):
    world.form = Form.SERVER
    with with_release():
        up, acme, beta = two_tenants(world)
        versioned(acme, "bucket")
        beta.s3.create_bucket(Bucket="betas")
        marker = acme.s3.delete_object(**B, Key="k")["VersionId"]
        upload = upload_begin(acme)
        acme.s3.upload_part(**upload, PartNumber=1)
        acme.s3.put_bucket_metrics_configuration(**B, **metrics("old"))
        equal(up.cli("changes", "bucket", "--reader", "old", json_wanted=False)[0], 0, "a reader")
    up, acme, beta = upgraded(world, up, acme, beta)
    equal({row["limit"] for row in limits(up).values()}, {None}, "limits")
    equal([names(acme), names(beta), reader(acme, "old").status], [["bucket"], ["betas"], 200], "lists, and a reader without an owner")
    limits(up, "--buckets=1")
    acme.s3.delete_object(**B, Key="k", VersionId=marker)
    equal(used(up), {"buckets": 1, "uploads": 1, "readers": 1, "configurations": 1})
    equal(outcome(acme.s3.create_bucket, Bucket="second"), "TooManyBuckets")
    acme.s3.upload_part(**upload, PartNumber=2)
    equal(used(up)["parts"], 1, "only new parts count")
    acme.s3.abort_multipart_upload(**upload)
    equal(used(up).get("parts"), None, "after the abort")


def parts_count_until_their_upload_ends(world):
    up, acme, _ = two_tenants(world)
    s3 = acme.s3
    s3.create_bucket(**B)
    limits(up, "--parts=5", "--readers=0")
    completed, aborted, left = (upload_begin(acme) for _ in range(3))
    for upload, number in ((completed, 1), (completed, 2), (aborted, 1), (aborted, 2), (left, 1), (left, 1)):
        etag = s3.upload_part(**upload, PartNumber=number)["ETag"]
    has(refusal(s3.upload_part, **left, PartNumber=2, Body=b"x")[1], "limit of 5 uploaded parts")
    equal([(row["name"], row["kind"]) for row in up.status()["limit_warnings"]], [("acme", "parts")], "the status")
    has(up.cli("status", "--verbose", json_wanted=False)[1], "account acme has 5 of 5 uploaded parts")
    s3.complete_multipart_upload(**completed, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": etag}]})
    equal([used(up)["parts"], up.status()["limit_warnings"]], [3, []], "after a completion")
    s3.abort_multipart_upload(**aborted)
    equal([used(up)["parts"], verb(up, "fsck")["clean"]], [1, True], "after an abort")
    s3.delete_object(**B, Key="k")
    s3.delete_bucket(**B)
    equal(used(up), {}, "after the bucket is deleted")


def limits_reach_a_standby_once_it_is_upgraded(world):
    world.form = Form.SERVER
    up, acme, _ = two_tenants(world)
    with with_release():
        far = Partner(world, "far")
    acme.s3.create_bucket(**B)
    verb(up, "remote", "add", "far", far.url, f"access-key={far.keys[0]}", f"secret-key={far.keys[1]}")
    verb(up, "site", "add", "far")
    until("an older standby gets a cursor", lambda: verb(up, "site", "status")["cursor"])
    equal(outcome(acme.at(far.port).s3.list_buckets), "ok", "a new user at the older standby")
    far.stop()
    far.start()
    acme.s3.create_bucket(Bucket="second")
    limits(up, "--buckets=1", "--readers=none")
    until("the limits arrive", lambda: limits(far) == limits(up))
    has(far.cli("account", "limits", "acme", "--buckets=9")[2], "standby")
    far.ask("site", "promote")
    equal(outcome(acme.at(far.port).s3.create_bucket, Bucket="third"), "TooManyBuckets", "after the promotion")


if __name__ == "__main__":
    run_cases("limits", [each_limit_is_reached_and_named, existing_objects_can_always_be_deleted, a_full_quota_takes_no_empty_versions,
                         readers_belong_to_who_made_them, accounts_of_the_release_have_no_limits, parts_count_until_their_upload_ends,
                         limits_reach_a_standby_once_it_is_upgraded])
