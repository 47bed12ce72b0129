#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Small objects are packed into extents that they share, and taken out again where most of an extent was deleted.

    tests/upkeep/packing.py [CASE...]

CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import os
import re
from pathlib import Path

from tests.cluster.cluster_world import pattern, with_cluster
from tests.harness.server_world import equal, run_cases, true
from tests.harness.store_client import read_metric
from tests.harness.waiting import until

OBJECTS = 400
SEARCHED_BYTES = 16 << 20  # of each file
SIZES = (1024, 3000, 4096, 8000)  # all inline at first


def key(number):
    return f"folder/{number:04}"


def body(number):
    return pattern(key(number), SIZES[number % len(SIZES)])


def fill(s3, numbers):
    for number in numbers:
        equal(s3.put("bucket", key(number), body(number)).status, 200, f"put {number}")


def check(s3, numbers):
    for number in numbers:
        got = s3.get("bucket", key(number))
        true(got.status == 200 and got.body == body(number), f"get {key(number)}: {got}")


def metric(up, name):
    return int(re.search(rf"^{name} (\d+)", up.http("/metrics")[1], re.M)[1])


def packed(up, least):
    until("the objects are packed", lambda: metric(up, "cairn_objects_packed_total") >= least)


def clean(up):
    code, found, err = up.cli("fsck")
    equal((code, found.get("clean") if found else err), (0, True), "fsck")


def of_a_server(world):
    """Read whole and in part, copied, without two of six directories, after a restart; deleted ones leave no space behind."""
    dirs = world.dirs(6)
    up = world.up(dirs)
    s3 = up.s3()
    equal(s3.make_bucket("bucket").status, 200, "make bucket")
    fill(s3, range(OBJECTS))
    packed(up, OBJECTS * 9 // 10)
    check(s3, range(OBJECTS))
    equal(s3.request("GET", f"/bucket/{key(2)}", headers={"range": "bytes=100-299"}).body, body(2)[100:300], "a range")
    equal(s3.request("PUT", "/bucket/copy", headers={"x-amz-copy-source": f"/bucket/{key(2)}"}).status, 200, "copy")
    equal(s3.get("bucket", "copy").body, body(2), "the copy")
    for source, target in ((key(1), "renamed"), ("renamed", key(1))):
        equal(s3.request("PUT", f"/bucket/{target}", "renameObject=", headers={"x-amz-rename-source": source}).status, 200, "rename")
        equal(s3.get("bucket", target).body, body(1), "what was renamed")
    clean(up)

    kept = [number for number in range(OBJECTS) if number % 4 == 0]
    for number in range(OBJECTS):
        if number % 4 != 0:
            equal(s3.request("DELETE", f"/bucket/{key(number)}").status, 204, f"delete {number}")
    until("what is left is taken out", lambda: metric(up, "cairn_objects_unpacked_total") >= len(kept) // 2)
    check(s3, kept)
    until("the emptied extents are freed", lambda: up.status()["repair"] is not None and metric(up, "cairn_gc_extents_freed_total") > 0)
    clean(up)
    equal(up.stop(), 0, "end")

    up = world.up(dirs)
    fill(up.s3(), range(OBJECTS, 2 * OBJECTS))
    packed(up, OBJECTS * 9 // 10)
    equal(up.stop(), 0, "end")
    for lost in dirs[1:3]:
        os.rename(lost, lost + ".away")
    up = world.up(dirs)
    check(up.s3(), [*kept, *range(OBJECTS, 2 * OBJECTS)])
    equal(up.stop(), 0, "end with two of six")


def what_stays(world):
    """Objects of a storage class, which may have a code of its own, and those whose records are larger than they are."""
    up = world.up(world.dirs(6))
    s3 = up.s3()
    equal(s3.make_bucket("bucket").status, 200, "make bucket")
    equal(up.cli("class", "set", "SMALL", "2+1")[0], 0, "class set")
    described = {f"x-amz-meta-{number}": "m" * 480 for number in range(4)}
    kinds = {"classed": (4096, {"x-amz-storage-class": "SMALL"}), "described": (1024, described), "plain": (4096, {})}
    for number in range(OBJECTS // 2):
        for name, (size, headers) in kinds.items():
            reply = s3.request("PUT", f"/bucket/{name}/{number:04}", body=pattern(name, size), headers=headers)
            equal(reply.status, 200, f"put {name}")

    def codes(name):
        return [extent["erasure"] for extent in up.cli("explain", "bucket", f"{name}/0001")[1]["extents"]]

    until("the last ones are packed", lambda: codes("plain"))
    equal({name: codes(name) for name in kinds}, {"classed": [], "described": [], "plain": ["4+2"]}, "codes")
    equal(up.stop(), 0, "end")


def killed_meanwhile(world):
    """kill -9 at any step of it: every object is there, in one place."""
    dirs = world.dirs(6)
    up = world.up(dirs)
    equal(up.s3().make_bucket("bucket").status, 200, "make bucket")
    for life in range(1, 4):
        fill(up.s3(), range((life - 1) * OBJECTS, life * OBJECTS))
        until("it packs", lambda: metric(up, "cairn_objects_packed_total") > 0)
        up.kill()
        up = world.up(dirs)
        check(up.s3(), range(life * OBJECTS))
        clean(up)
    equal(up.stop(), 0, "end")


def of_a_cluster(_world):
    with_cluster(in_cluster, nodes=6, disks=1, gateways=2)


def in_cluster(cluster):
    s3 = cluster.gateway_s3(0)
    equal(s3.make_bucket("bucket").status, 200, "make bucket")
    fill(s3, range(OBJECTS))
    until("an object is in an extent", lambda: cluster.ask("explain", "bucket", key(OBJECTS // 2)).get("extents"))
    check(cluster.gateway_s3(1), range(OBJECTS))
    equal(cluster.ask("fsck")["clean"], True, "fsck")
    true(flip_stored_bit(cluster, body(OBJECTS // 2)), "the object's bytes are on a disk")
    check(cluster.gateway_s3(0), range(OBJECTS))
    true(read_metric(cluster.gateway_admins[0], "cairn_reads_decoded_total") > 0, "the damaged cell was read from parity")


def flip_stored_bit(cluster, data):
    """Changes a bit at the first place where a disk has the beginning of these bytes."""
    for path in (path for disk in cluster.disks for path in Path(disk).rglob("*") if path.is_file()):
        with open(path, "r+b") as file:
            offset = file.read(SEARCHED_BYTES).find(data[:64])
            if offset >= 0:
                os.pwrite(file.fileno(), bytes([data[0] ^ 1]), offset)
                return True
    return False


if __name__ == "__main__":
    run_cases("packing", {case.__name__: case for case in (of_a_server, what_stays, killed_meanwhile, of_a_cluster)})
