#include "features/jobs/class_move.h"

#include "features/jobs/job_bytes.h"
#include "features/jobs/job_tier.h"
#include "gateway/s3/s3_headers.h"

#define STANDARD "STANDARD"
#define INDEX_ENTRY_BYTES 512 /* roughly what a bundle needs to describe an extent */

static void setting_answered(struct job_act *act)
{
    struct class_codes *codes = *(struct class_codes **)act->state;
    const struct meta_setting_reply *reply = &act->call.op.setting;
    if (reply->outcome == META_OK && storage_classes_decode(reply->value, &codes->own) != ERRC_OK) {
        job_fail(act->run, "the list of storage classes cannot be read");
    }
    job_act_end(act, ROW_DONE);
}

static void bucket_answered(struct job_act *act)
{
    struct class_codes *codes = *(struct class_codes **)act->state;
    const struct meta_buckets_reply *reply = &act->call.op.buckets;
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(STORAGE_CLASSES_SETTING) };
    if (reply->count == 0) {
        job_fail(act->run, "its bucket was deleted");
        job_act_end(act, ROW_ERROR);
        return;
    }
    codes->bucket_k = reply->buckets[0].class_k;
    codes->bucket_m = reply->buckets[0].class_m;
    codes->bucket_medium = reply->buckets[0].class_medium;
    codes->bucket_compresses = reply->buckets[0].compresses;
    job_act_query(act, &query, setting_answered);
}

void class_codes_load(struct job_run *run, uint64_t bucket_id, struct class_codes *codes)
{
    const struct meta_query query = { .type = META_QRY_BUCKET, .bucket_id = bucket_id };
    struct job_act *act = job_act_begin(run, NULL, sizeof(codes), 0);
    *(struct class_codes **)act->state = codes;
    job_act_query(act, &query, bucket_answered);
}

struct slice class_of_row(const struct meta_row *row)
{
    return row->storage_class.len > 0 ? row->storage_class : slice_str(STANDARD);
}

/* ---- a version ---- */

static void asked(struct job_act *act);

/* That for its last reference names the class too: the shards' copy of it is all that salvage has. */
static struct meta_command command_of(const struct job_act *act, uint64_t length)
{
    const struct class_move *move = act->state;
    const struct meta_list_entry *entry = act->row.entry;
    struct meta_command command = { .type = META_CMD_VERSION_MOVE };
    command.version_move = (struct meta_version_move){
        .bucket_id = act->run->head.source.bucket_id,
        .key = entry->key,
        .seq = entry->row.seq,
        .nonce = entry->row.nonce,
        .offset = move->offset,
        .sets_class = !move->only_repacks && move->offset + length >= entry->row.size,
        .storage_class = slice_equal_str(move->name, STANDARD) ? SLICE_EMPTY : move->name,
    };
    if (command.version_move.sets_class && move->remote != NULL) {
        command.version_move.tier = move->remote->tier.id;
    }
    return command;
}

/* Once begun it goes on, whatever becomes of its tags: else it would stay half in each code. */
static void moved(struct job_act *act)
{
    struct class_move *move = act->state;
    move->tags = SLICE_EMPTY;
    if (act->call.op.result.outcome != META_OK || move->offset == act->row.entry->row.size) {
        job_act_conclude(act);
        return;
    }
    const bool uses_tier = move->remote != NULL || act->row.entry->row.is_tiered;
    if (!uses_tier || !job_act_suspend_if_due(act)) {
        job_bytes_ask(act, move->offset, asked);
    }
}

static void extent_propose(struct job_act *act, const struct extent *extent, uint64_t session, uint64_t map_revision)
{
    struct class_move *move = act->state;
    struct meta_command command = command_of(act, move->length);
    command.version_move.tags = move->tags;
    command.version_move.session = session;
    command.version_move.map_revision = map_revision;
    command.version_move.extent_count = 1;
    command.version_move.extents = extent;
    move->offset += move->length;
    job_act_propose(act, &command, moved);
}

static void rewritten(struct job_act *act)
{
    const struct object_writer_result *data = job_bytes_written(act);
    if (data->extent_count != 1) {
        job_act_end(act, ROW_ERROR);
        return;
    }
    extent_propose(act, data->extents, data->session, data->map_revision);
}

static void sent(struct job_act *act)
{
    extent_propose(act, job_tier_extent(act), 0, 0);
}

static void reference_move(struct job_act *act, const struct meta_data_extent *from)
{
    struct class_move *move = act->state;
    move->offset = from->object_offset;
    move->length = from->length;
    if (move->remote != NULL) {
        job_tier_send(act, move->remote, from, sent);
        return;
    }
    const struct meta_command record = command_of(act, from->length);
    const bool compresses = move->compresses || extent_is_compressed(&from->extent);
    const struct job_layout layout = { move->k, move->m, move->medium, compresses ? WRITE_COMPRESSED : WRITE_PLAIN };
    job_bytes_rewrite(act, from, layout, &record, rewritten);
}

