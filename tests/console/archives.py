#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""A folder as one ZIP archive, read back by Python's zipfile.

    tests/console/archives.py [CASE...]
"""
import http.client
import io
import os
import random
import re
import socket
import zipfile
from pathlib import Path

from tests.console.api_world import Admin, run_cases
from tests.console.console_client import Console
from tests.harness.any_store import any_store
from tests.harness.preload import shifted_clock
from tests.harness.s3http import quote
from tests.iam.iam_world import Caller
from tests.tenants.tenant_world import allow, deny, equal, has, link, member, policy, root_of, true, two_tenants, unsigned, until, versioned

TESTS = Path(__file__).resolve().parents[1]
REPORT = "CAIRN-ERRORS.txt"
LARGE = bytes(range(256)) * (128 << 10)  # 32 MiB: more than the sockets can buffer


def begin(caller, prefix="", form=None, bucket="shop"):
    method = "GET" if form is None else "POST"
    query = f"cairn-archive=&prefix={quote(prefix)}&x-cairn-archive-id=one"
    query += f"&X-Amz-Security-Token={quote(caller.token)}" if caller.token else ""
    connection = http.client.HTTPConnection("127.0.0.1", caller.port, timeout=120)
    connection.connect()
    connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 256 << 10)
    connection.request(method, link(caller).presign(method, f"/{bucket}", 600, query=query), form)
    return connection.getresponse()


def entries(response):
    equal(response.status, 200, "status")
    with zipfile.ZipFile(io.BytesIO(response.read())) as archive:
        equal(len(set(archive.namelist())), len(archive.namelist()), "distinct names")
        return {name: archive.read(name) for name in archive.namelist()}


def refusals(found):
    return dict(re.findall(r"(?m)^(.*)\t([\w.]+)", found.pop(REPORT).decode()))


def is_cut(response):
    try:
        response.read()
    except http.client.IncompleteRead as cut:
        return not zipfile.is_zipfile(io.BytesIO(cut.partial))
    except ConnectionResetError:
        return True
    return False


def await_renewal(up):
    admin = Admin(up.admin_port, up)
    steps = len(admin.call("traffic", seconds=900)["points"])
    until("the rights are due for renewal by the server's clock", lambda: len(admin.call("traffic", seconds=900)["points"]) >= steps + 2)


def a_folder_comes_back_whole(world):
    root, rng = root_of(any_store(world)), random.Random(1)
    versioned(root, "shop")
    wanted = {"été/sub/": b""}
    root.s3.put_object(Bucket="shop", Key="photos/été/sub/")
    for size in (0, 1, 9000, 3 << 20):
        for mode in (None, "AES256", "aws:kms"):
            body = wanted[f"été/{size} {mode}"] = rng.randbytes(size)
            root.s3.put_object(Bucket="shop", Key=f"photos/été/{size} {mode}", Body=body,
                               **({"ServerSideEncryption": mode} if mode else {}))
    for key in ("photos/other", "photos/été/deleted"):
        root.s3.put_object(Bucket="shop", Key=key)
    root.s3.delete_object(Bucket="shop", Key="photos/été/deleted")
    response = begin(root, "photos/été/")
    equal(response.headers["content-disposition"], "attachment; filename*=UTF-8''%C3%A9t%C3%A9.zip", "the file's name")
    true(entries(response) == wanted, "the content")
    equal(entries(begin(root, "nothing/")), {}, "an empty folder")


def names_stay_inside_the_folder(world):
    up, rng = any_store(world), random.Random(2)
    s3 = up.s3()
    s3.make_bucket("shop")
    pieces = ["/", "/", ".", "..", "\\", " ", "a", "C:", "%2E", "%2F", "%25", "%", "\n", "\u202e"]
    keys = {"".join(rng.choices(pieces, k=rng.randint(1, 6))) for _ in range(700)} | {"x" * 1024, REPORT}
    keys = {key for key in keys if s3.put("shop", key, key.encode()).status == 200}
    true(len(keys) > 500, "three pages of keys")
    found = entries(begin(root_of(up)))
    equal({body.decode() for body in found.values()}, keys, "every object")
    for name in found:
        true(name.startswith("shop/") and not {"", ".", ".."} & set(name.split("/")) and not re.search(r"[\\\n]", name), repr(name))
    true(all(name.startswith("C%3A") for name in entries(begin(root_of(up), "C:/"))), "a drive letter")


def each_object_is_authorized(world):
    up, acme, beta = two_tenants(world, "--audit-file", os.path.join(world.base, "audit.json"))
    acme.s3.create_bucket(Bucket="shop")
    key = acme.client("kms").create_key()["KeyMetadata"]["Arn"]
    for name, more in {"open": {}, "denied": {}, "tagged": {"Tagging": "secret=yes", "ServerSideEncryption": "AES256"}, "bound": {},
                       "kms": {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": key}}.items():
        acme.s3.put_object(Bucket="shop", Key=f"d/{name}", Body=b"data", **more)
    admin = Admin(up.admin_port, up)
    admin.call("transforms", {"name": "mask", "accounts": ["acme"], "settings": {"url": f"http://127.0.0.1:{up.port}"}})
    admin.call("transforms/bind", {"name": "mask", "bucket": "shop", "prefix": "d/bound"})
    analyst = member(acme, "analyst", allow("s3:ListBucket", Condition={"StringLike": {"s3:prefix": "d/*"}}), allow("s3:GetObject"),
                     deny("s3:GetObject", "arn:aws:s3:::shop/d/denied"),
                     deny("s3:GetObject", Condition={"StringEquals": {"s3:ExistingObjectTag/secret": "yes"}}))
    found = entries(begin(analyst, "d/"))
    equal(refusals(found), {f"d/{name}": "AccessDenied" for name in ("denied", "tagged", "bound", "kms")}, "the report")
    equal(found, {"d/open": b"data"}, "the content")
    until("the archive is audited", lambda: admin.call("audit", operation="archive")["records"])
    records = admin.call("audit", user="analyst", operation="GetObject")["records"]
    equal((sorted(row["status"] for row in records), len({row["id"] for row in records})), ([200] + [403] * 4, 5), "audit records")

    equal([begin(analyst).status, begin(beta, "d/").status, unsigned(up.port, "GET", "/shop?cairn-archive").status], [403] * 3, "listing")
    for query in ("delimiter=%2F", "max-keys=1", "versionId=null", "prefix=%FF", "prefix=" + "x" * 1025):
        equal(link(acme).request("GET", "/shop", f"cairn-archive&{query}").status, 400, query)
    acme.s3.put_bucket_policy(Bucket="shop", Policy=policy(allow("s3:ListBucket", "arn:aws:s3:::shop", Principal="*")))
    equal(list(entries(begin(beta))), [REPORT], "another account that may only list")


def a_selection_has_each_object_once(world):
    up, acme, beta = two_tenants(world)
    acme.s3.create_bucket(Bucket="shop")
    rng, s3 = random.Random(3), link(acme)
    names = sorted({"/".join(rng.choices(["a", "ab", "é +&"], k=rng.randint(1, 3))) for _ in range(60)})
    for name in [*names, *(f"many/{number}" for number in range(260))]:
        s3.put("shop", f"d/{name}", name.encode())
    for _ in range(30):
        chosen = [name + rng.choice(["", "/"]) for name in rng.choices([*names, "absent"], k=rng.randint(1, 6))]
        found = entries(begin(acme, "d/", "&".join(f"name={quote(name)}" for name in chosen)))
        missing = set(refusals(found)) if REPORT in found else set()
        reached = {one: {name for name in names if name == one or (one.endswith("/") and name.startswith(one))} for one in chosen}
        equal(found, {f"d/{name}": name.encode() for name in set().union(*reached.values())}, str(chosen))
        outermost = [one for one in chosen if not any(one != other and other.endswith("/") and one.startswith(other) for other in chosen)]
        equal(missing, {f"d/{one}" for one in outermost if not reached[one]}, str(chosen))
    equal(len(entries(begin(acme, "d/", f"name=many/&name={quote(names[-1])}\r\n"))), 261, "a folder of two pages, and a file after it")
    for form in ("", "key=a", "name=%", "name=%FF", "name=" + "x" * 1023, "name=a&" * 50001):
        equal(begin(acme, "d/", form).status, 400, form[:20])

    analyst = member(acme, "analyst", allow("s3:ListBucket", Condition={"StringLike": {"s3:prefix": "d/*"}}), allow("s3:GetObject"),
                     deny("s3:GetObject", "arn:aws:s3:::shop/d/many/1"))
    equal([begin(analyst, "", "name=d/").status, begin(beta, "d/", "name=a").status], [403] * 2, "without the right to list")
    equal(refusals(entries(begin(analyst, "d/", "name=many/1&name=many/2"))), {"d/many/1": "AccessDenied"}, "the report")


def large_selections_use_up_only_their_own_account(world):
    _, acme, beta = two_tenants(world, "--memory", "256MiB")
    form = "name=a&" + "&".join(f"name=b{number:0900}" for number in range(8000))
    for caller, bucket in ((acme, "shop"), (beta, "other")):
        caller.s3.create_bucket(Bucket=bucket)
        link(caller).put(bucket, "a", LARGE)
    unread = [begin(acme, "", form) for _ in range(5)]
    equal(([response.status for response in unread[:2]], unread[-1].status), ([200, 200], 503), "one account's downloads")
    equal((begin(beta, "", form, bucket="other").status, begin(acme, "", "name=a").status), (200, 200), "another account, and a small one")
    for response in unread:
        response.close()
    until("the memory is given back", lambda: begin(acme, "", form).status == 200)


def the_outcome_is_told_to_its_sign_in(world):
    up = any_store(world)
    root = root_of(up)
    root.s3.create_bucket(Bucket="shop")
    root.s3.put_object(Bucket="shop", Key="large", Body=LARGE)
    console = Console(f"http://127.0.0.1:{up.admin_port}/", {"access_key": up.access, "secret_key": up.secret})
    session, other = console.session(), console.session()
    caller = Caller(up.port, {**session.keys, "SessionToken": session.keys["session_token"]})

    def outcome(of=session):
        answer = of.call("GetArchiveOutcome", ArchiveId="one")
        return answer["state"], answer["sent"], answer["missing"]

    response = begin(caller, "", "name=absent&name=large")
    equal((outcome()[0], outcome(other)[0]), ("running", "unknown"))
    entries(response)
    until("it has finished", lambda: outcome() == ("finished", 1, 1))
    begin(caller).close()
    until("it was cut", lambda: outcome()[0] == "cut")


def a_listing_url_does_not_open_an_archive(world):
    up = any_store(world, "--signature-v2", "on")
    up.s3().make_bucket("shop")
    url = root_of(up).client("s3", signature_version="s3").generate_presigned_url("list_objects", {"Bucket": "shop"})
    has(unsigned(up.port, "GET", url[url.index("/shop"):] + "&cairn-archive").body.decode(), "use Signature Version 4")


def changes_during_a_download(world):
    up, acme, _ = two_tenants(world)
    acme.s3.create_bucket(Bucket="shop")
    for key, body in (("a", LARGE), ("b", b"b"), ("c", b"c")):
        acme.s3.put_object(Bucket="shop", Key=key, Body=body)
    narrowed, revoked = (begin(member(acme, name, allow("s3:*"))) for name in ("narrowed", "revoked"))
    begin(acme).close()
    acme.s3.delete_object(Bucket="shop", Key="b")
    acme.iam.put_user_policy(UserName="narrowed", PolicyName="less", PolicyDocument=policy(deny("s3:GetObject")))
    acme.iam.put_user_policy(UserName="revoked", PolicyName="less", PolicyDocument=policy(deny("s3:*")))
    await_renewal(up)
    equal(refusals(entries(narrowed)), {"b": "NoSuchKey", "c": "AccessDenied"}, "the report")
    true(is_cut(revoked), "the download of a caller without rights")
    interrupted = begin(acme)
    equal(up.stop(), 0, "exit status")
    true(is_cut(interrupted), "a download during a stop")


def a_download_lasts_as_long_as_its_sign_in(world):
    later = Path(world.base, "later")
    for hours in (2, 13):
        up = world.up([world.dir(f"after{hours}")], env=shifted_clock(world.base, hours * 3600, later))
        root = root_of(up)
        root.s3.create_bucket(Bucket="shop")
        for key, body in (("a", LARGE), ("b", b"b")):
            root.s3.put_object(Bucket="shop", Key=key, Body=body)
        console = Console(f"http://127.0.0.1:{up.admin_port}/", {"access_key": up.access, "secret_key": up.secret})
        sessions = [console.session(), console.session()]
        from_sts = begin(root.session(root.sts.get_session_token()))
        signed_in, signed_out = (begin(Caller(up.port, {**one.keys, "SessionToken": one.keys["session_token"]})) for one in sessions)
        sessions[1].call("SignOut")
        await_renewal(up)
        later.touch()
        equal([(response.status, is_cut(response)) for response in (from_sts, signed_out)], [(200, True)] * 2, "the other downloads")
        true(is_cut(signed_in) if hours > 12 else list(entries(signed_in)) == ["shop/a", "shop/b"], f"the download after {hours} hours")
        equal(up.stop(), 0, "exit status")
        later.unlink()


def a_rate_slows_it_down(world):
    up, acme, _ = two_tenants(world)
    acme.s3.create_bucket(Bucket="shop")
    for n in range(12):
        acme.s3.put_object(Bucket="shop", Key=str(n), Body=bytes(8000 if n % 3 else 90000))
    Admin(up.admin_port, up).call("rates", {"scope": "account", "name": "acme", "bytes_out_per_second": 100000})
    equal(set(entries(begin(acme))), {f"shop/{n}" for n in range(12)}, "nothing is left out")


def damage_is_never_hidden(world):
    dirs = world.dirs(1)
    up = world.up(dirs)
    root = root_of(up)
    root.s3.create_bucket(Bucket="shop")
    marker = b"this place will be damaged"
    for key, body in (("early/a", marker + LARGE[:1 << 20]), ("early/b", b"b"), ("late/a", LARGE + marker)):
        root.s3.put_object(Bucket="shop", Key=key, Body=body)
    for folder, _, names in os.walk(dirs[0]):
        for name in names:
            with open(os.path.join(folder, name), "rb") as file:
                places = [match.start() for match in re.finditer(marker, file.read(2 * len(LARGE)))]
            for place in places:
                with open(os.path.join(folder, name), "r+b") as file:
                    os.pwrite(file.fileno(), b"!", place)
    found = entries(begin(root, "early/"))
    equal((list(refusals(found)), found), (["early/a"], {"early/b": b"b"}), "damage at the start of an object")
    true(is_cut(begin(root, "late/")), "damage in the middle of the response")


def beyond_four_gibibytes(world):
    root = root_of(any_store(world, "--bucket-etag", "opaque"))
    root.s3.create_bucket(Bucket="shop")
    part, where = bytes(32 << 20), {"Bucket": "shop", "Key": "d/huge"}
    root.s3.put_object(Bucket="shop", Key="part", Body=part)
    root.s3.put_object(Bucket="shop", Key="d/last", Body=b"last")
    where["UploadId"] = root.s3.create_multipart_upload(**where)["UploadId"]
    parts = [{"PartNumber": n, "ETag": root.s3.upload_part_copy(**where, PartNumber=n, CopySource="shop/part")["CopyPartResult"]["ETag"]}
             for n in range(1, 130)]
    root.s3.complete_multipart_upload(**where, MultipartUpload={"Parts": parts})
    response = begin(root, "d/")
    with open(os.path.join(world.base, "sparse.zip"), "w+b") as file:
        while piece := response.read(len(part)):
            if piece == part:
                file.seek(len(piece), os.SEEK_CUR)
            else:
                file.write(piece)
        with zipfile.ZipFile(file) as archive:
            equal((archive.getinfo("d/huge").file_size, archive.read("d/last"), archive.testzip()),
                  (129 * len(part), b"last", None), "ZIP64")


if __name__ == "__main__":
    run_cases("archives", [a_folder_comes_back_whole, names_stay_inside_the_folder, each_object_is_authorized,
                           a_selection_has_each_object_once, large_selections_use_up_only_their_own_account,
                           the_outcome_is_told_to_its_sign_in,
                           a_listing_url_does_not_open_an_archive, changes_during_a_download, a_rate_slows_it_down, damage_is_never_hidden,
                           a_download_lasts_as_long_as_its_sign_in, beyond_four_gibibytes])
