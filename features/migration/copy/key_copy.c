/* Copies the versions of a key that are not here yet, the newest first, and then marks the key as arrived. */
#include "common/base/assert.h"
#include "features/migration/copy/key_work.h"
#include "features/migration/copy/version_check.h"
#include "features/migration/copy/version_compare.h"
#include "features/migration/copy/version_copy.h"
#include "features/remote/pool/local_source.h"
#include "features/remote/remote_answer.h"
#include "gateway/s3/version_id.h"

struct pruning {
    struct slice key;
    const struct meta_row *row;
    bool is_done;
};

static void version_bring(struct key_work *work, const struct version_match *version, bool is_last)
{
    ASSERT(version->refusal == NULL);
    ASSERT(!version_match_is_superseded(version));
    struct version_copy copy = { .entry = version->entry, .import = version->import };
    copy.import.completes_key = is_last && work->failure.code == ERRC_OK;
    const enum errc rc = copy_lane_persist(work->lane, version_copy_run, &copy);
    if (rc != ERRC_OK) {
        key_work_fail(work, version->entry, rc);
    } else if (copy.outcome == META_OK) {
        work->match.has_arrived = work->match.has_arrived || copy.import.completes_key;
        key_work_note(work, version->entry, ROW_DONE, copy.note);
    } else {
        key_work_note(work, version->entry, copy.outcome == META_EXISTS ? ROW_AS_IS : ROW_CHANGED, NULL);
    }
}

static void version_refresh(struct key_work *work, const struct version_match *version)
{
    struct version_check check = { .version = version,
                                   .depth = CHECK_REFRESH,
                                   .difference = version_compare_row(version->entry, version->row) };
    const bool is_decided = check.difference != NULL || version->entry->is_marker;
    const enum errc rc = is_decided ? ERRC_OK : copy_lane_persist(work->lane, version_check_run, &check);
    if (rc != ERRC_OK) {
        key_work_fail(work, version->entry, rc);
    } else if (check.difference != NULL) {
        key_work_note(work, version->entry, ROW_DIFFERS, check.difference);
    } else {
        key_work_note(work, version->entry, check.was_refreshed ? ROW_DONE : ROW_AS_IS, NULL);
    }
}

static void version_handle(struct key_work *work, const struct version_match *version, bool is_last)
{
    if (version->refusal != NULL) {
        key_work_fail(work, version->entry, lane_error(work->lane, ERRC_UNSUPPORTED, "%s", version->refusal));
    } else if (version_match_is_superseded(version)) {
        key_work_note(work, version->entry, ROW_CHANGED, NULL);
    } else if (!version_match_is_copied(version)) {
        version_bring(work, version, is_last);
    } else if (work->order->refreshes) {
        version_refresh(work, version);
    }
}

/* ---- copies whose original is gone ---- */

/* That a listing lacks the version is not enough: the source must deny having it. */
static enum errc original_find(struct copy_lane *lane, const struct pruning *pruning, bool *ret_exists)
{
    char id[VERSION_ID_TEXT_BYTES];
    struct source_object object;
    REMOTE_SCRATCH(arena);
    version_id_of_row(lane->copier->config.cipher, pruning->row, id);
    const struct source_request request =
        copy_lane_request(lane, &(const struct remote_entry){ .key = pruning->key, .version_id = slice_str(id) });
    const enum errc rc = source_get(lane->source, &request, &arena, &object, &lane->error);
    *ret_exists = rc != ERRC_NOT_FOUND || object.is_marker;
    return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
}

static enum errc row_prune(struct copy_lane *lane, void *data)
{
    META_CALL(call);
    struct pruning *pruning = data;
    bool exists;
    ASSERT(pruning->row->is_imported);
    enum errc rc = original_find(lane, pruning, &exists);
    if (rc != ERRC_OK || exists || remote_is_being_freed(lane->source)) { /* in this order, because freeing may just have begun */
        return rc;
    }
    const struct meta_command command = {
        .type = META_CMD_OBJECT_DELETE,
        .import.given = true,
        .object_delete = { .bucket_id = lane->bucket_id,
                           .key = pruning->key,
                           .has_version = true,
                           .lock_time = lane->bucket.record.lock.enabled,
                           .version = { .seq = pruning->row->seq, .nonce = pruning->row->nonce } },
    };
    rc = copy_lane_propose(lane, &call, &command);
    pruning->is_done = rc == ERRC_OK && call.op.result.outcome == META_OK;
    return rc;
}

static void rows_prune(struct key_work *work)
{
    for (size_t i = 0; i < work->match.row_count && !key_work_is_canceled(work); i++) {
        struct pruning pruning = { .key = work->match.key, .row = &work->match.rows[i].row };
        if (work->match.rows[i].is_matched || !pruning.row->is_imported) {
            continue;
        }
        const enum errc rc = copy_lane_persist(work->lane, row_prune, &pruning);
        if (rc != ERRC_OK) {
            key_work_fail(work, NULL, rc);
        } else if (pruning.is_done) {
            key_work_note_row(work, pruning.row, ROW_DONE, "removed because the source no longer has it");
        }
    }
}

/* ---- the key ---- */

/* MinIO lists no "a/b" while the object "a" exists. Marking such a key as arrived would turn its reads into 404. */
static enum errc absence_confirm(struct copy_lane *lane, struct slice key)
{
    const struct source_request request = { .bucket = lane->bucket.migration.source_bucket, .key = key };
    struct source_object object;
    REMOTE_SCRATCH(arena);
    const enum errc rc = source_head(lane->source, &request, &arena, &object, &lane->error);
    if (rc == ERRC_OK || (rc == ERRC_NOT_FOUND && object.is_marker)) { /* older versions may lie below a marker */
        return lane_error(lane, ERRC_CONFLICT, "the source has this key but does not list it");
    }
    return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
}

static enum errc arrival_mark(struct copy_lane *lane, void *data)
{
    META_CALL(call);
    const struct key_match *match = data;
    const enum errc rc = match->history.count == 0 ? absence_confirm(lane, match->key) : ERRC_OK;
    if (rc != ERRC_OK) {
        return rc;
    }
    const struct meta_command command = {
        .type = META_CMD_MIGRATION_PUT,
        .migration_put = { .bucket_id = lane->bucket_id, .step = META_MIGRATION_ARRIVED, .key_count = 1, .keys = &match->key },
    };
    return copy_lane_propose(lane, &call, &command);
}

/* A client that waits for the key gains nothing from the versions after a failure. */
static bool round_goes_on(const struct key_work *work)
{
    return work->lane->crew != NULL ? !key_work_is_canceled(work) : work->failure.code == ERRC_OK;
}

void key_copy_round(struct key_work *work)
{
    struct key_match *match = &work->match;
    for (uint32_t i = 0; i < match->history.count && round_goes_on(work); i++) {
        version_handle(work, &match->versions[i], i + 1 == match->history.count);
    }
    if (work->failure.code == ERRC_OK && !match->has_arrived && (match->history.count > 0 || match->is_listed)) {
        ASSERT(work->findings.counts.results[ROW_MISSING] == 0);
        const enum errc rc = copy_lane_persist(work->lane, arrival_mark, match);
        if (rc != ERRC_OK) {
            key_work_fail(work, NULL, rc);
        }
    }
    if (work->order->prunes) {
        rows_prune(work);
    }
}
