#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""`cairn site switch` and `cairn site rejoin`."""
import contextlib
import itertools
import json
import random
import signal
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

from tests.harness.counter import equal, true
from tests.harness.past_program import program_of
from tests.harness.s3http import S3, Broken, md5_base64
from tests.harness.waiting import until
from tests.recovery.model import RETAIN_UNTIL, SSE, VERSIONING, Model, configure, tagging
from tests.recovery.stores import Cluster, Single, ok, run_cases

RELEASE = "9f40cb2a"
COMPLIANCE = {"x-amz-object-lock-mode": "COMPLIANCE", "x-amz-object-lock-retain-until-date": RETAIN_UNTIL}


def pair(world, *options):
    first, second = Single(world, "a", 1).up(), Single(world, "b", 1).up()
    model = Model(first, random.Random(1))
    model.work(30)
    first.pair_with(second, *options)
    return first, second, model


def status(site):
    return site.ask("site", "status")


def copied_versions(site):
    return sum(row["copied"] for row in site.ask("replication", "status")["destinations"])


def check_both(model, primary, standby):
    primary.await_standby()
    for model.store in (standby, primary):
        model.check()
    equal(standby.s3().put("plain", "refused", b"").status, 403)


def split(first, second):
    """Both accept writes afterwards, unless the pair is fenced."""
    first.await_standby()
    second.run("site", "promote")
    until("the old primary knows", lambda: status(first)["role"] == "replaced")


def kept_objects(site):
    bucket, s3 = status(site)["kept"]["bucket"], site.s3()
    return {key.split("/", 1)[1]: ok(s3.get(bucket, key)).body for key in s3.list_all(bucket, "")}


@contextlib.contextmanager
def frozen(site):
    """Its ports accept connections, and never answer."""
    site.child.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        site.child.send_signal(signal.SIGCONT)


@contextlib.contextmanager
def writing_to_both(*sites):
    """Yields the keys that either site has acknowledged."""
    keys, is_over = [], threading.Event()

    def write():
        for number, site in enumerate(itertools.cycle(sites)):
            if is_over.wait(0.01):
                return
            with contextlib.suppress(OSError, Broken):
                response = site.s3().put("plain", key := f"racing/{id(keys)}-{number}", b"x")
                true(response.status in (200, 403, 503), repr(response))
                if response.status == 200:
                    keys.append(key)
    with ThreadPoolExecutor(1) as pool:
        writer = pool.submit(write)
        try:
            yield keys
        finally:
            is_over.set()
        writer.result()


def sites_switch_both_ways(world):
    first, second, model = pair(world)
    ok(first.s3().request("POST", "/plain/open", "uploads"))
    plan = json.loads(first.change_role("switch", "--dry-run", "--json").stdout)
    equal((plan["uploads"], plan["stops"], status(first)["role"]), (1, [{"feature": "lifecycle", "name": "plain"}], "first"))
    first.change_role("switch")
    check_both(model, second, first)
    equal((copied_versions(second), first.ask("status")["uploads"]), (0, 0), "copies and uploads")
    model.work(40)
    with writing_to_both(first, second) as keys:
        second.run("site", "switch", "--yes")
    equal(set(keys) - set(first.s3().list_all("plain", "racing/")), set(), "lost writes")
    model.store = first
    model.work(40)
    check_both(model, first, second)


def a_switch_is_refused_with_its_cause(world):
    first, second, _ = pair(world)
    second.add_remote("open", first)
    second.add_remote("third", world.vault, "--accounts", "root")
    for site, words, cause in [(first, "switch --yes", "--reverse-remote"), (first, "switch --reverse-remote a", "--yes"),
                               (first, "switch --yes --reverse-remote open", "--accounts root"),
                               (first, "switch --yes --reverse-remote third", "does not lead back"),
                               (first, "switch --yes --timeout soon", "timeout"), (second, "switch --yes", "at a primary"),
                               (first, "rejoin --yes --reverse-remote a", "has not been promoted")]:
        done = site.run("site", *words.split(), status=None)
        true(done.returncode != 0 and cause in done.stderr, f"{words}: {done}")
    second.run("quota", "set", "bucket", "plain", "--size", "1")
    ok(first.s3().put("plain", "too much", bytes(100000)))
    true("accepts writes again" in first.change_role("switch", "--timeout", "2s", status=1).stderr, "it gives up")
    ok(first.s3().put("plain", "later", b""))
    equal(status(second)["writable"], False)


