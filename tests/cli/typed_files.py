#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Files as people type them give the intended result, or a refusal that names the cause (docs/reference/input-files.md)."""
import json
import os
from pathlib import Path

from tests.events.event_world import Hook
from tests.harness.any_store import any_store
from tests.harness.s3http import S3, md5_base64
from tests.harness.server_world import equal, erase, has, run_cases, true


def written(world, text):
    path = Path(world.base, "typed")
    path.write_bytes(text.encode())
    return str(path)


def paths_in_the_configuration(world):
    data = Path(world.dir("unused", make=False)).parent
    for value in ("d1, d2, d3", "d1 d2 d3", "data/d1,data/d2", f"{data}/d1 {data}/d2", '"d1", "d2"', "data/d1; data/d2", "d1;d2"):
        world.refused([], ["typed:2: dir", "looks like a list"], "--config", written(world, f"[server]\ndir = {value}\n"), code=2)
    world.refused([], ["'#2' may be a comment", "quotes"], "--config", written(world, "[server]\ndir = data/disk #2\n"), code=2)
    text = "\ufeff[server] # ours\rdir = data/first disk  # checked\r\ndir =\u00a0data/d2\ndir = 'data/a, b #3' ; new\nregion = eu-1 #x\n"
    has(world.up([], "--config", written(world, text + "any-region = FALSE\n")).out, "eu-1\n")
    equal(sorted(os.listdir(data)), ["a, b #3", "d2", "first disk"], "directories")


def existing_names_keep_their_meaning(world):
    names = ["a, b", "d # old", "disk #1", "disk #2"]
    dirs = [world.dir(name) for name in names]
    config = written(world, "[server]\n" + "".join(f"dir = {path}\n" for path in dirs))
    equal(world.up([], "--config", config).stop(), 0, "exit status")
    equal(sorted(path.parent.name for path in Path(world.base).glob("data/*/disk")), names, "formatted directories")
    erase(dirs[3])
    has(world.up([], "--config", config).log, ["dir_missing", "disk #2"])


def existing_patterns_keep_their_meaning(world):
    dirs = [world.dir(f"my disk{number}/a,b #c") for number in (1, 2)]
    world.up([], "--config", written(world, "[server]\ndir = data/my disk{1...2}/a,b #c\n"))
    equal([Path(path, "disk").exists() for path in dirs], [True, True], "formatted directories")


def environment_files(world):
    users = Path(world.base, "users")
    users.write_text("# people, and programs\nann:ann#secret0123:readonly \n  \n bob : bobsecret0123 \n")
    world.keys = ("rootuser", "#se'cret\"#;1")
    text = (f"# MinIO\rexport MINIO_ROOT_USER=rootuser # checked\rMINIO_ROOT_PASSWORD={world.keys[1]}\r"
            f"CAIRN_DEFAULT_BUCKETS=one ; two\rCAIRN_DEFAULT_USERS_FILE='{users}' # ours\r")
    up = world.up(world.dirs(1), env={"MINIO_CONFIG_ENV_FILE": written(world, text)})
    equal(up.s3("rootuser").put("two", "k", b"x").status, 200, "root")
    for keys in (("ann", "ann#secret0123"), ("bob", "bobsecret0123")):
        equal(up.s3(*keys).get("two", "k").body, b"x", keys[0])
    empty = {"CAIRN_ROOT_ACCESS_KEY": "rootuser", "CAIRN_ROOT_SECRET_KEY_FILE": written(world, "\n")}
    up.stop()
    world.refused([world.dir("other")], "is empty", env=empty)


