import { useState } from "preact/hooks";
import { beginSession, currentSession, identity } from "../api/session";
import { callAction, signInWithKeys } from "../api/session-calls";
import { passwordProblem } from "../lib/password";
import { Button, Dialog, FormDialog, TextField, toast } from "../ui";

const TITLE = "Change password";

export function PasswordDialog({ onClose }: { onClose: () => void }) {
  const [old, setOld] = useState("");
  const [wanted, setWanted] = useState("");
  const [repeated, setRepeated] = useState("");
  const { access_key, password_refusal } = identity();
  if (password_refusal)
    return (
      <Dialog title={TITLE} onClose={onClose} footer={<Button onClick={onClose}>OK</Button>}>
        <p>{password_refusal}</p>
      </Dialog>
    );
  const submit = async () => {
    if (wanted !== repeated) throw new Error("The two new passwords differ.");
    await callAction("ChangePassword", { OldPassword: old, NewPassword: wanted }, currentSession().keys);
    // The change has ended this session too. If this sign-in fails, the next call asks for one.
    await signInWithKeys({ accessKey: access_key ?? "", secretKey: wanted }).then(beginSession, () => undefined);
    toast("Your password was changed.");
    onClose();
  };
  return (
    <FormDialog
      title={TITLE}
      description="Your other sign-ins end, and the share links that you made with this password stop working. S3 clients that use it as their secret key need the new one."
      submitLabel={TITLE}
      mustFinish
      onSubmit={submit}
      onClose={onClose}
    >
      <TextField label="Current password" type="password" autocomplete="current-password" required value={old} onChange={setOld} />
      <TextField
        label="New password"
        type="password"
        autocomplete="new-password"
        required
        error={passwordProblem(wanted)}
        value={wanted}
        onChange={setWanted}
      />
      <TextField
        label="Repeat the new password"
        type="password"
        autocomplete="new-password"
        required
        value={repeated}
        onChange={setRepeated}
      />
    </FormDialog>
  );
}
