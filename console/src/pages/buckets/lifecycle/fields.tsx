import type { ComponentChildren, ComponentProps } from "preact";
import { admin, can } from "../../../api";
import { useLoad } from "../../../lib";
import { Checkbox, TextField } from "../../../ui";
import type { Bucket } from "../bucket";
import { type Fields, Group, ScopeFields } from "../editing/fields";
import type { LifecycleDraft } from "../model/lifecycle";

const DAYS = { type: "number", min: 1, required: true } as const;

async function loadClasses(signal: AbortSignal): Promise<string[]> {
  const classes = can("cairn:SettingRead") ? await admin.list("classes", "classes", {}, signal) : [];
  return [...new Set([...classes.map(({ name }) => name), "STANDARD_IA", "GLACIER_IR"])].filter((name) => name !== "STANDARD");
}

function Action({ children, ...checkbox }: ComponentProps<typeof Checkbox> & { children: ComponentChildren }) {
  return (
    <>
      <Checkbox {...checkbox} />
      {checkbox.checked && <div class="columns narrow buckets-indented">{children}</div>}
    </>
  );
}

export function LifecycleFields({ bucket, draft, field, flag }: Fields<LifecycleDraft> & { bucket: Bucket }) {
  const classes = useLoad(loadClasses, []);
  const expiryHint =
    bucket.versioning === "Enabled" ? "They become old versions, which still use space." : "Without versioning, this is permanent.";
  return (
    <>
      <TextField label="Rule name" required {...field("id")} />
      <ScopeFields prefix={field("prefix")} tags={field("tags")} />
      <Group label="What the rule does">
        <Action label="Delete objects" hint={expiryHint} {...flag("expires")}>
          <TextField label="Days after upload" {...DAYS} {...field("expireDays")} />
        </Action>
        <Action label="Permanently delete old versions" {...flag("expiresOld")}>
          <TextField label="Days after being replaced" {...DAYS} {...field("oldDays")} />
          <TextField label="Old versions to keep" type="number" min={1} max={100} placeholder="None" {...field("keptVersions")} />
        </Action>
        <Action label="Move objects to another storage class" hint="Objects below 128 KiB are skipped." {...flag("moves")}>
          <TextField label="Days before moving" {...DAYS} min={0} {...field("moveDays")} />
          <TextField label="Storage class" required suggestions={classes.data} {...field("storageClass")} />
        </Action>
        <Action label="Abort unfinished uploads" {...flag("aborts")}>
          <TextField label="Days after they start" {...DAYS} {...field("abortDays")} />
        </Action>
        {!draft.expires && (
          <Checkbox
            label="Remove leftover delete markers"
            hint="These remain after an object's last version is gone."
            {...flag("removesMarkers")}
          />
        )}
      </Group>
    </>
  );
}
