"""Keys and secrets of machines that run one command, and the admin port that each of them offers."""
import http.server
import json
import os
import socket
import ssl
import struct
import subprocess
import tempfile
import threading
from pathlib import Path

from tests.encryption import open_credentials
from tests.encryption.transit_mock import TransitMock
from tests.harness.counter import equal
from tests.harness.paths import ROOT
from tests.harness.waiting import until
from tests.machines.client import BUCKET, STREAMED, Client
from tests.machines.cluster import ADMIN_PORT
from tests.machines.founding_cases import refusal
from tests.machines.healing_cases import await_new_disk, disk_ids
from tests.machines.machine import insert, pull
from tests.machines.network import CLIENT_NETWORK
from tests.machines.rig import ACCESS_KEY, SECRET_KEY
from tests.machines.supervised import SUPERVISOR_PORT, assert_unformatted, await_log, running_machines, stopped_machines
from tests.machines.survival import assert_ok, assert_readable, store


def record_of(disk):
    """A file that has been replaced is overwritten with zeros, possibly while it is read."""
    def read_if_current():
        with (disk / "machine").open("rb") as file:
            content = file.read()
            return os.fstat(file.fileno()).st_nlink > 0 and content
    return json.loads(dict(open_credentials.lines_of(until(f"the record of {disk} is read", read_if_current)))["record"])


def secret_from(*disks):
    """The cluster secret, if a reader written from the format's description finds it on these disks."""
    with tempfile.TemporaryDirectory() as scratch:
        folders = list(disks)
        for number, disk in enumerate(disks):
            record = record_of(disk)
            if "shares" in record:
                folders.append(Path(scratch, str(number)))
                folders[-1].mkdir()
                (folders[-1] / "credentials").write_text(record["shares"])
        try:
            return open_credentials.open_credentials(folders)["cluster_secret"]
        except open_credentials.Locked:
            return None


def no_single_disk_reveals_a_secret():
    with running_machines("1,2,3") as cluster:
        cluster.command("ca", "rotate", "--wait", "2m")
        disks = [disk for machine in cluster.machines for disk in machine.disks]
        secret = secret_from(disks[0], disks[1])
        equal([secret_from(*pair) for pair in (disks[1:3], disks[4:6])], [secret] * 2, "what other pairs of disks open")
        for disk in disks:
            equal(secret_from(disk), None, f"what {disk} opens")
            found = subprocess.run(["grep", "-rlF", "-e", "PRIVATE KEY", "-e", SECRET_KEY, "-e", secret, disk], capture_output=True,
                                   check=False)
            equal(found.stdout, b"", "files with a secret")
        ids, retired = disk_ids(cluster), pull(disks[4])
        insert(disks[4])
        await_new_disk(cluster, disks[4], ids)
        until("the retired disk fits no other", lambda: not any(secret_from(retired, disk) for disk in disks))
        before = cluster.query("master-key", "status")["id"]
        assert cluster.query("master-key", "rotate")["id"] != before
        cluster.kill_all()
        cluster.start_all()
        cluster.await_complete()
        cluster.check_samples()


def a_key_file_replaces_the_shares():
    with running_machines("1,2,2") as cluster:
        first = cluster.machines[0]
        key = first.folder / "master.key"
        first.run("master-key", "create", key)
        for option, kept in (("--master-key-file", "file"), ("--old-master-key-file", "shares")):
            cluster.kill_all()
            if kept == "shares":
                assert "no --master-key-file" in refusal(first, cluster.words(first))
            for machine in cluster.machines:
                cluster.start(machine, option, key)
            cluster.await_complete()
            cluster.await_status(f"the key is kept in {kept}", lambda status, kept=kept: status["master_key"]["kept"] == kept)
            opens = secret_from(*(disk for machine in cluster.machines for disk in machine.disks)) is not None
            equal(opens, kept == "shares", "whether the disks alone open the credentials")
            cluster.check_samples()


