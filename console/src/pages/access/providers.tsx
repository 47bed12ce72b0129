import { useState } from "preact/hooks";
import { useLoad } from "../../lib";
import { EmptyState, FormDialog, Loaded, Name, RadioGroup, Table, useGuardedClose } from "../../ui";
import { PROVIDER_TYPES, type ProviderType, providerStore } from "./data/providers";
import { isOperator, may } from "./data/rights";
import { NameField } from "./parts";
import { SettingFields, useSettings } from "./provider-form";
import { CreateButton, SectionHeader, sectionHref, showCreated, showList } from "./sections";
import { StateBadge } from "./state-badge";

const TYPES = [
  { value: "oidc", label: PROVIDER_TYPES.oidc, hint: "For Keycloak, Entra ID, Okta, Kubernetes or a CI service." },
  { value: "ldap", label: PROVIDER_TYPES.ldap, hint: "People sign in with their directory password." },
  { value: "certificate", label: PROVIDER_TYPES.certificate, hint: "Machines present a certificate from your CA." },
] as const;

const close = () => showList("providers");

function SettingsStep({ name, type }: { name: string; type: ProviderType }) {
  // By default, whoever signs a certificate could choose its policy through the CN.
  const draft = useSettings(type, type === "certificate" ? { "name-is-policy": "no" } : {});
  const dismiss = useGuardedClose(draft.isChanged, close);
  const add = async () => showCreated("providers", await providerStore().add(name, type, draft.changesFrom({})));
  return (
    <FormDialog wide title={PROVIDER_TYPES[type]} submitLabel="Add provider" onSubmit={add} onClose={dismiss} onCancel={close}>
      <SettingFields draft={draft} />
    </FormDialog>
  );
}

function AddProviderDialog({ taken }: { taken: string[] }) {
  const [name, setName] = useState("");
  const [type, setType] = useState<ProviderType>("oidc");
  const [isChosen, setChosen] = useState(!isOperator());
  const next = () => {
    if (taken.includes(name.toLowerCase())) throw new Error("A provider with this name already exists. Choose a different name.");
    setChosen(true);
  };
  if (isChosen) return <SettingsStep name={name} type={type} />;
  return (
    <FormDialog title="Add identity provider" submitLabel="Continue" onSubmit={next} onClose={close}>
      <NameField placeholder="company" value={name} onChange={setName} />
      <RadioGroup label="Type" value={type} onChange={setType} options={TYPES} />
    </FormDialog>
  );
}

export function ProviderList({ isCreating }: { isCreating: boolean }) {
  const providers = useLoad(() => providerStore().list(), []);
  const mayAdd = may("CreateOpenIDConnectProvider");
  return (
    <>
      <SectionHeader section="providers" action={mayAdd && <CreateButton section="providers">Add provider</CreateButton>} />
      <Loaded load={providers}>
        {(rows) => (
          <Table
            label="Identity providers"
            rows={rows}
            rowKey={(row) => row.name}
            rowHref={(row) => sectionHref("providers", row.name)}
            columns={[
              { header: "Name", cell: (row) => <Name value={row.name} /> },
              isOperator() && { header: "State", cell: (row) => <StateBadge state={row.state} /> },
              { header: "Type", cell: (row) => PROVIDER_TYPES[row.type] },
              { header: "Address", cell: (row) => <Name wrap value={row.settings.url ?? "–"} /> },
            ]}
            empty={
              <EmptyState icon="globe" title="There are no identity providers yet">
                Add one to use single sign-on instead of permanent keys.
              </EmptyState>
            }
          />
        )}
      </Loaded>
      {isCreating && mayAdd && <AddProviderDialog taken={providers.data?.map(({ name }) => name.toLowerCase()) ?? []} />}
    </>
  );
}
