#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""`cairn mv`, and `cairn cp` within the store, against a real server. relay() is a mock of the network.

    tests/cli/object_moves.py [CASE...]
"""
import itertools
import json
import os
import signal
import subprocess
import threading
import time
from collections.abc import Callable
from typing import Any

from tests.cli.objects_world import AWKWARD, LARGE, PART, Shell, as_each_role, configure, digest, relay
from tests.harness.manual import blocks
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.waiting import PATIENCE_SECONDS, until

MV = "cairn mv --part-size 5MiB"
CP = "cairn cp --part-size 5MiB"
SSE = "x-amz-server-side-encryption"
TREE = {name: name.encode() for name in AWKWARD} | {"empty": b"", "hollow/": b"", "large": LARGE}
# The source and the destination of each kind of move.
ROUTES = [("s3://box/from/", "s3://box/to/"), ("s3://box/from/", "s3://other/to/"), ("s3://box/from/", "to/"), ("from/", "s3://box/to/")]
DESCRIBED = {"content-type": "text/x-list", "cache-control": "max-age=7", "content-disposition": "inline", "content-language": "de",
             "content-encoding": "br", "expires": "Thu, 01 Jan 2099 00:00:00 GMT", "x-amz-website-redirect-location": "/new",
             "x-amz-meta-plain": "a: b", "x-amz-meta-name": "=?UTF-8?B?w6k=?=", "x-amz-tagging": "a%20b=c%2Bd&none="}


def two_buckets(world: Any, *options: str) -> Shell:
    sh = Shell(world, *options)
    sh.run("cairn bucket create other")
    return sh


def fill(sh: Shell, place: str, files: dict[str, bytes], headers: dict[str, str] | None = None) -> None:
    """A large object is stored in parts."""
    for name, data in files.items():
        if not place.startswith("s3://"):
            sh.write(place + name, data)
            continue
        bucket, key = (place.removeprefix("s3://") + name).split("/", 1)
        if len(data) > PART:
            equal(sh.s3.multipart_put(bucket, key, [data[:PART + 1], data[PART + 1:]], headers).status, 200, key)
        else:
            sh.store(f"{bucket}/", {key: data}, headers)


def held(sh: Shell, place: str) -> dict[str, bytes]:
    if place.startswith("s3://"):
        return sh.contents(place.removeprefix("s3://"))
    names = [name for name in sh.files() if name.startswith(place) and ".cairn-" not in name]
    return {name.removeprefix(place): (sh.home / name).read_bytes() for name in names}


def clear(sh: Shell) -> None:
    sh.run("rm -rf from to; cairn rm -ry box; cairn rm -ry other")


def reasons(totals: dict[str, Any]) -> dict[str, str]:
    return {entry["source"].rsplit("/", 1)[-1]: entry["reason"] for entry in totals["not_moved"]}


def the_page_works_as_typed(world: Any) -> None:
    sh = Shell(world)
    sh.run("cairn bucket create photos; cairn bucket create archive; cairn cp - s3://photos/2026/a.jpg")
    has(sh.type_blocks(blocks("docs/reference/quick-start.md", "Files")), ["Removed 1 object", "image/jpeg"])
    equal((sh.keys("-r photos"), sh.keys("-r archive"), sh.files()), (["2026/a.jpg", "best/beach.jpg"], [], []), "afterwards")


def trees_move_every_way(world: Any) -> None:
    sh = Shell(world)
    totals = {"moved": len(TREE), "bytes": sum(map(len, TREE.values())), "failed": 0, "unverified": 0, "not_moved": [],
              "not_moved_truncated": False}
    for first, second in as_each_role(sh):
        sh.store(f"{first}a/", TREE)
        sh.store(first, {"a2/stays": b"x"})
        for source, destination in itertools.pairwise([f"s3://{first}a", f"s3://{first}b/", f"s3://{second}c", "local", f"s3://{first}d"]):
            equal(sh.json(f"{MV} -r {source} {destination}"), totals, f"{source} to {destination}")
        equal(sh.json(f"{CP} -r s3://{first}d s3://{second}")["copied"], len(TREE), "copied")
        true(sh.contents(first) == {f"d/{name}": data for name, data in TREE.items()} | {"a2/stays": b"x"}, "the first place")
        true(sh.contents(second) == TREE, "the second place")
        equal(os.listdir(sh.home), [], "local files")
        has(sh.run(f"cairn mv s3://{second}empty s3://{second}-rf s3://{second}sub/"), "Moved 2 files, 3 B")
        equal(sh.run(f"cairn mv -q s3://{second}sub/-rf s3://{second}named; cairn cat {second}named"), "-rf", "one object")
        sh.run(f"cairn mv s3://{second}sub s3://{second}new", 1, "add -r")
    sh.run(f"cairn mv -r s3://{first}d s3://team1/home/bob", 1, ["not moved", "AccessDenied"])
    sh.run(f"cairn mv -r s3://{first}d s3://box", 1, ["not moved", "AccessDenied"])
    true(sh.contents(f"{first}d/") == TREE, "after moves without the right")


def a_move_overwrites_nothing_unasked(world: Any) -> None:
    sh = two_buckets(world)
    new, old = {"free": b"1", "small": b"2", "large": LARGE}, {"small": b"old", "large": b"old"}
    for source, destination in ROUTES:
        fill(sh, source, new)
        fill(sh, destination, old)
        totals = sh.json(f"{MV} -r {source} {destination}", 1, [f"not moved: {source}small: ", "--overwrite"])
        equal((totals["moved"], set(reasons(totals)), totals["not_moved_truncated"]), (1, set(old), False), destination)
        true(held(sh, destination) == old | {"free": b"1"} and held(sh, source) == {name: new[name] for name in old}, destination)
        sh.run(f"{MV} -r {source} {destination} --overwrite")
        true(held(sh, destination) == new and not held(sh, source) and not sh.uploads(), f"{destination} with --overwrite")
        clear(sh)


def a_name_that_is_taken_meanwhile_is_kept(world: Any) -> None:
    sh = two_buckets(world)
    for (source, destination), data in itertools.product(ROUTES, (b"new", LARGE)):
        if destination == "to/" and data != LARGE:  # it has no request between opening the file and committing it
            continue
        fill(sh, source, {"k": data})

        def take(request: Any, place: str = destination) -> None:
            if "If-None-Match" in request.headers or request.headers.get("Range", "").startswith(f"bytes={2 * PART}"):
                fill(sh, place, {"k": b"theirs"})
        sh.run(f"{MV} {source}k {destination} {relay(sh, take)}", 1, "already exists")
        true(held(sh, source) == {"k": data} and held(sh, destination) == {"k": b"theirs"} and not sh.uploads(), destination)
        clear(sh)


def a_source_that_changes_is_kept(world: Any) -> None:
    sh = two_buckets(world)
    moments: list[tuple[tuple[str, str], bytes, Callable[[Any], Any]]] = [
        (ROUTES[1], b"old", lambda request: "x-amz-copy-source" in request.headers),
        (ROUTES[1], LARGE, lambda request: "partNumber=2" in request.path),
        (ROUTES[1], b"old", lambda request: request.command == "DELETE"),
        (ROUTES[2], b"old", lambda request: request.command == "DELETE"),
        (ROUTES[2], b"", lambda request: request.command == "DELETE"),
        (ROUTES[3], b"old", lambda request: request.command == "PUT"),
        (ROUTES[3], b"", lambda request: request.command == "PUT"),
        (ROUTES[3], LARGE, lambda request: "uploadId" in request.path and request.command == "POST")]
    for (source, destination), data, is_moment in moments:
        fill(sh, source, {"k": data})

        def change(request: Any, place: str = source, is_moment: Callable[[Any], Any] = is_moment) -> None:
            if is_moment(request):
                if place == "from/":  # as an editor saves
                    os.replace(sh.write("saved", b"new"), sh.home / "from/k")
                else:
                    fill(sh, place, {"k": b"new"})
        sh.run(f"{MV} --parallel 1 {source}k {destination} {relay(sh, change)}", 1, "changed")
        true(held(sh, source) == {"k": b"new"} and held(sh, destination) in ({}, {"k": data}), f"{source} to {destination}")
        clear(sh)

    sh.put("k")
    first_second = int(time.time())
    until("a new second", lambda: int(time.time()) > first_second)

    def describe(request: Any) -> None:
        if request.command == "DELETE":
            sh.store("box/", {"k": b"x"}, {"x-amz-meta-note": "new"})
    sh.run(f"cairn mv s3://box/k s3://other {relay(sh, describe)}", 1, "changed")
    equal(sh.s3.stat("box", "k").headers["x-amz-meta-note"], "new", "metadata that changed with the same ETag")


def a_kill_after_any_request_loses_nothing(world: Any) -> None:
    sh = two_buckets(world)
    files = {"small": b"1", "large": LARGE}

    def finishes(source: str, destination: str, number: int, last: int) -> bool:
        counter, started = itertools.count(1), threading.Event()

        def stop(request: Any, headers: Any, body: bytes) -> bytes:
            if next(counter) == last:
                started.wait()
                process.send_signal(number)
            return body
        process = sh.start(f"{MV} -rq --parallel 1 {source} {destination} {relay(sh, after=stop)}", stderr=subprocess.PIPE, text=True)
        started.set()
        said = process.communicate(timeout=PATIENCE_SECONDS)[1]
        true(process.returncode in (0, -number), said)
        left, arrived = held(sh, source), held(sh, destination)
        true(left | arrived == files and arrived | left == files, f"{destination} after request {last}")
        if number == signal.SIGINT:
            has(said, [f"not moved: {source}{name}: " for name in left])
        if left:
            sh.run(f"{MV} -r {source} {destination} --overwrite")
        true(held(sh, destination) == files and not held(sh, source), "after the second run")
        return process.returncode == 0

    for (source, destination), number in itertools.product(ROUTES, (signal.SIGKILL, signal.SIGINT)):
        for last in itertools.count(1):
            clear(sh)
            fill(sh, source, files)
            if finishes(source, destination, number, last):
                true(last > 3, "the move was interrupted at several steps")
                break


def a_lost_answer_loses_nothing(world: Any) -> None:
    sh = two_buckets(world)
    for (source, destination), method, code in ((ROUTES[0], "PUT", 0), (ROUTES[1], "DELETE", 0), (ROUTES[1], "PUT", 1)):
        fill(sh, source, {"k": b"1"})
        lost: list[str] = []

        def lose(request: Any, headers: Any, body: bytes, method: str = method, lost: list[str] = lost) -> bytes:
            if request.command == method and not lost:
                lost.append(request.path)
                raise ConnectionResetError
            return body
        sh.run(f"cairn mv {source}k {destination} {relay(sh, after=lose)}", code)
        equal((len(lost), held(sh, destination), held(sh, source)), (1, {"k": b"1"}, {"k": b"1"} if code else {}), method)
        clear(sh)


def a_stopped_move_says_that_its_list_is_cut(world: Any) -> None:
    sh = Shell(world)
    for number in range(1100):
        sh.write(f"from/{number}")
    totals = sh.json("cairn mv -r from s3://absent", 1, ["NoSuchBucket", "the rest was not moved"])
    equal((totals["moved"], totals["not_moved_truncated"], len(sh.files())), (0, True, 1100), "totals")
    true(1000 <= len(totals["not_moved"]) < 1100, "the listed files")


def locks_quotas_and_rights_stop_single_files(world: Any) -> None:
    sh = two_buckets(world)
    sh.run("cairn bucket create safe --object-lock")
    summed = {"content-md5": digest("md5", b"x")}
    sh.store("safe/d/", {"held": b"x"}, summed | {"x-amz-object-lock-legal-hold": "ON"})
    sh.store("safe/d/", {"kept": b"x"},
             summed | {"x-amz-object-lock-mode": "COMPLIANCE", "x-amz-object-lock-retain-until-date": "2099-01-01T00:00:00Z"})
    for destination in ("s3://safe/new/", "s3://box/new/", "new/"):
        sh.store("safe/d/", {"free": b"x"})
        totals = sh.json(f"cairn mv -r s3://safe/d {destination}", 1, ["locked by a hold", "locked until 2099"])
        equal((set(reasons(totals)), held(sh, destination), sh.keys("safe/d/")), ({"held", "kept"}, {"free": b"x"}, ["d/held", "d/kept"]),
              destination)
    equal(sh.keys("--versions safe/d/free"), ["d/free"] * 6, "the versions and markers under the old name")

    sh.run("cairn quota set bucket other --size 7MiB")
    for source in ("s3://box/from/", "from/"):
        fill(sh, source, {"large": LARGE, "small": b"1"})
        totals = sh.json(f"{MV} -r {source} s3://other --overwrite --parallel 1", 1, "Quota")
        true(list(reasons(totals)) == ["large"] and held(sh, source) == {"large": LARGE}, source)
        equal((sh.keys("other"), sh.s3.request("GET", "/other", "uploads").values("UploadId")), (["small"], []), "the full bucket")
    sh.run("cairn quota set bucket box --size 1; cairn mv s3://box/from/large s3://box/renamed")

    reader = sh.json("cairn bucket allow box --user reader --read")
    sh.run("cairn mv s3://box/new/free copy", 1, "copied, but cannot be removed", user=reader)
    equal(sh.run("cat copy; cairn cat box/new/free"), "xx", "both")


def folders_merge_and_never_enter_themselves(world: Any) -> None:
    sh = two_buckets(world)
    sh.store("box/", {"a/": b"", "a/x": b"outer", "a/a/x": b"inner", "a/sub/": b"", "sub/": b""})
    before = sh.contents("box/")
    for command, arguments in itertools.product(("cp", "mv"), ("a s3://box/a", "a/ s3://box/a/b", " s3://box/b", " s3://box")):
        sh.run(f"cairn {command} -r s3://box/{arguments}", 2, "into itself")
    equal(sh.contents("box/"), before, "after the refusals")
    sh.run("cairn mv -r s3://box/a s3://box", 1, "not moved: s3://box/a/a/x: its new key would be inside the source")
    equal(sh.contents("box/"), {"x": b"outer", "a/a/x": b"inner", "sub/": b""}, "a move upwards")
    sh.run("cairn mv -r s3://box/a s3://box/ab; mkdir -p from/sub; cairn mv -r from/ s3://box; test ! -e from")
    equal(sh.keys(), ["ab/a/x", "sub/", "x"], "a name that only begins like the folder")


def local_oddities_stay(world: Any) -> None:
    sh = Shell(world)
    sh.write("from/d/file")
    sh.write(os.fsdecode(b"from/\xff"))
    outside = sh.write("outside/file")
    sh.run("ln -s ../outside from/link; mkfifo from/pipe; ln from/d/file from/d/twin")
    totals = sh.json("cairn mv -r from s3://box", 1)
    equal((set(reasons(totals)), sh.keys(), outside.exists()), ({"link", "pipe", "\\xff"}, ["d/file", "d/twin"], True), "the result")
    equal(len(os.listdir(sh.home / "from")), 3, "what remains")
    sh.put("d/../up", "d/data/")
    sh.run("cairn mv -r s3://box/d to", 1, ["not a safe path", "has data"])
    equal(sh.keys(), ["d/../up", "d/data/"], "keys that are not files")
    for line, words in {"- s3://box/k": "stream", "from/link s3://box": "symbolic link", "s3://box/k -": "standard output",
                        "s3://box/k /dev/null": "device", "outside/file b": "s3://", "s3://box/k s3://box/": "same object",
                        "s3://box/k s3://box/j --storage-class STANDARD_IA": "only renames",
                        "s3://box/k j --version-id v": "unknown option",
                        "outside/file s3://box --default-encryption": "within the store"}.items():
        sh.run(f"cairn mv {line}", 2, words)
    sh.run("cairn mv 's3://box/d/*' s3://box/e/", 1, "not wildcards")


def description_of(sh: Shell, url: str) -> dict[str, Any]:
    entry = sh.json(f"cairn stat {url}")["entries"][0]
    return {name: value for name, value in entry.items() if name not in ("url", "key", "modified", "etag", "checksums", "version_id")}


def copies_keep_metadata_and_tags(world: Any) -> None:
    sh = Shell(world, "--region", "eu-west-3")
    sh.s3.region = "eu-west-3"
    sh.run("cairn bucket create other --versioning")
    fill(sh, "s3://box/", {"small": b"1", "large": LARGE}, DESCRIBED)
    sent: list[int] = []

    def count(request: Any, headers: Any, body: bytes) -> bytes:
        sent.append(len(request.body) + len(body))
        return body
    for name in ("small", "large"):
        wanted = description_of(sh, f"box/{name}")
        equal((wanted["metadata"], wanted["tags"], len(wanted)), ({"plain": "a: b", "name": "é"}, {"a b": "c+d", "none": ""}, 11), name)
        sh.run(f"{CP} s3://box/{name} s3://other {relay(sh, after=count)}")
        equal(description_of(sh, f"other/{name}"), wanted, f"the copy of {name}")
        first = sh.json(f"cairn stat other/{name}")["entries"][0]["version_id"]
        sh.run(f"{MV} s3://box/{name} s3://other --overwrite --content-type a/b --storage-class STANDARD_IA")
        equal(description_of(sh, f"other/{name}"), wanted | {"content_type": "a/b", "storage_class": "STANDARD_IA"}, "with options")
        sh.run(f"cairn rm other/{name}; {CP} s3://other/{name} s3://other/{name} --version-id={first}")
        equal(description_of(sh, f"other/{name}"), wanted, "an old version that is current again")
    true(sum(sent) < 10_000 and sh.s3.get("other", "large").body == LARGE, "no data passes through the command")

    app = sh.json("cairn bucket allow other --user app --read --write")
    policy = json.loads(sh.s3.request("GET", "/other", "policy").body)
    policy["Statement"].append({"Effect": "Deny", "Principal": "*", "Action": "s3:GetObjectTagging", "Resource": "arn:aws:s3:::other/*"})
    configure(sh, "/other", "policy", json.dumps(policy))
    sh.run("cairn bucket allow box --user app --write")
    sh.run(f"{MV} s3://other/large s3://box", 1, "cannot read its tags", user=app)
    sh.run("cairn mv s3://other/small s3://box", 1, "AccessDenied", user=app)
    sh.run(f"{CP} s3://other/large s3://box", says="the copy has none", user=app)


def copies_stay_encrypted(world: Any) -> None:
    sh = two_buckets(world)
    own, default = (sh.json("cairn kms key create")["arn"] for _ in range(2))
    sh.run("cairn bucket create sealed")
    configure(sh, "/sealed", "encryption", "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>"
              f"aws:kms</SSEAlgorithm><KMSMasterKeyID>{default}</KMSMasterKeyID></ApplyServerSideEncryptionByDefault></Rule>"
              "</ServerSideEncryptionConfiguration>")
    files = {"small": b"1", "large": LARGE}

    def modes(place: str) -> set[tuple[str | None, str | None]]:
        true(sh.contents(place) == files, place)
        return {(entry.get("encryption"), entry.get("kms_key")) for entry in sh.json(f"cairn stat {place}small {place}large")["entries"]}
    for mode, key in ((None, None), ("AES256", None), ("aws:kms", own), ("aws:kms:dsse", own)):
        fill(sh, "s3://box/a/", files, {name: value for name, value in ((SSE, mode), (f"{SSE}-aws-kms-key-id", key)) if value})
        sh.run(f"{CP} -r s3://box/a s3://sealed; {CP} -r s3://box/a s3://other/plain --default-encryption")
        sh.run(f"{MV} -r s3://box/a s3://box/b; {MV} -r s3://box/b s3://other/kept --overwrite")
        equal([modes(place) for place in ("other/kept/", "other/plain/", "sealed/")],
              [{(mode, key)}, {(None, None)}, {("aws:kms", default)}], f"copies of {mode}")
    equal([sh.s3.request("GET", f"/{bucket}", "uploads").values("UploadId") for bucket in ("other", "sealed")], [[], []], "uploads")


def a_customer_key_allows_only_renames(world: Any) -> None:
    sh = two_buckets(world, "--trusted-proxies", "127.0.0.1")
    keyed = {f"{SSE}-customer-algorithm": "AES256", f"{SSE}-customer-key": "A" * 43 + "=",
             f"{SSE}-customer-key-md5": digest("md5", bytes(32)), "x-forwarded-proto": "https"}
    sh.store("box/", {"a": b"secret"}, keyed)
    for line in ("mv s3://box/a s3://other", "mv s3://box/a .", "stat box/a"):
        sh.run(f"cairn {line}", 1, "Server Side Encryption")
    sh.run("cairn mv s3://box/a s3://box/b")
    equal((sh.keys(), sh.s3.get("box", "b", keyed).body), (["b"], b"secret"), "the renamed object")


def an_object_in_too_many_pieces_is_copied(world: Any) -> None:
    """The refusal is a mock, because a real one takes an object of 1 TiB."""
    sh = Shell(world)
    fill(sh, "s3://box/", {"a": LARGE})
    refusal = b"<Error><Code>InvalidRequest</Code><Message>The object is in too many pieces to be renamed</Message></Error>"
    sh.run(f"{MV} s3://box/a s3://box/b {relay(sh, lambda request: 'renameObject' in request.path and (400, {}, refusal))}")
    true(sh.contents("box/") == {"b": LARGE}, "the object")


def parts_copy(sh: Shell, key: str, sources: list[tuple[str, int, int]]) -> None:
    """Makes an object of ranges of others, each given by its key, its first byte and its end."""
    upload = sh.s3.request("POST", f"/box/{key}", "uploads").value("UploadId")
    parts = ""
    for number, (source, first, end) in enumerate(sources, 1):
        headers = {"x-amz-copy-source": f"box/{source}", "x-amz-copy-source-range": f"bytes={first}-{end - 1}"}
        answer = sh.s3.request("PUT", f"/box/{key}", f"partNumber={number}&uploadId={upload}", headers=headers)
        equal(answer.status, 200, f"part {number} of {key}")
        parts += f"<Part><PartNumber>{number}</PartNumber><ETag>{answer.value('ETag')}</ETag></Part>"
    body = f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>".encode()
    equal(sh.s3.request("POST", f"/box/{key}", f"uploadId={upload}", body).status, 200, "CompleteMultipartUpload")


def a_source_with_more_references_than_a_copy_may_share(world: Any) -> None:
    """Each round repeats the object's tail, which doubles the number of its references to single bytes."""
    sh = Shell(world)
    data = LARGE[:PART] + b"!"
    sh.put("round0", data=data)
    for number in range(12):
        source = f"round{number}"
        tail = len(data) - PART
        parts_copy(sh, f"round{number + 1}", [(source, 0, len(data)), (source, PART, len(data))])
        data += data[-tail:]
        equal(sh.s3.request("PUT", "/box/copy", headers={"x-amz-copy-source": f"box/round{number + 1}"}).status, 200, "CopyObject")
        true(sh.s3.get("box", "copy").body == data, f"the copy with {2 * tail} single bytes")


