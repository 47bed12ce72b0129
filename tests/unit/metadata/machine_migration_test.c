/*
 * A migrating bucket in the state machine. The model is the bucket as clients must see it: the source's versions with their changes
 * applied, whatever has been imported. Each fixture_close() audits the rows.
 */
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define KEY_COUNT       3
#define SOURCE_VERSIONS 6
#define STEPS           40
#define SEEDS           150

static const char *const keys[KEY_COUNT] = { "a", "a/b", "c" };

struct version {
    struct meta_version_id id;
    uint64_t mtime_ms, place; /* place 0: written here */
    struct slice etag, tags;
    bool is_marker, is_imported, has_local_tags;
};

struct key_history {
    struct version versions[SOURCE_VERSIONS + STEPS]; /* newest first */
    unsigned count;
};

struct world {
    struct fixture f;
    uint64_t bucket, seed;
    enum meta_versioning versioning;
    struct key_history source[KEY_COUNT], model[KEY_COUNT];
    bool has_arrived[KEY_COUNT];
};

static unsigned below(struct world *w, unsigned end)
{
    return (unsigned)((fixture_random(&w->seed) >> 16) % end);
}

static struct slice unique_text(struct world *w)
{
    return slice_str(arena_format(&w->f.arena, "%llx", (unsigned long long)fixture_random(&w->seed)));
}

static struct meta_version_ref ref_of(const struct version *version)
{
    return (struct meta_version_ref){ version->id.seq, version->id.nonce, version->id.null_version };
}

static uint8_t outcome_of(struct world *w, struct meta_command command)
{
    return fixture_apply(&w->f, &command).outcome;
}

static uint8_t migration_step(struct world *w, enum meta_migration_step step)
{
    return outcome_of(
        w, (struct meta_command){ .type = META_CMD_MIGRATION_PUT, .migration_put = { .bucket_id = w->bucket, .step = (uint8_t)step } });
}

static void world_open(struct world *w, enum meta_versioning versioning, enum meta_migration_phase phase)
{
    struct enc record = ENC_INIT;
    *w = (struct world){ .versioning = versioning, .seed = 1 };
    fixture_open(&w->f);
    fixture_level(&w->f, META_MIGRATION_LEVEL);
    meta_migration_encode(
        &record, &(struct meta_migration){ .phase = (uint8_t)phase, .remote = slice_str("old"), .source_bucket = slice_str("bucket") });
    const struct meta_document document = { .kind = META_DOC_MIGRATION, .value = enc_slice(&record) };
    const struct meta_bucket bucket = { .name = slice_str("bucket"), .class_k = 1, .versioning = (uint8_t)versioning };
    w->bucket =
        fixture_apply(&w->f, &(struct meta_command){ .type = META_CMD_BUCKET_CREATE, .bucket_create = { bucket, 1, &document } }).value;
    enc_free(&record);
}

/* Times are often equal, and in no order. */
static struct version version_draw(struct world *w, bool is_null)
{
    struct version version = { .id.null_version = is_null, .mtime_ms = below(w, 4), .etag = unique_text(w) };
    if (!is_null) {
        version.id.seq = fixture_random(&w->seed);
        version.id.nonce = fixture_random(&w->seed);
        version.id.foreign_id = below(w, 2) == 0 ? unique_text(w) : SLICE_EMPTY;
    }
    version.place = meta_import_place(version.mtime_ms, 0);
    return version;
}

static void source_fill(struct world *w, unsigned key)
{
    struct key_history *source = &w->source[key];
    const bool has_versions = w->versioning != META_VERSIONING_UNSET;
    const unsigned null_at = has_versions ? below(w, SOURCE_VERSIONS) : 0;
    source->count = below(w, has_versions ? SOURCE_VERSIONS + 1 : 2);
    for (unsigned i = 0; i < source->count; i++) {
        struct version *version = &source->versions[i];
        *version = version_draw(w, i == null_at);
        version->is_marker = has_versions && below(w, 4) == 0;
        version->place = meta_import_place(version->mtime_ms, i > 0 ? version[-1].place : 0);
    }
    w->model[key] = *source;
}

