"""The machines, disks, zones and erasure scheme of a test cluster."""
import re

DISK_MIB = 4096


class Layout:
    """`disks` has an entry for each machine: "2x256,4,4" is two disks of 256 MiB, and twice four of the usual size.

    `zones` is empty, or names the zone of each machine, as in "a,a,b".
    """

    def __init__(self, disks, scheme="4+2", zones=""):
        entries = [re.fullmatch(r"([1-9]\d*)(?:x([1-9]\d*))?", entry) for entry in disks.split(",")]
        if not all(entries) or len(entries) < 2:
            raise ValueError(f"{disks!r} does not list the disks of two or more machines, as 2,2,2 and 2x256,4,4 do")
        if not re.fullmatch(r"[1-9]\d*\+\d+", scheme):
            raise ValueError(f"{scheme!r} is not a scheme such as 4+2")
        self.disks_mib = [[int(entry[2] or DISK_MIB)] * int(entry[1]) for entry in entries]
        self.zones = zones.split(",") if zones else [""] * len(entries)
        if len(self.zones) != len(entries):
            raise ValueError(f"there are {len(entries)} machines, but zones for {len(self.zones)}")
        self.scheme = scheme
        self.data_shards, self.parity_shards = map(int, scheme.split("+"))
        self.arguments = f"--layout {disks} --scheme {scheme}" + (f" --zones {zones}" if zones else "")

    @property
    def can_survive_a_machine(self):
        """Whether a whole stripe fits with at most M shards on each machine."""
        return sum(min(len(disks), self.parity_shards) for disks in self.disks_mib) >= self.data_shards + self.parity_shards
