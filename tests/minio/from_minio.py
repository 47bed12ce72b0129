#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Who comes from MinIO changes the name of the program: its command line, its variables, its paths for health and metrics, its buckets and
users of the first start; and the afternoon of docs/guides/from-minio.md, typed.

    tests/minio/from_minio.py [CASE...]

MinIO's own client and server come from conda-forge (packages minio-client, minio-server); where they cannot be had, the afternoon is
skipped. Everything listens on the loopback: a machine of a cluster is one of its addresses.
"""
import base64
import hashlib
import hmac
import http.client
import json
import os
import re
import select
import signal
import socket
import subprocess

from tests.harness.conda import programs
from tests.harness.manual import blocks
from tests.harness.minio_sealed import seal, unseal
from tests.harness.paths import binary  # first: it says where the next two are
from tests.harness.ports import free_ports
from tests.harness.process import freeze
from tests.harness.s3http import S3  # first: it says where the next two are
from tests.harness.server_world import ROOT, equal, has, listing, run_cases, true  # first: it says where the next two are
from tests.harness.waiting import PATIENCE_SECONDS, until

PAGE = "docs/guides/from-minio.md"
TYPED_S = 300
API = "/minio/admin/v3/"
SEALED = ("add-user", "add-service-account", "update-service-account", "idp/builtin/policy/attach", "idp/builtin/policy/detach")
KEYS = {"MINIO_ROOT_USER": "oldadmin", "MINIO_ROOT_PASSWORD": "oldsecret123"}


def get(up, path, method="GET", headers=None):
    """An unsigned request to the S3 port: (status, body)."""
    connection = http.client.HTTPConnection("127.0.0.1", up.port, timeout=PATIENCE_SECONDS)
    connection.request(method, path, headers=headers or {})
    answer = connection.getresponse()
    body = answer.read().decode()
    connection.close()
    return answer.status, body


def start(world, *dirs, env=None, args=()):
    """As MinIO is started; the admin port is ours to choose."""
    world.keys = (KEYS["MINIO_ROOT_USER"], KEYS["MINIO_ROOT_PASSWORD"])
    words = ["server", "--address", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0", *args, *dirs]
    return world.spawn_any(words, env={**KEYS, **(env or {})}).wait()


def token(access, secret, **changes):
    """What `mc admin prometheus generate` makes."""
    def encode(raw):
        return base64.urlsafe_b64encode(raw).rstrip(b"=")
    claims = {"iss": "prometheus", "sub": access, "exp": 4951726097, **changes}
    message = encode(b'{"alg":"HS512","typ":"JWT"}') + b"." + encode(json.dumps(claims).encode())
    return (message + b"." + encode(hmac.new(secret.encode(), message, hashlib.sha512).digest())).decode()


def admin(up, method, call, query="", body=None):
    """MinIO's admin API: (status, text of the answer)."""
    text = json.dumps(body).encode() if body is not None else b""
    answer = up.s3().request(method, API + call, query, seal(up.secret, text) if call in SEALED else text)
    return answer.status, answer.body.decode(errors="replace")


def policies_of(up, user):
    return json.loads(admin(up, "GET", "user-info", f"accessKey={user}")[1])["policyName"]


def the_start_command(world):
    base = os.path.join(world.base, "data")
    os.makedirs(base)
    up = start(world, base + "/disk{1...6}", args=["--console-address", "127.0.0.1:0"],
               env={"MINIO_DOMAIN": "s3.test", **{f"MINIO_SOMETHING_{i}": "geheim" for i in range(50)}})
    has(up.out, ["6 disks", "4+2", "oldadmin", "web console"], "banner")
    true("secret key" not in up.out, "keys that were given are shown")
    equal(sorted(os.listdir(base)), [f"disk{i}" for i in range(1, 7)], "directories")
    has(up.log, [f"name=MINIO_SOMETHING_{i} " for i in range(50)], "log")
    true("geheim" not in up.log, "the value of a variable is in the log")
    equal(up.s3().make_bucket("photos").status, 200, "make bucket")
    equal(up.s3().put("photos", "k", b"v").status, 200, "put")
    equal(get(up, "/k", headers={"Host": "photos.s3.test"})[0], 403, "a bucket in the Host")
    equal(up.stop(), 0, "exit status")
    up = start(world, *(f"{base}/disk{i}" for i in range(1, 7)))
    true(up.s3().get("photos", "k").body == b"v", "another object")


