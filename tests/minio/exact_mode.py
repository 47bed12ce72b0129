#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""--compat minio-exact and its bucket settings, where they meet other features. differential.py compares access with a real MinIO."""
import base64
import hashlib
import json
from pathlib import Path

import boto3

from tests.harness.server_world import run_cases
from tests.migration.migration_world import KMS_KEY, ClusterTarget, Minio, Target, equal, has, true, until
from tests.minio.minio_side import ANONYMOUS, ROOT, Side, policy_of, secret_of, statement

PUBLIC = {"x-amz-acl": "public-read"}
EXACT = {"acls": "ignore", "access": "minio", "slashes": "trim", "upload_expiry": "24h"}
CLASSIC = {"acls": "obey", "access": "aws", "slashes": "keep", "upload_expiry": "off"}


def start(world, mode, *options):
    side = Side(Target(world, "--compat", mode, *options, name=mode))
    side.must("PUT", "/bucket")
    return side, side.store


def read_status(side, path, who=ANONYMOUS, query=""):
    return side.send(who, "GET", path, query).status


def settings(store, bucket="bucket"):
    return store.ask("bucket", "show", bucket)["compat"]


def keys_of(side, bucket="bucket"):
    return side.must("GET", f"/{bucket}").values("Key")


def noticed(store):
    return [row["command"].split()[3] for row in store.ask("status")["notices"] if row["id"] == "public_acl"]


def encrypted_with(key):
    return {"x-amz-server-side-encryption": "aws:kms", "x-amz-server-side-encryption-aws-kms-key-id": key}


def acls_are_not_stored_until_the_bucket_opts_in(world):
    side, store = start(world, "minio-exact")
    side.must("PUT", "/open", headers={"x-amz-acl": "public-read-write", "x-amz-object-ownership": "ObjectWriter"})
    side.must("PUT", "/open/before", headers=PUBLIC)
    equal((read_status(side, "/open/before"), store.ask("bucket", "show", "open")["acls_can_publish"]), (403, False), "while ignored")
    ownership = "<OwnershipControls><Rule><ObjectOwnership>ObjectWriter</ObjectOwnership></Rule></OwnershipControls>"
    has(side.send(ROOT, "PUT", "/open", "ownershipControls", ownership).body.decode(), ["NotImplemented", "--acls obey"], "the refusal")
    store.ask("compat", "set", "open", "--acls", "obey")
    side.must("PUT", "/open/after", headers=PUBLIC)
    equal([read_status(side, path) for path in ("/open", "/open/before", "/open/after")], [403, 403, 200], "after opting in")
    equal(noticed(store), [], "notices")
    equal([row["acls_can_publish"] for row in store.ask("bucket", "list")["buckets"]], [False, True], "the list")
    for words in (("bucket", "list"), ("bucket", "show", "open"), ("access", "report", "--bucket", "open")):
        true("make single objects public" in store.text(*words).replace("cannot make", ""), f"{words} mentions object ACLs")


def the_first_public_grant_raises_a_notice(world):
    for mode, expected in (("aws", []), ("minio", ["bucket", "created", "changed"])):
        side, store = start(world, mode)
        side.must("PUT", "/bucket/private", headers={"x-amz-acl": "private"})
        equal(noticed(store), [], "notices without a grant")
        side.must("PUT", "/bucket/key", body="x", headers=PUBLIC)
        side.must("PUT", "/created", headers=PUBLIC)
        side.must("PUT", "/changed")
        side.must("PUT", "/changed", "acl", headers=PUBLIC)
        equal((read_status(side, "/bucket/key"), noticed(store)), (200, expected), f"in the mode {mode}")
    store.ask("compat", "set", "bucket", "--acls", "ignore")
    store.ask("compat", "set", "created", "--acls", "obey")
    side.must("PUT", "/created/key", headers=PUBLIC)
    side.must("DELETE", "/changed")
    equal((read_status(side, "/bucket/key"), noticed(store)), (403, []), "after the operator's decisions")


