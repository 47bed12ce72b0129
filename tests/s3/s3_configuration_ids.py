"""Configurations that a bucket may have many of: analytics, metrics, inventory, intelligent tiering. See also s3_inventory.py."""
from tests.s3.document_cases import delete, get, put, tree
from tests.s3.s3_world import answered, case, equal, true

TAG = "<Tag><Key>k</Key><Value>v</Value></Tag>"
BUCKET = "<Bucket>arn:aws:s3:::reports</Bucket>"


def analytics(name, inside="<StorageClassAnalysis/>"):
    return f"<AnalyticsConfiguration><Id>{name}</Id>{inside}</AnalyticsConfiguration>"


def metrics(name, inside=""):
    return f"<MetricsConfiguration><Id>{name}</Id>{inside}</MetricsConfiguration>"


def inventory(name, destination=BUCKET + "<Format>CSV</Format>", versions="All", more=""):
    return (f"<InventoryConfiguration><Destination><S3BucketDestination>{destination}</S3BucketDestination></Destination>"
            f"<IsEnabled>false</IsEnabled><Id>{name}</Id><IncludedObjectVersions>{versions}</IncludedObjectVersions>{more}"
            "<Schedule><Frequency>Weekly</Frequency></Schedule></InventoryConfiguration>")


def tiering(name, days=90, tier="ARCHIVE_ACCESS", more=""):
    return (f"<IntelligentTieringConfiguration><Id>{name}</Id>{more}<Status>Enabled</Status><Tiering><AccessTier>{tier}</AccessTier>"
            f"<Days>{days}</Days></Tiering></IntelligentTieringConfiguration>")


FAMILIES = [  # query, name of the operations, a document, root of the list, what another id than the query's is
    ("metrics", "Metrics", metrics, "ListMetricsConfigurationsResult", "InvalidArgument"),
    ("inventory", "Inventory", inventory, "ListInventoryConfigurationsResult", "IdMismatch"),
    ("intelligent-tiering", "IntelligentTiering", tiering, "ListBucketIntelligentTieringConfigurationsOutput", "MalformedXML"),
]


def family(query, name, document, root, other_id):
    def add(operation, behaviour, check):
        check.__name__ = f"{name.lower()}_{check.__name__}"
        case(operation.format(f"Bucket{name}Configuration"), behaviour, "API_" + operation.format(f"Bucket{name}Configuration"))(check)

    def comes_back(world):
        bucket = world.bucket()
        answered(put(world, bucket, f"{query}&id=one", document("one")), 204)
        answered(put(world, bucket, f"{query}&id=two", document("two")), 204)
        equal(tree(answered(get(world, bucket, f"{query}&id=one"), 200).body), tree(document("one")), "document")

    def absent(world):
        bucket = world.bucket()
        answered(get(world, bucket, f"{query}&id=one"), 404, "NoSuchConfiguration")
        answered(put(world, bucket, f"{query}&id=one", document("one")), 204)
        answered(get(world, bucket, f"{query}&id=other"), 404, "NoSuchConfiguration")

    def deleted(world):
        bucket = world.bucket()
        answered(put(world, bucket, f"{query}&id=one", document("one")), 204)
        answered(delete(world, bucket, f"{query}&id=one"), 204)
        answered(get(world, bucket, f"{query}&id=one"), 404, "NoSuchConfiguration")
        answered(delete(world, bucket, f"{query}&id=one"), 404, "NoSuchConfiguration")

    def ids(world):
        bucket = world.bucket()
        answered(put(world, bucket, f"{query}&id=one", document("two")), 400, other_id)
        answered(put(world, bucket, f"{query}&id=a%20b", document("a b")), 400, "InvalidArgument")
        answered(put(world, bucket, f"{query}&id={'i' * 65}", document("i" * 65)), 400, "InvalidArgument")
        answered(put(world, bucket, f"{query}&id={'i' * 64}", document("i" * 64)), 204)
        answered(put(world, bucket, f"{query}&id=one", document("one").replace("Id>", "Name>")), 400, "MalformedXML")

    def empty_list(world):
        got = answered(get(world, world.bucket(), query), 200)
        equal(tree(got.body), [root, [["IsTruncated", "false"]]], "list")

    def pages(world):
        bucket = world.bucket()
        names = [f"id-{i:03}" for i in range(150)]
        for one in names:
            answered(put(world, bucket, f"{query}&id={one}", document(one)), 204)
        first = get(world, bucket, query)
        equal((first.values("Id"), first.value("IsTruncated")), (names[:100], "true"), "first page")
        token = first.value("NextContinuationToken")
        second = get(world, bucket, f"{query}&continuation-token={token}")
        equal((second.values("Id"), second.value("IsTruncated"), second.value("ContinuationToken")), (names[100:], "false", token), "second page")
        equal(tree(first.body)[1][0], tree(document(names[0])), "entry")
        answered(get(world, bucket, f"{query}&continuation-token=none"), 400, "InvalidArgument")

    add("Put{}", "E22: 204, and what was put comes back under its id", comes_back)
    add("Get{}", "an id that is not there is 404 NoSuchConfiguration", absent)
    add("Delete{}", "204, and then it is gone", deleted)
    add("Put{}", f"E40, E41: another id than the document's is 400 {other_id}; it has 64 characters at most", ids)
    add("List{}s", "none: an empty list", empty_list)
    add("List{}s", "pages of 100, in order", pages)