def an_object_above_five_gibibytes(world: Any) -> None:
    """Its parts share the data of one small object, so it takes little space."""
    sh = two_buckets(world)
    piece = LARGE[:PART] * 13
    sh.put("piece", data=piece)
    upload = sh.s3.request("POST", "/box/huge", "uploads", headers={"x-amz-checksum-algorithm": "CRC64NVME"}).value("UploadId")
    parts = ""
    for number in range(1, 81):
        answer = sh.s3.request("PUT", "/box/huge", f"partNumber={number}&uploadId={upload}", headers={"x-amz-copy-source": "box/piece"})
        parts += f"<Part><PartNumber>{number}</PartNumber><ETag>{answer.value('ETag')}</ETag></Part>"
    body = f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>".encode()
    equal(sh.s3.request("POST", "/box/huge", f"uploadId={upload}", body).status, 200, "CompleteMultipartUpload")
    source = sh.json("cairn stat box/huge")["entries"][0]
    true(source["bytes"] > 5 << 30 and source["checksums"], str(source))
    sh.run("cairn mv s3://box/huge s3://box/renamed; cairn mv s3://box/renamed s3://other/moved", seconds=1200)  # minutes under TSan
    copy = sh.json("cairn stat other/moved")["entries"][0]
    equal((copy["bytes"], copy["checksums"], sh.keys()), (source["bytes"], source["checksums"], ["piece"]), "the copy")
    equal(sh.s3.get("other", "moved", {"range": "bytes=-100"}).body, piece[-100:], "its end")


