// Decides from a file's first bytes how to show it. Its name and its stored type are chosen by whoever wrote it, and are ignored.
export interface Format {
  kind: "picture" | "video" | "audio" | "pdf" | "parquet" | "text" | "other";
  /** The content type that the server is told to send. */
  type?: string;
}

const SIGNATURES: [RegExp, Format["kind"], string?][] = [
  [/^\x89PNG\r\n/, "picture", "image/png"],
  [/^\xff\xd8\xff/, "picture", "image/jpeg"],
  [/^GIF8[79]a/, "picture", "image/gif"],
  [/^RIFF.{4}WEBP/s, "picture", "image/webp"],
  [/^BM.{4}\0{4}/s, "picture", "image/bmp"],
  [/^.{4}ftypavi[fs]/s, "picture", "image/avif"],
  [/^.{4}ftyp(hei[cx]|mif1)/s, "picture", "image/heic"],
  [/^(\xef\xbb\xbf)?\s*(<[?!][^>]*>\s*)*<svg[\s>]/, "picture", "image/svg+xml"],
  [/^.{4}ftypM4A/s, "audio", "audio/mp4"],
  [/^.{4}ftyp/s, "video", "video/mp4"],
  [/^.E\xdf\xa3/s, "video", "video/webm"],
  [/^(ID3.\0|\xff[\xfb\xf3\xf2])/s, "audio", "audio/mpeg"],
  [/^RIFF.{4}WAVE/s, "audio", "audio/wav"],
  [/^OggS\0/, "audio", "audio/ogg"],
  [/^fLaC/, "audio", "audio/flac"],
  [/^%PDF-/, "pdf", "application/pdf"],
  [/^PAR1/, "parquet"],
];

export function textOf(start: Uint8Array): string {
  const encoding = { "255,254": "utf-16le", "254,255": "utf-16be" }[start.subarray(0, 2).join()];
  return new TextDecoder(encoding).decode(start, { stream: true }); // The last character may be cut off.
}

export function sniff(start: Uint8Array): Format {
  const bytes = start.subarray(0, 2048);
  const latin1 = String.fromCharCode(...bytes);
  const [, kind, type] = SIGNATURES.find(([pattern]) => pattern.test(latin1)) ?? [];
  if (kind) return { kind, type };
  const text = textOf(bytes);
  const isBinary = text.includes("\0") || (text.match(/\ufffd/g)?.length ?? 0) > text.length / 10;
  return { kind: isBinary ? "other" : "text" };
}
