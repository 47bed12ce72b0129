"""Configuration documents of a bucket: website, encryption, request payment, acceleration, and what others read after creation."""
from tests.s3.document_cases import Documents, delete, get, put, tree
from tests.s3.s3_post_form import Form
from tests.s3.s3_world import answered, case, equal, true

WEBSITE = "API_PutBucketWebsite"
ENCRYPTION = "API_PutBucketEncryption"


def website(inside):
    return f"<WebsiteConfiguration>{inside}</WebsiteConfiguration>"


def routing(*rules):
    return website("<IndexDocument><Suffix>index.html</Suffix></IndexDocument><RoutingRules>" +
                   "".join(f"<RoutingRule>{rule}</RoutingRule>" for rule in rules) + "</RoutingRules>")


INDEX = "<IndexDocument><Suffix>index.html</Suffix></IndexDocument>"
TO = "<Redirect><HostName>example.com</HostName></Redirect>"
SITE = Documents(__name__, "website", website(INDEX))
SITE.lives("BucketWebsite", "API_GetBucketWebsite", "NoSuchWebsiteConfiguration")
SITE.returns(
    "PutBucketWebsite", WEBSITE,
    ("index and error document", website(INDEX + "<ErrorDocument><Key>error.html</Key></ErrorDocument>")),
    ("redirection of all requests", website("<RedirectAllRequestsTo><HostName>example.com</HostName><Protocol>https</Protocol>"
                                            "</RedirectAllRequestsTo>")),
    ("every element of a routing rule", routing(
        "<Condition><KeyPrefixEquals>docs/</KeyPrefixEquals><HttpErrorCodeReturnedEquals>404</HttpErrorCodeReturnedEquals></Condition>"
        "<Redirect><HostName>example.com</HostName><HttpRedirectCode>302</HttpRedirectCode><Protocol>http</Protocol>"
        "<ReplaceKeyPrefixWith>documents/</ReplaceKeyPrefixWith></Redirect>")),
    ("a rule without condition", routing("<Redirect><ReplaceKeyWith>error.html</ReplaceKeyWith></Redirect>")),
    ("50 routing rules", routing(*[TO] * 50)),
)
SITE.refuses(
    "PutBucketWebsite", WEBSITE,
    ("neither index document nor redirection is refused", website("<ErrorDocument><Key>e</Key></ErrorDocument>"), "InvalidArgument"),
    ("a suffix with a slash is refused", website("<IndexDocument><Suffix>a/b</Suffix></IndexDocument>"), "InvalidArgument"),
    ("an empty suffix is refused", website("<IndexDocument><Suffix></Suffix></IndexDocument>"), "InvalidArgument"),
    ("B11: redirection of all requests beside an index document is InvalidArgument",
     website(INDEX + "<RedirectAllRequestsTo><HostName>a</HostName></RedirectAllRequestsTo>"), "InvalidArgument"),
    ("redirection of all requests stands alone", website(
        "<RedirectAllRequestsTo><HostName>a</HostName></RedirectAllRequestsTo><ErrorDocument><Key>e</Key></ErrorDocument>"), "InvalidRequest"),
    ("B11: an empty list of routing rules is MalformedXML", website(INDEX + "<RoutingRules/>"), "MalformedXML"),
    ("B11: an empty condition is refused", routing("<Condition/>" + TO), "InvalidRequest"),
    ("the host of a redirection has no line ends", website("<RedirectAllRequestsTo><HostName>a\nb</HostName></RedirectAllRequestsTo>"),
     "InvalidRequest"),
    ("redirection of all requests needs a host", website("<RedirectAllRequestsTo/>"), "MalformedXML"),
    ("51 routing rules are too many", routing(*[TO] * 51), "InvalidRequest"),
    ("a redirection says something", routing("<Redirect/>"), "MalformedXML"),
    ("a rule needs a redirection", routing("<Condition><KeyPrefixEquals>a</KeyPrefixEquals></Condition>"), "MalformedXML"),
    ("both replacements of a key exclude each other",
     routing("<Redirect><ReplaceKeyWith>a</ReplaceKeyWith><ReplaceKeyPrefixWith>b</ReplaceKeyPrefixWith></Redirect>"), "InvalidRequest"),
    *((f"B11: a redirect code is 301-305, 307 or 308, not {code}",
       routing(f"<Redirect><HostName>a</HostName><HttpRedirectCode>{code}</HttpRedirectCode></Redirect>"), "InvalidRequest")
      for code in (200, 300, 306, 309)),
    *((f"B11: an error code is 400-417 or 500-505, not {code}",
       routing(f"<Condition><HttpErrorCodeReturnedEquals>{code}</HttpErrorCodeReturnedEquals></Condition>" + TO), "InvalidRequest")
      for code in (302, 418, 506)),
    ("a protocol is http or https", routing("<Redirect><Protocol>ftp</Protocol></Redirect>"), "InvalidRequest"),
    ("an unknown element is MalformedXML", website(INDEX + "<Other/>"), "MalformedXML"),
)