def a_bucket_that_trims_slashes_merges_no_sources(world: Any) -> None:
    sh = Shell(world)
    sh.run("cairn compat set box --slashes trim; cairn bucket create other")
    sh.store("box/", {"a//a/x": b"1", "a/x": b"2"})
    sh.run("cairn mv -r --overwrite s3://box/a s3://box", 1, "not moved: s3://box/a//a/x")
    equal(sh.contents("box/"), {"a//a/x": b"1", "x": b"2"}, "within the bucket")
    sh.store("other/", {"/y": b"3", "y": b"4"})
    sh.run("cairn mv -r --overwrite s3://other s3://box", 1, "not moved: s3://other//y")
    equal((sh.contents("other/"), sh.contents("box/")["y"]), ({"/y": b"3"}, b"4"), "from another bucket")


CASES = {case.__name__: case for case in (
    an_object_above_five_gibibytes, a_kill_after_any_request_loses_nothing, trees_move_every_way, a_move_overwrites_nothing_unasked,
    a_name_that_is_taken_meanwhile_is_kept, a_source_that_changes_is_kept, a_lost_answer_loses_nothing,
    a_stopped_move_says_that_its_list_is_cut, locks_quotas_and_rights_stop_single_files, folders_merge_and_never_enter_themselves,
    local_oddities_stay, copies_keep_metadata_and_tags, copies_stay_encrypted, a_customer_key_allows_only_renames,
    an_object_in_too_many_pieces_is_copied, a_source_with_more_references_than_a_copy_may_share,
    a_bucket_that_trims_slashes_merges_no_sources, the_page_works_as_typed)}

if __name__ == "__main__":
    run_cases("object_moves", CASES)
