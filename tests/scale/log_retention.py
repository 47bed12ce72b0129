#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Slow readers of a cluster's metadata. Needs about 3 GB of disk, and as much again free.

    tests/scale/log_retention.py [CASE...]
"""
import contextlib
import itertools
import json
import select
import socket
import socketserver
import subprocess
import threading
import urllib.request

from tests.backup.backup import PLACE, Site
from tests.cluster.cluster_world import BINARY, Cluster, leader_of, voters_of
from tests.cluster.voters import Writer
from tests.harness.s3http import md5_base64
from tests.harness.server_world import equal, run_cases, true
from tests.harness.waiting import until

MISSED_BYTES = 1 << 30
FILES_AT_ONCE = 4


class Valve(socketserver.ThreadingTCPServer):
    """Passes connections on to some ports in turn, but holds requests for a backup's files until it is opened."""
    daemon_threads = True

    def __init__(self, *ports):
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.ports, self.reached, self.opened = itertools.cycle(ports), threading.Event(), threading.Event()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request, client_address):
        with socket.create_connection(("127.0.0.1", next(self.ports))) as target:
            while data := (source := select.select([request, target], [], [])[0][0]).recv(1 << 20):
                if source is request and b"/files/" in data[:200]:
                    self.reached.set()
                    self.opened.wait()
                (target if source is request else request).sendall(data)


def metric(voter, name):
    with urllib.request.urlopen(f"http://{voter['admin']}/metrics", timeout=60) as answer:
        return next(int(float(line.split()[1])) for line in answer.read().decode().splitlines() if line.startswith(f"{name} "))


def write_log(cluster, is_enough):
    """Replaces a large document again and again, which makes a long log and a small state."""
    s3 = cluster.s3()
    equal(s3.make_bucket("load").status, 200, "make a bucket")
    rules = "".join(f"<Rule><ID>{i}</ID><Status>Disabled</Status><Filter><Prefix>{i:01000}</Prefix></Filter>"
                    "<Expiration><Days>9</Days></Expiration></Rule>" for i in range(400))
    body = f"<LifecycleConfiguration>{rules}</LifecycleConfiguration>".encode()
    headers = {"content-md5": md5_base64(body)}
    for _ in range(4 * MISSED_BYTES // len(body)):
        equal(s3.request("PUT", "/load", "lifecycle=", body, headers).status, 200, "put the rules")
        if is_enough():
            return
    raise AssertionError("the log is not retained")


def a_follower_that_missed_a_gib_needs_no_checkpoint(_world):
    with contextlib.closing(Cluster(nodes=3, disks=1, gateways=1, voters=3)) as cluster:
        leader = leader_of(cluster)
        other, absent = (voter for voter in voters_of(cluster) if voter != leader)
        cluster.tool("kill", absent["name"])
        write_log(cluster, lambda: metric(other, "cairn_raft_retained_bytes") > MISSED_BYTES)
        applied = metric(other, "cairn_raft_applied_index")
        for voter in (leader, other):
            cluster.tool("restart", voter["name"])
        cluster.tool("start", absent["name"])
        until("the follower catches up", lambda: metric(absent, "cairn_raft_applied_index") >= applied)
        true("metadata_checkpoint_fetched_from" not in cluster.log_of(absent["name"]), "the follower fetched a checkpoint")
        until("the log is released", lambda: metric(leader, "cairn_raft_retained_bytes") + metric(other, "cairn_raft_retained_bytes") == 0)


def make_checkpoints(site, voter, count):
    """Each backup makes the voter replace its checkpoint."""
    indexes = set()
    while len(indexes) < count:
        made = site.cairn("metadata", "backup", "--to", "s3://backups/other", "--json", "--admin", voter["admin"], admin=False)
        indexes.add(json.loads(made)["index"])


def a_backup_outlasts_ten_checkpoints(world):
    with Site(world, nodes=3, disks=1, gateways=1, voters=3) as site, Valve(site.target.port) as valve:
        cluster = site.cluster
        writer = Writer(cluster, "a")
        writer.start()
        leader = leader_of(cluster)
        source = next(voter for voter in voters_of(cluster) if voter != leader)
        make_checkpoints(site, source, 2)
        until("some objects are written", lambda: "a100" in writer.acked)
        acknowledged = list(writer.acked)

        argv = [BINARY, "metadata", "backup", "--to", PLACE, "--json", "--admin", cluster.admin,
                "--endpoint", f"http://127.0.0.1:{valve.server_address[1]}"]
        with subprocess.Popen(argv, env=site.env, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as backup:
            try:
                until("the backup sends its first files", valve.reached.is_set)
                make_checkpoints(site, source, 10)
            finally:
                valve.opened.set()
            out, err = backup.communicate()
        valve.shutdown()
        writer.stop()
        equal((backup.returncode, err), (0, ""), "the backup needs no second round")
        equal(json.loads(out)["source"], f"http://{source['admin']}", "the backup's source")
        true(json.loads(out)["files"] > FILES_AT_ONCE, f"some files were read after the checkpoints: {out}")

        voter = site.lose_voters()
        site.rebuild(voter, "--i-accept-data-loss")
        site.begin_again(voter)
        s3 = cluster.s3()
        equal([key for key in acknowledged if s3.get("bucket", key).body != key.encode()], [], "objects that the backup lacks")


def a_backup_works_through_a_load_balancer(world):
    with Site(world, nodes=3, disks=1, gateways=1, voters=3) as site:
        ports = [int(voter["admin"].rpartition(":")[2]) for voter in voters_of(site.cluster)]
        with Valve(*ports) as balancer:
            site.cluster.admin = f"127.0.0.1:{balancer.server_address[1]}"
            equal(site.backup()["source"], "leader", "the backup's source")
            balancer.shutdown()


def a_voter_from_before_a_recovery_is_no_source(world):
    with Site(world, nodes=3, disks=1, gateways=1, voters=3) as site:
        cluster = site.cluster
        lost = leader_of(cluster)
        recovered, stale = (voter for voter in voters_of(cluster) if voter != lost)
        equal(site.backup()["source"], f"http://{recovered['admin']}", "the first follower is the source")
        cluster.tool("kill", recovered["name"])
        for i in range(100):
            equal(cluster.s3().make_bucket(f"lost-{i}").status, 200, "make a bucket")
        cluster.tool("kill", lost["name"])
        site.cairn("metadata", "recover", "--data", recovered["data"], "--i-accept-data-loss", admin=False)
        cluster.tool("start", recovered["name"])
        until("the recovered voter leads", lambda: metric(recovered, "cairn_metadata_leader") == 1)
        cluster.admin = f"{recovered['admin']},{stale['admin']}"
        made = site.backup()
        equal(made["source"], f"http://{recovered['admin']}", "the backup's source")
        true(metric(stale, "cairn_raft_applied_index") > made["index"], "the stale voter seemed to be ahead")


CASES = [a_follower_that_missed_a_gib_needs_no_checkpoint, a_backup_outlasts_ten_checkpoints,
         a_backup_works_through_a_load_balancer, a_voter_from_before_a_recovery_is_no_source]

if __name__ == "__main__":
    run_cases("log_retention", {case.__name__: case for case in CASES})
