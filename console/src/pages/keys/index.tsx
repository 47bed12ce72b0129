import { config, consoleAction, identity } from "../../api";
import { href, sentence, useLoad } from "../../lib";
import { Button, Card, CopyField, EndpointField, Notice, PageHeader, useDialog } from "../../ui";
import { CreateKeyDialog } from "./create-key";
import { KeyTable } from "./key-table";
import type { AccessKey, KeyCalls } from "./model";

const OWN_KEYS: KeyCalls = {
  create: ({ name, seconds, policy }) => consoleAction("CreateOwnKey", { KeyName: name, DurationSeconds: seconds, Policy: policy }),
  setEnabled: (AccessKeyId, isEnabled) => consoleAction("UpdateOwnKey", { AccessKeyId, Status: isEnabled ? "Active" : "Inactive" }),
  revoke: (AccessKeyId) => consoleAction("DeleteOwnKey", { AccessKeyId }),
};

export default function KeysPage() {
  const own = useLoad(() => consoleAction<{ keys: AccessKey[]; max_seconds: number | null }>("ListOwnKeys"), []);
  const dialog = useDialog();
  const { own_keys_refusal: refusal, password_refusal, account, kind } = identity();
  // The list is also empty for a user who may not see it. If a provider turns keys off, its users can still revoke those that they have.
  const showsKeys = !refusal || Boolean(own.data?.keys.length);
  const create = () =>
    dialog.open(
      <CreateKeyDialog
        calls={OWN_KEYS}
        account={account}
        maxSeconds={own.data?.max_seconds}
        onCreated={own.reload}
        onClose={dialog.close}
      />,
    );
  return (
    <>
      <PageHeader
        title="My access keys"
        description="Give each application its own key, so that you can revoke one without affecting the others."
        actions={
          !refusal && (
            <Button variant="primary" icon="plus" disabled={!own.data} onClick={create}>
              Create access key
            </Button>
          )
        }
      />
      {refusal && (
        <Notice title="You cannot create keys">
          {sentence(refusal)} {!password_refusal && "You can still change your password, in the menu under your name."}
        </Notice>
      )}
      {kind === "root" && (
        <Notice>
          Keys that you create here can use the root account's buckets, but cannot administer the store. The root keys themselves are not
          listed. For a person, or for another account's bucket, <a href={href(["access", "users"], { create: 1 })}>create a user</a>.
        </Notice>
      )}
      {showsKeys && <KeyTable load={{ ...own, data: own.data?.keys }} calls={refusal && kind !== "federated" ? {} : OWN_KEYS} />}
      <Card title="Connect an application" description="An S3 client needs these settings in addition to a key.">
        <div class="columns">
          <EndpointField label="S3 endpoint" />
          <CopyField label="S3 region" value={config().region} />
        </div>
      </Card>
      {dialog.view}
    </>
  );
}
