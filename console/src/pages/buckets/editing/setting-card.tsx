import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { Load } from "../../../lib";
import { Button, Card, Loaded } from "../../../ui";
import type { Bucket, BucketAction } from "../bucket";
import { changeDocument, useDocument } from "../documents";
import type { Mapping } from "../model/drafts";
import type { Format } from "../model/formats";
import type { Review } from "./document-json";
import { type Baseline, DraftDialog } from "./draft-dialog";
import type { Fields } from "./fields";

export interface Setting<Value> {
  load: Load<Value>;
  mayWrite: boolean;
  save: (value: Value, baseline: Baseline<Value>) => Promise<boolean>;
}

interface SettingCardProps<Value, Draft> {
  title: string;
  description: string;
  setting: Setting<Value>;
  mapping: Mapping<Value, Draft>;
  fields: (fields: Fields<Draft>) => ComponentChildren;
  children: (value: Value) => ComponentChildren;
}

export function useSetting<Value>(
  bucket: Bucket,
  format: Format<Value>,
  writeAction: BucketAction,
  review?: Review<Value>,
): Setting<Value> {
  const load = useDocument(bucket.name, format);
  const save = (value: Value, baseline: Baseline<Value>) =>
    changeDocument(bucket.name, format, async (current) => {
      baseline.require(current);
      return !review || (await review(value, current)) ? value : undefined;
    }).finally(() => {
      load.reload();
      bucket.reload();
    });
  return { load, save, mayWrite: bucket.may(writeAction) };
}

export function SettingCard<Value, Draft>({ title, description, setting, mapping, fields, children }: SettingCardProps<Value, Draft>) {
  const { load, mayWrite, save } = setting;
  const [isEditing, setEditing] = useState(false);
  const edit = async () => {
    await load.reload();
    setEditing(true);
  };
  return (
    <Card
      title={title}
      description={description}
      actions={
        mayWrite &&
        load.data && (
          <Button small label={`Edit ${title}`} onClick={edit}>
            Edit
          </Button>
        )
      }
    >
      <Loaded load={load}>{children}</Loaded>
      {isEditing && load.data && (
        <DraftDialog<Value, Draft> title={title} initial={load.data} mapping={mapping} save={save} onClose={() => setEditing(false)}>
          {fields}
        </DraftDialog>
      )}
    </Card>
  );
}