def a_cluster_adopts_the_mode_after_a_preview(world):
    store = ClusterTarget(world, voters=1)
    side = Side(store)
    for path in ("/bucket", "/slashed", "/slashed//key"):
        side.must("PUT", path)
    side.must("PUT", "/bucket/key", headers=PUBLIC)
    has(store.text("compat", "adopt", "--dry-run"), ["1 of those are public", "keys that begin with one", "acls=ignore"], "the preview")
    true(store.attempt("compat", "adopt").returncode != 0, "it asks first")
    equal((settings(store), store.ask("status")["compat"], read_status(side, "/bucket/key")), (CLASSIC, "aws", 200), "after the preview")
    store.text("compat", "adopt", "--yes")
    side.must("PUT", "/later")
    equal([settings(store, name) for name in ("bucket", "later", "slashed")], [EXACT, EXACT, {**EXACT, "slashes": "keep"}], "settings")
    equal((read_status(side, "/bucket/key"), read_status(side, "/slashed//key", ROOT)), (403, 200), "reads")
    equal([row["changed"] for row in store.ask("compat", "adopt", "--yes")["buckets"]], [{}] * 3, "a repetition")
    for words, cause in ((("slashed", "--slashes", "trim"), "begin with one"), (("none", "--acls", "obey"), "no bucket"),
                         (("bucket", "--acls", "obey", "--upload-expiry", "soon"), "duration"), (("bucket", "--access", "x"), "aws or")):
        has(store.text("compat", "set", *words, status=1), [cause], "the refusal")
    store.ask("compat", "set", "bucket", "--access", "aws", "--dry-run")
    equal(settings(store), EXACT, "settings after refusals and a dry run")


def add_tenant(side, name):
    tenant = side.store.ask("user", "create", name, "--policy", "readwrite")
    side.clients[name] = type(side.clients[ROOT])("127.0.0.1", side.store.port, tenant["access_key"], tenant["secret_key"])


def adopting_publishes_nothing(world):
    side, store = start(world, "aws")
    add_tenant(side, "tenant")
    store.ask("kms", "key", "create", "ours")
    policy = policy_of(statement("Allow", "GetObject PutObject", "bucket/*", Principal="*"),
                       statement("Deny", "GetObject", "bucket//secret/*", Principal="*"))
    side.must("PUT", "/bucket", "policy", json.dumps(policy))
    side.must("PUT", "/bucket/encrypted", "", "x", encrypted_with("ours"))
    equal(side.send("tenant", "PUT", "/bucket/theirs").status, 200, "the tenant's upload")
    has(store.text("compat", "adopt", "--yes"), ["--acls ignore is left out", "--access minio is left out", "policy names"], "the preview")
    side.must("PUT", "/bucket//secret/key")
    paths = ("/bucket/encrypted", "/bucket/theirs", "/bucket//secret/key")
    equal([read_status(side, path) for path in paths], [403] * 3, "anonymous reads")
    equal(store.text("compat", "set", "bucket", "--acls", "ignore", "--access", "minio").count("PUBLIC"), 2, "warnings")
    equal([read_status(side, path) for path in paths], [200, 200, 403], "after the explicit change")


def grants_can_be_given_and_revoked(world):
    side, store = start(world, "minio-exact")
    side.must("PUT", "/bucket/key")
    for name in ("ann", "bob"):
        side.add_user(name)
        store.ask("bucket", "allow", "bucket", "--user", name, "--read", "--endpoint", store.url)
    store.ask("bucket", "deny", "bucket", "--user", "ann", "--endpoint", store.url)
    equal([read_status(side, "/bucket/key", name) for name in ("ann", "bob")], [403, 200], "reads")


