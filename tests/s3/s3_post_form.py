"""POST Object: uploads from HTML forms, and the policies that say what they may be."""
import base64
import datetime
import hashlib
import hmac
import json
import urllib.parse

from tests.harness.s3http import S3, signing_key
from tests.s3.checksum_values import ALGORITHMS, header, text
from tests.s3.s3_world import answered, case, equal, refused, true

BOUNDARY = "----cases0123456789"
POLICY = "sigv4-HTTPPOSTConstructPolicy"
FORMS = "sigv4-HTTPPOSTForms"
POST = "RESTObjectPOST"
ERRORS = "ErrorResponses"
SIGNATURE = "sigv4-authentication-HTTPPOST"
LOCATION = "http://127.0.0.1:{port}/{bucket}/{key}"


class Form:
    """One upload. `fields` are signed with a condition for each, unless `conditions` says what else."""

    def __init__(self, world, bucket, file=b"hello", name="f.txt", conditions=None, more=(), without=(), user=None, seconds=600,
                 region="us-east-1", when=None, expiration=None, **fields):
        self.world, self.bucket, self.file, self.name = world, bucket, file, name
        user = user or world.root
        when = when or datetime.datetime.now(datetime.timezone.utc)
        stamp = when.strftime("%Y%m%dT%H%M%SZ")
        self.fields = {"key": "k"}
        self.fields.update({name.replace("_", "-") if name.startswith("x_") else name: value for name, value in fields.items()})
        self.fields.update({"x-amz-algorithm": "AWS4-HMAC-SHA256", "x-amz-date": stamp,
                            "x-amz-credential": f"{user.access}/{stamp[:8]}/{region}/s3/aws4_request"})
        if conditions is None:
            conditions = [{name: value} for name, value in self.fields.items()] + [{"bucket": bucket}]
        else:
            conditions = list(conditions) + [{name: value} for name, value in self.fields.items() if name.startswith("x-amz-")
                                             and name in ("x-amz-algorithm", "x-amz-date", "x-amz-credential")]
        conditions = [one for one in conditions if not isinstance(one, dict) or not set(one) & set(without)] + list(more)
        expiration = expiration or (datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=seconds)
                                    ).strftime("%Y-%m-%dT%H:%M:%S.000Z")
        self.sign(user.secret, stamp, region, json.dumps({"expiration": expiration, "conditions": conditions}))

    def sign(self, secret, stamp, region, policy):
        self.secret, self.stamp, self.region = secret, stamp, region
        self.fields["policy"] = base64.b64encode(policy.encode() if isinstance(policy, str) else policy).decode()
        self.fields["x-amz-signature"] = hmac.new(signing_key(secret, stamp[:8], region), self.fields["policy"].encode(),
                                                  hashlib.sha256).hexdigest()
        return self

    def policy(self, text):
        """Another policy in place of the one made, signed as it is."""
        return self.sign(self.secret, self.stamp, self.region, text)

    def set(self, **fields):
        """Changes fields after signing; None takes one away."""
        for name, value in fields.items():
            name = name.replace("_", "-") if name.startswith("x_") else name
            self.fields.pop(name, None)
            if value is not None:
                self.fields[name] = value
        return self

    def body(self, behind=b"", end=b"--\r\n"):
        parts = [part(name, value.encode()) for name, value in self.fields.items()]
        if self.file is not None:
            parts.append(part("file", self.file, self.name))
        return b"".join(parts) + behind + b"--" + BOUNDARY.encode() + end

    def send(self, body=None, headers=None):
        return send(self.world, self.bucket, self.body() if body is None else body, headers)


def part(name, value, filename=None):
    line = f'--{BOUNDARY}\r\nContent-Disposition: form-data; name="{name}"'
    line += f'; filename="{filename}"\r\nContent-Type: text/plain' if filename is not None else ""
    return line.encode() + b"\r\n\r\n" + value + b"\r\n"


def send(world, bucket, body, headers=None):
    client = S3("127.0.0.1", world.server.port, "", "")
    lines = {"Host": f"127.0.0.1:{world.server.port}", "Content-Type": f"multipart/form-data; boundary={BOUNDARY}",
             "Content-Length": str(len(body))}
    lines.update(headers or {})
    return client.raw(client.head("POST", f"/{bucket}", {n: v for n, v in lines.items() if v is not None}) + body, "POST")


def stored(world, bucket, key="k"):
    return world.s3.get_object(Bucket=bucket, Key=key)["Body"].read()


