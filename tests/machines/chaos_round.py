"""One round of a chaos run: two faults under load, the checks, the loss of a machine, and recovery."""
import contextlib
import math
import time

from tests.harness.waiting import until
from tests.machines import agreement, placement, survival
from tests.machines.client import BUCKET, COPIED, NO_ANSWER, ONE_CALL, SHAPES, Client
from tests.machines.faults import FAULTS
from tests.machines.held_uploads import HeldUploads
from tests.machines.load import Load

MIX = (*SHAPES, ONE_CALL, COPIED, ONE_CALL)
DELETE_KEYS_MAX = 1000


def pick(machines, choice):
    return machines[choice % len(machines)]


class ChaosRound:
    def __init__(self, cluster, plan, verdicts):
        self.cluster, self.plan, self.check, self.say = cluster, plan, verdicts.check, verdicts.say
        self.uploads, self.voters = [], cluster.voters()
        self.exempt_since = math.inf if cluster.layout.can_survive_a_machine else -math.inf

    def await_end_of_exemption(self):
        """A gateway learns only at its next heartbeat that the other of two machines is back, and may write to one until then."""
        cluster = self.cluster
        if len(cluster.machines) == 2 and cluster.layout.can_survive_a_machine:
            until("each gateway writes to both machines",
                  lambda: not placement.unsafe(placement.locate(cluster, survival.store(cluster.machines, [COPIED])), "machine"),
                  pause_seconds=0.5)

    def run(self):
        with placement.repair_paused(self.cluster):
            self.await_end_of_exemption()
            references = survival.store(self.cluster.machines, [COPIED, ONE_CALL])
            results = references + self.load_with_faults(references)
            writes = [result for result in results if result.method == "PUT" and result.ok]
            self.say(f"{len(writes)} writes were acknowledged, and {sum(not result.ok for result in results)} requests failed")
            self.check("requests fail only with 503 or a lost connection", self.assert_errors_explained, results)
            self.cluster.await_connected()
            self.judge(writes)
        self.cluster.await_healthy()
        self.check("every write is readable after repair", survival.assert_readable, self.cluster.machines, writes)
        for start in range(0, len(writes), DELETE_KEYS_MAX):
            Client(self.cluster.machines[0]).delete_all(BUCKET, [write.key for write in writes[start:start + DELETE_KEYS_MAX]])

    def load_with_faults(self, references):
        with Load(self.cluster.machines, MIX, interval_seconds=1) as load:
            with self.fault(self.plan.lasting) as effect:
                self.compare_status(effect, references)
            load.await_writes(1)
            with self.fault(self.plan.brief):
                pass
        return load.results + [result for uploads in self.uploads for result in uploads.results()]

    @contextlib.contextmanager
    def fault(self, step):
        """Yields once the fault has lasted the step's time."""
        bad = pick(self.cluster.in_position(step.position), step.choice)
        uploads = HeldUploads([bad, pick(self.cluster.others(bad), step.choice)], SHAPES, step.sent_share, seconds_per_mib=0.1)
        self.uploads.append(uploads)
        if step.fault == "restart":  # a gateway that is stopping waits for its uploads
            uploads.release()
        self.say(f"{step.fault} on {bad} ({step.position})")
        began = time.monotonic()
        with FAULTS[step.fault](self.cluster, bad) as effect:
            uploads.release()
            if len(self.cluster.machines) == 2 and effect.stops_heartbeats:
                self.exempt_since = min(self.exempt_since, began)
            time.sleep(step.seconds)
            yield effect
        self.say("healed")

    def compare_status(self, effect, references):
        cluster = self.cluster
        if effect.cut_from:
            self.check("a gateway is ready only if it reaches the leader", agreement.assert_readiness, cluster, effect, self.voters)
        if not agreement.has_majority(self.voters, effect):
            return
        self.check("the status is not ok while a gateway fails", agreement.assert_outages_reported, cluster, effect, references)
        if effect.must_be_named:
            self.check("the status names the bad machine", agreement.assert_named, cluster, effect, self.voters)
        if effect.is_steady:
            victim = pick(cluster.others(*effect.suspects) or agreement.running(cluster), self.plan.victim_choice)
            self.check("the tolerance claimed during a fault is true", agreement.assert_further_loss_tolerated, cluster, effect, references,
                       victim)

    @staticmethod
    def assert_errors_explained(results):
        """The completion of a multipart upload can report a 503 in the body of a 200."""
        survival.assert_ok([result for result in results
                            if result.status not in (NO_ANSWER, 503) and result.error not in ("ServiceUnavailable", "SlowDown")])

    def judge(self, writes):
        extents = placement.locate(self.cluster, writes)
        covered = [extent for extent in extents if self.is_covered(extent.write)]
        self.check("every write survives any disk", placement.assert_safe, extents, "disk")
        if self.cluster.layout.can_survive_a_machine:
            self.check("every write that is not exempt survives any machine", placement.assert_safe, covered)
        claim = self.cluster.await_connected()
        if not self.dispensable_machines():
            self.judge_without_majority(claim, extents)
            return
        victim = self.weakest_machine(covered or extents)
        self.say(f"killing {victim}; {claim}")
        excused = {extent.write for extent in extents if extent.needs(victim) and not self.is_covered(extent.write)}
        with survival.without(self.cluster, victim) as survivors:
            self.check("writes are readable without a machine", survival.assert_readable, survivors,
                       [write for write in writes if write not in excused])
            self.check("the tolerance claimed after healing is true", self.assert_claim, claim, extents, survivors)

    def judge_without_majority(self, claim, extents):
        """Both of two machines vote, so nothing can be read while one is dead. Its writes must be there when it returns."""
        victim = pick(self.cluster.machines, self.plan.victim_choice)
        self.say(f"killing and starting {victim}; {claim}")
        self.check("the tolerance claimed after healing is true", self.assert_claim, claim, extents, [])
        victim.kill()
        victim.start()
        self.cluster.await_connected()

    def dispensable_machines(self):
        """Those whose loss leaves a majority of the voters."""
        return self.cluster.machines if len(self.voters) >= 3 else self.cluster.others(*self.voters)

    def is_covered(self, write):
        return write.ended < self.exempt_since

    def weakest_machine(self, extents):
        """The one that most extents need, or else the drawn one."""
        candidates = self.dispensable_machines()
        drawn = pick(candidates, self.plan.victim_choice)
        return max(candidates, key=lambda machine: (sum(extent.needs(machine) for extent in extents), machine is drawn))

    def assert_claim(self, claim, extents, survivors):
        data, service = claim.tolerance()
        if len(self.voters) < 3:
            assert service == 0, f"there are fewer than three voters: {claim}"
        elif self.cluster.layout.can_survive_a_machine:
            assert data > 0 and service > 0, f"a connected cluster of this layout must tolerate the loss of a machine: {claim}"
        if data > 0 or service > 0:
            placement.assert_safe(extents)
        if service > 0:
            survival.store(survivors, [COPIED, ONE_CALL])
