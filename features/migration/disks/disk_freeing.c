#include "features/migration/disks/disk_freeing.h"

#include "features/migration/disks/disk_object.h"
#include "features/migration/disks/key_removal.h"

#include <sys/param.h>

#define NS_PER_MS 1000000

bool disk_freeing_sees_writes(const struct minio_drives *drives, const struct drive_state *state)
{
    return state->last_write_ns > atomic_load(&drives->known_write_ns);
}

bool disk_freeing_wrote_since(uint64_t last_write_ns, uint64_t known_ns, uint64_t wall_ms)
{
    return last_write_ns > known_ns && last_write_ns / NS_PER_MS >= wall_ms;
}

uint64_t disk_freeing_recorded_write_ns(const json_t *record)
{
    const json_int_t known_ns = json_integer_value(json_object_get(record, "last_write_ns"));
    const json_int_t accepted_ns = json_integer_value(json_object_get(record, "accepted_write_ns"));
    return (uint64_t)MAX(known_ns, accepted_ns);
}

enum errc disk_freeing_check(const struct drive_view *view, struct error *e)
{
    const struct drive_state state = drive_state_read(view);
    if (state.missing_count > 0) {
        return error_set(e, ERRC_TIMEOUT, "freeing has stopped, because drives of MinIO are missing: mount them");
    }
    if (disk_freeing_sees_writes(view->drives, &state)) {
        return error_set(e, ERRC_TIMEOUT, "freeing has stopped, because MinIO has written to its drives since the import began");
    }
    if (state.locked_count < state.drive_count || !atomic_load(&view->drives->is_being_freed)) {
        return error_set(e, ERRC_TIMEOUT, "freeing has stopped, because MinIO could start again: repeat 'cairn migrate reclaim'");
    }
    return ERRC_OK;
}

static bool is_as_listed(const struct disk_key *key, const struct remote_page *history)
{
    char id[XL_UUID_TEXT_BYTES];
    if (key->version_count != history->count) {
        return false;
    }
    for (size_t i = 0; i < key->version_count; i++) {
        const struct xl_version *version = &key->versions[i].version;
        const struct remote_entry *entry = &history->entries[i];
        if (!slice_equal_str(entry->version_id, xl_uuid_text(version->id, id)) || entry->mtime_ms != version->mtime_ns / NS_PER_MS) {
            return false;
        }
    }
    return true;
}

static enum errc version_judge(const struct drive_view *view, const struct disk_key *key, const struct agreed_version *agreed,
                               unsigned parity, struct error *e)
{
    struct disk_object object;
    disk_object_open(&object, view, key, agreed);
    enum errc rc = ERRC_OK;
    if (object.obstacle != NULL) {
        rc = error_set(e, ERRC_UNSUPPORTED, "%s", object.obstacle);
    } else if (parity < agreed->version.parity_count) {
        rc = error_set(e, ERRC_EXISTS, "its copy has a parity of %u and the original has %u", parity, agreed->version.parity_count);
    }
    disk_object_end(&object);
    return rc;
}

enum errc disk_freeing_run(const struct drive_view *view, const struct local_freeing *freeing, struct error *e)
{
    DISK_KEY(key);
    enum errc rc = disk_freeing_check(view, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (disk_key_read(view, freeing->bucket, freeing->key, NULL, &key, e) != ERRC_OK) {
        return ERRC_UNSUPPORTED;
    }
    if (key.has_marker) {
        return key_removal_run(view, &key, e);
    }
    if (key.version_count == 0) {
        return ERRC_OK;
    }
    if (!is_as_listed(&key, freeing->history)) {
        return error_set(e, ERRC_CONFLICT, "its versions on MinIO's drives have changed");
    }
    for (size_t i = 0; i < key.version_count && rc == ERRC_OK; i++) {
        rc = key.versions[i].version.is_marker ? ERRC_OK : version_judge(view, &key, &key.versions[i], freeing->parity, e);
    }
    return rc == ERRC_OK ? key_removal_run(view, &key, e) : rc;
}
