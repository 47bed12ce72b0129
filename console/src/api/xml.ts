// The XML of S3 and IAM. DOMParser is not used: it needs an exception from Trusted Types, and rejects control characters in object keys.

export class XmlElement {
  readonly children: XmlElement[] = [];
  /** The text directly inside this element. */
  value = "";

  constructor(readonly name: string) {}

  /** The elements at a path below this one, such as "Rule/Filter/Tag". */
  all(path: string): XmlElement[] {
    return path
      .split("/")
      .reduce<XmlElement[]>((parents, name) => parents.flatMap(({ children }) => children.filter((child) => child.name === name)), [this]);
  }

  one(path: string): XmlElement | undefined {
    return this.all(path)[0];
  }

  /** Empty if the element is missing. */
  text(path: string): string {
    return this.one(path)?.value ?? "";
  }
}

const ENTITIES: Record<string, string> = { lt: "<", gt: ">", amp: "&", quot: '"', apos: "'" };
const TOKEN = /([^<]+)|<(\/?)([\w:.-]+)(?:\s+[\w:.-]+\s*=\s*(?:"[^"]*"|'[^']*'))*\s*(\/?)>|<!\[CDATA\[(.*?)\]\]>|<\?.*?\?>|<!--.*?-->/gsy;
const MALFORMED = "The server's response is not well-formed XML.";

function unescapeText(text: string): string {
  return text.replace(
    /&(lt|gt|amp|quot|apos|#\d+|#x[\da-fA-F]+);/g,
    (_, name: string) => ENTITIES[name] ?? String.fromCodePoint(Number(`0${name.slice(1)}`)),
  );
}

/** Returns the root element. Attributes are dropped. */
export function parseXml(source: string): XmlElement {
  const top = new XmlElement("");
  const open: XmlElement[] = [];
  let consumed = 0;
  for (const [token, text, isEnd, name, isEmpty, literal] of source.matchAll(TOKEN)) {
    consumed += token.length;
    const parent = open.at(-1) ?? top;
    if (!name) {
      parent.value += literal ?? unescapeText(text ?? "");
    } else if (!isEnd) {
      const element = new XmlElement(name);
      parent.children.push(element);
      if (!isEmpty) open.push(element);
    } else if (open.pop()?.name !== name) {
      throw new Error(MALFORMED);
    }
  }
  const [root, second] = top.children;
  if (!root || second || open.length > 0 || consumed < source.length) throw new Error(MALFORMED);
  return root;
}

export type XmlValue = string | number | boolean | null | undefined | XmlValue[] | { [name: string]: XmlValue };

/** An array repeats its element, and null or undefined leaves it out. */
export function buildXml(name: string, value: XmlValue): string {
  if (value === undefined || value === null) return "";
  if (!/^[A-Za-z][\w.-]*$/.test(name)) throw new Error(`“${name}” is not a valid name for a field.`);
  if (Array.isArray(value)) return value.map((item) => buildXml(name, item)).join("");
  if (typeof value !== "object")
    return `<${name}>${String(value).replace(/[<>&\p{Cc}]/gu, (character) => `&#${character.charCodeAt(0)};`)}</${name}>`;
  const children = Object.entries(value).map(([child, content]) => buildXml(child, content));
  return `<${name}>${children.join("")}</${name}>`;
}