def keys_rotate_under_their_new_names(world):
    """A data set of before, with keys of Cairn's own making."""
    dirs = world.dirs(2)
    up = world.up(dirs)
    equal(up.s3().make_bucket("photos").status, 200, "make bucket")
    equal(up.stop(), 0, "exit status")
    up = start(world, *dirs)
    has(up.log, "root_keys_rotated", "log")
    equal(up.s3().request("GET", "/photos").status, 200, "list with MinIO's names")
    equal(up.stop(), 0, "exit status")
    world.keys = ("cairn-key", "cairn-secret")
    up = world.up(dirs, env={**KEYS, "CAIRN_ROOT_ACCESS_KEY": "cairn-key", "CAIRN_ROOT_SECRET_KEY": "cairn-secret"})
    equal(up.access, "cairn-key", "Cairn's own name wins")
    has(up.log, ["setting_contradicted", "name=MINIO_ROOT_USER"], "log")


def data_of_minio_is_left_alone(world):
    dirs = world.dirs(2)
    os.makedirs(os.path.join(dirs[1], ".minio.sys", "buckets"))
    os.makedirs(os.path.join(dirs[1], "disk"))  # a bucket that is called like our superblock
    world.refused(dirs, [".minio.sys/format.json"])
    equal(sorted(listing(dirs[1])), [".minio.sys", ".minio.sys/buckets", "disk"], "files")


def health_on_the_s3_port(world):
    up = start(world, *world.dirs(3))
    for path, status in (("live", 200), ("ready", 200), ("cluster", 200), ("cluster/read", 200), ("cluster?maintenance=true", 412)):
        equal(get(up, f"/minio/health/{path}"), (status, ""), path)
        equal(get(up, f"/minio/health/{path}", "HEAD"), (status, ""), f"HEAD {path}")
    equal(get(up, "/minio/health/other")[0], 404, "a path that there is not")
    equal(up.s3().get("minio", "health/live").status, 404, "signed: an object")
    equal(up.stop(), 0, "exit status")


def unreadable_data_shows(world):
    """Also where new buckets have another code than what was lost."""
    dirs = world.dirs(4)
    up = start(world, *dirs, args=("--erasure", "3+1"))
    s3 = up.s3()
    equal((s3.make_bucket("old").status, s3.put("old", "k", b"x" * 300000).status), (200, 200), "an object of 3+1")
    equal(up.stop(), 0, "exit status")
    up = start(world, *dirs, args=("--erasure", "2+2"))
    equal(get(up, "/minio/health/cluster/read")[0], 200, "before")
    equal(up.stop(), 0, "exit status")
    for path in dirs[:2]:
        os.rename(path, path + ".away")
    up = start(world, *dirs[2:], args=("--erasure", "2+2", "--start-without", dirs[0], "--start-without", dirs[1]))
    equal(up.s3().get("old", "k").status, 503, "the object")
    equal(get(up, "/minio/health/cluster/read")[0], 503, "two of four disks are away")
    equal(up.stop(), 0, "exit status")


def a_bucket_of_that_name_wins(world):
    up = start(world, *world.dirs(2), env={"CAIRN_DEFAULT_USERS": "ann:anns-secret"})
    s3 = up.s3()
    equal(up.s3("ann", "anns-secret").make_bucket("minio").status, 403, "a user takes the health checks away")
    equal(get(up, "/minio/health/live"), (200, ""), "before")
    equal(s3.make_bucket("minio").status, 200, "make bucket")
    equal(s3.put("minio", "health/live", b"mine", {"x-amz-acl": "public-read"}).status, 200, "put")
    equal(get(up, "/minio/health/live"), (200, "mine"), "the object")
    has(up.log, "minio_paths_are_objects", "log")
    equal(s3.delete("minio", "health/live").status, 204, "delete")
    equal(s3.request("DELETE", "/minio").status, 204, "delete bucket")
    equal(get(up, "/minio/health/live"), (200, ""), "afterwards")
    equal(up.stop(), 0, "exit status")


