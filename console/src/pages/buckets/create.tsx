import { useState } from "preact/hooks";
import { buildXml, config, hasStatus, readVersioning, s3 } from "../../api";
import { asError, href, navigate } from "../../lib";
import { Checkbox, FormDialog, TextField, toast, toastError } from "../../ui";
import { setVersioning } from "./bucket";
import { onlyIf } from "./model/drafts";

/** In us-east-1, CreateBucket succeeds for a bucket that the caller already owns, and resets its ACL. */
async function requireUnusedName(name: string): Promise<void> {
  try {
    await readVersioning(name);
  } catch (error) {
    if (hasStatus(error, 404)) return;
    throw error;
  }
  throw new Error("A bucket with this name already exists. Choose a different name.");
}

async function createBucket(name: string, hasLock: boolean): Promise<void> {
  if (name.length < 3) throw new Error("The name needs at least 3 characters.");
  if (/^[.-]|[.-]$/.test(name)) throw new Error("The name must start and end with a letter or a digit.");
  await requireUnusedName(name);
  const { region } = config();
  await s3("PUT", {
    bucket: name,
    headers: onlyIf(hasLock, { "x-amz-bucket-object-lock-enabled": "true" }),
    body: onlyIf(region !== "us-east-1", buildXml("CreateBucketConfiguration", { LocationConstraint: region })),
  });
}

function nameProblem(name: string): string | false {
  if (/[^a-z0-9.-]/.test(name)) return "Use only lowercase letters, digits, hyphens and dots.";
  return name.length > 63 && "The name can have at most 63 characters.";
}

export function CreateBucket({ onClose }: { onClose: () => void }) {
  const [name, setName] = useState("");
  const [hasVersions, setHasVersions] = useState(false);
  const [hasLock, setHasLock] = useState(false);
  const submit = async () => {
    await createBucket(name, hasLock);
    try {
      if (hasVersions && !hasLock) await setVersioning(name, "Enabled");
      toast(`The bucket ${name} was created.`);
    } catch (error) {
      toastError(`The bucket was created, but without versioning. ${asError(error).message}`);
    }
    onClose();
    navigate(href(["buckets", name]));
  };
  return (
    <FormDialog
      title="Create a bucket"
      description="It is private until a policy or an ACL gives someone access."
      submitLabel="Create bucket"
      onSubmit={submit}
      onClose={onClose}
    >
      <TextField
        label="Bucket name"
        required
        value={name}
        onChange={setName}
        error={nameProblem(name)}
        hint="Use 3 to 63 lowercase letters, digits, hyphens and dots. The name cannot be changed later."
      />
      <Checkbox
        label="Versioning"
        hint="Keep old versions, so that you can restore what was overwritten or deleted."
        checked={hasVersions || hasLock}
        disabled={hasLock}
        onChange={setHasVersions}
      />
      <Checkbox
        label="Object Lock"
        hint="Let versions be protected from deletion. This needs versioning, and can never be turned off."
        checked={hasLock}
        onChange={setHasLock}
      />
    </FormDialog>
  );
}
