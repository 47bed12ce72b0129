#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""`cairn speedtest` on a single server. tests/machines/run_speedtest.py has the clusters."""
import json
import os
import re
import shutil
import signal
import subprocess

from tests.harness.counter import NeedsPrivilege
from tests.harness.preload import slow_disk
from tests.harness.server_world import equal, has, open_files, run_cases, true
from tests.harness.tls_server import TlsServer
from tests.harness.waiting import until

# --force, because the disk that holds the tests may be nearly full.
SMALL = ["--duration", "1s", "--size", "256KiB", "--concurrency", "2", "--space", "16MiB", "--force"]
ENDLESS = ["--duration", "60s", "--size", "1KiB", "--concurrency", "1", "--force"]


def measure(up, *words):
    code, report, error = up.cli("speedtest", *words, *SMALL)
    equal(code, 0, f"speedtest: {report}{error}")
    return report


def refusal(up, *words, env=None):
    code, _, error = up.cli("speedtest", *words, env=env)
    true(code != 0, "it was not refused")
    return error


def buckets(up):
    return re.findall(r"<Name>(.*?)</Name>", up.s3().request("GET", "/").body.decode())


def start_writing(world, up):
    """Returns the client of a test that has stored objects, and the name of its bucket."""
    before = up.status()["objects"]
    client = world.spawn_any(["speedtest", "s3", *ENDLESS, "--admin", f"127.0.0.1:{up.admin_port}"],
                             env={"CAIRN_ACCESS_KEY": up.access, "CAIRN_SECRET_KEY": up.secret})
    up.wait_status("the test writes", lambda status: status["objects"] > before + 200)
    return client, next(name for name in buckets(up) if name.startswith("cairn-speedtest-"))


