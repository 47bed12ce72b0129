#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The examples of deploy/as-code for IAM, run as they stand by a tenant: what they make acts, a second run changes nothing, and they take
it all away again.

    tests/as_code/providers_iam.py [opentofu] [ansible]
"""
import json
import os
import shutil

from tests.as_code.providers import EXAMPLES, WAIT_S, execute, play, tofu_install
from tests.harness.any_store import any_store
from tests.harness.server_world import equal, run_cases, true
from tests.iam.iam_world import Caller, outcome, tenant


def lake(world):
    up = any_store(world)
    admin, home = tenant(up, "acme"), world.dir("home")
    admin.s3.create_bucket(Bucket="lake")
    return admin, f"http://127.0.0.1:{up.port}", {"PATH": os.environ["PATH"], "HOME": home, "AWS_EC2_METADATA_DISABLED": "true",
                                                  "AWS_ACCESS_KEY_ID": admin.access, "AWS_SECRET_ACCESS_KEY": admin.secret}


def may(caller, team):
    return [outcome(call, Bucket="lake", Key=f"{team}/a") == "ok" for call in (caller.s3.put_object, caller.s3.get_object)]


def assume(caller, arn):
    return caller.session(caller.sts.assume_role(RoleArn=arn, RoleSessionName="test"))


def is_empty(admin):
    summary = admin.iam.get_account_summary()["SummaryMap"]
    equal([summary[x] for x in ("Users", "Groups", "Roles", "Policies", "Providers")], [1, 0, 0, 0, 0], "the owner alone")


def opentofu(world):
    admin, url, env = lake(world)
    folder = os.path.join(env["HOME"], "tofu")
    program = tofu_install(folder)
    shutil.copytree(os.path.join(EXAMPLES, "opentofu-iam"), folder)

    def tofu(*words):
        return execute([program, *words], dict(env, TF_CLI_CONFIG_FILE=folder + ".rc", TF_VAR_endpoint=url, TF_CLI_ARGS="-no-color"),
                       cwd=folder, timeout=2 * WAIT_S)

    tofu("fmt", "-check")
    tofu("init")
    story = tofu("apply", "-auto-approve")
    true("Warning" not in story, story[-3000:])
    bob = Caller(admin.port, json.loads(tofu("output", "-json", "bob")))
    equal((may(bob, "web"), may(bob, "db")), ([True, True], [False, False]), "bob")
    equal([outcome(x.s3.delete_object, Bucket="lake", Key="web/b") for x in (bob, assume(bob, bob.keys["role"]))],
          ["AccessDenied", "ok"], "his role")
    story = tofu("plan")
    true("No changes." in story, story[-3000:])
    tofu("destroy", "-auto-approve")
    is_empty(admin)


def ansible(world):
    admin, url, env = lake(world)

    def changed(state):
        return [task for task, does in play(env, "iam.yaml", f"endpoint={url} state={state}").items() if does]

    equal(changed("present"), ["The policy", "The user", "His own policy", "His first key", "The group", "The role"], "the first run")
    bob = Caller(admin.port, admin.iam.create_access_key(UserName="bob")["AccessKey"])
    equal((may(bob, "web"), may(bob, "db")), ([True, True], [False, False]), "bob")
    equal(may(assume(bob, admin.iam.get_role(RoleName="auditor")["Role"]["Arn"]), "web"), [False, True], "his role")
    equal(changed("present"), [], "the next run")
    changed("absent")
    is_empty(admin)


if __name__ == "__main__":
    run_cases("providers of IAM", {"opentofu": opentofu, "ansible": ansible})
