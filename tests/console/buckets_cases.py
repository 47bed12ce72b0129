#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The console's bucket pages. Each change is made in the browser, and its effect is read through the API."""
import http.server
import json
import threading

from tests.console.console_world import equal, expect, run_cases, true, until
from tests.harness.s3http import S3, md5_base64, quote

HOSTILE = "<img src=x onerror=alert(1)>\"'\u202e"
MINIMUM_SIZE = "x-amz-transition-default-minimum-object-size"
VERSIONED = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"


def front(page):
    """The topmost dialog, or else the page."""
    return page.locator("main, dialog[open]").last


def press(page, name):
    front(page).get_by_role("button", name=name, exact=True).click()


def follow(page, name):
    front(page).get_by_role("link", name=name, exact=True).click()


def finish(page, name, dialogs_left=0):
    page.locator("dialog[open]").last.get_by_role("button", name=name, exact=True).click()
    expect(page.locator("dialog[open]")).to_have_count(dialogs_left)


def field(page, label):
    return page.locator("dialog[open]").last.get_by_label(label, exact=True)


def fill(page, values):
    for label, value in values.items():
        if isinstance(value, bool):
            field(page, label).set_checked(value)
        else:
            field(page, label).fill(value)


def choose(page, row, item):
    press(page, f"Actions for {row}")
    page.get_by_role("menuitem", name=item, exact=True).click()


def shows(page, text):
    expect(page.get_by_text(text).last).to_be_visible()


def stat(page, label):
    return page.locator(".stat", has=page.get_by_text(label, exact=True)).locator(".stat-value")


def read(store, subresource, bucket="photos"):
    return store.s3().request("GET", f"/{bucket}", subresource)


def write(store, subresource, text, bucket="photos", headers=None):
    body = text.encode()
    response = store.s3().request("PUT", f"/{bucket}", subresource, body, {"content-md5": md5_base64(body), **(headers or {})})
    true(response.status < 300, f"PUT ?{subresource}: {response.body}")


def with_bucket(world):
    store = world.server()
    store.s3().make_bucket("photos")
    return store


def new_user(store, name, **options):
    user = store.admin_request("POST", "users", {"name": name, **options})
    return user["access_key"], user["secret_key"]


def client(store, keys):
    return S3("127.0.0.1", store.port, *keys)


