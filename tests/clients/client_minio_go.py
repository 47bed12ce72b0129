"""minio-go's own functional program, from Debian's source package of the library."""
import json
import os
import re
import subprocess
import tempfile

from tests.harness.counter import NotApplicable, Skip, true
from tests.harness.process import need
from tests.harness.server_world import ROOT

SOURCE = "/usr/share/gocode/src/github.com/minio/minio-go/v7/functional_tests.go"
CACHE = os.path.join(ROOT, "build", "clients")
SERVER_ARGS = ["--any-region"]
# The only cases that may fail, by their names and what they say, and why.
DIFFERENT = {
    r"testGetObjectS3Zip: ": "an extension of MinIO",
    r"testBucketNotification: Skipped": "the program wants to be told of a queue",
    r"testMakeBucketError(: Bucket already exists|V2: MakeBucket did not fail for existing bucket name)$":
        "a second CreateBucket by the owner is a 200 here, as in us-east-1",
    r"testGetObjectACLContext: .* expected \"private\" but got\"public-read-write\"$":
        "it wants the ACL that was set from AWS alone, and from others what MinIO answers",
}


def build():
    need("go")
    if not os.path.exists(SOURCE):
        raise Skip("golang-github-minio-minio-go-v7-dev is not installed")
    os.makedirs(CACHE, exist_ok=True)
    target = os.path.join(CACHE, "minio-go-functional")
    if not os.path.exists(target):
        env = dict(os.environ, GO111MODULE="off", GOPATH="/usr/share/gocode",
                   GOCACHE=os.path.join(CACHE, "go-cache"), CGO_ENABLED="0")
        done = subprocess.run(["go", "build", "-o", target, SOURCE], env=env, capture_output=True, text=True, timeout=900)
        if done.returncode != 0:
            raise Skip(f"it does not build here: {done.stderr.strip()[-300:]}")
    return target


def run(server, counter):
    if not counter.case("minio-go: built", build):
        return
    env = dict(server.client_environment(), SERVER_ENDPOINT=f"127.0.0.1:{server.port}", ACCESS_KEY=server.access,
               SECRET_KEY=server.secret, ENABLE_HTTPS=str(int(server.url.startswith("https"))), MINT_MODE="full", MINT_DATA_DIR="",
               RUN_ON_FAIL="1", ENABLE_VIRTUAL_STYLE="0")
    with tempfile.TemporaryDirectory() as folder:  # it leaves downloads where it runs
        done = subprocess.run([build()], env=env, capture_output=True, text=True, timeout=1500, errors="replace",
                              cwd=folder)
    seen = 0
    for line in (done.stdout + "\n" + done.stderr).splitlines():
        try:
            entry = json.loads(line)
        except ValueError:
            continue
        if not isinstance(entry, dict) or "status" not in entry:
            continue
        seen += 1
        name = str(entry.get("name", "?")).removeprefix("minio-go: ")

        def judge(entry=entry, name=name):
            if entry["status"] == "PASS":
                return
            story = f"{name}: " + " ".join(str(entry[k]) for k in ("message", "error", "alert") if k in entry)
            for pattern, reason in DIFFERENT.items():
                if re.match(pattern, story):
                    raise NotApplicable(reason)
            raise AssertionError(story[:400])
        counter.case(f"minio-go: {name}", judge)
    counter.case("minio-go: comes to its end", lambda: true(seen > 10, (done.stdout + done.stderr)[-1500:]))