def a_crash_at_any_step_leaves_one_writer(world):
    first, second, model = pair(world)
    for step, victim in itertools.product(["draining", "handing-over", "taking-over", "cleaning"], [0, 1]):
        first.await_standby()
        sites, epoch = (first, second), status(first)["epoch"] + 1

        def has_reached(wanted, sites=sites, epoch=epoch):
            new, old = status(sites[1]), status(sites[0])  # in this order, two writers cannot be an artifact
            true(not (old["writable"] and new["writable"]), f"{old} {new}")
            if old["step"] in ("draining", "handing-over"):
                equal(old["next_command"], "cairn site switch")
            return wanted in (old["step"], new["step"]) or (old["epoch"] == epoch and old["step"] is None)
        words = [first.program, "site", "switch", "--yes", "--reverse-remote", first.name, "--admin", first.admin]
        with writing_to_both(*sites) as keys, subprocess.Popen(words, env=world.env, stdout=subprocess.DEVNULL):
            until(step, lambda step=step: has_reached(step), pause_seconds=0.01)
            sites[victim].up()
            until("the switch is complete", lambda: has_reached("the end"))
        equal(set(keys) - set(second.s3().list_all("plain", "racing/")), set(), f"writes lost at {step}")
        first, second = second, first
    check_both(model, first, second)


def a_replaced_primary_refuses_writes(world):
    first, second, model = pair(world, "--fence")
    for _ in range(2):
        split(first, second)
        until("it is fenced", lambda site=first: not status(site)["writable"])
        equal(first.up().s3().put("plain", "late", b"").status, 403)
        true("replaced" in first.run("user", "create", "late", status=1).stderr, "commands are refused")
        true("site_replaced" in first.advice("notices"), "the status says so")
        model.store = second
        model.work(30)
        first.change_role("rejoin")
        check_both(model, second, first)
        first, second = second, first


def is_writable(process):
    return process.page("/readyz/writable")[0] == 200


def first_answer_to_a_write(site):
    """Writes as soon as the port is open."""
    def write():
        with contextlib.suppress(OSError, Broken):
            return site.s3().put("plain", "first", b"").status
    return until("the S3 port answers", write, pause_seconds=0.005)


def only_the_writable_site_passes_the_health_check(world):
    first, second, _ = pair(world)
    equal([is_writable(site) for site in (first, second, world.vault)], [True, False, True])
    first.change_role("switch")
    equal([is_writable(site) for site in (first, second)], [False, True])
    split(second, first)
    equal([(is_writable(site), site.is_ready()) for site in (first, second)], [(True, True), (False, True)], "without fencing")


def a_returning_server_asks_before_its_first_write(world):
    first, second, _ = pair(world, "--fence")
    with frozen(second):
        equal(first_answer_to_a_write(first.kill().start()), 200, "a standby that does not answer")
    first.kill()
    second.run("site", "promote")
    equal(first_answer_to_a_write(first.start()), 403)
    equal([is_writable(first.ready()), is_writable(second), "site_replaced" in first.log()], [False, True, True])


def a_returning_cluster_asks_before_its_first_write(world):
    """The gateway keeps running, and its write waits for the voter."""
    cluster, other, _ = paired_cluster(world, "--fence")
    voter, gateway = cluster.voters[0], cluster.gateways[0]
    with frozen(other):
        voter.kill().start()
        equal(first_answer_to_a_write(cluster), 200, "a standby that does not answer")
    true(is_writable(gateway.ready()), "the gateway passes the health check")
    voter.kill()
    other.run("site", "promote")
    voter.start()
    equal(first_answer_to_a_write(cluster), 403)
    equal(is_writable(gateway.ready()), False)


