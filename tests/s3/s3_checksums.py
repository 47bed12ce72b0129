"""Checksums of objects and parts: ten algorithms, and every combination that is refused."""
import base64
import hashlib

from tests.harness.s3http import quote
from tests.s3.checksum_values import ALGORITHMS, COMPOSITE, FULL, header, text, whole
from tests.s3.s3_world import answered, case, equal

UPLOADS = "userguide/checking-object-integrity-upload"
INTEGRITY = "userguide/checking-object-integrity"
BODY = b"123456789"
MIB5 = b"a" * (5 << 20)
PARTS = (MIB5, b"bbb")
MODE = {"x-amz-checksum-mode": "ENABLED"}


def put(world, bucket, headers=None, body=BODY, key="k"):
    return world.raw.put(bucket, key, body, headers)


def sums(response):
    return {name: value for name, value in response.headers.items() if name.startswith("x-amz-checksum-")}


def create(world, bucket, key="k", **headers):
    response = world.raw.request("POST", f"/{bucket}/{key}", "uploads=", headers={n.replace("_", "-"): v for n, v in headers.items()})
    return response, response.value("UploadId")


def upload_part(world, bucket, upload, number, body, headers=None, key="k"):
    return world.raw.request("PUT", f"/{bucket}/{key}", f"partNumber={number}&uploadId={quote(upload)}", body, headers)


def part_xml(number, body, name="", value=None):
    value = value or (text(name, body) if name else "")
    checksum = f"<Checksum{name}>{value}</Checksum{name}>" if name else ""
    return f"<Part><PartNumber>{number}</PartNumber><ETag>{hashlib.md5(body).hexdigest()}</ETag>{checksum}</Part>"


def complete(world, bucket, upload, listing, headers=None, key="k"):
    body = f"<CompleteMultipartUpload>{listing}</CompleteMultipartUpload>".encode()
    return world.raw.request("POST", f"/{bucket}/{key}", f"uploadId={quote(upload)}", body, headers)


def multipart(world, bucket, name, kind=None, parts=PARTS, key="k"):
    """A whole upload with checksums everywhere; returns Complete's answer."""
    options = {"x_amz_checksum_algorithm": name, **({"x_amz_checksum_type": kind} if kind else {})}
    _, upload = create(world, bucket, key, **options)
    for number, body in enumerate(parts, 1):
        answered(upload_part(world, bucket, upload, number, body, {header(name): text(name, body)}, key), 200)
    listing = "".join(part_xml(number, body, name) for number, body in enumerate(parts, 1))
    return answered(complete(world, bucket, upload, listing, key=key), 200)


def each(operation, behaviour, page):
    """A case for each algorithm: `behaviour` names it as {}."""
    def add(function):
        for name in ALGORITHMS:
            def run(world, name=name):
                function(world, name)
            run.__name__, run.__module__ = f"{function.__name__}_{name.lower()}", __name__
            case(operation, behaviour.format(name), page)(run)
        return function
    return add


# ---- one request ----

@each("PutObject", "x-amz-checksum-* of {} is compared, stored, and answered as FULL_OBJECT", UPLOADS)
def header_right(world, name):
    bucket = world.bucket()
    wanted = {header(name): text(name, BODY), "x-amz-checksum-type": FULL}
    equal(sums(answered(put(world, bucket, {header(name): text(name, BODY)}), 200)), wanted, "PutObject")
    equal(sums(answered(world.raw.get(bucket, "k", MODE), 200)), wanted, "GetObject")
    equal(sums(world.raw.request("HEAD", f"/{bucket}/k", headers=MODE)), wanted, "HeadObject")


@each("PutObject", "a {} that is not the body's is 400 BadDigest, and nothing is stored", UPLOADS)
def header_wrong(world, name):
    bucket = world.bucket()
    answered(put(world, bucket, {header(name): text(name, b"other")}), 400, "BadDigest")
    equal(world.raw.stat(bucket, "k").status, 404, "the key afterwards")


