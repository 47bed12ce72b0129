#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The Debian package: built, taken apart and looked at as an installation would; the units judged by systemd-analyze.

    tests/packages/package_test.py [--list | CASE...]        (leaves the package in build/deb)
"""
import gzip
import os
import re
import shutil
import subprocess
import sys
import tempfile

from tests.harness import latency
from tests.harness.counter import Counter, NeedsPrivilege, Skip, choose

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
ROLES = ("server", "metadata", "storage-node", "gateway")
EXPOSURE_MAX = 2.0


def run(*argv, **more):
    return subprocess.run(argv, capture_output=True, text=True, cwd=ROOT, **more)


def control_is_complete(deb, root):
    fields = dict(line.split(": ", 1) for line in run("dpkg-deb", "--field", deb).stdout.splitlines() if re.match(r"\w[\w-]*: ", line))
    for word in ("libc6", "librocksdb", "libuv1", "libssl", "passwd"):
        assert word in fields["Depends"], f"{word} is not in Depends: {fields['Depends']}"
    assert "libraft" not in fields["Depends"], "Debian 12 has only an older one"
    assert fields["Architecture"] == run("dpkg", "--print-architecture").stdout.strip()
    assert "@" not in "".join(value for name, value in fields.items() if name != "Maintainer"), fields
    for name in ("postinst", "prerm", "postrm"):
        script = run("dpkg-deb", "--info", deb, name).stdout
        check = subprocess.run(["sh", "-n"], input=script, capture_output=True, text=True)
        assert script.startswith("#!/bin/sh\n") and check.returncode == 0, f"{name}: {check.stderr}"
    assert run("dpkg-deb", "--info", deb, "conffiles").stdout == "", "dpkg would ask about an edited cairn.ini"


def files_are_roots_and_closed(deb, root):
    for line in run("dpkg-deb", "--contents", deb).stdout.splitlines():
        mode, owner = line.split()[:2]
        assert owner == "root/root", line
        assert (mode[8] != "w" or mode[0] == "l") and "s" not in mode, line
    assert os.listdir(os.path.join(root, "etc/cairn")) == [], "postinst creates cairn.ini, closed to others (tests/packages/dist_test.py)"


def documents_are_there(deb, root):
    pages = run("find", "docs", "-name", "*.md", "-not", "-path", "docs/man/*", "-printf", "%P\n").stdout.split()
    former_pages = ("ADMIN-API", "AS-CODE", "AUDIT", "CHANGES", "CONFIGURATION", "COSI", "EDGE", "EVENTS", "FEDERATION", "FROM-MINIO",
                    "IDENTITIES", "INVENTORY", "KMS", "KUBERNETES", "MASTER-KEY", "MONITORING", "OPERATIONS", "QUOTAS", "REPLICATION",
                    "SITES", "TRANSFORMS")  # release 0.9.0 prints their paths
    pages += [f"{name}.md" for name in former_pages]
    for name in (*pages, "LICENSE", "copyright", "licenses/raft.txt", "examples/as-code/opentofu/main.tf"):
        assert os.path.isfile(os.path.join(root, "usr/share/doc/cairn", name)), name


def program_runs(deb, root):
    program = os.path.join(root, "usr/bin/cairn")
    version = run(program, "version")
    package = run("dpkg-deb", "--field", deb, "Version").stdout.strip().rpartition("-")[0]
    assert (version.returncode, version.stdout) == (0, f"cairn {package}\n"), version
    for role in ROLES:  # the shipped configuration is well formed, and says of itself what is missing
        start = run(program, role, "--config", os.path.join(root, "usr/share/cairn/cairn.ini"))
        assert start.returncode == 2 and ("at least one directory" in start.stderr or "--data DIR" in start.stderr), start


def man_pages(root):
    """The installed page of each template."""
    names = [template.removesuffix(".in") for template in sorted(os.listdir(os.path.join(ROOT, "docs", "man")))]
    return [os.path.join(root, "usr/share/man", f"man{name[-1]}", name + ".gz") for name in names]


def manual_is_there(deb, root):
    for page in man_pages(root):
        render = run("man", "--warnings", "-E", "UTF-8", "-l", "-Tutf8", page)
        assert render.returncode == 0 and render.stdout and not render.stderr, f"{page}: {render.stderr}"


def manual_has_every_verb(deb, root):
    """Each verb and each option that the help names stands in a page, and `man cairn-COMMAND` finds one."""
    program = os.path.join(root, "usr/bin/cairn")
    pages = ""
    for page in man_pages(root):
        with gzip.open(page, "rt", encoding="utf-8") as f:
            pages += f.read()
    pages = re.sub(r"^\.[A-Z]+ ", "", re.sub(r"\\f[BIRP]", "", pages), flags=re.M).replace("\\-", "-").replace('"', "")
    commands = re.findall(r"^  ([a-z-]+) +\S", run(program, "help", "--all").stdout, re.M)
    assert len(commands) > 10, commands
    for command in commands:
        assert os.path.exists(os.path.join(root, "usr/share/man/man1", f"cairn-{command}.1.gz")), f"no man cairn-{command}"
        usage = run(program, command, "--help").stdout + run(program, command, "list", "--help").stdout
        verbs = {verb.strip() for verb in re.findall(r"^(?:Usage:|   or:| ) cairn ([a-z -]+?)(?= [A-Z\[.-]|$)", usage, re.M)}
        for verb in verbs | {command}:
            assert re.search(rf"^{verb}\b", pages, re.M) or f" {verb}" in pages, f"no manual of cairn {verb}"
            for option in re.findall(r"^  (--[a-z0-9-]+)", run(program, *verb.split(), "--help").stdout, re.M):
                assert option in pages, f"no manual of cairn {verb} {option}"


def examples_name_this_version(deb, root):
    """Files that people copy: the image of deploy/compose.yaml is the one that `make image` tags, and so are the manual's."""
    version = run("dpkg-deb", "--field", deb, "Version").stdout.strip().rpartition("-")[0]
    for path in ("deploy/compose.yaml", "deploy/compose-cluster/compose.yaml", "docs/guides/install.md"):
        with open(os.path.join(ROOT, path), encoding="utf-8") as f:
            named = set(re.findall(r"\bcairn[:_](\d+\.\d+\.\d+)", f.read()))
        assert named == {version}, f"{path} names {named}, this is {version}"


