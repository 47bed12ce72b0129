"""What a seed determines in a chaos run: the layout, and the faults of each round."""
import dataclasses
import random

from tests.machines.layout import Layout

LAYOUTS = (
    Layout("2,2", "2+2"),
    Layout("2,4", "2+2"),
    Layout("4,4"),
    Layout("1,1,1", "2+1"),
    Layout("2,2,2"),
    Layout("4,4,4"),
    Layout("2,2,4"),
    Layout("2x1024,4,4"),
    Layout("1,4,4"),
    Layout("2,2,2,2"),
    Layout("4,4,4,4"),
    Layout("1,2,3x2048,4"),
    Layout("1,1,1,1,1,1"),
    Layout("2,2,2,2,2,2", zones="a,b,c,a,b,c"),
    Layout("1,1,2,2x1024,3,4"),
)


@dataclasses.dataclass(frozen=True)
class Step:
    fault: str
    position: str
    choice: int  # among the machines in that position
    seconds: float
    sent_share: float  # of the uploads that are open when the fault begins


@dataclasses.dataclass(frozen=True)
class Round:
    lasting: Step  # long enough for the status to settle
    brief: Step    # shorter than most time-outs
    victim_choice: int


def draw_layout(seed):
    return random.Random(f"{seed} layout").choice(LAYOUTS)


def draw_rounds(seed, positions, faults, settling_seconds):
    """An endless series, in which every fault occurs once as the lasting and once as the brief one before any is repeated."""
    source = random.Random(f"{seed} rounds")

    def step(fault, seconds):
        return Step(fault, source.choice(positions), source.randrange(60), seconds, source.choice((0, 0.8)))
    while True:
        for lasting, brief in zip(source.sample(faults, len(faults)), source.sample(faults, len(faults)), strict=True):
            yield Round(step(lasting, settling_seconds), step(brief, source.uniform(2, 8)), source.randrange(60))
