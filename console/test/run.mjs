// Bundles the files *.test.ts of this folder, because Node.js 18 cannot read TypeScript, and runs them.
import { spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { buildSync } from "esbuild";

const outfile = "../build/console-tests.cjs";
const imports = readdirSync("test")
  .filter((name) => name.endsWith(".test.ts"))
  .map((name) => `import "./${name}";`);
buildSync({ stdin: { contents: imports.join("\n"), resolveDir: "test" }, bundle: true, platform: "node", sourcemap: "inline", outfile });
process.exit(spawnSync(process.execPath, ["--enable-source-maps", outfile], { stdio: "inherit" }).status ?? 1);