def balancer_example_is_valid(deb, root):
    example = os.path.join(root, "usr/share/doc/cairn/examples/haproxy.cfg")
    assert os.path.exists(example), "no haproxy.cfg"
    haproxy = shutil.which("haproxy", path=os.environ.get("PATH", "") + ":/usr/sbin")
    if haproxy is None:
        raise Skip("no haproxy here")
    done = run(haproxy, "-c", "-f", example)
    assert done.returncode == 0 and "WARNING" not in done.stderr, done.stderr


def units_wait_for_mounts(deb, root):
    """Each directory that the configuration names, and those above it, for the role that it is named for."""
    if not shutil.which("systemd-escape"):
        raise Skip("no systemd-escape here")
    with tempfile.TemporaryDirectory() as folder:
        config = os.path.join(folder, "cairn.ini")
        with open(config, "w", encoding="utf-8") as f:
            f.write("[storage-node]\ndata = /var/lib/cairn/storage-node\n#dir = /srv/cairn/d0\ndir = /srv/cairn/d1\n"
                    " dir=/mnt/disk-2 \nzone = /a\n[gateway]\ns3-listen = 127.0.0.1:9000\n")
        done = run(os.path.join(root, "usr/lib/systemd/system-generators/cairn-mounts"), folder, folder, folder, config)
        assert (done.returncode, done.stderr) == (0, ""), done
        with open(os.path.join(folder, "cairn-storage-node.service.d", "mounts.conf"), encoding="utf-8") as f:
            lines = f.read().splitlines()
        mounts = ("var-lib-cairn-storage\\x2dnode.mount var-lib-cairn.mount var-lib.mount var.mount srv-cairn-d1.mount srv-cairn.mount "
                  "srv.mount mnt-disk\\x2d2.mount mnt.mount")
        assert [line.strip() for line in lines] == ["[Unit]", f"Wants={mounts}", f"After={mounts}"], lines
        assert sorted(os.listdir(folder)) == ["cairn-storage-node.service.d", "cairn.ini"], os.listdir(folder)
        with open(config, "w", encoding="utf-8") as f:
            f.write('\ufeff[Server] # not [gateway]\r\ndir = /a # was /x/../y\r\nDir = "/b #2" ; new\r\n'
                    "dir = '/c'\r\ndir = /d{09...10}{a...b}\r\ndir = /e #1\r\nmetadata-dir = /ssd/cairn\r\n"
                    "dir = http://node{1...4}:9000/f{1...2}\r\ndir = 'https://[fd00::1]/g'\r\ndir = http://no-path\r\n")
        done = run(os.path.join(root, "usr/lib/systemd/system-generators/cairn-mounts"), folder, folder, folder, config)
        assert (done.returncode, done.stderr) == (0, ""), done
        with open(os.path.join(folder, "cairn-server.service.d", "mounts.conf"), encoding="utf-8") as f:
            after = f.read().split("After=")[1].split()
        for name in ("a", r"b\x20\x232", "c", "d09a", "d09b", "d10a", "d10b", r"e\x20\x231", "ssd", "f1", "f2", "g"):
            assert f"{name}.mount" in after, (name, after)
        assert "cairn-gateway.service.d" not in os.listdir(folder), "a comment was read as a section"


