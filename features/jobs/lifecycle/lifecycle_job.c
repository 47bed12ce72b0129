#include "features/jobs/lifecycle/lifecycle_job.h"

#include "common/base/crc32c.h"
#include "features/jobs/class_move.h"
#include "features/jobs/lifecycle/lifecycle_progress.h"
#include "features/jobs/lifecycle/lifecycle_walk.h"

struct pass {
    struct lifecycle_rules rules;
    struct lifecycle_progress progress;
    struct class_codes codes;
    struct enc closed;      /* the bucket's row, as the pass leaves it */
};

static uint64_t *count_of(struct job_run *run, size_t place, enum lifecycle_count count)
{
    return job_tally(run, place * LIFECYCLE_COUNTS + count);
}

/* The rules' time at this time of the wall clock. */
static uint64_t rules_time_ms(const struct job_head *head, uint64_t wall_ms)
{
    return head->rules_ms + (wall_ms > head->created_ms ? wall_ms - head->created_ms : 0);
}

/* The bucket's row, if it still is of this pass's rules. */
static const struct meta_job *progress_take(struct job_act *act)
{
    struct job_run *run = act->run;
    struct pass *pass = run->state;
    const struct meta_job *row = job_row_found(&act->call.op, run->head.source.bucket_id);
    if (row == NULL || row->generation != run->head.number) {
        return NULL;
    }
    enum errc rc = lifecycle_progress_decode(row->value, &run->arena, &pass->progress);
    return rc == ERRC_OK || rc == ERRC_CORRUPT ? row : NULL;
}

static void progress_ask(struct job_act *act, job_step *next)
{
    const struct meta_query query = job_row_query(META_JOB_LIFECYCLE, act->run->head.source.bucket_id);
    job_act_query(act, &query, next);
}

/* ---- open: the rules first, so that they are not newer than the generation which is found behind them ---- */

static void generation_answered(struct job_act *act)
{
    struct job_run *run = act->run;
    struct pass *pass = run->state;
    if (progress_take(act) == NULL) {
        job_fail(run, "the rules have changed");
    }
    run->rules = (struct meta_job){ META_JOB_LIFECYCLE, run->head.source.bucket_id, run->head.number, SLICE_EMPTY };
    run->wants_attributes = pass->rules.ask_tags;
    run->wants_uploads = true;
    pass->rules.moves = pass->rules.moves && pass->progress.moves;
    if (pass->rules.moves) {
        pass->rules.classes = &pass->codes.own;
        class_codes_load(run, run->head.source.bucket_id, &pass->codes);
    }
    job_act_end(act, ROW_DONE);
}

static void rules_answered(struct job_act *act)
{
    struct job_run *run = act->run;
    struct pass *pass = run->state;
    const struct meta_documents_reply *reply = &act->call.op.documents;
    struct slice document = reply->count > 0 ? arena_copy(&run->arena, reply->documents[0].value) : SLICE_EMPTY;
    if (document.len > 0 && document.data != NULL && lifecycle_rules_read(&run->arena, document, &pass->rules) == S3_ERROR_NONE) {
        progress_ask(act, generation_answered);
        return;
    }
    job_fail(run, reply->outcome != META_OK ? "its bucket was deleted" : reply->count == 0 ? "the rules have changed" : "the rules cannot be read");
    job_act_end(act, ROW_ERROR);
}

static void pass_open(struct job_run *run)
{
    const struct meta_query query = { .type = META_QRY_DOCUMENTS, .bucket_id = run->head.source.bucket_id,
                                      .from = META_DOC_BIT(META_DOC_LIFECYCLE) };
    job_act_query(job_act_begin(run, NULL, 0, 0), &query, rules_answered);
}

/* ---- rows ---- */

/* What has changed meanwhile another pass looks at again. */
static void refusal_count(struct job_run *run, size_t place, enum job_result result)
{
    if (job_result_fails(result) && !job_is_over(run)) {
        ++*count_of(run, place, result == ROW_LOCKED ? LIFECYCLE_LOCKED : LIFECYCLE_FAILED);
    }
}

