/*
 * Extents and manifests against the rows that name them. The first pass only feeds a sieve (audit_sieve.h). If that finds differences,
 * further passes read the records that it has chosen into a window, and compare them one by one.
 */
#include "common/base/bytes.h"
#include "common/base/mem.h"
#include "metadata/machine/audit_sieve.h"
#include "metadata/machine/tier_rows.h"

#include <stdlib.h>

#define RANK_TWICE UINT16_MAX

struct named {
    uint8_t id[ID_BYTES];
    uint32_t recorded, counted;  /* references; of a manifest 1 and who names it */
    uint32_t group, in_group;    /* extents: rows of the index by group that name it */
    uint16_t rank, wanted_rank;  /* of the repair queue + 1; 0: not in it */
    bool in_gc, is_tiered;
    bool sparse, wanted_sparse;  /* in the table of sparse extents */
    bool in_upgrade_queue, awaits_upgrade;
};

/* What a row says about an id. The group or rank is added. */
#define SAYS_USED   UINT64_C(0)
#define SAYS_GROUP  (UINT64_C(1) << 32)
#define SAYS_RANK   (UINT64_C(2) << 32)
#define SAYS_SPARSE (UINT64_C(3) << 32)
#define SAYS_WRONG  (UINT64_C(4) << 32) /* nothing subtracts it */
#define SAYS_UPGRADE (UINT64_C(5) << 32)

struct pass {
    struct audit_sieve sieve;
    bool is_first;
    struct named *window; /* by id */
    size_t count, capacity;
};

static int named_compare(const void *a, const void *b)
{
    return memcmp(a, b, ID_BYTES);
}

static void record_sum(struct audit_sieve *sieve, const struct named *named, bool has_group)
{
    audit_sieve_count(sieve, named->id);
    audit_sieve_add(sieve, named->id, SIEVE_REFERENCES, SAYS_USED, named->recorded);
    if (named->recorded == 0) {
        audit_sieve_add(sieve, named->id, SIEVE_REFERENCES, SAYS_WRONG, 1);
    }
    if (has_group) {
        audit_sieve_add(sieve, named->id, SIEVE_INDEXES, SAYS_GROUP + named->group, 1);
    }
    if (named->wanted_rank != 0) {
        audit_sieve_add(sieve, named->id, SIEVE_INDEXES, SAYS_RANK + named->wanted_rank - 1, 1);
    }
    if (named->awaits_upgrade) {
        audit_sieve_add(sieve, named->id, SIEVE_INDEXES, SAYS_UPGRADE, 1);
    }
    if (named->wanted_sparse) {
        audit_sieve_add(sieve, named->id, SIEVE_INDEXES, SAYS_SPARSE, 1);
    }
}

static void record_take(struct pass *pass, const struct named *named, bool has_group)
{
    if (pass->is_first) {
        record_sum(&pass->sieve, named, has_group);
    } else if (audit_sieve_is_chosen(&pass->sieve, named->id)) {
        pass->window = audit_grow(pass->window, &pass->capacity, pass->count, sizeof(*pass->window));
        pass->window[pass->count++] = *named;
    }
}

static struct named *window_find(const struct pass *pass, const uint8_t id[ID_BYTES])
{
    return pass->count > 0 ? bsearch(id, pass->window, pass->count, sizeof(*pass->window), named_compare) : NULL;
}

/* Takes in what a row says about the id. True if this pass compares that with the id's record. */
static bool statement_take(struct pass *pass, const uint8_t id[ID_BYTES], uint64_t statement)
{
    if (pass->is_first) {
        audit_sieve_add(&pass->sieve, id, statement == SAYS_USED ? SIEVE_REFERENCES : SIEVE_INDEXES, statement, -1);
        return false;
    }
    return audit_sieve_is_chosen(&pass->sieve, id);
}

