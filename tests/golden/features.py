"""What a set holds beyond plain objects: versions, locks, tags, documents of buckets, storage classes, packed objects, users, keys."""
import base64
import hashlib
import json
import xml.etree.ElementTree as ElementTree

from tests.golden.sets import S3, equal, pattern, quote, true
from tests.harness.query_api import query as call
from tests.harness.s3http import md5_base64
from tests.harness.waiting import until

PACKED = 48
TAGGED = 40
SSE = "x-amz-server-side-encryption"
SEALED = pattern("sealed", 70001)  # two units; few, since ciphertext does not shrink in an archive
PARTS = [pattern("part 1", 5 << 20), b"end"]
TEXT = b"".join(b"line %07d\n" % (number // 500) for number in range(48000))  # three frames, which differ
MINIO_SETTINGS = {"acls": "ignore", "access": "minio", "slashes": "trim", "upload_expiry": "24h"}
RENAME = {"x-amz-rename-source": "before", "x-amz-client-token": "golden"}
DOCUMENTS = {  # query -> what is put and must come back
    "cors": "<CORSConfiguration><CORSRule><AllowedOrigin>https://example.com</AllowedOrigin><AllowedMethod>GET</AllowedMethod>"
            "<AllowedHeader>*</AllowedHeader><MaxAgeSeconds>60</MaxAgeSeconds></CORSRule></CORSConfiguration>",
    "tagging": "<Tagging><TagSet><Tag><Key>team</Key><Value>gold</Value></Tag></TagSet></Tagging>",
    "website": "<WebsiteConfiguration><ErrorDocument><Key>error.html</Key></ErrorDocument><IndexDocument><Suffix>index.html"
               "</Suffix></IndexDocument></WebsiteConfiguration>",
    "lifecycle": "<LifecycleConfiguration><Rule><ID>r</ID><Filter><Prefix>tmp/</Prefix></Filter><Status>Enabled</Status>"
                 "<Expiration><Days>1</Days></Expiration></Rule></LifecycleConfiguration>",
    "ownershipControls": "<OwnershipControls><Rule><ObjectOwnership>BucketOwnerPreferred</ObjectOwnership></Rule></OwnershipControls>",
    "inventory&id=one": "<InventoryConfiguration><Destination><S3BucketDestination><Bucket>arn:aws:s3:::reports</Bucket><Format>CSV"
                        "</Format></S3BucketDestination></Destination><IsEnabled>true</IsEnabled><Id>one</Id><IncludedObjectVersions>"
                        "All</IncludedObjectVersions><Schedule><Frequency>Weekly</Frequency></Schedule></InventoryConfiguration>",
    "analytics&id=one": "<AnalyticsConfiguration><Id>one</Id><StorageClassAnalysis/></AnalyticsConfiguration>",
    "metrics&id=one": "<MetricsConfiguration><Id>one</Id></MetricsConfiguration>",
}
TAKEN = {query: text for query, text in DOCUMENTS.items() if not query.startswith("analytics")}  # from level 5 on
POLICY = ('{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject",'
          '"Resource":"arn:aws:s3:::golden-documents/open/*"}]}')
LOCK = ("<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention><Mode>GOVERNANCE</Mode>"
        "<Years>50</Years></DefaultRetention></Rule></ObjectLockConfiguration>")

HOLD = ("<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention><Mode>COMPLIANCE</Mode>"
        "<DefaultEventHold><Years>7</Years></DefaultEventHold></DefaultRetention></Rule></ObjectLockConfiguration>")
DEFAULT_CLASS = ("<DefaultStorageClassConfiguration><DefaultStorageClass>INTELLIGENT_TIERING</DefaultStorageClass>"
                 "</DefaultStorageClassConfiguration>")


def document(s3, path, query, text):
    body = text.encode()
    return s3.request("PUT", path, query, body, {"content-md5": md5_base64(body)})


def leaves(text):
    """Names and texts of the elements without children, in order of their names."""
    return sorted((element.tag.rpartition("}")[2], (element.text or "").strip()) for element in ElementTree.fromstring(text).iter()
                  if len(element) == 0)


# ---- put by the release ----

def put_versions(s3):
    """A bucket with two versions, a delete marker above one, tags on one, a lock on all."""
    equal(s3.request("PUT", "/golden-versions", headers={"x-amz-bucket-object-lock-enabled": "true"}).status, 200, "make bucket")
    versions = []
    for key, size in (("twice", 40), ("twice", 90000), ("hidden", 100000)):
        body = pattern(f"{key} {size}", size)
        put = s3.put("golden-versions", key, body, {"x-amz-tagging": f"size={size}"})
        equal(put.status, 200, f"put of {key}")
        versions.append({"key": key, "version": put.headers["x-amz-version-id"], "size": size, "tag": str(size),
                         "sha256": hashlib.sha256(body).hexdigest()})
    marker = s3.delete("golden-versions", "hidden")
    equal(marker.status, 204, "delete")
    equal(document(s3, "/golden-versions", "object-lock", LOCK).status, 200, "object lock")
    locked = s3.put("golden-versions", "locked", b"locked", {"content-md5": md5_base64(b"locked"), "x-amz-object-lock-legal-hold": "ON"})
    equal(locked.status, 200, f"put of a locked object: {locked.body}")
    versions.append({"key": "locked", "version": locked.headers["x-amz-version-id"], "size": 6, "tag": "", "locked": True,
                     "sha256": hashlib.sha256(b"locked").hexdigest()})
    return {"versions": versions, "markers": [marker.headers["x-amz-version-id"]]}


def put_documents(s3):
    equal((s3.make_bucket("golden-documents").status, s3.make_bucket("reports").status), (200, 200), "make bucket")
    for query, text in TAKEN.items():
        put = document(s3, "/golden-documents", query, text)
        true(put.status in (200, 204), f"{query}: {put.body}")
    for key in s3.list_all("reports"):
        s3.delete("reports", key)
    equal(s3.request("DELETE", "/reports").status, 204, "delete bucket")  # a set gets no objects that it does not know of
    true(document(s3, "/golden-documents", "policy", POLICY).status in (200, 204), "policy")
    equal(s3.put("golden-documents", "open/k", b"open to all").status, 200, "put")
    equal(s3.put("golden-documents", "closed/k", b"closed").status, 200, "put")


def put_level_4(s3):
    """A version under an event hold in a bucket where that is the default, and a default storage class."""
    equal(s3.request("PUT", "/golden-held", headers={"x-amz-bucket-object-lock-enabled": "true"}).status, 200, "make bucket")
    equal(document(s3, "/golden-held", "object-lock", HOLD).status, 200, "default event hold")
    equal(document(s3, "/golden-held", "default-storage-class", DEFAULT_CLASS).status, 200, "default storage class")
    put = s3.put("golden-held", "k", b"held", {"content-md5": md5_base64(b"held")})
    equal(put.status, 200, f"put of a held object: {put.body}")
    return {"held": put.headers["x-amz-version-id"]}


def job_ended(cli, job):
    until("the job has ended", lambda: cli("job", "show", str(job["id"]))["ended"] is not None)
    return cli("job", "show", str(job["id"]))


def put_level_5(s3, cli):
    """An object in parts that was renamed and has another code; quotas; usage; a job that has ended, and one that is paused halfway."""
    equal(s3.make_bucket("golden-jobs").status, 200, "make bucket")
    equal(s3.multipart_put("golden-jobs", "before", PARTS).status, 200, "upload")
    equal(s3.request("PUT", "/golden-jobs/moved", "renameObject=", headers=RENAME).status, 200, "rename")
    for number in range(TAGGED):
        equal(s3.put("golden-jobs", f"tag/{number:02}", b"x").status, 200, "put")
    ended = job_ended(cli, cli("batch", "change-class", "--from", "s3://golden-jobs/moved", "--class", "REDUCED_REDUNDANCY"))
    paused = str(cli("batch", "tag", "--from", "s3://golden-jobs/tag/", "--tags", "a=1", "--rate", "10")["id"])
    until("the job has begun", lambda: cli("job", "show", paused)["done"] > 0, pause_seconds=0.1)
    equal(cli("job", "pause", paused)["state"], "paused", "pause")
    cli("quota", "set", "bucket", "golden-jobs", "--objects", str(TAGGED + 1))
    cli("usage")
    return {"ended": str(ended["id"]), "paused": paused}


def put_gone(s3):
    """A bucket whose documents delete_gone() deletes with it, by one range deletion in the metadata."""
    equal(s3.make_bucket("golden-gone").status, 200, "make bucket")
    for query in ("cors", "tagging", "website"):
        true(document(s3, "/golden-gone", query, DOCUMENTS[query]).status in (200, 204), query)


def delete_gone(s3):
    equal(s3.request("DELETE", "/golden-gone").status, 204, "delete bucket")


def put_level_6(s3, cli):
    """Returns the ETags of an object, and of one in parts."""
    equal(s3.make_bucket("golden-opaque").status, 200, "make bucket")
    cli("bucket", "etag", "golden-opaque", "opaque")
    equal((s3.put("golden-opaque", "one", b"opaque").status, s3.multipart_put("golden-opaque", "parts", [b"part"]).status), (200, 200), "put")
    return {key: s3.stat("golden-opaque", key).headers["etag"] for key in ("one", "parts")}


def put_level_7(s3, cli):
    """A feed and a target, with two changes that wait for them. Nothing listens at the target."""
    arn = cli("target", "add", "golden", "webhook", "http://127.0.0.1:1/golden", "secret=golden")["arn"]
    equal(s3.make_bucket("golden-journal").status, 200, "make bucket")
    rules = (f"<NotificationConfiguration><QueueConfiguration><Queue>{arn}</Queue><Event>s3:ObjectCreated:*</Event></QueueConfiguration>"
             "</NotificationConfiguration>")
    answers = [s3.request("PUT", "/golden-journal", "notification=", rules.encode()), s3.request("POST", "/golden-journal", "changes=&reader=r"),
               s3.put("golden-journal", "gone", b"x"), s3.delete("golden-journal", "gone")]
    equal([answer.status for answer in answers], [200, 200, 200, 204], "a journal")
    return json.loads(s3.request("POST", "/golden-journal", "changes=&reader=r").body)["changes"]


def put_level_8(s3, cli):
    """A version that is owed to a remote where nothing listens, with a tag, above a replica. Returns their ids."""
    cli("remote", "add", "golden", "http://127.0.0.1:1", "access-key=golden", "secret-key=golden")
    cli("transform", "add", "golden", "http://127.0.0.1:1/golden")
    bucket, replica = "/golden-replicas", "0123456789abcdef" * 2
    manifest = base64.b64encode(b"\1\0" + replica.encode() + b"\1" + bytes(15)).decode()
    documents = {
        "versioning=": b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>",
        "replication=": b"<ReplicationConfiguration><Role>golden</Role><Rule><Prefix/><Status>Enabled</Status>"
                        b"<Destination><Bucket>arn:aws:s3:::far</Bucket></Destination></Rule></ReplicationConfiguration>"}
    answers = [s3.make_bucket(bucket[1:]), *(s3.request("PUT", bucket, query, body, {"content-md5": md5_base64(body)}) for query, body in documents.items()),
               s3.put(bucket[1:], "k", b"own"), s3.put(bucket[1:], "k", b"replica", {"x-amz-cairn-replica": manifest}),
               s3.request("PUT", f"{bucket}/k", "tagging=", b"<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>")]
    equal([answer.status for answer in answers], [200] * 6, "replication")
    return [answers[3].headers["x-amz-version-id"], replica]


def statement(**members):
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", **members}]})


def put_level_9(s3, cli):
    """A tenant's user; a role, whose policy's second version reads buckets by their tag; a revocation."""
    tenant = cli("user", "create", "acme", "--policy", "readwrite")
    cli("policy", "attach", "aws/IAMFullAccess", "--user", "acme")
    admin = S3(s3.host, s3.port, tenant["access_key"], tenant["secret_key"])
    user = call(admin, "iam", Action="CreateUser", UserName="bob", Path="/golden/").value("Arn")
    key = call(admin, "iam", Action="CreateAccessKey", UserName="bob")
    admin.close()
    policy = call(s3, "iam", Action="CreatePolicy", PolicyName="golden", PolicyDocument=statement(Action="s3:*", Resource="*")).value("Arn")
    call(s3, "iam", Action="CreatePolicyVersion", PolicyArn=policy, SetAsDefault="true",
         PolicyDocument=statement(Action="s3:GetObject", Resource="*", Condition={"StringEquals": {"aws:ResourceTag/team": "gold"}}))
    role = call(s3, "iam", Action="CreateRole", RoleName="golden",
                AssumeRolePolicyDocument=statement(Action="sts:AssumeRole", Principal={"AWS": "000000000000"})).value("Arn")
    call(s3, "iam", Action="AttachRolePolicy", RoleName="golden", PolicyArn=policy)
    equal(document(s3, "/golden-documents", "abac", "<AbacStatus><Status>Enabled</Status></AbacStatus>").status, 200, "ABAC")
    cli("session", "revoke", "--role", "golden")
    return {"access_key": key.value("AccessKeyId"), "secret_key": key.value("SecretAccessKey"), "user": user, "role": role, "policy": policy}


def put_level_10(s3, cli):
    """Under two generations of the cluster key, two versions of a key of the KMS and the default key; shared, and wrapped anew."""
    arn = cli("kms", "key", "create", "alias/golden")["arn"]
    kms = {SSE: "aws:kms", f"{SSE}-aws-kms-key-id": "alias/golden"}
    by_default = "<Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault></Rule>"
    answers = [s3.make_bucket("golden-sealed"),
               document(s3, "/golden-sealed", "encryption", f"<ServerSideEncryptionConfiguration>{by_default}</ServerSideEncryptionConfiguration>"),
               s3.put("golden-sealed", "large", SEALED),
               s3.put("golden-sealed", "dsse", b"dsse", {**kms, SSE: "aws:kms:dsse"}),
               s3.put("golden-sealed", "default", b"default", {SSE: "aws:kms"})]
    cli("kms", "cluster-key", "rotate")
    cli("kms", "key", "rotate", arn)
    answers += [s3.put("golden-sealed", key, key.encode(), {"x-amz-meta-who": "gold", "x-amz-tagging": "a=b"}) for key in ("small", "anew")]
    answers.append(document(s3, "/golden-sealed/anew", "encryption", f"<ObjectEncryption><SSE-KMS><KMSKeyArn>{arn}</KMSKeyArn>"
                            "<BucketKeyEnabled>true</BucketKeyEnabled></SSE-KMS></ObjectEncryption>"))
    upload = s3.request("POST", "/golden-sealed/range", "uploads=", headers=kms).value("UploadId")
    part = s3.request("PUT", "/golden-sealed/range", f"partNumber=3&uploadId={quote(upload)}",
                      headers={"x-amz-copy-source": "/golden-sealed/large", "x-amz-copy-source-range": "bytes=100-69999"})
    listing = f"<CompleteMultipartUpload><Part><PartNumber>3</PartNumber><ETag>{part.value('ETag')}</ETag></Part></CompleteMultipartUpload>"
    answers.append(s3.request("POST", "/golden-sealed/range", f"uploadId={quote(upload)}", listing.encode()))
    equal([answer.status for answer in answers], [200] * len(answers), "sealed objects")
    return arn


def put_level_12(s3, cli):
    """Data that a job, a PUT and an upload have compressed; both settings for compression; MinIO's settings of a bucket."""
    equal((s3.make_bucket("golden-compressed").status, s3.put("golden-compressed", "job", TEXT).status), (200, 200), "put")
    cli("bucket", "compression", "golden-compressed", "on")
    equal(job_ended(cli, cli("batch", "compress", "s3://golden-compressed"))["done"], 1, "a job that compresses")
    answers = [s3.put("golden-compressed", "put", TEXT), s3.multipart_put("golden-compressed", "parts", [PARTS[0], TEXT])]
    equal([answer.status for answer in answers], [200, 200], "compressed objects")
    cli("compat", "set", "golden-compressed", *(f"--{name.replace('_', '-')}={value}" for name, value in MINIO_SETTINGS.items()))
    cli("bucket", "compression-default", "on")
    saved = {key: cli("explain", "golden-compressed", key)["saved_bytes"] for key in ("job", "put", "parts")}
    true(min(saved.values()) > len(TEXT) // 2, f"the savings: {saved}")
    return saved


def put_features(s3, cli):
    """cli(*words): a verb's JSON."""
    said = {**put_versions(s3), **put_level_4(s3), "documents": list(TAKEN)}
    put_documents(s3)
    cli("class", "set", "REDUCED_REDUNDANCY", "1+1")
    equal(s3.put("golden-documents", "reduced", pattern("reduced", 90000), {"x-amz-storage-class": "REDUCED_REDUNDANCY"}).status, 200,
          "put of a storage class")
    said["jobs"] = put_level_5(s3, cli)
    said["opaque"] = put_level_6(s3, cli)
    said["journal"] = put_level_7(s3, cli)
    said["replicas"] = put_level_8(s3, cli)
    said["identities"] = put_level_9(s3, cli)
    said["sealed"] = put_level_10(s3, cli)
    user = cli("user", "create", "ann", "--policy", "readonly", "--account", "root")
    equal(s3.make_bucket("golden-packed").status, 200, "make bucket")
    for number in range(PACKED):
        equal(s3.put("golden-packed", f"{number:03}", pattern(f"packed {number}", 5000)).status, 200, "put")
    until("small objects are packed",
          lambda: all(cli("explain", "golden-packed", f"{number:03}").get("extents") for number in (0, PACKED - 1)))
    equal(s3.delete("golden-packed", "000").status, 204, "delete of a packed object")
    said["compressed"] = put_level_12(s3, cli)  # last, since it changes the default
    said["user"] = {"access_key": user["access_key"], "secret_key": user["secret_key"]}
    return said


# ---- found by the program of today ----

def versions_are_there(s3, said):
    listed = s3.request("GET", "/golden-versions", "versions=")
    wanted = sorted([version["version"] for version in said["versions"]] + said["markers"])
    equal(sorted(listed.values("VersionId")), wanted, "versions")
    equal(s3.get("golden-versions", "hidden").status, 404, "an object behind its delete marker")
    for version in said["versions"]:
        path, query = f"/golden-versions/{version['key']}", f"versionId={quote(version['version'])}"
        got = s3.request("GET", path, query)
        equal((got.status, hashlib.sha256(got.body).hexdigest()), (200, version["sha256"]), f"{path}?{query}")
        equal(s3.request("GET", path, "tagging&" + query).value("Value"), version["tag"], f"tag of {path}")
        if version.get("locked"):
            equal((got.headers["x-amz-object-lock-legal-hold"], got.headers["x-amz-object-lock-mode"]), ("ON", "GOVERNANCE"), "lock")
            equal(s3.request("DELETE", path, query).status, 403, "delete of what is locked")


def documents_are_there(s3, queries):
    for query, text in ((query, DOCUMENTS[query]) for query in queries):
        got = s3.request("GET", "/golden-documents", query)
        equal(got.status, 200, query)
        missing = [leaf for leaf in leaves(text) if leaf not in leaves(got.body)]
        equal(missing, [], f"{query}: what is missing in {got.body}")
    equal(s3.request("GET", "/golden-documents", "policy").body.decode(), POLICY, "policy")
    equal(leaves(s3.request("GET", "/golden-versions", "object-lock").body), leaves(LOCK), "object lock")


def level_4_is_there(s3, version):
    got = s3.get("golden-held", "k")
    equal((got.body, got.headers["x-amz-object-lock-event-hold"], got.headers["x-amz-object-lock-event-hold-duration-years"],
           got.headers["x-amz-storage-class"]), (b"held", "ON", "7", "INTELLIGENT_TIERING"), "a held object")
    equal(s3.request("DELETE", "/golden-held/k", "versionId=" + quote(version)).status, 403, "delete of what is held")
    equal(leaves(s3.request("GET", "/golden-held", "object-lock").body), leaves(HOLD), "default event hold")
    equal(leaves(s3.request("GET", "/golden-held", "default-storage-class").body), leaves(DEFAULT_CLASS), "default storage class")


def level_5_is_there(s3):
    got = s3.get("golden-jobs", "moved")
    true(got.body == b"".join(PARTS) and got.headers["x-amz-storage-class"] == "REDUCED_REDUNDANCY", "what was renamed and moved")
    equal(s3.request("PUT", "/golden-jobs/moved", "renameObject=", headers=RENAME).status, 200, "the same rename again")
    equal(s3.put("golden-jobs", "one more", b"x").code, "QuotaExceeded", "a write beyond the quota")


def level_6_is_there(s3, etags):
    equal({key: s3.stat("golden-opaque", key).headers["etag"] for key in etags}, etags, "opaque ETags")
    equal(s3.get("golden-opaque", "parts").body, b"part", "an object of an opaque part")
    true(s3.put("golden-opaque", "new", b"x").headers["etag"].endswith('-0"'), "the ETag of a new object is no MD5")


def level_7_is_there(s3, changes):
    equal(len(changes), 2, "changes in the manifest")
    equal(json.loads(s3.request("POST", "/golden-journal", "changes=&reader=r").body)["changes"][:2], changes, "changes that waited")
    true(s3.request("GET", "/golden-journal", "notification=").value("Queue").endswith(":golden:webhook"), "the rules")


def level_8_is_there(s3, ids):
    got = [s3.request("GET", "/golden-replicas/k", f"versionId={one}") for one in ids]
    equal([(one.body, one.headers.get("x-amz-replication-status"), one.headers.get("x-amz-tagging-count")) for one in got],
          [(b"own", "PENDING", "1"), (b"replica", "REPLICA", None)], "a version that is owed, and a replica")


def level_9_is_there(s3, said):
    bob = S3(s3.host, s3.port, said["access_key"], said["secret_key"])
    equal(call(bob, "sts", Action="GetCallerIdentity").value("Arn"), said["user"], "a tenant's user")
    equal(sorted(call(s3, "iam", Action="ListPolicyVersions", PolicyArn=said["policy"]).values("VersionId")), ["v1", "v2"], "versions")
    keys = call(s3, "sts", Action="AssumeRole", RoleArn=said["role"], RoleSessionName="today")
    bob.access, bob.secret, token = keys.value("AccessKeyId"), keys.value("SecretAccessKey"), keys.value("SessionToken")
    equal([bob.get(*place, {"x-amz-security-token": token}).status for place in (("golden-documents", "closed/k"), ("golden-packed", "001"))],
          [200, 403], "what a new session of the role may")
    bob.close()


def level_10_is_there(s3, arn):
    for key, body, algorithm in (("large", SEALED, "AES256"), ("small", b"small", "AES256"), ("dsse", b"dsse", "aws:kms:dsse"),
                                 ("default", b"default", "aws:kms"), ("anew", b"anew", "aws:kms"), ("range", SEALED[100:70000], "aws:kms")):
        got = s3.get("golden-sealed", key)
        equal((got.status, got.body == body, got.headers.get(SSE)), (200, True, algorithm), f"sealed object {key}")
    got = s3.stat("golden-sealed", "anew")
    equal([got.headers.get(name) for name in (f"{SSE}-aws-kms-key-id", "x-amz-meta-who")], [arn, "gold"], "its key and metadata")
    equal(s3.request("GET", "/golden-sealed/small", "tagging=").values("Value"), ["b"], "sealed tags")


def level_12_is_there(s3):
    for key, body in (("job", TEXT), ("put", TEXT), ("parts", PARTS[0] + TEXT)):
        true(s3.get("golden-compressed", key).body == body, f"compressed object {key}")
        true(s3.get("golden-compressed", key, {"range": "bytes=-400000"}).body == body[-400000:], f"a range of compressed object {key}")
    equal(s3.request("HEAD", "/golden-compressed//put").status, 200, "a key with a leading slash")


def level_12_settings_are_there(cli, saved):
    equal({key: cli("explain", "golden-compressed", key)["saved_bytes"] for key in saved}, saved, "the savings")
    equal(cli("bucket", "show", "golden-compressed")["compat"], MINIO_SETTINGS, "MinIO's settings")
    equal(cli("bucket", "compression-default")["compression"], "on", "the default for compression")


def users_go_on(s3, cli, said):
    """The first change builds the index of an older set; a user of before is found by it."""
    cli("user", "create", "since", "--account", "root")
    equal([user["name"] for user in cli("user", "list")["users"] if user["name"] in ("ann", "since")], ["ann", "since"], "users")
    ann = S3(s3.host, s3.port, said["user"]["access_key"], said["user"]["secret_key"])
    equal(call(ann, "sts", Action="GetSessionToken").value("AccessKeyId")[:4], "ASIA", "temporary keys of a user of before")
    ann.close()
    if "identities" in said:
        equal([(line["of"], line["name"]) for line in cli("session", "list-revoked")["revocations"]], [("role", "golden")], "revocations")


def jobs_go_on(s3, cli, said):
    """cli(*words): a verb's JSON."""
    if "features" in said:
        users_go_on(s3, cli, said["features"])
    if "journal" in said.get("features", ()):
        equal([(target["name"], target["buckets"]) for target in cli("target", "list")["targets"]], [("golden", ["golden-journal"])], "targets")
    if "replicas" in said.get("features", ()):
        equal([(row["remote"], row["pending"], row["pending_bytes"]) for row in cli("replication", "status")["destinations"]], [("golden", 1, 3)], "lag")
        equal([row["name"] for row in cli("transform", "list")["transforms"]], ["golden"], "transforms")
    if "compressed" in said.get("features", ()):
        level_12_settings_are_there(cli, said["features"]["compressed"])
    if "jobs" in said.get("features", ()):
        jobs = said["features"]["jobs"]
        equal(cli("job", "show", jobs["ended"])["done"], 1, "a job that has ended")
        equal(job_ended(cli, cli("job", "resume", jobs["paused"]))["done"], TAGGED, "a job that was paused")
        equal(s3.request("GET", f"/golden-jobs/tag/{TAGGED - 1}", "tagging=").value("Value"), "1", "the last tag")


def feature_buckets(said):
    later = ("held", "jobs", "opaque", "journal", "replicas", "sealed", "compressed")
    return ["golden-documents", "golden-packed", "golden-versions"] + [f"golden-{name}" for name in later if name in said]


def features_are_there(s3, said):
    versions_are_there(s3, said)
    documents_are_there(s3, said.get("documents", DOCUMENTS))
    if "held" in said:  # the set is of level 4 or a later one
        level_4_is_there(s3, said["held"])
    if "jobs" in said:
        level_5_is_there(s3)
    if "opaque" in said:
        level_6_is_there(s3, said["opaque"])
    if "journal" in said:
        level_7_is_there(s3, said["journal"])
    if "replicas" in said:
        level_8_is_there(s3, said["replicas"])
    if "identities" in said:
        level_9_is_there(s3, said["identities"])
    if "sealed" in said:
        level_10_is_there(s3, said["sealed"])
    if "compressed" in said:
        level_12_is_there(s3)
    equal(s3.get("golden-documents", "reduced").body, pattern("reduced", 90000), "an object of a storage class")
    for number in range(1, PACKED):
        equal(s3.get("golden-packed", f"{number:03}").body, pattern(f"packed {number}", 5000), f"packed object {number}")
    ann = S3(s3.host, s3.port, said["user"]["access_key"], said["user"]["secret_key"])
    equal((ann.get("golden-packed", "001").status, ann.put("golden-packed", "new", b"1").status), (200, 403), "what a user may")
    ann.close()
