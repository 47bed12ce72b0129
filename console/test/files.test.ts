import assert from "node:assert/strict";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { buildXml } from "../src/api/xml";
import { type Amount, DELETE_BATCH_MAX, deletionsOf } from "../src/pages/files/actions/deletions";
import { overlapTest, type Plan, planProblem, targetKey } from "../src/pages/files/actions/move-plan";
import { headerText, headerValue } from "../src/pages/files/headers";
import { baseName, compareKeys, outermost, parentOf } from "../src/pages/files/keys";
import { Listing } from "../src/pages/files/list/listing";
import { nameMatcher } from "../src/pages/files/list/matcher";
import { comparisonOf, Shortlist } from "../src/pages/files/list/order";
import { HEIGHT_PX_MAX, rescale } from "../src/pages/files/list/scroll-scale";
import { parseListing } from "../src/pages/files/list-xml";
import { sniff } from "../src/pages/files/preview/sniff";
import { crc32 } from "../src/pages/files/upload/checksum";
import { partsOf } from "../src/pages/files/upload/parts";
import { property, type Random } from "./property";

property("keys are ordered as their UTF-8 bytes are", (random) => {
  const draw = () => random.several(() => [..."a/é\uff21😀😁"][random.below(6)]).join("");
  const [left, right] = [draw(), draw()];
  assert.equal(Math.sign(compareKeys(left, right)), Buffer.compare(Buffer.from(left), Buffer.from(right)));
});

/** A mock of the server, with pages of five keys. */
function load(listing: Listing, keys: string[], first: number, end: number): void {
  for (let range = listing.missing(first, end); range; range = listing.missing(first, end)) {
    const { after } = range;
    const rest = keys.filter((key) => key > after);
    listing.fill(range, { entries: rest.slice(0, 5).map((key) => ({ key })), last: rest.length > 5 ? rest[4] : undefined });
  }
}

property(
  "a listing neither skips nor repeats a key while its folder changes",
  (random) => {
    const listing = new Listing();
    let keys: string[] = [];
    for (let step = 0; step < 8; step++) {
      keys = [...new Set([...keys.filter(() => random.below(4) > 0), ...random.several(() => String(random.below(500)), 30)])].sort();
      listing.markStale();
      const first = random.below(listing.count + 1);
      listing.keepOnly(first, first + 8);
      load(listing, keys, first, first + 8);
      const shown = listing.rows(first, first + 8).map((entry) => entry?.key ?? "missing");
      assert.deepEqual(shown, keys.slice(keys.indexOf(shown[0] ?? "")).slice(0, shown.length));
    }
    load(listing, keys, 0, Infinity);
    assert.deepEqual(
      listing.rows(0, Infinity).map((entry) => entry?.key),
      keys,
    );
    assert.deepEqual([listing.count, listing.isComplete], [keys.length, true]);
  },
  300,
);

property("the scroll bar reaches both ends of any list, in order", (random) => {
  const height = HEIGHT_PX_MAX + random.below(2 ** 31);
  const offsetAt = (top: number) => rescale(top, HEIGHT_PX_MAX, height);
  const top = random.below(HEIGHT_PX_MAX);
  assert.deepEqual([offsetAt(0), offsetAt(HEIGHT_PX_MAX)], [0, height]);
  assert.ok(offsetAt(top) < offsetAt(top + 1));
  assert.equal(rescale(offsetAt(top), height, HEIGHT_PX_MAX), top);
});

property(
  "parts cover a file within the limits of S3",
  (random) => {
    const size = 1 + random.below(5 * 2 ** (20 + random.below(21)));
    const parts = partsOf(size);
    assert.ok(parts.length <= 10_000 && parts.at(-1)?.end === size);
    assert.ok(
      parts.every(({ start, end }, index) => start === (parts[index - 1]?.end ?? 0) && (end === size || end - start >= 5 * 2 ** 20)),
    );
  },
  100,
);

property(
  "a checksum in pieces equals that of zlib",
  (random) => {
    const bytes = Buffer.from(random.text());
    const cut = random.below(bytes.length);
    assert.equal(crc32(bytes.subarray(cut), crc32(bytes.subarray(0, cut))), gzipSync(bytes).subarray(-8).readInt32LE());
  },
  100,
);

test("the first bytes decide the kind of preview", () => {
  const kinds = {
    "<!doctype html><html><svg>%PDF-": "text",
    '<?xml version="1.0"?>\n<!-- logo --><svg width="1">': "picture",
    "%PDF-1.7": "pdf",
    "\0\0\0 ftypisom": "video",
    "BMI,weight,height": "text",
    "\xff\xfea\0b\0": "text",
    "\x7fELF\0\0": "other",
  };
  for (const [start, kind] of Object.entries(kinds)) assert.equal(sniff(Buffer.from(start, "latin1")).kind, kind, start);
});

function drawKeys(random: Random): string[] {
  const draw = () => random.several(() => ["a", "B", "ab"][random.below(3)]).join("/");
  return [...new Set(random.several(draw, 20))].sort(compareKeys);
}

