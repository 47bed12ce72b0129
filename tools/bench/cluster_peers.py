#!/usr/bin/env python3
"""A cluster of Cairn beside one of MinIO, six nodes each, 4+2: writes a section of the summary report, and details/clusters.md.

    tools/bench/cluster_peers.py [--rounds N] [--seconds N] [--only TEXT] [--also PROGRAM] [--data DIR] [--output FILE]

All of it runs in a network namespace of its own, since MinIO's nodes refuse the loopback's address. Cairn has three voters and a gateway
beside its nodes, and TLS between them; MinIO has none. The clusters take turns as the servers of bench_peers.py do, and the CPU time is
that of all their processes. --also: another build of cairn takes turns too.
"""
import argparse
import os
import secrets
import shutil
import subprocess
import sys
import time
import urllib.request

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.dont_write_bytecode = True
sys.path[:0] = [os.path.join(ROOT, "tools", "bench"), os.path.join(ROOT, "tests", "clients", "lib")]

import document
import peers_report
import warp
from bench_peers import Group, of_size, take_turns
from counter import Skip
from local_cluster import Cluster
from peers import START_SECONDS, Cairn, Minio

NODES = 6
ADDRESSES = [f"192.0.2.{number}" for number in range(1, NODES + 1)]
MINIO_PORT = 9000  # and one more for each node: it knows its own disks by address and port
INSIDE = "CAIRN_BENCH_NAMESPACE"

PUT_LARGE, GET_LARGE = of_size("10MiB", 4, 16)[:2]
GROUPS = [Group(of_size("4KiB", 16, 400)[:2]), Group([PUT_LARGE, GET_LARGE]),
          Group([PUT_LARGE._replace(name="PUT 10MiB, opaque ETags")], opaque=True)]
TARGETS = [("PUT 4KiB", "objects/s", 14), ("GET 4KiB", "objects/s", 14), ("PUT 10MiB", "objects/s", 2),
           ("PUT 10MiB, opaque ETags", "objects/s", 2), ("GET 10MiB", "objects/s", 1.5),
           ("PUT 4KiB", "CPU s per 1,000", 1 / 12), ("GET 4KiB", "CPU s per 1,000", 1 / 12), ("PUT 10MiB", "CPU s per GiB", 1 / 2),
           ("PUT 10MiB, opaque ETags", "CPU s per GiB", 1 / 2), ("GET 10MiB", "CPU s per GiB", 1 / 2)]


class CairnCluster(Cairn):
    program: str | None = None

    def start(self, folder: str) -> None:
        self.cluster = Cluster("--nodes", str(NODES), "--disks", "1", "--gateways", "1", below=folder, program=self.program)
        shown = self.cluster.shown
        self.access, self.secret, self.admin = shown["access_key"], shown["secret_key"], shown["admin"]
        self.port = int(self.cluster.url.rpartition(":")[2])
        self.pids = [process["pid"] for process in shown["processes"]]

    def stop(self) -> None:
        self.cluster.__exit__()


class OtherCluster(CairnCluster):
    name = "the other build"

    def opaque_etags(self, bucket: str) -> None:
        """It may know of none."""


class MinioCluster(Minio):
    program: str

    def start(self, folder: str) -> None:
        self.access, self.secret, self.port = "BENCH" + secrets.token_hex(6).upper(), secrets.token_hex(20), MINIO_PORT
        environment = dict(os.environ, **self.command(folder)[1])
        disks = [f"http://{address}:{MINIO_PORT + i}{folder}/disk{i}" for i, address in enumerate(ADDRESSES)]
        with open(os.path.join(folder, "log"), "wb") as log:
            self.processes = [subprocess.Popen([self.program, "server", "--quiet", "--address", f":{MINIO_PORT + i}", *disks],
                                               env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log) for i in range(NODES)]
        self.pids = [process.pid for process in self.processes]
        deadline = time.monotonic() + START_SECONDS
        while not all(self.is_whole(MINIO_PORT + i) for i in range(NODES)):
            if time.monotonic() > deadline:
                self.stop()
                with open(log.name, encoding="utf-8", errors="replace") as said:
                    raise SystemExit(f"minio did not start:\n{said.read()[-2000:]}")
            time.sleep(0.2)

    @staticmethod
    def is_whole(port: int) -> bool:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            return bool(opener.open(f"http://127.0.0.1:{port}/minio/health/cluster?maintenance=true", timeout=5).status == 200)
        except OSError:
            return False

    def stop(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()


def report(options: argparse.Namespace, seen: dict) -> None:
    source = document.source("make bench-peers", options.data)
    page = ["# A cluster beside MinIO's: all figures", "", source, "",
            f"The client is minio/warp {warp.VERSION}, which signs bodies in chunks, with 16 connections for 4 KiB and 4 for 10 MiB,",
            f"to one address. {options.rounds} rounds of {options.seconds} s.",
            "Each cell is the median (least to most), and in bold Cairn's as a multiple of it.", "", *peers_report.figures_table(seen)]
    link = document.write_raw("clusters", page, options.output)
    lines = ["## A cluster beside MinIO's", "", f"{source} All figures: {link}.", "",
             "Six nodes of one disk each, 4+2, on one machine. Cairn has three voters, a gateway, and TLS between all of them; MinIO",
             f"{Minio.version} has no TLS. CPU time is that of all processes.", "", *peers_report.TARGETS_HEAD]
    for workload, figure, target in TARGETS:
        if workload in seen:
            times = peers_report.ratios(seen[workload]["cairn"], seen[workload]["minio"], figure)
            lines.append(peers_report.target_row("minio", workload, figure, times, target))
    document.replace(lines, options.output)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=4)
    parser.add_argument("--only", default="")
    parser.add_argument("--also")
    parser.add_argument("--data", default=os.path.join(ROOT, "build", "bench-peers"))
    parser.add_argument("--output", default=document.PERFORMANCE)
    options = parser.parse_args()
    try:
        warp.install()  # while there is a network
        MinioCluster().install()
    except Skip as e:
        print(f"Neither MinIO nor warp here, so no clusters were compared: {e}")
        return
    if INSIDE not in os.environ:
        os.environ[INSIDE] = "1"
        os.execvp("unshare", ["unshare", "--net", *([] if os.geteuid() == 0 else ["--map-root-user"]), sys.executable, *sys.argv])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    for address in ADDRESSES:
        subprocess.run(["ip", "address", "add", f"{address}/32", "dev", "lo"], check=True)
    OtherCluster.program = options.also
    shutil.rmtree(options.data, ignore_errors=True)
    os.makedirs(options.data)
    try:
        report(options, take_turns([CairnCluster, MinioCluster, *([OtherCluster] if options.also else [])], GROUPS, options)[0])
    finally:
        shutil.rmtree(options.data, ignore_errors=True)


if __name__ == "__main__":
    main()
