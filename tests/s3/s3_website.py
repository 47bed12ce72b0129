"""The website endpoint: pages for browsers, and who may see them."""
import http.client
import json

from tests.s3.s3_world import case, equal, true

HOSTING = "userguide/WebsiteHosting"
INDEX = "userguide/IndexDocumentSupport"
ERRORS = "userguide/CustomErrorDocSupport"
REDIRECT = "userguide/how-to-page-redirect"
ENDPOINTS = "userguide/WebsiteEndpoints"
PERMISSIONS = "userguide/WebsiteAccessPermissionsReqd"


def public(world, bucket, *actions):
    """Everybody may do these."""
    world.s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Principal": "*", "Action": action,
         "Resource": f"arn:aws:s3:::{bucket}" + ("" if action == "s3:ListBucket" else "/*")} for action in actions]}))


def site(world, configuration=None, actions=("s3:GetObject",)):
    bucket = world.bucket()
    world.s3.put_bucket_website(Bucket=bucket, WebsiteConfiguration=configuration or {
        "IndexDocument": {"Suffix": "index.html"}, "ErrorDocument": {"Key": "error.html"}})
    if actions:
        public(world, bucket, *actions)
    for key in ("index.html", "docs/index.html", "docs/page.html", "error.html"):
        world.s3.put_object(Bucket=bucket, Key=key, Body=f"page {key}".encode(), ContentType="text/html")
    return bucket


def fetch(world, bucket, path, method="GET", host=None, **headers):
    """(status, headers, body), unsigned, redirections not followed."""
    connection = http.client.HTTPConnection("127.0.0.1", world.website_port, timeout=30)
    headers = {name.replace("_", "-"): value for name, value in headers.items()}
    connection.request(method, path, headers={"Host": host or f"{bucket}.{world.website_domain}:{world.website_port}", **headers})
    response = connection.getresponse()
    body = response.read()
    connection.close()
    return response.status, {name.lower(): value for name, value in response.getheaders()}, body


def page(world, bucket, path, status, body, **more):
    got = fetch(world, bucket, path, **more)
    equal((got[0], got[2]), (status, body), path)
    return got[1]


def redirected(world, bucket, path, status, location, **more):
    got = fetch(world, bucket, path, **more)
    here = f"http://{bucket}.{world.website_domain}:{world.website_port}"
    equal((got[0], got[1].get("location", "").replace(here, "")), (status, location), path)


@case("GetObject", "website: the root and folders are their index documents", INDEX)
def index_documents(world):
    bucket = site(world)
    headers = page(world, bucket, "/", 200, b"page index.html")
    equal(headers["content-type"], "text/html", "Content-Type")
    page(world, bucket, "/docs/", 200, b"page docs/index.html")
    page(world, bucket, "/docs/page.html", 200, b"page docs/page.html")


@case("GetObject", "website: a folder without its slash is redirected to it, 302", INDEX)
def folder_without_slash(world):
    redirected(world, site(world), "/docs", 302, "/docs/")


@case("GetObject", "website: the status line names a redirection as HTTP does", ERRORS)
def redirections_are_named(world):
    bucket = site(world, {"IndexDocument": {"Suffix": "index.html"}, "RoutingRules": [
        {"Condition": {"KeyPrefixEquals": "moved/"}, "Redirect": {"HttpRedirectCode": "308", "ReplaceKeyWith": "docs/"}}]})
    for path, reason in (("/docs", "Found"), ("/moved/", "Permanent Redirect")):
        connection = http.client.HTTPConnection("127.0.0.1", world.website_port, timeout=30)
        connection.request("GET", path, headers={"Host": bucket})
        equal(connection.getresponse().reason, reason, path)
        connection.close()


@case("GetObject", "website: an object of the folder's name comes before the folder", INDEX)
def object_before_folder(world):
    bucket = site(world)
    world.s3.put_object(Bucket=bucket, Key="docs", Body=b"an object")
    page(world, bucket, "/docs", 200, b"an object")


