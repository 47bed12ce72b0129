#include "metadata/machine/machine_draft.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "metadata/machine/look_ahead.h"
#include "metadata/machine/machine_state.h"
#include "metadata/machine/overlay.h"

STATIC_ASSERT(OVERLAY_LAYERS_MAX >= 2 * MACHINE_DRAFTS_MAX, "each open draft has a layer, and as many closed ones may be kept");

enum draft_state { DRAFT_CREATED, DRAFT_BEGUN, DRAFT_HASHED, DRAFT_WRITTEN };

/* What one command adds to the chain. */
struct chain_link {
    struct chain_link *next;
    struct machine_place place;
    const struct overlay_call *calls;
    struct slice counters;
};

struct machine_draft {
    struct machine *m;
    uint64_t number;
    enum draft_state state;
    struct row_list read_ahead, rows;
    struct chain_link *links, **links_end; /* in the arena of `rows` */
    struct machine_update update;
    uint64_t last_reader; /* once closed: the newest draft that may have looked ahead before this one was written */
    struct machine_draft *next_kept;
};

struct machine_drafts {
    struct overlay overlay;
    struct kv_batch *overlay_batch;
    uint64_t created, begun, closed;        /* the number of the last draft that was */
    struct machine_draft *kept, **kept_end; /* closed, but still layers of the overlay; oldest first */

    uint64_t hashed; /* the hashing thread's, like the next */
    struct kv_batch *hashed_batch;
    uint64_t written; /* the writing thread's, like the next */
    bool write_failed;
};

struct machine_drafts *machine_drafts_create(struct kv *store)
{
    struct machine_drafts *drafts = mem_zalloc(sizeof(*drafts));
    overlay_init(&drafts->overlay, store);
    drafts->overlay_batch = drafts->overlay.kv.vt->batch_create(&drafts->overlay.kv);
    drafts->hashed_batch = store->vt->batch_create(store);
    drafts->kept_end = &drafts->kept;
    return drafts;
}

bool machine_drafts_are_closed(const struct machine_drafts *drafts)
{
    return drafts->closed == drafts->created && drafts->overlay.layer_count == 0;
}

void machine_drafts_destroy(struct machine_drafts *drafts)
{
    ASSERT(machine_drafts_are_closed(drafts));
    drafts->overlay.kv.vt->batch_destroy(drafts->overlay_batch);
    drafts->overlay.store->vt->batch_destroy(drafts->hashed_batch);
    mem_free(drafts);
}

struct machine_draft *machine_draft_create(struct machine *m)
{
    ASSERT(m->drafts->created - m->drafts->closed < MACHINE_DRAFTS_MAX);
    struct machine_draft *draft = mem_zalloc(sizeof(*draft));
    draft->m = m;
    draft->number = ++m->drafts->created;
    draft->links_end = &draft->links;
    row_list_init(&draft->read_ahead);
    row_list_init(&draft->rows);
    return draft;
}

void machine_draft_look_ahead(struct machine_draft *draft, struct slice command)
{
    ASSERT(draft->state == DRAFT_CREATED);
    look_ahead(draft->m->store, command, &draft->read_ahead);
}

void machine_draft_begin(struct machine_draft *draft)
{
    struct machine_drafts *drafts = draft->m->drafts;
    ASSERT(draft->state == DRAFT_CREATED);
    ASSERT(draft->number == drafts->begun + 1 || draft->number == drafts->closed + 1);
    drafts->begun = draft->number;
    draft->state = DRAFT_BEGUN;
    overlay_push(&drafts->overlay, &draft->rows, &draft->read_ahead);
}

enum errc machine_draft_decide(struct machine_draft *draft, uint64_t index, uint32_t sub, const struct slice *command,
                               struct enc *ret_result, struct error *e)
{
    struct machine *m = draft->m;
    ASSERT(draft->state == DRAFT_BEGUN && draft->number == m->drafts->begun);
    m->draft = draft;
    m->kv = &m->drafts->overlay.kv;
    m->batch = m->drafts->overlay_batch;
    const enum errc rc = command != NULL ? machine_apply(m, index, sub, *command, ret_result, e) : machine_skip_to(m, index, sub, e);
    m->draft = NULL;
    m->kv = m->store;
    m->batch = m->store_batch;
    return rc;
}

