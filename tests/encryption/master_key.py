#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The credentials at rest, against the real binary: shares over directories and voters, key files, a key service, kill -9 while any of
it changes; and where secrets must not turn up.

    tests/encryption/master_key.py [CASE...]

CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import gzip
import http.server
import itertools
import json
import os
import re
import resource
import shutil
import signal
import subprocess
import threading
import urllib.parse
from pathlib import Path

from tests.cluster.cluster_world import BINARY, leader_of, metadata_list, voters_of, with_cluster  # isort: skip
from tests.encryption.open_credentials import Locked, key_of_file, open_credentials
from tests.encryption.sse_world import PROXIED, SSE, customer
from tests.encryption.transit_mock import TransitMock
from tests.golden.sets import Set
from tests.harness.server_world import ROOT, NeedsPrivilege, Skip, equal, has, run_cases, true  # isort: skip
from tests.harness.waiting import until

BODY = b"sealed under the cluster key " * 20000


def fill(s3):
    equal(s3.make_bucket("bucket").status, 200, "make bucket")
    for name, body in (("large", BODY), ("small", BODY[:100])):
        equal(s3.request("PUT", f"/bucket/{name}", headers={SSE: "AES256"}, body=body).status, 200, "put")


def check(s3, name="large"):
    true(s3.get("bucket", name).body == (BODY if name == "large" else BODY[:100]), f"the encrypted object '{name}' is not what it was")


def opens(dirs, key=None):
    try:
        return open_credentials(dirs, key)
    except Locked:
        return None


def seals(folder, name="credentials"):
    return [line[5:].split(" ") for line in Path(folder, name).read_text().splitlines() if line.startswith("seal=")]


def telling(folder, secrets):
    """Files below it that hold one of them."""
    return [str(path) for path in Path(folder).rglob("*") if path.is_file() and any(one in path.read_bytes() for one in secrets)]


def forms_of(credentials):
    return [credentials["secret_key"].encode(), credentials["cluster_secret"].encode(), bytes.fromhex(credentials["cluster_secret"])]


def kept(up):
    code, out, err = up.cli("master-key", "status")
    equal(code, 0, err)
    return out


def key_file(world, name):
    path = os.path.join(world.base, name)
    equal(world.cairn("master-key", "create", path).returncode, 0, "master-key create")
    return path


def killed_at(dirs, step, name="credentials"):
    """A prefix of a command: kill -9 when a thread is about to put its step-th file of credentials in place."""
    if shutil.which("strace") is None:
        raise Skip("strace is not installed")
    calls = "rename,renameat,renameat2"
    paths = [word for folder in dirs for word in ("-P", os.path.join(folder, f"{name}.new"))]
    return ["strace", "-f", "-qq", "-o", "/dev/null", *paths, "-e", f"trace={calls}", "-e", f"inject={calls}:signal=KILL:when={step}"]


def bears_a_loss(dirs, secret, key=None):
    for left in itertools.combinations(dirs, len(dirs) - 1):
        equal((opens(left, key) or {}).get("cluster_secret"), secret, f"the secret of {left}")


# ---- shares over directories ----

def the_vector_of_the_document(world):
    text = Path(ROOT, "docs", "formats", "data-dir.md").read_text().partition("## A test vector")[2]
    files = re.findall(r"```\n(# Root credentials.*?)```", text, re.DOTALL)
    dirs = world.dirs(2)
    for folder, file in zip(dirs, files):
        Path(folder, "credentials").write_text(file)
    equal(opens(dirs)["cluster_secret"], "c5" * 32, "the cluster secret")
    equal(world.cairn("credentials", *dirs).stdout, "access_key=EXAMPLE\nsecret_key=example-secret\n", "what the program makes of it")


