#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Runs deploy/compose-cluster with `docker compose` against podman, and restarts its nodes under a load that never retries.

    tests/packages/compose_cluster_test.py        (CAIRN_IMAGE=FILE takes an image that is there)

No image is pulled: Cairn's comes from `make image`, and the proxy's is made of this machine's HAProxy.
"""
import concurrent.futures
import contextlib
import ctypes
import os
import random
import re
import shutil
import subprocess
import tempfile
import threading
from collections.abc import Iterator
from pathlib import Path

from tests.harness.counter import Counter, equal, true
from tests.harness.s3http import S3
from tests.harness.waiting import until
from tests.packages.compose_test import Engine, need_privileges
from tests.packages.dist_world import BUILD_SECONDS, OBJECT_BYTES, ROOT, run

KEYS = ("composetest", "a-long-secret-for-the-compose-test")
NODES = ("node1", "node2", "node3", "node4")
CLONE_NEWNET = 0x40000000


def prepare(engine: Engine) -> None:
    shutil.copytree(ROOT / "deploy/compose-cluster", engine.clone)
    (engine.clone / ".env").write_text(f"CAIRN_ROOT_ACCESS_KEY={KEYS[0]}\nCAIRN_ROOT_SECRET_KEY={KEYS[1]}\n")
    image = os.environ.get("CAIRN_IMAGE") or ROOT / run("tools/dev/dist/dist.py", "image", cwd=ROOT, timeout=BUILD_SECONDS).strip()
    engine.run("podman", "load", "--input", image)
    proxy, program = engine.folder / "proxy.tar", "/usr/sbin/haproxy"
    libraries = re.findall(r"/\S+", run("ldd", program))
    run("tar", "--dereference", "-cf", proxy, program, *libraries)
    folders = ":".join(sorted({os.path.dirname(path) for path in libraries}))  # A newer GCC keeps its own outside the default ones.
    [name] = re.findall(r"haproxy:\S+", engine.compose("config", "--images"))
    engine.run("podman", "import", "--change=USER 99", f"--change=ENV LD_LIBRARY_PATH={folders}",
               f'--change=CMD ["{program}", "-W", "-db", "-f", "/usr/local/etc/haproxy"]', proxy, name)


def wait_healthy(engine: Engine, *nodes: str) -> None:
    for node in nodes:
        check = ["podman", "healthcheck", "run", f"cairn-cluster-{node}-1"]
        until(lambda: engine.compose("logs", "--tail=10"),
              lambda check=check: subprocess.run(check, env=engine.environment, capture_output=True, check=False).returncode == 0)
    engine.compose("exec", "-T", nodes[0], "cairn", "status", "--wait=3m", "--spread")


@contextlib.contextmanager
def logs_on_failure(engine: Engine) -> Iterator[None]:
    try:
        yield
    except AssertionError:
        print(engine.compose("ps", "--all"), engine.compose("logs", "--tail=40"), flush=True)
        raise


def write_and_read(engine: Engine, size: int, done: threading.Event) -> int:
    """Moves its thread into the engine's network. Returns the number of requests."""
    with open(f"/run/netns/{engine.network}", "rb") as network:
        equal(ctypes.CDLL(None).setns(network.fileno(), CLONE_NEWNET), 0, "setns")
    s3, key, count = S3("127.0.0.1", 9000, *KEYS), f"a b//ü+{size}", 0
    s3.connect()
    connection = s3.sock
    while not done.wait(0.1):
        body = random.randbytes(size)
        answer = s3.put("bucket", key, body)
        true(answer.status == 200, f"PUT of {size} bytes: {answer}")
        answer = s3.get("bucket", key)
        true(answer.status == 200 and answer.body == body, f"GET of {size} bytes: {answer}")
        count += 2
    true(s3.sock is connection, "the client had to connect again")
    return count


def restart_under_load(engine: Engine) -> None:
    done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(len(OBJECT_BYTES)) as pool:
        clients = [pool.submit(write_and_read, engine, size, done) for size in OBJECT_BYTES]
        try:
            for node in NODES:
                engine.compose("stop", node)
                equal(engine.run("podman", "inspect", "--format={{.State.ExitCode}}", f"cairn-cluster-{node}-1"), "0\n", "exit status")
                engine.compose("start", node)
                wait_healthy(engine, node)
        finally:
            done.set()
    print(f"    {sum(client.result() for client in clients)} requests", flush=True)


def serves_through_restarts(engine: Engine) -> None:
    need_privileges()
    prepare(engine)
    keys = ":".join(KEYS)
    with engine.serving(), logs_on_failure(engine):
        engine.compose("up", "--detach")
        wait_healthy(engine, *NODES)
        engine.s3(keys, "bucket", "-X", "PUT", "--retry", "5")
        engine.s3(keys, "bucket/key", "-X", "PUT", "-H", "Content-Type: text/plain", "--data-binary", "kept")
        restart_under_load(engine)
        true("<html" in engine.run(*engine.enter, "curl", "-fsSL", "-H", "Accept: text/html", "http://127.0.0.1:9001/"), "the console")
        engine.compose("down")
        engine.compose("up", "--detach")
        wait_healthy(engine, *NODES)
        equal(engine.s3(keys, "bucket/key", "--retry", "5"), "kept")


def main() -> None:
    counter = Counter("compose_cluster")
    with tempfile.TemporaryDirectory(dir="/tmp") as folder:  # podman limits the length of its paths
        engine = Engine(Path(folder))
        counter.case("the cluster serves through restarts", serves_through_restarts, engine)
        engine.unmount()
    counter.finish()


if __name__ == "__main__":
    main()