# ---- headers and fields of HTTP ----

@case("PostObject", "If-Match and If-None-Match count, as a field or as a header of the request", "Choice")
def conditions(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"before")
    answered(Form(world, bucket, **{"If-None-Match": "*"}).send(), 412, "PreconditionFailed")
    answered(Form(world, bucket, **{"If-Match": '"x"'}).send(), 412, "PreconditionFailed")
    answered(Form(world, bucket).send(headers={"If-None-Match": "*"}), 412, "PreconditionFailed")
    equal(stored(world, bucket), b"before", "content")
    answered(Form(world, bucket, key="new", **{"If-None-Match": "*"}).send(), 204)


@case("PostObject", "a form that Content-Range calls a piece is 501 NotImplemented: uploaders of browsers send files so", "Choice")
def piece(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"before")
    answered(Form(world, bucket).send(headers={"Content-Range": "bytes 5-9/10"}), 501, "NotImplemented")
    equal(stored(world, bucket), b"before", "content")


# ---- what a form uploads ----

@case("PostObject", "a form with a signed policy uploads its file", POST)
def uploads(world):
    bucket = world.bucket()
    answer = answered(Form(world, bucket).send(), 204)
    equal(answer.headers["etag"], '"5d41402abc4b2a76b9719d911017c592"', "ETag")
    equal(answer.headers["location"], LOCATION.format(port=world.server.port, bucket=bucket, key="k"), "Location")
    equal(stored(world, bucket), b"hello", "object")


@case("PostObject", "boto3's generate_presigned_post makes a form that is taken", POST)
def presigned_post(world):
    bucket = world.bucket()
    made = world.s3.generate_presigned_post(bucket, "a/${filename}", Fields={"acl": "private"},
                                            Conditions=[{"acl": "private"}, ["content-length-range", 1, 10]])
    body = b"".join(part(name, value.encode()) for name, value in made["fields"].items()) + part("file", b"hello", "b.txt")
    answered(send(world, bucket, body + f"--{BOUNDARY}--\r\n".encode()), 204)
    equal(stored(world, bucket, "a/b.txt"), b"hello", "object")


@case("PostObject", "${filename} becomes the name of the file, without its folders", FORMS)
def filename(world):
    bucket = world.bucket()
    for sent, wanted in (("f.txt", "f.txt"), ("C:\\dir\\g.txt", "g.txt"), ("/a/b/h.txt", "h.txt"), ("", "")):
        form = Form(world, bucket, name=sent, key="up/${filename}.x", conditions=[{"bucket": bucket}, ["starts-with", "$key", "up/"]])
        answered(form.send(), 204)
        equal(stored(world, bucket, f"up/{wanted}.x"), b"hello", f"file name {sent!r}")


@case("PostObject", "E10: where the file has no name, ${filename} stays as it is", FORMS)
def no_filename(world):
    bucket = world.bucket()
    form = Form(world, bucket, name=None, key="a-${filename}", conditions=[{"bucket": bucket}, ["starts-with", "$key", "a-"]])
    answered(form.send(), 204)
    equal(stored(world, bucket, "a-${filename}"), b"hello", "object")


@case("PostObject", "fields behind the file are ignored", FORMS)
def behind_the_file(world):
    bucket = world.bucket()
    form = Form(world, bucket)
    answered(form.send(form.body(behind=part("submit", b"Upload") + part("key", b"other"))), 204)
    equal(stored(world, bucket), b"hello", "object")


@case("PostObject", "an empty file is an empty object", POST)
def empty_file(world):
    bucket = world.bucket()
    answered(Form(world, bucket, file=b"").send(), 204)
    equal(stored(world, bucket), b"", "object")


