#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Keys on the word of others: a mock of an OpenID Connect issuer, a real slapd, client certificates; `cairn idp` and `cairn login`.

    tests/iam/federation.py [CASE...]
"""
import concurrent.futures
import configparser
import hashlib
import hmac
import json
import os
import socket
import ssl
import subprocess
import threading
import time

from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa

from tests.cluster.cluster_world import with_cluster
from tests.harness.form import Form
from tests.harness.paths import binary
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.waiting import until
from tests.iam.federation_world import (GROUPS, PEOPLE, SERVICE_PASSWORD, Certificate, Slapd, lake, ldap, policy_make, readable, sts, web,
                                        written)
from tests.iam.iam_world import ROOT_ACCOUNT, Caller, allow, outcome, policy, user, verb
from tests.iam.mock_issuer import CLIENT, RSA, MockIssuer, jwk_of, text_of

BAD, AWAY = "InvalidIdentityToken", "IDPCommunicationError"


def issuer_add(up, name, *settings, tls=None):
    issuer = MockIssuer(tls)
    issuer.arn = verb(up, "idp", "add", name, "oidc", issuer.url, f"client-id={CLIENT},other", *settings)["arn"]
    return issuer


def tenant_make(up):
    policy_make(up, "administrator", allow("iam:*"))
    return user(up, "tenant", "--policy", "administrator")


def refused(answer, code, words):
    equal(answer["Code"], code, f"{words}: {answer}")
    has(answer["Message"], [words])


def only_what_the_issuer_has_signed_for_us_counts(world):
    up, _ = lake(world)
    issuer = issuer_add(up, "mock", "policy=anns", "refetch-seconds=3600")
    for alg, kid in (*((family + bits, "rsa") for family in ("RS", "PS") for bits in ("256", "384", "512")), ("ES256", "p256"),
                     ("ES384", "p384"), ("ES512", "p521"), ("EdDSA", "ed25519"), ("EdDSA", "ed448")):
        token = issuer.token(alg, kid)
        equal(web(up, token)["Code"], "ok", alg)
        head, _, signature = token.split(".")
        refused(web(up, f"{head}.{issuer.token(sub='bob').split('.')[1]}.{signature}"), BAD, "signature")
    equal(readable(up, web(up, issuer.token() + "\n")), ["ann"], "a token as it stands in a file")

    def by_hand(header, sign, claims=None):
        text = f"{text_of(json.dumps(header).encode())}.{text_of((claims or json.dumps(issuer.claims())).encode())}"
        return f"{text}.{text_of(sign(text.encode()))}"
    public = RSA.public_key().public_bytes(serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo)
    stranger, now = ec.generate_private_key(ec.SECP256R1()), int(time.time())
    for token, words in (
            (by_hand({"alg": "none"}, lambda _: b""), "not signed"), (by_hand({"alg": "None"}, lambda _: b"x"), "not signed"),
            (by_hand({"alg": "HS256", "kid": "rsa"}, lambda text: hmac.digest(public, text, hashlib.sha256)), "not signed"),
            (by_hand({"alg": "ES256", "kid": "p256"}, lambda _: bytes(64)), "signature"),
            (by_hand({"alg": "ES256"}, lambda _: b"x", '{"sub": "a", "sub": "b"}'), "not a JSON Web Token"),
            ("a.b.c.d", "not a JSON Web Token"),
            (issuer.token("ES256", "rsa", issuer.keys["p256"]), "no key"),
            (issuer.token("ES256", "p384", issuer.keys["p256"]), "no key"),
            (issuer.token(kid="new", key=stranger, header={"jwk": jwk_of("new", stranger), "jku": issuer.url + "/jku"}), "no key"),
            (issuer.token(key=stranger), "signature"), (issuer.token(header={"crit": ["x"]}), "critical"),
            (issuer.token(aud="theirs"), "audience"), (issuer.token(aud=None), "audience"),
            (issuer.token(aud="theirs", azp=CLIENT), "audience"),
            (issuer.token(aud=[CLIENT, "theirs"]), "several audiences"),
            (issuer.token(aud=[CLIENT, "theirs"], azp="theirs"), "several audiences"),
            (issuer.token(exp=None), "no exp"), (issuer.token(nbf=now + 3000), "not valid yet"),
            (issuer.token(iat=now + 3000), "not valid yet"),
            (issuer.token(sub=None), "sub"), (issuer.token(sub="a\nb"), "sub"), (issuer.token(iss=issuer.url + "/x"), "No OpenIDConnect"),
            (issuer.token(iss="https://" + issuer.name), "No OpenIDConnect")):
        refused(web(up, token), BAD, words)
    refused(web(up, issuer.token(exp=now - 1)), "ExpiredTokenException", "expired")
    for claims in ({"azp": CLIENT}, {"kubernetes.io": {"namespace": "lake"}}):
        equal(web(up, issuer.token(aud=["theirs", CLIENT], **claims))["Audience"], CLIENT, f"two audiences with {claims}")
    equal(issuer.asked, ["/.well-known/openid-configuration", "/keys"], "what the issuer was asked for all that")

    short = rsa.generate_private_key(65537, 1024)
    keys = [jwk_of("rsa", RSA, alg="RS256"), jwk_of("short", short), jwk_of("p256", issuer.keys["p256"], use="enc")]
    verb(up, "idp", "set", "mock", "keys=@" + written(world, "keys.json", json.dumps({"keys": keys})))
    equal([web(up, token)["Code"] for token in (issuer.token("RS256", "rsa"), issuer.token("PS256", "rsa"),
                                                issuer.token("RS256", "short", short),
                                                issuer.token())], ["ok", BAD, BAD, BAD], "keys that are given")


def claims_lead_to_policies_and_roles(world):
    up, root = lake(world)
    issuer = issuer_add(up, "mock", "policy-claim=realm.policy", "name-claim=preferred_username", "claims=kubernetes.io.namespace")

    def himself(policies=None, **claims):
        return web(up, issuer.token(realm={"policy": policies}, **{"preferred_username": "bob", **claims}))
    equal([readable(up, himself(names)) for names in ("anns", "anns, bobs", ["bobs"])], [["ann"], ["ann", "bob"], ["bob"]], "by a claim")
    refused(himself("anns,gone"), "IDPRejectedClaim", "gone")
    refused(himself(), "AccessDenied", "cairn idp attach")
    policy_make(up, "home", allow("s3:GetObject", "arn:aws:s3:::lake/${aws:username}/*"),
                allow("s3:GetObject", "arn:aws:s3:::lake/${jwt:kubernetes.io.namespace}/*"))
    verb(up, "idp", "attach", "mock", "home", "--group", "staff")
    equal(readable(up, himself(groups=["staff"], **{"kubernetes.io": {"namespace": "ann"}})), ["ann", "bob"], "claims as variables")
    member = himself(groups=["guests", "staff"])
    equal((readable(up, member), member["Arn"]), (["bob"], f"arn:aws:sts::{ROOT_ACCOUNT}:federated-user/mock/bob"), "by a group")
    equal(himself(sub="staff")["Code"], "AccessDenied", "somebody who is called like the group")
    equal(verb(up, "idp", "show", "mock")["mappings"], [{"group": "staff", "policies": ["home"]}], "show")
    for word, wanted in (("disable", []), ("enable", ["bob"])):
        verb(up, "idp", word, "mock")
        equal(readable(up, member), wanted, word)
    verb(up, "idp", "detach", "mock", "home", "--group", "staff")
    equal(readable(up, member), [], "detached")

    condition = {"StringEquals": {f"{issuer.name}:aud": CLIENT, f"{issuer.name}:ref": "main"},
                 "StringLike": {f"{issuer.name}:sub": "repo:lake:*"}}
    trust = {"Effect": "Allow", "Principal": {"Federated": issuer.arn}, "Condition": condition,
             "Action": ["sts:AssumeRoleWithWebIdentity", "sts:TagSession"]}
    arn = root.iam.create_role(RoleName="ci", AssumeRolePolicyDocument=policy(trust))["Role"]["Arn"]
    root.iam.put_role_policy(RoleName="ci", PolicyName="p",
                             PolicyDocument=policy(allow("s3:GetObject", "arn:aws:s3:::lake/${aws:PrincipalTag/team}/*")))
    good = {"sub": "repo:lake:1", "ref": "main", "https://aws.amazon.com/tags": {"principal_tags": {"team": ["bob"]}}}
    answer = root.sts.assume_role_with_web_identity(RoleArn=arn, RoleSessionName="run", WebIdentityToken=issuer.token(**good))
    equal((answer["SubjectFromWebIdentityToken"], answer["Provider"], answer["AssumedRoleUser"]["Arn"],
           readable(up, answer["Credentials"])),
          ("repo:lake:1", issuer.arn, f"arn:aws:sts::{ROOT_ACCOUNT}:assumed-role/ci/run", ["bob"]), "a role")
    for change in ({"sub": "repo:other:1"}, {"sub": "x", "SUB": "repo:lake:1"}, {"ref": "fork"}, {"aud": "other"},
                   {"https://aws.amazon.com/source_identity": "ann"}):
        equal(outcome(root.sts.assume_role_with_web_identity, RoleArn=arn, RoleSessionName="run",
                      WebIdentityToken=issuer.token(**{**good, **change})), "AccessDenied", str(change))

    tenant = tenant_make(up)
    theirs = verb(up, "idp", "add", "mock", "oidc", "https://issuer.test", f"client-id={CLIENT}", "policy-claim=policy",
                  "keys=" + json.dumps(issuer.key_set()), "--account", "tenant")
    tenant.iam.create_policy(PolicyName="own", PolicyDocument=policy(allow("s3:*")))
    token = issuer.token(iss="https://issuer.test", policy="own,readwrite")
    equal(readable(up, web(up, token, RoleArn=theirs["arn"])), [], "a tenant's provider, in root's bucket")
    refused(web(up, token), BAD, "No OpenIDConnect")
    refused(web(up, issuer.token(iss="https://issuer.test", policy="anns"), RoleArn=theirs["arn"]), "IDPRejectedClaim", "anns")
    refused(himself(theirs["account"] + "/own"), "IDPRejectedClaim", "slash")
    has(verb(up, "idp", "attach", "mock", theirs["account"] + "/own", "--user", "ann", code=1), "has no policy")

    refused(himself("anns,cairn/OnCall"), "IDPRejectedClaim", "slash")
    equal(verb(up, "idp", "attach", "mock", "cairn/OnCall", "--group", "ops")["policies"], ["cairn/OnCall"], "a built-in one with a slash")
    pat = himself(groups=["ops"])
    keys = {"CAIRN_ACCESS_KEY": pat["AccessKeyId"], "CAIRN_SECRET_KEY": pat["SecretAccessKey"], "CAIRN_SESSION_TOKEN": pat["SessionToken"]}
    equal(up.cli("user", "list", env=keys)[2], "", "an operator by his group")
    verb(up, "idp", "detach", "mock", "cairn/OnCall", "--group", "ops")
    has(up.cli("user", "list", env=keys)[2], "may not cairn:IdentityRead")

    verb(up, "idp", "attach", "mock", "home", "--user", "ann")
    verb(up, "idp", "remove", "mock")
    equal(readable(up, answer["Credentials"]), [], "keys of a provider that is gone")
    verb(up, "policy", "delete", "home")


def issuers_change_keys_and_misbehave(world):
    up, _ = lake(world)
    issuer = issuer_add(up, "mock", "policy=anns", "refetch-seconds=1")
    old = issuer.token()
    equal(web(up, old)["Code"], "ok", "the first key")
    issuer.keys = {"next": ec.generate_private_key(ec.SECP256R1())}
    until("the next key counts", lambda: web(up, issuer.token(kid="next"))["Code"] == "ok")
    refused(web(up, old), BAD, "no key")
    issuer.misbehave = lambda handler: handler.say(b"", 503)
    until("it is seen to be away", lambda: web(up, old)["Code"] == AWAY)
    equal(web(up, issuer.token(kid="next"))["Code"], "ok", "a known key while the issuer is away")

    def drip(handler):
        handler.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n")
        while True:
            handler.wfile.write(b" ")
            time.sleep(0.1)
    for misbehave, words in ((lambda handler: handler.say(b" " * (8 << 20)), "longer than"),
                             (lambda handler: handler.say(b"<p>"), "not JSON"),
                             (lambda handler: handler.say({"issuer": "https://else.test", "jwks_uri": issuer.url}), "identifies itself"),
                             (lambda handler: handler.say({"issuer": issuer.url, "jwks_uri": issuer.url}), "no key for signatures"),
                             (lambda handler: handler.say(b"", 302, Location="https://" + issuer.name), "another scheme"),
                             (lambda handler: handler.say({"issuer": issuer.url, "jwks_uri": "file://" + up.log_paths()[0]}),
                              "another scheme")):
        issuer.misbehave = misbehave
        has(verb(up, "idp", "test", "mock", code=1), [words])
    issuer.misbehave = drip
    verb(up, "idp", "set", "mock", "timeout=1")
    refused(web(up, old), AWAY, "cairn idp test")
    has(up.log, ["provider_unreachable", "timed out"])

    silent, well, back = issuer_add(up, "silent", "policy=anns", "timeout=30"), issuer_add(up, "well", "policy=anns"), threading.Event()
    silent.misbehave = lambda _: back.wait()
    with concurrent.futures.ThreadPoolExecutor(40) as pool:  # more than the server has threads for providers
        calls = [pool.submit(web, up, silent.token()) for _ in range(40)]
        until("all but six are sent away", lambda: sum(call.done() for call in calls) >= 34)
        equal((web(up, well.token())["Code"], sum(call.done() for call in calls), len(silent.asked)), ("ok", 34, 1), "beside a silent one")
        back.set()
    equal(sorted(call.result()["Code"] for call in calls), [AWAY] * 6 + ["Throttling"] * 34, "those who waited for it")

    authority = Certificate(world, "authority")
    own = Certificate(world, "issuer", authority)
    guarded = issuer_add(up, "guarded", "policy=anns", tls=(own.file, own.key_file))
    guarded.bearer = "a-token"
    for setting, words in ((f"ca-file={authority.file}", "certificate"), (f"token-file={written(world, 'bearer', 'a-token')}", "401")):
        has(verb(up, "idp", "test", "guarded", code=1), [words])
        verb(up, "idp", "set", "guarded", setting)
    equal(web(up, guarded.token())["Code"], "ok", "with its authority and a bearer token")
    tenant, before = tenant_make(up), guarded.connections
    for url in (guarded.url, guarded.url.replace("127.0.0.1", "localhost")):
        arn = tenant.iam.create_open_id_connect_provider(Url=url, ClientIDList=[CLIENT],
                                                         ThumbprintList=["0" * 40])["OpenIDConnectProviderArn"]
        refused(web(up, guarded.token(iss=url), RoleArn=arn), BAD, "can be reached")
    has(verb(up, "idp", "test", next(row["name"] for row in verb(up, "idp", "list")["providers"] if row["arn"] == arn), code=1), "not public")
    equal(guarded.connections, before, "connections that a tenant has caused")


def people_of_a_directory_log_in(world):
    up, _ = lake(world)
    with Slapd(world) as slapd, socket.create_server(("127.0.0.1", 0)) as silent:
        verb(up, "idp", "add", "corp", "ldap", slapd.url, *slapd.settings)
        refused(ldap(up, "ann", "password of ann"), "AccessDenied", "No policy")
        policy_make(up, "home", allow("s3:GetObject", "arn:aws:s3:::lake/${ldap:username}/*",
                                      Condition={"ForAnyValue:StringEquals": {"ldap:groups": f"cn=staff,{GROUPS}"}}))
        verb(up, "idp", "attach", "corp", "home", "--group", f"CN=all, {GROUPS.upper()}")
        verb(up, "idp", "attach", "corp", "bobs", "--user", f"cn=bob,{PEOPLE}")
        equal(readable(up, ldap(up, "ANN ", "password of ann")), ["ann"], "by a group of a group of a group")
        equal(readable(up, ldap(up, "bob", "password of bob", in_query=True)), ["bob"], "by his own name")
        equal(verb(up, "idp", "test", "corp", "--user", "ann")["user"]["groups"],
              [f"cn={cn},{GROUPS}" for cn in ("analysts", "staff", "all")], "groups")
        for name, password in (("bob", "password of ann"), ("bob", ""), ("nobody", "x"), ("b*", "password of bob"),
                               ("bob)(uid=*", "password of bob"), ("twin", "password of twin")):
            refused(ldap(up, name, password), "AccessDenied", "user name or the password")
        run = subprocess.run([binary(), "login", "--ldap", "bob", "--json", "--endpoint", f"http://127.0.0.1:{up.port}"],
                             input="password of bob\n", env=world.environment(), capture_output=True, text=True, timeout=120, check=True)
        equal(readable(up, json.loads(run.stdout)), ["bob"], "cairn login")
        verb(up, "idp", "set", "corp", "nesting=1", f"url={slapd.tls_url}")
        refused(ldap(up, "ann", "password of ann"), "AccessDenied", "No policy")

        for url in (slapd.url, slapd.tls_url):
            verb(up, "idp", "set", "corp", f"url={url}", "ca-file=" + Certificate(world, "another").file)
            refused(ldap(up, "bob", "password of bob"), AWAY, "cairn idp test")
        verb(up, "idp", "set", "corp", f"url={slapd.url}", "tls=none")
        equal(ldap(up, "bob", "password of bob")["Code"], "ok", "without TLS, where that is asked for")
        away = f"127.0.0.1:{silent.getsockname()[1]}"
        verb(up, "idp", "set", "corp", f"url=ldaps://{away},ldap://{away},{slapd.url}", "timeout=1")
        # a second may be too short for slapd too, on a busy machine
        until("the third server answers", lambda: ldap(up, "bob", "password of bob")["Code"] == "ok")
        shown = json.dumps(verb(up, "idp", "show", "corp")) + up.log
        true("password of" not in shown and SERVICE_PASSWORD not in shown, "a password is shown")


def certificates_become_keys(world):
    world.form = Form.SERVER
    authority, stranger = Certificate(world, "authority"), Certificate(world, "authority")
    up, _ = lake(world)
    verb(up, "idp", "add", "machines", "certificate", f"ca=@{authority.file}")
    verb(up, "idp", "attach", "machines", "bobs", "--user", "build 7")
    up.stop()
    own = Certificate(world, "server", authority)
    up = world.up(world.dirs(1), "--tls-cert", own.file, "--tls-key", own.key_file, "--tls-client-certificates")

    def client(name, by=authority, **more):
        return Certificate(world, name, by, **{"usage": x509.ExtendedKeyUsageOID.CLIENT_AUTH, **more})

    def shown(certificate, version=ssl.TLSVersion.TLSv1_3):
        context = ssl.create_default_context(cafile=authority.file)
        context.maximum_version = version
        if certificate:
            context.load_cert_chain(certificate.file, certificate.key_file)
        return sts(up.port, "AssumeRoleWithCertificate", context, in_query=True)
    brief = client("anns", minutes=30)
    by_name = shown(brief, ssl.TLSVersion.TLSv1_2)
    equal(by_name.get("Expiration"), brief.end.isoformat() + "Z", f"keys end with the certificate: {by_name}")
    chained = client("build 7", Certificate(world, "between", authority, signs=True))
    run = world.cairn("login", "--cert", chained.file, "--key", chained.key_file, "--ca", authority.file, "--json",
                      "--endpoint", f"https://127.0.0.1:{up.port}")
    equal(run.returncode, 0, run.stderr)
    refused(shown(None), "InvalidParameterValue", "No client certificate")
    refused(shown(client("gone")), "IDPRejectedClaim", "gone")
    for certificate, words in ((client("anns", stranger), "refused"), (client("anns", minutes=-1), "expired"), (own, "purpose"),
                               (client("anns", usage=None), "clientAuth"), (client("anns", client("bobs")), "refused")):
        refused(shown(certificate), "InvalidClientCertificate", words)
    up.stop()
    up = world.up(world.dirs(1))
    equal([readable(up, by_name), readable(up, json.loads(run.stdout))], [["ann"], ["bob"]], "by the CN, and by a mapping")


def a_person_logs_in_at_the_terminal(world):
    up, _ = lake(world)
    env = {"AWS_ENDPOINT_URL": f"http://127.0.0.1:{up.port}", "no_proxy": "*", "BROWSER": written(world, "browser", """#!/usr/bin/python3 -I
