import { useState } from "preact/hooks";
import { type Admin, can } from "../../../api";
import { Button, Select, TextField } from "../../../ui";
import type { Bound } from "../editing/fields";
import { ServiceDialog } from "./dialog";
import type { Services } from "./services";

/** The field is for a rule's form. The dialog adds a service from there, and must be rendered outside that form. */
export function useServicePicker(services: Services, label: string, property: "name" | "arn") {
  const { noun, writeAction } = services.kind;
  const [adding, setAdding] = useState<{ onSaved: (service: Admin["Target"] | Admin["Remote"]) => void }>();
  const field = (bound: Bound<string>) => {
    if (!can("cairn:SettingRead"))
      return (
        <TextField
          label={label}
          required
          hint={`Ask the store's operator for the ${property === "arn" ? "ARN" : "name"} of a ${noun} that you may use.`}
          {...bound}
        />
      );
    const options = (services.data ?? []).map((service) => ({ value: service[property], label: `${service.name} (${service.url})` }));
    const prompt = options.length > 0 ? `Choose a ${noun}` : `There are no ${noun}s yet`;
    if (!options.some(({ value }) => value === bound.value)) options.unshift({ value: bound.value, label: bound.value || prompt });
    return (
      <div class="stack tight">
        <Select label={label} required options={options} {...bound} />
        {can(writeAction) && (
          <div class="row">
            <Button small icon="plus" onClick={() => setAdding({ onSaved: (service) => bound.onChange(service[property]) })}>
              New {noun}
            </Button>
          </div>
        )}
      </div>
    );
  };
  return { field, dialog: adding && <ServiceDialog services={services} {...adding} onClose={() => setAdding(undefined)} /> };
}
