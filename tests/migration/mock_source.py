"""A MOCK of an S3 service with one bucket, for what no real one does on request: wrong bytes, broken answers and AWS's forms.

It checks no signatures. Its listings and headers follow the Amazon S3 API reference.
"""
import dataclasses
import hashlib
import http.server
import threading
import urllib.parse

TIME, HTTP_TIME = "2024-05-06T07:08:09.000Z", "Mon, 06 May 2024 07:08:09 GMT"


@dataclasses.dataclass
class Answer:
    status: int = 200
    body: bytes = b""
    headers: dict = dataclasses.field(default_factory=dict)


def refusal(status, code):
    return Answer(status, f"<Error><Code>{code}</Code><Message>from the mock</Message></Error>".encode())


def document(root, inside=""):
    return Answer(body=f'<{root} xmlns="http://s3.amazonaws.com/doc/2006-03-01/">{inside}</{root}>'.encode())


@dataclasses.dataclass
class Version:
    key: str
    parts: list  # empty: a delete marker
    id: str = "null"
    headers: dict = dataclasses.field(default_factory=dict)
    spoil: object = None  # changes or replaces the Answer to a GET

    @property
    def etag(self):
        sums = [hashlib.md5(part).digest() for part in self.parts]
        return sums[0].hex() if len(sums) == 1 else f"{hashlib.md5(b''.join(sums)).hexdigest()}-{len(sums)}"

    def row(self, is_latest):
        common = (f"<Key>{urllib.parse.quote_plus(self.key)}</Key><VersionId>{self.id}</VersionId>"
                  f"<IsLatest>{str(is_latest).lower()}</IsLatest><LastModified>{TIME}</LastModified>")
        if not self.parts:
            return f"<DeleteMarker>{common}</DeleteMarker>"
        return f"<Version>{common}<ETag>&quot;{self.etag}&quot;</ETag><Size>{sum(map(len, self.parts))}</Size></Version>"

    def answer(self, part_number, byte_range):
        body = b"".join(self.parts)
        headers = {"ETag": f'"{self.etag}"', "Last-Modified": HTTP_TIME, "x-amz-version-id": self.id, **self.headers}
        if part_number:
            first = sum(map(len, self.parts[:part_number - 1]))
            last = first + len(self.parts[part_number - 1]) - 1
        elif byte_range:
            first, last = map(int, byte_range.removeprefix("bytes=").split("-"))
        else:
            return Answer(200, body, headers)
        return Answer(206, body[first:last + 1], {**headers, "Content-Range": f"bytes {first}-{last}/{len(body)}"})


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

    def do_GET(self):
        answer = self.server.mock.answer(self.command, self.path, self.headers)
        headers = {"Content-Length": len(answer.body), **answer.headers}
        self.send_response(answer.status)
        for name, value in headers.items():
            self.send_header(name, str(value))
        self.end_headers()
        self.wfile.write(answer.body if self.command == "GET" else b"")
        self.close_connection = headers["Content-Length"] != len(answer.body)

    def do_HEAD(self):
        self.do_GET()

    def log_message(self, *_):
        pass


class MockSource:
    """Each key's versions are given newest first, and all have the same time."""

    def __init__(self, world, versions, page_rows=1000):
        self.versions, self.page_rows, self.keys = sorted(versions, key=lambda version: version.key), page_rows, ("mock", "mock-secret")
        self.intercept = lambda _key, _query: None  # may return an Answer
        self.knows_parts = True
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        server.socket.listen(64)
        server.mock, self.link, self.url = self, self, f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, daemon=True).start()
        world.cleanup.callback(server.shutdown)

    def answer(self, method, target, headers):
        path, _, raw_query = target.partition("?")
        query = dict(urllib.parse.parse_qsl(raw_query, keep_blank_values=True))
        bucket, _, key = urllib.parse.unquote(path[1:]).partition("/")
        if answer := self.intercept(key, query):
            return answer
        if not bucket:
            return document("ListAllMyBucketsResult", "<Buckets><Bucket><Name>bucket</Name></Bucket></Buckets>")
        return self.object_answer(method, key, query, headers) if key else self.bucket_answer(query)

    def bucket_answer(self, query):
        if "versioning" in query:
            return document("VersioningConfiguration", "<Status>Enabled</Status>")
        if "versions" in query:
            return self.listing(query)
        if "max-keys" in query:
            return document("ListBucketResult", "<IsTruncated>false</IsTruncated>")
        return refusal(501, "NotImplemented")

    def listing(self, query):
        rows = [version for version in self.versions if version.key.startswith(query.get("prefix", ""))]
        start = sum(version.key <= query.get("key-marker", "") for version in rows)
        if "version-id-marker" in query:
            start = [(version.key, version.id) for version in rows].index((query["key-marker"], query["version-id-marker"])) + 1
        end = min(start + min(self.page_rows, int(query["max-keys"])), len(rows))
        text = "".join(rows[at].row(at == 0 or rows[at - 1].key != rows[at].key) for at in range(start, end))
        return document("ListVersionsResult",
                        f"<EncodingType>url</EncodingType><IsTruncated>{str(end < len(rows)).lower()}</IsTruncated>{text}")

    def object_answer(self, method, key, query, headers):
        version = next((one for one in self.versions if one.key == key and query.get("versionId", one.id) == one.id), None)
        if version is None or not version.parts:
            return refusal(404, "NoSuchKey")
        if "tagging" in query:
            return document("Tagging", "<TagSet/>")
        if "attributes" in query:
            return document("GetObjectAttributesResponse", f"<ObjectParts><PartsCount>{len(version.parts)}</PartsCount></ObjectParts>")
        answer = version.answer(int(query.get("partNumber", 0)) if self.knows_parts else 0, headers["Range"])
        return version.spoil(answer) if version.spoil and method == "GET" else answer
