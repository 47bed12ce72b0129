// CRC-32, the default checksum of AWS's SDKs. Over plain http a page has no native SHA-256, and one in JavaScript is slower than a LAN.
const READ_BYTES = 2 ** 20;
const TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  let value = byte;
  for (let bit = 0; bit < 8; bit++) value = (value >>> 1) ^ (value & 1 ? 0xedb88320 : 0);
  return value;
});

export function crc32(bytes: Uint8Array, previous = 0): number {
  let crc = ~previous;
  for (let at = 0; at < bytes.length; at++) crc = (crc >>> 8) ^ (TABLE[(crc ^ (bytes[at] as number)) & 255] as number);
  return ~crc;
}

/** The value of x-amz-checksum-crc32. Reading in small pieces keeps the memory low and the page responsive. */
export async function checksumOf(blob: Blob, signal: AbortSignal): Promise<string> {
  let crc = 0;
  for (let start = 0; start < blob.size; start += READ_BYTES) {
    signal.throwIfAborted();
    const piece = await blob
      .slice(start, start + READ_BYTES)
      .arrayBuffer()
      .catch(unreadable);
    crc = crc32(new Uint8Array(piece), crc);
  }
  return btoa(String.fromCharCode(...[24, 16, 8, 0].map((shift) => (crc >>> shift) & 255)));
}

export function unreadable(cause?: unknown): never {
  throw new Error("The browser cannot read this. If it was changed or moved after you chose it, choose it again.", { cause });
}
