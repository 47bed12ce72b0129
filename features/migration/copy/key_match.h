/*
 * key_match - pairs the versions that the source lists for a key with the rows and traces that are here.
 */
#ifndef FEATURES_MIGRATION_COPY_KEY_MATCH_H
#define FEATURES_MIGRATION_COPY_KEY_MATCH_H

#include "features/migration/copy/copy_lane.h"

struct version_match {
    const struct remote_entry *entry;
    const char *refusal; /* why Cairn cannot hold it; NULL: it can */
    struct meta_import import;
    uint8_t probe;              /* enum meta_probe_state */
    const struct meta_row *row; /* the one here with its id; NULL: none */
};

struct local_row {
    struct meta_row row;
    bool is_matched;
};

/* The caller sets the first two, and zeroes the rest. */
struct key_match {
    struct slice key;
    struct remote_page history;

    bool must_list;                 /* the history is to be fetched again */
    bool is_listed;                 /* it was fetched for this key alone */
    struct version_match *versions; /* one for each entry of the history */
    struct local_row *rows;
    size_t row_count;
    bool has_arrived;
    struct enc row_list;
    struct arena arena, history_arena;
};

/* A lane_step for a struct key_match. It may be repeated. */
MUST_CHECK enum errc key_match_load(struct copy_lane *lane, void *data);
void key_match_end(struct key_match *match);

/* It has a copy here. That of a null version counts only until the source overwrites it. */
bool version_match_is_copied(const struct version_match *version);
/* It was deleted or overwritten through Cairn. */
static inline bool version_match_is_superseded(const struct version_match *version)
{
    return (version->probe & META_PROBE_REMOVED) != 0 || (version->row != NULL && !version->row->is_imported);
}

#endif
