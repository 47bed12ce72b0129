#include "upkeep/pack_job.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "gateway/data/object_writer.h"

struct pack_job {
    struct pack_job_params params;
    struct enc keys;   /* of the pack's objects */
    struct slice rest; /* what the writer has not taken yet */
    struct object_writer *writer;
    struct meta_command command;
    struct meta_op op;
    struct pack_job_result result;
};

static void propose(struct pack_job *job);

static void job_end(struct pack_job *job)
{
    job->params.done(job->params.data, &job->result);
    pack_done(job->params.pack);
    mem_free(job->params.pack);
    enc_free(&job->keys);
    mem_free(job);
}

static bool never_proposed(enum errc status)
{
    return status == ERRC_LIMIT || status == ERRC_INVALID || status == ERRC_UNSUPPORTED || status == ERRC_FORMAT || status == ERRC_NO_SPACE;
}

static void on_answered(struct meta_op *op)
{
    struct pack_job *job = op->data;
    struct pack *pack = job->params.pack;
    const enum errc status = op->status;
    const bool refused = status == ERRC_OK && op->result.outcome != META_OK; /* all deleted, the session closed, or a new map */
    job->result.command_status = status;
    job->result.packed_count = status == ERRC_OK ? op->result.value : 0;
    meta_op_release(op);
    if (status == ERRC_UNSUPPORTED && pack->objects[0].bytes.len > 0) { /* below level 11 the command cannot carry nonces */
        for (uint32_t i = 0; i < pack->count; i++) {
            pack->objects[i].bytes = SLICE_EMPTY;
        }
        propose(job);
        return;
    }
    if (refused || never_proposed(status)) {
        object_writer_discard(job->writer);
    } else {
        object_writer_keep(job->writer); /* also where the outcome is unknown: the orphan sweep finds it out */
    }
    for (uint32_t i = 0; job->result.packed_count > 0 && i < pack->count; i++) {
        job->result.bytes += pack->objects[i].length;
    }
    job_end(job);
}

static void propose(struct pack_job *job)
{
    meta_op_init(&job->op, job->params.executor, NULL, on_answered, job);
    meta_propose(job->params.store->meta, &job->op, &job->command);
}

static void on_written(void *data, const struct object_writer_result *result)
{
    struct pack_job *job = data;
    job->result.write_status = result->status;
    if (result->status != ERRC_OK) {
        object_writer_discard(job->writer);
        job_end(job);
        return;
    }
    ASSERT(result->extent_count == 1);
    job->command = (struct meta_command){
        .type = META_CMD_OBJECTS_PACK,
        .objects_pack = { .bucket_id = job->result.bucket_id,
                          .session = result->session,
                          .map_revision = result->map_revision,
                          .extent = result->extents[0],
                          .count = job->params.pack->count,
                          .objects = job->params.pack->objects },
    };
    propose(job);
}

static void push(void *data)
{
    struct pack_job *job = data;
    job->rest = slice_skip(job->rest, object_writer_push(job->writer, job->rest));
    if (job->rest.len == 0) { /* else on_ready comes back here */
        object_writer_finish(job->writer, SLICE_EMPTY, on_written);
    }
}

/* The job outlives the page from which the pack borrowed them. */
static void keys_copy(struct pack_job *job)
{
    struct pack *pack = job->params.pack;
    for (uint32_t i = 0; i < pack->count; i++) {
        enc_raw(&job->keys, pack->objects[i].key.data, pack->objects[i].key.len);
    }
    size_t at = 0;
    for (uint32_t i = 0; i < pack->count; i++) {
        pack->objects[i].key.data = job->keys.data + at;
        at += pack->objects[i].key.len;
    }
}

void pack_job_start(const struct pack_job_params *params)
{
    struct pack_job *job = mem_zalloc(sizeof(*job));
    const struct meta_inline_reply *page = params->page;
    const struct object_writer_params writer = {
        .executor = params->executor,
        .length = params->pack->bytes,
        .class_k = page->class_k,
        .class_m = page->class_m,
        .class_medium = page->class_medium,
        .is_move = true,
        .frees_space = true,
        .never_inline = true,
        .on_ready = push,
        .data = job,
        .owner = { .bucket_id = page->bucket_id, .key = slice_str(""), .proposer_wall_ms = env_wall_ms(params->store->env) },
    };
    job->params = *params;
    job->result.bucket_id = page->bucket_id;
    keys_copy(job);
    job->writer = object_writer_open(params->store, &writer);
    job->rest = pack_finish(params->pack);
    push(job);
}
