#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""A real Vault (conda-forge) as the key service, over TLS: its token ending, sealed, gone, its key rotated.

    tests/encryption/vault.py [CASE...]

VAULT_BINARY names another program, as OpenBao's.
"""
import json
import os
import ssl
import subprocess
import urllib.error
import urllib.request

from tests.encryption.kms_world import file_of, get, lake, metric, put
from tests.harness.conda import programs
from tests.harness.form import Form
from tests.harness.ports import free_port
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.waiting import until
from tests.iam.iam_world import root_of, verb

RIGHTS = """
path "transit/datakey/plaintext/cairn" { capabilities = ["update"] }
path "transit/decrypt/cairn" { capabilities = ["update"] }
"""


class Vault:
    """Unsealed, with the key `cairn` and a policy of that name, as docs/guides/encrypt.md has them."""

    def __init__(self, world):
        self.world, self.process, self.root = world, None, ""
        self.program = os.environ.get("VAULT_BINARY") or os.path.join(programs("vault"), "vault")
        self.ca, key = (os.path.join(world.base, name) for name in ("vault.pem", "vault.key"))
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=vault",
                        "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", self.ca], check=True, capture_output=True)
        address = f"127.0.0.1:{free_port()}"
        self.url = f"https://{address}"
        self.config = file_of(world, json.dumps({
            "storage": {"file": {"path": os.path.join(world.base, "vault")}}, "disable_mlock": True, "disable_clustering": True,
            "listener": {"tcp": {"address": address, "tls_cert_file": self.ca, "tls_key_file": key}}}))
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                                  urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=self.ca)))

    def __enter__(self):
        try:
            self.start()
            made = self.ask("sys/init", secret_shares=1, secret_threshold=1)
            self.root, self.share = made["root_token"], made["keys"][0]
            self.unseal()
            self.ask("sys/mounts/transit", type="transit")
            self.ask("transit/keys/cairn")
            self.ask("sys/policies/acl/cairn", policy=RIGHTS)
        except BaseException:
            self.kill()
            raise
        return self

    def __exit__(self, *_):
        self.kill()

    def ask(self, path, **body):
        request = urllib.request.Request(f"{self.url}/v1/{path}", json.dumps(body).encode(), {"X-Vault-Token": self.root})
        with self.opener.open(request, timeout=60) as answer:
            return json.loads(answer.read() or "{}")

    def start(self):
        def answers():
            try:
                return self.opener.open(f"{self.url}/v1/sys/seal-status", timeout=60).status == 200
            except OSError:
                true(self.process.poll() is None, "Vault has ended")
                return False
        self.process = subprocess.Popen([self.program, "server", "-config", self.config], env=self.world.environment(),
                                        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        until("Vault answers", answers)

    def unseal(self):
        equal(self.ask("sys/unseal", key=self.share)["sealed"], False, "sealed")

    def kill(self):
        self.process.kill()
        self.process.wait()

    def token(self, **more):
        return self.ask("auth/token/create", policies=["cairn"], **more)["auth"]["client_token"]

    def is_valid(self, token):
        try:
            return bool(self.ask("auth/token/lookup", token=token))
        except urllib.error.HTTPError:
            return False

    def role(self, **settings):
        """Makes an AppRole, and returns a secret id. From here on requests are audited."""
        self.ask("sys/audit/file", type="file", options={"file_path": os.path.join(self.world.base, "vault.audit")})
        self.ask("sys/auth/approle", type="approle")
        self.ask("auth/approle/role/cairn", token_policies=["cairn"], **settings)
        self.ask("auth/approle/role/cairn/role-id", role_id="the-role")
        return self.secret_id()

    def secret_id(self):
        return self.ask("auth/approle/role/cairn/secret-id")["data"]["secret_id"]

    def requests(self, path):
        with open(os.path.join(self.world.base, "vault.audit"), encoding="utf-8") as audit:
            return sum(f'"path":"{path}"' in line and '"type":"request"' in line for line in audit)

    def add(self, up, *settings):
        verb(up, "kms", "service", "add", "safe", "vault", self.url, f"ca-file={self.ca}", *settings, "--replace")


def with_key(world, vault, *settings):
    up, root = lake(world, "--key-cache", "2s")
    vault.add(up, *settings)
    verb(up, "kms", "key", "create", "guarded", "--service", "safe", "--remote-key", "cairn")
    equal(put(root, "a", "guarded"), "ok", "an object")
    return up, root


def cache_ends(up):
    until("cached keys end", lambda: metric(up, "cairn_key_cache_keys") == 0)


def sealed_and_gone(world):
    world.form = Form.SERVER
    with Vault(world) as vault:
        token = vault.token()
        up, root = with_key(world, vault, f"token={token}")
        verb(up, "kms", "service", "add", "untrusted", "vault", vault.url, f"token={token}")
        has(up.cli("kms", "service", "test", "untrusted")[1], "certificate")
        verb(up, "kms", "service", "remove", "untrusted")
        has(verb(up, "kms", "key", "create", "--service", "safe", "--remote-key", "other", code=1), "lacks permission")
        vault.ask("sys/seal")
        cache_ends(up)
        has(get(root, "a"), ["503", "'safe'", "sealed"])
        has(put(root, "b", "guarded"), ["503", "'safe'"])
        equal([put(root, "built-in"), get(root, "built-in")], ["ok", "ok"], "the rest goes on")
        equal([row["name"] for row in up.status()["key_services_failing"]], ["safe"], "the status")
        vault.unseal()
        until("the status is good without a request", lambda: up.status()["key_services_failing"] == [])
        equal(get(root, "a"), "ok", "unsealed")
        has(up.log, ["key_service_fails", "key_service_back"])
        true(token not in up.log, "the log has no token")

        vault.kill()
        equal(up.stop(), 0, "exit status")
        up = world.up(world.dirs(1))
        has(get(root_of(up), "a"), ["503", "'safe' is not available"])
        vault.start()
        vault.unseal()
        equal(get(root_of(up), "a"), "ok", "it is back")


def tokens_end(world):
    with Vault(world) as vault:
        up, root = with_key(world, vault, "token=" + vault.token())
        short = vault.token(ttl="3s", renewable=False)
        vault.add(up, f"token={short}")
        until("the token ends", lambda: not vault.is_valid(short))
        has(put(root, "b", "guarded"), ["503", "'safe'", "refuses the token"])

        periodic, witness = vault.token(period="8s"), vault.token(ttl="12s")
        vault.add(up, f"token={periodic}")
        until("longer than its period, without a request", lambda: not vault.is_valid(witness))
        equal([get(root, "a"), put(root, "b", "guarded")], ["ok", "ok"], "a token that was renewed")

        path = file_of(world, periodic + "\n")
        vault.add(up, f"token-file={path}")
        equal(put(root, "b", "guarded"), "ok", "a file")
        vault.ask("auth/token/revoke", token=periodic)
        has(put(root, "b", "guarded"), "refuses the token")
        os.replace(file_of(world, vault.token()), path)
        equal(put(root, "b", "guarded"), "ok", "the file is read anew")

        vault.ask("sys/auth/approle", type="approle")
        vault.ask("auth/approle/role/cairn", token_policies=["cairn"])
        vault.ask("auth/approle/role/cairn/role-id", role_id="the-role")
        vault.add(up, "role-id=the-role", "secret-id=wrong")
        has(put(root, "b", "guarded"), ["503", "signing in by AppRole"])
        vault.add(up, "role-id=the-role", "secret-id=" + vault.ask("auth/approle/role/cairn/secret-id")["data"]["secret_id"])
        equal(put(root, "b", "guarded"), "ok", "AppRole")
        vault.ask("sys/leases/revoke-prefix/auth/approle/login", sync=True)
        equal(put(root, "b", "guarded"), "ok", "it signs in again")
        equal(up.stop(), 0, "exit status")


def its_key_is_rotated(world):
    with Vault(world) as vault:
        up, root = with_key(world, vault, "token=" + vault.token())
        equal([put(root, "left", "guarded"), put(root, "shared", "guarded", BucketKeyEnabled=True)], ["ok", "ok"], "before")
        vault.ask("transit/keys/cairn/rotate")
        verb(up, "kms", "key", "rotate", "guarded")
        equal(put(root, "shared", "guarded", BucketKeyEnabled=True), "ok", "at once under a new bucket key")
        equal(up.cli("batch", "reencrypt", "lake/a", "--mode", "keep", json_wanted=False)[0], 0, "the job")
        until("its end", lambda: all(job["state"] == "done" for job in verb(up, "job", "list")["jobs"]))
        cache_ends(up)
        equal(get(root, "left"), "ok", "under the old version")
        vault.ask("transit/keys/cairn/config", min_decryption_version=2)
        cache_ends(up)
        equal([get(root, "a"), get(root, "shared")], ["ok", "ok"], "under the new version")
        has(get(root, "left"), ["400", "'safe' refuses", "too old"])
        equal(up.status()["key_services_failing"], [], "that is no failure of the service")


def approle_never_locks_itself_out(world):
    with Vault(world) as vault:
        path = file_of(world, vault.role(secret_id_num_uses=1, token_ttl="8s"))
        _, root = with_key(world, vault, "role-id=the-role", f"secret-id-file={path}")
        until("the token is renewed", lambda: vault.requests("auth/token/renew-self") > 0)
        equal((put(root, "b", "guarded"), vault.requests("auth/approle/login")), ("ok", 1), "with a secret id that is used up")
        vault.ask("sys/leases/revoke-prefix/auth/approle/login", sync=True)
        for _ in range(10):
            has(put(root, "b", "guarded"), ["503", "not tried again"])
        equal(vault.requests("auth/approle/login"), 2, "sign-ins")
        vault.ask("auth/approle/role/cairn", token_ttl="20s", token_max_ttl="20s")
        os.replace(file_of(world, vault.secret_id()), path)
        equal(put(root, "b", "guarded"), "ok", "a new secret id")
        until("it signs in before the token's greatest age, in vain", lambda: vault.requests("auth/approle/login") == 4)
        equal(put(root, "b", "guarded"), "ok", "the token is kept")


def one_refused_key_is_no_outage(world):
    with Vault(world) as vault:
        up, root = with_key(world, vault, "role-id=the-role", f"secret-id={vault.role()}")
        vault.ask("sys/policies/acl/cairn", policy=RIGHTS.replace("plaintext/cairn", "plaintext/other"))
        for _ in range(10):
            has(put(root, "b", "guarded"), ["400", "lacks permission to /v1/transit/datakey/plaintext/cairn"])
        equal((vault.requests("auth/approle/login"), "key_service_fails" in up.log), (1, False), "sign-ins, and an outage")


CASES = {case.__name__: case for case in (sealed_and_gone, tokens_end, its_key_is_rotated, approle_never_locks_itself_out,
                                          one_refused_key_is_no_outage)}

if __name__ == "__main__":
    run_cases("vault", CASES)
