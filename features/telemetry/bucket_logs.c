#include "features/telemetry/bucket_logs.h"

#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/base/memory_limit.h"
#include "common/io/log.h"
#include "features/jobs/own_object.h"
#include "features/telemetry/record_lines.h"
#include "gateway/handlers/logging_check.h"
#include "gateway/s3/documents/s3_documents.h"

#include <pthread.h>

#define CHAINS 1024
#define DAY_MS UINT64_C(86400000)
#define NS_PER_MS UINT64_C(1000000)
#define AGAIN_MS 2000
#define STOP_FAILS_MS 3000 /* a failure so long after the stop began ends it */
#define BATCH_BYTES 2048u /* what one without lines counts as */

struct batch {
    /* under the lock */
    struct list chain;         /* while lines are added to it */
    struct list turn;          /* in `urgent` or `waiting`; in neither while it is worked on */
    uint64_t due_ns;           /* 0: now */
    struct enc lines;
    uint64_t count;

    uint64_t bucket_id, revision, first_ms;
    struct arena arena;        /* of the texts below */
    struct slice name, owner, region;

    /* the executor's */
    bool has_logging;
    struct s3_logging logging;
    struct enc key;            /* empty until the first attempt */
};

struct bucket_logs {
    struct bucket_logs_config config;
    struct bucket_logs_figures figures;

    pthread_mutex_t lock;
    struct list chains[CHAINS];
    struct list urgent;        /* new ones, and those that are due */
    struct list waiting;       /* the oldest first */
    size_t bytes;
    bool is_woken, has_ended;

    /* the executor's */
    struct task wake;
    struct timer timer;
    bool rests;                /* after a failure: until the timer */
    bool gives_up;
    uint64_t stop_ns;
    struct batch *batch;       /* that is worked on */
    struct meta_call call;
    struct task owner_read;        /* the number of the batch's account has been looked for */
    enum errc owner_status;
    struct own_object file;
    struct object_writer *writer;
    struct slice unwritten;
    void (*stopped)(void *data);
    void *stopped_data;
};

static void next_take(struct bucket_logs *logs);

/* ---- the end of a batch's turn ---- */

static void batch_end(struct bucket_logs *logs, struct batch *batch, const char *dropped_because)
{
    (void)pthread_mutex_lock(&logs->lock);
    list_remove(&batch->chain);
    logs->bytes -= BATCH_BYTES + batch->lines.len;
    (void)pthread_mutex_unlock(&logs->lock);
    if (dropped_because != NULL) {
        LOG_WARN(log_event("access_log_dropped"), log_slice("bucket", batch->name), log_u64("lines", batch->count),
                 log_text("reason", dropped_because));
    }
    *(dropped_because != NULL ? &logs->figures.dropped : &logs->figures.delivered) += batch->count;
    logs->figures.waiting -= batch->count;
    enc_free(&batch->lines);
    enc_free(&batch->key);
    arena_done(&batch->arena);
    mem_free(batch);
}

static void turn_end(struct bucket_logs *logs, const char *dropped_because)
{
    batch_end(logs, logs->batch, dropped_because);
    own_object_free(&logs->file);
    logs->batch = NULL;
    next_take(logs);
}

/* It comes again behind the others; at a stop there is no later. */
static void turn_fail(struct bucket_logs *logs, enum errc status, const struct error *story)
{
    struct batch *batch = logs->batch;
    const char *why = story->code != ERRC_OK ? story->text : errc_text(status);
    logs->rests = logs->stopped == NULL;
    if (logs->rests) {
        LOG_WARN(log_event("access_log_delayed"), log_slice("bucket", batch->name), log_text("reason", why));
        (void)pthread_mutex_lock(&logs->lock);
        list_append(&logs->urgent, &batch->turn);
        (void)pthread_mutex_unlock(&logs->lock);
    } else {
        batch_end(logs, batch, why);
        logs->gives_up = env_now_ns(logs->config.caller.env) - logs->stop_ns > STOP_FAILS_MS * NS_PER_MS;
    }
    logs->batch = NULL;
    timer_start(logs->config.caller.executor, &logs->timer, logs->rests ? AGAIN_MS : 0);
}

/* ---- delivery ---- */

static void committed(struct meta_op *op)
{
    struct bucket_logs *logs = op->data;
    enum meta_outcome outcome = (enum meta_outcome)op->result.outcome;
    if ((op->status == ERRC_OK && outcome != META_OK) || op->status == ERRC_NO_SPACE) {
        object_writer_discard(logs->writer);
    } else {
        object_writer_keep(logs->writer); /* done, or nobody knows: then the orphan sweep decides */
    }
    if (op->status != ERRC_OK || outcome == META_STALE) {
        turn_fail(logs, op->status != ERRC_OK ? op->status : ERRC_UNAVAILABLE, &op->error);
    } else {
        turn_end(logs, outcome == META_OK ? NULL : outcome == META_QUOTA ? "a quota is used up" : "the target bucket refuses the file");
    }
}

