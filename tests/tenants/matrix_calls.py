"""The calls of every protocol, read from the program's tables, and how their bodies are encoded. For matrix.py."""
import ctypes
import functools
import hmac
import os
import re
import subprocess

import botocore.auth
import botocore.awsrequest
import botocore.credentials
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from tests.tenants.tenant_world import ROOT, S3, equal, true, unsigned


def table(pattern, least, *paths):
    """The matches in these C files, after their own macros are expanded."""
    text = ""
    for path in paths:
        with open(os.path.join(ROOT, path), encoding="utf-8") as file:
            text += re.sub(r"#include .*", "", file.read())
    text = subprocess.run(["cc", "-E", "-P", "-"], input=text, text=True, capture_output=True, check=True, timeout=120).stdout
    found = re.findall(pattern, re.sub(r'"\s+"', "", text))
    true(len(found) >= least, f"only {len(found)} rows in {paths}")
    return found


@functools.cache
def actions(service):
    """Maps each action of IAM, STS or KMS to the names of its parameters."""
    least, *paths = {"iam": (90, "features/identity/iam/iam_actions.c"), "sts": (8, "features/identity/iam/sts_actions.c"),
                     "kms": (29, "features/kms/kms_crypto_actions.c", "features/kms/kms_alias_actions.c",
                             "features/kms/kms_key_actions.c")}[service]
    return {name: parameters.split() for name, parameters in table(r'\{ "(\w+)", \w+,\s+"([\w ]*)"', least, *paths)}


@functools.cache
def admin_routes():
    """(method, path, the right that it needs)"""
    return table(r'ROUTE\("(\w+)", "(/admin/[^"]+)", \w+, \w+, MAY_(\w+)', 150, "server/admin/admin_routes.def")


def mc_routes():
    """(method, name, whether the body is sealed)"""
    found = table(r'\{ "([A-Z]+)", "([^"]+)", \w+, (\w+),', 35, "server/minio/minio_idp.h", "server/minio/minio_verbs.c")
    return [(method, name, body == "true") for method, name, body in found]


def site_enum(name):
    """Maps the members of an enum of site messages to their numbers."""
    body = table(rf"enum {name} \{{([^}}]*)", 1, "features/replication/site/site_items.h", "features/replication/site/site_message.h")[0]
    return {member: number for number, member in enumerate(re.findall(r"SITE_(\w+)", body)[:-1])}


def call(port, caller, method, path, query="", headers=None, body=b""):
    if caller is None:
        return unsigned(port, method, f"{path}?{query}" if query else path, headers, body)
    return S3("127.0.0.1", port, caller.access, caller.secret).request(method, path, query, body, headers)


def service_call(port, caller, service, headers, body):
    request = botocore.awsrequest.AWSRequest("POST", f"http://127.0.0.1:{port}/", headers, body)
    if caller is not None:
        botocore.auth.SigV4Auth(botocore.credentials.Credentials(caller.access, caller.secret), service, "us-east-1").add_auth(request)
    return unsigned(port, "POST", "/", dict(request.headers), body)


@functools.cache
def mc_cipher(secret, head):
    """For a body of one piece (server/minio/minio_sealed.h): the cipher, its nonce and its associated data."""
    key, size = ctypes.create_string_buffer(32), ctypes.c_size_t
    derive = ctypes.CDLL("libargon2.so.1").argon2id_hash_raw
    equal(derive(1, 65536, 4, secret.encode(), size(len(secret)), head, size(32), key, size(32)), 0, "Argon2")
    cipher = AESGCM(key.raw)
    return cipher, head[33:] + b"\1\0\0\0", b"\x80" + cipher.encrypt(head[33:] + bytes(4), b"", None)


def mc_seal(secret, text):
    cipher, nonce, associated = mc_cipher(secret, bytes(41))
    return bytes(41) + cipher.encrypt(nonce, text, associated)


def mc_open(secret, body):
    cipher, nonce, associated = mc_cipher(secret, body[:41])
    return cipher.decrypt(nonce, body[41:], associated)


def site_seal(secret, ask, cluster_ids, beat, scope, name):
    """A message about the bucket `victim`, with an empty value (docs/formats/sites.md)."""
    text = bytes([1, ask]) + cluster_ids + beat.to_bytes(8, "little") + bytes([scope])
    text += b"".join(bytes([len(field)]) + field for field in (b"victim", name, b""))
    nonce = os.urandom(12)
    return nonce + AESGCM(hmac.digest(secret.encode(), b"cairn site", "sha256")).encrypt(nonce, text, b"request")