@each("PutObject", "a {} of the wrong length, or not in base64, is 400 InvalidRequest", UPLOADS)
def header_malformed(world, name):
    bucket = world.bucket()
    for value in ("AAAA", text(name, BODY)[:-1], "*" + text(name, BODY)[1:], base64.b64encode(b"x" * 65).decode()):
        answered(put(world, bucket, {header(name): value}), 400, "InvalidRequest")


@case("PutObject", "E8: x-amz-checksum-algorithm means nothing, whatever it says: the object gets a CRC64NVME", "API_PutObject")
def algorithm_ignored(world):
    for value in ("SHA256", "ROT13"):
        got = answered(put(world, world.bucket(), {"x-amz-checksum-algorithm": value}), 200)
        equal(got.headers.get("x-amz-checksum-crc64nvme"), text("CRC64NVME", BODY), value)


@each("CopyObject", "x-amz-checksum-algorithm {} gives the copy that checksum", "userguide/copy-object")
def copy_algorithm(world, name):
    bucket = world.bucket()
    put(world, bucket, {header("SHA1"): text("SHA1", BODY)})
    answer = answered(world.raw.request("PUT", f"/{bucket}/copy", headers={"x-amz-copy-source": f"/{bucket}/k",
                                                                          "x-amz-checksum-algorithm": name}), 200)
    equal((answer.value("Checksum" + name), answer.value("ChecksumType")), (text(name, BODY), FULL), "CopyObjectResult")
    equal(sums(world.raw.get(bucket, "copy", MODE)), {header(name): text(name, BODY), "x-amz-checksum-type": FULL}, "the copy")


@each("CopyObject", "the copy keeps a {} of its source", "userguide/copy-object")
def copy_keeps(world, name):
    bucket = world.bucket()
    put(world, bucket, {header(name): text(name, BODY)})
    answer = answered(world.raw.request("PUT", f"/{bucket}/copy", headers={"x-amz-copy-source": f"/{bucket}/k"}), 200)
    equal(answer.value("Checksum" + name), text(name, BODY), "CopyObjectResult")


# ---- uploads in parts ----

@each("CreateMultipartUpload", "algorithm {} is answered with its type", UPLOADS)
def create_echoes(world, name):
    bucket = world.bucket()
    _, default, other = ALGORITHMS[name]
    for kind in (None, default) + ((other,) if other else ()):
        options = {"x_amz_checksum_type": kind} if kind else {}
        answer, _ = create(world, bucket, x_amz_checksum_algorithm=name, **options)
        equal(sums(answered(answer, 200)), {"x-amz-checksum-algorithm": name, "x-amz-checksum-type": kind or default}, "answer")


@each("CreateMultipartUpload", "a type that {} has not is 400 InvalidRequest, which names both (B1)", UPLOADS)
def create_type_refused(world, name):
    _, default, other = ALGORITHMS[name]
    refused = {COMPOSITE, FULL, "HALF_OBJECT"} - {default, other}
    for kind in refused:
        got = answered(create(world, world.bucket(), x_amz_checksum_algorithm=name, x_amz_checksum_type=kind)[0], 400, "InvalidRequest")
        equal(kind == "HALF_OBJECT" or f"{kind} checksum type cannot be used with the {name.lower()} " in got.value("Message"), True,
              got.value("Message"))


@case("CreateMultipartUpload", "B25: algorithm and type are taken in any letter case", UPLOADS)
def create_any_case(world):
    got = answered(create(world, world.bucket(), x_amz_checksum_algorithm="crc32", x_amz_checksum_type="full_Object")[0], 200)
    equal(sums(got), {"x-amz-checksum-algorithm": "CRC32", "x-amz-checksum-type": FULL}, "answer")


@each("UploadPart", "a {} is compared with the part, answered and listed", UPLOADS)
def part_checksum(world, name):
    bucket = world.bucket()
    _, upload = create(world, bucket, x_amz_checksum_algorithm=name)
    answered(upload_part(world, bucket, upload, 1, BODY, {header(name): text(name, b"other")}), 400, "BadDigest")
    answer = answered(upload_part(world, bucket, upload, 1, BODY, {header(name): text(name, BODY)}), 200)
    equal(answer.headers.get(header(name)), text(name, BODY), "UploadPart")
    listed = answered(world.raw.request("GET", f"/{bucket}/k", f"uploadId={quote(upload)}"), 200)
    equal([listed.values(element) for element in ("ChecksumAlgorithm", "ChecksumType", "Checksum" + name)],
          [[name], [ALGORITHMS[name][1]], [text(name, BODY)]], "ListParts")


