"""What the AWS guides show with aws-cli, feature by feature: versions, locks, tags, ACLs, policies, CORS, websites, presigned URLs,
conditional requests, checksums. With the current aws-cli: Debian's has no options for some of it."""
import datetime
import http.client
import json
import os
import subprocess
import urllib.parse

from tests.clients.client_awscli_current import folder
from tests.harness.counter import NotApplicable, equal, true
from tests.harness.ports import free_ports

HERE = os.path.dirname(os.path.abspath(__file__))
WEBSITE_PORT = free_ports(1)[0]
ALONE_ARGS = ["--website-listen", f"127.0.0.1:{WEBSITE_PORT}", "--website-domain", "web.test"]
HELLO = {"CRC32": "NhCmhg==", "SHA1": "qvTGHdzF6KLavt4PO0gs2a6pQ00=",
         "SHA256": "LPJNul+wow4m6DsqxbninhsWHlwfp0JecwQzYpOLmCQ="}  # of "hello"
FEATURES = []


def feature(name):
    def add(function):
        FEATURES.append((name, function))
        return function
    return add


class Cli:
    """aws-cli against the server; files in a folder of its own."""

    def __init__(self, server):
        self.server, self.work = server, os.path.join(server.base, "awscli-features")
        self.write("config", "[default]\ns3 =\n    signature_version = s3v4\n")  # version 1 would presign with version 2 signatures
        env = dict(server.client_environment(), PYTHONPATH=folder(), AWS_MAX_ATTEMPTS="1",
                   AWS_CONFIG_FILE=os.path.join(self.work, "config"))
        self.session = subprocess.Popen(["/usr/bin/python3", os.path.join(HERE, "awscli_session.py")], env=env, cwd=self.work, text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def command(self, *arguments):
        """(status, output, errors)"""
        line = json.dumps(["--endpoint-url", self.server.url, "--output", "json", *arguments])
        self.session.stdin.write(line + "\n")
        self.session.stdin.flush()
        return json.loads(self.session.stdout.readline())

    def aws(self, *arguments):
        status, out, err = self.command(*arguments)
        equal(status, 0, f"status of aws {' '.join(arguments)}, which said {err.strip()}")
        return out

    def api(self, operation, bucket, *arguments):
        text = self.aws("s3api", operation, "--bucket", bucket, *arguments)
        return json.loads(text) if text.strip() else {}

    def refused(self, code, operation, bucket, *arguments):
        """The command fails, and says this code."""
        status, out, err = self.command("s3api", operation, "--bucket", bucket, *arguments)
        true(status != 0 and f"({code})" in err, f"{operation}: {code} was wanted: {out}{err}")

    def bucket(self, name, *arguments):
        self.api("create-bucket", name, *arguments)
        return name

    def write(self, name, text):
        os.makedirs(os.path.dirname(os.path.join(self.work, name)), exist_ok=True)
        with open(os.path.join(self.work, name), "w", encoding="utf-8") as f:
            f.write(text)

    def put(self, bucket, key, text, *arguments):
        self.write("body", text)
        return self.api("put-object", bucket, "--key", key, "--body", "body", *arguments)

    def get(self, bucket, key, *arguments):
        self.api("get-object", bucket, "--key", key, *arguments, "got")
        with open(os.path.join(self.work, "got"), encoding="utf-8") as f:
            return f.read()


def fetch(port, path, method="GET", **headers):
    """(status, headers, body) of a request without a signature."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=30)
    connection.request(method, path, headers={name.replace("_", "-"): value for name, value in headers.items()})
    response = connection.getresponse()
    body = response.read().decode()
    connection.close()
    return response.status, {name.lower(): value for name, value in response.getheaders()}, body


def public_read(bucket):
    return json.dumps({"Version": "2012-10-17", "Statement": [{
        "Sid": "PublicRead", "Effect": "Allow", "Principal": "*", "Action": ["s3:GetObject", "s3:GetObjectVersion"],
        "Resource": [f"arn:aws:s3:::{bucket}/*"]}]})


@feature("versioning")  # userguide/Versioning, RetrievingObjectVersions, DeletingObjectVersions, ManagingDelMarkers
def versioning(cli):
    b = cli.bucket("versions")
    equal(cli.api("get-bucket-versioning", b), {}, "a bucket that never had versions")
    before = cli.put(b, "photo.gif", "null")
    true("VersionId" not in before, "a version without versioning")
    cli.api("put-bucket-versioning", b, "--versioning-configuration", "Status=Enabled")
    equal(cli.api("get-bucket-versioning", b), {"Status": "Enabled"}, "state")
    first, second = (cli.put(b, "photo.gif", text)["VersionId"] for text in ("one", "two"))
    equal(cli.get(b, "photo.gif"), "two", "the latest")
    equal([cli.get(b, "photo.gif", "--version-id", v) for v in ("null", first)], ["null", "one"], "older ones")
    marker = cli.api("delete-object", b, "--key", "photo.gif")
    true(marker["DeleteMarker"], "no delete marker")
    cli.refused("NoSuchKey", "get-object", b, "--key", "photo.gif", "got")
    cli.refused("MethodNotAllowed", "get-object", b, "--key", "photo.gif", "--version-id", marker["VersionId"], "got")
    listed = cli.api("list-object-versions", b, "--prefix", "photo.gif")
    equal([v["VersionId"] for v in listed["Versions"]], [second, first, "null"], "versions")
    equal([(m["VersionId"], m["IsLatest"]) for m in listed["DeleteMarkers"]], [(marker["VersionId"], True)], "markers")
    cli.api("delete-object", b, "--key", "photo.gif", "--version-id", marker["VersionId"])
    equal(cli.get(b, "photo.gif"), "two", "undeleted")
    cli.api("copy-object", b, "--key", "photo.gif", "--copy-source", f"{b}/photo.gif?versionId={first}")
    equal(cli.get(b, "photo.gif"), "one", "an earlier version restored")
    cli.api("put-bucket-versioning", b, "--versioning-configuration", "Status=Suspended")
    equal(cli.put(b, "photo.gif", "new null").get("VersionId"), None, "version while suspended")
    equal(cli.get(b, "photo.gif", "--version-id", "null"), "new null", "the null version is replaced")
    every = json.dumps({"Objects": [{"Key": v["Key"], "VersionId": v["VersionId"]}
                                    for v in cli.api("list-object-versions", b)["Versions"]]})
    equal(len(cli.api("delete-objects", b, "--delete", every)["Deleted"]), 4, "deleted for good")
    cli.api("delete-bucket", b)


@feature("object lock")  # userguide/object-lock-configure
def object_lock(cli):
    b = cli.bucket("locked", "--object-lock-enabled-for-bucket")
    rule = {"ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 50}}}
    cli.api("put-object-lock-configuration", b, "--object-lock-configuration", json.dumps(rule))
    equal(cli.api("get-object-lock-configuration", b), {"ObjectLockConfiguration": rule}, "configuration")
    version = cli.put(b, "my-image.jpg", "x", "--checksum-algorithm", "SHA256")["VersionId"]
    kept = cli.api("get-object-retention", b, "--key", "my-image.jpg")["Retention"]
    until = datetime.datetime.fromisoformat(kept["RetainUntilDate"])
    days = (until - datetime.datetime.now(datetime.timezone.utc)).total_seconds() / 86400
    true(kept["Mode"] == "GOVERNANCE" and 49.9 < days <= 50, f"default retention: {kept}")
    target = ("--key", "my-image.jpg", "--version-id", version)
    cli.refused("AccessDenied", "delete-object", b, *target)
    cli.api("put-object-legal-hold", b, "--key", "my-image.jpg", "--legal-hold", "Status=ON")
    equal(cli.api("get-object-legal-hold", b, "--key", "my-image.jpg"), {"LegalHold": {"Status": "ON"}}, "legal hold")
    cli.refused("AccessDenied", "delete-object", b, *target, "--bypass-governance-retention")
    cli.api("put-object-legal-hold", b, "--key", "my-image.jpg", "--legal-hold", "Status=OFF")
    shorter = json.dumps({"Mode": "GOVERNANCE", "RetainUntilDate": (until - datetime.timedelta(days=9)).isoformat()})
    cli.refused("AccessDenied", "put-object-retention", b, *target, "--retention", shorter)
    cli.api("put-object-retention", b, *target, "--retention", shorter, "--bypass-governance-retention")
    head = cli.api("head-object", b, "--key", "my-image.jpg")
    equal((head["ObjectLockMode"], head["ObjectLockLegalHoldStatus"]), ("GOVERNANCE", "OFF"), "head-object")
    cli.api("delete-object", b, *target, "--bypass-governance-retention")
    equal(cli.api("list-object-versions", b).get("Versions"), None, "versions left")


@feature("tagging")  # userguide/object-tagging, CostAllocTagging
def tagging(cli):
    b = cli.bucket("tags")
    tags = {"TagSet": [{"Key": "classification", "Value": "confidential"}, {"Key": "project", "Value": "x + ü"}]}
    cli.put(b, "photo.jpg", "x", "--tagging", "project=x%20%2B%20%C3%BC&classification=confidential")
    equal(sorted(cli.api("get-object-tagging", b, "--key", "photo.jpg")["TagSet"], key=str), tags["TagSet"], "tags of the header")
    equal(cli.api("get-object", b, "--key", "photo.jpg", "got")["TagCount"], 2, "count")
    cli.api("copy-object", b, "--key", "copy", "--copy-source", f"{b}/photo.jpg", "--tagging-directive", "REPLACE", "--tagging", "a=b")
    equal(cli.api("get-object-tagging", b, "--key", "copy")["TagSet"], [{"Key": "a", "Value": "b"}], "tags of the copy")
    cli.api("put-object-tagging", b, "--key", "copy", "--tagging", json.dumps(tags))
    equal(len(cli.api("get-object-tagging", b, "--key", "copy")["TagSet"]), 2, "tags put")
    cli.api("delete-object-tagging", b, "--key", "copy")
    equal(cli.api("get-object-tagging", b, "--key", "copy")["TagSet"], [], "tags deleted")
    cli.refused("NoSuchTagSet", "get-bucket-tagging", b)
    cli.api("put-bucket-tagging", b, "--tagging", "TagSet=[{Key=organization,Value=marketing}]")
    equal(cli.api("get-bucket-tagging", b), {"TagSet": [{"Key": "organization", "Value": "marketing"}]}, "tags of the bucket")


@feature("access control lists")  # userguide/managing-acls
def acls(cli):
    b = cli.bucket("lists")
    cli.put(b, "key", "hello")
    equal(fetch(cli.server.port, f"/{b}/key")[0], 403, "a private object")
    cli.api("put-object-acl", b, "--key", "key", "--acl", "public-read")
    equal(fetch(cli.server.port, f"/{b}/key")[2], "hello", "a public object")
    acl = cli.api("get-object-acl", b, "--key", "key")
    everybody = "http://acs.amazonaws.com/groups/global/AllUsers"
    equal([(g["Grantee"].get("URI"), g["Permission"]) for g in acl["Grants"]], [(None, "FULL_CONTROL"), (everybody, "READ")], "grants")
    cli.api("put-bucket-acl", b, "--grant-full-control", f"id={acl['Owner']['ID']}", "--grant-read", f"uri={everybody}")
    true("<Key>key</Key>" in fetch(cli.server.port, f"/{b}")[2], "a public listing")
    acl = cli.api("get-bucket-acl", b)
    cli.api("put-bucket-acl", b, "--access-control-policy", json.dumps({"Owner": acl["Owner"], "Grants": acl["Grants"][:1]}))
    equal(fetch(cli.server.port, f"/{b}")[0], 403, "a private listing")
    cli.api("put-bucket-ownership-controls", b, "--ownership-controls", "Rules=[{ObjectOwnership=BucketOwnerEnforced}]")
    cli.refused("AccessControlListNotSupported", "put-object-acl", b, "--key", "key", "--acl", "public-read")
    equal(fetch(cli.server.port, f"/{b}/key")[0], 403, "ACLs disabled")


@feature("bucket policies and public access")  # userguide/example-bucket-policies, configuring-block-public-access-bucket
def policies(cli):
    b = cli.bucket("policies")
    cli.put(b, "key", "hello")
    cli.refused("NoSuchBucketPolicy", "get-bucket-policy", b)
    cli.api("put-bucket-policy", b, "--policy", public_read(b))
    equal(json.loads(cli.api("get-bucket-policy", b)["Policy"]), json.loads(public_read(b)), "policy")
    equal(cli.api("get-bucket-policy-status", b), {"PolicyStatus": {"IsPublic": True}}, "status")
    equal(fetch(cli.server.port, f"/{b}/key")[2], "hello", "by the policy")
    block = "BlockPublicAcls=true,IgnorePublicAcls=true,BlockPublicPolicy=true,RestrictPublicBuckets=true"
    cli.api("put-public-access-block", b, "--public-access-block-configuration", block)
    equal(fetch(cli.server.port, f"/{b}/key")[0], 403, "blocked")
    cli.refused("AccessDenied", "put-bucket-policy", b, "--policy", public_read(b))
    cli.api("delete-public-access-block", b)
    cli.refused("MalformedPolicy", "put-bucket-policy", b, "--policy", public_read("another"))
    cli.api("delete-bucket-policy", b)
    equal(fetch(cli.server.port, f"/{b}/key")[0], 403, "without a policy")


@feature("CORS")  # userguide/ManageCorsUsing
def cors(cli):
    b = cli.bucket("cors")
    rules = {"CORSRules": [{"AllowedHeaders": ["*"], "AllowedMethods": ["PUT", "POST", "DELETE"], "MaxAgeSeconds": 3000,
                            "AllowedOrigins": ["http://www.example1.com"], "ExposeHeaders": ["x-amz-server-side-encryption"]},
                           {"AllowedMethods": ["GET"], "AllowedOrigins": ["*"]}]}
    cli.api("put-bucket-cors", b, "--cors-configuration", json.dumps(rules))
    equal(cli.api("get-bucket-cors", b), rules, "rules")
    asked = {"Origin": "http://www.example1.com", "Access_Control_Request_Method": "PUT", "Access_Control_Request_Headers": "x-a"}
    status, headers, _ = fetch(cli.server.port, f"/{b}/key", "OPTIONS", **asked)
    equal((status, headers["access-control-allow-origin"], headers["access-control-max-age"]), (200, asked["Origin"], "3000"), "preflight")
    equal(fetch(cli.server.port, f"/{b}/key", "OPTIONS", **{**asked, "Origin": "http://other"})[0], 403, "another origin")
    cli.api("delete-bucket-cors", b)
    cli.refused("NoSuchCORSConfiguration", "get-bucket-cors", b)


@feature("website")  # userguide/HostingWebsiteOnS3Setup
def website(cli):
    if cli.server.balanced:
        raise NotApplicable("the gateways of the cluster have no website endpoint")
    b = cli.bucket("site")
    cli.aws("s3", "website", f"s3://{b}/", "--index-document", "index.html", "--error-document", "error.html")
    equal(cli.api("get-bucket-website", b), {"IndexDocument": {"Suffix": "index.html"}, "ErrorDocument": {"Key": "error.html"}}, "site")
    for name in ("index.html", "error.html", "docs/index.html"):
        cli.write(f"pages/{name}", name)
    cli.aws("s3", "sync", "pages", f"s3://{b}", "--acl", "public-read")
    host = f"{b}.web.test:{WEBSITE_PORT}"
    for path, wanted in (("/", (200, "index.html")), ("/docs/", (200, "docs/index.html")), ("/none", (403, "error.html"))):
        status, headers, body = fetch(WEBSITE_PORT, path, Host=host)
        equal((status, body, headers["content-type"]), (*wanted, "text/html"), path)
    equal(fetch(WEBSITE_PORT, "/docs", Host=host)[0], 302, "a folder without its slash")


@feature("lifecycle rules")  # userguide/lifecycle-configuration-examples
def lifecycle(cli):
    b = cli.bucket("rules")
    rules = [{"ID": "logs", "Status": "Enabled", "Filter": {"And": {"Prefix": "logs/", "ObjectSizeLessThan": 100}},
              "Transitions": [{"Days": 30, "StorageClass": "STANDARD_IA"}], "Expiration": {"Days": 365},
              "NoncurrentVersionExpiration": {"NoncurrentDays": 7, "NewerNoncurrentVersions": 2}}]
    cli.api("put-bucket-lifecycle-configuration", b, "--lifecycle-configuration", json.dumps({"Rules": rules}))
    equal(cli.api("get-bucket-lifecycle-configuration", b)["Rules"], rules, "rules")
    true('rule-id="logs"' in cli.put(b, "logs/a", "x")["Expiration"], "the answer does not name the rule")
    cli.api("delete-bucket-lifecycle", b)
    cli.refused("NoSuchLifecycleConfiguration", "get-bucket-lifecycle-configuration", b)


@feature("presigned URLs")  # userguide/ShareObjectPreSignedURL
def presigned(cli):
    b = cli.bucket("shared")
    cli.put(b, "a key+", "hello")
    url = urllib.parse.urlsplit(cli.aws("s3", "presign", f"s3://{b}/a key+", "--expires-in", "604800").strip())
    target = f"{url.path}?{url.query}"
    equal(fetch(cli.server.port, target, Host=url.netloc)[2], "hello", "body")
    equal(fetch(cli.server.port, target, "PUT", Host=url.netloc)[0], 403, "another method")
    equal(fetch(cli.server.port, target[:-1] + ("0" if target[-1] != "0" else "1"), Host=url.netloc)[0], 403, "another signature")


@feature("conditional requests")  # userguide/conditional-writes, conditional-reads, conditional-deletes
def conditional(cli):
    b = cli.bucket("conditions")
    first = cli.put(b, "key", "one", "--if-none-match", "*")["ETag"]
    cli.refused("PreconditionFailed", "put-object", b, "--key", "key", "--body", "body", "--if-none-match", "*")
    second = cli.put(b, "key", "two", "--if-match", first)["ETag"]
    cli.refused("PreconditionFailed", "put-object", b, "--key", "key", "--body", "body", "--if-match", first)
    cli.refused("NoSuchKey", "put-object", b, "--key", "none", "--body", "body", "--if-match", first)
    cli.refused("PreconditionFailed", "get-object", b, "--key", "key", "--if-match", first, "got")
    cli.refused("304", "get-object", b, "--key", "key", "--if-none-match", second, "got")
    cli.refused("PreconditionFailed", "copy-object", b, "--key", "copy", "--copy-source", f"{b}/key", "--copy-source-if-match", first)
    upload = cli.api("create-multipart-upload", b, "--key", "key")["UploadId"]
    part = cli.api("upload-part", b, "--key", "key", "--upload-id", upload, "--part-number", "1", "--body", "body")["ETag"]
    parts = json.dumps({"Parts": [{"ETag": part, "PartNumber": 1}]})
    complete = ("--key", "key", "--upload-id", upload, "--multipart-upload", parts)
    cli.refused("PreconditionFailed", "complete-multipart-upload", b, *complete, "--if-none-match", "*")
    cli.refused("PreconditionFailed", "delete-object", b, "--key", "key", "--if-match", first)
    cli.api("delete-object", b, "--key", "key", "--if-match", second)
    cli.refused("404", "head-object", b, "--key", "key")


@feature("checksums")  # userguide/checking-object-integrity, tutorial-s3-mpu-additional-checksums
def checksums(cli):
    b = cli.bucket("sums")
    for algorithm, value in HELLO.items():
        member, option = "Checksum" + algorithm, "--checksum-" + algorithm.lower()
        equal(cli.put(b, algorithm, "hello", "--checksum-algorithm", algorithm)[member], value, algorithm)
        equal(cli.api("head-object", b, "--key", algorithm, "--checksum-mode", "ENABLED")[member], value, f"{algorithm} of head-object")
        cli.write("other", "hellO")
        cli.refused("BadDigest", "put-object", b, "--key", "bad", "--body", "other", option, value)
    details = cli.api("get-object-attributes", b, "--key", "SHA256", "--object-attributes", "Checksum", "ObjectSize")
    equal((details["Checksum"]["ChecksumSHA256"], details["ObjectSize"]), (HELLO["SHA256"], 5), "attributes")
    upload = cli.api("create-multipart-upload", b, "--key", "parts", "--checksum-algorithm", "CRC32", "--checksum-type", "FULL_OBJECT")
    target = ("--key", "parts", "--upload-id", upload["UploadId"])
    cli.write("part", "hello")
    part = cli.api("upload-part", b, *target, "--part-number", "1", "--body", "part", "--checksum-algorithm", "CRC32")
    parts = json.dumps({"Parts": [{"ETag": part["ETag"], "ChecksumCRC32": part["ChecksumCRC32"], "PartNumber": 1}]})
    complete = (*target, "--multipart-upload", parts, "--checksum-type", "FULL_OBJECT", "--checksum-crc32")
    cli.refused("BadDigest", "complete-multipart-upload", b, *complete, "AAAAAA==")
    equal(cli.api("complete-multipart-upload", b, *complete, HELLO["CRC32"])["ChecksumCRC32"], HELLO["CRC32"], "of all parts")


def run(server, counter):
    if not counter.case("awscli-features: fetched", folder):
        return
    cli = Cli(server)
    for name, function in FEATURES:
        counter.case(f"awscli-features: {name}", function, cli)
    cli.session.stdin.close()
    cli.session.wait()
