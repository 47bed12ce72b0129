"""AWS SDK for JavaScript v3: js/sdk.mjs."""
from tests.harness.npm import cases


def run(server, counter):
    cases(server, counter, "js", "sdk.mjs")
