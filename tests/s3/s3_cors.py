"""Cross-origin requests: the configuration, preflights, and headers of actual answers."""
from tests.s3.document_cases import Documents, put
from tests.s3.s3_world import S3, answered, case, equal, true

PUT = "API_PutBucketCors"
USE = "userguide/cors"
ELEMENTS = "userguide/ManageCorsUsing"
VARY = "Origin, Access-Control-Request-Headers, Access-Control-Request-Method"


def cors(*rules):
    return "<CORSConfiguration>" + "".join(f"<CORSRule>{rule}</CORSRule>" for rule in rules) + "</CORSConfiguration>"


def rule(origins=("*",), methods=("GET",), headers=(), more=""):
    return ("".join(f"<AllowedOrigin>{o}</AllowedOrigin>" for o in origins) +
            "".join(f"<AllowedMethod>{m}</AllowedMethod>" for m in methods) +
            "".join(f"<AllowedHeader>{h}</AllowedHeader>" for h in headers) + more)


DOCUMENTS = Documents(__name__, "cors", cors(rule()))
DOCUMENTS.lives("BucketCors", "API_GetBucketCors", "NoSuchCORSConfiguration")
DOCUMENTS.returns(
    "PutBucketCors", PUT,
    ("every element comes back", cors("<ID>one</ID>" + rule(["http://a", "https://*.b"], ["GET", "PUT", "POST", "DELETE", "HEAD"],
                                                           ["x-amz-*", "*"],
                                                           "<ExposeHeader>ETag</ExposeHeader><MaxAgeSeconds>3000</MaxAgeSeconds>"))),
    ("100 rules are allowed", cors(*[rule()] * 100)),
    ("E33: an empty origin is accepted", cors(rule([""]))),
    ("B4: a negative maximum age is accepted", cors(rule(more="<MaxAgeSeconds>-1</MaxAgeSeconds>"))),
)
DOCUMENTS.refuses(
    "PutBucketCors", PUT,
    ("101 rules are too many", cors(*[rule()] * 101), "InvalidRequest"),
    ("another method is refused", cors(rule(methods=["PATCH"])), "InvalidRequest"),
    ("methods are in capitals", cors(rule(methods=["get"])), "InvalidRequest"),
    ("two wildcards in an origin are refused", cors(rule(origins=["http://*.a.*"])), "InvalidRequest"),
    ("two wildcards in a header are refused", cors(rule(headers=["*-x-*"])), "InvalidRequest"),
    ("a wildcard in an exposed header is refused", cors(rule(more="<ExposeHeader>x-*</ExposeHeader>")), "InvalidRequest"),
    ("B4: an allowed header is a header's name", cors(rule(headers=["x y"])), "InvalidRequest"),
    ("B4: an exposed header is a header's name", cors(rule(more="<ExposeHeader>x:y</ExposeHeader>")), "InvalidRequest"),
    ("an id of 256 characters is too long", cors("<ID>" + "i" * 256 + "</ID>" + rule()), "InvalidRequest"),
    ("a rule without origin is MalformedXML", cors(rule(origins=[])), "MalformedXML"),
    ("a rule without method is MalformedXML", cors(rule(methods=[])), "MalformedXML"),
    ("no rule is MalformedXML", cors(), "MalformedXML"),
    ("a maximum age that is no number is MalformedXML", cors(rule(more="<MaxAgeSeconds>long</MaxAgeSeconds>")), "MalformedXML"),
    ("a document of more than 64 KB is too large", cors(*[rule(origins=["http://" + "a" * 1000])] * 70), "MaxMessageLengthExceeded"),
)

SITE = cors(rule(["http://www.example.com"], ["PUT", "POST"], ["x-amz-*", "Content-Type"],
                 "<ExposeHeader>ETag</ExposeHeader><ExposeHeader>x-amz-request-id</ExposeHeader><MaxAgeSeconds>3000</MaxAgeSeconds>"),
            rule(["https://*.example.com"], ["GET"]), rule(["*"], ["HEAD"], ["*"]))


def site(world):
    bucket = world.bucket()
    answered(put(world, bucket, "cors", SITE), 200)
    return bucket


def preflight(world, bucket, origin, method, headers=None, path="/key"):
    """Unsigned, as browsers send it."""
    lines = [f"OPTIONS /{bucket}{path} HTTP/1.1", f"Host: 127.0.0.1:{world.server.port}"]
    lines += [f"{name}: {value}" for name, value in (("Origin", origin), ("Access-Control-Request-Method", method),
                                                     ("Access-Control-Request-Headers", headers)) if value is not None]
    return world.raw.raw(("\r\n".join(lines) + "\r\n\r\n").encode())