for row in FAMILIES:
    family(*row)


def one(operation, name, behaviour, query, body, status, code="", back=None, differs=""):
    def check(world):
        bucket = world.bucket()
        answered(put(world, bucket, f"{query}&id=x", body), status, code)
        if status == 204:
            equal(tree(get(world, bucket, f"{query}&id=x").body), tree(back or body), "document")
        else:
            answered(get(world, bucket, f"{query}&id=x"), 404, "NoSuchConfiguration")
    check.__name__ = name
    case(operation, behaviour, f"API_{operation}", differs)(check)


FILTER = f"<Filter><And><Prefix>a</Prefix>{TAG}</And></Filter>"
EXPORT = ("<StorageClassAnalysis><DataExport><OutputSchemaVersion>V_1</OutputSchemaVersion><Destination><S3BucketDestination>"
          f"<Format>CSV</Format><BucketAccountId>123456789012</BucketAccountId>{BUCKET}<Prefix>p</Prefix></S3BucketDestination>"
          "</Destination></DataExport></StorageClassAnalysis>")
FIELDS = "<OptionalFields><Field>Size</Field><Field>ETag</Field><Field>ObjectOwner</Field></OptionalFields>"
one("PutBucketAnalyticsConfiguration", "analytics_export", "an export is 501: reads are not recorded by age", "analytics",
    analytics("x", FILTER + EXPORT), 501, "NotImplemented", differs="AWS analyses")
one("PutBucketAnalyticsConfiguration", "analytics_without_export", "so is an analysis without one", "analytics", analytics("x"), 501,
    "NotImplemented", differs="AWS shows it in its console")
one("PutBucketAnalyticsConfiguration", "analytics_no_analysis", "StorageClassAnalysis is needed", "analytics", analytics("x", ""), 400, "MalformedXML")
one("PutBucketAnalyticsConfiguration", "analytics_no_arn", "the destination is an ARN", "analytics",
    analytics("x", EXPORT.replace("arn:aws:s3:::", "")), 400, "InvalidArgument")
one("PutBucketMetricsConfiguration", "metrics_all_elements", "every element comes back", "metrics", metrics("x", FILTER), 204)
one("PutBucketMetricsConfiguration", "metrics_two_predicates", "two predicates stand in And", "metrics",
    metrics("x", f"<Filter><Prefix>a</Prefix>{TAG}</Filter>"), 400, "MalformedXML")
POINT = "<AccessPointArn>arn:aws:s3:us-east-1:123456789012:accesspoint/a</AccessPointArn>"
one("PutBucketMetricsConfiguration", "metrics_access_point", "a filter by access point is 501 NotImplemented: there are none", "metrics",
    metrics("x", f"<Filter>{POINT}</Filter>"), 501, "NotImplemented")
one("PutBucketMetricsConfiguration", "metrics_access_point_in_and", "so is one beside a prefix", "metrics",
    metrics("x", f"<Filter><And><Prefix>a</Prefix>{POINT}</And></Filter>"), 501, "NotImplemented")
one("PutBucketInventoryConfiguration", "inventory_all_elements", "every element comes back", "inventory", inventory(
    "x", "<AccountId>123456789012</AccountId>" + BUCKET + "<Format>Parquet</Format><Prefix>p</Prefix>",
    "Current", "<Filter><Prefix>a</Prefix></Filter>" + FIELDS), 204)
one("PutBucketInventoryConfiguration", "inventory_unknown_field", "an unknown field is MalformedXML", "inventory",
    inventory("x", more=FIELDS.replace("ETag", "Colour")), 400, "MalformedXML")
one("PutBucketInventoryConfiguration", "inventory_unknown_format", "an unknown format is MalformedXML", "inventory",
    inventory("x", BUCKET + "<Format>XLS</Format>"), 400, "MalformedXML")
