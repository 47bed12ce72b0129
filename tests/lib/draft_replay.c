#include "tests/lib/draft_replay.h"

#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "metadata/machine/machine_draft.h"
#include "tests/lib/machine_fixture.h"

#define DRAFT_COMMANDS_MAX 12

enum step { STEP_CREATE, STEP_LOOK, STEP_DECIDE, STEP_HASH, STEP_WRITE, STEP_CLOSE, STEP_COUNT };

struct open_draft {
    struct machine_draft *draft;
    uint64_t first_index;
    struct slice commands[DRAFT_COMMANDS_MAX];
    unsigned count;
    struct enc results;
    uint8_t direct_chain[MACHINE_CHAIN_BYTES];
};

struct replay {
    struct dec log;
    uint64_t index, random;
    struct machine *direct, *drafted;
    struct open_draft open[MACHINE_DRAFTS_MAX];
    uint64_t passed[STEP_COUNT]; /* by how many drafts */
};

static unsigned below(struct replay *r, unsigned end)
{
    return (unsigned)(fixture_random(&r->random) >> 33) % end;
}

static void step_create(struct replay *r, struct open_draft *open)
{
    const unsigned wanted = 1 + below(r, 1 + below(r, DRAFT_COMMANDS_MAX));
    *open = (struct open_draft){ .draft = machine_draft_create(r->drafted), .first_index = r->index + 1 };
    while (open->count < wanted && dec_left(&r->log) > 0) {
        open->commands[open->count++] = dec_bytes(&r->log);
    }
    r->index += open->count;
}

static void step_look(struct replay *r, struct open_draft *open)
{
    for (unsigned i = 0; i < open->count; i++) {
        if (below(r, 8) > 0) {
            machine_draft_look_ahead(open->draft, open->commands[i]);
        }
    }
}

static void step_decide(struct replay *r, struct open_draft *open)
{
    (void)r;
    struct error e = ERROR_INIT;
    machine_draft_begin(open->draft);
    for (unsigned i = 0; i < open->count; i++) {
        ASSERT(machine_draft_decide(open->draft, open->first_index + i, 0, &open->commands[i], &open->results, &e) == ERRC_OK);
    }
}

static void step_hash(struct replay *r, struct open_draft *open)
{
    (void)r;
    machine_draft_hash(open->draft);
}

static void step_write(struct replay *r, struct open_draft *open)
{
    struct error e = ERROR_INIT;
    struct enc results = ENC_INIT;
    ASSERT(machine_draft_write(open->draft, &e) == ERRC_OK);
    for (unsigned i = 0; i < open->count; i++) {
        ASSERT(machine_apply(r->direct, open->first_index + i, 0, open->commands[i], &results, &e) == ERRC_OK);
    }
    ASSERT(slice_equal(enc_slice(&results), enc_slice(&open->results)));
    machine_chain(r->direct, open->direct_chain);
    enc_free(&results);
}

static void step_close(struct replay *r, struct open_draft *open)
{
    uint8_t chain[MACHINE_CHAIN_BYTES];
    machine_draft_close(open->draft);
    machine_chain(r->drafted, chain);
    ASSERT(memcmp(chain, open->direct_chain, sizeof(chain)) == 0);
    enc_free(&open->results);
}

static void query_compare(struct replay *r, struct meta_query query)
{
    struct enc bytes = ENC_INIT, direct = ENC_INIT, drafted = ENC_INIT;
    meta_query_encode(&bytes, &query);
    ASSERT(machine_query(r->direct, enc_slice(&bytes), false, &direct, NULL) == ERRC_OK);
    ASSERT(machine_query(r->drafted, enc_slice(&bytes), false, &drafted, NULL) == ERRC_OK);
    ASSERT(slice_equal(enc_slice(&direct), enc_slice(&drafted)));
    enc_free(&bytes);
    enc_free(&direct);
    enc_free(&drafted);
}

/* These use all that the machine keeps in memory for queries. */
static void queries_compare(struct replay *r)
{
    query_compare(r, (struct meta_query){ .type = META_QRY_STATUS });
    query_compare(r, (struct meta_query){ .type = META_QRY_OBJECT, .bucket_id = 1, .key = slice_str("k") });
    query_compare(r, (struct meta_query){ .type = META_QRY_JOURNALS, .limit = 1 });
    query_compare(r, (struct meta_query){ .type = META_QRY_MAP, .from = 1 }); /* the changes since the empty map */
    ASSERT(machine_written_level(r->drafted) == machine_level(r->direct));
}

static bool step_is_possible(const struct replay *r, unsigned step)
{
    if (step == STEP_CREATE) {
        return dec_left(&r->log) > 0 && r->passed[STEP_CREATE] - r->passed[STEP_CLOSE] < MACHINE_DRAFTS_MAX;
    }
    return r->passed[step] < r->passed[step - 1];
}

void draft_rows_compare(struct kv *left, struct kv *right)
{
    const struct kv_vt *vt = left->vt;
    struct kv_iterator *one = vt->iterate(left, SLICE_EMPTY, SLICE_EMPTY), *two = vt->iterate(right, SLICE_EMPTY, SLICE_EMPTY);
    vt->iterator_seek(one, SLICE_EMPTY);
    vt->iterator_seek(two, SLICE_EMPTY);
    while (vt->iterator_valid(one) && vt->iterator_valid(two)) {
        ASSERT(slice_equal(vt->iterator_key(one), vt->iterator_key(two)));
        ASSERT(slice_equal(vt->iterator_value(one), vt->iterator_value(two)));
        vt->iterator_next(one);
        vt->iterator_next(two);
    }
    ASSERT(!vt->iterator_valid(one) && !vt->iterator_valid(two));
    vt->iterator_destroy(one);
    vt->iterator_destroy(two);
}

void draft_replay(struct slice log, struct kv *direct, struct kv *drafted)
{
    static void (*const steps[STEP_COUNT])(struct replay * r, struct open_draft * open) = {
        step_create, step_look, step_decide, step_hash, step_write, step_close,
    };
    struct replay r = { .log = dec_of(log), .random = crc32c_update(0, log.data, log.len) | 1 };
    ASSERT(machine_open(direct, &r.direct, NULL) == ERRC_OK && machine_open(drafted, &r.drafted, NULL) == ERRC_OK);
    while (dec_left(&r.log) > 0 || r.passed[STEP_CLOSE] < r.passed[STEP_CREATE]) {
        const unsigned step = below(&r, STEP_COUNT);
        if (step_is_possible(&r, step)) {
            steps[step](&r, &r.open[r.passed[step]++ % MACHINE_DRAFTS_MAX]);
            queries_compare(&r);
        }
    }
    draft_rows_compare(direct, drafted);
    machine_close(r.direct);
    machine_close(r.drafted);
    direct->vt->close(direct);
    drafted->vt->close(drafted);
}
