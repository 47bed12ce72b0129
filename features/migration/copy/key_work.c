#include "features/migration/copy/key_work.h"

#include "features/migration/copy/import_room.h"
#include "features/remote/pool/local_source.h"
#include "gateway/s3/version_id.h"

#define ROUNDS_MAX 3

void key_work_note(struct key_work *work, const struct remote_entry *entry, enum job_result result, const char *reason)
{
    struct job_finding finding = { .bucket = work->order->bucket, .key = work->match.key, .result = result, .reason = reason };
    if (entry != NULL) {
        finding.version_id = entry->version_id;
        finding.size = entry->size;
        finding.is_seen = true;
    }
    job_findings_add(&work->findings, &finding);
}

void key_work_note_row(struct key_work *work, const struct meta_row *row, enum job_result result, const char *reason)
{
    char id[VERSION_ID_TEXT_BYTES];
    version_id_of_row(work->lane->copier->config.cipher, row, id);
    job_findings_add(
        &work->findings,
        &(const struct job_finding){
            .bucket = work->order->bucket, .key = work->match.key, .version_id = slice_str(id), .result = result, .reason = reason });
}

void key_work_fail(struct key_work *work, const struct remote_entry *entry, enum errc rc)
{
    if (work->failure.code == ERRC_OK || rc == ERRC_CANCELED) {
        work->failure = work->lane->error;
        work->failure.code = rc;
    }
    work->wants_round = work->wants_round || rc == ERRC_CONFLICT || rc == ERRC_NOT_FOUND;
    key_work_note(work, entry, copy_lane_result(rc), work->lane->error.text);
}

bool key_work_source_is_freed(const struct key_work *work)
{
    const struct local_source *local = work->lane->local;
    return local != NULL && local->is_being_freed(local);
}

/* Of a job whose source is on this server's own disks. */
static void import_round(struct key_work *work)
{
    struct room_claim claim = { .match = &work->match, .frees = work->order->frees };
    const enum errc rc = copy_lane_persist(work->lane, import_room_claim, &claim);
    if (rc != ERRC_OK) {
        key_work_fail(work, NULL, rc);
        return;
    }
    if (!claim.is_held) {
        key_work_note(work, NULL, ROW_NO_ROOM, "its versions together are larger than the free room: add disks or delete objects");
        return;
    }
    key_copy_round(work);
    if (work->order->frees) {
        key_free_round(work);
    }
    import_room_release(work->lane, &claim);
}

static void round_run(struct key_work *work)
{
    job_findings_clear(&work->findings);
    error_clear(&work->failure);
    work->wants_round = false;
    const enum errc rc = copy_lane_persist(work->lane, key_match_load, &work->match);
    if (rc != ERRC_OK) {
        key_work_fail(work, NULL, rc);
    } else if (work->order->verifies) {
        key_verify_round(work);
    } else if (work->lane->local != NULL && work->lane->crew != NULL) {
        import_round(work);
    } else {
        key_copy_round(work);
    }
}

void key_work_run(struct key_work *work)
{
    work->listed_count = work->match.history.count;
    work->match.must_list |= work->evidence.is_expected && work->listed_count == 0 && !work->order->verifies;
    round_run(work);
    for (unsigned rounds = 1; rounds < ROUNDS_MAX && work->wants_round && !key_work_is_canceled(work); rounds++) {
        work->match.must_list = true;
        round_run(work);
    }
    key_match_end(&work->match);
}
