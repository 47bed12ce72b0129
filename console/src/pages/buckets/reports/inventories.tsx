import { useState } from "preact/hooks";
import { identity, s3 } from "../../../api";
import { useLoad } from "../../../lib";
import { Button, Card, Checkbox, confirm, EmptyState, Loaded, Menu, Name, Select, Table, TextField, toast } from "../../../ui";
import type { Bucket } from "../bucket";
import { changeDocument } from "../documents";
import { Lines, StatusBadge } from "../editing/cells";
import { type Baseline, DraftDialog } from "../editing/draft-dialog";
import { type Fields, Group } from "../editing/fields";
import { onlyIf, statusOf } from "../model/drafts";
import { xmlFormat } from "../model/formats";
import { bucketArn } from "../model/policy";
import { destinationOf, INVENTORY_NAMES, type Inventory, type InventoryDraft, inventoryFormat, inventoryMapping } from "../model/reports";

interface Props {
  bucket: Bucket;
  /** The buckets of the same account, and its number if it is known. */
  neighbours: string[];
  account?: string;
}

type Page = { Inventories?: Inventory[]; NextContinuationToken?: string };

const PAGE = xmlFormat<Page>("inventory", "ListInventoryConfigurationsResult", {
  ...INVENTORY_NAMES,
  InventoryConfiguration: "Inventories[]",
});
const COLUMNS = {
  Size: "Size",
  LastModifiedDate: "Last modified",
  StorageClass: "Storage class",
  ETag: "ETag",
  ChecksumAlgorithm: "Checksum algorithm",
  EncryptionStatus: "Encryption",
  ReplicationStatus: "Replication",
  ObjectLockRetainUntilDate: "Locked until",
};
const optionsOf = (...values: string[]) => values.map((value) => ({ value, label: value }));

async function listInventories(bucket: string, signal: AbortSignal): Promise<Inventory[]> {
  const inventories: Inventory[] = [];
  let token: string | undefined;
  do {
    const page = PAGE.parse(await (await s3("GET", { bucket, query: { inventory: "", "continuation-token": token }, signal })).text());
    inventories.push(...(page.Inventories ?? []));
    token = page.NextContinuationToken;
  } while (token);
  return inventories;
}

function newInventory(): Inventory {
  return {
    Id: "",
    IsEnabled: true,
    Destination: { S3BucketDestination: { Bucket: bucketArn(""), Format: "CSV" } },
    IncludedObjectVersions: "Current",
    OptionalFields: { Fields: ["Size", "LastModifiedDate"] },
    Schedule: { Frequency: "Daily" },
  };
}

/** Saving binds the destination to whoever owns it now. With an account, the server refuses a stranger who has taken its name. */
function withOwner(inventory: Inventory, account: string): Inventory {
  const destination = inventory.Destination?.S3BucketDestination;
  return { ...inventory, Destination: { S3BucketDestination: { ...destination, AccountId: destination?.AccountId ?? account } } };
}

function InventoryFields({ draft, field, flag, neighbours, isNew }: Fields<InventoryDraft> & { neighbours: string[]; isNew: boolean }) {
  const { value: columns, onChange: setColumns } = field("columns");
  const labels: Record<string, string> = { ...Object.fromEntries(columns.map((column) => [column, column])), ...COLUMNS };
  return (
    <>
      <TextField
        label="Name"
        required
        readOnly={!isNew}
        error={!/^[\w.-]{0,64}$/.test(draft.id) && "Use up to 64 letters, digits and the characters . _ -"}
        {...field("id")}
      />
      <TextField label="Prefix" hint="Leave it empty to list the whole bucket." {...field("prefix")} />
      <Checkbox label="Include old versions" {...flag("hasAllVersions")} />
      <div class="columns narrow">
        <TextField label="Destination bucket" required suggestions={neighbours} {...field("bucket")} />
        <TextField label="Destination prefix" {...field("destinationPrefix")} />
        <Select label="Frequency" options={optionsOf("Daily", "Weekly")} {...field("frequency")} />
        <Select label="Format" options={optionsOf("CSV", "Parquet")} {...field("format")} />
      </div>
      <TextField
        label="Account of the destination"
        pattern="\d{12}"
        hint="Its 12-digit number. Leave it empty if the destination is in this bucket's account."
        {...field("account")}
      />
      <Group label="Columns besides the bucket and the key">
        <div class="row buckets-choices">
          {[...new Set([...Object.keys(COLUMNS), ...columns])].map((column) => (
            <Checkbox
              key={column}
              label={labels[column] ?? column}
              checked={columns.includes(column)}
              onChange={(isOn) => setColumns(isOn ? [...columns, column] : columns.filter((other) => other !== column))}
            />
          ))}
        </div>
      </Group>
      <Checkbox label="Write this inventory" hint="Turn it off to keep the settings without writing files." {...flag("isEnabled")} />
    </>
  );
}

