import { useState } from "preact/hooks";
import { config, s3Endpoint } from "../../../api";
import { useLoad, useUnsaved } from "../../../lib";
import { Button, CopyField, Dialog, FormDialog, Name, Notice, type Option, SecretOnce, Segmented, TextField } from "../../../ui";
import { readDocument } from "../documents";
import { Choices } from "../editing/fields";
import { RIGHTS, type Right, userName } from "../model/policy";
import { defaultKmsKey, ENCRYPTION } from "../settings/encryption";
import type { Directory, User } from "./directory";
import { allowNewUser, allowUser, checkEffect } from "./grants";

interface Props {
  bucket: string;
  directory: Directory;
  onClose: () => void;
}

const SOURCES = [
  { value: "new", label: "New user" },
  { value: "existing", label: "Existing user" },
];
const RIGHT_OPTIONS: Option<Right>[] = [
  { value: "read", label: "Read", hint: "List and download objects, including old versions." },
  { value: "write", label: "Write", hint: "Upload and delete objects, but not delete old versions or change settings." },
];

function environmentFile({ accessKey, secretKey }: NonNullable<User["keys"]>): string {
  return `AWS_ENDPOINT_URL=${s3Endpoint()}\nAWS_REGION=${config().region}\nAWS_ACCESS_KEY_ID=${accessKey}\nAWS_SECRET_ACCESS_KEY=${secretKey}\n`;
}

/** The checks run after the keys are on the screen, so that a failure cannot lose them. Escape does not close it, for the same reason. */
function Granted({ bucket, directory, user, rights, onClose }: Props & { user: User; rights: Right[] }) {
  const warning = useLoad(() => checkEffect(bucket, directory, user, rights, true), []).data;
  const kmsKey = defaultKmsKey(useLoad((signal) => readDocument(bucket, ENCRYPTION, signal), []).data?.value);
  const { keys } = user;
  const name = userName(user.arn);
  useUnsaved(keys !== undefined);
  return (
    <Dialog
      title={`${name} was given access`}
      description={keys ? "Enter these settings in the application." : "The user's existing keys work with these settings."}
      onClose={keys ? undefined : onClose}
      footer={
        <Button variant="primary" onClick={onClose}>
          Done
        </Button>
      }
    >
      {keys && (
        <SecretOnce
          file={{ name: `${name}.env`, text: environmentFile(keys) }}
          fields={[
            { label: "Access key", value: keys.accessKey },
            { label: "Secret key", value: keys.secretKey, secret: true },
          ]}
        />
      )}
      <CopyField label="Endpoint" value={s3Endpoint()} hint="Choose path-style addressing if the application asks." />
      <div class="columns narrow">
        <CopyField label="Bucket" value={bucket} />
        <CopyField label="Region" value={config().region} />
      </div>
      {warning && (
        <Notice tone="warning">
          <Name wrap value={warning} />
        </Notice>
      )}
      {kmsKey && (
        <Notice tone="warning">
          The user also needs kms:Decrypt and kms:GenerateDataKey on the bucket's key, <Name wrap value={kmsKey} />.
        </Notice>
      )}
    </Dialog>
  );
}

export function GiveAccess({ onSaved, ...props }: Props & { onSaved: () => void }) {
  const { bucket, directory, onClose } = props;
  const [source, setSource] = useState(directory.mayCreate ? "new" : "existing");
  const [name, setName] = useState("");
  const [rights, setRights] = useState(RIGHTS);
  const [user, setUser] = useState<User>();
  const isNew = source === "new";
  const grant = async () => {
    const found = await directory.find(name);
    if (found && isNew) throw new Error("A user with this name already exists. Enter another name, or choose “Existing user”.");
    if (!found && !isNew) throw new Error("There is no user with this name.");
    setUser(await (found ? allowUser(bucket, directory, found, rights) : allowNewUser(bucket, directory, name, rights)));
    onSaved();
  };
  if (user) return <Granted {...props} user={user} rights={rights} />;
  return (
    <FormDialog
      mustFinish
      title="Give an application access"
      submitLabel={isNew ? "Create keys" : "Give access"}
      onSubmit={grant}
      onClose={onClose}
    >
      {directory.mayCreate && (
        <div class="row">
          <Segmented label="Kind of user" options={SOURCES} value={source} onChange={setSource} />
        </div>
      )}
      <TextField
        label="User name"
        required
        value={name}
        onChange={setName}
        error={!/^[\w+=,.@-]{0,64}$/.test(name) && "Use up to 64 letters, digits and the characters + = , . @ _ -"}
        hint={
          isNew
            ? "Name it after the application, such as backup. It gets its own keys, and access to this bucket."
            : "The user must be in the bucket's account, and keeps its keys and other rights."
        }
      />
      <Choices label="Rights in this bucket" options={RIGHT_OPTIONS} value={rights} onChange={setRights} />
    </FormDialog>
  );
}
