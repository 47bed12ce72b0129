"""One cluster over three zones."""
import contextlib
import time

from tests.harness.counter import equal
from tests.harness.waiting import until
from tests.machines import faults, placement
from tests.machines.client import BUCKET, COPIED, MIB, ONE_CALL, STREAMED, Client
from tests.machines.distance import apart, far_bytes
from tests.machines.supervised import assert_unformatted, await_log, log_of, stopped_machines, wipe
from tests.machines.survival import assert_readable, store, without

SIX = "a,a,b,b,c,c"
REPAIR_WAIT = "5s"


@contextlib.contextmanager
def three_zones(*options, zones=SIX, round_trip_ms=0, disks="2"):
    with stopped_machines(",".join(disks * len(zones.split(","))), *options, zones=zones) as cluster, contextlib.ExitStack() as stack:
        if round_trip_ms:
            stack.enter_context(apart(cluster.machines, round_trip_ms, only_zones=True))
        cluster.start_all()
        until("all machines serve", lambda: all(cluster.probe(machine) == 200 for machine in cluster.machines))
        cluster.await_healthy()
        cluster.store_samples(cluster.machines[::2])
        yield cluster


def zone(cluster, name):
    return [machine for machine in cluster.machines if machine.zone == name]


def zone_rows(cluster):
    return {row["name"]: row for row in cluster.query("zone", "list")["zones"]}


def may_stop(cluster, name):
    return cluster.try_command("zone", "ok-to-stop", name).returncode == 0


def schemes_of(cluster, writes):
    return {extent.scheme for extent in placement.locate(cluster, writes) if extent.write.shape == STREAMED}


def far_share(cluster, machine, writes):
    before = far_bytes(cluster.machines)
    assert_readable([machine], writes)
    return (far_bytes(cluster.machines) - before) / sum(write.shape.size for write in writes)


def a_new_cluster_survives_a_zone():
    with three_zones("--repair-wait", REPAIR_WAIT) as cluster:
        await_log(cluster.machines[0], "4+2, which survives the loss of any one zone")
        await_log(cluster.machines[0], "It stores 1.5 times the data. Without zones, 6+2 would store 1.33 times.")
        status = cluster.status()
        equal((status["durability_rule"], status.tolerance("zones")), ("zone", (1, 1)), "the rule, and the zones that may fail")
        assert may_stop(cluster, "c")
        with without(cluster, *zone(cluster, "c")) as survivors:
            cluster.check_samples(survivors)
            narrow = store(survivors[::2])
            equal(schemes_of(cluster, narrow), {"2+2"}, "the scheme while a zone is offline")
            assert "zone c is offline" in cluster.try_command("status").stdout
            cluster.await_leader_metric("cairn_zones_offline 1")
            assert not may_stop(cluster, "b")
            until("the leader holds repair back", lambda: "a whole zone is offline" in log_of(cluster.leader()))
            assert not any(disk["given_up"] for disk in cluster.status()["disks_away"]), "the zone's disks were given up"
        cluster.command("status", "--wait", "120s", "--spread")
        equal(schemes_of(cluster, narrow), {"4+2"}, "the scheme after the zone has returned")
        placement.assert_safe(placement.locate(cluster, cluster.writes + narrow), "zone")


def a_zone_may_return_machine_by_machine():
    with three_zones("--repair-wait", "20s") as cluster:
        first, second = zone(cluster, "c")
        with without(cluster, first, second):
            until("the leader holds repair back", lambda: "a whole zone is offline" in log_of(cluster.leader()))
            held_seconds = min(disk["away_seconds"] for disk in cluster.status()["disks_away"])
            cluster.start(first)
            until("its disks are given up", lambda: any(disk["given_up"] for disk in cluster.status()["disks_away"]))
            waited_seconds = max(disk["away_seconds"] for disk in cluster.status()["disks_away"]) - held_seconds
            assert waited_seconds >= 15, f"they were given up {waited_seconds} s after the zone had returned"
            first.kill()


