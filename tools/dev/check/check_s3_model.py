#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""What S3 has by the newest service model of botocore, against what was looked at: operations, their query names and headers, values.

    tools/dev/check/check_s3_model.py           fails where tools/dev/check/s3_model.txt names what the gateway's tables do not know
    tools/dev/check/check_s3_model.py --newest  also fetches the newest model, and prints what it adds
    tools/dev/check/check_s3_model.py --write   writes the newest model into it: look at what is new first

What a newer model adds is no failure of today's program, which refuses unknown names of a write: it is said, and somebody has to look.
"""
import gzip
import json
import os
import re
import subprocess
import sys
import time
import zipfile

from tools.dev.check import tree

RECORD = "tools/dev/check/s3_model.txt"
CACHE = os.path.join(tree.ROOT, "build", "check")
CACHE_S = 24 * 3600
MODEL = re.compile(r"botocore/data/s3/[\d-]+/service-2\.json(\.gz)?")
TWINS = {"GetBucketLifecycle", "GetBucketNotification", "PutBucketLifecycle", "PutBucketNotification"}  # older names of one request
REFUSED = {"WriteGetObjectResponse"}  # on purpose, with all its headers


def newest_wheel() -> str:
    """The path of botocore's newest wheel; fetched once a day."""
    wheels = [os.path.join(CACHE, name) for name in os.listdir(CACHE)] if os.path.isdir(CACHE) else []
    fresh = [path for path in wheels if path.endswith(".whl") and os.path.getmtime(path) > time.time() - CACHE_S]
    if fresh:
        return max(fresh, key=os.path.getmtime)
    for path in wheels:
        os.remove(path)
    command = [sys.executable, "-m", "pip", "download", "--quiet", "--no-deps", "--only-binary", ":all:", "--dest", CACHE, "botocore"]
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=120)
    found = [name for name in os.listdir(CACHE) if name.endswith(".whl")] if done.returncode == 0 else []
    if not found:
        print("botocore cannot be fetched:", (done.stderr.strip().splitlines() or ["no wheel"])[-1])
        sys.exit(1)
    path = os.path.join(CACHE, found[0])
    os.utime(path)
    return path


def names_of(shapes: dict, operation: dict) -> list[str]:
    """Query names and headers of an operation, as they stand on the wire; ?NAME: it selects the operation."""
    selectors = operation["http"]["requestUri"].partition("?")[2]
    members = shapes[operation["input"]["shape"]]["members"].values() if "input" in operation else []
    placed = [one["locationName"] for one in members if one.get("location") in ("header", "querystring")]
    return [f"?{name}" for name in selectors.split("&") if name] + sorted(placed, key=str.lower)


def newest() -> dict[str, list[str]]:
    """{"botocore": [version], "operation NAME": names, "values of TYPE": values}"""
    path = newest_wheel()
    with zipfile.ZipFile(path) as wheel:
        name = next(name for name in wheel.namelist() if MODEL.fullmatch(name))
        data = wheel.read(name)
    model = json.loads(gzip.decompress(data) if name.endswith(".gz") else data)
    found = {"botocore": [os.path.basename(path).split("-")[1]]}
    for name, operation in sorted(model["operations"].items()):
        found[f"operation {name}"] = names_of(model["shapes"], operation)
    for name, shape in sorted(model["shapes"].items()):
        if "enum" in shape:
            found[f"values of {name}"] = shape["enum"]
    return found


def recorded() -> dict[str, list[str]]:
    lines = [line.partition(":") for line in tree.text(RECORD).splitlines() if line and not line.startswith("#")]
    return {what: names.split() for what, _, names in lines}


def write(found: dict[str, list[str]]) -> None:
    with open(os.path.join(tree.ROOT, RECORD), "w", encoding="utf-8") as file:
        file.write("# The S3 service model as it was last looked at. Made by tools/dev/check/check_s3_model.py --write\n")
        file.writelines(f"{what}: {' '.join(names)}\n" for what, names in found.items())


def unknown(model: dict[str, list[str]]) -> list[tuple[str, int, str]]:
    """What the model has and our tables have not."""
    operations = set(re.findall(r'^    X\(\w+, "(\w+)"', tree.text("gateway/s3/s3_operations.h"), re.M)) | TWINS
    names = set(re.findall(r'"([\w-]+)"', tree.text("gateway/s3/s3_known_names.c")))
    findings = []
    for what, inputs in model.items():
        kind, _, operation = what.partition(" ")
        if kind != "operation" or operation in REFUSED:
            continue
        if operation not in operations:
            findings.append((RECORD, 1, f"gateway/s3/s3_operations.h has no {operation}"))
        headers = [name.lower() for name in inputs if name.lower().startswith("x-amz-") and not name.lower().startswith("x-amz-checksum-")]
        findings += [(RECORD, 1, f"gateway/s3/s3_known_names.c has no {name}, of {operation}") for name in headers if name not in names]
    return findings


def main() -> None:
    if "--write" in sys.argv[1:]:
        write(newest())
        return
    known = recorded()
    findings = unknown(known)
    if findings or "--newest" not in sys.argv[1:]:
        tree.finish(findings)
    found, new = newest(), []
    for what, names in found.items():
        more = [name for name in names if name not in known.get(what, [])]
        if what != "botocore" and (more or what not in known):
            new.append(f"{what}: {' '.join(more)}")
    if new:
        print(f"NOTE botocore {found['botocore'][0]} has what {RECORD} has not:", "; ".join(new))


main()
