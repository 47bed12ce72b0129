"""How machines that run one command find each other, create their cluster, and refuse to."""
import http.client
import itertools
import os
import signal
import subprocess

from tests.harness import process
from tests.harness.counter import equal
from tests.harness.paths import ROOT
from tests.harness.preload import preloaded
from tests.harness.waiting import until
from tests.machines.client import S3_PORT, Client
from tests.machines.cluster import ADMIN_PORT
from tests.machines.machine import insert, pull
from tests.machines.rig import ACCESS_KEY, SECRET_KEY
from tests.machines.supervised import (SERVER, assert_unformatted, await_log, children_of, log_of, publish_names, running_machines,
                                       stopped_machines, wipe)


def refusal(machine, words, status=2):
    done = subprocess.run([*machine.network.prefix, machine.program, *words], env=machine.environment, capture_output=True, text=True,
                          timeout=60, check=False)
    equal(done.returncode, status, f"the exit status after {done.stderr}")
    return done.stderr


def machines_start_in_every_order():
    for order in itertools.permutations(range(3)):
        with stopped_machines("2,2,2") as cluster:
            first, second, last = (cluster.machines[index] for index in order)
            publish_names([])
            cluster.start(first, listed=[first, second, last])
            await_log(first, "not in the list", "--name")
            publish_names([first, second])
            cluster.start(second)
            await_log(first, f"waiting for {last} (its name does not resolve)", "19000 to 19002")
            assert f"waiting for {last}" in cluster.status([first]).error
            equal((cluster.probe(first), cluster.probe(first, "/healthz")), (503, 200), "the health checks of a waiting machine")
            assert_unformatted(*cluster.machines)
            publish_names(cluster.machines)
            cluster.start(last)
            until("S3 answers", lambda last=last: Client(last).make_bucket("first").status == 200)
            equal(len(cluster.voter_ids()), 3, "voters at the first request")
            equal(cluster.await_complete().tolerance(), (1, 1), "machines that may fail")
            cluster.store_samples()
            await_log(last, "4+2, which survives the loss of any one machine")
            await_log(last, "a usable capacity of 15.2 GiB")


def run_until_rename(cluster, machine, step, follows_children):
    """Kills the supervisor, or else any of its processes, at that rename. False: the machine came to serve first."""
    count = machine.folder / "renames"
    count.write_text("")
    variables = {**machine.environment, **preloaded(machine.folder, ROOT / "tests/machines/kill_at_rename.c"),
                 "RENAME_COUNT_FILE": str(count), "KILL_AT_RENAME": str(step), **({"KILL_ROLES_TOO": "1"} if follows_children else {})}
    with (machine.logs / f"{machine}-{SERVER}.log").open("ab") as log:
        child = subprocess.Popen([*machine.network.prefix, machine.program, *cluster.words(machine)], env=variables, stdout=log, stderr=log,
                                 start_new_session=True)
    until("it is killed or serves", lambda: count.stat().st_size >= step or cluster.probe(machine) == 200)
    was_killed = count.stat().st_size >= step
    process.kill_group(child)
    return was_killed


def kill_at_each_rename(disks, victim_index, follows_children=False, prepare=None):
    for step in itertools.count(1):
        with stopped_machines(disks) as cluster:
            victim = cluster.machines[victim_index]
            if prepare:
                prepare(cluster, victim)
            for machine in cluster.others(victim):
                cluster.start(machine)
            was_killed = run_until_rename(cluster, victim, step, follows_children)
            is_past_founding = "cluster_founded" in log_of(victim)
            if step % 2:  # a power failure
                cluster.kill_all()
            for machine in cluster.machines:
                if not machine.is_running:
                    cluster.start(machine)
            cluster.await_complete()
            if not prepare:
                cluster.store_samples()
            cluster.check_samples()
            assert sum(log_of(machine).count("cluster_founded") for machine in cluster.machines) <= 1, f"two clusters after step {step}"
        if not was_killed or (follows_children and is_past_founding):
            assert step > 5, f"only {step} steps were found"
            return


