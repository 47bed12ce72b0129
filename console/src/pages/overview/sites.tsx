import { formatCount, href, plural, sentence } from "../../lib";
import { Card, Details, Name, Time } from "../../ui";
import type { Site } from "../cluster/model";

// The state of this site and of the other, by this site's step or else by its role.
const STATES: Record<string, [string, string]> = {
  first: ["Primary", "Standby"],
  "stand-by": ["Standby", "Primary"],
  promoted: ["Promoted", "Former primary, not yet rejoined"],
  replaced: ["Replaced", "Promoted"],
  leaving: ["Ending the mirror", "Standby"],
  draining: ["Switching", "Receiving the last writes"],
  "handing-over": ["Standby", "Asked to take over"],
  "taking-over": ["Taking over", "Standby"],
  comparing: ["Rejoining", "Primary"],
  rejoining: ["Rejoining", "Primary"],
};

export function Sites({ site }: { site: Site }) {
  const [here, there] = STATES[site.step ?? ""] ?? STATES[site.role] ?? [site.role, "Unknown"];
  const isWritable = site.writable ?? site.role !== "stand-by";
  return (
    <Card title="Sites">
      <Details
        items={[
          ["This site", `${here}, ${isWritable ? "accepts writes" : "read-only"}`],
          ["Other site", <Name key="other" value={site.remote ? `${there} (${site.remote})` : there} />],
          ["Last contact", <Time key="contact" value={site.last_contact} />],
          ["Mirrored up to", site.cursor ? <Time key="cursor" value={site.cursor} /> : "The initial copy is not complete"],
          ["Pending versions", formatCount(site.pending)],
          !!site.held_by && ["Held by", <Name key="held" value={sentence(site.held_by)} />],
          !!site.kept && [
            "Kept by a rejoin",
            <a key="kept" href={href(["files", site.kept.bucket])}>
              {plural(site.kept.objects, "object")}
            </a>,
          ],
        ]}
      />
    </Card>
  );
}
