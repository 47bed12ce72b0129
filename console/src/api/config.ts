import { exchange } from "./http";

export interface Provider {
  name: string;
  kind: "ldap" | "oidc";
}

export interface Config {
  region: string;
  s3_url: string;
  providers: Provider[];
}

let loaded: Config;

export async function loadConfig(): Promise<void> {
  loaded = await (await exchange("console/v1/config", { method: "GET" })).json();
}

export function config(): Config {
  return loaded;
}

/** The address that S3 clients use, without a final slash. */
export function s3Endpoint(): string {
  return loaded.s3_url;
}