export function InventoriesCard({ bucket, neighbours, account = identity().account }: Props) {
  const load = useLoad((signal) => listInventories(bucket.name, signal), [bucket.name]);
  const [editing, setEditing] = useState<{ initial: Inventory; isNew?: boolean }>();
  const mayWrite = bucket.may("PutInventoryConfiguration");
  const save = (inventory: Inventory, baseline: Baseline<Inventory>) =>
    changeDocument(bucket.name, inventoryFormat(inventory.Id), (stored) => {
      if (editing?.isNew && stored.Id) throw new Error("The bucket already has an inventory of this name.");
      baseline.require(onlyIf(stored.Id, stored as Inventory));
      return withOwner(inventory, account);
    }).finally(load.reload);
  const remove = async ({ Id }: Inventory) => {
    const isDeleted = await confirm({
      title: `Delete ${Id}?`,
      loss: "No further files will be written. Those that exist stay in the destination.",
      confirmLabel: "Delete inventory",
      action: () => changeDocument(bucket.name, inventoryFormat(Id), () => ({})).finally(load.reload),
    });
    if (isDeleted) toast("The inventory was deleted.");
  };
  const menu = (inventory: Inventory) => (
    <Menu
      label={`Actions for ${inventory.Id}`}
      items={[
        { label: "Edit", icon: "edit", onSelect: () => setEditing({ initial: inventory }) },
        { label: "Delete", icon: "trash", danger: true, onSelect: () => remove(inventory) },
      ]}
    />
  );
  const table = (rows: Inventory[]) => (
    <Table
      label="Inventories"
      rows={rows}
      rowKey={(row) => row.Id}
      rowActions={mayWrite ? menu : undefined}
      columns={[
        { header: "Inventory", cell: (row) => <Name value={row.Id} /> },
        { header: "Lists", cell: (row) => <Lines lines={[row.Filter?.Prefix || undefined]} otherwise="The whole bucket" /> },
        {
          header: "Written to",
          cell: (row) => <Name value={`${destinationOf(row)}/${row.Destination.S3BucketDestination.Prefix ?? ""}`} />,
        },
        {
          header: "Schedule",
          hideOnPhone: true,
          cell: (row) => `${row.Schedule.Frequency}, as ${row.Destination.S3BucketDestination.Format}`,
        },
        { header: "Status", cell: (row) => <StatusBadge status={statusOf(row.IsEnabled)} /> },
      ]}
      empty={
        <EmptyState icon="table" title="This bucket has no inventories">
          For a large bucket, reading an inventory is much faster than listing it.
        </EmptyState>
      }
    />
  );
  const add = mayWrite && (
    <Button variant="primary" icon="plus" onClick={() => setEditing({ initial: newInventory(), isNew: true })}>
      Add inventory
    </Button>
  );
  return (
    <>
      <Card flush title="Inventories" description="Write a list of the bucket's objects every day or week." actions={add}>
        <Loaded load={load}>{table}</Loaded>
      </Card>
      {editing && (
        <DraftDialog
          {...editing}
          offersJson
          title={editing.isNew ? "Add an inventory" : "Edit the inventory"}
          submitLabel="Save inventory"
          mapping={inventoryMapping}
          save={save}
          onClose={() => setEditing(undefined)}
        >
          {(fields) => <InventoryFields {...fields} neighbours={neighbours} isNew={editing.isNew === true} />}
        </DraftDialog>
      )}
    </>
  );
}
