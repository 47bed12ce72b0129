#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The examples of deploy/as-code for OpenTofu and Ansible, run as they stand: each companion of the bucket acts, and a second run changes
nothing. OpenTofu and its provider come from conda-forge, 350 MB; no registry of providers is asked.

    tests/as_code/providers.py [opentofu] [ansible]
"""
import glob
import http.client
import http.server
import json
import os
import re
import shutil
import subprocess
import sys
import threading

from tests.clients import client_ansible
from tests.harness.conda import programs
from tests.harness.counter import Counter, choose, equal, true
from tests.harness.ports import free_ports
from tests.harness.process import run as execute
from tests.harness.server import Server
from tests.harness.server_world import ROOT
from tests.harness.waiting import until

EXAMPLES = os.path.join(ROOT, "deploy", "as-code")
PAGE = b"<h1>Hello</h1>"
WAIT_S = 300


class Receiver(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.server.bodies.append(self.rfile.read(int(self.headers["content-length"])))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


class Place:
    """A server with the target that the examples name."""

    def __init__(self):
        self.website_port, hook_port = free_ports(2)
        self.server = Server(disks=2, args=["--access-log-interval", "1s", "--website-listen", f"127.0.0.1:{self.website_port}",
                                            "--metrics-names"])
        self.hook = http.server.ThreadingHTTPServer(("127.0.0.1", hook_port), Receiver)
        self.hook.bodies = []

    def __enter__(self):
        threading.Thread(target=self.hook.serve_forever, daemon=True).start()
        self.s3 = self.server.__enter__().s3()
        self.server.ask("target", "add", "uploads", "webhook", f"http://127.0.0.1:{self.hook.server_port}/")
        return self

    def __exit__(self, *error):
        self.hook.shutdown()
        self.server.__exit__(*error)

    def stranger(self, port, path, headers):
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
        connection.request("GET", path, headers=headers)
        response = connection.getresponse()
        answer = response.status, response.read(), response.getheader("access-control-allow-origin")
        connection.close()
        return answer


def companions_act(place):
    s3, origin = place.s3, "https://www.example.com"
    true("x-amz-version-id" in s3.put("site", "public/index.html", PAGE).headers, "versioning")
    true('rule-id="drafts"' in s3.put("site", "drafts/a", b"x").headers.get("x-amz-expiration", ""), "lifecycle")
    equal(s3.put("site", "open", b"x", {"x-amz-acl": "public-read"}).status, 403, "the block of public ACLs")
    equal(place.stranger(place.server.port, "/site/public/index.html", {"Origin": origin}), (200, PAGE, origin), "policy and CORS")
    equal(place.stranger(place.server.port, "/site/drafts/a", {})[0], 403, "what the policy does not open")
    equal(place.stranger(place.website_port, "/public/", {"Host": "site"})[:2], (200, PAGE), "the website")
    until("the event", lambda: any(b"index.html" in body for body in place.hook.bodies))
    until("an access log", lambda: s3.list_all("site-reports", "access/"))
    until("the metric", lambda: s3.get("site", "public/index.html") and place.server.metric_or("cairn_bucket_requests_total", 0) > 0)


def tofu_install(folder):
    """The program. With FOLDER.rc as its configuration it finds the provider."""
    prefix = os.path.dirname(programs("terraform-provider-aws"))
    provider = os.path.dirname(glob.glob(f"{prefix}/plugins/**/terraform-provider-aws*", recursive=True)[0])
    version, platform = provider.split(os.sep)[-2:]
    os.makedirs(f"{folder}.mirror/registry.opentofu.org/hashicorp/aws/{version}")
    os.symlink(provider, f"{folder}.mirror/registry.opentofu.org/hashicorp/aws/{version}/{platform}")
    with open(folder + ".rc", "w", encoding="utf-8") as file:
        file.write(f'provider_installation {{\n  filesystem_mirror {{ path = "{folder}.mirror" }}\n}}\n')
    return os.path.join(programs("opentofu"), "tofu")


def opentofu(counter, place):
    folder = os.path.join(place.server.base, "tofu")
    env = dict(place.server.client_environment(), TF_CLI_CONFIG_FILE=folder + ".rc", TF_VAR_endpoint=place.server.url,
               TF_CLI_ARGS="-no-color")
    tofu = []

    def init(other):
        tofu.append(tofu_install(folder))
        shutil.copytree(os.path.join(EXAMPLES, "opentofu"), folder)
        place.s3.make_bucket("tofu-state")
        other.s3().make_bucket("site-copy")
        other.s3().request("PUT", "/site-copy", "versioning=",
                           b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
        place.server.ask("remote", "add", "backup", other.url, f"access-key={other.access}", f"secret-key={other.secret}")
        execute([*tofu, "fmt", "-check"], env, cwd=folder)
        execute([*tofu, "init"], env, cwd=folder)

    def one_of_two_runs():
        with subprocess.Popen([*tofu, "apply"], env=env, cwd=folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT,
                              text=True) as first:  # it has the lock until it gets its answer
            until("the lock", lambda: first.poll() is not None or place.s3.stat("tofu-state", "site.tfstate.tflock").status == 200, WAIT_S)
            second = subprocess.run([*tofu, "apply", "-auto-approve"], env=env, cwd=folder, capture_output=True, text=True, check=False)
            buckets = place.s3.request("GET", "/").values("Name")
            story = first.communicate("yes\n", timeout=2 * WAIT_S)[0]
        true(second.returncode == 1 and "Error acquiring the state lock" in second.stderr, second.stdout + second.stderr)
        equal(buckets, ["tofu-state"], "buckets after the refused run")
        with open(os.path.join(folder, "buckets.tf"), encoding="utf-8") as file:
            count = len(re.findall("^resource", file.read(), re.MULTILINE))
        true(f"Resources: {count} added" in story and "Warning" not in story, story[-3000:])
        equal(place.s3.list_all("tofu-state"), ["site.tfstate"], "the state, without its lock")

    def more_act(other):
        until("the replica", lambda: other.s3().get("site-copy", "public/index.html").body == PAGE)
        until("an inventory", lambda: any(key.endswith("manifest.checksum") for key in place.s3.list_all("site-reports", "inventory/")),
              WAIT_S)
        version = place.s3.put("records", "a", b"x", {"x-amz-checksum-crc32": "jNwWgw=="}).headers["x-amz-version-id"]
        equal(place.s3.request("DELETE", "/records/a", f"versionId={version}").status, 403, "object lock")

    def no_change():
        story = execute([*tofu, "apply", "-auto-approve"], env, cwd=folder, timeout=2 * WAIT_S)
        true("No changes." in story, story[-3000:])

    with Server(disks=1) as other:
        for name, case in (("init", lambda: init(other)), ("a second run beside the first is refused", one_of_two_runs),
                           ("companions act", lambda: companions_act(place)), ("replication, inventory and lock act",
                                                                               lambda: more_act(other)),
                           ("the next run changes nothing", no_change)):
            if not counter.case(f"opentofu: {name}", case):
                break


def play(env, name, variables):
    """Whether each task has changed something."""
    env = dict(env, ANSIBLE_STDOUT_CALLBACK="json", ANSIBLE_COLLECTIONS_PATH=client_ansible.installed(),
               ANSIBLE_PYTHON_INTERPRETER="/usr/bin/python3", ANSIBLE_PIPELINING="1", LC_ALL="C.UTF-8")
    story = execute(["ansible-playbook", os.path.join(EXAMPLES, "ansible", name), "-e", variables], env, timeout=2 * WAIT_S)
    return {task["task"]["name"]: task["hosts"]["localhost"]["changed"] for task in json.loads(story)["plays"][0]["tasks"]}


def ansible(counter, place):
    def changed():
        return play(place.server.client_environment(), "buckets.yaml", f"endpoint={place.server.url}")

    for name, case in (("the first run makes all", lambda: equal(set(changed().values()), {True})),
                       ("companions act", lambda: companions_act(place)),
                       ("the next run changes nothing", lambda: equal([task for task, does in changed().items() if does], []))):
        if not counter.case(f"ansible: {name}", case):
            break


def main():
    counter, tools = Counter("providers"), {"opentofu": opentofu, "ansible": ansible}
    for name in choose(tools, sys.argv[1:]):
        with Place() as place:
            tools[name](counter, place)
    counter.finish()


if __name__ == "__main__":
    main()