static enum errc passes_run(struct audit *a, enum errc (*run)(struct audit *a, struct pass *pass), const char *kind, const char *rest)
{
    struct pass pass = { .is_first = true };
    enum errc rc;
    audit_sieve_init(&pass.sieve, a, a->recorded.status.extents + a->counted.versions);
    do {
        rc = run(a, &pass);
        pass.is_first = false;
        pass.count = 0;
    } while (rc == ERRC_OK && audit_sieve_next_round(&pass.sieve));
    if (rc == ERRC_OK) {
        audit_sieve_report_rest(&pass.sieve, SIEVE_REFERENCES, kind, rest);
        audit_sieve_report_rest(&pass.sieve, SIEVE_INDEXES, "index_wrong", "extents do not match the indexes");
    }
    audit_sieve_done(&pass.sieve);
    mem_free(pass.window);
    return rc;
}

/* ---- extents ---- */

static enum errc on_extent(struct audit *a, struct slice key, struct slice value, void *data)
{
    struct pass *pass = data;
    struct extent extent;
    if (key.len != 1 + ID_BYTES) {
        return record_error(a->e, ERRC_CORRUPT, "an extent: its key");
    }
    const enum errc rc = record_extent_decode(value, &extent);
    if (rc != ERRC_OK) {
        return record_error(a->e, rc, "an extent");
    }
    struct named named = { .recorded = extent.references, .is_tiered = extent_is_tiered(&extent) };
    memcpy(named.id, key.data + 1, ID_BYTES);
    if (!named.is_tiered) {
        named.group = extent.group;
        named.wanted_rank = extent_in_repair(&extent) ? (uint16_t)(meta_repair_rank(&extent) + 1) : 0;
        named.wanted_sparse = extent_is_sparse(&extent);
        named.awaits_upgrade = extent_awaits_upgrade(&extent);
    }
    if (!named.is_tiered && pass->is_first) {
        extent_count(&a->counted, &extent, true);
        audit_tally_extent(a, key, &extent);
    }
    record_take(pass, &named, !named.is_tiered);
    return ERRC_OK;
}

static void ref_take(struct audit *a, struct pass *pass, const uint8_t *id)
{
    a->counts.references += pass->is_first ? 1 : 0;
    if (!statement_take(pass, id, SAYS_USED)) {
        return;
    }
    struct named *named = window_find(pass, id);
    if (named != NULL) {
        named->counted++;
    } else {
        char text[ID_HEX_BYTES];
        id_hex(id, text);
        audit_found(a, "reference_dangling", "a version, part or gc item refers to extent %s, which has no record", text);
    }
}

static enum errc refs_take(struct audit *a, struct pass *pass, struct slice bytes, uint32_t count)
{
    struct dec refs = dec_of(bytes);
    for (uint32_t i = 0; i < count; i++) {
        struct extent_ref ref;
        extent_ref_decode(&refs, &ref);
        if (refs.failed) {
            return record_error(a->e, ERRC_CORRUPT, "references");
        }
        ref_take(a, pass, ref.extent.bytes);
    }
    return ERRC_OK;
}

static enum errc on_body_refs(struct audit *a, struct slice key, struct slice value, void *data)
{
    const struct pass *pass = data;
    struct body_record body;
    if (pass->is_first) {
        audit_body_count(a, key);
    }
    enum errc rc = record_body_decode(value, &body);
    if (rc != ERRC_OK) {
        return record_error(a->e, rc, "a version's body");
    }
    return body.data_kind == META_DATA_EXTENTS ? refs_take(a, data, body.refs, body.ref_count) : ERRC_OK;
}

static enum errc on_manifest_refs(struct audit *a, struct slice key, struct slice value, void *data)
{
    struct manifest_record manifest;
    (void)key;
    enum errc rc = record_manifest_decode(value, &manifest);
    return rc == ERRC_OK ? refs_take(a, data, manifest.refs, manifest.ref_count)
                         : record_error(a->e, rc, "a manifest");
}

static enum errc on_gc_refs(struct audit *a, struct slice key, struct slice value, void *data)
{
    struct gc_record item;
    (void)key;
    enum errc rc = record_gc_decode(value, &item);
    if (rc != ERRC_OK) {
        return record_error(a->e, rc, "a gc item");
    }
    return item.kind == GC_REFS ? refs_take(a, data, item.refs, item.ref_count) : ERRC_OK;
}

static enum errc on_twin(struct audit *a, struct slice key, struct slice value, void *data)
{
    struct twin_record twin;
    (void)key;
    const enum errc rc = tier_twin_decode(value, &twin, a->e);
    if (rc == ERRC_OK) {
        ref_take(a, data, twin.local.bytes);
    }
    return rc;
}

