#include "server/datadir/format_proof.h"

/* A replacement is either a whole file system, or has the directory where its predecessor had it. */
static bool is_mounted_as_before(const struct format_evidence *evidence)
{
    const struct mount_place *mount = &evidence->mount;
    return mount->is_known && (mount->is_whole_disk || mount->checksum == evidence->former_place);
}

enum format_verdict format_proof_judge(const struct format_evidence *evidence)
{
    if (evidence->kind != DATA_DIR_EMPTY && evidence->kind != DATA_DIR_ABSENT) {
        return FORMAT_NOT_EMPTY;
    }
    if (evidence->kind == DATA_DIR_ABSENT && !evidence->may_create) {
        return FORMAT_DIR_MISSING;
    }
    if (evidence->mount.awaits_fstab) {
        return FORMAT_AWAITS_FSTAB;
    }
    if (evidence->was_used && !is_mounted_as_before(evidence)) {
        return FORMAT_NOT_MOUNTED;
    }
    if (!evidence->was_used && evidence->needs_mount && evidence->mount.is_on_system_disk) {
        return FORMAT_ON_SYSTEM_DISK;
    }
    return evidence->kind == DATA_DIR_EMPTY && !evidence->is_writable ? FORMAT_NOT_WRITABLE : FORMAT_ALLOWED;
}
