import assert from "node:assert/strict";
import { jsonProblem, prettyJson } from "../src/lib/json";
import { parseObject } from "../src/pages/buckets/model/formats";
import { property } from "./property";

property("a name that is repeated in one object is refused and never dropped", (random) => {
  const name = JSON.stringify(`${random.text()}}`);
  const field = `${name} : [{${name}: ${name}}, {${name}: "{"}]`;
  assert.equal(jsonProblem(`{"Condition": {${field}}, ${field}}`), undefined);
  const repeated = `{"Condition": {${field}, ${field}}}`;
  assert.equal(prettyJson(repeated), repeated);
  assert.throws(() => parseObject(repeated), /appears twice/);
});
