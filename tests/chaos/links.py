"""What is wrong with the links of a cluster now. A link is (source, target): one direction between two processes.

Faults overlap, and each is mended by itself: a link has the worst harm of those that still befall it.
"""
from tests.harness.process import FORKING

# Harms, the worst last. Who carries them out (stream_links.py, packet_links.py) says what each is there.
DELAY = "delay"  # DELAY_S later
STALL = "stall"  # what is sent waits, what the other side sends comes
RESET = "reset"  # connections end, and new ones are refused
DROP = "drop"    # nothing passes, and nobody is told
HARMS = (DELAY, STALL, RESET, DROP)
DELAY_S = 0.05


def both_ways(some, others):
    """All links between the two groups."""
    return [link for one in some for other in others if one != other for link in ((one, other), (other, one))]


class Links:
    """carry(pipe, *more) runs in a process of its own, so that it does not wait for the workers. Each message of the pipe is a
    call of one of its verbs, and is answered. "harms" tells it {link: harm}."""

    def __init__(self, carry, *more):
        self.faults, self.count = {}, 0
        self.pipe, theirs = FORKING.Pipe()
        self.process = FORKING.Process(target=self.begin, args=(carry, self.pipe, theirs, more), daemon=True)
        self.process.start()
        theirs.close()

    @staticmethod
    def begin(carry, other, pipe, more):
        other.close()
        carry(pipe, *more)

    def tell(self, *words):
        self.pipe.send(words)
        if not self.pipe.poll(30):
            raise RuntimeError("what carries the links does not answer")
        return self.pipe.recv()

    def harms(self):
        found = {}
        for harm, links in sorted(self.faults.values(), key=lambda fault: HARMS.index(fault[0])):
            found.update(dict.fromkeys(links, harm))
        return found

    def changed(self):
        self.tell("harms", self.harms())

    def harm(self, harm, links):
        """Returns what mends it."""
        self.count += 1
        number = self.count
        self.faults[number] = (harm, list(links))
        self.changed()

        def mend():
            if self.faults.pop(number, None) is not None:
                self.changed()
        return mend

    def heal(self):
        self.faults.clear()
        self.changed()

    def close(self):
        self.pipe.close()
        self.process.join(5)
        if self.process.is_alive():
            self.process.terminate()
