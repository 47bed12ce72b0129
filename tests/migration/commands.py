#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""`cairn migrate` as an operator uses it: the plan, the settings of buckets, refusals, and each way to end a migration.

    tests/migration/commands.py [CASE...]
"""
import concurrent.futures
import contextlib
import http.client
import json
import os
import zipfile

from tests.cluster.cluster_world import BINARY
from tests.harness.past_program import program_of
from tests.harness.ports import free_port
from tests.harness.s3http import S3
from tests.harness.server_world import run_cases
from tests.migration.migration_world import KMS_KEY, CairnSource, ClusterTarget, Minio, Target, client, equal, has, true, until, versioned
from tests.migration.mock_source import TIME, MockSource, document, refusal
from tests.replication.replica_world import replicate, rule as replication_rule, rules_put

RELEASED = "34b47c5"
RULES = [{"ID": "logs", "Status": "Enabled", "Filter": {"Prefix": "logs/"}, "Expiration": {"Days": 30}},
         {"ID": "later", "Status": "Disabled", "Filter": {"Prefix": "tmp/"}, "Expiration": {"Days": 1}}]


def connected(world, *buckets, source_type=CairnSource, target_type=Target):
    source, target = source_type(world), target_type(world)
    target.connect(source)
    for bucket in buckets:
        versioned(source.boto, bucket)
        source.boto.put_object(Bucket=bucket, Key="first", Body=b"12345")
    return source, target


def states(target, *words, status=0):
    return {row["bucket"]: row["state"] for row in target.ask("migrate", *words, status=status)["migrations"]}


def bucket_names(store):
    return [bucket["Name"] for bucket in store.boto.list_buckets()["Buckets"]]


def setting(store, name, bucket="photos"):
    answer = getattr(store.boto, f"get_{name}")(Bucket=bucket)
    del answer["ResponseMetadata"]
    return answer


def rule_states(store):
    return {rule["ID"]: rule["Status"] for rule in setting(store, "bucket_lifecycle_configuration")["Rules"]}


def notices(target):
    return {notice["id"]: notice["text"] for notice in json.loads(target.attempt("status", "--json").stdout)["notices"]}


def statement(effect, principal="*", keys="*"):
    return {"Effect": effect, "Principal": {"AWS": [principal]}, "Action": ["s3:GetObject"], "Resource": [f"arn:aws:s3:::photos/{keys}"]}


def policy_put(store, *statements):
    store.boto.put_bucket_policy(Bucket="photos", Policy=json.dumps({"Version": "2012-10-17", "Statement": statements}))


def hook_add(store):
    """Nothing listens at its address."""
    return store.ask("target", "add", "hook", "webhook", f"http://127.0.0.1:{free_port()}/")["arn"]


def events_put(store, bucket="photos", arn=None):
    rule = {"Id": "uploads", "QueueArn": arn or hook_add(store), "Events": ["s3:ObjectCreated:*"]}
    store.boto.put_bucket_notification_configuration(Bucket=bucket, NotificationConfiguration={"QueueConfigurations": [rule]})


def key_default_put(store, key):
    rule = {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": key}}
    store.boto.put_bucket_encryption(Bucket="photos", ServerSideEncryptionConfiguration={"Rules": [rule]})


def common_settings_put(source):
    versioned(source.boto, "photos", lock=True)
    source.boto.put_object(Bucket="photos", Key="private/first", Body=b"12345")
    lock = {"ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 3}}}
    source.boto.put_object_lock_configuration(Bucket="photos", ObjectLockConfiguration=lock)
    source.boto.put_bucket_tagging(Bucket="photos", Tagging={"TagSet": [{"Key": "team", "Value": "media"}]})
    source.boto.put_bucket_lifecycle_configuration(Bucket="photos", LifecycleConfiguration={"Rules": RULES})
    key_default_put(source, KMS_KEY)


def common_settings_check(source, target):
    for name in ("bucket_versioning", "object_lock_configuration", "bucket_tagging"):
        equal(setting(target, name), setting(source, name), name)
    equal(target.ask("quota", "show", "bucket", "photos")["quotas"][0]["max_bytes"], 1 << 30, "the quota")
    written = target.boto.put_object(Bucket="photos", Key="new", Body=b"1", ChecksumAlgorithm="CRC32")
    equal(written["ServerSideEncryption"], "aws:kms", "the default encryption")
    equal(rule_states(target), {"logs": "Disabled", "later": "Disabled"}, "the rules during the migration")
    equal(states(target, "verify", "old"), {"photos": "verified"}, "verify")
    equal(states(target, "finish", "old"), {"photos": "finished"}, "finish")
    equal(setting(target, "bucket_lifecycle_configuration")["Rules"], RULES, "the rules afterwards")
    equal(json.loads(target.attempt("status", "--json").stdout)["lifecycle_asleep"], [], "rules that do not act")
    source.link.assert_only_read()


def settings_arrive(world):
    source, target = connected(world)
    for store in (source, target):
        store.ask("kms", "key", "create", KMS_KEY)
    common_settings_put(source)
    policy_put(source, statement("Allow", keys="public/*"))
    events_put(source)
    hook_add(target)
    source.boto.put_bucket_cors(Bucket="photos", CORSConfiguration={"CORSRules": [{"AllowedMethods": ["GET"], "AllowedOrigins": ["*"]}]})
    source.boto.put_public_access_block(Bucket="photos", PublicAccessBlockConfiguration={"RestrictPublicBuckets": True})
    source.ask("quota", "set", "bucket", "photos", "--size", "1GiB")
    equal(states(target, "start", "old", "--wait"), {"photos": "copied"}, "start")
    for name in ("bucket_policy", "bucket_cors", "public_access_block", "bucket_notification_configuration", "bucket_encryption"):
        equal(setting(target, name), setting(source, name), name)
    common_settings_check(source, target)


def settings_arrive_from_minio(world):
    source, target = connected(world, source_type=Minio)
    common_settings_put(source)
    source.mc("quota", "set", "old/photos", "--size", "1GiB")
    policy_put(source, statement("Allow", "arn:aws:iam::000000000000:root"))
    said = target.text("migrate", "start", "old", status=1)
    has(said, KMS_KEY, "a missing key")
    has(said, "--without policy", "a grant that MinIO ignores")
    target.ask("kms", "key", "create", KMS_KEY)
    policy_put(source, {**statement("Allow"), "Action": ["s3:Get*"]}, statement("Deny", keys="private/*"))
    equal(states(target, "start", "old", "--wait"), {"photos": "copied"}, "start")
    version = source.boto.head_object(Bucket="photos", Key="private/first")["VersionId"]
    for store in (source, target):
        equal(anonymous_status(store, f"/photos/private/first?versionId={version}"), 403, "a denied key, by its version id")
    common_settings_check(source, target)
    equal(anonymous_status(target, "/photos/new?tagging"), 200, "what the policy allows")


class MinioWithHook(Minio):
    def variables(self):
        return {**super().variables(), "MINIO_SITE_REGION": "us-east-1", "MINIO_NOTIFY_WEBHOOK_ENABLE_hook": "on",
                "MINIO_NOTIFY_WEBHOOK_ENDPOINT_hook": f"{self.url}/minio/health/live"}


def minios_own_forms(world):
    source, target = MinioWithHook(world), Target(world, "--region", "eu-west-1")
    target.connect(source)
    source.mc("mb", "old/photos")
    source.mc("version", "enable", "old/photos", "--excluded-prefixes", "tmp/")
    source.mc("event", "add", "old/photos", "arn:minio:sqs:us-east-1:hook:webhook", "--suffix", ".jpg")
    source.mc("anonymous", "set", "public", "old/photos/shared")
    for options in (["--expire-days", "9"], ["--expire-delete-marker", "--noncurrent-expire-days", "3"],
                    ["--expire-days", "5", "--prefix", "a/", "--tags", "a=1&b=2", "--size-gt", "1MiB"]):
        source.mc("ilm", "rule", "add", "old/photos", *options)
    hook_add(target)
    plan = target.ask("migrate", "plan", "old")["buckets"][0]
    equal([problem["setting"] for problem in plan["problems"] if problem["blocks"]], ["versioning"], f"the problems of {plan}")
    equal(plan["problems"][-1]["setting"], "listing", "the note about keys that MinIO does not list")
    equal(plan["settings"], ["versioning", "policy", "lifecycle", "events"], "what is carried over")
    equal(states(target, "start", "old", "--without", "versioning", "--wait"), {"photos": "copied"}, "start")
    equal(target.ask("target", "list")["targets"][0]["buckets"], ["photos"], "buckets with events")


def anonymous_status(store, path):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", store.port)) as connection:
        connection.request("GET", path)
        return connection.getresponse().status


def public_objects_do_not_publish_their_bucket(world):
    source, target = connected(world, "photos", source_type=Minio)
    policy_put(source, {**statement("Allow"), "Action": ["s3:*"]})
    equal(states(target, "start", "old", "--wait"), {"photos": "copied"}, "start")
    paths = ("/photos/first", "/photos", "/photos?versioning", "/photos?policy")
    equal([anonymous_status(source, path) for path in paths], [200, 403, 403, 403], "anonymous requests to MinIO")
    equal([anonymous_status(target, path) for path in paths], [200, 403, 403, 403], "anonymous requests to Cairn")


def nothing_is_left_out_without_consent(world):
    source, target = connected(world, "photos", "plain")
    source.ask("user", "create", "analyst", "--account", "root")
    source.ask("kms", "key", "create", KMS_KEY)
    source.ask("class", "set", "COLD", "1+1")
    policy_put(source, statement("Allow"), statement("Deny", "arn:aws:iam::000000000000:user/analyst"))
    key_default_put(source, KMS_KEY)
    events_put(source)
    cold = {"ID": "cold", "Status": "Enabled", "Filter": {"Prefix": "old/"}, "Transitions": [{"Days": 9, "StorageClass": "COLD"}]}
    source.boto.put_bucket_lifecycle_configuration(Bucket="photos", LifecycleConfiguration={"Rules": [*RULES, cold]})
    source.boto.put_bucket_lifecycle_configuration(Bucket="plain", LifecycleConfiguration={"Rules": RULES})
    source.boto.put_bucket_acl(Bucket="photos", ACL="public-read")
    expected = ["policy", "acl", "encryption", "lifecycle", "events"]
    plans = target.ask("migrate", "plan", "old")["buckets"]
    equal([[problem["setting"] for problem in plan["problems"]] for plan in plans], [expected, []], "the problems")
    has(target.text("migrate", "plan", "old"), "the rule 'cold' needs the storage class 'COLD'", "the plan")
    has(target.text("migrate", "start", "old", "--without", ",".join(expected[1:]), status=1), "--without policy", "one is left")
    request = json.dumps({"remote": "old", "bucket": "photos"}).encode()
    equal(S3("127.0.0.1", target.admin_port, *target.keys).request("POST", "/admin/v1/migrations", "", request).status, 409, "the API")
    equal(bucket_names(target), [], "buckets after the refusals")

    rows = target.ask("migrate", "start", "old", "--paused", "--without", ",".join(expected))["migrations"]
    equal([row["without"] for row in rows], [",".join(expected), None], "what the status remembers")
    equal(anonymous_status(target, "/photos/first"), 403, "a grant whose denial stayed behind")
    equal(target.boto.put_object(Bucket="photos", Key="new", Body=b"")["ServerSideEncryption"], "AES256", "the fallback")
    equal(sorted(rule_states(target)), ["later", "logs"], "the other rules")
    equal(len(setting(target, "bucket_lifecycle_configuration", "plain")["Rules"]), 2, "the other bucket's rules")


def a_plan_counts_and_changes_nothing(world):
    source, target = connected(world, "photos")
    source.boto.put_object(Bucket="photos", Key="first", Body=b"123")
    for _ in range(11):  # more than one request counts
        source.boto.delete_objects(Bucket="photos", Delete={"Objects": [{"Key": f"gone/{number} ü"} for number in range(1000)]})
    source.boto.create_bucket(Bucket="empty")
    plan = target.ask("migrate", "plan", "old")
    equal([(row["bucket"], row["settings"]) for row in plan["buckets"]], [("empty", []), ("photos", ["versioning"])], "the buckets")
    equal([plan[name] for name in ("objects", "versions", "delete_markers", "bytes", "fits")], [1, 2, 11_000, 8, True], "the totals")
    equal(bucket_names(target), [], "buckets here")
    source.link.assert_only_read()


def a_huge_source_with_refusals(world):
    """The source is a mock."""
    source, target = MockSource(world, []), Target(world)
    target.connect(source)
    rows = "".join(f"<Version><Key>{number:03}</Key><VersionId>null</VersionId><IsLatest>true</IsLatest><LastModified>{TIME}</LastModified>"
                   f"<ETag>{'a' * 32}</ETag><Size>{1 << 42}</Size><StorageClass>GLACIER</StorageClass></Version>" for number in range(900))
    answers = {"versions": document("ListVersionsResult", f"<IsTruncated>false</IsTruncated>{rows}"),
               "policy": refusal(403, "AccessDenied"), "cors": document("CORSConfiguration", "<CORSRule>"),
               "replication": document("ReplicationConfiguration", "<Rule/>")}
    source.intercept = lambda _key, query: next((answers[name] for name in query if name in answers), None)
    plan = target.ask("migrate", "plan", "old")
    equal([plan[name] for name in ("bytes", "archived", "fits")], [900 << 42, 900, False], "the totals")
    equal({problem["setting"]: problem["blocks"] for problem in plan["buckets"][0]["problems"]},
          {"policy": True, "cors": True, "replication": False, "sample": False}, "the problems")
    answers["versioning"] = refusal(403, "AccessDenied")
    has(target.text("migrate", "start", "old", "--without", "versioning,policy,cors", status=1), "its versioning cannot be read", "start")
    equal(bucket_names(target), [], "buckets here")


def bad_requests_start_nothing(world):
    source, target = connected(world, "free", "taken")
    target.boto.create_bucket(Bucket="taken")
    for words, message in ((["old"], "taken: the name is taken"), (["old", "free", "absent"], "no such bucket"), (["other"], "remote"),
                           (["old", "free", "--account", "nobody"], "nobody"), (["old", "free", "--without", "all"], "--without"),
                           (["old", "free", "--report", "s3://absent/"], "for the report"), (["old", "free", "No_Name"], "name")):
        has(target.text("migrate", "start", *words, status=1), message, f"start {words}")
    for command in ("verify", "finish", "pause", "abandon"):
        has(target.text("migrate", command, "old", "taken", status=1), "has no migration", command)
    source.link.cut()
    target.text("migrate", "start", "old", "free", status=1)
    equal(bucket_names(target), ["taken"], "buckets here")


def many_buckets_are_listed(world):
    names = [f"bucket-{number:02}" for number in range(53)]
    _, target = connected(world, *names)
    target.ask("migrate", "start", "old", "--paused")
    equal([row["bucket"] for row in target.ask("migrate", "status")["migrations"]], names, "more than one page")
    equal(states(target, "abandon", "old", "--force"), dict.fromkeys(names, "abandoned"), "a command for all of them")


def another_account_owns_the_bucket(world):
    _, target = connected(world, "photos")
    tenant = target.ask("user", "create", "tenant", "--policy", "readwrite")
    equal(states(target, "start", "old", "--account", "tenant", "--wait"), {"photos": "copied"}, "start")
    equal(S3("127.0.0.1", target.port, tenant["access_key"], tenant["secret_key"]).get("photos", "first").body, b"12345", "its object")
    has(target.text("migrate", "start", "old", "--account", "root", status=1), "another account", "a change of the owner")
    equal(states(target, "start", "old", "--wait"), {"photos": "copied"}, "a repeat without --account")


def finish_needs_a_current_comparison(world, target_type=Target):
    source, target = connected(world, "photos", target_type=target_type)
    equal(states(target, "start", "old", "--paused"), {"photos": "paused"}, "start")
    has(target.text("migrate", "finish", "old", status=1), "paused", "before the copy")
    equal(states(target, "resume", "old", "--wait"), {"photos": "copied"}, "resume")
    has(target.text("migrate", "finish", "old", status=1), "not been verified", "before a comparison")
    equal(states(target, "verify", "old"), {"photos": "verified"}, "verify")
    source.boto.put_object(Bucket="photos", Key="late", Body=b"late")
    has(target.text("migrate", "finish", "old", status=1), "photos,late,", "a write after the comparison")
    has(notices(target)["migration_trouble"], "1 version differs", "the status")
    has(target.text("migrate", "finish", "old", "--no-recheck", status=1), "differs", "a known difference")
    equal(states(target, "start", "old", "--wait"), {"photos": "copied"}, "the repeat")
    target.boto.create_bucket(Bucket="reports")
    report = target.ask("migrate", "verify", "old", "--bytes", "--report", "s3://reports/m")["migrations"][0]["verify"]["report"]
    target.boto.head_object(Bucket="reports", Key=report["prefix"] + "report.json")
    source.link.cut()
    has(target.text("migrate", "finish", "old", status=1), "--no-recheck", "without the source")
    for words in (["finish", "old", "--no-recheck"], ["finish", "old"], ["start", "old", "photos"]):
        equal(states(target, *words), {"photos": "finished"}, f"{words}")
    equal(target.boto.get_object(Bucket="photos", Key="late")["Body"].read(), b"late", "the late object")
    true("migrating" not in notices(target), "the status still mentions the migration")


def the_same_in_a_cluster(world):
    finish_needs_a_current_comparison(world, ClusterTarget)


def abandoning_deletes_nothing(world):
    source, target = connected(world, "photos", "forced")
    source.boto.put_bucket_lifecycle_configuration(Bucket="photos", LifecycleConfiguration={"Rules": RULES})
    target.ask("migrate", "start", "old", "--paused")
    version = target.boto.put_object(Bucket="photos", Key="new", Body=b"new")["VersionId"]
    equal(states(target, "finish", "old", "forced", "--force"), {"forced": "finished"}, "a forced finish")
    has(target.text("migrate", "abandon", "old", status=1), "--force", "without consent")
    target.boto.put_bucket_lifecycle_configuration(Bucket="photos",
                                                   LifecycleConfiguration={"Rules": RULES})  # as a failed finish leaves them
    equal(states(target, "abandon", "old", "--force"), {"photos": "abandoned"}, "abandon")
    equal([row["Key"] for row in target.boto.list_objects_v2(Bucket="photos")["Contents"]], ["new"], "what is left")
    equal(set(rule_states(target).values()), {"Disabled"}, "the rules")
    until("the jobs have ended", lambda: all(job["ended"] for job in target.ask("job", "list")["jobs"]))
    has(target.text("migrate", "start", "old", status=1), "abandoned", "a start")
    target.boto.delete_object(Bucket="photos", Key="new", VersionId=version)
    target.boto.delete_bucket(Bucket="photos")
    equal(states(target, "start", "old", "--wait"), {"forced": "finished", "photos": "copied"}, "a new start")


def a_remote_in_use_is_guarded(world):
    source, target = connected(world, "photos")
    target.ask("migrate", "start", "old", "--wait")
    target.ask("migrate", "verify", "old")
    secret = os.path.join(world.base, "secret")
    with open(secret, "w", encoding="utf-8") as file:
        file.write(source.keys[1] + "\n")
    settings = [f"access-key={source.keys[0]}", f"secret-key=@{secret}", "--replace"]
    direct = f"http://127.0.0.1:{source.port}"
    has(target.text("remote", "remove", "old", "--force", status=1), "migration of photos uses this remote", "a removal")
    has(target.text("remote", "add", "old", direct, *settings, status=1), "--moved", "another address")
    target.ask("remote", "add", "old", source.link.url, "bandwidth=5MiB", *settings)
    equal(states(target, "status"), {"photos": "verified"}, "after new settings")
    target.ask("remote", "add", "old", direct, *settings, "--moved")
    equal(states(target, "status"), {"photos": "copied"}, "after a new address")
    target.ask("migrate", "verify", "old")
    target.ask("migrate", "finish", "old")
    target.ask("remote", "remove", "old")


def tenant_keys(target):
    tenant = target.ask("user", "create", "tenant", "--policy", "readwrite")
    return tenant["access_key"], tenant["secret_key"]


def tenants_cannot_write_to_the_source(world):
    source, target = connected(world, "photos", "spare")
    keys = tenant_keys(target)
    tenant, raw = client(target.port, *keys), S3("127.0.0.1", target.port, *keys)
    versioned(tenant, "theirs")
    replicate(raw, replication_rule("old", "spare"), bucket="theirs")
    has(target.text("migrate", "start", "old", "photos", status=1), "another account's bucket theirs", "a remote that a tenant uses")
    tenant.delete_bucket_replication(Bucket="theirs")
    has(target.text("migrate", "plan", "old"), "restricts the remote", "the plan")
    has(target.text("remote", "list"), "Accounts   all", "after the refusal and the plan")

    target.connect(source, name="other")
    has(target.text("migrate", "start", "old", "photos", "--wait"), "restricting the remote 'old'", "the start")
    replace = ["remote", "add", "old", source.link.url, f"access-key={source.keys[0]}", f"secret-key={source.keys[1]}", "--replace"]
    target.ask(*replace)
    for accounts in ("*", "tenant"):
        has(target.text(*replace, "--accounts", accounts, status=1), "only root's account", "opening the remote")
    for bucket in ("photos", "spare"):
        equal(rules_put(raw, replication_rule("old", bucket), bucket="theirs").code, "InvalidRequest", f"a rule for {bucket}")
    replicate(raw, replication_rule("other", "spare"), bucket="theirs")
    tenant.put_object(Bucket="theirs", Key="new", Body=b"new")
    until("another remote still replicates", lambda: source.boto.list_objects_v2(Bucket="spare")["KeyCount"] == 2)
    target.ask("migrate", "finish", "old", "--force")
    target.ask(*replace, "--accounts", "*")


def no_rule_writes_to_a_migrating_source(world):
    """Imported users are in root's account, and a second remote can lead to the same store."""
    source, target = connected(world, "photos")
    target.connect(source, name="other")
    target.ask("migrate", "start", "old", "--paused")
    user = target.ask("user", "create", "backup", "--account", "root", "--policy", "readwrite")
    raw = S3("127.0.0.1", target.port, user["access_key"], user["secret_key"])
    for remote in ("old", "other"):
        versioned(target.boto, remote)
        replicate(raw, replication_rule(remote, "photos", everything=True), bucket=remote)
        target.boto.put_object(Bucket=remote, Key="first", Body=b"overwritten")
        until("the rule is held", lambda bucket=remote: "source of a migration" in target.text("replication", "status", bucket))
    source.link.assert_only_read()


