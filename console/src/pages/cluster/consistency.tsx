import { type Admin, admin, can } from "../../api";
import { formatRelative, plural, sentence, visibleText } from "../../lib";
import { Button, Card, Loaded, Meter, Name, Notice, Table } from "../../ui";
import { change, useReport } from "./load";

type Check = Admin["Fsck"];

function Outcome({ check }: { check: Check }) {
  if (check.state === "none") return <p class="muted">No check has run since the server started.</p>;
  if (check.state === "failed")
    return (
      <Notice tone="danger" title="The check did not finish">
        {visibleText(sentence(check.error ?? ""))}
      </Notice>
    );
  if (check.state === "running") {
    return (
      <>
        <p>Checking the {check.phase}…</p>
        <Meter label="Progress of this phase" value={check.phase_done ?? 0} max={check.phase_total ?? 0} progress />
      </>
    );
  }
  const ended = `The check ended ${formatRelative(check.ended_ms)}`;
  if (check.finding_count === 0) return <Notice tone="ok">{ended} and found no problem.</Notice>;
  return (
    <>
      <Notice tone="warning">
        {ended} and found {plural(check.finding_count, "problem")}.
        {check.findings.length < check.finding_count && " Only the first ones are listed."}
      </Notice>
      <Table
        label="Findings"
        rows={check.findings}
        rowKey={(row) => row.text}
        filter={(row) => row.text}
        pageSize={10}
        columns={[
          { header: "Finding", cell: (row) => <Name value={row.text} wrap /> },
          { header: "What to do", cell: (row) => <Name value={sentence(row.todo)} wrap /> },
        ]}
      />
    </>
  );
}

export function ConsistencyCheck() {
  const check = useReport((signal) => admin.get("fsck", {}, signal));
  return (
    <Card
      title="Consistency check"
      description="It compares the metadata with the disks, and names the objects that cannot be read."
      actions={
        can("cairn:RepairRun") && (
          <Button small busy={check.data?.state === "running"} onClick={() => change("fsck")}>
            Run check
          </Button>
        )
      }
    >
      <Loaded load={check}>{(data) => <Outcome check={data} />}</Loaded>
    </Card>
  );
}
