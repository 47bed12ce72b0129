"""Cases that call the driver as the sidecar does, and look at a real server."""
import contextlib
import http.client
import http.server
import itertools
import os
import subprocess
import threading

from tests.harness import process
from tests.harness.counter import equal, true
from tests.harness.ports import free_ports
from tests.harness.roles_store import Roles
from tests.harness.s3http import S3, md5_base64
from tests.harness.server import Server
from tests.harness.waiting import until
from tests.kubernetes.cosi_driver import Driver

ALL_SETTINGS = {"objectLock": "true", "retentionMode": "GOVERNANCE", "retentionDays": "3", "quotaSize": "2Ki", "quotaObjects": "5k"}


def done(answer):
    true("code" not in answer, f"refused: {answer}")
    return answer


def refused(answer, code, words):
    true(answer.get("code") == code and words in answer["message"], f"not {code} with {words!r}: {answer}")


def client(server, granted):
    secrets = done(granted)["credentials"]["s3"]["secrets"]
    return S3("127.0.0.1", server.port, secrets["accessKeyID"], secrets["accessSecretKey"])


def everything(server):
    buckets = [server.ask("bucket", "show", b["name"]) for b in server.ask("bucket", "list")["buckets"]]
    return buckets, server.ask("user", "list"), server.ask("key", "list")


@contextlib.contextmanager
def unchanged(server):
    before = everything(server)
    yield
    equal(everything(server), before, "buckets, users and keys")


def user_names(server):
    return [user["name"] for user in server.ask("user", "list")["users"]]


def has_all_settings(server, bucket):
    shown = server.ask("bucket", "show", bucket)
    equal((shown["versioning"], shown["object_lock"]), ("enabled", True), "versioning and lock")
    equal((shown["default_retention"]["mode"], shown["default_retention"]["days"]), ("GOVERNANCE", 3), "retention")
    equal([(q["max_bytes"], q["max_objects"]) for q in shown["quotas"]], [(2048, 5000)], "quota")


def parameters_act(server, driver):
    for bucket, parameters, versioning in (("plain", {}, "unset"), ("versions", {"versioning": "true"}, "enabled")):
        equal(done(driver.create(bucket, **parameters))["bucketId"], bucket)
        shown = server.ask("bucket", "show", bucket)
        equal((shown["versioning"], shown["object_lock"], shown["quotas"]), (versioning, False, []), bucket)
    done(driver.create("locked", **ALL_SETTINGS))
    has_all_settings(server, "locked")
    s3 = client(server, driver.grant("locked", "locker"))
    equal(s3.put("locked", "large", bytes(2049), {"content-md5": md5_base64(bytes(2049))}).code, "QuotaExceeded")
    version = s3.put("locked", "small", b"x", {"content-md5": md5_base64(b"x")}).headers["x-amz-version-id"]
    bypass = {"x-amz-bypass-governance-retention": "true"}
    equal(s3.request("DELETE", "/locked/small", f"versionId={version}", headers=bypass).code, "AccessDenied")


def bad_input_changes_nothing(server, driver):
    done(driver.create("good"))
    with unchanged(server):
        for parameters, words in (({"versionning": "true"}, 'no parameter "versionning": it takes objectLock, '),
                                  ({"versioning": "yes"}, '"true" or "false"'), ({"quotaSize": "1.5G"}, "a whole number"),
                                  ({"objectLock": "true", "versioning": "false"}, "needs versioning"),
                                  ({"objectLock": "true", "retentionDays": "1"}, "both retentionMode and retentionDays"),
                                  ({"retentionMode": "COMPLIANCE", "retentionDays": "1"}, "needs objectLock")):
            refused(driver.create("bad", **parameters), "InvalidArgument", words)
        for name in ("", "good/key", "good?versioning", "*", "a" * 64):
            for answer in (driver.create(name), driver.delete(name), driver.grant(name, "u")):
                refused(answer, "InvalidArgument", "not a valid bucket name")
        refused(driver.create("good", versioning="true"), "FailedPrecondition", "other parameters")
        refused(driver.grant("good", "u", readonly="true"), "InvalidArgument", "it takes readOnly")
        refused(driver.grant("good", "u", authentication="IAM"), "InvalidArgument", "authenticationType: Key")
        refused(driver.grant("good", "u&name=v"), "InvalidArgument", "not a valid user name")
        refused(driver.grant("absent", "u"), "FailedPrecondition", "no bucket absent")


