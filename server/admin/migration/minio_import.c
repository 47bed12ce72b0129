#include "server/admin/migration/minio_import.h"

#include "common/base/amount_text.h"
#include "common/base/disk_space.h"
#include "common/base/wording.h"
#include "features/migration/copy/import_room.h"
#include "features/migration/copy/migration_job.h"
#include "features/migration/disks/disk_freeing.h"
#include "features/migration/disks/disk_source.h"
#include "features/migration/disks/drive_watch.h"
#include "features/service/json_set.h"
#include "features/service/json_setting.h"
#include "server/admin/cluster/status_advice_parts.h"
#include "server/admin/migration/migration_jobs.h"
#include "server/admin/space/capacity.h"
#include "server/cluster/class_codes.h"
#include "server/cluster/scheme_room.h"
#include "server/server.h"

#include <sys/param.h>

#define STATUS_PATIENCE_SECONDS 2
#define FINISH_PATIENCE_SECONDS 15
#define MIGRATE(words)          "cairn migrate " words " " LOCAL_SOURCE_REMOTE

bool minio_import_has(const struct migration_view *view)
{
    return slice_equal_str(view->record.remote, LOCAL_SOURCE_REMOTE);
}

bool minio_import_is_being_freed(const struct migration_view *view)
{
    const struct disk_source *source = view->server->minio_source;
    if (!minio_import_has(view)) {
        return false;
    }
    if (source != NULL) {
        return atomic_load(&source->drives->is_being_freed);
    }
    struct error ignored = ERROR_INIT;
    json_auto_t *record = json_setting_get(&view->server->context, SETTING_MINIO_DRIVES, &ignored);
    return record == NULL || json_is_true(json_object_get(record, "is_being_freed"));
}

static bool has_written_since(const struct disk_source *source, const struct drive_state *state, uint64_t wall_ms)
{
    return disk_freeing_wrote_since(state->last_write_ns, atomic_load(&source->drives->known_write_ns), wall_ms);
}

unsigned minio_import_comparison_check(const struct migration_view *view, struct error *e)
{
    const struct disk_source *source = view->server->minio_source;
    struct drive_state state;
    if (!minio_import_has(view) || view->verify == NULL) {
        return 200;
    }
    json_auto_t *record = json_setting_get(&view->server->context, SETTING_MINIO_DRIVES, e);
    if (json_object_size(record) == 0) { /* an operator gave this name to an ordinary remote */
        return record != NULL ? 200 : 503;
    }
    if (source == NULL || !drive_watch_look(source->watch, FINISH_PATIENCE_SECONDS, &state) || state.missing_count == state.drive_count) {
        return server_fail(e, 409,
                           "MinIO's drives cannot be read, so it may have written since the comparison: mount them, or use --force");
    }
    if (has_written_since(source, &state, view->verify->job.head.created_ms)) {
        return server_fail(e, 409, "MinIO has written to its drives since the comparison began: stop it, and run 'cairn migrate verify'");
    }
    return 200;
}

/* ---- the tally ---- */

static void copy_add(struct import_tally *tally, const struct admin_job_view *copy)
{
    struct enc samples = ENC_INIT;
    const struct job_head head = copy->job.rows != NULL ? job_rows_head(&copy->job, &samples) : copy->job.head;
    const struct job_outlook outlook =
        copy->job.range_count > 0 ? copy->job.ranges[0].outlook : (struct job_outlook){ .is_counted = false };
    if (migration_job_is_open(copy)) {
        tally->freeing_count += (head.number & MIGRATION_FREE) != 0;
        tally->uncounted_count += !outlook.is_counted;
        tally->needed_bytes += outlook.bytes - MIN(outlook.bytes, head.passed_bytes);
    }
    tally->weaker_count += head.counts.results[ROW_WEAKER];
    tally->no_room_count += head.counts.results[ROW_NO_ROOM];
    enc_free(&samples);
}

void minio_import_tally_add(struct import_tally *tally, const struct migration_view *view)
{
    if (!minio_import_has(view)) {
        return;
    }
    tally->by_state[view->state]++;
    if (view->state >= MIGRATION_FINISHED) {
        tally->finished_ms = tally->finished_ms == 0 ? view->record.finished_ms : MIN(tally->finished_ms, view->record.finished_ms);
        return;
    }
    tally->open_count++;
    if (view->state == MIGRATION_VERIFIED) {
        const uint64_t began_ms = view->verify->job.head.created_ms;
        tally->compared_ms = tally->compared_ms == 0 ? began_ms : MIN(tally->compared_ms, began_ms);
    } else if (view->copy != NULL) {
        copy_add(tally, view->copy);
    }
}

/* ---- status ---- */

struct import_status {
    const struct import_tally *tally;
    const struct disk_source *source; /* NULL: the server did not find the drives when it started */
    bool has_state;
    struct drive_state state;
    uint64_t accepted_write_ns; /* MinIO's last write that a start has accepted; 0: none */
    uint64_t last_write_ns;     /* MinIO's last write, by the record and the drives */
    uint64_t began_ms;
    uint64_t room_bytes;
    json_t *notices;
};

