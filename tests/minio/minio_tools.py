#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""What tools that manage and watch MinIO rely on: mc, Ansible, Prometheus, and the answers that admin clients match.

    tests/minio/minio_tools.py [CASE...]
"""
import base64
import json
import os
import subprocess
from pathlib import Path

import boto3

from tests.clients.client_ansible import installed as ansible_collections
from tests.harness.server import Server
from tests.harness.server_world import run_cases
from tests.migration.migration_world import ClusterTarget, Minio, Target, equal, has, run, true, until
from tests.minio.from_minio import KEYS, get, start
from tests.minio.minio_side import ANONYMOUS, ROOT, Side, policy_of, secret_of, statement
from tests.monitoring.watch_world import program

ADMIN = "/minio/admin/v3/"
GUARDED = policy_of(statement("Allow", "*", "bucket/*"), statement("Deny", "DeleteObject", "bucket/*"))
BUCKET_GUARD = policy_of(statement("Deny", "DeleteObject", "bucket/kept/*", Principal={"AWS": ["*"]}))


def exact(world, **naming):
    side = Side(Target(world, "--compat", "minio-exact", **naming))
    versioned_bucket(side)
    return side


def versioned_bucket(side):
    side.must("PUT", "/bucket")
    side.must("PUT", "/bucket", "versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")


def admin(side, call, query=""):
    return json.loads(side.must("GET", ADMIN + call, query).body)


def mc_json(side, *words, status=0):
    return json.loads(side.mc(*words, "--json", status=status))


def deletes_version(side, who, key):
    version = side.must("PUT", f"/bucket/{key}").headers["x-amz-version-id"]
    return side.send(who, "DELETE", f"/bucket/{key}", f"versionId={version}").status == 204


def actions(policy):
    return [sorted(one["Action"]) for one in policy["Statement"]]


def provision(side):
    side.put_policy("guarded", GUARDED)
    side.add_user("guarded", "guarded")
    side.add_user("free", "readwrite")
    side.mc("admin", "accesskey", "create", "it", "free", "--access-key", "key", "--secret-key", secret_of("key"),
            "--policy", side.file_of(GUARDED))
    side.must("PUT", "/bucket", "policy", json.dumps(BUCKET_GUARD, indent=1))


def reads_back(side):
    shown = (admin(side, "info-canned-policy", "name=guarded"), mc_json(side, "admin", "user", "svcacct", "info", "it", "key")["policy"],
             json.loads(side.must("GET", "/bucket", "policy").body))
    return [actions(policy) for policy in shown] == [actions(policy) for policy in (GUARDED, GUARDED, BUCKET_GUARD)]


def check_denials(side):
    cases = (("guarded", "a"), ("key", "a"), ("free", "kept/a"), ("free", "a"))
    equal([deletes_version(side, who, key) for who, key in cases], [False, False, False, True], "who may delete a version")


def other_admin_versions_get_426(world):
    side = exact(world)
    for who, method, path in ((ROOT, "GET", "v4/info"), (ANONYMOUS, "GET", "v2/info"), (ROOT, "PUT", "v4/add-canned-policy")):
        response = side.send(who, method, f"/minio/admin/{path}", "name=a", json.dumps(GUARDED) if method == "PUT" else "")
        equal((response.status, json.loads(response.body)["Code"]), (426, "XMinioAdminVersionMismatch"), path)
    side.must("PUT", "/minio")
    side.must("PUT", "/minio/admin/v4/info", body="an object")
    equal(side.must("GET", "/minio/admin/v4/info").body, b"an object", "what an S3 client reads")
    equal(side.send(ROOT, "GET", "/minio/admin/v4/info", headers={"user-agent": "madmin-go/4"}).status, 426, "beside that bucket")


def policies_read_back_and_act_as_adapted(world):
    side = Side(ClusterTarget(world, voters=1))
    versioned_bucket(side)
    side.store.ask("compat", "set", "bucket", "--access", "minio")
    provision(side)
    true(reads_back(side), "the policies read back")
    equal(side.must("GET", "/bucket", "policy").body.decode(), json.dumps(BUCKET_GUARD, indent=1), "the bucket policy's bytes")
    check_denials(side)


def cairns_own_interfaces_show_what_is_evaluated(world):
    side = exact(world)
    store = side.store
    provision(side)
    shown = store.ask("policy", "show", "guarded")
    equal((actions(shown["policy"])[1], shown["as_written"]), (["s3:DeleteObject", "s3:DeleteObjectVersion"], GUARDED), "policy show")
    iam = boto3.client("iam", endpoint_url=f"http://127.0.0.1:{store.port}", region_name="us-east-1", aws_access_key_id=store.keys[0],
                       aws_secret_access_key=store.keys[1])
    version = iam.get_policy_version(PolicyArn="arn:aws:iam::000000000000:policy/guarded", VersionId="v1")["PolicyVersion"]
    equal(version["Document"], shown["policy"], "IAM's document")
    store.ask("policy", "put", "guarded", str(side.file_of(shown["policy"])))
    equal(admin(side, "info-canned-policy", "name=guarded"), shown["policy"], "what mc sees of a policy that Cairn's command stored")
    store.ask("compat", "set", "bucket", "--access", "aws")
    side.must("PUT", "/bucket", "policy", side.must("GET", "/bucket", "policy").body.decode())
    check_denials(side)


def a_policy_cannot_claim_another_text(world):
    side = exact(world)
    claim = "\n\r\t\r\r\t\t\r\n\n\t\r" + "".join(" \t\n\r"[byte >> shift & 3] for byte in b"{}" for shift in (0, 2, 4, 6))
    unchanged = json.dumps(policy_of(statement("Allow", "PutObject", "bucket/*", Principal="*")))
    has(side.send(ROOT, "PUT", "/bucket", "policy", unchanged + claim).body.decode(), ["white space"], "a bucket policy")
    unchanged = json.dumps(policy_of(statement("Allow", "PutObject", "bucket/*")))
    has(side.send(ROOT, "PUT", ADMIN + "add-canned-policy", "name=a", unchanged + claim).body.decode(), ["white space"], "a user's")


def policies_are_measured_as_written(world):
    side = exact(world)
    side.add_user("app", "readwrite")
    large = policy_of(*(statement("Deny", "DeleteObject GetObject", f"bucket/{number}/*", Principal="*") for number in range(150)))
    true(19000 < len(json.dumps(large)) <= 20480, "the policy is just within the limit")
    side.must("PUT", "/bucket", "policy", json.dumps(large))
    side.store.stop()
    side.store.start()
    side.clients[ROOT].close()
    equal(json.loads(side.must("GET", "/bucket", "policy").body), large, "after a restart")
    equal([deletes_version(side, "app", key) for key in ("149/a", "150/a")], [False, True], "its last Deny")
    side.store.text("bucket", "allow", "bucket", "--user", "app", "--read", "--endpoint", f"http://127.0.0.1:{side.store.port}")
    equal(json.loads(side.must("GET", "/bucket", "policy").body)["Statement"][:150], large["Statement"], "after an edit")
    equal(side.send(ROOT, "PUT", "/bucket", "policy", json.dumps(large, indent=1)).code, "MalformedPolicy", "a longer text")


def written_texts_take_no_room_from_keys(world):
    side = exact(world)
    side.add_user("app", "readwrite")
    large = policy_of(statement("Allow", "*", "bucket/*", Sid="s" * 19000), GUARDED["Statement"][1])
    names = ("first", "second", "third")
    for name in names:
        side.mc("admin", "accesskey", "create", "it", "app", "--access-key", name, "--secret-key", secret_of(name),
                "--policy", side.file_of(large))
    for name in names:
        equal((side.send(name, "PUT", "/bucket/a").status, deletes_version(side, name, "a")), (200, False), f"what {name} may do")


def download_links_follow_the_bucket(world):
    side = exact(world)
    side.must("PUT", "/bucket/page", body="text")
    side.must("PUT", "/bucket", "policy", json.dumps(policy_of(statement("Allow", "GetObject", "bucket/*", Principal="*"))))
    for access, status in (("minio", 200), ("aws", 400)):
        side.store.ask("compat", "set", "bucket", "--access", access)
        equal([side.send(ANONYMOUS, "GET", "/bucket/page", query).status for query in ("", "response-content-type=text%2Fhtml")],
              [200, status], f"with --access {access}")


def migrations_keep_text_and_meaning(world):
    old, side = Side(Minio(world)), Side(Target(world, "--compat", "minio-exact"))
    versioned_bucket(old)
    provision(old)
    old.mc("admin", "cluster", "iam", "export", "it")
    for _ in range(2):
        side.store.ask("migrate", "users", str(Path(world.base, "it-iam-info.zip")), "--yes")
    side.store.connect(old.store)
    side.store.ask("migrate", "start", "old", "--wait")
    true(reads_back(side), "the imported policies read back")
    check_denials(side)
    evaluated = side.must("GET", "/bucket", "policy", headers={"x-cairn-evaluated-policy": "true"})
    has(evaluated.body.decode(), ["s3:DeleteObjectVersion"], "the policy for a migration whose User-Agent a proxy has replaced")
    later = Side(Target(world, name="later"))
    later.store.ask("remote", "add", "old", f"http://127.0.0.1:{side.store.port}", f"access-key={side.store.keys[0]}",
                    f"secret-key={side.store.keys[1]}")
    later.store.ask("migrate", "start", "old", "bucket", "--wait")
    has(later.must("GET", "/bucket", "policy").body.decode(), ["s3:DeleteObjectVersion"], "the policy in a store that follows AWS")


def ansible_applies_a_bucket_policy_once(world):
    side = exact(world)
    task = {"amazon.aws.s3_bucket": {"name": "bucket", "policy": BUCKET_GUARD}}
    playbook = Path(world.base, "playbook.json")
    playbook.write_text(json.dumps([{"hosts": "localhost", "connection": "local", "gather_facts": False, "tasks": [task, task]}]))
    variables = {"AWS_URL": f"http://127.0.0.1:{side.store.port}", "AWS_ACCESS_KEY_ID": side.store.keys[0], "AWS_REGION": "us-east-1",
                 "AWS_SECRET_ACCESS_KEY": side.store.keys[1], "AWS_EC2_METADATA_DISABLED": "true", "LC_ALL": "C.UTF-8",
                 "ANSIBLE_COLLECTIONS_PATH": ansible_collections(), "ANSIBLE_PYTHON_INTERPRETER": "/usr/bin/python3"}
    done = subprocess.run(["ansible-playbook", playbook], env=world.environment(variables), stdin=subprocess.DEVNULL, capture_output=True,
                          text=True, timeout=600, check=False)
    has(done.stdout, ["ok=2 ", "changed=1 ", "failed=0 "], done.stderr)


def errors_and_fields_are_minios(world):
    minio, cairn = sides = Side(Minio(world)), Side(Target(world, "--compat", "minio-exact"))
    for side in sides:
        side.must("PUT", "/bucket")
        side.must("PUT", "/bucket/key", body="text")
        side.add_user("ann", "readonly")
        side.mc("admin", "group", "add", "it", "team", "ann")
        side.mc("admin", "policy", "attach", "it", "writeonly", "--group", "team")
    for line in ("user info it nobody", "user rm it nobody", "user disable it nobody", "group info it none", "group rm it none",
                 "group disable it none", "group add it team nobody", "policy info it none", "policy attach it none --user ann",
                 "policy attach it readonly --user nobody", "policy attach it readonly --group none", "user svcacct info it nokey",
                 "user svcacct rm it nokey", "user svcacct disable it nokey"):
        theirs, ours = (mc_json(side, "admin", *line.split(), status=1)["error"]["cause"]["error"] for side in sides)
        compared = ours["Message"] if "svcacct" in line else ours["Message"][:len(theirs["Message"])]
        equal((ours["Code"], compared), (theirs["Code"], theirs["Message"]), line)
    for line in ("", "--policy writeonly", "--user ann", "--group team", "--user ann --policy writeonly"):
        theirs, ours = (mc_json(side, "admin", "policy", "entities", "it", *line.split())["result"] for side in sides)
        del theirs["timestamp"]
        equal({name: ours.get(name) for name in theirs}, theirs, f"entities {line}")
    pool = mc_json(cairn, "admin", "info", "it")["info"]["pools"]["0"]["0"]
    equal((pool.keys(), pool["objectsCount"], pool["rawCapacity"] > 0),
          (mc_json(minio, "admin", "info", "it")["info"]["pools"]["0"]["0"].keys(), 1, True), "the pool")
    until("the uptime grows", lambda: admin(cairn, "info")["servers"][0]["uptime"] > 0)
    for call in ("accountinfo", "datausageinfo", "storageinfo"):
        equal(admin(cairn, call).keys() - admin(minio, call).keys(), set(), f"fields of {call} that MinIO lacks")
    equal(admin(cairn, "datausageinfo")["bucketsUsageInfo"], {"bucket": {"size": 4, "objectsCount": 1}}, "the usage")
    equal([(row["name"], row["size"]) for row in admin(cairn, "accountinfo")["Buckets"]], [("bucket", 4)], "root's buckets")
    equal([disk["state"] for disk in admin(cairn, "storageinfo")["Disks"]], ["ok"] * 3, "the disks")


def check_alerts(world, up, fire):
    """The first rule is the alert in MinIO's guide to Prometheus."""
    rules = ("minio_cluster_health_erasure_set_status < 1", "minio_cluster_health_status < 1",
             "minio_cluster_erasure_set_overall_health < 1")
    lines = [line for path in ("/minio/v2/metrics/cluster", "/minio/metrics/v3/cluster/erasure-set")
             for line in get(up, path)[1].splitlines() if line.startswith("minio_cluster")]
    series = [{"series": name, "values": f"{value}x10"} for name, value in (line.rsplit(" ", 1) for line in lines)]
    Path(world.base, "rules.yml").write_text(json.dumps({"groups": [{"name": "minio", "rules": [
        {"alert": f"Outage{number}", "expr": rule, "for": "5m"} for number, rule in enumerate(rules)]}]}))
    firing = {"expr": 'count(ALERTS{alertstate="firing"})', "eval_time": "8m",
              "exp_samples": [{"labels": "{}", "value": len(rules)}] if fire else []}
    Path(world.base, "test.yml").write_text(json.dumps({"rule_files": ["rules.yml"], "tests": [
        {"interval": "1m", "input_series": series, "promql_expr_test": [firing]}]}))
    run([program("promtool"), "test", "rules", "test.yml"], world.environment(), cwd=world.base)