def the_founder_is_killed_at_each_step():
    kill_at_each_rename("2,1,1", 0)


def the_founding_voter_is_killed_at_each_step():
    kill_at_each_rename("1,1,1", 0, follows_children=True)


def a_joining_machine_is_killed_at_each_step():
    kill_at_each_rename("1,1,1", 1)


def an_unfinished_founding_is_discarded_only_without_data():
    with stopped_machines("1,1") as cluster:
        founder, other = cluster.machines
        cluster.start(other)
        disk = founder.disks[0]
        for step in itertools.count(1):
            wipe(founder)  # or the next attempt would take fewer steps, and could pass the one that is looked for
            assert run_until_rename(cluster, founder, step, follows_children=False), "the founding was never interrupted"
            if (disk / "voter/metadata").exists():
                break
        secret, marker = (disk / "credentials").read_bytes(), disk / "voter/of-the-first-attempt"
        marker.touch()
        (disk / "segments").mkdir()
        assert "the directories hold data" in refusal(founder, cluster.words(founder), status=1)
        assert marker.exists() and (disk / "credentials").read_bytes() == secret, "a refused start has removed something"
        (disk / "segments").rmdir()
        cluster.start(founder)
        cluster.await_complete()
        assert not marker.exists() and (disk / "credentials").read_bytes() != secret, "the first attempt is still in use"
        cluster.store_samples()
        cluster.check_samples()


def fill_single_server(cluster, machine):
    machine.arguments[SERVER] = [SERVER, "--address", ":9000", "--admin-listen", f":{ADMIN_PORT}", *machine.disks]
    machine.start()
    until("the single server is ready", lambda: cluster.probe(machine) == 200)
    cluster.store_samples([machine])
    machine.stop()


def a_conversion_is_killed_at_each_step():
    kill_at_each_rename("1,2,1", 1, follows_children=True, prepare=fill_single_server)


def unsigned_status(machine, port, path):
    connection = http.client.HTTPConnection(machine.network.client_address, port)
    connection.request("GET", path)
    return connection.getresponse().status


def minios_command_works_unchanged():
    with stopped_machines("2,2,2,2") as cluster:
        for machine in cluster.machines:
            machine.environment = {"PATH": os.environ["PATH"], "MINIO_ROOT_USER": ACCESS_KEY, "MINIO_ROOT_PASSWORD": SECRET_KEY,
                                   "MINIO_STORAGE_CLASS_STANDARD": "EC:3", "MINIO_DEFAULT_BUCKETS": "made"}
            machine.arguments[SERVER] = [SERVER, "--console-address", ":9001",
                                         *(f"http://{other}{other.folder}/disk{{1...2}}" for other in cluster.machines)]
            machine.start()
        status = cluster.await_complete()
        equal((status["erasure"], status["compat"], status["buckets"]), ("5+3", "minio-exact", 1), "what MinIO's variables ask for")
        cluster.store_samples()
        equal(unsigned_status(cluster.machines[3], S3_PORT, "/minio/health/cluster"), 200, "MinIO's health check")
        equal([unsigned_status(cluster.leader(), ADMIN_PORT, path) for path in ("/metrics", "/metrics/voter")], [403, 403], "the metrics")


def a_wiped_first_machine_founds_nothing():
    with running_machines("2,2,2") as cluster, cluster.under_load():
        first, cluster_id = cluster.machines[0], cluster.status()["cluster_id"]
        cluster.kill_all()
        wipe(first)
        cluster.start(first, listed=[first])
        await_log(first, "no other machine is listed", "--init")
        first.stop()
        cluster.start(first)
        await_log(first, "waiting for m2, m3")
        cluster.machines[1].start()
        await_log(first, "m2 (it has the disks of a cluster that has no leader yet)")
        await_log(cluster.machines[1], "no leader", "m1 (its directories are empty")
        cluster.machines[2].start()
        await_log(first, "cairn machine replace m1")
        assert_unformatted(first)
        cluster.await_offline(first)
        cluster.command("machine", "replace", "m1")
        equal(cluster.await_complete()["cluster_id"], cluster_id, "the cluster's id")


