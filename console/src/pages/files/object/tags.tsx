import { useState } from "preact/hooks";
import { buildXml, s3, type Tag } from "../../../api";
import { useLoad } from "../../../lib";
import { Button, Details, EmptyState, FormDialog, Loaded, Name, TagFields, toast, useGuardedClose } from "../../../ui";
import type { ObjectId } from "../keys";
import { readTags, targetOf } from "../objects";

const TAGS_MAX = 10;

function TagsDialog({ object, stored, onClose }: { object: ObjectId; stored: Tag[]; onClose: () => void }) {
  const [known, setKnown] = useState(stored);
  const [draft, setDraft] = useState<Tag[]>();
  const tags: Tag[] = draft ?? (stored.length > 0 ? stored : [{ Key: "", Value: "" }]);
  const dismiss = useGuardedClose(draft !== undefined, onClose);
  const save = async () => {
    // S3 has no conditional write of tags, so this narrows the race but does not close it.
    const current = await readTags(object);
    setKnown(current);
    if (JSON.stringify(current) !== JSON.stringify(known))
      throw new Error(
        `Someone else has changed the tags to: ${current.map(({ Key, Value }) => `${Key}=${Value}`).join(", ") || "none"}. Save again to replace them.`,
      );
    const body = buildXml("Tagging", { TagSet: { Tag: tags.filter(({ Key }) => Key) } });
    await s3("PUT", { ...targetOf(object, { tagging: "" }), body });
    toast("The tags were saved.");
    onClose();
  };
  return (
    <FormDialog
      title="Edit tags"
      description={`A file can have up to ${TAGS_MAX} tags.`}
      submitLabel="Save tags"
      onSubmit={save}
      onClose={dismiss}
      onCancel={onClose}
    >
      <TagFields skipsBlank addLabel="Add tag" max={TAGS_MAX} value={tags} onChange={setDraft} />
    </FormDialog>
  );
}

export function Tags({ object, mayEdit }: { object: ObjectId; mayEdit?: boolean }) {
  const loaded = useLoad((signal) => readTags(object, signal), []);
  const [isEditing, setEditing] = useState(false);
  const edit = mayEdit && (
    <Button icon="edit" busy={loaded.loading} onClick={() => setEditing(true)}>
      Edit tags
    </Button>
  );
  const close = () => {
    setEditing(false);
    loaded.reload();
  };
  return (
    <Loaded load={loaded}>
      {(tags) => (
        <>
          {tags.length === 0 ? (
            <EmptyState icon="tag" title="This file has no tags" action={edit}>
              Lifecycle rules, replication and policies can select files by their tags.
            </EmptyState>
          ) : (
            <>
              <Details items={tags.map(({ Key, Value }) => [Key, <Name key={Key} value={Value} wrap />])} />
              <div>{edit}</div>
            </>
          )}
          {isEditing && <TagsDialog object={object} stored={tags} onClose={close} />}
        </>
      )}
    </Loaded>
  );
}