@case("GetObject", "website: the bucket is the whole Host where that is below no website domain", "userguide/VirtualHosting")
def host_is_the_bucket(world):
    bucket = site(world)
    page(world, bucket, "/", 200, b"page index.html", host=bucket)


@case("GetObject", "website: what the query says changes nothing", ENDPOINTS)
def queries_are_ignored(world):
    page(world, site(world), "/?acl&versionId=1&response-content-type=x", 200, b"page index.html")


@case("GetObject", "website: a missing page is 404 with the error document", ERRORS)
def error_document(world):
    bucket = site(world)
    headers = page(world, bucket, "/nothing.html", 404, b"page error.html")
    equal(headers["content-type"], "text/html", "Content-Type")


@case("GetObject", "website: the error document is sent whole, whatever range was asked for", ERRORS)
def error_document_is_whole(world):
    page(world, site(world), "/nothing.html", 404, b"page error.html", Range="bytes=0-3", If_None_Match="*")


@case("GetObject", "website: E44: without error document an HTML page says what is wrong", ERRORS)
def error_page(world):
    bucket = site(world, {"IndexDocument": {"Suffix": "index.html"}})
    status, headers, body = fetch(world, bucket, "/<b>")
    equal((status, headers["content-type"], headers["x-amz-error-code"]), (404, "text/html; charset=utf-8", "NoSuchKey"), "head")
    true(b"<h1>404 Not Found</h1>" in body and b"NoSuchKey" in body and b"<b>" not in body, "the page names status and code, and is escaped")
    equal((body.startswith(b"<html>"), body.count(b"<hr/>"), body.count(b"<ul>")), (True, 1, 1), "its frame (E44)")
    true(b"<li>ResourceType: OBJECT</li>" in fetch(world, bucket, "/", "PUT")[2], "what a refused method was for")


@case("GetObject", "website: E44: a missing error document leaves the page of the first error, which lists both", ERRORS)
def missing_error_document(world):
    bucket = site(world, {"IndexDocument": {"Suffix": "index.html"}, "ErrorDocument": {"Key": "none.html"}})
    status, _, body = fetch(world, bucket, "/nothing")
    equal((status, body.count(b"<li>Code: NoSuchKey</li>"), body.count(b"<ul>")), (404, 2, 2), "404 NoSuchKey, and a second list")


@case("GetObject", "website: what nobody made public is 403", PERMISSIONS)
def private_site(world):
    status, _, body = fetch(world, site(world, actions=()), "/")
    true(status == 403 and b"AccessDenied" in body, "403 AccessDenied")


@case("GetObject", "website: a requester-pays bucket is 403, whoever says that he pays", ENDPOINTS)
def requester_pays(world):
    bucket = site(world)
    world.s3.put_bucket_request_payment(Bucket=bucket, RequestPaymentConfiguration={"Payer": "Requester"})
    equal(fetch(world, bucket, "/index.html")[0], 403, "status")
    equal(fetch(world, bucket, "/index.html", x_amz_request_payer="requester")[0], 403, "status with the header")


@case("GetObject", "website: a missing page is 404 where s3:GetObject is allowed, without s3:ListBucket", PERMISSIONS)
def missing_page_without_list(world):
    configuration = {"IndexDocument": {"Suffix": "index.html"}}
    for actions, wanted in ((("s3:GetObject",), 404), (("s3:ListBucket",), 403), ((), 403)):
        equal(fetch(world, site(world, configuration, actions), "/nothing")[0], wanted, f"status with {actions}")
    bucket = site(world, configuration, ())
    world.s3.put_bucket_acl(Bucket=bucket, ACL="public-read")
    equal(fetch(world, bucket, "/nothing")[0], 404, "status with the bucket's ACL")


