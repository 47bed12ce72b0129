"""A MOCK of an S3 service with one bucket, for what no real one does on request: wrong bytes, broken answers and AWS's forms.

It checks no signatures. Its listings and headers follow the Amazon S3 API reference.
"""
import dataclasses
import hashlib
import http.server
import threading
import urllib.parse
from xml.sax.saxutils import escape

TIME, HTTP_TIME = "2024-05-06T07:08:09.000Z", "Mon, 06 May 2024 07:08:09 GMT"
RETAIN_UNTIL = "2099-01-01T00:00:00.000Z"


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
    tags: dict = dataclasses.field(default_factory=dict)
    is_retained: bool = False
    is_held: bool = False

    @property
    def etag(self):
        sums = [hashlib.md5(part).digest() for part in self.parts]
        return sums[0].hex() if len(sums) == 1 else f"{hashlib.md5(b''.join(sums)).hexdigest()}-{len(sums)}"

    def row(self, is_latest, encode=urllib.parse.quote_plus, name="Version"):
        common = f"<Key>{encode(self.key)}</Key><LastModified>{TIME}</LastModified>"
        if name == "Version":
            common += f"<VersionId>{self.id}</VersionId><IsLatest>{str(is_latest).lower()}</IsLatest>"
        if not self.parts:
            return f"<DeleteMarker>{common}</DeleteMarker>"
        return f"<{name}>{common}<ETag>&quot;{self.etag}&quot;</ETag><Size>{sum(map(len, self.parts))}</Size></{name}>"

    def answer(self, part_number, byte_range):
        body = b"".join(self.parts)
        headers = {"ETag": f'"{self.etag}"', "Last-Modified": HTTP_TIME, "x-amz-version-id": self.id, **self.headers}
        if self.tags:
            headers["x-amz-tagging-count"] = len(self.tags)
        if self.is_retained:
            headers |= {"x-amz-object-lock-mode": "GOVERNANCE", "x-amz-object-lock-retain-until-date": RETAIN_UNTIL}
        if self.is_held:
            headers["x-amz-object-lock-legal-hold"] = "ON"
        if part_number:
            first = sum(map(len, self.parts[:part_number - 1]))
            last = first + len(self.parts[part_number - 1]) - 1
        elif byte_range:
            first, last = byte_range.removeprefix("bytes=").split("-")
            first, last = int(first), min(int(last or len(body)), len(body) - 1)
        else:
            return Answer(200, body, headers)
        return Answer(206, body[first:last + 1], {**headers, "Content-Range": f"bytes {first}-{last}/{len(body)}"})


@dataclasses.dataclass
class Page:
    """rows[start:end] are listed, and the next page is to begin at rows[resume]."""
    rows: list
    start: int
    end: int
    resume: int


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

    def do_GET(self):
        self.respond(self.server.mock.answer(self.command, self.path, self.headers))

    def do_PUT(self):
        key = urllib.parse.unquote(self.path.partition("?")[0]).split("/", 2)[2]
        self.respond(self.server.mock.change(self.command, key, self.rfile.read(int(self.headers.get("Content-Length", 0)))))

    def do_HEAD(self):
        self.do_GET()

    def do_DELETE(self):
        self.do_PUT()

    def respond(self, answer):
        headers = {"Content-Length": len(answer.body), "Server": self.server.mock.server, **answer.headers}
        self.send_response_only(answer.status)
        for name, value in headers.items():
            if value is not None:
                self.send_header(name, str(value))
        self.end_headers()
        self.wfile.write(answer.body if self.command != "HEAD" else b"")
        self.close_connection = self.command != "HEAD" and headers["Content-Length"] != len(answer.body)

    def log_message(self, *_):
        pass