def any_four_of_six_open_and_three_do_not(world):
    dirs = world.dirs(6)
    up = world.up(dirs)
    fill(up.s3())
    equal([up.status()["master_key"][name] for name in ("kept", "threshold", "holders", "advice")], ["shares", 4, 6, None], "status")
    equal(json.loads(world.cairn("credentials", "--json", *dirs).stdout)["secret_key"], up.secret, "while it runs")
    equal(up.stop(), 0, "exit status")
    for count in (3, 4):
        for some in itertools.combinations(dirs, count):
            equal((opens(some) or {}).get("secret_key"), up.secret if count == 4 else None, f"the secret key of {some}")
    equal(telling(os.path.dirname(dirs[0]), forms_of(opens(dirs))), [], "files with a secret")
    has(world.cairn("credentials", *dirs[:3]).stderr, "only 3 of 4", "too few")
    recovery = os.path.join(world.base, "recovery")
    equal(world.cairn("credentials", "--export", recovery, *dirs[2:]).returncode, 0, "export")
    equal(world.cairn("credentials", "--export", recovery, *dirs[2:]).returncode, 1, "export over a file")

    for folder in dirs[:2]:  # two are away; then they are back, and two others are gone: no share that was given has lost its worth
        os.rename(folder, folder + ".away")
    up = world.up(dirs[:1:-1])
    check(up.s3())
    equal(up.cli("master-key", "rotate")[0], 1, "a rotation without them")
    equal(up.stop(), 0, "exit status")
    true(opens([dirs[0] + ".away", dirs[1] + ".away", *dirs[4:]]), "the ones that were away, and two others")
    for folder in dirs[:2]:
        os.rename(folder + ".away", folder)
    up = world.up(dirs)
    equal([kept(up)[name] for name in ("threshold", "holders", "settled")], [4, 6, True], "with all of them again")
    lost = [path for path in dirs if path not in [mirror["path"] for mirror in up.status()["mirrors"]]]
    equal(up.stop(), 0, "exit status")

    for folder in lost:
        shutil.rmtree(folder)
    without = [word for folder in lost for word in ("--start-without", folder)]
    world.refused(dirs, [*lost, "--recovery-file"], *without)
    up = world.up(dirs, *without, "--recovery-file", recovery)
    check(up.s3(), "small")
    equal(up.stop(), 0, "exit status")
    check(world.up(dirs, *without).s3(), "small")


def a_replaced_disk_holds_a_share_of_nothing(world):
    dirs = world.dirs(3)
    up = world.up(dirs)
    fill(up.s3())
    os.rename(dirs[0], dirs[0] + ".returned")
    up.wait_status("one lost", lambda s: [d["state"] for d in s["disks"]].count("online") == 2)
    equal(up.cli("disk", "replace", dirs[0])[0], 0, "replace")
    up.kill()
    equal([opens([dirs[0] + ".returned", folder]) for folder in dirs], [None] * 3, "the returned disk and one other")
    bears_a_loss(dirs, opens(dirs)["cluster_secret"])
    check(world.up(dirs[:2]).s3(), "small")


def a_damaged_share_is_mended(world):
    dirs = world.dirs(3)
    up = world.up(dirs)
    secret = opens(dirs)["cluster_secret"]
    for folder, looks in zip(dirs, (lambda: kept(up), up.stop)):
        path = Path(folder, "credentials")
        path.write_bytes(path.read_bytes().replace(b"seal=", b"seam="))
        looks()
        bears_a_loss(dirs, secret)


def a_class_that_bears_more_losses_lowers_the_threshold(world):
    up = world.up(world.dirs(6))
    code, _, err = up.cli("class", "set", "STURDY", "2+4")
    equal(code, 0, err)
    equal(kept(up)["threshold"], 2, "shares that open it")


def k_of_one_is_said(world):
    up = world.up(world.dirs(2))
    has(up.output("status", "--verbose"), ["any 1 of 2 directories", "each directory alone", "a key file or a key service"], "status")


