// Small pictures for the rows on the screen. The server makes none, so the browser downloads the file and shrinks it.
import { s3 } from "../../../api";
import { delay, Store, useLoad } from "../../../lib";
import { Icon } from "../../../ui";
import type { Entry } from "../objects";
import { sniff } from "../preview/sniff";

const NAMES = /\.(png|jpe?g|gif|webp|avif)$/i;
const BYTES_MAX = 8 * 2 ** 20;
/** A small file can describe a picture that would take gigabytes to draw. */
const PIXELS_MAX = 50_000_000;
const SIDE_PX = 56;
const KEPT_MAX = 1000;
const DOWNLOADS_MAX = 2;
/** Rows that only scroll past cause no download. */
const SETTLE_MS = 200;

/** By the file and its time, the oldest first. An empty text stands for a file that is no usable picture. */
const kept = new Map<string, string>();
const downloads = new Store(0);

export function hasThumbnail({ key, size = 0, isDeleted, isFolder, hasOtherClass }: Entry): boolean {
  return NAMES.test(key) && size > 0 && size <= BYTES_MAX && !isDeleted && !isFolder && !hasOtherClass;
}

function dataUrlOf(blob: Blob): Promise<string> {
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(reader.result as string);
    reader.onerror = () => reject(reader.error);
    reader.readAsDataURL(blob);
  });
}

async function shrink(bytes: Uint8Array<ArrayBuffer>): Promise<string> {
  const { kind, type } = sniff(bytes);
  if (kind !== "picture" || type === "image/svg+xml") return "";
  const file = new Blob([bytes], { type });
  // Loading reads only the dimensions. The pixels are decoded by createImageBitmap(), off the page's thread.
  const image = Object.assign(new Image(), { src: await dataUrlOf(file) });
  await new Promise((resolve) => Object.assign(image, { onload: resolve, onerror: resolve }));
  const { naturalWidth: width, naturalHeight: height } = image;
  if (width === 0 || width * height > PIXELS_MAX) return "";
  const bitmap = await createImageBitmap(file);
  const side = Math.min(bitmap.width, bitmap.height);
  const canvas = Object.assign(document.createElement("canvas"), { width: SIDE_PX, height: SIDE_PX });
  const context = Object.assign(canvas.getContext("2d") as CanvasRenderingContext2D, { imageSmoothingQuality: "high" });
  context.drawImage(bitmap, (bitmap.width - side) / 2, (bitmap.height - side) / 2, side, side, 0, 0, SIDE_PX, SIDE_PX);
  bitmap.close();
  return canvas.toDataURL();
}

/** The range bounds a file that has grown since it was listed. Nothing would bound what a Content-Encoding expands to. */
async function download(bucket: string, key: string, signal: AbortSignal): Promise<string> {
  const response = await s3("GET", { bucket, key, headers: { range: `bytes=0-${BYTES_MAX - 1}` }, signal });
  if (!response.headers.has("content-encoding")) return shrink(new Uint8Array(await response.arrayBuffer()));
  await response.body?.cancel();
  return "";
}

async function makeThumbnail(id: string, bucket: string, key: string, signal: AbortSignal): Promise<string> {
  await delay(SETTLE_MS);
  while (downloads.value >= DOWNLOADS_MAX) await downloads.until((count) => count < DOWNLOADS_MAX, signal);
  downloads.set(downloads.value + 1);
  const url = await download(bucket, key, signal).finally(() => downloads.set(downloads.value - 1));
  kept.set(id, url);
  if (kept.size > KEPT_MAX) kept.delete(kept.keys().next().value as string);
  return url;
}

/** After a failure the icon stays. Opening the file shows the reason. */
export function Thumbnail({ bucket, entry: { key, size, modified } }: { bucket: string; entry: Entry }) {
  const id = JSON.stringify([bucket, key, size, modified]);
  const made = useLoad(async (signal) => kept.get(id) ?? makeThumbnail(id, bucket, key, signal), [id]);
  const url = made.data ?? kept.get(id);
  return url ? <img class="files-thumbnail" alt="" src={url} /> : <Icon name="image" size={18} />;
}
