/*
 * Tiering in the state machine. The audit checks all counters at the end of each test, and after each step of the random one.
 */
#include "common/base/storage_class.h"
#include "common/messages/metadata_targets.h"
#include "metadata/machine/key.h"
#include "metadata/machine/machine_audit.h"
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define TIER     77
#define KEEP_MS  500
#define UNTIL_MS 9000

static const struct storage_tier cold = { .id = TIER, .remote = "far", .bucket = "b", .is_archival = true, .keep_deleted_ms = KEEP_MS };
static struct fixture f;
static uint64_t bucket;

#define APPLY(type_, name, ...) fixture_apply(&f, &(struct meta_command){ .type = META_CMD_##type_, .name = { __VA_ARGS__ } })
#define ASK(message, reply, ...)                                                                                                           \
    assert_int_equal(message##_decode(fixture_query(&f, &(struct meta_query){ __VA_ARGS__ }), &f.arena, &(reply)), ERRC_OK)
#define EXPECT(result, outcome_) assert_int_equal((result).outcome, META_##outcome_)

static struct meta_result setting_put(const char *name, struct enc *value)
{
    const struct meta_result result = APPLY(SETTING_PUT, setting_put, slice_str(name), enc_slice(value));
    enc_free(value);
    return result;
}

/* NULL removes it. */
static struct meta_result tier_define(const struct storage_tier *tier)
{
    struct storage_classes list = { .count = 0 };
    struct enc value = ENC_INIT;
    assert_true(tier == NULL || storage_classes_set_tier(&list, slice_str("COLD"), tier) == ERRC_OK);
    storage_classes_encode(&value, &list);
    return setting_put(STORAGE_CLASSES_SETTING, &value);
}

static int world_open(void **state)
{
    (void)state;
    fixture_open(&f);
    fixture_level(&f, META_TIER_LEVEL);
    bucket = fixture_bucket(&f, "bucket", META_VERSIONING_UNSET);
    return tier_define(&cold).outcome;
}

static int world_close(void **state)
{
    (void)state;
    fixture_close(&f);
    return 0;
}

static struct meta_result bundle_step(struct extent_id id, uint8_t step)
{
    return APPLY(BUNDLE_PUT, bundle_put, .step = step, .id = id, .tier = TIER, .bucket_id = bucket, .bytes = 5000, .now_ms = 1000);
}

static struct extent_id bundle_begin(void)
{
    const struct extent_id id = fixture_extent(&f, 1).id;
    EXPECT(bundle_step(id, META_BUNDLE_BEGIN), OK);
    return id;
}

static struct meta_bundle bundle_get(struct extent_id id)
{
    struct meta_bundles_reply reply;
    ASK(meta_bundles_reply, reply, .type = META_QRY_BUNDLES, .from = META_BUNDLES_ONE, .extent = id);
    return reply.count > 0 ? reply.bundles[0] : (struct meta_bundle){ .state = 0 };
}

static struct meta_result condemn(struct extent_id id, uint64_t now_ms, uint64_t horizon)
{
    return APPLY(BUNDLE_PUT, bundle_put, .step = META_BUNDLE_CONDEMN, .id = id, .now_ms = now_ms, .horizon = horizon);
}

static struct extent tiered_extent(struct extent_id bundle, uint64_t bytes)
{
    return (struct extent){ .id = fixture_extent(&f, 1).id,
                            .code.matrix = MATRIX_TIERED,
                            .logical_bytes = bytes,
                            .stored_bytes = bytes,
                            .remote = { TIER, bundle, 0 } };
}

static void upload(const char *key, uint16_t parts)
{
    struct fixture_upload upload = { .bucket = bucket, .key = key };
    EXPECT(fixture_upload_begin(&f, &upload), OK);
    for (uint16_t part = 1; part <= parts; part++) {
        EXPECT(fixture_upload_part(&f, &upload, part, 1), OK);
    }
    EXPECT(fixture_upload_complete(&f, &upload, parts, parts), OK);
}

static struct meta_row row_of(const char *key)
{
    return fixture_get(&f, &(struct meta_query){ .type = META_QRY_OBJECT, .bucket_id = bucket, .key = slice_str(key) }).row;
}

static struct extent extent_at(const char *key, uint64_t offset, bool skips_twins)
{
    struct meta_object_reply reply;
    ASK(meta_object_reply, reply, .type = META_QRY_OBJECT, .bucket_id = bucket, .key = slice_str(key), .want_data = true,
        .range_first = offset, .range_length = 1, .skips_twins = skips_twins);
    assert_int_equal(reply.extent_count, 1);
    return reply.extents[0].extent;
}

static struct meta_result move(const char *key, struct meta_version_move cmd)
{
    const struct meta_row row = row_of(key);
    cmd.bucket_id = bucket;
    cmd.key = slice_str(key);
    cmd.seq = row.seq;
    cmd.nonce = row.nonce;
    cmd.session = f.session;
    cmd.extent_count = cmd.extents != NULL ? 1 : 0;
    cmd.storage_class = slice_str(cmd.tier != 0 ? "COLD" : "");
    return fixture_apply(&f, &(struct meta_command){ .type = META_CMD_VERSION_MOVE, .version_move = cmd });
}
#define MOVE(key, ...) move((key), (struct meta_version_move){ __VA_ARGS__ })

static struct extent_id archive(const char *key)
{
    const struct extent_id bundle = bundle_begin();
    for (uint64_t offset = 0, size = row_of(key).size; offset < size; offset += FIXTURE_EXTENT_BYTES) {
        const struct extent extent = tiered_extent(bundle, FIXTURE_EXTENT_BYTES);
        EXPECT(MOVE(key, .offset = offset, .extents = &extent, .sets_class = offset + FIXTURE_EXTENT_BYTES == size, .tier = TIER), OK);
    }
    EXPECT(bundle_step(bundle, META_BUNDLE_CLOSE), OK);
    return bundle;
}

static struct meta_result copy(const char *key, uint64_t to_bucket, const char *to, bool moves)
{
    const struct meta_row row = row_of(key);
    return APPLY(VERSION_COPY, version_copy, .source_bucket = bucket, .source_key = slice_str(key), .source_seq = row.seq,
                 .source_nonce = row.nonce, .bucket_id = to_bucket, .key = slice_str(to), .nonce = ~f.index, .moves = moves);
}

static void erase(const char *key)
{
    EXPECT(fixture_delete(&f, bucket, key), OK);
    fixture_collect(&f);
}

static struct meta_result restore_step(const char *key, uint8_t step, uint64_t until_ms)
{
    const struct meta_row row = row_of(key);
    return APPLY(VERSION_RESTORE, version_restore, step, bucket, slice_str(key), row.seq, row.nonce, .until_ms = until_ms);
}

static struct meta_result twin_add(const char *key, uint64_t offset, uint64_t bytes)
{
    const struct meta_row row = row_of(key);
    const struct extent local = fixture_extent(&f, bytes), tiered = extent_at(key, offset, true);
    return APPLY(VERSION_RESTORE, version_restore, META_RESTORE_TWIN, bucket, slice_str(key), row.seq, row.nonce, .tiered = tiered.id,
                 .session = f.session, .extent_count = 1, .extents = &local);
}

static bool restore_advance(const char *key)
{
    const struct meta_result result = restore_step(key, META_RESTORE_COMPLETE, UNTIL_MS);
    if (result.detail == META_RESTORE_NEEDS_TWIN) {
        EXPECT(twin_add(key, result.value, FIXTURE_EXTENT_BYTES), OK);
    }
    return result.detail != META_RESTORE_DONE;
}

/* Returns the number of steps. */
static unsigned restore(const char *key)
{
    unsigned steps = 1;
    EXPECT(restore_step(key, META_RESTORE_REQUEST, UNTIL_MS), OK);
    while (restore_advance(key)) {
        steps++;
    }
    assert_int_equal(row_of(key).restored_until_ms, UNTIL_MS);
    return steps;
}

static uint64_t local_extents(void)
{
    fixture_collect(&f);
    return fixture_status(&f).extents;
}

static void history_lose(void)
{
    f.index += 100;
    assert_int_equal(machine_rebuilt(f.machine, f.index, 0, NULL), ERRC_OK);
    f.session = APPLY(SESSION_OPEN, session_open, .opened_ms = 1).value;
}

static void on_finding(void *data, const char *kind, const char *text)
{
    (void)kind;
    (void)text;
    ++*(unsigned *)data;
}

static unsigned findings(uint32_t window)
{
    unsigned count = 0;
    struct audit_counts counts;
    assert_int_equal(machine_audit(f.kv, &(struct machine_audit){ .found = on_finding, .data = &count, .window = window }, &counts, NULL),
                     ERRC_OK);
    return count;
}

/* Empty if the table is. */
static struct slice first_key(uint8_t table)
{
    const uint8_t end = table + 1;
    struct kv_iterator *it = f.kv->vt->iterate(f.kv, slice_of(&table, 1), slice_of(&end, 1));
    f.kv->vt->iterator_seek(it, slice_of(&table, 1));
    const struct slice key = f.kv->vt->iterator_valid(it) ? arena_copy(&f.arena, f.kv->vt->iterator_key(it)) : SLICE_EMPTY;
    f.kv->vt->iterator_destroy(it);
    return key;
}

/* ---- cases ---- */

static void clones_keep_their_data_on_both_sides(void **state)
{
    (void)state;
    upload("a", 2);
    EXPECT(copy("a", bucket, "hot", false), OK);
    const struct extent_id bundle = archive("a");
    EXPECT(copy("a", bucket, "cold", false), OK);
    assert_true(row_of("cold").is_archived && !row_of("hot").is_tiered);
    assert_int_equal(local_extents(), 2);
    erase("hot");
    erase("a");
    assert_int_equal(local_extents(), 0);
    assert_int_equal(bundle_get(bundle).live_bytes, 2 * FIXTURE_EXTENT_BYTES);
    EXPECT(condemn(bundle, UINT64_MAX, UINT64_MAX), STALE);
    erase("cold");
    assert_int_equal(bundle_get(bundle).state, META_BUNDLE_DEAD);
}

static void upkeep_and_writes_never_get_a_tiered_extent(void **state)
{
    static const uint8_t queries[] = { META_QRY_EXTENT_ROWS, META_QRY_REPAIR, META_QRY_SPARSE, META_QRY_TIERED_ROWS };
    (void)state;
    upload("a", 1);
    (void)archive("a");
    for (size_t i = 0; i < sizeof(queries); i++) {
        struct meta_repair_reply reply;
        ASK(meta_repair_reply, reply, .type = queries[i]);
        assert_int_equal(reply.count, queries[i] == META_QRY_TIERED_ROWS);
    }
    const struct extent extent = extent_at("a", 0, false);
    const struct extent_ref ref = { .extent = extent.id, .length = 1 };
    EXPECT(APPLY(EXTENT_MISSING, extent_missing, extent.id, 1), STALE);
    EXPECT(APPLY(EXTENT_MOVES, extent_moves, extent), INVALID);
    EXPECT(APPLY(OBJECT_PUT, object_put, bucket, slice_str("b"), .row.size = 1,
                 .body = { .data_kind = META_DATA_EXTENTS, .ref_count = 1, .refs = &ref }),
           STALE);
}

static void only_an_open_bundle_takes_extents(void **state)
{
    const struct extent_id bundle = bundle_begin();
    const struct extent first = tiered_extent(bundle, 5), late = tiered_extent(bundle, 5), shorter = tiered_extent(bundle, 4);
    (void)state;
    EXPECT(fixture_put(&f, bucket, "a", "small"), OK);
    EXPECT(MOVE("a", .extents = &shorter), STALE);
    EXPECT(MOVE("a", .extents = &first), OK);
    assert_int_equal(first_key(TABLE_INLINE).len, 0);
    EXPECT(fixture_put(&f, bucket, "a", "again"), OK);
    assert_int_equal(bundle_get(bundle).state, META_BUNDLE_OPEN);
    EXPECT(bundle_step(bundle, META_BUNDLE_ABANDON), PRECONDITION);
    EXPECT(APPLY(SESSION_CLOSE, session_close, f.session), OK);
    EXPECT(bundle_step(bundle, META_BUNDLE_ABANDON), OK);
    assert_true(bundle_get(bundle).is_unsure);
    EXPECT(MOVE("a", .extents = &late), STALE);
    EXPECT(bundle_step(late.id, META_BUNDLE_BEGIN), STALE);
}

static void the_class_follows_the_data(void **state)
{
    const struct extent first = fixture_extent(&f, FIXTURE_EXTENT_BYTES), second = fixture_extent(&f, FIXTURE_EXTENT_BYTES);
    (void)state;
    upload("a", 2);
    EXPECT(MOVE("a", .sets_class = true, .tier = TIER), STALE);
    const struct extent_id bundle = archive("a");
    (void)restore("a");
    EXPECT(MOVE("a", .extents = &first, .sets_class = true), STALE);
    EXPECT(MOVE("a", .extents = &first), OK);
    EXPECT(MOVE("a", .extents = &second, .offset = FIXTURE_EXTENT_BYTES, .sets_class = true), OK);
    assert_false(row_of("a").is_archived);
    assert_int_equal(local_extents(), 2);
    assert_int_equal(bundle_get(bundle).state, META_BUNDLE_DEAD);
}

static void each_keeper_prevents_the_deletion(void **state)
{
    (void)state;
    upload("a", 1);
    const struct extent_id id = archive("a");
    EXPECT(APPLY(BUNDLE_PUT, bundle_put, .step = META_BUNDLE_FORGET, .id = id, .is_unsure = true), STALE);
    erase("a");
    const uint64_t died = bundle_get(id).dead_index;
    EXPECT(bundle_step(id, META_BUNDLE_FORGET), STALE);
    assert_int_equal(condemn(id, UINT64_MAX, died + 1).detail, META_KEPT_BY_DELAY);
    EXPECT(bundle_step(id, META_BUNDLE_DATE), OK);
    assert_int_equal(condemn(id, 999 + KEEP_MS, died + 1).detail, META_KEPT_BY_DELAY);
    assert_int_equal(condemn(id, 1000 + KEEP_MS, died).detail, META_KEPT_BY_READ);
    EXPECT(APPLY(BACKUP_PUT, backup_put, META_BACKUP_SET, slice_str("there"), died - 1), OK);
    assert_int_equal(APPLY(BACKUP_PUT, backup_put, META_BACKUP_BEGIN, slice_str("there"), 0).value, died - 1);
    EXPECT(APPLY(BACKUP_PUT, backup_put, META_BACKUP_BEGIN, slice_str("newer"), 0), OK);
    assert_int_equal(condemn(id, 1000 + KEEP_MS, died + 1).detail, META_KEPT_BY_BACKUP);
    EXPECT(APPLY(BACKUP_PUT, backup_put, META_BACKUP_FORGET, slice_str("there"), 0), OK);
    EXPECT(APPLY(SETTING_PUT, setting_put, slice_str("upkeep"), slice_of("\0\2", 2)), OK);
    assert_int_equal(condemn(id, 1000 + KEEP_MS, died + 1).detail, META_KEPT_BY_SALVAGE);
    EXPECT(APPLY(SETTING_PUT, setting_put, slice_str("upkeep"), slice_of("\0\0", 2)), OK);
    EXPECT(condemn(id, 1000 + KEEP_MS, died + 1), OK);
    EXPECT(tier_define(NULL), PRECONDITION);
    EXPECT(bundle_step(id, META_BUNDLE_FORGET), OK);
    EXPECT(tier_define(NULL), OK);
    EXPECT(bundle_step(id, META_BUNDLE_BEGIN), PRECONDITION);
}

static void a_used_tier_keeps_its_place_and_remote(void **state)
{
    struct storage_tier changed = cold;
    struct target remote = { .id = 1, .name = slice_str("far"), .kind = slice_str("s3") };
    struct enc value = ENC_INIT;
    (void)state;
    target_list_encode(&value, &(struct target_list){ 1, 1, &remote });
    EXPECT(setting_put(REMOTES_SETTING, &value), OK);
    EXPECT(APPLY(SETTING_PUT, setting_put, slice_str(REMOTES_SETTING), SLICE_EMPTY), PRECONDITION);
    EXPECT(fixture_put(&f, bucket, "a", "tiny"), OK);
    EXPECT(MOVE("a", .sets_class = true, .tier = TIER + 1), STALE);
    EXPECT(MOVE("a", .sets_class = true, .tier = TIER), OK);
    changed.is_archival = false;
    EXPECT(tier_define(&changed), OK);
    assert_true(row_of("a").is_archived);
    changed.prefix[0] = 'p';
    EXPECT(tier_define(&changed), PRECONDITION);
    erase("a");
    EXPECT(tier_define(&changed), OK);
}

static void restores_share_twins_and_work_in_steps(void **state)
{
    enum { PARTS = 600 };
    (void)state;
    upload("a", PARTS);
    EXPECT(restore_step("a", META_RESTORE_REQUEST, UNTIL_MS), PRECONDITION);
    (void)archive("a");
    assert_int_equal(restore("a"), PARTS + 1);
    EXPECT(copy("a", bucket, "b", false), OK);
    assert_int_equal(row_of("b").restored_until_ms, 0);
    assert_int_equal(restore("b"), 2);
    erase("a");
    assert_int_equal(local_extents(), PARTS);
    assert_true(extent_at("b", 0, false).is_twin);
    assert_int_equal(restore_step("b", META_RESTORE_REQUEST, UNTIL_MS + 1).detail, 1);
    EXPECT(restore_step("b", META_RESTORE_EXPIRE, UNTIL_MS), PRECONDITION);
    EXPECT(restore_step("b", META_RESTORE_EXPIRE, UNTIL_MS + 1), OK);
    assert_int_equal(local_extents(), 0);
    EXPECT(restore_step("b", META_RESTORE_REQUEST, UNTIL_MS), OK);
    EXPECT(restore_step("b", META_RESTORE_REQUEST, UNTIL_MS), EXISTS);
    EXPECT(twin_add("b", 0, FIXTURE_EXTENT_BYTES - 1), INVALID);
}

static void queries_list_restores_and_usage(void **state)
{
    struct meta_restores_reply restores;
    struct meta_tier_usage_reply usage = { .truncated = true };
    struct meta_tiers_reply tiers;
    unsigned rows = 0;
    (void)state;
    upload("a", 1);
    (void)archive("a");
    EXPECT(copy("a", bucket, "b", false), OK);
    (void)restore("a");
    EXPECT(restore_step("b", META_RESTORE_REQUEST, UNTIL_MS), OK);
    ASK(meta_restores_reply, restores, .type = META_QRY_RESTORES, .from = 0, .bucket_id = bucket);
    assert_true(restores.count == 1 && slice_equal_str(restores.restores[0].key, "b"));
    ASK(meta_restores_reply, restores, .type = META_QRY_RESTORES, .from = 1);
    assert_true(restores.count == 1 && restores.restores[0].until_ms == UNTIL_MS);
    for (char name[] = "aaa"; name[0] <= 'z'; name[0]++) {
        EXPECT(copy("a", fixture_bucket(&f, name, META_VERSIONING_ENABLED), "a", false), OK);
    }
    for (uint64_t after = 0; usage.truncated; after = usage.usages[usage.count - 1].bucket_id) {
        ASK(meta_tier_usage_reply, usage, .type = META_QRY_TIER_USAGE, .bucket_id = after, .limit = 1);
        rows += usage.count;
    }
    assert_int_equal(rows, 27);
    ASK(meta_tiers_reply, tiers, .type = META_QRY_TIERS, .bucket_id = bucket);
    assert_true(tiers.usage_count == 2 && tiers.usages[0].versions == 28 && tiers.usages[1].restoring == 1 &&
                tiers.usages[1].restored == 1);
    assert_true(tiers.total_count == 1 && tiers.totals[0].live_extents == 1);
}

static void a_lost_history_drops_twins_and_keeps_open_bundles(void **state)
{
    const struct extent_id open = bundle_begin(), unknown = fixture_extent(&f, 1).id;
    const struct extent moved = tiered_extent(open, FIXTURE_EXTENT_BYTES), written = tiered_extent(unknown, 9);
    const struct extent_ref ref = { .extent = written.id, .length = 9 };
    (void)state;
    upload("a", 1);
    upload("b", 1);
    (void)archive("a");
    (void)restore("a");
    EXPECT(bundle_step(unknown, META_BUNDLE_ADOPT), STALE);
    history_lose();
    assert_true(row_of("a").restored_until_ms != 0 && !extent_at("a", 0, false).is_twin);
    EXPECT(bundle_step(open, META_BUNDLE_ABANDON), PRECONDITION);
    EXPECT(MOVE("b", .extents = &moved), STALE);
    EXPECT(MOVE("b", .extents = &moved, .adopted = true, .sets_class = true, .tier = TIER), OK);
    EXPECT(bundle_step(unknown, META_BUNDLE_ADOPT), OK);
    EXPECT(APPLY(OBJECT_ADOPT, object_adopt, bucket, slice_str("c"), .row.size = 9, .extent_count = 1, .extents = &written,
                 .body = { .data_kind = META_DATA_EXTENTS, .ref_count = 1, .refs = &ref }),
           OK);
    EXPECT(bundle_step(unknown, META_BUNDLE_CLOSE), OK);
    EXPECT(bundle_step(unknown, META_BUNDLE_ADOPT), EXISTS);
    assert_int_equal(bundle_get(unknown).state, META_BUNDLE_LIVE);
    assert_int_equal(local_extents(), 0);
}

static void a_multipart_version_is_adopted_with_its_parts(void **state)
{
    enum { PARTS = 3000, EXTENTS = 2 * PARTS };
    static struct meta_part_ref parts[PARTS];
    static struct extent extents[EXTENTS];
    static struct extent_ref refs[EXTENTS];
    const struct extent_id bundle = bundle_begin();
    const struct meta_command adoption = {
        .type = META_CMD_OBJECT_ADOPT,
        .object_put = { bucket, slice_str("a"), .row.size = EXTENTS, .extent_count = EXTENTS, .extents = extents,
                        .body = { .data_kind = META_DATA_PARTS, .ref_count = EXTENTS, .refs = refs, .part_count = PARTS, .parts = parts } }
    };
    struct meta_object_reply reply;
    (void)state;
    for (unsigned i = 0; i < EXTENTS; i++) {
        extents[i] = tiered_extent(bundle, 1);
        refs[i] = (struct extent_ref){ .extent = extents[i].id, .length = 1 };
        parts[i / 2] = (struct meta_part_ref){ .number = (uint16_t)i, .size = 2 };
    }
    history_lose();
    parts[7].size++;
    EXPECT(fixture_apply(&f, &adoption), INVALID);
    parts[7].size--;
    EXPECT(fixture_apply(&f, &adoption), OK);
    for (unsigned i = 0; i < EXTENTS; i += 333) {
        ASK(meta_object_reply, reply, .type = META_QRY_OBJECT, .bucket_id = bucket, .key = slice_str("a"), .want_body = true,
            .want_data = true, .range_first = i, .range_length = UINT64_MAX, .skips_twins = true);
        assert_true(extent_id_equal(reply.extents[0].extent.id, extents[i].id));
        assert_true(reply.part_offset == i - i % 2 && reply.body.parts[0].number == parts[i / 2].number);
    }
    erase("a");
    assert_int_equal(bundle_get(bundle).live_extents, 0);
}

static void the_audit_notices_a_lost_row_of_each_table(void **state)
{
    for (unsigned table = TABLE_TIERED; table <= TABLE_TWIN_HOLD; table++) {
        if (table == TABLE_BACKUP) { /* nothing else refers to it */
            continue;
        }
        assert_int_equal(world_open(state), 0);
        upload("a", 2);
        (void)archive("a");
        (void)restore("a");
        (void)bundle_begin();
        struct kv_batch *batch = f.kv->vt->batch_create(f.kv);
        f.kv->vt->batch_delete(batch, first_key((uint8_t)table));
        assert_int_equal(f.kv->vt->write(f.kv, batch, NULL), ERRC_OK);
        f.kv->vt->batch_destroy(batch);
        assert_true(findings(0) > 0 && findings(1) == findings(0));
        fixture_close_damaged(&f);
    }
}

static const char *const keys[] = { "a", "b", "c", "d" };
#define KEY_COUNT (sizeof(keys) / sizeof(keys[0]))

static void random_step(uint64_t *seed)
{
    const char *key = keys[fixture_random(seed) % KEY_COUNT], *other = keys[fixture_random(seed) % KEY_COUNT];
    const struct extent local = fixture_extent(&f, FIXTURE_EXTENT_BYTES);
    const uint64_t choice = fixture_random(seed) % 32;
    if (choice < 3) {
        upload(key, (uint16_t)(choice + 1));
    } else if (choice < 7) {
        (void)archive(key);
    } else if (choice < 11) {
        (void)copy(key, bucket, other, choice == 10);
    } else if (choice < 16) {
        (void)restore_step(key, META_RESTORE_REQUEST, UNTIL_MS);
    } else if (choice < 26) {
        (void)restore_advance(key);
    } else if (choice < 28) {
        (void)restore_step(key, choice == 26 ? META_RESTORE_EXPIRE : META_RESTORE_CANCEL, UNTIL_MS);
    } else if (choice < 30) {
        (void)MOVE(key, .extents = &local, .sets_class = choice == 28);
    } else if (choice == 30) {
        erase(key);
    } else {
        history_lose();
    }
}

static void everything_delete(void)
{
    struct meta_list_reply list;
    struct meta_bundles_reply idle;
    ASK(meta_list_reply, list, .type = META_QRY_LIST_VERSIONS, .bucket_id = bucket, .limit = 1000);
    for (uint32_t i = 0; i < list.count; i++) {
        const struct meta_list_entry *entry = &list.entries[i];
        EXPECT(APPLY(OBJECT_DELETE, object_delete, bucket, entry->key, true, .version = { entry->row.seq, entry->row.nonce, false }), OK);
    }
    assert_int_equal(local_extents(), 0);
    ASK(meta_bundles_reply, idle, .type = META_QRY_BUNDLES, .from = META_BUNDLES_IDLE);
    for (uint32_t i = 0; i < idle.count; i++) {
        EXPECT(bundle_step(idle.bundles[i].id, META_BUNDLE_DATE), OK);
        EXPECT(condemn(idle.bundles[i].id, UINT64_MAX, UINT64_MAX), OK);
        EXPECT(bundle_step(idle.bundles[i].id, META_BUNDLE_FORGET), OK);
    }
}

static void random_histories_leave_nothing_behind(void **state)
{
    for (uint64_t round = 1; round <= 12; round++) {
        uint64_t seed = round;
        assert_int_equal(world_open(state), 0);
        bucket = fixture_bucket(&f, "random", (enum meta_versioning)(round % 3));
        for (unsigned step = 0; step < 150; step++) {
            random_step(&seed);
            assert_int_equal(findings(step % 7), 0);
        }
        everything_delete();
        for (unsigned table = TABLE_TIERED; table <= TABLE_TWIN_HOLD; table++) {
            assert_int_equal(first_key((uint8_t)table).len, 0);
        }
        fixture_close(&f);
    }
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, world_open, world_close)
    const struct CMUnitTest tests[] = {
        CASE(clones_keep_their_data_on_both_sides),
        CASE(upkeep_and_writes_never_get_a_tiered_extent),
        CASE(only_an_open_bundle_takes_extents),
        CASE(the_class_follows_the_data),
        CASE(each_keeper_prevents_the_deletion),
        CASE(a_used_tier_keeps_its_place_and_remote),
        CASE(restores_share_twins_and_work_in_steps),
        CASE(queries_list_restores_and_usage),
        CASE(a_lost_history_drops_twins_and_keeps_open_bundles),
        CASE(a_multipart_version_is_adopted_with_its_parts),
        cmocka_unit_test(the_audit_notices_a_lost_row_of_each_table),
        cmocka_unit_test(random_histories_leave_nothing_behind),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
