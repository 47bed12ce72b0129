"""Users and signed metrics, for the tests of quotas and of the features that count against them."""
import re

from tests.harness.s3http import S3


def user(up, name, *more):
    made = up.ask("user", "create", name, "--policy", "readwrite", *more)
    return up.s3(made["access_key"], made["secret_key"])


def sample(metrics, line):
    found = re.search(rf"^{re.escape(line)} (\S+)$", metrics, re.MULTILINE)
    return float(found.group(1)) if found else None


def signed_metrics(port, access, secret):
    return S3("127.0.0.1", port, access, secret).request("GET", "/metrics").body.decode()


def metrics_of(up):
    return signed_metrics(up.admin_port, up.access, up.secret)