def a_removal_keeps_every_scheme_safe():
    with three_zones() as cluster:
        cluster.command("class", "set", "WIDE", "6+3")
        cluster.command("bucket", "class", BUCKET, "WIDE")
        store(cluster.machines[:1])
        refused = cluster.try_command("machine", "remove", cluster.machines[5].name)
        assert "6+3 would no longer survive the loss of a zone" in refused.stderr, refused


def one_zone_alone_takes_no_write():
    """Only the storage ports are closed, so the metadata works."""
    with three_zones() as cluster, contextlib.ExitStack() as closed:
        for machine in cluster.machines[2:]:
            closed.enter_context(faults.closed_port(cluster, machine, faults.REJECT))
        client = Client(cluster.machines[0])
        equal(client.write("refused", ONE_CALL).status, 503, "a write that only one zone can take")
        cluster.command("durability", "rule", "machine")
        until("the rule for machines accepts it", lambda: client.write("accepted", ONE_CALL).ok)


def voters_are_spread_however_the_machines_join():
    with three_zones(zones="a,a,a,b,c") as cluster:
        equal({name: row["voters"] for name, row in zone_rows(cluster).items()}, {"a": 1, "b": 1, "c": 1}, "the voters of each zone")
        rows = [line.split() for line in cluster.command("zone", "list").splitlines()]
        equal([row[0] for row in rows if row[:1] in (["a"], ["b"], ["c"])], ["a", "b", "c"], "the rows of the table")
        assert cluster.try_command("machine", "remove", cluster.machines[4].name).returncode != 0, "the only machine of a zone was removed"


def an_existing_cluster_is_offered_the_upgrade():
    with three_zones("--erasure", "6+2") as cluster:
        status = cluster.status()
        equal((status["durability_rule"], status.notices["no_zone_tolerance"]["command"]), ("machine", "cairn class set STANDARD 4+2"),
              "the rule, and the advice")
        assert "6+2" in cluster.try_command("durability", "rule", "zone").stderr
        cluster.command("class", "set", "STANDARD", "4+2")
        cluster.command("bucket", "upgrade", BUCKET, "--wait")
        cluster.await_status("the rule is offered", lambda status: "zone_rule_off" in status.notices)
        cluster.command("durability", "rule", "zone")
        cluster.await_status("a zone may fail", lambda status: status.tolerance("zones") == (1, 1))
        with without(cluster, *zone(cluster, "a")) as survivors:
            cluster.check_samples(survivors)


def the_offered_scheme_keeps_its_parity():
    with three_zones("--erasure", "9+3", zones="a,b,c", disks="4") as cluster:
        equal(cluster.status().notices["no_zone_tolerance"]["command"], "cairn class set STANDARD 6+3", "the advice")
        cluster.command("class", "set", "STANDARD", "6+3")
        cluster.command("bucket", "upgrade", BUCKET, "--wait")
        cluster.command("durability", "rule", "zone")
        assert "--force" in cluster.try_command("class", "set", "STANDARD", "9+3").stderr
        cluster.command("class", "set", "STANDARD", "9+3", "--force")


def a_replacement_does_not_empty_its_zone():
    with three_zones(zones="a,b,c") as cluster:
        lost = cluster.machines[2]
        lost.kill()
        wipe(lost)
        cluster.await_offline(lost)
        cluster.command("machine", "replace", lost.name)
        assert "no_zone_tolerance" not in cluster.status().notices, "lost disks are taken for a reason to change the scheme"
        lost.zone = "a"
        cluster.start(lost)
        await_log(lost, "was in the zone c")
        assert_unformatted(lost)
        lost.stop()
        lost.zone = "d"
        cluster.start(lost)
        cluster.await_status("a zone may fail", lambda status: status.tolerance("zones") == (1, 1))
        cluster.check_samples()


