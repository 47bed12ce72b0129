#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""A real Prometheus scrapes real stores: panels have numbers after load, alerts are silent then, and each fires in a staged fault.

    tests/monitoring/run_watch.py [CASE...]

Windows, `for` and thresholds that are times are shortened (watch_world.py); nothing else of the rules is changed. Small disks are tmpfs,
for root. CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import concurrent.futures
import contextlib
import inspect
import json
import math
import os
import re
import resource
import shutil
import signal
import subprocess
import time

from tests.cluster.cluster_world import Cluster, leader_of
from tests.events.event_world import Hook, configure, rule
from tests.harness import past_program
from tests.harness.cluster_store import Machines
from tests.harness.paths import binary
from tests.harness.ports import free_port
from tests.harness.preload import shifted_clock
from tests.harness.s3http import S3
from tests.harness.server_world import NeedsPrivilege, equal, erase, has, run_cases, true
from tests.harness.waiting import until
from tests.jobs.lifecycle import expires, rule as lifecycle_rule, rules_put
from tests.monitoring.logs import deletion, document, log_to
from tests.monitoring.watch_world import WAIT_S, Prometheus, alert_names, dashboards, filled, read, write, written
from tests.replication import replica_world
from tests.replication.replica_world import Partner
from tests.server.overload import slow_syncs
from tests.upkeep.scrub import flip

NOT_STAGED = {"CairnMetadataDiskSlow", "CairnScrubLate", "CairnScrubOverdue", "CairnMediumRefusesWrites", "CairnHttpsCertificateEnds",
              "CairnKeyServiceFails", "CairnTierFails", "CairnTierDamaged", "CairnTierDeletionsStopped", "CairnLinksFail",
              "CairnGatewayCutOff", "CairnMetadataBackupBehind", "CairnRemoteBackupOld", "CairnZoneOffline",
              "CairnWitnessOffline"}  # see rules_test.yml
OLDER_COMMIT = "3f989965"  # the last one without the metrics that came with the dashboards
QUIET_S = 100              # longer than any shortened window, threshold and `for` together
MARKUP = '<b>"x\\<script>'
MIB = 1 << 20


def ok(answer):
    true(answer.status in (200, 204), f"{answer}")


def admin(up):
    return [f"127.0.0.1:{up.admin_port}"]


def processes(cluster):
    return json.loads(read(cluster.base, "c", "cluster.json"))["processes"]


def admins(cluster):
    return [process["admin"] for process in processes(cluster) if process["role"] != "storage-node"]


@contextlib.contextmanager
def cluster_of(options=None, **sizes):
    """options: more words for the processes of a role."""
    cluster = Cluster(voters=3, disks=1, **sizes)
    try:
        if options:
            cluster.tool("down")
            state = json.loads(read(cluster.base, "c", "cluster.json"))
            for process in state["processes"]:
                process["options"] = options.get(process["role"], [])
            write(os.path.join(cluster.base, "c", "cluster.json"), json.dumps(state))
            cluster.tool("up")
        yield cluster
    finally:
        cluster.close()


def bench(world, keys, url, *words):
    return subprocess.Popen([binary(), "bench", *words, "--endpoint", url], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                            env=world.environment({"CAIRN_ACCESS_KEY": keys[0], "CAIRN_SECRET_KEY": keys[1]}))


# ---- all is well ----

def panels_without_numbers(prometheus, store):
    """Graphs are asked over a range, as Grafana does. The line of each alert that fires is no line here."""
    lacking, now = [], time.time()
    for name, dashboard in dashboards(prometheus.folder).items():
        for panel in dashboard["panels"]:
            for target in panel["targets"]:
                query = filled(target["expr"], store)
                rows = (prometheus.ask("query", query=query) if target["instant"] else
                        prometheus.ask("query_range", query=query, start=now - 300, end=now, step=2))["result"]
                numbers = [row for row in rows if any(math.isfinite(float(value)) for _, value in row.get("values") or [row["value"]])]
                if not numbers and target["legendFormat"] != "{{alertname}}":
                    lacking.append(f"{name}: {panel['title']}: {target['legendFormat']}")
                true(not target["instant"] or len(rows) <= 1, f"{name}: {panel['title']} has more than one figure: {rows}")
    return lacking


