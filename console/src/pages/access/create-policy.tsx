import { useState } from "preact/hooks";
import { hasStatus } from "../../api";
import { navigate, useLoad, useUnsaved } from "../../lib";
import { Button, Card, Form, JsonField, PageHeader, Segmented, toast, toastError } from "../../ui";
import { directory } from "./data/directory";
import { type Holder, NO_REVISION } from "./data/model";
import { grantName, grantText, OWN_KEYS_POLICY } from "./data/policy-text";
import { composeGrant, GrantFields, useGrant } from "./grant";
import { NameField } from "./parts";
import { policyCrumbs, savedWarnings, wildcardHint } from "./policies";
import { holderHref, policyHref, sectionHref } from "./sections";

const EDITORS = [
  { value: "form", label: "One bucket" },
  { value: "keys", label: "Own keys" },
  { value: "json", label: "JSON" },
] as const;

async function createPolicy(name: string, text: string, holder?: Holder): Promise<void> {
  try {
    const { id, warnings = [] } = await directory().writePolicy({ id: name, holder }, { text, revision: NO_REVISION });
    savedWarnings.set(warnings);
    toast("The policy was created.");
    navigate(holder && warnings.length === 0 ? holderHref(holder) : policyHref({ id, holder }), { replace: true });
  } catch (error) {
    if (hasStatus(error, 412)) throw new Error("A policy with this name already exists. Choose a different name.");
    throw error;
  }
}

/** With a holder, the new policy is inline. */
export function NewPolicy({ holder }: { holder?: Holder }) {
  const entity = useLoad(async () => holder && directory().show(holder), []);
  const draft = useGrant();
  const [editor, setEditor] = useState<(typeof EDITORS)[number]["value"]>("form");
  const [typedName, setName] = useState<string>();
  const [typedJson, setJson] = useState<string>();
  const [formJson, setFormJson] = useState("");
  const { bucket } = draft.grant;
  const name = typedName ?? (editor === "keys" ? OWN_KEYS_POLICY.id : bucket && grantName(draft.grant));
  const json = typedJson ?? formJson;
  const title = holder ? "Grant access" : "Create policy";
  useUnsaved(typedJson !== undefined);

  const formText = async () => (editor === "keys" ? OWN_KEYS_POLICY.text : composeGrant(draft));
  const switchTo = async (next: typeof editor) => {
    if (next === "json") setFormJson(bucket || editor === "keys" ? await formText() : grantText({ ...draft.grant, bucket: "BUCKET" }));
    setEditor(next);
  };
  const submit = async () => createPolicy(name, editor === "json" ? json : await formText(), holder);
  return (
    <>
      <PageHeader
        title={title}
        breadcrumbs={policyCrumbs(holder)}
        description={
          holder
            ? `This adds an inline policy, which belongs to this ${holder.kind} alone.`
            : "You can then attach it to users, groups and roles."
        }
      />
      <Card>
        <Form
          submitLabel={title}
          onSubmit={submit}
          actions={<Button href={holder ? holderHref(holder) : sectionHref("policies")}>Cancel</Button>}
        >
          <div class="row">
            <Segmented label="Editor" value={editor} onChange={(next) => switchTo(next).catch(toastError)} options={EDITORS} />
            {editor !== "json" && typedJson !== undefined && (
              <span class="muted small">This form does not include your changes to the JSON.</span>
            )}
          </div>
          {editor === "form" && <GrantFields draft={draft} account={entity.data?.account} />}
          {editor === "keys" && (
            <p>This allows cairn:OwnKeyWrite, so that users can create and revoke their own keys under “My access keys”.</p>
          )}
          {editor === "json" && <JsonField label="Policy document" hint={wildcardHint()} value={json} onChange={setJson} />}
          <NameField maxLength={128} value={name} onChange={setName} />
        </Form>
      </Card>
    </>
  );
}