@case("PostObject", "a file may hold anything, also what looks like the end of the form", POST)
def any_bytes(world):
    bucket = world.bucket()
    for size in (1000, 70000, 1 << 20, (3 << 20) + 7, 9 << 20):
        file = hashlib.sha512(str(size).encode()).digest() * (size // 64 + 1)
        file = (f"\r\n--{BOUNDARY[:-1]}\r\n--".encode() + file)[:size - 1] + b"\r"
        form = Form(world, bucket, file=file)
        answered(form.send(form.body(behind=part("submit", b"Upload") if size % 2 else b"")), 204)
        true(stored(world, bucket) == file, f"{size} bytes are not what was sent")
        equal(world.s3.head_object(Bucket=bucket, Key="k")["ETag"], f'"{hashlib.md5(file).hexdigest()}"', "ETag")


@case("PostObject", "headers of the object come from fields", FORMS)
def object_headers(world):
    bucket = world.bucket()
    fields = {"Content-Type": "image/png", "Cache-Control": "no-store", "Content-Disposition": "attachment", "Content-Encoding": "gzip",
              "Expires": "Wed, 21 Oct 2026 07:28:00 GMT"}
    answered(Form(world, bucket, **fields).send(), 204)
    headers = world.raw.stat(bucket, "k").headers
    equal({name: headers.get(name.lower()) for name in fields}, fields, "headers")


@case("PostObject", "without a field Content-Type the object is binary/octet-stream", FORMS)
def content_type_default(world):
    bucket = world.bucket()
    answered(Form(world, bucket).send(), 204)
    equal(world.s3.head_object(Bucket=bucket, Key="k")["ContentType"], "binary/octet-stream", "Content-Type")


@case("PostObject", "fields x-amz-meta-* become user metadata", FORMS)
def user_metadata(world):
    bucket = world.bucket()
    answered(Form(world, bucket, x_amz_meta_colour="red", x_amz_meta_empty="").send(), 204)
    equal(world.s3.head_object(Bucket=bucket, Key="k")["Metadata"], {"colour": "red", "empty": ""}, "metadata")


@case("PostObject", "field x-amz-storage-class sets the storage class", FORMS)
def storage_class(world):
    bucket = world.bucket()
    answered(Form(world, bucket, x_amz_storage_class="STANDARD_IA").send(), 204)
    equal(world.s3.head_object(Bucket=bucket, Key="k")["StorageClass"], "STANDARD_IA", "storage class")


@case("PostObject", "an unknown storage class is 400 InvalidStorageClass", FORMS)
def storage_class_unknown(world):
    answered(Form(world, world.bucket(), x_amz_storage_class="GOLD").send(), 400, "InvalidStorageClass")


@case("PostObject", "field tagging is a Tagging document", FORMS)
def tagging(world):
    bucket = world.bucket()
    text = "<Tagging><TagSet><Tag><Key>a b</Key><Value>1+1=2</Value></Tag><Tag><Key>c</Key><Value></Value></Tag></TagSet></Tagging>"
    answered(Form(world, bucket, tagging=text).send(), 204)
    equal(world.s3.get_object_tagging(Bucket=bucket, Key="k")["TagSet"], [{"Key": "a b", "Value": "1+1=2"}, {"Key": "c", "Value": ""}],
          "tags")


@case("PostObject", "E30: a tagging field of another document sets no tags", FORMS)
def tagging_other(world):
    bucket = world.bucket()
    answered(Form(world, bucket, tagging="<Tag><Key>a</Key></Tag>").send(), 204)
    equal(world.s3.get_object_tagging(Bucket=bucket, Key="k")["TagSet"], [], "tags")


@case("PostObject", "a tagging field that is no XML is 400 MalformedXML", FORMS)
def tagging_malformed(world):
    answered(Form(world, world.bucket(), tagging="a=b").send(), 400, "MalformedXML")


@case("PostObject", "field acl sets the ACL of the object", FORMS)
def acl(world):
    bucket = world.bucket()
    nobody = S3("127.0.0.1", world.server.port, "", "")
    for value, status in (("public-read", 200), ("private", 403)):
        answered(Form(world, bucket, acl=value).send(), 204)
        head = nobody.head("GET", f"/{bucket}/k", {"Host": f"127.0.0.1:{world.server.port}"})
        equal(nobody.raw(head).status, status, f"anonymous GET of an object that is {value}")


@case("PostObject", "an unknown acl is 400 InvalidArgument", FORMS)
def acl_unknown(world):
    answered(Form(world, world.bucket(), acl="everybody").send(), 400, "InvalidArgument")


@case("PostObject", "fields x-amz-object-lock-* lock the version", FORMS)
def object_lock(world):
    bucket = world.bucket(ObjectLockEnabledForBucket=True)
    until = (datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days=1)).strftime("%Y-%m-%dT%H:%M:%SZ")
    fields = {"Content-MD5": base64.b64encode(hashlib.md5(b"hello").digest()).decode(), "x-amz-object-lock-mode": "GOVERNANCE",
              "x-amz-object-lock-retain-until-date": until, "x-amz-object-lock-legal-hold": "ON"}
    answered(Form(world, bucket, **fields).send(), 204)
    head = world.s3.head_object(Bucket=bucket, Key="k")
    equal((head["ObjectLockMode"], head["ObjectLockLegalHoldStatus"], head["ObjectLockRetainUntilDate"].strftime("%Y-%m-%dT%H:%M:%SZ")),
          ("GOVERNANCE", "ON", until), "lock")


