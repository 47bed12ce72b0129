/*
 * machine_users - which versions of objects, and parts of uploads, use any of some extents.
 *
 * Nothing leads from an extent to its objects, so this reads all bodies and part lists of the state machine's map, in one view,
 * while commands go on. For few questions: `cairn fsck` asks it about extents that cannot be read.
 */
#ifndef METADATA_MACHINE_MACHINE_USERS_H
#define METADATA_MACHINE_MACHINE_USERS_H

#include "common/base/error.h"
#include "common/base/kv.h"
#include "common/messages/metadata_messages.h"
#include "metadata/machine/machine_audit.h"

struct machine_user {
    struct slice bucket, key;    /* names; no key: a part of an upload that is not complete */
    struct meta_row row;         /* of the version; seq, nonce, time */
};

struct machine_users {
    const struct extent_id *extents; /* ascending */
    size_t extent_count;
    bool are_twins;                                             /* finds the users of the tiered extents that they stand in for, instead */
    void (*found)(void *data, const struct machine_user *user); /* each version once; borrows until it returns */
    void *data;
};

/* audit: how it is stopped and shows how far it is; nothing is audited. Errors: as of machine_audit(). */
MUST_CHECK enum errc machine_users(struct kv *kv, const struct machine_audit *audit, const struct machine_users *users, struct error *e);

#endif