def metrics_want_a_token(world):
    up = start(world, *world.dirs(2))
    path, (access, secret) = "/minio/v2/metrics/cluster", world.keys
    for wrong in (None, "Bearer x", *("Bearer " + other for other in (token(access, secret + "x"), token("ann", secret),
                                                                     token(access, secret, exp=1)))):
        equal(get(up, path, headers={"Authorization": wrong} if wrong else {})[0], 403, f"with {wrong}")
    has(up.log, ["event=admin_refused", f"path={path}"], "who tries secret keys is in the log")
    status, body = get(up, path, headers={"Authorization": "Bearer " + token(access, secret)})
    equal(status, 200, "with the token")
    signed = {"Authorization": "Bearer " + token(access, secret)}
    equal(up.s3().make_bucket("photos").status, 200, "make bucket")
    equal(up.s3().put("photos", "k", b"v" * 10).status, 200, "put")
    buckets, disks = (get(up, f"/minio/v2/metrics/{what}", headers=signed)[1] for what in ("bucket", "node"))
    has(buckets, ['object_total{bucket="photos"} 1\n', 'bytes{bucket="photos"} 10\n'], "buckets")
    has(disks, ["minio_node_drive_online_total 2\n", "minio_node_drive_free_bytes{disk="], "disks")
    equal(get(up, "/minio/v2/metrics/bucket")[0], 403, "buckets without a token")
    has(body, ["minio_cluster_drive_online_total 2\n", "minio_cluster_nodes_online_total 1\n", "minio_cluster_nodes_offline_total 0\n",
               "minio_cluster_health_status 1\n", "cairn_ready 1\n"], "metrics")
    equal(up.stop(), 0, "exit status")
    up = start(world, *world.dirs(2), env={"MINIO_PROMETHEUS_AUTH_TYPE": "public"})
    equal(get(up, path)[0], 200, "public")


def strangers_bodies_are_not_kept(world):
    """Who has not signed the head has the answer before the body: it would be a MiB for each connection."""
    up = start(world, *world.dirs(2))
    for port, method, path in ((up.port, "PUT", "/minio/admin/v3/add-user?accessKey=a"), (up.admin_port, "POST", "/admin/v1/users")):
        with socket.create_connection(("127.0.0.1", port), timeout=PATIENCE_SECONDS) as connection:
            connection.sendall(f"{method} {path} HTTP/1.1\r\nHost: h\r\nContent-Length: 1000000\r\n\r\n".encode())
            has(connection.recv(100).decode(), "HTTP/1.1 403 ", path)
    equal(up.stop(), 0, "exit status")


def policies_are_set_to_a_list(world):
    """What is in the list stays, also where another name in it begins the same. The audit log has the changes."""
    audit = os.path.join(world.base, "audit")
    up = start(world, *world.dirs(2), args=["--audit-log", audit], env={"CAIRN_DEFAULT_USERS": "ann:anns-secret:readonly"})
    s3, api = up.s3(), "/minio/admin/v3/"
    policy = {"Statement": [{"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::photos/*"}]}
    equal(s3.request("PUT", api + "add-canned-policy", "name=readonly-photos", json.dumps(policy).encode()).status, 200, "another policy")
    for names in ("readonly-photos,readonly", "readonly-photos"):
        query = f"isGroup=false&policyName={names.replace(',', '%2C')}&userOrGroup=ann"
        answer = s3.request("PUT", api + "set-user-or-group-policy", query)
        equal(answer.status, 200, f"set {names}: {answer.body}")
        has_now = json.loads(s3.request("GET", api + "user-info", "accessKey=ann").body)["policyName"]
        equal(sorted(has_now.split(",")), sorted(names.split(",")), "policies")
    with open(audit, encoding="utf-8") as file:
        has(file.read(), ["peer=127.0.0.1:", "/admin/v1/policies/attach", "/admin/v1/policies/detach", "ann"], "the audit log")


def an_unknown_policy_attaches_none(world):
    up = start(world, *world.dirs(2), env={"CAIRN_DEFAULT_USERS": "ann:anns-secret:readonly"})
    query = "isGroup=false&policyName=writeonly%2Cnobodys&userOrGroup=ann"
    for answer in (admin(up, "PUT", "set-user-or-group-policy", query),
                   admin(up, "POST", "idp/builtin/policy/attach", body={"policies": ["writeonly", "nobodys"], "user": "ann"})):
        equal(answer[0], 404, answer[1])
        equal(policies_of(up, "ann"), "readonly", "policies")
    equal(up.stop(), 0, "exit status")