static void removal_ended(struct job_act *act, enum job_result result)
{
    size_t place = *(size_t *)act->state;
    refusal_count(act->run, place, result);
    if (result == ROW_DONE) {
        bool frees = act->row.entry != NULL && !act->call.op.result.made_marker;
        ++*count_of(act->run, place, LIFECYCLE_REMOVED);
        *count_of(act->run, place, LIFECYCLE_REMOVED_BYTES) += frees ? act->row.entry->row.size : 0;
        atomic_fetch_add(&act->run->shop->metrics.lifecycle_removed, 1);
    }
}

/* A delete marker has the time when it is made, however long its pass has waited: the days of the version below it count from that. */
static void removal_begin(struct job_run *run, const struct job_row *row, const struct lifecycle_rule *rule,
                          struct meta_version_expire expire)
{
    struct meta_command command = { .type = META_CMD_VERSION_EXPIRE, .version_expire = expire };
    struct job_act *act = job_act_begin(run, row, sizeof(size_t), 0);
    *(size_t *)act->state = rule->place;
    act->ended = removal_ended;
    command.version_expire.bucket_id = run->head.source.bucket_id;
    command.version_expire.generation = run->head.number;
    command.version_expire.mtime_ms =
        expire.what == META_EXPIRE_CURRENT ? rules_time_ms(&run->head, env_wall_ms(run->shop->caller.env)) : run->head.rules_ms;
    job_act_propose(act, &command, job_act_conclude);
}

static void version_remove(struct job_run *run, const struct job_row *row, const struct lifecycle_end *end,
                           const struct lifecycle_above *above)
{
    static const uint8_t kinds[] = { [LIFECYCLE_EXPIRE] = META_EXPIRE_CURRENT,
                                     [LIFECYCLE_DROP_MARKER] = META_EXPIRE_MARKER,
                                     [LIFECYCLE_DROP] = META_EXPIRE_NONCURRENT,
                                     [LIFECYCLE_DROP_LAST] = META_EXPIRE_LAST };
    removal_begin(run, row, end->rule,
                  (struct meta_version_expire){
                      .key = row->entry->key,
                      .what = kinds[end->act],
                      .seq = row->entry->row.seq,
                      .version_nonce = row->entry->row.nonce,
                      .tags = end->rule->tag_count > 0 ? row->attributes->tags : SLICE_EMPTY,
                      .successor = above->seq,
                      .newer = end->rule->noncurrent_newer,
                      .nonce = job_nonce(run, row),
                  });
}

/* Its own tags and place do not matter: the metadata service checks the current version again. */
static void older_version_purge(struct job_run *run, const struct job_row *row, const struct lifecycle_rule *rule,
                                const struct lifecycle_above *current)
{
    removal_begin(run, row, rule,
                  (struct meta_version_expire){ .key = row->entry->key,
                                                .what = META_EXPIRE_LAST,
                                                .seq = row->entry->row.seq,
                                                .version_nonce = row->entry->row.nonce,
                                                .successor = current->seq,
                                                .nonce = rule->tag_count > 0 ? UINT64_C(1) + current->tags_crc : 0 });
}

static void move_ended(struct job_act *act, enum job_result result)
{
    size_t place = ((struct class_move *)act->state)->place;
    refusal_count(act->run, place, result);
    if (result == ROW_DONE) {
        ++*count_of(act->run, place, LIFECYCLE_MOVED);
        *count_of(act->run, place, LIFECYCLE_MOVED_BYTES) += act->row.entry->row.size;
    }
}

static void version_move(struct job_run *run, const struct job_row *row, const struct lifecycle_end *end)
{
    const struct pass *pass = run->state;
    const struct class_move move = { .name = end->storage_class, .tags = end->rule->tag_count > 0 ? row->attributes->tags : SLICE_EMPTY,
                                     .place = end->rule->place };
    struct job_act *act = class_move_begin(run, row, &pass->codes, move);
    if (act != NULL) {
        act->ended = move_ended;
    } else {
        refusal_count(run, move.place, ROW_NO_CLASS);
    }
}

static void version_act(struct job_run *run, const struct job_row *row, const struct lifecycle_end *end,
                        const struct lifecycle_above *above)
{
    if (end->act == LIFECYCLE_MOVE) {
        version_move(run, row, end);
    } else if (end->act == LIFECYCLE_DROP && above->purged_by > 0) {
        older_version_purge(run, row, end->rule, above);
    } else if (end->act != LIFECYCLE_KEEP) {
        version_remove(run, row, end, above);
    }
}

