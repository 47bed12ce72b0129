/* machine_file - the record that a machine of `cairn server --cluster` keeps in each of its directories (docs/formats/data-dir.md). */
#ifndef SERVER_DATADIR_MACHINE_FILE_H
#define SERVER_DATADIR_MACHINE_FILE_H

#include "common/base/digest.h"
#include "common/base/env.h"
#include "common/base/scheme.h"
#include "common/secrets/text_file.h"
#include "server/config/machine_list.h"

#include <limits.h>

#define MACHINE_FILE_NAME "machine"
#define MACHINE_FILE_HEAD "# This machine of a Cairn cluster"

#define MACHINE_WISH_BYTES 16
#define MACHINE_PLACES_MAX (2 * SERVER_ALL_DIRS_MAX)

ID_DEFINE(machine_id) /* random, made when a machine founds or joins a cluster */

enum machine_founding { FOUNDING_NONE, FOUNDING_FROM_EMPTY, FOUNDING_FROM_SERVER };

/* Checksums of a directory's path, and of its place in its file system (mount_place.h). They keep the record small. */
struct machine_place {
    uint32_t path, place;
};

/* Zeros: the machine has no record. */
struct machine_record {
    struct cluster_id cluster;
    struct machine_id machine;
    char name[CLUSTER_NAME_BYTES_MAX + 1], zone[CLUSTER_NAME_BYTES_MAX + 1];
    uint64_t serial, epoch;
    enum machine_founding founding;
    bool is_forming, is_alone, is_witness;

    char wish[MACHINE_WISH_BYTES]; /* the scheme option that was last applied */
    struct scheme interim_scheme;  /* chosen for few machines, and again when more have joined */
    unsigned interim_machines;     /* 0: the scheme is final */

    unsigned peer_count, place_count;
    struct server_address peers[MACHINES_MAX];
    struct machine_place places[MACHINE_PLACES_MAX]; /* the oldest first */
    char voter[PATH_MAX];                            /* empty: it has none */

    uint32_t dealt_for;
    struct disk_id key_disk; /* zeros: there is no disk key */
    uint8_t disk_key[SHA256_BYTES];
    uint64_t authority_step;
    char authority[TEXT_FILE_BYTES_MAX], shares[TEXT_FILE_BYTES_MAX]; /* empty: it has none */
};

static inline bool machine_record_exists(const struct machine_record *record)
{
    return !machine_id_is_zero(record->machine);
}

/* NULL: the machine has not used that path. */
const struct machine_place *machine_record_place(const struct machine_record *record, const char *path);
void machine_record_place_set(struct machine_record *record, const char *path, uint32_t place);

/* Errors: CORRUPT, FORMAT, and those of reading; *ret is then undefined. `name` is for messages. */
MUST_CHECK enum errc machine_file_parse(const char *text, const char *name, struct machine_record *ret, struct error *e);
MUST_CHECK enum errc machine_file_read(struct env *env, const char *dir, struct machine_record *ret, struct error *e);
/* The whole file, with a terminator. LIMIT: it does not fit. */
MUST_CHECK enum errc machine_file_print(const struct machine_record *record, char ret_text[TEXT_FILE_BYTES_MAX], struct error *e);

#endif
