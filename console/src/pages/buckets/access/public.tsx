import { useState } from "preact/hooks";
import { hasStatus, objectPath, s3Endpoint, s3Xml } from "../../../api";
import { asError, useLoad } from "../../../lib";
import {
  Button,
  Card,
  confirm,
  ErrorNotice,
  FormDialog,
  Name,
  Notice,
  RadioGroup,
  S3AddressNotice,
  Table,
  TextField,
  toast,
} from "../../../ui";
import { folderError, typedFolder } from "../../access/data/policy-text";
import type { Bucket } from "../bucket";
import { Lines } from "../editing/cells";
import { isSame } from "../model/drafts";
import { allowsPrincipal, describeStatement, publicStatement, type Statement } from "../model/policy";
import { changeStatements } from "./grants";
import type { PolicyState } from "./policy-state";

type Props = PolicyState & { bucket: Bucket };

const SCOPES = [
  { value: "folder", label: "One folder" },
  { value: "bucket", label: "The whole bucket" },
];

async function hasPublicAcl(bucket: Bucket, signal: AbortSignal): Promise<boolean> {
  if (!bucket.may("GetBucketAcl")) return false;
  const acl = await s3Xml("GET", { bucket: bucket.name, query: { acl: "" }, signal });
  return acl.all("AccessControlList/Grant/Grantee/URI").some(({ value }) => value.includes("/global/"));
}

function Publish({ bucket, directory, onClose }: Props & { onClose: () => void }) {
  const [scope, setScope] = useState("folder");
  const [folder, setFolder] = useState("");
  const prefix = scope === "bucket" ? "" : typedFolder(folder) || "FOLDER/";
  const submit = async () => {
    const added = publicStatement(bucket.name, prefix);
    await changeStatements(bucket.name, directory, (statements) => [...statements.filter((old) => !isSame(old, added)), added]).catch(
      (error) => {
        if (!hasStatus(error, 403)) throw error;
        throw new Error(`${asError(error).message} Check whether “Block public access” is on for this bucket or its account.`);
      },
    );
    await bucket.reload();
    onClose();
    toast("The policy now allows public downloads.");
  };
  return (
    <FormDialog
      title="Allow public downloads"
      description="To share one file for a limited time, use a share link in Files instead."
      submitLabel="Make public"
      danger
      onSubmit={submit}
      onClose={onClose}
    >
      <RadioGroup label="What to make public" options={SCOPES} value={scope} onChange={setScope} />
      {scope === "folder" && (
        <TextField label="Folder" required hint="For example, downloads/" error={folderError(folder)} value={folder} onChange={setFolder} />
      )}
      <Notice tone="warning" title="No keys will be needed">
        Anyone who can reach the server will be able to download present and future objects under{" "}
        <Name wrap mono value={`${s3Endpoint()}${objectPath(bucket.name, prefix)}`} />. This does not let them list or change objects.
      </Notice>
      <S3AddressNotice />
    </FormDialog>
  );
}

export function PublicCard(props: Props) {
  const { bucket, directory, statements } = props;
  const [isPublishing, setPublishing] = useState(false);
  const acl = useLoad((signal) => hasPublicAcl(bucket, signal), [statements]);
  const rows = statements.filter((statement) => allowsPrincipal(statement, "*"));
  const mayWrite = bucket.may("PutBucketPolicy");
  const remove = async (removed: Statement) => {
    const edit = (all: Statement[]) => {
      if (!all.some((statement) => isSame(statement, removed)))
        throw new Error("Someone else has changed this statement, so nothing was done.");
      return all.filter((statement) => !isSame(statement, removed));
    };
    const isRemoved = await confirm({
      title: "Remove this public access?",
      loss: `The statement for ${describeStatement(removed).resources.join(", ")} will be deleted from the policy. Links and websites that rely on it will stop working.`,
      confirmLabel: "Remove access",
      action: () => changeStatements(bucket.name, directory, edit).finally(bucket.reload),
    });
    if (isRemoved) toast("The statement was removed.");
  };
  return (
    <Card
      flush
      title="Public access"
      description={
        rows.length > 0
          ? "The bucket policy allows these requests without keys, unless public access is blocked below."
          : "No statement of the bucket policy is addressed to everyone."
      }
      actions={
        mayWrite && (
          <Button icon="globe" onClick={() => setPublishing(true)}>
            Allow public downloads
          </Button>
        )
      }
    >
      <ErrorNotice error={acl.error} />
      {acl.data && (
        <Notice tone="warning" title="The bucket's ACL grants public access">
          To end that, choose “Ignore existing public ACLs” under “Block public access”.
        </Notice>
      )}
      {rows.length > 0 && (
        <Table
          label="Public access"
          rows={rows}
          rowKey={(row) => rows.indexOf(row)}
          rowActions={
            mayWrite
              ? (row) => (
                  <Button small onClick={() => remove(row)}>
                    Remove
                  </Button>
                )
              : undefined
          }
          columns={[
            { header: "Objects", width: "40%", cell: (row) => <Lines lines={describeStatement(row).resources} /> },
            { header: "Everyone may", cell: (row) => <Name wrap value={describeStatement(row).actions} /> },
          ]}
        />
      )}
      {isPublishing && <Publish {...props} onClose={() => setPublishing(false)} />}
    </Card>
  );
}
