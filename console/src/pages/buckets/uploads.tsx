// Multipart uploads that were begun and neither completed nor aborted. Their parts take space and count toward quotas.
import { useState } from "preact/hooks";
import { hasStatus, optional, s3, s3Xml, useAllowed } from "../../api";
import { asError, formatBytes, formatCount, plural, useLoad } from "../../lib";
import { Button, Card, confirm, EmptyState, Form, Loaded, Name, Table, TextField, Time, toast } from "../../ui";
import { typedFolder } from "../access/data/policy-text";
import { listPlaces } from "../files/places";
import { type Bucket, type TabProps, unlessDenied } from "./bucket";
import { bucketArn } from "./model/policy";

interface Parts {
  count: number;
  bytes: number;
  latest?: string;
}

interface Upload {
  key: string;
  uploadId: string;
  initiated: string;
  /** Missing if the user may not list them. */
  parts?: Parts;
}

const PAGE_ROWS = 100;
const CALLS_AT_ONCE = 4;
const LOSS = "The parts are deleted, and a client that is still sending them will fail. Files that are complete are not affected.";

async function readParts(bucket: string, { key, uploadId }: Upload, signal: AbortSignal): Promise<Parts> {
  const parts: Parts = { count: 0, bytes: 0 };
  let marker: string | undefined;
  do {
    const page = await s3Xml("GET", { bucket, key, query: { uploadId, "part-number-marker": marker }, signal });
    for (const part of page.all("Part")) {
      parts.count++;
      parts.bytes += Number(part.text("Size"));
      if (part.text("LastModified") > (parts.latest ?? "")) parts.latest = part.text("LastModified");
    }
    marker = page.text("IsTruncated") === "true" ? page.text("NextPartNumberMarker") : undefined;
  } while (marker);
  return parts;
}

async function forEach<T>(items: T[], act: (item: T) => Promise<void>): Promise<void> {
  const rest = items.values();
  const work = async () => {
    for (const item of rest) await act(item);
  };
  await Promise.all(Array.from({ length: CALLS_AT_ONCE }, work));
}

async function readPage(bucket: string, prefix: string, after: Upload | undefined, signal: AbortSignal) {
  const markers = { "key-marker": after?.key, "upload-id-marker": after?.uploadId };
  const query = { uploads: "", prefix, "max-uploads": PAGE_ROWS, "encoding-type": "url", ...markers };
  const page = await s3Xml("GET", { bucket, query, signal });
  const uploads = page.all("Upload").map(
    (upload): Upload => ({
      key: decodeURIComponent(upload.text("Key").replaceAll("+", " ")),
      uploadId: upload.text("UploadId"),
      initiated: upload.text("Initiated"),
    }),
  );
  await forEach(uploads, async (upload) => {
    upload.parts = await unlessDenied(optional(readParts(bucket, upload, signal)));
  });
  return { uploads, hasMore: page.text("IsTruncated") === "true" };
}

/** One refusal does not keep the other uploads from being aborted. */
async function abortAll(bucket: string, uploads: Upload[]): Promise<void> {
  const errors: Error[] = [];
  await forEach(uploads, async ({ key, uploadId }) => {
    await s3("DELETE", { bucket, key, query: { uploadId } }).catch((error) => hasStatus(error, 404) || errors.push(asError(error)));
  });
  if (errors[0]) throw new Error(`${plural(errors.length, "upload")} could not be aborted. ${errors[0].message}`);
}

function PrefixForm({ prefix, folders, onSubmit }: { prefix: string; folders: string[]; onSubmit: (prefix: string) => void }) {
  const [text, setText] = useState(prefix);
  return (
    <Card title="Choose a folder" description="You may not list the unfinished uploads of the whole bucket.">
      <Form submitLabel="Show uploads" onSubmit={() => onSubmit(folders.includes(text) ? text : typedFolder(text))}>
        <TextField label="Folder" required suggestions={folders} value={text} onChange={setText} />
      </Form>
    </Card>
  );
}

