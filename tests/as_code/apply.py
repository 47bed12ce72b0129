#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""`cairn apply` against a real server: what the file names comes to be, as S3 and the other verbs see it, and a second run does nothing.

    tests/as_code/apply.py
"""
import datetime
import http.client
import json
import os
import pty
import select
import subprocess

from tests.harness.counter import Counter, equal, true
from tests.harness.paths import binary
from tests.harness.s3http import S3
from tests.harness.server import Server

REGION = "eu-central-1"  # not the one that is tried first
SECRET, NEXT_SECRET = "anns-first-secret-4711", "anns-second-secret-0815"
WHOLE = """\
classes: {COPIES: "1+1"}
policies:
  read-logs:
    Version: 2012-10-17
    Statement:
      - {Effect: Allow, Action: [s3:GetObject], Resource: "arn:aws:s3:::logs/*"}
users:
  backup: {account: ann}
  ann:
    policies: [%(policies)s]
    access_key: 0123456789
    secret_key_file: ann.secret
    quota: {size: 1TB}
groups:
  readers: {policies: [read-logs], members: [%(members)s]}
buckets:
  logs:
    owner: ann
    versioning: %(versioning)s
    class: COPIES
    quota: {size: 100GB, objects: %(objects)s}
    tags: %(tags)s
    policy: %(policy)s
  vault: {object_lock: true}
