// Identity providers. IAM knows only those for OpenID Connect, and only their issuer and client IDs.
import { type Admin, admin, iam, identity, type PostBody } from "../../../api";
import { isOperator } from "./rights";

export const PROVIDER_TYPES = {
  oidc: "OpenID Connect",
  ldap: "LDAP or Active Directory",
  certificate: "Client certificates",
  unknown: "Unknown",
};
export type ProviderType = PostBody<"idps">["type"];
export type Settings = Record<string, string>;
export type Provider = Omit<Admin["Provider"], "created"> & { mappings?: Admin["Mapping"][] };

interface ProviderStore {
  list(): Promise<Provider[]>;
  show(name: string): Promise<Provider>;
  /** Returns the name under which the provider is listed. */
  add(name: string, type: ProviderType, settings: Settings): Promise<string>;
  /** Settings that are not named stay as they are. */
  change(provider: Provider, settings: Settings): Promise<unknown>;
  remove(name: string): Promise<unknown>;
}

const adminProviders: ProviderStore = {
  list: () => admin.list("idps", "providers"),
  show: (name) => admin.get("idps/show", { name }),
  add: async (name, type, settings) => (await admin.post("idps", { name, type, settings })).name,
  change: ({ name }, settings) => admin.post("idps/set", { name, settings }),
  remove: (name) => admin.post("idps/remove", { name }),
};

export const issuerOf = (arn: string) => arn.slice(arn.indexOf("/") + 1);
export const clientIds = (settings: Settings) =>
  (settings["client-id"] ?? "")
    .split(",")
    .map((id) => id.trim())
    .filter(Boolean);
const arnOf = (issuer: string) => `arn:aws:iam::${identity().account}:oidc-provider/${issuer}`;
const naming = (issuer: string) => ({ OpenIDConnectProviderArn: arnOf(issuer) });

function providerFrom(name: string, settings: Settings = {}): Provider {
  return {
    name,
    type: "oidc",
    state: "enabled",
    account: identity().account,
    arn: arnOf(name),
    settings: { url: `https://${name}`, ...settings },
  };
}

const iamProviders: ProviderStore = {
  list: async () =>
    (await iam("ListOpenIDConnectProviders")).all("OpenIDConnectProviderList/member/Arn").map((arn) => providerFrom(issuerOf(arn.value))),

  async show(name) {
    const ids = (await iam("GetOpenIDConnectProvider", naming(name))).all("ClientIDList/member");
    return providerFrom(name, { "client-id": ids.map((id) => id.value).join(",") });
  },

  async add(_name, _type, settings) {
    const ids = Object.fromEntries(clientIds(settings).map((id, index) => [`ClientIDList.member.${index + 1}`, id]));
    return issuerOf((await iam("CreateOpenIDConnectProvider", { Url: settings.url, ...ids })).text("OpenIDConnectProviderArn"));
  },

  async change(provider, settings) {
    const [before, after] = [clientIds(provider.settings), clientIds({ ...provider.settings, ...settings })];
    for (const ClientID of after.filter((id) => !before.includes(id)))
      await iam("AddClientIDToOpenIDConnectProvider", { ...naming(provider.name), ClientID });
    for (const ClientID of before.filter((id) => !after.includes(id)))
      await iam("RemoveClientIDFromOpenIDConnectProvider", { ...naming(provider.name), ClientID });
  },

  remove: (name) => iam("DeleteOpenIDConnectProvider", naming(name)),
};

export function providerStore(): ProviderStore {
  return isOperator() ? adminProviders : iamProviders;
}
