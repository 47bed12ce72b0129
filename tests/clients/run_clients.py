#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Real S3 clients against a server of their own, on free ports, fresh directories and random keys.

    tests/clients/run_clients.py [--cluster] [--list | NAME...]      NAME as in client_NAME.py; default: those of ORDER

--cluster: each against separate roles of its own instead, with two gateways behind haproxy as deploy/haproxy sets it up; client
`gateways` is for that only.

Each client_NAME.py has run(server, counter), and where it needs them SERVER_ARGS (options), ALONE_ARGS (more of them, without a
cluster), VOTERS (of a cluster) and TLS (https, and no cluster). Debian's own
python3 runs this, because Debian's boto3 belongs to it. CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import importlib
import sys

from tests.harness.balanced import haproxy
from tests.harness.cluster_store import Machines
from tests.harness.counter import Counter, choose, equal
from tests.harness.form import Form, chosen_form
from tests.harness.roles_store import Roles
from tests.harness.server import Server
from tests.harness.tls_server import TlsServer

ORDER = ["smoke", "bad_input", "auth_matrix", "random_requests", "boto3", "boto3_defaults", "boto3_newest", "botocore_current",
         "awscli", "awscli_current", "awscli_features", "js", "s3cmd", "rclone", "rclone_current", "restic", "git_annex", "delta",
         "duckdb", "litestream", "mc", "minio_go", "minio_js", "docker_registry", "fog", "libs3",
         "ansible", "opaque_etags", "encryption"]
ON_REQUEST = ["pyspark", "opentofu", "tofu_aws", "minio_go_tls", "tofu_encryption", "hadoop"]  # large downloads and long builds


def store_for(module, form):
    args, alone = getattr(module, "SERVER_ARGS", []), getattr(module, "ALONE_ARGS", [])
    if getattr(module, "TLS", False):
        return TlsServer(args=args + alone)
    if form is Form.SERVER:
        return Server(args=args + alone)
    if form is Form.CLUSTER:
        return Machines(args=args, balanced=True)
    return Roles(voters=getattr(module, "VOTERS", 1), args=args, balanced=True)


def main():
    names = sys.argv[1:]
    cluster = "--cluster" in names
    form = Form.ROLES if cluster else chosen_form()
    usual = (["gateways"] if cluster else []) + ORDER
    names = choose(usual + ON_REQUEST, [name for name in names if name != "--cluster"] or usual)
    suite = "clients behind haproxy" if cluster else "clients"
    counter = Counter(suite)
    if cluster and not counter.case("haproxy: installed", haproxy):
        counter.finish()
    for name in names:
        module = importlib.import_module("tests.clients.client_" + name)
        print(f"-- {name}", flush=True)

        def one(module=module, name=name):
            with store_for(module, form) as server:
                module.run(server, counter)
                if not server.alive():
                    raise AssertionError(f"the server ended by itself:\n{server.log_tail()}")
                counter.case(f"{name}: the server ends with 0 on SIGTERM", lambda: equal(server.stop(), 0, "status"))
        before = counter.failed
        try:
            one()
        except Exception as error:
            counter.fail(name, error)
        if counter.failed > before:
            print(f"-- {name}: {counter.failed - before} failed", flush=True)
    counter.finish()


main()
