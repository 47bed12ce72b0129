"""MinIO's client, `mc`: each verb that speaks S3, and the admin verbs that scripts use."""
import json
import os
import subprocess
import urllib.request

from tests.harness.conda import programs
from tests.harness.counter import equal, true
from tests.harness.process import fill_tree, run as execute
from tests.harness.s3http import S3
from tests.harness.waiting import until

NOT_YET = {  # verb: what Cairn says of it
    ("admin", "config", "get", "m", "scanner"): "cairn.ini",
    ("admin", "heal", "m"): "repairs automatically",
}


def run(server, counter):
    found = []
    if not counter.case("mc: installed", lambda: found.append(os.path.join(programs("minio-client"), "mc"))):
        return
    env = dict(server.client_environment(), MC_HOST_m=server.url.replace("://", f"://{server.access}:{server.secret}@"), MC_NO_COLOR="1",
               MC_QUIET="1", MC_DISABLE_PAGER="1")

    def mc(*words, status=0, stdin=None):
        return execute([*found, *words], env, cwd=server.base, status=status, stdin=stdin, timeout=60)

    def status_as(access, secret, key="moved"):
        return S3("127.0.0.1", server.port, access, secret).get("mc-verbs", key).status

    def shown(*words):
        """The answer as JSON, of which there is one line."""
        return json.loads(mc("--json", *words).splitlines()[0])

    def said(*words):
        """Of a verb that must fail."""
        return mc("--json", *words, status=None)

    def objects():
        mc("mb", "m/mc-verbs")
        fill_tree(os.path.join(server.base, "mc-tree"), 8, [0, 10, 5000])
        with open(os.path.join(server.base, "big"), "wb") as file:
            file.write(os.urandom(20 << 20))
        mc("cp", "big", "m/mc-verbs/big")
        mc("get", "m/mc-verbs/big", "big.back")
        execute(["cmp", "big", "big.back"], env, cwd=server.base)
        mc("put", "big", "m/mc-verbs/put")
        mc("pipe", "m/mc-verbs/piped", stdin="hello\n")
        equal(mc("cat", "m/mc-verbs/piped"), "hello\n", "cat")
        equal(mc("head", "-n", "1", "m/mc-verbs/piped"), "hello\n", "head")
        equal(shown("stat", "m/mc-verbs/piped")["size"], 6, "stat")
        mc("mv", "m/mc-verbs/piped", "m/mc-verbs/moved")
        mc("mirror", "mc-tree", "m/mc-verbs/tree")
        equal(mc("diff", "mc-tree", "m/mc-verbs/tree"), "", "diff after mirror")
        equal(shown("du", "m/mc-verbs/tree")["objects"], 3, "du")
        equal(len(mc("find", "m/mc-verbs", "--name", "file-*").splitlines()), 3, "find")
        true("moved" in mc("ls", "m/mc-verbs") and "tree" in mc("tree", "m/mc-verbs"), "ls, tree")
        mc("od", "if=big", "of=m/mc-verbs/od", "size=5MiB", "parts=3")

    def properties():
        mc("tag", "set", "m/mc-verbs/moved", "a=1&b=2")
        equal(shown("tag", "list", "m/mc-verbs/moved")["tagset"], {"a": "1", "b": "2"}, "tags of an object")
        mc("tag", "remove", "m/mc-verbs/moved")
        mc("tag", "set", "m/mc-verbs", "team=x")
        equal(shown("tag", "list", "m/mc-verbs")["tagset"], {"team": "x"}, "tags of a bucket")
        mc("anonymous", "set", "download", "m/mc-verbs")
        equal(shown("anonymous", "get", "m/mc-verbs")["permission"], "download", "anonymous")
        with urllib.request.urlopen(f"{server.url}/mc-verbs/moved", timeout=120) as answer:
            equal(answer.read(), b"hello\n", "a public object")
        mc("anonymous", "set", "private", "m/mc-verbs")
        mc("ilm", "rule", "add", "--expire-days", "30", "m/mc-verbs")
        equal(shown("ilm", "rule", "ls", "m/mc-verbs")["config"]["Rules"][0]["Expiration"], {"Days": 30}, "lifecycle")
        mc("ilm", "rule", "rm", "--all", "--force", "m/mc-verbs")
        true("X-Amz-Signature" in mc("share", "download", "m/mc-verbs/moved"), "share download")
        true("curl" in mc("share", "upload", "m/mc-verbs/up"), "share upload")

    def versions():
        mc("version", "enable", "m/mc-verbs")
        mc("pipe", "m/mc-verbs/moved", stdin="second\n")
        mc("rm", "m/mc-verbs/moved")
        mc("undo", "m/mc-verbs/moved", "--last", "1")
        equal(mc("cat", "m/mc-verbs/moved"), "second\n", "undo")
        mc("version", "suspend", "m/mc-verbs")
        equal(shown("version", "info", "m/mc-verbs")["versioning"]["status"], "Suspended", "version info")
        mc("mb", "--with-lock", "m/mc-locked")
        mc("retention", "set", "--default", "governance", "1d", "m/mc-locked")
        mc("pipe", "m/mc-locked/o", stdin="x")
        equal(shown("retention", "info", "m/mc-locked/o")["mode"], "GOVERNANCE", "retention")
        mc("legalhold", "set", "m/mc-locked/o")
        equal(shown("legalhold", "info", "m/mc-locked/o")["legalhold"], "ON", "legalhold")
        mc("legalhold", "clear", "m/mc-locked/o")
        mc("rm", "-r", "--force", "--versions", "--bypass", "m/mc-locked")
        mc("rb", "m/mc-locked")

    def quotas():
        mc("mb", "m/mc-quota")
        server.ask("quota", "set", "account", "root", "--size", "1TiB")  # not the bucket's
        true("quota" not in shown("quota", "info", "m/mc-quota"), "quota info without one")
        mc("quota", "clear", "m/mc-quota")
        server.ask("quota", "set", "bucket", "mc-quota", "--objects", "7")
        mc("quota", "set", "m/mc-quota", "--size", "1MiB")
        info = shown("quota", "info", "m/mc-quota")
        equal((info["quota"], info["type"]), (1 << 20, "hard"), "quota info")
        true("quota of the bucket has no room" in said("cp", "big", "m/mc-quota/big"), "a copy beyond it")
        mc("quota", "clear", "m/mc-quota")
        mc("cp", "big", "m/mc-quota/big")
        own = server.ask("quota", "show", "bucket", "mc-quota")["quotas"][0]
        equal((own["max_bytes"], own["max_objects"]), (None, 7), "what mc does not know stays")
        true("no bucket" in said("quota", "set", "m/mc-none", "--size", "1"), "an unknown bucket")
        mc("rb", "--force", "m/mc-quota")
        server.ask("quota", "remove", "account", "root")

    def the_server():
        mc("ready", "m")
        mc("ping", "m", "--count", "1")
        info = shown("admin", "info", "m")["info"]
        equal((info["mode"], info["backend"]["offlineDisks"] if "offlineDisks" in info["backend"] else 0), ("online", 0), "admin info")
        true(sum(len(one["drives"]) for one in info["servers"]) == info["backend"]["onlineDisks"] > 0, "drives")
        true("bearer_token" in mc("admin", "prometheus", "generate", "m"), "prometheus generate")
        mc("mb", "m/minio")  # its objects and the admin API have the same paths
        mc("pipe", "m/minio/admin/v3/info", stdin="mine\n")
        equal(shown("admin", "info", "m")["info"]["mode"], "online", "admin info beside a bucket minio")
        equal(mc("cat", "m/minio/admin/v3/info"), "mine\n", "its object")
        mc("rb", "--force", "m/minio")

    def users():
        mc("admin", "user", "add", "m", "mc-alice", "alice-secret-1")
        for _ in range(2):  # another secret key, and a script that says it again
            mc("admin", "user", "add", "m", "mc-alice", "alice-secret-2")
        for path in server.log_paths():
            with open(path, encoding="utf-8", errors="replace") as file:
                equal(file.read().count("path=/admin/v1/keys/delete "), 0, "keys that went meanwhile")
        with open(os.path.join(server.base, "policy.json"), "w", encoding="utf-8") as file:
            statement = {"Effect": "Allow", "Action": ["s3:*"], "Resource": ["arn:aws:s3:::mc-verbs*"]}
            json.dump({"Version": "2012-10-17", "Statement": [statement]}, file)
        mc("admin", "policy", "create", "m", "mc-policy", "policy.json")
        for _ in range(2):  # scripts say it again
            mc("admin", "policy", "attach", "m", "mc-policy", "--user", "mc-alice")
        equal(shown("admin", "user", "info", "m", "mc-alice")["policyName"], "mc-policy", "user info")
        true("mc-alice" in mc("admin", "user", "list", "m") and "mc-policy" in mc("admin", "policy", "list", "m"), "lists")
        true("mc-verbs" in mc("admin", "policy", "info", "m", "mc-policy"), "policy info")
        true("mc-alice" in mc("admin", "policy", "entities", "m"), "policy entities")
        equal(status_as("mc-alice", "alice-secret-2"), 200, "what the policy allows")
        mc("admin", "user", "disable", "m", "mc-alice")
        equal(status_as("mc-alice", "alice-secret-2"), 403, "disabled")
        mc("admin", "user", "enable", "m", "mc-alice")

    def groups_and_keys():
        mc("admin", "group", "add", "m", "mc-staff", "mc-alice")
        mc("admin", "policy", "attach", "m", "readonly", "--group", "mc-staff")
        group = shown("admin", "group", "info", "m", "mc-staff")
        equal((group["members"], group["groupPolicy"]), (["mc-alice"], "readonly"), "group info")
        mc("admin", "policy", "detach", "m", "readonly", "--group", "mc-staff")
        mc("admin", "group", "remove", "m", "mc-staff", "mc-alice")
        mc("admin", "group", "remove", "m", "mc-staff")
        made = shown("admin", "user", "svcacct", "add", "m", "mc-alice")
        equal(status_as(made["accessKey"], made["secretKey"]), 200, "a further key")
        true(made["accessKey"] in mc("admin", "user", "svcacct", "list", "m", "mc-alice"), "svcacct list")
        mc("admin", "user", "add", "m", "mc-bob", "bobs-secret-1")
        for words, there in (("--all", True), ("mc-alice", True), ("mc-bob", False), ("--self", False), ("--users-only", False)):
            equal(made["accessKey"] in mc("admin", "accesskey", "ls", "m", words), there, f"accesskey ls {words}")
        mc("admin", "user", "rm", "m", "mc-bob")
        true("no-expiry" in mc("admin", "user", "svcacct", "info", "m", made["accessKey"]), "svcacct info: a key without an end")
        mc("admin", "user", "svcacct", "disable", "m", made["accessKey"])
        equal(status_as(made["accessKey"], made["secretKey"]), 403, "a disabled key")
        mc("admin", "user", "svcacct", "rm", "m", made["accessKey"])
        mc("admin", "policy", "detach", "m", "mc-policy", "--user", "mc-alice")
        mc("admin", "policy", "rm", "m", "mc-policy")
        mc("admin", "user", "rm", "m", "mc-alice")

    def traced(key, *words):
        """What `mc admin trace` prints until it has shown a request for the key; an object that is there is read before each."""
        shown_by = os.path.join(server.base, "trace")

        def printed():
            with open(shown_by, encoding="utf-8") as lines:
                return lines.read()

        def is_shown():
            status_as(server.access, server.secret)  # it may not listen yet
            status_as(server.access, server.secret, key)
            return f"/mc-verbs/{key}" in printed()
        with open(shown_by, "w", encoding="utf-8") as file:
            with subprocess.Popen([*found, "--json", "admin", "trace", *words, "m"], env=env, stdout=file) as tracer:
                try:
                    until(lambda: f"the trace shows {key}: {printed()[:500]}", is_shown)
                finally:
                    tracer.kill()
        return printed()

    def trace():
        """Requests appear while it runs; it ends when its reader does."""
        text = traced("moved")
        true("s3.GetObject" in text, f"trace: {text[:500]}")
        text = traced("missing", "--errors")
        true("/mc-verbs/missing" in text and "/mc-verbs/moved" not in text, f"trace --errors: {text[:500]}")

    def restart():
        """The process ends in order, and is the same one afterwards. Of a cluster it is refused."""
        if server.balanced:
            true("process by process" in said("admin", "service", "restart", "m"), "a cluster")
            return
        before = server.metric("cairn_s3_received_bytes_total")
        mc("--json", "admin", "service", "restart", "m")
        until("its counters begin anew", lambda: server.metric_or("cairn_s3_received_bytes_total", before) < before)
        mc("ready", "m")
        equal((server.process.poll(), status_as(server.access, server.secret)), (None, 200), "the same process, and its object")

    def events():
        mc("mb", "m/mc-events")
        server.ask("target", "add", "1", "webhook", server.url + "/no-hook")
        mc("event", "add", "m/mc-events", "arn:minio:sqs::1:webhook", "--event", "put,delete", "--prefix", "photos/")
        equal(shown("event", "ls", "m/mc-events")["prefix"], "photos/", "event ls")
        mc("event", "rm", "m/mc-events", "--force")
        server.ask("target", "remove", "1")
        printed, copy = os.path.join(server.base, "watched"), os.path.join(server.base, "mirrored", "a b")
        os.makedirs(os.path.dirname(copy))
        with open(printed, "wb") as out:
            watchers = [subprocess.Popen([*found, "--json", *words], env=env, cwd=server.base, stdout=to) for to, words in (
                (out, ("watch", "m/mc-events")), (subprocess.DEVNULL, ("mirror", "--watch", "--remove", "m/mc-events", "mirrored")))]
        try:
            until("both watch", lambda: len(server.ask("journal", "list", "mc-events")["readers"]) == 2)
            mc("pipe", "m/mc-events/a b", stdin="hello")
            until("it is mirrored", lambda: os.path.exists(copy))
            mc("rm", "m/mc-events/a b")
            until("its copy is removed", lambda: not os.path.exists(copy))
            until("both are printed", lambda: execute(["grep", "-c", "mc-events/a b", printed], env, status=None).strip() == "2")
        finally:
            for watcher in watchers:
                watcher.kill()
                watcher.wait()
        until("their readers are gone", lambda: server.ask("journal", "list", "mc-events")["readers"] == [])

    def what_is_missing():
        for words, text in NOT_YET.items():
            answer = said(*words)
            true(text in answer, f"mc {' '.join(words)}: {answer}")

    def wrong_key():
        """Who has another key learns nothing: the same answer for every path."""
        stranger = dict(env, MC_HOST_m=server.url.replace("://", "://stranger:wrong-secret@"))
        answers = {execute([*found, "admin", *words], stranger, status=None).rpartition("ERROR>")[2].partition(". ")[2]
                   for words in (("info", "m"), ("user", "list", "m"), ("policy", "list", "m"))}
        equal(len(answers), 1, f"answers: {answers}")

    def the_end():
        mc("rm", "-r", "--force", "--versions", "m/mc-verbs")
        mc("rb", "m/mc-verbs")

    for name, case in (("objects", objects), ("properties of objects and buckets", properties), ("versions and locks", versions),
                       ("quotas", quotas), ("event, watch, mirror --watch", events),
                       ("ready, ping, admin info", the_server), ("users and policies", users), ("groups and further keys", groups_and_keys),
                       ("trace", trace), ("restart", restart), ("what is not offered says so", what_is_missing),
                       ("an admin call with a wrong key learns nothing", wrong_key),
                       ("remove a bucket", the_end)):
        counter.case(f"mc: {name}", case)