@case("PostObject", "field x-amz-website-redirect-location is kept", FORMS)
def website_redirect(world):
    bucket = world.bucket()
    answered(Form(world, bucket, x_amz_website_redirect_location="/other").send(), 204)
    equal(world.s3.head_object(Bucket=bucket, Key="k")["WebsiteRedirectLocation"], "/other", "redirect")


def checksum_case(name):
    @case("PostObject", f"a field x-amz-checksum-{name.lower()} is compared with the file and stored", POST)
    def run(world):
        bucket = world.bucket()
        fields = {header(name): text(name, b"hello")}
        answer = answered(Form(world, bucket, **fields).send(), 204)
        equal([answer.headers.get(one) for one in (header(name), "x-amz-checksum-type")], [fields[header(name)], "FULL_OBJECT"], "checksum")
        answered(Form(world, bucket, file=b"hallo", **fields).send(), 400, "BadDigest")
        equal(stored(world, bucket), b"hello", "the refused file is not there")
    run.__name__ = f"checksum_{name.lower()}"


for NAME in ALGORITHMS:
    checksum_case(NAME)


@case("PostObject", "field Content-MD5 is compared with the file", POST)
def content_md5(world):
    bucket = world.bucket()
    fields = {"Content-MD5": base64.b64encode(hashlib.md5(b"hello").digest()).decode()}
    answered(Form(world, bucket, **fields).send(), 204)
    answered(Form(world, bucket, file=b"hallo", **fields).send(), 400, "BadDigest")


@case("PostObject", "in a versioned bucket it adds a version and names it", POST)
def versioned(world):
    bucket = world.bucket(versioning="Enabled")
    answers = [answered(Form(world, bucket, file=file).send(), 204) for file in (b"one", b"two")]
    versions = [answer.headers["x-amz-version-id"] for answer in answers]
    equal([world.s3.get_object(Bucket=bucket, Key="k", VersionId=version)["Body"].read() for version in versions], [b"one", b"two"],
          "versions")


# ---- what it answers ----

@case("PostObject", "success_action_status 200, 201 and 204 are the status, any other is 204", FORMS)
def action_status(world):
    bucket = world.bucket()
    got = {status: Form(world, bucket, success_action_status=status).send().status for status in ("200", "201", "204", "202", "404")}
    equal(got, {"200": 200, "201": 201, "204": 204, "202": 204, "404": 204}, "status")


@case("PostObject", "with success_action_status 201 it answers a PostResponse document", FORMS)
def action_created(world):
    bucket = world.bucket()
    answer = answered(Form(world, bucket, key="a b/c", success_action_status="201").send(), 201)
    equal([answer.value(name) for name in ("Location", "Bucket", "Key", "ETag")],
          [LOCATION.format(port=world.server.port, bucket=bucket, key="a%20b/c"), bucket, "a b/c", '"5d41402abc4b2a76b9719d911017c592"'],
          "document")


@case("PostObject", "success_action_redirect answers 303 to that URL with bucket, key and etag", FORMS)
def action_redirect(world):
    bucket = world.bucket()
    for url, joint in (("http://example.com/done", "?"), ("https://example.com/done?a=b", "&")):
        answer = answered(Form(world, bucket, success_action_redirect=url, success_action_status="200").send(), 303)
        true(answer.headers["location"].startswith(url + joint), answer.headers["location"])
        query = urllib.parse.parse_qs(answer.headers["location"].split("?", 1)[1])
        equal([query[name] for name in ("bucket", "key", "etag")], [[bucket], ["k"], ['"5d41402abc4b2a76b9719d911017c592"']], "query")


@case("PostObject", "field redirect is the old name of success_action_redirect", FORMS)
def old_redirect(world):
    answer = answered(Form(world, world.bucket(), redirect="http://example.com/done").send(), 303)
    true(answer.headers["location"].startswith("http://example.com/done?bucket="), answer.headers["location"])


@case("PostObject", "a success_action_redirect that is no URL is ignored", FORMS)
def redirect_invalid(world):
    for url in ("nowhere", "javascript:alert(1)", "http://example.com/\nX: y"):
        answered(Form(world, world.bucket(), success_action_redirect=url).send(), 204)


