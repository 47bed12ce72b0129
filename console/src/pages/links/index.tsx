import { consoleAction } from "../../api";
import { href, useLoad, visibleText } from "../../lib";
import { Badge, Button, confirm, EmptyState, Loaded, Name, Notice, PageHeader, Table, Time, toast } from "../../ui";

interface ShareLink {
  id: string;
  bucket: string;
  key: string;
  version_id: string | null;
  created_ms: number;
  expires_ms: number;
}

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

function LinkTable({ links, onRevoked }: { links: ShareLink[]; onRevoked: () => unknown }) {
  return (
    <Table
      label="Share links"
      rows={links.toSorted((a, b) => b.created_ms - a.created_ms)}
      rowKey={(link) => link.id}
      filter={pathOf}
      columns={[
        {
          header: "File",
          sort: pathOf,
          cell: (link) => (
            <span class="row">
              <Name wrap value={pathOf(link)} />
              {link.version_id && <Badge>One version</Badge>}
            </span>
          ),
        },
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
  const own = useLoad((signal) => consoleAction<{ links: ShareLink[]; is_kept: boolean }>("ListShareLinks", {}, signal), []);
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
