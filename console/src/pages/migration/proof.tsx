import { admin } from "../../api";
import { sentence, useLoad, visibleText } from "../../lib";
import { Notice } from "../../ui";
import type { Migration } from "./model";

function Statements({ title, tone, texts }: { title: string; tone: "info" | "warning"; texts?: string[] }) {
  if (!texts?.length) return null;
  return (
    <Notice tone={tone} title={title}>
      {texts.map((text) => (
        <div key={text}>{visibleText(sentence(text))}</div>
      ))}
    </Notice>
  );
}

export function Proof({ migration: { proof } }: { migration: Migration }) {
  return (
    <>
      <Statements title="Proved" tone="info" texts={proof?.proved} />
      <Statements title="Not proved" tone="warning" texts={proof?.unproved} />
    </>
  );
}

async function loadRemains({ remote, bucket }: Migration, signal: AbortSignal): Promise<string[]> {
  const { tiers = [] } = await admin.post("migrations/finish", { remote, bucket, dry_run: true, force: true });
  const texts = tiers.map((tier) => `its bucket ${tier.bucket} ${tier.is_certain ? "holds" : "may hold"} the class ${tier.class}`);
  const names = await admin.list("migrations/source", "buckets", { remote }, signal).catch(() => undefined);
  if (!names) return [...texts, "it did not list its buckets, so it may have others"];
  const migrations = await admin.list("migrations", "migrations", { remote }, signal);
  const others = names.filter((name) => !migrations.some((row) => row.bucket === name && row.state !== "abandoned"));
  const isProved = (row: Migration) => row.state === "finished" && Boolean(row.proof?.proved?.length);
  const open = migrations.filter((row) => row.bucket !== bucket && row.state !== "abandoned" && !isProved(row));
  if (open.length > 0) texts.push(`these buckets are not finished, or not proved: ${open.map((row) => row.bucket).join(", ")}`);
  return others.length > 0 ? [...texts, `these buckets are not migrated: ${others.join(", ")}`] : texts;
}

/** What would be lost with the source, besides this bucket. */
export function SourceRemains({ migration }: { migration: Migration }) {
  const remains = useLoad((signal) => loadRemains(migration, signal), []);
  const texts = remains.error ? ["its other buckets could not be checked"] : remains.data;
  return <Statements title="Do not delete the source yet" tone="warning" texts={texts} />;
}
