#include "features/jobs/job_bytes.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/cluster/rewrite_rule.h"
#include "common/messages/node_messages.h"
#include "features/jobs/job_key.h"
#include "features/jobs/job_run.h"
#include "gateway/data/cluster_map_rewrite.h"
#include "gateway/data/object_reader.h"

#include <stdio.h>

#define WHY_BYTES (KEY_BYTES_MAX + ERROR_TEXT_BYTES + 100)
#define ROOM_POLL_MS     500
#define ROOM_PATIENCE_NS UINT64_C(25000000000) /* since the run's last rewrite; replaced shards wait up to 10 s for the backup */

struct job_bytes {
    job_step *next;
    struct session_read pin;            /* from the question until a reader has taken over */
    bool pinned;
    struct object_reader *reader;
    struct meta_data_extent source; /* of a rewrite whose reader is not open yet; otherwise its length is 0 */
    struct job_act *act;
    struct list node;                                      /* in run->readers, while it has a reader */
    void (*take)(struct job_act *act, struct slice bytes); /* NULL: the writer does */
    void (*see)(struct job_act *act, struct slice bytes);  /* of a copy, like the next; else NULL */
    const struct meta_command *(*record)(struct job_act *act);
    struct slice held;                  /* what the writer has not taken yet */
    struct buffer *held_buffer;
    struct object_writer *writer;
    bool finishes;
    const struct object_writer_result *written;
    struct enc footer;
    job_step *after_ask; /* the arguments of the last job_bytes_ask() */
    uint64_t asked_offset;
    bool rewrites_twin;
    bool is_move;           /* what is written replaces stored shards */
    struct scheme class;    /* of a move, like the next */
    struct extent replaced; /* of no code if it replaces a whole version */
    struct timer room_timer;

    /* of a file */
    job_step *file_next;
    struct own_object file;
};

static struct job_bytes *bytes_of(struct job_act *act, job_step *next)
{
    act->bytes = act->bytes != NULL ? act->bytes : mem_zalloc(sizeof(*act->bytes));
    act->bytes->act = act;
    act->bytes->next = next;
    act->bytes->rewrites_twin = false;
    return act->bytes;
}

static void pin_end(struct job_act *act)
{
    if (act->bytes->pinned) {
        session_read_end(act->run->shop->store->session, &act->bytes->pin);
        act->bytes->pinned = false;
    }
}

static void reader_end(struct job_bytes *bytes)
{
    bytes->source.length = 0;
    if (bytes->held_buffer != NULL) {
        buffer_unref(bytes->held_buffer);
        bytes->held_buffer = NULL;
    }
    if (bytes->reader != NULL) {
        list_remove(&bytes->node);
        object_reader_close(bytes->reader);
        bytes->reader = NULL;
    }
}

void job_bytes_settle(struct job_act *act)
{
    const struct meta_op *op = &act->call.op;
    if (act->bytes == NULL || act->bytes->writer == NULL) {
        return;
    }
    if ((op->status == ERRC_OK && op->result.outcome != META_OK) || op->status == ERRC_NO_SPACE) {
        object_writer_discard(act->bytes->writer);
    } else {
        object_writer_keep(act->bytes->writer); /* done, or nobody knows: then the orphan sweep decides */
    }
    act->bytes->writer = NULL;
}

void job_bytes_free(struct job_act *act)
{
    struct job_bytes *bytes = act->bytes;
    if (bytes == NULL) {
        return;
    }
    pin_end(act);
    reader_end(bytes);
    if (bytes->writer != NULL) { /* no command has named it */
        object_writer_discard(bytes->writer);
    }
    enc_free(&bytes->footer);
    own_object_free(&bytes->file);
    mem_free(bytes);
}

void job_bytes_cancel(struct run *run)
{
    while (!list_empty(&run->readers)) {
        job_act_end(container_of(run->readers.next, struct job_bytes, node)->act, ROW_UNAVAILABLE);
    }
}

/* A file of the job is tried again with its page, unless there is no room for it. */
static void bytes_fail(struct job_act *act, enum errc status, const struct error *story)
{
    if (act->row.entry == NULL && status == ERRC_NO_SPACE) {
        job_fail(act->run, story->text);
    } else if (act->row.entry == NULL) {
        run_lose(run_of(act->run));
    }
    job_act_end(act, status == ERRC_CORRUPT ? ROW_DAMAGED : ROW_UNAVAILABLE);
}