static struct version *history_find(struct key_history *history, const struct meta_version_id *id)
{
    for (struct version *at = history->versions; at < history->versions + history->count; at++) {
        if (at->id.null_version == id->null_version && (id->null_version || at->id.nonce == id->nonce)) {
            return at;
        }
    }
    return NULL;
}

static void history_remove(struct key_history *history, const struct meta_version_id *id)
{
    struct version *at = history_find(history, id);
    if (at != NULL) {
        history->count--;
        memmove(at, at + 1, (size_t)(history->versions + history->count - at) * sizeof(*at));
    }
}

static struct slice current_etag(const struct key_history *history)
{
    return history->count > 0 && !history->versions[0].is_marker ? history->versions[0].etag : SLICE_EMPTY;
}

/* The model's copy of a version of the source, unless a client has removed it. */
static struct version *survivor(struct world *w, unsigned key, const struct version *version)
{
    struct version *found = history_find(&w->model[key], &version->id);
    return found != NULL && found->place != 0 ? found : NULL;
}

/* ---- commands ---- */

static struct meta_command write_command(struct world *w, unsigned key, const struct version *version)
{
    struct meta_command command = fixture_put_inline(&w->f, w->bucket, slice_str(keys[key]), version->etag);
    command.object_put.row.etag = version->etag;
    command.object_put.row.mtime_ms = version->mtime_ms;
    command.object_put.row.nonce = fixture_random(&w->seed);
    if (version->is_marker) {
        command.type = META_CMD_OBJECT_DELETE;
        command.object_delete = (struct meta_object_delete){
            .bucket_id = w->bucket, .key = slice_str(keys[key]), .nonce = fixture_random(&w->seed), .mtime_ms = version->mtime_ms
        };
    }
    command.import = (struct meta_import){ .given = version->place != 0, .id = version->id, .place = version->place };
    return command;
}

static struct meta_command delete_command(struct world *w, unsigned key, const struct version *version)
{
    return (struct meta_command){
        .type = META_CMD_OBJECT_DELETE,
        .object_delete = { .bucket_id = w->bucket, .key = slice_str(keys[key]), .has_version = true, .version = ref_of(version) }
    };
}

static struct meta_command tag_command(struct world *w, unsigned key, const struct version *version)
{
    return (struct meta_command){
        .type = META_CMD_VERSION_SET,
        .version_set = { w->bucket, slice_str(keys[key]), true, ref_of(version), META_SET_TAGS, false, { .tags = unique_text(w) } }
    };
}

static void version_import(struct world *w, unsigned key, struct version *version)
{
    struct meta_command command = write_command(w, key, version);
    const uint8_t expected = version->is_imported ? META_EXISTS : META_OK;
    command.import.completes_key = w->source[key].count == 1;
    const uint8_t outcome = outcome_of(w, command);
    assert_int_equal(outcome, survivor(w, key, version) != NULL ? expected : META_SUPERSEDED);
    version->is_imported = true;
    w->has_arrived[key] |= outcome == META_OK && command.import.completes_key;
}

static void key_pull(struct world *w, unsigned key)
{
    const struct slice name = slice_str(keys[key]);
    const struct meta_migration_put put = { .bucket_id = w->bucket, .step = META_MIGRATION_ARRIVED, .key_count = 1, .keys = &name };
    for (unsigned i = 0; i < w->source[key].count; i++) {
        version_import(w, key, &w->source[key].versions[i]);
    }
    assert_int_equal(outcome_of(w, (struct meta_command){ .type = META_CMD_MIGRATION_PUT, .migration_put = put }), META_OK);
    w->has_arrived[key] = true;
}

