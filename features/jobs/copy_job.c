#include "features/jobs/copy_job.h"

#include "features/jobs/batch_job.h"
#include "features/jobs/job_bytes.h"
#include "features/jobs/job_rights.h"
#include "features/jobs/sealing_copy.h"

/* ---- the bucket that is written to ---- */

static const struct job_place *target_of(const struct job_head *head)
{
    return head->target.bucket_id != 0 ? &head->target : &head->source;
}

static const struct key_choice *choice_of(const struct job_run *run)
{
    return &((const struct sealing_target *)run->state)->wrapping.choice;
}

static void key_user_loaded(struct job_act *act)
{
    struct key_choice choice = *choice_of(act->run);
    choice.key = act->run->head.target.prefix; /* the key's policy may limit it to a prefix */
    job_wrapping_try(act, choice);
}

/* Only `copy` uses the bucket's key. The others just learn whether the cluster seals at all, so that they may say what is plain. */
static void target_loaded(struct job_act *act)
{
    struct job_run *run = act->run;
    if (choice_of(run)->mode == SSE_NONE) {
        job_act_end(act, ROW_DONE);
    } else if (run->head.kind != JOB_COPY) {
        job_wrapping_try(act, (struct key_choice){ .mode = SSE_S3, .may_stay_plain = true });
    } else {
        run->wants_wraps = true;
        class_codes_load(run, run->head.target.bucket_id, &((struct sealing_target *)run->state)->codes);
        job_key_user_load(act, key_user_loaded);
    }
}

static void copy_open(struct job_run *run)
{
    job_wrapping_load(run, target_of(&run->head)->bucket_id, &((struct sealing_target *)run->state)->wrapping, target_loaded);
}

/*
 * ---- one version: PROPOSED -> (it lies in a packed extent) ASKED -> READ -> PROPOSED
 *                                                        -> (the bucket encrypts) ASKED (the copy) -> (of `copy`) REWRAPPED ----
 */

struct copy {
    struct meta_command command;
    struct enc key, bytes;
};

/* LOCKED: by the bucket's default retention. Else it may have been deleted or wrapped by somebody else, which is his business. */
static void rewrapped(struct job_act *act)
{
    job_act_end(act, act->call.op.result.outcome == META_LOCKED ? ROW_AS_IS : ROW_DONE);
}

static void copy_asked(struct job_act *act)
{
    const struct meta_version_copy *how = &((struct copy *)act->state)->command.version_copy;
    const struct meta_object_reply *reply = &act->call.op.object;
    const bool is_current = reply->outcome == META_OK && reply->row.nonce == how->nonce, rewraps = act->run->head.kind == JOB_COPY;
    struct key_choice choice = *choice_of(act->run);
    struct key_wrap wrap;
    choice.key = how->key;
    if (!is_current || !key_wrap_find(reply->body.user_metadata, &wrap)) {
        job_act_end(act, is_current ? ROW_DAMAGED : ROW_DONE);
    } else if (wrap.mode == SSE_NONE || (rewraps && wrap.mode == SSE_CUSTOMER)) {
        job_act_end(act, ROW_AS_IS);
    } else if (!rewraps || (wrap.mode == SSE_S3 && choice.mode == SSE_S3)) {
        job_act_end(act, ROW_DONE);
    } else {
        job_key_rewrap(act, how->bucket_id, &reply->row, &wrap, &choice, rewrapped);
    }
}

static void copied(struct job_act *act)
{
    const struct meta_version_copy *how = &((struct copy *)act->state)->command.version_copy;
    const struct meta_query query = { .type = META_QRY_OBJECT, .bucket_id = how->bucket_id, .key = how->key, .want_body = true };
    const uint8_t outcome = act->call.op.result.outcome;
    if ((outcome == META_OK || outcome == META_EXISTS) && choice_of(act->run)->mode != SSE_NONE) {
        job_act_query(act, &query, copy_asked);
    } else {
        job_act_conclude(act);
    }
}

/* Of a sealed version these are ciphertext, which its envelope opens in the copy as well. */
static void bytes_take(struct job_act *act, struct slice bytes)
{
    enc_raw(&((struct copy *)act->state)->bytes, bytes.data, bytes.len);
}

