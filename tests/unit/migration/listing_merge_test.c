/*
 * Merged listings equal those of a model, for random buckets, changes and page sizes. The metadata is the real state machine. The source is
 * a mock that sends pages of any length. Versions arrive in random order before every read of either side.
 */
#include "features/migration/live/listing_merge.h"

#include "gateway/s3/s3_listing.h"
#include "gateway/s3/version_id.h"
#include "tests/lib/feature_world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#define SEEDS        300
#define VERSIONS_MAX 5
#define CHANGES_MAX  12
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

static const char *const names[] = { "a", "a-b", "a/", "a/a", "a/b/a", "a/b/b", "a/c", "a0", "ab", "b/a", "b/b-a", "c/a/a", "d" };
static const char *const prefixes[] = { "", "", "", "a", "a/", "a/b", "b/", "e" };
static const char *const delimiters[] = { "", "", "/", "/", "-", "/b" };

struct version {
    char id[VERSION_ID_TEXT_BYTES];
    uint64_t mtime_ms, place;
    bool is_marker, is_copied;
};

struct key_history {
    struct version versions[VERSIONS_MAX + CHANGES_MAX]; /* the newest first */
    size_t count;
};

#define ROWS_MAX (COUNT(names) * VERSIONS_MAX + CHANGES_MAX)

struct trial {
    struct feature_world *world;
    struct block_cipher *cipher;
    struct meta_bucket bucket;
    uint64_t seed, random;
    struct key_history source[COUNT(names)], model[COUNT(names)];
    unsigned failure_in; /* reads of the source until one fails; 0: never */
};

static size_t below(struct trial *trial, size_t limit)
{
    return (fixture_random(&trial->random) >> 16) % limit;
}

static size_t rows_of(const struct key_history *keys, const struct remote_listing *listing, struct remote_entry *rows)
{
    size_t count = 0;
    for (size_t k = 0; k < COUNT(names); k++) {
        const struct slice key = slice_str(names[k]);
        struct slice group;
        if (keys[k].count == 0 || !slice_starts(key, listing->prefix) || (!listing->versions && keys[k].versions[0].is_marker)) {
            continue;
        }
        if (listing->delimiter.len > 0 && s3_common_prefix(key, listing->prefix, listing->delimiter, &group)) {
            if (count == 0 || !slice_equal(rows[count - 1].key, group)) {
                rows[count++] = (struct remote_entry){ .key = group, .is_prefix = true };
            }
            continue;
        }
        for (size_t v = 0; v < (listing->versions ? keys[k].count : 1); v++) {
            const struct version *version = &keys[k].versions[v];
            rows[count++] = (struct remote_entry){ .key = key,
                                                   .is_marker = version->is_marker,
                                                   .is_latest = v == 0,
                                                   .version_id = slice_str(listing->versions ? version->id : ""),
                                                   .mtime_ms = version->mtime_ms };
        }
    }
    return count;
}

/* ---- the copy ---- */

static struct meta_command write_command(struct trial *trial, size_t k, const struct version *version)
{
    const struct slice key = slice_str(names[k]);
    const uint64_t nonce = fixture_random(&trial->random);
    if (version->is_marker) {
        return (struct meta_command){ .type = META_CMD_OBJECT_DELETE,
                                      .object_delete = {
                                          .bucket_id = trial->bucket.id, .key = key, .nonce = nonce, .mtime_ms = version->mtime_ms } };
    }
    struct meta_command command = fixture_put_inline(&trial->world->machine, trial->bucket.id, key, slice_str("bytes"));
    command.object_put.row.mtime_ms = version->mtime_ms;
    command.object_put.row.nonce = nonce;
    return command;
}

static void version_copy(struct trial *trial, size_t k, struct version *version)
{
    struct meta_command command = write_command(trial, k, version);
    command.import = (struct meta_import){ .given = true, .place = version->place };
    assert_int_equal(version_id_import(trial->cipher, slice_str(version->id), &command.import.id), ERRC_OK);
    const uint8_t outcome = fixture_apply(&trial->world->machine, &command).outcome;
    assert_true(outcome == META_SUPERSEDED || outcome == (version->is_copied ? META_EXISTS : META_OK));
    version->is_copied = true;
}

