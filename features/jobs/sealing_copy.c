#include "features/jobs/sealing_copy.h"

#include "common/base/checksum.h"
#include "features/jobs/job_bytes.h"
#include "gateway/keys/envelope.h"
#include "gateway/keys/tag_seal.h"
#include "gateway/s3/s3_etag.h"

#define ARENA_BYTES (1u << 20) /* a record with its envelope, and inline bytes */

struct sealing {
    const struct sealing_target *target;
    struct arena arena;
    struct meta_command command;
    struct checksum md5, sum; /* kind NONE: the source's ETag, or checksum, is the copy's */
    char etag[S3_ETAG_BYTES];
    uint8_t sum_bytes[CHECKSUM_BYTES_MAX];
    enum errc status;         /* of what is sealed: the first failure */
    bool source_stays;
};

static bool is_in_place(const struct job_act *act)
{
    return act->run->head.target.bucket_id == 0;
}

static void ended(struct job_act *act, enum job_result result)
{
    struct sealing *sealing = act->state;
    if (result == ROW_DONE && sealing->source_stays) {
        job_row_count(act->run, &act->row, ROW_PLAIN);
    }
    checksum_done(&sealing->md5);
    checksum_done(&sealing->sum);
    arena_done(&sealing->arena);
}

/* The lock stays with the source, and another bucket has its own idea of who may read: as with a copy by reference. */
static void attributes_take(struct job_act *act, const struct meta_attributes *source)
{
    struct sealing *sealing = act->state;
    const struct job_shop *shop = act->run->shop;
    struct meta_object_put *put = &sealing->command.object_put;
    const bool stays = put->bucket_id == act->run->head.source.bucket_id;
    put->attributes = (struct meta_attributes){ .tags = arena_copy(&sealing->arena, source->tags),
                                                .acl = arena_copy(&sealing->arena, stays ? source->acl : SLICE_EMPTY) };
    if (sealing->status == ERRC_OK && !meta_is_envelope(put->attributes.tags)) {
        sealing->status = tags_close(shop->store->keys, shop->caller.env, &sealing->arena, &put->attributes.tags);
    }
}

/* ---- the target ---- */

static void target_ask(struct job_act *act, job_step *next)
{
    const struct meta_object_put *put = &((struct sealing *)act->state)->command.object_put;
    const struct meta_query query = { .type = META_QRY_OBJECT, .bucket_id = put->bucket_id, .key = put->key };
    job_act_query(act, &query, next);
}

/* False: the act has ended. */
static bool target_is_free(struct job_act *act)
{
    const struct job_head *head = &act->run->head;
    const struct meta_row *current = &act->call.op.object.row, *source = &act->row.entry->row;
    const bool is_there = act->call.op.object.outcome == META_OK || current->delete_marker;
    if (is_there && current->nonce == job_nonce(act->run, &act->row)) {
        job_act_end(act, ROW_DONE); /* by the run before, which did not live to say so */
    } else if (is_in_place(act) && !(is_there && current->seq == source->seq)) {
        job_act_end(act, ((struct sealing *)act->state)->target->wrapping.has_versions ? ROW_PLAIN : ROW_CHANGED);
    } else if (is_in_place(act) && !current->null_version && act->call.op.object.bucket.versioning == META_VERSIONING_SUSPENDED) {
        job_act_end(act, ROW_PLAIN); /* the copy would be the null version, in the place of an older one */
    } else if (is_there && current->seq >= (head->target_below_seq != 0 ? head->target_below_seq : head->below_seq)) {
        job_act_end(act, ROW_CHANGED);
    } else {
        return true;
    }
    return false;
}

