"""The faults of a run, drawn from its seed before anything runs.

An event is (second, kind, names, seconds it lasts, more). At most `budget` storage nodes are broken at once, one gateway,
and a minority of the voters (the only one, where there is one); a "blackout" breaks all nodes and says so. A killed process
keeps what it has written, so that nothing may be lost even then.
"""
import collections
import random

from tests.chaos import partitions

Event = collections.namedtuple("Event", "at kind names lasts more")

NODE_FAULTS = (("kill-node", 5), ("stop-node", 4), ("isolate-node", 3), ("slow-node", 2), ("kill-zone", 1), ("fail-calls", 3),
               ("fill-disk", 2), ("skew-node", 2))
GATEWAY_FAULTS = (("kill-gateway", 3), ("stop-gateway", 3), ("gateway-voters", 3))
LINK_FAULTS = (("one-way", 3), ("cut-links", 3))
VOTER_FAULTS = (("kill-voter", 4), ("stop-voter", 3), ("isolate-voter", 2), ("skew-voter", 2))
GRAVE_FAULTS = ("wipe-disk", "flip-bits", "swap-disks", "change-node")
FAILURES = (("fdatasync", "EIO"), ("pwritev", "EIO"), ("pread64", "EIO"), ("pwritev", "ENOSPC"))
HOURS_MAX = 9   # a clock is wrong by; certificates allow a day
ZONES = 3
LONG_RUN_S, GATEWAY_STOP_RUN_S = 600, 900
VOTER_STOPS_S = (0.5, 2.0, 5.0, 10.0)  # a leader's read lease is 0.9 s
GATEWAY_STOP_S = 300.0                 # the session of a gateway has a lease of 30 s


class _Free:
    """Until when each name is broken, so that the budget holds."""

    def __init__(self):
        self.until = {}

    def broken(self, names, at):
        return [name for name in names if self.until.get(name, -1) >= at]

    def choose(self, source, names, at, budget, count=1):
        whole = [name for name in names if name not in self.broken(names, at)]
        if len(self.broken(names, at)) + count > budget or len(whole) < count:
            return []
        return source.sample(whole, count)

    def take(self, names, until):
        for name in names:
            self.until[name] = until


class _Schedule:
    def __init__(self, seed, seconds, nodes, gateways, voters, budget, graves, longest, small):
        self.source, self.free, self.events, self.at = random.Random(f"{seed} faults"), _Free(), [], 2.0
        self.seconds, self.nodes, self.gateways, self.voters = seconds, nodes, gateways, voters
        self.budget, self.longest, self.small = budget, longest, small
        self.long_run = seconds >= LONG_RUN_S
        self.blackout_at = 300.0 if self.long_run else seconds * 0.55
        self.graves_at = [seconds * (0.3 + 0.6 * i / max(graves, 1)) for i in range(graves)]
        self.partition_every = 150.0 if self.long_run else 28.0
        self.partition_at = self.partition_every * 0.4
        # Each of them before one comes again.
        self.graves = self.source.sample(GRAVE_FAULTS, len(GRAVE_FAULTS))
        self.shapes = self.source.sample(partitions.SHAPES, len(partitions.SHAPES))

    def draw(self):
        if self.seconds >= GATEWAY_STOP_RUN_S:
            self.add("stop-gateway", self.source.sample(self.gateways, 1), GATEWAY_STOP_S)
            self.partition_at = GATEWAY_STOP_S  # it waits until nothing else is broken, and all else with it
        while self.at < self.seconds - 3:
            if self.graves_at and self.at >= self.graves_at[0]:
                self.grave()
            elif self.at >= self.partition_at and len(self.voters) > 1:
                self.partition()
            elif self.at >= self.blackout_at:
                self.blackout()
            else:
                self.source.choices([self.node, self.link, self.gateway, self.voter], [50, 15, 20, 15])[0]()
                self.at += 0.3 + self.source.random() * (6.0 if self.long_run else 2.2)
        return self.events

    def add(self, kind, broken, lasts, more=None, others=()):
        """others: whom the fault names too, though they are whole."""
        if broken:
            lasts = min(lasts, self.seconds - 1 - self.at)
            self.events.append(Event(self.at, kind, [*broken, *others], lasts, more))
            self.free.take(broken, self.at + lasts + 3.0)  # what was just started again needs a moment until it counts as whole

    def pick(self, table):
        return self.source.choices([name for name, _ in table], [weight for _, weight in table])[0]

    def lasts(self):
        return self.source.choice((0.5, 2.0, 4.0, self.longest)) * (0.5 + self.source.random() / 2)

    # ---- within the budget ----

    def node(self):
        kind = self.pick(NODE_FAULTS)
        if kind == "kill-zone":
            zone = self.source.randrange(ZONES)
            names = [name for number, name in enumerate(self.nodes) if number % ZONES == zone]
            if self.free.broken(self.nodes, self.at) or len(names) > self.budget:
                names = []
        else:
            names = self.free.choose(self.source, [self.small] if kind == "fill-disk" and self.small else self.nodes, self.at, self.budget)
        self.add(kind, names, self.lasts(), self.more(kind))

    def link(self):
        kind, names = self.pick(LINK_FAULTS), self.free.choose(self.source, self.nodes, self.at, self.budget)
        self.add(kind, names, self.lasts(), None, [self.source.choice(self.gateways)])

    def gateway(self):
        self.add(self.pick(GATEWAY_FAULTS), self.free.choose(self.source, self.gateways, self.at, 1), self.lasts())

    def voter(self):
        kind, names = self.pick(VOTER_FAULTS), self.free.choose(self.source, self.voters, self.at, max(1, (len(self.voters) - 1) // 2))
        lasts = self.source.choice(VOTER_STOPS_S) if kind == "stop-voter" else self.lasts()
        self.add(kind, names, lasts if len(self.voters) > 1 else min(lasts, 5.0), self.more(kind))

    def more(self, kind):
        """What else there is to know of a fault."""
        if kind in ("isolate-node", "isolate-voter"):
            return self.source.choice(("both", "in", "out"))
        if kind in ("skew-node", "skew-voter"):
            return self.source.randrange(1, 3600 * HOURS_MAX)
        return " ".join(self.source.choice(FAILURES)) if kind == "fail-calls" else None

    # ---- beyond it ----

    def blackout(self):
        self.blackout_at += 600.0
        self.add("blackout", self.nodes, 2.0)
        self.at += 6.0

    def partition(self):
        self.partition_at += self.partition_every
        names, more = partitions.draw(self.source, self.shapes[0], self.nodes, self.gateways, self.voters)
        lasts = min(self.source.uniform(4.0, max(self.longest, 8.0)), self.seconds - self.at)
        self.events.append(Event(self.at, self.shapes[0], names, lasts, more))
        self.shapes = self.shapes[1:] + self.shapes[:1]
        self.at += lasts

    def grave(self):
        self.graves_at.pop(0)
        kind = self.graves[0]
        names = self.source.sample(self.nodes, 2 if kind == "swap-disks" else 1)
        more = self.source.randrange(1 << 30) if kind == "flip-bits" else self.source.randrange(2) if kind == "wipe-disk" else None
        self.events.append(Event(self.at, kind, names, 3.0 if kind == "swap-disks" else 0.0, more))
        self.graves = self.graves[1:] + self.graves[:1]
        self.at += 3.0


def schedule(*about):
    """Events in the order of time, all over before `seconds`. small: the node whose last disk can be filled, or "". """
    return _Schedule(*about).draw()