@case("PutBucketWebsite", "B1: a refusal names the number of routing rules, and a code that cannot be", WEBSITE)
def website_refusals(world):
    got = answered(put(world, world.bucket(), "website", routing(*[TO] * 51)), 400, "InvalidRequest")
    true(got.value("Message").startswith("51 routing rules"), "number")
    bad = "<Redirect><HostName>a</HostName><HttpRedirectCode>306</HttpRedirectCode></Redirect>"
    got = answered(put(world, world.bucket(), "website", routing(bad)), 400, "InvalidRequest")
    true(got.value("Message").startswith("HttpRedirectCode cannot be 306"), "code")


def encryption(inside):
    return f"<ServerSideEncryptionConfiguration><Rule>{inside}</Rule></ServerSideEncryptionConfiguration>"


def by_default(algorithm, more=""):
    return ("<ApplyServerSideEncryptionByDefault><SSEAlgorithm>" + algorithm + f"</SSEAlgorithm>{more}"
            "</ApplyServerSideEncryptionByDefault>")


CRYPT = Documents(__name__, "encryption", encryption(by_default("AES256")))
CRYPT.lives("BucketEncryption", "API_GetBucketEncryption", "ServerSideEncryptionConfigurationNotFoundError")
CRYPT.returns(
    "PutBucketEncryption", ENCRYPTION,
    ("AES256 with a bucket key", encryption(by_default("AES256") + "<BucketKeyEnabled>false</BucketKeyEnabled>")),
    ("aws:kms with a key, which is not looked up", encryption(by_default("aws:kms", "<KMSMasterKeyID>k</KMSMasterKeyID>"))),
    ("aws:kms:dsse", encryption(by_default("aws:kms:dsse"))),
    ("blocked encryption types", encryption(by_default("AES256") + "<BlockedEncryptionTypes><EncryptionType>SSE-C</EncryptionType>"
                                            "</BlockedEncryptionTypes>")),
)
CRYPT.refuses(
    "PutBucketEncryption", ENCRYPTION,
    ("an unknown algorithm is MalformedXML", encryption(by_default("AES128")), "MalformedXML"),
    ("a key goes with aws:kms only", encryption(by_default("AES256", "<KMSMasterKeyID>k</KMSMasterKeyID>")), "InvalidArgument"),
    ("a second rule is MalformedXML", encryption(by_default("AES256") + "</Rule><Rule>"), "MalformedXML"),
    ("no rule is MalformedXML", "<ServerSideEncryptionConfiguration/>", "MalformedXML"),
)


def payer(name):
    return f"<RequestPaymentConfiguration><Payer>{name}</Payer></RequestPaymentConfiguration>"


PAYMENT = Documents(__name__, "requestPayment", payer("Requester"))
PAYMENT.returns("PutBucketRequestPayment", "API_PutBucketRequestPayment",
                ("Requester", payer("Requester")), ("BucketOwner", payer("BucketOwner")))
PAYMENT.refuses("PutBucketRequestPayment", "API_PutBucketRequestPayment",
                ("another payer is MalformedXML", payer("Nobody"), "MalformedXML"),
                ("no payer is MalformedXML", "<RequestPaymentConfiguration/>", "MalformedXML"))


def accelerate(status):
    return f"<AccelerateConfiguration><Status>{status}</Status></AccelerateConfiguration>"


ACCELERATE = Documents(__name__, "accelerate", accelerate("Suspended"))
ACCELERATE.returns("PutBucketAccelerateConfiguration", "API_PutBucketAccelerateConfiguration",
                   ("Suspended is kept", accelerate("Suspended")))
