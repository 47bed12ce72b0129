export interface AccessKey {
  access_key: string;
  user: string;
  state: "enabled" | "disabled" | "expired";
  created: string;
  name?: string;
  description?: string;
  has_policy?: boolean;
  /** For both, null means never, and undefined that the API does not say. */
  expires?: string | null;
  last_used?: string | null;
}

export interface KeyPair {
  access_key: string;
  secret_key: string;
}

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