def rotation_is_killed_at(world, steps):
    dirs = world.dirs(3)
    up = world.up(dirs)
    fill(up.s3())
    secret = opens(dirs)["cluster_secret"]
    left = {1: [1, 1, 1], 2: [2, 1, 1], 3: [2, 2, 1], 4: [2, 2, 2], 5: [1, 2, 2], 6: [1, 1, 2]}  # seals, by the steps of server/README.md
    for step in steps:
        equal(up.stop(), 0, "exit status")
        up = world.up(dirs, wrap=killed_at(dirs, step))
        equal(up.cli("master-key", "rotate")[0], 1, f"a rotation that is killed at {step}")
        up.kill()
        equal([len(seals(folder)) for folder in dirs], left[step], f"seals after a crash at {step}")
        bears_a_loss(dirs, secret)
        up = world.up(dirs)
        check(up.s3())
        equal([len(seals(folder)) for folder in dirs], [1, 1, 1], "seals after the next start")
    before = kept(up)["id"]
    true(up.cli("master-key", "rotate")[1]["id"] != before, "the key stayed")


def a_rotation_is_killed_at_two_steps(world):
    rotation_is_killed_at(world, (3, 6))


def a_rotation_is_killed_at_each_step(world):
    rotation_is_killed_at(world, range(1, 7))


def an_older_data_set_moves_and_is_killed_at_each_step(world):
    golden = Set(os.path.join(ROOT, "tests", "golden", "fccdcf1"))
    golden.unpack("server", os.path.dirname(world.dir("none", make=False)))
    said = golden.manifest["server"]
    dirs = [world.dir(name) for name in said["directories"]]
    world.keys, clear = (said["access_key"], said["secret_key"]), opens(dirs[:1])
    os.link(os.path.join(dirs[0], "credentials"), os.path.join(world.base, "backup"))
    with open(os.path.join(dirs[2], "credentials"), "rb") as former:
        for step, sealed in ((1, 0), (2, 1), (3, 2)):
            up = world.spawn(dirs, wrap=killed_at(dirs, step))
            true(up.process.wait(60) != 0, "it was not killed")
            equal(sum(bool(seals(folder)) for folder in dirs), sealed, f"directories that are sealed after step {step}")
            bears_a_loss(dirs, clear["cluster_secret"])
        up = world.up(dirs)
        equal([kept(up)[name] for name in ("threshold", "settled")], [2, True], "status")
        equal(set(former.read()), {0}, "the bytes of the file in clear")
    equal(up.stop(), 0, "exit status")
    equal(telling(os.path.dirname(dirs[0]), forms_of(clear)), [], "files with a secret")
    has(Path(world.base, "backup").read_text(), clear["cluster_secret"], "a backup by a hard link")
    equal((opens(dirs[:1]), opens(dirs[1:])), (None, clear), "one directory, and two")


# ---- a key file, a key service ----

def a_key_file_is_taken_changed_and_given_up(world):
    dirs = world.dirs(3)
    first, second = key_file(world, "first.key"), key_file(world, "second.key")
    equal(world.cairn("master-key", "create", first).returncode, 1, "a key over another one")
    up = world.up(dirs)
    fill(up.s3())
    equal(up.stop(), 0, "exit status")
    Path(world.base, "zeros").write_text("00" * 32)
    world.refused(dirs, ["zeros", "holds no key"], "--master-key-file", os.path.join(world.base, "zeros"))
    world.refused(dirs, ["on another disk"], "--master-key-file", shutil.copy(first, dirs[1]))
    os.unlink(os.path.join(dirs[1], "first.key"))
    up = world.up(dirs, "--master-key-file", first)
    status = kept(up)
    equal((status["kept"], status["file"], status["advice"]), ("file", first, None), "status")
    equal(up.stop(), 0, "exit status")
    equal((opens(dirs), opens(dirs[:1], key_of_file(first))["secret_key"]), (None, up.secret), "without the key, and with it")
    would_do = [status["id"], f"last seen in '{first}'", "--recovery-file"]
    world.refused(dirs, ["no --master-key-file", *would_do])
    world.refused(dirs, [f"'{second}' is not the master key", *would_do], "--master-key-file", second)
    world.refused(dirs, [first + ".gone", *would_do], "--master-key-file", first + ".gone")
    up = world.up(dirs, "--master-key-file", second, "--old-master-key-file", first)
    equal(up.stop(), 0, "exit status")
    equal(opens(dirs, key_of_file(first)), None, "the former key")
    os.unlink(first)
    equal(world.up(dirs, "--master-key-file", second, "--old-master-key-file", first).stop(), 0, "the former file may be gone")
    up = world.up(dirs, "--old-master-key-file", second)
    equal(kept(up)["kept"], "shares", "without a key file")
    equal(up.stop(), 0, "exit status")
    check(world.up(dirs).s3())