/* A row of an index whose key ends with the id of an extent. */
static struct named *index_find(struct audit *a, struct pass *pass, struct slice key, uint64_t statement, const char *which)
{
    const uint8_t *id = key.data + key.len - ID_BYTES;
    if (!statement_take(pass, id, statement)) {
        return NULL;
    }
    struct named *named = window_find(pass, id);
    if (named == NULL) {
        char text[ID_HEX_BYTES];
        id_hex(id, text);
        audit_found(a, "index_wrong", "the index %s names extent %s, which has no record", which, text);
    }
    return named;
}

static enum errc on_group_row(struct audit *a, struct slice key, struct slice value, void *data)
{
    (void)value;
    if (key.len != 1 + 4 + ID_BYTES) {
        return record_error(a->e, ERRC_CORRUPT, "the index by group: a key");
    }
    struct named *named = index_find(a, data, key, SAYS_GROUP + load_be32(key.data + 1), "by group");
    if (named != NULL) {
        named->in_group += load_be32(key.data + 1) == named->group ? 1 : 2;
    }
    return ERRC_OK;
}

static enum errc on_repair_row(struct audit *a, struct slice key, struct slice value, void *data)
{
    (void)value;
    if (key.len != 2 + ID_BYTES) {
        return record_error(a->e, ERRC_CORRUPT, "the repair queue: a key");
    }
    struct named *named = index_find(a, data, key, SAYS_RANK + key.data[1], "of repair");
    if (named != NULL) {
        named->rank = named->rank != 0 ? RANK_TWICE : (uint16_t)(key.data[1] + 1);
    }
    return ERRC_OK;
}

static enum errc on_sparse_row(struct audit *a, struct slice key, struct slice value, void *data)
{
    (void)value;
    if (key.len != 1 + ID_BYTES) {
        return record_error(a->e, ERRC_CORRUPT, "the table of sparse extents: a key");
    }
    struct named *named = index_find(a, data, key, SAYS_SPARSE, "of sparse ones");
    if (named != NULL) {
        named->sparse = true;
    }
    return ERRC_OK;
}

static enum errc on_upgrade_row(struct audit *a, struct slice key, struct slice value, void *data)
{
    (void)value;
    if (key.len != 1 + ID_BYTES) {
        return record_error(a->e, ERRC_CORRUPT, "the upgrade queue: a key");
    }
    struct named *named = index_find(a, data, key, SAYS_UPGRADE, "of upgrades");
    if (named != NULL) {
        named->in_upgrade_queue = true;
    }
    return ERRC_OK;
}

static enum errc on_gc_extent_row(struct audit *a, struct slice key, struct slice value, void *data)
{
    (void)value;
    if (key.len != 1 + ID_BYTES) {
        return record_error(a->e, ERRC_CORRUPT, "the index of gc: a key");
    }
    const struct pass *pass = data;
    a->gc_extent_rows += pass->is_first ? 1 : 0;
    struct named *named = window_find(pass, key.data + 1);
    if (named != NULL) {
        named->in_gc = true;
    }
    return ERRC_OK;
}

static void extent_check(struct audit *a, const struct named *named)
{
    char id[ID_HEX_BYTES];
    id_hex(named->id, id);
    if (named->recorded != named->counted || named->counted == 0) {
        audit_found(a, "reference_wrong", "extent %s: %u references are recorded, %u are there", id, named->recorded,
                    named->counted);
    }
    if (named->in_group != (named->is_tiered ? 0 : 1)) {
        audit_found(a, "index_wrong", "extent %s: it must appear exactly once, and only in the index of its group %u", id, named->group);
    }
    if (named->rank != named->wanted_rank) {
        audit_found(a, "index_wrong", "extent %s: %s", id,
                    named->rank == 0          ? "needs repair, but is not in the repair queue"
                    : named->wanted_rank == 0 ? "in the repair queue, but needs no repair"
                                              : "in the repair queue with the wrong priority");
    }
    if (named->in_upgrade_queue != named->awaits_upgrade) {
        audit_found(a, "index_wrong", "extent %s: its record and the upgrade queue disagree", id);
    }
    if (named->sparse != named->wanted_sparse) {
        audit_found(a, "index_wrong", "extent %s: %s", id,
                    named->sparse ? "listed as sparse, but is not sparse" : "sparse, but not listed as sparse");
    }
    if (named->in_gc) {
        audit_found(a, "index_wrong", "extent %s: in use, and in the gc queue", id);
    }
}