def a_key_service_replaces_the_shares_machine_by_machine():
    with running_machines("1,2,1") as cluster, http.server.ThreadingHTTPServer((f"{CLIENT_NETWORK}.254", 0), TransitMock) as mock:
        mock.held = {}
        threading.Thread(target=mock.serve_forever, daemon=True).start()
        token, service = (cluster.machines[0].folder / name for name in ("token", "service"))
        token.write_text("a-token\n")
        service.write_text(f"transit=http://{CLIENT_NETWORK}.254:{mock.server_port}\nkey=cairn\ntoken-file={token}\n")
        cluster.await_status("the shares are settled", lambda status: status["master_key"]["settled"])
        for machine in cluster.machines:
            machine.stop()
            cluster.start(machine, "--master-key-file", service)
            cluster.await_complete()
            is_last = machine is cluster.machines[-1]
            cluster.await_status(f"settled is {is_last}", lambda status, is_last=is_last: status["master_key"]["settled"] == is_last)
        for _ in range(2):  # each start makes a new key, so the service may forget the earlier ones
            earlier = list(mock.held)
            cluster.kill_all()
            cluster.start_all("--master-key-file", service)
            cluster.await_complete()
            cluster.await_status("the key is settled", lambda status: status["master_key"]["settled"])
            for wrapped in earlier:
                del mock.held[wrapped]
        equal(cluster.query("master-key", "status")["kept"], "service", "where the key is kept")
        equal(secret_from(*(disk for machine in cluster.machines for disk in machine.disks)), None, "what all disks reveal")
        cluster.check_samples()


def has_no_problem_but_the_keys(admin):
    status = json.loads(admin.request("GET", "/admin/v1/status").body)
    return status.get("state") == "ok" or [problem["id"] for problem in status.get("problems", [])] == ["root_keys_differ"]


def the_root_keys_rotate_machine_by_machine():
    with running_machines("1,2,1,1") as cluster:
        for machine in cluster.machines:
            machine.stop()
            machine.environment = {**machine.environment, "CAIRN_ROOT_SECRET_KEY": "the-new-secret-0123456789"}
            machine.start()
            until(f"{machine} serves", lambda machine=machine: cluster.probe(machine) == 200)
            s3, admin = Client(machine), Client(machine, ADMIN_PORT)
            equal([s3.request("GET", "/").status, admin.request("GET", "/admin/v1/status").status], [403, 403], "the old keys")
            s3.secret = admin.secret = machine.environment["CAIRN_ROOT_SECRET_KEY"]
            until("all else is well", lambda admin=admin: has_no_problem_but_the_keys(admin))
            assert_ok([s3.read(write.key, write.shape) for write in cluster.writes[:6]])
        await_log(cluster.machines[0], "machine_differs", "different root keys")
        cluster.kill_all()
        for machine in cluster.machines:  # and back, on all at once
            machine.environment = cluster.rig.environment
            machine.start()
        cluster.await_complete()
        cluster.check_samples()


def frame_read(connection):
    reader = connection.makefile("rb")
    head = reader.read(4)
    return head + reader.read(struct.unpack("<I", head)[0]) if head else b""


def a_proof_is_useless_on_another_connection():
    """A mock machine, which lacks the root keys, passes a caller's proof on to a real one, and also sends it back."""
    with stopped_machines("1,1") as cluster:
        caller, real = cluster.machines
        mock, pem = f"{CLIENT_NETWORK}.254", caller.folder / "mock.pem"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=mock", "-keyout", pem, "-out", pem],
                       check=True, capture_output=True)
        serving, calling = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        serving.load_cert_chain(pem)
        calling.check_hostname, calling.verify_mode = False, ssl.CERT_NONE
        cluster.start(real)
        await_log(real, "waiting for m1")
        with socket.create_server((mock, SUPERVISOR_PORT)) as listener:
            cluster.start(caller, listed=[caller, mock])
            with serving.wrap_socket(listener.accept()[0], server_side=True) as incoming:
                proof = frame_read(incoming)
                assert b'"root"' in proof
                with calling.wrap_socket(socket.create_connection((real.network.client_address, SUPERVISOR_PORT))) as onward:
                    onward.sendall(proof)
                    equal(frame_read(onward)[4:], b"{}", "the answer to a relayed proof")
                incoming.sendall(proof)
                equal(frame_read(incoming), b"", "what the caller sends after its own proof came back")
        assert_unformatted(caller, real)