def tenant_begin(ask, url, far):
    """ann with all that a tenant may have, events and a second site. Returns her client."""
    made = ask("user", "create", "ann", "--policy", "readwrite")
    ask("quota", "set", "account", "ann", "--size", "10MiB")
    ask("rate", "set", "account", "ann", "--requests", "20")
    host, port = url.removeprefix("http://").split(":")
    ann = S3(host, int(port), made["access_key"], made["secret_key"])
    until("ann is known", lambda: ann.make_bucket("hers").status == 200)
    ok(document(ann, "/hers", "id=all&metrics=", "<MetricsConfiguration><Id>all</Id></MetricsConfiguration>"))
    arn = ask("target", "add", "hook", "webhook", Hook().url)["arn"]
    until("the target is known", lambda: configure(ann, "hers", rule(arn)).status == 200)
    ask("remote", "add", "far", far.url, f"access-key={far.keys[0]}", f"secret-key={far.keys[1]}")
    ask("site", "add", "far")
    for i in range(4):
        ok(ann.put("hers", f"k{i}", bytes(MIB)))
    return ann


def a_quiet_night(world):
    """A cluster and a `cairn server`, each with a stand-by, in one Prometheus. Clients' own errors and a rate's SlowDown are no alert."""
    named = ["--metrics-names"]
    voter = [*named, "--cost-per-gib-month", "0.5", "--fsck-every", "15s"]
    far, alone, near = (Partner(world, name, *voter) for name in ("far", "alone", "near"))
    with cluster_of({"metadata": voter, "gateway": named}, nodes=3, gateways=2) as cluster:
        def of_cluster(*words):
            return cluster.ask(*words)
        stores = {"main": (of_cluster, cluster.shown["gateways"], cluster.keys, far),
                  "alone": (alone.ask, [alone.url], alone.keys, near)}
        with Prometheus(world, main=admins(cluster), alone=admin(alone), far=admin(far)) as prometheus:
            anns = []
            for ask, urls, keys, stand_by in stores.values():
                anns.append(tenant_begin(ask, urls[0], stand_by))
                for url in urls:
                    words = ("mixed", "--size", "100KiB", "--objects", "50", "--concurrency", "2", "--duration", "4s", "--bucket", "load")
                    equal(bench(world, keys, url, *words).wait(), 0, "cairn bench")
                ask("batch", "verify", "s3://hers")
            end, statuses = time.monotonic() + QUIET_S, set()
            while time.monotonic() < end:
                for ann in anns:
                    statuses |= {ann.stat("hers", f"k{i % 5}").status for i in range(30)}
                    statuses.add(ann.request("GET", "/hers", "analytics=").status)
                time.sleep(0.5)
            true(statuses >= {200, 404, 503}, f"answers: {statuses}")
            for store in stores:
                until(lambda store=store: f"all panels of {store} have numbers: {panels_without_numbers(prometheus, store)}",
                      lambda store=store: not panels_without_numbers(prometheus, store), WAIT_S)
                figures = [prometheus.panel(dashboard, title, store=store) for dashboard, title in (
                    ("overview", "Objects"), ("overview", "Stored"), ("disks", "Disks in service"), ("metadata", "Leaders"), ("tenant", "Stored"),
                    ("tenant", "Monthly cost"), ("tenant", "Quota used"), ("disks", "In service"))]
                equal(figures, [[4], [4 * MIB], [3], [1], [4 * MIB], [4 / 1024 * 0.5], [0.4], [1, 1, 1]], f"nothing of {store} counts twice")
                equal(len(prometheus.query(f'{{__name__=~"cairn:.*",cairn="{store}"}}')), 5, "signals")
                has(prometheus.notice(store), "Every process answers")
            prometheus.fires("CairnNoMachineTolerance")  # all processes of the cluster share this machine
            equal([alert["labels"]["cairn"] for alert in prometheus.firing("CairnNoMachineTolerance")], ["main"], "stores with that alert")
            prometheus.silent(*set(alert_names(written(world))) - {"CairnNoMachineTolerance"})


