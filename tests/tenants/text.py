#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Text that a user chose stays text in terminals, logs and spreadsheets, and programs still read its exact value."""
import csv
import gzip
import json
import os
import re
import subprocess
import urllib.parse

from tests.cli.objects_world import serve
from tests.harness.any_store import any_store
from tests.harness.paths import binary
from tests.harness.server import Server
from tests.recovery.stores import ok
from tests.tenants.tenant_world import (account_of, allow, arns, equal, file_of, has, member, policy, run_cases, true, two_tenants, until,
                                        user, verb)

IN_XML = "\x9b2J\x85\u202e\u2066\u2028\u200f\nFORGED \xe9"  # XML cannot carry ESC
HOSTILE = "\x1b[2J\r\x7f" + IN_XML
KEY = "k" + HOSTILE
UNSAFE = re.compile("[\x00-\x09\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]|^FORGED", re.M)
# These run a process or work on the operator's own files and keys. They print nothing that a user has stored.
WITHOUT_USERS_TEXT = {"server", "cluster", "storage-node", "gateway", "login", "recovery", "credentials", "bench", "version", "help",
                      "completion", "profile", "speedtest"}
OBJECT_COMMANDS = {"ls", "cp", "mv", "du", "find", "stat", "cat", "rm", "share", "event"}  # these have a case of their own


def keys_of(up):
    return {"CAIRN_ACCESS_KEY": up.access, "CAIRN_SECRET_KEY": up.secret}


def printed(up, *words):
    """(exit status, both streams). It reads bytes because text mode would hide a carriage return."""
    env = up.world.environment({**keys_of(up), "CAIRN_ENDPOINT": f"http://127.0.0.1:{up.port}"})
    run = subprocess.run([binary(), *words, "--admin", f"127.0.0.1:{up.admin_port}"], env=env,
                         stdin=subprocess.DEVNULL, capture_output=True, timeout=300, cwd=up.world.base, check=False)
    return run.returncode, (run.stdout + run.stderr).decode()


def put_inventory(owner, bucket, prefix):
    owner.s3.put_bucket_inventory_configuration(Bucket=bucket, Id="all", InventoryConfiguration={
        "Id": "all", "IsEnabled": True, "IncludedObjectVersions": "Current", "Schedule": {"Frequency": "Daily"},
        "Destination": {"S3BucketDestination": {"Bucket": arns(bucket)[0], "Format": "CSV", "Prefix": prefix}}})