/* Moves to a tier wait for the second walk, so that a slow remote delays no expiry. */
static void pass_row(struct job_run *run, const struct job_row *row)
{
    const struct pass *pass = run->state;
    struct s3_tag tags[S3_OBJECT_TAGS_MAX];
    struct lifecycle_above above = { run->memo[0], run->memo[1], { (uint32_t)run->memo[2] }, (uint32_t)(run->memo[2] >> 32) };
    struct lifecycle_version version = lifecycle_walk_look(&above, row->entry, row->is_last);
    struct arena arena;
    arena_init(&arena, JOB_TAGS_BYTES_MAX);
    lifecycle_walk_tags(&version, job_row_tags(run, row, &arena), tags);
    struct lifecycle_end end = lifecycle_due(&pass->rules, &version, run->head.rules_ms, run->head.day_ms);
    above.purged_by = lifecycle_purging_rule(&pass->rules, &version, run->head.rules_ms, run->head.day_ms);
    arena_done(&arena);
    const bool needs_remote = end.act == LIFECYCLE_MOVE && lifecycle_depth_of(pass->rules.classes, end.storage_class) != LIFECYCLE_LOCAL;
    if (needs_remote == run->is_second_walk) {
        version_act(run, row, &end, &above);
    } else if (needs_remote) {
        job_defer(run);
    }
    lifecycle_walk_pass(&above, row->entry, end.act);
    if (version.is_current && above.purged_by > 0 && pass->rules.rules[above.purged_by - 1].tag_count > 0) {
        above.tags_crc = crc32c(row->attributes->tags.data, row->attributes->tags.len);
    }
    run->memo[0] = above.seq;
    run->memo[1] = above.mtime_ms;
    run->memo[2] = (uint64_t)above.purged_by << 32 | above.newer;
}

static void pass_upload(struct job_run *run, const struct meta_upload *upload)
{
    const struct pass *pass = run->state;
    uint64_t due_ms;
    const struct lifecycle_rule *rule = lifecycle_of_upload(&pass->rules, upload->key, upload->initiated_ms, run->head.day_ms, &due_ms);
    if (rule != NULL && due_ms <= run->head.rules_ms) {
        struct meta_version_expire expire = { .key = upload->key, .what = META_EXPIRE_UPLOAD };
        memcpy(expire.upload_id, upload->upload_id, sizeof(expire.upload_id));
        removal_begin(run, NULL, rule, expire);
    }
}

/* ---- close: the pass's counts join the bucket's; one that failed or was canceled is over for its day as well ---- */

static void closing_answered(struct job_act *act)
{
    struct job_run *run = act->run;
    struct pass *pass = run->state;
    struct lifecycle_progress *progress = &pass->progress;
    const struct meta_job *row = progress_take(act);
    const struct job_head *head = &run->head;
    if (row != NULL) {
        uint32_t rule_count = (uint32_t)((run->tally_count + LIFECYCLE_COUNTS - 1) / LIFECYCLE_COUNTS);
        progress->rule_count = rule_count > progress->rule_count ? rule_count : progress->rule_count;
        for (uint32_t i = 0; i < progress->rule_count * LIFECYCLE_COUNTS; i++) {
            uint64_t *count = &progress->counts[i / LIFECYCLE_COUNTS][i % LIFECYCLE_COUNTS];
            *count = (i % LIFECYCLE_COUNTS < LIFECYCLE_LOCKED ? *count : 0) + *job_tally(run, i);
        }
        progress->done = true;
        progress->ended_ms = rules_time_ms(head, head->ended_ms);
        lifecycle_progress_encode(&pass->closed, progress);
        run->closing = (struct meta_job_change){ META_ROW_SAVE, { row->kind, row->id, row->generation, enc_slice(&pass->closed) }, 0 };
    }
    job_act_end(act, ROW_DONE);
}

static void pass_close(struct job_run *run)
{
    progress_ask(job_act_begin(run, NULL, 0, 0), closing_answered);
}

static void pass_end(struct job_run *run)
{
    enc_free(&((struct pass *)run->state)->closed);
}

const struct job_kind lifecycle_job = {
    .name = "lifecycle", .state_bytes = sizeof(struct pass), .consumes = true, .open = pass_open, .row = pass_row,
    .upload = pass_upload, .close = pass_close, .end = pass_end,
};
