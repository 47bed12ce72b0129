// Counts cases of a client in JavaScript: one line a case; the last line, by end(), counts. Run by tests/harness/npm.py.
const client = process.argv[2];
let passed = 0, failed = 0;

export async function test(name, run) {
  try {
    await run();
    passed++;
    console.log(`ok ${client}: ${name}`);
  } catch (error) {
    failed++;
    console.log(`FAILED ${client}: ${name}: ${error.name}: ${String(error.message).split("\n").slice(0, 6).join(" | ")}`);
  }
}

export function end() {
  console.log(`${client}: ${passed} passed, ${failed} failed`);
  process.exit(failed ? 1 : 0);
}
