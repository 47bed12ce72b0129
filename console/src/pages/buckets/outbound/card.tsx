import { useState } from "preact/hooks";
import { admin, can } from "../../../api";
import { plural } from "../../../lib";
import { Button, Card, type Column, confirm, EmptyState, Loaded, Menu, type MenuItem, Name, Table, toast } from "../../../ui";
import { ServiceDialog } from "./dialog";
import { type Service, type Services, testService } from "./services";

interface ServicesCardProps {
  services: Services;
  columns?: Column<Service>[];
  menuItem?: (service: Service) => MenuItem | false;
}

async function removeService({ kind: { noun }, reload }: Services, { name }: Service): Promise<void> {
  const isRemoved = await confirm({
    title: `Remove the ${noun} ${name}?`,
    loss: `Its settings and credentials will be lost, with anything that still waits to be sent. A ${noun} that a bucket uses cannot be removed.`,
    confirmLabel: `Remove ${noun}`,
    action: () => admin.post(`${noun}s/remove`, { name }).then(reload),
  });
  if (isRemoved) toast(`The ${noun} was removed.`);
}

export function ServicesCard({ services, columns = [], menuItem }: ServicesCardProps) {
  const { kind } = services;
  const [dialog, setDialog] = useState<{ replaced?: Service }>();
  if (!can("cairn:SettingRead")) return null;
  const mayWrite = can(kind.writeAction);
  const actions = (service: Service) => (
    <>
      <Button
        small
        label={`Test ${service.name}`}
        onClick={() => testService(kind, service.name).then(() => toast(`The test of ${service.name} succeeded.`))}
      >
        Test
      </Button>
      <Menu
        label={`Actions for ${service.name}`}
        items={[
          { label: "Replace settings", icon: "edit", onSelect: () => setDialog({ replaced: service }) },
          menuItem?.(service) ?? false,
          { label: "Remove", icon: "trash", danger: true, onSelect: () => removeService(services, service) },
        ]}
      />
    </>
  );
  return (
    <Card
      flush
      title={kind.title}
      description={kind.description}
      actions={
        mayWrite && (
          <Button icon="plus" onClick={() => setDialog({})}>
            Add {kind.noun}
          </Button>
        )
      }
    >
      <Loaded load={services}>
        {(rows) => (
          <Table
            label={kind.title}
            rows={rows}
            rowKey={(row) => row.name}
            rowActions={mayWrite ? actions : undefined}
            empty={<EmptyState icon="server" title={`There are no ${kind.noun}s yet`} />}
            columns={[
              {
                header: "Name",
                cell: (row) => (
                  <strong>
                    <Name value={row.name} />
                  </strong>
                ),
              },
              { header: "URL", cell: (row) => <Name mono value={row.url} /> },
              { header: "Accounts", cell: (row) => <Name value={row.accounts?.join(", ") ?? "All"} /> },
              { header: "Used by", cell: (row) => <span class="nowrap">{plural(new Set(row.buckets).size, "bucket")}</span> },
              ...columns,
            ]}
          />
        )}
      </Loaded>
      {dialog && <ServiceDialog services={services} {...dialog} onClose={() => setDialog(undefined)} />}
    </Card>
  );
}