/* What is written or deleted between that answer and the command makes its conditions fail. */
static void target_asked_again(struct job_act *act)
{
    struct sealing *sealing = act->state;
    struct meta_object_put *put = &sealing->command.object_put;
    const struct meta_object_reply *reply = &act->call.op.object;
    if (!target_is_free(act)) {
        return;
    }
    put->conditions = reply->outcome != META_OK ? (struct meta_conditions){ .if_none_match = slice_str("*") }
                      : (struct meta_conditions){ .if_match = reply->row.etag, .has_mtime = true, .mtime_s = reply->row.mtime_ms / 1000 };
    if (is_in_place(act)) { /* as they are by now */
        attributes_take(act, &reply->attributes);
        sealing->source_stays = !reply->row.null_version || reply->bucket.versioning == META_VERSIONING_ENABLED;
    }
    if (sealing->status == ERRC_OK) {
        job_act_propose(act, &sealing->command, job_act_conclude);
    } else {
        job_act_end(act, ROW_ERROR);
    }
}

/* ---- the bytes ---- */

static void bytes_see(struct job_act *act, struct slice bytes)
{
    struct sealing *sealing = act->state;
    if (sealing->md5.kind != CHECKSUM_NONE) {
        checksum_update(&sealing->md5, bytes.data, bytes.len);
    }
    if (sealing->sum.kind != CHECKSUM_NONE) {
        checksum_update(&sealing->sum, bytes.data, bytes.len);
    }
}

static const struct meta_command *record_close(struct job_act *act)
{
    struct sealing *sealing = act->state;
    struct meta_object_put *put = &sealing->command.object_put;
    const struct key_task *task = job_key_task(act);
    struct env *env = act->run->shop->caller.env;
    if (sealing->md5.kind != CHECKSUM_NONE) {
        uint8_t md5[MD5_BYTES];
        checksum_final(&sealing->md5, md5);
        s3_etag_single(md5, sealing->etag);
        put->row.etag = slice_str(sealing->etag);
    }
    if (sealing->sum.kind != CHECKSUM_NONE) {
        checksum_final(&sealing->sum, sealing->sum_bytes);
        put->body.checksum = (struct meta_checksum){ .algorithm = put->body.checksum.algorithm,
                                                     .value = slice_of(sealing->sum_bytes, checksum_bytes(sealing->sum.kind)) };
    }
    const bool keeps_time = is_in_place(act) && !sealing->target->wrapping.has_versions; /* as apply_copy.c has it */
    put->row.mtime_ms = keeps_time ? act->row.entry->row.mtime_ms : env_wall_ms(env);
    if (sealing->status == ERRC_OK) {
        sealing->status = envelope_close(env, &task->seal.key, task->wrap.bytes, &sealing->arena, &put->body);
    }
    return &sealing->command;
}

static void written(struct job_act *act)
{
    struct sealing *sealing = act->state;
    struct meta_object_put *put = &sealing->command.object_put;
    own_put_written(put, job_bytes_written(act));
    if (sealing->status == ERRC_OK) {
        sealing->status = envelope_close_inline(act->run->shop->caller.env, &job_key_task(act)->seal.key, &sealing->arena, &put->body);
    }
    target_ask(act, target_asked_again);
}

/* An ETag and a checksum of parts say nothing of an object without: these are made anew. Where the mode hides MD5s, so does the copy. */
static void sums_begin(struct job_act *act, const struct meta_object_reply *source)
{
    struct sealing *sealing = act->state;
    const struct meta_checksum *stored = &source->body.checksum;
    const bool hides = sse_hides_md5(job_key_task(act)->wrap.mode), is_of_parts = s3_etag_is_of_parts(source->row.etag);
    checksum_done(&sealing->md5); /* of an attempt that had to wait for room */
    checksum_done(&sealing->sum);
    if (hides && (is_of_parts || !is_in_place(act))) {
        uint8_t opaque[MD5_BYTES];
        env_random(act->run->shop->caller.env, opaque, sizeof(opaque));
        s3_etag_make_opaque(opaque);
        s3_etag_single(opaque, sealing->etag);
        sealing->command.object_put.row.etag = slice_str(sealing->etag);
    } else if (is_of_parts) {
        checksum_init(&sealing->md5, CHECKSUM_MD5);
    }
    if (stored->type != 0 && stored->algorithm != CHECKSUM_NONE && stored->algorithm < CHECKSUM_KIND_COUNT) {
        checksum_init(&sealing->sum, (enum checksum_kind)stored->algorithm);
    }
}