# ---- conditions ----

def condition_case(behaviour, code, fields, conditions, changed, page=POLICY):
    """A form that fits its policy is taken, and the one with `changed` fields is not."""
    def run(world):
        bucket = world.bucket()
        conditions_here = [{"bucket": bucket}, {"key": "k"}, *conditions]
        answered(Form(world, bucket, conditions=conditions_here, **fields).send(), 204)
        answered(Form(world, bucket, conditions=conditions_here, **{**fields, **changed}).send(), 403, code)
    run.__name__ = "condition_" + "".join(c if c.isalnum() else "_" for c in behaviour.lower())[:60]
    run.__module__ = __name__
    case("PostObject", behaviour, page)(run)


condition_case("an exact condition as an object: another value is 403 AccessDenied", "AccessDenied", {"acl": "private"},
               [{"acl": "private"}], {"acl": "public-read"})
condition_case('an exact condition as ["eq", ...]: another value is 403 AccessDenied', "AccessDenied", {"x_amz_meta_a": "b"},
               [["eq", "$x-amz-meta-a", "b"]], {"x_amz_meta_a": "bc"})
condition_case("starts-with: a value that begins otherwise is 403 AccessDenied", "AccessDenied", {"x_amz_meta_a": "user/eric/1"},
               [["starts-with", "$x-amz-meta-a", "user/eric/"]], {"x_amz_meta_a": "user/erik/1"})
condition_case("starts-with of a Content-Type: each of a comma list must fit", "AccessDenied", {"Content-Type": "image/png,image/gif"},
               [["starts-with", "$Content-Type", "image/"]], {"Content-Type": "image/png,text/html"})
condition_case("a condition on success_action_status holds for it", "AccessDenied", {"success_action_status": "204"},
               [{"success_action_status": "204"}], {"success_action_status": "201"})
condition_case("a condition on success_action_redirect holds for it", "AccessDenied", {"success_action_redirect": ""},
               [["starts-with", "$success_action_redirect", ""]], {"redirect": "http://example.com/"})
condition_case("a condition on x-amz-storage-class holds for it", "AccessDenied", {"x_amz_storage_class": "STANDARD"},
               [{"x-amz-storage-class": "STANDARD"}], {"x_amz_storage_class": "STANDARD_IA"})
condition_case("a condition on tagging holds for it", "AccessDenied", {"tagging": "<Tagging><TagSet/></Tagging>"},
               [{"tagging": "<Tagging><TagSet/></Tagging>"}], {"tagging": "<Tagging><TagSet></TagSet></Tagging>"})
for FIELD, RIGHT, WRONG in (("Cache-Control", "no-store", "max-age=1"), ("Content-Disposition", "inline", "attachment"),
                            ("Content-Encoding", "gzip", "br"), ("Expires", "Wed, 21 Oct 2026 07:28:00 GMT", "0"),
                            ("Content-MD5", "XUFAKrxLKna5cZ2REBfFkg==", "1B2M2Y8AsgTpgAmY7PhCfg=="),
                            ("x-amz-website-redirect-location", "/a", "/b"), ("x-amz-checksum-crc32", "NhCmhg==", "AAAAAA==")):
    condition_case(f"a condition on {FIELD} holds for it", "AccessDenied", {FIELD: RIGHT}, [{FIELD: RIGHT}], {FIELD: WRONG})
condition_case("a field that no condition names is 403 AccessDenied", "AccessDenied", {}, [], {"x_amz_meta_more": "1"})


@case("PostObject", "starts-with of nothing takes any value, but the field must be there", POLICY)
def any_value(world):
    bucket = world.bucket()
    conditions = [{"bucket": bucket}, {"key": "k"}, ["starts-with", "$x-amz-meta-a", ""]]
    for value in ("", "anything"):
        answered(Form(world, bucket, conditions=conditions, x_amz_meta_a=value).send(), 204)
    answered(Form(world, bucket, conditions=conditions).send(), 403, "AccessDenied")


@case("PostObject", "several conditions on one field must all hold", POLICY)
def several_conditions(world):
    bucket = world.bucket()
    conditions = [{"bucket": bucket}, ["starts-with", "$key", "a"], ["starts-with", "$key", "ab"]]
    answered(Form(world, bucket, key="abc", conditions=conditions).send(), 204)
    answered(Form(world, bucket, key="acb", conditions=conditions).send(), 403, "AccessDenied")