def minios_alert_fires_in_an_outage(world):
    disks = world.dirs(4)
    up = start(world, *disks, env={"MINIO_PROMETHEUS_AUTH_TYPE": "public", "MINIO_STORAGE_CLASS_STANDARD": "EC:2"})
    check_alerts(world, up, fire=False)
    for disk in disks[1:]:
        os.rename(disk, f"{disk}.gone")
        Path(disk).touch()
    until("the loss is noticed", lambda: get(up, "/minio/health/cluster")[0] == 503)
    check_alerts(world, up, fire=True)


def the_static_key_is_a_kms_key_once(world):
    data, variables = world.dir("data"), {"MINIO_KMS_SECRET_KEY": f"app-key:{base64.b64encode(os.urandom(32)).decode()}",
                                          "MINIO_DEFAULT_BUCKETS": "bucket"}
    encrypted = {"x-amz-server-side-encryption": "aws:kms", "x-amz-server-side-encryption-aws-kms-key-id": "app-key"}
    root = dict(zip(("CAIRN_ACCESS_KEY", "CAIRN_SECRET_KEY"), KEYS.values(), strict=True))
    for code, words in (("", ("key", "disable", "app-key")), ("KMS.DisabledException", ("alias", "remove", "app-key")),
                        ("KMS.NotFoundException", ("key", "list"))):
        up = start(world, data, env=variables)
        equal(up.s3().request("PUT", "/bucket/key", "", b"x", encrypted).code, code, f"an upload before {words}")
        done = world.cairn("kms", *words, "--admin", f"127.0.0.1:{up.admin_port}", "--json", env=root)
        equal(done.returncode, 0, done.stderr)
        up.stop()
    equal(len(json.loads(done.stdout)["keys"]), 1, "keys after three starts")


