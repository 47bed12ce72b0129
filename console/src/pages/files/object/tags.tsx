import { useState } from "preact/hooks";
import { buildXml, s3 } from "../../../api";
import { useLoad, useUnsaved } from "../../../lib";
import { Button, Details, EmptyState, FormDialog, Loaded, Name, TextField, toast } from "../../../ui";
import type { ObjectId } from "../keys";
import { readTags, targetOf } from "../objects";

type Tag = [string, string];
const TAGS_MAX = 10;

function TagsDialog({ object, stored, onClose }: { object: ObjectId; stored: Tag[]; onClose: () => void }) {
  const [known, setKnown] = useState(stored);
  const [draft, setDraft] = useState<Tag[]>();
  const tags: Tag[] = draft ?? (stored.length > 0 ? stored : [["", ""]]);
  useUnsaved(draft !== undefined);
  const save = async () => {
    // S3 has no conditional write of tags, so this narrows the race but does not close it.
    const current = await readTags(object);
    setKnown(current);
    if (JSON.stringify(current) !== JSON.stringify(known))
      throw new Error(
        `Someone else has changed the tags to: ${current.map((tag) => tag.join("=")).join(", ") || "none"}. Save again to replace them.`,
      );
    const body = buildXml("Tagging", { TagSet: { Tag: tags.filter(([key]) => key).map(([Key, Value]) => ({ Key, Value })) } });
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
      onClose={onClose}
    >
      {tags.map(([key, value], index) => (
        <div key={index} class="files-tag">
          <TextField
            label={`Key ${index + 1}`}
            hideLabel
            placeholder="Key"
            required={value !== ""}
            value={key}
            onChange={(text) => setDraft(tags.with(index, [text, value]))}
            error={key !== "" && tags.findIndex(([other]) => other === key) < index && "This key is already used."}
          />
          <TextField
            label={`Value ${index + 1}`}
            hideLabel
            placeholder="Value"
            value={value}
            onChange={(text) => setDraft(tags.with(index, [key, text]))}
          />
          <Button variant="ghost" icon="trash" label={`Remove tag ${index + 1}`} onClick={() => setDraft(tags.toSpliced(index, 1))} />
        </div>
      ))}
      <div>
        <Button small icon="plus" disabled={tags.length >= TAGS_MAX} onClick={() => setDraft([...tags, ["", ""]])}>
          Add a tag
        </Button>
      </div>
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
              <Details items={tags.map(([key, value]) => [key, <Name key={key} value={value} wrap />])} />
              <div>{edit}</div>
            </>
          )}
          {isEditing && <TagsDialog object={object} stored={tags} onClose={close} />}
        </>
      )}
    </Loaded>
  );
}