enum errc machine_draft_commit(struct machine_draft *draft, struct slice counters, struct error *e)
{
    struct machine *m = draft->m;
    struct arena *arena = &draft->rows.arena;
    struct chain_link *link = arena_zalloc(arena, sizeof(*link));
    link->place = m->decided;
    link->counters = arena_copy(arena, counters);
    link->calls = overlay_batch_calls(m->batch);
    *draft->links_end = link;
    draft->links_end = &link->next;
    machine_update_add(m, &draft->update);
    return m->kv->vt->write(m->kv, m->batch, e);
}

bool machine_draft_is_full(const struct machine_draft *draft)
{
    return draft->rows.arena.used_bytes >= MACHINE_DRAFT_FULL_BYTES;
}

/* The chain covers the batch that each command would have written by itself. */
void machine_draft_hash(struct machine_draft *draft)
{
    struct machine *m = draft->m;
    const struct kv_vt *vt = m->store->vt;
    struct kv_batch *batch = m->drafts->hashed_batch;
    ASSERT(draft->state == DRAFT_BEGUN && draft->number > m->drafts->hashed);
    m->drafts->hashed = draft->number;
    for (const struct chain_link *link = draft->links; link != NULL; link = link->next) {
        vt->batch_clear(batch);
        overlay_calls_repeat(link->calls, vt, batch);
        machine_chain_advance(m, link->place, vt->batch_bytes(batch), link->counters, &draft->update);
    }
    draft->state = DRAFT_HASHED;
}

/* Each key once and in order, which is what the store inserts fastest. */
static enum errc rows_write(struct machine_draft *draft, struct error *e)
{
    struct machine *m = draft->m;
    const struct kv_vt *vt = m->store->vt;
    vt->batch_clear(m->store_batch);
    for (const struct listed_row *row = draft->rows.first[0]; row != NULL; row = row->next[0]) {
        if (row->is_absent) {
            vt->batch_delete(m->store_batch, row->key);
        } else {
            vt->batch_put(m->store_batch, row->key, row->value);
        }
    }
    return machine_update_write(m, &draft->update, e);
}

enum errc machine_draft_write(struct machine_draft *draft, struct error *e)
{
    struct machine_drafts *drafts = draft->m->drafts;
    ASSERT(draft->state == DRAFT_HASHED && draft->number > drafts->written);
    if (drafts->write_failed) { /* the store would have a position without all the rows before it */
        return error_set(e, ERRC_INTERNAL, "an earlier write of the metadata failed");
    }
    const enum errc rc = draft->links != NULL ? rows_write(draft, e) : ERRC_OK;
    if (rc != ERRC_OK) {
        drafts->write_failed = true;
        return rc;
    }
    drafts->written = draft->number;
    draft->state = DRAFT_WRITTEN;
    return ERRC_OK;
}

static void draft_free(struct machine_draft *draft)
{
    row_list_done(&draft->read_ahead);
    row_list_done(&draft->rows);
    enc_free(&draft->update.map_changes);
    mem_free(draft);
}

/* Its rows go on hiding the older values that open drafts may have read ahead. */
static void layer_keep(struct machine_drafts *drafts, struct machine_draft *draft)
{
    draft->last_reader = drafts->created;
    *drafts->kept_end = draft;
    drafts->kept_end = &draft->next_kept;
}

static void layers_drop(struct machine_drafts *drafts)
{
    while (drafts->kept != NULL && drafts->kept->last_reader <= drafts->closed) {
        struct machine_draft *oldest = drafts->kept;
        drafts->kept = oldest->next_kept;
        overlay_drop_oldest(&drafts->overlay);
        draft_free(oldest);
    }
    if (drafts->kept == NULL) {
        drafts->kept_end = &drafts->kept;
    }
}

void machine_draft_close(struct machine_draft *draft)
{
    struct machine *m = draft->m;
    ASSERT(draft->number == m->drafts->closed + 1);
    m->drafts->closed = draft->number;
    if (draft->state == DRAFT_WRITTEN && draft->links != NULL) {
        m->position = draft->update.position;
    }
    if (draft->state == DRAFT_BEGUN || draft->state == DRAFT_HASHED) {
        m->broken = true; /* its counters and caches are ahead of the store */
    }
    if (draft->state == DRAFT_CREATED) {
        draft_free(draft);
    } else {
        layer_keep(m->drafts, draft);
    }
    layers_drop(m->drafts);
}