/* ---- from a reader or memory, to a function or a writer ---- */

static bool is_incompressible(const struct job_act *act, enum errc writer_status)
{
    return act->incompressible != NULL && writer_status == ERRC_EXISTS;
}

static void rewrite_abandon(struct job_bytes *bytes)
{
    reader_end(bytes);
    bytes->held = SLICE_EMPTY;
    object_writer_discard(bytes->writer);
    bytes->writer = NULL;
}

static void on_room_due(struct task *task)
{
    struct job_bytes *bytes = container_of(task, struct job_bytes, room_timer.task);
    if (job_is_over(bytes->act->run)) {
        job_act_end(bytes->act, ROW_UNAVAILABLE);
    } else {
        job_bytes_ask(bytes->act, bytes->asked_offset, bytes->after_ask);
    }
}

/* Room returns as the shards of earlier rewrites are freed. A pin would prevent that, so the act goes back to its question. */
static void room_await(struct job_act *act)
{
    struct job_bytes *bytes = act->bytes;
    const struct job_caller *caller = &act->run->shop->caller;
    rewrite_abandon(bytes);
    pin_end(act);
    if (env_now_ns(caller->env) - run_of(act->run)->rewritten_ns < ROOM_PATIENCE_NS) {
        job_waits(act->run, JOB_WAITS_FOR_ROOM);
        bytes->room_timer.task.run = on_room_due;
        timer_start(caller->executor, &bytes->room_timer, ROOM_POLL_MS);
        return;
    }
    job_waits(act->run, NULL);
    if (act->fails_job_when_full) {
        job_fail(act->run, "the disks are full, or the rewrite would take the last 15% of one, which is kept for clients. "
                           "Add disks, or see 'cairn space'");
    }
    job_act_end(act, ROW_NO_ROOM);
}

/* True: the writer has failed in a way that the act can go on from, and it has. */
static bool rewrite_turns_back(struct job_act *act, enum errc writer_status)
{
    if (is_incompressible(act, writer_status)) {
        rewrite_abandon(act->bytes);
        act->incompressible(act);
        return true;
    }
    if (act->bytes->is_move && writer_status == ERRC_NO_SPACE) {
        room_await(act);
        return true;
    }
    return false;
}

/* The state machine checks this too, but only from level 13 on. */
static bool move_is_safe(const struct job_act *act, const struct object_writer_result *result)
{
    const struct job_bytes *bytes = act->bytes;
    for (uint32_t i = 0; i < result->extent_count; i++) {
        const struct extent *written = &result->extents[i];
        const bool is_safe = bytes->replaced.code.matrix == 0
                                 ? rewrite_is_complete(written, bytes->class)
                                 : cluster_map_rewrite_is_safe(act->run->shop->store->map, &bytes->replaced, written, bytes->class);
        if (!is_safe) {
            return false;
        }
    }
    return true;
}

static void move_conclude(struct job_act *act, const struct object_writer_result *result)
{
    if (!move_is_safe(act, result)) {
        job_act_end(act, ROW_WEAKER);
        return;
    }
    run_of(act->run)->rewritten_ns = env_now_ns(act->run->shop->caller.env);
    job_waits(act->run, NULL);
    act->bytes->next(act);
}

static void finished(void *data, const struct object_writer_result *result)
{
    struct job_act *act = data;
    act->bytes->written = result;
    if (result->status == ERRC_OK && act->bytes->is_move) {
        move_conclude(act, result);
    } else if (result->status == ERRC_OK) {
        act->bytes->next(act);
    } else if (!rewrite_turns_back(act, result->status)) {
        bytes_fail(act, result->status, &result->error);
    }
}

static void bytes_end(struct job_act *act)
{
    struct job_bytes *bytes = act->bytes;
    reader_end(bytes);
    if (bytes->take != NULL) {
        bytes->next(act);
    } else {
        if (bytes->record != NULL) {
            meta_command_encode(&bytes->footer, bytes->record(act));
        }
        bytes->finishes = true;
        object_writer_finish(bytes->writer, bytes->footer.len <= SHARD_FOOTER_BYTES_MAX ? enc_slice(&bytes->footer) : SLICE_EMPTY, finished);
    }
}

