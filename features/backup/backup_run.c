#include "features/backup/backup_run.h"

#include "common/base/assert.h"
#include "features/backup/backup_reader.h"
#include "features/service/wait.h"

/* ---- the log ---- */

static enum errc tail_read(struct backup_run *run, size_t bytes_max, struct error *e)
{
    struct waiter waiter;
    waiter_init(&waiter);
    run->tail = (struct voter_tail){
        run->end.index, run->end.term, &run->pending, bytes_max, waiter_on_status, &waiter, .reader = run->tail.reader
    };
    voter_tail_read(run->writer.voter, &run->tail);
    const enum errc rc = waiter_wait(&waiter);
    run->tail.data = NULL;
    if (rc == ERRC_NOT_FOUND) {
        run->state = RUN_BROKEN;
        return error_set(e, rc, "the leader's log does not continue it, so it needs a new checkpoint");
    }
    return rc == ERRC_OK ? rc : error_set(e, rc, "this voter is no longer the leader");
}

static enum errc pending_fill(struct backup_run *run, struct log_mark now, struct error *e)
{
    (void)enc_reserve(&run->pending, LOG_PIECE_HEADER_BYTES);
    const enum errc rc = tail_read(run, PIECE_TEXT_BYTES_MAX, e);
    const struct voter_tail *tail = &run->tail;
    if (rc != ERRC_OK || tail->index == run->end.index) {
        enc_reset(&run->pending);
        return rc;
    }
    if (tail->index == tail->applied_index || run->mark.index <= run->end.index) {
        run->mark = (struct log_mark){ tail->applied_index, now.now_ns, now.wall_ms };
    }
    run->pending_end =
        (struct backup_point){ tail->index, tail->term, tail->index >= run->mark.index ? run->mark.wall_ms : run->end.wall_ms,
                               run->end.log_bytes + run->pending.len, run->end.log_commands + tail->command_count };
    log_piece_header_store(&(struct log_piece){ .after_index = run->end.index, .end = run->pending_end }, run->pending.data);
    return ERRC_OK;
}

enum errc backup_run_append(struct backup_run *run, struct error *e)
{
    ASSERT(run->state == RUN_APPENDING);
    struct piece_store *store = run->writer.store;
    const struct log_mark now = { .now_ns = env_now_ns(store->env), .wall_ms = env_wall_ms(store->env) };
    if (run->pending.len == 0 && voter_tail_applied(run->writer.voter) != run->end.index && pending_fill(run, now, e) != ERRC_OK) {
        return e->code;
    }
    if (run->pending.len == 0) {
        enc_free(&run->pending);
        run->covered_ns = now.now_ns;
        run->end.wall_ms = now.wall_ms;
        return ERRC_OK;
    }
    if (piece_put(store, (struct piece_name){ PIECE_LOG, run->writer.run, run->log_number }, enc_slice(&run->pending), e) != ERRC_OK) {
        return e->code;
    }
    enc_reset(&run->pending);
    run->log_number++;
    run->catalog.log[run->catalog.log_count - 1].count++;
    run->end = run->pending_end;
    if (run->end.index >= run->mark.index) {
        run->covered_ns = run->mark.now_ns;
    }
    return ERRC_OK;
}

uint64_t backup_run_needed_index(const struct backup_run *run)
{
    if (run->upload.state == UPLOAD_IDLE) {
        return run->end.index != 0 ? run->end.index : VOTER_TAIL_NONE;
    }
    return run->state == RUN_APPENDING ? run->end.index : run->upload.catalog.checkpoint.index;
}

/* ---- taking over ---- */

/* Cuts the catalog's log before its first unreadable piece, and finds out where it ends. */
static enum errc end_find(struct backup_run *run, struct catalog *catalog, struct error *e)
{
    for (unsigned i = 0; i < catalog->log_count; i++) {
        const uint32_t count = piece_list_readable(&run->writer.store->list, PIECE_LOG, catalog->log[i]);
        if (count < catalog->log[i].count) {
            catalog->log[i].count = count;
            catalog->log_count = i + 1;
        }
    }
    run->end = catalog->checkpoint;
    if (catalog_log_pieces(catalog) == 0) {
        return ERRC_OK;
    }
    struct enc memory = ENC_INIT;
    struct log_piece last = { .after_index = 0 };
    const enum errc rc = backup_log_read(run->writer.store, catalog, catalog_log_pieces(catalog) - 1, &memory, &last, e);
    if (rc == ERRC_OK && last.end.index > run->end.index) {
        run->end = last.end;
    }
    enc_free(&memory);
    return rc;
}

/* Only the last piece may be unfinished. To cut off more would take back changes whose shards are freed. */
static enum errc catalog_continue(struct backup_run *run, struct error *e)
{
    struct catalog next = run->catalog;
    struct error why = ERROR_INIT;
    run->state = RUN_BROKEN;
    if (end_find(run, &next, &why) != ERRC_OK || tail_read(run, 0, &why) != ERRC_OK) {
        return why.code == ERRC_UNAVAILABLE ? error_set(e, why.code, "%s", why.text) : ERRC_OK;
    }
    if (next.log_count == CATALOG_LOG_SPANS_MAX || catalog_log_pieces(&next) + 1 < catalog_log_pieces(&run->catalog)) {
        return ERRC_OK;
    }
    next.log[next.log_count++] = (struct piece_span){ run->writer.run, run->log_number, 0 };
    const struct catalog found = run->catalog;
    const struct backup_point found_end = run->end;
    run->catalog = next;
    run->state = RUN_APPENDING;
    /* The first piece precedes the catalog, so that the new backup is not older than one whose last piece is on offline disks. */
    if (backup_run_append(run, e) != ERRC_OK || backup_catalog_put(&run->writer, &run->catalog, e) != ERRC_OK) {
        run->catalog = found;
        run->end = found_end;
        return e->code;
    }
    return ERRC_OK;
}

