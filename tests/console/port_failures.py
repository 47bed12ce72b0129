#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The server side of the console while the store is in trouble or half upgraded.

    tests/console/port_failures.py [CASE...]
"""
import json
import os
import shutil

from tests.cluster.cluster_world import with_cluster
from tests.console.console_client import Console
from tests.console.port import as_root
from tests.harness import past_program
from tests.harness.server_world import equal, has, run_cases, until

RELEASED = "34b47c5"


def root_signs_in_after_disks_are_lost(world):
    dirs = world.dirs(4)
    up = world.up(dirs)
    equal(up.s3().make_bucket("photos").status, 200)
    equal(up.s3().put("photos", "on-every-disk", os.urandom(1 << 20)).status, 200)
    for lost, folder in enumerate(dirs[:3], 1):
        shutil.move(folder, f"{folder}-lost")
        until("the loss is noticed",
              lambda lost=lost: sum(disk["state"] != "online" for disk in up.cli("disk", "list")[1]["disks"]) == lost)
        equal(json.loads(as_root(up).admin("status").body)["state"] == "ok", False, f"the state is ok without {lost} disks")


def newer_gateway(cluster):
    cluster.tool("stop", "gateway1")
    gateway = cluster.spawn("gateway1")
    try:
        cluster.ready("gateway1")
        root = Console(cluster.shown["consoles"][0], cluster.shown).session()
        equal(root.s3("PUT", "/lake").status, 200, "S3")
        has(root.admin("status").body.decode(), "finish the upgrade")
        cluster.output("user", "create", "second", "--account", "root")
        attach = "AttachUserPolicy&UserName=second&PolicyArn=arn%3Aaws%3Aiam%3A%3Aaws%3Apolicy%2FAdministrator"
        has(root.iam(attach).body.decode(), "cairn/Administrator needs level 12")
        root.call("SignOut")
        equal(root.outcome("GetSession"), "ExpiredToken", "the sign-out")
    finally:
        gateway.terminate()
        equal(gateway.wait(60), 0, "exit status")


def an_older_leader_is_named_as_the_cause(_world):
    with_cluster(newer_gateway, nodes=3, disks=1, gateways=1, program=past_program.program_of(RELEASED))


if __name__ == "__main__":
    CASES = [root_signs_in_after_disks_are_lost, an_older_leader_is_named_as_the_cause]
    run_cases("console_port_failures", {case.__name__: case for case in CASES})