def an_access_reaches_its_objects_only(server, driver):
    for bucket in ("mine", "mine-too"):
        done(driver.create(bucket))
        equal(server.s3().put(bucket, "k", b"root's").status, 200)
    granted = driver.grant("mine", "writer")
    writer, reader = client(server, granted), client(server, driver.grant("mine", "reader", readOnly="true"))
    equal(writer.put("mine", "new", b"1", {"x-amz-acl": "private"}).status, 200)
    equal(reader.get("mine", "new").body, b"1")
    answers = [reader.put("mine", "k", b""), reader.delete("mine", "k"), reader.request("POST", "/mine/k", "uploads=")]
    public = {"x-amz-acl": "public-read"}
    answers += [writer.put("mine", "open", b"", public), writer.request("PUT", "/mine/k", "acl=", headers=public),
                writer.put("mine", "open", b"", {"x-amz-grant-read": 'uri="http://acs.amazonaws.com/groups/global/AllUsers"'})]
    for s3 in (writer, reader):
        answers += [s3.get("mine-too", "k"), s3.put("mine-too", "k", b""), s3.request("GET", "/mine-too"), s3.request("GET", "/"),
                    s3.make_bucket("more"), s3.request("DELETE", "/mine"), s3.request("DELETE", "/mine", "tagging="),
                    s3.request("DELETE", "/mine", "policy="), s3.put("mine", "copy", b"", {"x-amz-copy-source": "/mine-too/k"})]
    equal([answer.code for answer in answers], ["AccessDenied"] * len(answers))
    true(writer.secret not in driver.log() and server.secret not in driver.log(), "a secret is in the log")
    equal(driver.grant("mine", "writer"), granted, "the same grant again")
    for _ in range(2):
        done(driver.revoke("mine", granted["accountId"]))
        equal(writer.get("mine", "k").code, "InvalidAccessKeyId")
    equal(reader.get("mine", "k").body, b"root's")


def what_others_made_is_left_alone(server, driver):
    server.s3().make_bucket("theirs")
    ann = server.ask("user", "create", "ann", "--policy", "readwrite")
    anns = S3("127.0.0.1", server.port, ann["access_key"], ann["secret_key"])
    anns.make_bucket("anns")
    tags = b"<Tagging><TagSet><Tag><Key>cosi.cairn/driver</Key><Value>cosi.cairn</Value></Tag></TagSet></Tagging>"
    equal(anns.request("PUT", "/anns", "tagging=", tags).status, 204)
    done(driver.create("ours"))
    with unchanged(server):
        for bucket in ("theirs", "anns"):
            for answer in (driver.create(bucket), driver.delete(bucket), driver.grant(bucket, "u")):
                refused(answer, "FailedPrecondition", "not made by this driver")
        for answer in (driver.grant("ours", "ann"), driver.revoke("ours", "cosi.cairn/ann")):
            refused(answer, "FailedPrecondition", "the user ann was not made by")
    equal(server.s3().request("PUT", "/theirs", "tagging=", tags).status, 204)
    heir = client(server, driver.grant("theirs", "heir"))
    equal([heir.put("theirs", "k", b"", {"x-amz-acl": acl}).status for acl in ("private", "public-read")], [200, 403],
          "in a bucket with ACLs that was handed over")


def only_an_empty_bucket_goes_and_its_users_with_it(server, driver):
    for bucket in ("full", "beside"):
        done(driver.create(bucket, versioning="true"))
    s3 = client(server, driver.grant("full", "filler"))
    done(driver.grant("beside", "neighbour"))
    server.ask("key", "delete", client(server, driver.grant("full", "keyless")).access)
    versions = [answer.headers["x-amz-version-id"] for answer in (s3.put("full", "k", b"1"), s3.delete("full", "k"))]
    for version in versions:
        with unchanged(server):
            refused(driver.delete("full"), "FailedPrecondition", "delete its objects and their versions first")
        equal(s3.request("DELETE", "/full/k", f"versionId={version}").status, 204)
    for _ in range(2):
        done(driver.delete("full"))
    equal(server.s3().request("GET", "/full").code, "NoSuchBucket")
    equal({"filler", "keyless", "neighbour"} & set(user_names(server)), {"neighbour"})


def two_drivers(server, driver):
    done(driver.create("first"))
    account = done(driver.grant("first", "firsts"))["accountId"]
    with unchanged(server), Driver(server, "--name", "second.cairn") as second:
        twin = subprocess.run(driver.command, env=driver.environment, capture_output=True, text=True, timeout=120, check=False)
        true(twin.returncode == 1 and "another driver serves" in twin.stderr, twin.stderr)
        done(driver.create("first"))
        for answer in (second.create("first"), second.delete("first"), second.grant("first", "seconds")):
            refused(answer, "FailedPrecondition", "belongs to the driver cosi.cairn")
        refused(second.revoke("first", account), "FailedPrecondition", "not granted by the driver second.cairn")


def a_wrong_address_or_key_is_no_success(server, driver):
    done(driver.create("kept"))
    with unchanged(server):
        with Driver(server, keys={"CAIRN_SECRET_KEY": "another secret"}) as wrong:
            refused(wrong.delete("kept"), "FailedPrecondition", "needs the root keys")
        with Driver(server, "--admin", server.url) as wrong:
            refused(wrong.delete("kept"), "Unavailable", "check --admin")


