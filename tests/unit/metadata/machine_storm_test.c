/*
 * Every kind of command that clients cause, at random and mostly at odds with what is there: whatever is answered, counters and indexes
 * are right, nothing that is locked goes, a name is done once, a machine that is opened again in between makes the same state, and
 * when all is deleted in the end no row is left. A command with wrong bytes that the log takes is no reason to stop: every voter would.
 * Seeded; a failure prints the seed.
 */
#include "common/base/bytes.h"
#include "common/base/level.h"
#include "metadata/machine/key.h"
#include "tests/lib/kv_memory.h"
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <cmocka.h>

#define OPERATIONS 2000
#define BUCKETS 3
#define KEYS 3
#define KNOWN 64
#define SEEDS 6
#define REFS 40 /* more than one object reply holds: the body stays for those who read it */
#define NOW UINT64_C(50000000)
#define OWNER      "owner"
#define LIMIT      3

struct known_version {
    uint64_t bucket;
    unsigned key;
    struct meta_version_ref ref;
    bool locked;               /* as it was written: held, or retained for ever */
};

struct known_upload {
    uint64_t bucket;
    unsigned key;
    uint8_t id[16];
    bool locked;
};

struct storm {
    struct fixture f;
    uint64_t random;
    uint64_t buckets[BUCKETS]; /* by name; 0: none */
    struct known_version versions[KNOWN];
    struct known_upload uploads[KNOWN];
    struct extent_id extents[KNOWN]; /* some that were written: copies name them, there or not */
    uint64_t number;           /* of requests */
    uint64_t now_ms;           /* of the leader */
    bool distorts;             /* each command comes with wrong bytes, too */
    bool has_limits;
    unsigned outcomes[META_OUTCOME_COUNT];
};

static const char *const names[] = { "one", "two", "three" };
static const char *const keys[] = { "a", "a/b", "c" };

static unsigned below(struct storm *s, unsigned n)
{
    return (unsigned)(fixture_random(&s->random) >> 33) % n;
}

static void distorted_apply(struct storm *s, const struct meta_command *cmd)
{
    struct enc bytes = ENC_INIT;
    struct error e = ERROR_INIT;
    struct meta_command unnamed = *cmd;
    struct meta_result result;
    unnamed.request.number = 0;
    meta_command_encode(&bytes, &unnamed);
    for (unsigned i = 0; i <= below(s, 3); i++) {
        bytes.data[below(s, (unsigned)bytes.len)] += (uint8_t)(below(s, 2) == 0 ? 1 : below(s, 256));
    }
    if (machine_command_check(enc_slice(&bytes), &e) == ERRC_OK) {
        enc_reset(&s->f.result);
        assert_int_equal(machine_apply(s->f.machine, ++s->f.index, 0, enc_slice(&bytes), &s->f.result, &e), ERRC_OK);
        assert_int_equal(meta_result_decode(enc_slice(&s->f.result), &s->f.arena, &result), ERRC_OK);
    }
    enc_free(&bytes);
}

/* As the cluster's gateways send it; some come twice. */
static struct meta_result apply(struct storm *s, struct meta_command *cmd)
{
    cmd->leader_ms = s->now_ms;
    cmd->request = (struct meta_request){ { (uint8_t)(1 + below(s, 2)) }, ++s->number };
    if (s->distorts) {
        distorted_apply(s, cmd);
    }
    struct meta_result result = fixture_apply(&s->f, cmd);
    if (result.outcome == META_OK && below(s, 8) == 0) {
        struct meta_result again = fixture_apply(&s->f, cmd);
        assert_int_equal(again.outcome, META_OK);
        assert_int_equal(again.index, result.index);
        assert_int_equal(again.seq, result.seq);
    }
    s->outcomes[result.outcome]++;
    return result;
}

static struct meta_attributes some_attributes(struct storm *s)
{
    struct meta_attributes out = { .tags = slice_of("tags", below(s, 3) == 0 ? 4 : 0), .acl = slice_of("acl", below(s, 4) == 0 ? 3 : 0) };
    if (below(s, 4) == 0) {
        out.lock_mode = (uint8_t)(1 + below(s, 2));
        out.retain_until_ms = below(s, 2) == 0 ? NOW - 1 : UINT64_MAX / 2;
    }
    out.hold = (uint8_t)(below(s, 4) == 0 ? 1 + below(s, 2) : 0);
    return out;
}