/* False: the writer is full. */
static bool held_pass(struct job_act *act)
{
    struct job_bytes *bytes = act->bytes;
    if (bytes->held.len > 0 && bytes->take != NULL) {
        bytes->take(act, bytes->held);
        bytes->held = SLICE_EMPTY;
    } else if (bytes->held.len > 0) {
        const size_t taken = object_writer_push(bytes->writer, bytes->held);
        if (bytes->see != NULL) {
            bytes->see(act, slice_of(bytes->held.data, taken));
        }
        bytes->held = slice_skip(bytes->held, taken);
    }
    if (bytes->held.len == 0 && bytes->held_buffer != NULL) {
        buffer_unref(bytes->held_buffer);
        bytes->held_buffer = NULL;
    }
    return bytes->held.len == 0;
}

/* The tier has the same bytes as a twin, so the act goes back to its question. */
static void read_fail(struct job_act *act, enum errc status)
{
    struct job_bytes *bytes = act->bytes;
    if (!bytes->rewrites_twin) {
        bytes_fail(act, object_reader_found_tier_damage(bytes->reader) ? ERRC_CORRUPT : status, object_reader_error(bytes->reader));
        return;
    }
    rewrite_abandon(bytes);
    act->skips_twins = true;
    job_bytes_ask(act, bytes->asked_offset, bytes->after_ask);
}

static void stored_open(struct job_act *act, const struct meta_data_extent *stored);

/* If rewrites held the read budget while they wait for memory to compress in, the one that has that memory could not read. */
static bool source_is_open(struct job_act *act)
{
    struct job_bytes *bytes = act->bytes;
    if (bytes->source.length > 0 && !object_writer_awaits_memory(bytes->writer)) {
        stored_open(act, &bytes->source);
        bytes->source.length = 0;
    }
    return bytes->source.length == 0;
}

static void pump(void *data)
{
    struct job_act *act = data;
    struct job_bytes *bytes = act->bytes;
    while (!bytes->finishes && held_pass(act)) {
        if (job_is_over(act->run)) {
            job_act_end(act, ROW_UNAVAILABLE);
            return;
        }
        if (bytes->writer != NULL && rewrite_turns_back(act, object_writer_status(bytes->writer))) { /* the rest need not be read */
            return;
        }
        if (!source_is_open(act)) {
            return;
        }
        enum errc rc = bytes->reader != NULL ? object_reader_next(bytes->reader, &bytes->held, &bytes->held_buffer) : ERRC_OK;
        if (rc == ERRC_OK && bytes->held.len > 0) {
            continue;
        }
        if (rc == ERRC_OK) {
            bytes_end(act);
        } else if (rc != ERRC_WOULD_BLOCK) {
            read_fail(act, rc);
        }
        return;
    }
}

static void reader_open(struct job_act *act, struct object_reader_params params)
{
    params.executor = act->run->shop->caller.executor;
    params.session = act->bytes->pin.session;
    params.index = act->call.op.object.index;
    params.on_ready = pump;
    params.data = act;
    act->bytes->reader = object_reader_open(act->run->shop->store, &params);
    list_append(&run_of(act->run)->readers, &act->bytes->node);
    pin_end(act);
}

static void writer_open(struct job_act *act, struct object_writer_params params, const struct meta_command *record)
{
    struct job_bytes *bytes = act->bytes;
    params.executor = act->run->shop->caller.executor;
    params.owner.proposer_wall_ms = env_wall_ms(act->run->shop->caller.env);
    params.on_ready = pump;
    params.data = act;
    enc_reset(&bytes->footer);
    if (record != NULL) {
        meta_command_encode(&bytes->footer, record);
    }
    bytes->is_move = params.is_move;
    bytes->class = (struct scheme){ params.class_k, params.class_m };
    bytes->take = NULL;
    bytes->finishes = false;
    bytes->writer = object_writer_open(act->run->shop->store, &params);
}

/* ---- of the act's version ---- */

static struct meta_query version_query(const struct job_act *act, enum meta_query_type type, uint64_t offset)
{
    const struct meta_list_entry *entry = act->row.entry;
    return (struct meta_query){ .type = (uint8_t)type,
                                .bucket_id = act->run->head.source.bucket_id,
                                .key = entry->key,
                                .has_version = true,
                                .version = { .seq = entry->row.seq, .nonce = entry->row.nonce },
                                .want_body = true,
                                .want_data = true,
                                .range_first = offset,
                                .range_length = UINT64_MAX,
                                .skips_twins = act->skips_twins };
}