def a_standby_with_a_static_key_follows(world):
    def site(name):
        variables = {"MINIO_KMS_SECRET_KEY": f"app-key:{base64.b64encode(os.urandom(32)).decode()}"}
        store = Server([world.dir(name)], ("--compat", "minio-exact"), name=name, world=world, keys=(f"{name}-root", f"{name}-root-secret"),
                       env=variables)
        store.start()
        return Side(store)
    side, standby = site("primary"), site("standby")
    versioned_bucket(side)
    provision(side)
    side.mc("encrypt", "set", "sse-kms", "app-key", "it/bucket")
    side.must("PUT", "/bucket/secret", body="text")
    side.store.ask("remote", "add", "far", standby.store.url, "access-key=standby-root", "secret-key=standby-root-secret")
    side.store.ask("site", "add", "far")
    until("the standby serves the object", lambda: standby.send("key", "GET", "/bucket/secret").body == b"text")
    until("its policies read back", lambda: standby.send(ROOT, "GET", "/bucket", "policy").status == 200 and reads_back(standby))
    equal(*(one.store.ask("kms", "key", "show", "app-key")["id"] for one in (standby, side)), "the alias's key")


def allowed_origins(side):
    return [origin for origin in ("https://a.example", "https://b.example", "https://evil.test")
            for asked in ({}, {"access-control-request-method": "GET"})
            if "access-control-allow-origin" in side.send(ANONYMOUS, "OPTIONS" if asked else "GET", "/bucket/key",
                                                          headers={"origin": origin, **asked}).headers]


