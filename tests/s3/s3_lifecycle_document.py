"""The lifecycle configuration: read, checked, kept and returned."""
from tests.s3.document_cases import Documents, get, put, tree
from tests.s3.s3_world import answered, case, equal, true

PUT = "API_PutBucketLifecycleConfiguration"
RULES = "userguide/intro-lifecycle-rules"
SIZE = "x-amz-transition-default-minimum-object-size"


def lifecycle(*rules):
    return "<LifecycleConfiguration>" + "".join(f"<Rule>{rule}</Rule>" for rule in rules) + "</LifecycleConfiguration>"


def rule(actions, name="r", selects="<Filter/>", status="Enabled"):
    return f"<ID>{name}</ID>{selects}<Status>{status}</Status>{actions}"


def days(count):
    return f"<Expiration><Days>{count}</Days></Expiration>"


def transition(when, to="GLACIER"):
    return f"<Transition>{when}<StorageClass>{to}</StorageClass></Transition>"


TAG = "<Tag><Key>k</Key><Value>v</Value></Tag>"
ABORT = "<AbortIncompleteMultipartUpload><DaysAfterInitiation>7</DaysAfterInitiation></AbortIncompleteMultipartUpload>"
MARKER = "<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>"


def only(selects, actions=days(1)):
    return lifecycle(rule(actions, selects=selects))


def old(count, newer=None):
    keep = f"<NewerNoncurrentVersions>{newer}</NewerNoncurrentVersions>" if newer is not None else ""
    return f"<NoncurrentVersionExpiration><NoncurrentDays>{count}</NoncurrentDays>{keep}</NoncurrentVersionExpiration>"


DOCUMENTS = Documents(__name__, "lifecycle", lifecycle(rule(days(1))))
DOCUMENTS.lives("BucketLifecycleConfiguration", "API_GetBucketLifecycleConfiguration", "NoSuchLifecycleConfiguration")
DOCUMENTS.returns(
    "PutBucketLifecycleConfiguration", PUT,
    ("expiration after days", lifecycle(rule(days(365)))),
    ("expiration at a date", lifecycle(rule("<Expiration><Date>2030-01-01T00:00:00.000Z</Date></Expiration>"))),
    ("expired delete markers", lifecycle(rule(MARKER))),
    ("a disabled rule", lifecycle(rule(days(1), status="Disabled"))),
    ("transitions and expiration", lifecycle(rule(
        transition("<Days>30</Days>", "STANDARD_IA") + transition("<Days>90</Days>", "GLACIER") + days(365)))),
    ("noncurrent versions", lifecycle(rule(
        old(10, 3) + "<NoncurrentVersionTransition><NoncurrentDays>30</NoncurrentDays>"
        "<NewerNoncurrentVersions>2</NewerNoncurrentVersions><StorageClass>ONEZONE_IA</StorageClass></NoncurrentVersionTransition>"))),
    ("incomplete uploads", lifecycle(rule(ABORT))),
    ("a rule with its own Prefix, as in the first version of the API", only("<Prefix>logs/</Prefix>")),
    ("a filter by prefix", only("<Filter><Prefix>logs/</Prefix></Filter>")),
    ("a filter by tag", only(f"<Filter>{TAG}</Filter>")),
    ("a filter by size", only("<Filter><ObjectSizeGreaterThan>500</ObjectSizeGreaterThan></Filter>")),
    ("a filter by everything", only(
        f"<Filter><And><Prefix>a</Prefix>{TAG}<Tag><Key>l</Key><Value/></Tag><ObjectSizeGreaterThan>1</ObjectSizeGreaterThan>"
        "<ObjectSizeLessThan>9</ObjectSizeLessThan></And></Filter>")),
    ("1000 rules", lifecycle(*(rule(days(1), name=str(i)) for i in range(1000)))),
    ("an id of 255 characters", lifecycle(rule(days(1), name="i" * 255))),
)
DOCUMENTS.refuses(
    "PutBucketLifecycleConfiguration", PUT,
    ("no rule is MalformedXML", lifecycle(), "MalformedXML"),
    ("1001 rules are too many", lifecycle(*(rule(days(1), name=str(i)) for i in range(1001))), "InvalidRequest"),
    ("an id of 256 characters is too long", lifecycle(rule(days(1), name="i" * 256)), "InvalidArgument"),
    ("an id twice is refused", lifecycle(rule(days(1)), rule(days(2))), "InvalidArgument"),
    ("another status is MalformedXML", lifecycle(rule(days(1), status="enabled")), "MalformedXML"),
    ("no status is MalformedXML", lifecycle("<Filter/>" + days(1)), "MalformedXML"),
    ("neither Filter nor Prefix is MalformedXML", only(""), "MalformedXML"),
    ("Filter and Prefix together are MalformedXML", only("<Filter/><Prefix/>"), "MalformedXML"),
    ("two predicates without And are MalformedXML", only(f"<Filter><Prefix>a</Prefix>{TAG}</Filter>"), "MalformedXML"),
    ("no action is refused", lifecycle(rule("")), "InvalidRequest"),
    ("0 days are refused", lifecycle(rule(days(0))), "InvalidArgument"),
    ("negative days are refused", lifecycle(rule(days(-1))), "InvalidArgument"),
    ("days that are no number are MalformedXML", lifecycle(rule(days("one"))), "MalformedXML"),
    ("days and date together are MalformedXML",
     lifecycle(rule("<Expiration><Days>1</Days><Date>2030-01-01T00:00:00Z</Date></Expiration>")), "MalformedXML"),
    ("days and ExpiredObjectDeleteMarker together are MalformedXML",
     lifecycle(rule("<Expiration><Days>1</Days><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>")),
     "MalformedXML"),
    ("a date that is not midnight is refused", lifecycle(rule("<Expiration><Date>2030-01-01T01:00:00Z</Date></Expiration>")),
     "InvalidArgument"),
    ("a date that is none is refused", lifecycle(rule("<Expiration><Date>soon</Date></Expiration>")), "InvalidArgument"),
    ("a transition without storage class is MalformedXML", lifecycle(rule("<Transition><Days>1</Days></Transition>")), "MalformedXML"),
    ("a transition to STANDARD is MalformedXML", lifecycle(rule(transition("<Days>1</Days>", "STANDARD"))), "MalformedXML"),
    ("a transition to a class that there is not is MalformedXML", lifecycle(rule(transition("<Days>1</Days>", "NOPE"))), "MalformedXML"),
    ("a transition without time is MalformedXML", lifecycle(rule(transition(""))), "MalformedXML"),
    ("STANDARD_IA takes objects after 30 days", lifecycle(rule(transition("<Days>29</Days>", "STANDARD_IA"))), "InvalidArgument"),
    ("expiration comes after the transition", lifecycle(rule(transition("<Days>30</Days>") + days(30))), "InvalidArgument"),
    ("two transitions to one class are refused",
     lifecycle(rule(transition("<Days>30</Days>") + transition("<Days>60</Days>"))), "InvalidRequest"),
    ("0 noncurrent days are refused", lifecycle(rule(old(0))), "InvalidArgument"),
    ("101 newer noncurrent versions are refused", lifecycle(rule(old(1, 101))), "InvalidRequest"),
    ("newer noncurrent versions need a Filter", only("<Prefix/>", old(1, 5)), "InvalidRequest"),
    ("0 days after initiation are refused", lifecycle(rule(ABORT.replace("7", "0"))), "InvalidArgument"),
    ("incomplete uploads have no tags", only(f"<Filter>{TAG}</Filter>", ABORT), "InvalidRequest"),
    ("expired delete markers have no tags", only(f"<Filter>{TAG}</Filter>", MARKER), "InvalidRequest"),
    ("E42: a tag key twice is InvalidRequest", only(f"<Filter><And>{TAG}{TAG}</And></Filter>"), "InvalidRequest"),
    ("sizes leave something between them",
     only("<Filter><And><ObjectSizeGreaterThan>5</ObjectSizeGreaterThan><ObjectSizeLessThan>5</ObjectSizeLessThan></And></Filter>"),
     "InvalidRequest"),
    ("an unknown action is MalformedXML", lifecycle(rule("<Destroy/>")), "MalformedXML"),
)


