"""What the tests of tenants share: a server with two accounts, acme and beta, and small steps in their names."""
import json
import os
from unittest import mock

import botocore.exceptions

from tests.harness.any_store import any_store
from tests.harness.past_program import program_of
from tests.harness.s3http import S3, Broken
from tests.harness.server_world import ROOT, equal, has, run_cases as run_named_cases, true
from tests.harness.waiting import until
from tests.iam.iam_world import Caller, account_of, allow, member, outcome, policy, root_of, tenant, user, verb

__all__ = ["ROOT", "S3", "Broken", "Caller", "account_of", "allow", "arns", "deny", "equal", "file_of", "has", "link", "member",
           "open_bucket", "outcome", "policy", "read", "refusal", "root_of", "run_cases", "true", "two_tenants", "unsigned", "until",
           "user", "verb", "upgraded", "versioned", "warnings_of", "with_release"]


def run_cases(suite, cases):
    run_named_cases(suite, {case.__name__: case for case in cases})


def two_tenants(world, *options):
    up = any_store(world, *options)
    return up, tenant(up, "acme"), tenant(up, "beta")


def with_release():
    """In this block, servers and commands are those of the release with format level 10."""
    return mock.patch.dict(os.environ, {"CAIRN_BINARY": program_of("34b47c5")})


def upgraded(world, up, *callers):
    """Restarts the server with today's program. Returns it, and the callers at its port."""
    equal(up.stop(), 0, "exit status")
    world.keys = (up.access, up.secret)  # a second server may have replaced them
    up = world.up(world.dirs(1))
    return up, *(caller.at(up.port) for caller in callers)


def versioned(caller, bucket):
    caller.s3.create_bucket(Bucket=bucket)
    caller.s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})


def deny(action, resource="*", **more):
    return {**allow(action, resource, **more), "Effect": "Deny"}


def arns(bucket):
    return [f"arn:aws:s3:::{bucket}", f"arn:aws:s3:::{bucket}/*"]


def link(caller):
    """A raw connection with the caller's keys."""
    return S3("127.0.0.1", caller.port, caller.access, caller.secret)


def unsigned(port, method, target, headers=None, body=b""):
    raw = S3("127.0.0.1", port, "", "")
    try:
        return raw.raw(raw.head(method, target, {"host": f"127.0.0.1:{port}", "content-length": len(body), **(headers or {})}) + body,
                       method)
    finally:
        raw.close()


def read(caller, bucket, key):
    return outcome(caller.s3.get_object, Bucket=bucket, Key=key)


def refusal(call, **arguments):
    """(code, message) of a call that must fail."""
    try:
        call(**arguments)
    except botocore.exceptions.ClientError as error:
        return error.response["Error"]["Code"], error.response["Error"]["Message"]
    raise AssertionError(f"it was not refused: {json.dumps(arguments, default=str)[:200]}")


def open_bucket(owner, bucket, actions):
    owner.s3.create_bucket(Bucket=bucket)
    owner.s3.put_object(Bucket=bucket, Key="k", Body=b"data")
    owner.s3.put_bucket_policy(Bucket=bucket, Policy=policy(allow(actions, arns(bucket), Principal="*")))


def file_of(world, text):
    path = os.path.join(world.base, f"file{len(os.listdir(world.base))}.json")
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    return path


def warnings_of(up, name):
    """What `cairn access report` says of the bucket, user or policy of that name."""
    return " ".join(row["finding"] for row in verb(up, "access", "report", "--broad")["broad"] if row["name"] == name)