def verify_writes_a_full_report(world):
    source, target = connected(world, "photos")
    target.ask("migrate", "start", "old", "--wait")
    late = [f"late-{number:03}" for number in range(300)]
    source.boto.delete_objects(Bucket="photos", Delete={"Objects": [{"Key": key} for key in late]})
    target.boto.put_object(Bucket="photos", Key="new", Body=b"new")

    def verify(*options):
        return target.ask("migrate", "verify", "old", *options, status=1)["migrations"][0]["verify"]["report"]

    report = verify()
    bucket, prefix = report["bucket"], report["prefix"]
    files = {row["Key"]: target.boto.get_object(Bucket=bucket, Key=row["Key"])["Body"].read().decode()
             for row in target.boto.list_objects_v2(Bucket=bucket, Prefix=prefix)["Contents"]}
    equal(json.loads(files.pop(prefix + "report.json"))["failed"], len(late), "the summary")
    rows = [line.split(",") for text in files.values() for line in text.splitlines()]
    equal({row[1]: row[3] for row in rows}, {**dict.fromkeys(late, "missing"), "new": "changed"}, "the findings")
    has(target.text("migrate", "status"), f"s3://{bucket}/{prefix}", "the status")
    equal(anonymous_status(target, f"/{bucket}/{prefix}report.json"), 403, "an anonymous read")

    bucket_remove(target, bucket)
    equal(verify()["bucket"], bucket, "after the bucket was deleted")
    bucket_remove(target, bucket)
    client(target.port, *tenant_keys(target)).create_bucket(Bucket=bucket)
    has(target.text("migrate", "verify", "old", status=1), "belongs to another account", "a tenant has the name")
    target.boto.create_bucket(Bucket="reports")
    equal([verify("--report", "s3://reports")["bucket"], verify()["bucket"]], ["reports"] * 2, "a chosen place is kept")


