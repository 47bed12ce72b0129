/** The clipboard API is missing over plain http, where only the older command works. */
export async function copyText(text: string): Promise<void> {
  if (navigator.clipboard) return navigator.clipboard.writeText(text);
  const focused = document.activeElement as HTMLElement | null;
  const area = Object.assign(document.createElement("textarea"), { value: text, className: "visually-hidden" });
  ([...document.querySelectorAll("dialog[open]")].pop() ?? document.body).append(area);
  area.select();
  const isCopied = document.execCommand("copy");
  area.remove();
  focused?.focus();
  if (!isCopied) throw new Error("The browser did not allow copying. Select the text and copy it by hand.");
}

/** Saves text that the console has composed, such as a CSV file. Never pass the contents of an object. */
export function saveText(fileName: string, text: string): void {
  const url = URL.createObjectURL(new Blob([text], { type: "application/octet-stream" }));
  Object.assign(document.createElement("a"), { href: url, download: fileName }).click();
  setTimeout(() => URL.revokeObjectURL(url), 10_000);
}

/** The path that the console is served under, with a final slash. */
export function basePath(): string {
  return new URL(".", location.href).pathname;
}

/** Browsers can be set to refuse storage. The console then works, but forgets everything on a reload. */
export function stored<T>(area: "localStorage" | "sessionStorage", name: string) {
  // One proxy can serve several stores under different paths.
  const key = () => `cairn:${basePath()}:${name}`;
  return {
    read(): T | undefined {
      try {
        return JSON.parse(window[area].getItem(key()) ?? "null") ?? undefined;
      } catch {
        return undefined;
      }
    },
    write(value: T | undefined): void {
      try {
        if (value === undefined) window[area].removeItem(key());
        else window[area].setItem(key(), JSON.stringify(value));
      } catch {
        // The caller still has the value in memory.
      }
    },
  };
}

export function delay(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** 128 random bits. crypto.randomUUID is missing over plain http. */
export function randomId(): string {
  return Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) => byte.toString(16).padStart(2, "0")).join("");
}