static void source_asked(struct job_act *act)
{
    struct sealing *sealing = act->state;
    struct meta_object_put *put = &sealing->command.object_put;
    const struct meta_object_reply *source = &act->call.op.object;
    const struct meta_row *row = &act->row.entry->row;
    const bool stays = put->bucket_id == act->run->head.source.bucket_id;
    const struct meta_attributes *authorized = act->row.attributes;
    if (act->row.digest.len > 0 &&
        !(slice_equal(authorized->tags, source->attributes.tags) && slice_equal(authorized->acl, source->attributes.acl))) {
        job_act_end(act, ROW_CHANGED);
        return;
    }
    put->row = (struct meta_row){ .nonce = job_nonce(act->run, &act->row), .size = row->size, .checksum_algorithm = row->checksum_algorithm,
                                  .etag = row->etag, .storage_class = row->storage_class, .owner = stays ? row->owner : SLICE_EMPTY };
    put->body = (struct meta_body){ .headers = source->body.headers, .user_metadata = source->body.user_metadata,
                                    .checksum = { .algorithm = source->body.checksum.algorithm, .value = source->body.checksum.value } };
    if (put->attributes.tags.len + put->attributes.acl.len == 0) { /* not again after a wait, since the arena is small */
        attributes_take(act, &source->attributes);
    }
    sums_begin(act, source);
    const struct class_codes *codes = &sealing->target->codes;
    const struct storage_class *own = storage_classes_find(&codes->own, class_of_row(row));
    if (storage_class_is_remote(own)) { /* the new bytes are local, as after CopyObject */
        put->row.storage_class = SLICE_EMPTY;
        own = NULL;
    }
    const struct meta_bucket loaded = { .class_k = codes->bucket_k, .class_m = codes->bucket_m, .class_medium = codes->bucket_medium };
    const struct meta_bucket *bucket = stays ? &source->bucket : &loaded; /* the answer knows of an upgrade since the run began */
    const struct object_writer_params params = {
        .length = row->size,
        .class_k = own != NULL ? own->k : bucket->class_k,
        .class_m = own != NULL ? own->m : bucket->class_m,
        .class_medium = own != NULL ? own->medium : bucket->class_medium,
        .is_move = is_in_place(act),
        .key = &job_key_task(act)->seal.key,
        .owner = { .bucket_id = put->bucket_id, .key = put->key },
    };
    job_bytes_copy(act, params, bytes_see, record_close, written);
}

static void key_made(struct job_act *act)
{
    job_bytes_ask(act, 0, source_asked);
}

static void target_asked(struct job_act *act)
{
    const struct sealing *sealing = act->state;
    struct key_choice choice = sealing->target->wrapping.choice;
    choice.mode = choice.mode != SSE_NONE ? choice.mode : SSE_S3;
    choice.key = sealing->command.object_put.key;
    if (target_is_free(act)) {
        job_key_make(act, &choice, key_made);
    }
}

void sealing_copy_begin(struct job_run *run, const struct job_row *row, const struct sealing_target *target, struct slice key)
{
    if (row->entry->row.is_archived && row->entry->row.restored_until_ms == 0) {
        job_row_count(run, row, ROW_ARCHIVED);
        return;
    }
    struct job_act *act = job_act_begin(run, row, sizeof(struct sealing), row->entry->row.size);
    if (act == NULL) {
        return;
    }
    struct sealing *sealing = act->state;
    sealing->target = target;
    arena_init(&sealing->arena, ARENA_BYTES);
    sealing->command.type = META_CMD_OBJECT_PUT;
    sealing->command.object_put.bucket_id = (is_in_place(act) ? run->head.source : run->head.target).bucket_id;
    sealing->command.object_put.key = arena_copy(&sealing->arena, key);
    act->ended = ended;
    target_ask(act, target_asked);
}
