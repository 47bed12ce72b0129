/*
 * An act handles one version or upload, and one answer's extents at a time:
 *
 *   LOCATING -> MARKING each extent -> WAITING in the run's line until each is converted -> LOCATING
 *
 * The same bytes are located again until nothing is left to convert, because another job may have moved them to a new extent.
 *
 * Only the first act in the line polls. The others leave the window, so that repair has a whole page to work on.
 */
#include "features/jobs/upgrade_job.h"

#include "common/base/mem.h"
#include "features/jobs/class_move.h"
#include "features/jobs/job_bytes.h"
#include "features/jobs/job_run.h"
#include "gateway/data/cluster_map_rewrite.h"
#include "gateway/data/object_writer.h"

#define POLL_MS   100
#define SETTLE_MS 3000 /* for writes that began before the bucket got its scheme */

struct upgrade_run {
    struct class_codes codes;
    struct list line; /* of struct upgrade */
};

struct upgrade {
    struct job_act *act;
    struct list node;
    struct timer timer;
    const struct meta_upload *upload; /* NULL for a version */
    uint16_t part_number;
    uint64_t offset, size;  /* of the version or part: what is located so far, and all of it */
    uint64_t asked_offset;  /* where the last answer began */
    bool looks_again;       /* from there, since one of its extents has been converted or has vanished */
    struct extent *extents; /* that need the upgrade */
    uint32_t count, at;
    enum job_result result;
};

static void locate(struct job_act *act);
static void extent_poll(struct job_act *act);

static struct extent_upgrade target_of(const struct job_run *run, const struct extent *extent)
{
    const struct class_codes *codes = &((const struct upgrade_run *)run->state)->codes;
    const uint8_t k = object_writer_k(run->shop->store, extent->logical_bytes, codes->bucket_k, codes->bucket_m);
    return (struct extent_upgrade){ codes->bucket_k, codes->bucket_m, codes->bucket_medium, .as_copies = k == 1 };
}

static bool needs_upgrade(const struct job_run *run, const struct extent *extent)
{
    const struct extent_upgrade to = target_of(run, extent);
    return !extent_is_tiered(extent) &&
           upgrade_changes((struct scheme){ extent->class_k, extent->class_m }, (struct scheme){ to.as_copies ? 1 : to.k, to.m });
}

/* Such a version does not follow its bucket's scheme. */
static bool has_own_scheme(const struct job_run *run, const struct meta_row *version)
{
    const struct upgrade_run *state = run->state;
    const struct storage_class *class = storage_classes_find(&state->codes.own, version->storage_class);
    return class != NULL && !storage_class_is_remote(class);
}

static void mark_propose(struct job_act *act, const struct extent *extent, job_step *next)
{
    const struct meta_command command = { .type = META_CMD_EXTENT_UPGRADE,
                                          .extent_upgrade = { extent->id, extent->epoch, target_of(act->run, extent) } };
    job_act_propose(act, &command, next);
}

/* ---- waiting ---- */

static void poll_later(struct upgrade *upgrade, uint64_t delay_ms)
{
    timer_start(upgrade->act->run->shop->caller.executor, &upgrade->timer, delay_ms);
}

static void line_leave(struct upgrade *upgrade)
{
    struct list *line = &((struct upgrade_run *)upgrade->act->run->state)->line;
    if (line->next != &upgrade->node) {
        return; /* it is not in the line, since only the first one there runs */
    }
    list_remove(&upgrade->node);
    if (!list_empty(line)) {
        poll_later(container_of(line->next, struct upgrade, node), 0);
    }
}

static void line_enter(struct upgrade *upgrade)
{
    struct list *line = &((struct upgrade_run *)upgrade->act->run->state)->line;
    if (list_empty(line)) {
        poll_later(upgrade, POLL_MS);
    }
    list_append(line, &upgrade->node);
    upgrade->at = 0;
    run_of(upgrade->act->run)->page_awaits_repair = true;
    job_act_weigh(upgrade->act, 0);
}

