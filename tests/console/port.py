#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The server side of the console, without a browser. The directory is a real slapd, and the OpenID Connect issuer is a mock.

    tests/console/port.py [CASE...]
"""
import gzip
import hashlib
import json
import re
import secrets
import socket
import ssl
import time
from pathlib import Path
from unittest import mock

import botocore.auth

from tests.caching.proxies import Nginx
from tests.cluster.cluster_world import with_cluster
from tests.console.console_client import ROOT, Console, fetch
from tests.harness.any_store import any_store
from tests.harness.form import Form
from tests.harness.ports import free_ports
from tests.harness.preload import shifted_clock
from tests.harness.server_world import equal, has, run_cases, true, until
from tests.iam.federation_world import PEOPLE, Slapd, lake, policy_make, readable, written
from tests.iam.iam_world import Caller, allow, outcome, policy, trust, verb
from tests.iam.mock_issuer import CLIENT, MockIssuer, text_of

BROWSER = {"Accept": "text/html,*/*", "User-Agent": "Mozilla/5.0"}
HOUR_MS = 3600_000
BEHIND_PROXY = ["--trusted-proxies", "127.0.0.1/32", "--client-address-header", "X-Forwarded-For"]
OFFICE = {"IpAddress": {"aws:SourceIp": "192.0.2.7/32"}, "Bool": {"aws:SecureTransport": "true"}}
FROM_OFFICE = {"X-Forwarded-For": "192.0.2.7", "X-Forwarded-Proto": "https"}


def url_of(up):
    return up.console_url


def as_root(up, url=None, tls=None):
    return Console(url or url_of(up), {"access_key": up.access, "secret_key": up.secret}, tls).session()


def as_user(up, name, *statements):
    policy_make(up, name, *statements)
    return Console(url_of(up), verb(up, "user", "create", name, "--policy", name, "--account", "root")).session()


def reads(up, key):
    return readable(up, {"AccessKeyId": key["access_key"], "SecretAccessKey": key["secret_key"]})


def link(console, key, **params):
    return console.call("CreateShareLink", Bucket="lake", Key=key, **params)["url"]


def a_session_reaches_every_api(world):
    audit = Path(world.base, "audit.json")
    up = any_store(world, "--audit-file", str(audit))
    page = fetch(url_of(up))
    has(page.headers["Content-Security-Policy"], ["default-src 'none'; script-src 'self';", f"frame-src 'self' http://127.0.0.1:{up.port};"])
    script = url_of(up) + re.search(r'src="([^"]+)"', page.body.decode()).group(1)
    equal(gzip.decompress(fetch(script, headers={"Accept-Encoding": "gzip"}).body), fetch(script).body, "both encodings")
    equal(fetch(f"http://127.0.0.1:{up.port}/", headers=BROWSER).headers["Location"], url_of(up), "where a browser is sent")
    has(fetch(f"http://127.0.0.1:{up.port}/", headers={**BROWSER, "Host": "nas:19000"}).body.decode(), "mapped to another number")
    equal(fetch(f"http://127.0.0.1:{up.port}/").code, "AccessDenied", "another anonymous client")
    equal(Console(url_of(up), {"access_key": up.access, "secret_key": "wrong"}).outcome("SignIn"), "SignatureDoesNotMatch")

    root, other = as_root(up), as_root(up)
    equal([root.s3("PUT", "/metrics").status, root.s3("PUT", "/metrics/a/..//b", bytes(1 << 20)).status], [200, 200], "S3")
    equal(up.s3().list_all("metrics"), ["a/..//b"], "the key")
    equal([root.iam("ListUsers").status, root.admin("status").status, root.admin("absent").status], [200, 200, 404], "IAM and admin")
    has(root.admin("recovery/export", {}).body.decode(), "the console cannot do this")
    direct = up.s3(root.keys["access_key"], root.keys["secret_key"])
    direct.port = up.admin_port
    token = {"x-amz-security-token": root.keys["session_token"]}
    has(direct.request("POST", "/admin/v1/recovery/export", "", b"{}", token).body.decode(), "the console cannot do this")
    equal(root.outcome("SignIn"), "AccessDenied", "a new sign-in with a session")

    renewed = root.session("RenewSession")
    root.call("SignOut")
    equal([one.outcome("GetSession") for one in (root, renewed, other)], ["ExpiredToken", "ExpiredToken", "ok"], "after the sign-out")
    equal(up.stop(), 0, "exit status")
    has(audit.read_text(), ["/console/SignIn", "/console/SignOut", "a/..//b"])
    true(root.keys["secret_key"] not in audit.read_text() + up.log, "a secret was logged")


def objects_never_become_documents(world):
    up = any_store(world)
    s3, root, api = up.s3(), as_root(up), url_of(up) + "api/s3?"
    s3.request("PUT", "/open", headers={"x-amz-acl": "public-read-write"})
    s3.put("open", "page", b"<p>", {"content-type": "text/html", "cache-control": "public, max-age=60", "x-amz-acl": "public-read"})
    equal(fetch(f"http://127.0.0.1:{up.port}/open/page").status, 200, "on the S3 port")
    for target, headers in (("/open/page", {}), (s3.presign("GET", "/open/page", 60), {}), ("/open/page", {"Authorization": "Basic eDp5"})):
        has(fetch(api + target, headers=headers).body.decode(), "in the Authorization header")
    has(root.s3("POST", "/open", b"", {"Content-Type": "multipart/form-data; boundary=x"}).body.decode(), "form uploads")
    equal([fetch(url_of(up) + "open/page").status, root.s3("OPTIONS", "/open").status], [404, 403], "a plain path, and a preflight")
    download = url_of(up) + "api/download?"
    for query in ("", "?response-content-type=text%2Fhtml"):
        saved = fetch(download + root.presign("GET", f"/open/page{query}"))
        equal((saved.body, saved.headers.get_all("Content-Type")), (b"<p>", ["application/octet-stream"]), "a download")
    equal([fetch(download + target).status for target in ("/open/page?x-X-Amz-Signature=1", root.presign("GET", "/open"))], [403, 403])
    equal([fetch(download + "/open/page").status, fetch(download + root.presign("PUT", "/open/new"), "PUT").status], [403, 403])
    headers = root.s3("GET", "/open/page").headers
    equal((headers.get_all("Cache-Control"), headers["X-Cairn-Cache-Control"]), (["no-store"], "public, max-age=60"), "caching")
    has(headers["Content-Security-Policy"], "sandbox;")
    true("unsafe" not in fetch(url_of(up), headers={"Host": "a;unsafe"}).headers.get("Content-Security-Policy", ""), "a malformed host")


def a_session_has_the_rights_of_its_key(world):
    up, _ = lake(world)
    root = as_root(up)
    operator = as_user(up, "operator", allow(["s3:GetObject", "cairn:StatusRead", "iam:ListUsers"]))

    def statuses(console):
        return [response.status for response in (console.s3("GET", "/lake/ann/a"), console.s3("GET", "/lake/bob/a"),
                                                 console.admin("status"), console.admin("users"), console.iam("ListUsers"))]
    equal((statuses(operator), operator.keys["user"]["admin_actions"]), ([200, 200, 200, 403, 200], ["cairn:StatusRead"]), "an operator")
    narrow = policy(allow("s3:GetObject", "arn:aws:s3:::lake/ann/*"))
    key = json.loads(root.admin("keys", {"user": "operator", "key_policy": narrow, "expires": "30m"}).body)
    limited = Console(url_of(up), key).session()
    equal(statuses(limited), [200, 403, 403, 403, 403], "a key with a policy")
    true(limited.keys["ends_ms"] <= time.time() * 1000 + HOUR_MS / 2, "the session outlives its key")
    checks = [["s3:GetObject", f"arn:aws:s3:::lake/{name}/"] for name in ("ann", "bob")] + [["iam:ListUsers", "*"]]
    equal(limited.call("CheckAccess", Checks=json.dumps(checks))["allowed"], [True, False, False], "the hints")
    for bad in ("", "{}", "[[1, 2]]", '[["s3:Nothing", "*"]]', json.dumps(checks * 40)):
        equal(limited.outcome("CheckAccess", Checks=bad), "ValidationError", bad[:30])
    root.admin("keys/change", {"access_key": key["access_key"], "secret_key": secrets.token_hex(16)})
    equal(limited.outcome("RenewSession"), "InvalidClientTokenId", "after the secret has changed")
    equal(root.admin("policies/bound", {"user": "operator", "name": "bobs", "policy": "bobs"}).status, 200, "setting a boundary")
    equal(statuses(operator), [403, 200, 403, 403, 403], "a boundary")
    verb(up, "user", "disable", "operator")
    equal(statuses(operator), [403] * 5, "a disabled user")

    policy_make(up, "everything", allow(["s3:*", "cairn:*", "iam:*"]))
    tenant = Console(url_of(up), verb(up, "user", "create", "tenant", "--policy", "everything")).session()
    equal((statuses(tenant), tenant.keys["user"]["admin_actions"]), ([403, 403, 403, 403, 200], []), "a tenant")
    equal(tenant.call("CheckAccess", Checks=json.dumps(checks))["allowed"], [False, False, True], "a tenant's hints")
    verb(up, "account", "suspend", "tenant")
    equal(tenant.outcome("GetSession"), "InvalidClientTokenId", "a suspended account")


def renewals_end_after_twelve_hours_and_links_go_on(world):
    world.form = Form.SERVER
    up, _ = lake(world)
    first = session = as_root(up)
    short, long = (link(first, "ann/a", DurationSeconds=seconds) for seconds in (7200, 86400))
    for minutes in range(50, 751, 50):
        up.stop()
        later = shifted_clock(world.base, minutes * 60)
        up = world.up(world.dirs(1), env=later)
        stamp = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(time.time() + minutes * 60))
        first.url = session.url = url_of(up)
        with mock.patch.object(botocore.auth, "SIGV4_TIMESTAMP", stamp):  # The signer's clock follows.
            equal(first.outcome("GetSession"), "ok" if minutes < 60 else "ExpiredToken", f"the first keys after {minutes} minutes")
            session = Console(url_of(up), session.attempt("RenewSession"))
        equal(session.keys["code"], "ok" if minutes < 720 else "ExpiredToken", f"a renewal after {minutes} minutes")
    host = long.split("/")[2]
    equal([fetch(url.replace(host, f"127.0.0.1:{up.port}"), headers={"Host": host}).status for url in (short, long)], [403, 200], "links")


def a_link_opens_one_object_while_its_user_may(world):
    up, _ = lake(world)
    analyst = as_user(up, "analyst", allow("s3:*"))
    for key in ("..", "a/../b", "<b> & ü+?#%", "é" * 512):
        up.s3().put("lake", key, key.encode())
        url = link(analyst, key, ContentDisposition="attachment")
        true(".." not in url.partition("?")[0].split("/"), f"a browser would change {url}")
        equal((fetch(url).body.decode(), fetch(url).headers["Content-Disposition"]), (key, "attachment"), "the download")
    equal(analyst.outcome("CreateShareLink", Bucket="lake", Key="k", DurationSeconds=604801), "ValidationError", "over a week")
    url, revoked = link(analyst, "ann/a"), analyst.call("CreateShareLink", Bucket="lake", Key="ann/a")
    analyst.call("SignOut")
    verb(up, "session", "revoke", "--key", revoked["access_key"])
    equal([fetch(url).status, fetch(revoked["url"]).status], [200, 403], "after a sign-out and a revocation")
    equal([fetch(url, "DELETE").status, fetch(url.replace("/ann/", "/bob/")).status, fetch(url + "&acl").status], [403] * 3, "other uses")
    policy_make(up, "analyst", allow("s3:ListBucket"))
    equal(fetch(url).status, 403, "without the right")


def users_manage_their_own_keys(world):
    up, _ = lake(world)
    root, reader = as_root(up), as_user(up, "reader", allow("s3:*"))
    has(reader.keys["user"]["own_keys_refusal"], "cairn:OwnKeyWrite")
    equal(reader.outcome("CreateOwnKey"), "AccessDenied", "without the right")
    analyst = as_user(up, "analyst", allow(["s3:*", "cairn:OwnKeyWrite"]))
    for console in (root, analyst):
        key = console.call("CreateOwnKey", KeyName="backup", Policy=policy(allow("s3:*", "arn:aws:s3:::lake/bob/*")))
        equal((reads(up, key), console.call("ListOwnKeys")["keys"][-1]["name"]), (["bob"], "backup"), "a new key")
        for status, wanted in (("Inactive", []), ("Active", ["bob"])):
            console.call("UpdateOwnKey", AccessKeyId=key["access_key"], Status=status)
            equal(reads(up, key), wanted, status)
        console.call("DeleteOwnKey", AccessKeyId=key["access_key"])
        equal(reads(up, key), [], "a deleted key")
    equal(analyst.outcome("DeleteOwnKey", AccessKeyId=reader.keys["user"]["access_key"]), "NoSuchEntity", "another user's key")
    equal([analyst.outcome("CreateOwnKey", Policy=text) for text in ("", "{")], ["ValidationError"] * 2, "bad policies")
    for limit in ({"DurationSeconds": 3600}, {"Policy": policy(allow("cairn:OwnKeyWrite"))}):
        has(Console(url_of(up), analyst.call("CreateOwnKey", **limit)).session().attempt("CreateOwnKey")["error"], "restricted or expires")


def ldap_users_sign_in_and_make_keys(world):
    up, _ = lake(world)
    anyone = Console(url_of(up))
    policy_make(up, "home", allow("s3:GetObject", "arn:aws:s3:::lake/${ldap:username}/*"), allow("cairn:OwnKeyWrite"))
    with Slapd(world) as slapd:
        verb(up, "idp", "add", "corp", "ldap", slapd.url, *slapd.settings, "policy=home", "display-name=Staff", "max-seconds=900")
        equal(anyone.call("ListProviders")["providers"], [{"name": "corp", "type": "ldap", "display_name": "Staff"}])
        equal(anyone.outcome("SignInWithLdap", LDAPUsername="bob", LDAPPassword="wrong"), "AccessDenied")
        session = anyone.session("SignInWithLdap", ProviderId="corp", LDAPUsername="bob", LDAPPassword="password of bob")
    true(session.keys["ends_ms"] <= (time.time() + 900) * 1000, "the session outlasts max-seconds")
    equal([fetch(link(session, f"{name}/a")).status for name in ("ann", "bob")], [403, 200], "links")
    equal(session.outcome("CreateOwnKey", DurationSeconds=31 * 86400), "ValidationError", "beyond key-days")
    key = session.call("CreateOwnKey")
    true(key["expires"], "the key never expires")
    holder = session.call("ListOwnKeys")["keys"][0]["user"]
    equal(verb(up, "user", "show", holder)["federated"], {"provider": "corp", "name": "bob", "subject": f"cn=bob,{PEOPLE}"})
    equal([Console(url_of(up), key).outcome("SignIn"), outcome(Caller(up.port, key).sts.get_session_token)], ["AccessDenied"] * 2)
    verb(up, "idp", "set", "corp", "key-days=0")
    has(session.attempt("CreateOwnKey")["error"], "turned off")
    session.call("SignOut")
    for noun, name in (("idp", "corp"), ("user", holder)):
        for word, wanted in (("disable", []), ("enable", ["bob"])):
            verb(up, noun, word, name)
            equal(reads(up, key), wanted, f"{noun} {word}")
    true("password of" not in up.log, "a password was logged")


def openid_attempt(up, **changes):
    anyone, verifier = Console(url_of(up)), secrets.token_urlsafe(32)
    both = {"ProviderId": "company", "RedirectUri": url_of(up) + "oauth_callback"}
    url = anyone.call("StartOpenId", State="state", CodeChallenge=text_of(hashlib.sha256(verifier.encode()).digest()), **both)["url"]
    equal(fetch(fetch(url).headers["Location"]).status, 200, "the page that the issuer returns to")
    return anyone.attempt("SignInWithOpenId", **{"Code": "a+code", "CodeVerifier": verifier, **both, **changes})


def openid_checks_the_code_the_secret_and_the_nonce(world):
    up, issuer = any_store(world), MockIssuer()
    verb(up, "idp", "add", "company", "oidc", issuer.url, f"client-id={CLIENT}", "policy=readwrite")
    equal(Console(url_of(up)).call("ListProviders")["providers"], [], "an issuer for programs")
    verb(up, "idp", "set", "company", f"console-client={CLIENT}")
    equal(openid_attempt(up)["user"]["provider"], "company", "a public client")
    has(openid_attempt(up, CodeVerifier="x" * 43)["error"], "invalid_grant")
    equal(openid_attempt(up, RedirectUri=url_of(up))["code"], "ValidationError", "another redirect")
    issuer.client_secret = secrets.token_hex(8) + ": &+"
    has(openid_attempt(up)["error"], "invalid_client")
    verb(up, "idp", "set", "company", "client-secret=@" + written(world, "secret", issuer.client_secret))
    for issuer.client_methods in (["client_secret_basic"], ["client_secret_post"]):
        equal(openid_attempt(up)["code"], "ok", issuer.client_methods)
    true(issuer.client_secret[:16] not in json.dumps(verb(up, "idp", "show", "company")) + up.log, "the secret is shown")
    for claims in ({"nonce": "other"}, {"nonce": None}, {"aud": "other"}, {"iss": issuer.url + "/other"}):
        issuer.more_claims = claims
        equal(openid_attempt(up)["code"], "InvalidIdentityToken", claims)


def federated_keys_follow_groups_and_revocations(world):
    (up, _), issuer = lake(world), MockIssuer()
    policy_make(up, "keys", allow("cairn:OwnKeyWrite"))
    verb(up, "idp", "add", "company", "oidc", issuer.url, f"client-id={CLIENT}", "display-name=Staff", "policy=keys", "policy-claim=policy")

    def sign_in(policies, subject="analyst"):
        issuer.more_claims = {"policy": policies, "sub": subject}
        return Console(url_of(up), openid_attempt(up))
    key = sign_in("anns,bobs").call("CreateOwnKey")
    equal(sign_in("anns", "auditor").outcome("DeleteOwnKey", AccessKeyId=key["access_key"]), "NoSuchEntity", "another person")
    equal(reads(up, key), ["ann", "bob"], "at first")
    sign_in("bobs")
    equal(reads(up, key), ["bob"], "after a sign-in with fewer rights")
    verb(up, "session", "revoke", "--subject", "analyst")
    session = sign_in("anns")
    equal((reads(up, key), session.call("ListOwnKeys")["keys"]), ([], []), "after a revocation")
    equal([reads(up, session.call("CreateOwnKey")), reads(up, key)], [["ann"], []], "a new key, and the revoked one")


def own_keys_obey_the_conditions_of_iam(world):
    up = any_store(world)
    frozen = {"StringEquals": {"aws:ResourceTag/keys": "frozen", "aws:ResourceAccount": "000000000000"}}
    analyst = as_user(up, "analyst", allow("iam:*AccessKey*"), allow("iam:*AccessKey*", Effect="Deny", Condition=frozen))
    key = analyst.call("CreateOwnKey")
    root = Caller(up.port, {"access_key": up.access, "secret_key": up.secret})
    root.iam.tag_user(UserName="analyst", Tags=[{"Key": "keys", "Value": "frozen"}])
    equal(analyst.iam("CreateAccessKey").status, 403, "through IAM")
    equal([analyst.outcome("CreateOwnKey"), analyst.outcome("DeleteOwnKey", AccessKeyId=key["access_key"])], ["AccessDenied"] * 2)


def federated_key(up):
    policy_make(up, "staff", allow(["s3:*", "sts:AssumeRole", "cairn:OwnKeyWrite"]))
    verb(up, "idp", "add", "company", "oidc", MockIssuer().url, f"client-id={CLIENT}", "display-name=Staff", "policy=staff")
    return Console(url_of(up), openid_attempt(up)).call("CreateOwnKey")


def a_role_belongs_to_the_federated_key_that_assumed_it(world):
    up, _ = lake(world)
    key, root = federated_key(up), Caller(up.port, {"access_key": up.access, "secret_key": up.secret})
    role = root.iam.create_role(RoleName="backup", AssumeRolePolicyDocument=trust("000000000000"))["Role"]
    root.iam.put_role_policy(RoleName="backup", PolicyName="read", PolicyDocument=policy(allow("s3:GetObject")))
    assumed = Caller(up.port, key).sts.assume_role(RoleArn=role["Arn"], RoleSessionName="nightly")["Credentials"]
    equal(readable(up, assumed), ["ann", "bob"], "at first")
    verb(up, "session", "revoke", "--key", key["access_key"])
    equal(readable(up, assumed), [], "after the key's sessions were revoked")


def another_site_can_revoke_federated_keys(world):
    primary, standby = any_store(world), world.up(world.dirs(1, first=2))
    for number in range(20):  # The primary's revision gets ahead of the standby's.
        policy_make(primary, "changing", allow("s3:*", f"arn:aws:s3:::bucket{number}"))
    mirrored = Console(url_of(standby), federated_key(primary))
    verb(primary, "remote", "add", "far", f"http://127.0.0.1:{standby.port}", f"access-key={standby.access}",
         f"secret-key={standby.secret}")
    verb(primary, "site", "add", "far")
    until("the key is mirrored", lambda: mirrored.s3("GET", "/").status == 200)
    verb(standby, "session", "revoke", "--provider", "company")
    equal(mirrored.s3("GET", "/").status, 403, "after the revocation")


def served(url):
    return [fetch(url + path).status for path in ("", "metrics", "admin/v1/status")]


def the_console_can_have_its_own_port(world):
    port, dirs = free_ports(1)[0], world.dirs(1)
    for args, env in ((["--console-listen", f"127.0.0.1:{port}"], {}), ([], {"MINIO_CONSOLE_ADDRESS": f"localhost:{port}"})):
        up = world.up(dirs, *args, env=env)
        equal((url_of(up), served(url_of(up))), (f"http://127.0.0.1:{port}/", [200, 404, 404]), "its own port")
        equal([as_root(up).admin("status").status, up.stop()], [200, 0], "a call, and the exit status")
    up = world.up(dirs, "--console-address", f":{port}", admin=f"127.0.0.1:{port}")
    for _ in range(20):
        equal([served(f"http://127.0.0.{last}:{port}/") for last in (1, 2)], [[200, 200, 403], [200, 404, 404]], "a shared port")
    equal(as_root(up, f"http://127.0.0.2:{port}/").s3("GET", "/").status, 200, "a call at the other address")
    up.stop()
    up = world.up(dirs, "--console-address", f":{port}", "--tls-self-signed", admin=f":{port}")
    tls = ssl.create_default_context(cafile=re.search(r"certificate\s+(\S+)", up.out).group(1))
    root = as_root(up, tls=tls)
    equal(root.s3("PUT", "/lake").status, 200, "a bucket for the link")
    has(link(root, "key"), f"https://127.0.0.1:{up.port}/lake/key?")


def only_native_options_stop_the_start(world):
    dirs = world.dirs(1)
    for option, value in (("--s3-url", "http://s3.test/path"), ("--console-url", "s3.test"), ("--console-listen", "9001")):
        world.refused(dirs, option, option, value, code=2)
    world.refused(dirs, "must differ", "--s3-url", "https://s3.test", "--console-url", "https://s3.test/ui/", code=2)
    with socket.create_server(("127.0.0.1", 0)) as taken:
        address = f"127.0.0.1:{taken.getsockname()[1]}"
        world.refused(dirs, "--console-listen", "--console-listen", address)
        for value in (address, "nonsense"):
            up = world.up(dirs, "--console-address", value, env={"MINIO_BROWSER_REDIRECT_URL": "nonsense"})
            has(up.log, ["name=--console-address", "name=MINIO_BROWSER_REDIRECT_URL"])
            equal([served(url_of(up)), up.stop()], [[200, 200, 403], 0], "the console stays on the admin port")
    one_origin = {"MINIO_SERVER_URL": "https://s3.test", "MINIO_BROWSER_REDIRECT_URL": "https://s3.test/ui"}
    only_a_path = {"MINIO_BROWSER_REDIRECT_URL": "https://s3.test/minio/ui"}
    for args, env in ((["--console", "off"], {}), ([], {"MINIO_BROWSER": "off"}), ([], one_origin), ([], only_a_path)):
        up = world.up(dirs, *args, env=env)
        equal([up.http("/")[0], up.http("/api/info")[0], fetch(f"http://127.0.0.1:{up.port}/", headers=BROWSER).status], [404, 404, 403])
        equal(["web console" in up.out, up.stop()], [False, 0], "the banner, and the exit status")
    up = world.up(dirs, env={**one_origin, "MINIO_SERVER_URL": "https://Data.test:443/"})
    equal(fetch(f"http://127.0.0.1:{up.port}/", headers=BROWSER).headers["Location"], "https://s3.test/ui/", "the redirect")
    equal(json.loads(up.http("/api/info")[1])["s3_url"], "https://data.test", "the address of S3")
    up.stop()
    up = world.up(dirs, s3=":0")
    has(fetch(f"http://127.0.0.1:{up.port}/", headers={**BROWSER, "Host": "nas.test"}).body.decode(), "--console-listen")


def the_nginx_example_works(world):
    up = world.up(world.dirs(1), "--console-listen", "127.0.0.1:0", *BEHIND_PROXY)
    example = re.search(r"```nginx\n(.*?)```", (ROOT / "docs/reference/console.md").read_text(), re.S).group(1)
    remote = as_user(up, "remote", allow(["s3:*", "cairn:StatusRead"], Condition=OFFICE))
    with Nginx() as nginx:
        Path(nginx.path).write_text(f"server {{ listen 127.0.0.1:{nginx.port}; {example.replace('http://127.0.0.1:9090/', url_of(up))} }}")
        nginx.start()
        root = as_root(up, f"http://127.0.0.1:{nginx.port}/cairn/")
        equal([root.s3("PUT", "/lake").status, root.s3("PUT", "/lake/../a//%25%20b", bytes(8 << 20)).status], [200, 200], "uploads")
        equal(up.s3().list_all("lake"), ["../a//% b"], "the key")
        for remote.url, wanted in ((url_of(up), 200), (root.url, 403)):  # nginx replaces what the client claims.
            equal([remote.s3("GET", "/", headers=FROM_OFFICE).status, remote.admin("status", headers=FROM_OFFICE).status], [wanted] * 2)


def sessions_work_at_a_standby(world):
    primary, standby = any_store(world), world.up(world.dirs(1, first=2))
    keys = verb(primary, "user", "create", "analyst", "--policy", "readwrite")
    verb(primary, "remote", "add", "far", f"http://127.0.0.1:{standby.port}", f"access-key={standby.access}",
         f"secret-key={standby.secret}")
    as_root(standby).call("SignOut")
    verb(primary, "site", "add", "far")
    until("the user is mirrored", lambda: Console(url_of(standby), keys).outcome("SignIn") == "ok")
    session = Console(url_of(standby), keys).session()
    session.call("SignOut")
    has(as_root(standby).attempt("CreateOwnKey")["error"], "standby")
    later = verb(primary, "user", "create", "backup")
    until("a later change is mirrored", lambda: Console(url_of(standby), later).outcome("SignIn") == "ok")
    equal(session.outcome("GetSession"), "ExpiredToken", "the sign-out")


def relay(world, cluster):
    first, second = cluster.shown["consoles"]
    root, voters = Console(first, cluster.shown).session(), ["voter1", "voter2", "voter3"]
    equal([root.s3("PUT", "/lake").status, root.s3("PUT", "/lake/a", bytes(1 << 20)).status], [200, 200], "S3")
    keys = json.loads(root.admin("users", {"name": "observer", "account": "root", "policy": "cairn/Observer"}).body)
    records = [(name, line) for name in (*voters, "gateway1") for line in cluster.log_of(name).splitlines()
               if "path=/admin/v1/users " in line]
    (leader, record), = records
    has(record, "principal=arn:aws:iam::000000000000:root")
    observer = Console(second, keys).session()
    equal([observer.admin(route).status for route in ("status", "metadata")], [200, 200], "an operator's calls")
    equal(observer.admin("users", {"name": "other"}).status, 403, "without the right")
    Console(first, observer.keys).call("SignOut")
    equal(observer.outcome("GetSession"), "ExpiredToken", "at the other gateway")
    equal(fetch(f"http://{cluster.process(leader)['admin']}/").status, 404, "a voter's admin port")

    own_root = {"CAIRN_ROOT_ACCESS_KEY": "GATEWAYONLY", "CAIRN_ROOT_SECRET_KEY": secrets.token_hex(16)}
    gateway = cluster.process("gateway2")
    cluster.tool("stop", "gateway2")
    by_hand = world.spawn_any(["gateway", "--data", gateway["data"], "--s3-listen", gateway["listen"], "--admin-listen", gateway["admin"],
                               *BEHIND_PROXY], env=own_root)
    until("the gateway prints the console's address", lambda: "web console" in by_hand.out)
    unknown = Console(second, dict(zip(("access_key", "secret_key"), own_root.values(), strict=True))).session()
    equal([unknown.admin("config").status, unknown.admin("status").status], [200, 403], "root keys that only the gateway accepts")
    cluster.output("policy", "put", "office", written(world, "office.json", policy(allow("cairn:IdentityWrite", Condition=OFFICE))))
    cluster.output("policy", "attach", "office", "--user", "observer")
    observer = Console(second, keys).session()
    equal([observer.admin("users", {"name": "other"}, headers).status for headers in ({}, FROM_OFFICE)], [403, 200], "the client's address")
    equal(by_hand.stop(), 0, "exit status")

    cluster.tool("kill", leader)
    until("the next leader answers", lambda: root.admin("status").status == 200)
    cluster.tool("kill", next(name for name in voters if name != leader))
    until("the gateway names the cause", lambda: b"has no leader" in root.admin("status").body)
    equal(fetch(first).status, 200, "the page without a leader")


def the_leader_checks_what_a_gateway_relays(world):
    with_cluster(lambda cluster: relay(world, cluster), nodes=3, disks=1, gateways=2, voters=3)


CASES = [a_session_reaches_every_api, objects_never_become_documents, a_session_has_the_rights_of_its_key,
         renewals_end_after_twelve_hours_and_links_go_on, a_link_opens_one_object_while_its_user_may, users_manage_their_own_keys,
         ldap_users_sign_in_and_make_keys, openid_checks_the_code_the_secret_and_the_nonce, federated_keys_follow_groups_and_revocations,
         the_console_can_have_its_own_port, only_native_options_stop_the_start, the_nginx_example_works, sessions_work_at_a_standby,
         the_leader_checks_what_a_gateway_relays, own_keys_obey_the_conditions_of_iam,
         a_role_belongs_to_the_federated_key_that_assumed_it, another_site_can_revoke_federated_keys]

if __name__ == "__main__":
    run_cases("console_port", {case.__name__: case for case in CASES})
