#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""A cluster of real processes on loopback, made by deploy/local-cluster: joining and what is refused, loss of nodes, gateways
and the voter, the way back to full strength.

    tests/cluster/cluster.py [CASE...]

CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import contextlib
import glob
import json
import os
import shutil
import signal
import socket
import ssl
import subprocess
import time
import urllib.request

from tests.cluster.cluster_world import BINARY, SILENT_S, SIZES, await_checks, check, fill, pattern, with_cluster
from tests.harness import scratch
from tests.harness.ports import exclusive, free_ports
from tests.harness.process import freeze
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.waiting import PATIENCE_SECONDS, until



LIFE_S = 20


def certificates_are_renewed_under_traffic(_world):
    with_cluster(renewals, nodes=3, disks=1, gateways=1, life=f"{LIFE_S}s")


def certificate_ends(cluster):
    """Seconds since 1970, by process."""
    ends = {}
    for process in cluster.state()["processes"]:
        text = subprocess.run(["openssl", "x509", "-noout", "-enddate", "-in", os.path.join(process["data"], "node.pem")],
                              capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=True).stdout
        ends[process["name"]] = ssl.cert_time_to_seconds(text.strip().partition("=")[2])
    return ends


def renewals(cluster):
    s3 = cluster.s3()
    equal(s3.make_bucket("bucket").status, 200, "make bucket")
    before = certificate_ends(cluster)
    true(all(end - time.time() <= LIFE_S for end in before.values()), f"longer lives than asked for: {before}")
    end_of_traffic = time.monotonic() + 2.5 * LIFE_S  # every certificate ends twice
    calls = 0
    while time.monotonic() < end_of_traffic:
        name, size = f"t{calls}", SIZES[calls % 5]
        put = s3.put("bucket", name, pattern(name, size))
        equal(put.status, 200, f"put {name} of {size}: {put.body}")
        got = s3.get("bucket", name)
        true(got.status == 200 and got.body == pattern(name, size), f"get {name} of {size}: {got.status}")
        calls += 1
        time.sleep(0.02)
    after = certificate_ends(cluster)
    for name, end in before.items():
        true(end < time.time() < after[name], f"{name}: the certificate ended at {end}, the next one at {after[name]}")
        true(cluster.log_of(name).count("certificate_renewed") >= 2, f"{name}: renewed less than twice")
        equal(cluster.log_of(name).count("certificate_not_renewed"), 0, f"{name}: failed renewals")
    admin = cluster.state()["processes"][-1]["admin"]
    with urllib.request.urlopen(f"http://{admin}/metrics", timeout=PATIENCE_SECONDS) as answer:
        line = [one for one in answer.read().decode().splitlines() if one.startswith("cairn_certificate_expiry_seconds ")]
    true(len(line) == 1 and time.time() < float(line[0].split()[1]) <= time.time() + LIFE_S, f"metric: {line}")
    # All are down until their certificates have ended: the voter issues its own, the others need a new token and keep all.
    processes = cluster.state()["processes"]
    for process in reversed(processes):
        cluster.tool("stop", process["name"])
    time.sleep(max(1, max(certificate_ends(cluster).values()) + 2 - time.time()))
    cluster.tool("start", "voter1")
    nodes = [node["id"] for node in cluster.ask("node", "list")["nodes"]]
    gateway = processes[-1]
    refused = subprocess.run([BINARY, "gateway", "--data", gateway["data"], "--s3-listen", gateway["listen"], "--admin-listen",
                              gateway["admin"]], capture_output=True, text=True, timeout=60, check=False)
    equal(refused.returncode, 1, "a gateway whose certificate has ended")
    has(refused.stderr, ["expired", "--token", "cairn token create"], "a gateway whose certificate has ended")
    state = cluster.state()
    for process in state["processes"][1:]:
        process["joined"] = False  # so that it is started with a token
    cluster.state_write(state)
    for process in processes[1:]:
        cluster.tool("start", process["name"])
    cluster.await_disks(3)
    for number in range(0, calls, 10):
        name, size = f"t{number}", SIZES[number % 5]
        true(cluster.s3().get("bucket", name).body == pattern(name, size), f"get {name} after joining again")
    equal([node["id"] for node in cluster.ask("node", "list")["nodes"]], nodes, "the same nodes as before")


def nodes_gateways_and_the_voter_are_lost(_world):
    with_cluster(losses)