static bool is_in_place(const struct job_act *act, const struct extent *extent)
{
    const struct class_move *move = act->state;
    if (move->remote != NULL) {
        const bool is_there = extent_is_tiered(extent) && extent->remote.tier == move->remote->tier.id;
        return is_there ? !move->is_repacking : move->only_repacks;
    }
    return !extent_is_tiered(extent) && !extent->is_twin && extent->class_m == move->m &&
           cluster_map_group_medium(act->run->shop->store->map, extent->group) == move->medium &&
           extent->class_k == object_writer_k(act->run->shop->store, extent->logical_bytes, move->k, move->m);
}

/* For a change of class, the version is where it should be. A repack has done nothing, so it neither counts nor reports the row. */
static void version_leave(struct job_act *act)
{
    const struct class_move *move = act->state;
    if (move->only_repacks) {
        act->row.entry = NULL;
    }
    job_act_end(act, ROW_DONE);
}

static void bundle_answered(struct job_act *act)
{
    struct class_move *move = act->state;
    const struct meta_bundles_reply *reply = &act->call.op.bundles;
    const struct meta_bundle *bundle = reply->bundles;
    move->is_repacking = reply->count == 1 && bundle->state == META_BUNDLE_LIVE &&
                         bundle->live_bytes + bundle->live_extents * INDEX_ENTRY_BYTES < bundle->bytes / 2;
    if (move->is_repacking) {
        job_bytes_ask(act, move->offset, asked);
    } else {
        version_leave(act);
    }
}

/* A version that is restored stays where it is, because its local twin belongs to the present extent. */
static void repack_consider(struct job_act *act)
{
    struct class_move *move = act->state;
    const struct meta_object_reply *reply = &act->call.op.object;
    const struct meta_data_extent *last = reply->extent_count > 0 ? &reply->extents[reply->extent_count - 1] : NULL;
    if (last == NULL || !job_tier_shares_bundle(act, last) || reply->row.is_restoring || reply->row.restored_until_ms != 0) {
        version_leave(act);
        return;
    }
    const struct meta_query query = {
        .type = META_QRY_BUNDLES, .from = META_BUNDLES_ONE, .extent = last->extent.remote.bundle, .limit = 1
    };
    move->offset = last->object_offset;
    job_act_query(act, &query, bundle_answered);
}

/* All data is in place. */
static void row_move(struct job_act *act)
{
    const struct class_move *move = act->state;
    const struct meta_row *row = &act->call.op.object.row;
    if (move->only_repacks && move->is_repacking) { /* another job has taken the reference elsewhere */
        job_act_end(act, ROW_CHANGED);
        return;
    }
    if (move->only_repacks || (move->remote != NULL && row->is_tiered && slice_equal(row->storage_class, move->name) &&
                               row->is_archived == move->remote->tier.is_archival)) {
        repack_consider(act);
        return;
    }
    struct meta_command command = command_of(act, 0);
    command.version_move.tags = move->tags;
    job_act_propose(act, &command, job_act_conclude);
}

/* Inline bytes have no code. Of a small sealed version the answer has what is done, too. */
static void asked(struct job_act *act)
{
    struct class_move *move = act->state;
    const struct meta_object_reply *reply = &act->call.op.object;
    if (move->follows_bucket) { /* its scheme may have been upgraded since the run began */
        move->k = reply->bucket.class_k;
        move->m = reply->bucket.class_m;
        move->medium = reply->bucket.class_medium;
    }
    if (move->remote != NULL && !move->only_repacks && reply->parts_count == 0 && reply->inline_bytes.len >= TIER_INLINE_BYTES_MIN) {
        move->length = reply->inline_bytes.len;
        job_tier_send(act, move->remote, NULL, sent);
        return;
    }
    for (uint32_t i = 0; i < reply->extent_count; i++) {
        const struct meta_data_extent *from = &reply->extents[i];
        if (from->object_offset >= move->offset && !is_in_place(act, &from->extent)) {
            reference_move(act, from);
            return;
        }
    }
    move->offset = reply->extents_until > move->offset ? reply->extents_until : reply->row.size;
    if (move->offset < reply->row.size) {
        job_bytes_ask(act, move->offset, asked);
    } else {
        row_move(act);
    }
}

/* As for a PUT: a name of S3's own that the operator has given no code has the bucket's. */
struct job_act *class_move_begin(struct job_run *run, const struct job_row *row, const struct class_codes *codes, struct class_move move)
{
    const struct storage_class *own = storage_classes_find(&codes->own, move.name);
    if (own == NULL && !s3_storage_class_valid(move.name)) {
        job_row_count(run, row, ROW_NO_CLASS);
        return NULL;
    }
    struct job_act *act = job_act_begin(run, row, sizeof(move), row->entry->row.size);
    if (act != NULL) {
        move.follows_bucket = own == NULL;
        if (own != NULL) {
            move.k = own->k;
            move.m = own->m;
            move.medium = own->medium;
        }
        move.compresses = codes->bucket_compresses;
        move.remote = storage_class_is_remote(own) ? own : NULL;
        *(struct class_move *)act->state = move;
        if (move.remote != NULL) {
            act->skips_twins = true;
            job_tier_expect(act);
        }
        job_bytes_ask(act, 0, asked);
    }
    return act;
}
