import type { Tag } from "../../../api";
import { Badge, Name, TagFields } from "../../../ui";
import type { Bucket } from "../bucket";
import { SettingCard, useSetting } from "../editing/setting-card";
import { type Mapping, onlyIf } from "../model/drafts";
import { xmlFormat } from "../model/formats";

type Tagging = { TagSet?: { Tags?: Tag[] } };

const TAGGING = xmlFormat<Tagging>("tagging", "Tagging", { Tag: "Tags[]" });
const mapping: Mapping<Tagging, { tags: Tag[] }> = {
  toDraft: (tagging) => ({ tags: tagging.TagSet?.Tags ?? [] }),
  fromDraft: ({ tags }) => ({ TagSet: onlyIf(tags.length, { Tags: tags }) }),
};

export function TagsCard({ bucket }: { bucket: Bucket }) {
  const setting = useSetting(bucket, TAGGING, "PutBucketTagging");
  return (
    <SettingCard
      title="Tags"
      description="Label the bucket, for example with its team or project."
      setting={setting}
      mapping={mapping}
      fields={({ field }) => <TagFields addLabel="Add tag" {...field("tags")} />}
    >
      {(tagging) => (
        <p class="row">
          {tagging.TagSet?.Tags?.map((tag) => (
            <Badge key={tag.Key} icon="tag">
              <Name value={`${tag.Key}: ${tag.Value}`} />
            </Badge>
          )) ?? "This bucket has no tags."}
        </p>
      )}
    </SettingCard>
  );
}
