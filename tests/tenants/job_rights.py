#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Batch jobs and clones are authorized by their effect.

    tests/tenants/job_rights.py [CASE...]
"""
import json

from tests.cluster.cluster_world import BINARY, with_cluster
from tests.harness.past_program import program_of
from tests.tenants.tenant_world import (allow, arns, deny, equal, file_of, has, link, member, outcome, policy, read, run_cases, two_tenants,
                                        user, verb, versioned)

KEPT = "arn:aws:s3:::bucket/kept/*"


def batch(up, caller, *words):
    keys = {"CAIRN_ACCESS_KEY": caller.access, "CAIRN_SECRET_KEY": caller.secret}
    return json.loads(up.cli("batch", *words, "--wait", "--json", json_wanted=False, env=keys)[1])


def with_operator(world):
    """Also returns a function that runs the operator's job and gives the numbers of done and denied objects."""
    up, acme, _ = two_tenants(world)
    versioned(acme, "bucket")
    verb(up, "policy", "put", "jobs", file_of(world, policy(allow("cairn:*"), deny("s3:GetObject", "arn:aws:s3:::*/hr/*"))))
    operator = user(up, "operator", "--account=root", "--policy=jobs")

    def run(*words):
        job = batch(up, operator, *words)
        equal([job["state"], job["changed"], set(job["failures"]) - {"denied"}], ["done", 0, set()], str(job))
        return job["done"], job["failed"]

    return up, acme, run


def forbid(owner, action, resource=KEPT, **more):
    owner.s3.put_bucket_policy(Bucket="bucket", Policy=policy(deny(action, resource, **{"Principal": "*", **more})))


def conditions_see_the_result_of_a_job(world):
    _, acme, run = with_operator(world)
    everybody = "uri=http://acs.amazonaws.com/groups/global/AllUsers"
    rows = [("s3:x-amz-acl", "public-read", {"ACL": "public-read"}),
            ("s3:x-amz-grant-read-acp", everybody, {"GrantReadACP": everybody}),
            ("s3:RequestObjectTag/class", "secret", {"Tagging": "class=secret", "ServerSideEncryption": "AES256"}),
            ("s3:x-amz-storage-class", "STANDARD_IA", {"StorageClass": "STANDARD_IA"}),
            ("s3:x-amz-server-side-encryption", "AES256", {"ServerSideEncryption": "AES256"})]
    for number, (key, value, having) in enumerate(rows):
        forbid(acme, "s3:PutObject", Condition={"StringNotEquals": {key: value}})
        acme.s3.put_object(Bucket="bucket", Key=f"{number}/lacking", Body=b"data")
        acme.s3.put_object(Bucket="bucket", Key=f"{number}/having", Body=b"data", **having)
        for kind in ("copy", "rename"):
            target = f"kept/{kind}{number}/"
            equal(run(kind, f"s3://bucket/{number}/", f"s3://bucket/{target}"), (1, 1), f"{kind} with {key}")
            equal(link(acme).list_all("bucket", target), [target + "having"])
    acme.s3.create_bucket(Bucket="other")
    acme.s3.put_object(Bucket="other", Key="plain", Body=b"data")
    equal(run("copy", "s3://other/", "s3://bucket/kept/"), (0, 1), "from another bucket")
    default_set(acme, SSEAlgorithm="AES256")
    equal([run("copy", "s3://other/", "s3://bucket/kept/"), run("rename", "s3://bucket/4/", "s3://bucket/kept/")], [(1, 0), (0, 1)],
          "only a copy gets the default encryption")
    equal([run("rename", "s3://bucket/4/", "s3://bucket/free/"), link(acme).list_all("bucket", "4/")], [(1, 0), []])


def each_job_heeds_denials(world):
    up, acme, run = with_operator(world)
    for key in ("a/k", "hr/k", "gone/k"):
        acme.s3.put_object(Bucket="bucket", Key=key, Body=b"data", Tagging="a=b", ACL="public-read", ServerSideEncryption="AES256")
    acme.s3.delete_object(Bucket="bucket", Key="gone/k")
    source, target = "s3://bucket/a/", "s3://bucket/kept/"
    for action, *words in [("GetObject", "copy", source, target), ("PutObjectTagging", "copy", source, target),
                           ("PutObjectAcl", "rename", source, target), ("DeleteObject", "rename", source, target),
                           ("DeleteObject", "delete", source), ("DeleteObjectVersion", "delete", source, "--all-versions"),
                           ("DeleteObjectTagging", "tag", source, "--tags="), ("PutObject", "restore-version", "s3://bucket/gone/"),
                           ("UpdateObjectEncryption", "reencrypt", source, "--mode=sse-kms")]:
        equal(run(*words, "--dry-run"), (1, 0), f"{words[0]} without a Deny")
        forbid(acme, f"s3:{action}", arns("bucket"))
        equal(run(*words), (0, 1), f"{words[0]} with a Deny of {action}")
        acme.s3.delete_bucket_policy(Bucket="bucket")
    forbid(acme, "s3:PutObjectTagging", arns("bucket"), Condition={"StringEquals": {"s3:RequestObjectTag/approved": "yes"}})
    equal([run("tag", source, f"--tags=approved={value}") for value in ("yes", "no")], [(0, 1), (1, 0)], "tags")
    equal(run("copy", "s3://bucket/hr/", target), (0, 1), "the operator's own Deny")
    acme.s3.put_public_access_block(Bucket="bucket", PublicAccessBlockConfiguration={"BlockPublicAcls": True})
    equal([run("rename", source, target), batch(up, up, "rename", source, target)["done"]], [(0, 1), 1], "BlockPublicAcls, and root")