@case("PostObject", "a policy without a condition on the bucket is 403 AccessDenied", POLICY)
def no_bucket_condition(world):
    answered(Form(world, world.bucket(), conditions=[{"key": "k"}]).send(), 403, "AccessDenied")


@case("PostObject", "a policy for another bucket is 403 AccessDenied", POLICY)
def other_bucket(world):
    bucket = world.bucket()
    answered(Form(world, bucket, conditions=[{"bucket": world.bucket()}, {"key": "k"}]).send(), 403, "AccessDenied")


@case("PostObject", "a key that the policy does not allow is 403 AccessDenied, with its file name put in", POLICY)
def key_condition(world):
    bucket = world.bucket()
    conditions = [{"bucket": bucket}, ["starts-with", "$key", "up/f"]]
    answered(Form(world, bucket, key="up/${filename}", name="f", conditions=conditions).send(), 204)
    answered(Form(world, bucket, key="up/${filename}", name="g", conditions=conditions).send(), 403, "AccessDenied")


@case("PostObject", "fields x-ignore-* need no condition", POLICY)
def ignored_fields(world):
    answered(Form(world, world.bucket()).set(x_ignore_this="1").send(), 204)


@case("PostObject", "content-length-range bounds the file, both ends included", POLICY)
def length_range(world):
    bucket = world.bucket()
    got = {}
    for size in (0, 2, 3, 5, 6, 100000):
        answer = Form(world, bucket, file=b"x" * size, more=[["content-length-range", 3, 5]]).send()
        got[size] = (answer.status, answer.code)
    equal(got, {0: (400, "EntityTooSmall"), 2: (400, "EntityTooSmall"), 3: (204, ""), 5: (204, ""), 6: (400, "EntityTooLarge"),
                100000: (400, "EntityTooLarge")}, "answers")


@case("PostObject", "a file refused for its length leaves the old object", POLICY)
def length_leaves_old(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"old")
    answered(Form(world, bucket, file=b"x" * 3000000, more=[["content-length-range", 0, 2990000]]).send(), 400, "EntityTooLarge")
    equal(stored(world, bucket), b"old", "object")


@case("PostObject", "an expired policy is 403 AccessDenied", POLICY)
def expired(world):
    answered(Form(world, world.bucket(), seconds=-1).send(), 403, "AccessDenied")


@case("PostObject", "a policy that is no JSON, or lacks a part, is 400 InvalidPolicyDocument", POLICY)
def policy_invalid(world):
    bucket = world.bucket()
    until = '"expiration": "2099-01-01T00:00:00Z"'
    for text in ("", "{", "[]", "{%s}" % until, '{"conditions": []}', '{%s, "conditions": {}}' % until,
                 '{%s, "conditions": [["eq", "$key"]]}' % until, '{%s, "conditions": [["like", "$key", "k"]]}' % until,
                 '{"expiration": "soon", "conditions": [{"key": "k"}]}', '{%s, "conditions": [{"key": 1}]}' % until):
        answered(Form(world, bucket).policy(text).send(), 400, "InvalidPolicyDocument")


@case("PostObject", "E28: a condition that can hold for nobody is 403 AccessDenied, which quotes it", POLICY)
def condition_impossible(world):
    bucket = world.bucket()
    for condition in (["eq", "key", "k"], ["content-length-range", "few", "many"], ["eq", "$key", "other"], {"key": "other"}):
        answer = answered(Form(world, bucket, more=[condition]).send(), 403, "AccessDenied")
        equal(answer.value("Message"), f"Invalid according to Policy: Policy Condition failed: {json.dumps(condition)}", "Message")


@case("PostObject", "E29: a policy may hold the character 0", POLICY)
def policy_nul(world):
    form = Form(world, world.bucket(), x_amz_meta_a="b")
    policy = json.loads(base64.b64decode(form.fields["policy"]))
    answered(form.policy(json.dumps({**policy, "note": "\0"})).send(), 204)


@case("PostObject", "a policy may escape a dollar sign", POLICY)
def policy_escapes(world):
    bucket = world.bucket()
    form = Form(world, bucket, key="a$b")
    policy = base64.b64decode(form.fields["policy"]).decode().replace("a$b", "a\\$b")
    answered(form.policy(policy).send(), 204)


# ---- who sends it ----