def anonymous_status(store, key):
    return store.s3().raw(f"GET /photos/{quote(key, '/')} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode()).status


def ask_for_keys(page, name):
    press(page, "Give an application access")
    fill(page, {"User name": name})
    press(page, "Create keys")


def shown_keys(page):
    return field(page, "Access key").input_value(), field(page, "Secret key").input_value()


def buckets_are_created_and_deleted(world):
    store = world.server()
    page = world.open(store, "buckets")
    press(page, "Create your first bucket")
    fill(page, {"Bucket name": HOSTILE})
    shows(page, "Use only lowercase")
    fill(page, {"Bucket name": "photos", "Versioning": True})
    world.check(page, "buckets-create")
    finish(page, "Create bucket")
    equal(read(store, "versioning").value("Status"), "Enabled", "versioning")
    for key in ("a", "a", HOSTILE, "control\x01", "dots/../x"):
        store.s3().put("photos", key, b"x")

    follow(page, "Buckets")
    press(page, "Create bucket")
    fill(page, {"Bucket name": "photos"})
    press(page, "Create bucket")
    shows(page, "already exists")
    fill(page, {"Bucket name": "records", "Object Lock": True})
    finish(page, "Create bucket")
    store.s3().put("records", "held", b"x", {"x-amz-object-lock-legal-hold": "ON", "content-md5": md5_base64(b"x")})
    press(page, "Delete bucket")
    fill(page, {"Permanently delete everything in it": True, "Type “records” to confirm": "records"})
    press(page, "Delete bucket")
    shows(page, "“held” could not be deleted")
    world.check(page, "buckets-delete")
    finish(page, "Cancel")

    follow(page, "Buckets")
    shows(page, "photos")
    world.check(page, "buckets-list")
    follow(page, "photos")
    press(page, "Suspend versioning")
    finish(page, "Suspend versioning")
    equal(read(store, "versioning").value("Status"), "Suspended", "versioning")
    press(page, "Delete bucket")
    shows(page, "5 objects and versions")
    fill(page, {"Type “photos” to confirm": "photos"})
    expect(front(page).get_by_role("button", name="Delete bucket")).to_be_disabled()
    fill(page, {"Permanently delete everything in it": True})
    finish(page, "Delete bucket")
    equal(read(store, "versioning").code, "NoSuchBucket", "the deleted bucket")
    world.go(page, "buckets/photos")
    shows(page, "This bucket does not exist")


def settings_take_effect(world):
    store = with_bucket(world)
    store.admin_request("POST", "kms/keys", {"alias": "alias/photos"})
    page = world.open(store, "buckets/photos")
    press(page, "Edit Encryption")
    page.get_by_role("radio", name="A KMS key").check()
    fill(page, {"KMS key": "alias/misspelled"})
    press(page, "Save")
    shows(page, "This key may not work")
    finish(page, "Cancel", dialogs_left=1)
    fill(page, {"KMS key": "alias/photos"})
    world.check(page, "buckets-encryption")
    finish(page, "Save")
    equal(store.s3().put("photos", "a", b"x" * 300_000).headers["x-amz-server-side-encryption"], "aws:kms", "a new object")

    press(page, "Edit Quota")
    fill(page, {"Size limit": "1.5", "Object limit": "1"})
    world.check(page, "buckets-quota")
    finish(page, "Save")
    equal(store.admin_request("GET", "quotas")["quotas"][0]["max_bytes"], 3 << 29, "the size limit")
    equal(store.s3().put("photos", "b", b"x").code, "QuotaExceeded", "a second object")

    press(page, "Edit Tags")
    press(page, "Add tag")
    fill(page, {"Key of tag 1": "team", "Value of tag 1": "design"})
    write(store, "tagging", "<Tagging><TagSet><Tag><Key>team</Key><Value>sales</Value></Tag></TagSet></Tagging>")
    press(page, "Save")
    expect(front(page)).to_contain_text("sales")
    finish(page, "Save my version")
    equal(read(store, "tagging").values("Value"), ["design"], "the tags")

    press(page, "Enable versioning")
    finish(page, "Enable versioning")
    press(page, "Edit Object Lock")
    fill(page, {"Enable Object Lock": True})
    page.get_by_role("radio", name="Compliance").check()
    world.check(page, "buckets-lock")
    press(page, "Save")
    fill(page, {"Type “compliance” to confirm": "compliance"})
    finish(page, "Apply Object Lock")
    equal(read(store, "object-lock").value("Mode"), "COMPLIANCE", "the default retention")
    shows(page, "locked for 30 days")
    world.check(page, "buckets-settings")

    press(page, "Edit Quota")
    fill(page, {"Size limit": "", "Object limit": ""})
    finish(page, "Save")
    equal(store.admin_request("GET", "quotas")["quotas"], [], "the quotas")
    press(page, "Edit Encryption")
    page.get_by_role("radio", name="No default").check()
    finish(page, "Save")
    equal(read(store, "encryption").status, 404, "the default encryption")


def lifecycle_is_previewed_before_it_is_saved(world):
    store = with_bucket(world)
    for key in ("logs/app.log", f"logs/{HOSTILE}".ljust(1022, "x"), "keep"):
        store.s3().put("photos", key, b"x" * 2048)
    write(store, "lifecycle", "<LifecycleConfiguration><Rule><ID>large</ID><Status>Enabled</Status><Filter><ObjectSizeGreaterThan>1048576"
          "</ObjectSizeGreaterThan></Filter><Expiration><Days>90</Days></Expiration></Rule></LifecycleConfiguration>",
          headers={MINIMUM_SIZE: "varies_by_storage_class"})
    page = world.open(store, "buckets/photos/lifecycle")
    press(page, "Add rule")
    press(page, "Review")
    shows(page, "at least one action")
    fill(page, {"Rule name": "logs", "Prefix": "logs/", "Delete objects": True, "Days after upload": "10",
                "Permanently delete old versions": True, "Abort unfinished uploads": True})
    world.check(page, "buckets-lifecycle-rule")
    press(page, "Review")
    expect(stat(page, "Deleted permanently")).to_have_text("2")
    world.check(page, "buckets-lifecycle-preview")
    press(page, "7 days")
    shows(page, "Nothing is deleted")
    equal(read(store, "lifecycle").values("ID"), ["large"], "the rules during the preview")
    finish(page, "Save and apply")
    stored = read(store, "lifecycle")
    equal((stored.values("Days"), stored.value("ObjectSizeGreaterThan"), stored.headers[MINIMUM_SIZE]),
          (["90", "10"], "1048576", "varies_by_storage_class"), "the new rule beside the old one")

    choose(page, "large", "Edit")
    true("ObjectSizeGreaterThan" in field(page, "JSON").input_value(), "a rule that the form does not cover is edited as JSON")
    finish(page, "Cancel")
    choose(page, "large", "Disable")
    shows(page, "The rule was disabled")
    equal(read(store, "lifecycle").values("Status"), ["Disabled", "Enabled"], "the states")
    world.check(page, "buckets-lifecycle")
    press(page, "Preview")
    expect(stat(page, "Deleted permanently")).to_have_text("2")
    finish(page, "Close")

    write(store, "versioning", VERSIONED)
    follow(page, "JSON")
    rule = {"ID": "due", "Status": "Enabled", "Filter": {"Prefix": "logs/"}, "Expiration": {"Date": "2020-01-01T00:00:00Z"}}
    page.get_by_label("All rules").fill(json.dumps({"Rules": [rule]}))
    press(page, "Save")
    expect(stat(page, "Deleted, but restorable")).to_have_text("2")
    finish(page, "Save and apply")
    until("the previewed objects are deleted", lambda: read(store, "list-type=2").values("Key") == ["keep"])


def conflicting_edits_lose_no_work(world):
    store = with_bucket(world)

    def put_rules(*rules):
        write(store, "cors", "<CORSConfiguration>" + "".join(
            f"<CORSRule><ID>{name}</ID><AllowedOrigin>{origin}</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule>"
            for name, origin in rules) + "</CORSConfiguration>")

    raced = []

    def race_first_write(route):
        if route.request.method == "PUT" and not raced:
            raced.append(put_rules(("shop", "https://shop.test")))
        route.continue_()

    page = world.open(store, "buckets/photos/cors")
    press(page, "Add rule")
    fill(page, {"Rule name": "app", "Allowed origins": "https://app.test/", "PUT": True})
    shows(page, "would never match")
    fill(page, {"Allowed origins": "https://app.test"})
    page.keyboard.press("Escape")
    shows(page, "Discard your changes?")
    finish(page, "Cancel", dialogs_left=1)
    press(page, "JSON")
    field(page, "JSON").fill(field(page, "JSON").input_value().replace("3600", "60"))
    press(page, "Form")
    expect(field(page, "Browsers may cache this for")).to_have_value("60")
    page.route(lambda url: "?cors" in url, race_first_write)
    finish(page, "Save rule")
    equal(read(store, "cors").values("ID"), ["shop", "app"], "a rule that was added between the read and the write")

    choose(page, "app", "Edit")
    fill(page, {"Rule name": HOSTILE, "Allowed origins": "https://mine.test"})
    put_rules(("app", "https://theirs.test"), ("blog", "https://blog.test"))
    press(page, "Save rule")
    expect(front(page)).to_contain_text("https://theirs.test")
    equal(read(store, "cors").value("AllowedOrigin"), "https://theirs.test", "the rule after the conflict")
    world.check(page, "buckets-conflict")
    finish(page, "Save my version")
    equal(read(store, "cors").values("AllowedOrigin"), ["https://mine.test", "https://blog.test"], "the rules")
    shows(page, "<img src=x")
    world.check(page, "buckets-cors")

    # This mocks the response of a half-upgraded cluster, which cannot check revisions.
    page.route(lambda url: "?cors" in url,
               lambda route: route.fulfill(status=501) if "x-cairn-if-revision" in route.request.headers else route.continue_())
    follow(page, "JSON")
    page.get_by_label("All rules").fill("")
    put_rules(("late", "*"))
    press(page, "Save")
    press(page, "Save my version")
    finish(page, "Delete document")
    expect(page.get_by_label("Their version")).to_have_count(0)
    equal(read(store, "cors").status, 404, "the deleted document")


def replication_shows_its_lag(world):
    store, other = with_bucket(world), world.server(disks=1)
    page = world.open(store, "buckets/photos/replication")
    press(page, "Add rule")
    shows(page, "Replication needs versioning")
    press(page, "Enable versioning")
    shows(page, "Enable versioning?")
    finish(page, "Enable versioning", dialogs_left=1)
    press(page, "New remote")
    fill(page, {"Name": "backup", "URL": other.url, "Access key": other.access, "Secret key": "mistyped-secret"})
    world.check(page, "buckets-remote")
    finish(page, "Add remote", dialogs_left=1)
    fill(page, {"Destination bucket": "copy", "KMS key at the destination": "alias/aws/s3"})
    world.check(page, "buckets-replication-rule")
    finish(page, "Save rule")
    store.s3().put("photos", "a", b"content", {"x-amz-server-side-encryption": "aws:kms"})
    shows(page, "The remote rejects its keys")
    expect(stat(page, "Versions waiting")).to_have_text("1")
    expect(stat(page, "Lag")).not_to_have_text("0 seconds")
    world.check(page, "buckets-replication")
    press(page, "Test backup")
    shows(page, "The test of backup failed")

    other.s3().make_bucket("copy")
    write(other, "versioning", VERSIONED, "copy")
    choose(page, "backup", "Replace settings")
    fill(page, {"Access key": other.access, "Secret key": other.secret})
    finish(page, "Replace settings")
    shows(page, "Up to date")
    replica = other.s3().get("copy", "a")
    equal(replica.body, b"content", "the replica")
    equal(other.s3().request("DELETE", "/copy/a", f"versionId={quote(replica.headers['x-amz-version-id'])}").status, 204, "its loss")
    press(page, "Resynchronize")
    finish(page, "Resynchronize")
    until("the replica is sent again", lambda: other.s3().get("copy", "a").status == 200)

    choose(page, "rule-1", "Delete")
    finish(page, "Delete rule")
    equal(read(store, "replication").status, 404, "the rules")
    choose(page, "backup", "Remove")
    finish(page, "Remove remote")
    equal(store.admin_request("GET", "remotes")["remotes"], [], "the remotes")


def start_webhook(world):
    """A mock of an application, which rejects events about keys that contain "poison"."""
    bodies = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            body = self.rfile.read(int(self.headers["content-length"])).decode()
            bodies.append(body)
            self.send_response(400 if "poison" in body else 204)
            self.end_headers()

    server = world.cleanup.enter_context(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    world.cleanup.callback(server.shutdown)
    return f"http://127.0.0.1:{server.server_port}/events", bodies


def events_reach_a_new_target(world):
    url, bodies = start_webhook(world)
    store = with_bucket(world)
    page = world.open(store, "buckets/photos/events")
    press(page, "Add target")
    fill(page, {"Name": "thumbnails", "URL": url, "Accounts that may use it": "root", "Further settings": "format=cloudevents"})
    finish(page, "Add target")
    equal(store.admin_request("GET", "targets")["targets"][0]["accounts"], ["root"], "the accounts")
    press(page, "Test thumbnails")
    shows(page, "succeeded")
    press(page, "Add rule")
    field(page, "Target").select_option(index=1)
    fill(page, {"Suffix": ".jpg"})
    world.check(page, "buckets-event-rule")
    finish(page, "Save rule")
    for key in ("notes.txt", "cat.jpg"):
        store.s3().put("photos", key, b"x")
    until("the event is confirmed", lambda: store.admin_request("GET", "targets")["targets"][0]["waiting"] == 0)
    true("cat.jpg" in bodies[-1] and "specversion" in bodies[-1] and "notes.txt" not in "".join(bodies), f"the events: {bodies}")

    store.s3().put("photos", "poison.jpg", b"x")
    shows(page, "Failing")
    world.check(page, "buckets-events")
    choose(page, "thumbnails", "Skip the blocked message")
    finish(page, "Skip message")
    equal(store.admin_request("GET", "targets")["targets"][0]["dropped"], 1, "skipped events")
    choose(page, "rule-1", "Delete")
    finish(page, "Delete rule")
    equal(read(store, "notification").values("Id"), [], "the rules")


def grants_match_those_of_the_command(world):
    store = with_bucket(world)
    page = world.open(store, "buckets/photos/access")
    ask_for_keys(page, "backup")
    backup = client(store, shown_keys(page))
    expect(field(page, "Endpoint")).to_have_value(store.url)
    world.check(page, "buckets-keys")
    finish(page, "Done")
    equal((backup.put("photos", "a", b"x").status, backup.get("photos", "a").status), (200, 200), "the new keys")

    from_console = json.loads(read(store, "policy").body)
    store.ask("bucket", "deny", "photos", "--user", "backup", "--endpoint", store.url)
    equal(read(store, "policy").status, 404, "the policy after the command")
    store.ask("bucket", "allow", "photos", "--user", "backup", "--read", "--write", "--endpoint", store.url)
    equal(json.loads(read(store, "policy").body), from_console, "the command's policy")
    choose(page, "backup", "Remove write access")
    finish(page, "Remove access")
    equal((backup.put("photos", "a", b"x").status, backup.get("photos", "a").status), (403, 200), "the keys without write access")
    choose(page, "backup", "Add write access")
    until("the keys can write again", lambda: backup.put("photos", "a", b"x").status == 200)

    store.admin_request("POST", "users/delete", {"name": "backup", "force": True})
    namesake = client(store, new_user(store, "backup", account="root"))
    new_user(store, "tenant")
    new_user(store, "analyst", account="root", policy="aws/AmazonS3ReadOnlyAccess")
    ask_for_keys(page, "tenant")
    shows(page, "already exists")
    press(page, "Existing user")
    press(page, "Give access")
    shows(page, "in another account")
    fill(page, {"User name": "analyst", "Write": False})
    world.check(page, "buckets-give-access")
    press(page, "Give access")
    finish(page, "Done")
    equal(namesake.get("photos", "a").status, 403, "a new user with a deleted user's name")
    choose(page, "analyst", "Remove all access")
    finish(page, "Remove access")
    shows(page, "another policy still gives analyst")

    write(store, "policy", json.dumps({"Statement": {**from_console["Statement"][0], "Sid": "ByHand"}}))
    store.admin_request("POST", "users/delete", {"name": "backup", "force": True})
    ask_for_keys(page, "backup")
    shows(page, "would inherit")
    true("backup" not in [user["name"] for user in store.admin_request("GET", "users")["users"]], "the unused user is deleted")


def grants_for_folders_are_shown_and_removed(world):
    store = with_bucket(world)
    for options in (("--prefix", "www", "--read", "--write"), ("--prefix", "<b>/x", "--read")):
        store.ask("bucket", "allow", "photos", "--user", "editor", *options, "--endpoint", store.url)
    page = world.open(store, "buckets/photos/access")
    for text in ("www/ (read and write)", "<b>/x/ (read)"):
        expect(page.get_by_role("table", name="Applications")).to_contain_text(text)
    world.check(page, "buckets-folder-grants")
    choose(page, "editor", "Remove all access")
    finish(page, "Remove access")
    shows(page, "No application has been given access here")
    equal(read(store, "policy").status, 404, "the policy")


def a_new_application_can_use_the_buckets_kms_key(world):
    store = world.server(disks=1)
    owner = new_user(store, "research", policy="aws/AdministratorAccess")
    client(store, owner).make_bucket("photos")
    store.admin_request("POST", "kms/keys", {"alias": "photos", "account": "research"})
    write(store, "encryption", "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault>"
          "<SSEAlgorithm>aws:kms</SSEAlgorithm><KMSMasterKeyID>alias/photos</KMSMasterKeyID>"
          "</ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>")
    for name, keys in (("backup", store.keys), ("gallery", owner)):
        page = world.open(store, "buckets/photos/access", keys=keys)
        ask_for_keys(page, name)
        application = client(store, shown_keys(page))
        application.put("photos", name, b"encrypted")
        equal(application.request("GET", f"/photos/{name}").body, b"encrypted", f"the object of {name}")


def a_folder_is_made_public(world):
    store = with_bucket(world)
    keys = ("web*/a", "web-private/a")
    for key in keys:
        store.s3().put("photos", key, b"x")
    store.ask("bucket", "allow", "photos", "--user", "gallery", "--read", "--endpoint", store.url)
    page = world.open(store, "buckets/photos/access")
    press(page, "Allow public downloads")
    fill(page, {"Folder": "web*"})
    world.check(page, "buckets-publish")
    finish(page, "Make public")
    equal([anonymous_status(store, key) for key in keys], [200, 403], "downloads without keys")
    shows(page, "2 statements")
    world.check(page, "buckets-access")

    press(page, "Edit Block public access")
    fill(page, {"Refuse new public policies": True, "Ignore an existing public policy": True})
    finish(page, "Save")
    equal(anonymous_status(store, keys[0]), 403, "a download while public access is blocked")
    press(page, "Remove")
    finish(page, "Remove access")
    press(page, "Allow public downloads")
    fill(page, {"The whole bucket": True})
    press(page, "Make public")
    shows(page, "Check whether “Block public access”")
    finish(page, "Cancel")

    follow(page, "Edit policy")
    editor = page.get_by_label("Policy", exact=True)
    policy = json.loads(editor.input_value())
    equal(len(policy["Statement"]), 1, "the remaining statements")
    policy["Id"] = "edited"
    editor.fill(json.dumps(policy, indent=2))
    world.check(page, "buckets-policy")
    press(page, "Save")
    until("the policy is saved", lambda: json.loads(read(store, "policy").body) == policy)


def each_user_sees_what_they_may_do(world):
    store = with_bucket(world)
    page = world.open(store, "buckets?create=1", keys=new_user(store, "tenant", policy="aws/AdministratorAccess"))
    fill(page, {"Bucket name": "lake"})
    finish(page, "Create bucket")
    shows(page, "This bucket has no tags")
    shows(page, "This bucket has no quota of its own")
    expect(page.get_by_role("button", name="Edit Quota")).to_have_count(0)
    follow(page, "Lifecycle")
    press(page, "Add rule")
    fill(page, {"Delete objects": True})
    press(page, "Review")
    shows(page, "Delete objects after 30 days")
    finish(page, "Save and apply")
    follow(page, "Replication")
    shows(page, "no replication rules")
    expect(page.get_by_role("heading", name="Remotes")).to_have_count(0)
    follow(page, "Access")
    ask_for_keys(page, "loader")
    keys = shown_keys(page)
    finish(page, "Done")
    choose(page, "loader", "Remove write access")
    finish(page, "Remove access")
    shows(page, "The grant was removed.")

    store.ask("bucket", "allow", "photos", "--user", "gallery", "--read", "--endpoint", store.url)
    shared = json.loads(read(store, "policy").body)
    shared["Statement"].append({"Effect": "Allow",
                                "Principal": {"AWS": store.admin_request("GET", "users/show", query="name=tenant")["arn"]},
                                "Action": "s3:*", "Resource": "arn:aws:s3:::photos"})
    write(store, "policy", json.dumps(shared))
    world.go(page, "buckets/photos/access")
    shows(page, "Only the account that owns this bucket")
    expect(page.get_by_role("button", name="Give an application access")).to_have_count(0)

    limited = world.open(store, "buckets", keys=keys)
    limited.get_by_label("Bucket name").fill("lake")
    press(limited, "Open bucket")
    expect(front(limited).get_by_role("heading", level=2)).to_have_text(["Versioning", "Quota", "Connection"])
    expect(limited.get_by_role("navigation", name="Bucket").get_by_role("link")).to_have_text(["Settings"])
    expect(limited.get_by_role("button", name="Enable versioning")).to_have_count(0)
    store.ask("bucket", "deny", "lake", "--user", "loader", "--endpoint", store.url)
    equal(read(store, "policy", "lake").status, 404, "a tenant's grant after the command")

    policy = {"Version": "2012-10-17", "Statement": {"Effect": "Allow", "Action": "cairn:SettingRead", "Resource": "*"}}
    store.admin_request("POST", "policies", {"name": "settings", "policy": json.dumps(policy)})
    operator = world.open(store, "buckets/lake", keys=new_user(store, "operator", account="root", policy="settings"))
    shows(operator, "can use all free space")
    expect(front(operator).get_by_role("heading", level=2)).to_have_text(["Compression", "Quota", "Connection"])
    expect(operator.get_by_role("button", name="Edit")).to_have_count(0)


def compression_is_chosen(world):
    store = with_bucket(world)
    page = world.open(store, "cluster/classes")
    press(page, "Edit Default compression")
    front(page).get_by_role("radio", name="Data that does not shrink").check()
    finish(page, "Save")
    equal(store.admin_request("GET", "compression")["compression"], "on", "the default")

    page = world.open(store, "buckets/photos")
    shows(page, "This bucket follows the store's default.")
    press(page, "Edit Encryption")
    front(page).get_by_role("radio", name="SSE-S3").check()
    shows(page, "Compression is on in this bucket, but")
    finish(page, "Save")
    shows(page, "This bucket encrypts new objects by default")
    world.check(page, "buckets-compression")
    press(page, "Edit Compression")
    front(page).get_by_role("radio", name="Off", exact=True).check()
    finish(page, "Save")
    shows(page, "This bucket has its own setting.")
    equal(store.admin_request("GET", "buckets/compression", query="name=photos")["compression"], "off", "the bucket's setting")


if __name__ == "__main__":
    run_cases("console_buckets", [
        buckets_are_created_and_deleted, settings_take_effect, lifecycle_is_previewed_before_it_is_saved, conflicting_edits_lose_no_work,
        replication_shows_its_lag, events_reach_a_new_target, grants_match_those_of_the_command, a_folder_is_made_public,
        each_user_sees_what_they_may_do, a_new_application_can_use_the_buckets_kms_key, grants_for_folders_are_shown_and_removed,
        compression_is_chosen])