static bool is_locked(const struct meta_attributes *attributes)
{
    return attributes->hold == META_HOLD_ON || (attributes->lock_mode == META_LOCK_COMPLIANCE && attributes->retain_until_ms > NOW);
}

static void remember(struct storm *s, uint64_t bucket, unsigned key, const struct meta_result *result, bool locked)
{
    struct known_version *place = &s->versions[below(s, KNOWN)];
    if (!place->locked) {
        *place = (struct known_version){ bucket, key, { result->seq, result->nonce, false }, locked };
    }
}

/* ---- buckets ---- */

static void op_bucket(struct storm *s)
{
    unsigned at = below(s, BUCKETS);
    struct meta_document document = { META_DOC_POLICY, SLICE_EMPTY, slice_str("{}") };
    struct meta_command cmd = { .type = META_CMD_BUCKET_CREATE };
    cmd.bucket_create = (struct meta_bucket_create){ .bucket = { .name = slice_str(names[at]), .class_k = 4, .class_m = 2 },
                                                     .document_count = below(s, 2), .documents = &document };
    cmd.bucket_create.bucket.owner = slice_str(s->has_limits ? OWNER : "");
    cmd.bucket_create.bucket.lock.enabled = at == 2; /* "three" always has one */
    struct meta_result made = apply(s, &cmd);
    s->buckets[at] = made.value;
}

static void op_bucket_delete(struct storm *s)
{
    unsigned at = below(s, BUCKETS);
    struct meta_command cmd = { .type = META_CMD_BUCKET_DELETE, .bucket_delete.name = slice_str(names[at]) };
    (void)apply(s, &cmd); /* mostly refused: it is not empty */
}

static void op_bucket_change(struct storm *s)
{
    unsigned at = below(s, BUCKETS);
    struct meta_command versioning = { .type = META_CMD_BUCKET_VERSIONING,
                                       .bucket_versioning = { .name = slice_str(names[at]), .versioning = (uint8_t)(1 + below(s, 2)) } };
    struct meta_command lock = { .type = META_CMD_BUCKET_LOCK, .bucket_lock = { s->buckets[at], { .enabled = true } } };
    if (below(s, 2) == 0) {
        lock.bucket_lock.lock = (struct meta_bucket_lock){ .enabled = true, .mode = META_LOCK_GOVERNANCE, .days = 1 };
    }
    (void)apply(s, below(s, 20) > 0 ? &versioning : &lock);
}

static void op_document(struct storm *s)
{
    uint8_t kind = (uint8_t)(1 + below(s, META_DOC_COUNT - 1));
    struct meta_command cmd = { .type = META_CMD_DOCUMENT_PUT };
    cmd.document_put = (struct meta_document_put){ .bucket_id = s->buckets[below(s, BUCKETS)],
                                                   { kind, slice_of("id", below(s, 3)), slice_str("text") },
                                                   below(s, 2) == 0 };
    (void)apply(s, &cmd);
}

/* ---- objects ---- */

static void op_put(struct storm *s)
{
    uint64_t bucket = s->buckets[below(s, BUCKETS)];
    unsigned key = below(s, KEYS);
    struct meta_command cmd = fixture_put_inline(&s->f, bucket, slice_str(keys[key]), slice_of("bytes", below(s, 6)));
    struct meta_object_put *put = &cmd.object_put;
    struct extent extents[REFS];
    struct extent_ref refs[REFS];
    uint32_t count = below(s, 3) == 0 ? REFS : 1;
    if (below(s, 2) == 0) {
        for (uint32_t i = 0; i < count; i++) {
            extents[i] = fixture_extent(&s->f, 100);
            refs[i] = (struct extent_ref){ .extent = extents[i].id, .length = 100 };
            s->extents[below(s, KNOWN)] = extents[i].id;
        }
        put->body = (struct meta_body){ .data_kind = META_DATA_EXTENTS, .ref_count = count, .refs = refs };
        put->session = s->f.session;
        put->extent_count = count;
        put->extents = extents;
        put->row.size = 100 * (uint64_t)count;
    }
    if (put->extent_count == 1 && below(s, 2) == 0) { /* a copy */
        refs[0].extent = s->extents[below(s, KNOWN)];
        put->session = 0;
        put->extent_count = 0;
    }
    put->attributes = some_attributes(s);
    put->conditions.if_none_match = slice_of("*", below(s, 5) == 0 ? 1 : 0);
    struct meta_result result = apply(s, &cmd);
    if (result.outcome == META_OK) {
        remember(s, bucket, key, &result, is_locked(&put->attributes));
    }
}

