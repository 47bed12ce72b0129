"""What the tests of archival classes share, in addition to tier_world.py."""
import re

import botocore.exceptions

from tests.tiering.tier_world import client, equal, is_probe, until

ARCHIVED = "InvalidObjectState"
ONGOING = 'ongoing-request="true"'


def restore(s3, key, days=1, bucket="bucket", speed=None, **settings):
    """The status of a success, or (status, code) of an error."""
    request = {"Days": days, **({"GlacierJobParameters": {"Tier": speed}} if speed else {})}
    try:
        return s3.restore_object(Bucket=bucket, Key=key, RestoreRequest=request, **settings)["ResponseMetadata"]["HTTPStatusCode"]
    except botocore.exceptions.ClientError as error:
        return error.response["ResponseMetadata"]["HTTPStatusCode"], error.response["Error"]["Code"]


def restore_header(s3, key, bucket="bucket", **settings):
    return s3.head_object(Bucket=bucket, Key=key, **settings).get("Restore", "")


def await_restored(s3, key, bucket="bucket", **settings):
    until(f"{bucket}/{key} is restored", lambda: "expiry-date" in restore_header(s3, key, bucket, **settings))


def restore_and_wait(s3, key, days=1, bucket="bucket"):
    equal(restore(s3, key, days, bucket), 202, f"the restore of {key}")
    await_restored(s3, key, bucket)


def is_download(method, path):
    return method == "GET" and not is_probe(path)


def metric(store, name):
    return int(re.search(rf"^{name} (\d+)$", store.http("/metrics")[1], re.M)[1])


def user(store, name, *flags):
    made = store.ask("user", "create", name, *flags)
    return client(store.port, made["access_key"], made["secret_key"])
