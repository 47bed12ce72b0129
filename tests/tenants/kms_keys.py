#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""KMS keys of tenants: a list reads only the caller's, and retiring a key warns about locked versions."""
import datetime
import os
import re
from unittest import mock

from tests.harness.any_store import any_store
from tests.harness.form import Form
from tests.harness.past_program import program_of
from tests.tenants.tenant_world import (S3, account_of, allow, equal, file_of, has, outcome, policy, refusal, run_cases, two_tenants, until,
                                        user, verb)


def make_keys(owner, count):
    kms = owner.client("kms")
    ids = sorted(kms.create_key()["KeyMetadata"]["KeyId"] for _ in range(count))
    for key in ids:
        kms.create_alias(AliasName=f"alias/of-{key}", TargetKeyId=key)
    return ids


def records_read_by(up, call):
    def total():
        return int(re.findall(r"^cairn_key_records_listed_total (\d+)", up.http("/metrics")[1], re.M)[0])
    before = total()
    call()
    return total() - before


def check_lists(owner, ids):
    kms = owner.client("kms")
    for action, query in (("list_keys", "Keys[].KeyId"), ("list_aliases", "Aliases[].TargetKeyId")):
        equal(sorted(kms.get_paginator(action).paginate(PaginationConfig={"PageSize": 7}).search(query)), ids, action)


def check_costs(up, beta, ids):
    """It asks until the figure is right, because the server's own tasks read records too."""
    kms = beta.client("kms")
    until("ListKeys reads only beta's keys", lambda: records_read_by(up, kms.list_keys) == len(ids))
    until("ListAliases reads only beta's aliases", lambda: records_read_by(up, kms.list_aliases) == len(ids))
    check_lists(beta, ids)
    until("CreateKey reads only beta's keys", lambda: len(kms.list_keys()["Keys"]) == records_read_by(up, kms.create_key))


def lists_read_only_the_callers_records(world):
    up, acme, beta = two_tenants(world)
    acme_ids, beta_ids = make_keys(acme, 20), make_keys(beta, 2)
    check_costs(up, beta, beta_ids)
    check_lists(acme, acme_ids)


def keys_of_the_release_are_indexed(world):
    world.form = Form.SERVER
    with mock.patch.dict(os.environ, {"CAIRN_BINARY": program_of("34b47c5")}):
        up, acme, beta = two_tenants(world)
        acme_ids, beta_ids = make_keys(acme, 20), make_keys(beta, 2)
        equal(up.stop(), 0, "exit status")
    up = world.up(world.dirs(1))
    check_lists(acme.at(up.port), acme_ids)
    check_costs(up, beta.at(up.port), beta_ids)
    check_lists(acme.at(up.port), acme_ids)


def retiring_a_key_counts_its_locked_versions(world):
    up, acme, _ = two_tenants(world)
    key, other, unused = make_keys(acme, 3)
    retained = {"ObjectLockMode": "COMPLIANCE", "ObjectLockRetainUntilDate": datetime.datetime(2099, 1, 1, tzinfo=datetime.timezone.utc)}

    def put(bucket, under, **more):
        acme.s3.put_object(Bucket=bucket, Key="k", Body=b"x", ServerSideEncryption="aws:kms", SSEKMSKeyId=under, **more)
    for bucket in ("first", "open", "second"):
        acme.s3.create_bucket(Bucket=bucket, ObjectLockEnabledForBucket=bucket != "open")
        put(bucket, key, Tagging="not=locked")
    for _ in range(260):  # more than a page
        put("first", key, **retained)
    put("second", f"alias/of-{key}", ObjectLockLegalHoldStatus="ON", BucketKeyEnabled=True)
    put("second", key, ObjectLockLegalHoldStatus="OFF")
    put("second", other, **retained)
    acme.s3.put_object(Bucket="second", Key="plain", Body=b"x", **retained)
    acme.s3.delete_object(Bucket="second", Key="k")
    for which, count in ((key, 261), (other, 1), (unused, 0)):
        shown = verb(up, "kms", "key", "schedule-delete", which, "--dry-run")
        equal((shown["state"], shown["locked_versions"], shown["locked_versions_complete"]), ("enabled", count, True), "a dry run")
    for action, state in (("disable", "disabled"), ("schedule-delete", "pending-deletion")):
        status, shown, warning = up.cli("kms", "key", action, key)
        equal((status, shown["state"]), (0, state), action)
        has(warning, f"locked versions that depend on this key: {shown['locked_versions']}.")
    acme.client("kms").schedule_key_deletion(KeyId=other)
    equal(verb(up, "kms", "key", "disable", other, "--dry-run")["locked_versions"], 1, "after a tenant has scheduled the deletion")
    admin = S3("127.0.0.1", up.admin_port, up.access, up.secret)
    for after in ("0", "zz", "ff00"):
        equal(admin.request("GET", "/admin/v1/kms/keys/locked", f"after={after}&name={key}").status, 400, f"after={after}")