def service_accounts_can_do_no_more_than_in_minio(world):
    for side in (Side(Minio(world)), start(world, "minio-exact")[0]):
        side.add_user("app", "readwrite")
        for key in ("first", "second"):
            side.mc("admin", "accesskey", "create", "it", "--access-key", key, "--secret-key", secret_of(key), who="app")
        side.mc("admin", "accesskey", "disable", "it", "second")
        side.mc("admin", "accesskey", "enable", "it", "second", who="app", status=1)
        side.mc("admin", "accesskey", "edit", "it", "app", "--secret-key", "another-secret", who="first", status=1)
        side.mc("admin", "accesskey", "remove", "it", "app", who="first", status=0 if isinstance(side.store, Minio) else 1)  # no effect
        equal([read_status(side, "/", who) for who in ("app", "first", "second")], [200, 200, 403], "the keys")
        equal([may_assume_role(side, who) for who in ("app", "first")], [True, False], "AssumeRole")
        side.mc("admin", "accesskey", "remove", "it", "second", who="app")


def may_assume_role(side, who):
    sts = boto3.client("sts", "us-east-1", endpoint_url=side.store.url, aws_access_key_id=who, aws_secret_access_key=secret_of(who))
    try:
        return "Credentials" in sts.assume_role(RoleArn="arn:xxx:xxx:xxx:xxxx", RoleSessionName="test")
    except sts.exceptions.ClientError:
        return False


def a_deny_sees_the_names_of_stored_tags(world):
    public = statement("Allow", "GetObject", "bucket/*", Principal="*")
    denial = statement("Deny", "*", "bucket/*", Principal="*",  # MinIO refuses this key with s3:GetObject alone
                       Condition={"ForAnyValue:StringEquals": {"s3:RequestObjectTagKeys": ["secret"]}})
    old, (side, _) = Side(Minio(world)), start(world, "minio-exact")
    old.must("PUT", "/bucket")

    def reads(one):
        for key, tags in (("tagged", "a=b&secret=yes"), ("other", "a=b")):
            one.must("PUT", f"/bucket/{key}", headers={"x-amz-tagging": tags})
        one.must("PUT", "/bucket", "policy", json.dumps(policy_of(public, denial)))
        return [read_status(one, f"/bucket/{key}") for key in ("tagged", "other")]
    equal((reads(old), reads(side)), ([403, 200], [403, 200]), "anonymous reads at MinIO and at Cairn")


def a_missing_referer_is_empty(world):
    conditions = [{operator: {"aws:Referer": [value]}} for value in ("", "*", "site")
                  for operator in ("StringEquals", "StringNotEquals", "StringLike", "StringNotLike", "ForAllValues:StringLike")]
    old, (side, _) = Side(Minio(world)), start(world, "minio-exact")
    old.must("PUT", "/bucket")

    def reads_with(one, policy):
        one.must("PUT", "/bucket/key")
        one.must("PUT", "/bucket", "policy", policy)
        return [one.send(ANONYMOUS, "GET", "/bucket/key", headers=headers).status for headers in ({}, {"referer": "site"})]
    public = statement("Allow", "GetObject", "bucket/*", Principal="*")
    policies = [policy_of({**public, "Condition": condition}) for condition in conditions]
    policies += [policy_of(public, {**public, "Effect": "Deny", "Condition": condition})
                 for condition in (*conditions, {"Null": {"aws:Referer": ["false"]}})]
    for policy in map(json.dumps, policies):
        expected = reads_with(old, policy)
        equal(reads_with(side, policy), expected, policy)
        equal(reads_with(side, side.must("GET", "/bucket", "policy").body.decode()), expected, f"{policy}, stored again")
    never = policy_of({**public, "Condition": {"Null": {"aws:Referer": True}}})
    has(side.send(ROOT, "PUT", "/bucket", "policy", json.dumps(never)).body.decode(), ["never null"], "a grant that MinIO never applies")