def the_old_key_file_is_needed_while_a_directory_is_offline(world):
    dirs, key = world.dirs(3), key_file(world, "old.key")
    equal(world.up(dirs, "--master-key-file", key).stop(), 0, "exit status")
    os.rename(dirs[2], dirs[2] + ".offline")
    up = world.up(dirs[:2], "--old-master-key-file", key)
    status = kept(up)
    equal(status["settled"], False, "settled without a directory")
    has(status["advice"] or "", "former key files", f"the advice of {status}")
    equal(up.stop(), 0, "exit status")
    os.rename(dirs[2] + ".offline", dirs[2])
    status = kept(world.up(dirs, "--old-master-key-file", key))
    equal([status[name] for name in ("kept", "settled", "advice")], ["shares", True, None], "with all directories")


def a_recovery_file_with_other_line_ends_starts_a_server(world):
    dirs, key, recovery = world.dirs(1), key_file(world, "lost.key"), Path(world.base, "recovery")
    up = world.up(dirs, "--master-key-file", key)
    fill(up.s3())
    equal(up.stop(), 0, "exit status")
    equal(world.cairn("credentials", "--export", str(recovery), "--master-key-file", key, *dirs).returncode, 0, "export")
    recovery.write_bytes(recovery.read_bytes().replace(b"\n", b" \r\n").rstrip())
    check(world.up(dirs, "--recovery-file", str(recovery)).s3())


def without_any_key_what_is_not_encrypted_is_served(world):
    dirs, key = world.dirs(1), key_file(world, "lost.key")
    up = world.up(dirs, "--master-key-file", key)
    fill(up.s3())
    equal((up.s3().put("bucket", "plain", BODY).status, up.cli("user", "create", "ann")[0], up.stop()), (200, 0, 0), "before")
    give_up = ("credentials", "--export", "anew", "--i-accept-data-loss", *dirs)
    has(world.cairn(*give_up, "--master-key-file", key).stderr, "can be decrypted: run the", "with the key")
    has(world.cairn(*give_up, "--master-key-file", "mistyped").stderr, ["mistyped", "permanently lost"], "with a key that is not there")
    given_up = world.cairn(*give_up)
    equal((given_up.returncode, "cannot be decrypted" in given_up.stderr), (0, True), "without it")
    world.keys = (None, re.search(r"secret_key=(\S+)", Path(world.base, "anew").read_text())[1])
    equal(world.up(dirs, "--recovery-file", "anew").stop(), 0, "exit status")
    s3 = world.up(dirs).s3()
    equal((s3.get("bucket", "plain").body == BODY, s3.get("bucket", "large").status), (True, 500), "the plain object, the encrypted one")


def a_change_of_the_key_file_is_killed_at_each_step(world):
    dirs = world.dirs(2)
    old = key_file(world, "0.key")
    up = world.up(dirs, "--master-key-file", old)
    fill(up.s3())
    for step in range(1, 2 * len(dirs) + 1):
        equal(up.stop(), 0, "exit status")
        new = key_file(world, f"{step}.key")
        both = ("--master-key-file", new, "--old-master-key-file", old)
        true(world.spawn(dirs, *both, wrap=killed_at(dirs, step)).process.wait(60) != 0, "it was not killed")
        true(all(opens([folder], key_of_file(old if step <= len(dirs) else new)) for folder in dirs), f"no key opens all after step {step}")
        up, old = world.up(dirs, *both), new
        check(up.s3())


