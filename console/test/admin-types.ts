// tsc checks this file, and nothing runs it. It fails if the generated types stop rejecting wrong calls.
import { admin } from "../src/api";

export async function wrongCalls(): Promise<void> {
  // @ts-expect-error: there is no such route.
  await admin.get("shoes");
  // @ts-expect-error: this route takes only POST.
  await admin.get("users/delete");
  // @ts-expect-error: the parameter is called name.
  await admin.get("users/show", { user: "ann" });
  // @ts-expect-error: the body lacks enabled.
  await admin.post("users/state", { name: "ann" });
  // @ts-expect-error: the response has no such array.
  await admin.list("users", "groups");
  // @ts-expect-error: a single server has no certificate authority.
  (await admin.get("status")).ca.phase;
}
