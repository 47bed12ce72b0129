#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Machines of `cairn server --cluster` on networks that are ordinary but awkward, and with things that come late at a start.

    tests/machines/network_cases.py [--list | CASE...]
"""
import json
import subprocess
import sys

from tests.harness import preload
from tests.harness.counter import Counter, choose, equal
from tests.harness.paths import ROOT
from tests.harness.waiting import until
from tests.machines.client import SHAPES, Client
from tests.machines.cluster import ADMIN_PORT
from tests.machines.founding_cases import refusal
from tests.machines.load import new_key
from tests.machines.machine import insert, pull
from tests.machines.network import CLUSTER_NETWORK
from tests.machines.rig import SECRET_KEY
from tests.machines.supervised import SERVER, assert_unformatted, await_log, log_of, running_machines, stopped_machines

SECOND_NETWORK, PUBLIC_NETWORK, IPV6_NETWORK = "10.72.2", "10.72.9", "fd72::"
NEW_SECRET = "the-new-secret-0123456789"


def run_on(machine, *words, text=None):
    subprocess.run([*machine.network.prefix, *words], input=text, text=True, check=True)


def number_of(machine):
    return machine.network.address.rpartition(".")[2]


def give_hosts_file(machine, lines):
    """Only this machine's processes see it."""
    path = machine.folder / "hosts"
    path.write_text("".join(f"{line}\n" for line in ("127.0.0.1 localhost", *lines)))
    machine.network.prefix = [*machine.network.prefix, "unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', path]


def await_wait(machine, *texts):
    """The machine keeps running, and logs that it waits for this."""
    def is_logged():
        assert not machine.crashes(), f"{machine.crashes()}: {log_of(machine)[-500:]}"
        return any(all(text in line for text in ("machine_waits", *texts)) for line in log_of(machine).splitlines())
    until(lambda: f"{machine} waits for {texts}: {log_of(machine)[-1500:]}", is_logged)


def assert_forms_and_serves(cluster):
    cluster.start_all()
    cluster.await_complete()
    cluster.store_samples()
    cluster.check_samples()


# ---- what comes late ----

def a_late_address_is_waited_for():
    with stopped_machines("1,1,1") as cluster:
        addresses, late = [machine.network.address for machine in cluster.machines], cluster.machines[2]
        for machine in cluster.machines:
            cluster.start(machine, listed=addresses)
        cluster.await_healthy()
        late.stop()
        run_on(late, "ip", "addr", "del", f"{late.network.address}/24", "dev", "eth0")
        late.start()
        await_wait(late, "not in the list", "--name")
        assert b"not in the list" in Client(late, ADMIN_PORT).request("GET", "/readyz").body
        run_on(late, "ip", "addr", "add", f"{late.network.address}/24", "dev", "eth0")
        cluster.await_healthy()


def a_late_address_to_listen_on_is_waited_for():
    with stopped_machines("1,1") as cluster:
        first, late = cluster.machines
        address = f"{SECOND_NETWORK}.2"
        cluster.start(first)
        cluster.start(late, "--s3-listen", f"{address}:9000", "--admin-listen", f":{ADMIN_PORT}")
        await_wait(late, f"the address {address}")
        assert_unformatted(first, late)
        run_on(late, "ip", "addr", "add", f"{address}/24", "dev", "eth0")
        cluster.await_complete()


def a_late_certificate_is_waited_for():
    with stopped_machines("1,1") as cluster:
        first, second = cluster.machines
        folder = first.folder / "certs"
        certificate, key = folder / "public.crt", folder / "private.key"
        cluster.start(first, "--tls-cert", certificate, "--tls-key", key)
        second.arguments[SERVER] = [SERVER, "--certs-dir", folder, *(f"https://{other}{other.disks[0]}" for other in cluster.machines)]
        second.start()
        for machine in cluster.machines:
            await_wait(machine, "cannot read the certificate")
        assert "cannot read the certificate" in refusal(first, cluster.words(first, "--init", "--tls-cert", certificate, "--tls-key", key,
                                                                             listed=[first]), status=1)
        folder.mkdir()
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=late", "-keyout", folder / "new.key",
                        "-out", certificate], check=True, capture_output=True)
        await_wait(first, "cannot read the key")
        (folder / "new.key").rename(key)
        for machine in cluster.machines:
            await_log(machine, "serves S3 on https://")