/* Ends a walk early, and is no error. */
#define WALK_ENOUGH ERRC_EXISTS

static enum errc on_first_row(struct audit *a, struct slice key, struct slice value, void *ret_key)
{
    (void)a;
    (void)value;
    key_table_raw(ret_key, key.data[0], key.data + 1, ID_BYTES);
    return WALK_ENOUGH;
}

/* Sums cannot show that two tables have no id in common. Each seeks to the other's next id in turn, so the smaller one sets the cost. */
static enum errc overlap_find(struct audit *a, struct pass *pass, enum key_table one, enum key_table other)
{
    struct key from, found;
    key_begin(&from, one);
    for (;;) {
        const enum errc rc = audit_walk_from(a, &from, on_first_row, &found);
        if (rc != WALK_ENOUGH) {
            return rc;
        }
        const bool is_common = slice_equal(key_slice(&from), key_slice(&found));
        key_table_raw(&from, found.bytes[0] == one ? other : one, found.bytes + 1, ID_BYTES);
        if (is_common) {
            audit_sieve_add(&pass->sieve, found.bytes + 1, SIEVE_REFERENCES, SAYS_WRONG, 1);
            key_u8(&from, 0);
        }
    }
}

static enum errc extents_pass(struct audit *a, struct pass *pass)
{
    static const struct audit_table records[] = { { TABLE_TIERED, on_extent }, { TABLE_EXTENT, on_extent } };
    static const struct audit_table walks[] = {
        { TABLE_SPARSE, on_sparse_row },   { TABLE_TWIN, on_twin },
        { TABLE_BODY, on_body_refs },      { TABLE_MANIFEST, on_manifest_refs },
        { TABLE_GC, on_gc_refs },          { TABLE_EXTENT_GROUP, on_group_row },
        { TABLE_REPAIR, on_repair_row },   { TABLE_GC_EXTENT, on_gc_extent_row },
        { TABLE_UPGRADE, on_upgrade_row },
    };
    static const enum key_table disjoint[][2] = { { TABLE_GC_EXTENT, TABLE_EXTENT },
                                                  { TABLE_TIERED, TABLE_GC_EXTENT },
                                                  { TABLE_TIERED, TABLE_EXTENT } };
    enum errc rc = audit_walk_all(a, records, sizeof(records) / sizeof(records[0]), pass);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (pass->count > 0) {
        qsort(pass->window, pass->count, sizeof(*pass->window), named_compare);
    }
    rc = audit_walk_all(a, walks, sizeof(walks) / sizeof(walks[0]), pass);
    for (size_t i = 0; rc == ERRC_OK && pass->is_first && i < sizeof(disjoint) / sizeof(disjoint[0]); i++) {
        rc = overlap_find(a, pass, disjoint[i][0], disjoint[i][1]); /* the walks have checked the length of these keys */
    }
    for (size_t i = 0; rc == ERRC_OK && i < pass->count; i++) {
        extent_check(a, &pass->window[i]);
    }
    return rc;
}

enum errc audit_extents(struct audit *a)
{
    const enum errc rc = passes_run(a, extents_pass, "reference_wrong", "extents do not match their references");
    if (rc == ERRC_OK && a->gc_extents != a->gc_extent_rows) {
        audit_found(a, "index_wrong", "%llu extents wait in the gc queue, its index by id has %llu",
                    (unsigned long long)a->gc_extents, (unsigned long long)a->gc_extent_rows);
    }
    return rc;
}

/* ---- manifests ---- */

static enum errc on_manifest(struct audit *a, struct slice key, struct slice value, void *data)
{
    (void)value;
    if (key.len != 1 + ID_BYTES) {
        return record_error(a->e, ERRC_CORRUPT, "a manifest: its key");
    }
    struct pass *pass = data;
    struct named named = { .recorded = 1 };
    memcpy(named.id, key.data + 1, ID_BYTES);
    record_take(pass, &named, false);
    a->counts.manifests += pass->is_first ? 1 : 0;
    return ERRC_OK;
}