@case("GetObject", "website: a signature or a cookie opens nothing", ENDPOINTS)
def signatures_are_ignored(world):
    bucket = site(world, actions=())
    headers = world.raw.sign("GET", "/index.html", "", {"host": bucket}, "UNSIGNED-PAYLOAD")
    connection = http.client.HTTPConnection("127.0.0.1", world.website_port, timeout=30)
    connection.request("GET", "/index.html", headers=headers)
    equal(connection.getresponse().status, 403, "status")
    connection.close()


@case("GetObject", "website: a bucket without configuration is 404 NoSuchWebsiteConfiguration, none is 404 NoSuchBucket", HOSTING)
def no_site(world):
    site(world)
    equal(fetch(world, world.bucket(), "/")[1]["x-amz-error-code"], "NoSuchWebsiteConfiguration", "code")
    status, headers, _ = fetch(world, "no-such-bucket-here", "/")
    equal((status, headers["x-amz-error-code"]), (404, "NoSuchBucket"), "answer")
    equal(fetch(world, "", "/", host=world.website_domain)[0], 404, "the domain itself")


@case("GetObject", "website: GET and HEAD only, 405 and Allow for others", ENDPOINTS)
def methods(world):
    bucket = site(world)
    for method in ("PUT", "POST", "DELETE", "OPTIONS"):
        status, headers, _ = fetch(world, bucket, "/index.html", method)
        equal((status, headers.get("allow")), (405, "GET, HEAD"), method)
    page(world, bucket, "/index.html", 200, b"page index.html")


@case("HeadObject", "website: HEAD has the headers of GET and no body", ENDPOINTS)
def head_requests(world):
    bucket = site(world)
    headers = page(world, bucket, "/", 200, b"", method="HEAD")
    equal(headers["content-length"], "15", "Content-Length")
    page(world, bucket, "/nothing", 404, b"", method="HEAD")


@case("GetObject", "website: ranges and conditions work", ENDPOINTS)
def ranges_and_conditions(world):
    bucket = site(world)
    headers = page(world, bucket, "/", 206, b"page", Range="bytes=0-3")
    page(world, bucket, "/", 304, b"", If_None_Match=headers["etag"])


@case("GetObject", "website: a range beyond the end is 416 with the size in Content-Range, beside the error document too", ENDPOINTS)
def range_beyond_end(world):
    bucket = site(world)
    headers = page(world, bucket, "/", 416, b"page error.html", Range="bytes=99-")
    equal(headers.get("content-range"), "bytes */15", "Content-Range")
    world.s3.delete_object(Bucket=bucket, Key="error.html")
    equal(fetch(world, bucket, "/", Range="bytes=99-")[1].get("content-range"), "bytes */15", "Content-Range without the document")


@case("GetObject", "website: an object's own redirect location is answered with 301", REDIRECT)
def object_redirect(world):
    bucket = site(world)
    world.s3.put_object(Bucket=bucket, Key="old.html", WebsiteRedirectLocation="/docs/page.html")
    world.s3.put_object(Bucket=bucket, Key="away", WebsiteRedirectLocation="https://example.com/x")
    redirected(world, bucket, "/old.html", 301, "/docs/page.html")
    redirected(world, bucket, "/away", 301, "https://example.com/x")
    got = world.s3.get_object(Bucket=bucket, Key="away")
    equal(got["WebsiteRedirectLocation"], "https://example.com/x", "at the S3 port it is a header")


@case("GetObject", "website: E21: a redirect location of the error document is followed", REDIRECT)
def error_redirect(world):
    bucket = site(world)
    world.s3.put_object(Bucket=bucket, Key="error.html", WebsiteRedirectLocation="/docs/page.html")
    redirected(world, bucket, "/nothing", 301, "/docs/page.html")


@case("GetObject", "website: RedirectAllRequestsTo takes every path with it", REDIRECT)
def redirect_all(world):
    bucket = site(world, {"RedirectAllRequestsTo": {"HostName": "example.com", "Protocol": "https"}}, ())
    redirected(world, bucket, "/a%20b/c?x=1", 301, "https://example.com/a%20b/c")


