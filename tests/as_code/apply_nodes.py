#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""`cairn apply` with machines (machines.py): deploy/as-code/cairn.yaml as it stands makes a cluster, though the first run is killed. Then,
while objects are written, the cluster grows and shrinks by edits of that file. Needs root.

    tests/as_code/apply_nodes.py
"""
import json
import os
import re
import shutil
import signal
import subprocess

from tests.as_code.machines import Machines, isolate, need_namespaces
from tests.harness import scratch
from tests.harness.counter import Counter, equal, true
from tests.harness.debian import folders
from tests.harness.load import Load, OnFailure
from tests.harness.paths import binary
from tests.harness.s3http import S3
from tests.harness.server_world import ROOT
from tests.harness.waiting import until

with open(os.path.join(ROOT, "deploy", "as-code", "cairn.yaml"), encoding="utf-8") as example:
    EXAMPLE = example.read()
SECRET = "anns-secret-of-this-test"
M3 = "  m3: {address: 10.0.0.3, zone: c, roles: [metadata, storage-node], disks: [/srv/cairn/d1, /srv/cairn/d2]}\n"
M4 = "  m4: {address: 10.0.0.4, zone: c, roles: [metadata, storage-node, gateway], disks: [/srv/cairn/d1], ssh: operator1@10.0.0.4}\n"
GROWN = EXAMPLE.replace(M3, M3 + M4).replace("/srv/cairn/d2]", "/srv/cairn/d2, /srv/cairn/d3]", 2)
SHRUNK = GROWN.replace(M3, "").replace("[/srv/cairn/d1, ", "[", 1).replace(", gateway], disks: [/srv/cairn/d1, ",
                                                                           "], disks: [/srv/cairn/d1, ")
EXECS = ("strace", "-f", "--seccomp-bpf", "-qq", "-e", "trace=execve", "-e", "signal=none", "-s", "9999", "-A", "-o")
WAIT_S = 600


class Place:
    def __init__(self, base, sshd, package):
        self.base, self.machines = base, Machines(base, sshd)
        self.load = Load(lambda timeout: S3("10.0.0.1", 9000, "ANNKEY123456", SECRET, timeout=timeout), "photos", OnFailure.COUNT,
                         clients=1, sizes=[200_000], pause_seconds=0.2)
        self.env = {"PATH": os.environ["PATH"], "HOME": f"{base}/home"}
        shutil.copy(package, f"{base}/cairn.deb")
        self.write("ann.secret", SECRET + "\n")
        self.machines.boot("m1", "10.0.0.1", ["d1", "d2", "d3"], (*EXECS, f"{base}/execs-there"))
        for number in (2, 3, 4):
            self.machines.boot(f"m{number}", f"10.0.0.{number}", ["d1", "d2", "d3"])

    def write(self, name, text):
        with open(f"{self.base}/{name}", "w", encoding="utf-8") as file:
            file.write(text)

    def read(self, name):
        with open(f"{self.base}/{name}", encoding="utf-8") as file:
            return file.read()

    def begin(self, text, *args):
        self.write("cairn.yaml", text)
        command = [*EXECS, f"{self.base}/execs-here", binary(), "apply", f"{self.base}/cairn.yaml", *args]
        return subprocess.Popen(command, env=self.env, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                text=True, start_new_session=True)

    def apply(self, text, *args, status=0):
        run = self.begin(text, *args)
        said = run.communicate(timeout=WAIT_S)[0]
        if os.environ.get("CAIRN_TEST_VERBOSE"):
            print(said)
        true(status is None or run.returncode == status, f"status {run.returncode}: {said}")
        return said

    def cli(self, *args):
        return json.loads(subprocess.run([binary(), *args, "--json"], env=self.env, stdout=subprocess.PIPE, check=True).stdout)

    def voters(self):
        return sorted(member["name"] for member in self.cli("metadata", "list")["members"] if member["role"] == "voter")

    def disks(self):
        return sorted(f"{disk['node']}:{os.path.basename(disk['path'])}" for disk in self.cli("disk",
                                                                                              "list")["disks"] if disk["state"] == "online")


def refuses_what_cannot_be(place):
    place.machines.run("m3", "touch /srv/cairn/d3/precious; ln -s d1 /srv/cairn/d4")
    for text, status, words in [
        (EXAMPLE.replace(M3, M3.replace("d2", "d9")), 2, "cairn.yaml:10: m3 has no directory /srv/cairn/d9"),
        (EXAMPLE.replace(M3, M3.replace("d2", "d3")), 2, "cairn.yaml:10: /srv/cairn/d3 of m3 is not empty"),
        (EXAMPLE.replace(M3, M3.replace("d2", "d4")), 2, "symbolic link"),
        (EXAMPLE.replace(M3, ""), 2, "4+2 needs 6 disks"),
        (EXAMPLE.replace("package: cairn.deb", ""), 2, "m1 does not have Cairn's package"),
        (EXAMPLE + "cluster: " + "ab" * 16, 2, "none of its machines belongs to that cluster"),
        (EXAMPLE + "ssh: {user: stranger, config: ssh_config}", 1, "ssh to 10.0.0.1 failed"),
    ]:
        said = place.apply(text, "--yes", status=status)
        true(words in said, said)
    true("creates a new cluster" in place.apply(EXAMPLE, "--dry-run"), "it shows what it would do")
    true(not os.path.exists(f"{place.base}/home") and
         place.machines.run("m1", "[ ! -e /etc/cairn ] || ls /etc/cairn") == "",
         "nothing is changed")


def goes_on_after_a_kill(place):
    run = place.begin(EXAMPLE, "--yes")
    said = ""
    while "] storage-node m2" not in said:
        line = run.stdout.readline()
        true(line, f"it has ended early: {said}")
        said += line
    os.killpg(run.pid, signal.SIGKILL)
    run.communicate()

    def has_its_turn():
        said = place.apply(EXAMPLE, "--yes", status=None)
        return "another 'cairn apply'" not in said and said

    said = until("the turn of the killed run is over", has_its_turn, WAIT_S, pause_seconds=2)
    true("Done:" in said and "creates a new cluster" not in said, said)
    equal(place.voters(), ["m1", "m2", "m3"])
    equal(place.disks(), [f"m{machine}:d{disk}" for machine in (1, 2, 3) for disk in (1, 2)])
    equal(S3("10.0.0.2", 9000, "ANNKEY123456", SECRET).put("photos", "first", b"x").status, 200, "ann's write at the second gateway")
    true("Nothing to do" in place.apply(EXAMPLE), "the second run")
    place.load.start()


def no_secret_on_a_command_line(place):
    root_secret = re.search(r"secret_key = (\S+)", place.read("home/.config/cairn/profile")).group(1)
    execs = place.read("execs-here") + place.read("execs-there")
    true('"cluster", "init"' in execs and '["ssh", ' in execs, "the commands were seen")
    equal([secret for secret in (root_secret, SECRET, "cairn-token-") if secret in execs], [], "secrets")
    equal(place.machines.run("m1", "ls /etc/cairn"), "cairn.ini\n", "what is left there")


def grows(place):
    place.machines.run("m2", "sed -i 's/^#threads = 4/threads = 1/' /etc/cairn/cairn.ini")
    place.apply(GROWN, "--yes")
    equal(place.voters(), ["m1", "m2", "m3", "m4"])
    equal(place.disks(), ["m1:d1", "m1:d2", "m1:d3", "m2:d1", "m2:d2", "m2:d3", "m3:d1", "m3:d2", "m4:d1"])
    true("\nthreads = 1\n" in place.machines.run("m2", "cat /etc/cairn/cairn.ini"), "the operator's own lines stay")
    true("Nothing to do" in place.apply(GROWN), "the second run")
    three_more = "".join(M3.replace("m3", f"m{number}").replace("0.0.3", f"0.0.{number}") for number in (5, 6, 7))
    said = place.apply(GROWN.replace(M3 + M4, three_more), "--yes", "--remove", status=2)
    true("together would be 7" in said, said)


def shrinks_only_when_told(place):
    place.machines.run("m1", "sed -i 's|^dir = /srv/cairn/d1$|& # bay 1|' /etc/cairn/cairn.ini")
    said = place.apply(SHRUNK, "--yes")
    for words in ("Nothing to do", "the disk m1:/srv/cairn/d1 is not", "storage-node m3 is not", "metadata m3 is not", "gateway m2 is not"):
        true(words in said, f"{words}: {said}")
    true("needs 6 disks" in place.apply(SHRUNK.replace(M4, ""), "--yes", "--remove", status=2), "too few disks would be left")
    true(all(disk["shards"] > 0 for disk in place.cli("disk", "list")["disks"] if disk["node"] == "m3"), "there is something to drain")
    place.apply(SHRUNK, "--yes", "--remove")
    equal(place.voters(), ["m1", "m2", "m4"])
    equal(place.disks(), ["m1:d2", "m1:d3", "m2:d1", "m2:d2", "m2:d3", "m4:d1"])
    equal(sorted(re.findall(r"^dir = (.*)", place.machines.run("m1", "cat /etc/cairn/cairn.ini"), re.MULTILINE)),
          ["/srv/cairn/d2", "/srv/cairn/d3"])
    said = place.apply(SHRUNK, "--remove")
    true("Nothing to do" in said and "note" not in said, said)


def nothing_is_lost(place):
    place.load.stop()
    equal(place.cli("status", "--wait", "5m")["degraded_stripes"], 0)
    place.load.verify()


def changes_the_default_scheme(place):
    def with_scheme(scheme):
        return f"erasure: {scheme}\n" + "".join(line for line in SHRUNK.splitlines(True) if not line.startswith("erasure:"))
    before = place.cli("status")["erasure"]
    true("needs 20 disks" in place.apply(with_scheme("16+4"), "--yes", status=1), "a scheme that does not fit is refused")
    for scheme in ("1+2", before):
        place.apply(with_scheme(scheme), "--yes")
        equal(place.cli("status")["erasure"], scheme)


def knows_other_clusters(place):
    true("was removed" in place.apply(SHRUNK.replace(M4, M4 + M3), "--yes", status=2), "a machine that comes back with its old files")
    true("cannot be changed" in place.apply(SHRUNK.replace("10.0.0.2", "10.0.0.3"), "--yes", status=2), "a name with another address")
    true("none of these machines" in place.apply(re.sub(r"  m(\d):", r"  x\1:", SHRUNK), "--yes", "--remove", status=2), "other names")
    place.machines.run("m3", "rm -r /var/lib/cairn/*; runuser -u cairn -- cairn cluster init --data /var/lib/cairn/metadata "
                             "--listen 10.0.0.3:7000 2>&1")
    true("m3 belongs to another cluster" in place.apply(SHRUNK.replace(M4, M4 + M3), "--yes", status=2), "a machine of another cluster")
    for name in ("m1", "m2", "m4"):
        place.machines.run(name, "systemctl disable --now cairn-metadata")
    true("no voter answers" in place.apply(SHRUNK, "--yes", status=1), "a cluster that is down is not made anew")


def goes_on_between_init_and_start(place):
    """A cluster of one machine, whose first run has got as far as `cairn cluster init`."""
    place.env.update(CAIRN_ACCESS_KEY="ONEMACHINE", CAIRN_SECRET_KEY="one-machines-secret")
    place.machines.run("m3", "rm -r /var/lib/cairn/* /srv/cairn/d[12]/*; CAIRN_ROOT_ACCESS_KEY=ONEMACHINE "
                             "CAIRN_ROOT_SECRET_KEY=one-machines-secret runuser -u cairn -- cairn cluster init "
                             "--config /etc/cairn/cairn.ini --erasure 1+1 2>&1")
    text = "erasure: 1+1\nbuckets: {one: {class: STANDARD}}\nnodes:\n" + M3.replace("storage-node", "storage-node, gateway")
    true("metadata m3: started" in place.apply(text, "--yes"), "the cluster that is there is taken")
    equal(S3("10.0.0.3", 9000, "ONEMACHINE", "one-machines-secret").put("one", "a", os.urandom(200_000)).status, 200)


def prepare():
    """What needs the network, or this machine's own namespaces."""
    if not os.environ.get("CAIRN_TEST_ISOLATED"):
        need_namespaces()
        os.environ["CAIRN_TEST_PACKAGE"] = subprocess.run(["tools/dev/dist/dist.py", "deb"], cwd=ROOT, stdout=subprocess.PIPE, text=True,
                                                          check=True).stdout
    sshd = os.path.join(folders("openssh-server", ["usr/sbin/sshd"]), "usr/sbin/sshd")  # not installed: that would start a service
    isolate()
    return Place(scratch.make("cairn-test-"), sshd, os.path.join(ROOT, os.environ["CAIRN_TEST_PACKAGE"].strip()))


def main():
    counter, places = Counter("apply_nodes"), []
    if counter.case("machines", lambda: places.append(prepare())):
        for case in (refuses_what_cannot_be, goes_on_after_a_kill, no_secret_on_a_command_line, grows, shrinks_only_when_told,
                     nothing_is_lost, changes_the_default_scheme, knows_other_clusters, goes_on_between_init_and_start):
            if not counter.case(case.__name__, case, places[0]):
                break  # each stands on the one before
        places[0].machines.remove()
    counter.finish()


if __name__ == "__main__":
    main()
