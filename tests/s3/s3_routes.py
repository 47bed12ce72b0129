"""Requests that are no operation of S3: told before anybody asks for a signature."""
from tests.harness.s3http import S3
from tests.s3.s3_world import case, equal


def unsigned(world, method, path, query="", headers=None):
    """As the public sends it."""
    stranger = S3("127.0.0.1", world.server.port, "", "", timeout=60)
    lines = [f"{method} {path}{'?' + query if query else ''} HTTP/1.1", "Host: a", "Content-Length: 0", *(headers or [])]
    return stranger.raw("\r\n".join([*lines, "", ""]).encode(), method, fresh=True)


def impossible(behaviour, method, target, status, code, value=None, headers=None):
    """target: with {} for the bucket. value: ArgumentValue."""
    @case("Every operation", behaviour, "Choice")
    def check(world):
        path, _, query = target.format(world.bucket()).partition("?")
        answer = unsigned(world, method, path, query, headers)
        equal((answer.status, answer.code), (status, code))
        equal(value is None or answer.value("ArgumentValue"), value is None or value, "ArgumentValue")
    check.__name__ = "impossible_" + "".join(c if c.isalnum() else "_" for c in behaviour.split(":")[0])[:40]


impossible("POST / without Action: 405, unsigned too (B7)", "POST", "/", 405, "MethodNotAllowed")
impossible("POST of a key without a parameter: 405, unsigned too (B7)", "POST", "/{}/k", 405, "MethodNotAllowed")
impossible("GET of a key with ?uploads: 400, unsigned too (B7)", "GET", "/{}/k?uploads", 400, "InvalidRequest")
impossible("x-amz-copy-source on a GET: 400 InvalidArgument, unsigned too (B7)", "GET", "/{}/k", 400, "InvalidArgument",
           headers=["x-amz-copy-source: /a/b"])
impossible("PUT of a key with uploadId alone: 405, unsigned too (B7)", "PUT", "/{}/k?uploadId=a", 405, "MethodNotAllowed")
impossible("PUT of a key with partNumber alone: 400, whose ArgumentValue is the parameter's name (B7)", "PUT", "/{}/k?partNumber=1", 400,
           "InvalidArgument", "partNumber")