static void bytes_read(struct job_act *act)
{
    struct copy *copy = act->state;
    copy->command.version_copy.bytes = enc_slice(&copy->bytes);
    job_act_propose(act, &copy->command, copied);
}

static void asked(struct job_act *act)
{
    job_bytes_read(act, bytes_take, bytes_read);
}

static void proposed(struct job_act *act)
{
    if (act->call.op.result.outcome == META_STALE && act->row.entry->row.size <= INLINE_BYTES_MAX) {
        job_bytes_ask(act, 0, asked);
    } else {
        copied(act);
    }
}

static void ended(struct job_act *act, enum job_result result)
{
    struct copy *copy = act->state;
    (void)result;
    enc_free(&copy->key);
    enc_free(&copy->bytes);
}

static bool is_to_be_sealed(const struct job_run *run, const struct job_row *row)
{
    return run->head.kind == JOB_COPY && choice_of(run)->mode != SSE_NONE && row->wrap != NULL && row->wrap->mode == SSE_NONE &&
           row->entry->row.size <= SEALING_COPY_BYTES_MAX;
}

static struct job_encryption encryption_of_copy(const struct job_run *run, const struct job_row *row)
{
    const struct job_wrapping *target = &((const struct sealing_target *)run->state)->wrapping;
    if (row->wrap == NULL) {
        return (struct job_encryption){ .mode = SSE_NONE };
    }
    const bool is_rewrapped =
        run->head.kind == JOB_COPY && target->choice.mode != SSE_NONE && row->wrap->mode != SSE_NONE && row->wrap->mode != SSE_CUSTOMER;
    if (is_rewrapped || is_to_be_sealed(run, row)) {
        return (struct job_encryption){ target->choice.mode, target->key_arn };
    }
    return (struct job_encryption){ row->wrap->mode, row->wrap->arn };
}

/* `how` has the flags. Without a target: onto its own key. */
static void copy_begin(struct job_run *run, const struct job_row *row, struct meta_version_copy how)
{
    const struct job_head *head = &run->head;
    const struct job_place *target = target_of(head);
    struct slice rest = slice_skip(row->entry->key, head->source.prefix.len);
    if (target->prefix.len + rest.len > KEY_BYTES_MAX || target->prefix.len + rest.len == 0) {
        job_row_count(run, row, ROW_BAD_KEY);
        return;
    }
    struct enc key = ENC_INIT;
    enc_raw(&key, target->prefix.data, target->prefix.len);
    enc_raw(&key, rest.data, rest.len);
    if (!job_may_copy(run, row, enc_slice(&key), encryption_of_copy(run, row))) {
        enc_free(&key);
        return;
    }
    if (is_to_be_sealed(run, row)) {
        sealing_copy_begin(run, row, run->state, enc_slice(&key));
        enc_free(&key);
        return;
    }
    struct job_act *act = job_act_begin(run, row, sizeof(struct copy), 0);
    if (act == NULL) {
        enc_free(&key);
        return;
    }
    struct copy *copy = act->state;
    copy->key = key;
    how.source_digest = row->digest;
    how.source_bucket = head->source.bucket_id;
    how.source_key = row->entry->key;
    how.source_seq = row->entry->row.seq;
    how.source_nonce = row->entry->row.nonce;
    how.bucket_id = target->bucket_id;
    how.key = enc_slice(&copy->key);
    how.has_below = true;
    how.below_seq = head->target_below_seq != 0 ? head->target_below_seq : head->below_seq;
    how.nonce = job_nonce(run, row);
    how.mtime_ms = env_wall_ms(run->shop->caller.env);
    copy->command = (struct meta_command){ .type = META_CMD_VERSION_COPY, .version_copy = how };
    act->ended = ended;
    act->gone = how.or_null ? bytes_read : NULL;
    job_act_propose(act, &copy->command, proposed);
}

/* ---- copy, rename ---- */

static void copy_row(struct job_run *run, const struct job_row *row)
{
    if (batch_row_is_object(run, row)) {
        copy_begin(run, row, (struct meta_version_copy){ .moves = false });
    }
}

const struct job_kind copy_job = { .name = "copy", .state_bytes = sizeof(struct sealing_target), .open = copy_open,
                                   .row = copy_row };

