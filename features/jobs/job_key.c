#include "features/jobs/job_key.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/jobs/job_run.h"
#include "features/jobs/own_object.h"
#include "gateway/keys/envelope.h"

struct job_key {
    struct key_task task;
    struct job_act *act;
    job_step *step;            /* when the task has ended well */
    job_step *next;            /* the caller's, where that is not `step` */
    bool is_unpacked;

    /* of a rewrap */
    struct key_wrap before;
    struct key_choice choice;
    struct meta_command command;
};

/* ---- tasks ---- */

void job_key_refuse(struct job_act *act, enum key_status status, const char *message)
{
    struct run *run = run_of(act->run);
    if (!run->has_told_key) { /* the other rows would say the same */
        LOG_WARN(log_event("job_key_refused"), log_u64("job", act->run->number), log_text("reason", message));
        run->has_told_key = true;
    }
    if (act->row.entry == NULL && status == KEY_UNAVAILABLE) {
        run_lose(run);
    } else if (act->row.entry == NULL) {
        job_fail(act->run, message);
    }
    job_act_end(act, status == KEY_UNAVAILABLE ? ROW_UNAVAILABLE : status == KEY_DAMAGED ? ROW_DAMAGED : ROW_NO_KEY);
}

static void task_ended(struct key_task *task)
{
    struct job_key *key = container_of(task, struct job_key, task);
    if (task->status == KEY_OK) {
        key->step(key->act);
    } else {
        job_key_refuse(key->act, task->status, task->message);
    }
}

static struct job_key *key_of(struct job_act *act, job_step *step)
{
    const struct job_shop *shop = act->run->shop;
    if (act->key == NULL) {
        act->key = mem_zalloc(sizeof(*act->key));
        act->key->act = act;
        act->key->task = (struct key_task){ .service = shop->store->keys, .env = shop->caller.env, .executor = shop->caller.executor,
                                            .done = task_ended };
    }
    act->key->step = step;
    return act->key;
}

static struct key_asker key_user_of(const struct job_act *act)
{
    return (struct key_asker){ .principal = run_of(act->run)->key_user.owners[JOB_TARGET], .is_tls = true };
}

void job_key_make(struct job_act *act, const struct key_choice *choice, job_step *next)
{
    struct key_task *task = &key_of(act, next)->task;
    task->asker = key_user_of(act);
    if (key_task_make(task, choice)) {
        task_ended(task);
    }
}

static void key_open(struct job_key *key)
{
    key->task.asker.principal = NULL;
    if (key_task_open(&key->task, &key->before, NULL)) {
        task_ended(&key->task);
    }
}

const struct key_task *job_key_task(const struct job_act *act)
{
    return &act->key->task;
}

const struct object_seal *job_key_seal(const struct job_act *act)
{
    return act->key != NULL && act->key->is_unpacked ? &act->key->task.seal : NULL;
}

void job_key_free(struct job_act *act)
{
    if (act->key != NULL) {
        key_task_end(&act->key->task);
        mem_free(act->key);
    }
}

/* ---- unpack ---- */

static void unpack_opened(struct job_act *act)
{
    struct job_key *key = act->key;
    enum errc rc = envelope_open(&key->task.seal, &act->call.arena, &act->call.op.object);
    key->is_unpacked = rc == ERRC_OK;
    if (key->is_unpacked) {
        key->next(act);
    } else {
        job_act_end(act, rc == ERRC_CORRUPT ? ROW_DAMAGED : ROW_ERROR);
    }
}

void job_key_unpack(struct job_act *act, job_step *next)
{
    struct key_wrap wrap;
    if (!key_wrap_find(act->call.op.object.body.user_metadata, &wrap)) {
        job_act_end(act, ROW_DAMAGED);
    } else if (wrap.mode == SSE_CUSTOMER) {
        job_act_end(act, ROW_CUSTOMER_KEY);
    } else if (wrap.mode == SSE_NONE) {
        next(act);
    } else {
        struct job_key *key = key_of(act, unpack_opened);
        key->before = wrap;
        key->next = next;
        key_open(key);
    }
}

/* ---- rewrap: OPENED -> WRAPPED -> PROPOSED ---- */

static void rewrap_wrapped(struct job_act *act)
{
    struct job_key *key = act->key;
    const struct key_wrap *after = &key->task.wrap;
    key->command.version_rewrap.after = after->bytes;
    key->command.version_rewrap.keeps_key = after->mode == key->before.mode && slice_equal(after->arn, key->before.arn);
    job_act_propose(act, &key->command, key->next);
}