@each("CompleteMultipartUpload", "the object's {} is made of those of its parts", UPLOADS)
def completed(world, name):
    bucket = world.bucket()
    _, default, other = ALGORITHMS[name]
    for kind in (default, other) if other else (default,):
        answer = multipart(world, bucket, name, kind)
        wanted = whole(name, kind, PARTS)
        equal((answer.value("Checksum" + name), answer.value("ChecksumType")), (wanted, kind), "Complete")
        head = world.raw.request("HEAD", f"/{bucket}/k", headers=MODE)
        equal(sums(head), {header(name): wanted, "x-amz-checksum-type": kind}, "HeadObject")


@each("CompleteMultipartUpload", "a {} in the list that is not the part's is 400 InvalidPart", "API_CompleteMultipartUpload")
def complete_part_wrong(world, name):
    bucket = world.bucket()
    _, upload = create(world, bucket, x_amz_checksum_algorithm=name)
    answered(upload_part(world, bucket, upload, 1, BODY, {header(name): text(name, BODY)}), 200)
    answered(complete(world, bucket, upload, part_xml(1, BODY, name, text(name, b"other"))), 400, "InvalidPart")
    answered(complete(world, bucket, upload, part_xml(1, BODY, name)), 200)


@each("CompleteMultipartUpload", "x-amz-checksum-* of {} is the whole object's: another is 400 BadDigest", "API_CompleteMultipartUpload")
def complete_expects(world, name):
    bucket = world.bucket()
    kind = ALGORITHMS[name][1]
    _, upload = create(world, bucket, x_amz_checksum_algorithm=name)
    answered(upload_part(world, bucket, upload, 1, BODY, {header(name): text(name, BODY)}), 200)
    listing = part_xml(1, BODY, name)
    answered(complete(world, bucket, upload, listing, {header(name): text(name, b"other")}), 400, "BadDigest")
    answered(complete(world, bucket, upload, listing, {header(name): whole(name, kind, [BODY])}), 200)


# ---- what is computed where nobody asked ----

@case("PutObject", "without a checksum S3 computes CRC64NVME", INTEGRITY)
def default_checksum(world):
    bucket = world.bucket()
    wanted = {"x-amz-checksum-crc64nvme": "rosUhgp5mIg=", "x-amz-checksum-type": FULL}
    equal(sums(put(world, bucket)), wanted, "PutObject")
    equal(sums(world.raw.get(bucket, "k", MODE)), wanted, "GetObject")


@case("CompleteMultipartUpload", "an upload without an algorithm gets the CRC64NVME of the whole object", INTEGRITY)
def default_multipart(world):
    bucket = world.bucket()
    _, upload = create(world, bucket)
    for number, body in enumerate(PARTS, 1):
        answered(upload_part(world, bucket, upload, number, body), 200)
    answer = answered(complete(world, bucket, upload, "".join(part_xml(number, body) for number, body in enumerate(PARTS, 1))), 200)
    equal((answer.value("ChecksumCRC64NVME"), answer.value("ChecksumType")), ("CxcEn00EQkg=", FULL), "checksum")


@case("CompleteMultipartUpload", "E26: checksums in the list of an upload without an algorithm are 400 InvalidPart",
      "API_CompleteMultipartUpload")
def complete_default_listed(world):
    bucket = world.bucket()
    _, upload = create(world, bucket)
    answered(upload_part(world, bucket, upload, 1, BODY, {header("CRC32"): text("CRC32", BODY)}), 200)
    answered(complete(world, bucket, upload, part_xml(1, BODY, "CRC32")), 400, "InvalidPart")
    answered(complete(world, bucket, upload, part_xml(1, BODY)), 200)


