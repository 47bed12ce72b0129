#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""`cairn migrate users` (docs/reference/from-minio.md). One case uses a real MinIO; the others write archives in its format.

    tests/migration/user_import.py [CASE...]
"""
import base64
import json
import os
import pty
import random
import subprocess
import zipfile
from pathlib import Path

from tests.harness.paths import binary
from tests.harness.s3http import S3
from tests.harness.server_world import run_cases
from tests.migration.migration_world import ClusterTarget, Minio, Target, client, days, equal, has, true, versioned

FILES = ("policies", "users", "groups", "svcaccts", "user_mappings", "group_mappings", "stsuser_mappings")
SECRET_END = "-hidden-text"


def statement(effect, action, resource="*", **more):
    return {"Effect": effect, "Action": action.split(), "Resource": [f"arn:aws:s3:::{resource}"], **more}


def policy(*statements):
    return {"Version": "2012-10-17", "Statement": list(statements)}


EVERYTHING, READ = policy(statement("Allow", "s3:*")), policy(statement("Allow", "s3:GetObject s3:GetBucketLocation"))
UNKNOWN_KEY = policy(statement("Deny", "s3:PutObject", Condition={"StringEquals": {"aws:groups": ["guests"]}}))


def users(*names):
    return {name: {"secretKey": name + SECRET_END, "status": "enabled"} for name in names}


def group(*members):
    return {"version": 1, "status": "enabled", "members": list(members)}


def mappings(**policies):
    return {name: {"version": 0, "policy": names} for name, names in policies.items()}


def key(name, parent, /, **more):
    return {name: {"parent": parent, "accessKey": name, "secretKey": name + SECRET_END, "status": "on", "sessionPolicy": None,
                   "claims": {"sa-policy": "embedded-policy" if "sessionPolicy" in more else "inherited-policy"},
                   "expiration": "1970-01-01T00:00:00Z", **more}}


def archive(world, **files):
    """A file is given as a value, as its bytes, or as None to leave it out."""
    path = os.path.join(world.base, "iam.zip")
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as packed:
        for name, content in {**{name: {} for name in FILES}, **files}.items():
            if content is not None:
                packed.writestr(f"iam-assets/{name}.json", content if isinstance(content, bytes) else json.dumps(content))
    return path


def imported(target, path, *options, status=0):
    """{"KIND NAME": "ACTION: DETAILS"}, after checking that the import did what its plan said."""
    plan, done = (target.ask("migrate", "users", path, mode, *options, status=status)["items"] for mode in ("--dry-run", "--yes"))
    equal(done, plan, "the import and its plan")
    true(SECRET_END not in json.dumps(done), "a secret is printed")
    return {f"{item['kind']} {item['name']}": f"{item['action']}: {'; '.join(item['details'])}" for item in done}


def with_action(items, action):
    return sorted(name for name, outcome in items.items() if outcome.startswith(action))


def with_bucket(store):
    store.boto.create_bucket(Bucket="bucket")
    store.boto.put_object(Bucket="bucket", Key="object", Body=b"x")
    return store


def rights(store, name, bucket="bucket"):
    s3 = S3("127.0.0.1", store.port, name, name + SECRET_END)
    answers = {"read": s3.request("GET", f"/{bucket}/object"), "list": s3.request("GET", f"/{bucket}"),
               "write": s3.put(bucket, "new", b"x")}
    return " ".join(right for right, answer in answers.items() if answer.status != 403)


def answer_on_terminal(target, path, reply):
    keyboard, terminal = pty.openpty()
    os.write(keyboard, reply)
    done = subprocess.run([binary(), "migrate", "users", path, "--admin", target.admin], stdin=terminal, text=True, check=False,
                          env=target.world.environment({"CAIRN_ACCESS_KEY": target.keys[0], "CAIRN_SECRET_KEY": target.keys[1]}),
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    os.close(keyboard)
    os.close(terminal)
    return done.stdout


def it_plans_asks_and_repeats(world):
    target = with_bucket(Target(world))
    keys = {**key("nightly", "backup", sessionPolicy=READ, name="night", description="one\ntwo", expiration="2099-01-01T02:00:00.5+02:00"),
            **key("stopped", "backup", status="off"), **key("ended", "backup", expiration="2020-01-01T00:00:00Z"),
            **key("of-root", target.keys[0])}
    files = {"policies": {"readwrite": EVERYTHING, "readonly": READ}, "users": users("backup", "analyst"),
             "groups": {"team": group("analyst")},
             "user_mappings": mappings(backup="readwrite"), "group_mappings": mappings(team="readonly")}
    path = archive(world, **files, svcaccts=keys)
    has(target.text("migrate", "users", path, status=2), ["minio-readonly", "8 to create", "confirm with --yes"])
    has(answer_on_terminal(target, path, b"n\n"), "not needed.\nContinue? [y/N] cairn: nothing was imported")
    equal(target.ask("user", "list")["users"], [], "users before the answer is yes")
    has(answer_on_terminal(target, path, b"y\n"), "8 created, 1 already here, 0 skipped, 1 not needed")
    equal([rights(target, name) for name in ("backup", "analyst", *keys)],
          ["read list write", "read", "read", "", "", "read list write"], "rights")
    shown = target.ask("key", "show", "nightly")
    equal((shown["name"], shown["description"], shown["expires"][:19]), ("night", "one", "2099-01-01T00:00:00"), "the key")
    true(SECRET_END not in target.log and base64.b64encode(Path(path).read_bytes()).decode()[:24] not in target.log,
         "the log has the archive")

    files["policies"]["readonly"] = policy(statement("Allow", "s3:GetBucketLocation s3:GetObject"))
    again = imported(target, archive(world, **files, svcaccts={**keys, **key("later", "analyst")}))
    equal((with_action(again, "create"), rights(target, "later")), (["key later"], "read"), "a later export")
    refused = world.cairn("migrate", "users", path, "--dry-run", "--admin", target.admin,
                          env={"CAIRN_ACCESS_KEY": "backup", "CAIRN_SECRET_KEY": "backup" + SECRET_END})
    has(refused.stderr, "cairn:IdentityWrite")


def what_exists_is_left_alone(world):
    target = with_bucket(Target(world))
    imported(target, archive(world, policies={"data": EVERYTHING}, users=users("owner", "promoted"), groups={"team": group()},
                             user_mappings=mappings(owner="data", promoted="data"), group_mappings=mappings(team="data"),
                             svcaccts={**key("taken", "owner"), **key("also-taken", "owner"), **key("of-root", target.keys[0])}))
    target.ask("policy", "attach", "cairn/OnCall", "--user", "root-service-accounts")
    before = target.ask("key", "list")["keys"]
    items = imported(target, archive(
        world, policies={"data": READ}, groups={"team": group("member")}, user_mappings=mappings(analyst="data", owner="data"),
        users={**users("analyst", "Analyst", "promoted", "member", "taken", "root", "root-service-accounts", target.keys[0]),
               "owner": {"secretKey": "another" + SECRET_END, "status": "enabled"}},
        svcaccts={**key("also-taken", "analyst"), **key("of-owner", "owner"), **key("of-promoted", "promoted"),
                  **key("analyst", "analyst"), **key("second-of-root", target.keys[0])}), status=1)
    equal((with_action(items, "create"), with_action(items, "exists")), (["policy data", "user analyst"], []), f"of {items}")
    equal([row for row in target.ask("key", "list")["keys"] if row["access_key"] != "analyst"], before, "the other keys")
    equal((rights(target, "analyst"), rights(target, "owner")), ("read", "read list write"), "rights")


def a_skipped_policy_widens_nothing(world):
    target = with_bucket(Target(world))
    operator = policy({"Effect": "Allow", "Action": ["cairn:*"], "Resource": ["*"]})
    path = archive(
        world, policies={"all": EVERYTHING, "guard": UNKNOWN_KEY, "operator": operator, "cairn/OnCall": READ},
        users={**users("plain", "direct", "member", "dangling", "operator", "builtin", "escape\x1b[2J"),
               "secretless": {"status": "enabled"}},
        groups={"guests": group("member")}, group_mappings=mappings(guests="guard", **{"cn=a b": "all"}),
        stsuser_mappings=mappings(external="all", limited="all,guard"),
        user_mappings=mappings(plain="all", direct="all,guard", member="all", dangling="readwrite", operator="operator",
                               builtin="cairn/OnCall"),
        svcaccts={**key("guarded", "plain", sessionPolicy=UNKNOWN_KEY), **key("lost", "plain", sessionPolicy=None),
                  **key("empty", "plain", sessionPolicy=policy()), **key("undated", "plain", expiration=5),
                  **key("unsure", "plain", status=""),
                  **key("ldap", "plain", claims={"sa-policy": "inherited-policy", "ldapUser": "plain"}), **key("orphan", "deleted"),
                  **key("child", "direct")})
    items = imported(target, path, status=1)
    equal(with_action(items, "create"), ["policy all", "user plain"], f"of {items}")
    equal([row["access_key"] for row in target.ask("key", "list")["keys"]], ["plain"], "keys")
    causes = {"policy guard": "aws:groups", "user member": "'guests'", "key orphan": "--root-user",
              "mapping external": "cairn idp attach PROVIDER all --user external", "mapping cn=a b": "all --group 'cn=a b'",
              "mapping limited": "'guard' is not imported"}
    for name, cause in causes.items():
        has(items[name], cause)
    true("\x1b" not in target.text("migrate", "users", path, status=1), "a name reaches the terminal unescaped")


def bad_archives_are_refused(world):
    target = Target(world)
    for files, cause in (({"groups": None}, "no groups.json"), ({"users": []}, "not a JSON object"), ({"users": b""}, "not valid JSON"),
                         ({"users": b'{"a": {"secretKey" "%s"}}' % SECRET_END.encode()}, "line 1"),
                         ({"users": b'{"a":{},"a":{}}'}, "twice"),
                         ({"groups": {"team": {"members": "backup"}}}, "entry 1 of groups.json"), ({"copy/users": {}}, "more than one"),
                         ({"user_mappings": {"backup": {"policy": ["deny"]}}}, "user_mappings.json"),
                         ({"users": b" " * (9 << 20)}, "8 MiB"),
                         ({"users": b"[" + b"{}," * 300_000}, "too many values"), ({"users": os.urandom(800 << 10)}, "750 KiB")):
        message = target.text("migrate", "users", archive(world, **{"users": users("backup"), **files}), "--yes", status=1)
        true(cause in message and SECRET_END not in message, f"{cause}: {message}")
    has(target.text("migrate", "users", __file__, status=1), "not a ZIP archive")
    has(target.text("migrate", "users", world.base, status=1), "directory")
    equal(target.ask("user", "list")["users"], [], "users")

    def plan(data):
        body = json.dumps({"archive": base64.b64encode(data).decode(), "dry_run": True}).encode()
        return admin.request("POST", "/admin/v1/migration-users", "", body)

    admin, seeded = S3("127.0.0.1", target.admin_port, *target.keys), random.Random(1)
    whole = Path(archive(world, policies={"data": READ}, users=users("backup"), user_mappings=mappings(backup="data"))).read_bytes()
    expected = plan(whole)
    equal(expected.status, 200, "the whole archive")
    for at in seeded.sample(range(len(whole)), 200):
        equal(plan(whole[:at]).status, 400, f"cut off at {at}")
        answer = plan(whole[:at] + bytes([whole[at] ^ 1 << seeded.randrange(8)]) + whole[at + 1:])
        true(answer.status == 400 or answer.body == expected.body, f"a flipped bit at {at}: {answer}")


def many_users_join_an_account_of_a_cluster(world):
    target = with_bucket(ClusterTarget(world))
    target.timeout = None
    owner = target.ask("account", "create", "tenant")
    client(target.port, owner["access_key"], owner["secret_key"]).create_bucket(Bucket="theirs")
    names, keys = [f"user{number}" for number in range(300)], key("of-root", "old-root")
    for number in range(16):
        keys |= key(f"key{number}", "user0")
    path = archive(world, policies={"all": EVERYTHING}, users=users(*names), groups={"team": group(*names)}, svcaccts=keys,
                   group_mappings=mappings(team="all"), padding=os.urandom(730 << 10))
    has(target.text("migrate", "users", path, "--account", "nobody", status=1), "no account")
    equal(rights(target, "user299", "theirs"), "", "before the import")
    items = imported(target, path, "--account", "tenant", "--root-user", "old-root", status=1)
    equal((len(with_action(items, "create")), with_action(items, "skip")), (319, ["key key15"]), "items")
    for name in ("user299", "key14", "of-root"):
        equal((rights(target, name, "theirs"), rights(target, name)), ("read list write", ""), name)


def root_keeps_any_number_of_keys(world):
    target, keys = with_bucket(Target(world)), key("early", "old-root")
    imported(target, archive(world, svcaccts=keys), "--root-user", "old-root")
    for number in range(20):
        keys |= key(f"key{number}", "old-root")
    path = archive(world, svcaccts=keys | key("reader", "old-root", sessionPolicy=READ))
    equal(with_action(imported(target, path, status=1), "create"), [], "without --root-user")
    equal(with_action(imported(target, path, "--root-user", "old-root"), "exists"), ["key early"], "what was here")
    equal(({rights(target, name) for name in keys}, rights(target, "reader")), ({"read list write"}, "read"), "rights")
    equal(with_action(imported(target, path, "--root-user", "old-root"), "create"), [], "a second import")


def keys_with_large_policies_are_imported(world):
    target, keys = with_bucket(Target(world)), {}
    large = policy(statement("Allow", "s3:GetObject", Sid="s" * 3000))
    for number in range(15):
        keys |= key(f"key{number}", "app", sessionPolicy=large)
    path = archive(world, policies={"all": EVERYTHING}, users=users("app"), user_mappings=mappings(app="all"), svcaccts=keys)
    equal(len(with_action(imported(target, path), "create")), 2 + len(keys), "the policy, the user and its keys")
    equal({rights(target, name) for name in keys}, {"read"}, "rights")
    equal(with_action(imported(target, path), "create"), [], "a second import")


def allowed_requests(store, name):
    def attempt(method, path, query, version=""):
        status = s3.request(method, path, query + version).status
        s3.close()  # MinIO drops the connection after some refusals, without saying so.
        if status < 300:
            allowed.add(f"{method} {path}?{query}")

    root, s3, allowed = S3("127.0.0.1", store.port, *store.keys), S3("127.0.0.1", store.port, name, name + SECRET_END), set()
    if s3.request("GET", "/bucket").code == "InvalidAccessKeyId":  # Cairn would delay each further attempt, by up to two seconds
        return allowed
    s3.close()
    for bucket in ("/bucket", "/other"):
        for query in ("list-type=2", "versioning=", "versions="):
            attempt("GET", bucket, query)
        for path in (f"{bucket}/object", f"{bucket}/{name}/object"):
            version = root.request("PUT", path).headers["x-amz-version-id"]
            for method, query in (("GET", ""), ("GET", "tagging="), ("PUT", ""), ("DELETE", "")):
                attempt(method, path, query)
            for method, query in (("GET", "versionId="), ("GET", "tagging=&versionId="), ("DELETE", "tagging=&versionId="),
                                  ("DELETE", "versionId=")):
                attempt(method, path, query, version)
    return allowed


def keys_may_do_what_they_did_in_minio(world):
    source, target, allow = Minio(world), Target(world), statement("Allow", "s3:*")
    usual = statement("Allow", "s3:ListBucket s3:GetObject s3:DeleteObject s3:GetObjectTagging s3:DeleteObjectTagging")
    documents = {"objects": policy(statement("Allow", "s3:*", "bucket/*")),
                 "fenced": policy(allow, statement("Deny", "s3:*", "other/*")),
                 "careful": policy(allow, statement("Deny", "s3:DeleteObject s3:GetObject s3:GetObjectTagging")),
                 "usual": policy(usual),
                 "keeper": policy(usual, statement("Deny", "s3:DeleteObjectVersion"), statement("Deny", "s3:ListBucket", "other")),
                 "historian": policy(statement("Allow", "s3:GetObjectVersion")),
                 "home": policy(statement("Allow", "s3:*", "bucket/${aws:username}/*")),
                 "away": {"ID": "x", "Statement": [{**allow, "Sid": "a"}, statement("Deny", "s3:*", "bucket/${aws:userid}/*", Sid="a")],
                          "Version": "2012-10-17"}}
    holders = {**{name: name for name in documents},
               "analyst": "readonly", "admin": "consoleAdmin", "left": "readwrite", "paused": "readwrite"}
    accounts = {"inherits": "fenced", "limited": f"careful --policy objects.json --expiry {days(30):%Y-%m-%d}", "stopped": "admin",
                "of-left": "left", "of-root": source.keys[0], "cleared": "fenced --policy home.json"}
    for name, document in {**documents, "blank": {}}.items():
        Path(world.base, f"{name}.json").write_text(json.dumps(document), encoding="utf-8")
    for command in (*(f"policy create old {name} {name}.json" for name in documents),
                    *(f"user add old {name} {name}{SECRET_END}" for name in (*holders, "member")),
                    *(f"policy attach old {attached} --user {name}" for name, attached in holders.items()),
                    *(f"user svcacct add old {rest} --access-key {name} --secret-key {name}{SECRET_END}"
                      for name, rest in accounts.items()),
                    "group add old team member", "policy attach old home readonly --group team", "group add old idle paused",
                    "group disable old idle", "user disable old left", "user svcacct disable old stopped",
                    "user svcacct edit old cleared --policy blank.json", "cluster iam export old"):
        source.mc("admin", *command.split())
    imported(target, "old-iam-info.zip", "--root-user", source.keys[0])
    for store in (source, target):
        versioned(store.boto, "bucket")
        versioned(store.boto, "other")
    for name in (*holders, "member", *accounts):
        before, after = allowed_requests(source, name), allowed_requests(target, name)
        equal(bool(before), name not in ("left", "paused", "stopped", "of-left"), f"whether MinIO lets {name} in")
        equal(after - before, set(), f"what {name} gained")
        equal(before - after, set(), f"what {name} lost")
    source.mc("admin", "cluster", "iam", "export", "old")
    equal(with_action(imported(target, "old-iam-info.zip", "--root-user", source.keys[0]), "create"), [], "a second export")


CASES = {case.__name__: case for case in (
    it_plans_asks_and_repeats, what_exists_is_left_alone, a_skipped_policy_widens_nothing, bad_archives_are_refused,
    many_users_join_an_account_of_a_cluster, root_keeps_any_number_of_keys, keys_with_large_policies_are_imported,
    keys_may_do_what_they_did_in_minio)}

if __name__ == "__main__":
    run_cases("migration users", CASES)
