"""A client that knows what its own keys in one bucket must look like, and checks every answer against that.

A key has a history, newest version first. A write without an answer may still take effect later, so its key has two possible histories,
and is not written again until an answer shows that the write has happened.
"""
import dataclasses
import hashlib
import urllib.parse
from xml.etree import ElementTree

from tests.harness.s3http import Broken, md5_base64, quote
from tests.migration.migration_world import KMS_KEY, MIB, days, equal, put_parts, true

FOLDER_KEYS = 20
COLD = "-cold"  # Clients only list these keys, so every request for one at the source comes from the copy.
ODD_ENDS = ("", "", " a+b&c=d?e#f%41", "ü€😀", "<\"'>\t")
KEPT_HEADERS = ("x-amz-meta-note", "x-amz-object-lock-mode", "x-amz-object-lock-legal-hold")
ENCRYPTION = "x-amz-server-side-encryption"


class Unanswered(Exception):
    """The status was 503, or the connection failed. `needs_source`: an outage of the source explains it."""

    def __init__(self, what, needs_source):
        super().__init__(what)
        self.needs_source = needs_source


@dataclasses.dataclass
class Version:
    body: bytes | None  # None: a delete marker
    headers: dict = dataclasses.field(default_factory=dict)
    is_local: bool = True
    id: str | None = None  # This and the following are None until an answer has shown them.
    etag: str | None = None
    time: str | None = None

    def is_locked(self):
        return any(name.startswith("x-amz-object-lock") for name in self.headers)

    def fits_row(self, row):
        known = {"LastModified": self.time, "ETag": self.etag, "VersionId": self.id if "VersionId" in row else None}
        size = None if row["kind"] == "DeleteMarker" else int(row["Size"])
        own_size = None if self.body is None else len(self.body)
        return size == own_size and all(value in (None, row.get(name)) for name, value in known.items())

    def fits_answer(self, answer, part):
        headers, tags = answer.headers, urllib.parse.parse_qsl(self.headers.get("x-amz-tagging", ""))
        return (answer.status == (200 if part == slice(None) else 206) and answer.body == self.body[part]
                and self.etag in (None, headers.get("etag")) and self.id in (None, headers.get("x-amz-version-id", "null"))
                and all(headers.get(name) == self.headers.get(name) for name in KEPT_HEADERS)
                and (ENCRYPTION in headers) == (ENCRYPTION in self.headers) and int(headers.get("x-amz-tagging-count", 0)) == len(tags))

    def __repr__(self):
        size = "marker" if self.body is None else len(self.body)
        return f"<{self.id} {size} {self.etag} {self.time} {self.headers} local={self.is_local}>"


def current(history):
    return history[0] if history and history[0].body is not None else None


def elements(parent):
    """The children's texts by name, decoded where the listing encodes them."""
    texts = {child.tag.rpartition("}")[2]: child.text or "" for child in parent}
    if "LastModified" in texts:
        texts["LastModified"] = texts["LastModified"].partition(".")[0]  # Cairn lists whole seconds, as AWS does.
    return {name: urllib.parse.unquote_plus(text) if name in ("Key", "Prefix", "NextKeyMarker") else text for name, text in texts.items()}


