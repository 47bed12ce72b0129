import { ApiError, buildXml, type Query, s3, s3Xml } from "../../../api";
import { asError, sentence } from "../../../lib";
import { type Entry, type Listed, listPage, listVersions } from "../objects";
import { DELETE_BATCH_MAX } from "./deletions";

export interface Refusal {
  key: string;
  error: Error;
}

const UNFIT_FOR_XML = /[\p{Cc}\ufffe\uffff]/u;

/** Each page is listed before the previous one is handed out, because the version that marks its start is about to be deleted. */
async function* pagesOf(list: (from?: Query) => Promise<Listed>): AsyncGenerator<Entry[]> {
  for (let page: Listed | undefined = await list(); page;) {
    const following: Listed | undefined = page.next && (await list(page.next));
    yield page.entries;
    page = following;
  }
}

/** Everything that deleting these files and folders reaches, in batches. */
export async function* batchesOf(bucket: string, entries: Entry[], withVersions: boolean, signal: AbortSignal): AsyncGenerator<Entry[]> {
  const files = withVersions ? [] : entries.filter((entry) => !entry.isFolder && !entry.isDeleted).map(({ key, size }) => ({ key, size }));
  while (files.length > 0) yield files.splice(0, DELETE_BATCH_MAX);
  for (const { key, isFolder } of entries) {
    if (isFolder) yield* pagesOf((from) => listPage(bucket, withVersions, { prefix: key, ...from }, signal));
    else if (withVersions) yield* pagesOf((from) => listVersions({ bucket, key }, from, signal));
  }
}

/** S3 reports a lock with the code of a missing permission. */
function errorOf(code: string, message: string): Error {
  if (message.includes("object lock")) return new Error("Retention or a legal hold protects this version.");
  return new ApiError(code === "AccessDenied" ? 403 : 500, code, sentence(message));
}

/** `markerIds` receives the version id of each key's new delete marker. */
export async function deleteBatch(bucket: string, batch: Entry[], markerIds?: Map<string, string>): Promise<Refusal[]> {
  const refusals: Refusal[] = [];
  for (const { key, versionId } of batch.filter(({ key }) => UNFIT_FOR_XML.test(key))) {
    await s3("DELETE", { bucket, key, query: { versionId } }).then(
      ({ headers }) => markerIds?.set(key, headers.get("x-amz-version-id") ?? ""),
      (error) => refusals.push({ key, error: asError(error) }),
    );
  }
  const objects = batch.filter(({ key }) => !UNFIT_FOR_XML.test(key)).map(({ key, versionId }) => ({ Key: key, VersionId: versionId }));
  if (objects.length === 0) return refusals;
  const result = await s3Xml("POST", { bucket, query: { delete: "" }, body: buildXml("Delete", { Quiet: !markerIds, Object: objects }) });
  for (const deleted of result.all("Deleted")) markerIds?.set(deleted.text("Key"), deleted.text("DeleteMarkerVersionId"));
  for (const refused of result.all("Error")) {
    refusals.push({
      key: refused.text("Key"),
      error: errorOf(refused.text("Code"), refused.text("Message")),
    });
  }
  return refusals;
}
