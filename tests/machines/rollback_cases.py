#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Machines of `cairn server --cluster` that return from snapshots. CAIRN_BINARY names another program.

    tests/machines/rollback_cases.py [--list | CASE...]
"""
import json
import subprocess
import sys

from tests.harness.counter import Counter, choose, equal
from tests.harness.sealed import SSE
from tests.harness.waiting import until
from tests.machines.client import BUCKET, COPIED, INLINE, MULTIPART, ONE_CALL, STREAMED, Client, Shape, contents
from tests.machines.cluster import ADMIN_PORT
from tests.machines.machine import mount_memory
from tests.machines.supervised import await_log, log_of, running_machines, stopped_machines
from tests.machines.survival import assert_readable, store

TINY = Shape("tiny", 100)
RECOVERABLE = (Shape("empty", 0), TINY, INLINE, COPIED, ONE_CALL, STREAMED, Shape("encrypted", 500, is_encrypted=True))


def snapshot(machine, folders):
    """Copies the folders of a running machine as a hypervisor would. Returns a function that puts the copies back."""
    machine.freeze()
    for folder in folders:
        mount_memory(folder.with_suffix(".snapshot"))
        subprocess.run(["cp", "-a", f"{folder}/.", folder.with_suffix(".snapshot")], check=True)
    machine.thaw()

    def restore():
        for folder in folders:
            subprocess.run(["find", folder, "-mindepth", "1", "-delete"], check=True)
            subprocess.run(["cp", "-a", f"{folder.with_suffix('.snapshot')}/.", folder], check=True)
    return restore


def marks_of(machine):
    return {path.read_bytes() for disk in machine.disks for path in disk.glob("history")}


def await_newer_mark(machine):
    """Afterwards the machine's disks can prove a write that came after this call began."""
    for _ in range(2):
        before = marks_of(machine)
        until(f"{machine} has a newer mark", lambda before=before: store([machine], [TINY]) and marks_of(machine) - before)


def await_ready(cluster, *machines):
    for machine in machines:
        until(f"the gateway of {machine} is ready", lambda machine=machine: cluster.probe(machine) == 200)


def await_fork(cluster):
    status = cluster.await_status("the fork is a problem", lambda status: "history_forked" in status.problems and status["needs_salvage"])
    equal((status.is_ok, status.problems["history_forked"]["command"]), (False, "cairn metadata salvage"), "the state and the advice")
    await_ready(cluster, *cluster.machines)
    return status


def await_forked_voter(cluster, machine):
    def is_known():
        return any(process.get("salvaged") is False for process in cluster.listing().get(machine.name, {}).get("processes", []))
    until(f"the voter of {machine} is known to have another history", is_known)


def salvage(cluster, *options):
    until("the salvage runs", lambda: cluster.try_command("metadata", "salvage", *options).returncode == 0, pause_seconds=1)
    return json.loads(Client(cluster.leader(), ADMIN_PORT).request("GET", "/admin/v1/metadata/salvage").body)


def assert_missing(machine, writes):
    equal({Client(machine).get(BUCKET, write.key).status for write in writes}, {404}, "the lost objects before the salvage")


def assert_clean(cluster):
    """The leftovers can be discarded, and then are freed."""
    salvage(cluster, "--discard")
    until(lambda: f"fsck finds nothing: {cluster.try_command('fsck')}", lambda: cluster.try_command("fsck").returncode == 0,
          pause_seconds=2)
    cluster.await_complete()
    cluster.check_samples()