def a_rejoin_keeps_what_only_it_has(world):
    first, second, model = pair(world)
    old, new = first.s3(), second.s3()
    admin = first.ask("user", "create", "admin", "--account", "root", "--policy", "readwrite")
    tagged = [model.put(old, "locked", "tagged", headers=headers) for headers in (COMPLIANCE, {SSE: "AES256"})]
    for key in ["both", "deleted here", "deleted there", *(f"many/{number}" for number in range(450))]:
        ok(old.put("plain", key, b"before"))
    first.run("user", "create", "revoked", "--account", "root")
    split(first, second)
    first.run("user", "delete", "revoked")
    ok(new.put("plain", "both", b"new"))
    ok(new.delete("plain", "deleted there"))
    ok(old.delete("plain", "deleted here"))
    for version in tagged:
        body = tagging("zzz").encode()
        ok(version.request(old, "PUT", "tagging", body=body, headers={"content-md5": md5_base64(body)}))
    ok(old.delete("locked", "tagged"))
    ok(old.request("PUT", "/only-here"))
    ok(configure(old, "/plain", "tagging", tagging("setting")))
    first.run("user", "create", "only-here")
    first.run("kms", "key", "create", "alias/only-here")
    for site in (first, second):
        site.run("kms", "key", "rotate", model.kms_keys[0])
    only_here = {place: random.randbytes(size) for place, size in [(("plain", "both"), 300000), (("only-here", "k" * 1024), 10),
                                                                   (("plain", model.kms_keys[0]), 5000),
                                                                   (("plain", "alias/only-here"), 50000)]}
    for (bucket, key), body in only_here.items():
        ok(old.put(bucket, key, body, {SSE: "aws:kms", f"{SSE}-aws-kms-key-id": key} if key.startswith("alias/") else {}))

    true("was replaced" in second.change_role("rejoin", "--remote", "a", status=1).stderr, "the wrong site is refused")
    listed = json.loads(first.change_role("rejoin", "--dry-run", "--json").stdout)["differences"]
    equal({(row["bucket"], row["name"]) for row in listed if row["kind"] == "unmirrored"}, {*only_here, ("locked", "tagged")})
    equal([row["name"] for row in listed if row["kind"] in ("changed", "superseded")], ["tagged", "tagged", "deleted there"])
    equal([row["name"].rpartition("/")[2] for row in listed if row["kind"] in ("only-there", "deleted")], ["revoked", "deleted here"])
    first.change_role("rejoin")
    check_both(model, second, first)
    equal(old.list_all("plain", ""), new.list_all("plain", ""))
    equal((old.get("plain", "both").body, copied_versions(second), status(first)["buckets_left"]), (b"new", 2, 0))
    first.run("user", "show", "only-here", status=1)
    kept = kept_objects(first.up())
    described = [json.loads(body) for key, body in kept.items() if key.endswith(".json")]
    equal(sorted(described, key=str), sorted((row for row in listed if "version_id" in row or "changes" in row), key=str),
          "the descriptions")
    true(set(only_here.values()) <= set(kept.values()) and b"setting" in kept["settings/plain/tags"], f"it has kept {list(kept)}")

    bucket, old = status(first)["kept"]["bucket"], first.s3()
    user = S3("127.0.0.1", int(first.listen.split(":")[1]), admin["access_key"], admin["secret_key"])
    equal([user.get(name, old.list_all(name, "")[-1]).status for name in ("plain", bucket)], [200, 403])
    old.delete_all(bucket, old.list_all(bucket, ""))
    ok(old.request("DELETE", f"/{bucket}"))


def differences(site, *options):
    return json.loads(site.change_role("rejoin", "--dry-run", "--json", *options).stdout)["differences"]


def changes_of(rows):
    return {change["text"]: change["revocation"] for row in rows for change in row.get("changes", [])}


def can_read(site, key):
    return S3(site.host, site.port, key["access_key"], key["secret_key"]).get("plain", "shared").status == 200


