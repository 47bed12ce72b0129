/*
 * An act handles one version, and one reference at a time:
 *
 *   LOCATING (from an offset on) -> REWRITING -> MOVING -> LOCATING ...
 *
 * A reference that does not shrink goes from REWRITING straight back to LOCATING. One whose extent was replaced or upgraded meanwhile
 * is located again.
 */
#include "features/jobs/compress_job.h"

#include "common/base/assert.h"
#include "common/cluster/rewrite_rule.h"
#include "features/jobs/batch_job.h"
#include "features/jobs/job_bytes.h"

#define REWRITE_ATTEMPTS_MAX 3 /* for one reference */

struct rewrite {
    uint64_t offset;           /* all references before it are settled */
    uint64_t length;           /* of the reference at the offset, while it is rewritten */
    struct extent_id replaced; /* likewise */
    unsigned attempts;         /* likewise */
    enum job_result result;    /* of the settled references */
};

static void on_located(struct job_act *act);

static bool is_compressing(const struct job_run *run)
{
    return run->head.kind == JOB_COMPRESS;
}

/* A version has one result. What is left to do comes first, so that "done" means that a second run would gain nothing. */
static unsigned result_rank(enum job_result result)
{
    static const enum job_result lowest_first[] = { ROW_SMALL,  ROW_INCOMPRESSIBLE, ROW_AS_IS,    ROW_DONE,
                                                    ROW_SHARED, ROW_TIERED,         ROW_ENCRYPTED };
    unsigned rank = 0;
    while (lowest_first[rank] != result) {
        rank++;
        ASSERT(rank < sizeof(lowest_first) / sizeof(lowest_first[0]));
    }
    return rank;
}

static void reference_settle(struct rewrite *rewrite, enum job_result result)
{
    rewrite->offset += rewrite->length;
    rewrite->attempts = 0;
    if (result_rank(result) > result_rank(rewrite->result)) {
        rewrite->result = result;
    }
}

/* ROW_DONE if the reference is to be rewritten. The other users of a shared extent would keep it, so a rewrite would only add data. */
static enum job_result reference_judge(const struct job_run *run, const struct meta_data_extent *reference)
{
    const struct extent *extent = &reference->extent;
    if (run->head.kind == JOB_REPACK) {
        return rewrite_unused_share(extent, reference->length) > 0 ? ROW_DONE : ROW_AS_IS;
    }
    if (extent_is_compressed(extent) == is_compressing(run)) {
        return ROW_AS_IS;
    }
    if (extent->transform.kind == TRANSFORM_SEALED) {
        return ROW_ENCRYPTED;
    }
    if (extent_is_tiered(extent) || extent->is_twin) {
        return ROW_TIERED;
    }
    if (is_compressing(run) && (reference->length < COMPRESS_BYTES_MIN || extent->packed > 0)) {
        return ROW_SMALL;
    }
    return extent->references > 1 ? ROW_SHARED : ROW_DONE;
}

static enum write_compression compression_of(const struct job_run *run, const struct extent *extent)
{
    if (is_compressing(run)) {
        return WRITE_COMPRESSED_ONLY;
    }
    return run->head.kind == JOB_REPACK && extent_is_compressed(extent) ? WRITE_COMPRESSED : WRITE_PLAIN;
}

/* The record of an extent that is stored as whole copies does not have the k of its class, but its group does. */
static struct job_layout layout_of(const struct job_run *run, const struct extent *extent)
{
    struct cluster_map *map = run->shop->store->map;
    const enum write_compression compression = compression_of(run, extent);
    if (extent_awaits_upgrade(extent)) {
        return (struct job_layout){ extent->upgrade.k, extent->upgrade.m, extent->upgrade.medium, compression };
    }
    const uint8_t group_k = cluster_map_group_k(map, extent->group);
    return (struct job_layout){ group_k > 0 ? group_k : extent->class_k, extent->class_m, cluster_map_group_medium(map, extent->group),
                                compression };
}

