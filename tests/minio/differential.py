#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Gives a real MinIO and Cairn in exact mode the same random policies through mc, and sends both the same random requests.

Half of a seed's requests go to a fresh Cairn, and half to one that MinIO was migrated to. Cairn may never allow more. Any other difference
must be a row of the table in docs/reference/minio-exact.md. The same holds for the requests of limits.py.
"""
import argparse
import collections
import dataclasses
import fnmatch
import json
import random
import re
from pathlib import Path

from tests.harness.counter import Counter
from tests.harness.server_world import World
from tests.migration.migration_world import KMS_KEY, Minio, Target, equal, true
from tests.minio import limits
from tests.minio.minio_side import ANONYMOUS, ROOT, Side, policy_of, secret_of, statement
from tests.minio.random_requests import BUCKETS, KEYS, LISTINGS, Request, versions_of

MANUAL = Path(__file__).resolve().parents[2] / "docs/reference/minio-exact.md"
REQUESTS_PER_ROUND = 1000
DENIED = (403, None)
OBJECT_ACTIONS = ("GetObject", "GetObject", "PutObject", "PutObject", "DeleteObject", "GetObjectVersion", "DeleteObjectVersion",
                  "GetObjectTagging", "PutObjectTagging", "DeleteObjectTagging", "GetObjectVersionTagging", "PutObjectVersionTagging",
                  "GetObjectAttributes", "AbortMultipartUpload", "ListMultipartUploadParts")
BUCKET_ACTIONS = ("ListBucket", "ListBucket", "ListBucketVersions", "GetBucketLocation", "GetBucketPolicy", "PutBucketPolicy",
                  "PutBucketTagging", "ListBucketMultipartUploads", "PutLifecycleConfiguration")
WIDE_ACTIONS = ("*", "*", "*", "Get*", "Put*", "List*", "Delete*", "*Object", "CreateBucket", "ListAllMyBuckets")
OBJECT_PATTERNS = ("/*", "/*", "/*", "/pub/*", "/private/*", "/home/${aws:username}/*", "/top", "/*/a")
CONDITIONS = ({"StringEquals": {"aws:username": ["user0", "user1"]}}, {"StringNotEquals": {"aws:userid": ["user2"]}},
              {"IpAddress": {"aws:SourceIp": ["127.0.0.0/8"]}}, {"Bool": {"aws:SecureTransport": ["true"]}},
              {"StringLike": {"aws:Referer": ["*"]}}, {"StringNotLike": {"aws:Referer": ["", "https://site/*"]}},
              {"StringNotEquals": {"aws:username": [""]}}, {"ForAnyValue:StringEquals": {"aws:Referer": [""]}})
VERSION_CONDITIONS = ({"StringEquals": {"s3:versionid": [""]}}, {"StringNotEquals": {"s3:versionid": [""]}})
TAG_CONDITIONS = tuple({operator: {f"s3:{kind}ObjectTag/keep": ["yes"]}}
                       for operator in ("StringEquals", "StringNotEquals") for kind in ("Existing", "Request"))
RELATED_ACTIONS = {"head_bucket": ["ListBucket"], "list_versions": ["ListBucket", "ListBucketVersions"],
                   "get_tags": ["GetObjectVersionTagging"], "put_tags": ["PutObjectVersionTagging"], "get_attributes": ["GetObject"]}
POLICIES = [f"policy{number}" for number in range(7)]
USERS = {"user0": ["policy0"], "user1": ["policy1", "policy2"], "user2": ["readwrite", "policy3"], "user3": ["policy4"],
         "reader": ["readonly"], "writer": ["writeonly", "diagnostics"], "nobody": [], "suspended": ["readwrite"]}
GROUPS = {"team": ("user3", "policy5"), "closed": ("suspended", "policy5")}
KEYS_OF = {"key-of-user0": "user0", "limited-key": "user2"}
IDENTITIES = (ROOT, ANONYMOUS, ANONYMOUS, *USERS, *KEYS_OF, "user0", "user1", "user2", "user3")


def draw_statement(draw, effect):
    buckets = draw.choices((*BUCKETS, "app-*", "*"), k=draw.randint(1, 3))
    if draw.random() < 0.1:
        return statement(effect, "ListBucket", " ".join(buckets),
                         Condition={"StringLike": {"s3:prefix": [draw.choice(("", "pub/*")), "home/${aws:username}/*"]}})
    if draw.random() < 0.05:
        return statement(effect, draw.choice(("GetObject", "DeleteObject")), f"{buckets[0]}/*", Condition=draw.choice(VERSION_CONDITIONS))
    if draw.random() < 0.05:  # only in this folder, so that it excuses no difference elsewhere
        return statement(effect, "*", f"{buckets[0]}/pub/*", Condition=draw.choice(TAG_CONDITIONS))
    actions = draw.choices(OBJECT_ACTIONS + BUCKET_ACTIONS + WIDE_ACTIONS, k=draw.randint(1, 6 if effect == "Allow" else 2))
    drawn = statement(effect, " ".join(actions), " ".join(bucket + draw.choice((*OBJECT_PATTERNS, "", "")) for bucket in buckets))
    if draw.random() < 0.15:
        drawn["Condition"] = draw.choice(CONDITIONS)
    elif draw.random() < 0.1:
        drawn["NotResource"] = drawn.pop("Resource")  # this release of MinIO cannot store a NotAction
    return drawn


def draw_bucket_policy(draw, bucket):
    """Only the bucket "guarded" has a Deny, so that it excuses no difference elsewhere. It spares root, who does the set-up."""
    statements = [statement("Allow", " ".join(draw.choices(OBJECT_ACTIONS, k=4)), bucket + draw.choice(OBJECT_PATTERNS)),
                  statement("Allow", " ".join(draw.choices(BUCKET_ACTIONS[:4], k=2)), bucket),
                  statement("Allow", "GetObject PutObject", f"{bucket}/*", Condition=draw.choice(CONDITIONS))]
    statements = draw.sample(statements, draw.randint(1, 3))
    if bucket == "guarded":
        statements.append(statement("Deny", draw.choice(OBJECT_ACTIONS), f"{bucket}/private/*",
                                    Condition={"StringNotEquals": {"aws:UserAgent": [ROOT]}}))
    return policy_of(*({**one, "Principal": {"AWS": ["*"]}} for one in statements))


def set_up(side):
    side.mc("mb", *(f"it/{bucket}" for bucket in BUCKETS))
    side.mc("version", "enable", "it/app-versions")
    side.mc("encrypt", "set", "sse-kms", KMS_KEY, "it/secrets")
    for name in POLICIES:
        side.put_policy(name, policy_of(statement("Allow", "GetObject", "nothing/*")))
    for user, policies in USERS.items():
        side.add_user(user, *policies)
    for group, (member, policy) in GROUPS.items():
        side.mc("admin", "group", "add", "it", group, member)
        side.mc("admin", "policy", "attach", "it", policy, "--group", group)
    side.mc("admin", "group", "disable", "it", "closed")
    for key, user in KEYS_OF.items():
        side.mc("admin", "accesskey", "create", "it", "--access-key", key, "--secret-key", secret_of(key), who=user)
    for bucket in BUCKETS:
        for key in KEYS:
            side.must("PUT", f"/{bucket}/{key}", body="first")


def outcome(request, response):
    """The status, and what the answer reveals."""
    if response.status == 403 or response.code == "AccessDenied":
        return DENIED
    if response.status != 200:
        return response.status, None
    if request.operation in LISTINGS:
        return 200, re.findall(rb"<(?:Version|Contents)>.*?<Key>(.*?)<", response.body, re.DOTALL)
    return 200, {"get": response.body, "get_tags": response.values("Value"), "list_buckets": response.values("Name")}.get(request.operation)


def contents(side):
    def version(path, query):
        read = side.must("GET", path, query)
        return (read.body, read.headers.get("x-amz-meta-color"), read.headers.get("x-amz-server-side-encryption"),
                side.must("GET", path, f"tagging&{query}").values("Value"))

    def history(bucket, key):
        """Only the delete markers that cover an object, because MinIO writes no others."""
        rows = versions_of(side, bucket, key)
        return [(number > 0 and rows[number - 1][1], version(f"/{bucket}/{key}", f"versionId={version_id}"))
                for number, (version_id, is_marker) in enumerate(rows) if not is_marker]
    return {f"{bucket}/{key}": found for bucket in BUCKETS for key in set(side.must("GET", f"/{bucket}", "versions").values("Key"))
            if (found := history(bucket, key))}


class Comparison:
    def __init__(self, world, seed, tally):
        self.world, self.draw, self.tally = world, random.Random(seed), tally
        self.minio, self.cairn = Side(Minio(world)), self.new_cairn("fresh")
        self.policies, self.faults = {}, []

    def new_cairn(self, name):
        target = Target(self.world, "--compat", "minio-exact", name=name)
        target.ask("kms", "key", "create", KMS_KEY)
        return Side(target)

    def change_policies(self):
        self.policies = {name: policy_of(*(draw_statement(self.draw, effect)
                                           for effect in ["Allow"] * self.draw.randint(2, 5) + ["Deny"] * self.draw.choice((0, 0, 1, 2))))
                         for name in POLICIES}
        self.policies |= {bucket: draw_bucket_policy(self.draw, bucket) for bucket in BUCKETS}
        for side in (self.minio, self.cairn):
            for name in POLICIES:
                side.put_policy(name, self.policies[name])
            side.mc("admin", "accesskey", "edit", "it", "limited-key", "--policy", side.file_of(self.policies["policy6"]))
            for bucket in BUCKETS:
                side.mc("anonymous", "set-json", side.file_of(self.policies[bucket]), f"it/{bucket}")

    def migrate(self):
        self.cairn.store.stop()
        self.cairn = self.new_cairn("migrated")
        target = self.cairn.store
        self.minio.mc("admin", "cluster", "iam", "export", "it")
        target.ask("migrate", "users", str(Path(self.world.base, "it-iam-info.zip")), "--yes")
        target.connect(self.minio.store)
        target.ask("migrate", "start", "old", "--wait")
        target.ask("migrate", "verify", "old")
        target.ask("migrate", "finish", "old")

    def statements_for(self, request):
        user = KEYS_OF.get(request.who, request.who)
        names = [*USERS.get(user, ()), *(policy for member, policy in GROUPS.values() if member == user),
                 *{"limited-key": ["policy6"], ANONYMOUS: [request.bucket]}.get(request.who, ())]
        return [one for name in names if name in self.policies for one in self.policies[name]["Statement"]]

    def manual_row(self, request, at_minio, at_cairn):
        """The row that explains a difference, or None."""
        if request.operation.endswith(("_tags", "_attributes", "_acl", "publish")) and "bucket" not in request.operation \
                and {at_minio[0], at_cairn[0]} <= {403, 404, 405}:
            return "Tags, ACL or attributes of a missing object"
        if request.operation == "list_buckets" and [name for name in at_cairn[1] or () if name in BUCKETS] == (at_minio[1] or []):
            return "ListBuckets after a migration" if any(name.startswith("cairn-reports-") for name in at_cairn[1] or ()) else None
        if at_cairn != DENIED:
            return None
        paths = (request.path, request.source) if request.operation == "copy" else (request.path,)
        if any(path.replace("//", "/").startswith("/guarded/private/") for path in paths) and request.who != ANONYMOUS:
            return "A Deny in a bucket policy"
        conditions = [one.get("Condition") for one in self.statements_for(request)]
        if any("/pub/" in path for path in paths) and any(one in TAG_CONDITIONS for one in conditions):
            return "A condition on tags"
        if request.operation == "delete_many" and request.version is not None and any(one in VERSION_CONDITIONS for one in conditions):
            return "A condition on version ids"
        is_of_versions = request.version is not None or request.operation == "list_versions"
        if is_of_versions and request.who == ANONYMOUS:
            return "Old versions without keys"
        related = RELATED_ACTIONS.get(request.operation, ()) if is_of_versions or request.operation == "head_bucket" else ()
        denied = [action for one in self.statements_for(request) if one["Effect"] == "Deny" for action in one["Action"]]
        if any(fnmatch.filter(related, action.removeprefix("s3:")) for action in denied):
            return "A Deny of related requests"
        return None

    def compare(self, request):
        at_minio, at_cairn = (outcome(request, request.send(side)) for side in (self.minio, self.cairn))
        if at_minio == at_cairn:
            self.tally["both refuse" if at_minio == DENIED else "both allow"] += 1
            return
        if DENIED in (at_minio, at_cairn):  # root keeps the contents the same
            dataclasses.replace(request, who=ROOT).send(self.cairn if at_cairn == DENIED else self.minio)
        row = self.manual_row(request, at_minio, at_cairn)
        self.tally[row or f"FAULT: {request.operation} gives {at_minio[0]} at MinIO and {at_cairn[0]} at Cairn"] += 1
        if row is None:
            self.faults.append(f"MinIO {at_minio}, Cairn {at_cairn}: {request} {json.dumps(self.statements_for(request))}")
        else:
            true(f"| {row} |" in MANUAL.read_text(), f"the manual has the row '{row}'")

    def run_requests(self, count):
        for number in range(1, count + 1):
            request = Request.draw(self.draw, IDENTITIES)
            self.compare(request)
            if request.operation in ("delete", "delete_many"):
                equal(len(request.version_ids(self.cairn)), len(request.version_ids(self.minio)), f"the versions after {request}")
            if number % REQUESTS_PER_ROUND == 0 and number < count:
                self.change_policies()
        print(*self.faults, sep="\n", end="")
        at_minio, at_cairn = contents(self.minio), contents(self.cairn)
        for path in at_minio | at_cairn:
            equal(at_cairn.get(path), at_minio.get(path), f"the versions of {path}")
        equal(len(self.faults), 0, "differences that the manual does not list")


def run_seed(seed, count, tally):
    with World() as world:
        comparison = Comparison(world, seed, tally)
        for side in (comparison.minio, comparison.cairn):
            set_up(side)
        comparison.change_policies()
        comparison.run_requests(count // 2)
        comparison.migrate()
        comparison.run_requests(count // 2)


def compare_limits(tally):
    with World() as world:
        sides, faults = (Side(Minio(world)), Side(Target(world, "--compat", "minio-exact"))), []
        for side in sides:
            limits.prepare(side)
        for name, (probe, row) in limits.PROBES.items():
            at_minio, at_cairn = map(probe, sides)
            tally[row or "the same limit"] += 1
            if (at_minio != at_cairn) != (row is not None) or (row is not None and f"| {row} |" not in MANUAL.read_text()):
                faults.append(f"{name}: MinIO {at_minio}, Cairn {at_cairn}, row {row}")
        equal(faults, [], "limits that the manual describes wrongly")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1, help="the first seed")
    parser.add_argument("--seeds", type=int, default=1)
    parser.add_argument("--requests", type=int, default=3000, help="for each seed")
    options = parser.parse_args()
    counter, tally = Counter("differential"), collections.Counter()
    counter.case("limits and leniency", compare_limits, tally)
    for seed in range(options.seed, options.seed + options.seeds):
        counter.case(f"seed {seed}", run_seed, seed, options.requests, tally)
    for name, count in tally.most_common():
        print(f"{count:8}  {name}")
    counter.finish()


if __name__ == "__main__":
    main()