def losses(cluster):
    fill(cluster, "a")
    check(cluster, "a")
    status = cluster.status()
    equal((status["state"], status["erasure"], status["degraded_stripes"]), ("ok", "4+2", 0), "status")
    for node in cluster.ask("disk", "list")["disks"]:
        equal(node["state"], "online", "disk")
    explained = cluster.ask("explain", "bucket", f"a{1 << 20}")
    true(len({shard["disk"] for extent in explained["extents"] for shard in extent["shards"]}) == 6, "six disks for 4+2")
    # Two of six nodes, the first unannounced: nothing that was acknowledged is away, and writes go on.
    cluster.tool("kill", "node2")
    check(cluster, "a")
    cluster.tool("kill", "node5")
    check(cluster, "a")
    cluster.await_disks(8)
    cluster.await_map(absent_disks=4)
    fill(cluster, "b", gateway=1)
    check(cluster, "b")
    # Those nodes are one zone. The other two zones have two nodes each, and get 2+2, so that either of them may fail too.
    homes = cluster.homes()
    for size in SIZES:
        for extent in cluster.ask("explain", "bucket", f"b{size}")["extents"]:
            at = [homes[shard["disk"]] for shard in extent["shards"]]
            true({"node2", "node5"}.isdisjoint(at), f"b{size}: shards on nodes that are away: {at}")
            true(max(at.count(node) for node in at) <= 2, f"b{size}: more shards on a node than parity: {at}")
            true(size < 70000 or (extent["erasure"], len(set(at))) == ("2+2", 4), f"b{size}: {extent['erasure']} on {at}")
    true(cluster.status()["degraded_stripes"] > 0, "two nodes are away and nothing is degraded")
    # A gateway holds nothing.
    cluster.tool("kill", "gateway1")
    cluster.tool("start", "gateway1")
    check(cluster, "b")
    cluster.tool("start", "node2")
    cluster.tool("start", "node5")
    cluster.await_whole()
    # Without the voter: 503, never 404; all is back with it.
    cluster.tool("kill", "voter1")
    equal(cluster.s3().get("bucket", "a100").status, 503, "get without a voter")
    equal(cluster.s3().get("bucket", "never-there").status, 503, "get of nothing without a voter")
    # A gateway that starts meanwhile waits for one.
    cluster.tool("kill", "gateway2")
    waits = cluster.log_of("gateway2").count("waits_for_metadata")
    gateway = cluster.spawn("gateway2")
    try:
        until("the gateway has found no voter",
              lambda: gateway.poll() is not None or cluster.log_of("gateway2").count("waits_for_metadata") > waits)
        true(gateway.poll() is None, "a gateway ended because no voter answered")
        cluster.tool("start", "voter1")
        equal(cluster.ready("gateway2"), True, "ready with the voter")
    finally:
        gateway.terminate()
        equal(gateway.wait(60), 0, "end of the gateway")
    cluster.tool("start", "gateway2")
    until("a read succeeds after the voter's return", lambda: cluster.s3().get("bucket", "a100").status == 200)
    # It has not heard of all nodes yet, and says of none that it is away.
    end_of_grace = time.monotonic() + SILENT_S + 0.5
    while time.monotonic() < end_of_grace:
        for gateway in range(2):
            equal(cluster.gateway_s3(gateway).get("bucket", "a100").status, 200, "get soon behind the voter's return")
        time.sleep(0.05)
    check(cluster, "a")
    check(cluster, "b")
    for size in SIZES:
        equal(cluster.gateway_s3(1).delete("bucket", f"a{size}").status, 204, "delete")
        equal(cluster.gateway_s3(0).get("bucket", f"a{size}").status, 404, "get of what the other gateway deleted")
    # What the gateway that was killed had begun was asked for at its next start, and every node has an answer to that.
    for node in range(1, 7):
        true("is not served here" not in cluster.log_of(f"node{node}"), f"node{node} does not serve a method of a storage node")
    cluster.tool("restart", "node1")
    check(cluster, "b")


def who_may_join(_world):
    with_cluster(joins, nodes=3, disks=2, gateways=1)


def await_address(cluster, address):
    """A node that moved is taken for one only when the former process of its id has been silent for 3.5 s."""
    until(f"a node is at {address}", lambda: any(node["address"] == address for node in known_nodes(cluster)))