def systemd_may_retry_what_cannot_be_waited_for():
    """These are needed to read the options, before anything could show a wait."""
    with stopped_machines("1,1") as cluster:
        machine = cluster.machines[0]
        usual = machine.environment
        assert "does not resolve" in refusal(machine, cluster.words(machine, "--address", "late:9000"), status=1)
        assert "need a certificate" in refusal(machine, [SERVER, f"https://m1{machine.disks[0]}", "https://m2/disk"], status=1)
        for variable in ("MINIO_CONFIG_ENV_FILE", "CAIRN_DEFAULT_USERS_FILE"):
            machine.environment = {**usual, variable: str(machine.folder / "late")}
            assert variable in refusal(machine, cluster.words(machine), status=1)


def late_key_files_are_waited_for():
    with stopped_machines("1,1") as cluster:
        first, late = cluster.machines
        key, late_key, old_key, secret = (late.folder / name for name in ("master.key", "late.key", "old.key", "secret"))
        first.run("master-key", "create", key)
        cluster.start(first, "--master-key-file", key)
        late.environment = {**late.environment, "CAIRN_ROOT_SECRET_KEY": "", "CAIRN_ROOT_SECRET_KEY_FILE": str(secret)}
        cluster.start(late, "--master-key-file", late_key)
        await_wait(late, "CAIRN_ROOT_SECRET_KEY_FILE", "does not exist")
        secret.write_text(SECRET_KEY)
        await_wait(late, str(late_key))
        late_key.write_bytes(key.read_bytes())
        cluster.await_complete()
        late.stop()
        cluster.start(late, "--old-master-key-file", old_key)
        await_wait(late, str(old_key))
        key.rename(old_key)
        cluster.await_connected()


def a_machine_alone_waits_for_its_disks():
    with stopped_machines("1,1") as cluster:
        machine = cluster.machines[0]
        del cluster.machines[1:]
        machine.run(*cluster.words(machine, "--init"))
        shelf = pull(machine.disks[0])
        cluster.start(machine)
        await_wait(machine, "which is not mounted")
        assert_unformatted(machine)
        insert(machine.disks[0], shelf)
        cluster.await_complete()


# ---- address families ----

def ipv6_alone_works_with_debians_hosts_file():
    with stopped_machines("1,1,1") as cluster:
        for machine in cluster.machines:
            run_on(machine, "ip", "addr", "del", f"{machine.network.address}/24", "dev", "eth0")
            run_on(machine, "ip", "addr", "add", f"{IPV6_NETWORK}{number_of(machine)}/64", "dev", "eth0", "nodad")
            give_hosts_file(machine, [f"127.0.1.1 {machine}",
                                      *(f"{IPV6_NETWORK}{number_of(other)} {other}" for other in cluster.others(machine))])
        assert_forms_and_serves(cluster)


def machines_without_ipv6_work():
    """The first has no IPv6 in its kernel, the second has switched it off, and the third keeps the families apart by default."""
    with stopped_machines("1,1,1") as cluster:
        first, second, third = cluster.machines
        first.environment = {**first.environment, **preload.preloaded(first.folder, ROOT / "tests/machines/no_ipv6.c")}
        run_on(second, "tee", "/proc/sys/net/ipv6/conf/all/disable_ipv6", text="1")
        run_on(third, "tee", "/proc/sys/net/ipv6/bindv6only", text="1")
        assert_forms_and_serves(cluster)


# ---- names with several addresses ----

def add_second_network(cluster):
    lines = [f"{network}.{number_of(machine)} {machine}" for machine in cluster.machines for network in (CLUSTER_NETWORK, SECOND_NETWORK)]
    for machine in cluster.machines:
        run_on(machine, "ip", "addr", "add", f"{SECOND_NETWORK}.{number_of(machine)}/24", "dev", "eth0")
        give_hosts_file(machine, lines)


def silence_only(cluster, network):
    for machine in cluster.machines:
        machine.network.clear_rules()
        machine.network.add_rule(f"ip daddr {network}.0/24 drop")


def a_cluster_forms_although_the_first_addresses_are_silent():
    with stopped_machines("1,1,1") as cluster:
        add_second_network(cluster)
        silence_only(cluster, CLUSTER_NETWORK)
        assert_forms_and_serves(cluster)


