/* Compares both sides of a key. What was changed through Cairn is listed, and is not a difference. */
#include "common/base/assert.h"
#include "features/migration/copy/expected_keys.h"
#include "features/migration/copy/key_work.h"
#include "features/migration/copy/migration_proof.h"
#include "features/migration/copy/version_check.h"
#include "features/migration/copy/version_compare.h"
#include "features/remote/remote_answer.h"

struct current_check {
    const struct key_match *match;
    bool exists, is_as_listed;
};

/* Either side may have changed since it was read, so a difference counts only in a second round. */
static void doubt_raise(struct key_work *work)
{
    work->wants_round = work->wants_round || !work->match.is_listed;
}

static void copy_verify(struct key_work *work, const struct version_match *version, const struct meta_row *newer)
{
    struct version_check check = { .version = version,
                                   .depth = work->order->compares_bytes ? CHECK_BYTES : CHECK_RECORD,
                                   .difference = version_compare_row(version->entry, version->row) };
    if (check.difference == NULL && newer != NULL && version->row->seq >= newer->seq) {
        check.difference = "the order of the versions differs";
    }
    const bool is_decided = check.difference != NULL || version->entry->is_marker;
    const enum errc rc = is_decided ? ERRC_OK : copy_lane_persist(work->lane, version_check_run, &check);
    if (!is_decided && rc == ERRC_OK) {
        work->findings.tally[check.lacks_tagging ? TALLY_TAGS_NOT_IMPLEMENTED : TALLY_TAGS_READ]++;
        work->findings.tally[TALLY_WITHOUT_SUM] += !check.has_sum;
    }
    if (rc != ERRC_OK) {
        key_work_fail(work, version->entry, rc);
    } else if (check.difference != NULL) {
        doubt_raise(work);
        key_work_note(work, version->entry, ROW_DIFFERS, check.difference);
    } else if ((version->probe & META_PROBE_CHANGED) != 0) {
        key_work_note(work, version->entry, ROW_CHANGED, "its tags or ACL or lock were changed through Cairn");
    } else {
        key_work_note(work, version->entry, ROW_DONE, NULL);
    }
}

static void unmatched_rows_list(struct key_work *work)
{
    for (size_t i = 0; i < work->match.row_count; i++) {
        const struct meta_row *row = &work->match.rows[i].row;
        if (work->match.rows[i].is_matched || (row->is_imported && key_work_source_is_freed(work))) {
            continue;
        }
        if (row->is_imported) {
            doubt_raise(work);
            key_work_note_row(work, row, ROW_EXTRA, "it was copied and the source no longer has it");
        } else {
            key_work_note_row(work, row, ROW_CHANGED, row->delete_marker ? "delete marker made through Cairn" : "written through Cairn");
        }
    }
}

/* ---- what the listing of versions may have omitted ---- */

static bool has_failure(const struct key_work *work)
{
    return work->findings.failures.len > 0;
}

static bool current_is_listed(const struct remote_page *history, bool exists, struct slice etag)
{
    if (history->count == 0 || history->entries[0].is_marker) {
        return !exists;
    }
    return exists && (history->entries[0].etag.len == 0 || slice_equal(history->entries[0].etag, etag));
}

static enum errc current_ask(struct copy_lane *lane, void *data)
{
    struct current_check *check = data;
    const struct source_request request = { .bucket = lane->bucket.migration.source_bucket, .key = check->match->key };
    struct source_object object;
    REMOTE_SCRATCH(arena);
    const enum errc rc = source_head(lane->source, &request, &arena, &object, &lane->error);
    check->exists = rc == ERRC_OK;
    check->is_as_listed = current_is_listed(&check->match->history, check->exists, object.etag);
    return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
}

/* Where the two listings disagree, the object itself decides. */
static void current_verify(struct key_work *work)
{
    struct current_check check = { .match = &work->match };
    const enum errc rc = copy_lane_persist(work->lane, current_ask, &check);
    if (rc != ERRC_OK) {
        key_work_fail(work, NULL, rc);
    } else if (!check.is_as_listed && check.exists) {
        doubt_raise(work);
        key_work_note(work, NULL, ROW_MISSING, "the source serves a current version that it does not list");
    } else if (!check.is_as_listed) {
        doubt_raise(work);
        key_work_note(work, NULL, ROW_DIFFERS, "it is deleted at the source but no delete marker is listed");
    }
}

static enum errc key_expect(struct copy_lane *lane, void *data)
{
    const struct key_match *match = data;
    return expected_keys_add(lane->copier->config.process, lane->bucket_id, match->key, &lane->error) == ERRC_OK ? ERRC_OK : ERRC_TIMEOUT;
}

/* The key is expected from now on, so that a repeated copy finds it. Other keys that the listing omits may leave no such trace. */
static void omission_report(struct key_work *work)
{
    const enum errc rc = copy_lane_persist(work->lane, key_expect, &work->match);
    if (rc != ERRC_OK) {
        key_work_fail(work, NULL, rc);
    } else if (!has_failure(work)) {
        key_work_note(work, NULL, ROW_DIFFERS, "it is here but the listing of the source's bucket omits it and may omit others");
    }
}

static void evidence_verify(struct key_work *work)
{
    const struct key_evidence *evidence = &work->evidence;
    const bool is_awaited = evidence->is_expected && !work->match.has_arrived;
    if (work->match.history.count > work->listed_count) {
        omission_report(work);
    }
    if (!has_failure(work) && (is_awaited || !current_is_listed(&work->match.history, evidence->is_object, evidence->object_etag))) {
        current_verify(work);
    }
    if (!has_failure(work) && is_awaited) {
        doubt_raise(work);
        key_work_note(work, NULL, ROW_MISSING, "it was read from the source and has not arrived");
    }
}

void key_verify_round(struct key_work *work)
{
    const struct meta_row *newer = NULL;
    for (uint32_t i = 0; i < work->match.history.count && !key_work_is_canceled(work); i++) {
        const struct version_match *version = &work->match.versions[i];
        work->findings.tally[TALLY_VERSIONS] += !version->entry->is_marker;
        if (version->refusal != NULL) {
            key_work_note(work, version->entry, ROW_UNSUPPORTED, version->refusal);
        } else if (version_match_is_superseded(version)) {
            key_work_note(work, version->entry, ROW_CHANGED, version->row != NULL ? "overwritten through Cairn" : "deleted through Cairn");
        } else if (version->row == NULL) {
            key_work_note(work, version->entry, ROW_MISSING, "it has not been copied");
        } else {
            copy_verify(work, version, newer);
            newer = version->row;
        }
    }
    if (key_work_is_canceled(work)) {
        return;
    }
    ASSERT(work->findings.counts.seen == work->match.history.count); /* each version has exactly one result */
    work->findings.tally[TALLY_ROWS] = work->match.history.count;
    work->findings.tally[TALLY_KEYS] = work->match.history.count > 0;
    unmatched_rows_list(work);
    evidence_verify(work);
    ASSERT(work->failure.code == ERRC_OK || has_failure(work));
}
