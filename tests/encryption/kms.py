#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The built-in KMS by its protocol (boto3), its verbs and S3; a second Cairn as the key service of the first.

    tests/encryption/kms.py [CASE...]

OpenTofu comes from conda-forge (350 MB).
"""
import concurrent.futures
import json
import os
import signal

from tests.cluster.cluster_world import Cluster
from tests.encryption.kms_world import complaint, file_of, get, kms_of, lake, metric, put, raw
from tests.harness.any_store import any_store
from tests.harness.form import Form
from tests.harness.preload import shifted_clock
from tests.harness.process import freeze
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.waiting import until
from tests.iam.iam_world import ROOT_ACCOUNT, Caller, allow, member, outcome, policy, root_of, tenant, user, verb

DAY_S = 86400
OF_ACCOUNT = allow("kms:*", Principal={"AWS": ROOT_ACCOUNT})
USES = ["kms:GenerateDataKey", "kms:Decrypt"]


def the_protocol_seals_and_opens(world):
    up, root = lake(world)
    kms = kms_of(root)
    one, other = (kms.create_key(Description="für dich")["KeyMetadata"] for _ in range(2))
    equal((one["Arn"], one["KeyState"], one["Description"]),
          (f"arn:aws:kms:us-east-1:{ROOT_ACCOUNT}:key/{one['KeyId']}", "Enabled", "für dich"), "a key")
    context = {"b": "2", "a": "ä"}
    blob = kms.encrypt(KeyId=one["KeyId"], Plaintext=b"\0" * 4096, EncryptionContext=context)["CiphertextBlob"]
    opened = kms.decrypt(CiphertextBlob=blob, EncryptionContext={"a": "ä", "b": "2"})
    equal((opened["Plaintext"], opened["KeyId"]), (b"\0" * 4096, one["Arn"]), "opened")
    for wrong in ({}, {"a": "ä"}, {**context, "b": "3"}):
        equal(outcome(kms.decrypt, CiphertextBlob=blob, EncryptionContext=wrong), "InvalidCiphertextException", f"the context {wrong}")
    equal(outcome(kms.decrypt, CiphertextBlob=blob, EncryptionContext=context, KeyId=other["Arn"]), "IncorrectKeyException", "another key")
    moved = kms.re_encrypt(CiphertextBlob=blob, SourceEncryptionContext=context, DestinationKeyId=other["KeyId"])
    equal((moved["SourceKeyId"], moved["KeyId"]), (one["Arn"], other["Arn"]), "moved")
    equal(kms.decrypt(CiphertextBlob=moved["CiphertextBlob"], KeyId=other["Arn"])["Plaintext"], b"\0" * 4096, "what was moved")
    made = kms.generate_data_key(KeyId=one["Arn"], KeySpec="AES_128")
    equal((len(made["Plaintext"]), kms.decrypt(CiphertextBlob=made["CiphertextBlob"])["Plaintext"]), (16, made["Plaintext"]), "a data key")
    blind = kms.generate_data_key_without_plaintext(KeyId=one["Arn"], NumberOfBytes=77)
    equal(len(kms.decrypt(CiphertextBlob=blind["CiphertextBlob"])["Plaintext"]), 77, "without its plaintext")
    equal(len({kms.generate_random(NumberOfBytes=16)["Plaintext"] for _ in range(3)}), 3, "random bytes")

    key = {"KeyId": one["KeyId"]}
    old_material = raw(root, "DescribeKey", key)[1]["KeyMetadata"]["CurrentKeyMaterialId"]
    old = raw(root, "GenerateDataKey", {**key, "KeySpec": "AES_256"})[1]
    equal(raw(root, "RotateKeyOnDemand", key), (200, {"KeyId": one["Arn"]}), "a rotation")
    material = raw(root, "DescribeKey", key)[1]["KeyMetadata"]["CurrentKeyMaterialId"]
    true(len(material) == 64 and material != old_material, "a rotation changes the id of the material")
    sealed = {"CiphertextBlob": old["CiphertextBlob"]}
    resealed = raw(root, "ReEncrypt", {**sealed, "DestinationKeyId": one["KeyId"]})[1]
    equal({old["KeyMaterialId"], raw(root, "Decrypt", sealed)[1]["KeyMaterialId"], resealed["SourceKeyMaterialId"]}, {old_material}, "old")
    equal({resealed["DestinationKeyMaterialId"], raw(root, "ListKeyRotations", key)[1]["Rotations"][0]["KeyMaterialId"]}, {material}, "new")
    newer = kms.encrypt(**key, Plaintext=b"x")["CiphertextBlob"]
    equal((made["CiphertextBlob"][17], newer[17]), (1, 2), "versions, where docs/formats/keys.md has them")
    equal(kms.decrypt(CiphertextBlob=made["CiphertextBlob"])["Plaintext"], made["Plaintext"], "old material stays")
    equal([row["RotationType"] for row in raw(root, "ListKeyRotations", key)[1]["Rotations"]], ["ON_DEMAND"], "rotations")
    kms.enable_key_rotation(**key)
    equal(raw(root, "GetKeyRotationStatus", key)[1]["RotationPeriodInDays"], 365, "a year")
    kms.disable_key_rotation(**key)
    equal(kms.get_key_rotation_status(**key)["KeyRotationEnabled"], False, "no rotation")

    for action, body, wanted in (
            ("CreateKey", {"KeySpec": "RSA_2048"}, "UnsupportedOperation"), ("CreateKey", {"MultiRegion": True}, "UnsupportedOperation"),
            ("CreateGrant", key, "UnsupportedOperation"), ("CreateKey", {"CustomKeyStoreId": "x"}, "Validation"), ("CreateKey", b"[", "Validation"),
            ("CreateKey", {"Policy": "{}"}, "MalformedPolicyDocument"), ("CreateKey", {"Tags": [{"TagKey": "aws:x", "TagValue": ""}]}, "Tag"),
            ("CreateKey", {"Policy": policy(allow("s3:*", Principal="*"))}, "MalformedPolicyDocument"),
            ("CreateKey", {"Policy": policy({**OF_ACCOUNT, "Condition": {"Null": {"kms:ResourceAliases": True}}})}, "MalformedPolicyDocument"),
            ("Encrypt", {**key, "Plaintext": ""}, "Validation"), ("Encrypt", {**key, "Plaintext": "AAAA" * 1366}, "Validation"),
            ("Encrypt", {**key, "Plaintext": "AAAA", "EncryptionContext": {"a": 1}}, "Validation"),
            ("Encrypt", {**key, "Plaintext": "AAAA", "EncryptionAlgorithm": "RSAES_OAEP_SHA_1"}, "InvalidKeyUsage"),
            ("Encrypt", {**key, "Plaintext": "AAAA", "DryRun": True}, "DryRunOperation"), ("Decrypt", {"CiphertextBlob": "AAAA"}, "InvalidCiphertext"),
            ("GenerateDataKey", key, "Validation"), ("GenerateRandom", {"NumberOfBytes": 1025}, "Validation"), ("DescribeKey", {}, "Validation"),
            ("DescribeKey", {"KeyId": "ä ö"}, "NotFound"), ("DescribeKey", {"KeyId": one["Arn"].replace(ROOT_ACCOUNT, "1" * 12)}, "NotFound"),
            ("ScheduleKeyDeletion", {**key, "PendingWindowInDays": 6}, "Validation"), ("CancelKeyDeletion", key, "KMSInvalidState"),
            ("CreateAlias", {"AliasName": "bare", "TargetKeyId": one["KeyId"]}, "Validation"),
            ("CreateKey", {"Tags": [{"TagKey": "k" * 129, "TagValue": ""}]}, "Validation"),
            ("CreateAlias", {"AliasName": "alias/aws/x", "TargetKeyId": one["KeyId"]}, "InvalidAliasName")):
        status, said = raw(root, action, body)
        equal((status, said.get("__type")), (400, wanted + "Exception"), f"{action} {str(body)[:99]}: {said}")
    equal(outcome(kms_of(Caller(up.port, {**root.keys, "secret_key": "wrong"})).list_keys), "InvalidSignatureException", "a wrong secret")

    for number in range(3):
        kms.create_alias(AliasName=f"alias/a{number}", TargetKeyId=one["KeyId"])
    equal(outcome(kms.create_alias, AliasName="alias/a0", TargetKeyId=other["KeyId"]), "AlreadyExistsException", "an alias twice")
    kms.update_alias(AliasName="alias/a0", TargetKeyId=other["KeyId"])
    kms.delete_alias(AliasName="alias/a1")
    equal(kms.encrypt(KeyId=f"arn:aws:kms:us-east-1:{ROOT_ACCOUNT}:alias/a0", Plaintext=b"x")["KeyId"], other["Arn"], "by an alias")
    default = kms.describe_key(KeyId="alias/aws/s3")["KeyMetadata"]
    equal([outcome(kms.encrypt, KeyId=default["Arn"], Plaintext=b"x"), outcome(kms.disable_key, KeyId=default["KeyId"])],
          ["AccessDeniedException"] * 2, "the default key is S3's")

    def paged(name, rows):
        return [row for page in kms.get_paginator(name).paginate(PaginationConfig={"PageSize": 1}) for row in page[rows]]
    equal({row["AliasName"]: row["TargetKeyId"] for row in paged("list_aliases", "Aliases")},
          {"alias/a0": other["KeyId"], "alias/a2": one["KeyId"], "alias/aws/s3": default["KeyId"]}, "aliases")
    equal([row["KeyId"] for row in paged("list_keys", "Keys")], sorted(k["KeyId"] for k in (one, other, default)), "keys")
    kms.tag_resource(**key, Tags=[{"TagKey": name, "TagValue": "v"} for name in "abc"])
    kms.untag_resource(**key, TagKeys=["b"])
    kms.update_key_description(**key, Description="new")
    shown = verb(up, "kms", "key", "show", "a2")
    equal((shown["tags"], shown["description"], shown["versions"]), ({"a": "v", "c": "v"}, "new", 2), "as the verb shows it")
    equal(kms.list_resource_tags(**key, Marker=kms.list_resource_tags(**key, Limit=1)["NextMarker"])["Tags"][0]["TagKey"], "c", "a later page")
    has(up.log, ["/kms/DeleteAlias", "alias/a1"], "the log")
    equal(up.stop(), 0, "exit status")


def policies_decide_each_use(world):
    up, root = lake(world)
    root.s3.put_bucket_ownership_controls(Bucket="lake", OwnershipControls={"Rules": [{"ObjectOwnership": "BucketOwnerEnforced"}]})
    root.s3.put_bucket_policy(Bucket="lake", Policy=policy(allow("s3:*", "arn:aws:s3:::lake/*", Principal={"AWS": "*"})))
    arn = verb(up, "kms", "key", "create", "reports")["arn"]
    ann, bob = (user(up, name, "--policy", "readwrite") for name in ("ann", "bob"))
    has(put(ann, "a", "reports"), ["403 AccessDenied", "ann", "kms:GenerateDataKey", arn, "name the user in the key's policy"])
    for statement, may in ((allow("*"), False), (allow(USES, arn + "0"), False), (allow(USES, arn), True)):
        verb(up, "policy", "put", "own", file_of(world, policy(statement)), "--user", "ann")
        equal(put(ann, "a", "alias/reports") == "ok", may, str(statement))
    equal(get(ann, "a"), "ok", "ann")
    has(get(bob, "a"), ["403", "kms:Decrypt"])

    boss = tenant(up, "boss")
    dev = member(boss, "dev", allow("*"))
    verb(up, "policy", "put", "shared", file_of(world, policy(allow("kms:*"))))
    equal(outcome(boss.iam.attach_user_policy, UserName="dev", PolicyArn=f"arn:aws:iam::{ROOT_ACCOUNT}:policy/shared"), "NoSuchEntity",
          "a policy of the operator's")
    for who in (boss, dev):
        has(get(who, "a"), "the key's policy does not allow it")
        equal(outcome(kms_of(who).disable_key, KeyId=arn), "AccessDeniedException", "a tenant gives himself nothing of root's")
    theirs = kms_of(dev).create_key()["KeyMetadata"]["Arn"]
    kms_of(boss).create_alias(AliasName="alias/reports", TargetKeyId=theirs)
    equal(kms_of(dev).encrypt(KeyId="alias/reports", Plaintext=b"x")["KeyId"], theirs, "his own account's alias comes first")
    equal([row["KeyArn"] for row in kms_of(boss).list_keys()["Keys"]], [theirs], "his keys")
    open_to_all = policy(allow(USES, Principal="*"))
    has(complaint(kms_of(boss).put_key_policy, KeyId=theirs, PolicyName="default", Policy=open_to_all), "not allow you to update")
    kms_of(boss).put_key_policy(KeyId=theirs, PolicyName="default", Policy=open_to_all, BypassPolicyLockoutSafetyCheck=True)
    has(put(bob, "b", theirs), "403")

    def named(**condition):
        statement = allow("kms:*", Principal={"AWS": "arn:aws:iam:::user/bob"}, Condition=condition)
        verb(up, "kms", "key", "policy", "reports", file_of(world, policy(OF_ACCOUNT, statement)))
        return [get(bob, "a") == "ok", outcome(kms_of(bob).encrypt, KeyId=arn, Plaintext=b"x", EncryptionContext={"team": "red"}) == "ok"]
    for condition, wanted in (
            ({"StringEquals": {"kms:CallerAccount": bob.keys["account"]}}, [True, True]), ({"Bool": {"aws:SecureTransport": True}}, [False, False]),
            ({"StringEquals": {"kms:ViaService": "s3.us-east-1.amazonaws.com"}}, [True, False]),
            ({"StringEquals": {"kms:EncryptionContext:aws:s3:arn": "arn:aws:s3:::lake/a"}}, [True, False]),
            ({"ForAnyValue:StringEquals": {"kms:EncryptionContextKeys": "team"}}, [False, True]),
            ({"IpAddress": {"aws:SourceIp": "127.0.0.0/8"}}, [True, True]), ({"IpAddress": {"aws:SourceIp": "192.0.2.0/24"}}, [False, False])):
        equal(named(**condition), wanted, str(condition))
    narrow = verb(up, "key", "create", "ann", "--policy", file_of(world, policy(allow("s3:*"))))
    has(get(Caller(up.port, narrow), "a"), "the policy of the access key")
    verb(up, "kms", "key", "policy", arn, file_of(world, policy(OF_ACCOUNT, {**allow("kms:Decrypt", Principal="*"), "Effect": "Deny"})))
    for who in (ann, root):
        has(get(who, "a"), "the key's policy denies it")

    equal([put(bob, "own"), get(bob, "own"), get(root, "own")], ["ok"] * 3, "his default key needs no right")
    has(get(ann, "own"), "the default key of another account")
    equal(up.stop(), 0, "exit status")


def a_key_is_destroyed_by_a_guarded_clock(world):
    world.form = Form.SERVER
    up, root = lake(world)
    for name in ("doomed", "kept"):
        verb(up, "kms", "key", "create", name)
        equal(put(root, name, name), "ok", name)
    has(verb(up, "kms", "key", "create", "kept", code=1), "already")
    verb(up, "kms", "key", "rotate", "kept", "--every", "90")
    root.s3.put_bucket_encryption(Bucket="lake", ServerSideEncryptionConfiguration={
        "Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": "alias/doomed"}}]})
    for word, wanted in (("disable", "is disabled"), ("enable", "ok"), ("schedule-delete", "pending deletion"),
                         ("cancel-delete", "is disabled")):
        verb(up, "kms", "key", word, "doomed")
        has(get(root, "doomed"), wanted, word)
        has(put(root, "more", "doomed"), wanted, word)
    has(up.cli("kms", "key", "schedule-delete", "doomed", "--days", "7", json_wanted=False)[1],
        ["lost permanently", "this key by default: lake"])
    verb(up, "kms", "key", "show", "kept", "--days", "7", code=2)
    up.stop(signal.SIGKILL)

    later = shifted_clock(world.base, 91 * DAY_S)

    def keys():
        return sorted((row["aliases"], row["state"], row["versions"]) for row in up.cli("kms", "key", "list", env=later)[1]["keys"])
    up = world.up(world.dirs(1), env=later)
    until("a rotation", lambda: "kms_key_rotated" in up.log)  # a verb waits for the rest of that round
    equal(keys(), [(["alias/doomed"], "pending-deletion", 1), (["alias/kept"], "enabled", 2)], "after a jump of the clock")
    until("the jump is noticed", lambda: "lifecycle_day_waits" in up.log)
    equal(up.cli("lifecycle", "confirm-day", env=later)[0], 0, "the day is right")
    equal(up.stop(), 0, "exit status")
    up = world.up(world.dirs(1), env=later)
    until("its end", lambda: "kms_key_destroyed" in up.log)
    equal(keys(), [(["alias/kept"], "enabled", 2)], "what is left")
    equal(up.stop(), 0, "exit status")
    up = world.up(world.dirs(1))
    equal(get(root_of(up), "kept"), "ok", "under older material")
    has(get(root_of(up), "doomed"), "does not exist")
    verb(up, "kms", "key", "create", "doomed")


def far_and_near(world, *options):
    far = world.up(world.dirs(1, first=2))
    verb(far, "kms", "key", "create", "outer")
    verb(far, "policy", "put", "uses", file_of(world, policy(allow(USES))))
    keys = user(far, "store", "--policy", "uses")
    up, root = lake(world, *options)
    words = ["kms", "service", "add", "far", "aws", f"http://127.0.0.1:{far.port}", "region=us-east-1", f"access-key={keys.access}",
             "secret-key=@" + file_of(world, keys.secret + "\n")]
    verb(up, *words)
    verb(up, "kms", "key", "create", "inner", "--service", "far", "--remote-key", "alias/outer")
    return far, up, root, words, keys


def another_cairn_is_a_key_service(world):
    world.form = Form.SERVER
    far, up, root, words, keys = far_and_near(world)
    equal(verb(up, "kms", "service", "test", "far")["keys"], [{"remote_key": "alias/outer", "error": None}], "its test")
    has(verb(up, "kms", "key", "create", "--service", "far", "--remote-key", "alias/typo", code=1), "NotFoundException")
    has(verb(up, *words, code=1), "--replace")
    has(verb(up, "kms", "service", "remove", "far", code=1), "need this service")
    for wrong, said in ((["vault", "http://h"], "one of token="), (["vault", "ftp://h", "token=t"], "url is"),
                        (["aws", "http://h", "token=t"], "no setting"), (["vault", "http://h", "token=t", "mount=../sys"], "mount is"),
                        (["vault", "http://h", "token=a\nb"], "one word")):
        has(verb(up, "kms", "service", "add", "other", *wrong, code=1), said)
    true(keys.secret not in up.log + json.dumps(verb(up, "kms", "status")), "the secret is shown nowhere")

    misses = metric(up, "cairn_key_cache_misses_total")
    equal([put(root, f"shared{number}", "inner", BucketKeyEnabled=True) for number in range(5)] + [put(root, "own", "inner")], ["ok"] * 6, "written")
    equal(metric(up, "cairn_key_cache_misses_total") - misses, 2, "a call for the bucket, and one for the object without a bucket key")
    blob = kms_of(root).encrypt(KeyId="alias/inner", Plaintext=b"text", EncryptionContext={"a": "b"})["CiphertextBlob"]
    equal(up.stop(), 0, "exit status")

    up = world.up(world.dirs(1), "--forbid-targets", "127.0.0.0/8")
    has(get(root_of(up), "own"), ["503", "'far'", "--forbid-targets"])
    up.stop()
    up = world.up(world.dirs(1))
    root = root_of(up)
    verb(far, "kms", "key", "disable", "outer")
    has(get(root, "own"), ["400", "'far' refuses: DisabledException"])
    verb(far, "kms", "key", "enable", "outer")
    equal(get(root, "shared0"), "ok", "opened by the service")
    equal(kms_of(root).decrypt(CiphertextBlob=blob, EncryptionContext={"a": "b"})["Plaintext"], b"text", "by the protocol")
    equal(outcome(kms_of(root).decrypt, CiphertextBlob=blob), "InvalidCiphertextException", "a cached key without its context")
    far.stop()
    equal([get(root, "shared4"), put(root, "built-in")], ["ok", "ok"], "from the cache, and what needs no service")
    has(get(root, "own"), ["503", "'far' is not available"])
    has(get(user(up, "ann", "--account", "root", "--policy", "readwrite"), "shared4"), "kms:Decrypt", "rights count for cached keys")
    equal(metric(up, 'cairn_key_service_failing{service="far"}'), 1, "the metric")
    until("the status tells", lambda: "Key service   far has been failing since" in up.cli("status", "--verbose", json_wanted=False)[1])
    equal(up.cli("kms", "service", "test", "far")[0], 1, "its test")
    equal(up.stop(), 0, "exit status")


def a_service_that_hangs_holds_up_nothing_else(world):
    far, up, root, _, _ = far_and_near(world, "--key-cache", "1s")
    equal([put(root, "a", "inner"), put(root, "built-in")], ["ok", "ok"], "written")
    until("cached keys end", lambda: metric(up, "cairn_key_cache_keys") == 0)
    root.clients["s3"] = root.client("s3", max_pool_connections=64)
    root.clients["kms"] = root.client("kms", max_pool_connections=64)

    def begun(pool, count, call):
        misses = metric(up, "cairn_key_cache_misses_total")
        calls = [pool.submit(call) for _ in range(count)]
        until("all wait", lambda: metric(up, "cairn_key_cache_misses_total") == misses + count)
        return calls
    with concurrent.futures.ThreadPoolExecutor(40) as pool:
        before = metric(up, 'cairn_key_service_calls_total{service="far"}')
        freeze(far.process.pid)
        reads = begun(pool, 8, lambda: get(root, "a"))
        far.process.send_signal(signal.SIGCONT)
        equal([read.result() for read in reads], ["ok"] * 8, "readers of one object")
        equal(metric(up, 'cairn_key_service_calls_total{service="far"}') - before, 1, "their calls")

        freeze(far.process.pid)
        seals = begun(pool, 24, lambda: complaint(kms_of(root).encrypt, KeyId="alias/inner", Plaintext=b"x"))
        equal([get(root, "built-in"), outcome(kms_of(root).list_keys)], ["ok", "ok"], "others")
        true(not any(seal.done() for seal in seals), "while those still wait")
        for seal in seals:
            has(seal.result(), ["503", "'far'"])
        write, = begun(pool, 1, lambda: put(root, "b", "inner"))
        equal(up.stop(), 0, "exit status")
        has(write.result(), ["503", "this process is stopping"])


def changes_hold_at_every_gateway(world):
    cluster = Cluster(nodes=3, disks=2, gateways=2)
    try:
        one, other = (Caller(int(url.rpartition(":")[2]), cluster.shown) for url in cluster.shown["gateways"])
        one.s3.create_bucket(Bucket="lake")
        one.s3.put_object(Bucket="lake", Key="early", Body=b"early", ServerSideEncryption="AES256")
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            made = set(pool.map(lambda kms: kms.describe_key(KeyId="alias/aws/s3")["KeyMetadata"]["Arn"], [kms_of(one), kms_of(other)]))
        equal(len(made), 1, "default keys")
        has(put(other, "a", "reports"), "not found")
        key = cluster.ask("kms", "key", "create", "reports")["id"]
        equal([put(other, "a", "reports"), get(one, "a")], ["ok", "ok"], "a new key")
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            for change, wanted in ((lambda: raw(one, "RotateKeyOnDemand", {"KeyId": key}), "ok"),
                                   (lambda: kms_of(one).disable_key(KeyId=key), "is disabled"),
                                   (lambda: cluster.output("kms", "key", "enable", key), "ok"),
                                   (lambda: cluster.output("kms", "key", "schedule-delete", key), "pending deletion")):
                under_way = pool.submit(change)
                while not under_way.done():  # so that the other gateway has the record in memory
                    put(one, "a", key)
                    said = get(other, "a")
                    true(said == "ok" or "is disabled" in said or "pending deletion" in said, said)
                under_way.result()
                has(get(other, "a"), wanted)
        equal(cluster.ask("kms", "cluster-key", "rotate"), {"generation": 2}, "the cluster key")
        other.s3.put_object(Bucket="lake", Key="late", Body=b"late", ServerSideEncryption="AES256")
        equal([get(other, "early"), get(one, "late")], ["ok", "ok"], "both generations")
        cluster.stop()  # It fails if a process does not end.
    finally:
        cluster.close()


def a_stand_by_has_the_keys(world):
    far = world.up(world.dirs(1, first=2))
    up, root = lake(world)
    verb(up, "remote", "add", "far", f"http://127.0.0.1:{far.port}", f"access-key={far.access}", f"secret-key={far.secret}")
    verb(up, "site", "add", "far")
    verb(up, "kms", "key", "create", "reports")
    blob = kms_of(root).encrypt(KeyId="alias/reports", Plaintext=b"text")["CiphertextBlob"]
    there = kms_of(root_of(far))
    until("the key and its alias arrive", lambda: outcome(there.decrypt, CiphertextBlob=blob, KeyId="alias/reports") == "ok")
    has(complaint(there.create_key), "standby")
    verb(up, "kms", "key", "disable", "reports")
    until("its state follows", lambda: outcome(there.decrypt, CiphertextBlob=blob) == "DisabledException")


TOFU = """
variable "endpoint" {}
provider "aws" {
  region                      = "us-east-1"
  skip_credentials_validation = true
  skip_requesting_account_id  = true
  skip_metadata_api_check     = true
  endpoints { kms = var.endpoint }
}
resource "aws_kms_key" "state" {
  description             = "of the state"
  enable_key_rotation     = true
  deletion_window_in_days = 7
  tags                    = { team = "red" }
}
resource "aws_kms_alias" "state" {
  name          = "alias/state"
  target_key_id = aws_kms_key.state.key_id
}
"""


def opentofu_makes_a_key(world):
    from tests.as_code.providers import execute, tofu_install
    up = any_store(world)
    boss, folder = tenant(up, "acme"), world.dir("tofu")
    program = tofu_install(folder)
    os.rename(file_of(world, TOFU), os.path.join(folder, "main.tf"))
    env = {"PATH": os.environ["PATH"], "HOME": world.dir("home"), "AWS_EC2_METADATA_DISABLED": "true", "AWS_ACCESS_KEY_ID": boss.access,
           "AWS_SECRET_ACCESS_KEY": boss.secret, "TF_CLI_CONFIG_FILE": folder + ".rc", "TF_VAR_endpoint": f"http://127.0.0.1:{up.port}"}

    def tofu(*words):
        return execute([program, *words, "-no-color"], env, cwd=folder, timeout=600)

    def keys():
        return [(row["aliases"], row["state"], row["rotate_days"], row["tags"]) for row in verb(up, "kms", "key", "list")["keys"]]
    tofu("init")
    tofu("apply", "-auto-approve")
    equal(keys(), [(["alias/state"], "enabled", 365, {"team": "red"})], "made")
    has(tofu("plan"), "No changes.")
    tofu("destroy", "-auto-approve")
    equal([row[:2] for row in keys()], [([], "pending-deletion")], "destroyed")


CASES = (the_protocol_seals_and_opens, policies_decide_each_use, a_key_is_destroyed_by_a_guarded_clock, another_cairn_is_a_key_service,
         a_service_that_hangs_holds_up_nothing_else, changes_hold_at_every_gateway, a_stand_by_has_the_keys, opentofu_makes_a_key)

if __name__ == "__main__":
    run_cases("kms", {case.__name__: case for case in CASES})
