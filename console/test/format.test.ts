import assert from "node:assert/strict";
import { test } from "node:test";
import { formatBytes, formatDuration, formatPercent, visibleText } from "../src/lib/format";

test("amounts are rounded without misleading", () => {
  assert.deepEqual([0, 1023, 1536, 2 ** 20 - 1, null].map(formatBytes), ["0 B", "1023 B", "1.5 KiB", "1 MiB", "–"]);
  assert.deepEqual([0, 1e-6, 0.5, 0.99999, 1].map(formatPercent), ["0%", "<0.1%", "50%", ">99.9%", "100%"]);
  assert.deepEqual([0.0123, 1, 3600, 5400, 604_800].map(formatDuration), ["12 ms", "1 second", "1 hour", "90 minutes", "7 days"]);
});

test("direction marks and control characters are spelled out", () => {
  assert.equal(visibleText("日本\u202efdp.exe\n"), "日本⟨U+202E⟩fdp.exe⟨U+000A⟩");
});
