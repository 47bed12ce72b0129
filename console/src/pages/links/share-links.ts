import { consoleAction } from "../../api";

export interface ShareLink {
  id: string;
  bucket: string;
  key: string;
  version_id: string | null;
  created_ms: number;
  expires_ms: number;
  /** The access key that made it is gone or disabled, or its password was changed. */
  has_lost_key: boolean;
}

export function listShareLinks(signal: AbortSignal): Promise<{ links: ShareLink[]; is_kept: boolean }> {
  return consoleAction("ListShareLinks", {}, signal);
}

/** A link to one version outlasts a rename, which leaves that version under the old name. The version "null" may move along. */
export function followsName({ version_id }: ShareLink): boolean {
  return version_id === null || version_id === "null";
}