/* As a gateway does: it pulls the key in if it is told to. */
static struct meta_result client_apply(struct world *w, unsigned key, const struct meta_command *command)
{
    const struct meta_result result = fixture_apply(&w->f, command);
    if (result.outcome != META_NOT_ARRIVED) {
        return result;
    }
    assert_false(w->has_arrived[key]);
    key_pull(w, key);
    return fixture_apply(&w->f, command);
}

/* Returns whether the condition holds in the model. */
static bool condition_add(struct world *w, unsigned key, struct meta_command *put)
{
    const struct slice at_source = current_etag(&w->source[key]), current = current_etag(&w->model[key]);
    put->source = (struct meta_source_object){ .given = below(w, 4) != 0, .exists = at_source.len > 0, .etag = at_source };
    if (at_source.len > 0 && below(w, 2) == 0) {
        put->object_put.conditions.if_match = at_source;
        return slice_equal(current, at_source);
    }
    put->object_put.conditions.if_none_match = slice_str("*");
    return current.len == 0;
}

static void client_write(struct world *w, unsigned key)
{
    struct key_history *model = &w->model[key];
    struct version version = { .mtime_ms = below(w, 4), .etag = unique_text(w) };
    version.is_marker = below(w, 3) == 0;
    struct meta_command command = write_command(w, key, &version);
    const bool is_conditional = !version.is_marker && below(w, 2) == 0, holds = !is_conditional || condition_add(w, key, &command);
    const struct meta_result result = is_conditional ? client_apply(w, key, &command) : fixture_apply(&w->f, &command);
    assert_true(holds ? result.outcome == META_OK : result.outcome == META_PRECONDITION || result.outcome == META_NO_KEY);
    if (!holds) {
        return;
    }
    version.id =
        (struct meta_version_id){ .seq = result.seq, .nonce = result.nonce, .null_version = w->versioning != META_VERSIONING_ENABLED };
    history_remove(model, &version.id);
    if (!version.is_marker || w->versioning != META_VERSIONING_UNSET) {
        memmove(model->versions + 1, model->versions, model->count++ * sizeof(version));
        model->versions[0] = version;
    }
}

static void client_change(struct world *w, unsigned key, struct version *version)
{
    const bool deletes = version->is_marker || below(w, 3) != 0;
    const struct meta_command command = deletes ? delete_command(w, key, version) : tag_command(w, key, version);
    const struct meta_result result = client_apply(w, key, &command);
    assert_int_equal(result.outcome, META_OK);
    assert_true(slice_equal(result.foreign_id, version->id.foreign_id));
    if (deletes) {
        history_remove(&w->model[key], &version->id);
    } else {
        version->tags = command.version_set.attributes.tags;
        version->has_local_tags = true;
    }
}

static void tags_refresh(struct world *w, unsigned key, const struct version *version)
{
    struct version *kept = survivor(w, key, version);
    struct meta_command command = tag_command(w, key, version);
    const bool acts = kept != NULL && version->is_imported && !version->is_marker && !kept->has_local_tags;
    command.import.given = true;
    assert_int_equal(outcome_of(w, command) == META_OK, acts);
    if (acts) {
        kept->tags = command.version_set.attributes.tags;
    }
}

static void step_draw(struct world *w, unsigned key)
{
    struct key_history *source = &w->source[key], *model = &w->model[key];
    const unsigned choice = below(w, 10);
    if (choice < 3) {
        client_write(w, key);
    } else if (choice < 5 && model->count > 0) {
        client_change(w, key, &model->versions[choice == 3 ? 0 : below(w, model->count)]);
    } else if (choice == 5 && source->count > 0) {
        tags_refresh(w, key, &source->versions[below(w, source->count)]);
    } else if (source->count > 0) {
        version_import(w, key, &source->versions[below(w, source->count)]);
    }
}

/* ---- what clients see ---- */