function foldersOf(keys: string[]): string[] {
  return [...new Set(keys.flatMap((key) => [...key.matchAll(/\//g)].map(({ index = 0 }) => key.slice(0, index + 1))))];
}

property("a search finds each file and folder once whose name contains the text", (random) => {
  const [keys, text, pageKeys] = [drawKeys(random), ["A", "b", "aB"][random.below(3)] as string, 1 + random.below(5)];
  const matches = nameMatcher("top/", text);
  const found: string[] = [];
  for (let at = 0; at < keys.length; at += pageKeys) {
    found.push(...matches(keys.slice(at, at + pageKeys).map((key) => ({ key: `top/${key}` }))).map(({ key }) => key.slice(4)));
  }
  const wanted = [...keys, ...foldersOf(keys)].filter((key) => baseName(key).toLowerCase().includes(text.toLowerCase()));
  assert.deepEqual(found.sort(), wanted.sort());
});

property("a shortlist has the first entries of the whole order", (random) => {
  const compare = comparisonOf({ column: "Size", sign: random.below(2) ? 1 : -1 });
  const shortlist = new Shortlist(5, compare);
  const pages = random.several(() => random.several(() => ({ key: "", size: random.below(30) }), 8));
  for (const page of pages) {
    shortlist.add(page);
    if (random.below(2)) shortlist.settle();
  }
  assert.deepEqual(shortlist.settle(), pages.flat().sort(compare).slice(0, 5));
  assert.equal(shortlist.isCut, pages.flat().length > 5);
});

property("a move writes no key twice, and none that it still has to move", (random) => {
  const keys = drawKeys(random);
  const [folders, all] = [
    ["", ...foldersOf(keys)],
    [...keys, ...foldersOf(keys)],
  ];
  const selected = random.several(() => all[random.below(all.length)] as string).map((key) => ({ key, isFolder: key.endsWith("/") }));
  const destination = folders[random.below(folders.length)];
  const unique = selected.filter(({ key }, index) => selected.findIndex((other) => other.key === key) === index);
  const legs = outermost(unique).map(({ key, isFolder }) => ({
    from: key,
    to: destination + key.slice(parentOf(key).length),
    isFolder,
  }));
  const plan: Plan = { sourceBucket: "one", targetBucket: "one", legs };
  if (planProblem(plan)) return;
  const moves = legs.flatMap((leg) =>
    keys.filter((key) => (leg.isFolder ? key.startsWith(leg.from) : key === leg.from)).map((key) => [key, targetKey(leg, key)] as const),
  );
  const overlaps = overlapTest(plan);
  const touched = [...moves.map(([from]) => from), ...moves.map(([, to]) => to).filter((to) => !overlaps(to))];
  assert.equal(new Set(touched).size, touched.length);
});

property("metadata is shown as it was typed, however the server returns it", (random) => {
  const text = `é${random.text()}`;
  const bytes = Buffer.from(text);
  const quoted = [...bytes].map((byte) => `=${byte.toString(16).padStart(2, "0")}`).join("");
  for (const value of [headerValue(text), `=?UTF-8?B?${bytes.toString("base64")}?=`, `=?UTF-8?Q?${quoted}?= =?utf-8?q??=`]) {
    assert.equal(headerText(value), text);
  }
  assert.equal(headerText("=?UTF-8?B?!?="), "=?UTF-8?B?!?=");
});

property("a listing is read as it was written, and one that was cut is refused", (random) => {
  const rows = random.several(() => ({ key: random.text(), versionId: random.text(), size: random.below(100) }));
  const Version = rows.map(({ key, versionId, size }) => ({
    Owner: { DisplayName: "</Version><Key>other</Key>" },
    Key: encodeURIComponent(key),
    VersionId: versionId,
    Size: size,
  }));
  const xml = buildXml("ListVersionsResult", { Version, IsTruncated: true });
  const { entries, rest } = parseListing(xml);
  assert.deepEqual(
    entries.map(({ key, versionId, size }) => ({ key, versionId, size })),
    rows,
  );
  assert.equal(rest.text("IsTruncated"), "true");
  assert.throws(() => parseListing(xml.slice(0, random.below(xml.length))));
});

property("a pattern with stars finds what a regular expression finds", (random) => {
  const draw = (letters: string) => `${random.several(() => letters[random.below(letters.length)], 6).join("")}`;
  const [name, text] = [`${draw("ab")}a`, `${draw("ab*")}*${draw("ab")}`];
  const isFound = nameMatcher("", text)([{ key: name }]).length === 1;
  assert.equal(isFound, new RegExp(`^${text.replaceAll("*", ".*")}$`).test(name));
});

property("a deletion ends at a pause, unless a full batch precedes it", (random) => {
  const draw = (): [number, Amount] => [random.below(20), { count: random.below(5) ? 1 : DELETE_BATCH_MAX, bytes: 1 }];
  const bySecond = new Map(random.several(draw, 8));
  const seconds = [...bySecond.keys()].sort((left, right) => right - left);
  const isFull = (second = -1) => bySecond.get(second)?.count === DELETE_BATCH_MAX;
  const starts = seconds.filter((second, index) => !bySecond.has(second - 1) && !isFull(seconds[index + 1]));
  assert.deepEqual(
    deletionsOf(bySecond).map(({ sinceMs, bytes }) => [sinceMs / 1000, bytes]),
    starts.map((start) => [start, seconds.indexOf(start) + 1]),
  );
});
