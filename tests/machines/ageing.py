"""Writes many times the capacity of a nearly full store, with versions, lifecycle rules, aborted uploads, restarts and a replaced disk."""
import os
import re
import statistics
import time
from pathlib import Path

from tests.harness.counter import equal
from tests.harness.s3http import md5_base64, quote
from tests.harness.waiting import until
from tests.machines.client import KIB, MIB, Client, Shape, contents
from tests.machines.machine import mount_memory, pull
from tests.machines.overwrites import Overwrites
from tests.machines.tight_store import tight_store

DISK_MIB, LIVE_SHARE, ROUND_COUNT = 1024, 0.85, 20
SAMPLE_COUNT = 4  # in each round, of a database whose size rises and falls with its compactions
# Caches of the usual size would still be filling at the end, which looks like a leak.
OPTIONS = ("--erasure", "2+1", "--lifecycle-day", "2s", "--memory", "256MiB", "--metadata-cache", "16MiB")
HISTORY, HISTORY_SHAPE = "history", Shape("version", 100 * KIB)
VERSIONING = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
LIFECYCLE = b"""<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/>
<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>
<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>
<AbortIncompleteMultipartUpload><DaysAfterInitiation>5</DaysAfterInitiation></AbortIncompleteMultipartUpload>
</Rule></LifecycleConfiguration>"""
KEPT_KEYS = [f"kept{number}" for number in range(10)]


def history_begin(client):
    equal(client.make_bucket(HISTORY).status, 200, "CreateBucket")
    for query, document in (("versioning=", VERSIONING), ("lifecycle=", LIFECYCLE)):
        equal(client.request("PUT", f"/{HISTORY}", query, document, {"content-md5": md5_base64(document)}).status, 200, query)


def history_add(client, round_number):
    """Leaves old versions, delete markers and unfinished uploads to the lifecycle rule."""
    for index, key in enumerate(KEPT_KEYS):
        body, passing = contents(f"{key}/{round_number}", HISTORY_SHAPE), f"passing{round_number}-{index}"
        equal([client.put(HISTORY, name, body).status for name in (key, key, passing)], [200] * 3, "PUTs of versions")
        equal(client.delete(HISTORY, passing).status, 204, "a delete marker")
        path = f"/{HISTORY}/{passing}"
        upload = f"uploadId={quote(client.request('POST', path, 'uploads=').value('UploadId'))}"
        equal(client.request("PUT", path, f"partNumber=1&{upload}", body).status, 200, "UploadPart")
        if index % 2:
            equal(client.request("DELETE", path, upload).status, 204, "AbortMultipartUpload")


def history_check(client, round_number):
    def keys(query):
        return client.request("GET", f"/{HISTORY}", query).values("Key")
    until(lambda: f"the lifecycle rule has run: {keys('versions=')} {keys('uploads=')}",
          lambda: keys("versions=") == KEPT_KEYS and not keys("uploads="))
    for key in KEPT_KEYS:
        assert client.get(HISTORY, key).body == bytes(contents(f"{key}/{round_number}", HISTORY_SHAPE)), f"{key} has wrong bytes"


def replace_disk(store):
    def ids():
        return {row["id"] for row in store.query("disk", "list")["disks"] if row["state"] == "online"}
    disk, before = store.disks[-1], ids()
    pull(disk)
    until("the disk is missed", lambda: before - ids())
    disk.rmdir()
    mount_memory(disk, f"mode=700,size={DISK_MIB}m")
    if store.is_single:
        store.command("disk", "replace", disk)
    until("the new disk is online", lambda: ids() - before)
    store.await_status("the disk is rebuilt", lambda status: status.is_ok and status["degraded_stripes"] == 0, 600)
    store.await_complete()


def restart(store, is_killed):
    """Returns the seconds until all machines are ready."""
    if is_killed:
        store.kill_all()
    else:
        for machine in store.machines:
            machine.stop()
    began = time.monotonic()
    store.start_all()
    store.await_ready()
    seconds = time.monotonic() - began
    store.await_complete()
    return seconds


def usage(store, load):
    statuses = [Path(f"/proc/{pid}/status").read_text() for pid in store.pids()]
    seconds, load.seconds = load.seconds, []
    return {
        "memory, MiB": sum(int(re.search(r"RssAnon:\s*(\d+)", status)[1]) for status in statuses) / 1024,
        "descriptors": sum(len(os.listdir(f"/proc/{pid}/fd")) for pid in store.pids()),
        "p99 of PUT, ms": 1000 * statistics.quantiles(seconds, n=100)[98],
    }


def age(machine_count, capacities=20):
    """Returns the figures of the second and the last quarter.

    Restarts follow only the first and the last round. A later one would hide a leak, or leave the second quarter with cold caches.
    """
    quarter = ROUND_COUNT // 4
    with tight_store(machine_count, 3 // machine_count, DISK_MIB, "tmpfs", *OPTIONS) as store:
        load = Overwrites(store, "mixed", 1.5)
        history_begin(Client(store.machines[0]))
        load.fill(LIVE_SHARE)
        rounds, start_seconds = [], []
        for number in range(1, ROUND_COUNT + 1):
            degraded_before = load.degraded_count()  # the packer goes on writing while a disk is missing
            history_add(Client(store.machines[0]), number)
            metadata_bytes = []
            for _ in range(SAMPLE_COUNT):
                load.overwrite(capacities / ROUND_COUNT / SAMPLE_COUNT)
                metadata_bytes.append(store.metric("cairn_metadata_store_bytes"))
            load.assert_all_accepted(degraded_before)
            rounds.append({**usage(store, load), "metadata, MiB": statistics.mean(metadata_bytes) / MIB})
            print(f"round {number}:", "; ".join(f"{name} {value:.1f}" for name, value in rounds[-1].items()), flush=True)
            if number == 1:
                restart(store, is_killed=False)
                replace_disk(store)
            if number in (1, ROUND_COUNT):
                start_seconds.append(statistics.median(restart(store, is_killed=True) for _ in range(3)))
            if number == 1:
                load.await_collection()
            if number % quarter == 0:
                load.check()
            history_check(Client(store.machines[0]), number)
        store.command("fsck")
    return [{**{name: statistics.mean(row[name] for row in rows) for name in rows[0]}, "start, s": seconds}
            for rows, seconds in zip((rounds[quarter:2 * quarter], rounds[-quarter:]), start_seconds, strict=True)]
