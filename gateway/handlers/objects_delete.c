/*
 * DeleteObjects.
 *
 *   READING (document) -> each entry: (may he? ASKED, one after another) -> PROPOSED (at most DELETE_WINDOW at once) -> answered
 *                                             ^--------- it has met another object ---------'
 *
 * Each entry is decided by itself, right before it is proposed; the answer keeps the order of the request.
 */
#include "gateway/handlers/delete_entries.h"
#include "gateway/request/key_slashes.h"
#include "gateway/request/object/edge_read.h"
#include "gateway/request/object/object_attributes.h"
#include "gateway/request/object/object_record.h"
#include "gateway/request/operations.h"

#include "common/base/assert.h"
#include "gateway/request/access/quota_check.h"
#include "gateway/request/request_end.h"
#include "gateway/request/request_migration.h"

#define DELETE_WINDOW 64
#define AUTHORIZE_NS  250000u       /* at a stretch: a bucket's policy may take long for each key, and others wait for the thread */
#define BUSY_MS UINT64_C(100) /* after a question or proposal was turned away: doubled each time that it is again */
#define BUSY_MS_MAX 5000      /* of a request, in all: its client waits */

struct delete_slot {
    struct meta_op op;
    struct request *request;
    size_t entry;            /* index of the entry that it works on */
    bool bound;              /* object_conditions_bind() */
    bool busy;
};

struct objects_delete_state {
    struct s3_delete_request wanted;
    struct s3_deleted_entry *results;
    struct record_subject *subjects; /* likewise; NULL: nobody wants them */
    uint16_t *turns;            /* indexes of entries; those that are to be decided anew come again at its end */
    size_t turn_count;
    uint8_t *tries;             /* of each entry: how often it was proposed in vain */
    size_t next, finished;      /* of turns */
    struct access_check access; /* of the entry whose turn is next */
    unsigned busy;              /* questions turned away, one after another */
    uint64_t busy_ms;           /* pauses for that, and for proposals turned away */
    enum s3_error over;         /* metadata did not answer, or stay busy: no further entry is begun, for each could take as long */
    bool deciding;              /* whether it may be deleted is asked, or there is a pause before it */
    bool pumping;               /* deletes_pump() is on the stack */
    bool decided;               /* a proposal has been answered */
    struct timer pause;
    struct request *request;    /* of pause */
    struct delete_slot slots[DELETE_WINDOW];
};

static void deletes_pump(struct request *r);

static struct delete_slot *slot_free(struct objects_delete_state *state)
{
    for (size_t i = 0; i < DELETE_WINDOW; i++) {
        if (!state->slots[i].busy) {
            return &state->slots[i];
        }
    }
    return NULL;
}

static struct meta_conditions entry_conditions(const struct s3_delete_entry *entry)
{
    return (struct meta_conditions){ .if_match = entry->etag,
                                     .has_size = entry->has_size,
                                     .has_mtime = entry->has_modified,
                                     .size = entry->size,
                                     .mtime_s = entry->modified_ms / 1000 };
}

static void entry_refuse_id(struct s3_deleted_entry *result)
{
    result->error = S3_ERROR_INVALID_ARGUMENT;
    result->message = "Invalid version id specified";
}

/* An outcome as the entry of the answer. Message stays the default. */
static void entry_decided(struct request *r, const struct delete_slot *slot, const struct meta_result *result)
{
    struct objects_delete_state *state = r->state;
    size_t entry = slot->entry;
    const struct s3_delete_entry *wanted = &state->wanted.entries[entry];
    struct s3_deleted_entry *ret = &state->results[entry];
    const struct meta_conditions own = entry_conditions(wanted);
    bool is_stale = object_delete_is_stale(&own, slot->bound, result);
    enum meta_outcome outcome = is_stale ? META_STALE : (enum meta_outcome)result->outcome;
    if (is_stale && ++state->tries[entry] < DELETE_TRIES) {
        state->turns[state->turn_count++] = (uint16_t)entry;
        return;
    }
    bool absent = outcome == META_NO_VERSION || (outcome == META_NO_KEY && wanted->etag.len == 0);
    if (outcome != META_OK && !absent) {
        ret->error = outcome_to_s3(outcome);
        ret->message = outcome == META_QUOTA ? quota_check_limit_message(r, result) : outcome_message(outcome);
        request_cause_outcome(r, outcome);
        return;
    }
    if (result->seq == 0 && request_migration_id_is_invalid(r, &r->bucket, wanted->version_id)) {
        entry_refuse_id(ret);
        return;
    }
    if (result->outcome != META_OK || !result->delete_marker) {
        return;
    }
    ret->is_delete_marker = true;
    if (wanted->version_id.len > 0) {
        ret->marker_version_id = wanted->version_id;
    } else {
        const struct meta_row row = meta_result_row(result);
        ret->marker_version_id = request_version_text(r, &row);
    }
}

