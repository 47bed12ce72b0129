import assert from "node:assert/strict";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { compareKeys } from "../src/pages/files/keys";
import { Listing } from "../src/pages/files/list/listing";
import { HEIGHT_PX_MAX, rescale } from "../src/pages/files/list/scroll-scale";
import { sniff } from "../src/pages/files/preview/sniff";
import { crc32 } from "../src/pages/files/upload/checksum";
import { partsOf } from "../src/pages/files/upload/parts";
import { property } from "./property";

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