class BucketModel:
    """`s3` is the connection for the next operation, which the caller sets."""

    def __init__(self, bucket, prefix, is_versioned, random):
        self.bucket, self.prefix, self.is_versioned, self.random = bucket, prefix, is_versioned, random
        self.folders, self.histories, self.s3 = {}, {}, None  # folder: its keys; key: its possible histories

    def request(self, method, key, query=None, needs_source=True, **more):
        path, query = f"/{self.bucket}/{quote(key, '/')}", urllib.parse.urlencode(query or {}, quote_via=urllib.parse.quote)
        try:
            answer = self.s3.request(method, path, query, **more)
        except (Broken, OSError) as error:
            raise Unanswered(f"{method} {path}?{query}: {error}", needs_source and method == "GET") from None
        if answer.status == 503:
            raise Unanswered(f"{method} {path}?{query}: {answer.body}", needs_source)
        return answer

    def observe(self, key, fits, seen):
        possible = self.histories.get(key, [[]])
        if not fits(possible[0]):
            true(fits(possible[-1]), f"{self.bucket}/{key!r}: got {seen}, but the model has {possible}")
            del possible[0]

    def new_key(self, folder, end=""):
        key = f"{folder}{self.random.getrandbits(40):010x}{end}{self.random.choice(ODD_ENDS)}"
        self.folders.setdefault(folder, []).append(key)
        self.histories[key] = [[]]
        return key

    # ---- writes ----

    def change(self, key, after, statuses, method, **request):
        before = self.histories[key][0]
        self.histories[key] = [before] if after is before else [before, after]
        answer = self.request(method, key, **request)
        true(answer.status in statuses,
             f"{method} {self.bucket}/{key!r} {request.get('query')} {request.get('headers')}: {answer} for {before}")
        self.histories[key] = [after]
        return answer

    def put(self, key, headers=None, condition=None):
        body = self.random.randbytes(self.random.choices((0, 30, 3000, 200_000), (5, 60, 34, 1))[0])
        version = Version(body, {"x-amz-meta-note": f"{self.random.random()}", **(headers or {})},
                          etag=f'"{hashlib.md5(body).hexdigest()}"')
        after = [version, *self.histories[key][0]] if self.is_versioned else [version]
        answer = self.change(key, after, (200,), "PUT", body=body, needs_source=condition is not None,
                             headers={**version.headers, **(condition or {}), "content-md5": md5_base64(body)})
        version.id, version.etag = answer.headers.get("x-amz-version-id", "null"), answer.headers["etag"]

    def put_if_unchanged(self, key):
        version = current(self.histories[key][0])
        self.put(key, condition={"if-match": version.etag} if version else {"if-none-match": "*"})

    def put_in_vain(self, key):
        history = self.histories[key][0]
        condition, statuses = ({"if-none-match": "*"}, (412,)) if current(history) else ({"if-match": f'"{"0" * 32}"'}, (404, 412))
        self.change(key, history, statuses, "PUT", body=b"never stored", headers=condition)

    def delete(self, key):
        marker = Version(None)
        answer = self.change(key, [marker, *self.histories[key][0]] if self.is_versioned else [], (204,), "DELETE", needs_source=False)
        marker.id = answer.headers.get("x-amz-version-id")

    def delete_version(self, key):
        history = self.histories[key][0]
        if not history or (version := self.random.choice(history)).id is None:
            return
        after, status = (history, 403) if version.is_locked() else ([other for other in history if other is not version], 204)
        self.change(key, after, (status,), "DELETE", query={"versionId": version.id})

    def tag(self, key):
        history = self.histories[key][0]
        if version := current(history):
            body = b"<Tagging><TagSet><Tag><Key>a</Key><Value>1</Value></Tag><Tag><Key>b</Key><Value>2</Value></Tag></TagSet></Tagging>"
            tagged = dataclasses.replace(version, headers={**version.headers, "x-amz-tagging": "a=1&b=2"})
            self.change(key, [tagged, *history[1:]], (200,), "PUT", query={"tagging": ""}, body=body,
                        headers={"content-md5": md5_base64(body)})

    # ---- reads ----

    def get(self, key, version_id=None, part=slice(None)):
        def fits(history):
            version = next((one for one in history if one.id == version_id), None) if version_id else current(history)
            if version is None or version.body is None:
                return answer.status == (405 if version else 404)
            return version.fits_answer(answer, part)

        is_local = version_id is None and all(history and history[0].is_local for history in self.histories[key])
        answer = self.request("GET", key, version_id and {"versionId": version_id}, needs_source=not is_local,
                              headers={} if part == slice(None) else {"range": f"bytes={part.start}-{part.stop - 1}"})
        self.observe(key, fits, (version_id, part, answer, answer.headers))

    def get_version(self, key):
        self.get(key, self.random.choice([version.id for version in self.histories[key][0]] or [None]))

    def get_range(self, key):
        if size := min(len(current(history).body) if current(history) else 0 for history in self.histories[key]):
            start = self.random.randrange(size)
            self.get(key, part=slice(start, self.random.randint(start + 1, size)))

    def listing(self, query, markers, pages=(3, 11, 1000)):
        """The rows of all pages. `markers` maps a parameter of the next request to the element that it comes from."""
        query, rows = {**query, "encoding-type": "url", "max-keys": self.random.choice(pages)}, []
        while True:
            answer = self.request("GET", "", query)
            equal(answer.status, 200, f"listing {self.bucket} with {query}: {answer.body[:300]}")
            page = ElementTree.fromstring(answer.body)
            rows += [{"kind": row.tag.rpartition("}")[2], **elements(row)} for row in page if len(row) > 0]
            if (texts := elements(page))["IsTruncated"] != "true":
                return rows
            query |= {parameter: texts.get(element, "") for parameter, element in markers.items()}

    def observe_rows(self, folder, rows, listed):
        def fits(history):
            versions = listed(history)
            return len(versions) == len(own) and all(map(Version.fits_row, versions, own))

        keys = [row["Key"] for row in rows]
        equal(keys, sorted(keys), f"the order of {self.bucket}/{folder}")
        for key in {*keys, *self.folders[folder]}:
            own = [row for row in rows if row["Key"] == key]
            self.observe(key, fits, own)
            if len(self.histories[key]) > 1:
                continue
            for index, (version, row) in enumerate(zip(listed(self.histories[key][0]), own, strict=True)):
                version.time, version.id = row["LastModified"], row.get("VersionId", version.id)
                equal(row.get("IsLatest", "true") == "true", index == 0, f"IsLatest in {own}")

    def list_objects(self, folder):
        rows = self.listing({"list-type": 2, "prefix": folder}, {"continuation-token": "NextContinuationToken"})
        self.observe_rows(folder, rows, lambda history: history[:1] if current(history) else [])

    def list_versions(self, folder, **more):
        rows = self.listing({"versions": "", "prefix": folder},
                            {"key-marker": "NextKeyMarker", "version-id-marker": "NextVersionIdMarker"}, **more)
        self.observe_rows(folder, rows, lambda history: history)

    def list_folders(self, folder):
        rows = self.listing({"list-type": 2, "prefix": folder[:-2], "delimiter": "/"},
                            {"continuation-token": "NextContinuationToken"}, (1, 1000))
        equal([row["Prefix"] for row in rows], [name for name in self.folders if name.startswith(folder[:-2])], f"folders of {self.bucket}")

    # ---- the scenario's steps ----

    def source_headers(self):
        kinds = [{}, {}, {"x-amz-tagging": "team=data"}, {ENCRYPTION: "AES256"},
                 {ENCRYPTION: "aws:kms", f"{ENCRYPTION}-aws-kms-key-id": KMS_KEY}]
        locks = [{"x-amz-object-lock-legal-hold": "ON"},
                 {"x-amz-object-lock-mode": "COMPLIANCE", "x-amz-object-lock-retain-until-date": f"{days(2):%Y-%m-%dT%H:%M:%SZ}"}]
        return self.random.choice(kinds + locks if self.is_versioned else kinds)

    def fill_key(self, key):
        self.put(key, self.source_headers())
        while self.is_versioned and self.random.random() < 0.4:
            if current(self.histories[key][0]) and self.random.random() < 0.4:
                self.delete(key)
            else:
                self.put(key, self.source_headers())

    def fill(self, key_count, boto):
        """Writes to the source, and learns the times from its listings, which also tests the model."""
        for number in range(-(-key_count // FOLDER_KEYS)):
            folder = f"{self.prefix}{number:05}/"
            self.put(self.new_key(folder, COLD))  # so no folder ever becomes empty
            for index in range(1, FOLDER_KEYS):
                self.fill_key(self.new_key(folder, COLD if index % 3 == 0 else ""))
            if number % 200 == 0:
                key, bodies = self.new_key(folder), [self.random.randbytes(5 * MIB + number), b"the last part"]
                answer = put_parts(boto, self.bucket, key, bodies)
                self.histories[key] = [[Version(b"".join(bodies), etag=answer["ETag"])]]
            self.list_versions(folder, pages=(1000,))
        for (history,) in self.histories.values():
            for version in history:
                version.is_local = False

    def act(self):
        folder, choice = self.random.choice(list(self.folders)), self.random.random()
        if choice < 0.25:
            self.random.choice((self.list_objects, self.list_versions, self.list_folders))(folder)
            return
        used_keys = [key for key in self.folders[folder] if COLD not in key]
        key = self.new_key(folder) if self.random.random() < 0.05 else self.random.choice(used_keys)
        if choice < 0.7 or len(self.histories[key]) > 1:
            self.random.choice((self.get, self.get, self.get_version, self.get_range))(key)
            return
        self.random.choice((self.put, self.delete, self.put_if_unchanged, self.put_in_vain, self.delete_version, self.tag))(key)
        self.get(key)

    def check_all(self):
        for folder, keys in self.folders.items():
            self.list_versions(folder, pages=(1000,))
            self.list_objects(folder)
            for key in keys:
                for version_id in (None, *(version.id for version in self.histories[key][0][1:])):
                    self.get(key, version_id)
