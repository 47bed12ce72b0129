import type { Tag } from "../api";
import { Button } from "./button";
import { TextField } from "./fields";

interface TagFieldsProps {
  value: Tag[];
  onChange: (tags: Tag[]) => void;
  addLabel: string;
  /** What screen readers call a row. */
  noun?: string;
  max?: number;
  /** The caller drops blank rows, so they need no key. */
  skipsBlank?: boolean;
}

export function TagFields({ value: tags, onChange, addLabel, noun = "tag", max = Infinity, skipsBlank }: TagFieldsProps) {
  return (
    <div class="stack tight">
      {tags.map((tag, index) => (
        <div key={index} class="tag-fields">
          <TextField
            label={`Key of ${noun} ${index + 1}`}
            hideLabel
            placeholder="Key"
            required={!skipsBlank || tag.Value !== ""}
            error={tag.Key !== "" && tags.findIndex(({ Key }) => Key === tag.Key) < index && "This key is already used."}
            value={tag.Key}
            onChange={(Key) => onChange(tags.with(index, { ...tag, Key }))}
          />
          <TextField
            label={`Value of ${noun} ${index + 1}`}
            hideLabel
            placeholder="Value"
            value={tag.Value}
            onChange={(Value) => onChange(tags.with(index, { ...tag, Value }))}
          />
          <Button variant="ghost" icon="close" label={`Remove ${noun} ${index + 1}`} onClick={() => onChange(tags.toSpliced(index, 1))} />
        </div>
      ))}
      <div class="row">
        <Button small icon="plus" disabled={tags.length >= max} onClick={() => onChange([...tags, { Key: "", Value: "" }])}>
          {addLabel}
        </Button>
      </div>
    </div>
  );
}
