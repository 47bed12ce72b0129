"""Speaks the protocol of docs/internals/console.md without a browser. botocore makes the signatures."""
import contextlib
import http.client
import json
import threading
import urllib.parse
from pathlib import Path

from botocore.auth import S3SigV4Auth, S3SigV4QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from tests.harness.counter import equal
from tests.harness.s3http import Response
from tests.harness.waiting import until

ROOT = Path(__file__).resolve().parents[2]
FORM = {"Content-Type": "application/x-www-form-urlencoded"}


def fetch(url, method="GET", body=None, headers=None, tls=None):
    """One request, whose path is not normalized and whose redirect is not followed."""
    _, _, host, path = url.split("/", 3)
    connection = http.client.HTTPSConnection(host, timeout=120, context=tls) if tls else http.client.HTTPConnection(host, timeout=120)
    try:
        connection.request(method, "/" + path, body, headers or {})
        response = connection.getresponse()
        return Response(response.status, response.headers, response.read())
    finally:
        connection.close()


class Console:
    """Somebody at a console's URL. `keys` is a session, a user's keys or None."""

    def __init__(self, url, keys=None, tls=None):
        self.url, self.keys, self.tls = url, keys, tls

    def credentials(self):
        return Credentials(self.keys["access_key"], self.keys["secret_key"], self.keys.get("session_token"))

    def presign(self, method, target):
        request = AWSRequest(method, "http://console.invalid" + target)
        S3SigV4QueryAuth(self.credentials(), "s3", "us-east-1").add_auth(request)
        return request.url.removeprefix("http://console.invalid")

    def send(self, api, service, method, target, body=b"", headers=None):
        request = AWSRequest(method, "http://console.invalid" + target, headers, body)
        if self.keys:
            S3SigV4Auth(self.credentials(), service, "us-east-1").add_auth(request)
        return fetch(f"{self.url}api/{api}?{target}", method, body, dict(request.headers), self.tls)

    def s3(self, method, target, body=b"", headers=None):
        return self.send("s3", "s3", method, target, body, headers)

    def admin(self, route, body=None, headers=None):
        method, text = ("GET", "") if body is None else ("POST", json.dumps(body))
        return self.send("admin", "s3", method, f"/admin/v1/{route}", text.encode(), headers)

    def iam(self, action):
        return self.send("aws", "iam", "POST", "/", f"Action={action}&Version=2010-05-08".encode(), FORM)

    def attempt(self, action, **params):
        form = urllib.parse.urlencode({"Action": action, **params}).encode()
        return {"code": "ok", **json.loads(self.send("console", "console", "POST", "/", form, FORM).body)}

    def outcome(self, action, **params):
        return self.attempt(action, **params)["code"]

    def call(self, action, **params):
        answer = self.attempt(action, **params)
        equal(answer["code"], "ok", f"{action}: {answer.get('error')}")
        return answer

    def session(self, action="SignIn", **params):
        return Console(self.url, self.call(action, **params), self.tls)


@contextlib.contextmanager
def busy_application(s3):
    """Keeps the client's account at its rate limit, from the first refusal on."""
    is_throttled, is_done = threading.Event(), threading.Event()

    def work():
        while not is_done.wait(0.005):
            if s3.request("GET", "/").code == "SlowDown":
                is_throttled.set()

    worker = threading.Thread(target=work)
    worker.start()
    try:
        until("the application is throttled", is_throttled.is_set)
        yield
    finally:
        is_done.set()
        worker.join()