class HostileStore:
    """A server whose tenant has written control characters wherever they are accepted."""

    def __init__(self, world):
        self.audit_path = os.path.join(world.base, "audit.json")
        self.up, self.acme, _ = two_tenants(world, "--audit-file", self.audit_path)
        self.account = account_of(self.acme)
        self.fill_buckets(self.acme.s3)
        self.statement = allow("s3:*", Sid=HOSTILE)
        member(self.acme, "dev", self.statement)
        me = {"AWS": self.account}
        self.acme.iam.create_role(RoleName="role", AssumeRolePolicyDocument=policy(
            {"Sid": HOSTILE, "Effect": "Allow", "Action": "sts:AssumeRole", "Principal": me}))
        self.key_policy = json.dumps(json.loads(policy(allow("kms:*", Principal=me, Sid=HOSTILE))), indent=1)
        self.kms_key = self.acme.client("kms").create_key(Description=HOSTILE, Policy=self.key_policy)["KeyMetadata"]["Arn"]
        self.job = str(verb(self.up, "batch", "verify", "--from", f"s3://lake/{KEY}", "--wait")["id"])
        until("the audit has the upload", lambda: "PutObject" in printed(self.up, "audit", "find", "--key", KEY)[1])

    def fill_buckets(self, s3):
        s3.create_bucket(Bucket="lake")
        s3.create_bucket(Bucket="sealed")
        printed(self.up, "changes", "lake", "--reader", "keeps")
        s3.put_object(Bucket="lake", Key=KEY, Body=b"x")
        s3.put_bucket_policy(Bucket="lake", Policy=policy(allow("s3:GetObject", arns("lake/" + KEY)[0], Principal="*", Sid=HOSTILE)))
        s3.put_bucket_tagging(Bucket="lake", Tagging={"TagSet": [{"Key": "Statement", "Value": "\u2028FORGED"}]})
        s3.put_bucket_lifecycle_configuration(Bucket="lake", LifecycleConfiguration={"Rules": [
            {"ID": IN_XML, "Status": "Enabled", "Filter": {"Prefix": ""}, "Expiration": {"Days": 2}}]})
        s3.put_bucket_encryption(Bucket="sealed", ServerSideEncryptionConfiguration={"Rules": [
            {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": IN_XML}}]})
        put_inventory(self.acme, "lake", IN_XML)

    def commands_that_show_the_text(self):
        dev = f"{self.account}/dev"
        wanted = file_of(self.up.world, json.dumps({"buckets": {"lake": {"owner": "acme", "tags": {"a": "b"}}}}))
        return [
            ["lifecycle", "preview", "lake", "--days=5"], ["explain", "lake", KEY],
            ["bucket", "show", "lake"], ["bucket", "show", "sealed"],
            ["policy", "simulate", dev, "s3:GetObject", "lake/a"], ["policy", "show", "own", "--user", dev], ["inventory", "list"],
            ["changes", "lake", "--reader", "reads", "--since", "oldest"], ["audit", "find"], ["access", "report", "--bucket", "lake"],
            ["role", "show", f"{self.account}/role"], ["kms", "key", "show", self.kms_key], ["kms", "key", "policy", self.kms_key],
            ["job", "list"], ["job", "show", self.job], ["batch", "delete", "--from", f"s3://lake/{KEY}", "--dry-run"],
            ["usage", "track", f"s3://lake/{KEY}"], ["usage", "tracked"], ["kms", "key", "show", KEY],
            ["apply", wanted, "--dry-run", "--endpoint", f"http://127.0.0.1:{self.up.port}"],
        ]


def other_commands():
    lists = "metadata disk bucket class lifecycle transform target remote journal user key policy group role account idp quota rate node"
    return [
        *([name, "list"] for name in lists.split()),
        *([name, "status"] for name in ("repair", "scrub", "rebalance", "replication", "site", "kms", "ca", "master-key", "migrate")),
        *([name, "show", KEY] for name in ("bucket", "user", "key", "policy", "role", "account", "idp")),
        ["status"], ["top", "--once", "--interval", "1s"], ["durability"], ["fsck"], ["usage"], ["session", "list-revoked"],
        ["support", "bundle"], ["token", "create", "--role", "gateway"], ["explain", "lake", "absent" + KEY],
        ["class", "set", "COLD", "--remote", KEY, "--bucket", "tier"], ["metadata", "backup-destinations"],
        ["status", "--verbose"], ["space"], ["machine", "list"], ["compat", "set", "absent" + KEY, "--access", "aws"],
        ["zone", "list"],
    ]


def traced(store, *options):
    trace = store.up.world.spawn_any(["trace", "--admin", f"127.0.0.1:{store.up.admin_port}", *options], env=keys_of(store.up))
    until("the trace shows a request", lambda: store.acme.s3.head_object(Bucket="lake", Key=KEY) and "FORGED" in trace.out)
    trace.stop()
    return trace.out


def every_command_escapes_users_text(world):
    store = HostileStore(world)
    showing, others = store.commands_that_show_the_text(), other_commands()
    known = set(re.findall(r"^  ([a-z-]+) ", world.cairn("help", "--all").stdout, re.M))
    equal(known - WITHOUT_USERS_TEXT - {words[0] for words in showing + others}, {"trace", "export", *OBJECT_COMMANDS},
          "commands that the loop does not run")
    faults = []
    for options in ([], ["--json"]):
        for words in showing + others:
            status, text = printed(store.up, *words, *options)
            if status == 2 or (words in showing and "FORGED" not in text):
                faults.append(f"{words + options} did not get to the text: {text!r}")
            if UNSAFE.search(text):
                faults.append(f"{words[:2] + options} prints {set(UNSAFE.findall(text))}")
        if UNSAFE.search(traced(store, *options)):
            faults.append(f"trace {options}")
    true(not faults, "\n".join(faults))
    has(printed(store.up, "explain", "lake", KEY)[1], ["lake/k\\x1b[2J\\x0d\\x7f\\xc2\\x9b2J", "\\x0aFORGED \xe9\n"])


def object_commands_escape_users_text(world):
    store = HostileStore(world)
    up, s3 = store.up, store.acme.s3
    s3.create_bucket(Bucket="held", ObjectLockEnabledForBucket=True)
    for key in (KEY, IN_XML, f"{KEY}/../x"):
        s3.put_object(Bucket="held", Key=key, Body=b"x", ObjectLockLegalHoldStatus="ON")
    links = world.dir("links")
    os.symlink("absent", os.path.join(links, KEY))
    verb(up, "target", "add", "hook", "webhook", serve(lambda request: (200, {}, b"")))
    equal(printed(up, "bucket", "create", "hooked")[0], 0, "a bucket that may use the target")
    rule = IN_XML.replace("\n", "")
    commands = [
        (0, "ls", "held"), (0, "ls", "-r", "--versions", "held"), (1, "ls", f"held/absent{KEY}"), (0, "share", f"held/{KEY}"),
        (1, "cp", "-r", "s3://held", "copies"), (0, "cp", "-r", links, "s3://held"), (1, "cat", f"held/absent{KEY}"),
        (1, "mv", "-r", "s3://held", "s3://hooked"), (0, "du", "held", "--depth", "3"), (0, "find", "held"), (0, "stat", f"held/{KEY}"),
        (0, "bucket", "allow", "held", "--user", "reader", "--read", "--prefix", rule), (0, "bucket", "grants", "held"),
        (0, "bucket", "allow", "held", "--public", "--prefix", "FORGED" + rule),
        (1, "rm", f"held/absent{KEY}"), (1, "rm", "--all-versions", "--yes", f"held/{KEY}"),
        (1, "bucket", "delete", "held", "--force", "--yes"), (2, "bucket", "create", KEY), (1, "bucket", "deny", "lake", "--user", KEY),
        (0, "bucket", "allow", "sealed", "--user", "app", "--read"), (0, "lifecycle", "list", "lake"),
        (0, "lifecycle", "add", "lake", "--id", rule, "--expire", "9d"), (0, "lifecycle", "remove", "lake", rule),
        (0, "event", "add", "hooked", "--target", "hook", "--id", rule, "--prefix", rule), (0, "event", "list", "hooked"),
        (0, "event", "remove", "hooked", rule),
    ]
    equal(OBJECT_COMMANDS - {words[1] for words in commands}, set(), "commands that the loop does not run")
    for wanted, *words in commands + [(*words, "--json") for words in commands if words[1] != "cat"]:
        status, text = printed(up, *words)
        equal((status, "FORGED" in text, UNSAFE.findall(text)), (wanted, True, []), f"{words} prints {text!r}")
    equal([entry["key"] for entry in json.loads(printed(up, "ls", f"lake/{KEY}", "--json")[1])["entries"]], [KEY], "keys with --json")


def an_export_escapes_users_text(world):
    """It names only the objects that it cannot read."""
    server = Server(1, world=world).start()
    s3 = server.s3()
    ok(s3.make_bucket("lake"))
    server.run("kms", "key", "create", "off")
    ok(s3.put("lake", KEY, b"x", {"x-amz-server-side-encryption": "aws:kms", "x-amz-server-side-encryption-aws-kms-key-id": "alias/off"}))
    server.run("kms", "key", "disable", "alias/off")
    server.stop()
    run = subprocess.run([binary(), "export", *server.disks, "--to", os.path.join(world.base, "out")], env=world.environment(),
                         stdin=subprocess.DEVNULL, capture_output=True, timeout=300, check=False)
    text = (run.stdout + run.stderr).decode()
    equal((run.returncode, "FORGED" in text, UNSAFE.findall(text)), (1, True, []), f"the export prints {text!r}")


def json_and_policies_keep_their_values(world):
    store = HostileStore(world)
    equal(verb(store.up, "explain", "lake", KEY)["key"], KEY, "the key")
    equal(verb(store.up, "kms", "key", "policy", store.kms_key)["policy"], store.key_policy, "the key's policy with --json")
    equal(json.loads(printed(store.up, "kms", "key", "policy", store.kms_key)[1]), json.loads(store.key_policy), "the key's policy")
    shown = printed(store.up, "policy", "show", "own", "--user", f"{store.account}/dev")[1]
    equal(json.loads(shown)["Statement"], [store.statement], "the user's policy")


def logs_escape_users_text(world):
    store = HostileStore(world)
    equal(store.up.stop(), 0, "exit status")
    equal(UNSAFE.findall(store.up.log), [], "in the log")
    with open(store.audit_path, encoding="utf-8", newline="") as file:
        audit = file.read()
    equal(UNSAFE.findall(audit), [], "in the audit")
    upload = next(record for record in map(json.loads, audit.splitlines()) if record.get("key") == KEY)
    unescaped = file_of(world, json.dumps(upload, ensure_ascii=False).replace("\\u001b", "\\u001B") + "\n")
    has(world.cairn("audit", "find", "--key", KEY, unescaped).stdout, "PutObject", "found in a file of an earlier release")


def csv_cells_are_not_formulas(world):
    up, acme, _ = two_tenants(world)
    keys = sorted(["-1-A1", "=1+1", "+1", "@SUM(A1)", "\t=1", KEY])
    acme.s3.create_bucket(Bucket="lake")
    for key in keys:
        acme.s3.put_object(Bucket="lake", Key=key, Body=b"x")

    def files(suffix):
        names = [row["Key"] for row in acme.s3.list_objects_v2(Bucket="lake", Prefix="out/").get("Contents", [])]
        return [acme.s3.get_object(Bucket="lake", Key=name)["Body"].read() for name in names if name.endswith(suffix)]
    verb(up, "batch", "tag", "--from", "s3://lake", "--tags", "a=b", "--report", "s3://lake/out/", "--wait")
    put_inventory(acme, "lake", "out")
    verb(up, "lifecycle", "confirm-day")
    until("the inventory is written", lambda: files("manifest.checksum"))
    report = b"".join(files(".csv")).decode()
    for text in (report, gzip.decompress(b"".join(files(".csv.gz"))).decode()):
        cells = [row[1] for row in csv.reader(text.splitlines()) if not row[1].startswith("out/")]
        equal([cell for cell in cells if cell[0] in "=+-@\t"], [], "formulas")
        equal(sorted(map(urllib.parse.unquote, cells)), keys, "decoded keys")
    equal(verb(up, "batch", "verify", "--from", file_of(world, report), "--wait")["done"], len(keys), "objects of the report as a list")


def usage_names_are_not_formulas(world):
    up = any_store(world)
    owner = user(up, "=1+1", "--policy", "aws/AdministratorAccess")
    owner.s3.create_bucket(Bucket="lake")
    owner.s3.put_object(Bucket="lake", Key="k", Body=b"x")
    until("the account has a row", lambda: verb(up, "usage", "--by", "account")["usage"])
    rows = csv.DictReader(printed(up, "usage", "--by", "account", "--csv")[1].splitlines())
    equal([row["name"] for row in rows], ["'=1+1"], "names")


if __name__ == "__main__":
    run_cases("tenant_text", [every_command_escapes_users_text, json_and_policies_keep_their_values, logs_escape_users_text,
                              csv_cells_are_not_formulas, usage_names_are_not_formulas, object_commands_escape_users_text,
                              an_export_escapes_users_text])
