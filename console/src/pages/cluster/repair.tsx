import { type Admin, admin, can } from "../../api";
import { formatBytes, formatCount, plural } from "../../lib";
import { Button, Card, confirm, Details, Loaded } from "../../ui";
import { pauseRepair, resumeRepair } from "./actions";
import { hasRoomToRebuild, timeLeft } from "./diagnosis";
import { change, useReport } from "./load";
import type { Cluster, Condition } from "./model";
import { ConditionBadge } from "./parts";
import { StrengthBar } from "./redundancy";

const RUNNING: Condition = { label: "Running", tone: "info" };
const IDLE: Condition = { label: "Nothing to do", tone: "ok" };

function repairCondition(cluster: Cluster): Condition {
  if (cluster.needs_salvage) return { label: "Waiting for a salvage", tone: "warning" };
  if (cluster.repair_paused) return { label: "Paused", tone: "warning" };
  if (cluster.repair.queued_extents === 0) return IDLE;
  const isWaiting = cluster.disks_away.some((outage) => !outage.given_up) || !hasRoomToRebuild(cluster);
  return isWaiting || cluster.stripes_by_strength.unreadable > 0 ? { label: "Waiting for disks", tone: "warning" } : RUNNING;
}

export function RepairCard({ cluster }: { cluster: Cluster }) {
  const { repair, repair_paused, stripes, stripes_by_strength } = cluster;
  const condition = repairCondition(cluster);
  const toggle = repair_paused ? (
    <Button small icon="play" onClick={resumeRepair}>
      Resume repair
    </Button>
  ) : (
    <Button small icon="pause" onClick={pauseRepair}>
      Pause repair
    </Button>
  );
  return (
    <Card
      title="Repair"
      description="It rebuilds lost and damaged shards."
      actions={can("cairn:RepairRun") && !cluster.needs_salvage && toggle}
    >
      <Details
        items={[
          ["State", <ConditionBadge key="state" {...condition} />],
          ["Left to rebuild", plural(stripes - stripes_by_strength.full, "stripe")],
          ["Time left", condition === RUNNING ? timeLeft(repair.eta_seconds) : null],
          ["Rebuilt since startup", formatBytes(repair.rebuilt_bytes)],
          repair.failed_extents > 0 && ["Failed attempts", formatCount(repair.failed_extents)],
        ]}
      />
      {repair.queued_extents > 0 && <StrengthBar strengths={stripes_by_strength} />}
    </Card>
  );
}

function moveCondition(moves: Admin["Rebalance"]): Condition {
  if (moves.paused) return { label: "Paused with repair", tone: "warning" };
  if (moves.stopped) return { label: "Rebalancing stopped", tone: "warning" };
  if (moves.planning) return { label: "Planning", tone: "info" };
  return moves.shards_to_move > 0 ? RUNNING : IDLE;
}

function stopRebalancing(): Promise<boolean> {
  return confirm({
    title: "Stop rebalancing?",
    loss: "Existing data is not spread to new disks until someone starts rebalancing again.",
    confirmLabel: "Stop rebalancing",
    danger: false,
    action: () => change("rebalance", { action: "stop" }),
  });
}

export function MovesCard() {
  const load = useReport((signal) => admin.get("rebalance", {}, signal));
  const toggle = load.data?.stopped ? (
    <Button small icon="play" onClick={() => change("rebalance", { action: "start" })}>
      Start rebalancing
    </Button>
  ) : (
    <Button small icon="pause" onClick={stopRebalancing}>
      Stop rebalancing
    </Button>
  );
  return (
    <Card
      title="Drains and rebalancing"
      description="They move data between disks."
      actions={can("cairn:RepairRun") && load.data && toggle}
    >
      <Loaded load={load}>
        {(moves) => (
          <Details
            items={[
              ["State", <ConditionBadge key="state" {...moveCondition(moves)} />],
              ["Left to move", moves.planning ? null : formatBytes(moves.bytes_to_move)],
              ["Time left", moves.shards_to_move > 0 && !moves.paused ? timeLeft(moves.eta_seconds) : null],
              ["Moved since startup", formatBytes(moves.moved_bytes)],
            ]}
          />
        )}
      </Loaded>
    </Card>
  );
}