static struct meta_list_reply list_get(struct world *w, uint8_t type, struct slice probes)
{
    struct meta_list_reply reply;
    const struct meta_query query = { .type = type, .bucket_id = w->bucket, .limit = LIST_ROWS_MAX, .ids = probes };
    assert_int_equal(meta_list_reply_decode(fixture_query(&w->f, &query), &w->f.arena, &reply), ERRC_OK);
    return reply;
}

static struct meta_list_reply probe_get(struct world *w, unsigned key, struct meta_version_id id)
{
    struct enc probes = ENC_INIT;
    meta_probe_append(&probes, &(struct meta_probe){ slice_str(keys[key]), id });
    const struct meta_list_reply reply = list_get(w, META_QRY_LIST, enc_slice(&probes));
    enc_free(&probes);
    assert_int_equal(reply.probes.len, 1);
    return reply;
}

static struct meta_object_reply version_get(struct world *w, unsigned key, const struct version *version)
{
    return fixture_get(&w->f, &(struct meta_query){ .type = META_QRY_OBJECT,
                                                    .bucket_id = w->bucket,
                                                    .key = slice_str(keys[key]),
                                                    .has_version = true,
                                                    .version = ref_of(version) });
}

static void current_check(struct world *w, unsigned key)
{
    const struct meta_object_reply reply = fixture_head(&w->f, w->bucket, keys[key]);
    const struct meta_list_reply list = probe_get(w, key, (struct meta_version_id){ .seq = 0 });
    const bool is_final = reply.outcome != META_NOT_ARRIVED;
    struct slice listed = SLICE_EMPTY;
    assert_true(is_final || !w->has_arrived[key]);
    assert_true(slice_equal(is_final ? reply.row.etag : current_etag(&w->source[key]), current_etag(&w->model[key])));
    assert_int_equal((list.probes.data[0] & META_PROBE_FINAL) != 0, is_final);
    for (uint32_t i = 0; i < list.count; i++) {
        if (slice_equal_str(list.entries[i].key, keys[key])) {
            listed = list.entries[i].row.etag;
        }
    }
    assert_true(slice_equal(listed, reply.row.etag));
}

static void source_version_check(struct world *w, unsigned key, const struct version *version)
{
    const struct version *kept = survivor(w, key, version);
    const uint8_t state = probe_get(w, key, version->id).probes.data[0];
    const struct meta_object_reply reply = version_get(w, key, version);
    assert_int_equal((state & META_PROBE_REMOVED) != 0, kept == NULL);
    assert_int_equal((state & META_PROBE_IMPORTED) != 0, kept != NULL && version->is_imported);
    assert_int_equal(state & META_PROBE_CHANGED, kept != NULL && kept->has_local_tags ? META_SET_TAGS : 0);
    assert_int_equal(reply.outcome == META_NOT_ARRIVED, kept != NULL && !version->is_imported);
    assert_int_equal(reply.outcome == META_NO_VERSION, history_find(&w->model[key], &version->id) == NULL);
    assert_true(kept == NULL || slice_equal(reply.attributes.tags, kept->tags));
}

static void bucket_check(struct world *w, const struct key_history model[KEY_COUNT])
{
    const struct meta_list_reply list = list_get(w, META_QRY_LIST_VERSIONS, SLICE_EMPTY);
    uint32_t at = 0;
    for (unsigned key = 0; key < KEY_COUNT; key++) {
        for (const struct version *version = model[key].versions; version < model[key].versions + model[key].count; version++) {
            const struct meta_version_ref ref = ref_of(version);
            assert_true(at < list.count);
            const struct meta_row *row = &list.entries[at++].row;
            assert_true(meta_row_is(row, &ref) && slice_equal(row->foreign_id, version->id.foreign_id));
            assert_true(version->is_marker ? row->delete_marker : slice_equal(row->etag, version->etag));
            assert_true(version->place == 0 || row->mtime_ms == version->mtime_ms);
            assert_int_equal(version_get(w, key, version).row.seq, row->seq);
        }
    }
    assert_int_equal(at, list.count);
}

