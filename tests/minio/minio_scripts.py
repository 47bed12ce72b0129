#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Start scripts and applications written for MinIO, with its real mc and minio-py; --compat; policies and events written for AWS.

    tests/minio/minio_scripts.py [CASE...]

The OpenID Connect issuer is a mock.
"""
import concurrent.futures
import http.client
import json
import os
import subprocess
import zipfile

from tests.cluster.cluster_world import Cluster
from tests.events.event_world import Hook, configure, key_of, rule
from tests.harness.conda import programs
from tests.harness.past_program import program_of
from tests.harness.paths import binary
from tests.harness.pypi import environment
from tests.harness.s3http import md5_base64
from tests.iam.federation_world import web, written
from tests.iam.iam_world import Caller, policy, verb
from tests.iam.mock_issuer import CLIENT, MockIssuer
from tests.tenants.tenant_world import allow, deny, equal, has, outcome, run_cases, true, two_tenants, until

KEYS = {"MINIO_ROOT_USER": "oldadmin", "MINIO_ROOT_PASSWORD": "oldsecret123"}
SECRET = "a-secret-key"
ARN = "arn:minio:sqs::hook:webhook"


def start(world, *options):
    world.keys = tuple(KEYS.values())
    up = world.up(world.dirs(1), *options, env=KEYS)
    up.s3().make_bucket("bucket")
    return up


def mc(up, line, user=None, works=True):
    """Runs mc with the alias m, and returns what it printed."""
    access, secret = (user, SECRET) if user else (up.access, up.secret)
    folder = up.world.base
    with open(os.path.join(folder, "config.json"), "w") as out:
        alias = {"url": f"http://127.0.0.1:{up.port}", "accessKey": access, "secretKey": secret, "api": "s3v4", "path": "on"}
        json.dump({"version": "10", "aliases": {"m": alias}}, out)
    done = subprocess.run([os.path.join(programs("minio-client"), "mc"), "--config-dir", folder, *line.split()], cwd=folder, text=True,
                          env={"HOME": folder, "PATH": os.environ["PATH"], "MC_UPDATE": "off"}, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=120, check=False)
    equal(done.returncode == 0, works, f"mc {line}: {done.stdout}")
    return done.stdout


def twice(up, line):
    mc(up, line)
    return mc(up, line)


def policy_create(up, name, *statements):
    with open(os.path.join(up.world.base, "policy.json"), "w") as out:
        out.write(policy(*statements))
    twice(up, f"admin policy create m {name} policy.json")


def user_add(up, name, *statements):
    policy_create(up, name, *statements)
    mc(up, f"admin user add m {name} {SECRET}")
    verb(up, "policy", "attach", name, "--user", name)


def bare(*actions, effect="Allow"):
    return {"Effect": effect, "Action": actions}


def preflight(up, path):
    connection = http.client.HTTPConnection("127.0.0.1", up.port, timeout=60)
    connection.request("OPTIONS", path, headers={"Origin": "http://app.example", "Access-Control-Request-Method": "PUT",
                                                 "Access-Control-Request-Headers": "A,b"})
    answer = connection.getresponse()
    connection.close()
    return answer.status, answer.headers["Access-Control-Allow-Origin"], answer.headers["Access-Control-Allow-Headers"]


def admin_actions_allow_only_their_calls(world):
    up = start(world)
    user_add(up, "ann", bare("admin:ListUsers", "admin:Heal"), bare("kms:KeyStatus", "kms:Metrics"), {**allow("s3:*"), "Principal": "*"})
    for line in ("admin user list m", "admin kms key status m", "ls m/bucket"):
        mc(up, line, "ann")
    has(mc(up, "admin group list m", "ann", works=False), "access denied")
    has(json.dumps(verb(up, "access", "report")), ["admin:Heal has no counterpart", "kms:Metrics has no", "Principal is ignored"])
    for statements in ([allow("*")], [bare("admin:*"), deny("cairn:*")], [allow("cairn:*"), bare("admin:ListUsers", effect="Deny")]):
        policy_create(up, "ann", *statements)
        has(mc(up, "admin user list m", "ann", works=False), "access denied")
    policy_create(up, "ann", bare("admin:*"))
    mc(up, "admin group list m", "ann")
    equal(up.cli("status", env={"CAIRN_ACCESS_KEY": "ann", "CAIRN_SECRET_KEY": SECRET})[0], 1, "the admin port")
    verb(up, "user", "create", "tenant", "--policy", "ann")
    mc(up, f"admin user svcacct add m tenant --access-key tenant-key --secret-key {SECRET}")
    has(mc(up, "admin user list m", "tenant-key", works=False), "not in root's account")


def a_webhook_gets_reads(world):
    up, hook = start(world), Hook()
    s3 = up.s3()
    twice(up, f"admin config set m notify_webhook:hook endpoint={hook.url} auth_token=token queue_limit=10")
    has(mc(up, "admin config get m notify_webhook"), hook.url)
    twice(up, f"event add m/bucket {ARN} --prefix in/ --ignore-existing")
    twice(up, f"event add m/bucket {ARN} --event ilm --ignore-existing")
    s3.request("POST", "/bucket", "changes=&reader=feed")
    for key in ("out/k", "in/k"):
        equal(s3.get("bucket", key).status, 404, "before it exists")
        s3.put("bucket", key, b"data")
        s3.request("HEAD", f"/bucket/{key}")
    equal([(record["eventName"], key_of(record), record["s3"]["object"]["size"]) for record in hook.records(2)],
          [("s3:ObjectCreated:Put", "in/k", 4), ("s3:ObjectAccessed:Head", "in/k", 4)], "events")
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        asked = list(pool.map(lambda _: up.s3().get("bucket", "in/k").headers["x-amz-request-id"], range(200)))
    equal(sorted((record["eventName"], record["responseElements"]["x-amz-request-id"]) for record in hook.records(202)[2:]),
          sorted(("s3:ObjectAccessed:Get", request) for request in asked), "an event for each read")
    feed = s3.request("POST", "/bucket", "changes=&reader=feed").body
    equal([feed.count(word) for word in (b'"what"', b'"put"')], [2, 2], "the change feed has only the writes")
    equal(hook.seen[0][1]["authorization"], "Bearer token", "the token")
    mc(up, f"admin config set m notify_webhook:spare endpoint={hook.url}")
    twice(up, "admin config reset m notify_webhook:spare")
    equal([target["name"] for target in verb(up, "target", "list")["targets"]], ["hook"], "targets")
    equal(up.stop(), 0, "exit status")


def events_are_as_on_aws(world):
    up, hook = start(world), Hook()
    s3 = up.s3()
    rules = [rule(ARN, prefix=prefix) for prefix in ("day%3D1/", "a+b/", "100%/")]
    equal(configure(s3, "bucket", *rules).values("ArgumentName2"), [ARN], "each missing destination is listed")
    equal(configure(s3, "bucket", rules[0], rule("queue", prefix="x")).values("ArgumentName"), ["Queue"], "what is no ARN comes first")
    equal(configure(s3, "bucket", *rules, headers={"x-amz-skip-destination-validation": "true"}).status, 200, "without validation")
    keys = ["100%/k", "a b/k", "a+b/k", "day=1/k"]
    for key in ("day=2/k", *keys):
        s3.put("bucket", key, b"")
    verb(up, "target", "add", "hook", "webhook", hook.url)
    equal(sorted(map(key_of, hook.records(4))), keys, "keys, once the target exists")
    s3.request("DELETE", "/bucket/day=1/absent")
    equal(hook.records(5)[4]["eventName"], "ObjectRemoved:Delete", "the delete of a missing key")
    s3.request("PUT", "/bucket", "versioning=", b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
    s3.request("DELETE", "/bucket/day=1/k")
    equal(hook.records(6)[5]["s3"]["object"]["eTag"], "d41d8cd98f00b204e9800998ecf8427e", "a delete marker")


def root_has_service_accounts(world):
    up = start(world)
    mc(up, f"admin user svcacct list m {up.access}")
    policy_create(up, "reads", allow("s3:GetObject"))
    twice(up, f"admin user svcacct add m {up.access} --access-key reader --secret-key {SECRET} --policy policy.json")
    twice(up, f"admin user svcacct add m {up.access} --access-key writer --secret-key {SECRET}")
    equal([up.s3(key, SECRET).put("bucket", "k", b"").status for key in ("reader", "writer")], [403, 200], "writes")
    has(mc(up, f"admin user svcacct list m {up.access}"), ["reader", "writer"])
    mc(up, "admin user svcacct rm m writer")
    equal([up.s3(key, SECRET).get("bucket", "k").status for key in ("reader", "writer")], [200, 403], "reads after the removal")


def a_deny_of_iam_binds_mc(world):
    up = start(world)
    user_add(up, "ann", bare("admin:*"), deny(["iam:CreateUser", "iam:CreateAccessKey", "iam:ListUsers"]))
    user_add(up, "bob", allow("s3:GetObject"))
    for line, action in ((f"add m eve {SECRET}", "CreateUser"), ("add m bob another-secret", "CreateAccessKey"),
                         ("svcacct add m bob", "CreateAccessKey"), ("list m", "ListUsers")):
        has(mc(up, f"admin user {line}", "ann", works=False), f"iam:{action}")
    mc(up, "admin policy attach m readonly --user bob", "ann")


def another_case_takes_nothing_over(world):
    world.keys, dirs = tuple(KEYS.values()), world.dirs(1)
    up = world.up(dirs, env=KEYS)
    up.s3().make_bucket("bucket")
    user_add(up, "backup", allow("s3:GetObject"))
    policy_create(up, "reports", allow("s3:GetObject"))
    verb(up, "group", "create", "team")
    verb(up, "role", "create", "etl", "--trust-user", "backup")
    wide = os.path.join(world.base, "wide.json")
    with open(wide, "w") as out:
        out.write(policy(allow("s3:*")))
    verb(up, "policy", "put", "own", os.path.join(world.base, "policy.json"), "--user", "backup")

    def state():
        return [verb(up, *words.split()) for words in ("user list", "key list", "group list", "role list", "policy list",
                                                        "policy show reports")]

    before = state()
    for line in (f"user add m Backup {SECRET}", "user rm m Backup", "user svcacct add m Backup", "policy create m Reports wide.json",
                 "policy rm m Reports", "group add m Team backup", "group rm m Team"):
        has(mc(up, f"admin {line}", works=False), "case")
    for words in ("user create Backup", "group create Team", "role create ETL --trust-user backup", f"policy put Reports {wide}",
                  f"policy put Own {wide} --user backup",
                  f"bucket allow bucket --user Backup --read --endpoint http://127.0.0.1:{up.port}"):
        has(verb(up, *words.split(), code=1), "case")
    for table, name, entry in (("users", "Backup", {"policies": ["readwrite"]}), ("groups", "Team", {"policies": ["readwrite"]}),
                               ("policies", "Reports", json.loads(policy(allow("s3:*"))))):
        with open(wide + ".yaml", "w") as out:
            json.dump({table: {name: entry}}, out)
        has(up.cli("apply", wide + ".yaml", "--yes")[2], "differs only in case")
    iam, text = Caller(up.port, {"access_key": up.access, "secret_key": up.secret}).iam, policy(allow("s3:*"))
    equal([outcome(iam.create_user, UserName="Backup"), outcome(iam.create_group, GroupName="Team"),
           outcome(iam.create_policy, PolicyName="Reports", PolicyDocument=text),
           outcome(iam.put_user_policy, UserName="backup", PolicyName="Own", PolicyDocument=text)], ["EntityAlreadyExists"] * 4, "IAM")
    equal(state(), before, "the identities")
    equal(verb(up, "user", "show", "BACKUP")["name"], "backup", "a look-up")
    equal(up.stop(), 0, "exit status")
    up = world.up(dirs, env={**KEYS, "CAIRN_DEFAULT_USERS": f"Backup:{SECRET}:readwrite"})
    has(up.log, "default_user_refused")
    equal(state(), before, "the identities after a start with default users")


def creating_again_enables_and_widens_nothing(world):
    up = start(world)
    user_add(up, "ann", allow("s3:*"))
    policy_create(up, "reads", allow("s3:GetObject"))
    add = f"admin user svcacct add m {up.access} --access-key reader --secret-key {SECRET}"

    def writes(key, secret=SECRET):
        return up.s3(key, secret).put("bucket", "k", b"").status == 200

    twice(up, f"{add} --policy policy.json")
    for line in (add, f"{add}-changed --policy policy.json"):
        has(mc(up, line, works=False), "already exists")
    true(not writes("reader"), "the key has kept its policy")
    mc(up, "admin user svcacct disable m reader")
    has(mc(up, f"{add} --policy policy.json", works=False), "is disabled")
    equal(verb(up, "key", "show", "reader")["state"], "disabled")

    for disable, enable in (("user disable ann", "user enable ann"), ("key disable ann", "key enable ann")):
        verb(up, *disable.split())
        mc(up, f"admin user add m ann {SECRET}-new")
        true(not writes("ann", SECRET + "-new"), f"after '{disable}'")
        verb(up, *enable.split())
        true(writes("ann", SECRET + "-new"), f"after '{enable}'")
    verb(up, "key", "delete", "ann")
    has(mc(up, f"admin user add m ann {SECRET}", works=False), "no access key of its own name")


def lifecycle_extensions_act(world):
    up = start(world, "--lifecycle-day", "2s")
    s3 = up.s3()
    mc(up, "mb --with-lock m/kept")
    made = {key: [s3.put("kept", key, b"x").headers["x-amz-version-id"] for _ in range(count)]
            for key, count in (("all/gone", 3), ("all/held", 2), ("tagged", 3), ("few", 6), ("other", 2))}
    mc(up, "legalhold set m/kept/all/held")
    mc(up, "tag set m/kept/tagged old=yes")
    mc(up, "ilm rule add m/kept --tags old=yes --expire-days 1 --expire-all-object-versions")
    twice(up, "ilm rule add m/kept --prefix few --noncurrent-expire-newer 3")
    twice(up, "ilm rule add m/kept --prefix all/ --expire-days 1 --expire-all-object-versions")
    left = {*made["all/held"], *made["few"][2:], *made["other"]}
    until("only the spared versions are left", lambda: set(s3.request("GET", "/kept", "versions=").values("VersionId")) == left)
    body = b"<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/><Expiration/></Rule></LifecycleConfiguration>"
    answer = s3.request("PUT", "/kept", "lifecycle=", body, {"content-md5": md5_base64(body)})
    has(answer.body.decode(), ["MalformedXML", "An Expiration needs", "(rule 1)"])


def groups_keys_and_export(world):
    up = start(world)
    mc(up, f"admin user add m ann {SECRET}")
    mc(up, "admin group add m team ann")
    mc(up, "admin policy attach m readwrite --group team")
    for word, status in (("disable", 403), ("enable", 200)):
        twice(up, f"admin group {word} m team")
        has(mc(up, "admin group info m team"), word + "d")
        equal(up.s3("ann", SECRET).put("bucket", "k", b"").status, status, word)
    verb(up, "group", "disable", "team")
    twice(up, "admin cluster iam export m")
    with zipfile.ZipFile(os.path.join(world.base, "m-iam-info.zip")) as archive:
        files = {os.path.basename(name): json.loads(archive.read(name)) for name in archive.namelist()}
    equal(files["groups.json"], {"team": {"version": 1, "status": "disabled", "members": ["ann"]}}, "exported groups")
    true("ann" in files["users.json"] and SECRET not in json.dumps(files), "users are exported without secrets")
    has(twice(up, "admin replicate status m"), "not enabled")
    key = verb(up, "kms", "key", "create", "mine")["id"]
    has(twice(up, "admin kms key status m mine"), ["Key: mine", "Encryption ✔"])
    verb(up, "kms", "key", "disable", key)
    has(mc(up, "admin kms key status m mine"), "the key is disabled")
    mc(up, "admin kms key status m missing", works=False)


def the_mode_is_stored(world):
    world.keys = tuple(KEYS.values())
    own = {"CAIRN_ROOT_ACCESS_KEY": world.keys[0], "CAIRN_ROOT_SECRET_KEY": world.keys[1]}
    first, second = world.dirs(2)
    for folder, env, options, mode in ((first, KEYS, (), "minio"), (first, own, (), "minio"), (first, KEYS, ("--compat", "aws"), "aws"),
                                       (second, own, (), "aws"), (second, KEYS, (), "aws"), (second, own, ("--compat", "minio"), "minio")):
        up = world.up([folder], *options, env=env)
        up.s3().make_bucket("bucket")
        equal(up.status()["compat"], mode, "status")
        for path in ("/bucket", "/bucket/k"):
            equal(preflight(up, path), (200, "http://app.example", "a, b") if mode == "minio" else (403, None, None), mode)
        equal(up.stop(), 0, "exit status")


def a_buckets_cors_rules_win(world):
    up = start(world)
    equal(up.s3().put("bucket", "k", b"", {"origin": "http://a.example"}).headers["access-control-allow-origin"], "http://a.example", "PUT")
    body = b"<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>"
    up.s3().request("PUT", "/bucket", "cors=", body, {"content-md5": md5_base64(body)})
    equal(preflight(up, "/bucket/k")[0], 403, "a method that the rules lack")


def minio_py_writes_under_default_retention(world):
    python = os.path.join(environment("minio-py", ["minio==7.2.20"]), "python3")
    program = "import io, minio, sys; minio.Minio(*sys.argv[1:], secure=False).put_object('locked', 'k', io.BytesIO(b'x'), 1)"
    for mode in ("aws", "minio"):
        up = start(world, "--compat", mode)
        mc(up, "mb --ignore-existing --with-lock m/locked")
        mc(up, "retention set --default governance 1d m/locked")
        done = subprocess.run([python, "-c", program, f"127.0.0.1:{up.port}", *world.keys], capture_output=True, text=True, check=False)
        equal(up.s3().get("locked", "k").headers.get("x-amz-object-lock-mode"), "GOVERNANCE" if mode == "minio" else None, done.stderr)
        up.stop()


def users_see_the_buckets_they_may_list(world):
    up = start(world, "--compat", "aws")
    for name in ("ann-1", "ann-2", "ann-3"):
        up.s3().make_bucket(name)
    up.s3().request("PUT", "/ann-2", "policy=", policy({**deny("s3:ListBucket", "arn:aws:s3:::ann-2"), "Principal": "*"}).encode())
    user_add(up, "ann", allow("s3:*", "arn:aws:s3:::ann-*"))
    equal([line.split()[-1] for line in mc(up, "ls m", "ann").splitlines()], ["ann-1/", "ann-3/"], "a user made by mc")
    made = verb(up, "user", "create", "bob", "--account", "root", "--policy", "ann")
    bob = made["access_key"], made["secret_key"]
    equal(up.s3(*bob).request("GET", "/").status, 403, "another user")
    up.stop()
    up = start(world, "--compat", "minio")
    equal(up.s3(*bob).request("GET", "/").values("Name"), ["ann-1", "ann-3"], "with --compat minio")
    for statements in ([allow("s3:*"), deny("s3:ListAllMyBuckets")], [allow("s3:GetObject")]):
        policy_create(up, "ann", *statements)
        equal(up.s3(*bob).request("GET", "/").status, 403, str(statements))


def tokens_by_mode(world):
    bad = "InvalidIdentityToken"
    for mode, expected in (("aws", ["IDPRejectedClaim", "IDPRejectedClaim", bad]), ("minio", ["ok", "AccessDenied", "ok"])):
        up, issuer = start(world, "--compat", mode), MockIssuer(None)
        verb(up, "idp", "add", mode, "oidc", issuer.url, f"client-id={CLIENT}", "policy-claim=groups")
        changes = [{"groups": ["canteen", "/staff", "readwrite"]}, {"groups": ["cairn/OnCall"]}, {"aud": "account", "azp": CLIENT}, {},
                   {"aud": "account", "azp": "other"}, {"header": {"typ": "logout+jwt"}},
                   {"events": {"http://schemas.openid.net/event/backchannel-logout": {}}}]
        equal([web(up, issuer.token(**{"groups": ["readwrite"], **change}))["Code"] for change in changes],
              [*expected, "ok", bad, bad, bad], mode)
        up.stop()


def unknown_actions_never_widen_a_policy(world):
    up, acme, _ = two_tenants(world)
    acme.iam.create_user(UserName="ann")

    def put(statement):
        return outcome(acme.iam.put_user_policy, UserName="ann", PolicyName="own", PolicyDocument=policy(statement))
    for statement in (deny("s3:HeadObject"), {"Effect": "Allow", "NotAction": "s3:HeadObject", "Resource": "*"}, deny(" s3:GetObject"),
                      deny("s3 :GetObject"), bare("kms:*"), {**allow("s3:*"), "Principal": "*"}):
        equal(put(statement), "MalformedPolicyDocument", str(statement))
    equal(put(allow(["s3:GetObject", "s3:HeadObject"])), "ok", "in an Allow")
    has(json.dumps(verb(up, "access", "report")), "s3:HeadObject is not an action")


def huge_documents_do_not_hide_a_clones_deny(world):
    up = start(world)
    s3 = up.s3()
    s3.put("bucket", "k", b"secret")
    user_add(up, "ann", allow("s3:*"))
    s3.request("PUT", "/bucket", "policy=", policy(deny("s3:GetObject", "arn:aws:s3:::bucket/*", Principal="*")).encode())
    verb(up, "bucket", "clone", "bucket", "clone", "--wait")
    ann = up.s3("ann", SECRET)
    equal(ann.get("clone", "k").status, 403, "at first")
    rules = "".join(f"<Rule><ID>{n:04}</ID><Filter><Prefix>{n:0924}</Prefix></Filter><Status>Enabled</Status>"
                    "<Expiration><Days>9</Days></Expiration></Rule>" for n in range(1000))
    body = f"<LifecycleConfiguration>{rules}</LifecycleConfiguration>".encode()
    queues = [rule(ARN, "ObjectCreated:*", name=f"{n:0110}", prefix=f"{n:02}" + "&amp;" * 1000, suffix="&amp;" * 1000) for n in range(100)]
    filler = policy(deny("s3:DeleteObject", "arn:aws:s3:::clone/*", Principal="*", Sid="s" * 19000))
    for answer in (ann.request("PUT", "/clone", "lifecycle=", body, {"content-md5": md5_base64(body)}),
                   configure(ann, "clone", *queues, headers={"x-amz-skip-destination-validation": "true"}),
                   ann.request("PUT", "/clone", "policy=", filler.encode())):
        equal(answer.status // 100, 2, answer.body)
    equal(ann.get("clone", "k").status, 403, "with more than a page of documents")


def a_cluster_has_the_mode_and_read_events(world):
    cluster, hook = Cluster(nodes=3, disks=1, gateways=2), Hook()
    try:
        wrapper = written(world, "edge", f'#!/bin/sh\nexec "{binary()}" "$@" --compat minio --cache "$0.cache" --cache-size 64MiB\n')
        os.chmod(wrapper, 0o755)
        cluster.tool("restart", "gateway1", "--binary", wrapper)
        cluster.tool("restart", "gateway2")  # without the option
        gateways = [cluster.gateway_s3(number) for number in (0, 1)]
        gateways[0].make_bucket("bucket")
        gateways[0].put("bucket", "k", bytes(3 << 20))
        equal([cluster.status()["compat"], *(preflight(s3, "/bucket/k")[0] for s3 in gateways)], ["minio", 200, 200], "the mode")
        cluster.output("target", "add", "hook", "webhook", hook.url)
        equal(configure(gateways[0], "bucket", rule(ARN, "ObjectAccessed:*")).status, 200, "the rule")
        asked = {s3.get("bucket", "k").headers["x-amz-request-id"] for s3 in gateways * 2}
        equal({record["responseElements"]["x-amz-request-id"] for record in hook.records(4)}, asked, "events")
    finally:
        cluster.close()


def a_mixed_cluster_refuses_the_new_forms(_):
    cluster = Cluster(nodes=3, disks=1, gateways=1, program=program_of("34b47c5"))
    try:
        cluster.tool("restart", "gateway1", "--binary", binary())
        s3 = cluster.s3()
        s3.make_bucket("bucket")
        equal(configure(s3, "bucket", rule(ARN, "ObjectAccessed:*")).status, 501, "read events")
        sts = Caller(s3.port, cluster.shown).sts
        equal([outcome(sts.get_federation_token, Name="guest", Policy=policy(allow(action)))
               for action in ("s3:GetObject", "s3:HeadObject")], ["ok", "MalformedPolicyDocument"], "session policies")
    finally:
        cluster.close()


run_cases("minio_scripts", [
    admin_actions_allow_only_their_calls, a_webhook_gets_reads, events_are_as_on_aws, root_has_service_accounts,
        a_deny_of_iam_binds_mc, another_case_takes_nothing_over, creating_again_enables_and_widens_nothing,
        lifecycle_extensions_act,
    groups_keys_and_export, the_mode_is_stored, a_buckets_cors_rules_win, minio_py_writes_under_default_retention,
    users_see_the_buckets_they_may_list, tokens_by_mode, unknown_actions_never_widen_a_policy, huge_documents_do_not_hide_a_clones_deny,
    a_cluster_has_the_mode_and_read_events, a_mixed_cluster_refuses_the_new_forms])
