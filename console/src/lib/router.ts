import { useLayoutEffect } from "preact/hooks";
import { parseRoute, type Route } from "./route";
import { Store, useStore } from "./store";

const currentHash = new Store("");
let unsavedCount = 0;
const workChecks = new Set([() => unsavedCount > 0]);

export function useRoute(): Route {
  return parseRoute(useStore(currentHash));
}

/** Returns the function that stops listening. */
export function onNavigation(listener: () => void): () => void {
  return currentHash.subscribe(listener);
}

/** `target` comes from href(). Unlike a link, this does not ask about unsaved changes. */
export function navigate(target: string, { replace = false } = {}): void {
  if (replace) history.replaceState(null, "", target);
  else history.pushState(null, "", target);
  currentHash.set(location.hash);
}

/** While there are unsaved changes, links, the Back button and closing the tab ask first. */
export function useUnsaved(isUnsaved: boolean): void {
  useLayoutEffect(() => {
    if (!isUnsaved) return;
    unsavedCount++;
    return () => unsavedCount--;
  }, [isUnsaved]);
}

/** For work that goes on across pages, but ends with the tab or the sign-in. */
export function guardWork(isUnfinished: () => boolean): void {
  workChecks.add(isUnfinished);
}

export function hasUnfinishedWork(): boolean {
  return [...workChecks].some((isUnfinished) => isUnfinished());
}

export function reloadWithoutAsking(): void {
  workChecks.clear();
  location.reload();
}

export function startRouter(mayDiscard: () => Promise<boolean>): void {
  currentHash.set(location.hash);
  addEventListener("hashchange", async () => {
    if (unsavedCount === 0 || (await mayDiscard())) currentHash.set(location.hash);
    else history.pushState(null, "", currentHash.value || "#/");
  });
  addEventListener("beforeunload", (event) => {
    if (hasUnfinishedWork()) event.preventDefault();
  });
}
