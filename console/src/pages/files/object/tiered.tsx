import type { Admin } from "../../../api";
import { formatBytes } from "../../../lib";
import { Name, Notice, Table } from "../../../ui";

type TierPlace = NonNullable<Admin["TieredExtent"]["tier"]>;

/** The pieces of a file that are stored at a remote. */
export function TieredPieces({ pieces }: { pieces: (TierPlace & { object_offset: number; length: number })[] }) {
  return (
    <>
      <Notice title="This file has data at a remote">
        The remote provides the redundancy of these pieces. Cairn verifies them whenever the file is read.
      </Notice>
      <Table
        label="Pieces at a remote"
        rows={pieces}
        rowKey={(piece) => String(piece.object_offset)}
        columns={[
          { header: "Remote", cell: (piece) => <Name value={piece.remote} /> },
          { header: "Stored in", cell: (piece) => <Name mono wrap value={`${piece.bucket}/${piece.key}`} /> },
          { header: "Size", align: "right", cell: (piece) => <span class="nowrap">{formatBytes(piece.length)}</span> },
        ]}
      />
    </>
  );
}