ACCELERATE.refuses("PutBucketAccelerateConfiguration", "API_PutBucketAccelerateConfiguration",
                   ("Enabled is not offered", accelerate("Enabled"), "NotImplemented", 501),
                   ("another status is MalformedXML", accelerate("On"), "MalformedXML"))


def default_class(name):
    return f"<DefaultStorageClassConfiguration><DefaultStorageClass>{name}</DefaultStorageClass></DefaultStorageClassConfiguration>"


CLASS = Documents(__name__, "default-storage-class", default_class("INTELLIGENT_TIERING"))
CLASS.returns("PutBucketDefaultStorageClass", "API_PutBucketDefaultStorageClass",
              ("INTELLIGENT_TIERING", default_class("INTELLIGENT_TIERING")), ("STANDARD", default_class("STANDARD")))
CLASS.refuses("PutBucketDefaultStorageClass", "API_PutBucketDefaultStorageClass",
              ("another class is MalformedXML", default_class("GLACIER_IR"), "MalformedXML"),
              ("no class is MalformedXML", "<DefaultStorageClassConfiguration/>", "MalformedXML"))


@case("PutBucketDefaultStorageClass", "is the class of new objects that name none, however they are written",
      "userguide/bucket-default-storage-class")
def default_class_acts(world):
    bucket = world.bucket()
    world.raw.put(bucket, "before", b"x")
    answered(put(world, bucket, "default-storage-class", default_class("INTELLIGENT_TIERING")), 200)
    equal(answered(world.raw.put(bucket, "put", b"x"), 200).headers["x-amz-storage-class"], "INTELLIGENT_TIERING", "the answer to a PUT")
    answered(world.raw.put(bucket, "own", b"x", {"x-amz-storage-class": "STANDARD"}), 200)
    answered(world.raw.request("PUT", f"/{bucket}/copy", headers={"x-amz-copy-source": f"{bucket}/own"}), 200)
    upload = world.s3.create_multipart_upload(Bucket=bucket, Key="upload")["UploadId"]
    equal(world.s3.list_parts(Bucket=bucket, Key="upload", UploadId=upload)["StorageClass"], "INTELLIGENT_TIERING", "an upload")
    answered(Form(world, bucket, key="form").send(), 204)
    equal({entry["Key"]: entry["StorageClass"] for entry in world.s3.list_objects_v2(Bucket=bucket)["Contents"]},
          {"before": "STANDARD", "own": "STANDARD", "put": "INTELLIGENT_TIERING", "copy": "INTELLIGENT_TIERING",
           "form": "INTELLIGENT_TIERING"}, "classes")
    answered(put(world, bucket, "default-storage-class", default_class("STANDARD")), 200)
    true("x-amz-storage-class" not in answered(world.raw.put(bucket, "put", b"x"), 200).headers, "STANDARD again")


def defaults(operation, query, page, wanted):
    def check(world):
        got = answered(get(world, world.bucket(), query), 200)
        equal(tree(got.body), tree(wanted), "document")
    check.__name__ = f"{query}_of_a_new_bucket".lower()
    case(operation, "the default where it was never set", page)(check)


defaults("GetBucketRequestPayment", "requestPayment", "API_GetBucketRequestPayment", payer("BucketOwner"))
defaults("GetBucketDefaultStorageClass", "default-storage-class", "API_GetBucketDefaultStorageClass", default_class("STANDARD"))
defaults("GetBucketAccelerateConfiguration", "accelerate", "API_GetBucketAccelerateConfiguration", "<AccelerateConfiguration/>")
defaults("GetBucketNotificationConfiguration", "notification", "API_GetBucketNotificationConfiguration", "<NotificationConfiguration/>")
defaults("GetBucketLogging", "logging", "API_GetBucketLogging", "<BucketLoggingStatus/>")


@case("GetBucketReplication", "none: 404 ReplicationConfigurationNotFoundError", "API_GetBucketReplication")
def no_replication(world):
    answered(get(world, world.bucket(), "replication"), 404, "ReplicationConfigurationNotFoundError")


@case("DeleteBucketReplication", "204 where there is none", "API_DeleteBucketReplication")
def delete_no_replication(world):
    answered(delete(world, world.bucket(), "replication"), 204)


@case("PutBucketReplication", "without rules 400 MalformedXML; to no remote 400 InvalidRequest", "API_PutBucketReplication",
      differs="the destination is at a remote that the operator has added; what names one: tests/events")