@case("PostObject", "a wrong signature is 403 SignatureDoesNotMatch", SIGNATURE)
def wrong_signature(world):
    bucket = world.bucket()
    form = Form(world, bucket).set(x_amz_signature="0" * 64)
    equal(answered(form.send(), 403, "SignatureDoesNotMatch").value("StringToSign"), form.fields["policy"], "StringToSign")
    form = Form(world, bucket)
    other = Form(world, bucket, key="other")
    answered(form.set(policy=other.fields["policy"]).send(), 403, "SignatureDoesNotMatch")


@case("PostObject", "an unknown access key is 403 InvalidAccessKeyId", SIGNATURE)
def unknown_key(world):
    form = Form(world, world.bucket())
    form.fields["x-amz-credential"] = "AKIANOBODY/" + form.fields["x-amz-credential"].split("/", 1)[1]
    answered(form.send(), 403, "InvalidAccessKeyId")


@case("PostObject", "B8: a credential for another region, day or service is 400 InvalidArgument, which says what was expected", SIGNATURE)
def wrong_region(world):
    bucket = world.bucket()
    right = Form(world, bucket).fields["x-amz-credential"]
    for old, new, expected in (("us-east-1", "eu-west-1", "us-east-1"), ("/s3/", "/sts/", "s3"), ("aws4_request", "a", "aws4_request"),
                               (right.split("/")[1], "20200101", right.split("/")[1])):
        answer = answered(Form(world, bucket).set(x_amz_credential=right.replace(old, new)).send(), 400, "InvalidArgument")
        equal(answer.value("ArgumentName"), "X-Amz-Credential", "ArgumentName")
        true(expected in answer.value("Message"), "Message: " + answer.value("Message"))


@case("PostObject", "a policy signed days ago holds until it expires", POLICY)
def signed_long_ago(world):
    when = datetime.datetime.now(datetime.timezone.utc) - datetime.timedelta(days=3)
    answered(Form(world, world.bucket(), when=when).send(), 204)


@case("PostObject", "a signed form lacks no field of the signature: 400 InvalidArgument", FORMS)
def signature_fields(world):
    bucket = world.bucket()
    for name in ("policy", "x_amz_algorithm", "x_amz_credential", "x_amz_date", "x_amz_signature"):
        answer = answered(Form(world, bucket).set(**{name: None}).send(), 400, "InvalidArgument")
        wanted = name if name == "policy" else name.replace("_", "-").title()  # B8: X-Amz-Date
        equal(answer.value("ArgumentName"), wanted, "ArgumentName")


@case("PostObject", "E31: a policy without any field of a signature is 403 AccessDenied", FORMS)
def policy_alone(world):
    form = Form(world, world.bucket())
    names = ("x_amz_algorithm", "x_amz_credential", "x_amz_date", "x_amz_signature")
    answered(form.set(**dict.fromkeys(names)).send(), 403, "AccessDenied")


@case("PostObject", "without a policy it is anonymous, and 403 AccessDenied where the public may not write", FORMS)
def anonymous(world):
    bucket = world.bucket()
    body = part("key", b"k") + part("file", b"hello", "f") + f"--{BOUNDARY}--\r\n".encode()
    answered(send(world, bucket, body), 403, "AccessDenied")


@case("PostObject", "without a policy it is taken where the bucket policy lets anyone write", FORMS)
def anonymous_allowed(world):
    bucket = world.bucket()
    statement = {"Effect": "Allow", "Principal": "*", "Action": "s3:PutObject", "Resource": f"arn:aws:s3:::{bucket}/open/*"}
    world.s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
    end = part("file", b"hello", "f") + f"--{BOUNDARY}--\r\n".encode()
    answered(send(world, bucket, part("key", b"open/k") + end), 204)
    answered(send(world, bucket, part("key", b"k") + end), 403, "AccessDenied")
    equal(stored(world, bucket, "open/k"), b"hello", "object")
    owner = world.s3.list_objects_v2(Bucket=bucket, FetchOwner=True)["Contents"][0]["Owner"]["ID"]
    equal(owner, "65a011a29cdf8ec533ec3d1ccaae921c", "owner: the canonical id of nobody")


@case("PostObject", "who signed the policy must be allowed to write: else 403 AccessDenied", POST)
def signer_is_authorised(world):
    answered(Form(world, world.bucket(), user=world.user("former")).send(), 403, "AccessDenied")


# ---- its shape ----

