"""The model of docs/reference/plan.md: from what one request costs each thread of each role to how many processes a load wants.

figures[shape, load] has, for each round, what one request (of large objects: one GiB) used: {(role, thread): CPU seconds}; beside them
("gateway", "received") bytes and ("leader", "entries") of the log.
"""
import collections
import statistics
from collections.abc import Iterator

PUT, GET, LIST, DELETE = "PUT of 4 KiB", "GET of 4 KiB", "page of 1,000 keys", "DELETE of 4 KiB"
PUT_LARGE, GET_LARGE = "GiB of PUTs of 10 MiB", "GiB of GETs of 10 MiB"
LOADS = (PUT, GET, LIST, DELETE, PUT_LARGE, GET_LARGE)
OTHERS = ("received", "entries")

Shape = collections.namedtuple("Shape", "gateways voters nodes", defaults=(1, 3, 3))
BASE = Shape()
COSTS = (  # role, how it is called, what varies, loads
    ("gateway", "all gateways", [Shape(gateways=n) for n in (1, 2, 3)], (PUT, GET, PUT_LARGE, GET_LARGE)),
    ("storage-node", "all storage nodes", [Shape(nodes=n) for n in (1, 2, 3)], (PUT_LARGE, GET_LARGE)),
    ("leader", "the voter that leads", [Shape(voters=n) for n in (1, 3, 5)], (PUT, GET, LIST, DELETE)),
    ("metadata", "each other voter", [Shape(voters=n) for n in (1, 3, 5)], (PUT, GET, LIST, DELETE)))

# Threads of which a process has only so many, however many cores there are. A gateway has two loops for each core beside them, for S3 and
# to storage nodes. A voter has an `rpc-in` for each core, but a gateway uses only one of them.
OF_A_VOTER = {"rpc-in": 1, "rpc-out": 1, "meta": 1, "meta-ahead": 2, "meta-hash": 1, "meta-write": 1, "meta-log": 1, "meta-read": 2}
THREADS = {"gateway": {"rpc-out": 1}, "leader": OF_A_VOTER, "metadata": OF_A_VOTER}
FULL = 0.7  # of a core or thread that is planned with; beyond it requests wait long for one another
MIXES = (  # requests or GiB in a second
    ("small objects", {GET: 5000, PUT: 1000, DELETE: 500, LIST: 10}),
    ("backups", {PUT_LARGE: 1, GET_LARGE: 0.1}),
    ("analysis", {GET_LARGE: 3, PUT_LARGE: 0.3, GET: 1000, LIST: 50}))


def large(load):
    return load in (PUT_LARGE, GET_LARGE)


def cpu(used, role):
    return sum(value for (of, name), value in used.items() if of == role and name not in OTHERS)


def fullest(used, role):
    """Seconds and name of the thread that is full first."""
    return max((used.get((role, name), 0) / count, name) for name, count in THREADS[role].items())


def typical(figures, load):
    rounds = figures[BASE, load]
    return {key: statistics.median(used.get(key, 0) for used in rounds) for key in rounds[0]}


def rounded(value):
    """To two digits: what is worked out below can be worked out from the tables."""
    return float(f"{value:.2g}")


def bounds(figures, load):
    """Requests or GiB in a second that fill a core of a gateway, a gateway, a core of a storage node, and the leader."""
    used = typical(figures, load)
    return [rounded(1 / max(seconds, 1e-6)) for seconds in (cpu(used, "gateway"), fullest(used, "gateway")[0],
                                                            cpu(used, "storage-node"), fullest(used, "leader")[0])]


def cost_rows(figures):
    for role, name, shapes, loads in COSTS:
        for load in loads:
            digits, unit, factor = (2, "s", 1) if large(load) else (0, "µs", 1e6)
            cells = []
            for shape in shapes:
                found = [cpu(used, role) * factor for used in figures[shape, load]]
                middle, least, most = (f"{one:.{digits}f}" for one in (statistics.median(found), min(found), max(found)))
                cells.append(f"{middle} ({least} to {most})" if any(found) else "-")
            yield f"| {name} | {load}, {unit} | " + " | ".join(cells) + " |"