def routing(world, *rules):
    return site(world, {"IndexDocument": {"Suffix": "index.html"}, "ErrorDocument": {"Key": "error.html"}, "RoutingRules": list(rules)})


@case("GetObject", "website: a rule for a prefix replaces it, before anything is looked up", REDIRECT)
def route_by_prefix(world):
    bucket = routing(world, {"Condition": {"KeyPrefixEquals": "docs/"}, "Redirect": {"ReplaceKeyPrefixWith": "documents/"}})
    redirected(world, bucket, "/docs/page.html", 301, "/documents/page.html")
    page(world, bucket, "/", 200, b"page index.html")


@case("GetObject", "website: a rule for a prefix may lead to one page", REDIRECT)
def route_to_a_page(world):
    bucket = routing(world, {"Condition": {"KeyPrefixEquals": "images/"}, "Redirect": {"ReplaceKeyWith": "folderdeleted.html"}})
    redirected(world, bucket, "/images/a/b.jpg", 301, "/folderdeleted.html")


@case("GetObject", "website: a rule for an error code runs where that would be answered", REDIRECT)
def route_by_error(world):
    bucket = routing(world, {"Condition": {"HttpErrorCodeReturnedEquals": "404"},
                             "Redirect": {"HostName": "example.com", "ReplaceKeyPrefixWith": "report-404/", "HttpRedirectCode": "302"}})
    redirected(world, bucket, "/nothing", 302, "http://example.com/report-404/nothing")
    page(world, bucket, "/docs/page.html", 200, b"page docs/page.html")


@case("GetObject", "website: the first rule that fits wins", REDIRECT)
def first_route_wins(world):
    bucket = routing(world, {"Condition": {"KeyPrefixEquals": "a/b"}, "Redirect": {"ReplaceKeyWith": "one"}},
                     {"Condition": {"KeyPrefixEquals": "a/"}, "Redirect": {"ReplaceKeyWith": "two"}})
    redirected(world, bucket, "/a/b", 301, "/one")
    redirected(world, bucket, "/a/c", 301, "/two")


@case("GetObject", "website: pages for other origins have the headers of the bucket's CORS rules", "userguide/cors")
def cors_of_pages(world):
    bucket = site(world)
    world.s3.put_bucket_cors(Bucket=bucket, CORSConfiguration={"CORSRules": [{"AllowedOrigins": ["*"], "AllowedMethods": ["GET"]}]})
    for path, status in (("/", 200), ("/nothing", 404)):
        got = fetch(world, bucket, path, Origin="http://a")
        equal((got[0], got[1].get("access-control-allow-origin")), (status, "*"), path)


@case("GetObject", "website: of a bucket with CORS rules pages and redirections have Vary: Origin, whoever asks", "Choice")
def vary_of_pages(world):
    bucket = routing(world, {"Condition": {"KeyPrefixEquals": "old/"}, "Redirect": {"ReplaceKeyPrefixWith": "new/"}})
    world.s3.put_bucket_cors(Bucket=bucket, CORSConfiguration={"CORSRules": [{"AllowedOrigins": ["http://a"], "AllowedMethods": ["GET"]}]})
    for path, status in (("/", 200), ("/nothing", 404), ("/docs", 302), ("/old/x", 301)):
        for headers in ({}, {"Origin": "http://a"}, {"Origin": "http://b"}):
            got = fetch(world, bucket, path, **headers)
            equal((got[0], got[1].get("vary", "").split(",")[0]), (status, "Origin"), path)


@case("GetObject", "website: a large page comes whole", HOSTING)
def large_page(world):
    bucket = site(world)
    body = bytes(range(256)) * 20000
    world.s3.put_object(Bucket=bucket, Key="large", Body=body)
    page(world, bucket, "/large", 200, body)
    world.s3.put_object(Bucket=bucket, Key="error.html", Body=body)
    page(world, bucket, "/nothing", 404, body)
