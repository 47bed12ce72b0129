/* Compares both sides of a key. What was changed through Cairn is listed, and is not a difference. */
#include "migration/copy/key_work.h"
#include "migration/copy/version_check.h"
#include "migration/copy/version_compare.h"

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
        if (work->match.rows[i].is_matched) {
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

void key_verify_round(struct key_work *work)
{
    const struct meta_row *newer = NULL;
    for (uint32_t i = 0; i < work->match.history.count && !key_work_is_canceled(work); i++) {
        const struct version_match *version = &work->match.versions[i];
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
    unmatched_rows_list(work);
}