def machines_are_scraped_on_both_paths(world):
    """One of the four has no voter."""
    cluster = Machines(4, args=["--metrics-names", "--cost-per-gib-month", "0.5", "--fsck-every", "15s"], world=world).start()
    with Prometheus(world, main=cluster.gateway_admins, machines=cluster.gateway_admins) as prometheus:
        ann = tenant_begin(cluster.ask, cluster.url, Partner(world, "far"))
        equal(bench(world, cluster.keys, cluster.url, "mixed", "--size", "100KiB", "--objects", "50", "--concurrency", "2", "--duration",
                    "4s").wait(), 0)
        cluster.ask("batch", "verify", "s3://hers")

        def lacking():
            for i in range(60):
                ann.stat("hers", f"k{i % 5}")
            return panels_without_numbers(prometheus, "main")
        until(lambda: f"all panels have numbers: {lacking()}", lambda: not lacking(), WAIT_S, pause_seconds=2)
        equal([prometheus.panel("disks", "Disks in service"), prometheus.panel("metadata", "Leaders")], [[8], [1]], "nothing counts twice")
        equal(len(prometheus.query("count by (instance) (cairn_process_info)")), 7, "names of gateways and voters")
        has(prometheus.notice(), "Every process answers")
        prometheus.silent()
        leader = next(name for name, machine in cluster.listed().items() if machine["metadata"] == "leader")
        equal(cluster.running[leader].stop(), 0, "exit status")
        has(prometheus.fires("CairnProcessDown")[0], cluster.gateway_admins[cluster.names.index(leader)])
        prometheus.fires("CairnDiskDown")
        prometheus.fires("CairnMetadataBehind")
        prometheus.ends("CairnNoLeader")


# ---- faults ----

def a_cluster_loses_processes(world):
    with cluster_of(nodes=4, gateways=2) as cluster, Prometheus(world, main=admins(cluster)) as prometheus:
        s3 = cluster.s3()
        ok(s3.make_bucket("bucket"))
        prometheus.silent("CairnProcessDown", "CairnDiskDown", "CairnRepairStalls")
        cluster.tool("kill", "gateway2")
        equal(prometheus.fires("CairnProcessDown"), [f"{cluster.process('gateway2')['admin']} does not answer Prometheus."], "summaries")
        has(prometheus.notice(), "A process does not answer")
        cluster.tool("start", "gateway2")
        prometheus.ends("CairnProcessDown")

        cluster.tool("kill", "node1")
        equal(prometheus.fires("CairnDiskDown"), [f"The disk node1:{cluster.process('node1')['dirs'][0]} is out of service."], "summaries")
        ok(s3.put("bucket", "weak", bytes(MIB)))
        prometheus.fires("CairnRepairStalls")
        prometheus.silent("CairnWritesRefused", "CairnRequestsFail", "CairnMetadataBehind")
        for name in ("node2", "node3"):
            cluster.tool("kill", name)
        prometheus.fires("CairnWritesRefused")

        def put():
            with contextlib.closing(cluster.s3()) as client:
                return client.put("bucket", "k", bytes(MIB)).status

        # A PUT waits 20 seconds for disks, which is longer than the shortened window. So the PUTs must overlap.
        with concurrent.futures.ThreadPoolExecutor(64) as pool:
            puts = []
            prometheus.fires("CairnRequestsFail", lambda: puts.append(pool.submit(put)))
        equal({each.result() for each in puts}, {503}, "the statuses of the PUTs")
        cluster.tool("up")
        prometheus.ends("CairnDiskDown", "CairnWritesRefused", "CairnRequestsFail", "CairnRepairStalls")

        first = leader_of(cluster)["name"]
        cluster.tool("kill", first)
        prometheus.fires("CairnMetadataBehind")
        prometheus.silent("CairnNoLeader", "CairnLeaderChangesOften", "CairnStoreDown")
        cluster.tool("kill", leader_of(cluster)["name"])
        prometheus.fires("CairnNoLeader")
        cluster.tool("up")
        prometheus.ends("CairnNoLeader", "CairnMetadataBehind")
        prometheus.fires("CairnLeaderChangesOften", lambda: cluster.tool("restart", leader_of(cluster)["name"]))
        cluster.tool("down")
        prometheus.fires("CairnStoreDown")
        has(prometheus.notice(), "No process of this store answers")