def the_leader_moves_to_its_zone_and_reads_stay_near():
    with three_zones(round_trip_ms=10) as cluster:
        wanted = next(name for name in "abc" if name != cluster.leader().zone)
        assert cluster.try_command("zone", "set", "--leader", "nowhere").returncode != 0
        cluster.command("zone", "set", "--leader", wanted)
        until(f"the leader is in {wanted}", lambda: cluster.leader().zone == wanted)
        for shape, count in ((STREAMED, 16), (COPIED, 200)):
            writes = store(cluster.machines[:1], [shape] * count)
            # Reads over new connections are slow and get hedged, and other traffic adds to the count, so one pass is enough.
            until(f"a GET of {shape.name} objects takes at most 0.55 of its bytes from other zones",
                  lambda writes=writes: far_share(cluster, cluster.machines[0], writes) <= 0.55)


def repair_keeps_to_its_rate():
    """The limit can only make it slower, so a busy computer cannot fail this."""
    with three_zones() as cluster:
        with placement.repair_paused(cluster):
            with without(cluster, *zone(cluster, "c")) as survivors:
                writes = store(survivors[:1], [STREAMED] * 8)
            equal(cluster.query("zone", "set", "--repair-rate", "4MiB")["repair_bytes_per_second"], 4 * MIB, "the limit")
            began = time.monotonic()
        until("the stripes are wide", lambda: schemes_of(cluster, writes) == {"4+2"}, pause_seconds=1)
        least_bytes = (len(writes) - 1) * STREAMED.size * 2.5  # each is read once, and written with its parity
        assert time.monotonic() - began >= least_bytes / (4 * MIB), "repair was faster than its limit"


def lose_each_zone(round_trip_ms):
    with three_zones(round_trip_ms=round_trip_ms) as cluster, cluster.under_load():
        for name, is_one_way in (("a", False), ("b", True), ("c", False)):
            inside = zone(cluster, name)
            outside = cluster.others(*inside)
            for _ in range(3 if name == "c" else 0):
                with faults.between(inside, outside):
                    time.sleep(faults.FLAP_SECONDS)
                time.sleep(1)
            with faults.between(inside, outside, is_one_way):
                until("the other zones write", lambda outside=outside: all(Client(each).write("probe", ONE_CALL).ok for each in outside))
                cluster.check_samples(outside)
                assert not Client(inside[0], timeout=5).read(cluster.writes[0].key, cluster.writes[0].shape).ok, "a cut-off zone serves"
            cluster.await_connected()
            cluster.command("status", "--wait", "120s", "--spread")


def each_zone_is_lost_and_regained_at_10_ms():
    lose_each_zone(10)


def each_zone_is_lost_and_regained_at_30_ms():
    lose_each_zone(30)


def a_machine_without_a_zone_is_told_so():
    with stopped_machines("1,1,1,1", zones="a,b,,") as cluster:
        late = cluster.machines.pop()
        cluster.start_all()
        await_log(cluster.machines[0], "it has no zone")
        await_log(cluster.machines[2], "this machine has none")
        assert_unformatted(*cluster.machines)
        cluster.machines[2].stop()
        cluster.machines[2].zone = "c"
        cluster.start(cluster.machines[2])
        cluster.await_complete()
        cluster.start(late, listed=[*cluster.machines, late])
        await_log(late, "all other machines have a zone")
        assert_unformatted(late)


CASES = [a_new_cluster_survives_a_zone, one_zone_alone_takes_no_write, voters_are_spread_however_the_machines_join,
         an_existing_cluster_is_offered_the_upgrade, the_offered_scheme_keeps_its_parity, a_replacement_does_not_empty_its_zone,
         the_leader_moves_to_its_zone_and_reads_stay_near, repair_keeps_to_its_rate,
         each_zone_is_lost_and_regained_at_10_ms, each_zone_is_lost_and_regained_at_30_ms, a_machine_without_a_zone_is_told_so,
         a_zone_may_return_machine_by_machine, a_removal_keeps_every_scheme_safe]
