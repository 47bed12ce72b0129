"""Shapes of partitions: which links each of them drops, and whom that leaves without a majority of the voters.

A shape is drawn as (names, more) before the run, and turned into groups of links when its time has come. Groups are cut one after
the other and restored in an order of their own; all shapes but "swizzled" have one.
"""
from tests.chaos.links import both_ways

SHAPES = ("half", "leader", "ring", "swizzled")


def draw(source, shape, nodes, gateways, voters):
    if shape == "half":  # a minority of the voters, half of all else; names begins with them
        some = source.sample(voters, (len(voters) - 1) // 2) + source.sample(nodes, len(nodes) // 2) + \
            source.sample(gateways, len(gateways) // 2)
        return some + [name for name in voters + nodes + gateways if name not in some], len(some)
    if shape == "leader":  # it is known when the time has come
        return source.sample(gateways, source.randrange(2)), None
    if shape == "ring":  # the voters are side by side, or else no two of them would talk
        others = nodes + gateways
        return source.sample(voters, len(voters)) + source.sample(others, len(others)), None
    names = source.sample(voters + nodes + gateways, source.randrange(2, 6))
    return names, source.sample(range(len(names)), len(names))


def groups(shape, names, more, everybody, voters, leader):
    """(groups of links, in which order they are restored)"""
    if shape == "half":
        return [both_ways(names[:more], names[more:])], [0]
    if shape == "leader":
        return [both_ways([leader] + names, [voter for voter in voters if voter != leader])], [0]
    if shape == "ring":
        apart = [(one, other) for i, one in enumerate(names) for j, other in enumerate(names)
                 if one != other and (i - j) % len(names) not in (1, len(names) - 1)]
        return [apart], [0]
    return [both_ways([name], everybody) for name in names], more


def severed(dropped, gateways, voters):
    """The gateways that reach no voter who reaches a majority: nothing may be answered through them."""
    def talk(one, other):
        return (one, other) not in dropped and (other, one) not in dropped
    able = [voter for voter in voters if 2 * sum(talk(voter, other) for other in voters) > len(voters)]
    return [gateway for gateway in gateways if not any(talk(gateway, voter) for voter in able)]
