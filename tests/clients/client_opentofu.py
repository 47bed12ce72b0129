"""OpenTofu with its state on S3 and the lock beside it (use_lockfile): of two at once, one gets it. Building the program takes many
minutes; later runs find it built."""
import json
import os
import subprocess

from tests.harness.counter import equal, true
from tests.harness.gomod import build, program
from tests.harness.process import run as execute
from tests.harness.waiting import until

NAME, VERSION, PACKAGE = "tofu", "v1.11.0", "github.com/opentofu/opentofu/cmd/tofu"
REPLACE = ["github.com/hashicorp/hcl/v2 v2.20.1 => github.com/opentofu/hcl/v2 v2.20.2-0.20251021132045-587d123c2828"]  # as its go.mod
CONFIGURATION = """
terraform {
  backend "s3" {
    bucket                      = "tofu"
    key                         = "network/terraform.tfstate"
    region                      = "us-east-1"
    endpoints                   = { s3 = "%s" }
    use_path_style              = true
    use_lockfile                = true
    skip_credentials_validation = true
    skip_requesting_account_id  = true
  }
}
variable "who" {}
variable "command" {}
resource "terraform_data" "made" {
  triggers_replace = var.who
  provisioner "local-exec" {
    command = var.command
  }
}
output "who" {
  value = terraform_data.made.triggers_replace
}
"""


def fetch():
    build(NAME, PACKAGE, VERSION, REPLACE)


def run(server, counter):
    if not counter.case("opentofu: built", fetch):
        return
    env, s3, tofu = dict(server.client_environment(), CHECKPOINT_DISABLE="1"), server.s3(), program(NAME, VERSION)
    s3.make_bucket("tofu")
    folders = [os.path.join(server.base, f"tofu-{i}") for i in range(2)]
    ready, go = os.path.join(server.base, "tofu-ready"), os.path.join(server.base, "tofu-go")

    def apply(folder, who, command="true", timeout="0s"):
        return subprocess.Popen([tofu, "apply", "-auto-approve", "-no-color", f"-lock-timeout={timeout}", f"-var=who={who}",
                                 f"-var=command={command}"],
                                cwd=folder, env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def end(process, status=0):
        story, _ = process.communicate(timeout=120)
        equal(process.returncode, status, f"status, which said {story[-1500:]}")
        return story

    def state():
        return json.loads(s3.get("tofu", "network/terraform.tfstate").body)

    def init():
        for folder in folders:
            os.makedirs(folder)
            with open(os.path.join(folder, "main.tf"), "w", encoding="utf-8") as f:
                f.write(CONFIGURATION % server.url)
            execute([tofu, "init", "-no-color"], env, cwd=folder)

    def one_gets_it():
        first = apply(folders[0], "first", f"touch {ready}; while [ ! -e {go} ]; do sleep 0.1; done")
        try:
            until("the first one works or has ended", lambda: os.path.exists(ready) or first.poll() is not None)
            equal(s3.list_all("tofu"), ["network/terraform.tfstate.tflock"], "objects while it works")
            true("Error acquiring the state lock" in end(apply(folders[1], "second"), 1), "another reason")
        finally:
            open(go, "w", encoding="utf-8").close()
        end(first)
        equal((state()["outputs"]["who"]["value"], s3.list_all("tofu")), ("first", ["network/terraform.tfstate"]), "state")

    def both_in_turn():
        serial = state()["serial"]
        turns = [(folder, who, apply(folder, who, timeout="60s")) for folder, who in zip(folders, ("third", "fourth"))]
        for folder, who, process in turns:
            story, _ = process.communicate(timeout=120)
            if process.returncode != 0 and "PreconditionFailed" in story and "NoSuchKey" in story:
                # OpenTofu gives up, whatever its time-out, where the lock goes between its PUT (412) and its question whose it is (404).
                story = end(apply(folder, who, timeout="60s"))
            true("Apply complete!" in story, story[-1500:])
        true(state()["serial"] >= serial + 2, f"serial {state()['serial']} after {serial}")
        equal(s3.list_all("tofu"), ["network/terraform.tfstate"], "objects left")

    for name, function in (("init", init), ("two at once: one gets the lock", one_gets_it),
                           ("who waits for the lock goes on", both_in_turn)):
        counter.case(f"opentofu: {name}", function)
