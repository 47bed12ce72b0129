title: Identity providers
description: docs/reference/tenants.md describes the types and their settings.
routes:
  GET idps:
    summary: Lists identity providers.
    query:
      after?: Cursor
    returns:
      providers: Provider[]
      next?: Cursor
  GET idps/show:
    summary: Shows a provider.
    query: Named
    returns:
      (include): Provider
      mappings: Mapping[]
  POST idps:
    summary: Adds a provider.
    body:
      name: string
      type: enum(oidc, ldap, certificate)
      settings: Settings
      account?: string -- The user who owns the account. The default is `root`.
      enabled?: boolean
    returns: Provider
  POST idps/set:
    summary: Changes a provider.
    body:
      name: string
      settings?: Settings -- Those that change. An empty string removes one.
      enabled?: boolean
    returns: Provider
  POST idps/test:
    summary: Tests a provider from this process.
    body:
      name: string
      user?: string -- Somebody to look up in an LDAP directory.
    returns: ProviderTest
    errors:
      409: The test failed.
  POST idps/remove:
    summary: Removes a provider.
    body: Named
    returns: Named
  POST idps/attach:
    summary: Attaches policies to an external user or group.
    body:
      name: string
      (include): Mapping
    returns: Mapping
  POST idps/detach:
    summary: Detaches policies from an external user or group.
    body:
      name: string
      (include): Mapping
    returns: Mapping

types:
  ProviderType: enum(oidc, ldap, certificate, unknown)
  Provider:
    name, account: string
    type: ProviderType
    state: enum(enabled, disabled, damaged)
    arn: string | null -- Only `oidc` has one.
    created: time | null
    settings: map<string> -- A secret is replaced with `(not shown)`.
  Mapping:
    user?, group?: string -- One of the two.
    policies: string[]
  ProviderTest:
    name: string
    type: ProviderType
    user?:
      (about): If the request named one.
      dn, name: string
      groups, policies: string[]
    servers?[]:
      (about): Otherwise, for `ldap`.
      url: string
      error: string | null
    keys?[]:
      (about): For `oidc`, the issuer's keys.
      kid, kty: string | null
    authorities?: integer -- For `certificate`.
