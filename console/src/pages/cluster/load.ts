import { useEffect, useState } from "preact/hooks";
import { admin, type PostBody, type PostRoute } from "../../api";
import { type Load, Store, usePoll, useStore } from "../../lib";
import { type Cluster, type ClusterNode, isCluster } from "./model";

const POLL_MS = 3000;
const REST_FACTOR = 5;
const REST_MAX_MS = 60_000;
const changeCount = new Store(0);
export const compareNames = new Intl.Collator("en", { numeric: true }).compare;

/** Makes a change, and has every report on the screen read again. */
export async function change<Route extends PostRoute>(route: Route, body?: PostBody<Route>): Promise<void> {
  await admin.post(route, body);
  reloadReports();
}

export function reloadReports(): void {
  changeCount.set(changeCount.value + 1);
}

/** While a store is degraded, a report examines every extent. The longer it takes, the less often it is requested. */
export function useReport<T>(loader: (signal: AbortSignal) => Promise<T>, intervalMs = POLL_MS): Load<T> {
  const [tookMs, setTookMs] = useState([0, 0]);
  // One slow answer proves nothing: the call may have waited for a restart or a sign-in.
  const restMs = Math.min(REST_MAX_MS, REST_FACTOR * Math.min(...tookMs));
  const timed = async (signal: AbortSignal) => {
    const began = performance.now();
    const report = await loader(signal);
    setTookMs([...tookMs.slice(1), performance.now() - began]);
    return report;
  };
  const load = usePoll(timed, [], Math.max(intervalMs, restMs));
  const count = useStore(changeCount);
  const [countAtStart] = useState(count);
  useEffect(() => {
    if (count !== countAtStart) load.reload();
  }, [count]);
  return load;
}

export function useCluster(): Load<Cluster> {
  return useReport(async (signal) => {
    const status = await admin.get("status", {}, signal);
    const nodes: ClusterNode[] = isCluster(status) ? await admin.list("nodes", "nodes", {}, signal) : [];
    for (const node of nodes.filter(({ role }) => role === "storage-node"))
      node.machineState = status.machines?.find(({ name }) => name === node.name)?.state;
    status.disks.sort((a, b) => compareNames(a.node ?? "", b.node ?? "") || compareNames(a.path, b.path));
    return { ...status, nodes: nodes.filter((node) => node.state !== "removed").sort((a, b) => compareNames(a.name, b.name)) };
  });
}