@case("PutBucketLifecycleConfiguration", "without Content-MD5 or checksum it is InvalidRequest", PUT)
def integrity_is_needed(world):
    bucket = world.bucket()
    answered(world.raw.request("PUT", f"/{bucket}", "lifecycle", lifecycle(rule(days(1))).encode()), 400, "InvalidRequest")


@case("PutBucketLifecycleConfiguration", "B1: a refusal names the days and what they may be", PUT)
def days_are_named(world):
    for count in (0, -1, 2**31):
        got = answered(put(world, world.bucket(), "lifecycle", lifecycle(rule(days(count)))), 400, "InvalidArgument")
        equal((got.value("Message"), got.value("ArgumentName"), got.value("ArgumentValue")),
              ("'Days' must be a positive 32-bit integer", "Days", str(count)), "refusal")


@case("PutBucketLifecycleConfiguration", "a rule without ID gets one, of its own", PUT)
def ids_are_generated(world):
    bucket = world.bucket()
    body = lifecycle(*["<Filter/><Status>Enabled</Status>" + days(1)] * 3)
    answered(put(world, bucket, "lifecycle", body), 200)
    ids = get(world, bucket, "lifecycle").values("ID")
    equal((len(ids), len(set(ids))), (3, 3), "ids")
    true(all(0 < len(name) <= 255 for name in ids), "length of ids")


@case("PutBucketLifecycleConfiguration", "the default minimum object size is all_storage_classes_128K, and comes back; "
      "E42: an unknown one is 400 InvalidRequest", PUT)
def minimum_size(world):
    bucket = world.bucket()
    body = lifecycle(rule(days(1)))
    equal(answered(put(world, bucket, "lifecycle", body), 200).headers[SIZE], "all_storage_classes_128K", "header of Put")
    equal(get(world, bucket, "lifecycle").headers[SIZE], "all_storage_classes_128K", "header of Get")
    put(world, bucket, "lifecycle", body, {SIZE: "varies_by_storage_class"})
    got = get(world, bucket, "lifecycle")
    equal((got.headers[SIZE], tree(got.body)), ("varies_by_storage_class", tree(body)), "header and document")
    answered(put(world, bucket, "lifecycle", body, {SIZE: "none"}), 400, "InvalidRequest")


@case("GetBucketLifecycleConfiguration", "boto3 reads what it wrote", "API_GetBucketLifecycleConfiguration")
def boto_round_trip(world):
    bucket = world.bucket()
    wanted = [{"ID": "a", "Status": "Enabled", "Filter": {"Prefix": "logs/"}, "Expiration": {"Days": 30}}]
    world.s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": wanted})
    equal(world.s3.get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"], wanted, "rules")