static void rewrap_opened(struct job_act *act)
{
    struct job_key *key = key_of(act, rewrap_wrapped);
    const bool is_rotation =
        act->run->head.kind == JOB_REENCRYPT && key->before.arn.len > 0 && slice_equal(key->choice.key_id, key->before.arn);
    if (!is_rotation) {
        key->task.asker = key_user_of(act);
    }
    if (key_task_rewrap(&key->task, &key->choice)) {
        task_ended(&key->task);
    }
}

void job_key_rewrap(struct job_act *act, uint64_t bucket_id, const struct meta_row *version, const struct key_wrap *wrap,
                    const struct key_choice *choice, job_step *next)
{
    struct job_key *key = key_of(act, rewrap_opened);
    key->before = *wrap;
    key->choice = *choice;
    key->choice.context = wrap->context;
    key->next = next;
    key->command = (struct meta_command){ .type = META_CMD_VERSION_REWRAP };
    key->command.version_rewrap = (struct meta_version_rewrap){ .bucket_id = bucket_id, .key = choice->key, .seq = version->seq,
                                                                .nonce = version->nonce, .before = wrap->bytes };
    key_open(key);
}

/* ---- what a bucket wants ---- */

struct load {
    struct job_wrapping *wrapping;
    job_step *next;
};

static void bucket_answered(struct job_act *act)
{
    struct job_run *run = act->run;
    const struct load *load = act->state;
    const struct meta_documents_reply *reply = &act->call.op.documents;
    struct s3_bucket_encryption encryption;
    if (reply->outcome != META_OK || !own_bucket_encryption(reply, &run->arena, &encryption)) {
        job_fail(run, reply->outcome == META_OK         ? OWN_ENCRYPTION_UNREADABLE
                      : run->head.target.bucket_id != 0 ? "the bucket that it writes to was deleted" : "its bucket was deleted");
        job_act_end(act, ROW_ERROR);
        return;
    }
    struct key_choice *choice = &load->wrapping->choice;
    *choice = key_choose(run->shop->store->keys, NULL, &encryption);
    choice->owner = arena_copy(&run->arena, reply->bucket.owner);
    choice->bucket = arena_copy(&run->arena, reply->bucket.name);
    load->wrapping->has_versions = reply->bucket.versioning != META_VERSIONING_UNSET;
    load->next(act);
}

void job_wrapping_load(struct job_run *run, uint64_t bucket_id, struct job_wrapping *ret, job_step *next)
{
    const struct meta_query query = { .type = META_QRY_DOCUMENTS, .bucket_id = bucket_id, .from = META_DOC_BIT(META_DOC_ENCRYPTION) };
    struct job_act *act = job_act_begin(run, NULL, sizeof(struct load), 0);
    *(struct load *)act->state = (struct load){ ret, next };
    job_act_query(act, &query, bucket_answered);
}

static void key_user_answered(struct job_act *act)
{
    if (key_user_of(act).principal == NULL) {
        job_key_refuse(act, KEY_DENIED, "The bucket's owner, whose rights count for the key, is gone.");
        return;
    }
    ((struct load *)act->state)->next(act);
}

void job_key_user_load(struct job_act *act, job_step *next)
{
    struct load *load = act->state;
    struct job_identities *key_user = &run_of(act->run)->key_user;
    if (!sse_has_kms(load->wrapping->choice.mode)) {
        next(act);
        return;
    }
    load->next = next;
    key_user->owner_ids[JOB_TARGET] = load->wrapping->choice.owner;
    job_identities_ask(act, key_user, key_user_answered);
}

static void tried(struct job_act *act)
{
    struct job_wrapping *wrapping = ((struct load *)act->state)->wrapping;
    const struct key_wrap *wrap = &act->key->task.wrap;
    wrapping->cluster_blob = arena_copy(&act->run->arena, wrap->cluster_blob);
    wrapping->key_arn = arena_copy(&act->run->arena, wrap->arn);
    wrapping->choice.mode = wrap->mode == SSE_NONE ? SSE_NONE : wrapping->choice.mode;
    wrapping->choice.may_stay_plain = false;
    job_act_end(act, ROW_DONE);
}

void job_wrapping_try(struct job_act *act, struct key_choice choice)
{
    job_key_make(act, &choice, tried);
}