def lists_of_keys(world):
    up = any_store(world)
    s3 = up.s3()
    s3.make_bucket("lists")
    keys = {"a", "b c", "x y", "x+y", "pad", "pad ", "100%", "a,b"}

    def delete(text, *options):
        for key in keys - set(s3.list_all("lists")):
            s3.put("lists", key, b"x")
        code, _, err = up.cli("batch", "delete", "--from", written(world, text), "--wait", *options)
        return code, keys - set(s3.list_all("lists")), err

    for text, options, deleted in (
        ("sep=;\r\nBucket name;Object key\r\nlists;a\r\n;\r\n \r\nlists;b%20c;;checked\r\n", [], {"a", "b c"}),
        ("lists\ta\rlists, b+c \r", [], {"a", "b c"}),
        ("URL\ns3://lists/x+y\ns3://lists/100%\n", [], {"x+y", "100%"}),
        ("s3://lists/a,b\n", [], {"a,b"}),
        ("lists,x+y\n", ["--key-encoding", "raw"], {"x+y"}),
        ('lists,x+y\nlists,"pad "\n', ["--key-encoding", "url"], {"x y", "pad "}),
        ("lists,x+y\nlists,x%2By\n", [], {"x y", "x+y"}),
        ("pad \nx+y\n", ["--bucket", "lists"], {"pad ", "x+y"}),
    ):
        equal(delete(text, *options)[:2], (0, deleted), repr(text))
    for text, options, words in (
        ("lists,a\nlists,x+y\n", [], ["line 2", "x+y", "--key-encoding raw"]),
        ("lists,b+c\nlists,x y\n", [], ["line 1", "plus sign"]),
        ("lists,pad \n", [], "blanks around"),
        ("lists,100%\n", [], "%25"),
        ("lists,a,checked\n", [], ["third column", "'checked'"]),
        ("Key,Bucket\na,lists\n", [], "wrong order"),
        ("s3://lists/a;12;checked\n", [], "other columns"),
        ("s3://lists/a,b,\n", [], "other columns"),
        ("s3://lists/b%20c\n", [], "--key-encoding url"),
        ("Bucket-logs,a\nlists,a\n", [], ["line 1", "bucket"]),
        ("lists|a\n", [], "commas, semicolons or tabs"),
        ("a \n", ["--bucket", "lists"], "'a ' does not exist"),
        ("s3://lists/a\n", ["--bucket", "lists"], "but 'a' does"),
        ("lists,a\n", ["--key-encoding", "utf8"], "raw"),
    ):
        code, deleted, err = delete(text, *options)
        true(code != 0 and not deleted, f"{text!r} has deleted {deleted}")
        has(err, words)


def xml_documents(world):
    s3 = any_store(world).s3()
    s3.make_bucket("first")

    def put(selection, days="30"):
        body = (f"<LifecycleConfiguration><Rule>{selection}<Status>Enabled</Status><Expiration><Days>{days}</Days></Expiration></Rule>"
                "</LifecycleConfiguration>").encode()
        return s3.request("PUT", "/first", "lifecycle=", body, {"content-md5": md5_base64(body)})

    for answer, words in (
        (put('<Filter Prefix="logs/"/>'), ["Filter", "attribute", "Prefix"]),
        (put('<Filter><Prefix value="logs/"/></Filter>'), ["attribute", "value"]),
        (put("<Filter><Prefix>\r\n  logs/\r\n</Prefix></Filter>"), "line break"),
        (put("<Filter><prefix>logs/</prefix></Filter>"), ["prefix", "is not an element"]),
        (put("<Filter><Prefix>R&D/</Prefix></Filter>"), ["in Prefix", "&amp;amp;"]),
        (put("<Filter>logs/</Filter>"), "must hold elements"),
        (put(""), "either Filter or Prefix"),
        (put("<Filter/>", "30d"), "30d"),
    ):
        has(answer.body.decode(), "MalformedXML")
        has(answer.body.decode(), words)
    equal(s3.request("GET", "/first", "lifecycle=").status, 404, "nothing was stored")
    equal(put('<Filter class="java.util.LinkedList"><Prefix>a</Prefix></Filter>').status, 200, "the attribute of minio-java")
    qualified = '<Filter xmlns="" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="F"><Prefix xml:space="preserve">'
    equal(put(qualified + " logs/</Prefix></Filter>").status, 200, "attributes of serializers")
    equal(s3.request("GET", "/first", "lifecycle=").values("Prefix"), [" logs/"], "a prefix keeps its spaces")


