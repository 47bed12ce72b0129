// The list of managed policies, and the editor of a managed or inline one.
import { useLayoutEffect } from "preact/hooks";
import { optional } from "../../api";
import { formatCount, Store, sentence, useLoad, useStore } from "../../lib";
import { Badge, Button, Card, confirm, JsonEditor, Loaded, Name, Notice, PageHeader, type StoredDocument, Table, toast } from "../../ui";
import { directory } from "./data/directory";
import { type Holder, NO_REVISION, NOUN, type PolicyPlace, policyName } from "./data/model";
import { isOperator, may } from "./data/rights";
import { NoRows, purposeOf } from "./parts";
import { CreateButton, crumbs, holderHref, policyHref, SectionHeader, showList } from "./sections";

/** What the server found doubtful in the last save. It is kept here because creating a policy leads to another view. */
export const savedWarnings = new Store<string[]>([]);

export const wildcardHint = () =>
  isOperator() && "When it is saved here, the action * covers S3 and STS. Name iam:, kms: and cairn: actions explicitly.";

export function policyCrumbs(holder?: Holder) {
  return holder ? [...crumbs(`${holder.kind}s`), { label: holder.name, href: holderHref(holder) }] : crumbs("policies");
}

export function PolicyList() {
  const policies = useLoad(async () => (await directory().listPolicies()).sort((a, b) => Number(a.isBuiltIn) - Number(b.isBuiltIn)), []);
  return (
    <>
      <SectionHeader section="policies" action={may("CreatePolicy") && <CreateButton section="policies">Create policy</CreateButton>} />
      <Loaded load={policies}>
        {(rows) => (
          <Table
            label="Policies"
            rows={rows}
            rowKey={(row) => row.id}
            rowHref={policyHref}
            filter={(row) => `${policyName(row.id)} ${purposeOf(row) ?? ""}`}
            columns={[
              { header: "Name", sort: (row) => policyName(row.id), cell: (row) => <Name value={policyName(row.id)} /> },
              { header: "Type", cell: (row) => (row.isBuiltIn ? <Badge>Built in</Badge> : <Badge tone="info">Custom</Badge>) },
              { header: "Purpose", cell: (row) => <span class="muted">{purposeOf(row) ?? "–"}</span>, hideOnPhone: true },
              { header: "Uses", align: "right", sort: (row) => row.useCount, cell: (row) => formatCount(row.useCount) },
            ]}
          />
        )}
      </Loaded>
    </>
  );
}

function PolicyEditor({ place, readOnly }: { place: PolicyPlace; readOnly: boolean }) {
  const warnings = useStore(savedWarnings);
  useLayoutEffect(() => () => savedWarnings.set([]), []);
  // If someone deletes the policy during an edit, saving the draft creates it again.
  const read = async () => (await optional(directory().readPolicy(place))) ?? { text: "", revision: NO_REVISION };
  const write = async (text: string, { revision }: StoredDocument) =>
    savedWarnings.set((await directory().writePolicy(place, { text, revision })).warnings ?? []);
  return (
    <Card>
      {warnings.length > 0 && (
        <Notice tone="warning" title="The policy was saved, but it may not do what you intend">
          {warnings.map((warning) => (
            <p key={warning}>
              <Name wrap value={sentence(warning)} />
            </p>
          ))}
        </Notice>
      )}
      <JsonEditor
        label="Policy document"
        placeholder="This policy does not exist."
        hint={!readOnly && wildcardHint()}
        read={read}
        write={write}
        readOnly={readOnly}
      />
    </Card>
  );
}

function Holders({ id, useCount }: { id: string; useCount: number }) {
  const holders = useLoad(() => directory().policyHolders(id), [id]);
  return (
    <Card flush title="Used by">
      <Loaded load={holders}>
        {(rows) => (
          <Table
            label="Used by"
            rows={rows}
            rowKey={holderHref}
            rowHref={holderHref}
            columns={[
              { header: "Name", cell: (row) => <Name value={row.name} /> },
              { header: "Type", cell: (row) => NOUN[row.kind] },
            ]}
            empty={
              <NoRows>
                {useCount > 0
                  ? "Only people from an identity provider have this policy."
                  : "To use this policy, open a user, group or role and attach it."}
              </NoRows>
            }
          />
        )}
      </Loaded>
    </Card>
  );
}

async function findPolicy(id: string) {
  const policy = (await directory().listPolicies()).find((listed) => listed.id === id);
  if (!policy) throw new Error("This policy does not exist, or it belongs to another account.");
  return policy;
}

function ManagedPolicy({ id }: { id: string }) {
  const load = useLoad(() => findPolicy(id), [id]);
  const policy = load.data;
  const remove = async () => {
    await directory().removePolicy({ id });
    toast("The policy was deleted.");
    showList("policies");
  };
  const askToDelete = async () => {
    if ((await findPolicy(id)).useCount > 0)
      throw new Error("This policy is in use. Detach it from everyone who has it before you delete it.");
    await confirm({
      title: `Delete ${policyName(id)}?`,
      loss: "The policy and its earlier versions are deleted and cannot be restored.",
      confirmLabel: "Delete policy",
      action: remove,
    });
  };
  return (
    <>
      <PageHeader
        title={policyName(id)}
        breadcrumbs={policyCrumbs()}
        badges={policy?.isBuiltIn && <Badge>Built in</Badge>}
        description={policy && (purposeOf(policy) ?? "A change applies at once to everyone who has this policy.")}
        actions={
          policy?.isBuiltIn === false &&
          may("DeletePolicy") && (
            <Button icon="trash" onClick={askToDelete}>
              Delete
            </Button>
          )
        }
      />
      <Loaded load={load}>
        {({ isBuiltIn, useCount }) => (
          <>
            <PolicyEditor place={{ id }} readOnly={isBuiltIn || !may("CreatePolicyVersion")} />
            <Holders id={id} useCount={useCount} />
          </>
        )}
      </Loaded>
    </>
  );
}

export function PolicyView({ place }: { place: PolicyPlace }) {
  const { id, holder } = place;
  if (!holder) return <ManagedPolicy id={id} />;
  return (
    <>
      <PageHeader
        title={id}
        breadcrumbs={policyCrumbs(holder)}
        badges={<Badge>Inline</Badge>}
        description={`This policy belongs to one ${holder.kind}.`}
      />
      <PolicyEditor place={place} readOnly={!may(`Put${NOUN[holder.kind]}Policy`)} />
    </>
  );
}
