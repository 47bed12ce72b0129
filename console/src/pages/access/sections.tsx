// The tabs of the Access page, and the links between its views.
import type { ComponentChildren } from "preact";
import { href, navigate } from "../../lib";
import { Button, PageHeader, Tabs } from "../../ui";
import type { Holder, PolicyPlace } from "./data/model";
import { isOperator, may, mayKms } from "./data/rights";

const SECTIONS = {
  users: {
    label: "Users",
    isVisible: () => may("ListUsers"),
    about: "A user is a person or an application, with access keys and permissions.",
  },
  groups: { label: "Groups", isVisible: () => may("ListGroups"), about: "A group gives its permissions to all of its members." },
  roles: {
    label: "Roles",
    isVisible: () => may("ListRoles"),
    about: "A role lends its permissions for a limited time, through temporary keys.",
  },
  policies: { label: "Policies", isVisible: () => may("ListPolicies"), about: "A policy allows or denies actions. A Deny always wins." },
  keys: { label: "Access keys", isVisible: isOperator, about: "These are the keys of all users. To create one, open its user." },
  accounts: {
    label: "Accounts",
    isVisible: isOperator,
    about: "An account owns buckets and users, and is separate from all other accounts.",
  },
  providers: {
    label: "Identity providers",
    isVisible: () => may("ListOpenIDConnectProviders"),
    about: "A provider lets people and workloads use an identity that they already have.",
  },
  kms: {
    label: "KMS keys",
    isVisible: () => mayKms("ListKeys"),
    about: "A KMS key encrypts objects, and its policy controls who can read them.",
  },
  simulator: {
    label: "Simulator",
    isVisible: () => may("SimulatePrincipalPolicy"),
    about: "Find out whether a request would be allowed, and which statement decides.",
  },
};

export type Section = keyof typeof SECTIONS;

export const visibleSections = () => (Object.keys(SECTIONS) as Section[]).filter((id) => SECTIONS[id].isVisible());
export const sectionHref = (section: Section, ...rest: string[]) => href(["access", section, ...rest]);
export const holderHref = ({ kind, name }: Holder, ...rest: string[]) => sectionHref(`${kind}s`, name, ...rest);
export const policyHref = ({ id, holder }: PolicyPlace) => (holder ? holderHref(holder, "policies", id) : sectionHref("policies", id));

export function crumbs(section: Section) {
  return [
    { label: "Access", href: href(["access"]) },
    { label: SECTIONS[section].label, href: sectionHref(section) },
  ];
}

export function SectionHeader({ section, action }: { section: Section; action?: ComponentChildren }) {
  return (
    <>
      <PageHeader title="Access" description={SECTIONS[section].about} actions={action} />
      <Tabs
        label="Access"
        current={section}
        tabs={visibleSections().map((id) => ({ id, label: SECTIONS[id].label, href: sectionHref(id) }))}
      />
    </>
  );
}

/** Creating has an address, so that other pages can link to it. */
export function CreateButton({ section, children }: { section: Section; children: string }) {
  return (
    <Button variant="primary" icon="plus" href={href(["access", section], { create: 1 })}>
      {children}
    </Button>
  );
}

export const showList = (section: Section) => navigate(sectionHref(section), { replace: true });
/** Replaces the address of the form, so that the Back button does not open it again. */
export const showCreated = (section: Section, name: string) => navigate(sectionHref(section, name), { replace: true });
