#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""`cairn top` in a real terminal (tmux) of 80 columns, on a real cluster that is used and loses processes.

    tests/monitoring/top.py
"""
import json
import os
import re
import shlex
import subprocess
import threading

from tests.cluster.cluster_world import BINARY, with_cluster
from tests.harness.ports import free_ports
from tests.harness.process import need
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.waiting import until


class Terminal:
    def __init__(self, folder, command, env):
        self.socket = os.path.join(folder, "tmux")
        self.tmux("-f", "/dev/null", "new-session", "-d", "-x", "80", "-y", "24", f"{shlex.join(command)}; echo ended with $?; sleep 600",
                  env=env)

    def tmux(self, *words, env=None):
        return subprocess.run([need("tmux"), "-S", self.socket, *words], env=env, capture_output=True, text=True, check=True).stdout

    def shows(self, pattern):
        try:
            until(pattern, lambda: re.search(pattern, self.tmux("capture-pane", "-p"), re.MULTILINE))
        except AssertionError:
            print(self.tmux("capture-pane", "-p"))
            raise


def reads_go_on(s3, ended):
    while not ended.wait(0.02):
        s3.get("bucket", "key")


def watched(cluster):
    addresses = ",".join(cluster.process(name)["admin"] for name in ("gateway1", "voter1"))
    command, env = [BINARY, "top", "--interval", "1s", "--admin", addresses], dict(os.environ, **cluster.key_variables)
    s3, ended = cluster.s3(), threading.Event()
    equal((s3.make_bucket("bucket").status, s3.put("bucket", "key", os.urandom(200000)).status), (200, 200), "an object")
    reader = threading.Thread(target=reads_go_on, args=(s3, ended))
    terminal = Terminal(cluster.base, command, env)
    reader.start()
    try:
        terminal.shows(r"^Health +ok; 3 of 3 disks up")
        terminal.shows(r"^GetObject +[1-9]")
        terminal.shows(r"^node3 +.*disk1 +online +\d+%")
        picture = json.loads(subprocess.run([*command, "--json"], env=env, capture_output=True, check=True).stdout)
        equal((picture["status"]["objects"], picture["requests"]["gateways_measured"], picture["silent"]), (1, 1, {}), "--json")
        ended.set()
        reader.join()
        cluster.tool("kill", "node2")
        terminal.shows(r"^NODE .*\nnode2 +.* (absent|fenced)")
        cluster.tool("kill", "gateway1")
        terminal.shows(r"^! cannot ask")
        job = cluster.ask("batch", "verify", "s3://bucket")  # no gateway takes it
        terminal.shows(rf"^{job['id']} +verify +running .* bucket$")
        terminal.tmux("resize-window", "-x", "40", "-y", "5")
        terminal.shows(r"\Acairn .*\nHealth +degraded")
        terminal.tmux("send-keys", "q")
        terminal.shows(r"ended with 0")
    finally:
        ended.set()
        terminal.tmux("kill-server")

    for change, words, said in (({"CAIRN_SECRET_KEY": "wrong-wrong"}, ["--admin", cluster.admin], "key"),
                                ({}, ["--admin", f"127.0.0.1:{free_ports(1)[0]}"], "is the server running"),
                                ({}, ["--interval", "soon"], "--interval must be")):
        done = subprocess.run([BINARY, "top", *words], env=env | change, capture_output=True, text=True, check=False)
        true(done.returncode != 0 and done.stdout == "", f"{words} is refused")
        has(done.stderr, said, "the reason")


def a_cluster_is_watched_while_it_loses_processes(_world):
    need("tmux")
    with_cluster(watched, nodes=3, disks=1, gateways=1)


if __name__ == "__main__":
    run_cases("top", {case.__name__: case for case in (a_cluster_is_watched_while_it_loses_processes,)})