static void written(void *data, const struct object_writer_result *result)
{
    struct bucket_logs *logs = data;
    if (result->status != ERRC_OK) {
        turn_fail(logs, result->status, &result->error);
        object_writer_discard(logs->writer);
        return;
    }
    own_object_written(&logs->file, result);
    job_call_step(&logs->config.caller, &logs->call, NULL, 0, &logs->file.put, committed, logs); /* a journal then says that no client asked */
}

static void pump(void *data)
{
    struct bucket_logs *logs = data;
    struct enc footer = ENC_INIT;
    if (logs->unwritten.len == 0) {
        return;
    }
    logs->unwritten = slice_skip(logs->unwritten, object_writer_push(logs->writer, logs->unwritten));
    if (logs->unwritten.len == 0) {
        meta_command_encode(&footer, &logs->file.put);
        object_writer_finish(logs->writer, enc_slice(&footer), written);
        enc_free(&footer);
    }
}

static bool is_half_full(struct bucket_logs *logs)
{
    (void)pthread_mutex_lock(&logs->lock);
    const bool is = logs->bytes > memory_share(BUCKET_LOGS_BYTES_MAX, 16) / 2;
    (void)pthread_mutex_unlock(&logs->lock);
    return is;
}

/* Lines wait for a key service that is away, but not in the room that the lines of all other buckets need. */
static void sealed(void *data)
{
    struct bucket_logs *logs = data;
    const struct meta_bucket *target = &logs->call.op.documents.bucket;
    if (logs->file.status == KEY_UNAVAILABLE && !is_half_full(logs)) {
        struct error story = ERROR_INIT;
        turn_fail(logs, error_set(&story, ERRC_UNAVAILABLE, "%s", logs->file.message), &story);
    } else if (logs->file.status != KEY_OK) {
        turn_end(logs, logs->file.message);
    } else {
        logs->writer = object_writer_open(
            logs->config.store, &(struct object_writer_params){ .executor = logs->config.caller.executor,
                                                                .length = logs->unwritten.len,
                                                                .class_k = target->class_k,
                                                                .class_m = target->class_m,
                                                                .class_medium = target->class_medium,
                                                                .compression = target->compresses ? WRITE_COMPRESSED : WRITE_PLAIN,
                                                                .key = own_object_key(&logs->file),
                                                                .on_ready = pump,
                                                                .data = logs,
                                                                .owner = { .bucket_id = target->id,
                                                                           .key = logs->file.put.object_put.key,
                                                                           .proposer_wall_ms = env_wall_ms(logs->config.caller.env) } });
        pump(logs);
    }
}

static void target_asked(struct meta_op *op)
{
    struct bucket_logs *logs = op->data;
    struct batch *batch = logs->batch;
    struct env *env = logs->config.caller.env;
    const struct meta_bucket *target = &op->documents.bucket;
    struct slice key = enc_slice(&batch->key);
    if (op->status != ERRC_OK) {
        turn_fail(logs, op->status, &op->error);
        return;
    }
    const char *why = logging_target_refusal(&op->documents, &batch->logging, batch->name, batch->owner, key, env_wall_ms(env));
    if (why != NULL || key.len > KEY_BYTES_MAX) {
        turn_end(logs, why != NULL ? why : "the key of the file is too long");
        return;
    }
    logs->unwritten = enc_slice(&batch->lines);
    const struct own_keys keys = { logs->config.store->keys, logs->config.accounts, env, logs->config.caller.executor };
    own_object_prepare(&logs->file, env, &(struct job_file){ .bucket_id = target->id, .key = key, .content_type = "text/plain",
                                                             .bytes = logs->unwritten });
    own_object_seal(&logs->file, &keys, &op->documents, sealed, logs);
}

static void delivery_begin(struct bucket_logs *logs, struct batch *batch);

static void owner_read_run(struct task *task)
{
    struct bucket_logs *logs = container_of(task, struct bucket_logs, owner_read);
    if (logs->owner_status == ERRC_OK) {
        delivery_begin(logs, logs->batch);
    } else {
        turn_fail(logs, logs->owner_status, &(struct error)ERROR_INIT);
    }
}

/* On any thread. */
static void on_owner_read(void *data, enum errc status)
{
    struct bucket_logs *logs = data;
    logs->owner_status = status;
    logs->owner_read.run = owner_read_run;
    executor_post(logs->config.caller.executor, &logs->owner_read);
}

