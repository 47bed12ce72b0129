#!/usr/bin/env python3
"""Slow readers of a cluster's metadata, at the real sizes of log and checkpoints. Needs about 3 GB of disk, and as much again free.

    tests/server/log_retention.py [CASE...]
"""
import json
import select
import socket
import socketserver
import subprocess
import threading
import urllib.request

from backup import PLACE, Site
from cluster import BINARY, check, fill
from s3http import md5_base64
from server_world import equal, run_cases, true
from voters import leader_of, voters_of
from waiting import until

GIB = 1 << 30
FILES_AT_ONCE = 4


class Valve(socketserver.ThreadingTCPServer):
    """Passes requests on to the backup's server, but holds those for files until it is opened."""
    daemon_threads = True

    def __init__(self, port):
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.port, self.reached, self.opened = port, threading.Event(), threading.Event()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request, client_address):
        with socket.create_connection(("127.0.0.1", self.port)) as target:
            while data := (source := select.select([request, target], [], [])[0][0]).recv(1 << 20):
                if source is request and b"/files/" in data[:200]:
                    self.reached.set()
                    self.opened.wait()
                (target if source is request else request).sendall(data)


def metric(voter, name):
    with urllib.request.urlopen(f"http://{voter['admin']}/metrics", timeout=60) as answer:
        return next(int(float(line.split()[1])) for line in answer.read().decode().splitlines() if line.startswith(f"{name} "))


def write_log(cluster, voter, checkpoints):
    """Replaces a large document, the cheapest way to a long log, until the voter has made that many checkpoints."""
    s3 = cluster.s3()
    rules = "".join(f"<Rule><ID>{i}</ID><Status>Disabled</Status><Filter><Prefix>{i:01000}</Prefix></Filter>"
                    "<Expiration><Days>9</Days></Expiration></Rule>" for i in range(400))
    body = f"<LifecycleConfiguration>{rules}</LifecycleConfiguration>".encode()
    headers = {"content-md5": md5_base64(body)}
    while checkpoints > 0:
        before = metric(voter, "cairn_raft_log_bytes")
        for _ in range(40):
            equal(s3.request("PUT", "/load", "lifecycle=", body, headers).status, 200, "put the rules")
        checkpoints -= metric(voter, "cairn_raft_log_bytes") < before


def a_backup_and_a_follower_outlast_a_gib_of_log(world):
    with Site(world, nodes=3, disks=1, gateways=1, voters=3) as site, Valve(site.target.port) as valve:
        cluster = site.cluster
        fill(cluster, "a")
        equal(cluster.s3().make_bucket("load").status, 200, "make a bucket")
        leader = leader_of(cluster)
        source, absent = (voter for voter in voters_of(cluster) if voter != leader)
        cluster.tool("kill", absent["name"])
        write_log(cluster, source, checkpoints=2)

        argv = [BINARY, "metadata", "backup", "--to", PLACE, "--json", "--admin", cluster.shown["admin"],
                "--endpoint", f"http://127.0.0.1:{valve.server_address[1]}"]
        with subprocess.Popen(argv, env=site.env, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as backup:
            try:
                until("the backup sends its first files", valve.reached.is_set)
                write_log(cluster, source, checkpoints=10)
            finally:
                valve.opened.set()
            write_log(cluster, source, checkpoints=5)
            out, err = backup.communicate()
        valve.shutdown()
        equal((backup.returncode, err), (0, ""), "the backup needs no second round")
        equal(json.loads(out)["source"], f"http://{source['admin']}", "the backup's source")
        true(json.loads(out)["files"] > FILES_AT_ONCE, f"some files were read after the checkpoints: {out}")

        cluster.tool("restart", leader["name"])
        leader = leader_of(cluster)
        until("the leader has kept the log", lambda: metric(leader, "cairn_raft_retained_bytes") > GIB)
        applied = metric(source, "cairn_raft_applied_index")
        cluster.tool("start", absent["name"])
        until("the follower catches up", lambda: metric(absent, "cairn_raft_applied_index") >= applied)
        true("metadata_checkpoint_fetched_from" not in cluster.log(absent["name"]), "the follower fetched a checkpoint")
        until("the log is released", lambda: metric(leader, "cairn_raft_retained_bytes") < GIB // 2)

        voter = site.lose_voters()
        site.rebuild(voter, "--i-accept-data-loss")
        site.begin_again(voter)
        check(cluster, "a")


if __name__ == "__main__":
    run_cases("log_retention", {case.__name__: case for case in [a_backup_and_a_follower_outlast_a_gib_of_log]})
