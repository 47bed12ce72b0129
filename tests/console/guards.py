#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Failed sign-ins on every protocol, the console under a rate limit, and explicit Denies. The directory is a real slapd.

    tests/console/guards.py [CASE...]
"""
import json
import re
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.console.console_client import Console, busy_application, fetch
from tests.console.port import BEHIND_PROXY, as_root, as_user, url_of
from tests.harness.any_store import any_store
from tests.harness.form import Form
from tests.harness.s3http import S3
from tests.harness.server_world import equal, has, run_cases, true, until
from tests.iam.federation_world import Slapd, lake, ldap, policy_make, web
from tests.iam.iam_world import Caller, allow, outcome, verb
from tests.minio.from_minio import token

FREE_FAILURES = 10


def counter(up, name, **labels):
    """The sum of the series that have these labels."""
    rows = re.findall(rf"^{name}{{(.*)}} (\d+)$", fetch(f"http://127.0.0.1:{up.admin_port}/metrics").body.decode(), re.MULTILINE)
    return sum(int(value) for found, value in rows if all(f'{label}="{text}"' in found for label, text in labels.items()))


def failures(up, **labels):
    return counter(up, "cairn_sign_in_failures_total", **labels)


def delayed(up):
    return counter(up, "cairn_sign_ins_slowed_total", result="delayed")


def list_from(up, address, access, secret):
    return up.s3(access, secret).request("GET", "/", headers={"x-forwarded-for": address})


def every_protocol_records_a_wrong_secret(world):
    audit = Path(world.base, "audit.json")
    up = any_store(world, "--audit-file", str(audit))
    wrong = Caller(up.port, {"AccessKeyId": up.access, "SecretAccessKey": "wrong"})
    attempts = [("s3", lambda: outcome(wrong.s3.list_buckets)), ("iam", lambda: outcome(wrong.iam.list_users)),
                ("sts", lambda: outcome(wrong.sts.get_caller_identity)), ("kms", lambda: outcome(wrong.client("kms").list_keys)),
                ("console", lambda: Console(url_of(up), {"access_key": up.access, "secret_key": "wrong"}).outcome("SignIn")),
                ("admin", lambda: S3("127.0.0.1", up.admin_port, up.access, "wrong").request("GET", "/admin/v1/status")),
                ("admin", lambda: up.s3(up.access, "wrong").request("GET", "/minio/admin/v3/info")),
                ("admin", lambda: fetch(f"http://127.0.0.1:{up.port}/minio/v2/metrics/cluster",
                                        headers={"Authorization": "Bearer " + token(up.access, "wrong")}))]
    for protocol, attempt in attempts:
        before = failures(up, protocol=protocol, reason="wrong_secret")
        attempt()
        equal(failures(up, protocol=protocol, reason="wrong_secret"), before + 1, protocol)
        has(up.log, f"event=sign_in_failed protocol={protocol} reason=wrong_secret name={up.access} address=127.0.0.1")
    equal(up.s3(up.secret, up.access).request("GET", "/").code, "InvalidAccessKeyId", "swapped keys")
    true(web(up, "not.a.token")["Code"] != "ok", "a bad token")
    fetch(f"http://127.0.0.1:{up.port}/")
    equal([failures(up, reason=reason) for reason in ("wrong_secret", "unknown_key", "bad_token")], [len(attempts), 1, 1], "all counts")
    equal(up.stop(), 0, "exit status")
    records = [record for record in map(json.loads, audit.read_text().splitlines()) if record["kind"] == "sign-in"]
    equal([record["protocol"] for record in records], [protocol for protocol, _ in attempts] + ["s3", "sts"], "the audit")
    true(up.secret not in audit.read_text() + up.log, "a secret was recorded")
    found = world.cairn("audit", "find", "--user", up.access, "--refused", str(audit)).stdout
    has(found, f"SignIn to console as {up.access}  wrong_secret")


def with_password(world):
    """A server behind a proxy, whose root secret is short enough to be guessed."""
    world.keys = ("admin", "winter-2040")
    return world.up(world.dirs(1), *BEHIND_PROXY, env={"CAIRN_ROOT_ACCESS_KEY": world.keys[0], "CAIRN_ROOT_SECRET_KEY": world.keys[1]})


def guessing_is_slowed_but_the_user_gets_in(world):
    up = with_password(world)
    equal(list_from(up, "192.0.2.1", up.access, up.secret).status, 200, "from the office")
    for address in ("192.0.2.1", "192.0.2.66"):
        before = delayed(up)
        equal({list_from(up, address, up.access, "wrong").code for _ in range(FREE_FAILURES + 4)}, {"SignatureDoesNotMatch"})
        true(1 <= delayed(up) - before <= 4, f"{delayed(up) - before} guesses waited")
    before = delayed(up)
    equal([list_from(up, address, up.access, up.secret).status for address in ("192.0.2.1", "192.0.2.2")], [200, 200])
    equal(delayed(up), before, "delays at a known address and at a new one")
    equal([list_from(up, "192.0.2.66", up.access, up.secret).status for _ in range(3)], [200] * 3, "from the guesser's address")
    equal(delayed(up), before + 1, "only the first right attempt from there waits")


def a_flood_is_refused_and_logged_in_bounds(world):
    up = any_store(world, *BEHIND_PROXY)
    with ThreadPoolExecutor(64) as pool:
        flood = [pool.submit(list_from, up, "192.0.2.66", up.access, f"guess{number}") for number in range(600)]
        equal(list_from(up, "192.0.2.1", up.access, up.secret).status, 200, "the rightful user during the flood")
        equal({done.result().code for done in flood}, {"SignatureDoesNotMatch", "SlowDown"}, "the guesses")
        equal(failures(up), 600, "the count")
        true(up.log.count("sign_in_failed") < 60, f"{up.log.count('sign_in_failed')} lines")
        before, nobody = delayed(up), Console(url_of(up), {"access_key": "nobody", "secret_key": "x"})
        for _ in range(8):
            pool.submit(list_from, up, "192.0.2.66", up.access, "last")
            pool.submit(nobody.admin, "status", None, {"X-Forwarded-For": "192.0.2.66"})
        until("guesses wait", lambda: delayed(up) > before)
        equal(up.stop(), 0, "the exit status of a stop while they wait")


def a_flood_locks_nobody_out_at_its_own_address(world):
    up = with_password(world)
    generated = verb(up, "account", "create", "acme")
    for address, access, secret in (("172.17.0.1", up.access, up.secret), ("192.0.2.66", generated["access_key"], generated["secret_key"])):
        presigned = f"http://127.0.0.1:{up.port}" + up.s3(access, secret).presign("GET", "/", 600)
        with ThreadPoolExecutor(64) as pool:
            before = counter(up, "cairn_sign_ins_slowed_total", result="refused")
            for _ in range(1000):
                pool.submit(list_from, up, address, access, "wrong")
            until("guesses are refused", lambda seen=before: counter(up, "cairn_sign_ins_slowed_total", result="refused") > seen)
            equal(fetch(presigned, headers={"X-Forwarded-For": address}).status, 200, f"a presigned URL from {address}")
            equal(list_from(up, address, access, secret).status, 200, f"a signed request from {address}")


def slowing_can_be_turned_off(world):
    up = any_store(world, "--slow-failed-sign-ins", "off")
    for _ in range(3 * FREE_FAILURES):
        up.s3(up.access, "wrong").request("GET", "/")
    equal((failures(up), delayed(up)), (3 * FREE_FAILURES, 0))


def ldap_passwords_are_guarded_under_any_spelling(world):
    up, _ = lake(world)
    with Slapd(world) as slapd:
        verb(up, "idp", "add", "corp", "ldap", slapd.url, *slapd.settings, "policy=bobs")
        equal(ldap(up, "my-password", "bob")["Code"], "AccessDenied", "swapped fields")
        true("name=my-..." in up.log and "my-password" not in up.log, "what is logged of an unknown name")
        for name in ("bob", "BOB", "bob\u00a0") * 5:
            equal(ldap(up, name, "wrong")["Code"], "AccessDenied", name)
        before = delayed(up)
        true(before > 0, "no guess waited")
        equal(Console(url_of(up)).outcome("SignInWithLdap", LDAPUsername="bob", LDAPPassword="password of bob"), "ok", "the right password")
        equal((delayed(up), failures(up, protocol="sts", reason="wrong_secret")), (before + 1, 15), "the counters")
    true(re.search('name="?ldap:[^ ]*bob', up.log), "the log does not name the person")


def the_console_queues_for_a_rate_and_signs_out_despite_it(world):
    up = any_store(world)
    keys = verb(up, "account", "create", "acme")
    verb(up, "rate", "set", "account", "acme", "--requests", "2")
    with busy_application(up.s3(keys["access_key"], keys["secret_key"])):
        session = Console(url_of(up), keys).session()
        equal([session.s3("GET", "/").status for _ in range(3)] + [session.iam("ListUsers").status], [200] * 4, "one call after another")
        with ThreadPoolExecutor(20) as pool:
            equal(set(pool.map(lambda _: session.outcome("GetSession"), range(20))), {"ok", "Throttling"}, "more than the rate allows")
            session.call("SignOut")
    equal(session.outcome("RenewSession"), "ExpiredToken", "after the sign-out")


def a_deny_of_either_action_stops_own_keys(world):
    up, _ = lake(world)
    actions = ("cairn:OwnKeyWrite", "iam:CreateAccessKey", "cairn:IdentityWrite")
    for number, (allowed, denied) in enumerate((one, other) for one in actions for other in (*actions, "s3:PutObject") if one != other):
        user = as_user(up, f"user{number}", allow(allowed), allow(denied, Effect="Deny"))
        equal(user.outcome("CreateOwnKey"), "AccessDenied" if denied in actions else "ok", f"Allow {allowed}, Deny {denied}")
    equal(as_root(up).outcome("CreateOwnKey"), "ok", "root")


def with_own_password(up, name, *statements):
    """A session of a user whose access key is the name."""
    policy_make(up, name, allow("s3:*"), *statements)
    as_root(up).admin("users", {"name": name, "account": "root", "access_key": name, "secret_key": "first-secret"})
    verb(up, "policy", "attach", name, "--user", name)
    return Console(url_of(up), {"access_key": name, "secret_key": "first-secret"}).session()


def change(session, old="first-secret", new="second-secret"):
    return session.outcome("ChangePassword", OldPassword=old, NewPassword=new)


def a_new_password_ends_sessions_and_links(world):
    up = any_store(world)
    up.s3().make_bucket("lake")
    up.s3().put("lake", "plan", b"plan")
    ann = with_own_password(up, "ann")
    other = Console(url_of(up), {"access_key": "ann", "secret_key": "first-secret"}).session()
    url = ann.call("CreateShareLink", Bucket="lake", Key="plan")["url"]
    equal([change(ann, new=bad) for bad in ("", "short", "with a space", "x" * 129, "first-secret")], ["ValidationError"] * 5)
    equal((ann.outcome("ChangePassword", NewPassword="second-secret"), change(ann, old="wrong")), ("ValidationError", "AccessDenied"))
    equal((fetch(url).status, ann.call("ListShareLinks")["links"][0]["has_lost_key"], change(ann)), (200, False, "ok"))
    true("ok" not in (ann.outcome("GetSession"), other.outcome("RenewSession")), "a session has survived")
    equal([up.s3("ann", secret).get("lake", "plan").status for secret in ("first-secret", "second-secret")], [403, 200])
    again = Console(url_of(up), {"access_key": "ann", "secret_key": "second-secret"}).session()
    equal((fetch(url).status, again.call("ListShareLinks")["links"][0]["has_lost_key"]), (403, True), "the link")
    true("-secret" not in up.log, "a password was logged")


def guessing_the_old_password_is_slowed(world):
    up = any_store(world)
    ann = with_own_password(up, "ann")
    equal({change(ann, old=f"guess{number}") for number in range(FREE_FAILURES + 4)}, {"AccessDenied"})
    equal(failures(up, protocol="console", reason="wrong_secret"), FREE_FAILURES + 4)
    true(delayed(up) > 0, "no guess waited")
    with ThreadPoolExecutor(64) as pool:
        equal(set(pool.map(lambda _: change(ann, old="guess"), range(200))), {"AccessDenied", "Throttling"}, "a flood")


def only_a_password_without_a_deny_is_changed(world):
    up = any_store(world)
    for number, action in enumerate(("iam:ChangePassword", "iam:*", "cairn:OwnKeyWrite", "s3:PutObject")):
        user = with_own_password(up, f"user{number}", allow(action, Effect="Deny"))
        equal(change(user), "ok" if action == "s3:PutObject" else "AccessDenied", f"Deny {action}")
    generated = verb(up, "user", "create", "application")
    equal(change(Console(url_of(up), generated).session(), old=generated["secret_key"]), "AccessDenied", "a generated key")
    equal(change(as_root(up), old=up.secret), "AccessDenied", "root")


def only_writers_of_the_account_learn_what_fits(world):
    up = any_store(world)
    up.s3().make_bucket("lake")
    up.s3().put("lake", "plan", bytes(24))
    verb(up, "quota", "set", "bucket", "lake", "--size", "1KiB")
    writer = as_user(up, "writer", allow("s3:PutObject", "arn:aws:s3:::lake/ann/*"))
    stranger = Console(url_of(up), verb(up, "account", "create", "acme")).session()
    questions = ((writer, "ann/", 1000), (writer, "ann/", 1001), (writer, "bob/", 1), (stranger, "", 1), (as_root(up), "", 10 ** 17))
    equal([who.call("CheckQuota", Bucket="lake", Key=key, Bytes=size, Objects=1)["fits"] for who, key, size in questions],
          [True, False, None, None, False])
    equal({writer.outcome("CheckQuota", Bucket="lake", Bytes=bad, Objects=1) for bad in ("", "-1", "1e3", "9" * 19)}, {"ValidationError"})


def each_rename_of_a_batch_is_judged_alone(world):
    up = any_store(world)
    s3 = up.s3()
    s3.make_bucket("lake")
    for key in ("ann/a", "ann/b", "ann/c", "ann/taken", "bob/a"):
        s3.put("lake", key, key.encode())
    ann = as_user(up, "ann", allow("s3:*", "arn:aws:s3:::lake/ann/*"))

    def headers(entries):
        return {"x-amz-rename-source": "ann/a", "if-none-match": "*", "x-amz-cairn-renames": entries}

    def send(entries):
        return ann.s3("PUT", "/lake/ann/x?renameObject=", b"", headers(entries))

    entries = "ann%2Fx%2C,ann/a,1,bob/x,ann/b,2,ann/y,bob/a,3,ann/taken,ann/c,4,ann/z,ann/absent,5,ann/w,/other/ann/b,6"
    for attempt in ("first", "repeated"):
        equal(json.loads(send(entries).body), [True] + [False] * 5, attempt)
    for bad in ("ann/x", "ann/x,ann/b", ",ann/b,1", "%zz,ann/b,1", "%FF,ann/b,1", "x" * 1025 + ",ann/b,1",
                ",".join(["ann/x,ann/b,1"] * 101)):
        equal(send(bad).code, "InvalidRequest", bad[:20])
    equal(s3.request("PUT", "/lake/ann/x", "renameObject=", headers=headers("ann/x,ann/b,7")).code, "NotImplemented", "without a session")
    equal(s3.list_all("lake"), ["ann/b", "ann/c", "ann/taken", "ann/x,", "bob/a"])


def a_new_password_is_in_force_at_every_gateway(world):
    up = any_store(world, form=Form.CLUSTER)
    ann = with_own_password(up, "ann")
    sessions = [Console(f"http://{address}/", ann.keys) for address in up.gateway_admins]
    equal({session.outcome("GetSession") for session in sessions}, {"ok"}, "before")
    equal(change(sessions[-1]), "ok")
    true(all(session.outcome("GetSession") != "ok" for session in sessions), "a session has survived")
    for secret, wanted in (("first-secret", "SignatureDoesNotMatch"), ("second-secret", "ok")):
        equal({Console(each.url, {"access_key": "ann", "secret_key": secret}).outcome("SignIn") for each in sessions}, {wanted}, secret)


CASES = [every_protocol_records_a_wrong_secret, guessing_is_slowed_but_the_user_gets_in, a_flood_is_refused_and_logged_in_bounds,
         a_flood_locks_nobody_out_at_its_own_address, slowing_can_be_turned_off, ldap_passwords_are_guarded_under_any_spelling,
         the_console_queues_for_a_rate_and_signs_out_despite_it, a_deny_of_either_action_stops_own_keys,
         a_new_password_ends_sessions_and_links, guessing_the_old_password_is_slowed, only_a_password_without_a_deny_is_changed,
         only_writers_of_the_account_learn_what_fits, each_rename_of_a_batch_is_judged_alone,
         a_new_password_is_in_force_at_every_gateway]

if __name__ == "__main__":
    run_cases("console_guards", {case.__name__: case for case in CASES})