def no_key_hides_behind_a_slash(world):
    side, store = start(world, "minio-exact")
    side.must("PUT", "/bucket///a//b", body="x")
    side.must("PUT", "/bucket//moved", "renameObject", headers={"x-amz-rename-source": "/bucket//a/b"})
    form = store.boto.generate_presigned_post("bucket", "/posted")["fields"] | {"file": "x"}
    body = "".join(f'--b\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n{value}\r\n' for name, value in form.items()) + "--b--\r\n"
    equal(side.clients[ANONYMOUS].request("POST", "/bucket", "", body.encode(), {"content-type": "multipart/form-data; boundary=b"}).status,
          204, "a form upload")
    equal(side.send(ROOT, "PUT", "/bucket//", body="x").status, 409, "a key of one slash")
    side.must("PUT", "/source")
    store.ask("compat", "set", "source", "--slashes", "keep")
    side.must("PUT", "/source//kept", body="x")
    true(store.attempt("batch", "copy", "s3://source", "s3://bucket", "--wait").returncode == 1, "a job reports the key")
    equal((keys_of(side), keys_of(side, "source")), (["moved", "posted"], ["/kept"]), "keys")


def only_idle_uploads_expire(world):
    side, store = start(world, "minio-exact", "--lifecycle-day", "2s")
    side.must("PUT", "/another")
    side.must("POST", "/another/kept", "uploads")
    busy = side.must("POST", "/bucket/busy", "uploads").value("UploadId")
    for number in range(210):  # more than one page
        side.must("POST", f"/bucket/idle{number}", "uploads")

    def uploads_after_a_part():
        side.must("PUT", "/bucket/busy", f"partNumber=1&uploadId={busy}", "x")
        return side.must("GET", "/bucket", "uploads").values("Key")
    equal(len(uploads_after_a_part()), 211, "uploads")
    store.ask("compat", "set", "bucket", "--upload-expiry", "10s")
    until("the idle uploads have expired", lambda: uploads_after_a_part() == ["busy"])
    equal(side.must("GET", "/another", "uploads").values("Key"), ["kept"], "uploads of another bucket")


def clones_and_a_standby_get_the_settings(world):
    side, store = start(world, "minio-exact")
    side.must("PUT", "/bucket//key", body="x", headers=PUBLIC)
    store.ask("bucket", "clone", "bucket", "clone", "--wait")
    standby = Target(world, name="standby")
    store.remote("far", standby.url, standby.keys)
    store.ask("site", "add", "far")
    until("the objects are there", lambda: all(read_status(Side(standby), f"/{name}/key", ROOT) == 200 for name in ("bucket", "clone")))
    equal([settings(standby), settings(standby, "clone")], [EXACT] * 2, "the standby's settings")
    has(standby.text("compat", "set", "bucket", "--acls", "obey", status=1), ["standby"], "a change at the standby")
    store.ask("compat", "set", "bucket", "--acls", "obey", "--access", "aws", "--slashes", "keep", "--upload-expiry", "off")
    side.must("PUT", "/bucket//key", body="y")
    until("the standby follows", lambda: settings(standby) == CLASSIC and keys_of(Side(standby)) == ["/key", "key"])


def migrated_buckets_keep_their_behavior_in_any_store(world):
    old = Side(Minio(world))
    side, store = start(world, "aws")
    old.mc("mb", "it/photos")
    old.mc("anonymous", "set", "download", "it/photos/pub")
    old.add_user("app", "readwrite")
    old.must("PUT", "/photos//pub/a", body="x", headers=encrypted_with(KMS_KEY))
    old.mc("admin", "cluster", "iam", "export", "it")
    store.ask("migrate", "users", str(Path(world.base, "it-iam-info.zip")), "--yes")
    store.connect(old.store)
    for words in (("start", "old", "--paused"), ("resume", "old", "--wait"), ("verify", "old"), ("finish", "old")):
        store.ask("migrate", *words)
        equal(side.send("app", "PUT", "/photos//new", "", "x", PUBLIC).status, 200, f"an upload after {words[0]}")
        equal([read_status(side, "/photos//pub/a"), read_status(side, "/photos/pub/a", "app"), read_status(side, "/photos/new")],
              [200, 200, 403], f"reads after {words[0]}")
    equal([settings(store, "photos"), settings(store)], [EXACT, CLASSIC], "settings")


