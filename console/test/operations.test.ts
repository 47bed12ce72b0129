import assert from "node:assert/strict";
import { test } from "node:test";
import type { Admin } from "../src/api";
import { diagnose, toleranceText } from "../src/pages/cluster/diagnosis";
import type { Cluster, ClusterNode, Disk } from "../src/pages/cluster/model";
import { forecastSentence, growthRate } from "../src/pages/overview/forecast";
import { csvCell } from "../src/pages/usage/csv";
import { timeline, totalsAt, type UsageRow } from "../src/pages/usage/history";
import { periods } from "../src/pages/usage/periods";
import { property } from "./property";

const DAY = 86_400;

/** A mock of a 4+2 store's status, whose first disks are offline. It has only the fields that these tests need. */
function mockStore(diskCount: number, offlineCount = 0, problems: string[] = []): Cluster {
  const disks = Array.from(
    { length: diskCount },
    (_, index): Partial<Disk> => ({
      id: `${index}`,
      node: null,
      path: `/d${index}`,
      state: index < offlineCount ? "absent" : "online",
      placement: "in",
      reason: "",
      total_bytes: 1200,
      free_bytes: 660,
      used_bytes: 10,
      shards: 1,
      scrub_age_seconds: null,
    }),
  );
  return {
    state: problems.length > 0 ? "degraded" : "ok",
    problems: problems.map((id) => ({ id, text: `About ${id}.`, command: `cairn ${id}` })),
    notices: [],
    version: "",
    erasure: "4+2",
    buckets: 1,
    objects: 1,
    versions: 1,
    bytes: 1,
    stripes: 1,
    stripes_by_strength: { full: 1, smaller_code: 0, unreadable: 0 },
    metadata_replicas: 3,
    metadata_replicas_behind: 0,
    repair: { queued_extents: offlineCount, rebuilt_bytes: 0, failed_extents: 0, eta_seconds: null },
    repair_paused: false,
    disks,
    disks_away: disks
      .slice(0, offlineCount)
      .map(({ id }) => ({ id, given_up: false, maintenance: false, away_seconds: 1, given_up_in_seconds: 599 })),
    nodes: [],
    links: null,
    site: null,
    quota_warnings: [],
    limit_warnings: [],
    replication_troubled: [],
    targets_failing: [],
    services_failing: [],
    lifecycle_asleep: [],
    lifecycle_day_waits_seconds: 0,
  } as unknown as Cluster;
}

function stepKinds(store: Cluster): string[] {
  const { main, problems } = diagnose(store);
  return [main, ...problems].flatMap(({ steps }) => steps.map(({ kind }) => kind));
}

test("the disk is named instead of its symptoms, and a rebuild needs a spare", () => {
  const store = mockStore(6, 1, ["metadata_behind", "disk_offline"]);
  assert.equal(diagnose(store).main.title, "The store is degraded: the disk /d0 is offline.");
  assert.deepEqual(stepKinds(store), ["replace"]);
  assert.deepEqual(stepKinds(mockStore(7, 1, ["disk_offline"])), ["rebuild", "replace"]);
});

test("a silent node is one finding, and its disks are not to be replaced", () => {
  const store = mockStore(8, 2, ["disk_offline"]);
  store.nodes = [0, 1, 2, 3].map(
    (index) => ({ name: `s${index}`, role: "storage-node", heartbeat_age_seconds: index ? 0 : 60 }) as ClusterNode,
  );
  store.disks = store.disks.map((disk, index) => ({ ...disk, node: `s${index >> 1}` }));
  assert.equal(diagnose(store).main.title, "The store is degraded: the node s0 is not responding.");
  assert.deepEqual(stepKinds(store), ["link", "rebuild"]);
});

test("a failing gateway is an outage, and a failing link is not", () => {
  assert.equal(diagnose(mockStore(6, 0, ["link_failing", "gateway_failing"])).main.title, "About gateway_failing.");
  assert.equal(diagnose(mockStore(6, 0, ["link_failing"])).tone, "warning");
});

test("the tolerance is shown once it is known, and with zones only where there are some", () => {
  const store = mockStore(6, 0, []);
  const data = { disks: 2, machines: 1, zones: 1 };
  assert.equal(toleranceText(store), undefined);
  store.tolerance = { data, service: { disks: 1, machines: 0, zones: 0 } };
  store.tolerance_basis = { stripes: null, has_zones: false } as Admin["Status"]["tolerance_basis"];
  assert.equal(toleranceText(store), undefined);
  store.tolerance_basis.stripes = data;
  assert.equal(toleranceText(store), "The store survives the loss of 1 disk, and its data that of 1 machine or 2 disks.");
  store.tolerance_basis.has_zones = true;
  assert.match(toleranceText(store) ?? "", /1 zone or 1 machine or 2 disks/);
});

test("advice that the console does not know keeps its command", () => {
  assert.equal(diagnose(mockStore(6, 0, ["newer"])).main.command, "cairn newer");
});

property("trouble is never called healthy, and no disk is given up while data depends on it", (random) => {
  const ids = ["disk_offline", "metadata_behind", "repair_running", "data_unreadable", "salvage_first", "writes_refused", "newer"];
  const problems = ids.filter(() => random.below(4) === 0);
  const offline = random.below(4);
  const store = mockStore(4 + random.below(8), offline, problems);
  assert.equal(diagnose(store).tone === "ok", problems.length + offline === 0);
  if (problems.includes("data_unreadable") || problems.includes("salvage_first"))
    assert.ok(stepKinds(store).every((kind) => kind === "link"));
});

property("steady growth is measured exactly", (random) => {
  const rate = random.below(2000) - 1000;
  const times = Array.from({ length: 2 + random.below(30) }, (_, day) => 2e9 + day * DAY);
  assert.ok(
    Math.abs(
      Number(
        growthRate(
          times,
          times.map((time) => 1e15 + rate * time),
        ),
      ) - rate,
    ) < 1e-6,
  );
});

test("a forecast needs history and growth", () => {
  assert.equal(growthRate([0, 3600], [0, 1e12]), undefined);
  assert.match(forecastSentence(1e9, -5, 0), /not growing/);
  assert.match(forecastSentence(10 * 1024, 1024 / DAY, 0), /^At 1 KiB a day, the store is full in about 10 days/);
});

test("days without rows are zero, up to the end of the report", () => {
  const rows = ["01T13", "03T00", "03T00"].map((time) => ({ from: `2040-01-${time}:00:00Z`, bytes: 5 }) as UsageRow);
  assert.deepEqual(
    totalsAt(timeline(rows, "day", "2040-01-04T02:00:00Z"), rows, "day", (row) => row.bytes),
    [5, 0, 10, 0],
  );
});

test("a month ends where the next year begins", () => {
  assert.equal(periods(Date.UTC(2040, 0, 31)).find(({ label }) => label === "December 2039")?.until, "2040-01");
});

property("any name is one CSV cell, and never a formula", (random) => {
  const name = ["", "=", "+", "-", "@", " =", "\t=", "a,="][random.below(8)] + random.text();
  const cell = csvCell(name);
  assert.match(cell, /^([^",;\s]*|"([^"]|"")*")$/);
  const text = cell.replace(/^"|"$/g, "").replaceAll('""', '"');
  assert.ok(text === name || text === `'${name}`);
  assert.doesNotMatch(text, /^\s*[=+\-@]/);
});
