#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""`cairn bucket allow`, `deny` and `grants` with folders and the public, against a real server. relay() is a mock of the network.

    tests/cli/object_grants.py [CASE...]
"""
import json
import shlex
import urllib.parse
from typing import Any

from tests.cli.objects_world import Shell, configure, relay
from tests.harness.manual import blocks
from tests.harness.server_world import equal, has, run_cases, true

FOLDERS = ["www", "a b/é+%&", "cost$", "$HOME", "[a]{b}\\", "\x1b[2J"]


def anonymous(sh: Shell, path: str, query: str = "") -> int:
    target = urllib.parse.quote(f"/{path}") + (f"?{query}" if query else "")
    return sh.s3.raw(f"GET {target} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n".encode()).status


def client_of(sh: Shell, user: dict[str, str]) -> Any:
    return sh.up.s3(user["access_key"], user["secret_key"])


def grants(sh: Shell, bucket: str = "box", **more: Any) -> set[tuple[str | None, str, bool, bool]]:
    rows = sh.json(f"cairn bucket grants {bucket}", **more)["grants"]
    return {(row["user"], row["prefix"], row["read"], row["write"]) for row in rows}


def policy_put(sh: Shell, *statements: dict[str, Any], **members: str) -> None:
    configure(sh, "/box", "policy", json.dumps({**members, "Statement": statements}))


def to_everyone(effect: str, pattern: str, **more: Any) -> dict[str, Any]:
    return {"Effect": effect, "Principal": "*", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::box/{pattern}", **more}


def the_page_works_as_typed(world: Any) -> None:
    sh = Shell(world)
    sh.run("cairn bucket create photos; cairn cp - s3://photos/www/a")
    has(sh.type_blocks(blocks("docs/guides/users.md")),
        ["secret key", "can read and can write", "Anyone can download", "(public)", "can read and cannot write", "editor cannot read"])
    sh.run("for number in $(seq 14); do cairn bucket allow photos --user user$number --prefix home/user$number --read --write; done")


def a_folder_grant_ends_at_its_folder(world: Any) -> None:
    sh = Shell(world)
    for number, folder in enumerate(FOLDERS):
        outside = [folder, f"{folder}2/k", f"x/{folder}/k", "k"]
        sh.put(f"{folder}/k", *outside)
        result = sh.json(f"cairn bucket allow box --user u{number} --read --write --prefix {shlex.quote(folder)}")
        equal((result["prefix"], result["read"], result["write"]), (f"{folder}/", True, True), "the result")
        user = client_of(sh, result)
        for key, status in ((f"{folder}/k", 200), *((key, 403) for key in outside)):
            listing = user.request("GET", "/box", f"prefix={urllib.parse.quote(key, '')}")
            equal((user.get("box", key).status, user.put("box", key, b"y").status, listing.status), (status,) * 3, key)
        statuses = [user.request("GET", "/box", query).status for query in ("", "versions", "uploads", "location")]
        equal(statuses, [403, 403, 403, 200], folder)
    equal(grants(sh), {(f"u{number}", f"{folder}/", True, True) for number, folder in enumerate(FOLDERS)}, "grants")


def a_prefix_that_could_mean_something_else_is_refused(world: Any) -> None:
    sh = Shell(world)
    refused = {"": "empty", "/": "leading slash", "/www": "leading slash", "a//b": "'//'", "./www": "'.'", "a/..": "'..'",
               "s3://box/www": "'//'", "*": "'*'", "www/*": "'*'", "w?w": "'?'", "home/${aws:username}": "'${'", "n" * 1025: "at most"}
    for whom in ("--user app --read", "--public"):
        for prefix, words in refused.items():
            sh.run(f"cairn bucket allow box {whom} --prefix {shlex.quote(prefix)}", 2, words)
        sh.run(f"cairn bucket allow s3://box/www {whom}", 2, "--prefix")
    for line, words in {"allow box --read": "for whom", "deny box": "for whom", "allow box --public --user app --read": "either",
                        "allow box --public --write": "only to downloads", "deny box --public --prefix ''": "empty"}.items():
        sh.run(f"cairn bucket {line}", 2, words)
    equal(sh.s3.request("GET", "/box", "policy").code, "NoSuchBucketPolicy", "the policy")
    sh.run("cairn user show app", 1)


def deny_takes_back_folders(world: Any) -> None:
    sh = Shell(world)
    sh.put("a/k")
    app = client_of(sh, sh.json("cairn bucket allow box --user app --read --write --prefix a"))
    sh.run("for folder in a/ a/b ab c; do cairn bucket allow box --user app --read --prefix $folder; done")
    equal(len(json.loads(sh.s3.request("GET", "/box", "policy").body)["Statement"]), 9, "statements")
    has(sh.run("cairn bucket grants box"), "app                       read, write  s3://box/a/\n")
    sh.run("cairn bucket deny box --user app --prefix a/b", 1, "wider grant")
    has(sh.run("cairn bucket deny box --user app --prefix a --write"), "In the folder s3://box/a/, app can read and cannot write")
    sh.run("cairn bucket deny box --user app --prefix a")
    equal((app.get("box", "a/k").status, grants(sh)), (403, {("app", "ab/", True, False), ("app", "c/", True, False)}), "one folder")
    sh.run("cairn bucket allow box --user app --write; cairn bucket deny box --user app")
    equal(sh.s3.request("GET", "/box", "policy").code, "NoSuchBucketPolicy", "after a deny without a prefix")


def rights_to_smaller_parts_are_not_concealed(world: Any) -> None:
    sh = Shell(world)
    sh.put("a", "www/k", "www/sub/k")
    sh.run("cairn bucket allow box --user app --write --prefix www; cairn bucket allow box --user other --read --write --prefix x")
    has(sh.run("cairn bucket allow box --user app --read"), "write, with these possible exceptions:\n  write  box/www/*  (bucket policy)\n")
    sh.run("cairn bucket allow box --public --prefix www/sub")
    equal(sh.json("cairn bucket deny box --user app")["exceptions"], [{"right": "read", "on": "box/www/sub/*", "by": "public access"}])
    has(sh.run("cairn bucket deny box --user app --prefix www2"), "app cannot read and cannot write.\n")

    sh.run("cairn bucket deny box --public --prefix www 2>warnings; test ! -s warnings")
    policy_put(sh, to_everyone("Allow", "www/sub/*", Sid="ByHand"), to_everyone("Deny", "a"))
    sh.run("cairn bucket deny box --public --prefix www", says="statement 1 of the policy is addressed to everyone")
    sh.run("cairn bucket deny box --public --prefix www2 2>warnings; test ! -s warnings")


def public_is_what_an_anonymous_client_gets(world: Any) -> None:
    sh = Shell(world)
    acme = sh.json("cairn account create acme")
    for bucket, user in (("mine", None), ("theirs", acme)):
        sh.run(f"cairn bucket create {bucket} --versioning", user=user)
        has(sh.run(f"cairn bucket allow {bucket} --public --prefix later", user=user), "No download could be tested")
        for folder in FOLDERS:
            sh.run(shlex.join(["cairn", "cp", "-", f"s3://{bucket}/{folder}/k"]), user=user)
            sh.store(f"{bucket}/", {f"{folder}2/k": b"x"})
            result = sh.json(f"cairn bucket allow {bucket} --public --prefix {shlex.quote(folder)}", user=user)
            equal((result["public"], result["url"]), (True, f"{sh.env['CAIRN_ENDPOINT']}/{bucket}/{urllib.parse.quote(folder)}/"), folder)
            equal((anonymous(sh, f"{bucket}/{folder}/k"), anonymous(sh, f"{bucket}/{folder}2/k")), (200, 403), folder)
        version = sh.json(f"cairn stat {bucket}/www/k")["entries"][0]["version_id"]
        equal((anonymous(sh, bucket, "prefix=www/"), anonymous(sh, f"{bucket}/www/k", f"versionId={version}")), (403, 403), "more")
        equal(grants(sh, bucket, user=user), {(None, f"{folder}/", True, False) for folder in ["later", *FOLDERS]}, "grants")
        sh.run(f"cairn bucket deny {bucket} --public --prefix www", user=user)
        equal((anonymous(sh, f"{bucket}/www/k"), anonymous(sh, f"{bucket}/cost$/k")), (403, 200), "after deny")
        has(sh.run(f"cairn bucket allow {bucket} --public --read", user=user), "Anyone can download")
        sh.run(f"cairn bucket deny {bucket} --public --prefix later", 1, "more than this folder", user=user)
        sh.run(f"cairn bucket deny {bucket} --public", user=user)
        equal((anonymous(sh, f"{bucket}/cost$/k"), grants(sh, bucket)), (403, set()), "after a deny without a prefix")
    ann = sh.json("cairn bucket allow theirs --user ann --prefix www --read --write")
    for line in ("allow theirs --public --prefix www", "deny theirs --public", "grants theirs"):
        sh.run(f"cairn bucket {line}", 1, "AccessDenied", user=ann)
    sh.run("cairn bucket allow mine --public", 1, "AccessDenied", user=acme)
    sh.run("cairn bucket allow theirs --user ann --prefix more --read", 1, "denied", user=acme)


def block_put(sh: Shell, setting: str, account: str | None = None) -> None:
    document = f"<PublicAccessBlockConfiguration><{setting}>true</{setting}></PublicAccessBlockConfiguration>"
    if account:
        configure(sh, "/v20180820/configuration/publicAccessBlock", "", document, {"x-amz-account-id": account})
    else:
        configure(sh, "/theirs", "publicAccessBlock", document)


def a_public_access_block_is_named(world: Any) -> None:
    sh = Shell(world)
    acme = sh.json("cairn account create acme")
    sh.run("cairn bucket create theirs; cairn cp - s3://theirs/k", user=acme)
    for holder, account in (("bucket", None), ("account", acme["account"])):
        for setting in ("BlockPublicPolicy", "RestrictPublicBuckets"):
            block_put(sh, setting, account)
            sh.run("cairn bucket allow theirs --public", 1, f"the {holder}'s public access block has {setting}")
            equal(grants(sh, "theirs"), set(), "grants")
            sh.run("cairn bucket allow theirs --public", 1, "public access block", user=acme)
            equal(anonymous(sh, "theirs/k"), 403, setting)
        block_put(sh, "BlockPublicAcls")
    has(sh.run("cairn bucket grants theirs", says="the account's public access block stops"), "blocked")
    sh.run("cairn bucket deny theirs --public", user=acme)
    equal(grants(sh, "theirs"), set(), "the grant that the tenant could not know to be blocked")


def other_causes_are_reported(world: Any) -> None:
    sh = Shell(world)
    sh.put("www/k", "a*b$/k")
    policy_put(sh, to_everyone("Deny", "*", Condition={"Bool": {"aws:SecureTransport": "false"}}))
    equal(sh.json("cairn bucket allow box --public --prefix www", 1, "a Deny")["public"], False, "under a Deny")
    policy_put(sh, to_everyone("Allow", "w*"))
    sh.run("cairn bucket deny box --public --prefix www", 1, "still lets anyone download www/k")
    sh.run("cairn bucket deny box --public", 1, "still has a public statement")
    equal(sh.json("cairn bucket grants box")["other_statements"], 1, "a statement that was written by hand")
    policy_put(sh, to_everyone("Allow", "a${*}b${$}/*"), Version="2012-10-17")
    equal(grants(sh), {(None, "a*b$/", True, False)}, "a grant as the console writes it")
    sh.run("cairn bucket deny box --public --prefix 'a*b$'")
    equal(anonymous(sh, "box/a*b$/k"), 403, "after deny")
    sh.store("box/", {"sealed/k": b"x"}, {"x-amz-server-side-encryption": "aws:kms"})
    sh.run("cairn bucket allow box --public --prefix sealed", 1, "encryption")


def buckets_with_minios_rules(world: Any) -> None:
    sh = Shell(world)
    sh.put("a/k", "b/k")
    sh.run("cairn compat set box --access minio")
    app = client_of(sh, sh.json("cairn bucket allow box --user app --read --prefix a"))
    sh.run("cairn bucket allow box --public --prefix b; cairn bucket allow box --public --prefix b")
    equal(grants(sh), {("app", "a/", True, False), (None, "b/", True, False)}, "grants")
    equal((app.get("box", "a/k").status, app.request("GET", "/box").status, anonymous(sh, "box")), (200, 403, 403), "access")
    sh.run("cairn bucket deny box --public; cairn bucket deny box --user app")
    equal(sh.s3.request("GET", "/box", "policy").code, "NoSuchBucketPolicy", "the policy")


def a_concurrent_edit_is_not_lost(world: Any) -> None:
    sh = Shell(world)
    rivals = ["one", "two"]

    def edit(request: Any) -> None:
        if request.command == "PUT" and rivals:
            sh.run(f"cairn bucket allow box --public --prefix {rivals.pop()}")
    sh.run(f'cairn bucket allow box --user app --read {relay(sh, edit)} --admin "$CAIRN_ADMIN"')
    equal(grants(sh), {(None, "one/", True, False), (None, "two/", True, False), ("app", "", True, False)}, "grants")


def no_edit_revives_a_dead_grant(world: Any) -> None:
    sh = Shell(world)
    acme = sh.json("cairn account create acme")
    sh.run("cairn bucket delete box -y")
    sh.run("cairn bucket create box; cairn cp - s3://box/hr/k; cairn cp - s3://box/own/k; cairn cp - s3://box/www/k", user=acme)
    sh.run("cairn user create ann --account acme")
    arn = sh.json("cairn user show ann")["arn"]
    policy_put(sh, to_everyone("Allow", "hr/*", Principal={"AWS": arn}))
    sh.run("cairn bucket allow box --user ann --read --prefix own; cairn user delete ann")
    equal(grants(sh), set(), "the grants of a deleted user")
    sh.run("cairn bucket allow box --public --prefix www; cairn bucket deny box --public", user=acme)
    unconditional = sh.s3.request("PUT", "/box", "policy", sh.s3.request("GET", "/box", "policy").body)
    equal(unconditional.code, "MalformedPolicy", "a plain save with the absent name")
    ann = client_of(sh, sh.json("cairn user create ann --account acme"))
    for line, user in (("allow box --public --prefix www", acme), ("deny box --public", acme), ("allow box --public --prefix www", None),
                       ("allow box --user bob --read --prefix www", None), ("deny box --user bob", None)):
        sh.run(f"cairn bucket {line}", user=user)
        equal((ann.get("box", "hr/k").status, ann.get("box", "own/k").status), (403, 403), line)
    sh.run("cairn bucket allow box --user ann --read --prefix www", 1, "earlier")
    unfinished = (501, {}, b"<Error><Code>NotImplemented</Code><Message>mock of format level 10</Message></Error>")
    via = relay(sh, lambda request: "x-cairn-if-revision" in request.headers and unfinished)
    sh.run(f"cairn bucket deny box --public {via}", 1, "upgrade is finished")
    equal(ann.get("box", "hr/k").status, 403, "at the end")
    sh.s3.request("DELETE", "/box", "policy")
    true(sh.json(f'cairn bucket allow box --user ann --read {via} --admin "$CAIRN_ADMIN"')["read"], "without a dead grant")


CASES = {case.__name__: case for case in (
    the_page_works_as_typed, a_folder_grant_ends_at_its_folder, a_prefix_that_could_mean_something_else_is_refused,
    deny_takes_back_folders, public_is_what_an_anonymous_client_gets, a_public_access_block_is_named, other_causes_are_reported,
    buckets_with_minios_rules, a_concurrent_edit_is_not_lost, no_edit_revives_a_dead_grant, rights_to_smaller_parts_are_not_concealed)}

if __name__ == "__main__":
    run_cases("object_grants", CASES)
