// The result of a simulation, in the admin API's form.
import type { Kind } from "./model";

/** What one policy says about the request. */
export interface Finding {
  policy: string;
  of: Kind | "bucket" | "boundary" | "key";
  /** Of the user, group, role or bucket that has the policy. */
  name: string;
  says: "allow" | "deny" | "nothing";
  statement?: number;
  /** The policy only restricts what others allow. */
  limit?: boolean;
  inline?: boolean;
}

export interface Decision {
  allowed: boolean;
  why?: string;
  policies: Finding[];
  missingKeys?: string[];
}

/** Missing if the decision has another cause, such as an ACL or the lack of any Allow. */
export function decidingFinding({ allowed, policies }: Decision): Finding | undefined {
  const grant = policies.find((finding) => finding.says === "allow" && !finding.limit);
  if (allowed) return grant;
  return (
    policies.find((finding) => finding.says === "deny") ??
    (grant && policies.find((finding) => finding.limit && finding.says === "nothing"))
  );
}
