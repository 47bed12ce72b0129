#include "features/backup/remote_run.h"

#include "common/base/mem.h"
#include "features/backup/backup_reader.h"
#include "features/backup/checkpoint_upload.h"
#include "features/backup/remote_store.h"
#include "features/remote/pool/remote_pool.h"
#include "features/remote/pool/remote_self.h"
#include "features/remote/s3_link.h"

#include <sys/param.h>
#include <unistd.h>

#define RETRY_NS           UINT64_C(60000000000)
#define REUSE_MS           UINT64_C(604800000) /* a piece that is damaged at the remote spoils the backups of one week at most */
#define CHECKPOINT_POLL_US 100000
#define CHECKPOINT_POLLS   36000

struct run {
    struct service_context *process;
    struct remote_schedule *schedule;
    const atomic_bool *stops;
    struct remote *remote;
    struct remote_store store;
    struct backup_writer writer;
    struct catalog previous;
    struct checkpoint_upload upload;
    uint64_t protected_index; /* tiered data that was deleted after it is kept for this destination */
};

static enum errc run_check(const struct run *run, struct error *e)
{
    struct remote_schedule current;
    if (atomic_load(run->stops) || !run->process->hooks->leads(run->process)) {
        return error_set(e, ERRC_CANCELED, "the leader has changed");
    }
    if (remote_schedule_get(run->process, &current, e) == ERRC_OK && current.set_ms != run->schedule->set_ms) {
        return error_set(e, ERRC_CANCELED, "the schedule has changed");
    }
    return e->code;
}

static enum errc request_run(void *data, struct s3_call *call, struct error *e)
{
    const struct run *run = data;
    const uint64_t until_ns = env_now_ns(run->process->env) + RETRY_NS;
    for (size_t left = call->body.len; left > 0 && !atomic_load(run->stops);) {
        left -= remote_bandwidth_wait(run->remote, left);
    }
    for (unsigned failures = 1; run_check(run, e) == ERRC_OK; failures++) {
        const enum errc rc = remote_call(run->remote, call, e);
        if ((rc != ERRC_UNAVAILABLE && rc != ERRC_IO) || !remote_retry(run->remote, failures, until_ns)) {
            return rc;
        }
        error_clear(e);
    }
    return e->code;
}

static enum errc destination_put(struct run *run, enum meta_backup_step step, uint64_t oldest_index, struct error *e)
{
    META_CALL(call);
    char *name = mem_format("%s:%s/%s", run->schedule->remote, run->schedule->bucket, run->schedule->prefix);
    const struct meta_command command = { .type = META_CMD_BACKUP_PUT, .backup_put = { (uint8_t)step, slice_str(name), oldest_index } };
    const enum errc rc = meta_call_propose(run->process, &call, &command, e);
    mem_free(name);
    if (rc == ERRC_OK && call.op.result.outcome != META_OK) {
        return error_set(e, ERRC_LIMIT, "there are too many destinations: see 'cairn recovery backup --destinations'");
    }
    run->protected_index = call.op.result.value;
    return rc;
}

/* ---- steps 1 to 4 ---- */

/* The files of failed runs go first, because they could keep the next one from fitting. */
static void files_review(struct run *run)
{
    const struct piece_list *list = &run->store.pieces.list;
    const size_t catalog_count = piece_list_seek(list, (struct piece_name){ .kind = PIECE_CATALOG + 1 });
    const uint64_t last_run = catalog_count > 0 ? list->entries[catalog_count - 1].name.run : 0;
    bool may_delete = true;
    for (size_t i = catalog_count; i < list->count; i++) {
        struct piece_entry *file = &list->entries[i];
        if (may_delete && file->name.run > last_run && file->name.run <= run->schedule->run) {
            may_delete = remote_store_delete(&run->store, file->name, &(struct error)ERROR_INIT) == ERRC_OK;
        }
        file->is_readable =
            remote_store_label((struct piece_name){ PIECE_CATALOG, file->name.run, 0 }).made_ms + REUSE_MS > env_wall_ms(run->process->env);
    }
}

/* An earlier release accepted such a schedule, and an address can come to lead here. */
static enum errc self_refuse(struct run *run, struct error *e)
{
    char key[REMOTE_STORE_KEY_BYTES];
    const struct piece_list *list = &run->store.pieces.list;
    if (list->count == 0) {
        return ERRC_OK;
    }
    return remote_self_refuse_by_key(run->process, run->remote, slice_str(run->store.bucket),
                                     remote_store_key(&run->store, list->entries[0].name, key), e);
}

static enum errc run_begin(struct run *run, struct error *e)
{
    struct piece_store *pieces = &run->store.pieces;
    if (pieces->vt->list(pieces, e) != ERRC_OK || self_refuse(run, e) != ERRC_OK) {
        return e->code;
    }
    for (size_t i = 0; run->schedule->run != 0 && i < pieces->list.count; i++) {
        if (pieces->list.entries[i].name.run > run->schedule->run) {
            return error_set(e, ERRC_CONFLICT, "a copy of this store also writes backups there: stop that, and set the schedule again");
        }
    }
    struct error why = ERROR_INIT;
    if (backup_catalog_find(pieces, &run->previous, &(unsigned){ 0 }, &why) == ERRC_UNAVAILABLE) {
        return error_set(e, why.code, "%s", why.text);
    }
    files_review(run);
    const uint64_t next = piece_run_next(pieces);
    run->schedule->run = run->writer.run = MAX(next, run->schedule->run + 1);
    return remote_schedule_put_progress(run->process, run->schedule, e) == ERRC_OK ? destination_put(run, META_BACKUP_BEGIN, 0, e)
                                                                                   : e->code;
}