def a_key_service_wraps_it(world):
    dirs = world.dirs(1)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), TransitMock) as mock:
        mock.held = {}
        threading.Thread(target=mock.serve_forever, args=(0.05,), daemon=True).start()
        Path(world.base, "token").write_text("a-token\n")
        for name in ("cairn", "other", "write-only"):
            Path(world.base, name).write_text(f"transit=http://127.0.0.1:{mock.server_port}\nkey={name}\ntoken-file={world.base}/token\n")
        equal(world.up(dirs).stop(), 0, "exit status")
        world.refused(dirs, ["write-only"], "--master-key-file", "write-only")
        up = world.up(dirs, "--master-key-file", "cairn")
        fill(up.s3())
        before = kept(up)
        equal((before["kept"], before["advice"], opens(dirs)), ("service", None, None), "status, and the directory alone")
        true(up.cli("master-key", "rotate")[1]["id"] != before["id"], "the key stayed")
        equal(up.stop(), 0, "exit status")
        world.refused(dirs, ["'other'", "the service that wrapped the master key"], "--master-key-file", "other")
        up = world.up(dirs, "--master-key-file", "other", "--old-master-key-file", "cairn")
        check(up.s3())
        equal(up.stop(), 0, "exit status")
        equal(json.loads(world.cairn("credentials", "--json", "--master-key-file", "other", *dirs).stdout)["secret_key"], up.secret, "keys")
        os.unlink(os.path.join(world.base, "token"))
        world.refused(dirs, ["the key service of 'other'", "--recovery-file"], "--master-key-file", "other")
        mock.shutdown()


# ---- a cluster ----

def run(*words):
    return subprocess.run([BINARY, *words], capture_output=True, text=True, timeout=60, check=False)


def words_of(voter):
    return ["metadata", "--data", voter["data"], "--listen", voter["listen"], "--admin-listen", voter["admin"]]


def options_set(cluster, name, *options):
    state = cluster.state()
    next(process for process in state["processes"] if process["name"] == name)["options"] = list(options)
    Path(cluster.base, "c", "cluster.json").write_text(json.dumps(state))


def split(cluster):
    """Returns the recovery file, and what it holds."""
    datas = [voter["data"] for voter in voters_of(cluster)]
    recovery, credentials = os.path.join(cluster.base, "recovery"), opens(datas[:1])
    has(cluster.status()["master_key"]["advice"], ["cairn recovery export", "cairn master-key split"], "what status asks for")
    equal(run("credentials", "--export", recovery, datas[0]).returncode, 0, "export")
    has(cluster.output("master-key", "split", recovery), "any 2 of 3 voters", "split")
    until("no voter has them in clear", lambda: all(seals(data) for data in datas))
    return recovery, credentials


def voters_share_it(world):
    def case(cluster):
        fill(cluster.s3())
        voters, gateway = voters_of(cluster), cluster.process("gateway1")
        equal(opens([gateway["data"]]), None, "a gateway's --data")
        recovery, credentials = split(cluster)
        datas = [voter["data"] for voter in voters]
        equal([opens([data]) for data in datas], [None] * 3, "one voter")
        bears_a_loss(datas, credentials["cluster_secret"])
        for name in ("gateway1", *[voter["name"] for voter in voters]):  # a power cut, which one voter does not survive
            cluster.tool("kill", name)
        for process in (gateway, *voters):
            equal(telling(process["data"], forms_of(credentials)), [], "files with a secret")
        left = [world.spawn_any(words_of(voter)) for voter in (voters[0], voters[2])]
        cluster.tool("start", "gateway1")
        true(cluster.ready("gateway1"), "the gateway is not ready")
        check(cluster.s3(), "small")

        for voter in left:  # the majority is lost
            voter.kill()
        equal(run("metadata", "recover", "--data", datas[0], "--i-accept-data-loss").returncode, 0, "recover")
        alone = run(*words_of(voters[0]))
        has(alone.stderr, ["only 1 of 2", "--recovery-file"], "a start without the recovery file")
        for options in (("--recovery-file", recovery), ()):
            options_set(cluster, voters[0]["name"], *options)
            cluster.tool("restart", voters[0]["name"])
            cluster.admin = voters[0]["admin"]
            until("it answers", lambda: cluster.try_cli("status"))
        has(cluster.output("status", "--verbose"), "the only voter's disk reveals", "status")
    with_cluster(case, nodes=3, disks=1, gateways=1, voters=3)