@case("CompleteMultipartUpload", "an upload without an algorithm may list the CRC64NVME that UploadPart answered", "Choice")
def complete_default_answered(world):
    bucket = world.bucket()
    _, upload = create(world, bucket)
    sent = answered(upload_part(world, bucket, upload, 1, BODY), 200).headers["x-amz-checksum-crc64nvme"]
    answered(complete(world, bucket, upload, part_xml(1, BODY, "CRC64NVME", "AAAAAAAAAAA=")), 400, "InvalidPart")
    got = answered(complete(world, bucket, upload, part_xml(1, BODY, "CRC64NVME", sent)), 200)
    equal((got.value("ChecksumType"), got.value("ChecksumCRC64NVME")), ("FULL_OBJECT", "rosUhgp5mIg="), "checksum")


@each("CompleteMultipartUpload", "A6: x-amz-checksum-* of {} means nothing, or is 400 InvalidRequest, in an upload without an algorithm",
      "API_CompleteMultipartUpload")
def complete_default_header(world, name):
    bucket = world.bucket()
    _, upload = create(world, bucket)
    answered(upload_part(world, bucket, upload, 1, BODY), 200)
    got = complete(world, bucket, upload, part_xml(1, BODY), {header(name): text(name, b"the document's")})
    if name in ("CRC32", "CRC32C", "CRC64NVME", "SHA1", "SHA256"):
        answered(got, 200)
    else:
        answered(got, 400, "InvalidRequest")


@case("CompleteMultipartUpload", "E26: x-amz-checksum-type for an upload without an algorithm is 400 InvalidRequest",
      "API_CompleteMultipartUpload")
def complete_default_type(world):
    bucket = world.bucket()
    _, upload = create(world, bucket)
    answered(upload_part(world, bucket, upload, 1, BODY), 200)
    for kind in (FULL, COMPOSITE):
        answered(complete(world, bucket, upload, part_xml(1, BODY), {"x-amz-checksum-type": kind}), 400, "InvalidRequest")


@case("CompleteMultipartUpload", "B9: a listed checksum of another algorithm than the upload's is 400 BadDigest; one of wrong form, or "
      "two for a part, 400 InvalidArgument", "API_CompleteMultipartUpload")
def complete_listed_otherwise(world):
    bucket = world.bucket()
    _, upload = create(world, bucket, x_amz_checksum_algorithm="CRC32")
    answered(upload_part(world, bucket, upload, 1, BODY, {header("CRC32"): text("CRC32", BODY)}), 200)
    answered(complete(world, bucket, upload, part_xml(1, BODY, "SHA1")), 400, "BadDigest")
    answered(complete(world, bucket, upload, part_xml(1, BODY, "CRC32", "@@@@")), 400, "InvalidArgument")
    two = part_xml(1, BODY, "CRC32").replace("</Part>", f"<ChecksumSHA1>{text('SHA1', BODY)}</ChecksumSHA1></Part>")
    answered(complete(world, bucket, upload, two), 400, "InvalidArgument")


@case("CreateMultipartUpload", "without an algorithm none is answered", UPLOADS)
def create_without(world):
    equal(sums(answered(create(world, world.bucket())[0], 200)), {}, "checksum headers")


# ---- reading ----

@case("GetObject", "without checksum mode no checksum is answered", "API_GetObject")
def no_mode(world):
    bucket = world.bucket()
    put(world, bucket)
    equal((sums(world.raw.get(bucket, "k")), sums(world.raw.stat(bucket, "k"))), ({}, {}), "checksum headers")


for METHOD, OPERATION in (("GET", "GetObject"), ("HEAD", "HeadObject")):
    @case(OPERATION, "R4: x-amz-checksum-mode is ENABLED in any letter case, else 400 InvalidRequest", "API_" + OPERATION)
    def mode_value(world, method=METHOD):
        bucket = world.bucket()
        put(world, bucket)
        for value, status in (("enabled", 200), ("DISABLED", 400), ("true", 400)):
            equal(world.raw.request(method, f"/{bucket}/k", headers={"x-amz-checksum-mode": value}).status, status, value)


@case("GetObject", "a range comes without the checksum of the whole", INTEGRITY)
def no_checksum_of_a_range(world):
    bucket = world.bucket()
    put(world, bucket)
    answer = answered(world.raw.get(bucket, "k", {**MODE, "range": "bytes=1-3"}), 206)
    equal((answer.body, sums(answer)), (b"234", {}), "range")


