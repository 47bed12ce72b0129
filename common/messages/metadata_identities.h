/*
 * metadata_identities - records of users, roles and the like in the metadata, and the index that finds them (docs/formats/identities.md).
 *
 * Records are sealed and opaque here. Whoever writes one names its terms: hashes of what it is looked for by. The first is that of its
 * name.
 */
#ifndef COMMON_MESSAGES_METADATA_IDENTITIES_H
#define COMMON_MESSAGES_METADATA_IDENTITIES_H

#include "common/base/slice.h"

#include <stdbool.h>
#include <stdint.h>

#define META_IDENTITY_LEVEL 9
#define META_IDENTITY_NAME_BYTES_MAX 256
#define META_IDENTITY_TERM_BYTES 16
#define META_IDENTITY_TERMS_MAX 64        /* of one record */
#define META_IDENTITY_FIND_MAX 256        /* terms of one query */
#define META_IDENTITY_CHANGES_KEPT 256    /* who is further behind is told that everything may have changed */
#define META_SETTING_IDENTITIES "identities"           /* `uint`, absent: 0. The revision of all records: each change raises it */
#define META_SETTING_IDENTITY_INDEX "identity-index"   /* the machine's own */

/* `access_key` names the record (user/NAME, ...). With `check`: STALE unless the revision is `revision`. Result `value`: the new one, from
 * level 2 on. It knows no terms: the index is not whole after it. */
struct meta_identity_put { struct slice access_key; struct slice record; bool remove; bool check; uint64_t revision; };

enum meta_identity_step {
    META_IDENTITY_PUT,
    META_IDENTITY_REMOVE,
    META_IDENTITY_INDEX,   /* the terms of a record that is there. The revision stays */
    META_IDENTITY_INDEXED, /* every record has its terms. Likewise */
};

/* The same with terms. `replaces`: the name of a record that goes in the same step; empty: none. */
struct meta_identity_set {
    uint8_t step;
    struct slice name, record, replaces;
    uint32_t term_count;
    struct slice terms;
    bool check;
    uint64_t revision;
};

struct meta_identity { struct slice access_key; struct slice record; };
struct meta_identities_reply { uint32_t count; struct meta_identity *identities; };

/* All of one revision. Unless `is_indexed`, only that is said. */
struct meta_identity_find_reply {
    uint64_t revision;
    bool is_indexed;
    bool all_changed;
    uint32_t changed_count;
    struct slice changed;          /* the first terms of the records that were written or removed behind the revision that was named */
    uint32_t answered;             /* so many of the terms, from the first on: a record that has one of them is among `found` */
    struct meta_identities_reply found;
};

#endif
