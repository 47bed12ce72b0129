import { exchange } from "./http";

export interface Config {
  version: string;
  region: string;
  s3_url: string;
  is_s3_url_set: boolean;
  is_cluster: boolean;
  /** The same at all gateways of one store. */
  store: string;
  /** Ask readConfig() for its present value. */
  lacks_leader: boolean;
}

let loaded: Config;

export async function readConfig(signal?: AbortSignal): Promise<Config> {
  return (await exchange("api/info", { method: "GET", signal })).json();
}

export async function loadConfig(): Promise<void> {
  loaded = await readConfig();
}

export function config(): Config {
  return loaded;
}

/** The address that S3 clients use, without a final slash. */
export function s3Endpoint(): string {
  return loaded.s3_url;
}