static void asked(struct job_act *act)
{
    if (act->call.op.object.outcome == META_OK) {
        act->bytes->next(act);
    } else if (act->gone != NULL) {
        act->gone(act);
    } else {
        job_act_end(act, ROW_CHANGED);
    }
}

void job_bytes_ask(struct job_act *act, uint64_t offset, job_step *next)
{
    struct job_bytes *bytes = bytes_of(act, next);
    const struct meta_query query = version_query(act, META_QRY_OBJECT, offset);
    pin_end(act);
    session_read_begin(act->run->shop->store->session, &bytes->pin);
    bytes->pinned = true;
    bytes->after_ask = next;
    bytes->asked_offset = offset;
    job_act_query(act, &query, asked);
}

static void whole_open(struct job_act *act)
{
    const struct meta_object_reply *reply = &act->call.op.object;
    const struct meta_query more = version_query(act, META_QRY_EXTENTS, 0);
    act->bytes->held = reply->inline_bytes;
    if (reply->extent_count > 0) {
        reader_open(act, (struct object_reader_params){ .length = reply->row.size, .extent_count = reply->extent_count,
                                                        .extents = reply->extents, .extents_until = reply->extents_until, .more = &more,
                                                        .seal = job_key_seal(act) });
    }
}

void job_bytes_read(struct job_act *act, void (*take)(struct job_act *act, struct slice bytes), job_step *next)
{
    struct job_bytes *bytes = bytes_of(act, next);
    bytes->take = take;
    bytes->finishes = false;
    whole_open(act);
    pump(act);
}

void job_bytes_copy(struct job_act *act, struct object_writer_params params, void (*see)(struct job_act *act, struct slice bytes),
                    const struct meta_command *(*record)(struct job_act *act), job_step *next)
{
    struct job_bytes *bytes = bytes_of(act, next);
    bytes->see = see;
    bytes->record = record;
    whole_open(act);
    writer_open(act, params, NULL);
    pump(act);
}

/* Sets the transform only for a sealed extent. */
static struct meta_data_extent stored_of(const struct meta_data_extent *from, struct extent_transform *ret_transform)
{
    return from->extent.transform.kind == TRANSFORM_SEALED ? sealed_units_of(from, ret_transform) : *from;
}

static void stored_open(struct job_act *act, const struct meta_data_extent *stored)
{
    reader_open(act, (struct object_reader_params){ .first = stored->object_offset,
                                                    .length = stored->length,
                                                    .extent_count = 1,
                                                    .extents = stored,
                                                    .extents_until = stored->object_offset + stored->length });
}

void job_bytes_read_stored(struct job_act *act, const struct meta_data_extent *from, void (*take)(struct job_act *act, struct slice bytes),
                           job_step *next)
{
    struct job_bytes *bytes = bytes_of(act, next);
    struct extent_transform transform;
    bytes->take = take;
    bytes->finishes = false;
    if (from != NULL) {
        const struct meta_data_extent stored = stored_of(from, &transform);
        stored_open(act, &stored);
    } else {
        bytes->held = act->call.op.object.inline_bytes;
        pin_end(act);
    }
    pump(act);
}

/* A shared extent stays until its last reference has left, so only a very small share of it is sure to be worth its copy. */
static bool rewrite_frees_space(const struct job_act *act, const struct meta_data_extent *from, struct job_layout layout)
{
    const struct data_store *store = act->run->shop->store;
    const struct extent *extent = &from->extent;
    if (extent_is_tiered(extent) || cluster_map_group_medium(store->map, extent->group) != layout.class_medium ||
        (extent->references > 1 && from->length >= extent->logical_bytes / PART_COPY_SHARE_DIVISOR)) {
        return false;
    }
    const bool expands = extent_is_compressed(extent) && layout.compression == WRITE_PLAIN;
    const uint64_t stored_bytes = expands ? from->length : from->length * extent->stored_bytes / extent->logical_bytes;
    const struct scheme scheme = { object_writer_k(store, from->length, layout.class_k, layout.class_m), layout.class_m };
    return layout.compression == WRITE_COMPRESSED_ONLY || rewrite_shrinks(extent, stored_bytes, scheme);
}

