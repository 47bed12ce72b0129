#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The container image: built, unpacked as an engine does, and run by runc: any user id, volumes, health, the end.

    tests/packages/image_test.py [CASE...]        (leaves the image in build/image; CAIRN_IMAGE=FILE takes one that is there)

Each container has a network of its own, so no port is taken from anybody, and a root that cannot be written.
"""
import json
import os
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

from tests.harness.counter import Counter, NeedsPrivilege, Skip, choose
from tests.harness.manual import section
from tests.harness.tls_server import TlsServer
from tests.harness.waiting import until

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
START_S = 60
STOP_S = 60
KEYS = ("CAIRN_ROOT_ACCESS_KEY=imagetest", "CAIRN_ROOT_SECRET_KEY=imagetestsecret")
MINIO_KEYS = ("MINIO_ROOT_USER=imagetest", "MINIO_ROOT_PASSWORD=imagetestsecret", "MC_CONFIG_DIR=/dev/shm/mc",
              "CAIRN_ACCESS_KEY=imagetest", "CAIRN_SECRET_KEY=imagetestsecret")


def run(*argv, **more):
    return subprocess.run(argv, capture_output=True, text=True, cwd=ROOT, **more)


class Container:
    """One that runs in the background; its output goes into a file."""

    def __init__(self, image, volume, user=(0, 0), arguments=None, env=KEYS, script=None):
        self.name = f"cairn-image-test-{os.getpid()}-{image.count}"
        image.count += 1
        with open(os.path.join(image.bundle, "config.json"), encoding="utf-8") as f:
            config = json.load(f)
        process = config["process"]
        process["terminal"] = False
        process["user"] = {"uid": user[0], "gid": user[1]}
        process["env"] += env
        if arguments is not None:
            process["args"] = image.settings["Entrypoint"] + arguments
        if script is not None:
            process["args"] = ["sh", "-ec", script]
        config["root"]["readonly"] = True
        config["mounts"] = [mount for mount in config["mounts"] if mount["destination"] != "/data"]
        config["mounts"].append({"destination": "/data", "source": volume, "type": "bind", "options": ["rbind", "rw"]})
        self.bundle = tempfile.mkdtemp(dir=image.base)
        config["root"]["path"] = os.path.join(image.bundle, "rootfs")
        with open(os.path.join(self.bundle, "config.json"), "w", encoding="utf-8") as f:
            json.dump(config, f)
        self.log = os.path.join(self.bundle, "log")
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(["runc", "run", "--bundle", self.bundle, self.name], stdin=subprocess.DEVNULL,
                                            stdout=log, stderr=log)

    def output(self):
        with open(self.log, encoding="utf-8", errors="replace") as f:
            return f.read()

    def run(self, *argv):
        return run("runc", "exec", self.name, *argv)

    def wait_healthy(self):
        until(self.output, lambda: self.process.poll() is not None or self.run("cairn-healthcheck").returncode == 0, START_S)
        assert self.process.returncode is None, self.output()

    def s3(self, method, path, *more):
        done = self.run("curl", "-fsS", "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", "imagetest:imagetestsecret",
                        "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", "-X", method,
                        f"http://127.0.0.2:9000/{path}", *more)  # an address that is served only where all are
        assert done.returncode == 0, f"{method} {path}: {done.stderr}{self.output()}"
        return done.stdout

    def stop(self):
        """As `docker stop` does; the exit status."""
        run("runc", "kill", self.name, "TERM")
        return self.process.wait(STOP_S)

    def remove(self):
        if self.process.poll() is None:
            run("runc", "kill", self.name, "KILL")
            self.process.wait(STOP_S)
        run("runc", "delete", "--force", self.name)


def keep_first_architecture(layout):
    """umoci cannot choose among those of `make dist`."""
    with open(os.path.join(layout, "index.json"), encoding="utf-8") as f:
        index = json.load(f)
    top = index["manifests"][0]
    with open(os.path.join(layout, "blobs", *top["digest"].split(":")), encoding="utf-8") as f:
        top.update(json.load(f).get("manifests", [top])[0])
    with open(os.path.join(layout, "index.json"), "w", encoding="utf-8") as f:
        json.dump(index, f)


class Image:
    """The built file, unpacked into a bundle as engines do it."""

    def __init__(self, path, base):
        self.base, self.count = base, 0
        layout = os.path.join(base, "layout")
        with tarfile.open(path) as tar:
            tar.extractall(layout)
        with open(os.path.join(layout, "manifest.json"), encoding="utf-8") as f:
            listed = json.load(f)[0]
        with open(os.path.join(layout, listed["Config"]), encoding="utf-8") as f:
            self.settings = json.load(f)["config"]
        keep_first_architecture(layout)
        self.bundle = os.path.join(base, "bundle")
        done = run("umoci", "unpack", "--image", f"{layout}:{listed['RepoTags'][0].split(':')[1]}", self.bundle)
        assert done.returncode == 0, done.stderr

    def volume(self, owner=(0, 0), mode=0o755):
        path = tempfile.mkdtemp(dir=self.base)
        os.chown(path, *owner)
        os.chmod(path, mode)
        return path

    def start(self, *arguments, **more):
        return Container(self, *arguments, **more)


def one_start(image, volume, work, **more):
    """A whole life: healthy, the work, an end with 0."""
    container = image.start(volume, **more)
    try:
        container.wait_healthy()
        result = work(container)
        status = container.stop()
        assert status == 0, f"ended with {status}: {container.output()}"
        return result
    finally:
        container.remove()


def serves_as_root(image):
    volume = image.volume()

    def write(container):
        container.s3("PUT", "bucket")
        container.s3("PUT", "bucket/key", "-H", "Content-Type: text/plain", "--data-binary", "kept")
        assert container.run("mc", "ready", "local").returncode == 0
        assert container.run("curl", "-fs", "http://127.0.0.2:9001/metrics").returncode != 0, "metrics without a signature"

    one_start(image, volume, write)
    assert one_start(image, volume, lambda container: container.s3("GET", "bucket/key")) == "kept"


def serves_as_any_user(image):
    """One that the image does not know, on a new volume, which has the mode of the image's own folder."""
    mode = os.stat(os.path.join(image.bundle, "rootfs", "data")).st_mode & 0o7777
    one_start(image, image.volume(mode=mode), lambda container: container.s3("PUT", "bucket"), user=(1234567, 0))