static void op_delete(struct storm *s)
{
    const struct known_version *version = &s->versions[below(s, KNOWN)];
    struct meta_command cmd = { .type = META_CMD_OBJECT_DELETE };
    cmd.object_delete = (struct meta_object_delete){ .bucket_id = version->bucket, .key = slice_str(keys[version->key]), .nonce = 5,
                                                     .mtime_ms = ++s->f.clock_ms, .bypass = below(s, 2) == 0, .lock_time = true };
    unsigned what = below(s, 4);
    cmd.object_delete.has_version = what > 0;
    cmd.object_delete.version = what == 1 ? (struct meta_version_ref){ .null_version = true } : version->ref;
    struct meta_result result = apply(s, &cmd);
    if (result.outcome == META_OK && result.made_marker) {
        remember(s, version->bucket, version->key, &result, false);
    }
}

static void op_set(struct storm *s)
{
    struct known_version *version = &s->versions[below(s, KNOWN)];
    struct meta_command cmd = { .type = META_CMD_VERSION_SET };
    cmd.version_set = (struct meta_version_set){ .bucket_id = version->bucket, .key = slice_str(keys[version->key]), .has_version = true,
                                                 .version = version->ref, .parts = (uint8_t)(1 + below(s, 7)), .bypass = below(s, 2) == 0,
                                                 .attributes = some_attributes(s) }; /* no hold is taken away */
    (void)apply(s, &cmd);
}

/* ---- uploads ---- */

static void op_upload(struct storm *s)
{
    struct known_upload *upload = &s->uploads[below(s, KNOWN)];
    *upload = (struct known_upload){ .bucket = s->buckets[below(s, BUCKETS)], .key = below(s, KEYS) };
    struct meta_command cmd = { .type = META_CMD_UPLOAD_CREATE };
    cmd.upload_create = (struct meta_upload_create){ .bucket_id = upload->bucket, .key = slice_str(keys[upload->key]),
                                                     .attributes = some_attributes(s) };
    upload->locked = is_locked(&cmd.upload_create.attributes);
    struct meta_result result = apply(s, &cmd);
    memcpy(upload->id, result.upload_id, sizeof(upload->id));
}

static void op_part(struct storm *s)
{
    static const uint8_t md5[16] = { 7 };
    const struct known_upload *upload = &s->uploads[below(s, KNOWN)];
    struct extent extent = fixture_extent(&s->f, 100);
    struct extent_ref ref = { .extent = extent.id, .length = 100 };
    struct meta_command cmd = { .type = META_CMD_UPLOAD_PART };
    cmd.upload_part = (struct meta_upload_part){
        .bucket_id = upload->bucket, .key = slice_str(keys[upload->key]), .session = s->f.session, .size = 100,
        .number = (uint16_t)(1 + below(s, 2)), .etag_md5 = slice_of(md5, 16),
        .ref_count = 1, .refs = &ref, .extent_count = 1, .extents = &extent,
    };
    memcpy(cmd.upload_part.upload_id, upload->id, 16);
    store_be64(cmd.upload_part.part_id, s->number + 1);
    (void)apply(s, &cmd);
}

static void op_upload_end(struct storm *s)
{
    static const uint8_t md5[16] = { 7 };
    const struct known_upload *upload = &s->uploads[below(s, KNOWN)];
    const struct meta_complete_part parts[] = { { 1, slice_of(md5, 16), SLICE_EMPTY }, { 2, slice_of(md5, 16), SLICE_EMPTY } };
    uint32_t count = 1 + below(s, 2);
    struct meta_command abort = { .type = META_CMD_UPLOAD_ABORT, .upload_abort = { .bucket_id = upload->bucket } };
    struct meta_command complete = { .type = META_CMD_UPLOAD_COMPLETE };
    complete.upload_complete = (struct meta_upload_complete){
        .bucket_id = upload->bucket, .key = slice_str(keys[upload->key]), .nonce = 9, .mtime_ms = ++s->f.clock_ms,
        .etag = slice_str("etag-2"), .size = 100 * (uint64_t)count, .part_count = count, .parts = parts,
    };
    abort.upload_abort.key = slice_str(keys[upload->key]);
    memcpy(complete.upload_complete.upload_id, upload->id, 16);
    memcpy(abort.upload_abort.upload_id, upload->id, 16);
    struct meta_result result = apply(s, below(s, 3) > 0 ? &complete : &abort);
    if (result.outcome == META_OK && result.nonce == 9) {
        remember(s, upload->bucket, upload->key, &result, upload->locked);
    }
}

