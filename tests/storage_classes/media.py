#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Media: classes that ask for NVMe or hard disks. The directories only carry these labels.

    tests/storage_classes/media.py [CASE...]
"""
import contextlib
import http.client
import itertools
import json
import os
import shutil
import subprocess
import tarfile
from base64 import b64encode
from hashlib import md5
from pathlib import Path

from tests.cluster.cluster_world import pattern, with_cluster
from tests.harness.server_world import NeedsPrivilege, equal, has, run_cases, true
from tests.harness.waiting import until
from tests.storage_classes.classes import copy, get, put, upload

BODY = pattern("media", 300_000)
OPTIONS = ("--erasure", "2+1", "--medium", "hdd", "--medium", "nvme:*/fast?")
RULE = b"""<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter><Prefix>aging</Prefix></Filter>
<Transition><Days>0</Days><StorageClass>FAST</StorageClass></Transition></Rule></LifecycleConfiguration>"""
REPLICATION = b"""<ReplicationConfiguration><Role>far</Role><Rule><Status>Enabled</Status><Prefix></Prefix>
<Destination><Bucket>arn:aws:s3:::bucket</Bucket></Destination></Rule></ReplicationConfiguration>"""


def ask(cli, *words):
    return json.loads(cli(*words, "--json"))


def shards(cli, key, bucket="bucket"):
    return [shard for extent in ask(cli, "explain", bucket, key)["extents"] for shard in extent["shards"]]


def media(cli, key, bucket="bucket"):
    return {shard["medium"] if shard["state"] == "ok" else shard["state"] for shard in shards(cli, key, bucket)}


def advice(cli):
    status = ask(cli, "status")
    return {row["id"] for row in status["problems"] + status["notices"]}


def configure(s3, bucket, name, document):
    reply = s3.request("PUT", f"/{bucket}", f"{name}=", document, {"content-md5": b64encode(md5(document).digest()).decode()})
    equal(reply.status, 200, f"{name}: {reply}")


def classes_set(cli, s3):
    equal(s3.make_bucket("bucket").status, 200, "a bucket that is older than the medium of STANDARD")
    cli("class", "set", "STANDARD", "--medium", "hdd")
    has(cli("class", "set", "FAST", "2+1", "--medium", "nvme"), "2+1 on nvme")


def mixed_server(world, fast_count, *options):
    fast = [world.dir(f"fast{number}") for number in range(fast_count)]
    server = world.up(world.dirs(4) + fast, *OPTIONS, *options)
    classes_set(server.output, server.s3())
    return server, server.output, server.s3()


def writes_and_moves_honor_the_medium(world):
    server, cli, s3 = mixed_server(world, 3, "--lifecycle-day", "1s")
    for name, other, medium in (("STANDARD", "FAST", "hdd"), ("FAST", "STANDARD", "nvme")):
        put(s3, "bucket", "source", BODY, other)
        put(s3, "bucket", "coded", BODY, name)
        put(s3, "bucket", "small", BODY[:20_000], name)
        copy(s3, "bucket", "copied", "/bucket/source", name)
        upload(s3, "bucket", "parts", [BODY], name)
        upload(s3, "bucket", "copied-parts", ["/bucket/source"], name)
        cli("batch", "change-class", "s3://bucket/source", "--class", name, "--wait")
        for key in ("coded", "small", "copied", "parts", "copied-parts", "source"):
            equal(media(cli, key), {medium}, f"{key} in {name}")
        get(s3, "bucket", "source", BODY)
    put(s3, "bucket", "aging", BODY)
    configure(s3, "bucket", "lifecycle", RULE)
    s3.make_bucket("later")
    put(s3, "later", "plain", BODY)
    equal(media(cli, "plain", "later"), {"hdd"}, "a new bucket follows STANDARD")
    cli("bucket", "class", "later", "FAST")
    cli("class", "set", "STANDARD", "--medium", "any")
    equal([bucket["medium"] for bucket in ask(cli, "bucket", "list")["buckets"]], [None, "nvme"], "a bucket keeps its own medium")
    for number in range(80):
        put(s3, "later", f"tiny{number:02}", BODY[:8000])
    equal(until("small objects are packed", lambda: media(cli, "tiny00", "later")), {"nvme"}, "the pack")
    until("the transition has moved the data", lambda: media(cli, "aging") == {"nvme"})
    has(cli("status", "--verbose"), ["nvme: 3 of 3 disks online", "hdd: 4 of 4"])
    has(server.http("/metrics")[1], 'cairn_medium_disks_writable{medium="nvme"} 3')
    true(ask(cli, "fsck")["clean"], "fsck")


def migrated_and_replicated_objects_honor_the_medium(world):
    server, cli, s3 = mixed_server(world, 3)
    other = world.up([world.dir("other")])
    for near, far in ((server, other), (other, server)):
        near.output("remote", "add", "far", f"http://127.0.0.1:{far.port}", f"access-key={far.access}", f"secret-key={far.secret}",
                     "--default")
    cli("class", "set", "STANDARD_IA", "2+1", "--medium", "nvme")
    source = other.s3()
    source.make_bucket("old")
    for client, bucket in ((source, "old"), (s3, "bucket")):
        configure(client, bucket, "versioning", b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
    configure(source, "old", "replication", REPLICATION)
    wanted = {"STANDARD": "hdd", "STANDARD_IA": "nvme"}
    for name in wanted:
        put(source, "old", name, BODY, name)
    until("the replicas have arrived", lambda: all(s3.get("bucket", name).status == 200 for name in wanted))
    source.request("DELETE", "/old", "replication=")
    cli("migrate", "start", "far", "old", "--wait")
    for name, medium in wanted.items():
        equal((media(cli, name), media(cli, name, "old")), ({medium}, {medium}), name)


def a_medium_is_corrected_and_inherited(world):
    server, cli, s3 = mixed_server(world, 4)
    put(s3, "bucket", "key", BODY, "FAST")
    wrong, lost, _ = (shard["path"] for shard in shards(cli, "key"))
    cli("disk", "medium", "ssd", wrong)
    until("the shard has left the disk", lambda: media(cli, "key") == {"nvme"})
    has(cli("disk", "medium", "ssd", lost, status=1), "2 nvme disks would be left")
    cli("disk", "medium", "ssd", lost, "--force")
    true("medium_short" in advice(cli), "the status notices it")
    cli("class", "remove", "FAST")
    true("medium_short" in advice(cli), "data remains on the medium")
    cli("disk", "medium", "auto", lost)
    equal(server.stop(), 0, "stop")
    server = world.up(sorted(str(path) for path in Path(lost).parent.iterdir()), *OPTIONS)
    cli = server.output
    equal([disk["path"] for disk in ask(cli, "disk", "list", "--medium", "ssd")["disks"]], [wrong], "the command outlasts the option")
    cli("disk", "medium", "nvme", lost)
    shutil.rmtree(lost)
    gone = until("the disk is offline", lambda: ask(cli, "status")["disks_away"])[0]
    true(gone["needs_replacement"], "disks of other media are no spares")
    cli("disk", "replace", world.dir("new"), "--for", gone["id"])
    until("the shard is rebuilt", lambda: media(cli, "key") == {"nvme"})
    get(server.s3(), "bucket", "key", BODY)


def a_spare_has_the_medium_of_the_lost_disk(world):
    server, cli, s3 = mixed_server(world, 3)
    put(s3, "bucket", "key", BODY, "FAST")
    dirs, lost = [disk["path"] for disk in server.status()["disks"]], shards(cli, "key")[0]["path"]
    equal(server.stop(), 0, "stop")
    shutil.rmtree(lost)
    slow, fast = world.dir("slow"), world.dir("fast9")
    cli = world.up([*dirs, slow, fast], *OPTIONS, "--repair-wait", "5s").output
    used = until("a spare is used", lambda: {disk["path"] for disk in ask(cli, "disk", "list")["disks"]} - set(dirs))
    equal(used, {fast}, "the spare")
    until("the shard is rebuilt", lambda: media(cli, "key") == {"nvme"})


def health_checks_know_the_medium(world):
    server, cli, s3 = mixed_server(world, 3)

    def health():
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", s3.port)) as connection:
            connection.request("GET", "/minio/health/cluster")
            return connection.getresponse().status, server.status()["writes_refused"] is not None

    def await_metrics(*lines):
        until(f"the metrics have {lines}", lambda: set(lines) <= set(server.http("/metrics")[1].splitlines()))

    cli("class", "set", "STANDARD", "--medium", "nvme")
    equal(health(), (200, False), "at first")
    for disk in ask(cli, "disk", "list", "--medium", "nvme")["disks"][:2]:
        shutil.rmtree(disk["path"])
    until("the status names the medium", lambda: "medium_offline" in advice(cli))
    equal(health(), (503, True), "while the medium of STANDARD is offline")
    await_metrics("cairn_writes_refused 1")
    cli("class", "set", "STANDARD", "--medium", "hdd")
    equal(health(), (200, False), "while only FAST is affected")
    await_metrics("cairn_writes_refused 0", 'cairn_medium_writes_refused{medium="nvme"} 1', 'cairn_medium_writes_refused{medium="hdd"} 0')


def bad_input_is_refused(world):
    world.refused(world.dirs(4), "'tape' is not a medium", "--medium", "tape", code=2)
    world.refused(world.dirs(4), "matches none", "--medium", "ssd:/nowhere", code=2)
    _, cli, _ = mixed_server(world, 3)
    for words, text in (("class set WIDE 4+2 --medium nvme", "needs 6 nvme disks, and the store has 3"),
                        ("class set FAST 4+2", "needs 6 nvme"), ("class set STANDARD --medium ssd", "the store has 0"),
                        ("class set NEW --medium hdd", "needs an erasure scheme"), ("class set FAST --medium tape", "not a medium"),
                        ("disk medium hdd /nowhere", "there is no disk")):
        has(cli(*words.split(), status=1), text, words)
    equal([row["medium"] for row in ask(cli, "class", "list")["classes"]], ["hdd", "nvme"], "nothing has changed")


def apply_sets_media(world):
    server, cli, _ = mixed_server(world, 3)
    file = Path(world.base, "store.yaml")
    file.write_text(f"s3: http://127.0.0.1:{server.s3().port}\nclasses: {{COLD: 2+1}}\nclass_media: {{STANDARD: nvme, COLD: hdd}}\n"
                    "buckets: {bucket: {class: COLD}, other: {}}\n")
    has(cli("apply", str(file), "--yes"), ["2+1 on hdd", "hdd -> nvme"])
    equal([bucket["medium"] for bucket in ask(cli, "bucket", "list")["buckets"]], ["hdd", "nvme"], "the buckets")
    true("class" not in cli("apply", str(file), "--yes"), "a second run changes nothing")


def a_full_medium_refuses_only_its_own_writes(world):
    mount = world.dir("fast0")
    if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=200m", "tmpfs", mount], capture_output=True, check=False).returncode != 0:
        raise NeedsPrivilege("mounting needs root")
    try:
        server = world.up(world.dirs(4) + [os.path.join(mount, name) for name in "abc"], *OPTIONS)
        cli, s3 = server.output, server.s3()
        classes_set(cli, s3)
        keys = itertools.count()

        def is_full():
            reply = s3.put("bucket", str(next(keys)), BODY * 10, {"x-amz-storage-class": "FAST"})
            return reply.status == 507 and "medium_full" in advice(cli)
        until("the medium is full", is_full)
        put(s3, "bucket", "slow", BODY)
        cli("class", "set", "FAST", "--medium", "hdd")
        put(s3, "bucket", "again", BODY, "FAST")
        true("medium_full" not in advice(cli), "nothing uses the full medium any more")
    finally:
        subprocess.run(["umount", "-l", mount], check=True)


def a_cluster_repairs_and_drains_within_a_medium(_world):
    with_cluster(repairs_and_drains, nodes=6, disks=9, gateways=1, repair_wait="5s")


def label_nodes(cluster):
    """The first disk of each node is NVMe. The first node says so itself, and the command tells the others."""
    cli, state = cluster.output, cluster.state()
    nodes = [process for process in state["processes"] if process["role"] == "storage-node"]
    nodes[0]["options"] = ["--medium", "hdd", "--medium", f"nvme:{nodes[0]['dirs'][0]}"]
    cluster.state_write(state)
    cluster.tool("restart", "node1")
    until("the node's media are in the map",
          lambda: {disk["medium_source"] for disk in ask(cli, "disk", "list", "--node", "node1")["disks"]} == {"option"})
    cli("disk", "medium", "hdd", "node[2-6]:*")
    cli("disk", "medium", "ssd", "node2:*")
    has(cli("class", "set", "ONE", "2+1", "--medium", "ssd", status=1), ["too few failure domains", "in 1 zone"])
    cli("disk", "medium", "hdd", "node2:*")
    cli("disk", "medium", "nvme", *(f"{node['name']}:{node['dirs'][0]}" for node in nodes[1:]))
    cluster.await_disks(54)


def repairs_and_drains(cluster):
    cli, s3 = cluster.output, cluster.s3()
    label_nodes(cluster)
    classes_set(cli, s3)
    put(s3, "bucket", "fast", BODY, "FAST")
    put(s3, "bucket", "slow", BODY)
    drained, lost, _ = shards(cli, "fast")
    cli("disk", "drain", drained["disk"])
    cluster.tool("kill", lost["node"])
    until("both shards have moved", lambda: not {drained["disk"], lost["disk"]} & {shard["disk"] for shard in shards(cli, "fast")})
    cluster.await_whole()
    equal((media(cli, "fast"), media(cli, "slow")), ({"nvme"}, {"hdd"}), "after the repair")
    get(s3, "bucket", "fast", BODY)
    has(cli("status", "--verbose"), ["nvme: 5 of 6 disks online", "need attention"], "the status of 54 disks")
    left = [disk for disk in ask(cli, "disk", "list", "--medium", "nvme")["disks"] if disk["placement"] == "in"]
    holders = {shard["disk"] for shard in shards(cli, "fast")}
    cli("disk", "drain", next(disk["id"] for disk in left if disk["id"] not in holders))
    has(cli("disk", "drain", holders.pop(), status=1), "2 nvme disks would be left")
    for disk in left:
        shutil.rmtree(disk["path"])
    until("the status names the medium", lambda: "medium_offline" in advice(cli))
    put(s3, "bucket", "refused", BODY, "FAST", 503)
    put(cluster.s3(), "bucket", "accepted", BODY)


def commands_cope_with_many_disks_and_buckets(_world):
    with_cluster(many_disks, nodes=3, disks=86, gateways=1)


def many_disks(cluster):
    """There are more disks, buckets and groups than one request, turn or page takes."""
    cli, s3 = cluster.output, cluster.s3()
    for number in range(1001):
        equal(s3.make_bucket(f"bucket{number}").status, 200, "a bucket")
    cli("disk", "medium", "hdd", "*")
    cli("class", "set", "STANDARD", "--medium", "hdd")
    equal({bucket["medium"] for bucket in ask(cli, "bucket", "list")["buckets"]}, {"hdd"}, "all buckets follow")
    text = cli("status", "--verbose")
    has(text, "hdd: 258 of 258 disks online")
    true(len(text.splitlines()) < 60, text)
    bundle = os.path.join(cluster.base, "support.tar.gz")
    cli("support", "bundle", "--output", bundle)
    with tarfile.open(bundle) as files:
        topology = json.load(files.extractfile(next(name for name in files.getnames() if name.endswith("topology.json"))))
    ids = [group["id"] for group in topology["groups"]]
    true(len(ids) > 1000 and ids == list(range(1, len(ids) + 1)) and len(topology["disks"]) == 258, "the pages are joined")
    twin, new = Path(cluster.base, "twin"), Path(cluster.base, "new")
    twin.mkdir()
    new.mkdir()
    shutil.copy(Path(cluster.process("node2")["dirs"][0], "disk"), twin)
    has(cli("disk", "add", "node1", str(twin), status=1), "current or former disk")
    cli("disk", "add", "node1", str(new))


CASES = {case.__name__: case for case in (writes_and_moves_honor_the_medium, a_medium_is_corrected_and_inherited, bad_input_is_refused,
                                          a_spare_has_the_medium_of_the_lost_disk, health_checks_know_the_medium,
                                          apply_sets_media, a_full_medium_refuses_only_its_own_writes,
                                          migrated_and_replicated_objects_honor_the_medium,
                                          a_cluster_repairs_and_drains_within_a_medium, commands_cope_with_many_disks_and_buckets)}

if __name__ == "__main__":
    run_cases("media", CASES)