def a_snapshot_and_a_stale_voter_erase_nothing():
    with running_machines("2,2,2") as cluster:
        keeper, restored, stale = cluster.machines
        restore = snapshot(restored, restored.disks)
        stale.stop()
        cluster.await_offline(stale)
        client = Client(keeper)
        multipart, overwritten, *lost = store([keeper], [MULTIPART, TINY, *RECOVERABLE * 2])
        equal(client.put(BUCKET, "copy", b"", {"x-amz-copy-source": f"{BUCKET}/{cluster.writes[2].key}"}).status, 200, "CopyObject")
        lost += store([keeper], [TINY])  # the very last entry of the log
        keeper.kill()
        restored.kill()

        restore()
        restored.start()
        stale.start()
        await_ready(cluster, restored, stale)
        client, deleted = Client(stale), cluster.writes.pop(0)
        assert_missing(stale, lost)
        equal((client.put(BUCKET, overwritten.key, b"newer").status, client.delete(BUCKET, deleted.key).status), (200, 204), "new changes")
        newer = store([restored, stale], RECOVERABLE)

        keeper.start()
        equal(await_fork(cluster)["fork"], {"witness": keeper.name}, "the fork")
        await_forked_voter(cluster, keeper)
        assert_missing(keeper, lost)
        refusal = cluster.try_command("metadata", "remove", keeper.name)
        assert refusal.returncode == 1 and "run 'cairn metadata salvage' first" in refusal.stderr, refusal
        equal(cluster.try_command("machine", "ok-to-stop", stale.name).returncode, 1, "ok-to-stop of one of the two other voters")

        result = salvage(cluster)
        assert_readable(cluster.machines, lost + newer)
        equal((client.get(BUCKET, overwritten.key).body, client.get(BUCKET, deleted.key).status), (b"newer", 404), "the newer changes")
        findings = {finding["key"]: finding for finding in result["findings"]}
        equal(sorted(findings), sorted([multipart.key, overwritten.key, deleted.key, "copy"]), "what is not recovered")
        equal(result["objects_lost"], 2, "the objects that are lost")
        bucket, key = findings[overwritten.key]["kept_as"].removeprefix("s3://").split("/", 1)
        equal(client.get(bucket, key).body, bytes(contents(overwritten.key, TINY)), "the overwritten object")

        cluster.await_complete()
        await_log(keeper, "voter_archived")
        equal(len([path for disk in keeper.disks for path in disk.glob("voter.forked/*/metadata/state")]), 2, "archived mirrors")
        assert_clean(cluster)
        assert_readable(cluster.machines, lost + newer)
        assert not any("role_failed" in log_of(machine) for machine in cluster.machines)


def two_snapshots_do_not_crash_the_third_voter():
    with running_machines("2,2,2") as cluster:
        keeper, *others = cluster.machines
        restores = [snapshot(machine, machine.disks) for machine in others]
        cluster.await_healthy()
        small = store([keeper], [TINY] * 5)
        [large] = store([keeper], [STREAMED])
        keeper.stop()
        for machine, restore in zip(others, restores, strict=True):
            machine.kill()
            restore()
        for machine in others:
            machine.start()
        await_ready(cluster, *others)
        keeper.start()
        await_fork(cluster)
        await_forked_voter(cluster, keeper)

        keeper.kill()
        refusal = cluster.try_command("metadata", "salvage")
        assert refusal.returncode == 1 and "history_forked" in cluster.status().problems, refusal
        until("the voter counts as offline", lambda: {"name": keeper.name, "condition": "offline"} in cluster.status()["voters_troubled"])
        equal(salvage(cluster, "--partial")["voters_away"], 1, "voters that a partial salvage has missed")
        keeper.start()
        await_fork(cluster)
        await_forked_voter(cluster, keeper)
        assert "run it without" in cluster.try_command("metadata", "salvage", "--existing-only").stderr
        result = salvage(cluster)
        assert_readable(cluster.machines, small)
        equal(({finding["key"] for finding in result["findings"]}, result["objects_lost"]), ({large.key}, 1), "what is not recovered")
        assert_clean(cluster)
        assert "role_failed" not in log_of(keeper)


