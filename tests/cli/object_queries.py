#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""`cairn du`, `find`, `stat` and `bucket versioning`, and `cairn rm` with several keys, against a real server.

    tests/cli/object_queries.py [CASE...]
"""
import collections
import random
import shlex
from typing import Any

from tests.cli.objects_world import AWKWARD, Shell, as_each_role, digest
from tests.harness.server_world import equal, has, run_cases, true


def sizes(sh: Shell, arguments: str, unit: str = "objects") -> dict[str, tuple[int, int]]:
    entries = sh.json(f"cairn du {arguments}")["entries"]
    equal(len({entry["url"] for entry in entries}), len(entries), "distinct rows")
    return {entry["url"].removeprefix("s3://"): (entry["bytes"], entry[unit]) for entry in entries}


def du_agrees_with_a_model(world: Any) -> None:
    sh, chance = Shell(world), random.Random(74)
    for place, _ in as_each_role(sh):
        names = {"".join(chance.choices(["a", "a/", "b/", "/", "é", "-", "0"], k=chance.randint(1, 6))) for _ in range(80)}
        objects = {f"top/{name}": bytes(chance.randrange(100)) for name in sorted(names)}
        sh.store(place, objects | {"top2/other": b"x"})
        for depth, typed in ((0, "top"), (1, "top/"), (2, "top"), (9, "top/")):
            totals: dict[str, list[int]] = collections.defaultdict(list)
            for key, data in objects.items():
                below = [key[:at + 1] for at, letter in enumerate(key) if letter == "/"][1:depth + 1]
                for folder in (typed, *below):
                    totals[place + folder].append(len(data))
            equal(sizes(sh, f"{place}{typed} --depth {depth}"), {url: (sum(each), len(each)) for url, each in totals.items()}, typed)
        equal(sh.run(f"cairn du {place}top2/other").split(), ["1", "B", "1", "object", f"s3://{place}top2/other"], "one object")
    has(sh.run(f"cairn du team1 {place}absent {place}top2", 1, ["AccessDenied", "no object or folder"]), "top2")


def du_counts_buckets_and_versions(world: Any) -> None:
    sh = Shell(world)
    acme = sh.json("cairn account create acme")
    sh.run("cairn bucket create theirs --versioning; cairn bucket create unused", user=acme)
    for data in (b"1", b"22"):
        sh.store("theirs/", {"kept": data, "gone": data})
    sh.env |= {"CAIRN_ACCESS_KEY": acme["access_key"], "CAIRN_SECRET_KEY": acme["secret_key"]}
    sh.run("cairn rm theirs/gone")
    equal(sizes(sh, ""), {"theirs/": (2, 1), "unused/": (0, 0)}, "the tenant's buckets")
    equal(sizes(sh, "theirs --versions", "versions"), {"theirs/": (6, 4)}, "all versions")
    sh.run("cairn du theirs --depth -1", 2, "0 to 64")


def find_selects_by_name_size_and_age(world: Any) -> None:
    sh = Shell(world)
    objects = {"Invoice-März.pdf": bytes(2000), "2026/invoice.txt": bytes(1000), "2026/invoices/": b"", "2026/invoices/.x.pdf": b"1"}
    march, text, folder, hidden = objects
    wanted = {"": list(objects), "--name '*.pdf'": [march, hidden], "--name 'invoice*'": [text, folder], "--iname '*MÄRZ*'": [march],
              "--name '*M?rz*'": [march], "--path '*/2026/*.pdf'": [hidden], "--larger 1kB": [march], "--larger 0 --smaller 1kB": [hidden],
              "--newer-than 1h --name '*.t[w-y]t'": [text], "--older-than 1h": [], "--newer-than 2999-01-01": [],
              "--name '*Ma\u0308rz*'": [march], "--older-than 2999-01-01T00:00:00Z --smaller 1": [folder]}
    for place, _ in as_each_role(sh):
        sh.store(f"{place}d/", objects)
        sh.store(f"{place}d2/", {"other.pdf": b""})
        for options, names in wanted.items():
            found = sh.run(f"LC_ALL=C cairn find {place}d {options}").splitlines()
            equal(found, sorted(f"s3://{place}d/{name}" for name in names), options)
        entry, = sh.json(f"cairn find {place} --larger 1kB")["entries"]
        equal((entry["url"], entry["bytes"]), (f"s3://{place}d/{march}", 2000), "--json")
        equal(sh.json(f"cairn find {place} --name none"), {"entries": []}, "no match")
        sh.store(f"{place}odd/", dict.fromkeys(AWKWARD, b""))
        has(sh.run(f"cairn find {place}odd --print0 | xargs -0r cairn rm"), f"Removed {len(AWKWARD)} objects")
        sh.run(f"cairn find {place}odd", 1, "no object or folder")
        sh.store(f"{place}mac/", {"Cafe\u0301.txt": b""})
        has(sh.run(f"cairn find {place}mac --name '*Caf\u00e9*'"), ".txt", "a decomposed name")
    sh.run("cairn find team1", 1, "AccessDenied")
    for options, words in {"--name a/b": "--path", "--larger big": "size", "--newer-than 7": "age", "--print0 --json": "pipe"}.items():
        sh.run(f"cairn find {place} {options}", 2, words)
    has(sh.on_terminal(f"cairn find {place} --print0", code=2), "pipe")


def stat_shows_what_the_caller_may_see(world: Any) -> None:
    sh = Shell(world)
    sh.run("cairn bucket create safe --object-lock")
    sh.store("safe/", {"k": b"x"}, {"content-md5": digest("md5", b"x"), "x-amz-object-lock-legal-hold": "ON", "x-amz-tagging": "a=b",
                                    "x-amz-object-lock-mode": "GOVERNANCE", "x-amz-object-lock-retain-until-date": "2099-01-01T00:00:00Z"})
    old, = sh.json("cairn stat safe/k")["entries"]
    equal((old["legal_hold"], old["lock_mode"], old["retain_until"][:10]), ("ON", "GOVERNANCE", "2099-01-01"), "the lock")
    sh.run("cairn rm safe/k")
    sh.run("cairn stat safe/k", 1, "NoSuchKey")
    equal(sh.json(f"cairn stat safe/k --version-id={old['version_id']}")["entries"], [old], "an old version")
    sh.run("cairn stat safe", 2, "is a bucket")
    sh.run("cairn stat absent/k", 1, "NoSuchBucket")
    sh.run("cairn ls s3://absent", 1, "'absent': NoSuchBucket")
    for place, _ in as_each_role(sh):
        sh.store(f"{place}d/", dict.fromkeys(AWKWARD, b"abc"), {"x-amz-meta-note": "=?UTF-8?B?G1sySg==?=", "x-amz-tagging": "team=red"})
        entries = sh.json("cairn stat " + shlex.join(f"{place}d/{name}" for name in AWKWARD))["entries"]
        equal([(entry["url"], entry["bytes"], entry["metadata"], entry["tags"]) for entry in entries],
              [(f"s3://{place}d/{name}", 3, {"note": "\x1b[2J"}, {"team": "red"}) for name in AWKWARD], "entries")
        shown = sh.run(f"cairn stat {place}d {place}d/-rf", 1, "this is a folder")
        has(shown, ["3 B (3 bytes)", "note: \\x1b[2J", "team: red", "STANDARD", "CRC64NVME: "])
    sh.run("cairn stat safe/k", 1, "AccessDenied")


def rm_takes_several_keys(world: Any) -> None:
    sh = Shell(world)
    for first, second in as_each_role(sh):
        sh.store(first, dict.fromkeys(["a", "b", "c", "d/1", "d/e/2", "d2/3"], b"x"))
        sh.store(second, dict.fromkeys(["a", "f/4"], b"x"))
        equal(sh.json(f"cairn rm {first}a {second}a {first}a")["removed"], 2, "keys in two buckets")
        totals = sh.json(f"cairn rm {first}absent {first}b {first}d", 1, ["absent: there is no such object", "d: this is a folder"])
        equal((totals["removed"], totals["failed"]), (1, 2), "with mistakes")
        sh.run(f"cairn rm -r {first}d {second}f {first}d/e", 2, f"3 objects (3 B) under s3://{first}d/, s3://{second}f/")
        sh.run(f"cairn rm -ry {first}d {first}typo", 1, "no objects")
        sh.run(f"cairn rm -ry {first}d {second.split('/')[0]}", 2, "whole bucket")
        sh.run(f"cairn rm s3://{first}my {first}c", 2, "quotes")
        equal(sh.json(f"cairn rm -ry {first}d {second}f {first}d/e")["removed"], 3, "folders")
        equal((list(sh.contents(first)), sh.contents(second)), (["c", "d2/3"], {}), "what remains")
    sh.run(f"cairn rm {first}c {first}d2/3 --version-id v", 2, "one version")


def rm_with_versions_and_locks(world: Any) -> None:
    sh = Shell(world)
    sh.run("cairn bucket create safe --object-lock")
    sh.store("safe/", {"a": b"x", "b": b"x"})
    sh.store("safe/", {"held": b"x"}, {"content-md5": digest("md5", b"x"), "x-amz-object-lock-legal-hold": "ON"})
    equal(sh.json("cairn rm safe/a safe/a safe/b")["delete_markers"], 2, "markers")
    totals = sh.json("cairn rm safe/a safe/held safe/b --all-versions -y", 1, "s3://safe/held: ")
    equal((totals["removed"], totals["failed"], sh.keys("safe --versions")), (4, 1, ["held"]), "all versions")


def patterns_and_folders_are_explained(world: Any) -> None:
    sh = Shell(world)
    sh.write("in/a.docx")
    sh.write("in/b.ODS")
    for place, _ in as_each_role(sh):
        equal(sh.run(f"cairn cp -rq in s3://{place}dir"), "", "-rq")
        types = [entry["content_type"] for entry in sh.json(f"cairn stat {place}dir/a.docx {place}dir/b.ODS")["entries"]]
        has(" ".join(types), ["wordprocessingml.document", "opendocument.spreadsheet"])
        for line in ("cp {} out", "cp {} {}2", "mv {} out", "mv {} {}2", "cat {}", "rm {}"):
            sh.run("cairn " + line.replace("{}", f"s3://{place}dir"), 1, ["this is a folder", "add -r"])
        for line in ("cp {} out/", "cp -r {} out", "rm {}", "rm -ry {}", "ls {}", "du {}", "find {}", "stat {}"):
            sh.run("cairn " + line.format(f"'s3://{place}dir/*'"), 1, "not wildcards")
        equal(len(sh.contents(place)), 2, "objects")


def versioning_is_shown_and_changed(world: Any) -> None:
    sh = Shell(world)
    sh.run("cairn bucket create safe --object-lock")
    sh.run("cairn bucket versioning safe suspend", 1, "Object Lock")
    sh.run("cairn bucket versioning box on", 2, "enable|suspend")
    sh.run("cairn bucket versioning absent", 1, "NoSuchBucket")
    for place, _ in as_each_role(sh):
        bucket = place.split("/")[0]
        has(sh.run(f"cairn bucket versioning s3://{bucket}"), "never been enabled")
        if place != f"{bucket}/":
            sh.run(f"cairn bucket versioning {bucket} enable", 1, "AccessDenied")
            continue
        for change, state in (("enable", "enabled"), ("suspend", "suspended")):
            for words in (change, ""):
                equal(sh.json(f"cairn bucket versioning {bucket} {words}"), {"bucket": bucket, "versioning": state}, change)
            sh.store(place, {"k": b"1"})
            sh.store(place, {"k": b"2"})
        true(len(sh.keys(f"{bucket} --versions")) == 3, "two versions, and one that was replaced")


CASES = {case.__name__: case for case in (
    du_agrees_with_a_model, du_counts_buckets_and_versions, find_selects_by_name_size_and_age, stat_shows_what_the_caller_may_see,
    rm_takes_several_keys, rm_with_versions_and_locks, patterns_and_folders_are_explained, versioning_is_shown_and_changed)}

if __name__ == "__main__":
    run_cases("object_queries", CASES)
