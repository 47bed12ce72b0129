import { useState } from "preact/hooks";
import { FormDialog, Select, TextField } from "../../../ui";
import { setUploadOptions, type UploadOptions, uploadOptions } from "./options";

const ENCRYPTIONS = [
  { value: "", label: "The bucket's default" },
  { value: "AES256", label: "With the store's key (SSE-S3)" },
  { value: "aws:kms", label: "With a KMS key (SSE-KMS)" },
] as const;

export function UploadOptionsDialog({ bucket, onSaved, onClose }: { bucket: string; onSaved?: () => void; onClose: () => void }) {
  const [options, setOptions] = useState(uploadOptions(bucket));
  const field = <Name extends keyof UploadOptions>(name: Name) => ({
    value: options[name],
    onChange: (value: UploadOptions[Name]) => setOptions({ ...options, [name]: value }),
  });
  const save = () => {
    setUploadOptions(bucket, options);
    onSaved?.();
    onClose();
  };
  return (
    <FormDialog
      title="Upload options"
      description={`They apply to your uploads to ${bucket} until you close this tab.`}
      submitLabel={onSaved ? "Save and retry" : "Save"}
      onSubmit={save}
      onClose={onClose}
    >
      <Select
        label="Encryption"
        hint="Some buckets accept only uploads that ask for encryption."
        options={ENCRYPTIONS}
        {...field("encryption")}
      />
      {options.encryption === "aws:kms" && (
        <TextField label="KMS key" hint="An ARN, id or alias. Leave it empty for the default key." {...field("kmsKey")} />
      )}
      <TextField label="Storage class" placeholder="The bucket's default" {...field("storageClass")} />
      <TextField label="Cache control" hint="For example, “public, max-age=3600”." {...field("cacheControl")} />
    </FormDialog>
  );
}