static void pause_over(struct task *task)
{
    struct objects_delete_state *state = container_of(container_of(task, struct timer, task), struct objects_delete_state, pause);
    state->deciding = false;
    request_resume(state->request);
    deletes_pump(state->request);
}

static void deletes_pause(struct request *r, struct objects_delete_state *state, uint64_t ms)
{
    state->deciding = true;
    state->request = r;
    state->pause.task.run = pause_over;
    request_hold(r);
    timer_start(r->executor, &state->pause, ms);
}

/* False: metadata were busy for too long. */
static bool busy_pause(struct request *r, struct objects_delete_state *state, unsigned times)
{
    uint64_t ms = BUSY_MS << times;
    state->busy_ms += ms;
    if (state->busy_ms > BUSY_MS_MAX) {
        return false;
    }
    deletes_pause(r, state, ms);
    return true;
}

static bool is_away(enum errc status)
{
    return status == ERRC_TIMEOUT || status == ERRC_UNAVAILABLE || status == ERRC_LIMIT;
}

/* A proposal that was turned away is certainly not done: its turn comes again. */
static bool entry_again(struct request *r, size_t entry)
{
    struct objects_delete_state *state = r->state;
    unsigned tries = ++state->tries[entry];
    if (tries >= DELETE_TRIES || (!state->deciding && !busy_pause(r, state, tries))) {
        return false;
    }
    state->turns[state->turn_count++] = (uint16_t)entry;
    return true;
}

static void entry_failed(struct request *r, const struct delete_slot *slot)
{
    struct objects_delete_state *state = r->state;
    const struct meta_op *op = &slot->op;
    enum s3_error error = inner_errc_to_s3(op->status);
    bool answered = op->status == ERRC_TIMEOUT && op->call.status == ERRC_OK; /* refused, but an earlier attempt may be done */
    state->results[slot->entry].error = error;
    state->over = is_away(op->status) && !answered ? error : state->over;
    request_cause_errc(r, op->status, &op->error);
}

static void delete_done(struct meta_op *op)
{
    struct delete_slot *slot = op->data;
    struct request *r = slot->request;
    struct objects_delete_state *state = r->state;
    if (request_migration_recommits(r, op)) {
        return;
    }
    state->decided = state->decided || op->status == ERRC_OK;
    edge_read_changed(r);
    if (op->status == ERRC_OK) {
        entry_decided(r, slot, &op->result);
    } else if (op->status != ERRC_LIMIT || !entry_again(r, slot->entry)) {
        entry_failed(r, slot);
    }
    meta_op_release(op);
    slot->busy = false;
    state->finished++;
    request_resume(r);
    deletes_pump(r);
}

/* False: the entry is decided already, by what it says itself. */
static bool entry_command(struct request *r, struct delete_slot *slot, const struct s3_delete_entry *entry,
                          struct s3_deleted_entry *result, struct meta_command *command)
{
    const struct objects_delete_state *state = r->state;
    struct env *env = request_config(r)->env;
    slot->bound = false;
    *command = (struct meta_command){ .type = META_CMD_OBJECT_DELETE };
    struct meta_object_delete *delete = &command->object_delete;
    *delete = (struct meta_object_delete){
        .bucket_id = r->bucket.id,
        .key = entry->key,
        .conditions = entry_conditions(entry),
        .mtime_ms = env_wall_ms(env),
        .bypass = object_lock_bypass(r),
        .lock_time = r->bucket.lock.enabled,
    };
    env_random(env, &delete->nonce, sizeof(delete->nonce));
    if (entry->version_id.len > 0) {
        delete->has_version = true;
        if (version_id_find(request_cipher(r), entry->version_id, &delete->version) != ERRC_OK) {
            entry_refuse_id(result);
            return false;
        }
        if (object_conditions_any(&delete->conditions)) {
            result->error = S3_ERROR_NOT_IMPLEMENTED;
            return false;
        }
    } else {
        slot->bound = object_conditions_bind(&state->access, &delete->conditions);
    }
    return true;
}

