/* export_source - chooses and loads the metadata of a stopped store, by the rules of `cairn recovery restore`. Thread: main; blocks. */
#ifndef SERVER_EXPORT_EXPORT_SOURCE_H
#define SERVER_EXPORT_EXPORT_SOURCE_H

#include "metadata/voter/stopped_voter.h"
#include "server/export/stopped_store.h"
#include "server/recovery/restore_sources.h"

#define EXPORT_VOTERS_MAX 32

struct export_voter {
    struct node_id node;
    struct stopped_voter stopped;
};

/* Zeroed at first. */
struct export_source {
    struct restore_session session; /* its `machine` is the loaded metadata */
    struct restore_sources sources; /* begins with `voters`, in their order */
    struct export_voter voters[EXPORT_VOTERS_MAX];
    unsigned voter_count;
};

/* Prints the copies of the metadata, and which of them it takes. */
MUST_CHECK enum errc export_source_load(struct export_source *source, const struct command_call *call, struct stopped_store *store,
                                        const char *scratch, struct error *e);
void export_source_close(struct export_source *source);

#endif
