// A bucket's documents as JSON, in the shape that the AWS CLI uses, so that examples from elsewhere can be pasted.

import { buildXml, parseXml, type XmlElement, type XmlValue } from "../../../api/xml";
import { jsonProblem } from "../../../lib/json";

/** A document that does not exist is {}. */
export interface Format<T> {
  subresource: string;
  /** For a bucket's several documents of one kind. */
  id?: string;
  /** Whether a save of this stored value is unsafe if the server cannot check the revision. */
  needsRevision?(stored: T): boolean;
  parse(text: string): T;
  /** Undefined if there is nothing to store, so that the document is deleted. */
  print(value: T): string | undefined;
}

/** The JSON name for "Element" or "Parent/Element". A name that ends with [] is an array. */
type Names = Record<string, string>;

const NUMBER = /^(Days|DaysAfterInitiation|MaxAgeSeconds|Minutes|NewerNoncurrentVersions|NoncurrentDays|ObjectSize\w+|Priority|Years)$/;
const BOOLEAN = /^(BucketKeyEnabled|IsEnabled|ExpiredObject\w+|(Block|Ignore|Restrict)Public\w+)$/;
const GROUP =
  /^(And|Filter|OptionalFields|PartitionedPrefix|Rule|S3Key|SimplePrefix|SourceSelectionCriteria|SSE-S3|TagSet|\w+Configuration)$/;

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

export function parseObject<T>(text: string): T {
  const problem = text.trim() && jsonProblem(text);
  if (problem) throw new Error(problem);
  const value: unknown = JSON.parse(text.trim() || "{}");
  if (!isObject(value)) throw new Error("The text must be a JSON object, in curly brackets.");
  return value as T;
}

function leafValue({ name, value }: XmlElement): unknown {
  if (NUMBER.test(name) && Number.isSafeInteger(Number(value))) return Number(value);
  if (BOOLEAN.test(name)) return /^(true|1)$/i.test(value);
  return GROUP.test(name) ? {} : value;
}

function fromXml(element: XmlElement, names: Names): unknown {
  if (element.children.length === 0) return leafValue(element);
  const fields = [...new Set(element.children.map(({ name }) => name))].map((child) => {
    const name = names[`${element.name}/${child}`] ?? names[child] ?? child;
    const values = element.all(child).map((item) => fromXml(item, names));
    return [name.replace("[]", ""), name.endsWith("[]") || values.length > 1 ? values : values[0]];
  });
  return Object.fromEntries(fields);
}

/** Unknown fields pass through, for the server to accept or refuse. */
function toXml(value: unknown, elements: Map<string, string | undefined>): XmlValue {
  if (Array.isArray(value)) return value.map((item) => toXml(item, elements));
  if (!isObject(value)) return value as XmlValue;
  const children = new Map<string, XmlValue>();
  for (const [name, field] of Object.entries(value)) {
    const element = elements.get(name) ?? name;
    children.set(element, [children.get(element), toXml(field, elements)]);
  }
  return Object.fromEntries(children);
}

export function xmlFormat<T>(subresource: string, root: string, names: Names = {}, { isDeletable = true } = {}): Format<T> {
  const elements = new Map(Object.entries(names).map(([path, name]) => [name.replace("[]", ""), path.split("/").pop()]));
  return {
    subresource,
    parse: (text) => (fromXml(parseXml(text), names) || {}) as T,
    print(value) {
      const text = buildXml(root, toXml(value, elements));
      return isDeletable && text === buildXml(root, {}) ? undefined : text;
    },
  };
}
