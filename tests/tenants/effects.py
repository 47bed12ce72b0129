#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Renames, copies and snapshots are authorized by their effect.

    tests/tenants/effects.py [CASE...]
"""
import json
import re

from tests.harness.auth_routes import TABLE
from tests.tenants.tenant_world import (allow, arns, deny, equal, link, member, outcome, policy, read, root_of, run_cases, true,
                                        two_tenants, verb)

KEPT = "arn:aws:s3:::bucket/kept/*"


def rename(caller, source, target, headers=None):
    return link(caller).request("PUT", f"/bucket/{target}", "renameObject=",
                                headers={"x-amz-rename-source": source, **(headers or {})}).status


def rename_conditions_see_the_object(world):
    _, acme, _ = two_tenants(world)
    acme.s3.create_bucket(Bucket="bucket")
    rows = [  # the key; what the policy demands; the header that claims it; an object that lacks it; one that has it
        ("s3:x-amz-acl", "authenticated-read", {"x-amz-acl": "authenticated-read"}, {"ACL": "public-read"}, {"ACL": "authenticated-read"}),
        ("s3:RequestObjectTag/class", "secret", {"x-amz-tagging": "class=secret"}, {"Tagging": "class=public"},
         {"Tagging": "class=secret"}),
        ("s3:x-amz-storage-class", "STANDARD_IA", {"x-amz-storage-class": "STANDARD_IA"}, {}, {"StorageClass": "STANDARD_IA"}),
        ("s3:x-amz-server-side-encryption", "AES256", {}, {}, {"ServerSideEncryption": "AES256", "Tagging": "sealed=yes"}),
        ("s3:x-amz-website-redirect-location", "/a", {"x-amz-website-redirect-location": "/a"}, {}, {"WebsiteRedirectLocation": "/a"}),
    ]
    for key, value, claim, lacking, having in rows:
        acme.s3.put_bucket_policy(Bucket="bucket", Policy=policy(deny("s3:PutObject", KEPT, Principal="*",
                                                                      Condition={"StringNotEquals": {key: value}})))
        acme.s3.put_object(Bucket="bucket", Key="lacking", Body=b"data", **lacking)
        acme.s3.put_object(Bucket="bucket", Key="having", Body=b"data", **having)
        equal([rename(acme, "lacking", "kept/k"), rename(acme, "lacking", "kept/k", claim), rename(acme, "having", "kept/k")],
              [403, 403, 200], key)

    everybody = "http://acs.amazonaws.com/groups/global/AllUsers"
    for condition, acl in (({"StringEquals": {"s3:x-amz-acl": "public-read"}}, {"ACL": "public-read"}),
                           ({"StringLike": {"s3:x-amz-grant-read-acp": f"*{everybody}*"}}, {"GrantReadACP": f"uri={everybody}"})):
        acme.s3.put_bucket_policy(Bucket="bucket", Policy=policy(deny("s3:PutObject", KEPT, Principal="*", Condition=condition)))
        acme.s3.put_object(Bucket="bucket", Key="public", Body=b"data", **acl)
        acme.s3.put_object(Bucket="bucket", Key="private", Body=b"data")
        equal([rename(acme, "public", "kept/k", {"x-amz-acl": "private"}), rename(acme, "private", "kept/k")], [403, 200], str(condition))


def a_rename_does_not_overwrite_under_a_write_once_policy(world):
    _, acme, _ = two_tenants(world)
    acme.s3.create_bucket(Bucket="bucket")
    for key in ("kept/k", "mine"):
        acme.s3.put_object(Bucket="bucket", Key=key, Body=key.encode())
    acme.s3.put_bucket_policy(Bucket="bucket", Policy=policy(deny("s3:PutObject", KEPT, Principal="*",
                                                                  Condition={"Null": {"s3:if-none-match": "true"}})))
    equal([rename(acme, "mine", "kept/k", {"if-none-match": value}) for value in ('"0"', "*")], [403, 412], "onto an object")
    equal(acme.s3.get_object(Bucket="bucket", Key="kept/k")["Body"].read(), b"kept/k", "the object")
    equal(rename(acme, "mine", "kept/new", {"if-none-match": "*"}), 200, "onto a free key")


def a_rename_needs_the_rights_for_what_it_carries(world):
    _, acme, _ = two_tenants(world)
    acme.s3.create_bucket(Bucket="bucket")
    writer = member(acme, "writer", allow("s3:*", "arn:aws:s3:::bucket/own/*"), allow("s3:PutObject", KEPT))
    for key, attributes in (("public", {"ACL": "public-read"}), ("tagged", {"Tagging": "approved=yes"}), ("plain", {})):
        writer.s3.put_object(Bucket="bucket", Key=f"own/{key}", Body=b"data", **attributes)
    equal([rename(writer, f"own/{key}", f"kept/{key}") for key in ("public", "tagged", "plain")], [403, 403, 200],
          "with s3:PutObject alone")
    equal([rename(writer, f"own/{key}", f"own/{key}2") for key in ("public", "tagged")], [200, 200], "with all rights")
    acme.s3.put_public_access_block(Bucket="bucket", PublicAccessBlockConfiguration={"BlockPublicAcls": True})
    equal([rename(acme, f"own/{key}2", f"kept/{key}") for key in ("public", "tagged")], [403, 200], "with BlockPublicAcls")


def copy_conditions_see_the_copied_tags(world):
    _, acme, _ = two_tenants(world)
    acme.s3.create_bucket(Bucket="bucket")
    for value in ("yes", "no"):
        acme.s3.put_object(Bucket="bucket", Key=value, Body=b"data", Tagging=f"approved={value}")
    for action in ("s3:PutObject", "s3:PutObjectTagging"):
        acme.s3.put_bucket_policy(Bucket="bucket", Policy=policy(deny(action, KEPT, Principal="*",
                                                                      Condition={"StringEquals": {"s3:RequestObjectTag/approved": "yes"}})))
        equal([outcome(acme.s3.copy_object, Bucket="bucket", Key="kept/k", CopySource=f"bucket/{key}") for key in ("yes", "no")],
              ["AccessDenied", "ok"], action)
    acme.s3.put_object(Bucket="bucket", Key="untagged", Body=b"data")
    acme.s3.put_bucket_policy(Bucket="bucket", Policy=policy(deny("s3:PutObject", KEPT, Principal="*",
                                                                  Condition={"StringNotEquals": {"s3:RequestObjectTag/approved": "yes"}})))
    equal([outcome(acme.s3.copy_object, Bucket="bucket", Key="kept/k", CopySource=f"bucket/{key}", Tagging="approved=yes")
           for key in ("yes", "no", "untagged")], ["ok", "AccessDenied", "AccessDenied"], "a policy that demands the tag")


def changing_actions():
    """(action, is of objects) for each operation in the table that is no read."""
    with open(TABLE, encoding="ascii") as file:
        rows = re.findall(r'X\(\w+, "\w+", "(\w+)", (BUCKET|OBJECT), .*, true, "(s3:\w+)"\)', file.read())
    return sorted({(action, resource == "OBJECT") for method, resource, action in rows
                   if method not in ("GET", "HEAD") and not action.startswith(("s3:Get", "s3:Read"))})


def a_snapshot_is_read_only(world):
    up, acme, _ = two_tenants(world)
    acme.s3.create_bucket(Bucket="bucket")
    acme.s3.put_object(Bucket="bucket", Key="k", Body=b"data", ServerSideEncryption="AES256")
    verb(up, "bucket", "snapshot", "bucket", "frozen", "--wait")
    acme.s3.put_bucket_policy(Bucket="frozen", Policy=policy(allow("s3:GetObject", arns("frozen")[1], Principal="*")))
    actions = changing_actions()
    true(("s3:UpdateObjectEncryption", True) in actions and len(actions) > 25, "the table is read")
    allowed = {action for action, of_object in actions
               if json.loads(up.cli("policy", "simulate", "acme", action, "frozen/k" if of_object else "frozen", "--json",
                                    json_wanted=False)[1])["allowed"]}
    equal(allowed,
          {f"s3:{name}" for name in ("DeleteBucket", "DeleteBucketPolicy", "DeleteBucketWebsite", "PutBucketCORS", "PutBucketLogging",
                                     "PutBucketPolicy", "PutBucketPublicAccessBlock", "PutBucketTagging", "PutBucketWebsite",
                                     "PutInventoryConfiguration", "PutMetricsConfiguration", "RestoreObject")},
          "the changes that remain")
    for caller in (acme, root_of(up)):
        equal([outcome(caller.s3.delete_object, Bucket="frozen", Key="k"),
               outcome(caller.s3.put_bucket_acl, Bucket="frozen", ACL="public-read"),
               read(caller, "frozen", "k")], ["AccessDenied", "AccessDenied", "ok"], "requests, under another policy")
    for job in (("delete", "--from=s3://frozen/k"), ("copy", "--from=s3://bucket/", "--to=s3://frozen/"),
                ("tag", "--from=s3://frozen/", "--tags=a=b"), ("verify", "--from=s3://bucket/", "--report=s3://frozen/")):
        true("read-only snapshot" in up.cli("batch", *job, json_wanted=False)[2], f"batch {job[0]} is refused")
    verb(up, "batch", "copy", "--from=s3://frozen/", "--to=s3://bucket/", "--wait")
    acme.s3.delete_bucket_policy(Bucket="frozen")
    acme.s3.delete_object(Bucket="frozen", Key="k")
    acme.s3.delete_bucket(Bucket="frozen")


def a_snapshot_denies_what_its_source_denies(world):
    up, acme, _ = two_tenants(world)
    acme.s3.create_bucket(Bucket="bucket")
    for key in ("hr/pay", "open"):
        acme.s3.put_object(Bucket="bucket", Key=key, Body=b"data")
    by_bucket = member(acme, "by-bucket", allow("s3:*"))
    by_own = member(acme, "by-own", allow("s3:*"), deny("s3:GetObject", "arn:aws:s3:::bucket/hr/*"))
    acme.s3.put_bucket_policy(Bucket="bucket", Policy=policy(deny("s3:GetObject", "arn:aws:s3:::bucket/hr/*",
                                                                  Principal={"AWS": by_bucket.keys["arn"]})))
    by_tag = member(acme, "by-tag", allow("s3:*"),
                    deny("s3:GetObject", "arn:aws:s3:::*/hr/*", Condition={"StringEquals": {"aws:ResourceTag/class": "secret"}}))
    acme.s3.put_bucket_tagging(Bucket="bucket", Tagging={"TagSet": [{"Key": "class", "Value": "secret"}]})
    equal(link(acme).request("PUT", "/bucket", "abac=", body=b"<AbacStatus><Status>Enabled</Status></AbacStatus>").status, 200, "ABAC")
    verb(up, "bucket", "snapshot", "bucket", "first", "--wait")
    verb(up, "bucket", "snapshot", "first", "second", "--wait")
    for number in range(8):
        verb(up, "bucket", "clone", f"clone{number - 1}" if number else "second", f"clone{number}", "--wait")
    for bucket in ("first", "second", "clone7"):
        for caller in (by_bucket, by_own, by_tag):
            equal([read(caller, bucket, "hr/pay"), read(caller, bucket, "open")], ["AccessDenied", "ok"],
                  f"{caller.keys['arn']} in {bucket}")
        equal(read(acme, bucket, "hr/pay"), "ok", "the administrator")


if __name__ == "__main__":
    run_cases("effects", [rename_conditions_see_the_object, a_rename_does_not_overwrite_under_a_write_once_policy,
                          a_rename_needs_the_rights_for_what_it_carries, copy_conditions_see_the_copied_tags, a_snapshot_is_read_only,
                          a_snapshot_denies_what_its_source_denies])