def certificates_are_short(world):
    with cluster_of(nodes=2, gateways=1, life="10d") as cluster, Prometheus(world, main=admins(cluster)) as prometheus:
        has(prometheus.fires("CairnCertificateEnds")[0], "expires in 9d 23h")


def the_authority_is_old(world):
    data, listen, admin_address = os.path.join(world.base, "voter"), f"127.0.0.1:{free_port()}", f"127.0.0.1:{free_port()}"
    subprocess.run([binary(), "cluster", "init", "--data", data, "--listen", listen], capture_output=True, check=True,
                   env={**os.environ, **shifted_clock(world.base, -3550 * 86400)})
    with subprocess.Popen([binary(), "metadata", "--data", data, "--listen", listen, "--admin-listen", admin_address]) as voter:
        try:
            with Prometheus(world, main=[admin_address]) as prometheus:
                has(prometheus.fires("CairnAuthorityEnds")[0], "cairn ca rotate")
        finally:
            voter.kill()


def disks_fill_up(world):
    dirs = world.dirs(3)
    with contextlib.ExitStack() as mounts:
        for path in dirs:
            if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=600m", "tmpfs", path], capture_output=True, check=False).returncode != 0:
                raise NeedsPrivilege("a tmpfs cannot be mounted here")
            mounts.callback(subprocess.run, ["umount", "--lazy", path], check=True)
        up = world.up(dirs)
        s3 = up.s3()
        ok(s3.make_bucket("bucket"))
        with Prometheus(world, main=admin(up)) as prometheus:
            prometheus.silent()
            prometheus.fires("CairnStoreFillsUp", lambda: ok(s3.put("bucket", str(time.time()), bytes(MIB))))

            def fill_for(name, free_share):
                prometheus.silent(name)
                space = shutil.disk_usage(dirs[0])
                with open(os.path.join(dirs[0], name), "wb") as file:  # of another program
                    os.posix_fallocate(file.fileno(), 0, space.free - int(free_share * space.total))

            fill_for("CairnDiskNearlyFull", 0.09)
            [summary] = prometheus.fires("CairnDiskNearlyFull")
            has(summary, dirs[0])
            fill_for("CairnDiskFull", 0.02)
            [summary] = prometheus.fires("CairnDiskFull")
            has(summary, dirs[0])
            os.remove(os.path.join(dirs[0], "CairnDiskNearlyFull"))
            prometheus.ends("CairnDiskNearlyFull", "CairnDiskFull")


def data_is_damaged(world):
    """The names of the directories are markup."""
    dirs = [world.dir(MARKUP + name) for name in ("1", "2", "3")]
    up = world.up(dirs)
    s3 = up.s3()
    ok(s3.make_bucket("bucket"))
    ok(s3.put("bucket", "k", bytes(5 * MIB)))
    with Prometheus(world, main=admin(up)) as prometheus:
        prometheus.fires("CairnFsckLate")  # the first one comes after a day
        up.ask("fsck")
        prometheus.ends("CairnFsckLate")
        prometheus.silent("CairnDataUnreadable", "CairnFsckFindings", "CairnDiskDown")
        paths = {disk["id"]: disk["path"] for disk in up.ask("disk", "list")["disks"]}
        for shard in up.ask("explain", "bucket", "k")["extents"][0]["shards"][:2]:
            flip(paths[shard["disk"]], shard)
        up.ask("scrub", "start")
        prometheus.fires("CairnDataUnreadable")
        erase(dirs[2])
        equal(prometheus.fires("CairnDiskDown"), [f"The disk {dirs[2]} is out of service."], "summaries")
        true(up.cli("fsck")[0] != 0, "fsck finds nothing")
        prometheus.fires("CairnFsckFindings")


def the_metadata_is_away(world):
    up = world.up(world.dirs(7))
    mirrors = [mirror["path"] for mirror in up.status()["mirrors"] if mirror["state"] == "current"]
    with Prometheus(world, main=admin(up)) as prometheus:
        prometheus.silent()
        for path in mirrors:
            os.rename(path, path + ".away")
        prometheus.fires("CairnNotReady")
        for path in mirrors:
            os.rename(path + ".away", path)
        prometheus.ends("CairnNotReady")


