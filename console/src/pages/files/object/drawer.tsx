import { useLayoutEffect, useState } from "preact/hooks";
import { can, hasStatus } from "../../../api";
import { formatBytes, formatTime, navigate, type Route, useLoad } from "../../../lib";
import { Button, Drawer, EmptyState, ErrorState, Loaded, Notice, Tabs } from "../../../ui";
import { DeleteDialog } from "../actions/delete-dialog";
import { downloadObject } from "../actions/download";
import { ShareDialog } from "../actions/share";
import { arnOf, baseName, type ObjectId } from "../keys";
import { changes, headObject, isArchived, needsRestore, sizeOf } from "../objects";
import { Preview } from "../preview/preview";
import { PublicUrl } from "../public";
import { useRights, WhyDenied } from "../rights";
import { Archive } from "./archive";
import { MetadataDialog } from "./metadata";
import { Properties } from "./properties";
import { Retention } from "./retention";
import { Shards } from "./shards";
import { Tags } from "./tags";
import { Versions } from "./versions";

/** The keys of the files before and after one in the list. */
export interface Neighbors {
  previous?: string;
  next?: string;
}

interface DrawerProps {
  neighbors: Neighbors;
  object: ObjectId;
  tab?: string;
  hasVersions: boolean;
  link: (changed: Route["query"]) => string;
}

function Unreadable({ object, error, onRetry }: { object: ObjectId; error: Error; onRetry: () => unknown }) {
  // A response to HEAD has no message.
  if (hasStatus(error, 400))
    return (
      <EmptyState icon="lock" title="This file cannot be opened here">
        It may be encrypted with a key that only its owner has (SSE-C), or with a disabled key.
      </EmptyState>
    );
  return (
    <div>
      <ErrorState error={error} onRetry={onRetry} />
      <p class="files-denied">
        <WhyDenied
          error={error}
          action={object.versionId ? "s3:GetObjectVersion" : "s3:GetObject"}
          resource={arnOf(object.bucket, object.key)}
        />
      </p>
    </div>
  );
}

/** The arrow keys step too, unless a field, a player or another dialog has the focus. */
function Stepper({ neighbors: { previous, next }, onStep }: { neighbors: Neighbors; onStep: (key: string) => void }) {
  useLayoutEffect(() => {
    const onKeyDown = (event: KeyboardEvent) => {
      const key = { ArrowLeft: previous, ArrowRight: next }[event.key];
      const isPlain = !(event.altKey || event.ctrlKey || event.metaKey || event.shiftKey);
      if (key && isPlain && (event.target as Element).matches(".drawer, .drawer .files-stepper *")) onStep(key);
    };
    addEventListener("keydown", onKeyDown);
    return () => removeEventListener("keydown", onKeyDown);
  });
  if (!previous && !next) return null;
  return (
    <div class="files-stepper row nowrap">
      <Button icon="chevron-left" label="Previous file" disabled={!previous} onClick={() => previous && onStep(previous)} />
      <Button icon="chevron-right" label="Next file" disabled={!next} onClick={() => next && onStep(next)} />
    </div>
  );
}

export function ObjectDrawer({ object, tab = "overview", hasVersions, link, neighbors }: DrawerProps) {
  const { bucket, key, versionId } = object;
  const [dialog, setDialog] = useState<"share" | "delete" | "metadata">();
  const loaded = useLoad((signal) => headObject(object, signal), [versionId]);
  const rights = useRights(bucket, key);
  useLayoutEffect(() => changes.subscribe(loaded.reload), [loaded.reload]);
  const head = loaded.error ? undefined : loaded.data;
  const size = head && sizeOf(head);
  const close = () => navigate(link({}));
  const tabOf = (id: string, label: string, isShown: boolean | undefined) =>
    Boolean(isShown) && { id, label, href: link({ key, version: versionId, tab: id }) };
  const actions = head && (
    <>
      {rights.DeleteObject && !versionId && (
        <Button variant="ghost" icon="trash" label="Delete" onClick={() => setDialog("delete")}>
          <span class="hide-on-phone">Delete</span>
        </Button>
      )}
      <span class="grow" />
      <Button icon="link" label="Share" onClick={() => setDialog("share")}>
        <span class="hide-on-phone">Share</span>
      </Button>
      <Button variant="primary" icon="download" disabled={needsRestore(head)} onClick={() => downloadObject(object)}>
        Download
      </Button>
    </>
  );
  const stepper = <Stepper neighbors={neighbors} onStep={(key) => navigate(link({ key, tab }), { replace: true })} />;
  const footer = (head || neighbors.previous || neighbors.next) && (
    <>
      {stepper}
      {actions || <span class="grow" />}
    </>
  );
  const content = () => {
    if (tab === "versions") return <Versions object={object} rights={rights} hrefOf={(version) => link({ key, version })} />;
    if (tab === "tags") return <Tags object={object} mayEdit={versionId ? rights.PutObjectVersionTagging : rights.PutObjectTagging} />;
    if (tab === "shards" && (head || loaded.error)) return <Shards object={object} size={size} />;
    if (loaded.error) return <Unreadable object={object} error={loaded.error} onRetry={loaded.reload} />;
    if (tab === "retention" && head) return <Retention {...{ object, head, rights }} onChanged={loaded.reload} />;
    return (
      <Loaded load={loaded}>
        {(head) => (
          <>
            {isArchived(head) && <Archive object={object} head={head} mayRestore={rights.RestoreObject} onChanged={loaded.reload} />}
            {!needsRestore(head) && <Preview key={head.get("etag")} object={object} head={head} />}
            {!versionId && <PublicUrl object={object} />}
            <Properties object={object} head={head} />
            {rights.PutObject && !versionId && !needsRestore(head) && !head.has("x-amz-missing-meta") && (
              <div>
                <Button icon="edit" onClick={() => setDialog("metadata")}>
                  Edit metadata
                </Button>
              </div>
            )}
          </>
        )}
      </Loaded>
    );
  };
  return (
    <>
      <Drawer
        wide
        title={baseName(key)}
        description={head && `${formatBytes(size)} · ${formatTime(head.get("last-modified"))}`}
        footer={footer}
        onClose={close}
      >
        <Tabs
          label="File"
          current={tab}
          tabs={[
            tabOf("overview", "Overview", true),
            tabOf("versions", "Versions", hasVersions),
            tabOf("tags", "Tags", versionId ? rights.GetObjectVersionTagging : rights.GetObjectTagging),
            tabOf("retention", "Retention", rights.GetObjectRetention || rights.GetObjectLegalHold),
            tabOf("shards", "Shards", can("cairn:ObjectInspect")),
          ]}
        />
        {versionId && (
          <Notice action={<a href={link({ key, tab })}>Show the current version</a>}>
            You are looking at one version from this file's history.
          </Notice>
        )}
        <div key={versionId} class="stack">
          {content()}
        </div>
      </Drawer>
      {dialog === "share" && <ShareDialog object={object} onClose={() => setDialog(undefined)} />}
      {dialog === "metadata" && head && <MetadataDialog object={object} head={head} onClose={() => setDialog(undefined)} />}
      {dialog === "delete" && (
        <DeleteDialog bucket={bucket} entries={[{ key, size }]} rights={rights} onDeleted={close} onClose={() => setDialog(undefined)} />
      )}
    </>
  );
}