/* Collection removes the item that excuses the traces, so the audit finds any that are left. */
static void world_finish(struct world *w)
{
    assert_int_equal(migration_step(w, META_MIGRATION_FINISH), META_OK);
    fixture_audit(&w->f);
    fixture_collect(&w->f);
    assert_int_equal(fixture_status(&w->f).gc_items, 0);
    fixture_audit(&w->f);
}

static void seed_run(uint64_t seed)
{
    struct world w;
    world_open(&w, (enum meta_versioning)(seed % 3), META_MIGRATION_LIVE);
    w.seed = seed;
    for (unsigned key = 0; key < KEY_COUNT; key++) {
        source_fill(&w, key);
    }
    for (unsigned step = 0; step < STEPS; step++) {
        const unsigned key = below(&w, KEY_COUNT);
        step_draw(&w, key);
        current_check(&w, key);
        for (unsigned i = 0; i < w.source[key].count; i++) {
            source_version_check(&w, key, &w.source[key].versions[i]);
        }
    }
    fixture_reopen(&w.f);
    for (unsigned key = 0; key < KEY_COUNT; key++) {
        key_pull(&w, key);
    }
    fixture_audit(&w.f);
    world_finish(&w);
    bucket_check(&w, w.model);
    fixture_close(&w.f);
}

static void imports_and_local_changes_commute(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        seed_run(seed);
    }
}

/* ---- single cases ---- */

static void replica_send(struct world *w, const struct version *version)
{
    struct meta_command command = write_command(w, 0, version);
    command.import.given = false;
    command.replica = (struct meta_replica){ .given = true,
                                             .is_mirror = true,
                                             .alias = version->id.seq,
                                             .nonce = version->id.nonce,
                                             .mtime_ms = version->mtime_ms,
                                             .origin = version->place,
                                             .is_imported = version->place != 0,
                                             .foreign_id = version->id.foreign_id };
    const uint8_t outcome = outcome_of(w, command);
    assert_true(outcome == META_OK || outcome == META_EXISTS);
}

static void mirrored_record_put(struct world *w)
{
    struct enc record = ENC_INIT;
    meta_migration_encode(
        &record, &(struct meta_migration){ .phase = META_MIGRATION_FINISHED, .remote = slice_str("old"), .source_bucket = slice_str("b") });
    const struct meta_document_put put = { .bucket_id = w->bucket, .document = { .kind = META_DOC_MIGRATED, .value = enc_slice(&record) } };
    assert_int_equal(outcome_of(w, (struct meta_command){ .type = META_CMD_DOCUMENT_PUT, .document_put = put }), META_OK);
    enc_free(&record);
}

static void a_standby_keeps_the_order_of_imports(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct world w;
        struct key_history *model = &w.model[0];
        world_open(&w, META_VERSIONING_ENABLED, META_MIGRATION_LIVE);
        w.bucket = fixture_bucket(&w.f, "destination", META_VERSIONING_ENABLED);
        mirrored_record_put(&w);
        const struct meta_setting_put site = { slice_str(META_SETTING_SITE), slice_of((const uint8_t[]){ 1, META_SITE_STAND_BY }, 2) };
        assert_int_equal(outcome_of(&w, (struct meta_command){ .type = META_CMD_SETTING_PUT, .setting_put = site }), META_OK);
        w.seed = seed;
        for (; model->count < STEPS; model->count++) { /* the first was written by a client, whatever its time */
            struct version *version = &model->versions[model->count];
            *version = version_draw(&w, false);
            version->mtime_ms += UINT64_C(1700000000000);
            version->place = model->count > 0 ? meta_import_place(version->mtime_ms, version[-1].place) : 0;
        }
        model->versions[0].id.foreign_id = SLICE_EMPTY;
        for (unsigned i = 0; i < 2 * STEPS; i++) {
            replica_send(&w, &model->versions[i >= STEPS || (i == 0 && seed % 2 == 0) ? i % STEPS : below(&w, STEPS)]);
        }
        bucket_check(&w, w.model);
        fixture_close(&w.f);
    }
}