def commands_of_start_scripts_act(world):
    side = exact(world)
    side.mc("admin", "config", "set", "it", "api", "cors_allow_origin=https://a.example, https://b.*")
    equal(allowed_origins(side), ["https://a.example"] * 2 + ["https://b.example"] * 2, "the origins")
    has(side.mc("admin", "config", "get", "it", "api"), ["cors_allow_origin=https://a.example,https://b.*"], "the setting")
    side.mc("admin", "config", "set", "it", "api", "cors_allow_origin=*", "requests_max=10", status=1)
    side.put_policy("configures", policy_of({"Effect": "Allow", "Action": ["admin:ConfigUpdate", "admin:ServiceRestart"]}))
    side.add_user("operator", "configures")
    side.mc("admin", "config", "reset", "it", "api", who="operator", status=1)
    equal(side.send("operator", "POST", ADMIN + "service", "action=stop").status, 403, "a stop with the permission to restart")
    equal(len(allowed_origins(side)), 4, "after the refusals")
    side.mc("admin", "config", "reset", "it", "api")
    equal(len(allowed_origins(side)), 6, "after a reset")
    side.mc("admin", "config", "set", "it", "compression", "enable=on")
    equal(side.store.ask("bucket", "compression-default")["compression"], "on", "compression")
    side.mc("admin", "policy", "rm", "it", "missing")
    side.mc("admin", "kms", "key", "create", "it", "app-key")
    side.mc("admin", "kms", "key", "create", "it", "app-key", status=1)
    equal(mc_json(side, "admin", "kms", "key", "list", "it")["keys"], ["app-key"], "the keys")
    has(side.mc("admin", "replicate", "info", "it"), ["not enabled"], "site replication")
    side.mc("admin", "service", "stop", "it")
    equal(side.store.process.wait(60), 0, "the server's exit status")


