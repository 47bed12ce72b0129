"""minio/warp, a load generator that is nobody's own here: runs one benchmark and says what each of its requests took."""
import datetime
import os
import subprocess
import tempfile

from tests.harness import gomod

VERSION = "v1.3.1"
BUCKET = "bench"
SECONDS_MAX = 180  # of one benchmark, its preparation included


def install():
    return gomod.build("warp", "github.com/minio/warp", VERSION)


class Result:
    """The requests of the kinds that were measured; what warp sent to prepare is not among them. Times in seconds."""

    def __init__(self, lines, kinds):
        names = next(lines).rstrip("\n").split("\t")
        self.durations, self.objects, self.bytes, self.failed, self.failure = [], 0, 0, 0, ""
        self.start, self.end = None, None
        for line in lines:
            if line.startswith("#"):
                continue
            op = dict(zip(names, line.rstrip("\n").split("\t")))
            if op["op"] not in kinds:
                continue
            self.start = min(self.start or op["start"], op["start"])
            self.end = max(self.end or op["end"], op["end"])
            if op["error"]:
                self.failed, self.failure = self.failed + 1, op["error"]
                continue
            self.durations.append(int(op["duration_ns"]) / 1e9)
            self.objects += int(op["n_objects"])
            self.bytes += int(op["bytes"])
        if not self.durations:
            raise RuntimeError(f"no {'/'.join(kinds)} succeeded: {self.failure}")
        self.durations.sort()
        self.start, self.end = (datetime.datetime.fromisoformat(t).timestamp() for t in (self.start, self.end))
        self.seconds = self.end - self.start

    def percentile(self, percent):
        return self.durations[min(len(self.durations) - 1, len(self.durations) * percent // 100)]


def run(server, verb, arguments, seconds):
    """Bodies are signed as minio-go signs them over http: in chunks, each with a signature of its own."""
    with tempfile.TemporaryDirectory() as folder:
        data = os.path.join(folder, "requests")
        command = [install(), verb, "--host", f"127.0.0.1:{server.port}", "--access-key", server.access, "--secret-key", server.secret,
                   "--region", "us-east-1", "--lookup", "path", "--bucket", BUCKET, "--noclear", "--duration", f"{seconds}s",
                   "--no-color", "--full", "--benchdata", data, *(["--tls"] if server.https else []), *arguments]
        done = subprocess.run(command, env=server.client_environment(), capture_output=True, text=True, cwd=folder, errors="replace",
                              timeout=SECONDS_MAX)
        if done.returncode != 0 or not os.path.exists(data + ".csv.zst"):
            raise RuntimeError(f"warp {verb} {' '.join(arguments)}: status {done.returncode}\n{(done.stdout + done.stderr)[-2000:]}")
        with subprocess.Popen(["zstd", "-dcq", data + ".csv.zst"], stdout=subprocess.PIPE, text=True) as text:
            return Result(text.stdout, (verb.upper(),))
