import assert from "node:assert/strict";
import { test } from "node:test";
import { CORS } from "../src/pages/buckets/model/cors";
import { filterOf, fitsForm } from "../src/pages/buckets/model/drafts";
import { eventMapping, eventRules, NOTIFICATION, withEventRules } from "../src/pages/buckets/model/events";
import { LIFECYCLE, type LifecycleRule, lifecycleMapping } from "../src/pages/buckets/model/lifecycle";
import { grantsOf, POLICY, publicStatement, RIGHTS, withoutRights, withRights } from "../src/pages/buckets/model/policy";
import { replicationMapping } from "../src/pages/buckets/model/replication";
import { bytesOf, sizeOf } from "../src/pages/buckets/model/size";
import { property } from "./property";

property("lifecycle rules survive their XML", (random) => {
  const rule = (): LifecycleRule => ({
    ID: random.text(),
    Status: "Enabled",
    Filter: random.below(4) ? filterOf(random.text(), random.several(() => ({ Key: random.text(), Value: random.text() })).slice(1)) : {},
    Expiration: { Days: random.below(1000), ExpiredObjectAllVersions: random.below(2) === 0 },
    Transitions: random.several(() => ({ Days: random.below(3), StorageClass: random.text() })),
  });
  const document = { Rules: random.several(rule) };
  assert.deepEqual(LIFECYCLE.parse(LIFECYCLE.print(document) ?? ""), document);
});

property("event rules keep their kind of destination", (random) => {
  const rule = {
    Id: random.text(),
    [`${["Queue", "Topic", "LambdaFunction"][random.below(3)]}Arn`]: random.text(),
    Events: [random.text()],
  };
  const text = NOTIFICATION.print(withEventRules({}, [eventMapping.fromDraft(eventMapping.toDraft(rule))]));
  assert.deepEqual(eventRules(NOTIFICATION.parse(text ?? "")), [rule]);
});

test("a misspelled field goes to the server instead of deleting the document", () => {
  assert.equal(CORS.print({ CORSRules: [] }), undefined);
  assert.match(CORS.print(JSON.parse('{"CorsRules": [{}]}')) ?? "", /<CorsRules>/);
  assert.match(POLICY.print(JSON.parse('{"Statements": [{}]}')) ?? "", /Statements/);
});

test("a form refuses a rule that it would change", () => {
  const plain: LifecycleRule = { ID: "logs", Status: "Enabled", Filter: {}, Expiration: { Days: 3 } };
  const extras = [
    { Filter: { ObjectSizeGreaterThan: 0 } },
    { Filter: { Prefix: "a\nb" } },
    { Expiration: { Date: "2040-01-01T00:00:00Z" } },
    { Expiration: { Days: 3, ExpiredObjectAllVersions: true } },
    { NoncurrentVersionExpiration: { NewerNoncurrentVersions: 2 } },
    { Transitions: [1, 2].map((Days) => ({ Days, StorageClass: `CLASS${Days}` })) },
    { FromALaterRelease: 1 },
  ];
  assert.ok(fitsForm(lifecycleMapping, plain));
  for (const extra of extras) assert.ok(!fitsForm(lifecycleMapping, { ...plain, ...extra }), JSON.stringify(extra));
  assert.ok(!fitsForm(replicationMapping, { Status: "Enabled", Priority: 1, Filter: {}, Destination: { Bucket: "arn:aws:s3:::copy" } }));
});

property("a quota is not rounded by its form", (random) => {
  const bytes = random.below(5000) * (random.below(2) ? 1000 : 1024) ** random.below(5) + random.below(2);
  assert.equal(bytesOf(sizeOf(bytes)), bytes);
});

property("taking back a right also ends it in folders", (random) => {
  const user = { id: `AIDA${random.below(1000)}`, arn: "arn:aws:iam::000000000000:user/app" };
  const statements = ["Read", "List", "Write"].map((kind) => ({
    Sid: `CairnAllowFolder${kind}0123456789abcdef${user.id}`,
    Effect: "Allow",
    Principal: { AWS: user.arn },
    Resource: ["arn:aws:s3:::photos", ...(kind === "List" ? [] : ["arn:aws:s3:::photos/a/b/*"])],
    Condition: kind === "List" ? { StringLike: { "s3:prefix": "a/b/*" } } : undefined,
  }));
  assert.deepEqual(grantsOf(statements), [{ ...user, rights: [], folders: new Map([["a/b/", new Set(RIGHTS)]]) }]);
  assert.deepEqual(withoutRights(statements, user, ["read"]), statements.slice(2));
  assert.deepEqual(withoutRights(statements, { ...user, id: `${user.id}0` }, RIGHTS), statements);
});

property("grants change only their own statements", (random) => {
  const foreign = publicStatement("photos", random.text());
  const expected = new Set<string>();
  let statements = [foreign];
  for (let step = 0; step < 12; step++) {
    const id = `AIDA${random.below(3)}`;
    const user = { id, arn: `arn:aws:iam::000000000000:user/${id}` };
    const rights = RIGHTS.filter(() => random.below(2));
    const allows = random.below(2) === 0;
    statements = allows ? withRights(statements, "photos", user, rights) : withoutRights(statements, user, rights);
    for (const right of rights) expected[allows ? "add" : "delete"](id + right);
  }
  assert.equal(statements[0], foreign);
  assert.deepEqual(
    grantsOf(statements)
      .flatMap(({ id, rights }) => rights.map((right) => id + right))
      .sort(),
    [...expected].sort(),
  );
});
