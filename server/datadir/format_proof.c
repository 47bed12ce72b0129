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

const char *format_verdict_text(enum format_verdict verdict)
{
    static const char *const texts[] = {
        [FORMAT_ALLOWED] = "it may be formatted",
        [FORMAT_NOT_EMPTY] = "it is not empty",
        [FORMAT_AWAITS_FSTAB] = "/etc/fstab has a disk for it that is not mounted: mount it, or remove that line",
        [FORMAT_DIR_MISSING] = "it does not exist: mount its disk, or mount an empty one and create the directory",
        [FORMAT_NOT_MOUNTED] = "its disk is not mounted: mount it, or an empty one",
        [FORMAT_ON_SYSTEM_DISK] = "it is on the system disk, and this machine's other directories are not: mount a disk there, leave it "
                                  "out, or start with --allow-system-disk",
        [FORMAT_NOT_WRITABLE] = "it is not writable. If a disk belongs there, mount it. Otherwise, give it to the user that runs Cairn, "
                                "with chown",
    };
    return texts[verdict];
}