static enum errc checkpoint_send(struct run *run, struct error *e)
{
    enum errc rc = checkpoint_upload_begin(&run->upload, &run->writer, e);
    for (unsigned polls = 0; rc == ERRC_OK && run->upload.state != UPLOAD_SENT;) {
        rc = checkpoint_upload_step(&run->upload, &run->writer, &run->previous, e);
        if (rc == ERRC_WOULD_BLOCK && polls++ < CHECKPOINT_POLLS) {
            error_clear(e);
            (void)usleep(CHECKPOINT_POLL_US);
            rc = run_check(run, e);
        }
    }
    return rc == ERRC_OK ? backup_catalog_put(&run->writer, &run->upload.catalog, e) : rc;
}

/* It counts once it is found as a restore would find it. */
static enum errc run_confirm(struct run *run, struct error *e)
{
    struct piece_store *pieces = &run->store.pieces;
    catalog_free(&run->previous);
    if (pieces->vt->list(pieces, e) != ERRC_OK || backup_catalog_find(pieces, &run->previous, &(unsigned){ 0 }, e) != ERRC_OK) {
        return e->code;
    }
    if (run->previous.name.run != run->writer.run) {
        return error_set(e, ERRC_CONFLICT, "the remote does not list the new backup as its latest complete one");
    }
    run->schedule->moment_ms = run->upload.catalog.checkpoint.wall_ms;
    run->schedule->served_ms = run->schedule->asked_ms;
    return remote_schedule_put_progress(run->process, run->schedule, e);
}

/* ---- steps 5 and 6 ---- */

struct survivors {
    bool *is_needed; /* for each listed piece */
    uint64_t oldest_index;
};

static enum errc catalog_judge(struct run *run, struct piece_name name, struct survivors *survivors, struct error *e)
{
    const struct backup_point *newest = &run->upload.catalog.checkpoint;
    const struct backup_label label = remote_store_label(name);
    struct catalog catalog;
    const enum errc rc = backup_catalog_read(&run->store.pieces, name, &catalog, e);
    const uint64_t made_ms = rc == ERRC_OK ? catalog.checkpoint.wall_ms : label.made_ms;
    if (run->schedule->keep_s > 0 && made_ms + run->schedule->keep_s * 1000 < newest->wall_ms) {
        error_clear(e);
    } else if (rc == ERRC_OK) {
        /* The index of another history does not tell which of our deletions it has seen. */
        const uint64_t limit = terms_share_history(catalog.checkpoint.term, newest->term) ? UINT64_MAX : run->protected_index;
        survivors->oldest_index = MIN(survivors->oldest_index, MIN(catalog.checkpoint.index, limit));
        catalog_mark(&catalog, &run->store.pieces.list, survivors->is_needed);
    }
    catalog_free(&catalog);
    return e->code == ERRC_OK ? ERRC_OK : error_wrap(e, "%s", label.name);
}

static enum errc old_backups_delete(struct run *run, struct error *e)
{
    const struct piece_list *list = &run->store.pieces.list;
    struct survivors survivors = { mem_zalloc(list->count * sizeof(bool)), UINT64_MAX };
    enum errc rc = ERRC_OK;
    for (size_t i = 0; rc == ERRC_OK && i < list->count && list->entries[i].name.kind == PIECE_CATALOG; i++) {
        rc = catalog_judge(run, list->entries[i].name, &survivors, e);
    }
    for (size_t i = 0; rc == ERRC_OK && i < list->count && run->schedule->keep_s > 0; i++) { /* catalogs sort first */
        if (!survivors.is_needed[i] && list->entries[i].name.run < run->writer.run) {
            rc = remote_store_delete(&run->store, list->entries[i].name, e);
        }
    }
    mem_free(survivors.is_needed);
    return rc == ERRC_OK ? destination_put(run, META_BACKUP_SET, survivors.oldest_index, e) : error_wrap(e, "old backups were not deleted");
}

enum errc remote_run(struct service_context *process, struct voter *voter, struct remote_schedule *schedule, const atomic_bool *stops,
                     struct error *e)
{
    struct run run = { .process = process,
                       .schedule = schedule,
                       .stops = stops,
                       .store = { .bucket = schedule->bucket, .run = request_run, .connection = &run },
                       .writer = { .store = &run.store.pieces, .voter = voter, .completions = process->completions } };
    if (remote_open_fresh(process->sources, slice_str(schedule->remote), stops, &run.remote, e) != ERRC_OK) {
        return e->code;
    }
    remote_throttle(run.remote, 1);
    remote_store_init(&run.store, schedule->prefix, process->credentials);
    const bool is_made = run_begin(&run, e) == ERRC_OK && checkpoint_send(&run, e) == ERRC_OK && run_confirm(&run, e) == ERRC_OK;
    const enum errc rc = is_made ? old_backups_delete(&run, e) : e->code;
    checkpoint_upload_end(&run.upload);
    catalog_free(&run.previous);
    piece_store_done(&run.store.pieces);
    remote_close(run.remote);
    return rc;
}