def split_is_cut_short(world, name, doomed):
    """The voters `doomed` die as they put their file `name` in place; then all lose power."""
    def case(cluster):
        fill(cluster.s3())
        voters = voters_of(cluster)
        names, datas = [voter["name"] for voter in voters], [voter["data"] for voter in voters]
        recovery, credentials = os.path.join(cluster.base, "recovery"), opens(datas[:1])
        equal(run("credentials", "--export", recovery, datas[0]).returncode, 0, "export")
        for number in doomed:
            cluster.tool("kill", names[number])
        dying = [world.spawn_any(words_of(voters[number]), wrap=killed_at([datas[number]], 1, name)) for number in doomed]

        def has_died():  # it is refused until the leader knows all to be back
            cluster.try_cli("master-key", "split", recovery)
            return any(voter.process.poll() is not None for voter in dying)
        until("one is killed", has_died)
        true(any(Path(data, f"{name}.new").exists() for data in datas), "it died of something else")
        for voter in dying:
            voter.kill()
        for process in ("gateway1", *names):
            cluster.tool("kill", process, must=False)
        again = [world.spawn_any(words_of(voter)) for voter in voters]
        cluster.tool("start", "gateway1")
        true(cluster.ready("gateway1"), "the gateway is not ready")
        check(cluster.s3(), "small")
        if name == "shares":  # later than that they go on by themselves
            until("it is split", lambda: cluster.try_cli("master-key", "split", recovery))
        until("no voter has them in clear", lambda: all(seals(data) for data in datas))
        for voter in again:
            voter.kill()
        bears_a_loss(datas, credentials["cluster_secret"])
        equal([telling(data, forms_of(credentials)) for data in datas], [[]] * 3, "files with a secret")
    with_cluster(case, nodes=3, disks=1, gateways=1, voters=3)


def a_split_is_killed_at_each_step(world):
    for name, doomed in (("shares", [0]), ("shares", [2]), ("credentials", [1]), ("credentials", [0, 1, 2])):
        split_is_cut_short(world, name, doomed)


def shares_follow_the_voters(_world):
    def case(cluster):
        recovery, credentials = split(cluster)
        Path(recovery + ".damaged").write_text(Path(recovery).read_text().replace("cluster_secret=", "cluster_secret=0"))
        has(cluster.output("master-key", "split", recovery + ".damaged", status=1), "damaged", "a damaged recovery file")
        leader = leader_of(cluster)
        gone, other = [voter for voter in voters_of(cluster) if voter["name"] != leader["name"]]
        cluster.admin = leader["admin"]
        cluster.tool("kill", gone["name"])
        has(cluster.output("master-key", "rotate", status=1), "2 of 3 voters answer", "a rotation without it")
        cluster.tool("add", "metadata")
        new = voters_of(cluster)[-1]
        until("the new one is a member", lambda: len(metadata_list(cluster, leader["admin"])["members"]) == 4)
        until("it is promoted", lambda: cluster.try_cli("metadata", "promote", new["name"]))
        cluster.output("metadata", "remove", gone["name"])
        datas = [leader["data"], other["data"], new["data"]]
        until("new shares", lambda: [cluster.status()["master_key"][name] for name in ("holders", "settled")] == [3, True]
              and seals(leader["data"], "shares")[0][1] != seals(gone["data"], "shares")[0][1])
        bears_a_loss(datas, credentials["cluster_secret"])
        equal([opens([gone["data"], data]) for data in datas], [None] * 3, "the removed voter and one other")
        equal(telling(new["data"], forms_of(credentials)), [], "files of the new voter with a secret")
        before = cluster.status()["master_key"]["id"]
        true(cluster.ask("master-key", "rotate")["id"] != before, "the key stayed")
    with_cluster(case, nodes=3, disks=1, gateways=1, voters=3)