static void each_phase_refuses_what_it_cannot_do(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, META_VERSIONING_ENABLED, META_MIGRATION_PREPARING);
    const struct version version = version_draw(&w, false);
    const struct meta_command suspend = { .type = META_CMD_BUCKET_VERSIONING,
                                          .bucket_versioning = { slice_str("bucket"), META_VERSIONING_SUSPENDED, 0 } };
    const struct meta_command delete = { .type = META_CMD_BUCKET_DELETE, .bucket_delete.name = slice_str("bucket") };
    const struct meta_command forget = { .type = META_CMD_DOCUMENT_PUT,
                                         .document_put = { .bucket_id = w.bucket, .document.kind = META_DOC_MIGRATION, .remove = true } };
    assert_int_equal(fixture_put(&w.f, w.bucket, "a", "x").outcome, META_MIGRATING);
    assert_int_equal(fixture_head(&w.f, w.bucket, "a").outcome, META_MIGRATING);
    assert_int_equal(list_get(&w, META_QRY_LIST, SLICE_EMPTY).outcome, META_MIGRATING);
    assert_int_equal(outcome_of(&w, write_command(&w, 0, &version)), META_BUCKET_STATE);
    assert_int_equal(migration_step(&w, META_MIGRATION_OPEN), META_OK);
    assert_int_equal(outcome_of(&w, suspend), META_MIGRATING);
    assert_int_equal(outcome_of(&w, delete), META_MIGRATING);
    assert_int_equal(outcome_of(&w, forget), META_INVALID);
    world_finish(&w);
    assert_int_equal(outcome_of(&w, write_command(&w, 0, &version)), META_BUCKET_STATE);
    assert_int_equal(migration_step(&w, META_MIGRATION_OPEN), META_BUCKET_STATE);
    assert_int_equal(outcome_of(&w, suspend), META_OK);
    assert_int_equal(outcome_of(&w, delete), META_OK);
    fixture_close(&w.f);
}

static uint32_t active_rules_count(struct world *w)
{
    struct meta_jobs_reply reply;
    const struct meta_query query = { .type = META_QRY_JOBS, .from = META_JOB_LIFECYCLE };
    assert_int_equal(meta_jobs_reply_decode(fixture_query(&w->f, &query), &w->f.arena, &reply), ERRC_OK);
    return reply.count;
}

static void the_finish_enables_rules_and_collects_many_traces(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, META_VERSIONING_UNSET, META_MIGRATION_LIVE);
    const struct meta_document_put rules = { .bucket_id = w.bucket,
                                             .document = { .kind = META_DOC_LIFECYCLE, .value = slice_str("rules") } };
    assert_int_equal(outcome_of(&w, (struct meta_command){ .type = META_CMD_DOCUMENT_PUT, .document_put = rules }), META_OK);
    for (unsigned i = 0; i < 5000; i++) { /* more than one step collects */
        assert_int_equal(fixture_delete(&w.f, w.bucket, arena_format(&w.f.arena, "%u", i)).outcome, META_OK);
    }
    assert_int_equal(active_rules_count(&w), 0);
    world_finish(&w);
    assert_int_equal(active_rules_count(&w), 1);
    fixture_close(&w.f);
}

