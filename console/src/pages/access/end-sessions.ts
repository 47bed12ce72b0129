import { admin, can } from "../../api";
import { confirm, type MenuItem, toast } from "../../ui";
import { isOperator } from "./data/rights";

export function endSessionsItem(of: "user" | "role" | "provider", name: string): MenuItem | false {
  const onSelect = () =>
    confirm({
      title: `End the sessions of ${name}?`,
      loss: `All temporary keys of this ${of} stop working, including console sign-ins and share links. New ones can still be requested.`,
      confirmLabel: "End sessions",
      action: () => admin.post("sessions/revoke", { of, name }).then(() => toast("The sessions were ended.")),
    });
  return isOperator() && can("cairn:SessionRevoke") && { label: "End sessions", icon: "sign-out", onSelect };
}
