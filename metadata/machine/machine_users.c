/*
 *   extents -> MANIFEST: parts -> PART_LIST: uploads that were completed -> BODY: versions, these and those with extents of their own
 *                              -> PART: uploads that are not
 *
 * Ids of parts and uploads are found in the order of their keys, so that each list is ascending as it grows.
 */
#include "metadata/machine/machine_users.h"

#include "common/base/bytes.h"
#include "common/base/mem.h"
#include "metadata/machine/audit_parts.h"
#include "metadata/machine/tier_rows.h"

#define UPLOAD_AT 1 /* bucket and upload id in keys of PART_LIST and PART */
#define UPLOAD_BYTES (8 + 16)

struct id_list {
    uint8_t *bytes;
    size_t count, capacity, each;
};

struct search {
    const struct machine_users *users;
    struct id_list parts, uploads; /* uploads: with their buckets in front */
    struct id_list tiered;         /* with are_twins */
    struct enc name, row;
};

static void list_add(struct id_list *list, const uint8_t *id)
{
    if (list->count == 0 || memcmp(list->bytes + (list->count - 1) * list->each, id, list->each) != 0) {
        list->bytes = audit_grow(list->bytes, &list->capacity, list->count, list->each);
        memcpy(list->bytes + list->count++ * list->each, id, list->each);
    }
}