def a_voter_takes_a_key_file(world):
    def case(cluster):
        voter, key = voters_of(cluster)[0], key_file(world, "master.key")
        for options, wanted in ((("--master-key-file", key), "file"), (("--old-master-key-file", key), "clear")):
            options_set(cluster, voter["name"], *options)
            cluster.tool("restart", voter["name"])
            until("it answers", lambda: cluster.try_cli("status"))
            equal((cluster.status()["master_key"]["kept"], opens([voter["data"]]) is None), (wanted, wanted == "file"), "how they rest")
        cluster.tool("restart", "gateway1")
        true(cluster.ready("gateway1"), "the gateway is not ready")
        equal(cluster.s3().request("GET", "/").status, 200, "the root keys at the gateway")
    with_cluster(case, nodes=3, disks=1, gateways=1)


def a_voter_rotates_the_key_that_a_service_wraps(world):
    def case(cluster):
        def restart():
            cluster.tool("restart", voter["name"])
            until("it answers", lambda: cluster.try_cli("status"))
            return cluster.status()["master_key"]
        voter, service = voters_of(cluster)[0], Path(world.base, "service")
        fill(cluster.s3())
        Path(world.base, "token").write_text("a-token\n")
        service.write_text(f"transit=http://127.0.0.1:{mock.server_port}\nkey=cairn\ntoken-file={world.base}/token\n")
        options_set(cluster, voter["name"], "--master-key-file", str(service))
        before, rotated = restart()["id"], cluster.ask("master-key", "rotate")["id"]
        true(rotated != before, "the key stayed")
        equal((restart()["id"], opens([voter["data"]])), (rotated, None), "the key after a restart, and the directory alone")
        cluster.tool("restart", "gateway1")
        true(cluster.ready("gateway1"), "the gateway is not ready")
        check(cluster.s3())
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), TransitMock) as mock:
        mock.held = {}
        threading.Thread(target=mock.serve_forever, args=(0.05,), daemon=True).start()
        with_cluster(case, nodes=3, disks=1, gateways=1)
        mock.shutdown()


# ---- where no secret may be ----

def no_core_file_unless_it_is_asked_for(world):
    hard = resource.getrlimit(resource.RLIMIT_CORE)[1]
    if hard == 0:
        raise NeedsPrivilege("the hard limit allows no core files at all")
    wrap = ["prlimit", f"--core={'unlimited' if hard == resource.RLIM_INFINITY else hard}:"]
    up = world.up(world.dirs(1), wrap=wrap, env={"CAIRN_CORE_DUMPS": "on", "ASAN_OPTIONS": "disable_coredump=0"})
    equal(resource.prlimit(up.process.pid, resource.RLIMIT_CORE)[0], hard, "the limit where dumps are asked for")
    equal(up.stop(), 0, "exit status")
    up = world.up(world.dirs(1), wrap=["env", "--default-signal=QUIT", *wrap])  # a shell's background jobs ignore it
    up.process.send_signal(signal.SIGQUIT)
    until("it ends", lambda: os.waitid(os.P_PID, up.process.pid, os.WEXITED | os.WNOWAIT | os.WNOHANG))
    equal(os.waitid(os.P_PID, up.process.pid, os.WEXITED | os.WNOWAIT).si_code, os.CLD_KILLED, "how it ended")