def a_count_that_fails_does_not_stop_the_change(world):
    up = any_store(world)
    key = verb(up, "kms", "key", "create")["id"]
    writer = user(up, "writer", "--account", "root")
    verb(up, "policy", "put", "own", file_of(world, policy(allow("cairn:KmsWrite"))), "--user", "writer")
    keys = {"CAIRN_ACCESS_KEY": writer.access, "CAIRN_SECRET_KEY": writer.secret}
    status, shown, warning = up.cli("kms", "key", "disable", key, env=keys)
    equal((status, shown["state"], shown["locked_versions_complete"]), (0, "disabled", False), "the answer")
    has(warning, ["not all locked versions were counted", "cairn:KmsRead"])


def the_key_of_a_deleted_account_only_decrypts(world):
    up, acme, beta = two_tenants(world)
    shared = policy(allow("kms:*", Principal={"AWS": [account_of(acme), account_of(beta)]}))
    key, kms = acme.client("kms").create_key(Policy=shared)["KeyMetadata"]["Arn"], beta.client("kms")
    under = {"Bucket": "betas", "ServerSideEncryption": "aws:kms", "SSEKMSKeyId": key}
    beta.s3.create_bucket(Bucket="betas")
    beta.s3.put_object(**under, Key="old", Body=b"data", BucketKeyEnabled=True)
    blob = kms.encrypt(KeyId=key, Plaintext=b"data")["CiphertextBlob"]
    verb(up, "account", "delete", "acme")
    until("the key's lease ends", lambda: outcome(kms.encrypt, KeyId=key, Plaintext=b"x") == "AccessDeniedException")
    for code, message in (refusal(kms.generate_data_key, KeyId=key, NumberOfBytes=32),
                          refusal(kms.re_encrypt, CiphertextBlob=blob, DestinationKeyId=key),
                          refusal(beta.s3.put_object, **under, Key="new"),
                          refusal(beta.s3.put_object, **under, Key="new", BucketKeyEnabled=True),
                          refusal(beta.s3.create_multipart_upload, **under, Key="new"),
                          refusal(beta.s3.copy_object, **under, Key="new", CopySource="betas/old")):
        has(f"{code} {message}", ["AccessDenied", "deleted account"])
    equal([beta.s3.get_object(Bucket="betas", Key="old")["Body"].read(), kms.decrypt(CiphertextBlob=blob)["Plaintext"]], [b"data"] * 2)
    equal(outcome(kms.re_encrypt, CiphertextBlob=blob, DestinationKeyId=make_keys(beta, 1)[0]), "ok", "a move to another key")


if __name__ == "__main__":
    run_cases("tenant_keys", [lists_read_only_the_callers_records, keys_of_the_release_are_indexed,
                              retiring_a_key_counts_its_locked_versions, a_count_that_fails_does_not_stop_the_change,
                              the_key_of_a_deleted_account_only_decrypts])
