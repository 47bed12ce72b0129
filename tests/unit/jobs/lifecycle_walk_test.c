/*
 * Goal: beside writers, lifecycle takes nothing that is locked, newer than its rule says, or spared by it; and all that is due, in the end.
 * Method: random puts, deletes and holds, with a model that knows since when each version was continuously past; between them the walk goes
 * on page by page over the real state machine, and what it proposes comes there late. Each answer is held against the model.
 */
#include "features/jobs/lifecycle/lifecycle_walk.h"
#include "metadata/machine/machine.h"
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#define ROUNDS 150
#define STEPS 400
#define KEYS 3
#define VERSIONS 400 /* of a key, in a round */
#define DAY 100      /* ms; each put or delete takes 10 */
#define LATE 8       /* proposals under way */

struct version {
    uint64_t seq, nonce, written_ms;
    uint64_t past_ms;              /* without a break since then */
    bool marker, held, gone;
};

struct model {
    struct version versions[KEYS][VERSIONS]; /* the oldest first */
    unsigned count[KEYS];
};

struct world {
    struct fixture f;
    struct model model;
    uint64_t random, bucket, generation;
    unsigned days, noncurrent_days, newer;
    struct lifecycle_rule rule;
    struct lifecycle_rules rules;
    struct slice key;   /* the walk is behind this version */
    uint64_t seq;
    struct lifecycle_above above;
    struct meta_command late[LATE];
    unsigned late_key[LATE], late_count;
};

static const char *const keys[KEYS] = { "a", "b", "b/c" };

static unsigned below(struct world *w, unsigned end)
{
    return (unsigned)(fixture_random(&w->random) >> 33) % end;
}

static struct version *current(struct model *model, unsigned key)
{
    for (unsigned i = model->count[key]; i > 0; i--) {
        if (!model->versions[key][i - 1].gone) {
            return &model->versions[key][i - 1];
        }
    }
    return NULL;
}

static void pushed(struct world *w, unsigned key, struct meta_result result, bool marker, bool held, uint64_t now_ms)
{
    struct version *below_it = current(&w->model, key);
    if (below_it != NULL) {
        below_it->past_ms = now_ms;
    }
    assert_true(w->model.count[key] < VERSIONS);
    w->model.versions[key][w->model.count[key]++] =
        (struct version){ .seq = result.seq, .nonce = result.nonce, .written_ms = now_ms, .marker = marker, .held = held };
}

static void write_something(struct world *w)
{
    unsigned key = below(w, KEYS);
    struct version *top = current(&w->model, key);
    unsigned what = below(w, 10);
    if (what < 6) {
        struct meta_command put = fixture_put_inline(&w->f, w->bucket, slice_str(keys[key]), slice_str("x"));
        bool held = below(w, 8) == 0;
        put.object_put.attributes.hold = held ? META_HOLD_ON : META_HOLD_UNSET;
        pushed(w, key, fixture_apply(&w->f, &put), false, held, w->f.clock_ms);
    } else if (what < 8) {
        pushed(w, key, fixture_delete(&w->f, w->bucket, keys[key]), true, false, w->f.clock_ms);
    } else if (top != NULL && !top->held) { /* takes back the last change */
        const struct meta_version_ref ref = { .seq = top->seq, .nonce = top->nonce };
        assert_int_equal(fixture_delete_version(&w->f, w->bucket, keys[key], ref).outcome, META_OK);
        top->gone = true;
    }
}

/* ---- what the state machine has agreed to ---- */

static unsigned newer_than(struct model *model, unsigned key, const struct version *version)
{
    unsigned newer = 0;
    for (const struct version *it = version + 1; it < &model->versions[key][model->count[key]]; it++) {
        newer += !it->gone && it != current(model, key) ? 1 : 0;
    }
    return newer;
}

static struct version *meant(struct model *model, unsigned key, uint64_t seq)
{
    for (unsigned i = 0; i < model->count[key]; i++) {
        if (model->versions[key][i].seq == seq) {
            return &model->versions[key][i];
        }
    }
    return NULL;
}

static void expired(struct world *w, unsigned key, const struct meta_version_expire *cmd, struct meta_result result)
{
    struct version *version = meant(&w->model, key, cmd->seq);
    assert_non_null(version);
    bool is_current = version == current(&w->model, key);
    assert_false(version->gone);
    assert_int_equal(is_current, cmd->what != META_EXPIRE_NONCURRENT);
    if (cmd->what == META_EXPIRE_CURRENT) {
        assert_false(version->marker);
        assert_true(cmd->mtime_ms >= version->written_ms + w->days * DAY);
        pushed(w, key, result, true, false, cmd->mtime_ms);
        return;
    }
    assert_false(version->held);
    if (cmd->what == META_EXPIRE_MARKER) {
        assert_true(version->marker);
        version->gone = true;
        assert_null(current(&w->model, key)); /* it hid nothing */
        return;
    }
    assert_true(cmd->mtime_ms >= version->past_ms + w->noncurrent_days * DAY);
    assert_true(newer_than(&w->model, key, version) >= w->newer);
    version->gone = true;
}

static void one_arrives(struct world *w)
{
    if (w->late_count > 0) {
        unsigned at = below(w, w->late_count);
        const struct meta_command cmd = w->late[at];
        unsigned key = w->late_key[at];
        w->late[at] = w->late[--w->late_count];
        w->late_key[at] = w->late_key[w->late_count];
        struct meta_result result = fixture_apply(&w->f, &cmd);
        if (result.outcome == META_OK) {
            expired(w, key, &cmd.version_expire, result);
        }
    }
}

/* ---- the walk ---- */

