import { consoleAction, hasStatus, s3 } from "../../api";
import { href, useLoad, visibleText } from "../../lib";
import { Badge, Button, confirm, EmptyState, Loaded, Name, Notice, PageHeader, Table, Time, toast } from "../../ui";
import { listShareLinks, type ShareLink } from "./share-links";

const pathOf = (link: ShareLink) => `${link.bucket}/${link.key}`;

function askToRevoke(link: ShareLink, onRevoked: () => unknown) {
  return confirm({
    title: "Revoke this link?",
    loss: `Nobody will be able to download ${visibleText(pathOf(link))} with it. Other links to the file keep working.`,
    confirmLabel: "Revoke link",
    action: async () => {
      await consoleAction("RevokeShareLink", { LinkId: link.id });
      toast("The link was revoked.");
      onRevoked();
    },
  });
}

/** Why the link does not work now. A link has the rights of its maker, so their own request shows it. */
async function faultOf({ bucket, key, version_id, has_lost_key }: ShareLink, signal: AbortSignal): Promise<string | undefined> {
  if (has_lost_key) return "The password or access key that made it has changed. Share the file again.";
  try {
    await s3("HEAD", { bucket, key, query: { versionId: version_id ?? undefined }, signal });
    return undefined;
  } catch (error) {
    if (hasStatus(error, 404, 405)) return "The file was renamed, moved or deleted. A new file with this name would be shared.";
    if (hasStatus(error, 400, 403)) return "The file is gone, or you can no longer read it.";
    throw error;
  }
}

function FileCell({ link }: { link: ShareLink }) {
  const { data: fault, error } = useLoad((signal) => faultOf(link, signal), [link.id]);
  return (
    <>
      <span class="row">
        <Name wrap value={pathOf(link)} />
        {link.version_id && <Badge>One version</Badge>}
        {fault && <Badge tone="warning">Does not work</Badge>}
        {error && <Badge>Not checked</Badge>}
      </span>
      {fault && <p class="muted small">{fault}</p>}
    </>
  );
}

function LinkTable({ links, onRevoked }: { links: ShareLink[]; onRevoked: () => unknown }) {
  return (
    <Table
      label="Share links"
      rows={links.toSorted((a, b) => b.created_ms - a.created_ms)}
      rowKey={(link) => link.id}
      filter={pathOf}
      columns={[
        { header: "File", sort: pathOf, cell: (link) => <FileCell link={link} /> },
        { header: "Created", sort: (link) => link.created_ms, cell: (link) => <Time value={link.created_ms} />, hideOnPhone: true },
        { header: "Expires", sort: (link) => link.expires_ms, cell: (link) => <Time value={link.expires_ms} /> },
      ]}
      rowActions={(link) => (
        <Button small onClick={() => askToRevoke(link, onRevoked)}>
          Revoke
        </Button>
      )}
      empty={
        <EmptyState icon="link" title="You have no share links" action={<Button href={href(["files"])}>Go to Files</Button>}>
          To make one, open a file and choose Share.
        </EmptyState>
      }
    />
  );
}

export default function LinksPage() {
  const own = useLoad(listShareLinks, []);
  return (
    <>
      <PageHeader
        title="My share links"
        description="These are your links that have not expired. Their addresses are not stored, so share a file again if you need one."
      />
      {own.data?.is_kept === false && (
        <Notice tone="warning">Links are not listed here until the upgrade of the cluster has finished.</Notice>
      )}
      <Loaded load={own}>{({ links }) => <LinkTable links={links} onRevoked={own.reload} />}</Loaded>
    </>
  );
}
