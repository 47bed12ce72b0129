"""What S3 got in the autumn of 2026, through a boto3 that knows it: GetPart, event holds, a bucket's default storage class."""
import os
import re

from tests.harness.counter import true
from tests.harness.paths import python_path
from tests.harness.process import run as execute
from tests.harness.pypi import environment

HERE = os.path.dirname(os.path.abspath(__file__))
PACKAGES = ["boto3==1.45.15"]


def run(server, counter):
    found = []
    if not counter.case("boto3_newest: fetched", lambda: found.append(environment("boto3-newest", PACKAGES))):
        return
    text = execute([os.path.join(found[0], "python3"), os.path.join(HERE, "boto_newest.py")],
                   server.client_environment() | python_path(), status=None, timeout=300)
    print(text, end="", flush=True)
    match = re.search(r"^cases: (\d+) passed, (\d+) failed, (\d+) skipped$", text, re.M)
    if counter.case("boto3_newest: comes to its end", lambda: true(match is not None, text[-1500:])):
        counter.add(*(int(n) for n in match.groups()))
