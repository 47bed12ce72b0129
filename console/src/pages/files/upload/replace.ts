import { readVersioning } from "../../../api";
import { plural } from "../../../lib";
import { confirm } from "../../../ui";

/** It does not ask if the buckets keep what is replaced. */
export async function confirmReplace(buckets: string[], count: number): Promise<boolean> {
  const states = await Promise.all([...new Set(buckets)].map((bucket) => readVersioning(bucket)));
  if (states.every((state) => state === "Enabled")) return true;
  const loss = states.includes("Unknown")
    ? "The current contents will be lost, unless the bucket keeps versions."
    : "The current contents will be lost, because versioning is not on.";
  return confirm({ title: `Replace ${plural(count, "file")}?`, loss, confirmLabel: "Replace" });
}
