#include "tools/cli/buckets/batch_inventory.h"

#include "common/base/base64.h"
#include "common/base/digest.h"
#include "common/base/gzip.h"
#include "common/base/hex.h"
#include "common/base/mem.h"
#include "tools/cli/admin_format.h"

#define MANIFEST "/manifest.json"
#define FILE_BYTES_MAX (1u << 30)
#define LINE_BYTES_MAX (1u << 20)
#define SCHEMA "Bucket, Key"
#define SCHEMA_VERSIONS SCHEMA ", VersionId, IsLatest, IsDeleteMarker"
enum { FIELD_IS_LATEST = 3, FIELD_IS_MARKER };

struct reading {
    struct batch_list *list;
    enum inventory_take take;
    char *bucket;        /* that the files are in */
    struct slice source; /* that they list */
    char *unconfirmed;   /* the source, if the server has to confirm it; else NULL */
    bool has_versions;
    struct enc line;     /* so far */
    enum errc rc;
    struct error *e;
};

bool batch_inventory_named(const char *place)
{
    size_t len = strlen(place);
    return len > strlen(MANIFEST) && strcmp(place + len - strlen(MANIFEST), MANIFEST) == 0;
}

/* BUCKET/[PREFIX/]SOURCE/ID/TIME/manifest.json */
struct slice batch_inventory_source(const char *place)
{
    const char *end = place + strlen(place) - strlen(MANIFEST), *slash = end;
    for (unsigned i = 0; i < 3 && slash != NULL; i++) {
        end = slash;
        slash = memrchr(place, '/', (size_t)(end - place));
    }
    return slash != NULL ? slice_of(slash + 1, (size_t)(end - slash - 1)) : SLICE_EMPTY;
}

/* ---- files ---- */

static enum errc piece_fetch(struct reading *r, const char *escaped, struct enc *bytes, size_t *ret_size)
{
    json_t *piece = NULL;
    char *target = mem_format("/admin/v1/inventories/piece?%s&offset=%zu", escaped, bytes->len);
    enum errc rc = admin_request(r->list->options, "GET", target, NULL, &piece, r->e);
    struct slice text = slice_str(format_text(piece, "bytes"));
    size_t before = bytes->len, len = 0;
    *ret_size = (size_t)format_number(piece, "size");
    uint8_t *room = enc_reserve(bytes, base64_decoded_max(text.len));
    if (rc == ERRC_OK && *ret_size > FILE_BYTES_MAX) {
        rc = error_set(r->e, ERRC_LIMIT, "it is larger than 1 GiB");
    } else if (rc == ERRC_OK && (!base64_decode((const char *)text.data, text.len, room, &len) || (len == 0 && before < *ret_size))) {
        rc = error_set(r->e, ERRC_CORRUPT, "the server's response contains no valid data");
    }
    bytes->len = before + len;
    json_decref(piece);
    mem_free(target);
    return rc;
}

/* source: NULL, or the bucket whose inventory the file has to belong to. */
static enum errc file_fetch(struct reading *r, const char *key, const char *source, struct enc *bytes)
{
    char *escaped_bucket = admin_escape(r->bucket), *escaped_key = admin_escape(key);
    char *escaped_source = admin_escape(source != NULL ? source : "");
    char *escaped = mem_format("bucket=%s&key=%s%s%s", escaped_bucket, escaped_key, source != NULL ? "&name=" : "", escaped_source);
    enum errc rc = ERRC_OK;
    for (size_t size = 1; rc == ERRC_OK && bytes->len < size;) {
        rc = piece_fetch(r, escaped, bytes, &size);
    }
    mem_free(escaped);
    mem_free(escaped_source);
    mem_free(escaped_key);
    mem_free(escaped_bucket);
    return rc;
}

/* What follows the digits, a line's end, does not count. */
static bool has_md5(struct slice bytes, struct slice hex)
{
    uint8_t wanted[MD5_BYTES], md5[MD5_BYTES];
    digest_once(DIGEST_MD5, bytes.data, bytes.len, md5);
    return hex.len >= 2 * MD5_BYTES && hex_decode((const char *)hex.data, 2 * MD5_BYTES, wanted) && memcmp(md5, wanted, MD5_BYTES) == 0;
}

/* ---- lines ---- */

/* The fields before it have no commas: the key is URL-encoded. */
static bool field_is_true(struct slice line, unsigned field)
{
    for (unsigned i = 0; i < field && line.len > 0; i++) {
        const uint8_t *comma = memchr(line.data, ',', line.len);
        line = comma != NULL ? slice_skip(line, (size_t)(comma - line.data) + 1) : SLICE_EMPTY;
    }
    return slice_starts(line, slice_str("\"true\""));
}

/* An inventory leaves the id of the null version empty. */
static enum errc line_take(struct reading *r)
{
    struct slice bare = key_line_bare(enc_slice(&r->line), false);
    bool is_current = !r->has_versions || (field_is_true(bare, FIELD_IS_LATEST) && !field_is_true(bare, FIELD_IS_MARKER));
    struct key_line line;
    enc_reset(&r->line);
    if (bare.len == 0 || (!is_current && r->take != TAKE_ALL_VERSIONS)) {
        return ERRC_OK;
    }
    const char *wrong = key_line_parse(r->line.data, bare.len, &line);
    if (wrong != NULL || !slice_equal(line.bucket, r->source)) {
        return error_set(r->e, ERRC_INVALID, "invalid line: %s",
                         wrong != NULL ? wrong : "its bucket differs from the bucket in the manifest");
    }
    bool names_version = r->has_versions && r->take != TAKE_CURRENT;
    line.version = !names_version ? SLICE_EMPTY : line.version.len > 0 ? line.version : slice_str("null");
    return batch_list_add(r->list, &line, r->e);
}

