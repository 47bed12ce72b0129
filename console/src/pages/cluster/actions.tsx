// Changes to disks, nodes and repair. A dry run comes first, so that the question can say what will happen.
import { type Admin, admin, type PostBody } from "../../api";
import { formatBytes, plural, visibleText } from "../../lib";
import { confirm, Details, Notice, toast } from "../../ui";
import { timeLeft } from "./diagnosis";
import { change } from "./load";
import { type ClusterNode, type Disk, DOMAINS, diskName, type FailureDomains, nodeNoun } from "./model";

type PlannedRoute = "repair" | "nodes/state" | "disks/state" | "machines/replace" | "machines/remove";
/** What the dry runs of those routes and of disks/replace may report. */
export type Plan = Partial<Omit<Admin["RepairRun"], "action"> & Pick<Admin["NodeChange"], "bytes_to_move">>;

interface Wording {
  title: string;
  effect: string;
  confirmLabel: string;
  done: string;
  danger?: boolean;
}

function SpreadNotice({ domains }: { domains: FailureDomains }) {
  const exposed = DOMAINS.filter((domain) => domains[domain].exposed_after > domains[domain].exposed_before);
  if (exposed.length > 0)
    return <Notice tone="warning">Afterwards, some data will not survive the loss of one {exposed.join(" or ")}.</Notice>;
  if (domains.breaks.length > 0)
    return <Notice>Afterwards, more shards of the same data will share one {domains.breaks.join(" or ")}.</Notice>;
  return null;
}

export function PlanSummary({ plan }: { plan: Plan }) {
  const bytes = plan.bytes_to_rebuild ?? plan.bytes_to_move ?? 0;
  return (
    <>
      {bytes > 0 && (
        <Details
          items={[
            plan.disks_given_up !== undefined && ["Marked as failed", plural(plan.disks_given_up, "disk")],
            [plan.bytes_to_rebuild ? "Data to rebuild" : "Data to move", formatBytes(bytes)],
            ["Time needed", timeLeft(plan.eta_seconds ?? null)],
          ]}
        />
      )}
      {plan.failure_domains && <SpreadNotice domains={plan.failure_domains} />}
      {Boolean(plan.unreadable_extents) && <Notice tone="danger">Some data cannot be rebuilt until offline disks return.</Notice>}
    </>
  );
}

async function planAndChange<Route extends PlannedRoute>(
  route: Route,
  body: PostBody<Route>,
  { effect, done, danger = false, ...question }: Wording,
): Promise<void> {
  const plan = (await admin.post(route, { ...body, dry_run: true })) as Plan;
  const loss = (
    <div class="stack">
      <p>{visibleText(effect)}</p>
      <PlanSummary plan={plan} />
    </div>
  );
  if (await confirm({ ...question, loss, danger, action: () => change(route, body) })) toast(done);
}

export function rebuildNow(): Promise<void> {
  const wording = {
    title: "Rebuild on the other disks now?",
    effect: "Cairn stops waiting for all offline disks, except those in maintenance. A disk that returns later goes back into service.",
    confirmLabel: "Rebuild now",
    done: "The rebuild has started.",
  };
  return planAndChange("repair", { action: "run" }, wording);
}

export async function resumeRepair(): Promise<void> {
  await change("repair", { action: "resume" });
  toast("Repair has resumed.");
}

export function pauseRepair(): Promise<boolean> {
  return confirm({
    title: "Pause repair?",
    loss: "Nothing is rebuilt or moved until someone resumes repair, even after a restart. Further disk failures can then lose data.",
    confirmLabel: "Pause repair",
    action: () => change("repair", { action: "pause" }),
  });
}

function stateWordings(kind: string, name: string): Record<Admin["NodeState"], Wording> {
  return {
    draining: {
      title: `Drain ${name}?`,
      effect: `All data moves off this ${kind}, and it receives no new data. Clients are not interrupted, and you can return it to service.`,
      confirmLabel: `Drain ${kind}`,
      done: `The ${kind} is draining.`,
    },
    maintenance: {
      title: `Start maintenance of ${name}?`,
      effect: `You can then stop the ${kind}. Its data is not rebuilt elsewhere, so redundancy is lower until it returns.`,
      confirmLabel: "Start maintenance",
      done: `The ${kind} can be stopped now.`,
    },
    in: {
      title: `Return ${name} to service?`,
      effect: `The ${kind} receives its share of the data again.`,
      confirmLabel: "Return to service",
      done: `The ${kind} is in service.`,
    },
    removed: {
      title: `Remove ${name}?`,
      effect: `The ${kind} leaves the cluster for good, and can only join again as a new, empty one. No object depends on it.`,
      confirmLabel: `Remove ${kind}`,
      done: `The ${kind} was removed.`,
      danger: true,
    },
  };
}

export function setNodeState(node: ClusterNode, state: Admin["NodeState"]): Promise<void> {
  return planAndChange("nodes/state", { node: node.id, state }, stateWordings(nodeNoun(node), node.name)[state]);
}

export function replaceMachine(name: string): Promise<void> {
  const wording = {
    title: `Replace ${name}?`,
    effect: "Do this only if its disks are lost. A machine with this name and empty disks can then join, and its data is rebuilt.",
    confirmLabel: "Replace machine",
    done: "The new machine can join now.",
    danger: true,
  };
  return planAndChange("machines/replace", { name }, wording);
}

export function removeMachine(name: string): Promise<void> {
  const wording = {
    title: `Remove ${name}?`,
    effect: "Its data and roles move to the other machines, and it leaves the cluster for good. If it is running, it stops by itself.",
    confirmLabel: "Remove machine",
    done: "The machine is being removed.",
    danger: true,
  };
  return planAndChange("machines/remove", { name }, wording);
}

export function setDiskState(disk: Disk, state: "in" | "draining" | "removed"): Promise<void> {
  return planAndChange("disks/state", { disk: disk.id, state }, stateWordings("disk", diskName(disk))[state]);
}

export async function scrub(disk?: Disk): Promise<void> {
  await change("scrub", { disk: disk?.id });
  toast("The scrub has started. Damaged shards are repaired automatically.");
}
