import { useState } from "preact/hooks";
import { FormDialog, TextField } from "../../ui";

export function parsePrice(text: string | undefined): number | null {
  const price = Number(text);
  return Number.isFinite(price) && price > 0 ? price : null;
}

export function PriceDialog({ initial, onApply, onClose }: { initial: string; onApply: (price: string) => void; onClose: () => void }) {
  const [text, setText] = useState(initial);
  const submit = () => {
    onApply(text);
    onClose();
  };
  return (
    <FormDialog title="Estimate with a price" submitLabel="Apply" onSubmit={submit} onClose={onClose}>
      <TextField
        label="Price per GiB-month"
        placeholder="0.02"
        value={text}
        onChange={setText}
        hint="Use any currency. Leave it empty to use the server's price."
        error={!/^\d*\.?\d*$/.test(text) && "Enter a number, such as 0.02."}
      />
      <p class="muted">
        It applies to this view and its exports. To set a price for everyone, start the server, or each voter, with{" "}
        <code>--cost-per-gib-month</code>.
      </p>
    </FormDialog>
  );
}
