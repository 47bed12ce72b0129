/*
 * key_window - the keys between a walk's saved position and its listing. They finish in any order, and are handed in in order.
 *
 * Finished neighbours are merged into one item, so a key that takes hours does not hold up the others. The caller locks.
 */
#ifndef FEATURES_MIGRATION_COPY_KEY_WINDOW_H
#define FEATURES_MIGRATION_COPY_KEY_WINDOW_H

#include "common/base/list.h"
#include "features/jobs/job_feed.h"
#include "features/migration/source/source_list.h"

/* What is known about a key besides its listed versions. */
struct key_evidence {
    bool is_expected;         /* expected_keys.h */
    bool is_object;           /* the second listing has it */
    struct slice object_etag; /* from there */
};

struct window_item {
    struct list node, queue_node;
    struct arena arena; /* of the next three */
    struct slice key;
    struct remote_page history;
    struct key_evidence evidence;
    bool is_finished;
    struct job_findings findings;
    uint64_t moved_bytes;
    struct enc position; /* the last of its keys that a walk can continue from; may be empty */
};

struct key_window {
    struct list items, queue;
    size_t open_bytes;   /* of unfinished items */
    size_t report_bytes; /* of finished ones */
    unsigned busy_count; /* taken and not finished */
};

struct window_item *window_item_create(void);
void window_item_destroy(struct window_item *item);

void key_window_init(struct key_window *window);
void key_window_end(struct key_window *window);
bool key_window_is_full(const struct key_window *window);
/* Once it was full, it is refilled only from here on. */
bool key_window_is_low(const struct key_window *window);
void key_window_add(struct key_window *window, struct window_item *item);
struct window_item *key_window_take(struct key_window *window); /* NULL: none is queued */
/* The item has its findings, and may be freed by this call. */
void key_window_finish(struct key_window *window, struct window_item *item);
/* Moves the finished beginning into the feed, and returns its moved_bytes. */
uint64_t key_window_collect(struct key_window *window, struct job_feed *feed);

#endif