def bucket_remove(store, bucket):
    for row in store.boto.list_objects_v2(Bucket=bucket)["Contents"]:
        store.boto.delete_object(Bucket=bucket, Key=row["Key"])
    store.boto.delete_bucket(Bucket=bucket)


def mistakes_have_a_way_out(world):
    source, target = CairnSource(world), Target(world)
    source.boto.create_bucket(Bucket="photos")
    source.boto.put_object(Bucket="photos", Key="first", Body=bytes(2000))
    tenant_keys(target)
    target.ask("quota", "set", "account", "tenant", "--size", "1KiB")
    target.remote("old", source.link.url, (source.keys[0], "a-wrong-secret"))
    has(target.text("migrate", "plan", "old", status=1), "SignatureDoesNotMatch", "a wrong key")
    target.connect(source, "--replace")
    has(target.text("migrate", "plan", "old"), "The data fits", "directly after the key was corrected")
    plan = target.ask("migrate", "plan", "old", "--account", "tenant")
    equal([plan[name] for name in ("fits", "free_bytes", "limited_by_quota")], [False, 1024, True], "an account with a quota")
    target.ask("migrate", "start", "old", "--wait")
    source.boto.delete_object(Bucket="photos", Key="first")
    has(target.text("migrate", "verify", "old", status=1), "cairn migrate start old photos --prune", "the next step")


