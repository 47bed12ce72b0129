import { type Admin, admin } from "../../api";
import { formatBytes, plural } from "../../lib";
import { confirm, Details, Table, toast } from "../../ui";
import { timeLeft } from "./diagnosis";
import { reloadReports } from "./load";

type Plan = Admin["Upgrade"];

const POLL_MS = 1000;

/** A large store does nothing until it has counted its versions. */
async function request(body: object): Promise<Plan> {
  for (;;) {
    const plan = await admin.post("buckets/upgrade", body);
    if (!plan.counting) return plan;
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
}

function Preview({ plan }: { plan: Plan }) {
  return (
    <div class="stack">
      <p>New objects get the new scheme at once. Jobs convert the stored data while clients keep working.</p>
      <Table
        label="Buckets"
        rows={plan.buckets}
        rowKey={({ name }) => name}
        pageSize={8}
        columns={[
          { header: "Bucket", cell: ({ name }) => name },
          { header: "Scheme", cell: ({ from, to }) => (from === to ? to : `${from} to ${to}`) },
          { header: "Afterwards", align: "right", cell: (bucket) => formatBytes(bucket.after_bytes) },
        ]}
      />
      <Details
        items={[
          ["Space now", formatBytes(plan.before_bytes)],
          ["Space afterwards", `${formatBytes(plan.after_bytes)} of ${formatBytes(plan.room_bytes)} available`],
          ["Time needed", timeLeft(plan.eta_seconds)],
        ]}
      />
    </div>
  );
}

export async function upgradeBuckets(): Promise<void> {
  const plan = await request({ dry_run: true });
  if (plan.buckets.length === 0) return toast("No bucket can be upgraded now.");
  const hasStarted = await confirm({
    title: `Upgrade ${plural(plan.buckets.length, "bucket")}?`,
    loss: <Preview plan={plan} />,
    confirmLabel: "Start upgrade",
    danger: false,
    action: () => request({ buckets: plan.buckets.map(({ name }) => name) }),
  });
  if (!hasStarted) return;
  reloadReports();
  toast("The upgrade has started.");
}