def a_users_status_counts_before_his_key(world):
    audit = os.path.join(world.base, "audit")
    up = start(world, *world.dirs(2), args=["--audit-log", audit], env={"CAIRN_DEFAULT_USERS": "ann:anns-secret"})
    for wrong in ("nonsense", "", 1):
        for name in ("ann", "bob"):
            answer = admin(up, "PUT", "add-user", f"accessKey={name}", {"secretKey": "another-secret", "status": wrong})
            equal(answer[0], 400, f"{name} as {wrong!r}: {answer[1]}")
    equal(up.s3("ann", "anns-secret").request("GET", "/").status, 200, "ann's key")
    equal(admin(up, "GET", "user-info", "accessKey=bob")[0], 404, "bob")
    for state in ("disabled", "enabled"):  # adding a user again does not enable it
        for name in ("ann", "bob"):
            equal(admin(up, "PUT", "add-user", f"accessKey={name}", {"secretKey": "another-secret", "status": state})[0], 200, state)
            equal(json.loads(admin(up, "GET", "user-info", f"accessKey={name}")[1])["status"], "disabled", f"{name}'s status")
        equal(up.s3("ann", "another-secret").request("GET", "/").status, 403, f"ann's key, {state}")
    equal(admin(up, "PUT", "set-user-status", "accessKey=ann&status=enabled")[0], 200, "enabling ann")
    equal(up.s3("ann", "another-secret").request("GET", "/").status, 200, "ann's new secret")
    with open(audit, encoding="utf-8") as file:
        changes = re.findall(r"/admin/v1/(users/state|keys|users)\b", file.read())
    equal(changes, ["users/state", "keys", "users", "users/state", "keys", "keys", "users/state"], "changes in their order")
    equal(up.stop(), 0, "exit status")


def only_whole_updates_change_a_group(world):
    up = start(world, *world.dirs(2), env={"CAIRN_DEFAULT_USERS": "ann:anns-secret,bob:bobs-secret"})

    def update(**body):
        return admin(up, "PUT", "update-group-members", body=body)[0]

    def members(group):
        status, text = admin(up, "GET", "group", f"group={group}")
        return json.loads(text)["members"] if status == 200 else status
    equal(update(group="staff", members=["nobody"]), 404, "an unknown user")
    equal(members("staff"), 404, "a group for nobody")
    equal(update(group="staff", members=None), 200, "an empty group")
    for body in ({"members": "ann", "isRemove": True}, {"members": [1], "isRemove": True}, {"members": ["ann"], "isRemove": "true"},
                 {"members": 1}):
        equal(update(group="staff", **body), 400, body)
        equal(members("staff"), [], f"after {body}")
    equal(update(group="staff", members=["ann", "bob"], isRemove=False), 200, "members")
    equal((update(group="staff", members=["ann", "nobody"], isRemove=True), members("staff")), (404, ["ann", "bob"]), "one of two")
    equal((update(group="staff", members=["ann", "bob"], isRemove=True), members("staff")), (200, []), "they leave")
    equal((update(group="staff", members=None, isRemove=True), members("staff")), (200, 404), "the group goes")
    equal(up.stop(), 0, "exit status")


def a_nul_ends_no_name(world):
    up = start(world, *world.dirs(2), env={"CAIRN_DEFAULT_USERS": "ann:anns-secret"})
    for method, call in (("GET", "user-info"), ("DELETE", "remove-user")):
        equal(admin(up, method, call, "accessKey=ann%00x")[0], 400, call)
    equal(admin(up, "GET", "user-info", "accessKey=ann&x")[0], 200, "ann")
    equal(up.stop(), 0, "exit status")


def policies_go_to_one_holder_that_there_is(world):
    up = start(world, *world.dirs(2), env={"CAIRN_DEFAULT_USERS": "ann:anns-secret:readonly"})
    equal(admin(up, "PUT", "update-group-members", body={"group": "staff", "members": ["ann"]})[0], 200, "a group")
    both = {"user": "ann", "group": "staff"}
    for body, status in (({"policies": ["writeonly"], "group": "nobodys"}, 404), ({"policies": ["writeonly"], "user": "nobody"}, 404),
                         ({"policies": ["writeonly"], **both}, 400), ({"policies": ["writeonly"]}, 400),
                         *(({"policies": wrong, "user": "ann"}, 400) for wrong in ("writeonly", [], [1], None))):
        for verb in ("attach", "detach"):
            answer = admin(up, "POST", f"idp/builtin/policy/{verb}", body=body)
            equal(answer[0], status, f"{verb} {body}: {answer[1]}")
    equal(policies_of(up, "ann"), "readonly", "policies")
    for _ in range(2):  # scripts say it again
        equal(admin(up, "POST", "idp/builtin/policy/detach", body={"policies": ["readonly"], "user": "ann", "group": ""})[0], 200, "detach")
    equal(policies_of(up, "ann"), "", "policies")
    equal(up.stop(), 0, "exit status")