static void key_copy(struct trial *trial, size_t k)
{
    const struct slice key = slice_str(names[k]);
    const struct meta_command arrival = {
        .type = META_CMD_MIGRATION_PUT,
        .migration_put = { .bucket_id = trial->bucket.id, .step = META_MIGRATION_ARRIVED, .key_count = 1, .keys = &key }
    };
    for (size_t v = 0; v < trial->source[k].count; v++) {
        version_copy(trial, k, &trial->source[k].versions[v]);
    }
    assert_int_equal(fixture_apply(&trial->world->machine, &arrival).outcome, META_OK);
}

static void copy_advance(struct trial *trial)
{
    const size_t k = below(trial, COUNT(names)), chance = below(trial, 24);
    if (chance == 0) {
        key_copy(trial, k);
    } else if (chance < 6 && trial->source[k].count > 0) {
        version_copy(trial, k, &trial->source[k].versions[below(trial, trial->source[k].count)]);
    }
}

/* ---- the two sides ---- */

static enum errc mock_source(void *data, const struct remote_listing *listing, struct arena *arena, struct remote_page *ret,
                             struct error *e)
{
    struct trial *trial = data;
    if (trial->failure_in > 0 && --trial->failure_in == 0) {
        return error_set(e, ERRC_UNAVAILABLE, "the mock source is down");
    }
    struct remote_entry *rows = arena_alloc(arena, ROWS_MAX * sizeof(*rows));
    const size_t count = rows_of(trial->source, listing, rows), length = 1 + below(trial, 9);
    size_t first = 0;
    for (bool is_after = false; first < count && !is_after && slice_compare(rows[first].key, listing->after_key) <= 0; first++) {
        is_after = listing->after_version.len > 0 && slice_equal(rows[first].key, listing->after_key) &&
                   slice_equal(rows[first].version_id, listing->after_version);
    }
    *ret = (struct remote_page){ .entries = rows + first, .count = (uint32_t)(count - first), .is_truncated = count - first > length };
    if (ret->is_truncated) {
        ret->count = (uint32_t)length;
        ret->next_key = rows[first + length - 1].key;
        ret->next_version = rows[first + length - 1].version_id;
    }
    copy_advance(trial);
    return ERRC_OK;
}

static enum errc local_side(void *data, const struct meta_query *query, struct meta_call *call, struct error *e)
{
    struct trial *trial = data;
    copy_advance(trial);
    return meta_call_query(&trial->world->process, call, query, e);
}

/* ---- changes made here ---- */

static void model_remove(struct key_history *history, const char *id)
{
    size_t kept = 0;
    for (size_t v = 0; v < history->count; v++) {
        if (strcmp(history->versions[v].id, id) != 0) {
            history->versions[kept++] = history->versions[v];
        }
    }
    history->count = kept;
}

static void version_delete(struct trial *trial, size_t k, const char *id)
{
    struct meta_version_ref ref;
    assert_int_equal(version_id_find(trial->cipher, slice_str(id), &ref), ERRC_OK);
    if (fixture_delete_version(&trial->world->machine, trial->bucket.id, names[k], ref).outcome == META_NOT_ARRIVED) {
        key_copy(trial, k);
        assert_int_equal(fixture_delete_version(&trial->world->machine, trial->bucket.id, names[k], ref).outcome, META_OK);
    }
    model_remove(&trial->model[k], id);
}