def all_starts_are_refused(world, source, target, cause):
    archive = os.path.join(world.base, "users.zip")
    with zipfile.ZipFile(archive, "w") as packed:
        packed.writestr("iam-assets/users.json", json.dumps({"backup": {"secretKey": "backup-secret", "status": "enabled"}}))
        for name in ("policies", "groups", "svcaccts", "user_mappings", "group_mappings"):
            packed.writestr(f"iam-assets/{name}.json", "{}")
    for words in (["plan", "old"], ["plan", "old", "photos"], ["start", "old"], ["start", "old", "photos"], ["users", archive, "--yes"]):
        has(target.text("migrate", *words, status=1), cause, f"{words}")
    equal([bucket_names(target), target.ask("user", "list")["users"], source.link.requests], [[], [], []], "buckets, users and requests")
    equal(states(target, "status"), {}, "the status")


def an_unfinished_upgrade_refuses(world):
    source, target = connected(world, "photos", target_type=lambda world: ClusterTarget(
        world, program=program_of(RELEASED), voters=1, nodes=3, gateways=1))
    voter, *others = (process["name"] for process in target.state()["processes"])
    target.tool("restart", voter, "--binary", BINARY)
    target.output("status", "--wait", "60s")
    all_starts_are_refused(world, source, target, "need level 11")
    for name in others:
        target.tool("restart", name, "--binary", BINARY)
    until("the level has risen", lambda: target.attempt("migrate", "plan", "old").returncode == 0)
    equal(states(target, "start", "old", "--wait"), {"photos": "copied"}, "after the upgrade")