static void delivery_begin(struct bucket_logs *logs, struct batch *batch)
{
    const struct meta_query query = logging_target_query(&batch->logging);
    const struct account_source *accounts = &logs->config.accounts;
    struct env *env = logs->config.caller.env;
    struct principal *owner = NULL;
    if (batch->key.len == 0 && accounts->find != NULL && !accounts->find(accounts->data, ACCOUNT_BY_CANONICAL_ID, batch->owner, &owner)) {
        accounts->refresh(accounts->data, on_owner_read, logs);
        return;
    }
    if (batch->key.len == 0) {
        struct s3_log_file file = { logging_account(owner), batch->region, batch->name, batch->first_ms, env_wall_ms(env), 0 };
        env_random(env, &file.unique, sizeof(file.unique));
        s3_logging_key(&batch->key, &batch->logging, &file);
    }
    principal_unref(owner);
    job_call_query(&logs->config.caller, &logs->call, &query, target_asked, logs);
}

/* ---- a new batch ---- */

static bool logging_read(struct batch *batch, struct slice document)
{
    struct arena arena;
    struct s3_xml_node *root;
    arena_init(&arena, META_DOCUMENT_BYTES_MAX);
    batch->has_logging = s3_document_read(&arena, document, document.len, &s3_document_logging, &root, NULL) == S3_ERROR_NONE &&
                         s3_logging_of(root, &batch->logging);
    batch->logging.target = arena_copy(&batch->arena, batch->logging.target);
    batch->logging.prefix = arena_copy(&batch->arena, batch->logging.prefix);
    arena_done(&arena);
    return batch->has_logging;
}

/* Asked at once, so that it is the configuration under which the lines were made. */
static void logging_asked(struct meta_op *op)
{
    struct bucket_logs *logs = op->data;
    struct batch *batch = logs->batch;
    if (op->status != ERRC_OK) {
        turn_fail(logs, op->status, &op->error);
    } else if (op->documents.outcome != META_OK || op->documents.count == 0) {
        turn_end(logs, "the bucket was deleted, or its logging was just disabled");
    } else if (!logging_read(batch, op->documents.documents[0].value)) {
        turn_end(logs, "this program cannot read the bucket's logging configuration");
    } else {
        (void)pthread_mutex_lock(&logs->lock);
        list_append(batch->due_ns == 0 ? &logs->urgent : &logs->waiting, &batch->turn);
        (void)pthread_mutex_unlock(&logs->lock);
        logs->batch = NULL;
        next_take(logs);
    }
}

/* ---- whose turn it is ---- */

/* NULL: nobody's; then *ret_due_ns is when it will be somebody's, 0: never. */
static struct batch *batch_pick(struct bucket_logs *logs, uint64_t now_ns, uint64_t *ret_due_ns)
{
    (void)pthread_mutex_lock(&logs->lock);
    struct batch *oldest = list_empty(&logs->waiting) ? NULL : container_of(logs->waiting.next, struct batch, turn);
    *ret_due_ns = oldest != NULL ? oldest->due_ns : 0;
    if (oldest != NULL &&
        (oldest->due_ns <= now_ns || logs->stopped != NULL || logs->bytes > memory_share(BUCKET_LOGS_BYTES_MAX, 16) / 2)) {
        list_append(&logs->urgent, list_pop(&logs->waiting));
    }
    struct list *node = list_pop(&logs->urgent);
    struct batch *batch = node != NULL ? container_of(node, struct batch, turn) : NULL;
    if (batch != NULL && batch->has_logging) {
        list_remove(&batch->chain);
    }
    logs->has_ended = batch == NULL && logs->stopped != NULL;
    (void)pthread_mutex_unlock(&logs->lock);
    return batch;
}

static void next_take(struct bucket_logs *logs)
{
    const struct job_caller *caller = &logs->config.caller;
    uint64_t now_ns = env_now_ns(caller->env), due_ns;
    if (logs->batch != NULL || logs->rests || logs->has_ended) {
        return;
    }
    timer_stop(caller->executor, &logs->timer);
    while ((logs->batch = batch_pick(logs, now_ns, &due_ns)) != NULL && logs->gives_up) {
        batch_end(logs, logs->batch, "the process is stopping and cannot write");
    }
    if (logs->batch != NULL && logs->batch->has_logging) {
        delivery_begin(logs, logs->batch);
    } else if (logs->batch != NULL) {
        const struct meta_query query = { .type = META_QRY_DOCUMENTS, .bucket_id = logs->batch->bucket_id,
                                          .from = META_DOC_BIT(META_DOC_LOGGING), .limit = 1 };
        job_call_query(caller, &logs->call, &query, logging_asked, logs);
    } else if (logs->has_ended) {
        meta_call_end(&logs->call);
        logs->stopped(logs->stopped_data);
    } else if (due_ns != 0) {
        timer_start(caller->executor, &logs->timer, (due_ns - now_ns) / NS_PER_MS + 1);
    }
}

