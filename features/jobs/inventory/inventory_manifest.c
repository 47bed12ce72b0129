#include "features/jobs/inventory/inventory_manifest.h"

#include "common/base/bytes.h"
#include "common/base/digest.h"
#include "common/base/hex.h"
#include "features/jobs/inventory/inventory_file.h"
#include "gateway/s3/s3_time.h"

#include <jansson.h>

#define PREFIX_BYTES (sizeof("data/00000000-0000-4000-8000-") - 1)
#define PLACE_BYTES 6 /* the last of a UUID: one of the range, then the number */

static void folder_write(struct enc *key, const struct job_head *head)
{
    enc_raw(key, head->target.prefix.data, head->target.prefix.len);
}

/* A hash, for the secret also makes the nonces of version ids. */
void inventory_data_prefix(struct enc *key, const struct job_head *head)
{
    uint8_t secret[sizeof(head->secret)], hash[SHA256_BYTES];
    char hex[2 * SHA256_BYTES + 1];
    store_le64(secret, head->secret);
    sha256_once(secret, sizeof(secret), hash);
    hex_encode(hash, sizeof(hash), hex);
    folder_write(key, head);
    enc_format(key, "data/%.8s-%.4s-4%.3s-8%.3s-", hex, hex + 8, hex + 12, hex + 15);
}

void inventory_data_key(struct enc *key, const struct job_head *head, bool is_parquet, unsigned range, uint64_t number)
{
    inventory_data_prefix(key, head);
    enc_format(key, "%02x%010llx%s", range, (unsigned long long)number, is_parquet ? ".parquet" : ".csv.gz");
}

bool inventory_data_place(struct slice key, const struct job_head *head, bool is_parquet, unsigned *ret_range, uint64_t *ret_number)
{
    struct slice rest = slice_skip(key, head->target.prefix.len + PREFIX_BYTES);
    uint8_t place[sizeof(uint64_t)] = { 0 };
    struct enc again = ENC_INIT;
    if (rest.len < 2 * PLACE_BYTES || !hex_decode((const char *)rest.data, 2 * PLACE_BYTES, place + sizeof(place) - PLACE_BYTES)) {
        return false;
    }
    *ret_range = (unsigned)(load_be64(place) >> 40);
    *ret_number = load_be64(place) & ((UINT64_C(1) << 40) - 1);
    inventory_data_key(&again, head, is_parquet, *ret_range, *ret_number);
    bool is_same = slice_equal(key, enc_slice(&again));
    enc_free(&again);
    return is_same;
}

/* ---- the manifest: as text, for that takes a tenth of the memory of a tree ---- */

static int text_append(const char *text, size_t len, void *data)
{
    enc_raw(data, text, len);
    return 0;
}

static void string_write(struct enc *out, struct slice text)
{
    json_t *json = json_stringn((const char *)text.data, text.len);
    (void)json_dump_callback(json, text_append, out, JSON_ENCODE_ANY); /* keys are UTF-8 */
    json_decref(json);
}

void inventory_manifest_add(struct inventory_manifest *manifest, const struct job_head *head, struct slice key, uint64_t bytes,
                            struct slice md5_hex)
{
    enc_format(&manifest->files, "%s\n    { \"key\": ", manifest->file_count++ > 0 ? "," : "");
    string_write(&manifest->files, key);
    enc_format(&manifest->files, ", \"size\": %llu, \"MD5checksum\": ", (unsigned long long)bytes);
    string_write(&manifest->files, md5_hex);
    enc_format(&manifest->files, " }");
    enc_format(&manifest->links, "s3://%.*s/%.*s\n", (int)head->target.bucket.len, (const char *)head->target.bucket.data, (int)key.len,
               (const char *)key.data);
}

void inventory_manifest_done(struct inventory_manifest *manifest)
{
    enc_free(&manifest->files);
    enc_free(&manifest->links);
}

static void json_write(struct enc *out, const struct inventory_manifest *manifest, const struct job_head *head, bool is_parquet,
                       uint32_t columns)
{
    enc_format(out, "{\n  \"sourceBucket\": \"%.*s\",\n  \"destinationBucket\": \"arn:aws:s3:::%.*s\",\n  \"version\": \"2016-11-30\",\n"
                    "  \"creationTimestamp\": \"%llu\",\n  \"fileFormat\": \"%s\",\n  \"fileSchema\": \"",
               (int)head->source.bucket.len, (const char *)head->source.bucket.data, (int)head->target.bucket.len,
               (const char *)head->target.bucket.data, (unsigned long long)head->created_ms, is_parquet ? "Parquet" : "CSV");
    inventory_schema_write(out, is_parquet, columns);
    enc_format(out, "\",\n  \"files\": [");
    enc_raw(out, manifest->files.data, manifest->files.len);
    enc_format(out, "\n  ]\n}\n");
}

const char *inventory_manifest_write(const struct inventory_manifest *manifest, const struct job_head *head, bool is_parquet,
                                     uint32_t columns, enum inventory_part part, struct enc *key, struct enc *bytes)
{
    char time[S3_TIME_ISO_BYTES], hex[2 * MD5_BYTES + 1];
    uint8_t md5[MD5_BYTES];
    s3_time_iso(head->created_ms, time);
    folder_write(key, head);
    if (part == INVENTORY_SYMLINK) {
        enc_format(key, "hive/dt=%.10s-%.2s-%.2s/symlink.txt", time, time + 11, time + 14);
        enc_raw(bytes, manifest->links.data, manifest->links.len);
        return "text/plain";
    }
    enc_format(key, "%.13s-%.2sZ/manifest.%s", time, time + 14, part == INVENTORY_JSON ? "json" : "checksum");
    size_t before = bytes->len;
    json_write(bytes, manifest, head, is_parquet, columns);
    if (part == INVENTORY_JSON) {
        return "application/json";
    }
    digest_once(DIGEST_MD5, bytes->data + before, bytes->len - before, md5);
    hex_encode(md5, sizeof(md5), hex);
    bytes->len = before;
    enc_format(bytes, "%s\n", hex);
    return "text/plain";
}
