"""What the tests of the console's APIs share."""
import json
import urllib.parse

from tests.tenants.tenant_world import S3, equal, run_cases

__all__ = ["Admin", "run_cases"]


class Admin:
    """The admin API at one port, with somebody's keys."""

    def __init__(self, port, caller):
        self.port, self.caller = port, caller

    def send(self, route, body=None, **params):
        raw = S3("127.0.0.1", self.port, self.caller.access, self.caller.secret)
        query = urllib.parse.urlencode(params, quote_via=urllib.parse.quote)
        path = urllib.parse.urljoin("/admin/v1/", route)
        try:
            if body is None:
                return raw.request("GET", path, query)
            return raw.request("POST", path, query, json.dumps(body).encode())
        finally:
            raw.close()

    def call(self, route, body=None, **params):
        response = self.send(route, body, **params)
        equal(response.status, 200, f"{route}: {response.body[:300]}")
        return json.loads(response.body)

    def pages(self, route, body=None, **params):
        page = self.call(route, body, **params)
        yield page
        while page["next"]:
            page = self.call(route, body, **{**params, "after": page["next"]})
            yield page