def policies(world):
    up = any_store(world)
    for change, is_stored, word in (
        ({"Resource": "arn:aws:s3::first/*"}, True, "does not have the form"),
        ({"Resource": "arn:aws:s3:::first/* "}, True, "stray blank"),
        ({"Resource": "arn:aws:s3:::first"}, True, "/*"),
        ({"Condition": {"IpAddress": {"aws:SourceIpp": "127.0.0.0/8"}}}, True, "no request has one of its condition keys"),
        ({"Action": "s3:DeleteObjects"}, False, "s3:DeleteObjects"),
        ({"Resource": "first/*"}, False, "first/*"),
        ({"Sid": None}, False, "Sid"),
        ({"Condition": {"DateLessThan": {"aws:CurrentTime": "2027-03-04 00:00:00Z"}}}, False, "2027-03-04 00"),
    ):
        statement = {"Effect": "Deny", "Action": "s3:DeleteObject", "Resource": "arn:aws:s3:::first/*", **change}
        path = written(world, json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
        code, out, err = up.cli("policy", "put", "typed", path, json_wanted=False)
        equal(code == 0, is_stored, f"{change}: {err}")
        has(out + err, ["tatement 1", word])


ENCODINGS = ["utf-8-sig", "utf-16", "utf-16-be", "utf-16-le"]  # the first two have a byte order mark


def every_encoding_is_read(world):
    up = any_store(world)
    s3 = up.s3()
    s3.make_bucket("lists")
    admin, hook = S3("127.0.0.1", up.admin_port, up.access, up.secret), Hook()
    document = {"Version": "2012-10-17",
                "Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": "arn:aws:s3:::lists/\u00e9\U0001f600"}]}

    def run(*words):
        code, out, err = up.cli(*words)
        equal(code, 0, f"{words} in {encoding}: {err}")
        return out

    def saved(text):
        path = Path(world.base, "saved")
        path.write_bytes(text.replace("\n", "\r\n").encode(encoding))
        return str(path)

    for number, encoding in enumerate(ENCODINGS):
        name = f"user{number}"
        run("policy", "put", name, saved(json.dumps(document, indent=1, ensure_ascii=False)))
        equal(run("policy", "show", name)["policy"], document, encoding)
        run("user", "create", name, "--account", "root", "--policy", name, "--access-key", name,
            "--secret-key-file", saved("a-secret-key\n"))
        equal(up.s3(name, "a-secret-key").put("lists", "\u00e9\U0001f600", b"x").status, 200, encoding)
        run("batch", "delete", "--from", saved("s3://lists/\u00e9\U0001f600\n"), "--wait")
        equal(list(s3.list_all("lists")), [], encoding)
        run("target", "add", name, "webhook", "@" + saved(hook.url + "\n"))
        word, mode = (("true", "on"), ("No", "off"))[number % 2]
        run("apply", saved(f"compression: {word}\n"), "--yes")
        equal(json.loads(admin.request("GET", "/admin/v1/compression").body)["compression"], mode, word)
    Path(world.base, "saved").write_bytes("{}".encode("utf-16") + b"\x00\xd8")
    has(up.cli("policy", "put", "cut", str(Path(world.base, "saved")))[2], "not text in UTF-8 or UTF-16")


def recovery_files(world):
    up = any_store(world)
    path = Path(world.base, "recovery.txt")
    equal(up.cli("recovery", "export", str(path))[0], 0, "export")
    text = path.read_text()
    lines = text.splitlines()

    def complaint(changed, encoding="utf-8"):
        path.write_bytes(changed.encode(encoding))
        code, _, err = up.cli("recovery", "check", str(path))
        return err if code != 0 else ""

    kept = {"joined": "".join(lines), "spaces": " ".join(lines), "no comment": "\n".join(lines[1:]), "quoted": f'"{text}"',
            "indented": "".join(f"\u00a0 {line}\u00a0\r\n\r\n" for line in lines),
            "in a note": f"Cairn\n\n{text}\n# kept by Ann\nUser: ann",
            "wrapped": "\n".join(line[at:at + 20] for line in lines for at in range(0, len(line), 20))}
    equal({name: complaint(changed) for name, changed in kept.items()}, dict.fromkeys(kept, ""), "intact files")
    equal([complaint(text, encoding) for encoding in ("utf-8-sig", "utf-16")], ["", ""], "encodings")
    has(complaint("\n".join(lines[:-1])), "its end is missing")
    has(complaint(text.replace("generation=", "generation=1")), "a character was changed")
    has(complaint("a password\n"), "no line 'cluster_secret='")


if __name__ == "__main__":
    run_cases("typed_files", {case.__name__: case for case in (
        paths_in_the_configuration, existing_names_keep_their_meaning, existing_patterns_keep_their_meaning, environment_files,
        lists_of_keys, xml_documents, policies, every_encoding_is_read, recovery_files)})