@case("GetObject", "a composite checksum ends in the number of parts", INTEGRITY)
def composite_suffix(world):
    bucket = world.bucket()
    multipart(world, bucket, "CRC32")
    equal(sums(world.raw.get(bucket, "k", MODE)), {"x-amz-checksum-crc32": "k5yxow==-2", "x-amz-checksum-type": COMPOSITE}, "checksum")


@case("ListObjectsV2", "entries show algorithm and type of the checksum", "API_Object")
def listed(world):
    bucket = world.bucket()
    put(world, bucket, {header("SHA256"): text("SHA256", BODY)}, key="a")
    put(world, bucket, key="b")
    answer = answered(world.raw.request("GET", f"/{bucket}", "list-type=2"), 200)
    equal((answer.values("ChecksumAlgorithm"), answer.values("ChecksumType")), (["SHA256", "CRC64NVME"], [FULL, FULL]), "list")


@case("ListObjectVersions", "versions show algorithm and type of the checksum", "API_ObjectVersion")
def versions_listed(world):
    bucket = world.bucket(versioning="Enabled")
    put(world, bucket, {header("XXHASH3"): text("XXHASH3", BODY)})
    answer = answered(world.raw.request("GET", f"/{bucket}", "versions"), 200)
    equal((answer.values("ChecksumAlgorithm"), answer.values("ChecksumType")), (["XXHASH3"], [FULL]), "list")


@case("ListMultipartUploads", "uploads show algorithm and type of the checksum", "API_MultipartUpload")
def uploads_listed(world):
    bucket = world.bucket()
    create(world, bucket, x_amz_checksum_algorithm="CRC32C")
    answer = answered(world.raw.request("GET", f"/{bucket}", "uploads"), 200)
    equal((answer.values("ChecksumAlgorithm"), answer.values("ChecksumType")), (["CRC32C"], [COMPOSITE]), "list")


# ---- copies ----

@case("CopyObject", "the copy of a composite object has a full-object checksum", "userguide/copy-object")
def copy_of_composite(world):
    bucket = world.bucket()
    multipart(world, bucket, "SHA256")
    answer = answered(world.raw.request("PUT", f"/{bucket}/copy", headers={"x-amz-copy-source": f"/{bucket}/k"}), 200)
    equal((answer.value("ChecksumSHA256"), answer.value("ChecksumType")), (text("SHA256", b"".join(PARTS)), FULL), "checksum")


@case("CopyObject", "an unknown x-amz-checksum-algorithm is 400 InvalidRequest", "API_CopyObject")
def copy_unknown(world):
    bucket = world.bucket()
    put(world, bucket)
    headers = {"x-amz-copy-source": f"/{bucket}/k", "x-amz-checksum-algorithm": "ROT13"}
    answered(world.raw.request("PUT", f"/{bucket}/copy", headers=headers), 400, "InvalidRequest")


@case("UploadPartCopy", "the part has the checksum of the upload's algorithm", "API_UploadPartCopy")
def part_copy(world):
    bucket = world.bucket()
    put(world, bucket)
    for name in ALGORITHMS:
        _, upload = create(world, bucket, "target", x_amz_checksum_algorithm=name)
        answer = answered(upload_part(world, bucket, upload, 1, b"", {"x-amz-copy-source": f"/{bucket}/k", "x-amz-copy-source-range":
                                                                     "bytes=0-2"}, "target"), 200)
        equal(answer.value("Checksum" + name), text(name, b"123"), "CopyPartResult")


@case("UploadPartCopy", "the part of an upload without an algorithm keeps a CRC64NVME, though it is not answered", INTEGRITY)
def part_copy_default(world):
    bucket = world.bucket()
    put(world, bucket)
    _, upload = create(world, bucket)
    copied = answered(upload_part(world, bucket, upload, 1, b"", {"x-amz-copy-source": f"/{bucket}/k"}), 200)
    done = answered(complete(world, bucket, upload, part_xml(1, BODY)), 200)
    equal((copied.value("ChecksumCRC64NVME"), done.value("ChecksumCRC64NVME")), ("", "rosUhgp5mIg="), "checksums")


