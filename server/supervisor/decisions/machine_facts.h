/* machine_facts - what a supervisor has observed before it decides. Whatever it could not find out has a value that says so. Pure. */
#ifndef SERVER_SUPERVISOR_DECISIONS_MACHINE_FACTS_H
#define SERVER_SUPERVISOR_DECISIONS_MACHINE_FACTS_H

#include "server/cluster/cluster_view.h"
#include "server/datadir/format_proof.h"
#include "server/datadir/machine_file.h"
#include "server/supervisor/decisions/peer_hello.h"

#define REMOVED_VOTER_NAME VOTER_FOLDER_NAME ".removed"
#define MACHINE_DIRS_MAX   (SERVER_ALL_DIRS_MAX + SERVER_METADATA_DIRS_MAX)
#define MACHINE_TEXT_BYTES 1024

/* In the order in which they stop: requests finish while the other two still work. */
enum child_role { CHILD_GATEWAY, CHILD_STORAGE, CHILD_VOTER, CHILD_COUNT };

struct role_facts {
    bool is_running, is_ready;
    bool is_due;         /* it is not running, and its back-off is over */
    bool may_blame_data; /* the last one failed, and neither for its configuration nor because it was killed */
    unsigned failures;   /* in a row */
};

/* What the folder `voter` of a directory holds. */
enum voter_copy_state {
    COPY_UNKNOWN,    /* it could not be read, for a reason that is not the disk's */
    COPY_NONE,       /* there is no such folder */
    COPY_UNFINISHED, /* the folder has no identity yet */
    COPY_WHOLE,
    COPY_FOREIGN, /* of another cluster */
    COPY_DAMAGED, /* also if the disk fails or hangs */
};

struct voter_copy {
    enum voter_copy_state state;
    struct cluster_id cluster; /* WHOLE and FOREIGN, like the rest */
    struct node_id id;
    uint64_t epoch;
    bool is_denied;    /* UNKNOWN, for lack of permission */
    bool has_metadata; /* its log is here. A rebuild that was interrupted has only an identity */
    bool has_only_generation; /* the voter's log is in other folders */
};

struct dir_facts {
    const char *path;
    bool is_for_metadata;      /* --metadata-dir names it */
    bool is_offered_to_voter;  /* the running voter has been told that it may use it */
    bool is_released_by_voter; /* it has stopped doing so */
    enum data_dir_kind kind; /* KNOWN only for a disk of this cluster. A separate --metadata-dir that exists counts as EMPTY */
    bool is_stale;           /* its disk is slow to answer, so these are the facts of an earlier round */
    struct error problem;    /* why it is UNREADABLE */
    struct disk_id disk;     /* KNOWN */
    uint8_t medium;
    uint64_t total_bytes, free_bytes, device, inode;
    struct mount_place mount;
    struct voter_copy voter;
    bool has_server_metadata, has_moved_metadata, has_shards, has_restored_voter, has_removed_voter;

    /* EMPTY and ABSENT. */
    unsigned empty_looks; /* in a row */
    bool is_writable, has_hint;
    uint32_t hinted_place;
};

static inline bool dir_hangs(const struct dir_facts *dir)
{
    return dir->problem.code == ERRC_TIMEOUT;
}

struct machine_facts {
    const struct server_options *options;
    const struct listed_machine *self;
    struct cluster_id cluster; /* zeros: the directories belong to none */
    uint64_t now_ns;

    struct dir_facts dirs[MACHINE_DIRS_MAX];
    unsigned disk_count;                  /* the data directories, which come first */
    unsigned dir_count;                   /* those, and each separate --metadata-dir */
    unsigned metadata_dir_count;

    struct role_facts roles[CHILD_COUNT];
    bool storage_is_outdated; /* it serves a restore, or was started without a disk that answers again */
    bool storage_is_stuck;    /* it is starting, and one of its disks hangs */
    bool voter_is_stranded;   /* it has lacked the disks that it needs for some time */
    char voter_needs[MACHINE_TEXT_BYTES]; /* why it cannot start; empty if it can, or is not running */
    struct node_id storage_id, gateway_id;

    /* Fetched after the directories were read, so a voter that the view lacks is not merely new. NULL: no leader answered. */
    const struct cluster_view *view;
    struct peer_survey *members; /* asked with the cluster's key; NULL: not in this round. The plan rejects unfit replies */
    struct peer_survey *others;  /* the same with the root keys, which other clusters and empty machines answer too */
};

#endif