def grant_access(site):
    """Returns a key for each way in which revoke_access() ends it."""
    ok(site.s3().put("plain", "shared", b""))
    keys = {name: site.ask("user", "create", name, "--account", "root", "--policy", "readwrite")
            for name in ("app", "deleted", "disabled", "detached", "paused")}
    keys["member"] = site.ask("user", "create", "member", "--account", "root")
    keys["inline"] = site.ask("user", "create", "inline", "--account", "root")
    reading = site.home / "reading.json"
    reading.write_text(json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"}]}))
    site.run("policy", "put", "reading", reading, "--user", "inline")
    site.run("group", "create", "team")
    site.run("policy", "attach", "readwrite", "--group", "team")
    site.run("group", "add", "team", "member")
    site.run("user", "create", "tenant")
    site.run("role", "create", "deploy", "--trust-user", "app")
    ok(site.s3().request("PUT", "/public"))
    ok(site.s3().request("DELETE", "/public", "publicAccessBlock"))
    ok(configure(site.s3(), "/public", "policy", json.dumps(
        {"Statement": [{"Effect": "Allow", "Principal": "*", "Action": "s3:ListBucket", "Resource": "arn:aws:s3:::public"}]})))
    return keys


def revoke_access(site, keys):
    """Returns how a rejoin should name that."""
    ok(site.s3().request("DELETE", "/public", "policy"))
    commands = {f"key delete {keys['app']['access_key']}": f"key {keys['app']['access_key']} of user app was deleted here",
                f"key disable {keys['paused']['access_key']}": f"key {keys['paused']['access_key']} of user paused was disabled here",
                "user delete deleted": "user deleted was deleted here",
                "user disable disabled": "user disabled was disabled here",
                "policy detach readwrite --user detached": "policy readwrite of user detached was detached here",
                "policy delete reading --user inline": "inline policy reading of user inline was removed here",
                "group remove team member": "the membership in group team of user member was removed here",
                "account suspend tenant": "the account of user tenant was suspended here",
                "role delete deploy": "role deploy was deleted here"}
    for command in commands:
        site.run(*command.split())
    return [*commands.values(), "the policy of bucket public was deleted here"]


def a_rejoin_names_revocations_and_applies_them(world):
    first, second, model = pair(world)
    keys = grant_access(first)
    first.await_standby()
    true("revoked at the primary" in second.run("site", "promote").stdout, "the promotion warns")
    expected = dict.fromkeys(revoke_access(first, keys), True)
    new_key = second.ask("key", "create", "app")
    second.run("user", "create", "new", "--account", "root")
    expected |= {f"key {new_key['access_key']} of user app was created there": False, "user new was created there": False}
    equal(changes_of(differences(first)), expected)
    true("Revocations made only here: 10. THAT ACCESS COMES BACK" in first.change_role("rejoin", "--dry-run").stdout, "the preview warns")
    equal([name for name, key in keys.items() if not can_read(second, key)], [], "a preview revokes nothing")

    first.change_role("rejoin", "--apply-revocations")
    check_both(model, second, first)
    for site in (first, second):
        equal([name for name, key in keys.items() if can_read(site, key)], [], "keys that still work")
        true(can_read(site, new_key), "a key that the other site has made since still works")
        equal(site.s3().request("GET", "/public", "policy").status, 404)
        equal((site.ask("role", "list")["roles"], site.ask("account", "show", "tenant")["suspended"]), ([], True))
    kept = kept_objects(first)
    equal(changes_of(json.loads(body) for key, body in kept.items() if key.startswith("changes/")), expected, "the record")
    equal([name for name, key in keys.items() if key["secret_key"].encode() in b"".join(kept.values())], [], "kept secrets")


def a_rejoin_removes_no_deny(world):
    first, second, model = pair(world)
    ok(first.s3().put("plain", "shared", b""))
    key = first.ask("user", "create", "app", "--account", "root", "--policy", "readwrite")
    for name in ("old", "new"):
        denial = {"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Action": "s3:GetObject", "Resource": "*"}]}
        first.admin_request("POST", "policies", {"name": name, "policy": json.dumps(denial)})
    first.run("policy", "attach", "old", "--user", "app")
    split(first, second)
    first.run("policy", "attach", "new", "--user", "app")
    first.run("policy", "detach", "old", "--user", "app")
    first.change_role("rejoin", "--apply-revocations")
    check_both(model, second, first)
    true(not can_read(second, key) and "site_revocation_skipped" in second.log(), "the user is still denied, and the log says why")


