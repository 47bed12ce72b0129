#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Migrates an object from a real MinIO that is too large for one PUT. It needs 15 GiB of disk space."""
import os

from tests.harness.server_world import run_cases
from tests.harness.waiting import until
from tests.migration.migration_world import MIB, Minio, Target, equal, put_parts

PART_BYTES = 64 * MIB + 1
PART_COUNT = 82


def numbered_parts():
    filler = os.urandom(PART_BYTES - 1)
    return (bytes([number]) + filler for number in range(PART_COUNT))


def last_boundary(store):
    start = (PART_COUNT - 1) * PART_BYTES
    answer = store.boto.get_object(Bucket="bucket", Key="large", Range=f"bytes={start - 100}-{start + 100}")
    return answer["ETag"], answer["ContentRange"], answer["Body"].read()


def an_object_above_5_gib_arrives(world):
    source, target = Minio(world), Target(world)
    source.boto.create_bucket(Bucket="bucket")
    put_parts(source.boto, "bucket", "large", numbered_parts())
    wanted = last_boundary(source)
    target.timeout = None
    target.connect(source)
    target.ask("migrate", "start", "old")
    equal(last_boundary(target), wanted, "a range while the object is copied")
    until("the copy has ended", lambda: target.ask("migrate", "status")["migrations"][0]["copy"]["ended"], 1800)
    target.ask("migrate", "verify", "old", "--bytes")
    target.ask("migrate", "finish", "old")
    source.stop()
    equal(last_boundary(target), wanted, "a range of the copy")
    last = target.boto.head_object(Bucket="bucket", Key="large", PartNumber=PART_COUNT)
    equal((last["PartsCount"], last["ContentLength"]), (PART_COUNT, PART_BYTES), "the last part")


if __name__ == "__main__":
    run_cases("migration_large", {"an_object_above_5_gib_arrives": an_object_above_5_gib_arrives})
