"""MOCK sources with random contents, each of which misbehaves in one way."""
import dataclasses
import urllib.parse
from xml.sax.saxutils import escape

from tests.migration.mock_source import Answer, MockSource, Version, document, refusal

ANNOUNCEMENTS = {"tagging": ["x-amz-tagging-count"], "legal-hold": ["x-amz-object-lock-legal-hold"],
                 "retention": ["x-amz-object-lock-mode", "x-amz-object-lock-retain-until-date"]}


def random_versions(chance, page_rows):
    """One history is longer than two pages. The last keys are deleted, so that only a listing of versions shows them."""
    def version(key, part_count):
        parts = [chance.randbytes(8) for _ in range(part_count)]
        return Version(key, parts, f"{chance.getrandbits(128):032x}", tags={"a": "1"} if chance.random() < 0.5 else {},
                       is_retained=chance.random() < 0.5, is_held=chance.random() < 0.5)

    keys = [f"{chance.choice(('a b', 'a+b', 'a%3Ab', 'ü&'))}/{number:02}" for number in range(12)]
    versions = [version(key, chance.choice((1, 1, 1, 2))) for key in keys]
    versions += [version(key, chance.choice((0, 1, 1))) for key in chance.choices(keys, k=5) + keys[:1] * 2 * page_rows]
    return versions + [version(f"€{number}", part_count) for number in range(page_rows) for part_count in (0, 1)]


class Healthy(MockSource):
    """`victim` is a current version that has every attribute, and is not on the first page. `variant` is the subclass's."""

    has_lock = True

    def __init__(self, world, chance, variant=None):
        page_rows = chance.randrange(4, 8)
        super().__init__(world, random_versions(chance, page_rows), page_rows)
        self.variant, self.victim = variant, chance.choice(MockSource.rows(self, {})[page_rows:])
        self.victim.tags, self.victim.is_retained, self.victim.is_held = {"victim": "yes"}, True, True

    def use(self, s3):
        """What clients do during the migration."""


class Paging(Healthy):
    """Spoils the page that has a chosen version. The variant is (how, its place among the deleted keys, or None for the victim)."""

    def page(self, query):
        page, (how, place) = super().page(query), self.variant
        chosen = self.victim if place is None else self.versions[-self.page_rows - place]
        if chosen not in page.rows[page.start:page.end] or query.get("prefix"):
            return page
        changes = {"skips the next": {"resume": page.end + self.page_rows}, "repeats rows": {"resume": max(page.end - 2, 1)},
                   "repeats itself": {"resume": max(page.start, 1)}, "claims to be the last": {"resume": len(page.rows)},
                   "lacks its end": {"end": page.end - 1}, "lacks its start": {"start": page.start + 1}, "is empty": {"end": page.start}}
        return dataclasses.replace(page, **changes[how])


class EmptyPages(Paging):
    """With the variant "every other", it also sends empty pages that omit nothing, as AWS may."""

    def listing(self, query):
        marker = query.get("key-marker", "")
        if self.variant != "every other" or "versions" not in query or not marker:
            return super().listing(query)
        version = query.get("version-id-marker", "")
        if marker.endswith(" again"):
            return super().listing({**query, "key-marker": marker.removesuffix(" again")})
        return document("ListVersionsResult", f"<IsTruncated>true</IsTruncated><NextKeyMarker>{escape(marker)} again</NextKeyMarker>"
                        + f"<NextVersionIdMarker>{version}</NextVersionIdMarker>" * bool(version))

    def page(self, query):
        return Healthy.page(self, query) if self.variant == "every other" else super().page(query)


class Omitting(Healthy):
    """The bucket's listing of versions lacks the victim's "key", or only that "version"."""

    def rows(self, query):
        rows = super().rows(query)
        if "versions" not in query or query.get("prefix"):
            return rows
        return [row for row in rows if row is not self.victim and (self.variant == "version" or row.key != self.victim.key)]


class Hiding(Healthy):
    """No listing has the victim's key, but it is "counted" as Ceph does, or "read" by a client."""

    def rows(self, query):
        return [row for row in super().rows(query) if row.key != self.victim.key]

    def bucket_answer(self, query):
        if self.variant == "counted" and not query:
            return Answer(headers={"x-rgw-object-count": sum(bool(version.parts) for version in self.versions)})
        return document("ListMultipartUploadsResult") if "uploads" in query else super().bucket_answer(query)

    def use(self, s3):
        if self.variant == "read":
            s3.head_object(Bucket=self.bucket, Key=self.victim.key)


class Encoding(Healthy):
    def encode(self, key):
        wrong = {"raw keys": escape(key), "twice": super().encode(super().encode(key)), "raw plus": urllib.parse.quote(key, "+")}
        return wrong.get(self.variant, super().encode(key))

    def encode_marker(self, key):
        return escape(key) if self.variant == "raw markers" else self.encode(key)


class Truncating(Healthy):
    """Cuts off the victim's "listing", "tagging" or "object", with a Content-Length that matches the rest."""

    def listing(self, query):
        answer = super().listing(query)
        before, found, _ = answer.body.partition(self.victim.id.encode())
        return Answer(body=before) if found and self.variant == "listing" else answer

    def object_answer(self, method, key, query, headers):
        answer = super().object_answer(method, key, query, headers)
        is_chosen = self.variant in query or (self.variant == "object" and "ETag" in answer.headers)
        return dataclasses.replace(answer, body=answer.body[:-1]) if is_chosen and key == self.victim.key else answer


class Ignoring(Healthy):
    """The variant is a parameter or a header."""

    def answer(self, method, target, headers):
        path, _, query = target.partition("?")
        del headers[self.variant]
        kept = [pair for pair in query.split("&") if pair.partition("=")[0] != self.variant]
        return super().answer(method, f"{path}?{'&'.join(kept)}", headers)


class Refusing(Healthy):
    """The variant is (call, status, code) for the victim. As in S3, the headers lack what is refused. Without a status, only they do."""

    def object_answer(self, method, key, query, headers):
        answer, (call, status, code) = super().object_answer(method, key, query, headers), self.variant
        if key != self.victim.key:
            return answer
        if status and (call in query or call == method):
            return refusal(status, code)
        return dataclasses.replace(answer, headers=answer.headers | dict.fromkeys(ANNOUNCEMENTS.get(call, [])))