/* It sets no class, so the journal records nothing: there is no event, and nothing to replicate. */
static struct meta_command move_command(const struct job_act *act)
{
    const struct rewrite *rewrite = act->state;
    const struct meta_list_entry *entry = act->row.entry;
    return (struct meta_command){ .type = META_CMD_VERSION_MOVE,
                                  .version_move = { .bucket_id = act->run->head.source.bucket_id,
                                                    .key = entry->key,
                                                    .seq = entry->row.seq,
                                                    .nonce = entry->row.nonce,
                                                    .offset = rewrite->offset } };
}

static void rest_locate(struct job_act *act)
{
    const struct rewrite *rewrite = act->state;
    if (rewrite->offset < act->row.entry->row.size) {
        job_bytes_ask(act, rewrite->offset, on_located);
        return;
    }
    if (act->run->head.kind == JOB_REPACK && rewrite->result == ROW_AS_IS) { /* a repack reports only what it has changed */
        act->row.entry = NULL;
    }
    job_act_end(act, rewrite->result);
}

static void on_moved(struct job_act *act)
{
    struct rewrite *rewrite = act->state;
    if (act->call.op.result.outcome == META_PRECONDITION && ++rewrite->attempts < REWRITE_ATTEMPTS_MAX) {
        rest_locate(act);
        return;
    }
    if (act->call.op.result.outcome != META_OK) {
        job_act_conclude(act);
        return;
    }
    reference_settle(rewrite, ROW_DONE);
    rest_locate(act);
}

static void on_incompressible(struct job_act *act)
{
    reference_settle(act->state, ROW_INCOMPRESSIBLE);
    rest_locate(act);
}

/* Without `replaced`, it could undo a change of class or an upgrade that came between. */
static void on_rewritten(struct job_act *act)
{
    const struct rewrite *rewrite = act->state;
    const struct object_writer_result *written = job_bytes_written(act);
    struct meta_command command = move_command(act);
    ASSERT(written->extent_count == 1);
    command.version_move.replaced = slice_of(rewrite->replaced.bytes, ID_BYTES);
    command.version_move.session = written->session;
    command.version_move.map_revision = written->map_revision;
    command.version_move.extent_count = 1;
    command.version_move.extents = written->extents;
    job_act_propose(act, &command, on_moved);
}

static void on_located(struct job_act *act)
{
    struct rewrite *rewrite = act->state;
    const struct meta_object_reply *reply = &act->call.op.object;
    const uint64_t asked_offset = rewrite->offset;
    for (uint32_t i = 0; i < reply->extent_count; i++) {
        const struct meta_data_extent *reference = &reply->extents[i];
        if (reference->object_offset < asked_offset) {
            continue;
        }
        const enum job_result result = reference_judge(act->run, reference);
        rewrite->offset = reference->object_offset;
        rewrite->length = reference->length;
        if (result == ROW_DONE && !act->run->head.dry_run) {
            const struct meta_command record = move_command(act);
            rewrite->replaced = reference->extent.id;
            job_bytes_rewrite(act, reference, layout_of(act->run, &reference->extent), &record, on_rewritten);
            return;
        }
        reference_settle(rewrite, result);
    }
    if (rewrite->offset == asked_offset) { /* the bytes are inline */
        rewrite->offset = reply->row.size;
    }
    rest_locate(act);
}

void rewrite_version_begin(struct job_run *run, const struct job_row *row)
{
    const uint64_t size = row->entry->row.size;
    if (!batch_row_is_object(run, row)) {
        return;
    }
    if (is_compressing(run) && size < COMPRESS_BYTES_MIN) {
        job_row_count(run, row, ROW_SMALL);
        return;
    }
    /* The act gets its row afterwards, so that it exists in a dry run too and finds what would be skipped. */
    struct job_act *act = job_act_begin(run, NULL, sizeof(struct rewrite), run->head.dry_run ? 0 : size);
    act->row = *row;
    act->incompressible = on_incompressible;
    act->fails_job_when_full = run->head.kind != JOB_REPACK; /* later versions may free the room */
    *(struct rewrite *)act->state = (struct rewrite){ .result = is_compressing(run) ? ROW_SMALL : ROW_AS_IS };
    rest_locate(act);
}

const struct job_kind compress_job = { .name = "compress", .row = rewrite_version_begin };
const struct job_kind expand_job = { .name = "expand", .row = rewrite_version_begin };
