// IAM and KMS.
import { request } from "./request";
import { formCall, isReadingAction } from "./signed";
import type { Query } from "./sigv4";
import { parseXml, type XmlElement } from "./xml";

/** Returns the action's Result element. */
export async function iam(action: string, parameters: Query = {}, signal?: AbortSignal): Promise<XmlElement> {
  const response = await request(formCall("iam", action, { ...parameters, Version: "2010-05-08" }, signal));
  const root = parseXml(await response.text());
  return root.one(`${action}Result`) ?? root;
}

/** The members of all pages, as in iamList("ListUsers", "Users"). */
export async function iamList(action: string, list: string, parameters: Query = {}, signal?: AbortSignal): Promise<XmlElement[]> {
  const members: XmlElement[] = [];
  let marker: string | undefined;
  do {
    const page = await iam(action, { ...parameters, Marker: marker }, signal);
    members.push(...page.all(`${list}/member`));
    marker = page.text("Marker");
  } while (marker);
  return members;
}

export async function kms<T>(action: string, input: object = {}, signal?: AbortSignal): Promise<T> {
  const headers = { "content-type": "application/x-amz-json-1.1", "x-amz-target": `TrentService.${action}` };
  const response = await request({
    api: "kms",
    method: "POST",
    path: "/",
    headers,
    body: JSON.stringify(input),
    signal,
    isRepeatable: isReadingAction(action),
  });
  return JSON.parse((await response.text()) || "{}");
}
