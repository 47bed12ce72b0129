#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""`cairn status` under real faults: it is one screen, names the cause first, and says what a client experiences.

    tests/cli/status_screen.py [CASE...]
"""
import os
import re
import shutil
import signal
import subprocess

from tests.harness.cluster_store import Machines
from tests.harness.real_disks import RealDisk, offered
from tests.harness.server import Server
from tests.harness.server_world import NeedsPrivilege, equal, has, run_cases, true
from tests.harness.waiting import until

BODY = bytes(range(256)) * 4096
SERVICE = {"Reads and writes work.": (True, True), "Reads work. Writes are refused.": (True, False),
           "Some reads fail. Writes work.": (False, True), "Some reads fail. Writes are refused.": (False, False),
           "Reads and writes fail": (False, False)}


def fill(store):
    equal(store.s3().make_bucket("photos").status, 200, "a bucket")
    equal(store.s3().put("photos", "old", BODY).status, 200, "an object")
    store.run("status", "--wait", "2m")


def screen_of(store, columns=80):
    done = store.attempt("status", env={"COLUMNS": str(columns)})
    text = done.stdout + done.stderr
    lines = text.splitlines()
    true(len(lines) < 24 and max(map(len, lines)) <= columns, f"it is not one screen of {columns} columns:\n{text}")
    return text


def flowing(text):
    return " ".join(text.replace("\\\n", "").split())


def experience(store):
    """Whether a client can read and write."""
    def succeeds(request):
        try:
            return request(store.s3()).status == 200
        except OSError:
            return False
    return succeeds(lambda s3: s3.get("photos", "old")), succeeds(lambda s3: s3.put("photos", "new", BODY))


def assert_fault(store, headline, *words, others=0):
    """Waits for the headline, and compares what the screen promises with a client's requests."""
    def shown():
        text = screen_of(store)
        return re.match(headline, flowing(text)) and text.count("Also:") == others and all(word in flowing(text) for word in words) and text
    text = until(lambda: f"the status begins with {headline!r} and has {words}:\n{screen_of(store)}", shown)
    print(text)
    [promise] = [works for sentence, works in SERVICE.items() if sentence in flowing(text)]
    equal(experience(store), promise, f"whether reads and writes work, with the status\n{text}")
    screen_of(store, 40)
    return text


def assert_healthy(store, *words):
    store.run("status", "--wait", "2m")
    text = screen_of(store)
    print(text)
    true(text.startswith("Healthy: ") and len(text.splitlines()) <= 12, text)
    has(flowing(text), list(words))
    equal(experience(store), (True, True), "whether reads and writes work")


def lose(folder):
    os.rename(folder, f"{folder}.lost")


def a_server_loses_its_disks_one_by_one(world):
    with Server(world=world) as server:
        fill(server)
        assert_healthy(server, "6 disks", "Survives the loss of 2 disks Stored 1.0 MiB, 1 object in 1 bucket (4+2)", "recovery export")
        lose(server.disks[0])
        assert_fault(server, r"Degraded: the disk \S+ ?\S* is offline", "No data is lost.", "still survives the loss of 1 disk.")
        lose(server.disks[1])
        assert_fault(server, "Degraded: 2 disks are offline", "One more failure can stop the store and lose data.")
        lose(server.disks[2])
        text = assert_fault(server, "Unreadable data: 3 disks are offline", "replace none")
        true("No data is lost" not in text and "disk replace" not in text, text)
        equal(server.attempt("status").returncode, 0, "the exit status")


def the_command_for_a_disk_with_an_awkward_name_can_be_pasted(world):
    disks = [world.dir(f"it's a disk {'with a long name ' * 3}{number}") for number in range(3)]
    with Server(disks=disks, world=world) as server:
        fill(server)
        shutil.rmtree(disks[0])
        text = assert_fault(server, "Degraded: the disk .* is offline", "cairn disk replace")
        os.mkdir(disks[0])
        command = text[text.index("cairn disk replace"):].partition("\n\n")[0]
        subprocess.run(["bash", "-c", f'cairn() {{ "$0" "$@"; }}; {command}', server.command()[0]], env=server.key_variables, check=True)
        assert_healthy(server, "3 disks")


def a_server_of_two_disks_loses_one(world):
    with Server(disks=2, world=world) as server:
        fill(server)
        assert_healthy(server, "the loss of 1 disk, but may then stop")
        lose(server.disks[1])
        assert_fault(server, "Degraded: the disk .* is offline", "Reads work. Writes are refused.", "One more failure can lose data.")


def repair_is_paused(world):
    with Server(world=world) as server:
        fill(server)
        server.run("repair", "pause")
        shutil.rmtree(server.disks[0])
        assert_fault(server, "Degraded: the disk .* is offline", "Also: Repair is paused.", others=1)
        os.mkdir(server.disks[0])
        server.run("disk", "replace", server.disks[0])
        assert_fault(server, "Degraded: repair is paused", "cairn repair resume")


