"""What the cases of tests/s3 share: one server, users made by `cairn user create`, buckets of a case's own.

A case is a function with `@case(operation, behaviour, source)`: the operation as gateway/s3/s3_operations.h names it, one
behaviour in words, the AWS page that says so (`API_PutObject`, `userguide/versioning-workflows`), or `Choice` where AWS leaves it
open. `differs`: where we do it otherwise than AWS, and how. docs/internals/s3-behaviors.md is made from these lines
(tools/dev/s3_table.py), so they must say what the case checks, and no more. Many alike: decorate in a loop, `def f(world, name=name)`.
"""
import random
import secrets

from tests.harness.counter import equal, true  # noqa: F401
from tests.harness.s3http import S3
from tests.s3.sdk import ClientError, Config, s3_client

CASES = []


def case(operation, behaviour, source, differs=""):  # differs: from AWS, in words; tools/dev/s3_table.py reads it
    def add(function):
        CASES.append((function.__module__, operation, behaviour, source, differs, function))
        return function
    return add


class User:
    """An account with its keys: `.client` is botocore's, `.raw` sends what no SDK sends."""

    def __init__(self, world, shown):
        self.world, self.shown = world, shown
        self.name, self.canonical_id = shown.get("name", ""), shown.get("canonical_id", "")
        self.display_name, self.email = shown.get("display_name", ""), shown.get("email", "")
        self.access, self.secret = shown["access_key"], shown["secret_key"]
        self.client = world.boto(self.access, self.secret)

    @property
    def raw(self):
        return S3("127.0.0.1", self.world.server.port, self.access, self.secret, timeout=60)


class World:
    def __init__(self, server, website_port, website_domain, compresses=False):
        self.server, self.users, self.compresses = server, {}, compresses
        self.website_port, self.website_domain = website_port, website_domain
        self.root = User(self, {"name": "root", "access_key": server.access, "secret_key": server.secret})
        self.s3, self.raw = self.root.client, self.root.raw

    def boto(self, access, secret, **options):
        config = Config(signature_version="s3v4", s3={"addressing_style": "path"}, retries={"max_attempts": 1},
                        **options)
        return s3_client(self.server.url, aws_access_key_id=access, aws_secret_access_key=secret, config=config)

    def random_bytes(self, size, seed):
        """Where the server compresses, they have only 16 different values, and so shrink to about half."""
        data = random.Random(seed).randbytes(size)
        return data.translate(bytes(range(16)) * 16) if self.compresses else data

    def user(self, name):
        """The same user for every case that asks for this name; he may do everything in his own account."""
        if name not in self.users:
            shown = self.server.ask("user", "create", name, "--display-name", name.title(), "--email", f"{name}@example.com",
                                    "--policy", "readwrite")
            self.users[name] = User(self, shown)
        return self.users[name]

    def bucket(self, client=None, versioning=None, **options):
        """A new bucket of this client's (default: root's)."""
        client = client or self.s3
        name = "case-" + secrets.token_hex(8)
        client.create_bucket(Bucket=name, **options)
        if versioning:
            client.put_bucket_versioning(Bucket=name, VersioningConfiguration={"Status": versioning})
        return name


def refused(code, status, function, *args, **options):
    """The call must fail with this S3 code and HTTP status; returns the parsed error."""
    try:
        function(*args, **options)
    except ClientError as error:
        response = error.response
        equal((response["Error"]["Code"], response["ResponseMetadata"]["HTTPStatusCode"]), (code, status), "refusal")
        return response
    raise AssertionError(f"not refused: {code} was wanted")


def answered(response, status, code=""):
    """A raw response has this status and error code."""
    equal((response.status, response.code), (status, code), "answer")
    return response
