"""Ansible's collections amazon.aws and community.aws: a bucket with each companion that a module of theirs knows. The first run of the
playbook makes all, the second changes nothing, and the third takes all away."""
import json
import os
import urllib.request

from tests.harness.counter import equal, true
from tests.harness.debian import folders
from tests.harness.process import need, run as execute

COLLECTIONS = "usr/lib/python3/dist-packages/ansible_collections"  # of package ansible; ansible-core runs them
B = "ansible-b"
POLICY = {"Version": "2012-10-17", "Statement": [
    {"Sid": "Public", "Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{B}/public/*"}]}
BLOCK = {"block_public_acls": True, "ignore_public_acls": True, "block_public_policy": False, "restrict_public_buckets": False}
TAGS = {"team": "storage", "cost centre": "4711 / ü"}
PAGE = "<h1>Grüße</h1>\n"
BUCKET = {"name": B, "versioning": True, "tags": TAGS, "policy": POLICY, "public_access": BLOCK, "encryption": "AES256",
          "object_ownership": "BucketOwnerPreferred", "object_lock_enabled": True, "requester_pays": False}
COMPANIONS = [  # module, what names the thing, what it is to be
    ("s3_cors", {"name": B}, {"rules": [{"allowed_origins": ["https://www.example.com"], "allowed_methods": ["GET", "PUT"],
                                         "allowed_headers": ["*"], "expose_headers": ["ETag"], "max_age_seconds": 300}]}),
    ("s3_lifecycle", {"name": B, "rule_id": "old logs", "prefix": "logs/"}, {
        "expiration_days": 30, "noncurrent_version_expiration_days": 7, "abort_incomplete_multipart_upload_days": 2}),
    ("s3_website", {"name": B}, {"suffix": "home.html", "error_key": "errors/404.html"}),
    ("s3_metrics_configuration", {"bucket_name": B, "id": "Images"}, {"filter_prefix": "images/", "filter_tags": {"kind": "photo"}}),
]
FACTS = {  # what s3_bucket_info is to say of it then, ACL, policy and lifecycle apart
    "bucket_accelerate_configuration": {}, "bucket_logging": {}, "bucket_notification_configuration": {}, "bucket_replication": {},
    "bucket_location": {"LocationConstraint": "us-east-1"}, "bucket_request_payment": {"Payer": "BucketOwner"}, "bucket_tagging": TAGS,
    "bucket_cors": {"CORSRules": [{"AllowedOrigins": ["https://www.example.com"], "AllowedMethods": ["GET", "PUT"],
                                   "AllowedHeaders": ["*"], "ExposeHeaders": ["ETag"], "MaxAgeSeconds": 300}]},
    "bucket_ownership_controls": {"OwnershipControls": {"Rules": [{"ObjectOwnership": "BucketOwnerPreferred"}]}},
    "bucket_policy_status": {"PolicyStatus": {"IsPublic": True}},
    "bucket_website": {"IndexDocument": {"Suffix": "home.html"}, "ErrorDocument": {"Key": "errors/404.html"}},
    "public_access_block": {"PublicAccessBlockConfiguration": {
        "BlockPublicAcls": True, "IgnorePublicAcls": True, "BlockPublicPolicy": False, "RestrictPublicBuckets": False}},
}
OTHERS = ["bucket_acl", "bucket_encryption", "bucket_lifecycle_configuration", "bucket_policy"]


def bucket(**named):
    return {"amazon.aws.s3_bucket": named}


def thing(**named):
    return {"amazon.aws.s3_object": {"bucket": B, "encrypt": False, **named}}


def present():
    page = {"object": "public/home.html", "mode": "put", "content": PAGE, "metadata": {"Content-Type": "text/html"}}
    return [bucket(**BUCKET)] + \
        [{"community.aws." + module: {**name, **rest, "state": "present"}} for module, name, rest in COMPANIONS] + [thing(**page)]


def looked_at():
    return [{"community.aws.s3_bucket_info": {"name": B, "bucket_facts": dict.fromkeys([*FACTS, *OTHERS], True)}},
            thing(mode="geturl", object="public/home.html")]


def absent():
    return [{"community.aws." + module: {**name, "state": "absent"}} for module, name, rest in COMPANIONS] + \
        [bucket(name=B, state="absent", force=True)]


def run(server, counter):
    place = []
    if not counter.case("ansible: installed", lambda: place.append(installed())):
        return
    env = dict(server.client_environment(), AWS_URL=server.url, ANSIBLE_STDOUT_CALLBACK="json", ANSIBLE_PIPELINING="1",
               ANSIBLE_COLLECTIONS_PATH=place[0], ANSIBLE_PYTHON_INTERPRETER="/usr/bin/python3",
               ANSIBLE_LOCALHOST_WARNING="0", LC_ALL="C.UTF-8")
    s3 = server.s3()

    def play(name, tasks):
        """What each task returned."""
        path = os.path.join(server.base, name + ".json")  # JSON is YAML
        with open(path, "w", encoding="utf-8") as f:
            json.dump([{"hosts": "localhost", "connection": "local", "gather_facts": False, "tasks": tasks}], f)
        story = execute(["ansible-playbook", path], env, cwd=server.base)
        return [task["hosts"]["localhost"] for task in json.loads(story)["plays"][0]["tasks"]]

    def first():
        equal([task["changed"] for task in play("first", present())], [True] * len(present()), "changed")

    def second():
        tasks = play("second", present() + looked_at())
        equal([task["changed"] for task in tasks[:len(present())]], [False] * len(present()), "changed")
        info, link = tasks[len(present()):]
        compare(info["buckets"][0])
        for url in (link["url"], f"{server.url}/{B}/public/home.html"):  # signed; open by the policy
            with urllib.request.urlopen(url, timeout=30) as response:
                equal((response.read().decode(), response.headers["content-type"]), (PAGE, "text/html"), url)

    def third():
        play("third", absent())
        equal(s3.request("GET", "/").values("Name"), [], "buckets left")

    for name, function in (("the first run makes all", first), ("the second changes nothing", second), ("the third takes all away", third)):
        counter.case(f"ansible: {name}", function)


def installed():
    need("ansible-playbook")
    root = folders("ansible", [f"{COLLECTIONS}/{name}" for name in ("amazon/aws", "community/aws", "ansible/posix")])
    return os.path.join(root, os.path.dirname(COLLECTIONS))


def compare(got):
    equal({name: got[name] for name in FACTS}, FACTS, "facts")
    equal([grant["Permission"] for grant in got["bucket_acl"]["Grants"]], ["FULL_CONTROL"], "grants")
    equal(json.loads(got["bucket_policy"]["Policy"]), POLICY, "policy")
    rule = got["bucket_encryption"]["ServerSideEncryptionConfiguration"]["Rules"][0]
    equal(rule["ApplyServerSideEncryptionByDefault"], {"SSEAlgorithm": "AES256"}, "encryption")
    rule = got["bucket_lifecycle_configuration"]["Rules"][0]
    equal((rule["ID"], rule["Filter"], rule["Expiration"], rule["NoncurrentVersionExpiration"], rule["AbortIncompleteMultipartUpload"]),
          ("old logs", {"Prefix": "logs/"}, {"Days": 30}, {"NoncurrentDays": 7}, {"DaysAfterInitiation": 2}), "lifecycle")