void job_bytes_rewrite(struct job_act *act, const struct meta_data_extent *from, struct job_layout layout,
                       const struct meta_command *record, job_step *next)
{
    struct object_writer_params params = {
        .class_k = layout.class_k,
        .class_m = layout.class_m,
        .class_medium = layout.class_medium,
        .compression = layout.compression,
        .is_move = true,
        .frees_space = rewrite_frees_space(act, from, layout),
        .never_inline = true,
        .owner = { .bucket_id = act->run->head.source.bucket_id, .key = act->row.entry->key, .object_offset = from->object_offset },
    };
    struct job_bytes *bytes = bytes_of(act, next);
    bytes->rewrites_twin = from->extent.is_twin;
    bytes->replaced = from->extent;
    bytes->source = stored_of(from, &params.sealed_as);
    params.length = bytes->source.length;
    writer_open(act, params, record);
    pump(act);
}

const struct object_writer_result *job_bytes_written(const struct job_act *act)
{
    ASSERT(act->bytes->writer != NULL);
    return act->bytes->written;
}

/* ---- a file: ASKED (its bucket) -> SEALED -> WRITTEN -> COMMITTED ---- */

static void file_why(const struct job_act *act, const char *reason, char ret_why[WHY_BYTES])
{
    const struct slice key = enc_slice(&act->bytes->file.key);
    (void)snprintf(ret_why, WHY_BYTES, "cannot write %.*s: %s", (int)key.len, (const char *)key.data, reason);
}

static void file_refused(struct job_act *act, enum meta_outcome outcome)
{
    char why[WHY_BYTES];
    file_why(act, outcome == META_NO_BUCKET ? "the bucket for it is gone" : outcome == META_QUOTA ? "a quota is used up" : "it was refused",
             why);
    if (outcome == META_STALE) {
        run_lose(run_of(act->run));
    } else {
        job_fail(act->run, why);
    }
    job_act_end(act, ROW_ERROR);
}

static void file_committed(struct job_act *act)
{
    if (act->call.op.result.outcome == META_OK) {
        act->bytes->file_next(act);
    } else {
        file_refused(act, (enum meta_outcome)act->call.op.result.outcome);
    }
}

static void file_written(struct job_act *act)
{
    own_object_written(&act->bytes->file, act->bytes->written);
    job_act_propose(act, &act->bytes->file.put, file_committed);
}

static void file_sealed(void *data)
{
    struct job_act *act = data;
    const struct meta_bucket *bucket = &act->call.op.documents.bucket;
    const struct own_object *file = &act->bytes->file;
    const struct meta_object_put *put = &file->put.object_put;
    if (file->status != KEY_OK) {
        char why[WHY_BYTES];
        file_why(act, file->message, why);
        job_key_refuse(act, file->status, why);
        return;
    }
    writer_open(act,
                (struct object_writer_params){ .length = put->row.size,
                                               .class_k = bucket->class_k,
                                               .class_m = bucket->class_m,
                                               .class_medium = bucket->class_medium,
                                               .compression = bucket->compresses ? WRITE_COMPRESSED : WRITE_PLAIN,
                                               .key = own_object_key(file),
                                               .owner = { .bucket_id = put->bucket_id, .key = put->key } },
                &file->put);
    pump(act);
}

static void file_bucket_asked(struct job_act *act)
{
    const struct job_shop *shop = act->run->shop;
    const struct own_keys keys = { shop->store->keys, shop->accounts, shop->caller.env, shop->caller.executor };
    if (act->call.op.documents.outcome == META_OK) {
        own_object_seal(&act->bytes->file, &keys, &act->call.op.documents, file_sealed, act);
    } else {
        file_refused(act, META_NO_BUCKET);
    }
}

void job_bytes_put(struct job_act *act, const struct job_file *file, job_step *next)
{
    struct job_bytes *bytes = bytes_of(act, file_written);
    const struct meta_query query = { .type = META_QRY_DOCUMENTS,
                                      .bucket_id = file->bucket_id,
                                      .from = META_DOC_BIT(META_DOC_ENCRYPTION) | META_DOC_BIT(META_DOC_SNAPSHOT) };
    own_object_prepare(&bytes->file, act->run->shop->caller.env, file);
    bytes->held = file->bytes;
    bytes->file_next = next;
    if (file->key.len > KEY_BYTES_MAX) {
        file_refused(act, META_INVALID);
    } else {
        job_act_query(act, &query, file_bucket_asked);
    }
}

struct slice job_bytes_etag(const struct job_act *act)
{
    return act->bytes->file.put.object_put.row.etag;
}