"""
PUBLIC = json.dumps({"Statement": [{"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::logs/*"}]})
FIRST = {"policies": "read-logs, writeonly", "members": "backup", "versioning": "true", "objects": "1e+06",
         "tags": "{country: no, v: 1.10}", "policy": PUBLIC}
SECOND = {"policies": "readwrite", "members": "ann", "versioning": "false", "objects": "none", "tags": "{}", "policy": "none"}


class Place:
    def __init__(self, server):
        self.server, self.path = server, os.path.join(server.base, "cairn.yaml")
        self.root = self.client(server.access, server.secret)

    def client(self, access, secret):
        return S3("127.0.0.1", self.server.port, access, secret, region=REGION)

    def write(self, name, text):
        with open(os.path.join(self.server.base, name), "wb") as file:
            file.write(text if isinstance(text, bytes) else text.encode())

    def command(self, *args):
        endpoint = [] if "--endpoint" in args else ["--endpoint", self.server.url]
        return [binary(), "apply", self.path, "--admin", f"127.0.0.1:{self.server.admin_port}", *endpoint, *args]

    def apply(self, text, *args, status=0):
        self.write("cairn.yaml", text)
        run = subprocess.run(self.command(*args), env=self.server.client_environment(), stdin=subprocess.DEVNULL, capture_output=True,
                             text=True, check=False)
        said = run.stdout + run.stderr
        equal(run.returncode, status, f"the status of: {said}")
        true(not any(secret in said for secret in (SECRET, NEXT_SECRET, self.server.secret)), f"a secret is printed: {said}")
        return json.loads(run.stdout) if "--json" in args else said

    def users(self):
        return [user["name"] for user in self.server.ask("user", "list")["users"]]

    def turn(self, seconds):
        admin = S3("127.0.0.1", self.server.admin_port, self.server.access, self.server.secret)
        return json.loads(admin.request("POST", "/admin/v1/apply/turn",
                                        body=json.dumps({"holder": "a test", "seconds": seconds}).encode()).body)

    def anonymous_status(self, path):
        connection = http.client.HTTPConnection("127.0.0.1", self.server.port, timeout=60)
        connection.request("GET", path)
        status = connection.getresponse().status
        connection.close()
        return status


def makes_all_once(place):
    place.write("ann.secret", SECRET + "\r\n")
    shown = place.apply(WHOLE % FIRST, "--dry-run")
    true("+ user ann: quota of size 1TB" in shown and '+ {"Effect": "Allow", "Principal": "*"' in shown, shown)
    true("--yes" in place.apply(WHOLE % FIRST, status=2), "without a terminal it says what to do")
    equal(place.users(), [], "users before anybody has agreed")
    place.apply(WHOLE % FIRST, "--yes")
    logs, cli = place.server.ask("bucket", "show", "logs"), place.server.ask
    equal([logs[name] for name in ("owner", "quota_user", "versioning", "erasure")], ["ann", "ann", "enabled", "1+1"])
    equal({tag["key"]: tag["value"] for tag in logs["tags"]}, {"country": "no", "v": "1.10"})
    equal([(quota["max_bytes"], quota["max_objects"]) for quota in logs["quotas"]], [(10**11, 10**6), (10**12, None)])
    equal([cli("bucket", "show", "vault")[name] for name in ("owner", "object_lock")], ["root", True])
    backup = cli("user", "show", "backup")
    equal((backup["account"], backup["groups"], backup["keys"]), (cli("user", "show", "ann")["account"], ["readers"], []))
    equal(place.client("0123456789", SECRET).put("logs", "a", b"x").status, 200, "ann's write")
    equal(place.anonymous_status("/logs/a"), 200, "a stranger's read")
    equal(place.apply(WHOLE % FIRST, "--json")["changes"], [], "the second run")


def changes_what_differs(place):
    place.write("ann.secret", NEXT_SECRET)
    place.server.ask("user", "create", "by-hand")
    done = place.apply(WHOLE % SECOND, "--yes", "--json")
    equal(done["done"], len(done["changes"]))
    logs, ann = place.server.ask("bucket", "show", "logs"), place.server.ask("user", "show", "ann")
    equal((logs["versioning"], logs["tags"], logs["quotas"][0]["max_objects"]), ("suspended", [], None))
    equal((ann["policies"], ann["groups"], place.server.ask("user", "show", "backup")["groups"]), (["readwrite"], ["readers"], []))
    equal(place.anonymous_status("/logs/a"), 403, "a stranger's read")
    equal([place.client("0123456789", secret).get("logs", "a").status for secret in (SECRET, NEXT_SECRET)], [403, 200])
    true("Nothing to do" in place.apply(WHOLE % SECOND), "the second run")
    true("by-hand" in place.users(), "what the file does not name stays")
    for enabled, status in (("false", 403), ("true", 200)):
        place.apply(f"users: {{ann: {{enabled: {enabled}, access_key: '0123456789', secret_key_file: ann.secret}}}}", "--yes")
        equal(place.client("0123456789", NEXT_SECRET).get("logs", "a").status, status)


def a_new_secret_keeps_the_keys_end(place):
    made = place.server.ask("key", "create", "by-hand", "--expires", "90d")
    place.apply(f"users: {{by-hand: {{access_key: {made['access_key']}, secret_key_file: ann.secret}}}}", "--yes")
    equal(place.client(made["access_key"], made["secret_key"]).request("GET", "/").code, "SignatureDoesNotMatch", "the old secret")
    (end,) = [key["expires"] for key in place.server.ask("user", "show", "by-hand")["keys"] if key["access_key"] == made["access_key"]]
    true(end is not None, "it still expires")
    moved = datetime.datetime.fromisoformat(end) - datetime.datetime.fromisoformat(made["expires"])
    true(abs(moved.total_seconds()) < 600, f"its end has moved by {moved}")


def encryption_acts_and_what_is_not_named_stays(place):
    def apply(text):
        place.apply(f"buckets: {{sealed: {{encryption: {text}}}}}", "--yes")
        true("Nothing to do" in place.apply(f"buckets: {{sealed: {{encryption: {text}}}}}"), f"the second run of {text}")
        answer = place.root.request("GET", "/sealed", "encryption=")
        return [answer.value(name) for name in ("SSEAlgorithm", "KMSMasterKeyID", "BucketKeyEnabled", "EncryptionType")] + [answer.status]

    equal(apply("{algorithm: 'aws:kms', kms_key: alias/a, bucket_key: true}"), ["aws:kms", "alias/a", "true", "", 200])
    equal(apply("{block_customer_keys: true}"), ["aws:kms", "alias/a", "true", "SSE-C", 200])
    equal(apply("{algorithm: AES256, bucket_key: false}"), ["AES256", "", "", "SSE-C", 200])
    equal(place.root.put("sealed", "a", b"a").headers.get("x-amz-server-side-encryption"), "AES256")
    equal(apply("{algorithm: none, block_customer_keys: false}"), ["", "", "", "", 404])
    for text, words in (("{algorithm: AES128}", "AES256, aws:kms"), ("{kms_key: alias/a}", "kms_key needs the algorithm")):
        true(words in place.apply(f"buckets: {{sealed: {{encryption: {text}}}}}", "--yes", status=2), text)


def refuses_bad_files(place):
    """What needs no cluster to be seen is in tests/unit/tools/apply_file_test.c."""
    before = place.users()
    for rest, line, words in [
        ("bukets: {}", 3, "unknown key 'bukets'"),
        ("  bob:\n    policies:\n      - nowhere", 5, "no policy nowhere"),
        ("  bob: {access_key: '0123456789', secret_key_file: ann.secret}", 3, "already belongs to ann"),
        ("  bob: {account: backup}", 3, "account of its own"),
        ("buckets:\n  vault: {object_lock: false}", 4, "can be turned off"),
        ("buckets:\n  logs: {owner: root}", 4, "belongs to the account of ann"),
        ("cluster: " + "0" * 32, 3, place.server.ask("status")["cluster_id"]),
    ]:
        said = place.apply("users:\n  new: {}\n" + rest + "\n", "--yes", status=2)
        true(f"{place.path}:{line}: " in said and words in said, f"{rest!r}: {said}")
    equal(place.users(), before)


def reads_what_editors_save(place):
    text = WHOLE % SECOND
    for saved in (f"---\n{text}---\n# the end".replace("\n", "\r\n").encode("utf-8-sig"), text.encode("utf-16")):
        equal(place.apply(saved, "--json")["changes"], [])


def one_at_a_time(place):
    true(place.turn(600)["granted"], "runs that have ended have given their turn back")
    true("another 'cairn apply'" in place.apply("users: {second: {}}", "--yes", status=1), "it says why")
    true("second" not in place.users(), "the second one changes nothing")
    place.turn(0)
    place.apply("users: {second: {}}", "--yes")


def asks_at_a_terminal(place):
    def answered(answer, meanwhile=lambda: None):
        ours, theirs = pty.openpty()
        with subprocess.Popen(place.command(), env=place.server.client_environment(), stdin=theirs, stdout=subprocess.DEVNULL,
                              stderr=subprocess.PIPE) as child:
            true(select.select([child.stderr], [], [], 120)[0] and b"[y/N]" in os.read(child.stderr.fileno(), 100), "it asks")
            meanwhile()
            os.write(ours, answer)
            said = child.stderr.read().decode()
        os.close(ours)
        os.close(theirs)
        return child.returncode, said

    place.write("cairn.yaml", "users: {asked: {}, other: {}}")
    equal(answered(b"\n")[0], 1)
    status, said = answered(b"y\n", lambda: place.server.ask("user", "create", "other"))
    true(status == 1 and "has changed since" in said and "asked" not in place.users(), said)
    equal(answered(b"y\n")[0], 0)
    true("asked" in place.users(), "a yes does it")


def only_root_names_an_owner(place):
    owner = {"x-amz-cairn-owner": place.server.ask("user", "show", "by-hand")["canonical_id"]}
    equal(place.client("0123456789", NEXT_SECRET).request("PUT", "/gift", headers=owner).code, "AccessDenied")
    equal(place.root.request("PUT", "/gift", headers={"x-amz-cairn-owner": "ann"}).code, "InvalidArgument")
    equal(place.root.request("PUT", "/logs", headers=owner).code, "BucketAlreadyExists")


def revokes_before_it_grants(place):
    def file(policies, members, enabled):
        return json.dumps({
            "policies": {"fence": {"Statement": {"Effect": "Deny", "Action": "s3:DeleteObject", "Resource": "*"}}},
            "users": {"eve": {"policies": policies, "enabled": not enabled}, "joe": {"enabled": enabled}},
            "groups": {"staff": {"policies": policies[:1], "members": members}, "fenced": {"policies": ["fence"], "members": members}}})

    place.apply(file(["readonly", "fence"], ["joe"], True), "--yes")
    changes = place.apply(file(["writeonly"], [], False), "--yes", "--json")["changes"]
    equal([f"{each['action']} {each['name']}: {each['what']}" for each in changes], [
        "remove eve: policy readonly", "change joe: disabled", "remove staff: policy readonly", "remove staff: member joe",
        "add eve: policy writeonly", "add staff: policy writeonly",
        "change eve: enabled", "remove eve: policy fence", "remove fenced: member joe"])


def refuses_the_port_of_another_cluster(place):
    """With the same root keys."""
    twin = Server(disks=1)
    twin.access, twin.secret = place.server.access, place.server.secret
    with twin:
        equal(twin.s3().request("PUT", "/vault").status, 200, "the other cluster's bucket")
        said = place.apply("users: {stray: {}}\nbuckets: {vault: {tags: {a: b}}, fresh: {}}", "--yes", "--endpoint", twin.url, status=2)
        true(f"{twin.url} is the S3 port of another cluster" in said, said)
        equal([twin.s3().request("HEAD", "/fresh").status, twin.ask("bucket", "show", "vault")["tags"]], [404, []], "the other cluster")
    true("stray" not in place.users(), "nor is anything changed in this one")


def main():
    counter = Counter("apply")
    with Server(disks=2, args=["--region", REGION]) as server:
        place = Place(server)
        for case in (makes_all_once, changes_what_differs, a_new_secret_keeps_the_keys_end, refuses_bad_files, reads_what_editors_save,
                     one_at_a_time, asks_at_a_terminal, only_root_names_an_owner, revokes_before_it_grants,
                     encryption_acts_and_what_is_not_named_stays, refuses_the_port_of_another_cluster):
            counter.case(case.__name__, case, place)
    counter.finish()


if __name__ == "__main__":
    main()