class Collector(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.server.got.append(self.rfile.read(int(self.headers["content-length"])))
        self.send_response(200)
        self.send_header("content-length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


def customers_keys_are_in_no_record(world):
    """In headers, queries and a form; in requests that succeed, and in those whose signature or key is wrong."""
    key = b"\xfb\xff" + os.urandom(30)  # its base64 has '+' and '/', which a query escapes
    own, source = customer(key), customer(key, "x-amz-copy-source-server-side-encryption")
    text = own[f"{SSE}-customer-key"]
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Collector) as collector:
        collector.got = []
        threading.Thread(target=collector.serve_forever, args=(0.05,), daemon=True).start()
        up = world.up(world.dirs(1), *PROXIED, "--audit-file", "audit.json", "--audit-log", "audit.log", "--traces-one-in", "1",
                      "--traces-endpoint", f"http://127.0.0.1:{collector.server_port}")
        trace = world.spawn_any(["trace", "--json", "--admin", f"127.0.0.1:{up.admin_port}"],
                                env={"CAIRN_ACCESS_KEY": up.access, "CAIRN_SECRET_KEY": up.secret})
        s3 = up.s3()
        equal(s3.make_bucket("bucket").status, 200, "make bucket")
        until("the trace runs", lambda: s3.get("bucket", "first") and "first" in trace.out)
        equal(s3.request("PUT", "/bucket/object", headers=own, body=BODY).status, 200, "put")
        equal(s3.request("PUT", "/bucket/copy", headers={**own, **source, "x-amz-copy-source": "/bucket/object"}).status, 200, "copy")
        query = urllib.parse.urlencode({name: value for name, value in {**own, **source}.items() if name.startswith("x-amz")})
        form = "".join(f'--b\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n{value}\r\n'
                       for name, value in {"key": "form", **own, "file": "bytes"}.items()) + "--b--\r\n"
        for client in (s3, up.s3(secret="a-wrong-secret")):
            client.request("GET", "/bucket/object", headers={**own, "referer": f"https://example.org/?{query}"})
            client.request("GET", "/bucket/object", query, headers={"x-forwarded-proto": "https"})
            client.request("GET", "/bucket/object", headers={**own, f"{SSE}-customer-key": text + "A"})
            client.request("GET", "/bucket/object", headers={**own, "x-forwarded-proto": "http"})
            client.request("POST", "/bucket", headers={"content-type": "multipart/form-data; boundary=b"}, body=form.encode())
        until("the trace has all", lambda: s3.get("bucket", "last") and "last" in trace.out)
        equal(up.cli("support", "bundle", "--output", "bundle.tar.gz", json_wanted=False)[0], 0, "support bundle")
        trace.stop()
        equal(up.stop(), 0, "exit status")
        collector.shutdown()
    Path(world.base, "bundle.tar").write_bytes(gzip.decompress(Path(world.base, "bundle.tar.gz").read_bytes()))
    Path(world.base, "spans").write_bytes(b"".join(collector.got))
    for name in ("audit.json", "spans", "bundle.tar"):
        true(b"GetObject" in Path(world.base, name).read_bytes(), f"{name} has no request at all")
    piece = max(re.findall(r"[A-Za-z0-9]+", text), key=len)[:16]  # whatever is escaped around it
    secret = opens(world.dirs(1))["cluster_secret"]
    equal(telling(world.base, [key, piece.encode(), key.hex().encode(), secret.encode(), bytes.fromhex(secret)]), [], "files with a key")


CASES = (the_vector_of_the_document, any_four_of_six_open_and_three_do_not, k_of_one_is_said, a_rotation_is_killed_at_two_steps,
         a_rotation_is_killed_at_each_step, an_older_data_set_moves_and_is_killed_at_each_step, a_key_file_is_taken_changed_and_given_up,
         no_core_file_unless_it_is_asked_for, customers_keys_are_in_no_record, a_damaged_share_is_mended,
         a_replaced_disk_holds_a_share_of_nothing, a_class_that_bears_more_losses_lowers_the_threshold,
         a_change_of_the_key_file_is_killed_at_each_step, a_key_service_wraps_it, voters_share_it, shares_follow_the_voters,
         the_old_key_file_is_needed_while_a_directory_is_offline, a_recovery_file_with_other_line_ends_starts_a_server,
         a_voter_takes_a_key_file, without_any_key_what_is_not_encrypted_is_served, a_split_is_killed_at_each_step,
         a_voter_rotates_the_key_that_a_service_wraps)

if __name__ == "__main__":
    run_cases("master_key", {case.__name__: case for case in CASES})
