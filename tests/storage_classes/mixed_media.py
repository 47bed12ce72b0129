#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Media through an upgrade, a salvage, a restore from an archive, and the removal of a medium. The directories only carry labels.

    tests/storage_classes/mixed_media.py [CASE...]
"""
import json
import urllib.request

from tests.harness import past_program
from tests.harness.counter import equal, true
from tests.harness.paths import binary
from tests.harness.waiting import until
from tests.recovery.stores import MIB, Cluster, Single, ok, run_cases

RELEASED = "34b47c5"  # the same program as 97b3db3
BODY = bytes(range(250)) * 1200
CLASSES = {"STANDARD": "hdd", "FAST": "nvme"}


def media(store, key):
    """Those that the object's extents ask for, and those that its shards are on."""
    extents = [extent for extent in store.ask("explain", "bucket", key)["extents"] if extent.get("shards")]
    return {row["medium"] for extent in extents for row in [extent, *extent["shards"]]}


def disk_media(store):
    return sorted(str(disk["medium"]) for disk in store.ask("disk", "list")["disks"])


def a_released_server_takes_media_at_its_first_start(world):
    server = Single(world, "server", 6, "--erasure", "2+1")
    server.program = past_program.program_of(RELEASED)
    ok(server.up().s3().request("PUT", "/bucket"))
    ok(server.s3().put("bucket", "old", BODY))
    server.program = binary()
    server.up("--medium", "hdd", "--medium", "nvme:*/d[123]")
    equal(disk_media(server), ["hdd"] * 3 + ["nvme"] * 3, "the disks")
    server.run("class", "set", "STANDARD", "--medium", "nvme")
    server.change_class("bucket", "STANDARD")
    equal(media(server, "old"), {"nvme"}, "the old object")


def media_wait_for_the_end_of_an_upgrade(world):
    released = past_program.program_of(RELEASED)
    cluster = Cluster(world, program=released)
    for node in cluster.nodes:
        node.options = ["--medium", "nvme"]
    for members in (cluster.nodes, cluster.voters, cluster.gateways):
        true("release" in cluster.run("class", "set", "STANDARD", "--medium", "nvme", status=1).stderr, "the refusal says why")
        for member in members:
            member.kill().program = binary()
            member.start()
        cluster.settle()
    until("the media are in the map", lambda: disk_media(cluster) == ["nvme"] * 3)
    cluster.run("class", "set", "STANDARD", "--medium", "nvme")
    cluster.run("disk", "medium", "auto", "*")  # the nodes report the same, so the class keeps its disks
    cluster.await_writes()
    for words in ("status", "disk list", "class list", "bucket list", "explain probe probe", "support bundle"):
        cluster.run(*words.split(), program=released)


class AddressedCluster(Cluster):
    """`cairn apply` wants an address for each machine."""

    def machine(self, role, disks=0):
        process = super().machine(role, disks)
        if disks:
            process.listen = process.listen.replace("127.0.0.1", f"127.0.0.{self.made}")
        return process


def applied_cluster(world):
    cluster = AddressedCluster(world, disks=2)
    file = world.folder / "store.yaml"
    lines = [f"s3: http://{cluster.endpoint()}", "classes: {FAST: 2+1}", f"class_media: {json.dumps(CLASSES)}", "buckets: {bucket: {}}",
             "nodes:"]
    for member in cluster.voters + cluster.nodes:
        machine = {"address": member.listen.split(":")[0], "roles": [member.role]}
        if member.disks:
            machine.update(disks=[str(disk) for disk in member.disks], medium="hdd", disk_media={str(member.disks[0]): "nvme"})
        lines.append(f"  {member.name}: {json.dumps(machine)}")
    file.write_text("\n".join(lines))
    without_ssh = {"PATH": str(world.folder)}
    cluster.run("apply", file, "--yes", env=without_ssh)
    equal(disk_media(cluster), ["hdd"] * 3 + ["nvme"] * 3, "the disks")
    true("medium" not in cluster.run("apply", file, "--yes", env=without_ssh).stdout, "a second run changes nothing")
    return cluster


def a_salvage_keeps_objects_on_their_media(world):
    cluster = applied_cluster(world)
    cluster.run("recovery", "export", cluster.recovery_file)
    cluster.back_up()
    wanted = {f"{name}{size}": (name, size) for name in CLASSES for size in (20_000, len(BODY))}
    for key, (name, size) in wanted.items():
        ok(cluster.s3().put("bucket", key, BODY[:size], {"x-amz-storage-class": name}))
    cluster.restore()
    for key, (name, size) in wanted.items():
        equal(media(cluster, key), {CLASSES[name]}, key)
        true(cluster.s3().get("bucket", key).body == BODY[:size], f"the bytes of {key}")


def read_health(cluster):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://{cluster.endpoint()}/minio/health/cluster/read") as answer:
        return answer.status


def a_medium_is_removed(world):
    cluster = applied_cluster(world)
    ok(cluster.s3().put("bucket", "key", BODY, {"x-amz-storage-class": "FAST"}))
    cluster.change_class("bucket", "STANDARD")
    cluster.run("class", "remove", "FAST")
    disks = cluster.ask("disk", "list", "--medium", "nvme")["disks"]
    # Wait for any pending plan. The next one then comes seconds after the first drain, so the first check usually precedes it.
    cluster.await_moves()
    for verb in ("drain", "remove"):
        for disk in disks:
            cluster.insist("disk", verb, disk["id"])
    gateway = cluster.gateways[0].kill().start().ready()  # so that it has the last map
    equal(read_health(cluster), 200, "the health check right after the removal")

    # The leader accepts a restarted gateway only after the killed one has timed out.
    gateway.kill()
    until("the leader misses the gateway", lambda: cluster.ask("status")["gateways_running"] == 0)
    cluster.await_moves()
    gateway.start().ready()
    until("the leader hears the gateway", lambda: cluster.ask("status")["gateways_running"] == 1)
    equal(read_health(cluster), 200, "the health check after the next plan")
    cluster.settle()
    equal(cluster.advice("problems"), {}, "the problems")


def restored_copies_wait_for_room_on_their_medium(world):
    server = Single(world, "server", 6, "--erasure", "2+1", "--medium", "hdd", "--medium", "nvme:*/d[123]")
    for disk in server.disks[:3]:
        world.mount(disk, 100)
    s3 = server.up().s3()
    server.add_remote("far", world.vault)
    server.run("class", "set", "GLACIER", "--remote", "far", "--bucket", "backups", "--archive")
    server.run("class", "set", "STANDARD", "--medium", "hdd")
    ok(s3.request("PUT", "/bucket"))
    bodies = {"first": BODY, "large": bytes(100 * MIB)}
    for key, body in bodies.items():
        ok(s3.put("bucket", key, body))
    server.change_class("bucket", "GLACIER")
    server.run("class", "set", "STANDARD", "--medium", "nvme")
    for key in bodies:
        ok(s3.request("POST", f"/bucket/{key}", "restore=", b"<RestoreRequest><Days>1</Days></RestoreRequest>"))
    equal(until("the small one is restored", lambda: media(server, "first")), {"nvme"}, "its copy")
    until("the large one waits", lambda: "restores_lack_space" in server.advice("notices"))
    equal(media(server, "large"), set(), "its copy")


if __name__ == "__main__":
    run_cases("mixed_media", [
        a_released_server_takes_media_at_its_first_start, media_wait_for_the_end_of_an_upgrade, a_salvage_keeps_objects_on_their_media,
        a_medium_is_removed, restored_copies_wait_for_room_on_their_medium,
    ])