def everything_is_measured_and_nothing_remains(world):
    dirs = world.dirs(3)
    up = world.up(dirs)
    up.s3().request("PUT", "/photos")
    up.s3().request("PUT", "/photos/cat", body=b"cat")
    report = measure(up)
    equal([disk["path"] for disk in sorted(report["disks"], key=lambda disk: disk["path"])], list(map(os.path.realpath, dirs)), "disks")
    true(all(disk["write_bytes_per_second"] > 0 and disk["syncs_per_second"] > 0 for disk in report["disks"]), str(report))
    written, read = (report[operation]["gateways"][0]["objects"] for operation in ("put", "get"))
    true(0 < read <= written <= 3 * (16 << 20) // (256 << 10), f"{written} objects were written, and {read} read")
    equal([row["part"] for row in report["skipped"]], ["links"], "skipped")
    equal(report["bottlenecks"][0]["operation"], "put", "bottleneck")
    equal((buckets(up), up.status()["objects"], up.s3().request("GET", "/photos/cat").body), (["photos"], 1, b"cat"), "the store")
    equal([path for path in open_files(up.process.pid) if "speedtest.tmp" in path], [], "open files")
    equal([name for path in dirs for name in os.listdir(path) if "speedtest" in name], [], "files")
    code, text, progress = up.cli("speedtest", *SMALL, json_wanted=False)
    equal(code, 0, progress)
    has(text, ["SYNCS/S", "GATEWAY", "Not measured: links", "Bottleneck of PUT"])
    has(progress, "[1/4] writing, reading and syncing")
    equal(up.stop(), 0, "exit status")


def the_space_holds_on_the_disks_of_one_medium(world):
    dirs = world.dirs(6)
    up = world.up(["--erasure", "2+1", "--medium", "hdd", *(f"--medium=nvme:{path}" for path in dirs[:3]), *dirs])
    until("the class has a medium", lambda: up.cli("class", "set", "STANDARD", "--medium", "nvme")[0] == 0)
    code, report, error = up.cli("speedtest", "s3", "--duration", "30s", "--size", "4MiB", "--space", "16MiB", "--force")
    equal(code, 0, error)
    equal(report["put"]["gateways"][0]["objects"], 8, "objects with shards of 2 MiB")


def a_forced_test_leaves_the_last_room_of_one_disk_alone(world):
    dirs = world.dirs(3)
    if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=400m,mode=700", "tmpfs", dirs[0]], capture_output=True, check=False).returncode:
        raise NeedsPrivilege("mounting needs root")
    try:
        up = world.up(dirs)
        with open(os.path.join(dirs[0], "ballast"), "wb") as ballast:
            os.posix_fallocate(ballast.fileno(), 0, shutil.disk_usage(dirs[0]).free - (36 << 20))
        up.wait_status("it is seen", lambda status: min(disk["free_bytes"] for disk in status["disks"]) < 40 << 20)
        has(refusal(up, "s3", *SMALL), "too little space")
    finally:
        subprocess.run(["umount", "--lazy", dirs[0]], check=True)


def a_slow_disk_is_named(world):
    """The disk is a mock: a preloaded library delays the syncs of one directory."""
    delay, dirs = os.path.join(world.base, "delay"), world.dirs(3)
    up = world.up(dirs, env=slow_disk(world.base, delay, syncs=True))
    slow = os.path.realpath(dirs[1])
    with open(delay, "w", encoding="utf-8") as file:
        file.write(f"2000 {slow}\n")
    code, text, error = up.cli("speedtest", "disks", *SMALL, json_wanted=False)
    equal(code, 0, error)
    has(text, f"Slow: the disk {slow} syncs")
    equal({disk["state"] for disk in up.status()["disks"]}, {"online"}, "states")


def https_gateways_are_measured(world):
    with TlsServer() as server:
        done = world.cairn("speedtest", "s3", *SMALL, "--json", *server.admin_words(),
                           env={"CAIRN_ACCESS_KEY": server.access, "CAIRN_SECRET_KEY": server.secret})
        equal(done.returncode, 0, done.stdout + done.stderr)
        true(json.loads(done.stdout)["get"]["bytes_per_second"] > 0, done.stdout)


def refused_requests_are_reported_and_repeated(world):
    up = world.up(world.dirs(1))
    equal(up.cli("rate", "set", "account", "root", "--requests", "5")[0], 0, "rate set")

    def is_limited():
        code, text, error = up.cli("speedtest", "s3", "--duration", "1s", "--size", "1KiB", "--concurrency", "16", "--force",
                                   json_wanted=False)
        equal(code, 0, text + error)
        return "SlowDown" in text
    until("the gateway applies the limit", is_limited)


def an_interrupt_cleans_up_and_tests_do_not_overlap(world):
    up = world.up(world.dirs(1))
    client, _ = start_writing(world, up)
    has(refusal(up, *SMALL), "another speed test is running")
    equal(client.stop(signal.SIGINT), -signal.SIGINT, "exit status")
    has(client.log, "the test was stopped")
    equal((buckets(up), up.status()["objects"]), ([], 0), "the store")
    measure(up, "s3")


def a_killed_client_leaves_nothing(world):
    up = world.up(world.dirs(1))
    start_writing(world, up)[0].stop(signal.SIGKILL)
    until("the test is given up", lambda: re.search("speedtest_ended.*stopped", up.log))
    equal(buckets(up), [], "buckets")


def a_server_that_ends_cleans_up_at_its_next_start(world):
    dirs = world.dirs(1)
    up = world.up(dirs)
    for number, status in ((signal.SIGKILL, -signal.SIGKILL), (signal.SIGTERM, 0)):
        client, _ = start_writing(world, up)
        equal(up.stop(number), status, "exit status")
        equal(client.process.wait(120), 1, "the client's exit status")
        up = world.up(dirs)
        up.wait_status("the bucket is gone", lambda status: (status["buckets"], status["objects"]) == (0, 0))


def a_bucket_of_a_user_with_that_name_is_left_alone(world):
    up = world.up(world.dirs(1))
    client, name = start_writing(world, up)
    client.stop(signal.SIGINT)
    equal(up.s3().request("PUT", f"/{name}").status, 200, "CreateBucket")
    up.s3().request("PUT", f"/{name}/0/000000000000", body=b"mine")
    has(refusal(up, "s3", *SMALL), f"a user's bucket has the name {name}")
    equal(up.s3().request("GET", f"/{name}/0/000000000000").body, b"mine", "the object")


def bad_requests_are_refused(world):
    dirs = world.dirs(3)
    up = world.up(dirs)
    for words, cause in (("--duration 61s", "from 1s to 60s"), ("--duration soon", "--duration needs"), ("--size 2GiB", "to 1GiB"),
                         ("--concurrency 0", "from 1 to 256"), ("--space 1MiB", "at least 16MiB"), ("network", "disks"),
                         ("s3 --size 1GiB --space 16MiB --force", "too little space")):
        has(refusal(up, *words.split()), cause, words)
    for words, cause in ((["tenant", "--policy", "cairn/OnCall"], "not in root's account"),
                         (["reader", "--account", "root", "--policy", "readonly"], "may not cairn:RepairRun")):
        user = up.cli("user", "create", *words)[1]
        has(refusal(up, env={"CAIRN_ACCESS_KEY": user["access_key"], "CAIRN_SECRET_KEY": user["secret_key"]}), cause)
    shutil.move(dirs[2], f"{dirs[2]}.away")
    up.wait_status("a disk is lost", lambda status: any(disk["state"] != "online" for disk in status["disks"]))
    has(refusal(up), ["the store is", "--force"])
    code, text, error = up.cli("speedtest", "disks", *SMALL, json_wanted=False)
    equal((code, text.count("FAILED: it is not in service")), (1, 1), text + error)


CASES = {case.__name__: case for case in (everything_is_measured_and_nothing_remains, a_slow_disk_is_named, https_gateways_are_measured,
                                          an_interrupt_cleans_up_and_tests_do_not_overlap, a_killed_client_leaves_nothing,
                                          a_server_that_ends_cleans_up_at_its_next_start, a_bucket_of_a_user_with_that_name_is_left_alone,
                                          refused_requests_are_reported_and_repeated, bad_requests_are_refused,
                                          the_space_holds_on_the_disks_of_one_medium, a_forced_test_leaves_the_last_room_of_one_disk_alone)}

if __name__ == "__main__":
    run_cases("speedtest", CASES)