static void an_expected_key_stops_a_checked_finish(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, META_VERSIONING_UNSET, META_MIGRATION_LIVE);
    const struct slice key = slice_str("served");
    const struct meta_command expect = { .type = META_CMD_MIGRATION_PUT,
                                         .migration_put = {
                                             .bucket_id = w.bucket, .step = META_MIGRATION_EXPECT, .key_count = 1, .keys = &key } };
    assert_int_equal(outcome_of(&w, expect), META_OK);
    assert_int_equal(migration_step(&w, META_MIGRATION_FINISH_CHECKED), META_PRECONDITION);
    assert_int_equal(fixture_delete(&w.f, w.bucket, "served").outcome, META_OK);
    assert_int_equal(outcome_of(&w, expect), META_OK);
    assert_int_equal(migration_step(&w, META_MIGRATION_FINISH_CHECKED), META_OK);
    assert_int_equal(outcome_of(&w, expect), META_BUCKET_STATE);
    fixture_close(&w.f);
}

static void a_repeated_run_follows_the_source_until_a_client_writes(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, META_VERSIONING_UNSET, META_MIGRATION_LIVE);
    const struct version older = version_draw(&w, true);
    struct version newer = version_draw(&w, true);
    newer.mtime_ms = older.mtime_ms + 1;
    struct meta_command prune = delete_command(&w, 0, &newer);
    prune.import.given = true;
    assert_int_equal(outcome_of(&w, write_command(&w, 0, &older)), META_OK);
    assert_int_equal(outcome_of(&w, write_command(&w, 0, &newer)), META_OK);
    assert_int_equal(outcome_of(&w, write_command(&w, 0, &older)), META_EXISTS);
    assert_true(slice_equal(fixture_head(&w.f, w.bucket, "a").row.etag, newer.etag));
    assert_int_equal(outcome_of(&w, prune), META_OK);
    assert_int_equal(outcome_of(&w, write_command(&w, 0, &newer)), META_OK);
    assert_int_equal(fixture_put(&w.f, w.bucket, "a", "local").outcome, META_OK);
    assert_int_equal(outcome_of(&w, prune), META_SUPERSEDED);
    fixture_close(&w.f);
}

static void imports_get_no_default_retention_and_weaken_none(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, META_VERSIONING_ENABLED, META_MIGRATION_LIVE);
    const struct meta_bucket_lock_put lock = { w.bucket, { .enabled = true, .mode = META_LOCK_COMPLIANCE, .days = 1 } };
    const struct version version = version_draw(&w, false);
    struct meta_command refresh = tag_command(&w, 0, &version), prune = delete_command(&w, 0, &version);
    assert_int_equal(outcome_of(&w, (struct meta_command){ .type = META_CMD_BUCKET_LOCK, .bucket_lock = lock }), META_OK);
    assert_int_equal(outcome_of(&w, prune), META_NOT_ARRIVED); /* a client's delete: the lock is still at the source */
    assert_int_equal(outcome_of(&w, write_command(&w, 0, &version)), META_OK);
    assert_int_equal(version_get(&w, 0, &version).attributes.lock_mode, META_LOCK_NONE);
    refresh.import.given = prune.import.given = true;
    refresh.version_set.parts = META_SET_RETENTION;
    refresh.version_set.attributes = (struct meta_attributes){ .lock_mode = META_LOCK_COMPLIANCE, .retain_until_ms = UINT64_C(1) << 45 };
    assert_int_equal(outcome_of(&w, refresh), META_OK);
    refresh.version_set.attributes.retain_until_ms--;
    assert_int_equal(outcome_of(&w, refresh), META_LOCKED);
    assert_int_equal(outcome_of(&w, prune), META_LOCKED);
    fixture_close(&w.f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(imports_and_local_changes_commute),
        cmocka_unit_test(a_standby_keeps_the_order_of_imports),
        cmocka_unit_test(each_phase_refuses_what_it_cannot_do),
        cmocka_unit_test(the_finish_enables_rules_and_collects_many_traces),
        cmocka_unit_test(an_expected_key_stops_a_checked_finish),
        cmocka_unit_test(a_repeated_run_follows_the_source_until_a_client_writes),
        cmocka_unit_test(imports_get_no_default_retention_and_weaken_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