def who_has_which_policy(world):
    up = start(world, *world.dirs(2), env={"CAIRN_DEFAULT_USERS": "ann:anns-secret:readonly,bob:bobs-secret,carol:carols-secret:writeonly"})
    equal(admin(up, "PUT", "update-group-members", body={"group": "staff", "members": ["ann"]})[0], 200, "a group")
    equal(admin(up, "POST", "idp/builtin/policy/attach", body={"policies": ["readonly"], "group": "staff"})[0], 200, "its policy")
    for query, users, groups in (("", ["ann", "bob", "carol"], ["staff"]), ("user=ann&user=carol", ["ann", "carol"], []),
                                 ("group=staff", [], ["staff"]), ("user=ann&group=staff", ["ann"], ["staff"]), ("user=dave", [], []),
                                 ("policy=readonly", ["ann"], ["staff"]), ("user=bob&policy=readonly", ["bob"], []),
                                 ("policy=readonly&policy=writeonly", ["ann", "carol"], ["staff"])):
        answer = up.s3().request("GET", API + "idp/builtin/policy-entities", query)
        equal(answer.status, 200, f"{query}: {answer.body}")
        found = json.loads(unseal(up.secret, answer.body))
        equal([[one[kind] for one in found[kind + "Mappings"]] for kind in ("user", "group")], [users, groups], query)
    equal(up.stop(), 0, "exit status")


def a_key_changes_wholly_or_not_at_all(world):
    up = start(world, *world.dirs(2), env={"CAIRN_DEFAULT_USERS": "ann:anns-secret"})
    off = {"newStatus": "off"}
    for change, status in (({**off, "newSecretKey": "short"}, 400), ({**off, "newPolicy": {"Statement": [{}]}}, 400),
                           ({**off, "newExpiration": "2001-01-01T00:00:00Z"}, 400), ({**off, "newPolicy": "text"}, 400),
                           ({"newName": "n"}, 204), ({}, 204), ({"newStatus": "of"}, 400), ({"newStatus": False}, 400)):
        answer = admin(up, "POST", "update-service-account", "accessKey=ann", change)
        equal(answer[0], status, f"{change}: {answer[1]}")
        equal(up.s3("ann", "anns-secret").request("GET", "/").status, 200, f"the key after {change}")
    for state, status in (("off", 403), ("on", 200), ("disabled", 403), ("enabled", 200)):
        change = {"newStatus": state, "newSecretKey": "", "newPolicy": None}
        equal(admin(up, "POST", "update-service-account", "accessKey=ann", change)[0], 204, state)
        equal(up.s3("ann", "anns-secret").request("GET", "/").status, status, f"the key after {state}")
    equal(up.stop(), 0, "exit status")


def default_buckets(world):
    dirs = world.dirs(2)
    up = start(world, *dirs, env={"MINIO_DEFAULT_BUCKETS": "photos, site:download;drop:upload open:public", "CAIRN_DEFAULT_USERS":
                                  "ann:anns-secret,bob:bobs-secret:readonly"})
    s3 = up.s3()
    for bucket, reads, writes in (("photos", 403, 403), ("site", 200, 403), ("drop", 403, 200), ("open", 200, 200)):
        equal(s3.put(bucket, "k", b"v").status, 200, f"put into {bucket}")
        equal(get(up, f"/{bucket}/k")[0], reads, f"a stranger reads {bucket}")
        equal(get(up, f"/{bucket}/other", "PUT")[0], writes, f"a stranger writes to {bucket}")
    equal(up.s3("ann", "anns-secret").put("photos", "ann", b"v").status, 200, "ann writes")
    equal(up.s3("bob", "bobs-secret").get("photos", "ann").status, 200, "bob reads")
    equal(up.s3("bob", "bobs-secret").put("photos", "bob", b"v").status, 403, "bob writes")
    equal(up.stop(), 0, "exit status")
    up = start(world, *dirs, env={"CAIRN_DEFAULT_BUCKETS": "photos:public,later", "MINIO_DEFAULT_BUCKETS": "never", "CAIRN_DEFAULT_USERS":
                                  "ann:another-secret"})
    has(up.log, ["setting_contradicted", "bucket=later"], "log")
    equal(get(up, "/photos/k")[0], 403, "what is there stays as it is")
    equal(up.s3("ann", "anns-secret").get("photos", "k").status, 200, "ann's key of before")
    equal(up.s3().request("HEAD", "/never").status, 404, "the other variable")


