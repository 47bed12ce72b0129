/*
 * row_list - rows in memory, ordered by key: a skip list that only grows and is freed whole.
 *
 * Thread: one at a time while it changes, and any number of readers afterwards.
 */
#ifndef METADATA_MACHINE_ROW_LIST_H
#define METADATA_MACHINE_ROW_LIST_H

#include "common/base/arena.h"

#define ROW_LIST_LEVELS 10 /* each has a quarter of the rows of the one below */

struct listed_row {
    struct slice key, value;
    bool is_absent;            /* the key was deleted, or was looked up and not found */
    struct listed_row *next[]; /* next[0] has the next key */
};

struct row_list {
    struct arena arena;
    uint64_t random;
    struct listed_row *first[ROW_LIST_LEVELS];
};

void row_list_init(struct row_list *list);
void row_list_done(struct row_list *list);

/* Adds or replaces a row; a NULL value marks it as absent. Key and value are borrowed, usually from the list's arena. */
void row_list_put(struct row_list *list, struct slice key, const struct slice *value);

const struct listed_row *row_list_seek(const struct row_list *list, struct slice key); /* the first at or after it, or NULL */
const struct listed_row *row_list_find(const struct row_list *list, struct slice key); /* or NULL */

#endif
