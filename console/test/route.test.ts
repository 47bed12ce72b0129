import assert from "node:assert/strict";
import { href, parseRoute } from "../src/lib/route";
import { property } from "./property";

property("any route survives the address bar", (random) => {
  const path = random.several(() => random.text());
  const query = Object.fromEntries(random.several(() => [random.text(), random.text()]));
  assert.deepEqual(parseRoute(new URL(href(path, query), "http://nas.test/console/").hash), { path, query });
});

property("any typed address is a route", (random) => {
  assert.ok(parseRoute(`#${random.text()}`).path.every(Boolean));
});
