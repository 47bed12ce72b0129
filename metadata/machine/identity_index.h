/*
 * identity_index - what commands and queries of identities share: their revision, and the record that says whether the index is whole.
 *
 * The index is whole while `through` is the revision: a command that knows no terms raises only the latter.
 */
#ifndef METADATA_MACHINE_IDENTITY_INDEX_H
#define METADATA_MACHINE_IDENTITY_INDEX_H

#include "metadata/machine/key.h"
#include "metadata/machine/record.h"

#define IDENTITY_CHANGE_BYTES (8 + META_IDENTITY_TERM_BYTES)

struct identity_index {
    uint64_t through;
    uint64_t since;       /* all changes behind this revision are in `changes` */
    struct slice changes; /* u64 revision and a term each, the oldest first */
};

/* Both take the value of a setting's row; the index borrows it. */
MUST_CHECK enum errc identity_revision_decode(struct slice row, uint64_t *ret_revision);
MUST_CHECK enum errc identity_index_decode(struct slice row, struct identity_index *ret);

void key_identity_term(struct key *key, const uint8_t *term, struct slice name);

#endif
