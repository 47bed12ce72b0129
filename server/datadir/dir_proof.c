#include "server/datadir/dir_proof.h"

#include "common/base/for_each.h"
#include "common/base/mem.h"
#include "server/datadir/format_proof.h"
#include "server/datadir/minio_layout.h"
#include "server/datadir/mount_hint.h"

/* A drive of MinIO is in use, although Cairn's folder on it may be new. */
static bool is_in_use(const struct data_dir *dir)
{
    char *drive = minio_layout_drive(dir->path);
    const bool is_used = dir->kind == DATA_DIR_KNOWN || minio_layout_has_minio(drive);
    mem_free(drive);
    return is_used;
}

static bool has_only_mounted_disks(const struct data_dirs *dirs)
{
    bool has_any = false;
    FOR_EACH_OF (dir, dirs->dirs, dirs->count) {
        if (is_in_use(dir) && mount_place_of(dir->path).is_on_system_disk) {
            return false;
        }
        has_any |= is_in_use(dir);
    }
    return has_any;
}

enum errc dir_proof_check(const struct data_dirs *dirs, const struct data_dir *dir, bool allows_system_disk, struct error *e)
{
    char *drive = minio_layout_drive(dir->path);
    struct format_evidence evidence = { .kind = dir->kind,
                                        .mount = mount_place_of(drive),
                                        .is_writable = true, /* formatting says why not */
                                        .may_create = true,
                                        .needs_mount = !allows_system_disk && has_only_mounted_disks(dirs) };
    evidence.was_used = !allows_system_disk && mount_hint_read(dirs->env, drive, &evidence.former_place);
    mem_free(drive);
    const enum format_verdict verdict = format_proof_judge(&evidence);
    if (verdict == FORMAT_ALLOWED) {
        return ERRC_OK;
    }
    return error_set(e, ERRC_UNAVAILABLE, "'%s' is not formatted, because %s. Then restart%s", dir->path, format_verdict_text(verdict),
                     verdict == FORMAT_NOT_MOUNTED ? ". To use the directory as it is, start once with --allow-system-disk" : "");
}

void dir_proof_note(struct env *env, const struct data_dir *dir)
{
    struct error ignored = ERROR_INIT;
    if (dir->kind == DATA_DIR_KNOWN) {
        char *drive = minio_layout_drive(dir->path);
        const struct mount_place place = mount_place_of(drive);
        (void)!mount_hint_update(env, drive, &place, &ignored);
        mem_free(drive);
    }
}
