#!/usr/bin/env -S PYTHONPATH=. /usr/bin/python3 -B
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
from tests.harness.s3http import S3
from tests.harness.server_world import equal, has, run_cases, true, until
from tests.iam.federation_world import Slapd, lake, ldap, web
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


CASES = [every_protocol_records_a_wrong_secret, guessing_is_slowed_but_the_user_gets_in, a_flood_is_refused_and_logged_in_bounds,
         a_flood_locks_nobody_out_at_its_own_address, slowing_can_be_turned_off, ldap_passwords_are_guarded_under_any_spelling,
         the_console_queues_for_a_rate_and_signs_out_despite_it, a_deny_of_either_action_stops_own_keys]

if __name__ == "__main__":
    run_cases("console_guards", {case.__name__: case for case in CASES})