# ---- what is refused ----

@case("PutObject", "two x-amz-checksum-* values are 400 InvalidRequest", UPLOADS)
def two_values(world):
    headers = {header(name): text(name, BODY) for name in ("CRC32", "SHA256")}
    answered(put(world, world.bucket(), headers), 400, "InvalidRequest")


@case("PutObject", "a checksum of an unknown algorithm is 400 InvalidRequest", UPLOADS)
def unknown_header(world):
    answered(put(world, world.bucket(), {"x-amz-checksum-rot13": "AAAA"}), 400, "InvalidRequest")


@case("PutObject", "x-amz-sdk-checksum-algorithm without a checksum is 400 InvalidRequest", "API_PutObject")
def sdk_without_value(world):
    answered(put(world, world.bucket(), {"x-amz-sdk-checksum-algorithm": "CRC32"}), 400, "InvalidRequest")


@case("PutObject", "x-amz-sdk-checksum-algorithm of another algorithm than the checksum is 400 InvalidRequest", "API_PutObject")
def sdk_differs(world):
    headers = {"x-amz-sdk-checksum-algorithm": "CRC32C", header("CRC32"): text("CRC32", BODY)}
    answered(put(world, world.bucket(), headers), 400, "InvalidRequest")


@case("UploadPart", "a checksum wins over x-amz-sdk-checksum-algorithm of another", "API_UploadPart")
def part_sdk_differs(world):
    bucket = world.bucket()
    upload = world.s3.create_multipart_upload(Bucket=bucket, Key="k")["UploadId"]
    headers = {"x-amz-sdk-checksum-algorithm": "CRC32C", header("CRC32"): text("CRC32", BODY)}
    answered(world.raw.request("PUT", f"/{bucket}/k", f"partNumber=1&uploadId={upload}", BODY, headers), 200)
    headers[header("CRC32")] = text("CRC32", b"other")
    answered(world.raw.request("PUT", f"/{bucket}/k", f"partNumber=1&uploadId={upload}", BODY, headers), 400, "BadDigest")


@case("PutObject", "an unknown x-amz-sdk-checksum-algorithm is 400 InvalidRequest", "API_PutObject")
def sdk_unknown(world):
    answered(put(world, world.bucket(), {"x-amz-sdk-checksum-algorithm": "ROT13"}), 400, "InvalidRequest")


@case("PutObject", "Content-MD5 and a checksum are both compared", UPLOADS)
def both_compared(world):
    bucket = world.bucket()
    md5 = {body: base64.b64encode(hashlib.md5(body).digest()).decode() for body in (BODY, b"other")}
    for first, second, status, code in ((BODY, BODY, 200, ""), (b"other", BODY, 400, "BadDigest"), (BODY, b"other", 400, "BadDigest")):
        answered(put(world, bucket, {"content-md5": md5[first], header("CRC32"): text("CRC32", second)}), status, code)


@case("PutObject", "a Content-MD5 that is not base64 of 16 bytes is 400 InvalidDigest", "ErrorResponses")
def md5_malformed(world):
    for value in ("", "AAAA", "*" * 24, hashlib.md5(BODY).hexdigest()):
        answered(put(world, world.bucket(), {"content-md5": value}), 400, "InvalidDigest")


@case("CreateMultipartUpload", "an unknown algorithm is 400 InvalidRequest", "API_CreateMultipartUpload")
def create_unknown(world):
    answered(create(world, world.bucket(), x_amz_checksum_algorithm="ROT13")[0], 400, "InvalidRequest")


@case("CreateMultipartUpload", "x-amz-checksum-type without an algorithm is 400 InvalidRequest", "API_CreateMultipartUpload")
def type_alone(world):
    answered(create(world, world.bucket(), x_amz_checksum_type=FULL)[0], 400, "InvalidRequest")


@case("UploadPart", "another algorithm than the upload's is 400 InvalidRequest", "API_UploadPart")
def part_of_another_algorithm(world):
    bucket = world.bucket()
    _, upload = create(world, bucket, x_amz_checksum_algorithm="SHA256")
    answered(upload_part(world, bucket, upload, 1, BODY, {header("CRC32"): text("CRC32", BODY)}), 400, "InvalidRequest")


