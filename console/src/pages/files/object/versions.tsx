import { useState } from "preact/hooks";
import { readVersioning, s3 } from "../../../api";
import { formatBytes, formatTime, useLoad } from "../../../lib";
import { Badge, Button, confirm, EmptyState, Loaded, Menu, Name, Table, toast } from "../../../ui";
import { downloadObject } from "../actions/download";
import { restoreVersion } from "../actions/restore";
import type { ObjectId } from "../keys";
import { announceChange, type Entry, type Listed, listVersions, targetOf } from "../objects";
import type { Rights } from "../rights";

interface VersionsProps {
  object: ObjectId;
  rights: Rights;
  hrefOf: (versionId?: string) => string;
}

async function confirmRestore(version: ObjectId, { modified }: Entry): Promise<boolean> {
  const isKept = (await readVersioning(version.bucket)) === "Enabled";
  const fate = isKept
    ? "All other versions are kept, and the copy counts toward quotas."
    : "If versioning is suspended, this replaces any version that was written while it was off.";
  const loss = `A copy of the version of ${formatTime(modified)} becomes the current one. Its ACL, retention and legal hold are not copied. ${fate}`;
  return confirm({
    title: "Restore this version?",
    loss,
    confirmLabel: "Restore version",
    danger: !isKept,
    action: () => restoreVersion(version),
  });
}

function confirmDelete(version: ObjectId, { isDeleted, isOld, modified, size }: Entry): Promise<boolean> {
  const subject = isDeleted ? "The record of this deletion" : `The version of ${formatTime(modified)} (${formatBytes(size)})`;
  const loss = `${subject} will be lost for good. ${isOld ? "" : "The version before it, if there is one, becomes the current one."}`;
  return confirm({ title: "Delete this version?", loss, confirmLabel: "Delete version", action: () => s3("DELETE", targetOf(version)) });
}

function VersionActions({ object, rights, entry, onChanged }: VersionsProps & { entry: Entry; onChanged: () => void }) {
  const version = { ...object, versionId: entry.versionId };
  const isReadable = !entry.isDeleted && Boolean(rights.GetObjectVersion);
  const change = async (ask: typeof confirmDelete, outcome: string) => {
    if (!(await ask(version, entry))) return;
    toast(outcome);
    announceChange();
    onChanged();
  };
  return (
    <>
      {isReadable && entry.isOld && rights.PutObject && (
        <Button small onClick={() => change(confirmRestore, "The version was restored.")}>
          Restore
        </Button>
      )}
      <Menu
        label={`Actions for the version of ${formatTime(entry.modified)}`}
        items={[
          isReadable && { label: "Download", icon: "download", onSelect: () => downloadObject(version) },
          Boolean(rights.DeleteObjectVersion) && {
            label: "Delete permanently",
            icon: "trash",
            danger: true,
            onSelect: () => change(confirmDelete, "The version was deleted."),
          },
        ]}
      />
    </>
  );
}

function VersionTable({ first, ...props }: VersionsProps & { first: Listed; onChanged: () => void }) {
  const [{ entries, next }, setListed] = useState(first);
  const loadMore = async () => {
    const page = await listVersions(props.object, next);
    setListed({ ...page, entries: [...entries, ...page.entries] });
  };
  const written = ({ modified, isDeleted, isOld, versionId }: Entry) => (
    <div class="row">
      {isDeleted ? formatTime(modified) : <a href={props.hrefOf(isOld ? versionId : undefined)}>{formatTime(modified)}</a>}
      {isDeleted ? <Badge tone="warning">Deleted</Badge> : !isOld && <Badge tone="ok">Current</Badge>}
    </div>
  );
  return (
    <Table
      label="Versions"
      rows={entries}
      rowKey={({ versionId = "" }) => versionId}
      onLoadMore={next && loadMore}
      empty={<EmptyState icon="history" title="This file has no versions" />}
      rowActions={(entry) => <VersionActions {...props} entry={entry} />}
      columns={[
        { header: "Time", cell: written },
        { header: "Version", hideOnPhone: true, cell: ({ versionId = "" }) => <Name value={versionId} mono /> },
        { header: "Size", align: "right", cell: ({ size }) => formatBytes(size) },
      ]}
    />
  );
}

export function Versions(props: VersionsProps) {
  const versions = useLoad((signal) => listVersions(props.object, undefined, signal), []);
  return <Loaded load={versions}>{(first) => <VersionTable key={first} {...props} first={first} onChanged={versions.reload} />}</Loaded>;
}