def default_users_may_stand_line_by_line(world):
    users = os.path.join(world.base, "users")
    with open(users, "w", encoding="utf-8") as file:
        file.write("ann:anns-secret\r\n\nbob:bobs-secret:readonly,carol:carols-secret\n")
    up = start(world, *world.dirs(2), env={"CAIRN_DEFAULT_USERS_FILE": users})
    for name in ("ann", "bob", "carol"):
        equal(up.s3(name, f"{name}s-secret").request("GET", "/").status, 200, name)
    equal(up.stop(), 0, "exit status")


def impossible_default_names_stop_the_start(world):
    dirs = world.dirs(2)
    for variable, value, word in (("MINIO_DEFAULT_BUCKETS", "fine-name,Photos", "'Photos'"), ("CAIRN_DEFAULT_BUCKETS", "ab", "'ab'"),
                                  ("CAIRN_DEFAULT_BUCKETS", "photos:open", "'open'"), ("CAIRN_DEFAULT_USERS", "a/b:long-enough", "'a/b'")):
        world.refused(dirs, [word], code=2, env={variable: value})
    world.refused(dirs, ["photos", "aws"], "--bucket-defaults", "aws", code=2, env={"CAIRN_DEFAULT_BUCKETS": "photos:public"})
    up = world.up(dirs, "--bucket-defaults", "aws", env={"CAIRN_DEFAULT_BUCKETS": "photos"})
    equal(up.s3().request("GET", "/photos", "publicAccessBlock").values("BlockPublicPolicy"), ["true"], "as CreateBucket makes them")


def type_in(world, text, env, seconds=TYPED_S):
    """To a shell that stops at the first mistake; what it leaves running ends with the world. What was printed."""
    log = os.path.join(world.base, "typed")
    with open(log, "ab") as out:
        shell = subprocess.Popen(["bash", "-euo", "pipefail", "-c", text], cwd=world.base, env=env, stdin=subprocess.DEVNULL, stdout=out,
                                 stderr=out, start_new_session=True)
    world.shells = [*getattr(world, "shells", []), shell.pid]
    status = shell.wait(seconds)
    with open(log, encoding="utf-8", errors="replace") as file:
        printed = file.read()
    equal(status, 0, f"status of the shell; it said {printed[-3000:]}")
    return printed


def shells_end(world):
    for group in getattr(world, "shells", []):
        try:
            os.killpg(group, signal.SIGKILL)
        except ProcessLookupError:
            pass


def path_with(world, *folders):
    """PATH with `cairn` and these."""
    commands = os.path.join(world.base, "bin")
    os.makedirs(commands)
    os.symlink(binary(), os.path.join(commands, "cairn"))
    return os.pathsep.join([commands, *folders, os.environ["PATH"]])


def the_afternoon(world):
    *steps, _ = blocks(PAGE)
    guide_follow(world, steps)
    true(os.path.isdir(os.path.join(world.base, "old", "photos")), "the old data is gone")


def on_the_same_disks(world):
    begin, users, serve, _, take_over, check = blocks(PAGE)
    [loop] = blocks("docs/reference/from-minio.md", "On the same disks")
    check = check.replace("/mnt/disk{1..4}/minio", f"{world.base}/old")
    hidden_key = f"""
        mc mb old/nested
        for key in a/b a a-c ab/c; do echo data | mc pipe old/nested/$key; done
        if all_keys_are_listed nested > unlisted || all_keys_are_listed absent; then exit 1; fi
        test "$(cat unlisted)" = {world.base}/old/nested/a/b/
        mc rb --force old/nested"""
    guide_follow(world, [begin, users, serve, check, hidden_key, loop, "cairn remote remove old; systemctl stop minio", take_over])
    equal(os.listdir(os.path.join(world.base, "old")), [".minio.sys"], "what MinIO still has")


