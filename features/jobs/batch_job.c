#include "features/jobs/batch_job.h"

#include "features/jobs/class_move.h"
#include "features/jobs/compress_job.h"
#include "features/jobs/job_rights.h"
#include "gateway/keys/key_wrap.h"
#include "gateway/keys/tag_seal.h"

bool batch_row_is_new(struct job_run *run, const struct job_row *row)
{
    bool is_new = row->entry->row.seq >= run->head.below_seq;
    if (is_new && !row->entry->row.delete_marker) {
        job_row_count(run, row, ROW_CHANGED);
    }
    return is_new;
}

static struct meta_version_ref version_of(const struct job_row *row)
{
    return (struct meta_version_ref){ .seq = row->entry->row.seq, .nonce = row->entry->row.nonce };
}

static void row_propose(struct job_run *run, const struct job_row *row, const struct meta_command *command)
{
    struct job_act *act = job_act_begin(run, row, 0, 0);
    if (act != NULL) {
        job_act_propose(act, command, job_act_conclude);
    }
}

void batch_current_delete(struct job_run *run, const struct job_row *row)
{
    struct meta_command command = { .type = META_CMD_VERSION_EXPIRE };
    command.version_expire = (struct meta_version_expire){
        .bucket_id = run->head.source.bucket_id, .key = row->entry->key, .what = META_EXPIRE_CURRENT, .seq = row->entry->row.seq,
        .version_nonce = row->entry->row.nonce, .nonce = job_nonce(run, row), .mtime_ms = env_wall_ms(run->shop->caller.env),
    };
    if (job_may_delete(run, row, false)) {
        row_propose(run, row, &command);
    }
}

static void delete_row(struct job_run *run, const struct job_row *row)
{
    struct meta_command command = { .type = META_CMD_OBJECT_DELETE };
    if (batch_row_is_new(run, row)) {
        return;
    }
    if (row->entry->latest && !run->head.versions) {
        if (!row->entry->row.delete_marker) {
            batch_current_delete(run, row);
        }
        return;
    }
    command.object_delete = (struct meta_object_delete){ .bucket_id = run->head.source.bucket_id, .key = row->entry->key,
                                                         .has_version = true, .version = version_of(row) };
    if (job_may_delete(run, row, true)) {
        row_propose(run, row, &command);
    }
}

const struct job_kind delete_job = { .name = "delete", .consumes = true, .row = delete_row };

bool batch_row_is_object(struct job_run *run, const struct job_row *row)
{
    if (row->entry->row.delete_marker && run->head.from_list && row->entry->latest) {
        job_row_count(run, row, ROW_MISSING);
    }
    return !row->entry->row.delete_marker && !batch_row_is_new(run, row);
}

static void tag_open(struct job_run *run)
{
    run->wants_wraps = run->head.text.len > 0;
}

/* A sealed version gets them sealed, unless a partner is still owed it: with sealed tags it would be judged anew, and may fit no rule. */
static void tag_row(struct job_run *run, const struct job_row *row)
{
    struct meta_command command = { .type = META_CMD_VERSION_SET };
    command.version_set = (struct meta_version_set){ .bucket_id = run->head.source.bucket_id, .key = row->entry->key, .has_version = true,
                                                     .version = version_of(row), .parts = META_SET_TAGS,
                                                     .attributes.tags = run->head.text };
    if (!batch_row_is_object(run, row) || !job_may_tag(run, row, run->head.text)) {
        return;
    }
    struct arena arena;
    arena_init(&arena, JOB_TAGS_BYTES_MAX);
    const bool is_owed = (row->entry->row.replication.pending | row->entry->row.replication.failed) != 0;
    const bool is_clear = is_owed || (row->wrap != NULL && row->wrap->mode == SSE_NONE);
    if (is_clear || tags_close(run->shop->store->keys, run->shop->caller.env, &arena, &command.version_set.attributes.tags) == ERRC_OK) {
        row_propose(run, row, &command);
    } else {
        job_row_count(run, row, ROW_ERROR);
    }
    arena_done(&arena);
}

const struct job_kind tag_job = { .name = "tag", .open = tag_open, .row = tag_row };

static void class_open(struct job_run *run)
{
    class_codes_load(run, run->head.source.bucket_id, run->state);
}

/* Also where the row names the class already: the class may have another code by now, or the version's bundle may be mostly dead. */
static void class_row(struct job_run *run, const struct job_row *row)
{
    if (batch_row_is_object(run, row)) {
        (void)class_move_begin(run, row, run->state, (struct class_move){ .name = run->head.text });
    }
}

const struct job_kind change_class_job = { .name = "change-class", .state_bytes = sizeof(struct class_codes), .open = class_open,
                                           .row = class_row };

/* The planner starts a repack for the sake of the disks, so that one leaves remotes alone. */
static void repack_row(struct job_run *run, const struct job_row *row)
{
    const struct class_codes *codes = run->state;
    const struct storage_class *class = storage_classes_find(&codes->own, row->entry->row.storage_class);
    if (!row->entry->row.is_tiered) {
        rewrite_version_begin(run, row);
    } else if (!run->head.scheduled && storage_class_is_remote(class) && batch_row_is_object(run, row)) {
        (void)class_move_begin(run, row, codes, (struct class_move){ .name = slice_str(class->name), .only_repacks = true });
    }
}

const struct job_kind repack_job = { .name = "repack", .state_bytes = sizeof(struct class_codes), .open = class_open, .row = repack_row };
