#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Large disks and storage nodes: many segments and directories, several network loops, and the period of the scrub.

    tests/scale/large_nodes.py [CASE...]
"""
import os
import random
import re
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.harness import past_program
from tests.harness.cluster_store import Machines
from tests.harness.counter import equal, true
from tests.harness.paths import binary
from tests.harness.preload import slow_disk
from tests.harness.server import Server
from tests.harness.waiting import until
from tests.recovery.clusters import RELEASED
from tests.recovery.stores import MIB, TESTS, Cluster, Single, ok, run_cases

MANY = 2500


def body(number):
    return random.Random(number).randbytes(4 * MIB)


def put(store, numbers):
    for number in numbers:
        ok(store.s3().put("probe", str(number), body(number)))


def check(store, numbers):
    for number in numbers:
        true(store.s3().get("probe", str(number)).body == body(number), f"object {number}")


def stop(process):
    process.child.terminate()
    equal(process.child.wait(), 0, "exit status")


def a_disk_with_300000_segments_opens_few(_world):
    subprocess.run([TESTS.parent / "build/release/tests/node_scale_test"], env={**os.environ, "NODE_SEGMENTS": "300000"}, check=True)


def segments_that_were_damaged_during_a_stop_are_repaired(world):
    server = Single(world, "server", 3).up()
    ok(server.s3().request("PUT", "/probe"))
    put(server, range(12))
    disk = next(row["id"] for row in server.ask("disk", "list")["disks"] if row["path"] == str(server.disks[0]))

    def shard(number):
        return next(row for row in server.ask("explain", "probe", str(number))["extents"][0]["shards"] if row["disk"] == disk)
    segments = [shard(number)["segment"] for number in range(12)]
    missing, headless = (server.disks[0] / f"segments/{segment:016x}.seg" for segment in (segments[0], segments[-1]))
    stop(server)
    missing.unlink()
    with headless.open("r+b") as file:
        file.write(bytes(4096))
    server.up()
    until("the missing file's shards are rebuilt", lambda: shard(0).get("segment", segments[0]) != segments[0])
    server.run("scrub", "start")
    damaged = segments.count(segments[0]) + segments.count(segments[-1])
    until("the shards are rebuilt", lambda: server.ask("repair", "status")["rebuilt_extents"] >= damaged)
    until("the damaged file is deleted", lambda: not headless.exists())
    server.lose(server.disks[1])
    check(server, range(12))


def small(number):
    return random.Random(number).randbytes(140_000)


def put_many(store):
    """They have more shards on each disk than the queues for reports hold."""
    ok(store.s3().make_bucket("probe"))
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda number: ok(store.s3().put("probe", str(number), small(number))), range(MANY)))


def check_many(store):
    s3 = store.s3()
    until("the store serves", lambda: s3.get("probe", "0").status == 200)
    equal([number for number in range(MANY) if s3.get("probe", str(number)).body != small(number)], [], "unreadable objects")


def check_missing_files_are_rebuilt(store, start, lose_another):
    """The store restarts right after it has noticed them. Nobody asks for fsck."""
    put_many(store)
    equal(store.stop(), 0, "exit status")
    for segment in sorted(Path(store.disks[0]).glob("segments/*.seg"))[:-1]:
        segment.unlink()
    start()
    equal(store.stop(), 0, "exit status")
    start()
    until("the disk is in doubt", lambda: "disk_in_doubt" in store.log)
    store.run("status", "--wait", "5m")
    store.run("fsck")
    lose_another()
    check_many(store)


def thousands_of_missing_shards_are_rebuilt_on_a_server(_world):
    with Server(disks=3) as server:
        def lose_a_disk():
            server.stop()
            shutil.rmtree(server.disks.pop(1))
            server.start()
        check_missing_files_are_rebuilt(server, server.start, lose_a_disk)


def thousands_of_missing_shards_are_rebuilt_on_a_cluster(_world):
    with Machines(disks=1, args=["--erasure", "2+1"]) as cluster:
        def start_without_waiting_for_health():
            for name in cluster.names:
                cluster.start_machine(name)
            for machine in cluster.running.values():
                machine.wait()
        check_missing_files_are_rebuilt(cluster, start_without_waiting_for_health, lambda: cluster.running[cluster.names[1]].kill())


def orphans_in_missing_files_are_freed(world):
    """Otherwise their disk would be in doubt at every start. They come from a copy that is older than their deletion."""
    server = Single(world, "server", 3).up()
    ok(server.s3().request("PUT", "/probe"))
    put(server, range(4))
    disk = next(row["id"] for row in server.ask("disk", "list")["disks"] if row["path"] == str(server.disks[0]))
    segment = next(row["segment"] for row in server.ask("explain", "probe", "0")["extents"][0]["shards"] if row["disk"] == disk)
    stop(server)
    copy = shutil.copytree(server.disks[0], world.folder / "copy")
    server.up()
    for number in range(4):
        equal(server.s3().delete("probe", str(number)).status, 204, "DeleteObject")
    server.up()
    until("their shards are freed", lambda: server.ask("status")["gc_items"] == 0, pause_seconds=1)
    stop(server)
    for folder in ("segments", "index"):
        shutil.rmtree(server.disks[0] / folder)
        (copy / folder).rename(server.disks[0] / folder)
    (server.disks[0] / f"segments/{segment:016x}.seg").unlink()
    server.up()

    def shard_count():
        return next(row["shards"] for row in server.ask("disk", "list")["disks"] if row["id"] == disk)
    until("the disk is in doubt", lambda: "disk_in_doubt" in server.log())
    until(lambda: f"the orphans are freed: {server.ask('disk', 'list')}", lambda: shard_count() == 0, pause_seconds=1)


def count_logged_damage(log):
    lines = re.findall(r"event=shard_corrupt.*", log)
    return len(lines) + sum(map(int, re.findall(r"suppressed=(\d+)", "\n".join(lines))))


def one_scrub_has_thousands_of_damaged_shards_rebuilt(_world):
    """The cluster has no leader until the scrub has found more than its storage node can keep."""
    with Machines(disks=1, args=["--erasure", "2+1"]) as cluster:
        ok(cluster.s3().make_bucket("first"))
        for number in range(40):  # They occupy the scrub until the leader is gone, with which the reports that it holds are lost.
            ok(cluster.s3().put("first", str(number), body(number)))
        put_many(cluster)
        for segment in Path(cluster.disks[0]).glob("segments/*.seg"):
            with segment.open("r+b") as file:
                for offset in range(32 * 1024, segment.stat().st_size, 32 * 1024):
                    os.pwrite(file.fileno(), b"rot", offset)
        cluster.run("repair", "pause")
        cluster.run("scrub", "start")
        for name in cluster.names[1:]:
            cluster.running[name].kill()
        until("the queue overflows", lambda: count_logged_damage(cluster.log) > MANY // 2)
        for name in cluster.names[1:]:
            cluster.start_machine(name)
        for machine in cluster.running.values():
            machine.wait()
        until(lambda: f"every damaged shard is known: {cluster.ask('durability')}",
              lambda: cluster.ask("status")["degraded_stripes"] >= MANY, pause_seconds=2)
        cluster.run("repair", "resume")
        cluster.run("status", "--wait", "5m")
        cluster.running[cluster.names[1]].kill()
        check_many(cluster)


def a_node_goes_back_to_the_release(world):
    cluster = Cluster(world, nodes=1, code="1+0", program=past_program.program_of(RELEASED))
    node = cluster.nodes[0]
    put(cluster, range(3))
    for turn, program in enumerate((binary(), cluster.program, binary()), 1):
        stop(node)
        node.program = program
        node.start().ready()
        cluster.settle()
        put(cluster, range(3 * turn, 3 * turn + 3))
        check(cluster, range(3 * turn + 3))
    true("disk_fenced" not in node.log() and "shard_corrupt" not in node.log(), node.log())


def restart_with_slow_disk(cluster):
    """A mock makes each read of a segment take a second. Returns the function that ends this."""
    world, node = cluster.world, cluster.nodes[0]
    switch = world.folder / "slow"
    put(cluster, range(8))
    stop(node)
    node.program = binary()
    node.start("--scrub-every", "5s", env=slow_disk(world.folder, switch))
    cluster.settle()
    switch.write_text(f"1000 {node.disks[0]}/segments")
    return lambda: switch.write_text(f"0 {node.disks[0]}/segments")


def an_overdue_scrub_is_reported(world):
    cluster = Cluster(world, nodes=1, code="1+0")
    equal(cluster.ask("scrub", "status")["disks"][0]["period_seconds"], 14 * 86400, "the default period")
    speed_up = restart_with_slow_disk(cluster)
    until("the status says so", lambda: "scrub_overdue" in cluster.advice("notices"))
    until("the metric says so", lambda: re.search(r"\ncairn_disk_scrub_overdue_seconds\S+ [1-9]", cluster.leader().page("/metrics")[1]))
    until("the command says so", lambda: " overdue" in cluster.run("scrub", "status").stdout)
    speed_up()
    until("it has caught up", lambda: cluster.ask("status")["scrubs_overdue"] == 0)


def a_released_voter_hears_a_node_with_an_overdue_scrub(world):
    cluster = Cluster(world, nodes=1, code="1+0", program=past_program.program_of(RELEASED))
    restart_with_slow_disk(cluster)
    until("a heartbeat reports an age beyond the period", lambda: (cluster.ask("disk", "list")["disks"][0]["scrub_age_seconds"] or 0) > 8)


def two_loops_share_a_gateways_traffic(world):
    cluster = Cluster(world, nodes=1, code="1+0")
    node = cluster.nodes[0].kill().start("--threads", "2")
    cluster.settle()
    put(cluster, [0])
    loops = [task for task in Path(f"/proc/{node.child.pid}/task").iterdir() if (task / "comm").read_text().startswith("rpc-in")]
    equal(len(loops), 2, "loops")

    def write_calls():
        """Not their bytes, because most of those go through shared memory."""
        return [int(re.search(r"syscw: (\d+)", (task / "io").read_text())[1]) for task in loops]
    before = write_calls()
    with ThreadPoolExecutor(16) as pool:
        list(pool.map(lambda _: ok(cluster.s3().get("probe", "0")).status, range(200)))
    sent = [after - count for after, count in zip(write_calls(), before, strict=True)]
    print(f"the busier loop made {max(sent) / sum(sent):.0%} of {sum(sent)} writes")
    true(min(sent) > 20, f"writes: {sent}")  # the share depends on the scheduler here; rpc_loops_test asserts it


def loops_follow_the_usable_cores(world):
    node = Cluster(world, nodes=1, code="1+0").nodes[0].kill()
    cores = os.sched_getaffinity(0)
    os.sched_setaffinity(0, {min(cores)})
    try:
        node.start().ready()
    finally:
        os.sched_setaffinity(0, cores)
    names = [(task / "comm").read_text() for task in Path(f"/proc/{node.child.pid}/task").iterdir()]
    equal(sum(name.startswith("rpc-in") for name in names), 1, "loops")


def writes_succeed_right_after_a_node_with_many_disks_dies(world):
    cluster = Cluster(world, nodes=3, disks=12, code="2+1")
    put(cluster, [0])
    cluster.nodes[0].kill()
    for number in range(10):
        ok(cluster.s3().put("probe", f"after{number}", bytes(MIB)))


def a_node_serves_256_directories(world):
    cluster = Cluster(world, nodes=1, disks=256)
    put(cluster, range(4))
    check(cluster, range(4))
    too_many = [world.folder / f"more{number}" for number in range(257)]
    too_many[0].mkdir()
    for words, limit in ((["storage-node", "--data", world.folder / "data", *too_many], 256), (["server", *too_many[:65]], 64)):
        said = world.run(*words, status=2).stderr
        true(f"at most {limit}" in said, said)
    said = cluster.run("disk", "add", cluster.nodes[0].name, too_many[0], status=1).stderr
    true("at most 256 directories" in said, said)


CASES = (a_disk_with_300000_segments_opens_few, segments_that_were_damaged_during_a_stop_are_repaired,
         thousands_of_missing_shards_are_rebuilt_on_a_server, thousands_of_missing_shards_are_rebuilt_on_a_cluster,
         orphans_in_missing_files_are_freed, one_scrub_has_thousands_of_damaged_shards_rebuilt, a_node_goes_back_to_the_release,
         an_overdue_scrub_is_reported, a_released_voter_hears_a_node_with_an_overdue_scrub, two_loops_share_a_gateways_traffic,
         loops_follow_the_usable_cores, writes_succeed_right_after_a_node_with_many_disks_dies, a_node_serves_256_directories)

if __name__ == "__main__":
    run_cases("large_nodes", CASES)
