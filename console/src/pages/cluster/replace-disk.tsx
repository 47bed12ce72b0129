import { useState } from "preact/hooks";
import { admin } from "../../api";
import { href, navigate, useDebounced, useLoad, useRoute, visibleText } from "../../lib";
import { FormDialog, Name, Notice, TextField, toast } from "../../ui";
import { PlanSummary } from "./actions";
import { change } from "./load";
import { type Cluster, type Disk, diskName } from "./model";

function ReplaceDialog({ disk, onClose }: { disk: Disk; onClose: () => void }) {
  const [path, setPath] = useState(disk.path);
  const settledPath = useDebounced(path, 500);
  // Only a cluster has dry runs.
  const plan = useLoad(
    async (signal) => disk.node && admin.post("disks/replace", { for: disk.id, path: settledPath, dry_run: true }, {}, signal),
    [settledPath],
  );
  const [isSubmitted, setSubmitted] = useState(false);
  const submit = async () => {
    setSubmitted(true);
    await change("disks/replace", { for: disk.id, path });
    toast("The disk was replaced.");
    onClose();
  };
  const machine = visibleText(disk.node ?? "the server");
  const hint = disk.node
    ? "It must exist and be empty."
    : "It must be empty. If it is missing, it is created on the file system of its parent.";
  return (
    <FormDialog
      title="Replace disk"
      description={<Name value={diskName(disk)} wrap />}
      submitLabel="Replace and rebuild"
      onSubmit={submit}
      onClose={onClose}
    >
      <p>
        Mount an empty disk on {machine}, and let Cairn's user write to it. Cairn then rebuilds the missing data there from the other disks.
      </p>
      <TextField
        label="Directory of the new disk"
        mono
        required
        value={path}
        onChange={setPath}
        hint={hint}
        error={!path.startsWith("/") && "Enter an absolute path, such as /mnt/disk3."}
      />
      {path !== disk.path && <Notice>Before {machine} restarts, put this directory in its configuration in place of the old one.</Notice>}
      {plan.data && <PlanSummary plan={plan.data} />}
      {plan.error && !isSubmitted && (
        <Notice tone="warning" title="The disk cannot be replaced yet">
          {visibleText(plan.error.message)}
        </Notice>
      )}
      <p class="muted small">
        The old disk is retired, with whatever is still on it. If it is only unmounted or unplugged, reconnect it instead.
      </p>
    </FormDialog>
  );
}

/** Opens for ?replace=ID, so that the dialog outlives the finding that led to it. */
export function ReplaceDisk({ cluster }: { cluster: Cluster }) {
  const { path, query } = useRoute();
  const disk = cluster.disks.find(({ id }) => id === query.replace);
  return disk ? <ReplaceDialog key={disk.id} disk={disk} onClose={() => navigate(href(path), { replace: true })} /> : null;
}