static bool is_in(const uint8_t *ids, size_t count, size_t each, const uint8_t *id)
{
    size_t low = 0;
    for (size_t high = count; low < high;) {
        size_t middle = low + (high - low) / 2;
        if (memcmp(ids + middle * each, id, each) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < count && memcmp(ids + low * each, id, each) == 0;
}

static bool list_has(const struct id_list *list, const uint8_t *id)
{
    return is_in(list->bytes, list->count, list->each, id);
}

static bool is_given(const struct search *search, struct extent_id id)
{
    return is_in(search->users->extents->bytes, search->users->extent_count, ID_BYTES, id.bytes);
}

static enum errc on_twin(struct audit *a, struct slice key, struct slice value, void *data)
{
    struct search *search = data;
    struct twin_record twin;
    const enum errc rc = tier_twin_decode(value, &twin, a->e);
    if (rc == ERRC_OK && key.len == 1 + ID_BYTES && is_given(search, twin.local)) {
        list_add(&search->tiered, key.data + 1);
    }
    return rc;
}

static bool refs_match(const struct search *search, struct slice bytes, uint32_t count)
{
    struct dec refs = dec_of(bytes);
    bool match = false;
    for (uint32_t i = 0; i < count && !match && !refs.failed; i++) {
        struct extent_ref ref;
        extent_ref_decode(&refs, &ref);
        match = !refs.failed && (search->users->are_twins ? list_has(&search->tiered, ref.extent.bytes) : is_given(search, ref.extent));
    }
    return match;
}

static enum errc on_manifest(struct audit *a, struct slice key, struct slice value, void *data)
{
    struct search *search = data;
    struct manifest_record manifest;
    enum errc rc = record_manifest_decode(value, &manifest);
    if (rc != ERRC_OK || key.len != 1 + 16) {
        return record_error(a->e, rc != ERRC_OK ? rc : ERRC_CORRUPT, "a manifest");
    }
    if (refs_match(search, manifest.refs, manifest.ref_count)) {
        list_add(&search->parts, key.data + 1);
    }
    return ERRC_OK;
}

static enum errc on_part_list(struct audit *a, struct slice key, struct slice value, void *data)
{
    struct search *search = data;
    struct dec dec;
    if (key.len != UPLOAD_AT + UPLOAD_BYTES + 4 || record_walk(value, &dec) != ERRC_OK) {
        return record_error(a->e, ERRC_CORRUPT, "a part list");
    }
    while (dec_left(&dec) > 0) {
        struct meta_part_ref part;
        meta_part_ref_decode(&dec, &part);
        if (dec.failed) {
            return record_error(a->e, ERRC_CORRUPT, "a part list");
        }
        if (list_has(&search->parts, part.part_id)) {
            list_add(&search->uploads, key.data + UPLOAD_AT);
        }
    }
    return ERRC_OK;
}

/* ---- who they are ---- */

/* False: there is none such any more. */
static bool bucket_name(struct audit *a, struct search *search, struct slice key, struct slice *ret_name)
{
    struct key name;
    key_table_u64(&name, TABLE_BUCKET_NAME, load_be64(key.data + 1));
    enc_reset(&search->name);
    return a->kv->vt->get(a->kv, key_slice(&name), false, &search->name, NULL) == ERRC_OK &&
           record_bytes_decode(enc_slice(&search->name), ret_name) == ERRC_OK;
}

/* The version's row; false: it was deleted, and its body waits for its last reader. */
static bool version_row(struct audit *a, struct search *search, struct slice body_key, struct slice object_key, struct meta_row *ret_row)
{
    struct key key;
    struct current_record current;
    uint64_t bucket = load_be64(body_key.data + 1);
    uint64_t seq = ~load_be64(body_key.data + body_key.len - 8);
    key_object(&key, TABLE_CURRENT, bucket, object_key);
    enc_reset(&search->row);
    if (a->kv->vt->get(a->kv, key_slice(&key), false, &search->row, NULL) == ERRC_OK &&
        record_current_decode(enc_slice(&search->row), &current) == ERRC_OK && current.row.seq == seq) {
        *ret_row = current.row;
        return true;
    }
    key_version(&key, TABLE_NONCURRENT, bucket, object_key, seq);
    enc_reset(&search->row);
    return a->kv->vt->get(a->kv, key_slice(&key), false, &search->row, NULL) == ERRC_OK &&
           record_row_decode(enc_slice(&search->row), ret_row) == ERRC_OK;
}

static enum errc on_part(struct audit *a, struct slice key, struct slice value, void *data)
{
    struct search *search = data;
    struct part_record part;
    struct machine_user user = { .key = SLICE_EMPTY };
    enum errc rc = record_part_decode(value, &part);
    if (rc != ERRC_OK) {
        return record_error(a->e, rc, "a part");
    }
    if (list_has(&search->parts, part.part_id) && bucket_name(a, search, key, &user.bucket)) {
        search->users->found(search->users->data, &user);
    }
    return ERRC_OK;
}

static enum errc on_body(struct audit *a, struct slice key, struct slice value, void *data)
{
    struct search *search = data;
    struct body_record body;
    uint8_t upload[UPLOAD_BYTES];
    uint8_t text[KEY_BYTES_MAX];
    struct machine_user user = { .key = { text, 0 } };
    enum errc rc = record_body_decode(value, &body);
    if (rc != ERRC_OK || key.len < KEY_OBJECT_AT + 8) {
        return record_error(a->e, rc != ERRC_OK ? rc : ERRC_CORRUPT, "a version's body");
    }
    memcpy(upload, key.data + 1, 8);
    memcpy(upload + 8, body.upload_id, 16);
    bool uses = body.data_kind == META_DATA_EXTENTS ? refs_match(search, body.refs, body.ref_count)
                                                    : body.data_kind == META_DATA_PARTS && list_has(&search->uploads, upload);
    if (uses && key_unescape(key, KEY_OBJECT_AT, text, &user.key.len) > 0 && version_row(a, search, key, user.key, &user.row) &&
        bucket_name(a, search, key, &user.bucket)) {
        search->users->found(search->users->data, &user);
    }
    return ERRC_OK;
}

enum errc machine_users(struct kv *kv, const struct machine_audit *audit, const struct machine_users *users, struct error *e)
{
    static const struct { enum key_table table; audit_row row; } walks[] = {
        { TABLE_MANIFEST, on_manifest }, { TABLE_PART_LIST, on_part_list }, { TABLE_PART, on_part }, { TABLE_BODY, on_body },
    };
    struct audit a = { .config = audit, .kv = kv, .e = e };
    struct search search = {
        .users = users, .parts.each = 16, .uploads.each = UPLOAD_BYTES, .tiered.each = ID_BYTES, .name = ENC_INIT, .row = ENC_INIT
    };
    enum errc rc = ERRC_OK;
    a.it = kv->vt->iterate(kv, SLICE_EMPTY, SLICE_EMPTY);
    if (users->are_twins) {
        rc = audit_walk(&a, TABLE_TWIN, on_twin, &search);
    }
    const bool may_find = !users->are_twins || search.tiered.count > 0;
    for (size_t i = 0; rc == ERRC_OK && may_find && i < sizeof(walks) / sizeof(walks[0]); i++) {
        rc = audit_walk(&a, walks[i].table, walks[i].row, &search);
    }
    kv->vt->iterator_destroy(a.it);
    mem_free(search.tiered.bytes);
    mem_free(search.parts.bytes);
    mem_free(search.uploads.bytes);
    enc_free(&search.name);
    enc_free(&search.row);
    return rc;
}
