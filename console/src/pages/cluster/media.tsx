// Capacity by medium, and the dialog that corrects a disk's medium.
import { useState } from "preact/hooks";
import { formatBytes, formatCount } from "../../lib";
import { Button, FormDialog, Meter, Select, Table, toast } from "../../ui";
import { change } from "./load";
import { availableBytes, type Cluster, type Disk, MEDIUM_OPTIONS, type Medium, mediumLabel } from "./model";

export function MediaTable({ cluster: { media = [] } }: { cluster: Cluster }) {
  if (media.length < 2) return null;
  return (
    <Table
      label="Media"
      rows={media}
      rowKey={(row) => mediumLabel(row)}
      columns={[
        { header: "Medium", cell: (row) => <strong>{mediumLabel(row)}</strong> },
        { header: "Disks online", cell: (row) => `${formatCount(row.disks_online)} of ${formatCount(row.disks)}` },
        {
          header: "Fill",
          cell: (row) => (row.total_bytes > 0 ? <Meter label="Fill" value={1 - availableBytes(row) / row.total_bytes} /> : "–"),
        },
        { header: "Data", align: "right", cell: (row) => formatBytes(row.used_bytes) },
        { header: "Free", align: "right", cell: (row) => formatBytes(availableBytes(row)) },
      ]}
    />
  );
}

function MediumDialog({ disk, onClose }: { disk: Disk; onClose: () => void }) {
  const [medium, setMedium] = useState<Medium | "auto">((disk.medium_source === "command" && disk.medium) || "auto");
  const submit = async () => {
    await change("disks/medium", { disks: [disk.id], medium });
    onClose();
    toast("The medium was saved.");
  };
  return (
    <FormDialog title="Set medium" submitLabel="Save medium" onSubmit={submit} onClose={onClose}>
      <Select
        label="Medium"
        value={medium}
        onChange={setMedium}
        options={[{ value: "auto", label: "As detected or configured" }, ...MEDIUM_OPTIONS]}
        hint="Data whose class asks for the former medium moves to other disks."
      />
    </FormDialog>
  );
}

export function MediumButton({ disk }: { disk: Disk }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <Button onClick={() => setOpen(true)}>Set medium</Button>
      {isOpen && <MediumDialog disk={disk} onClose={() => setOpen(false)} />}
    </>
  );
}
