import type { Admin } from "../../api";

/** IAM tells less about a key than the admin API. For the two times, null means never, and undefined that the API does not say. */
export type AccessKey = Pick<Admin["AccessKey"], "access_key" | "user" | "state" | "created"> & Partial<Admin["AccessKey"]>;
export type KeyPair = Pick<Admin["KeyPair"], "access_key" | "secret_key">;

/** A call is missing if the user may not make it. */
export interface KeyCalls {
  /** Only IAM takes a chosen secret here. */
  create?: (options: { name?: string; seconds?: number; policy?: string; secret?: string }) => Promise<KeyPair>;
  /** IAM's keys have no name, lifetime or policy. */
  createsPlainKeys?: boolean;
  setEnabled?: (accessKey: string, isEnabled: boolean) => Promise<unknown>;
  revoke?: (accessKey: string) => Promise<unknown>;
  readPolicy?: (accessKey: string) => Promise<string>;
}