import http.client, os, signal, sys, time, urllib.parse, urllib.request
def connect_and_interrupt(self, connect=http.client.HTTPConnection.connect):
    connect(self)  # Ctrl-Z and fg while the command waits for a request must not lose that request.
    for number in (signal.SIGSTOP, signal.SIGCONT, 0):
        time.sleep(0.05)
        os.kill(command, number)
command, http.client.HTTPConnection.connect = os.getppid(), connect_and_interrupt
back = dict(urllib.parse.parse_qsl(sys.argv[1]))["redirect_uri"]
try:
    urllib.request.urlopen(back + "?code=planted&state=guessed")
except OSError:
    urllib.request.urlopen(sys.argv[1])
""")}
    os.chmod(env["BROWSER"], 0o755)
    issuer = issuer_add(up, "mock", "policy=anns")
    has(world.cairn("login", env=env).stderr, ["login-client"])
    verb(up, "idp", "set", "mock", f"login-client={CLIENT}")
    exports = dict(line.removeprefix("export ").split("=", 1) for line in world.cairn("login", env=env).stdout.splitlines())
    equal(readable(up, {"AccessKeyId": exports["AWS_ACCESS_KEY_ID"], "SecretAccessKey": exports["AWS_SECRET_ACCESS_KEY"],
                        "SessionToken": exports["AWS_SESSION_TOKEN"]}), ["ann"], "by the browser")
    first, second = (world.cairn("login", "--device", "--credential-process", env=env) for _ in range(2))
    equal((readable(up, json.loads(first.stdout)), second.stdout, issuer.asked.count("/device")), (["ann"], first.stdout, 1), "by a code")
    path = written(world, "credentials", "[work]\naws_access_key_id = old\nregion = here\n[other]\naws_access_key_id = stays")
    world.cairn("login", "--token-file", written(world, "token", issuer.token()), "--aws-profile", "work",
                env={**env, "AWS_SHARED_CREDENTIALS_FILE": path})
    profiles = configparser.ConfigParser()
    profiles.read(path)
    equal((profiles["work"]["aws_access_key_id"][:4], profiles["work"]["region"], dict(profiles["other"]), os.stat(path).st_mode & 0o777),
          ("ASIA", "here", {"aws_access_key_id": "stays"}, 0o600), "a profile")

    for words, said in ((("x", "saml", "https://a.test"), "type"), (("x", "oidc", "a.test", "client-id=a"), "https://HOST"),
                        (("x", "oidc", "https://a.test"), "client-id"), (("x", "oidc", issuer.url + "/", "client-id=a"), "already"),
                        (("x", "oidc", "https://a.test", "client-id=a", "policy=gone"), "gone"),
                        (("x", "oidc", "https://a.test", "client-id=a", "timeout=0"), "1 to 30"),
                        (("x", "ldap", "ldap://a.test", "user-base=no name"), "distinguished"), (("x", "certificate", "ca=text"), "PEM")):
        has(verb(up, "idp", "add", *words, code=1), [said])
    equal([provider["name"] for provider in verb(up, "idp", "list")["providers"]], ["mock"], "after all that was refused")


def every_gateway_goes_by_the_provider(_world):
    def case(cluster):
        here, there = (int(url.rpartition(":")[2]) for url in cluster.shown["gateways"])
        issuer = MockIssuer()
        cluster.output("idp", "add", "mock", "oidc", issuer.url, f"client-id={CLIENT}")
        cluster.output("idp", "attach", "mock", "readwrite", "--user", "ann")
        has(cluster.output("idp", "test", "mock") + cluster.output("idp", "show", "mock"),
            ["'p256'", "user ann has the policies: readwrite"])
        for words in (("session", "revoke", "--subject", "ann"), ("idp", "remove", "mock")):
            ann = Caller(there, sts(here, "AssumeRoleWithWebIdentity", WebIdentityToken=issuer.token()))
            equal(outcome(ann.s3.list_buckets), "ok", "keys of the other gateway")
            cluster.output(*words)
            true(outcome(ann.s3.list_buckets) != "ok", f"keys after {words}")
    with_cluster(case, nodes=3, disks=1, gateways=2)


CASES = {case.__name__: case for case in (
    only_what_the_issuer_has_signed_for_us_counts, claims_lead_to_policies_and_roles, issuers_change_keys_and_misbehave,
    people_of_a_directory_log_in, certificates_become_keys, a_person_logs_in_at_the_terminal, every_gateway_goes_by_the_provider)}

if __name__ == "__main__":
    run_cases("federation", CASES)