def units_are_sound(deb, root):
    for role in ROLES:
        name = f"cairn-{role}.service"
        unit = os.path.join(root, "usr/lib/systemd/system", name)
        with open(unit, encoding="utf-8") as f:
            text = f.read()
        assert f"ExecStart=/usr/bin/cairn {role} --config /etc/cairn/cairn.ini\n" in text, name
        # The file is there on machines of a cluster too, where nobody read it: its keys are not the cluster's.
        assert ("/etc/cairn/root-keys" in text) == (role == "server"), name
        for setting in ("KillMode=mixed", "RestrictAddressFamilies=.* AF_NETLINK"):  # what `cairn server --cluster` needs
            assert bool(re.search(f"^{setting}$", text, re.M)) == (role == "server"), (name, setting)
        stop = int(re.search(r"^TimeoutStopSec=(\d+)$", text, re.M).group(1))
        with open(os.path.join(ROOT, "server", "start", "s3_start.c"), encoding="utf-8") as f:
            drain = int(re.search(r"#define DRAIN_MS (\d+)", f.read()).group(1)) / 1000
        assert stop > 2 * drain, f"{name}: TimeoutStopSec={stop} beside a drain of {drain} s"


def units_are_judged(deb, root):
    if not shutil.which("systemd-analyze"):
        raise Skip("no systemd-analyze here")
    for role in ROLES:
        name = f"cairn-{role}.service"
        with tempfile.TemporaryDirectory() as folder:
            copy = os.path.join(folder, name)
            with open(os.path.join(root, "usr/lib/systemd/system", name), encoding="utf-8") as f, \
                    open(copy, "w", encoding="utf-8") as out:  # with the program where this machine has it
                out.write(f.read().replace("/usr/bin/cairn", os.path.join(root, "usr/bin/cairn")))
            verify = run("systemd-analyze", "verify", "--man=no", "--recursive-errors=no", copy)
            assert verify.returncode == 0 and name not in verify.stderr, verify.stderr
            judged = run("systemd-analyze", "security", "--offline=true", f"--threshold={int(EXPOSURE_MAX * 10)}", copy)
            assert judged.returncode == 0, f"{name}: {judged.stdout[-200:]}{judged.stderr}"


# What stands in for programs of the installed system: `systemctl` knows a voter that finds no majority and a storage node that is fine.
STAND_INS = {
    "getent": "exit 0",
    "install": "exit 0",
    "chown": "exit 0",
    "chmod": "exit 0",
    "systemctl": """echo "$*" >>"$CALLS"
case "$*" in
    "is-active cairn-metadata.service" | "is-active cairn-storage-node.service") echo active ;;
    is-active*) echo inactive; exit 3 ;;
    "try-restart cairn-metadata.service") exec sleep 60 ;;
esac""",
}


def upgrade_does_not_wait_for_a_majority(deb, root):
    """The restart of what runs has a limit, says what to do, and does not leave the package half configured."""
    if os.geteuid() != 0 or run("unshare", "--mount", "true").returncode != 0:
        raise NeedsPrivilege("only root can put another /run here")
    with tempfile.TemporaryDirectory() as folder:
        for name, body in STAND_INS.items():
            path = os.path.join(folder, name)
            with open(path, "w", encoding="utf-8") as f:
                f.write(f"#!/bin/sh\n{body}\n")
            os.chmod(path, 0o755)
        script = os.path.join(folder, "script")
        with open(script, "w", encoding="utf-8") as f:
            f.write(run("dpkg-deb", "--info", deb, "postinst").stdout)
        calls = os.path.join(folder, "calls")
        env = os.environ | {"PATH": f"{folder}:{os.environ['PATH']}", "CALLS": calls, "CAIRN_RESTART_WAIT": "2"}
        upgrade = f"mount -t tmpfs none /run && mkdir -p /run/systemd/system && sh {script} configure 0.1.0"
        with latency.limit("the package's upgrade without a majority", 30):
            done = run("unshare", "--mount", "sh", "-c", upgrade, env=env)
        assert done.returncode == 0, done
        assert "cairn-metadata.service is not up yet" in done.stderr and "voters must run" in done.stderr, done.stderr
        with open(calls, encoding="utf-8") as f:
            lines = f.read().splitlines()
        assert lines[0] == "daemon-reload" and "--no-block try-restart cairn-storage-node.service" in lines, lines
        assert not any("restart" in line and ("gateway" in line or "server" in line) for line in lines), lines


CASES = (control_is_complete, files_are_roots_and_closed, program_runs, manual_is_there, manual_has_every_verb,
         examples_name_this_version, balancer_example_is_valid, units_are_sound, units_wait_for_mounts, units_are_judged,
         upgrade_does_not_wait_for_a_majority, documents_are_there)


def main():
    counter, cases = Counter("package"), {case.__name__: case for case in CASES}
    chosen = choose(cases, sys.argv[1:])
    built = run("tools/dev/dist/dist.py", "deb")
    assert built.returncode == 0, built.stderr
    deb = os.path.join(ROOT, built.stdout.strip())
    with tempfile.TemporaryDirectory() as root:
        subprocess.run(["dpkg-deb", "--extract", deb, root], check=True)
        for name in chosen:
            counter.case(name, cases[name], deb, root)
    counter.finish()


if __name__ == "__main__":
    main()
