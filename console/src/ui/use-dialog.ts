import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";

/** Holds the one dialog that a component has open. Render `view` where a reload of the data does not remove it. */
export function useDialog() {
  const [view, setView] = useState<ComponentChildren>(null);
  return { view, open: (dialog: ComponentChildren) => setView(dialog), close: () => setView(null) };
}