@case("Preflight", "a rule that fits: 200 with what it allows, and the headers that were asked for in lower case (B4)", USE)
def preflight_allowed(world):
    got = answered(preflight(world, site(world), "http://www.example.com", "PUT", "X-Amz-Date, Content-Type"), 200)
    equal(got.body, b"", "body")
    equal({name: value for name, value in got.headers.items() if name.startswith("access-control")}, {
        "access-control-allow-origin": "http://www.example.com", "access-control-allow-methods": "PUT, POST",
        "access-control-allow-headers": "x-amz-date, content-type", "access-control-expose-headers": "ETag, x-amz-request-id",
        "access-control-max-age": "3000", "access-control-allow-credentials": "true"}, "headers")
    equal(got.headers["vary"], VARY, "Vary")


@case("Preflight", "an origin with a wildcard is answered by its own name", ELEMENTS)
def preflight_wildcard(world):
    got = answered(preflight(world, site(world), "https://app.example.com", "GET"), 200)
    equal(got.headers["access-control-allow-origin"], "https://app.example.com", "origin")


@case("Preflight", "the origin * is answered as *, without credentials", ELEMENTS)
def preflight_star(world):
    got = answered(preflight(world, site(world), "http://anybody", "HEAD", "x-anything"), 200)
    equal(got.headers["access-control-allow-origin"], "*", "origin")
    true("access-control-allow-credentials" not in got.headers, "no credentials for everybody")


def forbidden(name, behaviour, origin, method, headers=None):
    def check(world):
        got = answered(preflight(world, site(world), origin, method, headers), 403, "AccessForbidden")
        equal((got.value("Method"), got.value("ResourceType")), (method, "OBJECT"), "elements of the refusal (B4)")
        true("access-control-allow-origin" not in got.headers, "nothing is allowed")
    check.__name__ = name
    case("Preflight", behaviour, USE)(check)


forbidden("preflight_other_origin", "another origin is 403 AccessForbidden", "http://evil.example", "PUT")
forbidden("preflight_other_case", "an origin in another letter case is another origin", "http://WWW.example.com", "PUT")
forbidden("preflight_other_scheme", "an origin with another scheme is another origin", "https://www.example.com", "PUT")
forbidden("preflight_other_method", "a method that the rule has not is 403 AccessForbidden", "http://www.example.com", "DELETE")
forbidden("preflight_other_header", "a header that the rule has not is 403 AccessForbidden", "http://www.example.com", "PUT", "x-amz-date, x-other")


@case("Preflight", "a bucket without configuration is 403 AccessForbidden", "userguide/cors-troubleshooting")
def preflight_without_configuration(world):
    answered(preflight(world, world.bucket(), "http://a", "GET"), 403, "AccessForbidden")
    got = answered(preflight(world, "no-such-bucket-here", "http://a", "GET"), 403, "AccessForbidden")
    equal((got.value("Method"), got.value("ResourceType")), ("GET", "BUCKET"), "elements (B4)")


@case("Preflight", "E32: without Access-Control-Request-Method it is 403 too, where the bucket is missing or has no configuration", USE)
def preflight_without_both(world):
    for bucket in (world.bucket(), "no-such-bucket-here"):
        answered(preflight(world, bucket, "http://a", None), 403, "AccessForbidden")


@case("Preflight", "without Origin, with an empty one (B4), or without Access-Control-Request-Method it is 400 BadRequest", USE)
def preflight_incomplete(world):
    bucket = site(world)
    answered(preflight(world, bucket, None, "PUT"), 400, "BadRequest")
    answered(preflight(world, bucket, "", "PUT"), 400, "BadRequest")
    answered(preflight(world, bucket, "http://www.example.com", None), 400, "BadRequest")


@case("Preflight", "B4: a method that CORS has not, and a name that no header has, are 400 BadRequest that names them", USE)
def preflight_impossible(world):
    bucket = site(world)
    got = answered(preflight(world, bucket, "http://www.example.com", "PATCH"), 400, "BadRequest")
    equal(got.value("Message"), "Invalid Access-Control-Request-Method: PATCH", "method")
    got = answered(preflight(world, bucket, "http://www.example.com", "PUT", "x-amz-date, x y"), 400, "BadRequest")
    equal(got.value("Message"), "Invalid Access-Control-Request-Headers: x y", "header")


@case("PutBucketCors", "B1: the method that is not supported is named", PUT)
def unsupported_method(world):
    got = answered(put(world, world.bucket(), "cors", cors(rule(methods=["GET", "PATCH"]))), 400, "InvalidRequest")
    true(got.value("Message").endswith(": PATCH"), "message")