static void change_make(struct trial *trial)
{
    const size_t k = below(trial, COUNT(names));
    struct key_history *history = &trial->model[k];
    struct version version = { .is_marker = below(trial, 3) > 0, .mtime_ms = 500 + below(trial, 1000) }; /* either clock may be ahead */
    if (history->count > 0 && below(trial, 3) == 0) {
        version = history->versions[below(trial, history->count)];
        version_delete(trial, k, version.id);
        return;
    }
    const struct meta_command command = write_command(trial, k, &version);
    const struct meta_result result = fixture_apply(&trial->world->machine, &command);
    version.mtime_ms = result.mtime_ms;
    version_id_encode(trial->cipher, result.seq, result.nonce, trial->bucket.versioning != META_VERSIONING_ENABLED, version.id);
    model_remove(history, version.id);
    if (!version.is_marker || trial->bucket.versioning != META_VERSIONING_UNSET) {
        memmove(history->versions + 1, history->versions, history->count++ * sizeof(version));
        history->versions[0] = version;
    }
}

/* ---- listings ---- */

static void row_expect(const struct trial *trial, const struct meta_list_entry *got, const struct remote_entry *wanted)
{
    char id[VERSION_ID_TEXT_BYTES] = "";
    if (!got->is_prefix) {
        version_id_of_row(trial->cipher, &got->row, id);
    }
    if (!slice_equal(got->key, wanted->key) || got->is_prefix != wanted->is_prefix || got->latest != wanted->is_latest ||
        got->row.delete_marker != wanted->is_marker || got->row.mtime_ms != wanted->mtime_ms ||
        (wanted->version_id.len > 0 && !slice_equal_str(wanted->version_id, id))) {
        fail_msg("seed %llu: got %.*s, version %s, in place of %.*s", (unsigned long long)trial->seed, (int)got->key.len,
                 (const char *)got->key.data, id, (int)wanted->key.len, (const char *)wanted->key.data);
    }
}

/* As the handlers do. A client names a version either by its id or by the marker that it was given. */
static void query_advance(struct trial *trial, struct meta_query *query, const struct meta_list_entry *last, struct arena *arena)
{
    query->marker = arena_copy(arena, last->key);
    query->marker_inclusive = last->is_prefix;
    query->marker_seq = 0;
    query->version = (struct meta_version_ref){ .seq = 0 };
    if (last->is_prefix) {
        assert_true(s3_prefix_successor(last->key, arena_alloc(arena, last->key.len + 1), &query->marker));
    } else if (query->type == META_QRY_LIST_VERSIONS && last->row.is_imported && below(trial, 2) == 0) {
        query->marker_seq = last->row.seq;
    } else if (query->type == META_QRY_LIST_VERSIONS && last->row.null_version) {
        query->marker_seq = UINT64_MAX;
        query->version.null_version = true;
    } else if (query->type == META_QRY_LIST_VERSIONS) {
        query->marker_seq = meta_row_public_seq(&last->row);
        query->version.nonce = last->row.nonce;
    }
}

static struct meta_list_reply page_read(struct trial *trial, const struct meta_query *query, struct arena *arena)
{
    const struct listing_sides sides = { mock_source, local_side, trial, trial->cipher, &trial->bucket, NULL };
    struct meta_list_reply reply;
    struct enc bytes = ENC_INIT;
    struct error e = ERROR_INIT;
    trial->failure_in = 1 + (unsigned)below(trial, 20);
    const enum errc rc = listing_merge(&sides, query, &bytes, &e);
    assert_int_equal(rc, trial->failure_in == 0 ? ERRC_UNAVAILABLE : ERRC_OK);
    if (rc != ERRC_OK) {
        error_clear(&e);
        assert_int_equal(listing_merge(&sides, query, &bytes, &e), ERRC_OK);
    }
    assert_int_equal(meta_list_reply_decode(arena_copy(arena, enc_slice(&bytes)), arena, &reply), ERRC_OK);
    enc_free(&bytes);
    return reply;
}

