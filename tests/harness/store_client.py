"""What a test does with any running store: S3 requests, commands, admin requests, metrics, and waiting for a status."""
import contextlib
import functools
import json
import os
import re
import urllib.error
import urllib.request

from tests.harness.counter import true
from tests.harness.s3http import S3
from tests.harness.waiting import PATIENCE_SECONDS, until


class ServerFailed(AssertionError):
    """A process did not start or stop, or a command ended with an unexpected status."""


def http(url, method="GET", context=None, timeout=120):
    """The status and text of an unsigned request, which bypasses any proxy of the environment."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
    try:
        with opener.open(urllib.request.Request(url, method=method), timeout=timeout) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def read_metric(admin, name, path="/metrics"):
    """The sum over its labels."""
    status, text = http(f"http://{admin}{path}", timeout=60)
    if status != 200:
        raise OSError(f"{admin} answers {path} with {status}: {text[:200]}")
    values = re.findall(rf"^{name}(?:{{.*}})? (\d+)", text, re.M)
    if not values:
        raise KeyError(name)
    return sum(map(int, values))


def port_of(address):
    return int(address.rpartition(":")[2])


def client_environment(base, url, access, secret):
    """For child processes that are S3 clients: keys, region and an empty home."""
    home = os.path.join(base, "home")
    os.makedirs(home, exist_ok=True)
    env = {k: v for k, v in os.environ.items() if not k.startswith(("AWS_", "CAIRN_", "MINIO_", "RCLONE_", "RESTIC_"))
           and k.lower() not in ("http_proxy", "https_proxy", "all_proxy")}
    env.update(HOME=home, AWS_ACCESS_KEY_ID=access, AWS_SECRET_ACCESS_KEY=secret,
               AWS_DEFAULT_REGION="us-east-1", AWS_REGION="us-east-1", AWS_EC2_METADATA_DISABLED="true",
               AWS_PAGER="", CAIRN_ACCESS_KEY=access, CAIRN_SECRET_KEY=secret,
               CAIRN_ENDPOINT=url, NO_PROXY="127.0.0.1,localhost", no_proxy="127.0.0.1,localhost",
               PYTHONDONTWRITEBYTECODE="1")
    return env


class StoreClient:
    """A subclass provides `world`, root's `access` and `secret`, and the S3 `port` and the `admin_port` on `host`."""

    host, scheme, context = "127.0.0.1", "http", None
    timeout = 300  # Seconds for a command. None leaves it to the case's limit, for commands whose time grows with the data.

    @property
    def keys(self):
        return self.access, self.secret

    @keys.setter
    def keys(self, keys):
        self.access, self.secret = keys

    @property
    def key_variables(self):
        return {"CAIRN_ACCESS_KEY": self.access, "CAIRN_SECRET_KEY": self.secret}

    @property
    def url(self):
        return f"{self.scheme}://{self.host}:{self.port}"

    @property
    def admin(self):
        """The addresses for --admin, separated by commas."""
        return f"{self.host}:{self.admin_port}"

    @property
    def gateway_addresses(self):
        """The S3 address of each process that serves requests."""
        return [f"{self.host}:{self.port}"]

    @property
    def gateway_admins(self):
        """The admin address of each of them, which has its metrics and the console."""
        return [self.admin]

    @functools.cached_property
    def console_url(self):
        return f"{self.scheme}://{self.gateway_admins[0]}/"

    def client_at(self, address, access=None, secret=None, timeout=60):
        return S3(address.rpartition(":")[0], port_of(address), access or self.access, secret or self.secret, timeout=timeout)

    def s3(self, access=None, secret=None, timeout=60):
        return self.client_at(f"{self.host}:{self.port}", access, secret, timeout)

    def gateway_s3(self, number, timeout=60):
        """A client of one gateway, past any balancer."""
        return self.client_at(self.gateway_addresses[number], timeout=timeout)

    def client_environment(self):
        return client_environment(self.world.base, self.url, *self.keys)

    def admin_words(self):
        return ["--admin", self.admin]

    def attempt(self, *words, env=None, **options):
        """Runs a command as root, and returns the finished process whatever its exit status."""
        return self.world.cairn(*map(str, words), *self.admin_words(), env={**self.key_variables, **(env or {})}, timeout=self.timeout,
                                **options)

    def run(self, *words, status=0, **options):
        """Like attempt(), but the command must end with this status, unless that is None."""
        done = self.attempt(*words, **options)
        if status not in (None, done.returncode):
            raise ServerFailed(f"cairn {' '.join(map(str, words))}: status {done.returncode}, not {status}: {done.stdout}{done.stderr}")
        return done

    def ask(self, *words, **options):
        """What the command prints with --json, parsed."""
        return json.loads(self.run(*words, "--json", **options).stdout)

    def output(self, *words, status=0):
        """The standard output of a command that succeeds, or the standard error of one that must fail."""
        done = self.run(*words, status=status)
        return done.stdout if status == 0 else done.stderr

    def text(self, *words, status=0):
        """Both outputs together."""
        done = self.run(*words, status=status)
        return done.stdout + done.stderr

    def cli(self, *words, env=None, json_wanted=True):
        """The exit status, the standard output (parsed, if it is JSON) and the standard error."""
        done = self.attempt(*words, *(["--json"] if json_wanted else []), env=env)
        return done.returncode, json.loads(done.stdout) if json_wanted and done.returncode == 0 else done.stdout, done.stderr

    def http(self, path, method="GET", timeout=120):
        """The status and text of an unsigned request to the first gateway's admin port."""
        return http(f"{self.scheme}://{self.gateway_admins[0]}{path}", method, self.context, timeout)

    def admin_request(self, method, route, body=None, query=""):
        """Calls /admin/v1/ROUTE as root, and returns the parsed response."""
        with contextlib.closing(self.client_at(self.admin.split(",")[0])) as client:
            response = client.request(method, f"/admin/v1/{route}", query, b"" if body is None else json.dumps(body).encode())
        true(response.status < 300, f"{method} {route}: {response.status} {response.body}")
        return json.loads(response.body)

    def metric(self, name):
        """The sum over its labels and over the gateways."""
        return sum(read_metric(admin, name) for admin in self.gateway_admins)

    def metric_pages(self):
        """The address and path of everything that Prometheus must scrape."""
        return [(admin, "/metrics") for admin in self.gateway_admins]

    def all_metrics(self):
        """The text of all those pages, as root sees it."""
        return "".join(self.client_at(admin).request("GET", path).body.decode() for admin, path in self.metric_pages())

    def metric_or(self, name, otherwise):
        try:
            return self.metric(name)
        except (OSError, KeyError):
            return otherwise

    def status(self):
        return self.ask("status")

    def wait_status(self, what, wanted, seconds=PATIENCE_SECONDS):
        """Returns the first status for which wanted(status) is true."""
        def reached():
            status = self.status()
            return wanted(status) and status
        return until(lambda: f"{what}: {json.dumps(self.status())[:3000]}", reached, seconds)

    def wait_repaired(self, seconds=300):
        return self.wait_status("repaired", lambda status: status["degraded_stripes"] == status.get("metadata_replicas_behind", 0) == 0,
                                seconds)