static void propose(struct world *w, const struct meta_list_entry *entry, enum lifecycle_act act)
{
    static const uint8_t kinds[] = { [LIFECYCLE_EXPIRE] = META_EXPIRE_CURRENT, [LIFECYCLE_DROP_MARKER] = META_EXPIRE_MARKER,
                                     [LIFECYCLE_DROP] = META_EXPIRE_NONCURRENT };
    unsigned key = 0;
    while (!slice_equal_str(entry->key, keys[key])) {
        key++;
    }
    while (w->late_count == LATE) {
        one_arrives(w);
    }
    struct meta_command *cmd = &w->late[w->late_count];
    w->late_key[w->late_count++] = key;
    *cmd = (struct meta_command){ .type = META_CMD_VERSION_EXPIRE, .leader_ms = w->f.clock_ms };
    cmd->version_expire = (struct meta_version_expire){
        .bucket_id = w->bucket, .key = slice_str(keys[key]), .generation = w->generation, .what = kinds[act], .seq = entry->row.seq,
        .version_nonce = entry->row.nonce, .successor = w->above.seq, .newer = w->newer, .nonce = fixture_random(&w->random),
        .mtime_ms = w->f.clock_ms,
    };
}

/* One page, as a worker does it. False: it was the last one. */
static bool page(struct world *w)
{
    struct meta_list_reply reply;
    const struct meta_query query = { .type = META_QRY_LIST_VERSIONS, .bucket_id = w->bucket, .marker = w->key, .marker_seq = w->seq,
                                      .limit = 2 + below(w, 9) };
    assert_int_equal(meta_list_reply_decode(fixture_query(&w->f, &query), &w->f.arena, &reply), ERRC_OK);
    for (uint32_t i = 0; i + reply.truncated < reply.count; i++) {
        const struct meta_list_entry *entry = &reply.entries[i];
        if (entry->latest || !slice_equal(entry->key, w->key)) {
            w->above = (struct lifecycle_above){ .seq = 0 };
        }
        struct lifecycle_version version = lifecycle_walk_look(&w->above, entry,
                                                               i + 1 == reply.count || !slice_equal(entry[1].key, entry->key));
        enum lifecycle_act act = lifecycle_due(&w->rules, &version, w->f.clock_ms, DAY).act;
        if (act != LIFECYCLE_KEEP) {
            propose(w, entry, act);
        }
        lifecycle_walk_pass(&w->above, entry, act);
        w->key = entry->key;
        w->seq = entry->row.seq;
    }
    w->key = reply.truncated ? w->key : SLICE_EMPTY;
    return reply.truncated;
}

/* A year later nothing is there but what the rule spares, and what is held. */
static void all_that_is_due_has_gone(struct world *w)
{
    for (unsigned pass = 0; pass < 3; pass++) {
        w->f.clock_ms += 365 * DAY;
        w->key = SLICE_EMPTY;
        while (page(w)) {
        }
        while (w->late_count > 0) {
            one_arrives(w);
        }
    }
    for (unsigned key = 0; key < KEYS; key++) {
        unsigned older = 0;
        const struct version *top = current(&w->model, key);
        for (unsigned i = 0; i < w->model.count[key]; i++) {
            const struct version *version = &w->model.versions[key][i];
            older += !version->gone && !version->held && version != top ? 1 : 0;
        }
        assert_true(older <= w->newer);
        assert_true(top == NULL || top->marker); /* which hides what is held or spared */
    }
}

static void world_open(struct world *w, uint64_t seed)
{
    uint8_t level = 4;
    *w = (struct world){ .random = seed };
    fixture_open(&w->f);
    const struct meta_command raise = { .type = META_CMD_SETTING_PUT, .setting_put = { slice_str("level"), slice_of(&level, 1) } };
    assert_int_equal(fixture_apply(&w->f, &raise).outcome, META_OK);
    w->bucket = fixture_bucket(&w->f, "bucket", META_VERSIONING_ENABLED);
    const struct meta_command lock = { .type = META_CMD_BUCKET_LOCK, .bucket_lock = { w->bucket, { .enabled = true } } };
    assert_int_equal(fixture_apply(&w->f, &lock).outcome, META_OK);
    const struct meta_command rules = { .type = META_CMD_DOCUMENT_PUT,
                                        .document_put = {
                                            w->bucket, { META_DOC_LIFECYCLE, SLICE_EMPTY, slice_str("rules") }, false, SLICE_EMPTY } };
    assert_int_equal(fixture_apply(&w->f, &rules).outcome, META_OK);
    w->generation = fixture_bucket_get(&w->f, w->bucket).revision;
    w->days = 1 + below(w, 5);
    w->noncurrent_days = 1 + below(w, 5);
    w->newer = below(w, 3);
    w->rule = (struct lifecycle_rule){ .smaller_than = UINT64_MAX, .days = w->days, .noncurrent_days = w->noncurrent_days,
                                       .noncurrent_newer = w->newer };
    w->rules = (struct lifecycle_rules){ .rules = &w->rule, .count = 1 };
}

static void beside_writers(void **state)
{
    (void)state;
    struct world *w = malloc(sizeof(*w));
    for (uint64_t round = 1; round <= ROUNDS; round++) {
        world_open(w, round * 0x9e3779b97f4a7c15u);
        for (unsigned step = 0; step < STEPS; step++) {
            unsigned what = below(w, 4);
            if (what < 2) {
                write_something(w);
            } else if (what == 2) {
                one_arrives(w);
            } else {
                (void)page(w);
            }
        }
        all_that_is_due_has_gone(w);
        fixture_close(&w->f);
    }
    free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(beside_writers) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