def the_disks_are_full(world):
    if not offered():
        raise NeedsPrivilege("mounts")
    disk = RealDisk(os.path.join(world.base, "small"))
    world.cleanup.callback(disk.unmount)
    with Server(disks=[os.path.join(disk.path, name) for name in "abc"], world=world) as server:
        fill(server)
        until("a write is refused", lambda: server.s3().put("photos", os.urandom(8).hex(), BODY * 4).status == 507, pause_seconds=0)
        until("a small one too", lambda: server.s3().put("photos", os.urandom(8).hex(), BODY).status == 507, pause_seconds=0)
        assert_fault(server, "Degraded: the disks are full", "cairn space", "Room 0 B")


def a_machine_stops_and_is_replaced(world):
    with Machines(world=world) as cluster:
        fill(cluster)
        assert_healthy(cluster, "3 machines, 6 disks", "Survives the loss of 1 machine or 2 disks")
        name = cluster.names[2]
        cluster.running[name].kill()
        text = assert_fault(cluster, f"Degraded: (the machine {name} is offline|{name} has been offline for)",
                            "Reads and writes work. No data is lost.", "One more failure can stop the store", "Start it",
                            f"{name} offline 0/2 -")
        true(f"machine replace {name}" not in flowing(text), "the command that gives up the machine is offered for copying")
        cluster.run("machine", "replace", name)
        assert_fault(cluster, f"Degraded: the machine {name} is waiting for its replacement")


def a_machine_stops_for_maintenance(world):
    with Machines(world=world) as cluster:
        fill(cluster)
        name = cluster.names[2]
        cluster.run("node", "maintenance", name)
        cluster.running[name].process.send_signal(signal.SIGTERM)
        text = assert_fault(cluster, f"Degraded: 2 disks of {name} are offline", "Start what was stopped for maintenance.")
        true("replace" not in text, text)


def a_machine_loses_a_disk_and_another_stops(world):
    with Machines(world=world) as cluster:
        fill(cluster)
        lose(cluster.folders[cluster.names[1]][1])
        assert_fault(cluster, f"Degraded: the disk {cluster.names[1]}:.* offline", "Bring it back")
        cluster.running[cluster.names[2]].process.send_signal(signal.SIGTERM)
        assert_fault(cluster, f"Unreadable data: the machine {cluster.names[2]} is offline", "only copies")


def the_majority_is_lost(world):
    with Machines(world=world) as cluster:
        fill(cluster)
        for name in cluster.names[1:]:
            cluster.running[name].kill()
        assert_fault(cluster, "cairn: .*the metadata has no leader", *cluster.names[1:])
        equal(cluster.attempt("status").returncode, 1, "the exit status")


def sizes_in(text):
    return [float(number) * 1024 ** " KMGTP".index(unit or " ") for number, unit in re.findall(r"([\d.]+) (?:(\w)i)?B\b", text)]


def assert_near(actual, wanted, what):
    """Other programs write to the file system too."""
    true(abs(actual - wanted) <= 0.05 * wanted, f"{what}: {actual}, not about {wanted}")


def assert_capacity_agrees(store):
    """All disks are on one file system, and use 4+2."""
    fill(store)
    capacity = store.wait_status("the file system is known", lambda status: status["capacity"]["shares_filesystem"])["capacity"]
    usage, space = shutil.disk_usage(store.disks[0]), store.output("space")
    print(space)
    free_bytes = max(0, usage.free - 0.05 * usage.total)
    equal(capacity["size_bytes"], usage.total, "the size")
    assert_near(capacity["usable_bytes"], usage.total * 0.95 * 4 / 6, "the usable capacity")
    for what, shown, wanted in (("the free space", capacity["free_bytes"], free_bytes),
                                ("the free space of `space`", sizes_in(space)[1], free_bytes),
                                ("the free space of `top`", sizes_in(store.output("top", "--once", "--interval", "1s"))[1], free_bytes),
                                ("the room of `space`", sizes_in(space)[3], free_bytes * 4 / 6),
                                ("the room of `status`", sizes_in(screen_of(store).partition("Room")[2])[0], free_bytes * 4 / 6)):
        assert_near(shown, wanted, what)
    true(re.search(r"^LARGEST BUCKETS.*\nphotos +1\.5 MiB", space, re.M) and " 0 B" not in space, space)
    true(max(map(len, space.splitlines())) <= 80, space)
    return capacity


def a_shared_file_system_counts_once(world):
    with Server(world=world) as server:
        assert_capacity_agrees(server)
    with Machines(world=world) as cluster:
        usable_bytes = assert_capacity_agrees(cluster)["usable_bytes"]
        equal(cluster.ask("machine", "list")["usable_bytes"], usable_bytes, "the usable capacity of `machine list`")
        for machine in cluster.running.values():
            has(machine.out, "Some disks share a file system")
            assert_near(sizes_in(machine.out)[0], usable_bytes, "the usable capacity of the banner")


CASES = (a_server_loses_its_disks_one_by_one, the_command_for_a_disk_with_an_awkward_name_can_be_pasted, a_server_of_two_disks_loses_one,
         repair_is_paused, the_disks_are_full, a_machine_stops_and_is_replaced, a_machine_loses_a_disk_and_another_stops,
         a_machine_stops_for_maintenance, the_majority_is_lost, a_shared_file_system_counts_once)

if __name__ == "__main__":
    run_cases("status_screen", {case.__name__: case for case in CASES})