/** Empty for a user who may list the whole bucket, or no part of it. */
async function listOwnFolders(bucket: string, signal: AbortSignal): Promise<string[]> {
  const isAllowed = await unlessDenied(s3("GET", { bucket, query: { uploads: "", "max-uploads": 1 }, signal }));
  return isAllowed ? [] : (await listPlaces(bucket, signal)).places.map(({ prefix }) => prefix).filter(Boolean);
}

function Uploads({ bucket, folders }: { bucket: Bucket; folders: string[] }) {
  const [prefix, setPrefix] = useState(folders[0] ?? "");
  const [after, setAfter] = useState<Upload>();
  const load = useLoad(async (signal) => (await unlessDenied(readPage(bucket.name, prefix, after, signal))) ?? null, [prefix, after]);
  const { mayAbort } = useAllowed({ mayAbort: ["s3:AbortMultipartUpload", `${bucketArn(bucket.name)}/${prefix}*`] });
  const uploads = load.data?.uploads ?? [];
  const abort = async (chosen: Upload[], title: string, confirmLabel: string) => {
    const action = () => abortAll(bucket.name, chosen).finally(load.reload);
    if (await confirm({ title, loss: LOSS, confirmLabel, action })) toast(`${plural(chosen.length, "upload")} aborted.`);
  };
  const actions = (
    <>
      {after && <Button onClick={() => setAfter(undefined)}>First page</Button>}
      {load.data?.hasMore && <Button onClick={() => setAfter(uploads.at(-1))}>Next page</Button>}
      {mayAbort && uploads.length > 1 && (
        <Button icon="trash" onClick={() => abort(uploads, `Abort ${plural(uploads.length, "upload")}?`, "Abort uploads")}>
          Abort all shown
        </Button>
      )}
    </>
  );
  const abortButton = (upload: Upload) => (
    <Button small label={`Abort ${upload.key}`} onClick={() => abort([upload], `Abort the upload of ${upload.key}?`, "Abort upload")}>
      Abort
    </Button>
  );
  const chooser = (prefix !== "" || load.data === null) && (
    <PrefixForm
      prefix={prefix}
      folders={folders}
      onSubmit={(chosen) => {
        setPrefix(chosen);
        setAfter(undefined);
      }}
    />
  );
  const table = () => (
    <Table
      label="Unfinished uploads"
      rows={uploads}
      rowKey={(row) => row.uploadId}
      pageSize={PAGE_ROWS}
      rowActions={mayAbort ? abortButton : undefined}
      columns={[
        { header: "File", cell: (row) => <Name value={row.key} /> },
        { header: "Size", align: "right", cell: (row) => formatBytes(row.parts?.bytes) },
        { header: "Parts", align: "right", hideOnPhone: true, cell: (row) => formatCount(row.parts?.count) },
        { header: "Started", align: "right", hideOnPhone: true, cell: (row) => <Time value={row.initiated} /> },
        { header: "Last activity", align: "right", cell: (row) => <Time value={row.parts?.latest ?? row.initiated} /> },
      ]}
      empty={
        <EmptyState icon="upload" title="There are no unfinished uploads">
          An upload of a large file stays here if its client stops before the end.
        </EmptyState>
      }
    />
  );
  return (
    <>
      {chooser}
      {load.data === null && prefix && <p role="alert">You may not list the unfinished uploads of this folder.</p>}
      {load.data !== null && (
        <Card
          flush
          title="Unfinished uploads"
          description="Their parts count toward quotas, but are not shown in Files. A lifecycle rule can abort old ones for you."
          actions={actions}
        >
          <Loaded load={load}>{table}</Loaded>
        </Card>
      )}
    </>
  );
}

export function UploadsTab({ bucket }: TabProps) {
  const load = useLoad((signal) => listOwnFolders(bucket.name, signal), [bucket.name]);
  return <Loaded load={load}>{(folders) => <Uploads bucket={bucket} folders={folders} />}</Loaded>;
}