static void rename_row(struct job_run *run, const struct job_row *row)
{
    if (batch_row_is_object(run, row) && job_may_delete(run, row, false)) {
        copy_begin(run, row, (struct meta_version_copy){ .moves = true, .keeps_time = true });
    }
}

const struct job_kind rename_job = { .name = "rename", .consumes = true, .state_bytes = sizeof(struct sealing_target), .open = copy_open,
                                     .row = rename_row };

/* ---- jobs that look for one version of each key ---- */

enum memo {
    MEMO_SETTLED,       /* the key needs nothing more */
    MEMO_CURRENT_SEQ,   /* of its current version, unless that is a delete marker; else 0 */
    MEMO_CURRENT_NONCE,
};

/* Was it there at the job's moment? */
static bool is_old_enough(const struct job_run *run, const struct meta_row *version)
{
    return version->seq < run->head.below_seq && (run->head.number == 0 || version->mtime_ms <= run->head.number);
}

/*
 * Without versions a key that was written over meanwhile has nothing older: the clone has the newer one rather than none. Also where that
 * comes behind the reading of the page.
 */
static void clone_row(struct job_run *run, const struct job_row *row)
{
    const struct meta_row *version = &row->entry->row;
    bool may_be_newer = version->null_version && run->head.number == 0;
    if (run->memo[MEMO_SETTLED] == 0 && (is_old_enough(run, version) || (may_be_newer && row->is_last))) {
        run->memo[MEMO_SETTLED] = 1;
        if (!version->delete_marker) {
            copy_begin(run, row, (struct meta_version_copy){ .keeps_time = true, .or_null = may_be_newer });
        }
    }
}

const struct job_kind clone_job = { .name = "clone", .state_bytes = sizeof(struct sealing_target), .open = copy_open,
                                    .row = clone_row };

/* The current version is no longer in the page, perhaps: the act has a row of its own, and the report names that version. */
static void undo_by_deleting(struct job_run *run, const struct job_row *row)
{
    struct meta_list_entry *current = job_page_alloc(run, sizeof(*current));
    *current = (struct meta_list_entry){ .key = row->entry->key, .latest = true,
                                         .row = { .seq = run->memo[MEMO_CURRENT_SEQ], .nonce = run->memo[MEMO_CURRENT_NONCE] } };
    batch_current_delete(run, &(struct job_row){ .entry = current, .attributes = row->attributes });
}

/* A key that was written after the job began, by a client or by the job, is left as it is. Nothing is destroyed: undo can be undone. */
static void undo_row(struct job_run *run, const struct job_row *row)
{
    const struct meta_row *version = &row->entry->row;
    if (row->entry->latest) {
        run->memo[MEMO_SETTLED] = batch_row_is_new(run, row) || is_old_enough(run, version);
        run->memo[MEMO_CURRENT_SEQ] = version->delete_marker ? 0 : version->seq;
        run->memo[MEMO_CURRENT_NONCE] = version->nonce;
    }
    if (run->memo[MEMO_SETTLED] != 0 || !(is_old_enough(run, version) || row->is_last)) {
        return;
    }
    run->memo[MEMO_SETTLED] = 1;
    if (is_old_enough(run, version) && !version->delete_marker) {
        copy_begin(run, row, (struct meta_version_copy){ .moves = false });
    } else if (run->memo[MEMO_CURRENT_SEQ] != 0) {
        undo_by_deleting(run, row);
    }
}

const struct job_kind undo_job = { .name = "undo", .consumes = true, .state_bytes = sizeof(struct sealing_target), .open = copy_open,
                                   .row = undo_row };

static void restore_row(struct job_run *run, const struct job_row *row)
{
    const struct meta_row *version = &row->entry->row;
    if (row->entry->latest) {
        run->memo[MEMO_SETTLED] = !version->delete_marker || version->seq >= run->head.below_seq;
    }
    if (run->head.from_list && (row->entry->latest || version->delete_marker)) { /* it names no version that could come back */
        job_row_count(run, row, ROW_MISSING);
    } else if (run->memo[MEMO_SETTLED] == 0 && !version->delete_marker) {
        run->memo[MEMO_SETTLED] = 1;
        copy_begin(run, row, (struct meta_version_copy){ .moves = false });
    }
}

const struct job_kind restore_job = { .name = "restore-version", .state_bytes = sizeof(struct sealing_target), .open = copy_open,
                                      .row = restore_row };
