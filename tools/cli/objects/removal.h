/*
 * removal - collects the keys or versions to delete, and then deletes exactly those.
 *
 * The list is kept in a temporary file, so its length costs no memory, and keys that appear while the user decides are not deleted.
 */
#ifndef TOOLS_CLI_OBJECTS_REMOVAL_H
#define TOOLS_CLI_OBJECTS_REMOVAL_H

#include "tools/cli/objects/object_listing.h"

#include <stdio.h>

struct removal_key {
    const char *bucket, *key, *version_id; /* the last may be empty */
};

struct removal {
    const struct object_url *url; /* whose bucket the next keys are in */
    bool has_versions;
    FILE *list; /* bucket, key and version ID, each terminated; NULL while it is empty */
    uint64_t listed_count, listed_bytes;
    uint64_t removed_count, failed_count;
    uint64_t marked_count; /* of the removed objects, those that a new delete marker hides */
};

/* A visitor for object_listing, whose data is the removal. */
MUST_CHECK enum errc removal_add(void *data, const struct listed_entry *entry, struct error *e);
/* "3 objects (1.2 MiB)". The caller frees it. */
char *removal_describe(const struct removal *removal);
/* Reports each key that the server refuses, goes on with the others, and then fails. */
MUST_CHECK enum errc removal_run(struct removal *removal, struct s3_session *session, struct error *e);
/* Deletes one key without a list, and counts it. */
MUST_CHECK enum errc removal_run_one(struct removal *removal, struct s3_session *session, const struct removal_key *key, struct error *e);
void removal_done(struct removal *removal);

#endif