def other_commands_name_their_equivalent(world):
    side = exact(world)
    side.must("PUT", "/copy")
    url, (access, secret) = f"127.0.0.1:{side.store.port}", side.store.keys
    for line, advice in ((f"replicate add it/bucket --remote-bucket http://{access}:{secret}@{url}/copy", "cairn remote add"),
                         (f"ilm tier add minio it WARM --endpoint http://{url} --access-key a --secret-key b --bucket copy", "cairn class"),
                         ("ilm tier ls it", "cairn class list"), ("admin heal it", "cairn repair status"), ("batch list it", "cairn batch"),
                         ("admin config export it", "cairn recovery"), ("admin config get it notify_kafka", "cairn target add"),
                         ("admin logs it", "cairn support bundle"), ("admin replicate add it it", "cairn site"),
                         ("admin config set it api requests_max=10", "cairn rate"),
                         ("version enable it/bucket --excluded-prefixes tmp/", "mc ilm rule add")):
        has(side.mc(*line.split(), "--json", status=1), [advice], line)
        if advice.startswith("cairn"):
            equal(world.cairn(*advice.split()[1:], "--help").returncode, 0, f"the help of {advice}")


CASES = (other_admin_versions_get_426, policies_read_back_and_act_as_adapted, cairns_own_interfaces_show_what_is_evaluated,
         a_policy_cannot_claim_another_text, policies_are_measured_as_written, migrations_keep_text_and_meaning,
         written_texts_take_no_room_from_keys, download_links_follow_the_bucket,
         ansible_applies_a_bucket_policy_once, errors_and_fields_are_minios, minios_alert_fires_in_an_outage,
         the_static_key_is_a_kms_key_once, a_standby_with_a_static_key_follows,
         commands_of_start_scripts_act, other_commands_name_their_equivalent)

if __name__ == "__main__":
    run_cases("minio_tools", {case.__name__: case for case in CASES})