def names_the_owner_of_a_volume(image):
    for mode in (0o755, 0o700):
        container = image.start(image.volume((4242, 4242), mode), user=(1234, 1234))
        try:
            assert container.process.wait(START_S) == 1, container.output()
            for words in ("'/data' belongs to user 4242", "`chown -R 1234 /data`"):
                assert words in container.output(), container.output()
        finally:
            container.remove()


def is_unhealthy_where_nothing_serves(image):
    container = image.start(image.volume(), arguments=["bench", "--help"])
    try:
        assert container.process.wait(START_S) == 0 and "Usage: cairn bench" in container.output(), container.output()
    finally:
        container.remove()
    check = run("chroot", os.path.join(image.bundle, "rootfs"), "cairn-healthcheck")
    assert check.returncode == 1 and "not ready" in check.stdout, check


def takes_the_command_of_minio(image):
    """deploy/compose.yaml, whose lines are those that people have."""
    with open(os.path.join(ROOT, "deploy", "compose.yaml"), encoding="utf-8") as f:
        text = f.read()
    command = re.search(r"^ *command: (.*)$", text, re.M).group(1).replace('"', "").split()
    def work(container):
        container.s3("PUT", "bucket")
        for check in (("mc", "ready", "local"), ("curl", "-f", "http://localhost:9000/minio/health/live")):  # both are in use
            done = container.run(*check)
            assert done.returncode == 0, f"{check}: {done.stderr}"

    one_start(image, image.volume(), work, arguments=command,
              env=["MINIO_ROOT_USER=imagetest", "MINIO_ROOT_PASSWORD=imagetestsecret"])


def runs_the_start_files_of_minio(image):
    """Each runs twice on its volume, and must leave the bucket `uploads`."""
    files = sorted(Path(ROOT, "tests/packages/start_files").glob("*.sh"))
    assert files
    for path, volume in [(path, image.volume()) for path in files] * 2:
        container = image.start(volume, env=MINIO_KEYS, script=path.read_text())
        try:
            container.wait_healthy()
            until(container.output, lambda container=container: "<Name>uploads<" in container.s3("GET", ""))
            assert json.loads(container.run("cairn", "status", "--json").stdout)["compat"] == "minio-exact", path
        finally:
            container.remove()


