"""MOCKS of four services that the tests cannot reach. Each has only the differences from S3 that matter to Cairn, and none has been
compared with the real service."""
import base64
import dataclasses
import gzip
import hashlib

from tests.migration.mock_source import Answer, MockSource, refusal


def without(answer, *names):
    return dataclasses.replace(answer, headers=answer.headers | dict.fromkeys(names))


def transcoded(answer, headers):
    """Unpacks an object unless the client accepts gzip. The front end rewrites that header, so it must not be signed."""
    if "accept-encoding" in headers["Authorization"]:
        return refusal(403, "SignatureDoesNotMatch")
    if answer.headers.get("Content-Encoding") != "gzip" or "gzip" in headers.get("Accept-Encoding", ""):
        return answer
    body = gzip.decompress(answer.body) if answer.status == 200 else b"the whole object, whatever the range"
    return without(Answer(200, body, answer.headers), "Content-Length", "Content-Range", "Content-Encoding")


class Aws(MockSource):
    """A HEAD does not count the tags."""

    server, has_tags, has_markers = "AmazonS3", True, True

    @staticmethod
    def version_id(number):
        return base64.b64encode(hashlib.sha256(b"%d" % number).digest()[:24], b"._").decode()

    def object_answer(self, method, key, query, headers):
        answer = super().object_answer(method, key, query, headers)
        return without(answer, "x-amz-tagging-count") if method == "HEAD" else answer


class B2(MockSource):
    """Every bucket has versions, with long ids in lower case. The set of tags is always empty."""

    has_tags, has_markers = False, True

    @staticmethod
    def version_id(number):
        return f"4_z0123456789abcdef01234567_f1{number:015x}_d20240506_m070809_c000_v0001410_t0052_u01714979289000"


class R2(MockSource):
    """It has no versions and no tags, and unpacks objects."""

    server, is_versioned, has_tags, has_markers = "cloudflare", False, False, False

    def listing(self, query):
        return refusal(501, "NotImplemented") if "versions" in query else super().listing(query)

    def object_answer(self, method, key, query, headers):
        if query.keys() & {"tagging", "attributes", "versionId"}:
            return refusal(501, "NotImplemented")
        return transcoded(without(super().object_answer(method, key, query, headers), "x-amz-version-id"), headers)

    @staticmethod
    def version_id(_number):
        return "null"


class Google(MockSource):
    """The XML API. Every object has a generation, and a deleted key has no live one. It has no tags, and unpacks objects.

    The mock assumes that versionId is ignored, that the oldest generation is listed first, and how ?tagging is refused.
    """

    server, has_tags, has_markers = "UploadServer", False, False

    @staticmethod
    def version_id(number):
        return str(1714979289000000 + number)

    def rows(self, query):
        return sorted((row for row in super().rows(query) if row.parts), key=lambda row: (row.key, row.id))

    def listing(self, query):
        if "versions" not in query:
            return super().listing(query)
        body = super().listing(query | {"key-marker": query.get("marker", ""), "version-id-marker": query.get("generation-marker")}).body
        for s3_name, own_name in ((b"ListVersionsResult", b"ListBucketResult"), (b"VersionId", b"Generation"), (b"KeyMarker", b"Marker"),
                                  (b"<IsTruncated>", b"<GenerationMarker/><IsTruncated>")):
            body = body.replace(s3_name, own_name)
        return Answer(body=body)

    def object_answer(self, method, key, query, headers):
        if query.keys() & {"tagging", "attributes"}:
            return refusal(400, "InvalidArgument")
        if not query.get("generation", "0").isdigit():
            return refusal(400, "InvalidArgument")
        query = {name.replace("generation", "versionId"): value for name, value in query.items() if name not in ("partNumber", "versionId")}
        answer = super().object_answer(method, key, query, headers)
        answer.headers["x-goog-generation"] = answer.headers.pop("x-amz-version-id", None)
        answer.headers = {name.replace("x-amz-meta-", "x-goog-meta-"): value for name, value in answer.headers.items()}
        return transcoded(answer, headers)


class GoogleUnversioned(Google):
    is_versioned = False