static void listing_check(struct trial *trial)
{
    struct remote_listing listing = { .versions = below(trial, 2) == 0 };
    listing.prefix = slice_str(prefixes[below(trial, COUNT(prefixes))]);
    listing.delimiter = slice_str(delimiters[below(trial, COUNT(delimiters))]);
    struct meta_query query = { .type = listing.versions ? META_QRY_LIST_VERSIONS : META_QRY_LIST,
                                .bucket_id = trial->bucket.id,
                                .prefix = listing.prefix,
                                .delimiter = listing.delimiter };
    struct remote_entry wanted[ROWS_MAX];
    struct arena *arena = &trial->world->machine.arena;
    const size_t count = rows_of(trial->model, &listing, wanted);
    for (size_t at = 0;;) {
        query.limit = below(trial, 6) == 0 ? 1000 : 1 + (uint32_t)below(trial, 5);
        const struct meta_list_reply page = page_read(trial, &query, arena);
        if (page.truncated != (count - at > query.limit) || page.count != (page.truncated ? query.limit : count - at)) {
            fail_msg("seed %llu: a page of %u rows, with %zu left", (unsigned long long)trial->seed, page.count, count - at);
        }
        for (uint32_t i = 0; i < page.count; i++) {
            row_expect(trial, &page.entries[i], &wanted[at++]);
        }
        if (!page.truncated) {
            return;
        }
        query_advance(trial, &query, &page.entries[page.count - 1], arena);
    }
}

/* ---- a trial ---- */

static void history_make(struct trial *trial, struct key_history *history)
{
    const bool has_versions = trial->bucket.versioning != META_VERSIONING_UNSET;
    const size_t null_at = has_versions ? below(trial, VERSIONS_MAX + 3) : 0;
    history->count = below(trial, has_versions ? VERSIONS_MAX + 1 : 2);
    for (size_t v = 0; v < history->count; v++) {
        struct version *version = &history->versions[v];
        *version = (struct version){ .id = "null", .is_marker = has_versions && below(trial, 4) == 0 };
        version->mtime_ms = 1000 - v + below(trial, 3); /* some times are equal, and some out of order */
        version->place = meta_import_place(version->mtime_ms, v > 0 ? version[-1].place : 0);
        if (v != null_at) {
            (void)snprintf(version->id, sizeof(version->id), "%08zx-0000-4000-8000-%012zx", below(trial, UINT32_MAX), v);
        }
    }
}

static void bucket_make(struct trial *trial)
{
    struct enc record = ENC_INIT;
    meta_migration_encode(&record, &(struct meta_migration){
                                       .phase = META_MIGRATION_LIVE, .remote = slice_str("old"), .source_bucket = slice_str("bucket") });
    const struct meta_document document = { .kind = META_DOC_MIGRATION, .value = enc_slice(&record) };
    struct meta_command command = { .type = META_CMD_BUCKET_CREATE, .bucket_create = { .document_count = 1, .documents = &document } };
    command.bucket_create.bucket = (struct meta_bucket){
        .name = slice_str("bucket"), .owner = slice_str("owner"), .class_k = 4, .class_m = 2, .versioning = (uint8_t)(trial->seed % 3)
    };
    trial->bucket = fixture_apply(&trial->world->machine, &command).bucket;
    assert_true(meta_bucket_is_migrating(&trial->bucket));
    assert_int_equal(trial->bucket.versioning, trial->seed % 3);
    enc_free(&record);
}

static void listings_equal_the_model(void **state)
{
    struct block_cipher *cipher = block_cipher_create((const uint8_t[BLOCK_CIPHER_BYTES]){ 1 });
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        (void)feature_world_open(state);
        struct trial trial = { .world = *state, .cipher = cipher, .seed = seed, .random = seed * UINT64_C(0x9e3779b97f4a7c15) };
        bucket_make(&trial);
        for (size_t k = 0; k < COUNT(names); k++) {
            history_make(&trial, &trial.source[k]);
            trial.model[k] = trial.source[k];
        }
        for (size_t i = 0; i < CHANGES_MAX; i++) {
            change_make(&trial);
            listing_check(&trial);
        }
        (void)feature_world_close(state);
    }
    block_cipher_destroy(cipher);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(listings_equal_the_model) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