def put_replication(world):
    bucket = world.bucket()
    rule = "<Rule><Prefix/><Status>Enabled</Status><Destination><Bucket>arn:aws:s3:::there</Bucket></Destination></Rule>"
    for rules, code in (("", "MalformedXML"), (rule, "InvalidRequest")):
        answered(put(world, bucket, "replication", f"<ReplicationConfiguration><Role>r</Role>{rules}</ReplicationConfiguration>"), 400, code)


@case("ReplicateAttributes", "a body that is no manifest is 400 InvalidArgument, and makes no object", "Choice",
      differs="Cairn's own: docs/formats/replication.md")
def replicate_attributes(world):
    bucket = world.bucket()
    answered(world.raw.request("PUT", f"/{bucket}/k", "replica=", b"x"), 400, "InvalidArgument")
    answered(world.raw.request("GET", f"/{bucket}/k", "replica="), 404, "NoSuchKey")


@case("PutBucketNotificationConfiguration", "an empty document switches off", "API_PutBucketNotificationConfiguration",
      differs="EventBridge is 501 NotImplemented; what names a target: tests/events")
def notification(world):
    bucket = world.bucket()
    answered(put(world, bucket, "notification", "<NotificationConfiguration/>"), 200)
    refused = answered(put(world, bucket, "notification",
                           "<NotificationConfiguration><EventBridgeConfiguration/></NotificationConfiguration>"), 501, "NotImplemented")
    equal(refused.value("Message"), "EventBridge is not supported: use a target from 'cairn target list'.", "message")
    answered(put(world, bucket, "notification", "<Notification/>"), 400, "MalformedXML")


@case("PutBucketLogging", "it is returned as it was put, and an empty document switches off", "API_PutBucketLogging",
      differs="the target needs no policy for the logging service; the caller must be allowed to write there")
def logging(world):
    bucket, target = world.bucket(), world.bucket()
    enabled = {"TargetBucket": target, "TargetPrefix": "logs/"}
    world.s3.put_bucket_logging(Bucket=bucket, BucketLoggingStatus={"LoggingEnabled": enabled})
    equal(world.s3.get_bucket_logging(Bucket=bucket)["LoggingEnabled"], enabled, "configuration")
    for _ in range(2):
        answered(put(world, bucket, "logging", "<BucketLoggingStatus/>"), 200)
        equal(world.s3.get_bucket_logging(Bucket=bucket).get("LoggingEnabled"), None, "switched off")


@case("PutBucketLogging", "a target that is not there is 400 InvalidTargetBucketForLogging", "API_Error")
def logging_without_target(world):
    answered(put(world, world.bucket(), "logging", "<BucketLoggingStatus><LoggingEnabled><TargetBucket>not-there</TargetBucket><TargetPrefix/>"
                                                   "</LoggingEnabled></BucketLoggingStatus>"), 400, "InvalidTargetBucketForLogging")


@case("PutBucketLogging", "TargetGrants are not offered: 501", "Choice")
def logging_grants(world):
    bucket = world.bucket()
    answered(put(world, bucket, "logging", f"<BucketLoggingStatus><LoggingEnabled><TargetBucket>{bucket}</TargetBucket><TargetPrefix/>"
                                           "<TargetGrants><Grant/></TargetGrants></LoggingEnabled></BucketLoggingStatus>"), 501, "NotImplemented")


@case("PutBucketLogging", "the namespace of the page's own examples is taken", "API_PutBucketLogging")
def older_namespace(world):
    bucket = world.bucket()
    answered(put(world, bucket, "logging", '<BucketLoggingStatus xmlns="http://doc.s3.amazonaws.com/2006-03-01"/>'), 200)
    answered(put(world, bucket, "logging", '<BucketLoggingStatus xmlns="http://example.com/"/>'), 400, "MalformedXML")


@case("PutBucketWebsite", "a document goes with its bucket", "API_DeleteBucket")
def documents_go_with_the_bucket(world):
    bucket = world.bucket()
    answered(put(world, bucket, "website", website(INDEX)), 200)
    world.s3.delete_bucket(Bucket=bucket)
    world.s3.create_bucket(Bucket=bucket)
    answered(get(world, bucket, "website"), 404, "NoSuchWebsiteConfiguration")