static void manifest_take(struct audit *a, struct pass *pass, const uint8_t id[16])
{
    if (!statement_take(pass, id, SAYS_USED)) {
        return;
    }
    struct named *named = window_find(pass, id);
    if (named != NULL) {
        named->counted++;
    } else {
        char text[ID_HEX_BYTES];
        id_hex(id, text);
        audit_found(a, "manifest_wrong", "part %s has no manifest", text);
    }
}

static enum errc on_part(struct audit *a, struct slice key, struct slice value, void *data)
{
    struct part_record part;
    (void)key;
    enum errc rc = record_part_decode(value, &part);
    if (rc != ERRC_OK) {
        return record_error(a->e, rc, "a part");
    }
    manifest_take(a, data, part.part_id);
    return ERRC_OK;
}

static int list_compare(const void *a, const void *b)
{
    return memcmp(a, b, offsetof(struct audit_list, done));
}

/* Parts of this chunk that a gc item has dropped already. */
static uint32_t list_dropped(const struct audit *a, struct slice key, uint32_t chunk)
{
    struct audit_list wanted = { .bucket = load_be64(key.data + 1) };
    memcpy(wanted.upload_id, key.data + 9, sizeof(wanted.upload_id));
    const struct audit_list *list = a->list_count > 0 ? bsearch(&wanted, a->lists, a->list_count, sizeof(wanted), list_compare) : NULL;
    return list != NULL && chunk == list->done / RECORD_PART_CHUNK ? list->done % RECORD_PART_CHUNK : 0;
}

static enum errc on_part_list(struct audit *a, struct slice key, struct slice value, void *data)
{
    struct dec dec;
    if (key.len != 1 + 8 + 16 + 4 || record_walk(value, &dec) != ERRC_OK) {
        return record_error(a->e, ERRC_CORRUPT, "a part list");
    }
    uint32_t dropped = list_dropped(a, key, load_be32(key.data + 25));
    for (uint32_t i = 0; dec_left(&dec) > 0; i++) {
        struct meta_part_ref part;
        meta_part_ref_decode(&dec, &part);
        if (dec.failed) {
            return record_error(a->e, ERRC_CORRUPT, "a part list");
        }
        if (i >= dropped) {
            manifest_take(a, data, part.part_id);
        }
    }
    return ERRC_OK;
}

static enum errc on_gc_manifest(struct audit *a, struct slice key, struct slice value, void *data)
{
    struct gc_record item;
    (void)key;
    enum errc rc = record_gc_decode(value, &item);
    if (rc != ERRC_OK) {
        return record_error(a->e, rc, "a gc item");
    }
    if (item.kind == GC_MANIFEST) {
        manifest_take(a, data, item.id);
    }
    return ERRC_OK;
}

static void manifest_check(struct audit *a, const struct named *named)
{
    if (named->counted != 1) {
        char id[ID_HEX_BYTES];
        id_hex(named->id, id);
        audit_found(a, "manifest_wrong", "manifest %s: named by %u parts, versions and gc items instead of one", id,
                    named->counted);
    }
}

static enum errc manifests_pass(struct audit *a, struct pass *pass)
{
    static const struct audit_table walks[] = {
        { TABLE_MANIFEST, on_manifest },
        { TABLE_PART, on_part },
        { TABLE_PART_LIST, on_part_list },
        { TABLE_GC, on_gc_manifest },
    };
    const enum errc rc = audit_walk_all(a, walks, sizeof(walks) / sizeof(walks[0]), pass);
    for (size_t i = 0; rc == ERRC_OK && i < pass->count; i++) {
        manifest_check(a, &pass->window[i]);
    }
    return rc;
}

enum errc audit_manifests(struct audit *a)
{
    if (a->list_count > 0) {
        qsort(a->lists, a->list_count, sizeof(*a->lists), list_compare);
    }
    return passes_run(a, manifests_pass, "manifest_wrong", "manifests do not match the parts that name them");
}