def a_promoted_site_rejoins_with_unknown_deletes(world):
    first, second, model = pair(world)
    keys = grant_access(first)
    split(first, second)
    expected = dict.fromkeys(revoke_access(second, keys), True)
    ok(second.s3().delete("plain", "shared"))
    first.run("site", "remove")
    listed = differences(second, "--remote", "a")
    equal(changes_of(listed), expected)
    true("plain" in [row["bucket"] for row in listed if row.get("unknown")], f"the deletes are shown as unknown: {listed}")
    true("Buckets with unknown deletes" in second.change_role("rejoin", "--remote", "a").stdout, "the command says so")
    check_both(model, first, second)
    true(any(key.startswith("deleted/plain/(unknown") for key in kept_objects(second)), "and so does the record")
    equal([name for name, key in keys.items() if not can_read(second, key)], [], "without the option, nothing is revoked")
    equal(differences(second), [], "a standby has no deletes of its own")


def a_bucket_that_cannot_follow_is_copied_again(world):
    first, second, model = pair(world)
    split(first, second)
    ok(configure(first.s3(), "/plain", "versioning", VERSIONING))
    locked = model.put(first.s3(), "locked", "only here", headers=COMPLIANCE)
    model.versions.remove(locked)
    denial = {"Statement": [{"Effect": "Deny", "Principal": "*", "Action": "s3:ListBucketVersions", "Resource": "arn:aws:s3:::locked"}]}
    ok(configure(second.s3(), "/locked", "policy", json.dumps(denial)))
    for site in (first, second):
        site.run("site", "remove")
        ok(site.s3().request("PUT", "/twice", headers={"x-amz-bucket-object-lock-enabled": "true"}))
    ok(first.s3().put("twice", "locked", b"", {**COMPLIANCE, "content-md5": md5_base64(b"")}))
    true("twice/locked" in first.change_role("rejoin", status=1).stderr, "the obstacle is named")
    ok(second.s3().request("DELETE", "/twice"))
    first.change_role("rejoin")
    check_both(model, second, first)
    locked.check(first.s3())
    equal(status(second)["deletes_lost"], 1)
    second.change_role("switch")
    first.await_standby()
    ok(second.s3().get("twice", "locked"))


def a_site_of_the_last_release_is_still_a_partner(world):
    """Each release takes each role in a start, a rejoin and a switch."""
    new, old = Single(world, "a", 1).up(), Single(world, "b", 1)
    old.program = program_of(RELEASE)
    model = Model(new, random.Random(1))
    model.work(20)
    new.run("user", "create", "revoked", "--account", "root")
    new.pair_with(old.up(), "--fence")
    ok(new.up().s3().put("plain", "after a start", b""))
    new.await_standby()
    new.kill()
    old.run("site", "promote")
    old.run("user", "delete", "revoked")
    equal(first_answer_to_a_write(new.start()), 403)
    equal(changes_of(differences(new.ready())), {"user revoked differs, and it is unknown how": False})
    true("earlier release" in new.change_role("rejoin", "--apply-revocations", status=1).stderr, "the option is refused")
    new.change_role("rejoin")
    check_both(model, old, new)
    new.change_role("rejoin")
    check_both(model, old, new)
    split(old, new)
    true("earlier release" in old.change_role("rejoin", "--apply-revocations", status=1).stderr, "the option is not ignored")
    old.change_role("rejoin")
    for primary, standby in ((new, old), (old, new)):
        model.store = primary
        model.work(10)
        check_both(model, primary, standby)
        primary.change_role("switch")


def paired_cluster(world, *options):
    cluster, other = Cluster(world), Single(world, "b", 1).up()
    cluster.run("recovery", "export", cluster.recovery_file)
    model = Model(cluster, random.Random(1))
    cluster.pair_with(other, *options)
    model.work(20)
    cluster.await_standby()
    return cluster, other, model


def restore_from_disks(cluster):
    cluster.await_backup()
    cluster.lose_voters()
    cluster.restore_from_disks()
    cluster.salvage()
    if status(cluster)["role"] == "first":
        equal(stop_advice(cluster, "restore-hold")["command"], "cairn recovery finish")
    cluster.finish()


def stop_advice(site, cause):
    until(lambda: f"the mirror stops with {cause}: {status(site)}", lambda: status(site)["stopped"] == cause)
    return site.advice("problems")["site_mirror_stopped"]