def a_bucket_lends_only_its_own_accounts_keys(world):
    side, store = start(world, "minio-exact")
    store.ask("kms", "key", "create", "ours")
    side.must("PUT", "/strict")
    store.ask("compat", "set", "strict", "--access", "aws")
    for bucket in ("bucket", "strict"):
        arn = side.must("PUT", f"/{bucket}/key", "", "x", encrypted_with("ours")).headers["x-amz-server-side-encryption-aws-kms-key-id"]
    side.put_policy("no-kms", policy_of({"Effect": "Deny", "Action": ["kms:*"], "Resource": ["*"]}))
    side.add_user("app", "readwrite")
    side.add_user("denied", "readwrite", "no-kms")
    equal([read_status(side, *read) for read in (("/bucket/key", "app"), ("/strict/key", "app"), ("/bucket/key", "denied"))],
          [200, 403, 403], "reads")
    equal([side.send("app", "PUT", f"/{target}/copy", headers={"x-amz-copy-source": f"/{source}/key"}).status
           for source, target in (("strict", "bucket"), ("bucket", "strict"))], [403, 200], "copies follow the source's rules")
    add_tenant(side, "tenant")
    equal(side.send("tenant", "PUT", "/theirs").status, 200, "a tenant's bucket")
    equal(side.send("tenant", "PUT", "/theirs/key", "", "x", encrypted_with(arn)).status, 403, "root's key in that bucket")


def only_policies_from_mc_have_minios_meaning(world):
    side, store = start(world, "aws")
    side.mc("version", "enable", "it/bucket")
    policy = policy_of(statement("Allow", "*", "bucket/*"), statement("Deny", "DeleteObject", "bucket/*"))
    side.put_policy("from-mc", policy)
    store.ask("policy", "put", "native", str(side.file_of(policy)))
    for name in ("from-mc", "native", "readwrite"):
        side.add_user(name, name)
    side.mc("admin", "accesskey", "create", "it", "readwrite", "--access-key", "key", "--secret-key", secret_of("key"),
            "--policy", side.file_of(policy))
    for who, expected in (("from-mc", (200, 403)), ("key", (200, 403)), ("native", (403, 204))):
        version = side.must("PUT", "/bucket/key").headers["x-amz-version-id"]
        equal((read_status(side, "/bucket", who), side.send(who, "DELETE", "/bucket/key", f"versionId={version}").status), expected, who)
    side.put_policy("wider", policy_of(statement("Allow", "ListBucket", "*et")), status=1)
    side.mc("admin", "accesskey", "create", "it", who="readwrite", status=1)


def what_minio_lacks_gets_around_no_deny(world):
    side, _ = start(world, "minio-exact")
    side.put_policy("guard", policy_of(statement("Deny", "ListBucket PutBucketPolicy", "bucket/*"),
                                       {"Effect": "Deny", "Action": ["admin:CreateServiceAccount"]}))
    side.add_user("app", "readwrite", "guard")
    side.add_user("free", "readwrite")
    for method, query in (("DELETE", "publicAccessBlock"), ("DELETE", "inventory&id=a"), ("GET", "versions")):
        equal([side.send(who, method, "/bucket", query).status == 403 for who in ("app", "free")], [True, False], f"{method} ?{query}")
    side.mc("admin", "accesskey", "create", "it", who="app", status=1)
    side.mc("admin", "accesskey", "create", "it", "app", who="free", status=1)
    named = policy_of(statement("Allow", "GetObject", "bucket/*", Principal={"AWS": "arn:aws:iam::000000000000:user/app"}))
    has(side.send(ROOT, "PUT", "/bucket", "policy", json.dumps(named)).body.decode(), ["--access aws"], "a grant by name")


def status_without_signed_header(side, method, name, value):
    s3 = side.clients[ROOT]
    sent = s3.sign(method, "/bucket/key", "", {}, hashlib.sha256().hexdigest())
    signed = dict(sorted({**sent, name: value}.items()))
    del signed["authorization"]
    lines = [method, "/bucket/key", "", *(f"{header}:{text}" for header, text in signed.items()), "", ";".join(signed)]
    sent["authorization"] = s3.authorization("\n".join([*lines, sent["x-amz-content-sha256"]]), ";".join(signed))
    return s3.raw(s3.head(method, "/bucket/key", sent), method).status


