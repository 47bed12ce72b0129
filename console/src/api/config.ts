import { exchange } from "./http";

export interface Config {
  version: string;
  region: string;
  s3_url: string;
  is_cluster: boolean;
}

let loaded: Config;

export async function loadConfig(): Promise<void> {
  loaded = await (await exchange("api/info", { method: "GET" })).json();
}

export function config(): Config {
  return loaded;
}

/** The address that S3 clients use, without a final slash. */
export function s3Endpoint(): string {
  return loaded.s3_url;
}
