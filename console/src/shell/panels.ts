import type { ComponentType } from "preact";
import { Store } from "../lib";

export const panels = new Store<ComponentType[]>([]);

/** Keeps a component on the screen while the user moves between pages, such as the list of uploads. */
export function addPanel(panel: ComponentType): void {
  if (!panels.value.includes(panel)) panels.set([...panels.value, panel]);
}
