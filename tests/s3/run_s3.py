#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Every behaviour of the S3 port that docs/internals/s3-behaviors.md names, over the wire.

    tests/s3/run_s3.py [--cluster | --roles | --asan | --compressed] [--list | NAME...]

NAME is an AREA as in s3_AREA.py, a function's name, or a case as --list prints it. The default is all.

All cases share one store, and each makes its own buckets.
--cluster: three machines of `cairn server --cluster` behind haproxy. --roles: separate roles, with two gateways behind haproxy.
--asan: a server that watches its memory (`tools/dev/build.sh asan cairn`).
CAIRN_BOTOCORE=current: with botocore's default checksums (sdk.py).
--compressed: every bucket compresses, and generated bodies are compressible.
"""
import collections
import glob
import importlib
import os
import re
import sys

from tests.harness.any_store import new_store
from tests.harness.counter import Counter, choose, equal, true
from tests.harness.form import Form, chosen_form
from tests.harness.server_world import ROOT
from tests.harness.store_client import read_metric
from tests.s3 import s3_world, sdk

HERE = os.path.dirname(os.path.abspath(__file__))
WEBSITE_DOMAIN = "web.example.org"
TITLES = {Form.CLUSTER: "s3 on a cluster", Form.ROLES: "s3 on separate roles"}


def named_cases():
    """AREA.FUNCTION, and a number where a loop has made several cases of one function."""
    for path in sorted(glob.glob(os.path.join(HERE, "s3_*.py"))):
        importlib.import_module("tests.s3." + os.path.basename(path)[:-3])
    cases, seen = {}, collections.Counter()
    for module, operation, behaviour, _, _, function in s3_world.CASES:
        name = f"{module.removeprefix('tests.s3.s3_')}.{re.sub(r'[<>]', '', function.__name__)}"
        seen[name] += 1
        cases[name if seen[name] == 1 else f"{name}-{seen[name]}"] = (" ".join(f"{operation}: {behaviour}".split()), function)
    return cases


def compression_happened(server):
    original, stored, frames = (server.metric(f"cairn_compression_{name}_total")
                                for name in ("input_bytes", "output_bytes", "frames_expanded"))
    true(original > 100 << 20 and stored < original and frames > 100, f"{original} bytes became {stored}; {frames} frames were read")


def every_gateway_served(server):
    received = [read_metric(admin, "cairn_s3_received_bytes_total") for admin in server.gateway_admins]
    true(len(received) > 1 and min(received) > 1 << 20, f"the bytes that each gateway has received: {received}")


def main():
    names = sys.argv[1:]
    form = Form.CLUSTER if "--cluster" in names else Form.ROLES if "--roles" in names else chosen_form()
    asan = "--asan" in names
    compressed = "--compressed" in names
    wanted = set(names) - {"--cluster", "--roles", "--asan", "--compressed"}
    if asan:  # a large quarantine would look like growth to the cases that measure it
        os.environ.update(CAIRN_BINARY=os.path.join(ROOT, "build", "asan", "cairn"), ASAN_OPTIONS="quarantine_size_mb=4")
    cases = named_cases()
    if wanted == {"--list"}:
        choose([f"{name} {description}" for name, (description, _) in cases.items()], ["--list"])
    chosen = [name for name in cases if not wanted or wanted & {name, *name.partition("-")[0].split(".")}]
    if not chosen:
        sys.exit(f"no area and no case is called {' or '.join(sorted(wanted))}")
    counter = Counter(TITLES.get(form) or ("s3 under ASan" if asan else "s3 with compression" if compressed else "s3"))
    print("botocore", sdk.__version__)
    args = ["--domain", "s3.cairn.test", "--website-domain", WEBSITE_DOMAIN, "--slow-failed-sign-ins", "off"]
    with new_store(form, args=args, balanced=form is not Form.SERVER) as server:
        world = s3_world.World(server, server.website_port, WEBSITE_DOMAIN, compressed)
        if compressed:
            server.ask("bucket", "compression-default", "on")
        for name in chosen:
            description, function = cases[name]
            counter.case(f"{name} {description}", function, world)
        if compressed and len(chosen) == len(cases):  # single cases may store nothing large
            counter.case("data was compressed and expanded", compression_happened, server)
        if server.balanced and len(chosen) == len(cases):
            counter.case("requests reached every gateway", every_gateway_served, server)
        if not server.alive():
            counter.case("the server is still there", lambda: equal(True, False, server.log_tail()))
        counter.case("the server ends with 0 on SIGTERM", lambda: equal(server.stop(), 0, "status"))
    counter.finish()


main()
