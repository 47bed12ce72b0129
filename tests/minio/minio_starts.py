#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Start commands, volumes and variables that were written for MinIO, on a single server and in a cluster.

    tests/minio/minio_starts.py [CASE...]
"""
import base64
import hashlib
import itertools
import json
import os
import shutil
import socket
import ssl
import subprocess
import time

import boto3

from tests.console.console_client import Console, fetch
from tests.harness.conda import programs
from tests.harness.ports import cluster_ports, free_port
from tests.harness.server_world import Skip, equal, has, listing, run_cases, true
from tests.harness.waiting import PATIENCE_SECONDS, until
from tests.minio.from_minio import KEYS, get, start, token

ROOT_KEYS = tuple(KEYS.values())
AS_MINIO = ["bash", "-c", 'exec -a minio "$0" "$@"']
OPERATOR = {"CAIRN_ACCESS_KEY": "pat", "CAIRN_SECRET_KEY": "pats-secret"}
USERS = {"CAIRN_DEFAULT_USERS": "pat:pats-secret:cairn/OnCall,ann:anns-secret"}
ROOT_OFF = {"MINIO_API_ROOT_ACCESS": "off"}


def minio(world, *words, env=None):
    world.keys = ROOT_KEYS
    return world.spawn_any(words, AS_MINIO, {**KEYS, **(env or {})})


def json_banner(up):
    until(lambda: up.log, lambda: up.out.endswith("\n") or up.process.poll() is not None)
    equal(up.process.poll(), None, up.log)
    return json.loads(up.out)


def write(path, text=""):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w") as f:
        f.write(text)


def buckets(s3):
    return s3.request("GET", "/").values("Name")


def notices(status, kind):
    return [notice["text"] for notice in status["notices"] if notice["id"] == kind]


def certify(folder, days, *addresses):
    """Overwrites the files in place, and returns the certificate."""
    names = ",".join(f"IP:{address}" for address in ("127.0.0.1", *addresses))
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=test",
                    "-keyout", "private.key", "-out", "public.crt", "-days", str(days), "-addext", f"subjectAltName={names}"],
                   cwd=folder, check=True, capture_output=True)
    with open(f"{folder}/public.crt") as f:
        return f.read()


def operator_status(world, admin, certs):
    done = world.cairn("status", "--json", "--admin", admin, "--ca", f"{certs}/public.crt", env=OPERATOR)
    true(done.stdout.startswith("{"), done.stderr)
    return json.loads(done.stdout)


def options_may_come_before_server(world):
    for number, words in enumerate((["--compat", "server", "--address", "127.0.0.1:0"],
                                    ["server", "--compat", "-address", "127.0.0.1:0"],
                                    ["-C", world.dir("config"), "server", "-address=127.0.0.1:0", "--compat"])):
        up = minio(world, *words, world.dir(f"d{number}"), env={"MINIO_DOMAIN": "a.test:9000,b.test:80"}).wait()
        equal(up.status()["compat"], "minio-exact", words)
        equal(up.s3().make_bucket("photos").status, 200)
        has(up.s3().request("GET", "/", headers={"Host": "photos.b.test:80"}).body.decode(), "ListBucketResult")
        equal(up.stop(), 0)
    up = minio(world, "--compat", "aws", "server", "--address", "127.0.0.1:0", world.dir("d0")).wait()
    equal((up.status()["compat"], up.stop()), ("aws", 0))
    world.refused([world.dir("new")], "mino", "--compat", "mino", code=2)


def an_existing_store_keeps_its_mode(world):
    equal(start(world, world.dir("d")).stop(), 0)
    equal(minio(world, "server", "--address", "127.0.0.1:0", world.dir("d")).wait().status()["compat"], "minio")


def the_log_can_be_json(world):
    odd = 'MINIO_"\\\né'
    up = minio(world, "--json", "server", "--address", "127.0.0.1:0", world.dir("d"),
               env={odd: "", "MINIO_\udcff\udced\udca0\udc80": "", "MINIO_" + "X" * 5000: ""})
    equal(fetch(json_banner(up)["s3"] + "/absent/key").status, 404)
    equal(up.stop(), 0)
    with open(up.err_path, encoding="utf-8") as f:
        lines = [json.loads(line) for line in f]
    equal({line["level"] for line in lines}, {"info", "warn"})
    equal([line["event"] for line in lines if line.get("truncated") or line.get("name") == odd], ["setting_ignored"] * 2)
    true(any(line.get("status") == 404 for line in lines), "the request is not in the log")


def empty_folders_become_buckets(world):
    data = world.dir("d")
    for name in ("@eaDir/thumbnail", "#recycle/desktop.ini", ".snapshot/daily", ".DS_Store", ".gitkeep", "tracked/.gitkeep"):
        write(f"{data}/{name}", "kept")
    world.dir("d/photos")
    before = listing(data)
    write(f"{data}/disk.new")  # an interrupted first start, whose remains are removed
    up = start(world, data)
    equal(buckets(up.s3()), ["photos", "tracked"])
    equal((up.s3().put("photos", "k", b"v").status, get(up, "/photos/k")[0]), (200, 403))
    equal(up.stop(), 0)
    true(before.items() <= listing(data).items(), "the volume's own files have changed")
    world.dir("d/later")
    write(f"{data}/notes/todo")
    up = start(world, data)
    equal((buckets(up.s3()), up.s3().get("photos", "k").body), (["later", "photos", "tracked"], b"v"))


def other_contents_are_refused(world):
    for number, name in enumerate(("photos/a.jpg", "photos/.hidden", "photos/2024/", "Photos/", "index/", "voter/", ".gitkeep/a")):
        data = world.dir(f"d{number}")
        (os.makedirs if name.endswith("/") else write)(f"{data}/{name}")
        world.refused([data], ["not empty", name.split("/")[0]], env=KEYS)
    os.symlink(world.dir("native/photos"), world.dir("linked") + "/photos")
    world.refused([world.dir("linked")], "not empty", env=KEYS)
    world.refused([world.dir("native")], "not empty")


def every_address_includes_ipv6(world):
    port = free_port()
    try:
        other = socket.create_server(("::1", port), family=socket.AF_INET6)
    except OSError:
        raise Skip("no IPv6 here") from None
    words = ["server", "--address", f":{port}", "--trusted-proxies", "127.0.0.1/32", "--client-address-header", "X-Real-IP", world.dir("d")]
    with other:  # IPv4 alone, as without IPv6
        up = minio(world, *words).wait()
        equal((up.s3().make_bucket("photos").status, up.stop()), (200, 0))
    up = minio(world, *words).wait()
    policy = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": "*", "Action": "s3:ListBucket",
              "Resource": "arn:aws:s3:::photos", "Condition": {"IpAddress": {"aws:SourceIp": "127.0.0.0/8"}}}]}
    equal(up.s3().request("PUT", "/photos", "policy", json.dumps(policy).encode()).status, 204)
    equal([get(up, "/photos", headers={"X-Real-IP": client})[0] for client in ("127.0.0.9", "192.0.2.1")], [200, 403], "behind a proxy")
    equal(fetch(f"http://[::1]:{port}/photos", headers={"X-Real-IP": "127.0.0.9"}).status, 403, "IPv6")
    equal(up.stop(), 0)
    up = minio(world, *words[:3], words[-1]).wait()
    equal((get(up, "/photos")[0], up.stop()), (200, 0), "IPv4")
    true("::ffff:" not in up.log, "a mapped address is in the log")


def a_derived_admin_port_gives_way(world):
    port = cluster_ports()[0]
    for number in (port + 1, port + 2):
        minio(world, "server", "--address", f"127.0.0.1:{number}", world.dir(f"d{number}")).wait()
    up = world.spawn_any(["server", "--address", f"127.0.0.1:{port}", world.dir("d")], env=KEYS).wait()
    has(up.log, f"admin_port_moved port={up.admin_port}")
    equal(up.http("/readyz")[0], 200)
    given = world.cairn("server", "--address", "127.0.0.1:0", "--admin-listen", f"127.0.0.1:{port}", world.dir("given"), env=KEYS)
    has(given.stderr, f"cannot listen on 127.0.0.1 port {port}")


def the_kms_key_is_the_master_key(world):
    key, other = (f"my-key:{base64.b64encode(os.urandom(32)).decode()}" for _ in range(2))
    data = world.dir("d")
    world.refused([data], ["MINIO_KMS_SECRET_KEY", "32 random bytes"], env={"MINIO_KMS_SECRET_KEY": "my-key:AAAA"})
    up = start(world, data, env={"MINIO_KMS_SECRET_KEY": key, "MINIO_DEFAULT_BUCKETS": "photos"})
    equal(up.s3().request("PUT", "/photos/k", body=b"v", headers={"x-amz-server-side-encryption": "AES256"}).status, 200)
    true(key[7:] not in up.log + up.out + json.dumps(up.status()), "the key is shown")
    equal(up.stop(), 0)
    world.refused([data], "MINIO_KMS_SECRET_KEY", env=KEYS)
    world.refused([data], "is not the master key", env={"MINIO_KMS_SECRET_KEY": other})
    write(f"{world.base}/key", key + "\n")
    equal(start(world, data, env={"MINIO_KMS_SECRET_KEY_FILE": f"{world.base}/key"}).s3().get("photos", "k").body, b"v")


def root_access_can_be_turned_off(world):
    def mc(*words):
        env = world.environment({"MC_HOST_s": f"http://{':'.join(ROOT_KEYS)}@127.0.0.1:{up.port}"})
        return subprocess.run([f"{programs('minio-client')}/mc", *words], env=env, capture_output=True, check=False).returncode == 0

    def console(keys):
        return Console(f"http://127.0.0.1:{up.admin_port}/", dict(zip(("access_key", "secret_key"), keys, strict=True)))

    def sts(keys):
        done = subprocess.run(["curl", "-fs", "--aws-sigv4", "aws:amz:us-east-1:sts", "-u", ":".join(keys), "-d",
                               "Action=AssumeRole&Version=2011-06-15", f"http://127.0.0.1:{up.port}/"],
                              capture_output=True, text=True, check=False)
        return [done.stdout.split(f"{name}>")[1][:-2] for name in ("AccessKeyId", "SecretAccessKey", "SessionToken") if done.stdout]

    def lists(access, secret, session=None):
        return up.s3(access, secret).request("GET", "/", headers={"x-amz-security-token": session} if session else {}).status == 200

    def ways_in():
        return {"S3": lists(*ROOT_KEYS), "STS": bool(sts(ROOT_KEYS)), "mc admin": mc("admin", "user", "list", "s"),
                "admin port": up.cli("user", "list")[0] == 0, "console": console(ROOT_KEYS).outcome("SignIn") == "ok",
                "metrics": get(up, "/minio/v2/metrics/node", headers={"Authorization": "Bearer " + token(*ROOT_KEYS)})[0] == 200,
                "console session": Console(console(ROOT_KEYS).url, signed_in).admin("status").status == 200,
                "session": lists(*session), "service account": lists(*service), "its session": lists(*service_session)}

    up, service = start(world, world.dir("d"), env=USERS), ("service", "service-secret")
    true(mc("admin", "accesskey", "create", "s", "--access-key", service[0], "--secret-key", service[1]), "no service account")
    session, service_session, signed_in = sts(ROOT_KEYS), sts(service), console(ROOT_KEYS).call("SignIn")
    equal(up.stop(), 0)
    up = start(world, world.dir("d"), env=ROOT_OFF)
    equal([name for name, works in ways_in().items() if works], [], "still open")
    true(lists(*sts(("ann", "anns-secret"))), "a user is refused")
    equal(up.cli("user", "list", env=OPERATOR)[0], 0, "an operator")
    equal(up.stop(), 0)
    up = start(world, world.dir("d"), env={"MINIO_API_ROOT_ACCESS": "on"})
    equal([name for name, works in ways_in().items() if not works], [], "still closed")


def only_listed_origins_are_allowed(world):
    up = start(world, world.dir("d"), env={"MINIO_API_CORS_ALLOW_ORIGIN": "https://a.test,https://*.b.test,http://[::1]",
                                          "MINIO_DEFAULT_BUCKETS": "plain,ruled"})
    rules = (b"<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod>"
             b"</CORSRule></CORSConfiguration>")
    digest = base64.b64encode(hashlib.md5(rules).digest()).decode()
    equal(up.s3().request("PUT", "/ruled", "cors", rules, {"Content-MD5": digest}).status, 200)
    listed = ["https://a.test", "https://x.b.test", "http://[::1]"]
    for origin in (*listed, "https://c.test", "https://a.test.c.test", "http://a.test", "http://1"):
        for method, bucket in itertools.product(("OPTIONS", "GET"), ("plain", "ruled")):
            answer = fetch(f"http://127.0.0.1:{up.port}/{bucket}/k", method, None,
                           {"Origin": origin, "Access-Control-Request-Method": "GET"})
            equal("Access-Control-Allow-Origin" in answer.headers, origin in listed, f"{method} {bucket} from {origin}")


def other_restrictions_stop_only_a_new_store(world):
    env = {**KEYS, "MINIO_STS_DURATION": "15m"}
    world.refused([world.dir("d")], "MINIO_STS_DURATION", env=env)
    up = start(world, world.dir("d"), env={"MINIO_WORM": "off"})
    equal((notices(up.status(), "restriction_ignored"), up.stop()), ([], 0))
    up = start(world, world.dir("d"), env=env)
    has(up.log, "level=error event=restriction_ignored name=MINIO_STS_DURATION")
    has(notices(up.status(), "restriction_ignored")[0], "MINIO_STS_DURATION")


def a_renewed_certificate_is_loaded(world):
    certs, fresh = world.dir("config/certs"), world.dir("fresh")
    old, new = certify(certs, 3), certify(fresh, 90)
    up = start(world, world.dir("d"), args=["-C", world.dir("config")], env=USERS)
    admin = f"https://127.0.0.1:{up.admin_port}"
    has(notices(operator_status(world, admin, certs), "https_expiry")[0], "this server expires within")
    shutil.copy(f"{fresh}/public.crt", certs)
    until("the pair does not match", lambda: "tls_reload_failed" in up.log)
    equal(ssl.get_server_certificate(("127.0.0.1", up.port)), old)
    shutil.copy(f"{fresh}/private.key", certs)
    until("the new one is served", lambda: ssl.get_server_certificate(("127.0.0.1", up.port)) == new)
    equal(notices(operator_status(world, admin, certs), "https_expiry"), [])
    page = fetch(f"{admin}/metrics", tls=ssl.create_default_context(cadata=new)).body.decode()
    equal(round((int(page.split("\ncairn_https_certificate_expiry_seconds ")[1].split()[0]) - time.time()) / 86400), 90, "days")


def every_metrics_path_answers(world):
    up = start(world, *world.dirs(2), env={"MINIO_DEFAULT_BUCKETS": "photos"})
    equal(up.s3().put("photos", "k", b"value").status, 200)
    bearer = {"Authorization": "Bearer " + token(*ROOT_KEYS)}
    for path, line in (("metrics/v3", 'minio_cluster_usage_buckets_total_bytes{bucket="photos"} 5'),
                       ("metrics/v3/api/requests", 'minio_api_requests_total{type="s3",name="PutObject"} 1'),
                       ("metrics/v3/cluster/health", "minio_cluster_health_drives_online_count 2"),
                       ("metrics/v3/system/", "minio_system_drive_count 2"), ("v2/metrics/resource", "minio_node_drive_used_bytes{"),
                       ("prometheus/metrics", 's3_requests_total{api="putobject"} 1')):
        equal(get(up, f"/minio/{path}")[0], 403, path)
        until(line, lambda path=path, line=line: f"\n{line}" in get(up, f"/minio/{path}", headers=bearer)[1])
    equal(get(up, "/minio/metrics/v3/audit", headers=bearer), (200, ""))


def all_of_it_works_with_cluster_urls(world):
    network = "127.{}.{}".format(*divmod(free_port(), 256))
    hosts, certs = [f"{network}.{number}" for number in (1, 2, 3)], world.dir("config/certs")
    certify(certs, 3, *hosts)
    for host in hosts:
        world.dir(f"{host}/photos")
        world.dir(f"{host}/@eaDir")
    env = {**USERS, **ROOT_OFF, "MINIO_KMS_SECRET_KEY": f"key:{base64.b64encode(os.urandom(32)).decode()}"}

    def machine(host, **more):
        return minio(world, "--json", "--compat", "-C", world.dir("config"), "server", "-address", f"{host}:9000",
                     *(f"https://{one}:9000{world.dir(one)}" for one in hosts), env={**env, **more})

    def ls(access, secret):
        return world.cairn("ls", "--endpoint", f"https://{hosts[1]}:9000", "--ca", f"{certs}/public.crt",
                           env={"CAIRN_ACCESS_KEY": access, "CAIRN_SECRET_KEY": secret})

    refused = machine(hosts[0], MINIO_WORM="on")
    equal(refused.process.wait(PATIENCE_SECONDS), 2)
    has(refused.log, "cairn server: MINIO_WORM")
    with socket.create_server((hosts[0], 9001)):
        machines = [machine(host) for host in hosts]
        admin = [json_banner(up) for up in machines][0]["admin"]
    status = operator_status(world, admin, certs)
    equal((status["compat"], status["master_key"]["file"]), ("minio-exact", "$MINIO_KMS_SECRET_KEY"))
    has(ls("ann", "anns-secret").stdout, "photos")
    used_keys = {boto3.client("s3", endpoint_url=f"https://{host}:9000", verify=f"{certs}/public.crt", region_name="us-east-1",
                              aws_access_key_id="ann", aws_secret_access_key="anns-secret")
                 .put_object(Bucket="photos", Key="k", ServerSideEncryption="aws:kms", SSEKMSKeyId="key")["SSEKMSKeyId"] for host in hosts}
    equal(len(used_keys), 1, "keys behind the static key's name")
    has(ls(*ROOT_KEYS).stderr, "InvalidAccessKeyId")
    root = dict(zip(OPERATOR, ROOT_KEYS, strict=True))
    has(world.cairn("status", "--admin", admin, "--ca", f"{certs}/public.crt", env=root).stderr, "MINIO_API_ROOT_ACCESS")
    until("each machine has a notice", lambda: len(notices(operator_status(world, admin, certs), "https_expiry")) == 3)
    new = certify(certs, 90, *hosts)
    until("all serve the new certificate", lambda: all(ssl.get_server_certificate((host, 9000)) == new for host in hosts))
    until("the notices end", lambda: not notices(operator_status(world, admin, certs), "https_expiry"))
    equal(machines[2].stop(), 0)
    true("gateway" in {json.loads(line).get("process") for line in machines[2].log.splitlines()}, "the gateway wrote no log")
    json_banner(machine(hosts[2], MINIO_WORM="on"))


CASES = (options_may_come_before_server, an_existing_store_keeps_its_mode, the_log_can_be_json, empty_folders_become_buckets,
         other_contents_are_refused, every_address_includes_ipv6, a_derived_admin_port_gives_way, the_kms_key_is_the_master_key,
         root_access_can_be_turned_off, only_listed_origins_are_allowed, other_restrictions_stop_only_a_new_store,
         a_renewed_certificate_is_loaded, every_metrics_path_answers, all_of_it_works_with_cluster_urls)

if __name__ == "__main__":
    run_cases("minio_starts", {case.__name__: case for case in CASES})
