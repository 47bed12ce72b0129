#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Disks rest: an idle store sends no request to their block devices, and waits for one that has to spin up.

    tests/upkeep/resting_disks.py [CASE...]

CAIRN_IDLE_SECONDS is how long the requests are counted.
"""
import contextlib
import os
import re
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.harness.cluster_store import Machines
from tests.harness.counter import NeedsPrivilege
from tests.harness.page_cache import extents_of, pinned
from tests.harness.preload import leaping_time, sleeping_disks
from tests.harness.real_disks import RealDisk, offered
from tests.harness.server import Server
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.waiting import until

IDLE_SECONDS = int(os.environ.get("CAIRN_IDLE_SECONDS", "35"))
QUIET_SECONDS = 15  # The packer and the collectors come every ten.
PLANNER_SECONDS = 70  # between two rounds of the job planner, with a margin
POLLED_FILES = ("disk", "identity")  # They are read every second or two, and so stay in memory, like the folders.
HOUR, DAY = 3600, 86400
BODIES = {f"object-{size}": os.urandom(size) for size in (100, 30_000, 200_000, 3 << 20)}


def loop_disks(world, count):
    if not offered():
        raise NeedsPrivilege("mounts")
    disks = [RealDisk(world.dir(world.unique_name("loop"))) for _ in range(count)]
    for disk in disks:
        world.cleanup.callback(disk.unmount)
    return [disk.path for disk in disks]


def device_of(path):
    number = os.stat(path).st_dev
    return Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}").resolve()


def counts(paths, **columns):
    rows = {path: (device_of(path) / "stat").read_text().split() for path in paths}
    return {f"{name} of {os.path.basename(path)}": int(row[column]) for path, row in rows.items() for name, column in columns.items()}


def requests(paths):
    return counts(paths, reads=0, writes=4, discards=11, flushes=15)


def sectors(paths):
    """With those that the kernel would have written later. The sync is a request itself, but has no sectors."""
    subprocess.run(["sync", "--file-system", *paths], check=True)
    return counts(paths, read_sectors=2, written_sectors=6)


def growth(before, after):
    return {name: after[name] - count for name, count in before.items() if after[name] != count}


def fill(store):
    equal(store.s3().make_bucket("bucket").status, 200, "make bucket")
    for key, body in BODIES.items():
        equal(store.s3().put("bucket", key, body).status, 200, "put")


def scrubs(store):
    return store.ask("scrub", "status")["disks"]


def monitor(store):
    """What Prometheus, a load balancer and an open console ask for."""
    store.all_metrics()
    for path in ("/healthz", "/readyz", "/readyz/writable"):
        equal(store.http(path)[0], 200, path)
    store.status()
    store.ask("disk", "list")
    scrubs(store)


def evict(folder):
    for path in (path for path in Path(folder).rglob("*") if path.name not in POLLED_FILES):
        with contextlib.suppress(FileNotFoundError):  # A voter's files come and go.
            file = os.open(path, os.O_RDONLY | os.O_NOATIME)
            os.posix_fadvise(file, 0, 0, os.POSIX_FADV_DONTNEED)
            os.close(file)


def settle(store, paths):
    """Ends with old access times and an empty page cache, so that any read of a file reaches its disk."""
    store.run("scrub", "start")
    until("the passes have ended", lambda: all(disk["next_pass_in_seconds"] for disk in scrubs(store)))

    def is_quiet():
        monitor(store)
        before = sectors(paths)
        time.sleep(QUIET_SECONDS)
        return sectors(paths) == before
    until("the work that the writes caused has ended", is_quiet, 180)
    subprocess.run(["find", *paths, "-depth", "-exec", "touch", "-a", "-c", "-d", "2001-01-01", "{}", "+"], check=True)
    sectors(paths)
    for path in paths:
        evict(path)


@contextlib.contextmanager
def enough_memory(paths):
    """The manual allows reads on a host that is short of memory. A folder's blocks are in the cache of its device."""
    with contextlib.ExitStack() as pins:
        for path in paths:
            blocks = [extent for folder, _, _ in os.walk(path) for extent in extents_of(Path(folder))]
            pins.enter_context(pinned(Path("/dev", device_of(path).name), blocks))
            for file in (file for name in POLLED_FILES for file in Path(path).rglob(name)):
                pins.enter_context(pinned(file, [(0, file.stat().st_size)]))
        yield