/* ---- what follows ---- */

static bool gc_some(struct storm *s)
{
    struct meta_gc_reply gc = fixture_gc(&s->f);
    for (uint32_t i = 0; i < gc.count && i < 20; i++) {
        struct meta_command expand = { .type = META_CMD_GC_EXPAND, .gc_expand = { gc.items[i].seq } };
        struct meta_command done = { .type = META_CMD_GC_DONE, .gc_done = { 1, &gc.items[i].seq } };
        struct meta_result result = apply(s, gc.items[i].kind == 2 ? &expand : &done);
        assert_true(result.outcome == META_OK || s->distorts);
    }
    return gc.count > 0;
}

static void op_gc(struct storm *s)
{
    (void)gc_some(s);
}

static void locks_check(struct storm *s)
{
    for (unsigned i = 0; i < KNOWN; i++) {
        const struct known_version *version = &s->versions[i];
        const struct meta_query query = { .type = META_QRY_OBJECT, .bucket_id = version->bucket, .key = slice_str(keys[version->key]),
                                          .has_version = true, .version = version->ref };
        if (version->locked) {
            struct meta_object_reply reply = fixture_get(&s->f, &query);
            assert_int_equal(reply.outcome, META_OK);
        }
    }
}

/* Every version of a key goes, newest first: retention has ended, holds are taken away. */
static void key_clear(struct storm *s, uint64_t bucket, unsigned key)
{
    const struct meta_query query = { .type = META_QRY_OBJECT, .bucket_id = bucket, .key = slice_str(keys[key]) };
    for (struct meta_row row = fixture_get(&s->f, &query).row; row.seq != 0; row = fixture_get(&s->f, &query).row) {
        const struct meta_version_ref version = { row.seq, row.nonce, false };
        struct meta_command set = { .type = META_CMD_VERSION_SET };
        set.version_set = (struct meta_version_set){ .bucket_id = bucket, .key = query.key, .parts = META_SET_HOLD };
        struct meta_command cmd = { .type = META_CMD_OBJECT_DELETE };
        cmd.object_delete = (struct meta_object_delete){ .bucket_id = bucket, .key = query.key, .has_version = true, .version = version,
                                                         .lock_time = true };
        (void)apply(s, &set); /* refused for a delete marker, and where there is no lock */
        assert_int_equal(apply(s, &cmd).outcome, META_OK);
    }
}

static void nothing_left_check(struct storm *s)
{
    static const uint8_t stay[] = { TABLE_STATE, TABLE_COMPLETED, TABLE_COMPLETED_ORDER, TABLE_SESSION, TABLE_CLIENT, TABLE_REQUEST };
    const struct kv_vt *vt = s->f.kv->vt;
    struct kv_iterator *it = vt->iterate(s->f.kv, SLICE_EMPTY, SLICE_EMPTY);
    for (vt->iterator_seek(it, SLICE_EMPTY); vt->iterator_valid(it); vt->iterator_next(it)) {
        uint8_t table = vt->iterator_key(it).data[0];
        if (memchr(stay, table, sizeof(stay)) == NULL) {
            fail_msg("a row of table %02x is left", table);
        }
    }
    vt->iterator_destroy(it);
}

static void buckets_delete(struct storm *s)
{
    s->now_ms = UINT64_MAX;
    for (unsigned i = 0; i < BUCKETS; i++) {
        struct meta_command cmd = { .type = META_CMD_BUCKET_DELETE, .bucket_delete.name = slice_str(names[i]) };
        for (unsigned key = 0; key < KEYS; key++) {
            key_clear(s, s->buckets[i], key);
        }
        (void)apply(s, &cmd); /* its uploads go with it */
    }
}

static void all_delete(struct storm *s)
{
    buckets_delete(s);
    while (gc_some(s)) {
    }
    nothing_left_check(s);
}

/* `checks`: opened again now and then, when all must be right. */
static void run(struct storm *s, uint64_t seed, bool checks, bool distorts)
{
    static void (*const operations[])(struct storm *s) = {
        op_put, op_put, op_put, op_delete, op_delete, op_delete, op_delete, op_set, op_set, op_upload, op_part, op_part, op_upload_end,
        op_document, op_bucket_change, op_gc, op_bucket_delete, op_bucket,
    };
    *s = (struct storm){ .random = seed, .now_ms = NOW, .distorts = distorts };
    fixture_open(&s->f);
    for (unsigned i = 0; i < OPERATIONS; i++) {
        operations[below(s, sizeof(operations) / sizeof(operations[0]))](s);
        if (checks && i % 200 == 199) {
            fixture_audit(&s->f);
            if (!distorts) {
                locks_check(s);
            }
            fixture_reopen(&s->f);
        }
    }
}