void backup_run_close(struct backup_run *run)
{
    catalog_free(&run->catalog);
    checkpoint_upload_end(&run->upload);
    log_reader_close(&run->tail.reader);
    enc_free(&run->pending);
    *run =
        (struct backup_run){ .disks = run->disks,
                             .writer = { .store = run->writer.store, .voter = run->writer.voter, .completions = run->writer.completions } };
}

enum errc backup_run_open(struct backup_run *run, struct error *e)
{
    unsigned skipped = 0;
    backup_run_close(run);
    run->writer.run = piece_run_next(run->writer.store);
    enum errc rc = backup_catalog_find(run->writer.store, &run->catalog, &skipped, e);
    if (rc == ERRC_NOT_FOUND || rc == ERRC_DENIED) {
        error_clear(e);
        run->state = RUN_EMPTY;
        return ERRC_OK;
    }
    if (rc == ERRC_OK) {
        rc = catalog_continue(run, e);
    }
    if (rc != ERRC_OK && rc != ERRC_NOT_FOUND) {
        run->state = RUN_UNOPENED;
        run->covered_ns = 0;
    }
    return rc;
}

/* ---- checkpoints ---- */

enum errc backup_run_checkpoint_begin(struct backup_run *run, struct error *e)
{
    const enum errc rc = checkpoint_upload_begin(&run->upload, &run->writer, e);
    run->upload_log_number = run->log_number;
    run->upload.catalog.checkpoint.log_bytes = run->end.log_bytes;
    run->upload.catalog.checkpoint.log_commands = run->end.log_commands;
    return rc;
}

/* The new catalog either shares the newest pieces with the old one, or has a log of its own that starts at its checkpoint. */
static enum errc catalog_replace(struct backup_run *run, struct error *e)
{
    struct piece_store *store = run->writer.store;
    struct catalog *next = &run->upload.catalog;
    const bool shares_log = run->state == RUN_APPENDING;
    next->log_count = 1;
    next->log[0] = (struct piece_span){ run->writer.run, run->upload_log_number, run->log_number - run->upload_log_number };
    if (!shares_log) { /* the unused number ends the old catalog's log, whether or not the pending piece exists */
        next->log[0] = (struct piece_span){ run->writer.run, run->log_number + 2, 0 };
    }
    if (store->vt->list(store, e) != ERRC_OK) {
        return e->code;
    }
    if (!catalog_has_checkpoint(next, &store->list) || !catalog_has_log(next, &store->list)) {
        checkpoint_upload_end(&run->upload);
        return error_set(e, ERRC_UNAVAILABLE, "disks with parts of the new checkpoint have gone offline");
    }
    if (backup_catalog_put(&run->writer, next, e) != ERRC_OK) {
        return e->code;
    }
    if (!shares_log) {
        enc_reset(&run->pending);
        run->log_number = next->log[0].first;
        run->end = next->checkpoint;
        run->covered_ns = 0;
    }
    catalog_free(&run->catalog);
    run->catalog = *next;
    run->upload = (struct checkpoint_upload){ .state = UPLOAD_IDLE };
    run->state = RUN_APPENDING;
    return ERRC_OK;
}

enum errc backup_run_checkpoint_step(struct backup_run *run, struct error *e)
{
    if (run->upload.state == UPLOAD_SENT) {
        return catalog_replace(run, e);
    }
    return checkpoint_upload_step(&run->upload, &run->writer, &run->catalog, e);
}

/* ---- listings ---- */

void backup_run_check(struct backup_run *run)
{
    const struct piece_list *list = &run->writer.store->list;
    const struct piece_span self = { run->catalog.name.run, run->catalog.name.number, 1 };
    ASSERT(run->state != RUN_UNOPENED);
    if (piece_list_readable(list, PIECE_CATALOG, self) == 0 || !catalog_has_checkpoint(&run->catalog, list)) {
        run->state = RUN_EMPTY;
    } else if (run->state == RUN_APPENDING && !catalog_has_log(&run->catalog, list)) {
        struct catalog readable = run->catalog;
        struct error ignored = ERROR_INIT;
        (void)end_find(run, &readable, &ignored); /* the checkpoint's moment stands in */
        run->state = RUN_BROKEN;
        run->covered_ns = 0;
    }
}

/* Until it has a complete backup, a run frees only files that no catalog can refer to. */
static bool is_abandoned_file(const struct backup_run *run, struct piece_name name)
{
    const struct piece_list *list = &run->writer.store->list;
    const size_t catalog_count = piece_list_seek(list, (struct piece_name){ .kind = PIECE_CATALOG + 1 });
    const bool is_after_catalogs = catalog_count == 0 || name.run > list->entries[catalog_count - 1].name.run;
    return name.kind == PIECE_FILE && (name.run == run->writer.run || (is_after_catalogs && list->silent_disks == 0));
}

void backup_run_mark_others(const struct backup_run *run, bool *is_needed)
{
    const struct piece_list *list = &run->writer.store->list;
    catalog_mark(&run->upload.catalog, list, is_needed);
    for (size_t i = 0; i < list->count; i++) {
        const struct piece_name name = list->entries[i].name;
        is_needed[i] |= run->state != RUN_APPENDING && !is_abandoned_file(run, name);
    }
}
