import assert from "node:assert/strict";
import { test } from "node:test";
import { decidingFinding, type Finding } from "../src/pages/access/data/decision";
import { folderPattern, parseContext, statementText } from "../src/pages/access/data/policy-text";
import { property } from "./property";

const ESCAPE = /\$\{([*?$])\}/g;

property("a folder's name never becomes a wildcard or a variable", (random) => {
  const folder = `${random.text()}\${aws:username}${random.text()}x`;
  const pattern = folderPattern(folder);
  assert.match(pattern.replace(ESCAPE, ""), /^[^*?$]*\/\*$/);
  assert.equal(pattern.replace(ESCAPE, "$1"), `${folder}/*`);
  assert.equal(folderPattern(`${folder}/`), pattern);
});

property("the deciding statement never contradicts the decision", (random) => {
  const effects = ["allow", "deny", "nothing"] as const;
  const policies = random.several(
    (): Finding => ({ policy: "", of: "user", name: "", says: effects[random.below(3)] ?? "nothing", limit: random.below(3) === 0 }),
  );
  const grant = decidingFinding({ allowed: true, policies });
  assert.ok(!grant || (grant.says === "allow" && !grant.limit));
  const refusal = decidingFinding({ allowed: false, policies });
  if (policies.some(({ says }) => says === "deny")) assert.equal(refusal?.says, "deny");
  else assert.ok(!refusal || (refusal.says === "nothing" && refusal.limit));
});

property("a condition key keeps all of its values", (random) => {
  const values = random.several(() => random.text().replaceAll("\n", "").trim());
  assert.deepEqual([...parseContext(values.map((value) => `s3:prefix = ${value}\n`).join("\n"))], [["s3:prefix", values]]);
});

test("a condition without a key is refused", () => {
  for (const line of ["reports/", "=reports/"]) assert.throws(() => parseContext(line), /KEY=VALUE/);
});

test("a statement is found with or without an array around it", () => {
  assert.match(statementText('{"Statement": {"Sid": "Only"}}', 1) ?? "", /Only/);
  assert.match(statementText('{"Statement": [{}, {"Sid": "Second"}]}', 2) ?? "", /Second/);
  assert.equal(statementText('{"Statement": []}', 1), undefined);
});
