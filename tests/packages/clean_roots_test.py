#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The README's two commands on a clean Debian, typed by a user who is not root and has sudo. They run in a clone of the last commit.

    tests/packages/clean_roots_test.py [--list | CASE...]

mmdebstrap makes the system. It shares only this machine's network, Debian mirror and CA certificates, and no cache.
The case another_system is a mock: a Debian 13 with rootless podman whose os-release says Fedora. mmdebstrap also makes its base image.
"""
import os
import re
import shlex
import signal
import ssl
import subprocess
import sys
import time
from pathlib import Path

from tests.harness import latency, ports, scratch
from tests.harness.counter import Counter, NeedsPrivilege, choose, equal, true
from tests.harness.paths import ROOT
from tests.harness.waiting import until
from tests.packages.dist_world import BUILD_SECONDS, run
from tools.dev.dist.debian_archive import source_entry

USER, HOME = "reader", "/srv/reader"
CERTIFICATES = "/etc/host-ca.pem"
ENVIRONMENT = {"HOME": HOME, "USER": USER, "LANG": "C.UTF-8", "PATH": "/usr/local/bin:/usr/bin:/bin",  # an ordinary user has no sbin
               "NODE_EXTRA_CA_CERTS": CERTIFICATES, "PIP_CERT": CERTIFICATES}
# Unlike chroot, pivot_root lets the user create namespaces, as on a real system.
ENTER = """mount --bind "$0" "$0" && cd "$0" && mount -t proc proc proc && mount --rbind /dev dev && mount --rbind /sys sys &&
pivot_root . mnt && umount --lazy /mnt && exec "$@" """
MAKE_TEST_SECONDS = 7 * 60
ENGINE_SETTINGS = """[containers]
netns = "host"
default_ulimits = []
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
"""


def bootstrap(root, release, *options):
    sources = root.with_name("debian.sources")
    sources.write_text("\n".join(map(source_entry, (release, f"{release}-security"))))
    run("mmdebstrap", "--variant=minbase", *options, "--dpkgopt=force-unsafe-io",
        f"--customize-hook=upload {ssl.get_default_verify_paths().cafile} {CERTIFICATES}", release, root, sources, timeout=BUILD_SECONDS)


def make_debian(root, release, packages="git,make,sudo"):
    bootstrap(root, release, f"--include={packages}")
    (root / "etc/hosts").write_text(f"{Path('/etc/hosts').read_text()}\n127.0.1.1 {os.uname().nodename}\n")
    (root / "etc/sudoers.d" / USER).write_text(f"{USER} ALL=(ALL) NOPASSWD: ALL\n")
    run("chroot", root, "useradd", "--create-home", "--home-dir", HOME, USER)
    run("git", "clone", "--depth=1", ROOT.as_uri(), f"{root}{HOME}/cairn")
    run("chroot", root, "chown", "--recursive", f"{USER}:", HOME)


def make_another_system(root):
    make_debian(root, "trixie", "git,make,sudo,podman,runc,uidmap,ca-certificates")
    (root / "etc/os-release").unlink()
    (root / "etc/os-release").write_text('ID=fedora\nPRETTY_NAME="Fedora Linux 42"\n')
    (root / "etc/containers/containers.conf").write_text(ENGINE_SETTINGS)
    bootstrap(root / "tmp/base.tar", "bookworm")
    trust = " ".join(f"'--change=ENV {name}={CERTIFICATES}'" for name in ("NODE_EXTRA_CA_CERTS", "PIP_CERT"))
    run(*typed(root, f"podman import {trust} /tmp/base.tar debian:12"))


def typed(root, script):
    return ["unshare", "--mount", "sh", "-c", ENTER, root, "setpriv", f"--reuid={USER}", f"--regid={USER}", "--init-groups",
            "env", "--ignore-environment", f"--chdir={HOME}/cairn", *map("=".join, ENVIRONMENT.items()), "bash", "-ec", script]


def make_serve_stores_a_file(root):
    log = root.with_name("serve.log")
    with ports.exclusive("port 9000"), log.open("w") as output:
        server = subprocess.Popen(typed(root, "make serve"), stdin=subprocess.DEVNULL, stdout=output, stderr=output, process_group=0)
        try:
            until("the server prints how to save a profile", lambda: server.poll() is not None or "profile add" in log.read_text(),
                  BUILD_SECONDS, pause_seconds=2)
            true(server.poll() is None, f"make serve has ended: {log.read_text()[-3000:]}")
            profile = re.search(r"Save a profile.*\n\s*((?:.*\\\n)*.*)", log.read_text())[1]
            steps = re.search(r"```sh\n(.*?)```", (ROOT / "README.md").read_text(), re.S)[1]
            shown = run(*typed(root, f"{profile}\n{steps}\ncairn cat s3://demo/README.md | cmp - README.md"))
            true("README.md" in shown.splitlines()[-1], f"the listing: {shown}")
        finally:
            if server.poll() is None:
                os.killpg(server.pid, signal.SIGINT)
            server.wait()


def make_test_passes(root):
    began = time.monotonic()
    done = subprocess.run(typed(root, "make test"), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          errors="replace", check=False)
    seconds, lines = time.monotonic() - began, done.stdout.splitlines()
    print("".join(f"    {line}\n" for line in lines[-400 if done.returncode else -30:]), end="")
    equal(done.returncode, 0, "the status of make test")
    counts = re.fullmatch(r"([1-9]\d*) passed, 0 failed, (\d+) skipped", lines[-1])
    true(counts, f"the last line is {lines[-1]!r}")
    equal(int(counts[2]), sum(line.startswith("NOT RUN ") for line in lines), "skipped tests that are named")
    latency.expect("make test", seconds, MAKE_TEST_SECONDS)


def end_processes(root):
    """Rootless podman leaves a process that holds its namespaces."""
    for path in root.glob("tmp/*/libpod/tmp/pause.pid"):
        os.kill(int(path.read_text()), signal.SIGKILL)


def both_commands_pass(make_system):
    if os.geteuid() != 0 or subprocess.run(["unshare", "--mount", "true"], check=False).returncode != 0:
        raise NeedsPrivilege("only root can install packages in another root")
    folder = scratch.make("cairn-roots-")
    root = Path(folder, "root")
    try:
        make_system(root)
        make_serve_stores_a_file(root)
        make_test_passes(root)
        run(*typed(root, "build/release/cairn version"))  # the tests have not replaced it with one that needs other libraries
        foreign = f"find {shlex.quote(HOME)} -path '*/.local/share/containers' -prune -o ! -user {USER} -print"
        equal(run(*typed(root, f"{foreign}; git status --porcelain")), "", "foreign and untracked files")
        equal(run(*typed(root, "grep -rl backports /etc/apt || [ $? = 1 ]")), "", "apt sources of backports")
    finally:
        end_processes(root)
        scratch.remove(folder)


SYSTEMS = {"debian_12": lambda root: make_debian(root, "bookworm"), "debian_13": lambda root: make_debian(root, "trixie"),
           "another_system": make_another_system}


def main():
    counter = Counter("clean_roots")
    for name in choose(SYSTEMS, sys.argv[1:]):
        counter.case(name, both_commands_pass, SYSTEMS[name])
    counter.finish()


if __name__ == "__main__":
    main()
