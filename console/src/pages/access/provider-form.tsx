// The settings of an identity provider: fields for the usual ones, and JSON for the rest.

import { useRef, useState } from "preact/hooks";
import type { Admin } from "../../api";
import { basePath } from "../../lib";
import { CopyField, JsonField, TextArea, TextField } from "../../ui";
import type { Settings } from "./data/providers";
import { isOperator } from "./data/rights";

interface Setting {
  label: string;
  hint?: string;
  placeholder?: string;
  required?: boolean;
  type?: "password";
}

const EVERYONE: Setting = {
  label: "Policies for everyone",
  hint: "Anyone whom the provider accepts gets these. Separate names with commas.",
};
const ISSUER = {
  url: { label: "Issuer URL", required: true, placeholder: "https://login.example.org/realms/staff" },
  "client-id": { label: "Client IDs", required: true, hint: "The audiences whose tokens are accepted, separated by commas." },
};
const SETTINGS: Partial<Record<Admin["ProviderType"], Record<string, Setting>>> = {
  oidc: {
    ...ISSUER,
    "console-client": {
      label: "Client ID of this console",
      hint: "Repeat one of the client IDs to offer this provider on the sign-in page.",
    },
    "client-secret": { label: "Client secret", type: "password", hint: "Leave it empty for a public client." },
    "groups-claim": { label: "Claim with the groups", placeholder: "groups" },
    policy: EVERYONE,
  },
  ldap: {
    url: { label: "Server URLs", required: true, placeholder: "ldaps://dc1.example.org", hint: "Separate several servers with commas." },
    "ca-file": { label: "CA file", hint: "A path on the gateways. Leave it empty to use the system's CAs." },
    "bind-dn": { label: "Bind DN", placeholder: "cn=cairn,ou=services,dc=example,dc=org" },
    "bind-password": { label: "Bind password", type: "password" },
    "user-base": { label: "User search base", required: true, placeholder: "ou=people,dc=example,dc=org" },
    "user-filter": { label: "User filter", placeholder: "(uid=%s)", hint: "For Active Directory, use (sAMAccountName=%s)." },
    "group-base": { label: "Group search base", placeholder: "ou=groups,dc=example,dc=org" },
    policy: EVERYONE,
  },
  certificate: {
    ca: { label: "CA certificates", required: true, hint: "In PEM form. The gateways need --tls-client-certificates." },
    policy: EVERYONE,
  },
};

export const usualSettings = (type: Admin["ProviderType"]): Record<string, Setting> => (isOperator() ? (SETTINGS[type] ?? {}) : ISSUER);

export function useSettings(type: Admin["ProviderType"], initial: Settings) {
  const part = (isUsual: boolean) =>
    Object.fromEntries(Object.entries(initial).filter(([name]) => name in usualSettings(type) === isUsual));
  const [usual, setUsual] = useState(part(true));
  const [others, setOthers] = useState(JSON.stringify(part(false), null, 2));
  /** Sending only the differences keeps the secrets, which the server does not show, and what someone else has changed meanwhile. */
  const changesFrom = (stored: Settings): Settings => {
    const edited: Settings = { ...JSON.parse(others.trim() || "{}"), ...usual };
    const names = Object.keys({ ...stored, ...edited }).filter((name) => (edited[name] ?? "") !== (stored[name] ?? ""));
    return Object.fromEntries(names.map((name) => [name, edited[name] ?? ""]));
  };
  const text = JSON.stringify([usual, others]);
  const isChanged = text !== useRef(text).current;
  return { isChanged, type, initial, usual, setUsual, others, setOthers, changesFrom };
}

export function SettingFields({ draft: { type, initial, usual, setUsual, others, setOthers } }: { draft: ReturnType<typeof useSettings> }) {
  const field = ([name, setting]: [string, Setting]) => {
    const props = { ...setting, value: usual[name] ?? "", onChange: (value: string) => setUsual({ ...usual, [name]: value }) };
    if (name === "ca") return <TextArea key={name} mono rows={6} {...props} />;
    const isFixed = type === "oidc" && name === "url" && "url" in initial;
    return <TextField key={name} readOnly={isFixed} autocomplete={setting.type ? "new-password" : "off"} {...props} />;
  };
  return (
    <>
      <div class="columns">{Object.entries(usualSettings(type)).map(field)}</div>
      {isOperator() && type === "oidc" && (
        <CopyField
          label="Redirect URI"
          hint="Register this address with the provider."
          value={`${location.origin}${basePath()}oauth_callback`}
        />
      )}
      {isOperator() && (
        <details>
          <summary>More settings</summary>
          <JsonField
            label="Other settings as JSON"
            hint='All values are strings, as in {"timeout": "10"}. “cairn idp --help” lists the settings.'
            value={others}
            onChange={setOthers}
          />
        </details>
      )}
    </>
  );
}
