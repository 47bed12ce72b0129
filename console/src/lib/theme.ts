import { stored } from "./browser";
import { Store } from "./store";

export type ThemeChoice = "system" | "light" | "dark";

const saved = stored<ThemeChoice>("localStorage", "theme");
export const themeChoice = new Store<ThemeChoice>("system");
/** For drawings on a canvas, which do not follow the style sheet. */
export const isDark = new Store(false);

export function startTheme(): void {
  const system = matchMedia("(prefers-color-scheme: dark)");
  const apply = () => {
    const dark = themeChoice.value === "system" ? system.matches : themeChoice.value === "dark";
    document.documentElement.dataset.theme = dark ? "dark" : "light";
    isDark.set(dark);
  };
  themeChoice.set(saved.read() ?? "system");
  themeChoice.subscribe(() => saved.write(themeChoice.value));
  themeChoice.subscribe(apply);
  system.addEventListener("change", apply);
  apply();
}