def disks_that_are_mounted_late_are_used():
    with running_machines("2,2,2") as cluster:
        late = cluster.machines[1]
        late.kill()
        shelves = [pull(disk) for disk in late.disks]
        late.start()
        await_log(late, "Mount its disks")
        assert_unformatted(late)
        for disk, shelf in zip(late.disks, shelves, strict=True):
            insert(disk, shelf)
        cluster.await_complete()
        cluster.check_samples()
        equal(log_of(late).count("dir_formatted"), 2, "directories that were ever formatted")


def disagreements_are_named_and_nothing_is_formatted():
    with stopped_machines("2,2,2") as cluster:
        first, second, odd = cluster.machines
        shift = odd.folder / "clock_shift.so"
        subprocess.run(["cc", "-shared", "-fPIC", "-o", shift, ROOT / "tests/chaos/clock_shift.c"], check=True)
        cluster.start(first)
        cluster.start(second)

        def check(*texts, options=(), listed=None, **variables):
            odd.environment = {**first.environment, **variables}
            cluster.start(odd, *options, listed=listed)
            await_log(first, "waiting for m3", *texts)
            assert_unformatted(*cluster.machines)
            odd.stop()
        check("different root keys", "set the same", CAIRN_ROOT_SECRET_KEY="too-short")
        await_log(odd, "root_secret_short")
        check("its list is different", listed=[first, odd])
        check("its erasure scheme is 3+3", options=["--erasure", "3+3"])
        check("clock is 60 minutes ahead", "set-ntp", LD_PRELOAD=str(shift), CLOCK_SHIFT_S="3600", ASAN_OPTIONS="verify_asan_link_order=0")
        for port in (19000, 19001, 19002):
            odd.network.add_rule(f"tcp dport {port} drop")
            check(f"port {port} does not answer", "open TCP ports 19000 to 19002")
            odd.network.clear_rules()
        for listed, text in ((["m1", "m3", "M3"], "given twice"), ([odd.network.address, odd.network.client_address], "both this machine")):
            assert text in refusal(odd, cluster.words(odd, listed=listed))
        assert "not in the list" in refusal(odd, cluster.words(odd, "--name", "m3", listed=[first, second]))
        cluster.start(odd, listed=["m1", "m3", odd.network.address])  # DNS may be out of date
        await_log(odd, "machine_waits", "both this machine")
        odd.stop()
        assert_unformatted(*cluster.machines)
        odd.run(*cluster.words(odd, "--init", listed=[odd]))
        assert "add --cluster" in refusal(odd, [SERVER, *odd.disks], status=1)


def another_clusters_disks_are_refused():
    with stopped_machines("2,2,2,2") as cluster:
        stranger = cluster.machines.pop()
        cluster.start_all()
        cluster.await_complete()
        stranger.run(*cluster.words(stranger, "--init", listed=[stranger]))
        cluster.start(stranger, listed=[*cluster.machines, stranger])
        await_log(stranger, "belongs to another cluster")
        equal(cluster.probe(stranger), 503, "readiness with the wrong disks")
        stranger.stop()
        member = cluster.machines[2]
        member.stop()
        assert "another cluster" in refusal(member, [*cluster.words(member), stranger.disks[0]], status=1)
        member.start()
        wipe(stranger)
        stranger.network.add_rule("tcp dport 19002 reject")
        stranger.start()
        await_log(stranger, "cannot reach m4 (port 19002 is closed)")
        assert_unformatted(stranger)
        cluster.await_complete()


