"""One of two servers that are compared, with the clients that reach it: mc as root, and raw S3 requests as any identity."""
import json
from pathlib import Path

from tests.harness.s3http import S3, md5_base64
from tests.migration.migration_world import Minio, programs, run, true

ANONYMOUS, ROOT = "anonymous", "root"


def secret_of(name):
    return f"secret-of-{name}"


def policy_of(*statements):
    return {"Version": "2012-10-17", "Statement": list(statements)}


def statement(effect, actions, resources, **more):
    """Both lists are separated by spaces, and lack their prefixes."""
    return {"Effect": effect, "Action": [f"s3:{action}" for action in actions.split()],
            "Resource": [f"arn:aws:s3:::{resource}" for resource in resources.split()], **more}


class Unsigned(S3):
    def sign(self, _method, _path, _query, headers, *_):
        return {**headers, "host": f"{self.host}:{self.port}"}


class Side:
    def __init__(self, store):
        self.store, self.world = store, store.world
        self.clients = {ROOT: S3("127.0.0.1", store.port, *store.keys), ANONYMOUS: Unsigned("127.0.0.1", store.port, "", "")}

    def mc(self, *words, who=ROOT, status=0):
        keys = self.store.keys if who == ROOT else (who, secret_of(who))
        alias = {"MC_HOST_it": f"http://{keys[0]}:{keys[1]}@127.0.0.1:{self.store.port}"}
        return run([Path(programs("minio-client"), "mc"), *words], self.world.environment(alias), cwd=self.world.base, status=status)

    def file_of(self, policy):
        path = Path(self.world.base, "policy.json")
        path.write_text(json.dumps(policy))
        return path

    def put_policy(self, name, policy, status=0):
        self.mc("admin", "policy", "create", "it", name, self.file_of(policy), status=status)

    def add_user(self, name, *policies):
        self.mc("admin", "user", "add", "it", name, secret_of(name))
        if policies:
            self.mc("admin", "policy", "attach", "it", *policies, "--user", name)

    def send(self, who, method, path, query="", body="", headers=None):
        if who not in self.clients:
            self.clients[who] = S3("127.0.0.1", self.store.port, who, secret_of(who))
        digest = {"content-md5": md5_base64(body.encode())} if body else {}
        if isinstance(self.store, Minio):  # it closes connections after some errors without saying so
            self.clients[who].close()
        return self.clients[who].request(method, path, query, body.encode(), {"user-agent": who, **digest, **(headers or {})})

    def must(self, method, path, *rest, **options):
        response = self.send(ROOT, method, path, *rest, **options)
        true(response.status < 300, f"{method} {path} {rest}: {response} {response.body[:400]}")
        return response