def syncs_are_slow(world):
    env, set_seconds = slow_syncs(world)
    up = world.up(world.dirs(3), "--threads", "1", env=env)
    s3 = up.s3()
    ok(s3.make_bucket("bucket"))
    with Prometheus(world, main=admin(up)) as prometheus:
        prometheus.silent()
        set_seconds(2)
        prometheus.fires("CairnRequestsSlow", lambda: ok(s3.delete("bucket", "k")))
        prometheus.silent("CairnOverloaded")
        load = bench(world, (up.access, up.secret), f"http://127.0.0.1:{up.port}", "put", "--size", "1KiB", "--concurrency", "768",
                     "--duration", "5m")
        try:
            prometheus.fires("CairnOverloaded")
        finally:
            load.send_signal(signal.SIGKILL)
            load.wait()
        set_seconds(0)
        prometheus.ends("CairnOverloaded")


def limits_are_reached(world):
    up = world.up(world.dirs(1))
    s3 = up.s3()
    ok(s3.make_bucket("bucket"))
    up.ask("quota", "set", "bucket", "bucket", "--objects", "1")
    with Prometheus(world, main=admin(up)) as prometheus, contextlib.ExitStack() as connections:
        prometheus.silent()
        ok(s3.put("bucket", "k", b"x"))
        prometheus.fires("CairnQuotaFull")
        equal(prometheus.query("cairn_account_bytes or cairn_bucket_bytes"), [], "names without --metrics-names")
        resource.prlimit(up.process.pid, resource.RLIMIT_NOFILE, (500, 500))
        while len(os.listdir(f"/proc/{up.process.pid}/fd")) < 420:  # the alert fires above 400, and clients are refused from 438
            client = up.s3()
            connections.callback(client.close)
            ok(client.stat("bucket", "k"))
        prometheus.fires("CairnOpenFilesNearLimit")
        connections.close()
        prometheus.ends("CairnOpenFilesNearLimit")


def targets_fail(world):
    """The function is a mock of Lambda's Invoke."""
    hook, function = Hook(up=False), Hook(lambda *_: (200, {"x-amz-function-error": "Unhandled"}))
    up = world.up(world.dirs(1))
    s3 = up.s3()
    up.ask("journal", "limit", "--size", "64KiB")
    for bucket, element, words in (("hooked", "Queue", ("webhook", hook.url)), ("called", "CloudFunction", (
            "lambda", function.url.removesuffix("/hook"), "function=f", "access-key=AK", "secret-key=SK"))):
        ok(s3.make_bucket(bucket))
        ok(configure(s3, bucket, rule(up.ask("target", "add", bucket, *words)["arn"], element=element)))
    with Prometheus(world, main=admin(up)) as prometheus:
        prometheus.silent()
        ok(s3.put("called", "k", b""))
        prometheus.fires("CairnEventsPassedOver")
        ok(s3.put("hooked", "k", b""))
        prometheus.fires("CairnChangesWait")
        prometheus.silent("CairnJournalNearlyFull", "CairnChangesLost")
        for i in range(600):
            ok(s3.put("hooked", f"{i}", b""))
        prometheus.fires("CairnJournalNearlyFull")
        prometheus.fires("CairnChangesLost")
        hook.start()
        prometheus.ends("CairnChangesWait", "CairnJournalNearlyFull", "CairnChangesLost")


def remotes_fail(world):
    here, there, stand_by = (Partner(world, name) for name in ("here", "there", "stand-by"))
    for store in (here, there):
        replica_world.versioned(store.boto)
    there.boto.put_bucket_policy(Bucket="bucket", Policy=json.dumps({"Statement": [
        {"Effect": "Deny", "Principal": "*", "Action": "s3:PutObject", "Resource": "arn:aws:s3:::bucket/*"}]}))
    here.remote("there", there.url, there.keys)
    replica_world.replicate(here.s3(), replica_world.rule("there"))
    here.remote("far", stand_by.url, stand_by.keys)
    here.ask("site", "add", "far")
    with Prometheus(world, main=admin(here)) as prometheus:
        until("a cursor", lambda: prometheus.query("cairn_site_cursor_seconds > 0"))
        prometheus.silent()
        ok(here.s3().put("bucket", "k", b"x"))
        prometheus.fires("CairnReplicationFails")
        stand_by.stop()
        prometheus.fires("CairnSiteBehind")
        stand_by.start()
        prometheus.ends("CairnSiteBehind")


