// minio-js against the server that CAIRN_ENDPOINT names. One line a case; the last line counts.
import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { Readable } from "node:stream";
import * as minio from "minio";
import { end, test } from "./cases.mjs";

const { hostname: endPoint, port } = new URL(process.env.CAIRN_ENDPOINT);
const client = new minio.Client({ endPoint, port: Number(port), useSSL: false, accessKey: process.env.CAIRN_ACCESS_KEY,
  secretKey: process.env.CAIRN_SECRET_KEY });
const bucket = "minio-js", odd = "a b+c/ü&=%20?.txt";
const md5 = (body) => createHash("md5").update(body).digest("hex");

const all = async (stream) => { const list = []; for await (const item of stream) list.push(item); return list; };
const read = async (key, where = bucket) => Buffer.concat(await all(await client.getObject(where, key)));

async function refused(promise, code) {
  const error = await promise.then(() => assert.fail(`no error; wanted ${code}`), (error) => error);
  assert.equal(error.code, code, error.message);
  return error.message;
}

await test("buckets", async () => {
  await client.makeBucket(bucket);
  assert.equal(await client.bucketExists(bucket), true);
  assert.equal(await client.bucketExists("minio-js-none"), false);
  assert.deepEqual((await client.listBuckets()).map(({ name }) => name), [bucket]);
});

await test("put and get, in one and in parts", async () => {
  for (const size of [0, 5, 70000]) {
    const body = randomBytes(size);
    assert.equal((await client.putObject(bucket, odd, body, size, { "Content-Type": "text/x", colour: "red" })).etag, md5(body));
    assert.deepEqual(await read(odd), body);
    const { metaData, etag, size: told } = await client.statObject(bucket, odd);
    assert.deepEqual([metaData["content-type"], metaData.colour, etag, told], ["text/x", "red", md5(body), size]);
  }
  const parts = [randomBytes(5 << 20), randomBytes(5 << 20), randomBytes(77)];
  client.partSize = 5 << 20;
  const { etag } = await client.putObject(bucket, "parts", Readable.from(parts)); // no length: it has to send parts
  assert.match(etag, /^[0-9a-f]{32}-\d+$/);
  const whole = Buffer.concat(parts);
  assert.deepEqual(await read("parts"), whole);
  assert.deepEqual(Buffer.concat(await all(await client.getPartialObject(bucket, "parts", (5 << 20) - 3, 9))),
    whole.subarray((5 << 20) - 3, (5 << 20) + 6));
  await refused(client.getObject(bucket, "none"), "NoSuchKey");
});

await test("listings, by both versions", async () => {
  await Promise.all(["x/1", "x/2", "x/y/3"].map((key) => client.putObject(bucket, key, key)));
  for (const list of ["listObjects", "listObjectsV2"]) {
    assert.deepEqual((await all(client[list](bucket, "", true))).map(({ name }) => name), [odd, "parts", "x/1", "x/2", "x/y/3"]);
    assert.deepEqual((await all(client[list](bucket, "x/", false))).map(({ name, prefix }) => name ?? prefix).sort(), ["x/1", "x/2", "x/y/"]);
  }
});

await test("copies, and one object made of others", async () => {
  const conditions = new minio.CopyConditions();
  conditions.setMatchETag(md5("x/1"));
  await client.copyObject(bucket, "copy", `/${bucket}/x/1`, conditions);
  assert.equal(String(await read("copy")), "x/1");
  await refused(client.copyObject(bucket, "copy", `/${bucket}/x/2`, conditions), "PreconditionFailed");
  const source = (Object) => new minio.CopySourceOptions({ Bucket: bucket, Object });
  await client.copyObject(source("x/1"), new minio.CopyDestinationOptions({ Bucket: bucket, Object: "copy", MetadataDirective: "REPLACE",
    UserMetadata: { colour: "blue" } }));
  assert.equal((await client.statObject(bucket, "copy")).metaData.colour, "blue");
  await client.composeObject(new minio.CopyDestinationOptions({ Bucket: bucket, Object: "composed" }), [source("parts"), source("x/2")]);
  assert.deepEqual(await read("composed"), Buffer.concat([await read("parts"), Buffer.from("x/2")]));
});

