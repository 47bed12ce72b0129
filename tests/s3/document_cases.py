"""Cases about a bucket's configuration documents, made from rows: what is refused, and what comes back as it was sent."""
import base64
import hashlib
import re
import xml.etree.ElementTree as ElementTree

from tests.s3.s3_world import answered, case, equal


def put(world, bucket, query, body, headers=None):
    """PUT /bucket?query with a Content-MD5, which some documents need."""
    body = body.encode()
    sent = {"content-md5": base64.b64encode(hashlib.md5(body).digest()).decode(), **(headers or {})}
    return world.raw.request("PUT", f"/{bucket}", query, body, sent)


def get(world, bucket, query):
    return world.raw.request("GET", f"/{bucket}", query)


def delete(world, bucket, query):
    return world.raw.request("DELETE", f"/{bucket}", query)


def tree(text):
    """Nested [name, text or children] without namespaces and white space between elements."""
    def walk(element):
        return [element.tag.rsplit("}", 1)[-1], [walk(child) for child in element] if len(element) else element.text or ""]
    return walk(ElementTree.fromstring(text))


class Documents:
    """The cases of one kind: where it stands, and a document of it that is right."""

    def __init__(self, module, query, good, put_status=200):
        self.module, self.query, self.good, self.put_status = module, query, good, put_status

    def add(self, operation, behaviour, page, check):
        name = self.query.split("&")[0] + "_" + behaviour
        check.__name__ = re.sub(r"\W+", "_", name.lower()).strip("_")
        check.__module__ = self.module
        case(operation, behaviour, page)(check)

    def refuses(self, operation, page, *rows):
        """rows: (behaviour, document, code[, status]). What was there before stays."""
        for behaviour, body, code, *status in rows:
            def check(world, body=body, code=code, status=(status or [400])[0]):
                bucket = world.bucket()
                answered(put(world, bucket, self.query, self.good), self.put_status)
                before = get(world, bucket, self.query).body
                answered(put(world, bucket, self.query, body), status, code)
                equal(get(world, bucket, self.query).body, before, "the document after a refusal")
            self.add(operation, behaviour, page, check)

    def returns(self, operation, page, *rows):
        """rows: (behaviour, document[, what comes back, if that is not the same])."""
        for behaviour, body, *back in rows:
            def check(world, body=body, back=(back or [body])[0]):
                bucket = world.bucket()
                answered(put(world, bucket, self.query, body), self.put_status)
                got = answered(get(world, bucket, self.query), 200)
                equal(tree(got.body), tree(back), "document")
                equal(got.headers["content-type"], "application/xml", "Content-Type")
            self.add(operation, behaviour, page, check)

    def lives(self, name, page, absent, deletes=True):
        """Put, replace, delete; `absent`: the code of Get when there is none. name: operations end with it."""
        def never(world):
            answered(get(world, world.bucket(), self.query), 404, absent)

        def deleted(world):
            bucket = world.bucket()
            answered(put(world, bucket, self.query, self.good), self.put_status)
            answered(delete(world, bucket, self.query), 204)
            answered(get(world, bucket, self.query), 404, absent)

        def deleted_twice(world):
            answered(delete(world, world.bucket(), self.query), 204)

        def no_bucket(world):
            answered(get(world, "no-such-bucket-here", self.query), 404, "NoSuchBucket")
            answered(put(world, "no-such-bucket-here", self.query, self.good), 404, "NoSuchBucket")

        self.add(f"Get{name}", f"a bucket that has none is 404 {absent}", page, never)
        self.add(f"Get{name}", "a bucket that is not there is 404 NoSuchBucket", page, no_bucket)
        if deletes:
            remove = f"Delete{name}".replace("DeleteBucketLifecycleConfiguration", "DeleteBucketLifecycle")
            self.add(remove, "204, and then there is none", page.replace("API_Get", "API_Delete"), deleted)
            self.add(remove, "204 also where there was none", page.replace("API_Get", "API_Delete"), deleted_twice)