def bucket_remove(s3, bucket):
    for key in s3.list_all(bucket):
        ok(s3.delete(bucket, key))
    return s3.request("DELETE", f"/{bucket}").status == 204


def logs_lose_records(world):
    folder = world.dir("audit")
    up = world.up(world.dirs(1), "--audit-file", os.path.join(folder, "audit.json"), "--access-log-interval", "1s")
    s3 = up.s3()
    for bucket in ("bucket", "logs"):
        ok(s3.make_bucket(bucket))
    made = up.ask("user", "create", "ann", "--account", "root")  # who may do nothing: each key is refused at once, with a record
    ann, body = up.s3(made["access_key"], made["secret_key"]), deletion(*(f"{number:01000}" for number in range(1000)))
    with Prometheus(world, main=admin(up)) as prometheus:
        prometheus.silent()
        os.rename(folder, f"{folder}.away")
        prometheus.fires("CairnAuditLost", lambda: ok(document(ann, "/bucket", "delete=", body, "POST")))
        ok(log_to(s3, "bucket"))
        until("the target is gone", lambda: bucket_remove(s3, "logs"))
        prometheus.fires("CairnAccessLogLost", lambda: ok(s3.put("bucket", "k", b"")))


def the_clock_jumps(world):
    up = world.up(world.dirs(1))
    ok(up.s3().make_bucket("bucket"))
    rules_put(up.s3(), "bucket", lifecycle_rule("r", expires(30)))
    up.ask("lifecycle", "start", "bucket")
    until("the day is known", lambda: up.ask("bucket", "show", "bucket")["lifecycle_rules"]["pass_ended"])
    equal(up.stop(), 0, "stop")
    up = world.up(world.dirs(1), env=shifted_clock(world.base, 30 * 86400))
    with Prometheus(world, main=admin(up)) as prometheus:
        prometheus.fires("CairnLifecycleWaits")


def labels_are_wrong(world):
    one, other, bare = (Partner(world, name) for name in ("one", "other", "bare"))
    with Prometheus(world, f"      - targets: {json.dumps(admin(bare))}\n", main=admin(one) + admin(other)) as prometheus:
        until("both", lambda: len(prometheus.firing("CairnScrapeMislabeled")) == 2)
        prometheus.fires("CairnScrapeMislabeled")
        has(prometheus.notice(), "Two stores have the same label")
        has(prometheus.notice(""), "have no label cairn")


def the_server_is_older(world):
    """CAIRN_OLDER_BINARY spares the build of it."""
    older = os.environ.get("CAIRN_OLDER_BINARY") or past_program.program_of(OLDER_COMMIT)
    up = world.up(world.dirs(1), wrap=("sh", "-c", 'shift; exec "$0" "$@"', older))
    with Prometheus(world, main=admin(up)) as prometheus:
        prometheus.fires("CairnServerOlderThanRules")
        has(prometheus.notice(), "older than this dashboard")
        equal(prometheus.ever_fired(), {"CairnServerOlderThanRules"}, "alerts")


def no_alert_was_left_out(world):
    """Cases may run in processes of their own, so this reads which alerts they wait for. They fail if one does not fire."""
    source = "".join(inspect.getsource(case) for case in CASES.values())
    staged = set(re.findall(r'prometheus\.fires\("(\w+)"', source))
    equal(set(alert_names(written(world))) - staged - NOT_STAGED, set(), "alerts that no case fires")


CASES = {case.__name__: case for case in (
    a_quiet_night, a_cluster_loses_processes, certificates_are_short, disks_fill_up, data_is_damaged, the_metadata_is_away, syncs_are_slow,
    limits_are_reached, targets_fail, remotes_fail, logs_lose_records, the_clock_jumps, labels_are_wrong, the_server_is_older,
    the_authority_is_old, machines_are_scraped_on_both_paths, no_alert_was_left_out)}

if __name__ == "__main__":
    run_cases("watch", CASES)