static struct storm one, two;

static void whatever_comes_the_state_is_whole(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        print_message("seed %llu\n", (unsigned long long)seed);
        run(&one, seed, true, false);
        run(&two, seed, false, false);
        assert_true(kv_memory_equal(one.f.kv, two.f.kv));
        all_delete(&one);
        fixture_close(&one.f);
        fixture_close(&two.f);
    }
    for (unsigned i = META_OK; i <= META_PRECONDITION; i++) {
        assert_true(one.outcomes[i] > 0); /* the storm is one */
    }
    assert_true(one.outcomes[META_LOCKED] > 0 && one.outcomes[META_BUCKET_STATE] > 0);
}

static void wrong_bytes_do_not_stop_the_machine(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        print_message("seed %llu\n", (unsigned long long)seed);
        run(&one, seed, true, true);
        fixture_close(&one.f);
    }
}

static struct meta_limits limits_get(struct storm *s)
{
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(META_SETTING_LIMITS OWNER) };
    struct meta_setting_reply reply;
    struct meta_limits limits;
    assert_int_equal(meta_setting_reply_decode(fixture_query(&s->f, &query), &s->f.arena, &reply), ERRC_OK);
    assert_true(meta_limits_decode(reply.value, &limits));
    return limits;
}

static void limits_check(struct storm *s)
{
    uint64_t markers = 0, empty = 0;
    for (unsigned i = 0; i < BUCKETS; i++) {
        const struct meta_query query = { .type = META_QRY_LIST_VERSIONS, .bucket = slice_str(names[i]), .limit = LIST_ROWS_MAX };
        struct meta_list_reply list;
        assert_int_equal(meta_list_reply_decode(fixture_query(&s->f, &query), &s->f.arena, &list), ERRC_OK);
        for (uint32_t k = 0; k < list.count; k++) {
            markers += list.entries[k].row.delete_marker;
            empty += !list.entries[k].row.delete_marker && list.entries[k].row.size == 0;
        }
    }
    const struct meta_limits limits = limits_get(s);
    const struct meta_status status = fixture_status(&s->f);
    assert_int_equal(limits.used[META_LIMIT_BUCKETS], status.buckets);
    assert_int_equal(limits.used[META_LIMIT_UPLOADS], status.uploads);
    assert_int_equal(limits.used[META_LIMIT_MARKERS], markers);
    assert_int_equal(limits.used[META_LIMIT_EMPTY_VERSIONS], empty);
    assert_true(empty <= LIMIT && status.uploads <= LIMIT);
}

static void an_accounts_limits_count_exactly(void **state)
{
    static void (*const operations[])(struct storm * s) = {
        op_put,        op_put,      op_delete,        op_delete, op_upload,        op_part,
        op_upload_end, op_document, op_bucket_change, op_gc,     op_bucket_delete, op_bucket,
    };
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct meta_command put = { .type = META_CMD_LIMITS_PUT, .limits_put.account = slice_str(OWNER) };
        print_message("seed %llu\n", (unsigned long long)seed);
        for (unsigned limit = 0; limit < META_LIMIT_COUNT; limit++) {
            put.limits_put.limits.most[limit] = limit == META_LIMIT_MARKERS ? seed * LIMIT : LIMIT;
        }
        one = (struct storm){ .random = seed, .now_ms = NOW, .has_limits = true };
        fixture_open(&one.f);
        fixture_level(&one.f, LEVEL_TENANTS);
        (void)apply(&one, &put);
        for (unsigned i = 0; i < OPERATIONS; i++) {
            operations[below(&one, sizeof(operations) / sizeof(operations[0]))](&one);
            if (i % 20 == 0) {
                limits_check(&one);
            }
        }
        assert_true(one.outcomes[META_QUOTA] > 0);
        buckets_delete(&one);
        for (unsigned limit = 0; limit < META_LIMIT_COUNT; limit++) {
            assert_int_equal(limits_get(&one).used[limit], 0);
        }
        fixture_close(&one.f);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(whatever_comes_the_state_is_whole),
        cmocka_unit_test(wrong_bytes_do_not_stop_the_machine),
        cmocka_unit_test(an_accounts_limits_count_exactly),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