static bool sees_writes(const struct import_status *status)
{
    return status->has_state && disk_freeing_sees_writes(status->source->drives, &status->state);
}

static bool wrote_after_a_finish(const struct import_status *status)
{
    return status->tally->finished_ms != 0 && disk_freeing_wrote_since(status->last_write_ns, 0, status->tally->finished_ms);
}

/* A copy that frees needs room only for the keys that it is working on. */
static bool lacks_room(const struct import_status *status)
{
    const struct import_tally *tally = status->tally;
    return tally->freeing_count == 0 &&
           (tally->needed_bytes > status->room_bytes || (status->room_bytes == 0 && tally->uncounted_count > 0));
}

static const char *next_command(const struct import_status *status)
{
    const struct import_tally *tally = status->tally;
    const unsigned *count = tally->by_state;
    if (lacks_room(status)) {
        return MIGRATE("reclaim");
    }
    if (count[MIGRATION_PAUSED] > 0) {
        return MIGRATE("resume");
    }
    if (count[MIGRATION_COPYING] + count[MIGRATION_VERIFYING] > 0) {
        return MIGRATE("status --wait");
    }
    if (count[MIGRATION_INCOMPLETE] > 0 && tally->no_room_count + tally->weaker_count > 0) {
        return tally->no_room_count > 0 ? MIGRATE("reclaim") : MIGRATE("verify");
    }
    if (count[MIGRATION_PREPARING] + count[MIGRATION_INCOMPLETE] + count[MIGRATION_DIFFERS] > 0) {
        return MIGRATE("start");
    }
    const bool is_outdated = status->has_state && has_written_since(status->source, &status->state, tally->compared_ms);
    return count[MIGRATION_COPIED] > 0 || is_outdated ? MIGRATE("verify") : MIGRATE("finish");
}

static void progress_advise(const struct import_status *status)
{
    const struct import_tally *tally = status->tally;
    char needed[AMOUNT_TEXT_BYTES], room[AMOUNT_TEXT_BYTES];
    const char *outlook = "Then verify it, finish it, and delete MinIO's files.";
    if (lacks_room(status)) {
        outlook = "It does not fit: add disks, or free MinIO's files as they are copied, which ends the way back to MinIO.";
    } else if (tally->freeing_count > 0) {
        outlook = "It frees MinIO's files as it goes. Then verify it, and finish it.";
    } else if (tally->by_state[MIGRATION_COPIED] + tally->by_state[MIGRATION_VERIFIED] == tally->open_count) {
        outlook = "Once it is verified and finished, you can delete MinIO's files.";
    }
    advise(status->notices, "minio_import", next_command(status),
           "The import of %s from MinIO's drives is under way. It has %s%s left to copy, and room for %s. %s",
           COUNT_OF(tally->open_count, "bucket"), tally->uncounted_count > 0 ? "at least " : "",
           amount_text_size(tally->needed_bytes, needed), amount_text_size(status->room_bytes, room), outlook);
    if (tally->weaker_count > 0) {
        advise(status->notices, "minio_files_kept", MIGRATE("reclaim") " --accept-weaker",
               "MinIO's files of %s were kept, because the copy has less parity or cannot be proved.",
               COUNT_OF(tally->weaker_count, "key"));
    }
}

static void drives_advise(const struct import_status *status)
{
    if (!status->has_state) {
        advise(status->notices, "minio_drives_missing", "cairn disk list", "%s",
               status->source != NULL ? "MinIO's drives do not answer. One of them may hang."
                                      : "MinIO's drives were not found when the server started. Mount them, and restart it.");
    } else if (status->state.missing_count > 0) {
        advise(status->notices, "minio_drives_missing", "cairn disk list",
               "%u of MinIO's %u drives %s missing. Mount them: until then, nothing is freed, and some keys may be unreadable.",
               status->state.missing_count, status->state.drive_count, status->state.missing_count == 1 ? "is" : "are");
    }
    if (sees_writes(status)) {
        advise(status->notices, "minio_has_written", MIGRATE("verify"),
               "MinIO has written to its drives since the import began. Stop it if it still runs, perhaps in another container. "
               "Freeing is stopped, and earlier comparisons do not count.%s%s",
               wrote_after_a_finish(status) ? " Buckets that were already finished do not get what it stored." : "",
               status->state.last_write_ns > status->accepted_write_ns ? " The next start needs --accept-minio-writes." : "");
    }
}