def a_restored_primary_resumes_and_a_restored_standby_rejoins(world):
    cluster, other, model = paired_cluster(world)
    restore_from_disks(cluster)
    model.work(20)
    check_both(model, cluster, other)
    equal((status(cluster)["stopped"], status(other)["kept"]), (None, None))

    cluster.change_role("switch")
    other.await_standby()
    restore_from_disks(cluster)
    true("'cairn site rejoin' there" in stop_advice(other, "standby-restored")["text"], "the primary names the direction")
    equal(stop_advice(cluster, "standby-restored")["command"], "cairn site rejoin")
    true("restored" in other.change_role("switch", status=1).stderr, "a switch is refused")
    cluster.change_role("rejoin")
    check_both(model, other, cluster)
    other.change_role("switch")
    check_both(model, cluster, other)


def a_primary_restored_to_an_earlier_time_yields(world):
    cluster, other, model = paired_cluster(world)
    cluster.back_up()
    for _ in range(3):
        later = cluster.ask("user", "create", f"later{random.getrandbits(32)}")["name"]
        cluster.await_standby()
    cluster.restore()
    cluster.finish()
    equal(stop_advice(cluster, "standby-newer")["command"], "cairn site rejoin")
    true("restored" in cluster.change_role("switch", status=1).stderr, "a switch is refused")
    other.run("site", "promote")
    equal(changes_of(differences(cluster))[f"user {later} was either deleted here or created there"], False, "a loss is no revocation")
    cluster.change_role("rejoin", "--apply-revocations")
    check_both(model, other, cluster)
    equal(cluster.ask("user", "show", later)["state"], "enabled")


def the_released_procedure_needs_no_finish(world):
    cluster, other, model = paired_cluster(world)
    cluster.back_up()
    cluster.restore()
    other.change_role("rejoin", "--remote", cluster.home.name)
    model.work(10)
    check_both(model, cluster, other)
    cluster.back_up()
    cluster.restore()
    cluster.run("site", "remove")
    third = Single(world, "third", 1).up()
    cluster.pair_with(third)
    check_both(model, cluster, third)


def a_held_cursor_leaves_the_direction_to_the_operator(world):
    """The standby gets a change that the backup lacks, while a full bucket holds its cursor back."""
    cluster, other, model = paired_cluster(world)
    other.run("quota", "set", "bucket", "plain", "--size", "1")
    model.put(cluster.s3(), "plain", "held back", (100000,), {})
    until("the cursor is held", lambda: "waits" in (status(cluster)["held_by"] or ""))
    cluster.back_up()
    cluster.run("user", "create", "later")
    until("the standby has the user", lambda: other.run("user", "show", "later", status=None).returncode == 0)
    for _ in range(2):
        contact = status(cluster)["last_contact"]
        until("another report has arrived", lambda contact=contact: status(cluster)["last_contact"] != contact)
    cluster.restore()
    cluster.finish()
    other.run("quota", "remove", "bucket", "plain")
    true("each site may have changes" in stop_advice(cluster, "direction-unknown")["text"], "it does not guess")
    other.run("user", "show", "later")
    other.change_role("rejoin", "--remote", cluster.home.name)
    check_both(model, cluster, other)
    true("site_mirror_stopped" not in cluster.advice("problems"), "the problem has ended")


if __name__ == "__main__":
    run_cases("site_roles", [sites_switch_both_ways, a_switch_is_refused_with_its_cause, a_crash_at_any_step_leaves_one_writer,
                             a_replaced_primary_refuses_writes, only_the_writable_site_passes_the_health_check,
                             a_returning_server_asks_before_its_first_write, a_returning_cluster_asks_before_its_first_write,
                             a_rejoin_keeps_what_only_it_has,
                             a_rejoin_names_revocations_and_applies_them, a_promoted_site_rejoins_with_unknown_deletes,
                             a_bucket_that_cannot_follow_is_copied_again, a_site_of_the_last_release_is_still_a_partner,
                             a_rejoin_removes_no_deny, the_released_procedure_needs_no_finish,
                             a_restored_primary_resumes_and_a_restored_standby_rejoins,
                             a_primary_restored_to_an_earlier_time_yields, a_held_cursor_leaves_the_direction_to_the_operator])