def bound_rows(figures):
    for load in LOADS:
        used = typical(figures, load)
        rates = [f"{rate:.2f} GiB" if large(load) else f"{rate:,.0f}" for rate in bounds(figures, load)]
        if load in (LIST, DELETE):
            rates[2] = "-"  # not asked
        received = used["gateway", "received"]
        yield (f"| {load} | " + " | ".join(rates) + f" (`{fullest(used, 'leader')[1]}`) | {rounded(used['leader', 'entries']):g} | " +
               (f"{received / (1 << 30):.2f} GiB |" if large(load) else f"{received / (1 << 10):.0f} KiB |"))


def read_rows(figures: dict) -> Iterator[str]:
    """What fills the first thread of any voter, as a multiple of what fills that of a voter alone, round by round."""
    for load in (GET, LIST):
        for voters in (3, 5):
            rounds = list(zip(figures[Shape(voters=1), load], figures[Shape(voters=voters), load]))
            cells = []
            for role in ("leader", "metadata"):
                times = [fullest(alone, "leader")[0] / fullest(used, role)[0] for alone, used in rounds]
                cells.append(f"{statistics.median(times):.1f} ({min(times):.1f} to {max(times):.1f}), `{fullest(rounds[0][1], role)[1]}`")
            yield f"| {load} | {voters} | " + " | ".join(cells) + " |"


def mix_rows(figures):
    for name, rates in MIXES:
        of_loads = [[rate / bound for bound in bounds(figures, load)] for load, rate in rates.items()]
        cores, gateways, nodes, leader = (sum(shares) for shares in zip(*of_loads))
        what = ", ".join(f"{rate:,} {load}" for load, rate in rates.items())
        yield f"| {name}: {what} | {cores / FULL:.1f} | {gateways / FULL:.1f} | {nodes / FULL:.1f} | {leader:.0%} | {FULL / leader:.1f} |"


def example(figures):
    """The first figure of the table of mixes, as one would work it out from the table before."""
    name, rates = MIXES[0]
    cores = [(rate, bounds(figures, load)[0]) for load, rate in rates.items()]
    return (f"The first figure: ({' + '.join(f'{rate:,}/{bound:,.0f}' for rate, bound in cores)}) / {FULL} = "
            f"{sum(rate / bound for rate, bound in cores) / FULL:.1f}.")


def costs_page(figures, source):
    return ["# What a request costs each role of a cluster", "", source, "",
            f"Six disks, 4+2; bodies hashed by the client. CPU time; the median of {len(figures[BASE, PUT])} rounds (least to most).", "",
            "| of | for a | 1 of them | 2; voters: 3 | 3; voters: 5 |", "|---|---|---|---|---|", *cost_rows(figures)]


def section(figures, source, link):
    return ["## Measured", "", f"{source} Costs: {link}.", "",
            "**Bounds.** What fills a core or a thread in each second, with one gateway, three voters and three storage nodes. Beside it what",
            "a request or GiB takes: entries of the voters' log, and bytes that the gateway receives from all sides.", "",
            "| | a core of a gateway | a gateway | a core of a storage node | the leader (thread) | entries | received |",
            "|---|---|---|---|---|---|---|", *bound_rows(figures), "",
            "**Reads.** How many fill the voters, as a multiple of what fills one that is alone; the thread that is full first.", "",
            "| | voters | by the leader | by each other |", "|---|---|---|---|", *read_rows(figures), "",
            f"**Loads.** What each wants in a second, with cores and threads that are {FULL:.0%} busy.", example(figures), "",
            "| load in a second | cores of gateways | gateways | cores of storage nodes | the leader is busy | can grow, times |",
            "|---|---|---|---|---|---|", *mix_rows(figures)]