def presigned_status(side, method, headers):
    path, _, query = side.clients[ROOT].presign(method, "/bucket/key", 600).partition("?")
    return side.send(ANONYMOUS, method, path, query, headers=headers).status


def answers_follow_the_mode(world):
    tags = "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>"
    rows = [(lambda side: status_without_signed_header(side, "DELETE", "content-length", "0"), 403, 204, 204),
            (lambda side: status_without_signed_header(side, "DELETE", "content-length", "1"), 403, 403, 403),
            (lambda side: status_without_signed_header(side, "DELETE", "expect", "100-continue"), 403, 204, 204),
            (lambda side: status_without_signed_header(side, "DELETE", "if-match", "*"), 403, 403, 403),
            (lambda side: presigned_status(side, "PUT", {"x-amz-cf-id": "abc"}), 403, 200, 200),
            (lambda side: presigned_status(side, "PUT", {"x-amz-tagging": "a=b"}), 403, 403, 403),
            (lambda side: presigned_status(side, "PUT", PUBLIC), 403, 403, 200),
            (lambda side: side.send(ROOT, "PUT", "/bucket/key", headers={"x-amz-storage-class": ""}).status, 400, 200, 200),
            (lambda side: side.send(ROOT, "GET", "/bucket/key").headers.get("x-content-type-options"), None, None, "nosniff"),
            (lambda side: side.send(ROOT, "PUT", "/bucket", "tagging", tags).status, 204, 204, 200),
            (lambda side: side.send(ROOT, "PUT", "/bucket").status, 200, 200, 409),
            (lambda side: side.send(ROOT, "PUT", "/hoi-an").status, 400, 200, 200),
            (lambda side: side.send(ROOT, "PUT", "/a-123456789012-us-east-1-an").status, 400, 400, 400)]
    for column, mode in enumerate(("aws", "minio", "minio-exact"), 1):
        side, _ = start(world, mode)
        equal([row[0](side) for row in rows], [row[column] for row in rows], f"answers in the mode {mode}")
        side.clients[ROOT].region = "US"
        equal(read_status(side, "/bucket", ROOT), 400 if mode == "aws" else 200, "the region US")


def a_context_may_repeat_the_objects_arn(world):
    side, _ = start(world, "aws")
    for name, path, status in (("aws:s3:arn", "key", 200), ("aws:s3:arn", "other", 400), ("AWS:s3:arn", "key", 400)):
        context = base64.b64encode(json.dumps({name: f"arn:aws:s3:::bucket/{path}"}).encode()).decode()
        headers = {"x-amz-server-side-encryption": "aws:kms", "x-amz-server-side-encryption-context": context}
        equal(side.send(ROOT, "PUT", "/bucket/key", "", "x", headers).status, status, f"{name} of {path}")
    equal(side.must("GET", "/bucket/key").body, b"x", "the object")


CASES = (acls_are_not_stored_until_the_bucket_opts_in, the_first_public_grant_raises_a_notice, a_cluster_adopts_the_mode_after_a_preview,
         no_key_hides_behind_a_slash, only_idle_uploads_expire, clones_and_a_standby_get_the_settings,
         migrated_buckets_keep_their_behavior_in_any_store, a_bucket_lends_only_its_own_accounts_keys,
         only_policies_from_mc_have_minios_meaning, what_minio_lacks_gets_around_no_deny, answers_follow_the_mode,
         a_context_may_repeat_the_objects_arn, adopting_publishes_nothing, grants_can_be_given_and_revoked,
         service_accounts_can_do_no_more_than_in_minio, a_missing_referer_is_empty, a_deny_sees_the_names_of_stored_tags)

if __name__ == "__main__":
    run_cases("exact_mode", {case.__name__: case for case in CASES})
