"""Calls the routes of the admin API with valid requests, subject by subject. tests/admin_api/openapi.py runs the walks."""
import base64
import io
import json
import os
import signal
import urllib.parse
import zipfile
from typing import Any

from tests.cluster.cluster_world import Cluster
from tests.harness.ports import free_ports
from tests.harness.s3http import S3, md5_base64
from tests.harness.server_world import Up, World, equal
from tests.harness.waiting import until
from tests.runner import admin_responses

PREFIX = "/admin/v1/"
POLICY = json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": "*"}]})
BUCKET_POLICY = json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject",
                                                                   "Resource": "arn:aws:s3:::photos/public/*"}]})
RULES = ("<LifecycleConfiguration><Rule><ID>old</ID><Filter/><Status>Enabled</Status><Expiration><Days>30</Days></Expiration></Rule>"
         "</LifecycleConfiguration>")
VERSIONING = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
REPLICATION = ("<ReplicationConfiguration><Role></Role><Rule><ID>all</ID><Status>Enabled</Status><Prefix></Prefix><Destination>"
               "<Bucket>arn:cairn:replication::far:copies</Bucket></Destination></Rule></ReplicationConfiguration>")
INVENTORY = ("<InventoryConfiguration><Id>all</Id><IsEnabled>true</IsEnabled><Destination><S3BucketDestination>"
             "<Bucket>arn:aws:s3:::photos</Bucket><Format>CSV</Format></S3BucketDestination></Destination>"
             "<Schedule><Frequency>Daily</Frequency></Schedule><IncludedObjectVersions>All</IncludedObjectVersions>"
             "</InventoryConfiguration>")
SILENT_SECONDS = 4
MINIO_FILES = ("policies", "users", "groups", "svcaccts", "user_mappings", "group_mappings", "stsuser_mappings")

called: set[str] = set()