def a_standby_refuses(world):
    source, standby = connected(world, "photos")
    primary = Target(world, name="primary")
    primary.remote("far", standby.url, standby.keys)
    primary.ask("site", "add", "far")
    all_starts_are_refused(world, source, standby, "this site is a standby")


def a_silent_source_holds_up_nothing(world):
    source, target = connected(world, "photos")
    source.link.hold(lambda _method, path: "policy" in path)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        starts = [pool.submit(states, target, "start", "old", "--paused") for _ in range(2)]
        until("both commands wait for the source", lambda: len(source.link.held) == 2)
        equal(states(target, "status"), {}, "another command meanwhile")
        source.link.release()
        equal([start.result() for start in starts], [{"photos": "paused"}] * 2, "both starts")
        equal(len(target.ask("job", "list")["jobs"]), 1, "jobs")
        source.link.hold(lambda _method, _path: True)
        plan = pool.submit(target.attempt, "migrate", "plan", "old")
        until("the plan waits for the source", lambda: source.link.held)
        target.stop()
        equal(plan.result().returncode, 1, "a plan whose server stops")
    source.link.release()
    source.link.cut()
    target.start()
    target.ask("migrate", "resume", "old")
    until("the status reports the source", lambda: "migration_trouble" in notices(target))
    equal(states(target, "pause", "old"), {"photos": "paused"}, "pause")
    source.link.cut(False)
    equal(states(target, "start", "old", "--wait"), {"photos": "copied"}, "a start resumes")