static bool text_take(void *data, struct slice text)
{
    struct reading *r = data;
    while (r->rc == ERRC_OK && text.len > 0) {
        const uint8_t *end = memchr(text.data, '\n', text.len);
        size_t len = end != NULL ? (size_t)(end - text.data) + 1 : text.len;
        enc_raw(&r->line, text.data, len);
        text = slice_skip(text, len);
        r->rc = r->line.len > LINE_BYTES_MAX ? error_set(r->e, ERRC_INVALID, "a line is longer than 1 MiB")
                : end != NULL                ? line_take(r)
                                             : ERRC_OK;
    }
    return r->rc == ERRC_OK;
}

static enum errc data_read(struct reading *r, const json_t *file)
{
    struct enc bytes = ENC_INIT;
    const char *key = format_text(file, "key");
    enum errc rc = file_fetch(r, key, NULL, &bytes);
    if (rc == ERRC_OK && !has_md5(enc_slice(&bytes), slice_str(format_text(file, "MD5checksum")))) {
        rc = error_set(r->e, ERRC_CORRUPT, "its MD5 does not match the manifest");
    } else if (rc == ERRC_OK && !gzip_unpack(enc_slice(&bytes), text_take, r)) {
        rc = r->rc != ERRC_OK ? r->rc : error_set(r->e, ERRC_CORRUPT, "it is not a complete gzip file");
    }
    rc = rc == ERRC_OK ? line_take(r) : rc; /* a last line without an end */
    enc_free(&bytes);
    return rc == ERRC_OK ? rc : error_wrap(r->e, "the inventory's file %.60s", strrchr(key, '/') != NULL ? strrchr(key, '/') + 1 : key);
}

/* ---- the manifest ---- */

static enum errc manifest_fetch(struct reading *r, const char *key, json_t **ret_manifest)
{
    struct enc text = ENC_INIT, sum = ENC_INIT;
    char *sum_key = mem_format("%.*schecksum", (int)(strlen(key) - strlen("json")), key);
    enum errc rc = file_fetch(r, key, r->unconfirmed, &text);
    if (rc != ERRC_OK) {
        rc = error_wrap(r->e, "manifest.json");
    } else if ((rc = file_fetch(r, sum_key, NULL, &sum)) != ERRC_OK) {
        rc = error_wrap(r->e, "manifest.checksum, which marks an inventory as complete");
    } else if (!has_md5(enc_slice(&text), enc_slice(&sum))) {
        rc = error_set(r->e, ERRC_CORRUPT, "manifest.json does not match the MD5 in manifest.checksum");
    } else {
        *ret_manifest = json_loadb((const char *)text.data, text.len, 0, NULL);
    }
    mem_free(sum_key);
    enc_free(&text);
    enc_free(&sum);
    return rc;
}

static enum errc manifest_check(struct reading *r, const json_t *manifest)
{
    struct slice schema = slice_str(format_text(manifest, "fileSchema"));
    if (!json_is_array(json_object_get(manifest, "files")) || !slice_equal_str(r->source, format_text(manifest, "sourceBucket"))) {
        return error_set(r->e, ERRC_INVALID, "manifest.json does not describe an inventory of the bucket in its path");
    }
    if (strcmp(format_text(manifest, "fileFormat"), "CSV") != 0 || !slice_starts(schema, slice_str(SCHEMA))) {
        return error_set(r->e, ERRC_INVALID, "a job reads inventories in CSV only, and this one is in %.20s: "
                         "give the bucket a configuration with Format CSV", format_text(manifest, "fileFormat"));
    }
    r->has_versions = slice_starts(schema, slice_str(SCHEMA_VERSIONS));
    if (r->take == TAKE_ALL_VERSIONS && !r->has_versions) {
        return error_set(r->e, ERRC_INVALID, "--all-versions needs an inventory with IncludedObjectVersions All");
    }
    return ERRC_OK;
}

enum errc batch_inventory_read(struct batch_list *list, const char *place, enum inventory_take take, bool trusts_source, struct error *e)
{
    const char *slash = strchr(place, '/');
    struct reading r = { .list = list, .take = take, .bucket = mem_strndup(place, (size_t)(slash - place)),
                         .source = batch_inventory_source(place), .e = e };
    json_t *manifest = NULL;
    r.unconfirmed = trusts_source ? NULL : mem_strndup((const char *)r.source.data, r.source.len);
    enum errc rc = manifest_fetch(&r, slash + 1, &manifest);
    rc = rc == ERRC_OK ? manifest_check(&r, manifest) : rc;
    const json_t *files = json_object_get(manifest, "files");
    for (size_t i = 0; rc == ERRC_OK && i < json_array_size(files); i++) {
        rc = data_read(&r, json_array_get(files, i));
    }
    json_decref(manifest);
    enc_free(&r.line);
    mem_free(r.unconfirmed);
    mem_free(r.bucket);
    return rc;
}
