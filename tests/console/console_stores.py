"""The test suites' real server and real cluster, with what a browser case needs from either."""
import json

from tests.cluster.cluster import Cluster
from tests.harness.counter import true
from tests.harness.loopback_machines import KEYS, LoopbackMachines
from tests.harness.s3http import S3
from tests.harness.server import Server


class Store:
    def admin(self, method, route, body=None, query=""):
        """Calls /admin/v1/ROUTE as root."""
        host, port = self.admin_address.split(":")
        client = S3(host, int(port), *self.root_keys)
        response = client.request(method, f"/admin/v1/{route}", query, b"" if body is None else json.dumps(body).encode())
        client.close()
        true(response.status < 300, f"{method} {route}: {response.status} {response.body}")
        return json.loads(response.body)


class ServerStore(Server, Store):
    def __init__(self, **options):
        super().__init__(**options)
        self.root_keys = self.access, self.secret
        self.admin_address = f"127.0.0.1:{self.admin_port}"
        self.console_url = f"http://{self.admin_address}/"


class MachinesStore(LoopbackMachines, Store):
    def __init__(self, world, count, *options):
        super().__init__(world, count, *options)
        self.root_keys, self.admin_address = KEYS, self.admins[0]
        self.console_url = f"http://{self.admin_address}/"


class ClusterStore(Cluster, Store):
    def __init__(self, nodes=3, disks=1, gateways=1, **options):
        super().__init__(nodes=nodes, disks=disks, gateways=gateways, **options)
        self.root_keys = self.shown["access_key"], self.shown["secret_key"]
        self.admin_address = self.shown["admin"].split(",")[0]
        self.gateway = next(process for process in self.state()["processes"] if process["role"] == "gateway")
        self.console_url = f"http://{self.gateway['admin']}/"
