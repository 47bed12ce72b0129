/*
 * supervision - the memory that `cairn server --cluster` shares with one of its role processes (server/supervisor/README.md).
 *
 * The child is the same executable with the same command line, so it parses every option itself, and this layout needs no version.
 * Members that are not atomic are written before the child starts.
 */
#ifndef SERVER_CONFIG_SUPERVISION_H
#define SERVER_CONFIG_SUPERVISION_H

#include "common/base/digest.h"
#include "common/messages/cluster_messages.h"
#include "common/secrets/credentials.h"
#include "server/config/server_options.h"

#include <limits.h>
#include <stdatomic.h>

#define SUPERVISION_VARIABLE    "CAIRN_SUPERVISION_FD"
#define SUPERVISION_TEXT_BYTES  1024
#define SUPERVISION_PEM_BYTES   4096
#define SUPERVISION_TOKEN_BYTES 256

/* The supervisor writes it while the child reads. It has no lock, because either process may be killed. */
struct supervision_text {
    atomic_uint version; /* odd during a write */
    atomic_char bytes[SUPERVISION_TEXT_BYTES];
};

#define SUPERVISION_FOLDERS_MAX (SERVER_ALL_DIRS_MAX + SERVER_METADATA_DIRS_MAX)
#define SUPERVISION_PATH_BYTES  1024

/* A place for a folder of the voter, and what the supervisor last found and decided about it. */
struct supervision_folder {
    char path[SUPERVISION_PATH_BYTES];
    atomic_bool is_present; /* it is this voter's, and can be read */
    atomic_bool is_wanted;  /* it is this voter's or empty, and should be used */
    atomic_bool may_mirror;
    atomic_bool is_released; /* the voter sets this when it has stopped using the folder */
};

struct supervision {
    enum server_command command;
    char name[CLUSTER_NAME_BYTES_MAX + 1], zone[CLUSTER_NAME_BYTES_MAX + 1];
    struct credentials credentials; /* zeros for a storage node */
    char token[SUPERVISION_TOKEN_BYTES];
    char data[PATH_MAX];            /* a voter's; the other roles keep no files */
    uint8_t key_seed[SHA256_BYTES]; /* from which those derive their private key */
    struct server_address listen, advertise, s3_listen, admin_listen, voter_admin;
    struct server_address machine_listed, machine_listen; /* its S3 port as others reach it, and on the interface of its internal ports */
    struct server_address join[SERVER_JOIN_MAX];
    unsigned join_count;
    uint8_t erasure_k, erasure_m; /* of a new cluster */
    bool converts_server, starts_with_zone_rule;
    uint64_t epoch;                                                             /* the machine's */
    char certificate_pem[SUPERVISION_PEM_BYTES], ca_pem[SUPERVISION_PEM_BYTES]; /* of a storage node that only serves a restore */

    atomic_bool is_ready;
    atomic_uint rotations_asked, rotations_done; /* of the master key */
    struct supervision_text waiting;             /* why the cluster has no leader, or empty */
    struct supervision_text difference;          /* a setting in which another machine differs, or empty */
    struct supervision_text other_root_keys;     /* the names of the machines whose root keys differ from this one's, or empty */
    struct supervision_text master_key;          /* the answer to `cairn master-key status` */

    unsigned folder_count; /* only a voter has these, and the next three */
    struct supervision_folder folders[SUPERVISION_FOLDERS_MAX];
    atomic_uint mirrors_wanted;
    struct supervision_text voter_needs; /* the disks without which the voter cannot start, or empty */
    atomic_bool voter_is_stranded;       /* it has lacked them, or has been unable to write, for long enough */

    unsigned dir_count;
    char dirs[SERVER_ALL_DIRS_MAX][PATH_MAX];
    /* --dir-limit and --medium name directories as they were given, and these have been resolved. */
    uint64_t dir_cap_bytes[SERVER_ALL_DIRS_MAX];
    uint8_t dir_media[SERVER_ALL_DIRS_MAX];
};

static inline bool supervision_serves_restore(const struct supervision *supervision)
{
    return supervision != NULL && supervision->certificate_pem[0] != '\0';
}

/* Zeroed memory, and the descriptor that the child inherits. */
MUST_CHECK enum errc supervision_create(struct supervision **ret_supervision, int *ret_fd, struct error *e);
void supervision_destroy(struct supervision *supervision); /* NULL is fine */

/* In any process: *ret_supervision is NULL unless a supervisor has started it. */
MUST_CHECK enum errc supervision_inherit(struct supervision **ret_supervision, struct error *e);
/* Turns the options of `cairn server` into those of the role, and has the process reach its machine's roles locally. Call it once. */
void supervision_apply(struct supervision *supervision, struct server_options *options);

void supervision_text_write(struct supervision_text *shared, const char *text);
void supervision_text_read(struct supervision_text *shared, char ret_text[SUPERVISION_TEXT_BYTES]);

#endif