def disks_prove_a_rollback_of_all_voters():
    with stopped_machines("2,2,2") as cluster:
        for machine in cluster.machines:
            mount_memory(machine.folder / "ssd", "mode=700,size=1024m")
            cluster.start(machine, "--metadata-dir", machine.folder / "ssd")
        cluster.await_complete()
        cluster.store_samples()
        rotated = cluster.query("kms", "key", "create")["arn"]
        restores = [snapshot(machine, [machine.folder / "ssd"]) for machine in cluster.machines]
        cluster.await_healthy()
        first = cluster.machines[0]
        client, body = Client(first), bytes(contents("secret", ONE_CALL))
        key = cluster.query("kms", "key", "create")["arn"]
        equal([client.make_bucket("lost").status, client.put("lost", "secret", body).status,
               client.put(BUCKET, "kms", body, {SSE: "aws:kms", f"{SSE}-aws-kms-key-id": key}).status], [200] * 3, "the lost writes")
        cluster.command("kms", "key", "rotate", rotated)
        equal(client.put(BUCKET, "rotated", body, {SSE: "aws:kms", f"{SSE}-aws-kms-key-id": rotated}).status, 200, "a later write")
        lost = store(cluster.machines, [COPIED, ONE_CALL, STREAMED])
        await_newer_mark(first)
        cluster.kill_all()
        for restore in restores:
            restore()
        for machine in cluster.machines:
            machine.start()

        await_fork(cluster)
        client, deleted = Client(first), cluster.writes.pop(3)
        equal((client.make_bucket("other").status, client.delete(BUCKET, deleted.key).status), (200, 204), "new changes")
        cluster.kill_all()  # The fork outlasts a restart, although the disks' marks are accepted by now.
        for machine in cluster.machines:
            machine.start()
        await_fork(cluster)
        result = salvage(cluster)
        client = Client(first)
        assert_readable(cluster.machines, lost)
        equal((client.get(BUCKET, "kms").body, client.list_all("other")), (body, []), "the object under the lost key, and the new bucket")
        equal(client.get(BUCKET, "rotated").body, body, "the object under the lost version of a key")
        equal([(finding["key"], finding["kept_as"] is not None) for finding in result["findings"]], [("secret", True)], "the findings")
        assert_clean(cluster)


def one_snapshot_is_no_fork():
    with running_machines("2,2,2") as cluster:
        restored = cluster.leader()
        restore = snapshot(restored, restored.disks)
        cluster.await_healthy()
        later = store(cluster.machines, RECOVERABLE)
        await_newer_mark(restored)
        restored.kill()
        restore()
        restored.start()
        equal(cluster.await_complete()["fork"], None, "the fork")
        assert_readable(cluster.machines, later)
        assert not any("event=history_" in log_of(machine) or "metadata_history" in log_of(machine) for machine in cluster.machines)


def a_voter_that_was_replaced_meanwhile_is_archived():
    with running_machines("1,1,1") as cluster:
        keeper, *others = cluster.machines
        voter = cluster.voter_ids()[keeper.name]
        restores = [snapshot(machine, machine.disks) for machine in others]
        cluster.await_healthy()
        await_newer_mark(keeper)
        cluster.kill_all()
        for machine, restore in zip(others, restores, strict=True):
            restore()
            machine.start()
        until("the voter is removed", lambda: cluster.try_command("metadata", "remove", voter).returncode == 0, pause_seconds=1)
        keeper.start()
        await_fork(cluster)
        await_log(keeper, "voter_archived")
        salvage(cluster)
        cluster.await_complete()
        [identity] = keeper.disks[0].glob("voter.forked/*/identity")
        assert voter in identity.read_text()


if __name__ == "__main__":
    counter = Counter("rollbacks")
    cases = {case.__name__: case for case in (a_snapshot_and_a_stale_voter_erase_nothing, two_snapshots_do_not_crash_the_third_voter,
                                              disks_prove_a_rollback_of_all_voters, one_snapshot_is_no_fork,
                                              a_voter_that_was_replaced_meanwhile_is_archived)}
    for name in choose(list(cases), sys.argv[1:]):
        counter.case(name, cases[name])
    counter.finish()
