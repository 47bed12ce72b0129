import type { ComponentChildren } from "preact";
import { useMemo } from "preact/hooks";
import { can, isReachable } from "../../api";
import { href, type Load, plural, useRoute, useStore, visibleText } from "../../lib";
import { Button, type ButtonProps, CodeBlock, Icon, Loading } from "../../ui";
import { rebuildNow, resumeRepair } from "./actions";
import { type Diagnosis, diagnose, type Finding, type Step, toleranceText } from "./diagnosis";
import type { Cluster } from "./model";
import { upgradeBuckets } from "./upgrade";
import "./cluster.css";

const PROBLEMS_SHOWN = 3;
const FINDINGS_MAX = 50;

function buttonFor(step: Step, path: string[]): ButtonProps | false {
  switch (step.kind) {
    case "link":
      return step.href !== href(path) && { href: step.href, children: step.label };
    case "replace":
      return can("cairn:DiskReplace") && { href: href(path, { replace: step.disk.id }), children: "Replace disk" };
    case "rebuild":
      return can("cairn:RepairRun") && { onClick: rebuildNow, children: "Rebuild now" };
    case "upgrade":
      return can("cairn:SettingWrite") && { onClick: upgradeBuckets, children: "Upgrade buckets" };
    case "resume":
      return can("cairn:RepairRun") && { onClick: resumeRepair, children: "Resume repair" };
  }
}

export function Steps({ steps, isMain }: { steps: Step[]; isMain?: boolean }) {
  const { path } = useRoute();
  const buttons = steps.map((step) => buttonFor(step, path)).filter((button) => button !== false);
  if (buttons.length === 0)
    return steps.some(({ kind }) => kind !== "link") ? <span class="muted small">Ask an operator who may repair the store.</span> : null;
  return (
    <div class="row">
      {buttons.map((button, index) => (
        <Button key={button.children} small={!isMain} variant={isMain && index === 0 ? "primary" : "secondary"} {...button} />
      ))}
    </div>
  );
}

function Findings({ findings }: { findings: Finding[] }) {
  if (findings.length === 0) return null;
  return (
    <ul class="cluster-findings">
      {findings.slice(0, FINDINGS_MAX).map(({ title, detail = "", steps, command }) => (
        <li key={title}>
          <p>
            <strong>{visibleText(title)}</strong> <span class="muted">{visibleText(detail)}</span>
          </p>
          <Steps steps={steps} />
          {command && <CodeBlock value={command} />}
        </li>
      ))}
      {findings.length > FINDINGS_MAX && <li class="muted">Only the first {FINDINGS_MAX} are shown.</li>}
    </ul>
  );
}

function Folded({ findings, noun }: { findings: Finding[]; noun: string }) {
  if (!findings[0]) return null;
  return (
    <details>
      <summary>
        {plural(findings.length, noun)} <span class="muted">{visibleText(findings[0].title)}</span>
      </summary>
      <Findings findings={findings} />
    </details>
  );
}

function Verdict({ tone, main, note, children }: Pick<Diagnosis, "tone" | "main"> & { note?: string; children?: ComponentChildren }) {
  return (
    <section class={`card cluster-health tone-${tone}`} aria-label="Health">
      <div class="cluster-verdict">
        <span class="cluster-verdict-icon">
          <Icon name={tone} size={22} />
        </span>
        <div class="cluster-verdict-text">
          <h2 aria-live="polite">{visibleText(main.title)}</h2>
          <p class="muted">{visibleText(main.detail ?? "")}</p>
          {note && <p class="muted">{note}</p>}
        </div>
        <Steps steps={main.steps} isMain />
        {main.command && <CodeBlock value={main.command} />}
      </div>
      {children}
    </section>
  );
}

/** An old answer never counts as good health. */
export function Health({ load, onlyTrouble }: { load: Load<Cluster>; onlyTrouble?: boolean }) {
  const diagnosis = useMemo(() => load.data && diagnose(load.data), [load.data]);
  if (!useStore(isReachable) || load.error) {
    const cause = load.error?.message ?? "The server is not responding.";
    const detail = `${cause} The console keeps trying.${load.data ? " The figures below are the last ones known." : ""}`;
    return <Verdict tone="danger" main={{ title: "The store's health is unknown.", detail, steps: [], command: "cairn status" }} />;
  }
  if (!diagnosis) return <Loading />;
  if (onlyTrouble && diagnosis.tone === "ok") return null;
  const shown = onlyTrouble ? 0 : PROBLEMS_SHOWN;
  return (
    <Verdict tone={diagnosis.tone} main={diagnosis.main} note={load.data && toleranceText(load.data)}>
      <Findings findings={diagnosis.problems.slice(0, shown)} />
      <Folded findings={diagnosis.problems.slice(shown)} noun="more problem" />
      {!onlyTrouble && <Folded findings={diagnosis.notices} noun="notice" />}
    </Verdict>
  );
}