@case("Preflight", "it is answered for a bucket as for a key, whatever the query", USE)
def preflight_of_a_bucket(world):
    bucket = site(world)
    answered(preflight(world, bucket, "http://www.example.com", "POST", path="?delete"), 200)
    answered(preflight(world, bucket, "http://www.example.com", "PUT", path="/a/b?partNumber=1&uploadId=x"), 200)


@case("Preflight", "a changed configuration counts at once", PUT)
def preflight_after_a_change(world):
    bucket = site(world)
    answered(preflight(world, bucket, "http://www.example.com", "PUT"), 200)
    answered(put(world, bucket, "cors", cors(rule(["http://other"]))), 200)
    answered(preflight(world, bucket, "http://www.example.com", "PUT"), 403, "AccessForbidden")
    answered(preflight(world, bucket, "http://other", "GET"), 200)


@case("GetObject", "an answer to an allowed origin has the headers of the rule", USE)
def actual_request(world):
    bucket = site(world)
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"data")
    got = answered(world.raw.get(bucket, "k", {"origin": "https://a.example.com"}), 200)
    equal((got.headers["access-control-allow-origin"], got.headers["access-control-allow-methods"], got.headers["vary"]),
          ("https://a.example.com", "GET", VARY), "headers")
    true("access-control-allow-headers" not in got.headers, "no list of headers outside of a preflight")


@case("GetObject", "an origin that no rule allows is answered without them", USE)
def actual_request_not_allowed(world):
    bucket = site(world)
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"data")
    got = answered(world.raw.get(bucket, "k", {"origin": "http://evil.example"}), 200)
    equal((got.body, "access-control-allow-origin" in got.headers), (b"data", False), "answer")
    got = world.raw.get(bucket, "k")
    true("access-control-allow-origin" not in got.headers, "no headers without Origin")


@case("GetObject", "B4: Access-Control-Request-Method and -Headers choose the rule of an actual request too", USE)
def actual_request_as_a_preflight(world):
    bucket = site(world)
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"data")
    sent = {"origin": "http://www.example.com", "access-control-request-method": "PUT", "access-control-request-headers": "x-amz-date"}
    got = answered(world.raw.get(bucket, "k", sent), 200)
    equal(got.headers["access-control-allow-methods"], "PUT, POST", "methods")
    got = answered(world.raw.get(bucket, "k", {**sent, "access-control-request-headers": "x-other"}), 200)
    true("access-control-allow-methods" not in got.headers, "no rule for another header")


@case("GetObject", "refusals have the headers too", USE)
def errors_have_the_headers(world):
    bucket = site(world)
    origin = {"origin": "https://a.example.com"}
    got = answered(world.raw.get(bucket, "nothing", origin), 404, "NoSuchKey")
    equal(got.headers["access-control-allow-origin"], origin["origin"], "404")
    stranger = S3("127.0.0.1", world.server.port, world.server.access, "wrong")
    got = answered(stranger.get(bucket, "nothing", origin), 403, "SignatureDoesNotMatch")
    equal(got.headers["access-control-allow-origin"], origin["origin"], "403")


@case("PutObject", "an upload from an allowed origin has the headers of the rule", USE)
def upload_from_a_page(world):
    bucket = site(world)
    got = answered(world.raw.put(bucket, "k", b"data", {"origin": "http://www.example.com"}), 200)
    equal(got.headers["access-control-expose-headers"], "ETag, x-amz-request-id", "exposed headers")
    equal(world.raw.get(bucket, "k").body, b"data", "object")


@case("GetObject", "in a bucket with rules every answer that a cache may keep has Vary: Origin, whoever asks", "Choice",
      differs="AWS sends Vary only where a rule allows the origin")
def vary(world):
    bucket = site(world)
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"data")
    etag = world.raw.get(bucket, "k").headers["etag"]
    for method, path, headers, status in (("GET", "/k", {}, 200), ("HEAD", "/k", {}, 200), ("GET", "/k", {"range": "bytes=0-1"}, 206),
                                          ("GET", "/k", {"if-none-match": etag}, 304), ("GET", "/none", {}, 404), ("GET", "", {}, 200),
                                          ("GET", "/k", {"origin": "http://evil.example"}, 200),
                                          ("GET", "/k", {"origin": "https://a.example.com"}, 200)):
        got = answered(world.raw.request(method, f"/{bucket}{path}", headers=headers), status, "NoSuchKey" if status == 404 else "")
        equal(got.headers.get("vary"), VARY, f"{method} {path} {headers}")
    true("vary" not in answered(world.raw.get(world.bucket(), "k"), 404, "NoSuchKey").headers, "a bucket without rules")
