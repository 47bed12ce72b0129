"""Delta Lake (deltalake, the Python binding of delta-rs): writers race with conditional writes, and no commit may be lost."""
import json
import os
import re
import subprocess

from tests.harness.counter import equal, true
from tests.harness.process import run as execute
from tests.harness.pypi import environment

HERE = os.path.dirname(os.path.abspath(__file__))
PACKAGES = ["deltalake==1.8.0", "arro3-core==0.9.1"]
WRITERS, COMMITS = 6, 15
REFUSED = r'cairn_s3_requests_total\{operation="PutObject",status="4xx"\}'


def run(server, counter):
    if not counter.case("delta: fetched", environment, "delta", PACKAGES):
        return
    command = [os.path.join(environment("delta", PACKAGES), "python3"), os.path.join(HERE, "delta_writer.py")]
    env = dict(server.client_environment(), AWS_SESSION_TOKEN="")  # it then sends an empty token

    def race():
        server.s3().make_bucket("delta")
        execute(command + [0, 1], env)  # creates the table
        writers = [subprocess.Popen([*command, str(writer), str(COMMITS)], env=env, stderr=subprocess.PIPE, text=True)
                   for writer in range(1, WRITERS + 1)]
        for writer in writers:
            _, story = writer.communicate(timeout=300)
            equal(writer.returncode, 0, f"status of a writer, which said {story[-500:]}")

    def nothing_lost():
        table = json.loads(execute(command + ["read"], env))
        equal(table["rows"], [[0, 0]] + [[w, i] for w in range(1, WRITERS + 1) for i in range(COMMITS)], "rows")
        equal(table["version"], WRITERS * COMMITS, "version: each commit is one")

    def met():
        true(server.metric(REFUSED) > 0, "no writer ever came second")

    for name, function in ((f"{WRITERS} writers of {COMMITS} commits each at once", race), ("no commit is lost", nothing_lost),
                           ("some came second, and tried again", met)):
        counter.case(f"delta: {name}", function)