def two_machines_say_that_neither_may_fail():
    with running_machines("1,1") as cluster:
        await_log(cluster.machines[1], "WARNING: With two machines, neither may fail")
        equal(cluster.try_command("machine", "ok-to-stop", "m2").returncode, 1, "the exit status of ok-to-stop")
        cluster.kill_all()
        cluster.start_all()
        cluster.await_complete()
        cluster.check_samples()


def roles_are_restarted_and_die_with_their_supervisor():
    with running_machines("2,2,2") as cluster, cluster.under_load():
        machine = cluster.leader()
        for role in ("gateway", "storage-node", "metadata"):
            pid = children_of(machine)[role]
            os.kill(pid, signal.SIGKILL)
            await_log(machine, "role_failed", role)
            until(f"there is a new {role}", lambda role=role: role in children_of(machine))
            cluster.await_complete()
        pids = children_of(machine).values()
        machine.send(signal.SIGKILL)  # Only the supervisor gets the signal.
        machine.wait_for_exit(SERVER, -signal.SIGKILL)
        for pid in pids:  # this process is the first of its namespace, and inherits them
            equal(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]), -signal.SIGKILL, "how a role ended")
        machine.start()


def the_metadata_can_have_its_own_disk():
    with running_machines("2,2,2") as cluster, cluster.under_load():
        cluster.await_mirrors()
        machine, voters = cluster.machines[2], cluster.voter_ids()
        fast = machine.folder / "fast"
        fast.mkdir()
        insert(fast)
        machine.stop()
        cluster.start(machine, "--metadata-dir", fast)
        cluster.await_complete()
        for disk in machine.disks:
            await_log(machine, "voter_folder_released", str(disk))
        equal(cluster.voter_ids(), voters, "the voters after the move")
        pull(fast)
        await_log(cluster.machines[0], "--metadata-dir is not mounted")
        equal(list(fast.iterdir()), [], "files below the mount point")
        assert "voters_missing" in cluster.status().problems
        insert(fast)
        cluster.await_complete()
        equal([path.parent for path in machine.folder.glob("*/voter")], [fast], "where the voter is")


def founding_waits_for_fstab_and_key_files():
    with stopped_machines("1,1,1") as cluster:
        first, second, third = cluster.machines
        table, key = first.folder / "fstab", first.folder / "master.key"
        table.write_text(f"/dev/sdb {first.disks[0]} xfs defaults 0 0\n")
        subprocess.run(["mount", "--bind", table, "/etc/fstab"], check=True)
        first.run("master-key", "create", key)
        shelf = pull(first.disks[0])
        for machine in (first, second):
            cluster.start(machine, "--master-key-file", key)
        cluster.start(third)
        await_log(first, "/etc/fstab", "not mounted")
        await_log(third, "--master-key-file")
        assert_unformatted(*cluster.machines)
        insert(first.disks[0], shelf)
        third.kill()
        cluster.start(third, "--master-key-file", key)
        cluster.await_complete()
        third.kill()
        cluster.start(third, "--old-master-key-file", key)
        until("the status names the difference", lambda: "protects nothing" in cluster.try_command("status", "--verbose").stdout,
              pause_seconds=1)


CASES = [founding_waits_for_fstab_and_key_files, an_unfinished_founding_is_discarded_only_without_data,
         machines_start_in_every_order, minios_command_works_unchanged, a_wiped_first_machine_founds_nothing,
         disks_that_are_mounted_late_are_used, disagreements_are_named_and_nothing_is_formatted, another_clusters_disks_are_refused,
         two_machines_say_that_neither_may_fail, roles_are_restarted_and_die_with_their_supervisor, the_metadata_can_have_its_own_disk,
         the_founder_is_killed_at_each_step, the_founding_voter_is_killed_at_each_step, a_joining_machine_is_killed_at_each_step,
         a_conversion_is_killed_at_each_step]