def either_of_two_networks_may_be_lost():
    with stopped_machines("1,1,1") as cluster:
        add_second_network(cluster)
        assert_forms_and_serves(cluster)
        for network in (CLUSTER_NETWORK, SECOND_NETWORK):
            silence_only(cluster, network)
            for client in map(Client, cluster.machines):
                until(f"{client.machine} writes without {network}.0",
                      lambda client=client: all(client.write(new_key(shape), shape).ok for shape in SHAPES))
            cluster.await_complete()
            cluster.check_samples()
        equal(cluster.hidden_crashes(), [], "roles that were restarted")


# ---- NAT ----

def machines_behind_nat_need_no_hairpinning():
    """Each name has a public address, which is translated for the packets of other machines. Its own machine has no route to it."""
    with stopped_machines("1,1,1") as cluster:
        public = {machine: f"{PUBLIC_NETWORK}.{number_of(machine)}" for machine in cluster.machines}
        for machine in cluster.machines:
            for other in cluster.others(machine):
                run_on(machine, "ip", "route", "add", public[other], "via", other.network.address)
            run_on(machine, "nft", "-f", "-", text=f"""add table ip nat
                add chain ip nat incoming {{ type nat hook prerouting priority -100; }}
                add rule ip nat incoming ip daddr {public[machine]} dnat to {machine.network.address}
                """)
            give_hosts_file(machine, [f"{address} {name}" for name, address in public.items()])
            cluster.start(machine, "--name", machine.name)
        cluster.await_complete()
        cluster.store_samples()
        cluster.check_samples()


# ---- root keys ----

def restart_with_secret(machine, secret):
    machine.stop()
    machine.environment = {**machine.environment, "CAIRN_ROOT_SECRET_KEY": secret}
    machine.start()


def the_restart_loop_rotates_the_root_keys():
    """The commands list all machines, and keep the old keys. The Helm chart waits with `status --wait` instead."""
    with running_machines("1,1,1") as cluster:
        for machine in cluster.machines:
            cluster.command("machine", "ok-to-stop", machine.name, "--wait", "2m")
            cluster.command("status", "--wait", "2m", "--spread")
            restart_with_secret(machine, NEW_SECRET)
            until(f"{machine} serves", lambda machine=machine: cluster.probe(machine) == 200)
        stale = cluster.try_command("machine", "ok-to-stop", "m1", "--wait", "1h")
        assert stale.returncode == 1 and "access denied" in stale.stderr, stale
        admin = Client(cluster.machines[0], ADMIN_PORT)
        admin.secret = NEW_SECRET
        until("the state is ok", lambda: json.loads(admin.request("GET", "/admin/v1/status").body).get("state") == "ok")


def a_machine_with_other_root_keys_is_a_problem():
    with running_machines("1,1,1") as cluster:
        odd = cluster.in_position("follower")[0]
        restart_with_secret(odd, "a-mistyped-secret-0123456789")
        status = cluster.await_status("the keys are the only problem", lambda status: list(status.problems) == ["root_keys_differ"])
        equal(status["state"], "degraded", "the state")
        assert odd.name in status.problems["root_keys_differ"]["text"] and "machine_differs" not in status.notices, status.advice
        cluster.command("machine", "ok-to-stop", odd.name, "--wait", "2m")
        assert "different root keys" in cluster.command("status", "--verbose", "--wait", "2m", "--spread")
        restart_with_secret(odd, SECRET_KEY)
        cluster.await_complete()


CASES = [a_late_address_is_waited_for, a_late_address_to_listen_on_is_waited_for, a_late_certificate_is_waited_for,
         systemd_may_retry_what_cannot_be_waited_for, late_key_files_are_waited_for, a_machine_alone_waits_for_its_disks,
         ipv6_alone_works_with_debians_hosts_file, machines_without_ipv6_work, a_cluster_forms_although_the_first_addresses_are_silent,
         either_of_two_networks_may_be_lost, machines_behind_nat_need_no_hairpinning, the_restart_loop_rotates_the_root_keys,
         a_machine_with_other_root_keys_is_a_problem]

if __name__ == "__main__":
    counter = Counter("machine_networks")
    cases = {case.__name__: case for case in CASES}
    for name in choose(list(cases), sys.argv[1:]):
        counter.case(name, cases[name])
    counter.finish()
