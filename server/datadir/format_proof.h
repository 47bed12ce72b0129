/*
 * format_proof - whether a directory may be formatted. Pure.
 *
 * An empty directory is not yet a new disk: it may be the mount point of a disk that is late, or a typing error on the system disk.
 */
#ifndef SERVER_DATADIR_FORMAT_PROOF_H
#define SERVER_DATADIR_FORMAT_PROOF_H

#include "server/datadir/data_dir.h"
#include "server/datadir/mount_place.h"

struct format_evidence {
    enum data_dir_kind kind;
    struct mount_place mount;
    bool is_writable;
    bool was_used;         /* this machine has had a disk at the path */
    uint32_t former_place; /* the checksum of that disk's place */
    bool may_create;       /* the directory, if it is absent */
    bool needs_mount;      /* the machine's other disks are mounts, and the operator has not allowed the system disk */
};

enum format_verdict {
    FORMAT_ALLOWED,
    FORMAT_NOT_EMPTY, /* or not known to be */
    FORMAT_AWAITS_FSTAB,
    FORMAT_DIR_MISSING,
    FORMAT_NOT_MOUNTED,
    FORMAT_ON_SYSTEM_DISK,
    FORMAT_NOT_WRITABLE,
};

enum format_verdict format_proof_judge(const struct format_evidence *evidence);
/* The cause and its remedy, as a sentence about the directory. */
const char *format_verdict_text(enum format_verdict verdict);

#endif