one("PutBucketInventoryConfiguration", "inventory_no_arn", "E41: a destination that is no ARN is InvalidS3DestinationBucket", "inventory",
    inventory("x", "<Bucket>reports</Bucket><Format>CSV</Format>"), 400, "InvalidS3DestinationBucket")
one("PutBucketInventoryConfiguration", "inventory_unknown_versions", "versions are All or Current", "inventory",
    inventory("x", versions="Some"), 400, "MalformedXML")
for name, behaviour, body in (
    ("orc", "ORC", inventory("x", BUCKET + "<Format>ORC</Format>")),
    ("access_tier", "the field IntelligentTieringAccessTier", inventory("x", more=FIELDS.replace("ETag", "IntelligentTieringAccessTier"))),
):
    one("PutBucketInventoryConfiguration", f"inventory_{name}", f"{behaviour} is 501", "inventory", body, 501, "NotImplemented",
        differs="AWS offers it")
one("PutBucketInventoryConfiguration", "inventory_sse_s3", "Encryption with SSE-S3 comes back", "inventory",
    inventory("x", BUCKET + "<Format>CSV</Format><Encryption><SSE-S3/></Encryption>"), 204)
one("PutBucketInventoryConfiguration", "inventory_sse_kms", "SSE-KMS needs a key that the caller may use", "inventory",
    inventory("x", BUCKET + "<Format>CSV</Format><Encryption><SSE-KMS><KeyId>alias/none</KeyId></SSE-KMS></Encryption>"), 400,
    "KMS.NotFoundException", differs="AWS fails only when it delivers")
one("PutBucketIntelligentTieringConfiguration", "tiering_all_elements", "every element comes back", "intelligent-tiering",
    tiering("x", 180, "DEEP_ARCHIVE_ACCESS", FILTER), 204)
one("PutBucketIntelligentTieringConfiguration", "tiering_too_early", "the archive tier takes objects after 90 days", "intelligent-tiering",
    tiering("x", 89), 400, "InvalidArgument")
one("PutBucketIntelligentTieringConfiguration", "tiering_deep_too_early", "the deep archive tier takes objects after 180 days",
    "intelligent-tiering", tiering("x", 179, "DEEP_ARCHIVE_ACCESS"), 400, "InvalidArgument")
one("PutBucketIntelligentTieringConfiguration", "tiering_unknown_tier", "an unknown tier is MalformedXML", "intelligent-tiering",
    tiering("x", 90, "COLD"), 400, "MalformedXML")


@case("GetBucketAnalyticsConfiguration", "an id that is not there is 404 NoSuchConfiguration", "API_GetBucketAnalyticsConfiguration")
def analytics_absent(world):
    answered(get(world, world.bucket(), "analytics&id=one"), 404, "NoSuchConfiguration")


@case("DeleteBucketAnalyticsConfiguration", "an id that is not there is 404 NoSuchConfiguration", "API_DeleteBucketAnalyticsConfiguration")
def analytics_not_deleted(world):
    answered(delete(world, world.bucket(), "analytics&id=one"), 404, "NoSuchConfiguration")


@case("ListBucketAnalyticsConfigurations", "none: an empty list", "API_ListBucketAnalyticsConfigurations")
def analytics_empty_list(world):
    got = answered(get(world, world.bucket(), "analytics"), 200)
    equal(tree(got.body), ["ListBucketAnalyticsConfigurationResult", [["IsTruncated", "false"]]], "list")


@case("PutBucketMetricsConfiguration", "1,000 configurations are the limit: TooManyConfigurations", "API_PutBucketMetricsConfiguration")
def too_many_configurations(world):
    bucket = world.bucket()
    for number in range(1000):
        answered(put(world, bucket, f"metrics&id={number}", metrics(number)), 204)
    answered(put(world, bucket, "metrics&id=more", metrics("more")), 400, "TooManyConfigurations")
    answered(put(world, bucket, "metrics&id=7", metrics(7)), 204)


@case("ListBucketMetricsConfigurations", "boto3 reads what it wrote", "API_ListBucketMetricsConfigurations")
def boto_reads_lists(world):
    bucket = world.bucket()
    world.s3.put_bucket_metrics_configuration(Bucket=bucket, Id="a", MetricsConfiguration={"Id": "a", "Filter": {"Prefix": "p"}})
    got = world.s3.list_bucket_metrics_configurations(Bucket=bucket)
    equal(got["MetricsConfigurationList"], [{"Id": "a", "Filter": {"Prefix": "p"}}], "list")
    true(not got["IsTruncated"], "it is the whole list")
