"""Users and signed metrics, for the tests of quotas and of the features that count against them."""
import re

from tests.harness.s3http import S3


def user(up, name, *more):
    made = up.ask("user", "create", name, "--policy", "readwrite", *more)
    return up.s3(made["access_key"], made["secret_key"])


def sample(metrics, line):
    """The sum over the processes that have it, or None."""
    found = re.findall(rf"^{re.escape(line)} (\S+)$", metrics, re.MULTILINE)
    return sum(map(float, found)) if found else None


def signed_metrics(port, access, secret):
    return S3("127.0.0.1", port, access, secret).request("GET", "/metrics").body.decode()
