import assert from "node:assert/strict";
import { test } from "node:test";
import { errorFromResponse } from "../src/api/errors";
import { buildXml, parseXml, type XmlValue } from "../src/api/xml";
import { xmlFormat } from "../src/pages/buckets/model/formats";
import { property, type Random } from "./property";

function tree(random: Random, depth: number): XmlValue {
  if (random.below(depth) === 0) return random.text();
  return { Key: tree(random, depth - 1), Empty: "", Item: random.several(() => tree(random, depth - 1)) };
}

property("a document reads back as it was built", (random) => {
  const value = { Key: tree(random, 4) };
  assert.deepEqual(xmlFormat("", "Root", { Item: "Item[]" }).parse(buildXml("Root", value)), value);
});

property("a document that was cut short is refused", (random) => {
  const text = buildXml("Root", tree(random, 3));
  assert.throws(() => parseXml(text.slice(0, random.below(text.length))), /not well-formed/);
});

test("declarations, attributes, entities and CDATA are understood", () => {
  const root = parseXml('<?xml version="1.0"?>\n <A xmlns="a>b"><!-- c --><B/><B>&amp;lt;&#x0D;&quot;<![CDATA[<&amp;]]></B></A>');
  assert.deepEqual(
    root.all("B").map(({ value }) => value),
    ["", '&lt;\r"<&amp;'],
  );
});

test("the errors of every API become sentences", () => {
  const error = "<Error><Code>X</Code><Message>it is full</Message></Error>";
  for (const body of [
    error,
    `<ErrorResponse>${error}</ErrorResponse>`,
    '{"error":"it is full"}',
    '{"__type":"X","message":"it is full"}',
  ]) {
    assert.equal(errorFromResponse(503, body).message, "It is full.");
  }
  assert.equal(errorFromResponse(502, "<html><hr>Bad Gateway</html>").status, 0);
});