def a_start_is_repeatable_after_crashes(world):
    """Kills the server as soon as each bucket exists. Which step that interrupts varies, and the result must not."""
    names = [f"bucket-{number}" for number in range(5)]
    source, target = connected(world, *names)
    arn = hook_add(source)
    hook_add(target)
    for name in names:
        events_put(source, name, arn)
        source.ask("quota", "set", "bucket", name, "--size", "1GiB")
    for name in names:
        with concurrent.futures.ThreadPoolExecutor() as pool:
            start, watcher = pool.submit(target.attempt, "migrate", "start", "old", name), S3("127.0.0.1", target.port, *target.keys)
            while not start.done() and watcher.request("HEAD", f"/{name}").status == 404:
                pass
            target.kill()
        target.start()
    print("after the crashes:", states(target, "status"))
    equal(states(target, "start", "old", "--wait"), dict.fromkeys(names, "copied"), "the repeat")
    equal(states(target, "verify", "old"), dict.fromkeys(names, "verified"), "verify")
    equal(len(target.ask("quota", "show")["quotas"]), len(names), "quotas")
    equal(sorted(target.ask("target", "list")["targets"][0]["buckets"]), names, "buckets with events")


run_cases("migration_commands", {case.__name__: case for case in (
    settings_arrive, settings_arrive_from_minio, minios_own_forms, nothing_is_left_out_without_consent, a_plan_counts_and_changes_nothing,
    a_huge_source_with_refusals, bad_requests_start_nothing, many_buckets_are_listed, another_account_owns_the_bucket,
    public_objects_do_not_publish_their_bucket,
    finish_needs_a_current_comparison, the_same_in_a_cluster, abandoning_deletes_nothing, a_remote_in_use_is_guarded,
    tenants_cannot_write_to_the_source, no_rule_writes_to_a_migrating_source, verify_writes_a_full_report, mistakes_have_a_way_out,
    an_unfinished_upgrade_refuses, a_standby_refuses, a_silent_source_holds_up_nothing, a_start_is_repeatable_after_crashes)})