static void entry_start(struct request *r, struct delete_slot *slot, size_t index)
{
    struct objects_delete_state *state = r->state;
    struct meta_command command;
    struct s3_deleted_entry *result = &state->results[index]; /* it may be refused */
    if (result->error != S3_ERROR_NONE || !entry_command(r, slot, &state->wanted.entries[index], result, &command)) {
        state->finished++;
        return;
    }
    slot->busy = true;
    slot->request = r;
    slot->entry = index;
    meta_op_init(&slot->op, r->executor, &r->scratch, delete_done, slot);
    slot->op.span = &r->span;
    request_hold(r);
    request_command_send(r, &slot->op, &command);
}

/* Why no further entry is begun: as `over` says, or because nobody waits for them. */
static enum s3_error deletes_over(const struct request *r)
{
    const struct objects_delete_state *state = r->state;
    return state->over == S3_ERROR_NONE && request_gone(r) ? S3_ERROR_SERVICE_UNAVAILABLE : state->over;
}

/* What the decision rests on is the object that is there now: it is proposed at once, and meets no other. */
static void entry_authorized(struct request *r)
{
    struct objects_delete_state *state = r->state;
    enum errc status = state->access.status;
    state->busy = status == ERRC_LIMIT ? state->busy + 1 : 0;
    if (state->busy > 0 && busy_pause(r, state, state->busy)) { /* and its turn comes again */
        return;
    }
    size_t entry = state->turns[state->next++];
    struct s3_deleted_entry *result = &state->results[entry];
    if (state->subjects != NULL) {
        state->subjects[entry].ground = state->access.ground;
    }
    state->deciding = false;
    state->over = is_away(status) ? state->access.failed : state->over;
    result->error = state->access.failed != S3_ERROR_NONE ? state->access.failed : deletes_over(r);
    if (result->error == S3_ERROR_NONE && !state->access.allowed) {
        result->error = S3_ERROR_ACCESS_DENIED;
        result->message = policy_budget_is_spent(&state->access.budget) ? "Access Denied: " POLICY_BUDGET_REFUSAL : NULL;
    }
    entry_start(r, slot_free(state), entry);
    if (!state->pumping) { /* it took a question: the loop below has ended meanwhile */
        deletes_pump(r);
    }
}

static void entry_authorize(struct request *r)
{
    struct objects_delete_state *state = r->state;
    const struct s3_delete_entry *entry = &state->wanted.entries[state->turns[state->next]];
    const struct meta_conditions own = entry_conditions(entry);
    state->access = (struct access_check){
        .bucket = r->bucket,
        .bucket_name = r->s3.bucket,
        .key = entry->key,
        .version_id = entry->version_id,
        .entry_etag = entry->etag,
        .has_account_block = state->access.has_account_block, /* asked for once */
        .account_block = state->access.account_block,
        .is_one_of_many = true,
    };
    state->access.need_count =
        access_actions_delete(&r->s3, entry->version_id.len > 0, object_conditions_any(&own), state->access.needs);
    state->deciding = true;
    access_check_run(r, &state->access, entry_authorized);
}

/* An entry whose turn comes again is not charged again. */
static void entry_pay(struct request *r)
{
    struct objects_delete_state *state = r->state;
    const bool is_paid = state->next >= state->wanted.entry_count || state->busy > 0;
    const uint64_t wait_ms = is_paid ? 0 : request_rate_item(r, BATCH_WAITS_BRIEFLY);
    if (wait_ms > 0) {
        deletes_pause(r, state, wait_ms);
    } else {
        entry_authorize(r);
    }
}

/* What is too long for a key, or for a version id, is shown to be so and no more. */
static struct slice cut_off(struct slice text)
{
    return slice_of(text.data, text.len <= KEY_BYTES_MAX ? text.len : KEY_BYTES_MAX + 1);
}