def check_rest(store, paths, pauses):
    """Any program's `sync` flushes every file system, and a flush also counts as a write. An unused disk shows how often that happened."""
    unused = loop_disks(store.world, 1)
    sectors(unused)
    with enough_memory(paths):
        sectors_before = sectors(paths)
        foreign_before, requests_before = counts(unused, flushes=15), requests(paths)
        for pause in pauses:
            pause()
            monitor(store)
        sent = growth(requests_before, requests(paths))
        foreign = sum(growth(foreign_before, counts(unused, flushes=15)).values())
        moved = growth(sectors_before, sectors(paths))
    equal({name: count for name, count in sent.items() if count > foreign or not name.startswith(("writes", "flushes"))}, {}, "requests")
    equal(moved, {}, "sectors, with those that were left for the kernel to write")
    print(f"{len(paths)} idle disks got {sum(sent.values())} requests, and the unused one {foreign} flushes")


def avoid_full_hour():
    """The history of usage gets the last change at the next full hour, and the lifecycle clock is saved at midnight."""
    left = HOUR - time.time() % HOUR
    if left < IDLE_SECONDS + 180:
        time.sleep(left)
    time.sleep(max(0, PLANNER_SECONDS - time.time() % HOUR))


def idle_pauses():
    return [lambda: time.sleep(5)] * (IDLE_SECONDS // 5)


def check_devices(store, paths):
    def listed():
        return sorted(str(disk["device"]) for disk in store.ask("disk", "list")["disks"])
    names = sorted(device_of(path).name for path in paths)
    equal(listed(), names, "the devices")
    until("the metrics name them",
          lambda: sorted(re.findall(r'cairn_disk_info\{.*,device="(\w+)",serial=""\}', store.all_metrics())) == names)


def check_scrub_wakes(store, paths):
    before = counts(paths, read_sectors=2)
    store.run("scrub", "start")
    until("every disk is read", lambda: len(growth(before, counts(paths, read_sectors=2))) == len(paths))


def an_idle_server_touches_no_disk(world):
    paths = loop_disks(world, 3)
    with Server(disks=paths, args=["--dir-limit", f"128MiB:{paths[0]}"], world=world) as server:
        fill(server)
        check_devices(server, paths)
        avoid_full_hour()
        settle(server, paths)
        check_rest(server, paths, idle_pauses())
        check_scrub_wakes(server, paths)


def an_idle_cluster_touches_no_disk_without_a_voter(world):
    paths = loop_disks(world, 9)
    cluster = Machines(disks=0, world=world)
    cluster.folders = {name: paths[number::3] for number, name in enumerate(cluster.names)}
    with cluster:
        fill(cluster)
        check_devices(cluster, paths)
        avoid_full_hour()
        settle(cluster, paths)
        without_voter = [path for path in paths if all(name.startswith("state") for name in os.listdir(f"{path}/voter/metadata"))]
        equal(len(without_voter), 3, "disks without a mirror of their machine's voter")
        check_rest(cluster, without_voter, idle_pauses())
        check_scrub_wakes(cluster, without_voter)


class LeapingServer(Server):
    """A server whose time can leap. Commands share its clocks, but S3 clients do not."""

    def __init__(self, world, disks):
        self.switch = Path(world.base, "leap")
        self.switch.touch()
        super().__init__(disks=disks, world=world, env=leaping_time(world.base, self.switch))

    def leap(self, seconds):
        os.truncate(self.switch, self.switch.stat().st_size + seconds)
        time.sleep(2)  # for the timers that are due

    def leap_to_morning(self):
        self.leap(DAY - (int(time.time()) + self.switch.stat().st_size) % DAY + 600)


def hourly_work_touches_no_disk(world):
    paths = loop_disks(world, 3)
    with LeapingServer(world, paths) as server:
        fill(server)
        server.leap_to_morning()
        settle(server, paths)
        check_rest(server, paths, [lambda: server.leap(HOUR)] * 22)
        before = sectors(paths)
        server.leap_to_morning()
        until("the new day is recorded", lambda: sectors(paths) != before)
        true("lifecycle_day_waits" not in server.log, "the lifecycle clock has kept up")


def idle_hours_do_not_count_as_downtime(world):
    with LeapingServer(world, 1) as server:
        server.leap_to_morning()
        server.leap(20 * HOUR)
        equal(server.stop(), 0, "the stop")
        server.leap(20 * HOUR)
        server.start().leap(0)
        equal(server.metric("cairn_lifecycle_day_waits_seconds"), 0, "after 20 hours of downtime")
        equal(server.stop(), 0, "the stop")
        server.leap(30 * HOUR)
        server.start()
        until("30 hours are too many", lambda: server.metric("cairn_lifecycle_day_waits_seconds") > 0)


def check_spin_up(store, sleepers, request):
    """Several clients at once, because only what waits behind another call can be refused."""
    markers = [Path(f"{path}.asleep") for path in sleepers]
    for marker in markers:
        marker.touch()
    with ThreadPoolExecutor() as pool:
        answers = []
        for key in BODIES:
            answers.append(pool.submit(request, key))
            time.sleep(0.1)
        equal([answer.result() for answer in answers], [True] * len(BODIES), "the requests have succeeded")
    until("a disk has spun up", lambda: not all(marker.exists() for marker in markers))
    for _ in range(6):  # longer than a window in which slow disks are judged
        time.sleep(1)
        equal([disk for disk in store.ask("disk", "list")["disks"] if disk["state"] != "online" or disk["reason"]], [], "disks in trouble")
    for marker in markers:
        marker.unlink(missing_ok=True)


def check_spin_ups(store, sleepers):
    fill(store)
    check_spin_up(store, sleepers, lambda key: store.s3().get("bucket", key).body == BODIES[key])
    for asleep in (sleepers, sleepers[:1]):
        check_spin_up(store, asleep, lambda key: store.s3().put("bucket", key, BODIES[key]).status == 200)
    store.wait_repaired()
    equal(re.findall(r".*event=(?:disk_fenced|mirror_failed|role_failed).*", store.log), [], "failures in the log")


def a_server_waits_for_disks_that_spin_up(world):
    with Server(disks=3, world=world, env=sleeping_disks(world.base)) as server:
        check_spin_ups(server, server.disks)


def a_cluster_waits_for_disks_that_spin_up(world):
    with Machines(disks=3, world=world, env=sleeping_disks(world.base)) as cluster:
        check_spin_ups(cluster, cluster.disks)


def a_large_hard_disk_gets_a_longer_period(world):
    if not offered():
        raise NeedsPrivilege("mounts")
    path = world.dir("large")
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={20 * 10**12}", "tmpfs", path], check=True)
    world.cleanup.callback(subprocess.run, ["umount", "--lazy", path], check=True)
    server = Server(disks=[path], world=world)
    for args, days in (([], 49), (["--medium", "hdd"], 49), (["--medium", "ssd"], 14), (["--scrub-every", "7d"], 7)):
        server.args = args
        with server:
            equal(scrubs(server)[0]["period_seconds"], days * DAY, f"the period of 20 TB with {args}")
            until("the pass has ended", lambda: scrubs(server)[0]["next_pass_in_seconds"])
            has(server.output("scrub", "status"), f"in {days} days", "scrub status")
            equal(server.stop(), 0, "the stop")


CASES = {case.__name__: case for case in (
    an_idle_server_touches_no_disk, an_idle_cluster_touches_no_disk_without_a_voter, hourly_work_touches_no_disk,
    idle_hours_do_not_count_as_downtime, a_server_waits_for_disks_that_spin_up, a_cluster_waits_for_disks_that_spin_up,
    a_large_hard_disk_gets_a_longer_period)}

if __name__ == "__main__":
    run_cases("resting_disks", CASES)
