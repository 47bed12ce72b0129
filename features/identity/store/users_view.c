#include "features/identity/store/users_view.h"

#include "common/base/level.h"
#include "common/base/mem.h"
#include "features/identity/store/users_read.h"
#include "features/service/service_context.h"

#define FIRST_PAGE_ROWS 128 /* most walks end early */

struct users_view {
    struct service_context *process;
    struct users_read read;
    struct waiter waiter;
    bool is_indexed;
    enum errc status;
    struct error error;
};

static struct users_view *view_of(const struct identity_set *set)
{
    return identity_set_config(set)->source.data;
}

static void on_read(struct users_read *read)
{
    waiter_wake(read->data, read->status);
}

static void read_there(void *data)
{
    users_read_start(data);
}

static void fetch(void *data, struct identity_set *set)
{
    struct users_view *view = data;
    struct service_context *process = view->process;
    if (view->status != ERRC_OK) {
        return;
    }
    view->read = (struct users_read){ .meta = process->meta,
                                      .executor = process->completions,
                                      .credentials = process->credentials,
                                      .set = set,
                                      .done = on_read,
                                      .data = &view->waiter };
    waiter_init(&view->waiter);
    wait_run(process->completions, read_there, &view->read);
    view->status = waiter_wait(&view->waiter);
    view->error = view->read.error;
}

/* ---- walks ---- */

struct walk {
    struct users_view *view;
    struct identity_term term;
    identity_visit *visit;
    void *data;
    uint8_t key[SEALED_BOX_KEY_BYTES];
    size_t count;
    bool goes_on;
};

static void record_visit(struct walk *walk, const struct meta_identity *record)
{
    struct identity_terms terms;
    if (walk->visit == NULL && walk->view->is_indexed) {
        walk->count++;
        return;
    }
    struct identity_entry *entry = identity_entry_open(record->access_key, record->record, walk->key);
    if (entry != NULL && !walk->view->is_indexed) {
        identity_terms_of(entry->identity, &terms);
    }
    if (entry != NULL && (walk->view->is_indexed || identity_terms_have(&terms, walk->term))) {
        walk->count++;
        walk->goes_on = walk->visit == NULL || walk->visit(walk->data, entry->identity);
    }
    identity_entry_unref(entry);
}

static size_t walk_run(void *data, struct identity_term term, struct slice after, identity_visit *visit, void *visit_data)
{
    struct users_view *view = data;
    struct walk walk = { .view = view, .term = term, .visit = visit, .data = visit_data, .goes_on = true };
    struct error e = ERROR_INIT;
    META_PAGES(pages, .type = view->is_indexed ? META_QRY_IDENTITY_WALK : META_QRY_IDENTITIES,
               .name = slice_of(after.data, after.len < META_IDENTITY_NAME_BYTES_MAX ? after.len : META_IDENTITY_NAME_BYTES_MAX),
               .ids = slice_of(&term, sizeof(term)), .want_body = visit != NULL, .limit = FIRST_PAGE_ROWS);
    identity_record_key(view->process->credentials, walk.key);
    while (walk.goes_on && view->status == ERRC_OK && meta_pages_next(view->process, &pages, &e)) {
        for (uint32_t i = 0; walk.goes_on && i < pages.call.op.identities.count; i++) {
            record_visit(&walk, &pages.call.op.identities.identities[i]);
        }
        pages.query.limit = walk.count == 0 ? FIRST_PAGE_ROWS : 0;
    }
    if (pages.status != ERRC_OK) {
        view->status = pages.status;
        view->error = e;
    }
    mem_wipe(walk.key, sizeof(walk.key));
    return walk.count;
}

/* ---- life ---- */

enum errc users_view_open(struct service_context *process, struct identity_set **ret_set, struct error *e)
{
    struct users_view *view = mem_zalloc(sizeof(*view));
    struct identity_set *set = users_set_create(process->credentials, process->root, &(struct identity_source){ fetch, walk_run, view });
    view->process = process;
    fetch(view, set);
    view->is_indexed = view->read.is_indexed;
    const enum errc rc = users_view_status(set, e);
    if (rc != ERRC_OK) {
        users_view_close(set);
        return rc;
    }
    *ret_set = set;
    return ERRC_OK;
}

enum errc users_view_status(const struct identity_set *set, struct error *e)
{
    const struct users_view *view = view_of(set);
    if (view->status == ERRC_OK) {
        return ERRC_OK;
    }
    error_clear(e);
    return error_set(e, view->status, "%s", view->error.text);
}

void users_view_close(struct identity_set *set)
{
    if (set != NULL) {
        mem_free(view_of(set));
        identity_set_destroy(set);
    }
}

bool users_view_is_indexed(const struct identity_set *set)
{
    return view_of(set)->is_indexed;
}

unsigned users_view_level(struct identity_set *set)
{
    struct users_view *view = view_of(set);
    unsigned level = 0;
    if (view->status == ERRC_OK) {
        view->status = meta_level_read(view->process, &level, &view->error);
    }
    return level;
}