def guide_follow(world, steps):
    """The page's blocks as they stand there; only ports and folders are others, and systemctl ends the process that we have started."""
    path = path_with(world, programs("minio-client"), programs("minio-server"))
    old, new, admin = free_ports(3)
    env = {**world.environment(), "PATH": path, "MC_QUIET": "1", "MC_NO_COLOR": "1"}
    with open(os.path.join(world.base, "minio.env"), "w", encoding="utf-8") as file:
        file.write("".join(f"{name}={value}\n" for name, value in KEYS.items()))
    with open(os.path.join(world.base, "app-data.json"), "w", encoding="utf-8") as file:
        reads = {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::photos/*"}
        json.dump({"Version": "2012-10-17", "Statement": [reads]}, file)
    with open(os.path.join(world.base, "bin", "systemctl"), "w", encoding="utf-8") as file:
        file.write(f'#!/bin/sh\ntest "$*" = "stop minio"\nkill $(cat {world.base}/minio.pid)\n'
                   f'while kill -0 $(cat {world.base}/minio.pid) 2> /dev/null; do sleep 0.1; done\n')
        os.chmod(file.name, 0o755)
    world.dir("disk", make=False)
    try:
        type_in(world, f"""
            set -a; . {world.base}/minio.env; set +a
            MINIO_UPDATE=off minio server --address 127.0.0.1:{old} {world.base}/old & echo $! > minio.pid
            until mc alias set filled http://127.0.0.1:{old} "$MINIO_ROOT_USER" "$MINIO_ROOT_PASSWORD"; do sleep 0.2; done
            mc mb filled/photos filled/site; mc version enable filled/photos; mc anonymous set download filled/site
            mc admin policy create filled app-data app-data.json
            mc admin user add filled app apps-secret; mc admin policy attach filled app-data --user app
            echo draft > a; mc cp a filled/photos/2026/a
            echo picture > a; mc cp --attr "Cache-Control=max-age=5;x-amz-meta-who=me" --tags "a=1" a filled/photos/2026/a
            mc cp -r {ROOT}/docs/man filled/site/""", env)
        text = "\n".join(steps)
        here = {"/etc/default/minio": f"{world.base}/minio.env", "/srv/cairn/": f"{world.base}/data/",
                "--address ": f"--admin-listen 127.0.0.1:{admin} --address 127.0.0.1",
                ":9100": f":{new}", ":9101": f":{admin}", ":9000": f":{old}"}
        equal([written for written in here if written not in text], [], "what the page lacks")
        text = re.sub("|".join(here), lambda found: here[found[0]], text)
        type_in(world, text, env)
        type_in(world, f"until curl -fs http://127.0.0.1:{old}/minio/health/ready; do sleep 0.1; done", env)
        s3 = S3("127.0.0.1", old, *KEYS.values())
        got = s3.get("photos", "2026/a")
        equal((got.status, got.body), (200, b"picture\n"), "an object")
        equal((got.headers.get("x-amz-meta-who"), got.headers.get("cache-control")), ("me", "max-age=5"), "its metadata")
        has(s3.request("GET", "/photos", "versioning").body.decode(), "Enabled", "versioning")
        equal(len(s3.request("GET", "/photos", "versions").values("VersionId")), 2, "versions")
        true(not got.headers.get("server", "").startswith("MinIO"), "MinIO still answers")
        app = S3("127.0.0.1", old, "app", "apps-secret")
        equal((app.get("photos", "2026/a").status, app.put("photos", "b", b"").status), (200, 403), "a user's key and policy")
        page = ["curl", "-fs", "-o", "/dev/null", f"http://127.0.0.1:{old}/site/man/cairn.1.in"]
        equal(subprocess.run(page, check=False).returncode, 0, "a stranger")
    finally:
        shells_end(world)


def health_without_metadata(world, host, port):
    """The voters stand still: the gateway says that it lives while it is still waiting for them; the cluster takes no writes."""
    def ask(path):
        connection = http.client.HTTPConnection(host, port, timeout=PATIENCE_SECONDS)
        connection.request("GET", f"/minio/health/{path}")
        return connection
    equal(ask("cluster").getresponse().status, 200, "cluster before")
    voters = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open(f"/proc/{pid}/cmdline", encoding="utf-8") as file:
                if "(metadata)" in file.read() and os.getsid(int(pid)) in world.shells:
                    voters.append(int(pid))
        except (OSError, UnicodeDecodeError):
            pass
    equal(len(voters), 3, "voters")
    try:
        for pid in voters:
            freeze(pid)
        cluster, live = ask("cluster"), ask("live")
        answered = select.select([cluster.sock, live.sock], [], [], PATIENCE_SECONDS)[0]
        true(live.sock in answered, "the liveness check waits for the voters as long as the check of the cluster does")
        equal((live.getresponse().status, cluster.getresponse().status), (200, 503), "live and cluster")
    finally:
        for pid in voters:
            os.kill(pid, signal.SIGCONT)


def urls_make_a_cluster(world):
    """Four machines are four addresses of the loopback."""
    ports = dict(zip(("9000", "9001", "console"), free_ports(3)))
    env = {**world.environment({**KEYS, "MINIO_DEFAULT_BUCKETS": "first"}), "PATH": path_with(world)}
    hosts = [f"127.0.0.{i}" for i in range(2, 6)]
    urls = " ".join(f"http://{host}:{ports['9000']}{world.base}/{host}-disk{{1...2}}" for host in hosts)
    try:
        for host in hosts:
            type_in(world, f"cairn server --address {host}:{ports['9000']} --admin-listen {host}:{ports['9001']} "
                    f"--console-address {host}:{ports['console']} {urls} &", env)
        type_in(world, f"cairn status --wait 90s --admin 127.0.0.2:{ports['9001']}", {**env, "CAIRN_ACCESS_KEY": KEYS["MINIO_ROOT_USER"],
                                                                                     "CAIRN_SECRET_KEY": KEYS["MINIO_ROOT_PASSWORD"]})
        first, last = (S3(f"127.0.0.{i}", ports["9000"], *KEYS.values()) for i in (2, 4))
        equal(first.put("first", "k", b"v" * 100000).status, 200, "put into the default bucket")
        true(last.get("first", "k").body == b"v" * 100000, "through another gateway")
        health_without_metadata(world, "127.0.0.4", ports["9000"])
    finally:
        shells_end(world)


def gateways_make_default_users_together(world):
    """Each finds some of them missing that another one makes meanwhile."""
    voter, node, admin = (f"127.0.0.1:{port}" for port in free_ports(3))
    names = [f"user{i}" for i in range(10)]
    keys = {"CAIRN_ROOT_ACCESS_KEY": "rootkey", "CAIRN_ROOT_SECRET_KEY": "rootsecret", "CAIRN_ACCESS_KEY": "rootkey",
            "CAIRN_SECRET_KEY": "rootsecret"}

    def joined(role, number=1):
        return ["--data", world.dir(f"{role}-{number}"), "--join", voter, "--token",
                world.cairn("token", "create", "--role", role, "--admin", admin, env=keys).stdout.strip()]
    data = ["--data", world.dir("voter"), "--listen", voter]
    equal(world.cairn("cluster", "init", *data, "--erasure", "1+1", env=keys).returncode, 0, "cluster init")
    world.spawn_any(["metadata", *data, "--admin-listen", admin])
    until("the voter leads", lambda: world.cairn("metadata", "list", "--admin", admin, env=keys).returncode == 0)
    world.spawn_any(["storage-node", "--listen", node, *joined("storage-node"), *world.dirs(2)])
    words = [["gateway", "--s3-listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0", *joined("gateway", i)] for i in range(4)]
    env = {"CAIRN_DEFAULT_USERS": ",".join(f"{name}:secret-of-{name}" for name in names)}
    gateways = [world.spawn_any(one, env=env) for one in words]
    until("each gateway runs or has ended", lambda: all(" runs" in one.out or one.process.poll() is not None for one in gateways))
    true(all(gateway.process.poll() is None for gateway in gateways), f"one has ended: {[gateway.log[-300:] for gateway in gateways]}")
    made = [name for gateway in gateways for name in re.findall(r"default_user_made user=(\S+)", gateway.log)]
    equal(sorted(made), sorted(names), "users that were made")


HELPERS = ("get", "start", "token", "admin", "policies_of", "type_in", "shells_end", "path_with", "health_without_metadata",
           "guide_follow")
CASES = {name: value for name, value in list(globals().items())
         if callable(value) and getattr(value, "__module__", "") == "__main__" and name not in HELPERS}

if __name__ == "__main__":
    run_cases("from_minio", CASES)