static void entries_record(struct request *r)
{
    const struct objects_delete_state *state = r->state;
    for (size_t i = state->subjects != NULL ? state->wanted.entry_count : 0; i-- > 0;) {
        const struct s3_deleted_entry *result = &state->results[i];
        state->subjects[i] = (struct record_subject){
            .role = RECORD_OF_ENTRY, .bucket = &r->bucket, .bucket_name = r->s3.bucket, .key = cut_off(result->key), .error = result->error,
            .version_id = result->is_delete_marker ? result->marker_version_id : cut_off(result->version_id),
            .is_delete_marker = result->is_delete_marker, .ground = state->subjects[i].ground,
        };
        request_subject_add(r, &state->subjects[i]);
    }
}

/* Clients repeat a request by themselves, but not single keys: where nothing has been decided, that is asked of them. */
static void deletes_reply(struct request *r)
{
    const struct objects_delete_state *state = r->state;
    entries_record(r);
    if (!state->decided && state->over != S3_ERROR_NONE) {
        request_fail_with(r, state->over, NULL);
        return;
    }
    s3_result_delete(&r->out, state->wanted.quiet, state->results, state->wanted.entry_count);
    request_reply_xml(r, 200);
}

static void deletes_pump(struct request *r)
{
    struct objects_delete_state *state = r->state;
    struct env *env = request_config(r)->env;
    uint64_t began_ns = env_now_ns(env);
    state->pumping = true;
    while (!state->deciding && state->next < state->turn_count && slot_free(state) != NULL) {
        struct s3_deleted_entry *result = &state->results[state->turns[state->next]];
        result->error = result->error == S3_ERROR_NONE ? deletes_over(r) : result->error;
        if (result->error != S3_ERROR_NONE) {
            state->next++;
            state->finished++;
        } else if (env_now_ns(env) - began_ns > AUTHORIZE_NS) {
            deletes_pause(r, state, 1);
        } else {
            entry_pay(r);
        }
    }
    state->pumping = false;
    if (state->finished == state->turn_count) {
        deletes_reply(r);
    }
}

static void deletes_parse(struct request *r)
{
    struct objects_delete_state *state = r->state;
    if (s3_xml_read_delete(&r->scratch, r->body.document, &state->wanted, &r->err) != S3_ERROR_NONE) {
        return;
    }
    if (r->bucket.versioning == META_VERSIONING_UNSET) { /* else each adds a marker */
        delete_entries_unique(&state->wanted);
    }
}

static void deletes_begin(struct request *r)
{
    struct objects_delete_state *state = r->state;
    size_t count = state->wanted.entry_count;
    ASSERT(count <= S3_DELETE_OBJECTS_MAX);
    state->results = request_zalloc(r, count * sizeof(*state->results));
    state->subjects = request_is_recorded(r, &r->bucket) ? request_zalloc(r, count * sizeof(*state->subjects)) : NULL;
    state->turn_count = count;
    state->turns = request_zalloc(r, count * DELETE_TRIES * sizeof(*state->turns));
    state->tries = request_zalloc(r, count * sizeof(*state->tries));
    for (size_t i = 0; i < count; i++) {
        state->turns[i] = (uint16_t)i;
        (void)key_slashes_trim(r, &r->bucket, &state->wanted.entries[i].key);
        state->results[i].key = state->wanted.entries[i].key;
        state->results[i].version_id = state->wanted.entries[i].version_id;
        state->results[i].error = state->wanted.entries[i].key.len > KEY_BYTES_MAX ? S3_ERROR_KEY_TOO_LONG : S3_ERROR_NONE;
    }
    deletes_pump(r);
}

static void deletes_read(struct request *r)
{
    request_parse(r, deletes_parse, deletes_begin);
}

void objects_delete(struct request *r)
{
    r->state = request_zalloc(r, sizeof(struct objects_delete_state));
    if (s3_headers_unsupported(&r->s3, &r->err) != S3_ERROR_NONE ||
        upload_body_prepare_document(r, S3_XML_DELETE_BYTES_MAX, true) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    request_bucket_document(r, deletes_read);
}