def joins(cluster):
    stranger = os.path.join(cluster.base, "stranger")
    ports = [str(port) for port in free_ports(2)]
    gateway = ("--s3-listen", f"127.0.0.1:{ports[0]}", "--admin-listen", f"127.0.0.1:{ports[1]}")
    node = ("--listen", f"127.0.0.1:{ports[0]}", os.path.join(cluster.base, "strange-disk"))
    before = known_nodes(cluster)
    equal(sorted(n["role"] for n in before), ["gateway", "metadata"] + ["storage-node"] * 3, "roles")
    token = cluster.ask("token", "create", "--role", "gateway")["token"]
    has(cluster.join("storage-node", token, *node), "the token is for a gateway", "a token of another role")
    head, _, secret_and_hash = token.partition(".gateway.")
    has(cluster.join("storage-node", head + ".storage-node." + secret_and_hash, *node), "another role", "a token whose role was changed")
    token_id, secret, ca_hash = secret_and_hash.split(".")
    other = f"{head}.gateway.{token_id}.{'0' * len(secret)}.{ca_hash}"
    has(cluster.join("gateway", other, *gateway), "unknown", "a token with another secret")
    foreign = f"{head}.gateway.{token_id}.{secret}.{'0' * len(ca_hash)}"
    has(cluster.join("gateway", foreign, *gateway), "joining at", "a token of another cluster's CA")
    ended = cluster.ask("token", "create", "--role", "gateway", "--expires", "1")["token"]
    made = time.monotonic()
    equal(cluster.join("gateway", "cairn-token-1.gateway.zz", *gateway, expect=1).count("not a token"), 1, "no token at all")
    equal(known_nodes(cluster), before, "nothing has joined")
    true(not os.path.exists(os.path.join(stranger, "identity")), "an identity was left by a refused join")
    # Used by one key: that one again, no other.
    first = subprocess.Popen([BINARY, "gateway", "--data", stranger, "--join", cluster.voter, "--token", token, *gateway],
                             stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
    try:
        has(first.stdout.readline(), "runs", "the joined gateway")
    finally:
        first.terminate()
        equal(first.wait(60), 0, "end of the gateway")
    has(cluster.join("gateway", token, *gateway, data=os.path.join(cluster.base, "second")), "used", "a used token")
    has(cluster.join("storage-node", token, *node, data=stranger), "belongs to a gateway", "another role's folder")
    equal(len(cluster.ask("node", "list")["nodes"]), len(before) + 1, "nodes")
    # A folder belongs to one process at a time, and a node stays in its zone; it may listen elsewhere.
    folder = os.path.join(cluster.base, "c", "node1")
    again = [BINARY, "storage-node", "--data", os.path.join(folder, "data"), "--listen", f"127.0.0.1:{ports[0]}",
             os.path.join(folder, "disk1"), os.path.join(folder, "disk2")]
    has(said(again), "in use", "a second process of one folder")
    cluster.tool("stop", "node1")
    has(said(again + ["--zone", "elsewhere"]), "joined in zone 'zone1'", "another zone")
    # Disks of another cluster: refused by a start and by a command, and left as they are.
    foreign = of_another_cluster(cluster.base)
    lies_there = sorted(os.listdir(foreign))
    has(said(again + [foreign]), "belongs to another cluster", "a disk of another cluster among its own")
    has(said(again[:-2] + [foreign]), "belong to another cluster", "only disks of another cluster")
    has(cluster.output("disk", "add", "node2", foreign, status=1), "belongs to another cluster", "disk add")
    equal(sorted(os.listdir(foreign)), lies_there, "the disk of another cluster")
    moved = subprocess.Popen(again, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        await_address(cluster, f"127.0.0.1:{ports[0]}")
        cluster.await_disks(6)
        cluster.await_map()
    finally:
        moved.terminate()
        equal(moved.wait(60), 0, "end of the moved node")
    cluster.tool("start", "node1")  # and back to where it was
    await_address(cluster, cluster.process("node1")["listen"])
    cluster.await_disks(6)
    cluster.await_map()
    before_fill = len(cluster.log_of("gateway1"))
    fill(cluster, "back")
    calls = [line for line in cluster.log_of("gateway1")[before_fill:].splitlines() if "shard_call_failed" in line]
    equal(calls, [], "failed calls when a node has come back to its old address")
    # Secrets: a storage node has none of the cluster's, and no log has one.
    for folder in glob.glob(os.path.join(cluster.base, "c", "node*", "data")):
        true(not os.path.exists(os.path.join(folder, "credentials")), "a storage node has the credentials")
        true(not os.path.exists(os.path.join(folder, "ca.key")), "a storage node has the CA's key")
    for log in glob.glob(os.path.join(cluster.base, "c", "*", "log")):
        with open(log, encoding="utf-8", errors="replace") as file:
            text = file.read()
        true(cluster.shown["secret_key"] not in text and secret not in text, f"a secret is in {log}")
    time.sleep(max(0, made + 61 - time.monotonic()))
    nodes = known_nodes(cluster)
    has(cluster.join("gateway", ended, *gateway, data=os.path.join(cluster.base, "late")), "the token has expired", "an expired token")
    equal(known_nodes(cluster), nodes, "nodes after a late join")
    refusals = [line for line in cluster.log_of("voter1").splitlines() if "event=join_refused" in line or "event=rpc_refused" in line]
    for reason in ("unknown to this cluster", "used by another process", "has expired", "unknown ca"):
        true(any(reason in line and "peer=local:" in line for line in refusals), f"no refusal '{reason}' with its peer: {refusals}")
    for process in cluster.state()["processes"]:  # all but the first voter were started with --token
        with open(f"/proc/{process['pid']}/cmdline", encoding="utf-8") as file:
            true("cairn-token" not in file.read(), f"the command line of {process['name']} has a token")
        with open(f"/proc/{process['pid']}/limits", encoding="utf-8") as file:
            core = [line.split() for line in file if line.startswith("Max core file size")]
        true(core[0][4] in ("0", "1"), f"core dumps of {process['name']}: {core}")  # 1: where a program takes them
    # At rest: the root key in the file of its own, of mode 0600 (and in this cluster's own notes), a token's secret nowhere.
    held = {os.path.basename(path) for path in files_with(cluster.base, cluster.shown["secret_key"].encode())}
    equal(held, {"credentials", "cluster.json"}, "files that hold the secret key")
    for form in (secret.encode(), bytes.fromhex(secret)):
        equal(list(files_with(cluster.base, form)), [], "files that hold a token's secret")
    for name in ("node.key", "credentials", "identity"):
        equal(os.stat(os.path.join(stranger, name)).st_mode & 0o777, 0o600, f"mode of {name}")
    voter = ("--listen", f"127.0.0.1:{ports[0]}", "--admin-listen", f"127.0.0.1:{ports[1]}")
    has(cluster.join("metadata", head + ".metadata." + secret_and_hash, *voter, data=os.path.join(cluster.base, "voter")),
        "another role", "a gateway's token for a voter")
    has(cluster.output("disk", "replace", cluster.base, status=1), "specify the disk", "disk replace of a cluster, without --for")
    # The port of the other processes: no TLS, no word.
    with socket.create_connection((cluster.voter.split(":")[0], int(cluster.voter.split(":")[1])), PATIENCE_SECONDS) as plain:
        plain.sendall(b"GET / HTTP/1.1\r\nHost: a\r\n\r\n")
        try:
            answer = plain.recv(4096)
        except ConnectionError:
            answer = b""
        true(b"HTTP" not in answer, f"plain text was answered: {answer}")


def files_with(folder, secret):
    for base, _, names in os.walk(folder):
        for path in (os.path.join(base, name) for name in names):
            with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:  # tables come and go
                if secret in file.read():
                    yield path


def of_another_cluster(folder):
    """The directory of a `cairn server` that has run."""
    path = os.path.join(folder, "foreign")
    other = subprocess.Popen([BINARY, "server", "--s3-listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0", path],
                             stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
    has(other.stdout.readline(), "Cairn", "the banner of a server")
    other.terminate()
    equal(other.wait(60), 0, "end of the server")
    return path


def a_copy_of_a_live_process_is_refused(_world):
    with_cluster(copies, nodes=3, disks=1, gateways=1)


def copies(cluster):
    """Started elsewhere from a copy of --data, each has key, certificate and id of a process that runs."""
    fill(cluster, "a")
    before = known_nodes(cluster)
    ports = [f"127.0.0.1:{port}" for port in free_ports(2)]
    for name, more in (("node1", []), ("voter1", ["--admin-listen", ports[1]])):
        process = cluster.process(name)
        folder = os.path.join(cluster.base, f"copy-of-{name}")
        shutil.copytree(process["data"], folder, ignore=shutil.ignore_patterns("metadata"))  # that changes while it is copied
        dirs = [f"{folder}-disk"] if process["dirs"] else []
        argv = [BINARY, process["role"], "--data", folder, "--listen", ports[0], *more, *dirs]
        for _ in range(2):  # the first attempt leaves nothing that lets the second one pass
            has(said(argv), [f"runs at {process['listen']}", "copy"], f"a copy of {name}")
        refusal = [line for line in cluster.log_of(name).splitlines() if "own node id" in line]
        true(refusal and "peer=local:" in refusal[0], f"{name} does not say whom it has refused: {refusal}")
    equal(known_nodes(cluster), before, "nodes")
    # Nobody listens for a gateway's id: the voter hears that there are two, says so, and goes on with the first.
    gateway = cluster.process("gateway1")
    folder = os.path.join(cluster.base, "copy-of-gateway1")
    shutil.copytree(gateway["data"], folder)
    second = subprocess.Popen([BINARY, "gateway", "--data", folder, "--s3-listen", ports[0], "--admin-listen", ports[1]],
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        cluster.await_log("voter1", "node_id_in_use")
    finally:
        second.terminate()
        equal(second.wait(60), 0, "end of the second gateway")
    check(cluster, "a")
    equal(cluster.ask("fsck")["clean"], True, "fsck")


def a_gateway_joins_by_its_file(_world):
    """All from the configuration: the token's file is needed once, and no command line has the token."""
    with_cluster(joins_by_file, nodes=3, disks=2, gateways=1)


def joins_by_file(cluster):
    ports = [str(port) for port in free_ports(2)]
    config, secret, data = (os.path.join(cluster.base, name) for name in ("cairn.ini", "token", "by-file"))
    with open(config, "w", encoding="utf-8") as f:
        f.write(f"[common]\njoin = {cluster.voter}\n[gateway]\ndata = {data}\ntoken-file = {secret}\n"
                f"s3-listen = 127.0.0.1:{ports[0]}\nadmin-listen = 127.0.0.1:{ports[1]}\n[metadata]\nanother = role\n")
    argv = [BINARY, "gateway", "--config", config]
    refused = subprocess.run(argv, capture_output=True, text=True, timeout=60, check=False)
    equal(refused.returncode, 1, f"without the token's file: {refused.stderr}")
    has(refused.stderr, [data, "has not joined"], "without the token's file")
    with open(secret, "w", encoding="utf-8") as f:
        f.write(cluster.ask("token", "create", "--role", "gateway")["token"] + "\n")
    for _ in range(2):
        process = subprocess.Popen(argv, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        try:
            has(process.stdout.readline(), "runs", "the gateway")
            with open(f"/proc/{process.pid}/cmdline", encoding="utf-8") as f:
                true("cairn-token" not in f.read(), "the token is on the command line")
        finally:
            process.terminate()
            equal(process.wait(60), 0, "exit status")
        if os.path.exists(secret):
            os.remove(secret)


def a_node_joins_anew_with_its_disks(_world):
    with_cluster(joins_anew, nodes=3, disks=2, gateways=1)


def disks_of_a_live_node_are_refused(cluster):
    """A newcomer offers copies of node2's disks while node2 goes on sending heartbeats."""
    dirs = cluster.process("node2")["dirs"]
    copied = [os.path.join(cluster.base, f"copied-disk{number}") for number in range(len(dirs))]
    cluster.tool("stop", "node2")
    for source, target in zip(dirs, copied):
        subprocess.run(["cp", "-a", source, target], check=True)
    cluster.tool("start", "node2")
    started = time.monotonic()
    until("the voter hears node2 again", lambda: cluster.heartbeat_ages()["node2"] + 1 < time.monotonic() - started)
    cluster.await_disks(6)
    token = cluster.ask("token", "create", "--role", "storage-node")["token"]
    argv = [BINARY, "storage-node", "--data", os.path.join(cluster.base, "newcomer"), "--name", "newcomer", "--listen",
            f"127.0.0.1:{free_ports(1)[0]}", "--join", cluster.voter, "--token", token, *copied]
    with open(os.path.join(cluster.base, "newcomer.log"), "wb") as log:
        newcomer = subprocess.Popen(argv, stdout=log, stderr=log)
    try:
        until("the voter decides about the disks",
              lambda: any(event in cluster.log_of("voter1") for event in ("disk_refused", "disk_moves")))
        await_checks(cluster.process("voter1")["admin"], "cairn_map_checks_total")
        true("disk_moves" not in cluster.log_of("voter1"), "the disks were taken from a node that is not silent")
    finally:
        newcomer.terminate()
        equal(newcomer.wait(60), 0, "end of the newcomer")
    until("the newcomer is silent", lambda: cluster.heartbeat_ages()["newcomer"] > SILENT_S)
    cluster.output("node", "remove", "newcomer")


def joins_anew(cluster):
    fill(cluster, "a")
    equal(cluster.status()["degraded_stripes"], 0, "degraded at first")
    before = sorted(disk["id"] for disk in cluster.ask("disk", "list")["disks"])
    disks_of_a_live_node_are_refused(cluster)
    cluster.tool("kill", "node2")
    path = os.path.join(cluster.base, "c", "cluster.json")
    with open(path, encoding="utf-8") as file:
        state = json.load(file)
    for process in state["processes"]:
        if process["name"] == "node2":
            process.update(data=process["data"] + "-anew", joined=False)
    with open(path, "w", encoding="utf-8") as file:
        json.dump(state, file)
    cluster.tool("start", "node2")
    until("both disks have moved", lambda: cluster.log_of("voter1").count("disk_moves") >= 2)
    cluster.await_disks(6)
    cluster.await_whole()
    equal(sorted(disk["id"] for disk in cluster.ask("disk", "list")["disks"]), before, "disks")
    cluster.await_map()
    check(cluster, "a")
    fill(cluster, "b")
    check(cluster, "b")
    status = cluster.status()
    equal((status["state"], status["degraded_stripes"]), ("ok", 0), "status at the end")
    # The disks serve, and not only the others: with another node gone everything is still there.
    cluster.tool("kill", "node3")
    check(cluster, "a")
    check(cluster, "b")


def a_node_is_drained_and_removed(_world):
    with_cluster(drained, nodes=7, disks=1, gateways=1, voters=3)


def drained(cluster):
    fill(cluster, "a")
    cluster.await_whole()
    homes = cluster.homes()
    node = homes[next(iter(cluster.extents("a")))["shards"][0]["disk"]]  # one that holds something
    has(cluster.output("node", "remove", node, status=1), "drain", "removing a node that holds shards")
    has(cluster.output("node", "drain", "nobody", status=1), "no storage node", "draining nobody")
    dry = cluster.ask("node", "drain", node, "--dry-run")
    true(dry["dry_run"] and dry["shards_to_move"] > 0 and dry["bytes_to_move"] > 0, f"what draining would move: {dry}")
    domains = dry["failure_domains"]
    lopsided = node not in ("node1", "node4", "node7")  # they are zone 1; without one of the others three of six nodes are in it
    equal((domains["zone"]["exposed_after"], "zone" in domains["breaks"], domains["node"]["most_after"]),
          (domains["groups"] if lopsided else 0, lopsided, 1), f"failure domains without {node}")
    states = {n["name"]: n["state"] for n in cluster.ask("node", "list")["nodes"]}
    equal(states[node], "in", "state after a dry run")
    said = cluster.output("node", "drain", node)
    equal("will not tolerate the loss of one zone" in said, lopsided, f"the drain's own warning in {said!r}")
    fill(cluster, "b")
    cluster.await_nothing_on({node}, "a")
    cluster.await_nothing_on({node}, "b")
    cluster.await_whole()
    has(cluster.output("node", "remove", node, status=1), "running", "removing a node that runs")
    cluster.tool("stop", node)
    until(f"{node} is silent", lambda: cluster.heartbeat_ages()[node] > SILENT_S)
    cluster.output("node", "remove", node)
    # It returns with all that it had: nobody hears it, it says so, and nothing changes.
    nodes = cluster.ask("node", "list")["nodes"]
    cluster.tool("start", node, must=False)
    cluster.await_log(node, "this node was removed from the cluster")
    voters = [name for name in ("voter1", "voter2", "voter3") if "this node was removed from the cluster" in cluster.log_of(name)]
    true(voters, "no voter says whom it has refused")
    has(next(line for line in cluster.log_of(voters[0]).splitlines() if "this node was removed" in line), "peer=", "the refusal")
    equal({n["name"]: n["state"] for n in cluster.ask("node", "list")["nodes"]},
          {n["name"]: n["state"] for n in nodes}, "nodes after the removed one came back")
    cluster.tool("stop", node, must=False)
    check(cluster, "a")
    check(cluster, "b")
    cluster.await_whole()
    equal(cluster.ask("fsck")["clean"], True, "fsck")


def two_operators_change_the_cluster_at_once(_world):
    with_cluster(two_operators, nodes=7, disks=1, gateways=1, voters=3)


def two_operators(cluster):
    """Of seven disks one can go: whichever comes second is told why not, wherever either has asked."""
    admins = cluster.admin.split(",")
    for _ in range(5):
        asked = [subprocess.Popen([BINARY, "node", "drain", f"node{number}", "--admin", admins[number]], text=True,
                                  env=dict(os.environ, **cluster.key_variables), stdout=subprocess.PIPE, stderr=subprocess.PIPE)
                 for number in (1, 2)]
        said_by = [process.communicate(timeout=60) for process in asked]
        equal(sorted(process.returncode for process in asked), [0, 1], f"two drains at once: {said_by}")
        loser = [process.returncode for process in asked].index(1)
        has(said_by[loser][1], "5 disks would be left", "the second drain")
        equal([n["name"] for n in known_nodes(cluster) if n["state"] == "draining"], [f"node{2 - loser}"], "what drains")
        cluster.output("node", "in", f"node{2 - loser}")
    for number in (1, 2):
        lines = [line for line in cluster.log_of(f"voter{number + 1}").splitlines() if "event=admin_change" in line and "draining" in line]
        true(len(lines) == 5 and all("peer=127.0.0.1:" in line for line in lines), f"who asked voter{number + 1}: {lines}")


REPAIR_WAIT_S = 6


def lost_disks_are_rebuilt(_world):
    with_cluster(disks_are_lost, nodes=6, disks=2, gateways=1, repair_wait=f"{REPAIR_WAIT_S}s")


def disks_are_lost(cluster):
    fill(cluster, "a")
    equal(cluster.status()["degraded_stripes"], 0, "degraded at first")
    disks = cluster.ask("disk", "list")["disks"]
    # An empty disk at a known node takes the places of the one that was there, once that one is given up.
    node = cluster.process("node1")
    cluster.tool("kill", "node1")
    for name in os.listdir(node["dirs"][0]):
        path = os.path.join(node["dirs"][0], name)
        shutil.rmtree(path) if os.path.isdir(path) else os.remove(path)
    cluster.tool("start", "node1")
    cluster.await_log("voter1", "disk_taken_over")
    cluster.await_whole()
    now = cluster.ask("disk", "list")["disks"]
    equal(len(now), len(disks), "disks")
    equal(len({disk["id"] for disk in now} - {disk["id"] for disk in disks}), 1, "new disks")
    equal(cluster.log_of("voter1").count("repair_failed"), 0, "failed repairs")
    check(cluster, "a")
    # A silent node: its shards are made again on the others after the wait, on disks of other nodes.
    given_up = cluster.log_of("voter1").count("disk_given_up")
    killed = time.monotonic()
    cluster.tool("kill", "node2")
    until("a disk is given up", lambda: cluster.log_of("voter1").count("disk_given_up") > given_up)
    true(time.monotonic() - killed >= REPAIR_WAIT_S, "disks given up before the wait is over")
    cluster.await_nothing_on({"node2"}, "a")
    cluster.await_whole()
    fill(cluster, "b")
    for extent in list(cluster.extents("a")) + list(cluster.extents("b")):
        at = [cluster.homes()[shard["disk"]] for shard in extent["shards"]]
        true(max(at.count(name) for name in at) <= 2, f"more shards on a node than parity: {at}")
    # And back: its disks take part again, with nothing lost.
    cluster.tool("start", "node2")
    cluster.await_log("voter1", "disk_back")
    cluster.await_disks(12)
    cluster.await_whole()
    check(cluster, "a")
    check(cluster, "b")
    # Half of the nodes are silent: that is no loss of disks.
    for name in ("node3", "node4", "node5"):
        cluster.tool("kill", name)
    cluster.await_log("voter1", "repair_held")
    given_up = cluster.log_of("voter1").count("disk_given_up")
    await_checks(cluster.process("voter1")["admin"], "cairn_map_checks_total")
    equal(cluster.log_of("voter1").count("disk_given_up"), given_up, "disks given up while half of the nodes are silent")
    for name in ("node3", "node4", "node5"):
        cluster.tool("start", name)
    cluster.await_disks(12)
    cluster.await_whole()
    check(cluster, "a")
    check(cluster, "b")


def known_nodes(cluster):
    """All that is told of the nodes but when they were last heard of, which is another number with each look."""
    return [{key: value for key, value in node.items() if key != "heartbeat_age_seconds"}
            for node in cluster.ask("node", "list")["nodes"]]


def said(argv):
    """What a process that must be refused says."""
    done = subprocess.run(argv, capture_output=True, text=True, timeout=60, check=False)
    equal(done.returncode, 1, f"{argv[1]}: {done.stderr}")
    return done.stderr


def a_cluster_is_made_once(_world):
    folder = scratch.make("cairn-cluster-")
    data = os.path.join(folder, "data")
    voter, node = (f"127.0.0.1:{port}" for port in free_ports(2))
    argv = [BINARY, "cluster", "init", "--data", data, "--listen", voter]
    try:
        with exclusive("the default ports"), contextlib.ExitStack() as stack:
            with contextlib.suppress(OSError):  # in use by somebody else: as good
                stack.enter_context(socket.create_server(("127.0.0.1", 9001)))
            done = subprocess.run(argv, capture_output=True, text=True, timeout=60, check=False)  # it serves nothing there
        equal(done.returncode, 0, done.stderr)
        has(done.stdout, ["access key", "secret key", "4+2"], "cluster init")
        for name in ("ca.key", "node.key", "credentials", "identity"):
            equal(os.stat(os.path.join(data, name)).st_mode & 0o777, 0o600, f"mode of {name}")
        with open(os.path.join(data, "identity"), "rb") as file:
            identity = file.read()
        again = subprocess.run(argv, capture_output=True, text=True, timeout=60, check=False)
        equal(again.returncode, 1, "a second init")
        has(again.stderr, "belongs to a cluster already", "a second init")
        with open(os.path.join(data, "identity"), "rb") as file:
            equal(file.read(), identity, "the identity after a refused init")
        moved = subprocess.run([BINARY, "storage-node", "--data", data, "--listen", "127.0.0.1:0", folder], capture_output=True,
                               text=True, timeout=60, check=False)
        equal(moved.returncode, 2, "a port of 0")
        for words, text in ((["gateway", "--data", data], "belongs to a metadata"),
                            (["gateway", "--data", os.path.join(folder, "new")], "--join and --token"),
                            (["metadata", "--data", data], "--listen"),
                            (["storage-node", "--data", data, "--listen", node], "directory"),
                            (["metadata", "--data", data, "--listen", voter, "x"], "unexpected argument")):
            if words[0] == "gateway":
                words += ["--s3-listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0"]
            refused = subprocess.run([BINARY, *words], capture_output=True, text=True, timeout=60, check=False)
            true(refused.returncode in (1, 2), f"{words}: {refused.returncode}")
            has(refused.stderr, text, str(words))
    finally:
        scratch.remove(folder)


def root_keys_are_changed(_world):
    with_cluster(root_keys, nodes=3, disks=1, gateways=1)


def root_keys(cluster):
    """Each process that has them is started once with the new ones; users' keys stay good."""
    ann = cluster.ask("user", "create", "ann", "--policy", "readwrite")
    old = cluster.s3()
    equal(old.make_bucket("bucket").status, 200, "make bucket")
    new = {"CAIRN_ROOT_ACCESS_KEY": "NEWROOT", "CAIRN_ROOT_SECRET_KEY": "new-secret-of-the-test"}
    os.environ.update(new)
    try:
        for name in ("voter1", "gateway1"):
            cluster.tool("restart", name)
            cluster.await_log(name, "root_keys_rotated")
    finally:
        for name in new:
            del os.environ[name]
    former, cluster.keys = cluster.keys, tuple(new.values())
    for _ in range(2):
        equal(cluster.s3().get("bucket", "none").status, 404, "the new keys at the gateway")
        equal(cluster.status()["buckets"], 1, "the new keys at the voter")
        equal(cluster.s3(*former).get("bucket", "none").status, 403, "the old keys at the gateway")
        equal(cluster.s3(ann["access_key"], ann["secret_key"]).request("GET", "/").status, 200, "a user's keys")
        for name in ("voter1", "gateway1"):  # later starts need no environment
            cluster.tool("restart", name)


def a_gateway_ends_while_a_node_hangs(_world):
    with_cluster(hanging, nodes=6, disks=1, gateways=1)


def hanging(cluster):
    """Reads went on without the node; what it was asked ends with the gateway (a build with ASan shows whether it does so well)."""
    fill(cluster, "a")
    cluster.tool("stop", "gateway1")
    gateway = cluster.spawn("gateway1")
    node = cluster.process("node1")["pid"]
    try:
        true(cluster.ready("gateway1"), "the gateway is not ready")
        check(cluster, "a")
        freeze(node)
        s3 = cluster.s3()
        headers = s3.sign("PUT", "/bucket/cut", "", {"content-length": str(64 << 20)}, "UNSIGNED-PAYLOAD")
        s3.connect().sendall(s3.head("PUT", "/bucket/cut", headers) + bytes(4 << 20))
        s3.close()  # the nodes are to forget its shards once each has answered
        check(cluster, "a")
        gateway.terminate()
        equal(gateway.wait(60), 0, "exit status")
    finally:
        os.kill(node, signal.SIGCONT)
        gateway.kill()
        gateway.wait()


AHEAD = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <time.h>
int clock_gettime(clockid_t clock, struct timespec *now)
{
    int (*real)(clockid_t, struct timespec *) = (int (*)(clockid_t, struct timespec *))dlsym(RTLD_NEXT, "clock_gettime");
    int rc = real(clock, now);
    now->tv_sec += clock == CLOCK_REALTIME ? 200 : 0;
    return rc;
}
"""


def a_clock_that_runs_away_is_told(_world):
    with_cluster(runaway, nodes=3, disks=1, gateways=2)


def runaway(cluster):
    """Long before its clients are refused."""
    library = os.path.join(cluster.base, "ahead.so")
    built = subprocess.run(["cc", "-shared", "-fPIC", "-x", "c", "-o", library, "-", "-ldl"], input=AHEAD, text=True,
                           capture_output=True, check=False)
    equal(built.returncode, 0, built.stderr)
    equal(cluster.status()["clocks_off"], [], "at first")
    cluster.tool("stop", "gateway2")
    os.environ["LD_PRELOAD"] = library
    try:
        gateway = cluster.spawn("gateway2")
    finally:
        del os.environ["LD_PRELOAD"]
    try:
        true(cluster.ready("gateway2"), "the gateway is not ready")
        off = until("status names a clock that is off", lambda: cluster.status()["clocks_off"])
        true(len(off) == 1 and off[0]["node"] == "gateway2" and 198 <= off[0]["seconds"] <= 202, f"clocks: {off}")
        has(cluster.output("status", "--verbose"), "gateway2 is", "status")
        for name, words in (("gateway1", "ready\n"), ("gateway2", "ready\nclock: ")):
            with urllib.request.urlopen(f"http://{cluster.process(name)['admin']}/readyz", timeout=PATIENCE_SECONDS) as reply:
                has(reply.read().decode(), words, f"/readyz of {name}")
        equal(cluster.gateway_s3(1).make_bucket("bucket").status, 200, "it serves all the same")
    finally:
        gateway.terminate()
        equal(gateway.wait(60), 0, "end of the gateway")
    cluster.tool("start", "gateway2")


CASES = {case.__name__: case for case in (a_cluster_is_made_once, who_may_join, a_copy_of_a_live_process_is_refused,
                                             a_gateway_joins_by_its_file, a_gateway_ends_while_a_node_hangs,
                                             root_keys_are_changed, a_clock_that_runs_away_is_told,
                                             a_node_joins_anew_with_its_disks, lost_disks_are_rebuilt,
                                             two_operators_change_the_cluster_at_once,
                                             a_node_is_drained_and_removed,
                                             certificates_are_renewed_under_traffic,
                                             nodes_gateways_and_the_voter_are_lost)}

if __name__ == "__main__":
    run_cases("cluster", CASES)
