"""Random requests, rightly signed, over every operation: whatever they ask, none is answered with a 5xx (but for 501), none breaks its
connection, and the server lives.

RANDOM_SEED=n repeats a run, RANDOM_REQUESTS=n makes a long one."""
import os
import random

from tests.harness import auth_routes
from tests.harness.counter import equal
from tests.harness.s3http import Broken, crc32_base64, md5_base64, quote

BUCKETS = ("random-a", "random-b")
KEYS = ("k", "k", "k", "k2", "d/e", "a%20b")
WORDS = ["", "0", "1", "-1", "2", "1000", "9" * 20, "a", "null", "true", "false", "*", "a=b", "a=b&c=d", "%41", "%zz", "x" * 300, "ä",
         "/", "url",
         '"d41d8cd98f00b204e9800998ecf8427e"', "bytes=0-3", "bytes=-1", "bytes=5-", "/random-a/k", "/random-a/k?versionId=null",
         "random-b/k", "Fri, 01 Jan 2021 00:00:00 GMT", "2030-01-01T00:00:00Z", "GOVERNANCE", "COMPLIANCE", "ON", "OFF", "COPY",
         "REPLACE", "CRC32", "SHA256", "COMPOSITE", "FULL_OBJECT", "STANDARD", "GLACIER", "public-read", "private", 'id="x"',
         "000000000000",
         'uri="http://acs.amazonaws.com/groups/global/AllUsers"', "AES256", "ETag,Checksum,ObjectParts", "requester", "http://a.example"]
HEADERS = ["range", "if-match", "if-none-match", "if-modified-since", "if-unmodified-since", "if-range", "content-type", "content-encoding",
           "cache-control", "expires", "content-md5", "origin"] + ["x-amz-" + name for name in """
    acl grant-read grant-full-control copy-source copy-source-range copy-source-if-match metadata-directive tagging-directive tagging
    storage-class website-redirect-location meta-a meta-b checksum-crc32 checksum-sha256 checksum-algorithm checksum-type checksum-mode
    sdk-checksum-algorithm object-lock-mode object-lock-retain-until-date object-lock-legal-hold bypass-governance-retention request-payer
    expected-bucket-owner object-attributes max-parts part-number-marker mp-object-size if-match-size bucket-object-lock-enabled
    object-ownership bucket-namespace mfa optional-object-attributes trailer""".split()]
PARAMETERS = """prefix delimiter marker max-keys start-after continuation-token encoding-type fetch-owner key-marker version-id-marker
    upload-id-marker max-uploads max-parts part-number-marker versionId partNumber uploadId id response-content-type x-id""".split()
TAGGING = "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>"
BODIES = {
    "DeleteObjects": ["<Delete><Object><Key>k</Key></Object></Delete>",
                      "<Delete><Object><Key>k</Key><VersionId>null</VersionId></Object></Delete>"],
    "CompleteMultipartUpload": ["<CompleteMultipartUpload><Part><PartNumber>1</PartNumber>"
                                "<ETag>5d41402abc4b2a76b9719d911017c592</ETag></Part></CompleteMultipartUpload>"],
    "PutBucketVersioning": [f"<VersioningConfiguration><Status>{s}</Status></VersioningConfiguration>" for s in ("Enabled", "Suspended")],
    "PutObjectTagging": [TAGGING, "<Tagging><TagSet/></Tagging>"], "PutBucketTagging": [TAGGING],
    "PutObjectRetention": ["<Retention><Mode>GOVERNANCE</Mode><RetainUntilDate>2030-01-01T00:00:00Z</RetainUntilDate></Retention>",
                           "<Retention/>"],
    "PutObjectLegalHold": [f"<LegalHold><Status>{s}</Status></LegalHold>" for s in ("ON", "OFF", "OFF")],
    "PutObjectLockConfiguration": ["<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>"],
    "PutBucketCors": ["<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule>"
                      "</CORSConfiguration>"],
    "PutBucketPolicy": ['{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject",'
                        '"Resource":"arn:aws:s3:::random-a/*"}]}'],
    "PutPublicAccessBlock": ["<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls></PublicAccessBlockConfiguration>"],
    "PutBucketOwnershipControls": [f"<OwnershipControls><Rule><ObjectOwnership>{o}</ObjectOwnership></Rule></OwnershipControls>"
                                   for o in ("BucketOwnerEnforced", "ObjectWriter")],
    "PutBucketWebsite": ["<WebsiteConfiguration><IndexDocument><Suffix>i</Suffix></IndexDocument></WebsiteConfiguration>"],
    "PutBucketRequestPayment": [f"<RequestPaymentConfiguration><Payer>{p}</Payer></RequestPaymentConfiguration>" for p in ("Requester",
                                                                                                                           "BucketOwner")],
    "PutBucketLifecycleConfiguration": ["<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/>"
                                        "<Expiration><Days>1</Days></Expiration>"
                                        "</Rule></LifecycleConfiguration>"],
}
ANY_BODY = ["", "hello", "<a/>", "<a>", "{}"] + [body for bodies in BODIES.values() for body in bodies]