await test("presigned URLs", async () => {
  const put = await fetch(await client.presignedPutObject(bucket, "signed +ü", 60), { method: "PUT", body: "by URL" });
  assert.equal(put.status, 200, await put.text());
  const url = await client.presignedGetObject(bucket, "signed +ü", 60, { "response-content-type": "text/y; charset=utf-8" });
  const got = await fetch(url);
  assert.deepEqual([got.status, await got.text(), got.headers.get("content-type")], [200, "by URL", "text/y; charset=utf-8"]);
  assert.equal((await fetch(url.replace("signed", "parts"))).status, 403);
});

await test("presigned posts", async () => {
  const policy = client.newPostPolicy();
  policy.setBucket(bucket);
  policy.setKeyStartsWith("form/");
  policy.setContentType("image/png");
  policy.setContentLengthRange(1, 100);
  policy.setUserMetaData({ colour: "green" });
  policy.setExpires(new Date(Date.now() + 60000));
  const { postURL, formData } = await client.presignedPostPolicy(policy);
  const send = async (key, body) => {
    const form = new FormData();
    for (const [name, value] of Object.entries({ ...formData, key })) form.append(name, value);
    form.append("file", new Blob([body]), "file.png");
    return (await fetch(postURL, { method: "POST", body: form })).status;
  };
  assert.deepEqual([await send("form/a", "posted"), await send("form/b", "x".repeat(101)), await send("b", "posted")], [204, 400, 403]);
  assert.equal(String(await read("form/a")), "posted");
  assert.equal((await client.statObject(bucket, "form/a")).metaData.colour, "green");
});

await test("tags, versions, policy, lifecycle", async () => {
  const tags = { team: "a+b / c", "größe": "groß" };
  const told = (list) => Object.fromEntries(list.map(({ Key, Value }) => [Key, Value]));
  await client.setObjectTagging(bucket, "copy", tags);
  assert.deepEqual(told(await client.getObjectTagging(bucket, "copy")), tags);
  await client.removeObjectTagging(bucket, "copy");
  assert.deepEqual(await client.getObjectTagging(bucket, "copy"), []);
  await refused(client.setBucketTagging(bucket, tags), ""); // done, but it takes 200 only, as MinIO answers; AWS says 204
  assert.deepEqual(told(await client.getBucketTagging(bucket)), tags);
  await client.removeBucketTagging(bucket);
  await refused(client.getBucketTagging(bucket), "NoSuchTagSet");
  const policy = { Version: "2012-10-17", Statement: [{ Effect: "Allow", Principal: "*", Action: "s3:GetObject",
    Resource: `arn:aws:s3:::${bucket}/x/*` }] };
  await client.setBucketPolicy(bucket, JSON.stringify(policy));
  assert.deepEqual(JSON.parse(await client.getBucketPolicy(bucket)), policy);
  assert.equal(await (await fetch(`${process.env.CAIRN_ENDPOINT}/${bucket}/x/1`)).text(), "x/1");
  await client.setBucketLifecycle(bucket, { Rule: [{ ID: "old", Status: "Enabled", Filter: { Prefix: "logs/" }, Expiration: { Days: 3 } }] });
  assert.equal(JSON.stringify(await client.getBucketLifecycle(bucket)).includes('"ID":"old"'), true);
  await client.removeBucketLifecycle(bucket);
  await client.setBucketVersioning(bucket, { Status: "Enabled" });
  assert.equal((await client.getBucketVersioning(bucket)).Status, "Enabled");
});

await test("a queue that nobody has configured is refused with a sentence", async () => {
  const config = new minio.NotificationConfig(), queue = new minio.QueueConfig(minio.buildARN("aws", "sqs", "us-east-1", "1", "queue"));
  queue.addEvent(minio.ObjectCreatedAll);
  config.add(queue);
  assert.match(await refused(client.setBucketNotification(bucket, config), "InvalidArgument"), /no target has this ARN/);
  const none = { CloudFunctionConfiguration: [], QueueConfiguration: [], TopicConfiguration: [] };
  assert.deepEqual(await client.getBucketNotification(bucket), none);
  await client.removeAllBucketNotification(bucket);
});

await test("removes all", async () => {
  const versions = await all(client.listObjects(bucket, "", true, { IncludeVersion: true }));
  assert.equal(versions.length, 9);
  await client.removeObjects(bucket, versions.map(({ name, versionId }) => ({ name, versionId })));
  await client.removeBucket(bucket);
  assert.deepEqual(await client.listBuckets(), []);
});

end();
