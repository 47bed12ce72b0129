"""s3cmd: put, get, sync, multipart, move, delete; access and configurations of a bucket; signature version 2."""
import json
import os
import urllib.request

from tests.harness.counter import equal, true
from tests.harness.process import fill_tree, need, run as execute, same_tree


def run(server, counter):
    if not counter.case("s3cmd: installed", lambda: need("s3cmd")):
        return
    env = server.client_environment()
    config = os.path.join(server.base, "s3cfg")
    with open(config, "w", encoding="utf-8") as f:
        f.write(f"[default]\naccess_key = {server.access}\nsecret_key = {server.secret}\nhost_base = 127.0.0.1:{server.port}\n"
                f"host_bucket = 127.0.0.1:{server.port}\nuse_https = False\nbucket_location = us-east-1\n"
                "multipart_chunk_size_mb = 5\nprogress_meter = False\nmax_retries = 1\n")
    source, target = os.path.join(server.base, "s3-src"), os.path.join(server.base, "s3-dst")

    def s3cmd(*arguments, **options):
        return execute(["s3cmd", "-c", config, *arguments], env, cwd=server.base, **options)

    def put_get():
        s3cmd("mb", "s3://s3cmd-b")
        for name, size in (("one", 10), ("multi", 12 << 20)):
            with open(os.path.join(server.base, name), "wb") as f:
                f.write(os.urandom(size))
            s3cmd("put", name, f"s3://s3cmd-b/{name}")
            s3cmd("get", "--force", f"s3://s3cmd-b/{name}", name + ".back")
            execute(["cmp", name, name + ".back"], env, cwd=server.base)
        true("s3://s3cmd-b/multi" in s3cmd("ls", "s3://s3cmd-b"), "not listed")
        true("File size" in s3cmd("info", "s3://s3cmd-b/one"), "info shows no size")

    def sync():
        fill_tree(source, 6, [0, 3, 5000, 150000] * 3)
        s3cmd("sync", source + "/", "s3://s3cmd-b/tree/")
        s3cmd("sync", "s3://s3cmd-b/tree/", target + "/")
        same_tree(source, target)

    def longest_keys():
        s3 = server.s3()
        for i in range(1001):  # a page and one more
            equal(s3.put("s3cmd-b", f"long/{i:04}" + "%" * 1015, b"").status, 200, "put")
        equal(len(s3cmd("ls", "s3://s3cmd-b/long/").splitlines()), 1001, "keys listed")

    def info(place, *lines):
        shown = s3cmd("info", place)
        for line in lines:
            true(line in shown, f"info shows no {line}: {shown}")

    def access():
        public = "*anon*: READ"
        s3cmd("setacl", "--acl-public", "s3://s3cmd-b/one")
        info("s3://s3cmd-b/one", public)
        s3cmd("modify", "--add-header=x-amz-meta-a:b", "s3://s3cmd-b/one")
        info("s3://s3cmd-b/one", public, "x-amz-meta-a: b")
        s3cmd("setacl", "--acl-private", "s3://s3cmd-b/one")
        true(public not in s3cmd("info", "s3://s3cmd-b/one"), "still public")
        policy = json.dumps({"Version": "2012-10-17", "Statement": [
            {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::s3cmd-b/*"}]})
        s3cmd("setpolicy", document("policy", policy), "s3://s3cmd-b")
        info("s3://s3cmd-b", policy)
        s3cmd("delpolicy", "s3://s3cmd-b")
        info("s3://s3cmd-b", "Policy:    none")

    def document(name, text):
        with open(os.path.join(server.base, name), "w", encoding="utf-8") as f:
            f.write(text)
        return name

    def configurations():
        rule = "<CORSRule><AllowedMethod>GET</AllowedMethod><AllowedOrigin>*</AllowedOrigin></CORSRule>"
        s3cmd("setcors", document("cors", f"<CORSConfiguration>{rule}</CORSConfiguration>"), "s3://s3cmd-b")
        info("s3://s3cmd-b", "<AllowedOrigin>*</AllowedOrigin>")
        s3cmd("delcors", "s3://s3cmd-b")
        s3cmd("ws-create", "--ws-index=index.html", "s3://s3cmd-b")
        true("Index document:   index.html" in s3cmd("ws-info", "s3://s3cmd-b"), "no website")
        s3cmd("ws-delete", "s3://s3cmd-b")
        s3cmd("expire", "--expiry-days=3", "s3://s3cmd-b")
        true("<Days>3</Days>" in s3cmd("getlifecycle", "s3://s3cmd-b"), "no lifecycle")
        s3cmd("dellifecycle", "s3://s3cmd-b")
        info("s3://s3cmd-b", "CORS:      none", "Expiration Rule: none", "Payer:     BucketOwner")

    def version_two():
        old = ("--signature-v2", "--region=us-east-1")
        s3cmd(*old, "put", "multi", "s3://s3cmd-b/v2/a b+c")
        s3cmd(*old, "get", "--force", "s3://s3cmd-b/v2/a b+c", "v2.back")
        execute(["cmp", "multi", "v2.back"], env, cwd=server.base)
        true("a b+c" in s3cmd(*old, "ls", "s3://s3cmd-b/v2/"), "not listed")
        s3cmd(*old, "setacl", "--acl-public", "s3://s3cmd-b/v2/a b+c")
        s3cmd(*old, "cp", "s3://s3cmd-b/v2/a b+c", "s3://s3cmd-b/v2/copy")
        for options in (old, ()):  # s3cmd signs URLs with version 2 whatever it is told
            url = s3cmd(*options, "signurl", "s3://s3cmd-b/one", "+60").strip()
            true("AWSAccessKeyId=" in url, "s3cmd signs URLs otherwise now: " + url)
            with urllib.request.urlopen(url) as response, open(os.path.join(server.base, "one"), "rb") as one:
                equal(response.read(), one.read(), "content")
        s3cmd(*old, "del", "--recursive", "--force", "s3://s3cmd-b/v2/")

    def move_delete():
        s3cmd("cp", "s3://s3cmd-b/one", "s3://s3cmd-b/two")
        s3cmd("mv", "s3://s3cmd-b/two", "s3://s3cmd-b/three")
        true("s3://s3cmd-b/two" not in s3cmd("ls", "s3://s3cmd-b"), "moved object is still there")
        s3cmd("del", "--recursive", "--force", "s3://s3cmd-b")
        s3cmd("rb", "s3://s3cmd-b")
        equal(s3cmd("ls").strip(), "", "buckets")

    for name, function in (("put, get, multipart", put_get), ("sync both ways", sync),
                           ("ACLs and policies", access), ("CORS, website, lifecycle", configurations),
                           ("signature version 2, and signed URLs", version_two),
                           ("pages of the longest keys", longest_keys), ("cp, mv, del, rb", move_delete)):
        counter.case(f"s3cmd: {name}", function)