static void end_advise(const struct import_status *status)
{
    const unsigned abandoned_count = status->tally->by_state[MIGRATION_ABANDONED];
    if (abandoned_count > 0) {
        advise(status->notices, "minio_import", MIGRATE("status"),
               "The import of %s was abandoned, so MinIO's files may be the only copy of some objects.",
               COUNT_OF(abandoned_count, "bucket"));
        return;
    }
    if (!status->has_state) {
        drives_advise(status);
        return;
    }
    if (wrote_after_a_finish(status)) {
        advise(status->notices, "minio_has_written", MIGRATE("status"),
               "MinIO has run since a bucket's import was finished, so its files are the only copy of what it stored then. Copy that "
               "through MinIO before you delete them.");
        return;
    }
    if (2 * status->state.missing_count >= status->state.drive_count) { /* MinIO cannot run on fewer than half */
        advise(status->notices, "minio_drives_missing", "cairn disk list",
               "The import has finished, but MinIO's files cannot be read on %u of its %u drives, so it is unknown whether MinIO has run "
               "since. Mount the drives. If you are deleting those files, this notice ends at the next start without them.",
               status->state.missing_count, status->state.drive_count);
        return;
    }
    const bool wrote_meanwhile = disk_freeing_wrote_since(status->last_write_ns, 0, status->began_ms);
    advise(status->notices, "minio_import_finished", "cairn space",
           "The import from MinIO's drives has finished.%s If you left out a bucket or finished one with --force, MinIO's files are the "
           "only copy of what is missing here. Otherwise, get the room back by deleting .minio.sys and the buckets' folders on each "
           "drive, but not .cairn. This notice ends at the next start without them.",
           wrote_meanwhile ? " MinIO ran meanwhile: what it wrote to keys that were also changed through Cairn is missing." : "");
}

static void skipped_advise(const struct import_status *status, const json_t *record)
{
    const json_t *first = json_array_get(json_object_get(record, "skipped"), 0);
    if (first != NULL) {
        advise(status->notices, "minio_import_skipped", MIGRATE("status"),
               "The first start skipped %s of MinIO's users and settings, such as %s '%s'.",
               COUNT_OF(number_of(record, "skipped_count"), "item"), text_of(first, "kind"), text_of(first, "name"));
    }
}

static json_t *status_json(const struct import_status *status, const json_t *record)
{
    const struct import_tally *tally = status->tally;
    const bool is_open = tally->open_count > 0;
    json_t *json =
        json_pack("{s:i,s:b,s:b,s:b,s:s?,s:O,s:O?}", "buckets", (int)tally->open_count, "is_counted", tally->uncounted_count == 0, "fits",
                  !lacks_room(status), "is_freeing", status->source != NULL && atomic_load(&status->source->drives->is_being_freed), "next",
                  is_open ? next_command(status) : NULL, "notices", status->notices, "skipped", json_object_get(record, "skipped"));
    json_number_set(json, "skipped_count", (uint64_t)number_of(record, "skipped_count"));
    json_number_set(json, "needed_bytes", tally->needed_bytes);
    (void)json_object_set_new(json, "room_bytes", is_open ? json_integer((json_int_t)status->room_bytes) : json_null());
    (void)json_object_set_new(json, "missing_drives", status->has_state ? json_integer(status->state.missing_count) : json_null());
    (void)json_object_set_new(json, "minio_has_written", status->has_state ? json_boolean(sees_writes(status)) : json_null());
    return json;
}

/* What clients could still write, less the share of the disks that the import leaves to them. */
static uint64_t room_estimate(struct server *server, struct layout_class code, const struct import_tally *tally)
{
    const struct capacity capacity = capacity_as_seen(server, code);
    const unsigned kept_percent = tally->freeing_count > 0 ? IMPORT_ROOM_FREEING_PERCENT : DISK_LOW_PERCENT;
    const uint64_t kept_bytes = capacity.usable_bytes / (100 - DISK_RESERVE_PERCENT) * (kept_percent - DISK_RESERVE_PERCENT);
    return capacity.room_bytes - MIN(capacity.room_bytes, kept_bytes);
}

enum errc minio_import_status_add(struct server *server, const json_t *record, const struct import_tally *tally, json_t *json,
                                  struct error *e)
{
    if (tally->open_count == 0 && server->minio_source == NULL) {
        return ERRC_OK;
    }
    json_auto_t *notices = json_array();
    struct layout_class code;
    struct import_status status = { .tally = tally,
                                    .source = server->minio_source,
                                    .accepted_write_ns = (uint64_t)number_of(record, "accepted_write_ns"),
                                    .began_ms = (uint64_t)number_of(record, "began_ms"),
                                    .notices = notices };
    struct drive_state state = { .last_write_ns = 0 };
    status.has_state = status.source != NULL && drive_watch_look(status.source->watch, STATUS_PATIENCE_SECONDS, &state);
    status.state = state;
    status.last_write_ns = MAX(disk_freeing_recorded_write_ns(record), state.last_write_ns);
    if (tally->open_count == 0) {
        end_advise(&status);
    } else if (class_code_standard(server, &code, e) == ERRC_OK) {
        status.room_bytes = room_estimate(server, code, tally);
        drives_advise(&status);
        progress_advise(&status);
    } else {
        return ERRC_UNAVAILABLE;
    }
    skipped_advise(&status, record);
    (void)json_object_set_new(json, "minio_drives", status_json(&status, record));
    return ERRC_OK;
}
