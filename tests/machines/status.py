"""What one run of `cairn status --json` said."""
import json

# These problems describe stored data. The tests cause them by pausing repair, and they say nothing about service.
BACKLOG_PROBLEMS = {"repair_paused", "repair_running", "stripes_crowded", "stripes_narrow"}


class Status:
    """If the command gave no status, every question below is answered with no."""

    def __init__(self, done):
        self.fields = json.loads(done.stdout) if done.returncode == 0 else {}
        self.error = done.stderr.strip()
        self.problems = {advice["id"]: advice for advice in self.fields.get("problems", [])}
        self.notices = {advice["id"]: advice for advice in self.fields.get("notices", [])}
        self.advice = self.notices | self.problems
        self.failing_links = self.fields.get("failing_links", [])  # earlier releases do not have the field
        self.offline_machines = {disk["node"] for disk in self.fields.get("disks_away", [])}
        witnesses = [row for row in self.fields.get("machines", []) if row.get("witness")]
        self.offline_machines |= {row["name"] for row in witnesses if row["state"] == "offline"}

    def __getitem__(self, name):
        assert name in self.fields, f"the status has no field {name!r}: {self}"
        return self.fields[name]

    def __str__(self):
        if not self.fields:
            return f"no status ({self.error})"
        links = [f"{link['from']} to {link['to']} at {link['address']} {link['state']}" for link in self.failing_links]
        return (f"state {self['state']}, problems {list(self.problems)}, notices {list(self.notices)}, "
                f"offline {sorted(self.offline_machines)}, failing links {links}, tolerance {self.fields.get('tolerance')}")

    @property
    def is_ok(self):
        return self.fields.get("state") == "ok"

    @property
    def reports_outage(self):
        return not self.is_ok and bool(self.problems.keys() - BACKLOG_PROBLEMS)

    @property
    def is_connected(self):
        """Every process is back, although repair may have work left."""
        return bool(self.fields) and not (self.offline_machines or self.failing_links or self["metadata_replicas_behind"]
                                          or self.fields.get("voters_troubled") or "gateway_failing" in self.advice)

    def names(self, machine):
        return machine.name in self.offline_machines or any(machine.name in (link["from"], link["to"]) for link in self.failing_links)

    def tolerance(self, domain="machines"):
        """How many may fail without a loss of data, and without a loss of service."""
        return self["tolerance"]["data"][domain], self["tolerance"]["service"][domain]
