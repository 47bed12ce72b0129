"""A server with a user's shell in front of it, and mocks of a faulty network and of a webhook, for the tests of object commands."""
import base64
import contextlib
import hashlib
import http.client
import http.server
import json
import os
import pty
import random
import shlex
import subprocess
import threading
import urllib.parse
from pathlib import Path

from tests.harness.any_store import any_store
from tests.harness.paths import binary
from tests.harness.server_world import equal, has, true
from tests.harness.waiting import PATIENCE_SECONDS

PART = 5 << 20
LARGE = random.Random(40).randbytes(2 * PART + 17)
AWKWARD = ["a b+c%20?#&<é>", "-rf", "deep/er/\x1b[2J\n", " space ", "star*", "back\\slash", "${x}", "quote'\"", "\uffff"]


class Shell:
    """Runs commands in an empty folder, against a new server that has the bucket `box`."""

    def __init__(self, world, *server_options):
        scheme = "https" if "--tls-cert" in server_options else "http"
        self.up = any_store(world, *server_options) if scheme == "http" else world.up(world.dirs(1), *server_options)
        self.s3 = self.up.s3()
        self.home = Path(world.base, "work")
        self.home.mkdir()
        self.env = world.environment({
            "CAIRN_ACCESS_KEY": self.up.access, "CAIRN_SECRET_KEY": self.up.secret,
            "CAIRN_ENDPOINT": f"{scheme}://127.0.0.1:{self.up.port}", "CAIRN_ADMIN": f"{scheme}://127.0.0.1:{self.up.admin_port}",
            "PATH": os.path.dirname(binary()) + os.pathsep + os.environ["PATH"]})
        if scheme == "https":
            self.env["CAIRN_CA"] = server_options[server_options.index("--tls-cert") + 1]
        self.run("cairn bucket create box")

    def run(self, line, code=0, says=(), user=None, seconds=PATIENCE_SECONDS):
        """Returns standard output. `says` must be in standard error. `user` is an answer that has keys."""
        keys = {"CAIRN_ACCESS_KEY": user["access_key"], "CAIRN_SECRET_KEY": user["secret_key"]} if user else {}
        done = subprocess.run(["bash", "-eo", "pipefail", "-c", line], env=self.env | keys, cwd=self.home, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=seconds, check=False)
        equal(done.returncode, code, f"{line}: {done.stderr}")
        has(done.stderr, says, line)
        return done.stdout

    def json(self, line, *args, **more):
        return json.loads(self.run(line + " --json", *args, **more))

    def start(self, line, **streams):
        """The test runner may ignore signals, which a command would inherit."""
        return subprocess.Popen(["env", "--default-signal", *shlex.split(line)], env=self.env, cwd=self.home, **streams)

    def on_terminal(self, line, reply=lambda: "y", code=0):
        """Returns the screen. reply() answers each question."""
        ours, theirs = pty.openpty()
        process = self.start(shlex.join(["bash", "-eo", "pipefail", "-c", line]), stdin=theirs, stdout=theirs, stderr=theirs)
        os.close(theirs)
        screen = b""
        with contextlib.suppress(OSError):  # EIO: the command has closed the terminal
            while chunk := os.read(ours, 65536):
                screen += chunk
                if screen.endswith(b"[y/N] "):
                    os.write(ours, reply().encode() + b"\n")
        equal(process.wait(PATIENCE_SECONDS), code, f"{line}: {screen}")
        os.close(ours)
        return screen.decode()

    def type_blocks(self, examples):
        """Runs examples of the manual, and returns the screen."""
        return "".join(map(self.on_terminal, examples))

    def write(self, name, data=b"x"):
        path = self.home / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(data)
        return path

    def files(self):
        return sorted(str(path.relative_to(self.home)) for path in self.home.rglob("*") if path.is_file())

    def put(self, *keys, data=b"x"):
        for key in keys:
            equal(self.s3.put("box", key, data).status, 200, f"PUT {key!r}")

    def keys(self, arguments="-r box"):
        return [entry["key"] for entry in self.json(f"cairn ls {arguments}")["entries"]]

    def store(self, place, objects, headers=None):
        """`place` is BUCKET/ or BUCKET/FOLDER/."""
        bucket, folder = place.split("/", 1)
        for name, data in objects.items():
            equal(self.s3.put(bucket, folder + name, data, headers).status, 200, f"PUT {name!r}")

    def contents(self, place):
        bucket, folder = place.split("/", 1)
        listing = self.s3.request("GET", f"/{bucket}", f"list-type=2&encoding-type=url&prefix={urllib.parse.quote(folder, '')}")
        equal((listing.status, listing.value("IsTruncated")), (200, "false"), "ListObjectsV2")
        return {key[len(folder):]: self.s3.get(bucket, key).body for key in map(urllib.parse.unquote_plus, listing.values("Key"))}

    def uploads(self):
        answer = self.s3.request("GET", "/box", "uploads")
        equal(answer.status, 200, "ListMultipartUploads")
        return answer.values("UploadId")


def digest(name, data):
    return base64.b64encode(hashlib.new(name, data).digest()).decode()


def configure(sh, path, setting, document, headers=None):
    body = document.encode()
    answer = sh.s3.request("PUT", path, setting, body, {"content-md5": digest("md5", body), **(headers or {})})
    true(answer.status in (200, 204), f"PUT {setting}: {answer.body}")


def as_each_role(sh):
    """Gives the shell the keys of root, of a tenant, and of a user with one folder in turn. Yields two empty places of each."""
    acme = sh.json("cairn account create acme")
    sh.run("cairn bucket create box2")
    sh.run("cairn bucket create acme1; cairn bucket create acme2; cairn bucket create team1; cairn bucket create team2", user=acme)
    ann = sh.json("cairn bucket allow team1 --user ann --prefix home/ann --read --write")
    sh.run("cairn bucket allow team2 --user ann --prefix shared --read --write")
    root = {"access_key": sh.up.access, "secret_key": sh.up.secret}
    for user, first, second in ((root, "box/", "box2/"), (acme, "acme1/", "acme2/"), (ann, "team1/home/ann/", "team2/shared/")):
        sh.env |= {"CAIRN_ACCESS_KEY": user["access_key"], "CAIRN_SECRET_KEY": user["secret_key"]}
        sh.s3 = sh.up.s3(user["access_key"], user["secret_key"])
        yield first, second


def serve(handle):
    """Returns the URL of a mock server. handle(request) gives status, headers and body; the request's body is in request.body."""
    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def answer(self):
            length = int(self.headers.get("Content-Length", 0))
            self.close_connection = True
            with contextlib.suppress(ConnectionError):  # the command may have been interrupted
                self.body = self.rfile.read(length)
                if len(self.body) < length:
                    return
                status, headers, body = handle(self)
                self.send_response_only(status)
                for name, value in {"content-length": len(body), **headers, "connection": "close"}.items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(body)

        do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = answer

    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return f"http://127.0.0.1:{server.server_port}"


def relay(shell, before=lambda request: None, after=lambda request, headers, body: body):
    """Returns the option that sends a command through a mock network. before() may change the request, or return an answer itself."""
    def handle(request):
        if answer := before(request):
            return answer
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", shell.up.port)) as link:
            link.request(request.command, request.path, request.body, {k: v for k, v in request.headers.items() if k != "Expect"})
            answer = link.getresponse()
            headers = {name.lower(): value for name, value in answer.getheaders() if name.lower() != "transfer-encoding"}
            return answer.status, headers, after(request, headers, answer.read())
    return f"--endpoint {serve(handle)}"