static void on_timer(struct task *task)
{
    struct bucket_logs *logs = container_of(container_of(task, struct timer, task), struct bucket_logs, timer);
    logs->rests = false;
    next_take(logs);
}

static void on_wake(struct task *task)
{
    struct bucket_logs *logs = container_of(task, struct bucket_logs, wake);
    (void)pthread_mutex_lock(&logs->lock);
    logs->is_woken = false;
    (void)pthread_mutex_unlock(&logs->lock);
    next_take(logs);
}

/* ---- lines; under the lock ---- */

static struct batch *batch_of(struct bucket_logs *logs, const struct request_record *record)
{
    const struct meta_bucket *bucket = record->subject->bucket;
    struct list *chain = &logs->chains[bucket->id % CHAINS];
    list_for_each(node, chain) {
        struct batch *batch = container_of(node, struct batch, chain);
        if (batch->bucket_id == bucket->id && batch->revision == bucket->revision && batch->first_ms / DAY_MS == record->wall_ms / DAY_MS) {
            return batch;
        }
    }
    struct batch *batch = mem_zalloc(sizeof(*batch));
    batch->bucket_id = bucket->id;
    batch->revision = bucket->revision;
    batch->first_ms = record->wall_ms;
    batch->due_ns = env_now_ns(logs->config.caller.env) + logs->config.interval_ms * NS_PER_MS;
    arena_init(&batch->arena, META_DOCUMENT_BYTES_MAX);
    batch->name = arena_copy(&batch->arena, record->subject->bucket_name);
    batch->owner = arena_copy(&batch->arena, bucket->owner);
    batch->region = arena_copy(&batch->arena, bucket->region.len > 0 ? bucket->region : logs->config.region);
    list_prepend(chain, &batch->chain);
    list_prepend(&logs->urgent, &batch->turn);
    logs->bytes += BATCH_BYTES;
    return batch;
}

static void line_add(struct bucket_logs *logs, const struct request_record *record, struct slice line)
{
    struct batch *batch = batch_of(logs, record);
    enc_raw(&batch->lines, line.data, line.len);
    batch->count++;
    logs->bytes += line.len;
    logs->figures.waiting++;
    bool is_full = batch->lines.len >= BUCKET_LOG_FILE_BYTES;
    if (is_full) {
        batch->due_ns = 0;
        list_remove(&batch->chain);
    }
    if (is_full && !list_empty(&batch->turn)) {
        list_remove(&batch->turn);
        list_append(&logs->urgent, &batch->turn);
    }
    if (!logs->is_woken && (is_full || batch->count == 1 || logs->bytes > memory_share(BUCKET_LOGS_BYTES_MAX, 16) / 2)) {
        logs->is_woken = true;
        executor_post(logs->config.caller.executor, &logs->wake);
    }
}

/* ---- doors ---- */

void bucket_logs_add(struct bucket_logs *logs, const struct request_record *record)
{
    struct enc line = ENC_INIT;
    access_line_write(&line, record);
    (void)pthread_mutex_lock(&logs->lock);
    bool has_room = !logs->has_ended && logs->bytes + line.len <= memory_share(BUCKET_LOGS_BYTES_MAX, 16);
    if (has_room) {
        line_add(logs, record, enc_slice(&line));
    }
    (void)pthread_mutex_unlock(&logs->lock);
    logs->figures.dropped += has_room ? 0 : 1;
    enc_free(&line);
}

struct bucket_logs *bucket_logs_create(const struct bucket_logs_config *config)
{
    struct bucket_logs *logs = mem_zalloc(sizeof(*logs));
    logs->config = *config;
    logs->wake.run = on_wake;
    logs->timer.task.run = on_timer;
    (void)pthread_mutex_init(&logs->lock, NULL);
    for (size_t i = 0; i < CHAINS; i++) {
        list_init(&logs->chains[i]);
    }
    list_init(&logs->urgent);
    list_init(&logs->waiting);
    return logs;
}

const struct bucket_logs_figures *bucket_logs_figures(const struct bucket_logs *logs)
{
    return &logs->figures;
}

void bucket_logs_stop(struct bucket_logs *logs, void (*done)(void *data), void *data)
{
    logs->stop_ns = env_now_ns(logs->config.caller.env);
    logs->stopped = done;
    logs->stopped_data = data;
    logs->rests = false;
    next_take(logs);
}

void bucket_logs_destroy(struct bucket_logs *logs)
{
    if (logs != NULL) {
        ASSERT(logs->has_ended);
        own_object_free(&logs->file);
        (void)pthread_mutex_destroy(&logs->lock);
        mem_free(logs);
    }
}
