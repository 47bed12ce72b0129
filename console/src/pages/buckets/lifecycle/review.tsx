import { can, readVersioning } from "../../../api";
import { confirm, Notice, Table } from "../../../ui";
import type { Bucket } from "../bucket";
import { Lines, Scope } from "../editing/cells";
import { describeActions, LIFECYCLE, type Lifecycle } from "../model/lifecycle";
import { Preview, previewPage } from "./preview";

function Outline({ rules }: { rules: Lifecycle }) {
  // Reading the XML back gives JSON that was typed by hand the shape that the server will see.
  const text = LIFECYCLE.print(rules);
  const enabled = ((text && LIFECYCLE.parse(text).Rules) || []).filter((rule) => rule.Status === "Enabled");
  return (
    <>
      <Table
        label="Enabled rules"
        rows={enabled}
        rowKey={(rule) => enabled.indexOf(rule)}
        columns={[
          { header: "Applies to", cell: (rule) => <Scope rule={rule} /> },
          { header: "What it does", cell: (rule) => <Lines lines={describeActions(rule)} /> },
        ]}
      />
      <p class="muted small">Only an operator with the permission cairn:ObjectInspect can list the objects that are affected.</p>
    </>
  );
}

export async function reviewLifecycle(bucket: Bucket, rules: Lifecycle): Promise<boolean> {
  const mayPreview = can("cairn:ObjectInspect");
  if (mayPreview) await previewPage(bucket.name, rules, { days: 0 }); // Invalid rules are reported in the form, where they can be corrected.
  const versioning = await readVersioning(bucket.name); // It decides what is called restorable, so it must be fresh.
  return confirm({
    title: "Review before saving",
    confirmLabel: "Save and apply",
    wide: true,
    loss: (
      <div class="stack">
        <Notice tone="warning">
          The rules also apply to existing objects. What is already due is deleted or moved within a minute of saving.
        </Notice>
        {mayPreview ? <Preview bucket={{ ...bucket, versioning }} rules={rules} /> : <Outline rules={rules} />}
      </div>
    ),
  });
}
