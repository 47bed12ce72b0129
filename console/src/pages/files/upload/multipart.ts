import { buildXml, optional, type S3Target, s3, s3Xml } from "../../../api";
import type { ObjectId } from "../keys";

/** A multipart upload that the server has begun. Its calls cannot be canceled, because their outcome would then be unknown. */
export class Multipart {
  readonly stored = new Map<number, { ETag: string; ChecksumCRC32?: string }>();

  private constructor(
    private readonly object: ObjectId,
    private readonly uploadId: string,
  ) {}

  static async create({ bucket, key }: ObjectId, headers: Record<string, string>): Promise<Multipart> {
    return new Multipart({ bucket, key }, (await s3Xml("POST", { bucket, key, query: { uploads: "" }, headers })).text("UploadId"));
  }

  target(partNumber?: number): S3Target {
    return { ...this.object, query: { uploadId: this.uploadId, partNumber } };
  }

  async complete(headers?: Record<string, string>): Promise<void> {
    const parts = [...this.stored].sort(([left], [right]) => left - right).map(([PartNumber, part]) => ({ PartNumber, ...part }));
    await s3Xml("POST", { ...this.target(), headers, body: buildXml("CompleteMultipartUpload", { Part: parts }) });
  }

  async abort(): Promise<void> {
    await optional(s3("DELETE", this.target()));
  }
}
