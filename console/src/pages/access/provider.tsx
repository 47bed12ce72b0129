import type { ComponentChildren } from "preact";
import { admin } from "../../api";
import { href, useLoad } from "../../lib";
import {
  Button,
  Card,
  CodeBlock,
  confirm,
  Details,
  FormDialog,
  Loaded,
  Name,
  Notice,
  PageHeader,
  toast,
  useDialog,
  useGuardedClose,
} from "../../ui";
import { PROVIDER_TYPES, providerStore } from "./data/providers";
import { isOperator, may, mayOperate } from "./data/rights";
import { endSessionsItem } from "./end-sessions";
import { ActionsMenu, Copyable } from "./parts";
import { SettingFields, useSettings, usualSettings } from "./provider-form";
import { Mappings, type ProviderProps } from "./provider-mappings";
import { ProviderTest } from "./provider-test";
import { crumbs, showList } from "./sections";
import { StateBadge } from "./state-badge";

function EditDialog({ provider, reload, onClose }: ProviderProps & { onClose: () => void }) {
  const draft = useSettings(provider.type, provider.settings);
  const dismiss = useGuardedClose(draft.isChanged, onClose);
  const save = () => providerStore().change(provider, draft.changesFrom(provider.settings)).then(reload).then(onClose);
  return (
    <FormDialog
      wide
      title="Edit settings"
      description="Changes apply from the next sign-in."
      onSubmit={save}
      onClose={dismiss}
      onCancel={onClose}
    >
      <SettingFields draft={draft} />
    </FormDialog>
  );
}

function SettingsCard({ provider, reload }: ProviderProps) {
  const dialog = useDialog();
  const edit = () => dialog.open(<EditDialog provider={provider} reload={reload} onClose={dialog.close} />);
  const item = ([name, value]: [string, string]): [string, ComponentChildren] => [
    usualSettings(provider.type)[name]?.label ?? name,
    value.includes("\n") ? <CodeBlock value={value} /> : <Name wrap value={value} />,
  ];
  return (
    <Card
      title="Settings"
      actions={
        may("AddClientIDToOpenIDConnectProvider") && (
          <Button small icon="edit" onClick={edit}>
            Edit settings
          </Button>
        )
      }
    >
      <Details
        items={[...Object.entries(provider.settings).map(item), provider.arn !== null && ["ARN", <Copyable value={provider.arn} />]]}
      />
      {dialog.view}
    </Card>
  );
}

function ProviderMenu({ provider: { name, state }, reload }: ProviderProps) {
  const loss = "Nobody can sign in through this provider, and everyone who did loses access at once.";
  const setEnabled = (enabled: boolean) => admin.post("idps/set", { name, enabled }).then(reload);
  const remove = async () => {
    await providerStore().remove(name);
    toast("The provider was removed.");
    showList("providers");
  };
  const askToDisable = () =>
    confirm({
      title: `Disable ${name}?`,
      loss: `${loss} Its settings are kept.`,
      confirmLabel: "Disable provider",
      action: () => setEnabled(false),
    });
  const askToRemove = () =>
    confirm({
      title: `Remove ${name}?`,
      loss: `${loss} Its settings and the permissions of its groups and users are deleted for good.`,
      confirmLabel: "Remove provider",
      action: remove,
    });
  return (
    <ActionsMenu
      items={[
        mayOperate() && state === "disabled" && { label: "Enable", icon: "play", onSelect: () => setEnabled(true) },
        mayOperate() && state === "enabled" && { label: "Disable", icon: "pause", onSelect: askToDisable },
        endSessionsItem("provider", name),
        may("DeleteOpenIDConnectProvider") && { label: "Remove", icon: "trash", danger: true, onSelect: askToRemove },
      ]}
    />
  );
}

function ProviderCards(props: ProviderProps) {
  if (props.provider.state === "damaged")
    return (
      <Notice tone="danger" title="This record cannot be read">
        Remove the provider and add it again.
      </Notice>
    );
  return (
    <>
      {isOperator() ? (
        <Mappings {...props} />
      ) : (
        <Notice>
          To give its tokens permissions, <a href={href(["access", "roles"], { create: 1 })}>create a role</a> that trusts this provider.
        </Notice>
      )}
      <SettingsCard {...props} />
      {mayOperate() && <ProviderTest provider={props.provider} />}
    </>
  );
}

export function ProviderView({ name }: { name: string }) {
  const load = useLoad(() => providerStore().show(name), [name]);
  const provider = load.data;
  return (
    <>
      <PageHeader
        title={name}
        breadcrumbs={crumbs("providers")}
        description={provider && PROVIDER_TYPES[provider.type]}
        badges={provider && isOperator() && <StateBadge state={provider.state} />}
        actions={provider && <ProviderMenu provider={provider} reload={load.reload} />}
      />
      <Loaded load={load}>{(shown) => <ProviderCards provider={shown} reload={load.reload} />}</Loaded>
    </>
  );
}