def any_machine_answers_every_admin_command():
    with stopped_machines("1,1,1,1") as cluster:
        for machine in cluster.machines:
            cluster.start(machine, "--audit-file", machine.folder / "audit.json")
        cluster.await_complete()
        cluster.store_samples()
        (plain,), leader = cluster.in_position("non-voter"), cluster.leader()
        listed = {name: row["metadata"] for name, row in cluster.listing().items()}
        equal(listed, {machine.name: "voter" for machine in cluster.machines} | {plain.name: None, leader.name: "leader"}, "machine list")
        cluster.admin_machines = [plain]
        cluster.rig.environment.update(AWS_ACCESS_KEY_ID=ACCESS_KEY, AWS_SECRET_ACCESS_KEY=SECRET_KEY)
        recovery, endpoint = plain.folder / "recovery.txt", f"http://{plain.network.client_address}:9000"
        for line in ("node list", "disk list", "metadata list", "master-key status", "durability", "fsck", "scrub start", "ca status",
                     "kms key create one", "usage", "token create --role gateway", f"recovery export {recovery}",
                     f"recovery check {recovery}", f"bucket clone {BUCKET} copy --wait", f"support bundle --output {plain.folder}/all.tgz",
                     f"metadata backup --to s3://{BUCKET}/backups --endpoint {endpoint}"):
            cluster.command(*line.split())
        assert "at the old path" in cluster.try_command("disk", "replace", "/mnt/other", "--for", f"{plain}:{plain.disks[0]}").stderr
        admin = Client(plain, ADMIN_PORT)
        routes = [line.split('"')[3] for line in (ROOT / "server/admin/admin_routes.def").read_text().splitlines()
                  if '"GET", "/admin' in line]
        unserved = [route for route in routes if admin.request("GET", route).body == b"not found\n"]
        equal(unserved, ["/admin/v1/metadata/checkpoint/files", "/admin/v1/metadata/checkpoint/bytes"], "routes that only voters serve")
        equal(admin.request("GET", "/metrics/voter").body, b"", "the voter's metrics on a machine without one")
        assert b"\ncairn_metadata_leader 1" in Client(leader, ADMIN_PORT).request("GET", "/metrics/voter").body

        user = cluster.query("user", "create", "alice")
        alice = Client(plain, ADMIN_PORT)
        alice.access, alice.secret = user["access_key"], user["secret_key"]
        equal(alice.request("GET", "/admin/v1/machines").status, 403, "a tenant's request")
        cluster.try_command("user", "create", "audited", through=[leader]).check_returncode()
        found = until("the change is audited", lambda: [record for record
                         in json.loads(admin.request("GET", "/admin/v1/audit").body)["records"]
                                                        if "audited" in json.dumps(record)])
        equal(len(found), 1, "records of one change")


def loopback_bytes(machine):
    shown = subprocess.run([*machine.network.prefix, "ip", "-json", "-stats", "link", "show", "lo"], capture_output=True, check=True)
    return json.loads(shown.stdout)[0]["stats64"]["tx"]["bytes"]


def shards_for_the_same_machine_bypass_tcp():
    """Through TCP, half of each object's size would cross the loopback interface in each direction."""
    with running_machines("2,2,2") as cluster:
        machine, shapes = cluster.machines[0], [STREAMED] * 10
        bytes_before = loopback_bytes(machine)
        assert_readable([machine], store([machine], shapes))
        share = (loopback_bytes(machine) - bytes_before) / sum(shape.size for shape in shapes)
        assert share < 0.02, f"{share:.2f} of the objects' size crossed the loopback interface"


CASES = [no_single_disk_reveals_a_secret, a_key_file_replaces_the_shares, the_root_keys_rotate_machine_by_machine,
         a_key_service_replaces_the_shares_machine_by_machine, a_proof_is_useless_on_another_connection,
         any_machine_answers_every_admin_command, shards_for_the_same_machine_bypass_tcp]