@case("PostObject", "without field key it is 400 UserKeyMustBeSpecified", ERRORS)
def key_missing(world):
    bucket = world.bucket()
    for conditions in ([{"bucket": bucket}], [{"bucket": bucket}, ["starts-with", "$key", ""]]):
        answered(Form(world, bucket, conditions=conditions).set(key=None).send(), 400, "UserKeyMustBeSpecified")


@case("PostObject", "field key behind the file is too late: 400 UserKeyMustBeSpecified", FORMS)
def key_behind(world):
    bucket = world.bucket()
    form = Form(world, bucket, conditions=[{"bucket": bucket}]).set(key=None)
    answered(form.send(form.body(behind=part("key", b"k"))), 400, "UserKeyMustBeSpecified")


@case("PostObject", "a key of more than 1024 bytes is 400 KeyTooLongError", "userguide/object-keys")
def key_too_long(world):
    bucket = world.bucket()
    answered(Form(world, bucket, key="k" * 1024).send(), 204)
    answered(Form(world, bucket, key="k" * 1025).send(), 400, "KeyTooLongError")


@case("PostObject", "no file, or two, is 400 IncorrectNumberOfFilesInPostRequest", ERRORS)
def number_of_files(world):
    bucket = world.bucket()
    answered(Form(world, bucket, file=None).send(), 400, "IncorrectNumberOfFilesInPostRequest")
    form = Form(world, bucket)
    answered(form.send(form.body(behind=part("file", b"more", "g"))), 400, "IncorrectNumberOfFilesInPostRequest")
    refused("404", 404, world.s3.head_object, Bucket=bucket, Key="k")


@case("PostObject", "fields of more than 20 KB before the file are 400 MaxPostPreDataLengthExceededError",
      ERRORS)
def fields_too_long(world):
    bucket = world.bucket()
    answered(Form(world, bucket).set(x_ignore_this="x" * 15000).send(), 204)
    answered(Form(world, bucket).set(x_ignore_this="x" * 20480).send(), 400, "MaxPostPreDataLengthExceededError")


@case("PostObject", "B8: a body of another type is 412 PreconditionFailed, which names the Condition", ERRORS)
def not_multipart(world):
    bucket = world.bucket()
    for kind in ("application/x-www-form-urlencoded", "text/plain", None):
        answer = answered(Form(world, bucket).send(headers={"Content-Type": kind}), 412, "PreconditionFailed")
        true("multipart/form-data" in answer.value("Condition"), "Condition")


@case("PostObject", "a body that is no form is 400 MalformedPOSTRequest", ERRORS)
def malformed(world):
    bucket = world.bucket()
    form = Form(world, bucket)
    answered(form.send(form.body(end=b"")), 400, "MalformedPOSTRequest")
    answered(form.send(form.body()[:-60]), 400, "MalformedPOSTRequest")
    answered(form.send(b"hello"), 400, "MalformedPOSTRequest")
    answered(form.send(headers={"Content-Type": "multipart/form-data"}), 400, "MalformedPOSTRequest")
    refused("404", 404, world.s3.head_object, Bucket=bucket, Key="k")


@case("PostObject", "without Content-Length it is 411 MissingContentLength", ERRORS)
def no_length(world):
    bucket = world.bucket()
    body = Form(world, bucket).body()
    chunked = b"%x\r\n" % len(body) + body + b"\r\n0\r\n\r\n"
    answered(send(world, bucket, chunked, {"Content-Length": None, "Transfer-Encoding": "chunked"}), 411, "MissingContentLength")


@case("PostObject", "a bucket that is not there is 404 NoSuchBucket", POST)
def no_bucket(world):
    answered(Form(world, "case-there-is-none").send(), 404, "NoSuchBucket")


@case("PostObject", "a file above 5 GB is 400 EntityTooLarge, before it is sent", POST)
def above_five_gigabytes(world):
    bucket = world.bucket()
    body = Form(world, bucket).body()
    answered(send(world, bucket, body, {"Content-Length": str((5 << 30) + 100000)}), 400, "EntityTooLarge")


@case("PostObject", "a page of another origin reads the answer where CORS rules allow it", "userguide/cors")
def cross_origin(world):
    bucket = world.bucket()
    rule = {"AllowedMethods": ["POST"], "AllowedOrigins": ["http://example.com"]}
    world.s3.put_bucket_cors(Bucket=bucket, CORSConfiguration={"CORSRules": [rule]})
    answer = answered(Form(world, bucket).send(headers={"Origin": "http://example.com"}), 204)
    equal(answer.headers.get("access-control-allow-origin"), "http://example.com", "Access-Control-Allow-Origin")