def moves_its_admin_port(image):
    """The shell stays process 1, so the health check has to look for the server."""
    container = image.start(image.volume(), env=MINIO_KEYS, script="cairn-entrypoint server --address :9001 /data & wait $!")
    try:
        container.wait_healthy()
        host = "[::1]" if container.run("cat", "/proc/net/if_inet6").stdout else "127.0.0.2"
        for url in (f"http://{host}:9001/minio/health/live", f"http://{host}:9002/readyz"):
            assert container.run("curl", "-f", url).returncode == 0, url
    finally:
        container.remove()


def runs_the_lines_of_init_containers(image):
    url = "http://127.0.0.1:9000"
    lines = f"""! mc mb s/one
        ! mc alias set s {url} imagetest wrong-secret
        mc config host add s {url} imagetest imagetestsecret --api S3v4
        mc ready s && mc mb s/one && mc mb -p s/one
        ! mc mb s/one s/two
        MC_HOST_e=http://imagetest:imagetestsecret@127.0.0.1:9000 mc version enable e/two
        cairn bucket show two | grep -i 'versioning.*enabled'
        mc mb --with-lock s/locked && cairn bucket show locked | grep -i 'versioning.*enabled'
        export CAIRN_REGION=eu-west-1; cairn cp /etc/group s3://one/k && cairn cp /etc/group s3://one/open/k
        ! curl -f -T /etc/group {url}/one/new
        mc anonymous set upload s/one && curl -f -T /etc/group {url}/one/new
        ! curl -f {url}/one/k
        mc anonymous set download s/one && curl -f {url}/one/k
        ! curl -f -T /etc/group {url}/one/k
        mc anonymous set none s/one && mc anonymous set download s/one/open && curl -f {url}/one/open/k
        ! mc anonymous set public s/one
        ! curl -f {url}/one/k
        ! curl -f {url}/one
        ! mc anonymous set download s/absent
        ! mc mb --unknown s/three
        ! mc mb s/three/folder
        ! mc rm -r --force s/one
        ! mc admin user add s ann anns-secret
        ! mc"""

    def work(container):
        for line in lines.splitlines():
            done = container.run("sh", "-c", line)
            assert done.returncode == 0, done

    one_start(image, image.volume(), work, arguments=["minio", "server", "/data"], env=[*MINIO_KEYS, "MINIO_REGION=eu-west-1"])


def ignores_a_proxy_for_loopback(image):
    """Docker copies its client's proxy settings into containers. Nothing listens at this proxy's address."""
    def work(container):
        for line in ("mc ready local", "mc alias set s http://localhost:9000 imagetest imagetestsecret && mc ready s && mc mb s/one"):
            done = container.run("sh", "-c", line)
            assert done.returncode == 0, done

    proxies = [f"{name}=http://127.0.0.1:9" for name in ("http_proxy", "https_proxy", "ALL_PROXY")]
    one_start(image, image.volume(), work, arguments=["minio", "server", "/data"], env=[*MINIO_KEYS, *proxies, "no_proxy=example.org"])


def runs_the_page_on_tests(image):
    page = section("docs/guides/clients.md") + section("docs/reference/clients.md")
    setup = re.search(r"- \|\n(.*?)```", page, re.S).group(1).replace("//s3:", "//127.0.0.1:")
    script = re.sub("# Run your tests.*", setup + "curl -f $AWS_ENDPOINT_URL/uploads", re.search(r"```sh\n(.*?)```", page, re.S).group(1))
    container = image.start(image.volume(), env=["TMPDIR=/data", "MC_CONFIG_DIR=/dev/shm/mc"], script=script)
    try:
        assert container.process.wait(START_S) == 0 and "<Name>uploads<" in container.output(), container.output()
    finally:
        container.remove()


def has_what_scripts_call(image):
    """The chart's scripts, `cairn support bundle` and `kubectl cp`, and the health check in bash that people use with MinIO."""
    script = """printf '"zone": "a"\\n' | cat | grep -F zone | head -n 1 | cut -d '"' -f 4; sleep 0
        timeout 60s bash -c ':>/dev/tcp/127.0.0.1/9000'
        cd /dev/shm
        CAIRN_ACCESS_KEY=imagetest CAIRN_SECRET_KEY=imagetestsecret TMPDIR=/dev/shm cairn support bundle
        tar -tzf ./*.tar.gz
        cairn version --verbose"""
    done = one_start(image, image.volume(), lambda container: container.run("sh", "-euc", script))
    assert done.returncode == 0 and done.stdout.startswith("a\n") and "not installed" not in done.stdout, done