def default_set(owner, **default):
    owner.s3.put_bucket_encryption(Bucket="bucket",
                                   ServerSideEncryptionConfiguration={"Rules": [{"ApplyServerSideEncryptionByDefault": default}]})


def a_default_key_needs_its_policy(world):
    up, acme, beta = two_tenants(world)
    kms = beta.client("kms")
    key = kms.create_key()["KeyMetadata"]["Arn"]

    def share(*callers):
        kms.put_key_policy(KeyId=key, PolicyName="default",
                           Policy=policy(allow("kms:*", Principal={"AWS": [caller.keys["arn"] for caller in callers]})))

    acme.s3.create_bucket(Bucket="bucket")
    acme.s3.put_object(Bucket="bucket", Key="a/plain", Body=b"data")
    acme.s3.put_object(Bucket="bucket", Key="a/encrypted", Body=b"data", ServerSideEncryption="AES256")
    default_set(acme, SSEAlgorithm="aws:kms", KMSMasterKeyID=key)
    jobs = [("copy", "s3://bucket/a/", "s3://bucket/b/"), ("reencrypt", "bucket/a/encrypted"),
            ("reencrypt", "bucket/a/plain", "--mode=keep", "--seal")]
    equal([batch(up, up, *words)["done"] for words in jobs], [0, 0, 0], "with another account's key")
    share(beta, acme)
    equal([batch(up, up, *words)["done"] for words in jobs], [2, 1, 1], "once it is shared")
    share(beta)
    equal([batch(up, up, "reencrypt", "bucket", option)["done"] for option in (f"--key={key}", "--mode=keep")], [4, 4],
          "keys that the operator chooses")


def a_clone_denies_what_its_source_denies(world):
    up, acme, _ = two_tenants(world)
    acme.s3.create_bucket(Bucket="bucket")
    for key in ("kept/k", "open"):
        acme.s3.put_object(Bucket="bucket", Key=key, Body=b"data")
    callers = member(acme, "by-bucket", allow("s3:*")), member(acme, "by-own", allow("s3:*"), deny("s3:*", KEPT))
    forbid(acme, "s3:*", Principal={"AWS": callers[0].keys["arn"]})
    for kind, source, name in (("clone", "bucket", "first"), ("snapshot", "first", "frozen"), ("clone", "frozen", "second")):
        status, _, errors = up.cli("bucket", kind, source, name, "--wait")
        equal([status, "warning" in errors], [0, False], errors)
        for caller in callers:
            equal([read(caller, name, "kept/k"), read(caller, name, "open"), outcome(caller.s3.put_object, Bucket=name, Key="kept/new")],
                  ["AccessDenied", "ok", "ok" if kind == "clone" else "AccessDenied"], name)
    acme.s3.put_object(Bucket="second", Key="tagged", Tagging="a=b")
    verb(up, "batch", "delete", "s3://second/open", "--report=s3://second/reports", "--wait")
    acme.s3.delete_bucket_policy(Bucket="second")
    equal([read(caller, "second", "kept/k") for caller in callers], ["ok"] * 2, "after DeleteBucketPolicy")


def a_user_cannot_drop_inherited_denials(world):
    up, acme, _ = two_tenants(world)
    acme.s3.create_bucket(Bucket="bucket")
    acme.s3.put_object(Bucket="bucket", Key="kept/k", Body=b"data")
    plain, by_own = member(acme, "plain", allow("s3:*")), member(acme, "by-own", allow("s3:*"), deny("s3:*", KEPT))

    def check(caller, manager, suffix):
        for kind in ("clone", "snapshot"):
            name = f"{kind}-{suffix}"
            verb(up, "bucket", kind, "bucket", name, "--wait")
            grant = allow("s3:GetObject", f"arn:aws:s3:::{name}/*", Principal={"AWS": caller.keys["arn"]})
            caller.s3.put_bucket_policy(Bucket=name, Policy=policy(grant))
            equal([outcome(caller.s3.delete_bucket_policy, Bucket=name), read(caller, name, "kept/k")], ["AccessDenied"] * 2, name)
            manager.s3.delete_bucket_policy(Bucket=name)
            equal(read(caller, name, "kept/k"), "ok", f"{name} without its denials")

    check(by_own, plain, "own")
    forbid(acme, "s3:*", Principal={"AWS": plain.keys["arn"]})
    check(plain, acme, "bucket")


def a_snapshot_warns_during_an_upgrade(_world):
    def check(cluster):
        equal(cluster.gateway_s3(0).make_bucket("bucket").status, 200, "make bucket")
        cluster.tool("restart", cluster.state()["processes"][0]["name"], "--binary", BINARY)
        cluster.output("status", "--wait", "60s")
        for kind in ("snapshot", "clone"):
            has(cluster.ask("bucket", kind, "bucket", kind)["warning"], f"this {kind} does not inherit")

    with_cluster(check, program=program_of("34b47c5"), voters=1, nodes=3, disks=1, gateways=1)


if __name__ == "__main__":
    run_cases("job_rights", [conditions_see_the_result_of_a_job, each_job_heeds_denials, a_default_key_needs_its_policy,
                             a_clone_denies_what_its_source_denies, a_user_cannot_drop_inherited_denials,
                             a_snapshot_warns_during_an_upgrade])
