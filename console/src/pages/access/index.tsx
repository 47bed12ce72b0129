import type { ComponentType } from "preact";
import { admin } from "../../api";
import { href, type Route, useLoad } from "../../lib";
import { Button, EmptyState, Loaded, PageHeader } from "../../ui";
import { KeyTable } from "../keys/key-table";
import { AccountView } from "./account";
import { AccountList } from "./accounts";
import { NewPolicy } from "./create-policy";
import { adminKeyCalls } from "./data/admin-directory";
import type { Kind } from "./data/model";
import { loadRights } from "./data/rights";
import { EntityList } from "./entities";
import { EntityView } from "./entity";
import { KmsKeyView } from "./kms-key";
import { KmsKeyList } from "./kms-keys";
import { PolicyList, PolicyView } from "./policies";
import { ProviderView } from "./provider";
import { ProviderList } from "./providers";
import { type Section, SectionHeader, visibleSections } from "./sections";
import { Simulator } from "./simulator";

function Entities({ kind, path: [name, part, policy], query }: Route & { kind: Kind }) {
  if (!name) return <EntityList kind={kind} query={query} />;
  const holder = { kind, name };
  if (part === "grant") return <NewPolicy holder={holder} />;
  return policy ? <PolicyView place={{ id: policy, holder }} /> : <EntityView holder={holder} />;
}

function Policies({ path: [id], query }: Route) {
  if (id) return <PolicyView place={{ id }} />;
  return query.create ? <NewPolicy /> : <PolicyList />;
}

function AllKeys() {
  const keys = useLoad(() => admin.list("keys", "keys"), []);
  return (
    <>
      <SectionHeader section="keys" />
      <KeyTable load={keys} calls={adminKeyCalls()} showsUsers />
    </>
  );
}

const VIEWS: Record<Section, ComponentType<Route>> = {
  users: (route) => <Entities kind="user" {...route} />,
  groups: (route) => <Entities kind="group" {...route} />,
  roles: (route) => <Entities kind="role" {...route} />,
  policies: Policies,
  keys: AllKeys,
  accounts: ({ path: [name], query }) => (name ? <AccountView name={name} /> : <AccountList isCreating={"create" in query} />),
  providers: ({ path: [name], query }) => (name ? <ProviderView name={name} /> : <ProviderList isCreating={"create" in query} />),
  kms: ({ path: [id], query }) => (id ? <KmsKeyView id={id} /> : <KmsKeyList isCreating={"create" in query} />),
  simulator: Simulator,
};

function SectionView({ path: [wanted, ...path], query }: Route) {
  const section = visibleSections().find((id) => !wanted || id === wanted);
  const View = section && VIEWS[section];
  if (View) return <View key={href(path)} path={path} query={query} />;
  return (
    <>
      <PageHeader title="Access" />
      <EmptyState icon="lock" title="This view is not available" action={wanted && <Button href={href(["access"])}>Go to Access</Button>}>
        It does not exist, or you do not have the permission for it.
      </EmptyState>
    </>
  );
}

export default function AccessPage(route: Route) {
  const rights = useLoad(loadRights, []);
  return <Loaded load={rights}>{() => <SectionView {...route} />}</Loaded>;
}