class MockSource:
    """Each key's versions are given newest first, and all have the same time."""

    server, bucket, is_versioned, has_lock = "mock", "bucket", True, False

    def __init__(self, world, versions, page_rows=1000):
        self.versions, self.page_rows, self.keys = sorted(versions, key=lambda version: version.key), page_rows, ("mock", "mock-secret")
        self.intercept = lambda _key, _query: None  # may return an Answer
        self.knows_parts, self.changing = True, threading.Lock()
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        server.socket.listen(64)
        server.mock, self.link, self.url = self, self, f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        world.cleanup.callback(server.shutdown)

    def answer(self, method, target, headers):
        path, _, raw_query = target.partition("?")
        query = dict(urllib.parse.parse_qsl(raw_query, keep_blank_values=True))
        bucket, _, key = urllib.parse.unquote(path[1:]).partition("/")
        if answer := self.intercept(key, query):
            return answer
        if not bucket:
            return document("ListAllMyBucketsResult", f"<Buckets><Bucket><Name>{self.bucket}</Name></Bucket></Buckets>")
        return self.object_answer(method, key, query, headers) if key else self.bucket_answer(query)

    def change(self, method, key, body):
        """Enough for a tier. It keeps no old versions."""
        new = [Version(key, [body])] if method == "PUT" else []
        with self.changing:
            self.versions = sorted([one for one in self.versions if one.key != key] + new, key=lambda version: version.key)
        return Answer(headers={"ETag": f'"{new[0].etag}"'}) if new else Answer(204)

    def bucket_answer(self, query):
        if not query:
            return Answer()
        if "versioning" in query:
            return document("VersioningConfiguration", "<Status>Enabled</Status>" if self.is_versioned else "")
        if "object-lock" in query and self.has_lock:
            return document("ObjectLockConfiguration", "<ObjectLockEnabled>Enabled</ObjectLockEnabled>")
        if query.keys() & {"versions", "max-keys", "prefix"}:
            return self.listing(query)
        return refusal(501, "NotImplemented")

    def rows(self, query):
        rows = [version for version in self.versions if version.key.startswith(query.get("prefix", ""))]
        if "versions" in query:
            return rows
        return [row for at, row in enumerate(rows) if row.parts and (at == 0 or rows[at - 1].key != row.key)]

    def page(self, query):
        rows = self.rows(query)
        if "list-type" in query:
            after = bytes.fromhex(query.get("continuation-token", "")).decode() or query.get("start-after", "")
        else:
            after = query.get("key-marker" if "versions" in query else "marker", "")
        start = next((at + 1 for at, row in enumerate(rows) if (row.key, row.id) == (after, query.get("version-id-marker"))),
                     sum(row.key <= after for row in rows))
        end = min(start + min(self.page_rows, int(query.get("max-keys", 1000))), len(rows))
        return Page(rows, start, end, end)

    def encode(self, key):
        return urllib.parse.quote_plus(key)

    def encode_marker(self, key):
        return self.encode(key)

    def listing(self, query):
        page, is_encoded = self.page(query), "encoding-type" in query
        root, name = ("ListVersionsResult", "Version") if "versions" in query else ("ListBucketResult", "Contents")
        text = f"<IsTruncated>{str(page.resume < len(page.rows)).lower()}</IsTruncated>" + "<EncodingType>url</EncodingType>" * is_encoded
        if page.resume < len(page.rows):
            last = page.rows[page.resume - 1]
            if "versions" in query:
                marker = self.encode_marker(last.key) if is_encoded else escape(last.key)
                text += f"<NextKeyMarker>{marker}</NextKeyMarker><NextVersionIdMarker>{last.id}</NextVersionIdMarker>"
            elif "list-type" in query:
                text += f"<NextContinuationToken>{last.key.encode().hex()}</NextContinuationToken>"
        for at in range(page.start, page.end):
            text += page.rows[at].row(self.is_latest(page.rows[at]), self.encode if is_encoded else escape, name)
        return document(root, text)

    def is_latest(self, version):
        return version is next((one for one in self.versions if one.key == version.key), version)

    def object_answer(self, method, key, query, headers):
        version = next((one for one in self.versions if one.key == key and query.get("versionId", one.id) == one.id), None)
        if version is None or not version.parts:
            return refusal(404, "NoSuchKey")
        if "tagging" in query:
            tags = "".join(f"<Tag><Key>{name}</Key><Value>{value}</Value></Tag>" for name, value in version.tags.items())
            return document("Tagging", f"<TagSet>{tags}</TagSet>")
        if "retention" in query and version.is_retained:
            return document("Retention", f"<Mode>GOVERNANCE</Mode><RetainUntilDate>{RETAIN_UNTIL}</RetainUntilDate>")
        if "legal-hold" in query and version.is_held:
            return document("LegalHold", "<Status>ON</Status>")
        if query.keys() & {"retention", "legal-hold"}:
            return refusal(404, "NoSuchObjectLockConfiguration")
        if "attributes" in query:
            return document("GetObjectAttributesResponse", f"<ObjectParts><PartsCount>{len(version.parts)}</PartsCount></ObjectParts>")
        answer = version.answer(int(query.get("partNumber", 0)) if self.knows_parts else 0, headers["Range"])
        return version.spoil(answer) if version.spoil and method == "GET" else answer