def takes_another_authority(image):
    """As a Dockerfile that starts from the image adds one."""
    root = os.path.join(image.bundle, "rootfs")
    with TlsServer() as server:
        status = ["chroot", root, "cairn", "status", *server.admin_words()[:2]]
        env = {"PATH": "/usr/sbin:/usr/bin", "CAIRN_ACCESS_KEY": server.access, "CAIRN_SECRET_KEY": server.secret}
        assert run(*status, env=env).returncode == 1
        shutil.copy(server.cert, os.path.join(root, "usr/local/share/ca-certificates/own.crt"))
        for command in (["chroot", root, "update-ca-certificates"], status):
            done = run(*command, env=env)
            assert done.returncode == 0, done
    with open(os.path.join(root, "etc/ssl/certs/ca-certificates.crt"), encoding="ascii") as f:
        assert f.read().count("BEGIN CERTIFICATE") > 100, "the public authorities are gone"


def says_what_the_dockerfile_says(image):
    with open(os.path.join(ROOT, "deploy", "Dockerfile"), encoding="utf-8") as f:
        text = f.read()
    have = image.settings
    for line in (f"ENTRYPOINT {json.dumps(have['Entrypoint'])}", f"CMD {json.dumps(have['Cmd'])}", f"VOLUME {' '.join(have['Volumes'])}",
                 f"EXPOSE {' '.join(port.split('/')[0] for port in have['ExposedPorts'])}", f"STOPSIGNAL {have['StopSignal']}"):
        assert f"\n{line}\n" in text, f"deploy/Dockerfile has no line {line}"
    health = have["Healthcheck"]
    words = " ".join(f"--{name}={health[key] // 10**9}s" for name, key in (("interval", "Interval"), ("timeout", "Timeout"),
                                                                           ("start-period", "StartPeriod")))
    assert f"\nHEALTHCHECK {words} --retries={health['Retries']} CMD {json.dumps(health['Test'][1:])}\n" in text, words


CASES = (serves_as_root, serves_as_any_user, names_the_owner_of_a_volume, is_unhealthy_where_nothing_serves, takes_the_command_of_minio,
         says_what_the_dockerfile_says, has_what_scripts_call, takes_another_authority, runs_the_start_files_of_minio,
         moves_its_admin_port, runs_the_lines_of_init_containers, ignores_a_proxy_for_loopback, runs_the_page_on_tests)


def containers_run():
    if os.geteuid() != 0:
        raise NeedsPrivilege("only root can give a volume to another user")
    missing = [name for name in ("umoci", "runc") if shutil.which(name) is None]
    if missing:
        raise Skip(f"no {' and no '.join(missing)} here")
    with tempfile.TemporaryDirectory() as base:  # the smallest container: this machine's own programs
        for name in ("bin", "lib", "lib64"):
            os.symlink(f"usr/{name}", os.path.join(base, name))
        os.mkdir(os.path.join(base, "usr"))
        run("runc", "spec", "--bundle", base, check=True)
        path = os.path.join(base, "config.json")
        with open(path, encoding="utf-8") as f:
            config = json.load(f)
        config["process"] |= {"terminal": False, "args": ["true"]}
        config["root"]["path"] = base
        config["mounts"].append({"destination": "/usr", "source": "/usr", "type": "bind", "options": ["rbind", "ro"]})
        with open(path, "w", encoding="utf-8") as f:
            json.dump(config, f)
        probe = run("runc", "run", "--bundle", base, f"cairn-image-probe-{os.getpid()}")
    if probe.returncode != 0:
        raise NeedsPrivilege(f"runc starts no container: {probe.stderr.strip()[-200:]}")


def built_image():
    containers_run()
    if "CAIRN_IMAGE" in os.environ:
        return os.environ["CAIRN_IMAGE"]
    built = run("tools/dev/dist/dist.py", "image")
    assert built.returncode == 0, built.stderr[-2000:]
    return os.path.join(ROOT, built.stdout.strip())


def main():
    counter, cases, paths = Counter("image"), {case.__name__: case for case in CASES}, []
    chosen = choose(cases, sys.argv[1:])
    if counter.case("the image is built", lambda: paths.append(built_image())):
        with tempfile.TemporaryDirectory() as base:
            os.chmod(base, 0o755)
            image = Image(paths[0], base)
            for name in chosen:
                counter.case(name, cases[name], image)
    counter.finish()


if __name__ == "__main__":
    main()
