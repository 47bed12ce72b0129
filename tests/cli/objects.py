#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The commands of docs/guides/quick-start.md against a real server: cp, cat, ls, rm, share, buckets, rights and rules.

    tests/cli/objects.py [CASE...]
"""
import json
import os
import re
import signal
import struct
import subprocess
import threading
import urllib.request
from pathlib import Path

from tests.cli.objects_world import LARGE, PART, Shell, configure, digest, relay, serve
from tests.harness.manual import blocks
from tests.harness.paths import binary
from tests.harness.query_api import query
from tests.harness.server_world import ROOT, NeedsPrivilege, equal, has, run_cases, true
from tests.harness.waiting import PATIENCE_SECONDS, until

CP = "cairn cp --part-size 5MiB"


def fetch(url):
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url) as answer:
        return answer.read(), answer.headers["Content-Type"]


def damaged(data):
    return data[:-1] + bytes([data[-1] ^ 1]) if data else data


def is_later_part(request):
    """The second or third part of LARGE, in either direction."""
    return re.search("partNumber=[23]", request.path) or re.match("bytes=[1-9]", request.headers.get("Range", ""))


def the_page_works_as_typed(world):
    sh = Shell(world)
    sh.write("photos/2026/a.jpg", b"a photo")
    *files, removal = blocks("docs/guides/quick-start.md", "Work with files")
    rules = blocks("docs/guides/protect.md", "Expire old data") + blocks("docs/guides/events.md")[:1]
    sh.run(f"cairn target add uploads webhook {serve(lambda request: (200, {}, b''))}")
    screen = ""
    for block in [*files, *rules, removal]:
        screen += sh.on_terminal(block)
        if block.startswith("cairn share"):
            equal(fetch(screen.split()[-1]), (b"a photo", "image/jpeg"), "the link")
    has(screen, ["(100%)", "Copied 1 file, 7 B", "  2026/a.jpg", "photos/2026/a.jpg\r", "X-Amz-Expires=604800",
                 "delete-marker", "removes 1 object (", "with 7 object versions", "Moved 1 file", "NoncurrentDays: 30",
                 "Event: s3:ObjectCreated:*"])
    sh.run("cmp copy.jpg photos/2026/a.jpg; diff -r restored photos/2026")
    equal([entry["name"] for entry in sh.json("cairn ls")["entries"]], ["box"], "buckets")


def the_readme_works_as_typed(world):
    up = world.up(world.dirs(6))
    readme = Path(ROOT, "README.md").read_text()
    checkout = Path(world.base, "a checkout")
    (checkout / "build/release").mkdir(parents=True)
    (checkout / "build/release/cairn").symlink_to(binary())
    (checkout / "README.md").write_text(readme)
    script = re.search(r"^  .* profile add .*\n", up.out, re.M)[0] + re.search(r"```sh\n(.*?)```", readme, re.S)[1]
    done = subprocess.run(["bash", "-ec", script], cwd=checkout, env=world.environment({"PATH": os.defpath}), capture_output=True,
                          text=True, timeout=PATIENCE_SECONDS, check=False)
    equal((done.returncode, done.stderr), (0, ""), "the commands")
    has(done.stdout, "  README.md\n")
    equal(up.s3().get("demo", "README.md").body.decode(), readme, "the object")


# ---- cp and cat ----

def trees_make_a_round_trip(world):
    sh = Shell(world)
    files = {"empty": b"", "a b+c%20?#&<é>": b"1", "deep/er/\x1b[2J\n": b"2", "n" * 255: b"3", "exact": LARGE[:PART], "large": LARGE}
    for name, data in files.items():
        sh.write(f"in/{name}", data)
    sh.run("mkdir in/hollow; ln -s . in/loop; mkfifo in/pipe; ln -s in link")
    totals = {"copied": 7, "bytes": sum(map(len, files.values())), "failed": 0, "skipped": 0, "unverified": 0}
    equal(sh.json(f"{CP} -r link/ s3://box/tree", says=["loop: skipped", "pipe: skipped"]), totals | {"skipped": 2}, "upload")
    for name, data in files.items():
        answer = sh.s3.get("box", f"tree/{name}")
        true(answer.body == data, name)
        equal(answer.headers["etag"].endswith('-3"'), name == "large", f"multipart for {name}")
    sh.put("tree2/other")
    equal(sh.json(f"{CP} -r s3://box/tree new/out --parallel 2"), totals, "download")
    sh.run("rm in/loop in/pipe; diff -r in new/out")
    sh.write(os.fsdecode(b"in/deep/\xff"))
    equal(sh.json("cairn cp -r in/deep s3://box", 1, ["\\xff", "UTF-8"])["copied"], 1, "the file next to one with a bad name")


def single_files_and_pipes(world):
    sh = Shell(world)
    sh.write("large", LARGE)
    for size in (0, PART, len(LARGE)):
        sh.run(f"head -c {size} large | {CP} - s3://box/piped; {CP} s3://box/piped - | cmp - <(head -c {size} large)")
    sh.run("env --default-signal cairn cat box/piped | true", 128 + signal.SIGPIPE)
    sh.run("cairn cat box/piped >/dev/full", 1, "No space left")
    sh.run("cairn ls box >/dev/full", 1, "cannot write")
    sh.write("a", b"one\ntwo\n")
    private = sh.write("b", b"three")
    equal(sh.on_terminal("cairn cp -q a b s3://box/d/ --content-type text/x-list --storage-class STANDARD_IA"), "", "--quiet")
    headers = sh.s3.get("box", "d/a").headers
    equal((headers["content-type"], headers["x-amz-storage-class"]), ("text/x-list", "STANDARD_IA"), "headers")
    equal(sh.run("{ read -r; cairn cp -q - s3://box/rest; } <a; cairn cat box/rest s3://box/d/b"), "two\nthree", "cat")
    sh.run("cairn cp s3://box/d/a s3://box/d/b both/; cmp a both/a; cmp b both/b")
    sh.run("chmod 640 b; ln -s b link; cairn cp s3://box/rest link")
    equal((private.read_bytes(), private.stat().st_mode & 0o777), (b"two\n", 0o640), "a replaced file")
    equal(sh.run("mkfifo pipe; cat pipe & cairn cp s3://box/rest pipe; wait"), "two\n", "a named pipe")


def descriptors_are_not_replaced(world):
    sh = Shell(world)
    sh.put("k")
    log = sh.write("log", b"old ")
    for destination in ("/dev/fd/1 >>log", "/dev/stderr 2>>log", "/dev/fd/7 7>>log", "/proc/self/fd/7 7>>log"):
        sh.run(f"cairn cp s3://box/k {destination}")
    equal(log.read_bytes(), b"old xxxx", "the file behind the descriptors")


def closed_streams_are_not_reused(world):
    sh = Shell(world)
    sh.put("k")
    sh.run("cairn cat box/k >&-", 1, "Bad file descriptor")
    sh.run("cairn cp - s3://box/k <&-", 1, "Bad file descriptor")
    equal(sh.run("cairn cat box/k <&- 2>&-"), "x", "the object")


def a_replaced_file_gains_no_readers(world):
    sh = Shell(world)
    sh.put("shared", "plain")
    shared, plain = sh.write("out/shared"), sh.write("out/plain")
    entries = ((0x01, 6, -1), (0x02, 6, os.getuid()), (0x04, 0, -1), (0x10, 6, -1), (0x20, 0, -1))  # owner, a user, group, mask, others
    acl, name = struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries), "system.posix_acl_access"
    try:
        os.setxattr(shared, name, acl)
    except OSError as error:
        raise NeedsPrivilege("the file system has no ACLs") from error
    sh.run("cairn cp s3://box/shared out")
    equal(os.getxattr(shared, name), acl, "the file's ACL")
    os.setxattr(plain.parent, "system.posix_acl_default", acl)
    sh.run("cairn cp s3://box/plain out")
    true(name not in os.listxattr(plain), "the file has inherited the folder's ACL")


def requests_run_in_parallel(world):
    sh = Shell(world)
    sh.write("large", LARGE)
    sh.run("mkdir in; echo 1 >in/small1; echo 2 >in/small2")
    pairs = []
    barrier = threading.Barrier(2, lambda: pairs.append(1), PATIENCE_SECONDS)

    def meet(request):
        if is_later_part(request) or "/small" in request.path:
            barrier.wait()
    via = relay(sh, meet)
    for arguments in ("large s3://box/", "s3://box/large back", "-r in s3://box/in", "-r s3://box/in out"):
        sh.run(f"{CP} {arguments} {via}")
    equal(len(pairs), 4, "pairs of simultaneous requests")
    sh.run("cmp large back; diff -r in out")


def memory_does_not_grow_with_the_object(world):
    sh = Shell(world)

    def peak_bytes(line):
        process = sh.start(f"bash -eo pipefail -c '{line}'")
        _, status, usage = os.wait4(process.pid, 0)
        equal(status, 0, line)
        return usage.ru_maxrss << 10
    copy = f"{CP} -q --parallel 1"
    small, large = (peak_bytes(f"head -c {size} /dev/zero | {copy} - s3://box/k; {copy} s3://box/k file; {copy} file s3://box/k")
                    for size in (4 * PART, 32 * PART))
    true(large - small < 10 * PART, f"peak memory grew from {small} to {large}")


def signals_leave_nothing_behind(world):
    sh = Shell(world)
    sh.write("large", LARGE)
    sh.put("large", data=LARGE)
    old = sh.write("old", b"old")

    def interrupt(arguments, number, is_moment):
        reached, sent = threading.Event(), threading.Event()

        def hold(request, headers, body):
            if is_moment(request):
                reached.set()
                sent.wait()
                if request.command != "POST":  # only CreateMultipartUpload is awaited
                    process.wait()
            return body
        process = sh.start(f"{CP} {arguments} {relay(sh, after=hold)}")
        true(reached.wait(PATIENCE_SECONDS), "the copy is under way")
        true(sh.uploads() or len(sh.files()) == 3, "there is something to clean up")
        process.send_signal(number)
        sent.set()
        equal(process.wait(PATIENCE_SECONDS), -number, "status")
        equal((sh.uploads(), sh.keys(), sh.files(), old.read_bytes()), ([], ["large"], ["large", "old"], b"old"), arguments)
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        interrupt("large s3://box/new", number, is_later_part)
        interrupt("s3://box/large old", number, is_later_part)
    interrupt("large s3://box/new", signal.SIGINT, lambda request: "uploads" in request.path)

    # Ctrl-C ends the producer too, and the error message meets a closed pipe.
    process = sh.start(f"{CP} - s3://box/new", stdin=subprocess.PIPE, stderr=subprocess.PIPE)
    process.stderr.close()
    process.stdin.write(LARGE[:PART])
    process.stdin.flush()
    until("the upload has begun", sh.uploads)
    process.send_signal(signal.SIGINT)
    process.stdin.close()
    equal((process.wait(PATIENCE_SECONDS), sh.uploads(), sh.keys()), (-signal.SIGINT, [], ["large"]), "an interrupted pipe")


def limits_leave_nothing_behind(world):
    sh = Shell(world)
    sh.write("large", LARGE)
    sh.put("large", data=LARGE)
    sh.run(f"ulimit -f 6000; {CP} s3://box/large copy", 1, "File too large")
    sh.run("cairn quota set bucket box --size 17MiB")
    sh.run(f"{CP} large s3://box/second", 1, "Quota")
    equal((sh.files(), sh.keys(), sh.uploads()), (["large"], ["large"], []), "what remains")


def a_full_disk_leaves_no_file(world):
    sh = Shell(world)
    sh.put("large", data=LARGE)
    mount = "mount -t tmpfs -o size=6m tmpfs small"
    if sh.run(f"mkdir small; unshare -rm {mount} || echo refused"):
        raise NeedsPrivilege("cannot mount a small file system")
    equal(sh.run(f"unshare -rm sh -c '{mount}; {CP} -r s3://box small; echo $?; ls -A small'", says="No space left"), "1\n", "output")


def keys_stay_inside_the_folder(world):
    sh = Shell(world)
    outside = sh.write("outside/file", b"untouched")
    sh.run("mkdir out; ln -s ../outside out/folder; ln -s ../outside/file out/file; ln -s ../outside/new out/dangling")
    refused = ["../x", "a/../../x", str(outside), "..", "a//b", "./c", "folder/file", "folder/sub/x", "file", "dangling", "data/",
               "n" * 256]
    sh.put(*refused, "..fine")
    sh.put("../marker/", data=b"")
    totals = sh.json("cairn cp -r s3://box out", 1, [f"s3://box/{key}: " for key in refused])
    equal((totals["copied"], totals["failed"]), (1, len(refused) + 1), "totals")
    sh.run("cairn cp s3://box/file out", 1, "symbolic link")
    sh.run("cairn cp s3://box/.. out/", 1, "not a safe path")
    equal(sorted(os.listdir(sh.home)), ["out", "outside"], "the parent folder")
    equal((os.listdir(outside.parent), outside.read_bytes()), (["file"], b"untouched"), "the links' target")
    sh.run("cairn cp s3://box/../x out/named; cmp out/named out/..fine")


def a_changing_source_fails(world):
    sh = Shell(world)
    for change in (damaged(LARGE), LARGE[:PART], LARGE + b"more"):
        os.utime(sh.write("large", LARGE), (1, 1))

        def rewrite(request, data=change):
            if "partNumber=2" in request.path:
                sh.write("large", data)
        sh.run(f"{CP} --parallel 1 large s3://box/ {relay(sh, rewrite)}", 1, "the file changed")
        equal((sh.keys(), sh.uploads()), ([], []), "the bucket")

    def overwrite(request):
        if is_later_part(request):
            sh.put("large", data=LARGE[::-1])
    sh.put("large", data=LARGE)
    sh.run(f"{CP} --parallel 1 s3://box/large copy {relay(sh, overwrite)}", 1, "the object changed")
    equal(sh.files(), ["large"], "files")


def put_in_parts(sh, key, parts, is_composite):
    upload = sh.s3.request("POST", f"/box/{key}", "uploads", headers={"x-amz-checksum-algorithm": "SHA256"} if is_composite else {})
    target, listed = f"uploadId={upload.value('UploadId')}", ""
    for number, part in enumerate(parts, 1):
        headers = {"x-amz-checksum-sha256": digest("sha256", part)} if is_composite else {}
        etag = sh.s3.request("PUT", f"/box/{key}", f"partNumber={number}&{target}", part, headers).headers["etag"]
        checksum = "".join(f"<ChecksumSHA256>{value}</ChecksumSHA256>" for value in headers.values())
        listed += f"<Part><PartNumber>{number}</PartNumber><ETag>{etag}</ETag>{checksum}</Part>"
    answer = sh.s3.request("POST", f"/box/{key}", target, f"<CompleteMultipartUpload>{listed}</CompleteMultipartUpload>".encode())
    equal(answer.status, 200, answer.body)


def damage_is_detected(world):
    sh = Shell(world)
    sh.write("large", LARGE)

    def damage_upload(request):
        if request.command == "PUT":
            request.body = damaged(request.body)
    for command in (CP, "cairn cp"):
        sh.run(f"{command} large s3://box/ {relay(sh, damage_upload)}", 1, "BadDigest")
    equal((sh.keys(), sh.uploads()), ([], []), "the bucket")

    put_in_parts(sh, "composite", [LARGE[:PART + 5], LARGE[PART + 5:], b""], is_composite=True)
    put_in_parts(sh, "parts", [LARGE[:PART], LARGE[PART:]], is_composite=False)
    sh.s3.request("PUT", "/box/sha1", body=LARGE, headers={"x-amz-checksum-sha1": digest("sha1", LARGE)})
    sh.run(f"cairn bucket etag box opaque; {CP} large s3://box/opaque")
    for name, algorithm in (("sse", "AES256"), ("kms", "aws:kms")):
        configure(sh, "/box", "encryption", "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>"
                  f"{algorithm}</SSEAlgorithm></ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>")
        sh.run(f"{CP} large s3://box/{name}")
    via = relay(sh, after=lambda request, headers, body: damaged(body))
    for key in ("composite", "parts", "sha1", "opaque", "sse", "kms"):
        sh.run(f"{CP} s3://box/{key} - | cmp - large")
        sh.run(f"{CP} s3://box/{key} copy {via}", 1, "does not match")
        equal(sh.run(f"cairn cat box/{key} {via}", 1, "does not match"), "", "output")
    equal(sh.files(), ["large"], "files")

    def drop_checksum(request, headers, body):
        del headers["x-amz-checksum-sha1"]
        return body
    has(sh.run(f"cairn cp s3://box/sha1 copy {relay(sh, after=drop_checksum)}"), "only the size was checked")


def failed_requests_are_repeated(world):
    sh = Shell(world)
    sh.write("large", LARGE)
    faults = {"uploads", "partNumber=2", "bytes=0-", f"bytes={PART}-"}

    def strikes(text):
        found = {fault for fault in faults.copy() if fault in text}
        faults.difference_update(found)
        return found
    via = relay(sh, lambda request: strikes(request.path) and (500, {}, b""),
                lambda request, headers, body: body[:1000] if strikes(request.headers.get("Range", "")) else body)
    sh.run(f"cat large | {CP} - s3://box/k {via}; {CP} s3://box/k - {via} | cmp - large")
    equal(faults, set(), "faults that were not injected")


def tls_and_another_region(world):
    cert, key = (os.path.join(world.base, name) for name in ("cert.pem", "key.pem"))
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-keyout", key, "-out", cert, "-subj", "/CN=tests",
                    "-addext", "subjectAltName=IP:127.0.0.1"], capture_output=True, check=True)
    sh = Shell(world, "--region", "eu-west-3", "--tls-cert", cert, "--tls-key", key)
    sh.write("in/large", LARGE)
    sh.write("in/small")
    sh.run(f"{CP} -r in s3://box; {CP} -r s3://box out; diff -r in out")
    has(sh.run("cairn share box/small"), ["https://", "eu-west-3"])
    # Under TSan, parsing the system's certificates can use up the three seconds in which the command looks for a cause.
    sh.env["SSL_CERT_FILE"] = cert
    sh.run(f"cairn ls --endpoint http://127.0.0.1:{sh.up.port}", 1, f"https://127.0.0.1:{sh.up.port}")
    sh.run('cairn ls box --endpoint "$CAIRN_ADMIN"', 1, "admin port")


# ---- ls, rm, share and buckets ----

def removal_takes_only_what_it_announced(world):
    sh = Shell(world)
    kept = ["photo", "photo.jpg", "photos2/a"]
    sh.put(*kept, "photo/", "photo/ a ", "photo/<&>", "photo/\x1b[2J\r\n", "photo/\uffff", "photo/sub/b")
    equal(sorted(sh.keys("box")), ["photo", "photo.jpg", "photo/", "photos2/"], "the top level")
    screen = sh.on_terminal("cairn ls s3://box/photo")
    has(screen, [" photo\r", "photo/\\x1b[2J\\x0d\\x0a", "photo/sub/\r"])
    true("\x1b" not in screen and "photos2" not in screen, screen)
    sh.run("echo y | cairn rm -r s3://box/photo", 2, ["6 objects (6 B) under s3://box/photo/", "--yes"])
    sh.on_terminal("cairn rm -r s3://box/photo", lambda: "", 1)
    equal(len(sh.keys()), 9, "objects after two refusals")

    def add_and_agree():
        sh.put("photo/\ufffd")
        return "yes"
    has(sh.on_terminal("cairn rm -r s3://box/photo", add_and_agree), "Removed 6 objects")
    equal(sh.keys(), sorted([*kept, "photo/\ufffd"]), "objects")


def listings_have_several_pages(world):
    sh = Shell(world)
    names = [f"a +%{number:04}" for number in range(1003)]
    for name in names:
        sh.write(f"in/{name}")
    sh.run("cairn bucket create many --versioning; ulimit -n 128; cairn cp -r in s3://many")
    equal(sh.keys("many"), names, "keys")
    equal(sh.json("cairn rm -r many --yes"), {"removed": 1003, "failed": 0, "delete_markers": 1003, "versions": False}, "rm")
    sh.run("cairn bucket delete many --yes", 1, "--force")
    sh.run("cairn bucket delete many --force", 2, ["2006 object versions", "--yes"])
    equal(sh.s3.request("POST", "/many/unfinished", "uploads").status, 200, "an upload")
    equal(sh.json("cairn bucket delete s3://many/ --force --yes"), {"bucket": "many", "removed": 2006}, "bucket delete")


def versions_and_locks(world):
    sh = Shell(world)
    equal(sh.json("cairn bucket create safe --object-lock"), {"bucket": "safe", "versioning": True, "object_lock": True}, "create")
    sh.run("for text in one two; do printf $text | cairn cp - s3://safe/k; done; cairn cp - s3://safe/k2; cairn rm safe/k")
    entries = sh.json("cairn ls --versions safe/k")["entries"]
    equal([(entry["type"], entry["latest"]) for entry in entries], [("delete-marker", True), ("object", False), ("object", False)], "ls")
    marker, _, first = (entry["version_id"] for entry in entries)
    sh.run("cairn cat safe/k", 1, "NoSuchKey")
    equal(sh.run(f"cairn cat safe/k --version-id={first}; cairn cp s3://safe/k - --version-id={first}"), "oneone", "an old version")
    equal(fetch(sh.json(f"cairn share safe/k --version-id={first}")["url"])[0], b"one", "its link")
    sh.run(f"cairn rm safe/k --version-id={marker}")
    equal(sh.run("cairn cat safe/k"), "two", "without the marker")
    configure(sh, "/safe/k", f"legal-hold&versionId={first}", "<LegalHold><Status>ON</Status></LegalHold>")
    sh.run(f"cairn rm safe/k --version-id={first}", 1, "lock")
    totals = sh.json("cairn rm safe/k --all-versions --yes", 1, "lock")
    equal((totals["removed"], totals["failed"], sh.keys("safe --versions")), (1, 1, ["k", "k2"]), "--all-versions")
    sh.run("cairn bucket delete safe --force --yes", 1, "could not be removed")
    equal(sh.run("cairn cat safe/k"), "one", "the locked version")


def a_protected_bucket_is_not_emptied(world):
    sh = Shell(world)
    acme = sh.json("cairn account create acme")
    sh.run("cairn bucket create kept; cairn cp - s3://kept/k", user=acme)
    guard = {"Effect": "Deny", "Principal": "*", "Action": "s3:DeleteBucket", "Resource": "arn:aws:s3:::kept"}
    configure(sh, "/kept", "policy", json.dumps({"Statement": [guard]}))
    sh.run("cairn bucket delete kept --force --yes", 1, "AccessDenied", user=acme)
    equal(sh.keys("kept"), ["k"], "objects")


def links_with_temporary_keys(world):
    sh = Shell(world)
    sh.put("a b+c?é", data=b"")
    session = query(sh.s3, "sts", Action="GetSessionToken")
    sh.env |= {"CAIRN_ACCESS_KEY": session.value("AccessKeyId"), "CAIRN_SECRET_KEY": session.value("SecretAccessKey"),
               "CAIRN_SESSION_TOKEN": session.value("SessionToken")}
    equal(fetch(sh.json("cairn share 'box/a b+c?é'", says=["temporary", "only on this machine"])["url"])[0], b"", "the link")


def mistakes_are_named(world):
    sh = Shell(world)
    sh.write("d/f")
    sh.put("d/k")
    usage = {"cp d/f": "missing", "cp d/f g": "s3://", "cp s3://box/d/k s3://box/d/": "same object", "cp d s3://box": "-r",
             "cp s3://box/d/ .": "-r", "cp - s3://box/": "no name", "cp a b s3://box/k": "slash", "cp d/f f s3://box": "overwrite",
             "cp -r d d s3://box": "one source", "cp -r s3://box -": "folder", "cp -r s3://box ''": "empty",
             "cp d/f s3://box --parallel 0": "1 to 64", "cp d/f s3://box --part-size 1MiB": "5MiB", "cp s3://box/d/k - --json": "--json",
             "cp d/f s3://box --version-id v": "one object", "cp s3://box/d/k . --content-type t": "downloads", "cat box": "is a bucket",
             "cp d/f s3://box/.": "literally", "cp -r d s3://box/./": "literally", "cp d/f s3://box//d/": "literally",
             "cp s3://box/d/k S3://box/j": "looks like a URL", "cp s3://box/d/k s3:/box/j": "looks like a URL",
             "cp s3://box/d/k g --version-id ''": "empty", "cat box/d/k --version-id ''": "empty", "share box/d/k --version-id ''": "empty",
             "ls -r": "need a bucket", "rm s3://box": "is a bucket", "rm box/d/k --version-id ''": "empty",
             "rm -r box/d --version-id v": "one version",
             "share box/d/k --expires 8d": "7d", "bucket create Box": "lowercase", "bucket delete s3://box/d --force --yes": "bucket",
             "bucket allow box --user app": "--read", "lifecycle add box": "needs", "lifecycle add box --expire 36h": "days",
             "lifecycle add box --expire 1d --prefix ''": "--prefix", "lifecycle add box --transition 30d": "together",
             "event add box --target t --events made": "put, delete"}
    failures = {"cp none s3://box": "No such file", "cp d/f s3://none": "NoSuchBucket", "cp s3://box/none g": "NoSuchKey",
                "cp -r s3://box/none g": "no objects", "ls box/none": "no object", "rm box/d": "add -r",
                "rm -r box/d/k --yes": "no objects",
                "rm box/d/k --version-id v": "no such version", "share box/none": "NoSuchKey", "bucket create box": "already exists",
                "bucket delete none --yes": "NoSuchBucket", "bucket allow none --user app --read": "none",
                "bucket deny box --user app": "no user", "lifecycle remove box r": "no rule", "event add box --target absent": "absent"}
    for code, lines in ((2, usage), (1, failures)):
        for line, words in lines.items():
            equal(sh.run(f"cairn {line}", code, words), "", line)
    equal((sh.keys(), os.listdir(sh.home)), (["d/k"], ["d"]), "afterwards")


# ---- rights and rules ----

def rights_of(sh, user, bucket="box"):
    equal(sh.s3.put(bucket, "probe", b"x").status, 200, "PUT by root")
    client = sh.up.s3(user["access_key"], user["secret_key"])
    return client.get(bucket, "probe").status, client.put(bucket, "written", b"x").status


def allow_and_deny(world):
    sh = Shell(world)
    sh.write("large", LARGE)
    own = {"Sid": "Own", "Effect": "Deny", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::box/<Code>é</Code>"}
    configure(sh, "/box", "policy", json.dumps({"Statement": own}))
    app = sh.json("cairn bucket allow s3://box --user app --write")
    equal(rights_of(sh, app), (403, 200), "--write")
    sh.run(f"{CP} large s3://box; cairn rm box/large", user=app)
    for _ in range(2):
        again = sh.json("cairn bucket allow box --user app --read")
        equal((again["created"], "secret_key" in again, again["read"], again["write"]), (False, False, True, True), "a second right")
    equal(len(json.loads(sh.s3.request("GET", "/box", "policy").body)["Statement"]), 3, "statements")
    sh.run(f"{CP} large s3://box/d/; {CP} -r s3://box/d out; cairn share box/d/large; cairn rm -r box/d --yes", user=app)
    sh.run("cairn bucket create other")
    equal(rights_of(sh, app, "other"), (403, 403), "another bucket")
    sh.run("cairn ls", 1, "cairn ls s3://BUCKET", user=app)
    sh.run("cairn lifecycle add box --expire 1d", 1, "AccessDenied", user=app)
    sh.run("cairn bucket allow other --user app --read", 1, "denied", user=app)
    sh.run("cairn bucket delete box --force --yes", 1, user=app)
    equal(sh.keys(), ["probe", "written"], "objects after a refused deletion")
    sh.run("cairn bucket deny box --user app --write")
    equal(rights_of(sh, app), (200, 403), "after deny --write")
    sh.run("cairn bucket deny box --user app; cairn bucket deny box --user app")
    equal(rights_of(sh, app), (403, 403), "after deny")
    equal(json.loads(sh.s3.request("GET", "/box", "policy").body), {"Statement": [own]}, "the policy")
    sh.run("cairn policy attach readonly --user app")
    sh.run("cairn bucket deny box --user app", 1, "another policy still lets the user read")


def rights_do_not_pass_to_reused_names(world):
    sh = Shell(world)
    sh.run("for name in app gone; do cairn bucket allow box --user $name --read --write; cairn user delete $name; done")
    app = sh.json("cairn bucket allow box --user app --read")
    equal(rights_of(sh, app), (200, 403), "a new user with an old name")
    sh.run("cairn bucket delete box --force --yes; cairn bucket create box")
    equal(rights_of(sh, app), (403, 403), "a new bucket with an old name")
    refusal = (400, {}, b"<Error><Code>MalformedPolicy</Code><Message>mock</Message></Error>")
    via = relay(sh, lambda request: request.command == "PUT" and refusal)
    sh.run(f'cairn bucket allow box --user late --read {via} --admin "$CAIRN_ADMIN"', 1, "MalformedPolicy")
    true(sh.json("cairn bucket allow box --user late --read")["created"], "the second attempt prints keys")


def statement(effect, user, action, **more):
    return {"Effect": effect, "Principal": {"AWS": user}, "Action": action, "Resource": ["arn:aws:s3:::box", "arn:aws:s3:::box/*"], **more}


def a_new_user_inherits_no_statement(world):
    sh = Shell(world)
    for shape in (str, lambda arn: [arn]):
        sh.run("cairn bucket allow box --user app --read")
        old = statement("Allow", shape(sh.json("cairn user show app")["arn"]), "s3:*")
        configure(sh, "/box", "policy", json.dumps({"Statement": [old]}))
        sh.run("cairn user delete app")
        sh.run("cairn bucket allow box --user app --read", 1, "an earlier user")
        sh.run("cairn user show app", 1)
        sh.s3.request("DELETE", "/box", "policy")


def similar_statements_are_kept(world):
    sh = Shell(world)
    sh.run("cairn bucket allow box --user app --read")
    app = sh.json("cairn user show app")
    own = [statement("Deny", app["arn"], "s3:GetObject", Sid=f"CairnAllowRead{app['user_id']}Except"),
           statement("Allow", app["arn"], "s3:PutObjectAcl", Sid="CairnAllowWriteAcls")]
    configure(sh, "/box", "policy", json.dumps({"Statement": own}))
    sh.run("cairn bucket allow box --user other --read; cairn bucket deny box --user other")
    answer = sh.s3.request("GET", "/box", "policy")
    equal(answer.status, 200, "GetBucketPolicy")
    equal(json.loads(answer.body)["Statement"], own, "statements")


def deny_reports_listing_and_deleting(world):
    sh = Shell(world)
    sh.run("cairn bucket allow box --user app --read")
    arn = sh.json("cairn user show app")["arn"]
    for action, right, other in (("s3:ListBucket", "--read", "--write"), ("s3:DeleteObject", "--write", "--read")):
        configure(sh, "/box", "policy", json.dumps({"Statement": [statement("Allow", arn, action)]}))
        sh.run(f"cairn bucket deny box --user app {right}", 1, action)
        sh.run(f"cairn bucket deny box --user app {other}")


def allow_stays_within_the_account(world):
    sh = Shell(world)
    acme = sh.json("cairn account create acme")
    sh.run("cairn bucket create theirs", user=acme)
    sh.run("cairn bucket create box", 1, "already exists", user=acme)
    app = sh.json("cairn bucket allow theirs --user app --read --write")
    equal(sh.json("cairn user show app")["account"], acme["account"], "the account")
    equal(sh.run("printf x | cairn cp -q - s3://theirs/k; cairn cat theirs/k", user=app), "x", "the tenant's bucket")
    sh.run("cairn bucket allow box --user app --read", 1, "another account")
    equal(rights_of(sh, app), (403, 403), "root's bucket")
    query(sh.up.s3(acme["access_key"], acme["secret_key"]), "iam", Action="CreateUser", UserName="dev", Path="/team/")
    sh.run("cairn user create dev; cairn bucket allow theirs --user dev --read")
    dev = sh.json("cairn bucket allow theirs --user dev --write")
    equal((dev["user"], dev["read"], dev["write"]), (f"{acme['account']}/dev", True, True), "the tenant's own user")


def add_and_remove(sh, topic, setting, options):
    """Returns the document with the new rule, having checked that the others did not change."""
    before = sh.s3.request("GET", "/box", setting).body
    first, second = (sh.json(f"cairn {topic} add box {options}") for _ in range(2))
    equal((first["result"], second["result"]), ("added", "unchanged"), "the same rule twice")
    sh.run(f"cairn {topic} add box {options} --id old", 1, "a different rule")
    extended = sh.s3.request("GET", "/box", setting).body.decode()
    sh.run(f"cairn {topic} remove box {first['id']}")
    equal(sh.s3.request("GET", "/box", setting).body, before, "the other rules")
    return extended


def lifecycle_rules_keep_the_others(world):
    sh = Shell(world)
    minimum = "x-amz-transition-default-minimum-object-size"
    for selector in ("<Prefix>legacy/</Prefix>", "<Filter><And><Prefix> a&amp;&#13;</Prefix><Tag><Key>k</Key><Value></Value></Tag>"
                     "<ObjectSizeLessThan>9</ObjectSizeLessThan></And></Filter>"):
        configure(sh, "/box", "lifecycle", f"<LifecycleConfiguration><Rule><ID>old</ID>{selector}<Status>Disabled</Status><Expiration>"
                  "<Date>2090-01-01T00:00:00Z</Date></Expiration></Rule></LifecycleConfiguration>", {minimum: "varies_by_storage_class"})
        extended = add_and_remove(sh, "lifecycle", "lifecycle", "--prefix 'l<g/' --expire 90d --expire-noncurrent 48h --abort-uploads 7d "
                                  "--transition 30d --storage-class STANDARD_IA")
        has(extended, ["<Prefix>l&lt;g/<", "<Expiration><Days>90<", "<NoncurrentDays>2<", "<DaysAfterInitiation>7<",
                       "<Days>30</Days><StorageClass>STANDARD_IA<"])
    equal(sh.s3.request("GET", "/box", "lifecycle").headers[minimum], "varies_by_storage_class", minimum)
    equal([rule["id"] for rule in sh.json("cairn lifecycle list box")["rules"]], ["old"], "rules")
    sh.run("cairn lifecycle remove box old")
    equal(sh.json("cairn lifecycle list box"), {"bucket": "box", "rules": []}, "after the last rule")


def event_rules_keep_the_others(world):
    sh = Shell(world)
    received = []

    def receive(request):
        received.extend((record["eventName"], record["s3"]["object"]["key"]) for record in json.loads(request.body).get("Records", []))
        return 200, {}, b""
    sh.run(f"cairn target add hook webhook {serve(receive)} parallel=1")
    configure(sh, "/box", "notification", "<NotificationConfiguration><TopicConfiguration><Id>old</Id><Topic>arn:aws:sns:::hook</Topic>"
              "<Event>s3:ObjectTagging:*</Event></TopicConfiguration></NotificationConfiguration>")
    extended = add_and_remove(sh, "event", "notification", "--target arn:cairn:sqs::hook:webhook --events get,s3:ObjectAcl:Put --prefix p")
    has(extended, ["s3:ObjectAccessed:*", "s3:ObjectAcl:Put"])
    sh.run("cairn event add box --id new --target hook --prefix a --suffix .jpg")
    sh.run("cairn event add box --target hook", 1, "overlap")
    sh.put("a.png", "b.jpg", "a.jpg")
    sh.run("cairn rm box/a.jpg")
    until("the last event", lambda: ("ObjectRemoved:Delete", "a.jpg") in received)
    equal(set(received), {("ObjectCreated:Put", "a.jpg"), ("ObjectRemoved:Delete", "a.jpg")}, "events")
    sh.run("cairn target remove hook --force; cairn event remove box new; cairn event remove box old")
    equal(sh.json("cairn event list box")["rules"], [], "after the last rule")


CASES = {case.__name__: case for case in (
    the_page_works_as_typed, trees_make_a_round_trip, single_files_and_pipes, requests_run_in_parallel,
    memory_does_not_grow_with_the_object, signals_leave_nothing_behind, limits_leave_nothing_behind, a_full_disk_leaves_no_file,
    keys_stay_inside_the_folder, a_changing_source_fails, damage_is_detected, failed_requests_are_repeated, tls_and_another_region,
    removal_takes_only_what_it_announced, listings_have_several_pages, versions_and_locks, links_with_temporary_keys, mistakes_are_named,
    allow_and_deny, rights_do_not_pass_to_reused_names, allow_stays_within_the_account, lifecycle_rules_keep_the_others,
    event_rules_keep_the_others, the_readme_works_as_typed, descriptors_are_not_replaced, closed_streams_are_not_reused,
    a_replaced_file_gains_no_readers, a_protected_bucket_is_not_emptied, a_new_user_inherits_no_statement, similar_statements_are_kept,
    deny_reports_listing_and_deleting)}

if __name__ == "__main__":
    run_cases("objects", CASES)