/* ROW_DONE if repair can read it. Other extents stay in the queue, and must not keep the rest of the bucket waiting. */
static enum job_result readability_of(const struct job_run *run, const struct extent *extent)
{
    const struct cluster_map_stand stand = cluster_map_stand(run->shop->store->map, extent);
    if (__builtin_popcount(extent->missing | stand.lost) > extent->code.m) {
        return ROW_DAMAGED;
    }
    return __builtin_popcount(extent->missing | stand.lost | stand.offline) > extent->code.m ? ROW_UNAVAILABLE : ROW_DONE;
}

static void extent_pass(struct upgrade *upgrade)
{
    if (++upgrade->at < upgrade->count) {
        extent_poll(upgrade->act);
        return;
    }
    line_leave(upgrade);
    if (upgrade->looks_again) {
        upgrade->offset = upgrade->asked_offset;
    }
    locate(upgrade->act);
}

/* NULL if repair can convert the extent, as far as this process can tell. */
static const char *obstacle_of(const struct job_run *run, const struct extent *extent)
{
    struct cluster_map_placement placed;
    switch (cluster_map_place_upgrade(run->shop->store->map, extent, false, &placed)) {
    case ERRC_OK:
        return NULL;
    case ERRC_NO_SPACE:
        return JOB_WAITS_FOR_ROOM;
    default:
        return "too few disks are online for the whole scheme. See 'cairn status'";
    }
}

static void extent_answered(struct job_act *act)
{
    struct upgrade *upgrade = act->state;
    const struct extent extent = act->call.op.extent.extent;
    if (act->call.op.extent.outcome != META_OK || !needs_upgrade(act->run, &extent)) {
        upgrade->looks_again = true;
        job_waits(act->run, NULL);
        extent_pass(upgrade);
        return;
    }
    const enum job_result readability = readability_of(act->run, &extent);
    if (!extent_awaits_upgrade(&extent)) { /* a repair came between */
        mark_propose(act, &extent, extent_poll);
    } else if (readability != ROW_DONE) {
        upgrade->result = readability;
        extent_pass(upgrade);
    } else if (!job_act_suspend_if_due(act)) {
        job_waits(act->run, obstacle_of(act->run, &extent));
        poll_later(upgrade, POLL_MS);
    }
}

static void extent_poll(struct job_act *act)
{
    const struct upgrade *upgrade = act->state;
    if (job_is_over(act->run)) {
        job_act_end(act, ROW_CHANGED);
        return;
    }
    job_act_query(act, &(struct meta_query){ .type = META_QRY_EXTENT, .extent = upgrade->extents[upgrade->at].id }, extent_answered);
}

static void on_poll_due(struct task *task)
{
    extent_poll(container_of(task, struct upgrade, timer.task)->act);
}

/* ---- marking ---- */

/* A refused mark is noticed while waiting. */
static void mark_next(struct job_act *act)
{
    struct upgrade *upgrade = act->state;
    while (upgrade->at < upgrade->count) {
        const struct extent *extent = &upgrade->extents[upgrade->at++];
        const struct extent_upgrade to = target_of(act->run, extent);
        if (extent->upgrade.k != to.k || extent->upgrade.m != to.m || extent->upgrade.medium != to.medium) {
            mark_propose(act, extent, mark_next);
            return;
        }
    }
    line_enter(upgrade);
}

/* ---- locating ---- */

static void located(struct job_act *act)
{
    struct upgrade *upgrade = act->state;
    const struct meta_object_reply *reply = &act->call.op.object;
    if (reply->outcome != META_OK) {
        job_act_end(act, upgrade->looks_again && upgrade->upload == NULL ? upgrade->result : ROW_CHANGED);
        return;
    }
    if (has_own_scheme(act->run, &reply->row)) { /* it has changed its class meanwhile */
        job_act_end(act, upgrade->result);
        return;
    }
    upgrade->looks_again = false;
    upgrade->asked_offset = upgrade->offset;
    upgrade->size = reply->row.size;
    upgrade->offset = reply->extents_until > upgrade->offset ? reply->extents_until : upgrade->size;
    upgrade->extents = mem_realloc(upgrade->extents, (reply->extent_count + 1) * sizeof(*upgrade->extents));
    upgrade->count = upgrade->at = 0;
    for (uint32_t i = 0; i < reply->extent_count; i++) {
        if (needs_upgrade(act->run, &reply->extents[i].extent)) {
            upgrade->extents[upgrade->count++] = reply->extents[i].extent;
        }
    }
    if (upgrade->count > 0) {
        mark_next(act);
    } else {
        locate(act);
    }
}