def over_tls_in_another_region(server, _):
    certificate, key = (os.path.join(server.base, name) for name in ("tls.pem", "tls.key"))
    process.run([process.need("openssl"), "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=cairn",
                 "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate], None)
    other = Server(disks=1, args=["--tls-cert", certificate, "--tls-key", key, "--region", "eu-west-1"])
    other.is_ready = lambda: subprocess.run(["curl", "-sf", "--noproxy", "*", "--cacert", certificate, admin + "/readyz"],
                                            capture_output=True, check=False).returncode == 0
    admin = f"https://127.0.0.1:{other.admin_port}"
    options = ["--admin", admin, "--s3", f"https://127.0.0.1:{other.port}", "--region", "eu-west-1"]
    with other, Driver(other, *options) as untrusting, Driver(other, *options, "--ca-file", certificate) as trusting:
        refused(untrusting.create("secure"), "Unavailable", "certificate")
        done(trusting.create("secure"))
        equal(done(trusting.grant("secure", "u"))["credentials"]["s3"]["secrets"]["region"], "eu-west-1")


def with_a_cluster_that_loses_a_voter(server, _):
    with Roles(voters=3, balanced=True) as cluster:
        options = ["--admin", cluster.admin, "--s3", cluster.url]
        keys = {"CAIRN_ACCESS_KEY": cluster.access, "CAIRN_SECRET_KEY": cluster.secret}
        with Driver(server, *options, keys=keys) as driver:
            done(driver.create("spread", **ALL_SETTINGS))
            has_all_settings(cluster, "spread")
            granted = driver.grant("spread", "u")
            with Driver(server, *options, "--admin", cluster.of_role("gateway")[0]["admin"], keys=keys) as wrong:
                for answer in (wrong.delete("spread"), wrong.revoke("spread", granted["accountId"])):
                    refused(answer, "Unavailable", "not of a gateway")
            equal(client(cluster, granted).request("GET", "/spread").status, 200)
            cluster.tool("kill", cluster.of_role("metadata")[0]["name"])
            until("another voter serves", lambda: driver.revoke("spread", granted["accountId"]).get("code") != "Unavailable")
            equal(user_names(cluster), [])
            equal(client(cluster, granted).request("GET", "/spread").code, "InvalidAccessKeyId")


class Relay(http.server.BaseHTTPRequestHandler):
    """Passes the driver's requests to the server, and kills the driver where one has been done but not answered."""

    def relay(self):
        relay = self.server
        with contextlib.closing(http.client.HTTPConnection(
                "127.0.0.1", relay.cairn.admin_port if self.path.startswith("/admin/") else relay.cairn.port)) as onward:
            onward.request(self.command, self.path, self.rfile.read(int(self.headers.get("Content-Length", 0))), dict(self.headers))
            answer = onward.getresponse()
            body = answer.read()
        relay.requests_left -= 1
        if relay.requests_left == 0:
            relay.driver.__exit__()
            return
        self.send_response_only(answer.status)
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_PUT = do_POST = do_DELETE = relay


def killed_behind_each_request(server, _):
    with http.server.HTTPServer(("127.0.0.1", *free_ports(1)), Relay) as relay:
        threading.Thread(target=relay.serve_forever, daemon=True).start()
        url = f"http://127.0.0.1:{relay.server_port}"
        relay.cairn, relay.driver = server, Driver(server, "--admin", url, "--s3", url)
        with relay.driver as driver, unchanged(server):
            def cut_and_repeated(call, *arguments, **parameters):
                nonlocal kill_count
                relay.requests_left = number
                answer = call(*arguments, **parameters)
                if relay.requests_left > 0:
                    relay.requests_left = -1
                    return done(answer)
                kill_count += 1
                driver.restart()
                return done(call(*arguments, **parameters))

            for number in itertools.count(1):
                kill_count = 0
                cut_and_repeated(driver.create, "cut", **ALL_SETTINGS)
                has_all_settings(server, "cut")
                granted = [cut_and_repeated(driver.grant, "cut", user) for user in ("cut-1", "cut-2")]
                equal([client(server, g).request("GET", "/cut").status for g in granted], [200, 200])
                cut_and_repeated(driver.revoke, "cut", granted[0]["accountId"])
                equal([client(server, g).request("GET", "/cut").status for g in granted], [403, 200])
                cut_and_repeated(driver.delete, "cut")
                equal(client(server, granted[1]).request("GET", "/cut").code, "InvalidAccessKeyId")
                if kill_count == 0:
                    break
            true(number > 4, f"only {number - 1} requests of a call passed the relay")
        relay.shutdown()


CASES = (parameters_act, bad_input_changes_nothing, an_access_reaches_its_objects_only, what_others_made_is_left_alone,
         only_an_empty_bucket_goes_and_its_users_with_it, two_drivers, a_wrong_address_or_key_is_no_success,
         over_tls_in_another_region, with_a_cluster_that_loses_a_voter, killed_behind_each_request)
