import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { objectPath, signHeaders, signQuery, UNSIGNED_PAYLOAD } from "../src/api/sigv4";
import { property } from "./property";

const BOTOCORE = `
import json, sys, urllib.parse
from botocore import auth, awsrequest, credentials
for case in json.load(sys.stdin):
    url = "http://nas.test:9000/bucket/" + urllib.parse.quote(case["key"])
    request = awsrequest.AWSRequest("GET", url, case["headers"], params=case["query"])
    request.context["timestamp"] = case["date"]
    signer = auth.S3SigV4QueryAuth(credentials.Credentials("access", case["secret"]), "s3", "eu-west-1")
    print(signer.signature(signer.string_to_sign(request, signer.canonical_request(request)), request))
`;

property("a browser sends the path of any key unchanged", (random) => {
  const key = random.text();
  const { pathname } = new URL(objectPath("bucket", key), "http://nas.test");
  assert.equal(decodeURIComponent(pathname), `/bucket/${key}`);
  assert.ok(!pathname.includes("//"));
});

test("ordinary keys keep their slashes", () => assert.equal(objectPath("bucket", "a b/c/"), "/bucket/a%20b/c/"));

property(
  "signatures in headers and in URLs equal those of botocore",
  (random) => {
    const cases = Array.from({ length: 300 }).flatMap(() => {
      const [key, secret] = [random.text(), random.text()];
      const query = Object.fromEntries(random.several(() => [random.text(), random.text()]));
      const keys = { accessKey: "access", secretKey: secret, token: random.below(2) ? "a+b/c=" : undefined };
      const request = {
        method: "GET",
        host: "nas.test:9000",
        path: objectPath("bucket", key),
        query,
        service: "s3",
        region: "eu-west-1",
        timeMs: random.below(2 ** 41),
      };
      const { authorization, ...headers } = signHeaders(request, keys, { "X-Amz-Meta-Note": " two  spaces " }, UNSIGNED_PAYLOAD);
      const { "X-Amz-Signature": signature, ...presigned } = Object.fromEntries(new URLSearchParams(signQuery(request, keys, 60)));
      const shared = { key, secret, date: headers["x-amz-date"] };
      return [
        { ...shared, query, headers, signature: authorization?.slice(-64) },
        { ...shared, query: presigned, headers: {}, signature },
      ];
    });
    const expected = execFileSync("/usr/bin/python3", ["-c", BOTOCORE], { input: JSON.stringify(cases), encoding: "utf8" }).split("\n");
    for (const [index, signed] of cases.entries()) assert.equal(signed.signature, expected[index], JSON.stringify(signed));
  },
  1,
);

test("a bucket's name cannot reach an object", () => {
  assert.throws(() => objectPath("photos/report.pdf"), /slash/);
});