class Api:
    """A request must succeed, and both it and its response must fit the description."""

    def __init__(self, admin_port: int, s3: S3) -> None:
        self.s3 = s3
        self.link = S3("127.0.0.1", admin_port, s3.access, s3.secret)

    def get(self, route: str, /, **query: Any) -> Any:
        return self.call("GET", route, query, None)

    def post(self, route: str, /, **body: Any) -> Any:
        return self.call("POST", route, {}, body)

    def call(self, method: str, route: str, query: dict[str, Any], body: dict[str, Any] | None) -> Any:
        equal(request_problems(method, route, query, body), [], f"the request {method} {route}")
        text = urllib.parse.urlencode({name: json.dumps(value) if value is True else value for name, value in query.items()},
                                      quote_via=urllib.parse.quote)
        response = self.link.request(method, PREFIX + route, text, b"" if body is None else json.dumps(body).encode())
        equal(response.status, 200, f"{method} {route}: {response.body[:300]!r}")
        result = json.loads(response.body) if response.headers["content-type"] == "application/json" else None
        equal(admin_responses.response_problems(method, PREFIX + route, 200, result), [], "the response")
        called.add(f"{method} {route}")
        return result

    def configure(self, bucket: str, query: str, document: str) -> None:
        response = self.s3.request("PUT", f"/{bucket}", query, document.encode(), {"Content-MD5": md5_base64(document.encode())})
        equal(response.status // 100, 2, f"{query}: {response}")

    def fill(self, bucket: str) -> None:
        self.s3.make_bucket(bucket)
        self.configure(bucket, "versioning=", VERSIONING)
        equal(self.s3.put(bucket, "cat", os.urandom(300_000)).status, 200, "an upload")

    def add_remote(self, name: str, other: Up) -> None:
        settings = {"url": f"http://127.0.0.1:{other.port}", "access-key": other.access, "secret-key": other.secret}
        self.post("remotes", name=name, settings=settings, accounts=["root"])


def request_problems(method: str, route: str, query: dict[str, Any], body: dict[str, Any] | None) -> list[str]:
    operation = admin_responses.closed(admin_responses.description()["paths"][PREFIX + route][method.lower()])
    parameters = operation.get("parameters", [])
    of_query = {"properties": {parameter["name"]: parameter["schema"] for parameter in parameters}, "additionalProperties": False,
                "required": [parameter["name"] for parameter in parameters if parameter["required"]]}
    of_body = operation["requestBody"]["content"]["application/json"]["schema"] if "requestBody" in operation else {"maxProperties": 0}
    return admin_responses.mismatches(of_query, query) + admin_responses.mismatches(of_body, body)


def closed_port_url(scheme: str = "http") -> str:
    return f"{scheme}://127.0.0.1:{free_ports(1)[0]}"


def reports(api: Api) -> None:
    """They work on a single server and in a cluster."""
    for route in ("status", "space", "durability", "durability/rule", "storage/status", "storage/durability", "storage/disks", "disks",
                  "traffic", "trace/all", "audit", "config", "log", "topology", "scrub", "repair", "rebalance", "fsck", "master-key",
                  "metadata/backup-destinations", "metadata/schedule", "migrations/room", "site", "buckets"):
        api.get(route)
    api.get("buckets/show", name="photos")
    api.get("explain", bucket="photos", key="cat")
    api.post("fsck")
    until("fsck has ended", lambda: api.get("fsck")["state"] == "done")
    api.post("scrub")
    api.post("speedtest", duration_ms=1000, object_bytes=1 << 20, space_bytes=16 << 20, force=True)
    until("the speed test has ended", lambda: api.get("speedtest")["state"] != "running")
    api.post("speedtest/stop")
    for action in ("pause", "resume"):
        api.post("repair", action=action)
    api.post("repair", action="run", dry_run=True)
    for action in ("stop", "start"):
        api.post("rebalance", action=action)
    api.post("rebalance", action="start", dry_run=True)
    api.post("disks/medium", medium="ssd", disks=[api.get("disks")["disks"][0]["id"]], dry_run=True)
    api.post("metadata/backup-destinations", name="vault")
    api.post("recovery/export")


def buckets(api: Api) -> None:
    cursor, last = api.get("trace/all")["cursor"], api.get("trace")["last"]
    api.configure("photos", "lifecycle=", RULES)
    until("the request is traced", lambda: api.get("trace/all", after=cursor)["lines"] and api.get("trace", after=last)["lines"])
    api.get("lifecycle")
    api.get("lifecycle/preview", name="photos", days=90)
    api.call("POST", "lifecycle/preview", {"name": "photos", "days": 90}, {"rules": RULES})
    api.post("lifecycle/start", bucket="photos")
    api.post("lifecycle/confirm-day")
    api.post("classes", name="MIRRORED", erasure="1+1")
    api.post("buckets/class", **{"bucket": "photos", "class": "STANDARD"})
    api.post("classes/remove", name="MIRRORED")
    api.post("buckets/upgrade", dry_run=True)
    api.post("buckets/etag", bucket="photos", etag="md5")
    api.post("compression", compression="off")
    api.get("compression")
    api.post("buckets/compression", bucket="photos", compression="default")
    api.get("buckets/compression", name="photos")
    api.post("buckets/compat", bucket="photos", adopt=True, dry_run=True)
    api.post("apply/turn", holder="walk", seconds=0)
    api.post("master-key/rotate")


def jobs_and_usage(api: Api) -> None:
    job = api.post("jobs", kind="verify", source={"bucket": "photos"}, list=True)["id"]
    api.post("jobs/keys", id=job, before=0, keys=[{"key": "cat"}])
    api.post("jobs/state", id=job, action="cancel")
    api.get("jobs/show", name=job)
    api.post("jobs", kind="reencrypt", source={"bucket": "photos"}, mode="sse-s3", dry_run=True)
    api.get("jobs")
    api.configure("photos", "id=all&inventory=", INVENTORY)
    api.get("inventories")
    api.s3.put("photos", "report/manifest.json", b"{}")
    api.get("inventories/piece", bucket="photos", key="report/manifest.json", offset=0)
    api.post("usage/track", bucket="photos", prefix="c")
    api.get("usage/tracked")
    api.get("usage", by="account", every="day")
    api.post("usage/untrack", bucket="photos", prefix="c")


def identities(api: Api) -> None:
    api.post("policies", name="all", policy=POLICY)
    api.post("users", name="ann", policy="all")
    api.post("users/limited", name="bob", account="ann", boundary="all")
    api.post("users/state", name="bob", enabled=True)
    key = api.post("keys", user="bob", expires="1h")["access_key"]
    limited = api.post("keys/limited", user="ann", key_policy=POLICY, key_name="phone")["access_key"]
    api.post("keys/change", access_key=key, expires_at=None)
    api.post("keys/state", access_key=key, enabled=False)
    api.get("keys/show", name=limited)
    api.post("groups", name="staff")
    api.post("groups/member", group="staff", user="bob", member=True)
    api.post("groups/state", name="staff", enabled=True)
    api.post("policies/attach", name="all", group="staff")
    api.post("policies/bound", name="all", user="ann")
    api.configure("photos", "policy=", BUCKET_POLICY)
    api.post("policies/simulate", user="bob", action="s3:GetObject", resource="arn:aws:s3:::photos/cat", context={"aws:UserAgent": "x"})
    api.post("roles", name="reader", trust_user="ann", policy="all")
    api.post("roles/trust", name="reader", max_session="2h")
    api.post("accounts/limits", name="ann", buckets=5)
    api.post("accounts/state", name="ann", suspended=False)
    api.post("sessions/revoke", of="user", name="ann")
    limits(api, key)
    for route in ("users", "keys", "policies", "groups", "roles", "accounts", "sessions/revoked", "access/unused", "access/broad"):
        api.get(route)
    for route in ("users/show", "keys", "accounts/show", "accounts/limits"):
        api.get(route, name="ann")
    api.get("policies/show", name="all")
    api.get("roles/show", name="reader")
    api.get("access/bucket", name="photos")
    api.post("roles/delete", name="reader")
    api.post("policies/unbound", name="all", user="ann")
    api.post("policies/detach", name="all", group="staff")
    api.post("keys/delete", access_key=key)
    for name in ("bob", "ann"):
        api.post("users/delete", name=name)
    api.post("groups/delete", name="staff")
    api.post("policies/delete", name="all")


def limits(api: Api, key: str) -> None:
    api.post("quotas/assign", bucket="photos", user=None)
    for scope, name in (("bucket", "photos"), ("account", "ann"), ("user", "bob")):
        api.post("quotas", scope=scope, name=name, max_objects=1)
        api.get(f"quotas/{scope}", name=name)
    api.get("quotas")
    api.get("status")
    api.post("quotas/remove", scope="bucket", name="photos")
    api.post("rates", scope="key", name=key, requests_per_second=10)
    api.get("rates")
    api.post("rates/remove", scope="key", name=key)


def imported_users(api: Api) -> None:
    files = {name: {} for name in MINIO_FILES} | {"users": {"carl": {"secretKey": "the-secret-of-carl", "status": "enabled"}}}
    archive = io.BytesIO()
    with zipfile.ZipFile(archive, "w") as packed:
        for name, content in files.items():
            packed.writestr(f"iam-assets/{name}.json", json.dumps(content))
    api.post("migration-users", archive=base64.b64encode(archive.getvalue()).decode(), dry_run=True)


def providers(api: Api) -> None:
    settings = {"url": closed_port_url("ldaps"), "bind-dn": "cn=cairn", "bind-password": "none", "user-base": "dc=example",
                "user-filter": "(uid=%s)"}
    api.post("idps", name="corp", type="ldap", settings=settings)
    api.post("idps/set", name="corp", enabled=True)
    api.post("idps/test", name="corp")
    api.post("idps/attach", name="corp", group="cn=staff", policies=["readonly"])
    api.get("idps")
    api.get("idps/show", name="corp")
    api.post("idps/detach", name="corp", group="cn=staff", policies=["readonly"])
    api.post("idps/remove", name="corp")


def kms(api: Api) -> None:
    key = api.post("kms/keys", alias="photos")["id"]
    api.post("kms/aliases", alias="other", key=key)
    api.post("kms/aliases/remove", alias="other")
    api.post("kms/keys/change", key=key, action="schedule-delete", days=7)
    api.get("kms/keys")
    api.get("kms/keys/show", name=key)
    api.get("kms/keys/locked", name=key)
    api.post("kms/cluster-key/rotate")
    api.post("kms/services", name="safe", kind="vault", settings={"url": closed_port_url(), "token": "none"})
    api.post("kms/services/test", name="safe")
    api.get("kms")
    api.post("kms/services/remove", name="safe")


def events(api: Api) -> None:
    api.post("journal/limits", keep_seconds=3600)
    api.post("changes", bucket="photos", reader="index")
    api.post("targets", name="hook", kind="webhook", settings={"url": closed_port_url()})
    arn = api.post("targets/test", name="hook")["arn"]
    api.configure("photos", "notification=", f"<NotificationConfiguration><QueueConfiguration><Queue>{arn}</Queue>"
                                             "<Event>s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>")
    api.s3.put("photos", "dog", b"dog")
    api.post("changes/ack", bucket="photos", reader="index", cursor=api.get("changes", bucket="photos", name="index")["cursor"])
    api.get("journal")
    api.post("changes/remove", bucket="photos", reader="index")
    until("the target fails", lambda: api.get("targets")["targets"][0]["failing_since"] and api.get("status")["targets_failing"])
    api.post("targets/skip", name="hook", bucket="photos")
    api.configure("photos", "notification=", "<NotificationConfiguration/>")
    api.post("targets/remove", name="hook", force=True)
    api.post("transforms", name="small", settings={"url": closed_port_url()})
    api.post("transforms/bind", name="small", bucket="photos", prefix="small/")
    api.get("transforms")
    api.post("transforms/unbind", name="small", bucket="photos", prefix="small/")
    api.post("transforms/remove", name="small")


def remotes(api: Api, far: Api) -> None:
    """The remote "far" exists."""
    far.fill("copies")
    api.post("remotes/test", name="far")
    api.post("remotes/share", name="far", bucket="copies", accounts=["root"])
    api.get("remotes/share", name="far", bucket="copies")
    api.configure("photos", "replication=", REPLICATION)
    api.post("replication/resync", bucket="photos")
    api.get("replication")
    api.get("remotes")
    far.s3.make_bucket("cold")
    api.post("classes/remote", name="COLD", remote="far", bucket="cold", cost_per_gib_month=0.01)
    api.post("classes/claim")
    api.get("classes")
    api.get("status")
    api.post("classes/remove", name="COLD")
    api.post("metadata/schedule", remote="far", to="s3://cold/metadata")
    api.post("metadata/schedule", off=True)


def migrations(api: Api, far: Api) -> None:
    def await_state(wanted: str) -> None:
        until(f"the migration is {wanted}", lambda: wanted in [row["state"] for row in api.get("migrations")["migrations"]])
    far.fill("films")
    far.fill("songs")
    films = {"remote": "far", "bucket": "films"}
    api.get("migrations/source", remote="far")
    api.get("migrations/plan", **films)
    api.get("migrations/count", **films)
    api.post("migrations", **films, dry_run=True)
    api.post("migrations", **films, paused=True)
    api.post("migrations/state", **films, action="resume")
    await_state("copied")
    api.post("migrations/verify", **films)
    await_state("verified")
    api.post("migrations/finish", **films)
    api.post("migrations", remote="far", bucket="songs", paused=True)
    api.post("migrations/abandon", remote="far", bucket="songs", force=True)


def sites(near: Api, far: Api) -> None:
    """Each has a remote for the other."""
    near.fill("photos")
    near.post("site", remote="far", fence=True)
    until("the standby is current", lambda: far.get("site").get("cursor") and not near.get("site")["held_by"])
    near.post("site/switch", reverse_remote="near", dry_run=True)
    far.post("site/promote")
    until("the primary notices", lambda: near.get("site")["role"] == "replaced")
    near.get("site/differences")
    near.post("site/rejoin", reverse_remote="near", dry_run=True)
    near.post("site/remove")
    far.post("remotes/remove", name="near")


def cluster_routes(api: Api, cluster: Cluster) -> None:
    for route in ("nodes", "storage/nodes", "machines", "zones", "metadata", "metadata/salvage", "ca", "recovery"):
        api.get(route)
    api.post("durability/rule", rule="machine")
    api.post("tokens", role="gateway", expires_minutes=1)
    api.get("machines/ok-to-stop", name="node1")
    api.post("zones", repair_bytes_per_second=None)
    api.post("nodes/state", node="node1", state="draining", dry_run=True)
    api.post("disks/state", disk=api.get("disks")["disks"][0]["id"], state="draining", dry_run=True)
    os.mkdir(spare := os.path.join(cluster.base, "spare"))
    api.post("disks/add", node="node1", path=spare, dry_run=True)
    api.post("disks/add", node="node1", path=spare)
    api.post("metadata/backup-destinations/forget", name="vault")
    index = api.get("metadata/checkpoint")["wanted"]
    until("the checkpoint is ready", lambda: api.get("metadata/checkpoint/files", index=index)["ready"])
    checkpoint = api.get("metadata/checkpoint", index=index)
    for route in ("metadata/checkpoint/piece", "metadata/checkpoint/bytes"):
        api.get(route, index=checkpoint["index"], name=checkpoint["files"][0]["name"], offset=0)


def retirement(api: Api, cluster: Cluster, world: World) -> None:
    """A storage node comes back empty under its old name, as a pod does that has lost its volumes."""
    def old_node() -> Any:
        return next(node for node in api.get("nodes")["nodes"] if node["id"] == old_id)
    old_id = next(node["id"] for node in api.get("nodes")["nodes"] if node["name"] == "node1")
    os.kill(cluster.process("node1")["pid"], signal.SIGKILL)
    until("the old node is silent", lambda: old_node()["heartbeat_age_seconds"] > SILENT_SECONDS)
    token = api.post("storage/tokens", role="storage-node", expires_minutes=10)["token"]
    world.spawn_any(["storage-node", "--data", world.dir("node"), "--name", "node1", "--listen", f"127.0.0.1:{free_ports(1)[0]}",
                     "--join", cluster.voter, "--token", token, world.dir("new-disk")])
    until("the new node reports", lambda: any(disk["path"].endswith("new-disk") and disk["state"] == "online"
                                              for disk in api.get("disks")["disks"]))
    for route in ("status", "repair", "machines"):
        api.get(route)
    api.post("storage/nodes/state", node=old_id, state="draining", dry_run=True)
