import { useState } from "preact/hooks";
import { useLoad } from "../../../lib";
import { Button, Dialog, FormDialog, Name, Notice, type Option, Segmented, TextField } from "../../../ui";
import { ConnectionFields, SecretDialog } from "../../keys/secret-dialog";
import { Choices } from "../editing/fields";
import { RIGHTS, type Right, userName } from "../model/policy";
import type { Directory, User } from "./directory";
import { allowBucketKey, allowNewUser, allowUser, checkEffect } from "./grants";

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

interface Outcome {
  user: User;
  keyWarning?: string;
}

/** The check runs after the keys are on the screen, so that it cannot hold them up. */
function Granted({ bucket, directory, user, keyWarning, rights, onClose }: Props & Outcome & { rights: Right[] }) {
  const warning = useLoad(() => checkEffect(bucket, directory, user, rights, true), []).data;
  const title = `${userName(user.arn)} was given access`;
  const warnings = [warning, keyWarning].map(
    (text) =>
      text && (
        <Notice key={text} tone="warning">
          <Name wrap value={text} />
        </Notice>
      ),
  );
  if (user.keys)
    return (
      <SecretDialog title={title} pair={user.keys} bucket={bucket} onDone={onClose}>
        {warnings}
      </SecretDialog>
    );
  return (
    <Dialog
      title={title}
      description="The user's existing keys work with these settings."
      onClose={onClose}
      footer={
        <Button variant="primary" onClick={onClose}>
          Done
        </Button>
      }
    >
      {warnings}
      <ConnectionFields bucket={bucket} />
    </Dialog>
  );
}

export function GiveAccess({ onSaved, ...props }: Props & { onSaved: () => void }) {
  const { bucket, directory, onClose } = props;
  const [source, setSource] = useState(directory.mayCreate ? "new" : "existing");
  const [name, setName] = useState("");
  const [rights, setRights] = useState(RIGHTS);
  const [outcome, setOutcome] = useState<Outcome>();
  const isNew = source === "new";
  const grant = async () => {
    const found = await directory.find(name);
    if (found && isNew) throw new Error("A user with this name already exists. Enter another name, or choose “Existing user”.");
    if (!found && !isNew) throw new Error("There is no user with this name.");
    const user = await (found ? allowUser(bucket, directory, found, rights) : allowNewUser(bucket, directory, name, rights));
    setOutcome({ user, keyWarning: await allowBucketKey(bucket, directory, user) });
    onSaved();
  };
  if (outcome) return <Granted {...props} {...outcome} rights={rights} />;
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