static void part_found(struct job_act *act)
{
    struct upgrade *upgrade = act->state;
    const struct meta_parts_reply *reply = &act->call.op.parts;
    if (reply->outcome != META_OK || reply->count == 0) {
        job_act_end(act, upgrade->result);
        return;
    }
    upgrade->part_number = reply->parts[0].number;
    upgrade->size = reply->parts[0].size;
    upgrade->offset = 0;
    locate(act);
}

static struct meta_query data_query(const struct upgrade *upgrade)
{
    struct meta_query query = { .bucket_id = upgrade->act->run->head.source.bucket_id,
                                .want_body = true,
                                .want_data = true,
                                .range_first = upgrade->offset,
                                .range_length = upgrade->size - upgrade->offset };
    if (upgrade->upload != NULL) {
        query.type = META_QRY_PART;
        query.key = upgrade->upload->key;
        query.part_number = upgrade->part_number;
        memcpy(query.upload_id, upgrade->upload->upload_id, sizeof(query.upload_id));
        return query;
    }
    const struct meta_list_entry *entry = upgrade->act->row.entry;
    query.type = META_QRY_OBJECT;
    query.key = entry->key;
    query.has_version = true;
    query.version = (struct meta_version_ref){ .seq = entry->row.seq, .nonce = entry->row.nonce };
    return query;
}

static void locate(struct job_act *act)
{
    const struct upgrade *upgrade = act->state;
    struct meta_query query = data_query(upgrade);
    if (upgrade->offset < upgrade->size) {
        job_act_query(act, &query, located);
    } else if (upgrade->upload != NULL) {
        query.type = META_QRY_LIST_PARTS;
        query.limit = 1;
        job_act_query(act, &query, part_found);
    } else {
        job_act_end(act, upgrade->result);
    }
}

/* ---- the kind ---- */

static void on_act_ended(struct job_act *act, enum job_result result)
{
    struct upgrade *upgrade = act->state;
    (void)result;
    line_leave(upgrade);
    mem_free(upgrade->extents);
}

static void act_begin(struct job_run *run, const struct meta_row *version, const struct job_row *row, const struct meta_upload *upload)
{
    if (version->delete_marker || has_own_scheme(run, version)) {
        return;
    }
    struct job_act *act = job_act_begin(run, row, sizeof(struct upgrade), version->is_tiered ? 0 : version->size);
    if (act == NULL) {
        return;
    }
    *(struct upgrade *)act->state = (struct upgrade){
        .act = act, .timer.task.run = on_poll_due, .upload = upload, .size = row != NULL ? version->size : 0, .result = ROW_DONE
    };
    act->ended = on_act_ended;
    locate(act);
}

static void upgrade_row(struct job_run *run, const struct job_row *row)
{
    act_begin(run, &row->entry->row, row, NULL);
}

static void upgrade_upload(struct job_run *run, const struct meta_upload *upload)
{
    act_begin(run, &upload->row, NULL, upload);
}

static void on_settled(struct task *task)
{
    job_act_end(container_of(task, struct upgrade, timer.task)->act, ROW_DONE);
}

static void upgrade_open(struct job_run *run)
{
    struct upgrade_run *state = run->state;
    const uint64_t age_ms = env_wall_ms(run->shop->caller.env) - run->head.created_ms;
    list_init(&state->line);
    run->wants_uploads = true;
    class_codes_load(run, run->head.source.bucket_id, &state->codes);
    if (age_ms < SETTLE_MS) {
        struct job_act *act = job_act_begin(run, NULL, sizeof(struct upgrade), 0);
        *(struct upgrade *)act->state = (struct upgrade){ .act = act, .timer.task.run = on_settled };
        poll_later(act->state, SETTLE_MS - age_ms);
    }
}

const struct job_kind upgrade_job = {
    .name = "upgrade", .state_bytes = sizeof(struct upgrade_run), .open = upgrade_open, .row = upgrade_row, .upload = upgrade_upload
};
