#include "server/cluster/copy_guard.h"

#include "common/base/mem.h"
#include "common/io/log.h"
#include "service/meta_call.h"

#define SETTING "disk-inodes"

void copy_guard_init(struct copy_guard *guard, const struct data_dirs *dirs)
{
    guard->count = 0;
    for (const struct data_dir *dir = dirs->dirs; dir < dirs->dirs + dirs->count; dir++) {
        if (dir->kind != DATA_DIR_KNOWN) {
            continue;
        }
        struct env_stat stat;
        char *path = mem_format("%s/disk", dir->path);
        if (dirs->env->vt->stat_path(dirs->env, path, &stat, NULL) == ERRC_OK) {
            uint8_t *mark = guard->marks[guard->count++];
            memcpy(mark, dir->disk.bytes, ID_BYTES);
            store_le64(mark + ID_BYTES, stat.inode);
        }
        mem_free(path);
    }
}

/* How many stored marks begin with the same `bytes` as one of ours. */
static unsigned matches_count(const struct copy_guard *guard, struct slice stored, size_t bytes)
{
    unsigned count = 0;
    for (; stored.len >= COPY_GUARD_MARK_BYTES; stored = slice_skip(stored, COPY_GUARD_MARK_BYTES)) {
        for (unsigned i = 0; i < guard->count; i++) {
            count += memcmp(stored.data, guard->marks[i], bytes) == 0;
        }
    }
    return count;
}

/* The index 1 also keeps what has died since the start. */
static enum errc original_record(const struct service_context *process)
{
    const struct meta_command command = {
        .type = META_CMD_BACKUP_PUT,
        .backup_put = { .step = META_BACKUP_SET, .name = slice_str(COPY_GUARD_DESTINATION), .oldest_index = 1 },
    };
    LOG_WARN(log_event("tier_deletions_held"));
    return meta_call_require(process, &command, "recording the original", NULL);
}

void copy_guard_run(struct copy_guard *guard, const struct service_context *process)
{
    META_CALL(call);
    if (guard->count == 0 || meta_call_setting(process, &call, SETTING, NULL) != ERRC_OK) {
        return;
    }
    const struct slice stored = call.op.setting.value, own = slice_of(guard->marks, guard->count * sizeof(guard->marks[0]));
    /* One directory may have moved to a new disk, and one of a copy may have its old inode by chance. */
    const bool is_copy = 2 * matches_count(guard, stored, COPY_GUARD_MARK_BYTES) < matches_count(guard, stored, ID_BYTES);
    if (is_copy && original_record(process) != ERRC_OK) {
        return;
    }
    if (slice_equal(stored, own) || meta_setting_write(process, SETTING, own, NULL) == ERRC_OK) {
        guard->count = 0;
    }
}
