#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Real issuers and clients: Keycloak (from Maven), a kube-apiserver and MinIO's mc (from conda-forge), slapd.

    tests/iam/real_providers.py [CASE...]
"""
import html
import http.cookiejar
import json
import os
import re
import signal
import subprocess
import urllib.parse
import urllib.request

from tests.harness import process
from tests.harness.conda import programs
from tests.harness.form import Form
from tests.harness.paths import binary
from tests.harness.ports import free_ports
from tests.harness.server_world import ROOT, equal, has, run_cases, true
from tests.harness.waiting import until
from tests.iam.federation_world import GROUPS, PEOPLE, SERVICE, SERVICE_PASSWORD, Slapd, lake, ldap, readable, web, written
from tests.iam.iam_world import allow, policy, verb
from tests.iam.mock_issuer import CLIENT, MockIssuer
from tests.kubernetes.control_plane import ControlPlane

KEYCLOAK = "26.7.3"
REALM = {
    "realm": "lake", "enabled": True, "groups": [{"name": "staff"}], "oauth2DevicePollingInterval": 1,
    "users": [{"username": "ann", "enabled": True, "firstName": "Ann", "lastName": "Test", "email": "ann@example.org", "groups": ["/staff"],
               "credentials": [{"type": "password", "value": "password of ann"}]}],
    "clients": [{"clientId": client, "publicClient": True, "redirectUris": ["http://127.0.0.1/callback"], "directAccessGrantsEnabled": True,
                 "attributes": {"pkce.code.challenge.method": "S256", "oauth2.device.authorization.grant.enabled": "true",
                                "id.token.signed.response.alg": client if client != CLIENT else "RS256"},
                 "protocolMappers": [{"name": "groups", "protocol": "openid-connect", "protocolMapper": "oidc-group-membership-mapper",
                                      "config": {"claim.name": "groups", "full.path": "false", "id.token.claim": "true"}}]}
                for client in (CLIENT, "PS256", "ES256", "EdDSA")]}


def keycloak_unpacked(world):
    cache = os.path.join(ROOT, "build", "clients", "keycloak")
    archive = os.path.join(cache, f"keycloak-quarkus-dist-{KEYCLOAK}.zip")
    if not os.path.exists(archive):
        subprocess.run([process.need("mvn"), "-q", "-B", "dependency:copy", f"-Dartifact=org.keycloak:keycloak-quarkus-dist:{KEYCLOAK}:zip",
                        f"-DoutputDirectory={cache}"], cwd=world.base, check=True, timeout=900)
    subprocess.run([process.need("unzip"), "-q", archive, "-d", world.base], check=True, timeout=300)
    return os.path.join(world.base, f"keycloak-{KEYCLOAK}")


def browse(url):
    """Ann at a browser: fills in each form that she is shown."""
    jar = http.cookiejar.CookieJar(http.cookiejar.DefaultCookiePolicy(secure_protocols=("http", "https")))  # as browsers do on the loopback
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor(jar))
    page = opener.open(url, timeout=120).read().decode()
    for _ in range(2):  # her password; for a device also her consent
        if action := re.search(r'<form[^>]* action="([^"]+)"', page):
            fields = {"username": "ann", "password": "password of ann", "accept": "Yes",
                      **dict(re.findall(r'name="(code)" value="([^"]*)"', page))}
            page = opener.open(urllib.parse.urljoin(url, html.unescape(action.group(1))), urllib.parse.urlencode(fields).encode(),
                               timeout=120).read().decode()


def logged_in(world, up, *words):
    with subprocess.Popen([binary(), "login", "--json", "--endpoint", f"http://127.0.0.1:{up.port}", *words], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                          env=world.environment({"BROWSER": "true", "no_proxy": "*"})) as login:
        try:
            told = login.stderr.readline() + login.stderr.readline()
            true("\n  http" in told, told)
            browse(told.split()[-1])
            out, err = login.communicate(timeout=120)
        finally:
            login.kill()
    equal(login.returncode, 0, err)
    return json.loads(out)


def people_of_keycloak_log_in(world):
    home, (port,) = keycloak_unpacked(world), free_ports(1)
    os.makedirs(os.path.join(home, "data", "import"))
    written(world, os.path.join(home, "data", "import", "lake-realm.json"), json.dumps(REALM))
    issuer = f"http://127.0.0.1:{port}/realms/lake"
    log = written(world, "keycloak.log", "")
    with open(log, "w", encoding="utf-8") as out:
        keycloak = subprocess.Popen([os.path.join(home, "bin", "kc.sh"), "start-dev", "--import-realm", "--http-host=127.0.0.1",
                                     f"--http-port={port}"], stdout=out, stderr=out, start_new_session=True,
                                    env={**os.environ, "JAVA_OPTS_APPEND": "-XX:TieredStopAtLevel=1"})

    def listens():
        with open(log, encoding="utf-8") as f:
            text = f.read()
        true(keycloak.poll() is None, text[-1500:])
        return "Listening on" in text
    try:
        until("Keycloak listens", listens, 600)
        up, _ = lake(world)
        verb(up, "idp", "add", "keycloak", "oidc", issuer, f"client-id={CLIENT},PS256,ES256,EdDSA", f"login-client={CLIENT}",
             "name-claim=preferred_username", "refetch-seconds=1", "timeout=30")
        verb(up, "idp", "attach", "keycloak", "anns", "--group", "staff")
        equal(readable(up, logged_in(world, up)), ["ann"], "by the browser")
        equal(readable(up, logged_in(world, up, "--device")), ["ann"], "by a code")
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        for alg in ("PS256", "ES256", "EdDSA"):  # it makes a key when it first needs one
            form = {"grant_type": "password", "client_id": alg, "username": "ann", "password": "password of ann", "scope": "openid"}
            tokens = json.load(opener.open(issuer + "/protocol/openid-connect/token", urllib.parse.urlencode(form).encode(), timeout=120))
            until(f"a token with {alg} counts", lambda token=tokens["id_token"]: web(up, token)["Code"] == "ok")
            equal(web(up, tokens["refresh_token"])["Code"], "InvalidIdentityToken", "a refresh token")
    finally:
        os.killpg(keycloak.pid, signal.SIGKILL)
        keycloak.wait()


def a_service_account_of_kubernetes_gets_keys(world):
    world.form = Form.SERVER
    up, root = lake(world)
    with ControlPlane() as plane:
        def token(account, *audiences):
            return plane.kubectl("create", "token", account, *(f"--audience={audience}" for audience in audiences))
        for account in ("spark", "cairn"):
            plane.kubectl("create", "serviceaccount", account)
        arn = verb(up, "idp", "add", "kubernetes", "oidc", "https://kubernetes.default.svc", "client-id=cairn", "timeout=30",
                   f"discovery-url={plane.url}/.well-known/openid-configuration", f"ca-file={plane.certificate}",
                   f"token-file={written(world, 'own-token', token('cairn'))}")["arn"]
        role = root.iam.create_role(RoleName="spark", AssumeRolePolicyDocument=policy({
            "Effect": "Allow", "Principal": {"Federated": arn}, "Action": "sts:AssumeRoleWithWebIdentity",
            "Condition": {"StringEquals": {"kubernetes.default.svc:sub": "system:serviceaccount:default:spark"}}}))["Role"]["Arn"]
        root.iam.put_role_policy(RoleName="spark", PolicyName="p", PolicyDocument=policy(allow("s3:GetObject", "arn:aws:s3:::lake/ann/*")))
        answers = [web(up, one, RoleArn=role, RoleSessionName="pod")
                   for one in (token("spark", "cairn"), token("spark", "vault", "cairn"), token("cairn", "cairn"), token("spark"))]
        equal([answer["Code"] for answer in answers], ["ok", "ok", "AccessDenied", "InvalidIdentityToken"], f"four tokens: {answers}")
        equal(readable(up, answers[0]), ["ann"], "its keys")
        verb(up, "idp", "set", "kubernetes", "discovery-url=", "token-file=", "keys=" + plane.kubectl("get", "--raw", "/openid/v1/jwks"))
        equal(web(up, token("spark", "cairn"), RoleArn=role, RoleSessionName="pod")["Code"], "ok", "with its keys given")


def mc_manages_providers(world):
    up, _ = lake(world)
    program, issuer = os.path.join(programs("minio-client"), "mc"), MockIssuer()

    def mc(*words, code=0):
        host = f"http://{up.access}:{up.secret}@127.0.0.1:{up.port}"
        run = subprocess.run([program, "idp", *words], env=world.environment({"MC_HOST_c": host, "no_proxy": "*"}), capture_output=True,
                             text=True, timeout=120, check=False)
        equal(run.returncode, code, f"mc {words}: {run.stdout} {run.stderr}")
        return run.stdout + run.stderr
    said = mc("openid", "add", "c", f"config_url={issuer.url}/.well-known/openid-configuration", f"client_id={CLIENT}", "client_secret=x",
              "display_name=Our login", "scopes=openid,email")
    true("restart" not in said, said)
    equal(readable(up, web(up, issuer.token(policy="anns"))), ["ann"], "by the claim")
    mc("openid", "update", "c", "role_policy=bobs")
    has(mc("openid", "ls", "c") + mc("openid", "info", "c"), ["arn:minio:iam:::role/openid", issuer.url, "Our login", "openid email"])
    equal(readable(up, web(up, issuer.token(), RoleArn="arn:minio:iam:::role/openid")), ["bob"], "by the role's policy")
    mc("openid", "update", "c", "scopes=groups,openid_extra")
    has(mc("openid", "info", "c"), ["openid groups openid_extra"])
    has(mc("openid", "update", "c", "claim_prefix=x", code=1), ["claim_prefix"])
    mc("openid", "disable", "c")
    equal(web(up, issuer.token())["Code"], "InvalidIdentityToken", "disabled")
    mc("openid", "rm", "c", "_")

    with Slapd(world) as slapd:
        mc("ldap", "add", "c", f"server_addr=127.0.0.1:{slapd.port}", "server_insecure=on", f"lookup_bind_dn={SERVICE}",
           f"lookup_bind_password={SERVICE_PASSWORD}", f"user_dn_search_base_dn={PEOPLE.replace(',', ', ')}",
           "user_dn_search_filter=(uid=%s)", f"group_search_base_dn={GROUPS}",
           "group_search_filter=(&(objectclass=groupOfNames)(member=%d))")
        mc("ldap", "policy", "attach", "c", "anns", "--group", f"CN=Staff,{GROUPS}")
        mc("ldap", "policy", "attach", "c", "anns", "bobs", "--user", "bob")
        mc("ldap", "policy", "detach", "c", "anns", "--user", f"cn=Bob,{PEOPLE}")
        equal([readable(up, ldap(up, name, f"password of {name}")) for name in ("ann", "bob")], [["ann"], ["bob"]], "who logs in")
    has(mc("ldap", "policy", "entities", "c"), [f"cn=staff,{GROUPS}", f"cn=bob,{PEOPLE}"])
    equal(json.loads(mc("ldap", "policy", "entities", "c", "--json", "--user", f"CN=Bob,{PEOPLE}"))["result"]["userMappings"],
          [{"user": f"cn=bob,{PEOPLE}", "policies": ["bobs"]}], "of one user")
    shown = mc("ldap", "ls", "c") + mc("ldap", "info", "c")
    true(SERVICE in shown and SERVICE_PASSWORD not in shown + up.log, shown)
    mc("ldap", "rm", "c")
    equal(verb(up, "idp", "list")["providers"], [], "at the end")


CASES = {case.__name__: case for case in (mc_manages_providers, a_service_account_of_kubernetes_gets_keys, people_of_keycloak_log_in)}

if __name__ == "__main__":
    run_cases("real_providers", CASES)