@case("UploadPart", "without a checksum it is 400 InvalidRequest where the upload's is composite", "API_UploadPart")
def part_without(world):
    bucket = world.bucket()
    _, upload = create(world, bucket, x_amz_checksum_algorithm="SHA256")
    answered(upload_part(world, bucket, upload, 1, BODY), 400, "InvalidRequest")


@case("UploadPart", "without a checksum it is taken where the upload's is of the full object", UPLOADS)
def full_object_part_without(world):
    bucket = world.bucket()
    _, upload = create(world, bucket, x_amz_checksum_algorithm="CRC32", x_amz_checksum_type=FULL)
    answered(upload_part(world, bucket, upload, 1, BODY), 200)
    answer = answered(complete(world, bucket, upload, part_xml(1, BODY)), 200)
    equal((answer.value("ChecksumCRC32"), answer.value("ChecksumType")), (text("CRC32", BODY), FULL), "checksum")


@case("CompleteMultipartUpload", "a composite upload's list without checksums is 400 InvalidRequest", "API_CompleteMultipartUpload")
def complete_without(world):
    bucket = world.bucket()
    _, upload = create(world, bucket, x_amz_checksum_algorithm="SHA256")
    answered(upload_part(world, bucket, upload, 1, BODY, {header("SHA256"): text("SHA256", BODY)}), 200)
    answered(complete(world, bucket, upload, part_xml(1, BODY)), 400, "InvalidRequest")


@case("CompleteMultipartUpload", "a composite upload's parts are numbered without gaps: else 400 InvalidPartOrder", UPLOADS,
      differs="AWS: 500 InternalError")
def composite_gap(world):
    bucket = world.bucket()
    _, upload = create(world, bucket, x_amz_checksum_algorithm="SHA256")
    answered(upload_part(world, bucket, upload, 2, BODY, {header("SHA256"): text("SHA256", BODY)}), 200)
    answered(complete(world, bucket, upload, part_xml(2, BODY, "SHA256")), 400, "InvalidPartOrder")


@case("CompleteMultipartUpload", "B9: x-amz-checksum-type other than the upload's is 400 InvalidRequest", "API_CompleteMultipartUpload")
def complete_type_differs(world):
    bucket = world.bucket()
    _, upload = create(world, bucket, x_amz_checksum_algorithm="CRC32")
    answered(upload_part(world, bucket, upload, 1, BODY, {header("CRC32"): text("CRC32", BODY)}), 200)
    listing = part_xml(1, BODY, "CRC32")
    answered(complete(world, bucket, upload, listing, {"x-amz-checksum-type": FULL}), 400, "InvalidRequest")
    answered(complete(world, bucket, upload, listing, {"x-amz-checksum-type": COMPOSITE}), 200)


@case("CompleteMultipartUpload", "x-amz-mp-object-size other than the object's size is 400 InvalidRequest", "API_CompleteMultipartUpload")
def complete_size_differs(world):
    bucket = world.bucket()
    _, upload = create(world, bucket)
    answered(upload_part(world, bucket, upload, 1, BODY), 200)
    answered(complete(world, bucket, upload, part_xml(1, BODY), {"x-amz-mp-object-size": "8"}), 400, "InvalidRequest")
    answered(complete(world, bucket, upload, part_xml(1, BODY), {"x-amz-mp-object-size": "9"}), 200)


@case("DeleteObjects", "a checksum of the document will do in place of Content-MD5, and is compared", "API_DeleteObjects")
def delete_objects(world):
    bucket = world.bucket()
    body = b"<Delete><Object><Key>k</Key></Object></Delete>"
    for name in ALGORITHMS:
        put(world, bucket)
        answered(world.raw.request("POST", f"/{bucket}", "delete", body, {header(name): text(name, b"other")}), 400, "BadDigest")
        answered(world.raw.request("POST", f"/{bucket}", "delete", body, {header(name): text(name, body)}), 200)
        equal(world.raw.stat(bucket, "k").status, 404, "the key afterwards")
