#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The OpenAPI description of the admin API: it is served, it is valid, and every route behaves as it says.

    tests/admin_api/openapi.py [CASE...]
"""
import json
import os
import tempfile
from pathlib import Path

from tests.admin_api import route_walk
from tests.admin_api.route_walk import PREFIX, Api
from tests.cluster.cluster_world import Cluster, with_cluster
from tests.harness import pypi
from tests.harness.process import run
from tests.harness.server_world import Up, World, equal, has, run_cases, true
from tests.runner import admin_responses, catalog

VALIDATOR = "openapi-spec-validator==0.9.0"
# Routes that need a lost disk, a lost machine, several voters or MinIO's drives, and the suites that call them successfully.
ELSEWHERE = {
    "GET zones/ok-to-stop": "zones",
    "POST disks/replace": "disks",
    "POST machines/remove": "console_cluster",
    "POST machines/replace": "console_cluster",
    "POST master-key/deal": "master_key",
    "POST master-key/split": "master_key",
    "POST metadata/promote": "master_key",
    "POST metadata/remove": "master_key",
    "POST migrations/reclaim": "minio_freeing",
    "POST recovery/check": "site_roles",
}


def api_of(up: Up) -> Api:
    return Api(up.admin_port, up.s3())


def the_description_is_served(world: World) -> None:
    up = world.up(world.dirs(1))
    status, text = up.http("/openapi.json")
    true(status == 200 and json.loads(text) == admin_responses.description(), "it is served without a signature")
    equal([up.http("/openapi.json", method)[0] for method in ("HEAD", "POST")], [200, 405], "other methods")
    guarded = world.up(world.dirs(1, first=2), "--metrics-auth")
    equal(guarded.http("/openapi.json")[0], 403, "with --metrics-auth")
    equal(api_of(guarded).link.request("GET", "/openapi.json").status, 200, "with a signature")


def a_response_that_differs_is_noticed(world: World) -> None:
    shapes = Path(world.dir("shapes"))
    api = api_of(world.up(world.dirs(1), env={admin_responses.VARIABLE: str(shapes)}))
    api.post("users", name="ann", access_key="ann", secret_key="a-short-secret")
    (file,) = shapes.iterdir()
    true("a-short-secret" not in file.read_text(), "the secret is recorded")
    record = json.loads(file.read_text())
    user = record["body"]

    def problems(body: object, **more: object) -> str:
        with tempfile.TemporaryDirectory(dir=world.base) as folder:
            Path(folder, f"{os.path.basename(folder)}.json").write_text(json.dumps({**record, "body": body, **more}))
            return "\n".join(admin_responses.check(Path(folder)))
    equal(problems(user), "", "the response as it was")
    has(problems({**user, "shoe_size": 0}), ["POST /admin/v1/users", "'shoe_size' was unexpected"])
    has(problems({name: value for name, value in user.items() if name != "arn"}), "'arn' is a required property")
    has(problems({**user, "groups": [0]}), ".groups[]: 0 is not of type 'string'")
    has(problems({**user, "state": "asleep"}), "'asleep' is not one of")
    has(problems(user, status=404), "'error' is a required property")
    has(problems(user, path=f"{PREFIX}shoes"), "is not described")
    equal(problems({}, version="0.9.0"), "", "a response of another release")


def an_independent_validator_accepts_it(world: World) -> None:
    validator = os.path.join(pypi.environment("openapi-validator", [VALIDATOR]), "openapi-spec-validator")
    file = Path(world.base, "openapi.json")
    description = json.loads(world.up(world.dirs(1)).http("/openapi.json")[1])
    file.write_text(json.dumps(description))
    run([validator, "--schema", "3.1", file], None)
    description["components"]["schemas"]["Error"]["type"] = "mistake"
    file.write_text(json.dumps(description))
    run([validator, "--schema", "3.1", file], None, status=1)


def cluster_walk(cluster: Cluster, world: World) -> None:
    api = Api(int(cluster.admin.rpartition(":")[2]), cluster.s3())
    api.fill("photos")
    route_walk.reports(api)
    route_walk.cluster_routes(api, cluster)
    route_walk.retirement(api, cluster, world)
    api.post("recovery/finish", access_reviewed=True)
    api.post("metadata/salvage")
    api.post("ca/rotate")


def every_route_is_called(world: World) -> None:
    server = world.up(world.dirs(3), "--audit-file", os.path.join(world.base, "audit.json"))
    remote, primary, standby = (world.up(world.dirs(1, first=first)) for first in (4, 5, 6))
    api = api_of(server)
    api.fill("photos")
    for walk in (route_walk.buckets, route_walk.jobs_and_usage, route_walk.identities, route_walk.imported_users, route_walk.providers,
                 route_walk.kms, route_walk.events, route_walk.reports):
        walk(api)
    api.add_remote("far", remote)
    route_walk.migrations(api, api_of(remote))
    route_walk.remotes(api, api_of(remote))
    api.post("compat", compat="minio-exact")
    api_of(primary).add_remote("far", standby)
    api_of(standby).add_remote("near", primary)
    route_walk.sites(api_of(primary), api_of(standby))
    with_cluster(lambda cluster: cluster_walk(cluster, world), nodes=4, gateways=1)

    paths = admin_responses.description()["paths"]
    described = {f"{method.upper()} {path.removeprefix(PREFIX)}" for path in paths for method in paths[path]}
    equal(sorted(described - route_walk.called), sorted(ELSEWHERE), "routes that tests/admin_api/route_walk.py does not call")
    equal(set(ELSEWHERE.values()) - {suite.name for suite in catalog.suites()}, set(), "suites that do not exist")


if __name__ == "__main__":
    run_cases("openapi", {case.__name__: case for case in (the_description_is_served, a_response_that_differs_is_noticed,
                                                           an_independent_validator_accepts_it, every_route_is_called)})
