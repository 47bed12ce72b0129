// The headers that are stored with an object, as a response to HEAD has them and as a write must send them.

export type HeaderValues = Record<string, string>;

/** What a copy does not inherit unless it is asked to. */
const STORAGE_HEADERS = /^x-amz-(storage-class|website-redirect-location|server-side-encryption(-aws-kms-key-id|-bucket-key-enabled)?)$/;
const METADATA_HEADERS = /^(x-(amz|minio)-meta-.*|content-(type|encoding|language|disposition)|expires|x-cairn-cache-control)$/;
const LOCK_HEADERS = /^x-amz-object-lock-/;
const ENCODED_WORD = /=\?UTF-8\?([BQ])\?(.*?)\?=\s*/giy;

function pick(head: Headers, names: RegExp): HeaderValues {
  return Object.fromEntries([...head].filter(([name]) => names.test(name)).map(([name, value]) => [name.replace(/^x-cairn-/, ""), value]));
}

export function storageOf(head: Headers): HeaderValues {
  return pick(head, STORAGE_HEADERS);
}

export function metadataOf(head: Headers): HeaderValues {
  if (head.has("x-amz-missing-meta")) throw new Error("This file has metadata that a browser cannot read, and which would be lost.");
  return pick(head, METADATA_HEADERS);
}

/** It is empty unless retention or a hold protects the version now. */
export function lockOf(head: Headers, nowMs: number): HeaderValues {
  const isRetained = Date.parse(head.get("x-amz-object-lock-retain-until-date") ?? "") > nowMs;
  if (isRetained || head.get("x-amz-object-lock-event-hold") === "ON") return pick(head, LOCK_HEADERS);
  return head.get("x-amz-object-lock-legal-hold") === "ON" ? { "x-amz-object-lock-legal-hold": "ON" } : {};
}

/** A browser sends each character of a header as one byte, so text must be spelled as its UTF-8. */
export function headerValue(text: string): string {
  return Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join("");
}

function decodeWord(encoding: string, body: string): string {
  if (encoding.toUpperCase() === "B") return atob(body);
  return body.replaceAll("_", " ").replace(/=([\da-f]{2})/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
}

/** The server returns user metadata that is not ASCII as the encoded words of RFC 2047. A malformed value is shown as it is. */
export function headerText(value: string): string {
  const words = [...value.matchAll(ENCODED_WORD)];
  const isEncoded = words.map(([word]) => word).join("") === value;
  try {
    const bytes = isEncoded ? words.map(([, encoding = "", body = ""]) => decodeWord(encoding, body)).join("") : value;
    return new TextDecoder("utf-8", { fatal: true }).decode(Uint8Array.from(bytes, (character) => character.charCodeAt(0)));
  } catch {
    return value;
  }
}