class Requests:
    """A stream of them; remembers ids of uploads and versions, so that later ones find something."""

    def __init__(self, seed):
        self.rng, self.rows = random.Random(seed), auth_routes.rows(BUCKETS[0])
        self.uploads, self.versions = ["0" * 32], ["null"]

    def value(self, name):
        known = {"uploadId": self.uploads, "versionId": self.versions, "partNumber": ["1", "2"], "list-type": ["2"],
                 "id": ["a"]}.get(name, WORDS)
        return quote(self.rng.choice(known if self.rng.random() < 0.8 else WORDS))

    def next(self):
        """Method, path, query, body, headers."""
        rng = self.rng
        row, bucket = rng.choice(self.rows), rng.choice(BUCKETS)
        path = f"/{bucket}/{rng.choice(KEYS)}" if row.resource == "OBJECT" else row.path_in(bucket)
        names = [name for name in (row.query, row.query_two) if name]
        names += [name for name in rng.sample(PARAMETERS, rng.choice([0, 0, 0, 1, 2])) if name not in names]
        query = "&".join(f"{name}={self.value(name)}" for name in names)
        headers = {**row.headers, **{name: rng.choice(WORDS) for name in rng.sample(HEADERS, rng.choice([0, 0, 1, 1, 2, 3]))}}
        has_body = row.method in ("PUT", "POST") or rng.random() < 0.02
        body = rng.choice(BODIES.get(row.name, ANY_BODY) if rng.random() < 0.8 else ANY_BODY).encode() if has_body else b""
        if body and rng.random() < 0.7:
            headers["content-md5"] = md5_base64(body)
        if body and rng.random() < 0.2:
            headers["x-amz-checksum-crc32"] = crc32_base64(body)
        return row.method, path, query, body, headers

    def learn(self, response):
        if response.value("UploadId"):
            self.uploads = (self.uploads + [response.value("UploadId")])[-5:]
        if "x-amz-version-id" in response.headers:
            self.versions = (self.versions + [response.headers["x-amz-version-id"]])[-6:]


def run(server, counter):
    seed = int(os.environ.get("RANDOM_SEED", random.SystemRandom().randrange(1 << 30)))
    count = int(os.environ.get("RANDOM_REQUESTS", "10000"))
    counter.case(f"random requests: {count} of RANDOM_SEED={seed} without a 5xx", none_fails, server, seed, count)


def none_fails(server, seed, count):
    s3, requests, wrong = server.s3(), Requests(seed), []
    for i in range(count):
        if i % 100 == 0:  # what was there may have been deleted
            for bucket in BUCKETS:
                s3.make_bucket(bucket)
                s3.put(bucket, "k", bytes(requests.rng.choice([0, 5, 9000, 100000])))
        method, path, query, body, headers = requests.next()
        try:
            response = s3.request(method, path, query, body, headers)
        except Broken as error:
            wrong.append((str(error), method, path, query, headers, body))
            s3.close()
            equal(server.alive(), True, f"the server lives after {wrong[-1]}")
            continue
        if response.status >= 500 and response.status != 501:
            wrong.append((response.status, response.value("Message"), method, path, query, headers, body))
        requests.learn(response)
    equal(wrong[:5], [], f"{len(wrong)} of {count}")
