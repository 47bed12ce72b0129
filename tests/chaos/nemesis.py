"""Carries out the events of a schedule (schedule.py), and mends each when its time is over.

Grave faults take away what others may need: a wiped disk, flipped bits, disks that sit in each other's machine, a node that leaves for
another one. The cluster has to be whole before each; the schedule goes on where it stood, later by what that took.

A partition (partitions.py) has the cluster to itself as well: more may be out of reach than the code bears, and after it
everybody must be back.
"""
import collections
import heapq
import time

from tests.chaos import partitions
from tests.chaos.links import DELAY, DROP, RESET, STALL, both_ways
from tests.chaos.schedule import GRAVE_FAULTS
from tests.harness import latency
from tests.harness.waiting import NotReached, until

BACK_S = 30     # from the end of a partition until all serve again


class Nemesis:
    def __init__(self, cluster, events, say, whole_s, missing, serves):
        """missing: {kind of fault: why this machine has none}. serves(seconds): does every gateway write and read by then?"""
        self.serves = serves
        self.severed = []   # (gateway, from, until): instants between which it reached no majority of the voters
        self.away = []      # who was not back after a partition
        self.cluster, self.events, self.say, self.whole_s, self.missing = cluster, events, say, whole_s, missing
        self.counts, self.endings, self.number, self.notes = collections.Counter(), [], 0, []
        self.leaving = ""   # the node that is being drained
        self.successor = {} # of a node that has left: the one that came for it, whom its faults befall
        self.skipped = collections.Counter()

    def later(self, at, names, undo):
        self.number += 1
        heapq.heappush(self.endings, (at, self.number, names, undo))

    def finish(self, until):
        """What ends before `until`."""
        while self.endings and self.endings[0][0] <= until:
            at, _, names, undo = heapq.heappop(self.endings)
            time.sleep(max(0.0, at - time.monotonic()))
            self.slow(f"mended at {names}", undo)

    def slow(self, what, function, *words):
        """What it returns; says so when that takes long: the schedule waits for it."""
        since = time.monotonic()
        found = function(*words)
        if time.monotonic() > since + 1:
            self.say(f"          {what} after {time.monotonic() - since:.1f} s")
        return found

    def begin(self, event):
        """Breaks something; returns what mends it."""
        cluster, names = self.cluster, event.names
        if event.kind in ("kill-node", "kill-zone", "kill-gateway", "kill-voter", "blackout"):
            for name in names:
                cluster.kill(name)
            return lambda: [cluster.revive(name) for name in names]
        if event.kind in ("stop-node", "stop-gateway", "stop-voter"):
            cluster.stop(names[0])
            return lambda: cluster.resume(names[0])
        if event.kind in ("isolate-node", "isolate-voter"):
            return cluster.isolate(names[0], event.more)
        if event.kind in ("skew-node", "skew-voter"):
            self.restart(names[0], event.more)
            return lambda: self.restart(names[0], 0)
        if event.kind == "fail-calls":
            cluster.fail_calls(names[0], *event.more.split())
            return lambda: (cluster.calls_work(names[0]), self.restart(names[0], 0))  # a disk whose sync failed is out until then
        if event.kind == "fill-disk":
            cluster.ballast(True)
            return lambda: cluster.ballast(False)
        if event.kind == "slow-node":
            return cluster.links.harm(DELAY, [(other, names[0]) for other in cluster.names("gateway") + cluster.names("metadata")])
        if event.kind == "gateway-voters":
            return cluster.links.harm(DROP, both_ways(names, cluster.names("metadata")))
        if event.kind == "one-way":
            return cluster.links.harm(STALL, [tuple(names)])
        assert event.kind == "cut-links", event
        return cluster.links.harm(RESET, both_ways(names[:1], names[1:]))

    def restart(self, name, ahead):
        """With its clock so many seconds ahead."""
        self.cluster.kill(name)
        self.cluster.ahead[name] = ahead
        self.cluster.revive(name)

    # ---- partitions ----

    def partition(self, event):
        self.finish(float("inf"))
        links, voters = self.cluster.links, self.cluster.names("metadata")
        leader = self.cluster.leader() or voters[0]  # an election is under way: a candidate is cut off
        groups, order = partitions.groups(event.kind, event.names, event.more, self.cluster.everybody(), voters, leader)
        mends, pause = [], 0.0 if len(groups) == 1 else event.lasts / 4 / len(groups)
        for group in groups:
            mends.append(links.harm(DROP, group))
            time.sleep(pause)
        begun = time.monotonic_ns()
        time.sleep(event.lasts - 2 * pause * len(groups))
        self.severed += [(name, begun, time.monotonic_ns())
                         for name in partitions.severed(set().union(*groups), self.cluster.names("gateway"), voters)]
        for number in order:
            mends[number]()
            time.sleep(pause)
        self.all_back(event.kind)
        return True

    def all_back(self, kind):
        healed = time.monotonic()
        serves = self.serves(self.whole_s)
        whole, status = self.cluster.await_status(lambda one: one["metadata_replicas_behind"] == 0 and self.online(one), self.whole_s)
        if not serves or not whole:
            self.away.append(f"{self.whole_s} s after '{kind}': {'' if serves else 'a gateway does not serve; '}{self.brief(status)}")
        latency.expect(f"recovery from the partition '{kind}'", time.monotonic() - healed, BACK_S)

    # ---- grave faults ----

    def grave(self, event):
        """Only when nothing else is broken: then what is taken away is within what the code bears."""
        self.finish(float("inf"))
        self.leave()
        event = self.here(event)  # one of its nodes may have left just now
        whole, status = self.cluster.await_status(lambda one: one["degraded_stripes"] == 0 and self.online(one), self.whole_s)
        if not whole or self.leaving:
            self.notes.append(f"no {event.kind} at {event.at:.1f} s: not whole within {self.whole_s} s: {self.brief(status)}")
            return False
        return {"wipe-disk": self.wipe, "flip-bits": self.flip, "swap-disks": self.swap, "change-node": self.change}[event.kind](event)

    def wipe(self, event):
        name = event.names[0]
        self.cluster.kill(name)
        path = self.cluster.wipe(name, event.more)
        self.cluster.revive(name)
        refusals = []

        def is_replaced():  # an empty directory is taken in when the operator says so
            try:
                self.cluster.cli("disk", "replace", "--for", f"{name}:{path}", "--json")
            except self.cluster.Failed as refused:
                refusals.append(refused)
                return False
            return True
        try:
            until("the wiped disk is replaced", is_replaced, self.whole_s, pause_seconds=0.5)
        except NotReached:
            self.notes.append(f"the wiped disk of {name} was not replaced: {refusals[-1]}")
        return True

    def flip(self, event):
        """What the scrub of all disks has not found by its end, no fault that follows may need."""
        flipped = self.cluster.flip(event.names[0], 0, 30, event.more)
        before = time.monotonic()
        self.cluster.cli("scrub", "start", "--json")

        def scrubbed_disks():
            disks = self.cluster.cli("scrub", "status", "--json")["disks"]
            passed = [d["age_seconds"] is not None and d["age_seconds"] < time.monotonic() - before - 1 for d in disks]
            return all(passed) and self.cluster.status()["degraded_stripes"] == 0 and disks
        try:
            found = sum(d["damaged_shards"] for d in until("the scrub has ended", scrubbed_disks, self.whole_s, pause_seconds=0.5))
            self.notes.append(f"{flipped} bits flipped on {event.names[0]}: {found} shards were found damaged since the nodes began")
        except NotReached:
            self.notes.append(f"the scrub after flipped bits is not through after {self.whole_s} s")
        return flipped > 0

    def swap(self, event):
        for names in (event.names, event.names):  # there, and back
            for name in names:
                self.cluster.kill(name)
            self.cluster.swap(*names)
            for name in names:
                self.cluster.revive(name)
            time.sleep(event.lasts)
        return True

    def change(self, event):
        """Another node joins; this one drains while the faults go on."""
        self.successor[event.names[0]] = self.cluster.join_node()
        self.notes.append(f"{self.successor[event.names[0]]} joined, {event.names[0]} leaves")
        self.cluster.cli("node", "drain", event.names[0], "--json")
        self.leaving = event.names[0]
        return True

    def leave(self, must=True):
        """The drained node goes as soon as nothing stands on it."""
        until = time.monotonic() + (self.whole_s if must else 0)
        while self.leaving:
            broken = any(self.leaving in names for _, _, names, _ in self.endings)
            try:
                if not broken and self.cluster.shards_of(self.leaving) == 0:
                    self.cluster.retire(self.leaving)
                    self.notes.append(f"{self.leaving} was removed")
                    self.counts["remove-node"] += 1
                    self.leaving = ""
                    return
            except self.cluster.Failed:  # no voter answered, or one that does not know yet
                pass
            if time.monotonic() >= until:
                return
            time.sleep(0.5)

    @staticmethod
    def online(status):
        return all(disk["state"] in ("online", "full") for disk in status["disks"])

    @staticmethod
    def brief(status):
        if status is None:
            return "no voter answers"
        return str({"degraded_stripes": status["degraded_stripes"], "by strength": status["stripes_by_strength"],
                    "repair": status["repair"],
                    "not online": [disk["path"] for disk in status["disks"] if disk["state"] != "online"]})

    def here(self, event):
        """The event with the names of those that are there now; None where it cannot be."""
        there = self.cluster.names("storage-node") + self.cluster.names("gateway") + self.cluster.names("metadata")
        names = []
        for name in event.names:
            while name not in there and name in self.successor:
                name = self.successor[name]
            names.append(name)
        possible = set(names) <= set(there) and (event.kind != "fill-disk" or names[0] == self.cluster.small)
        return event._replace(names=names) if possible and event.kind not in self.missing else None

    def run(self, start, watch):
        """watch() is called between events; it raises when the run has to end. Returns by how much grave faults made it later."""
        begun = start
        for event in self.events:
            self.finish(start + event.at)
            time.sleep(max(0.0, start + event.at - time.monotonic()))
            watch()
            if self.leaving and self.number % 4 == 0:
                self.leave(must=False)
            drawn, event = event, self.here(event)
            if event is None:
                self.skipped[drawn.kind] += 1
                continue
            self.say(f"{time.monotonic() - begun:7.1f} s  {event.kind:<14} {' '.join(event.names)} "
                     f"{event.more if event.more is not None else ''} for {event.lasts:.1f} s")
            if event.kind in GRAVE_FAULTS + partitions.SHAPES:
                since = time.monotonic()
                self.counts[event.kind] += (self.grave if event.kind in GRAVE_FAULTS else self.partition)(event)
                start += max(0.0, time.monotonic() - since - event.lasts)
                continue
            self.counts[event.kind] += 1
            self.later(time.monotonic() + event.lasts, event.names, self.slow("begun", self.begin, event))
        self.finish(float("inf"))
        self.leave()
        watch()
        return start - begun
