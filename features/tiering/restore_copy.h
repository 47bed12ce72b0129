/*
 * restore_copy - carries out one restore request, in turns of one extent each.
 *
 *   turn: ASKING -> (the extent has no twin: COPYING -> PUBLISHING) -> COMPLETING -> done
 *
 * Encrypted bytes are copied as they are stored. All progress is in the metadata, so a copy may be dropped between turns.
 * Thread: the executor of its site.
 */
#ifndef FEATURES_TIERING_RESTORE_COPY_H
#define FEATURES_TIERING_RESTORE_COPY_H

#include "features/service/job_call.h"
#include "gateway/data/data_store.h"

enum restore_result {
    RESTORE_DONE,
    RESTORE_MORE, /* it needs another turn */
    RESTORE_GONE, /* the version or its request */
    RESTORE_FAILED,
    RESTORE_DAMAGED,   /* the tier has answered, but not with the stored bytes */
    RESTORE_ABANDONED, /* likewise, a day or more after the request, which is now canceled */
};

struct restore_copy;

/* What the copies of one worker share. */
struct restore_site {
    struct job_caller caller;
    struct data_store *store;
    uint64_t day_ms;
    void (*done)(struct restore_copy *copy, enum restore_result result); /* once for each turn; may destroy the copy */
};

struct restore_copy {
    struct list link; /* the caller's, like the next two */
    void *data;
    uint8_t class_k, class_m, class_medium;

    struct restore_site *site;
    struct meta_restore request; /* without its class */
    bool is_running, is_canceled;
    struct error error; /* of a turn that has failed */
    struct meta_call call;
    struct session_read pin;
    struct extent_id tiered;
    struct object_reader *reader;
    struct object_writer *writer;
    struct slice held; /* what the writer has not taken yet */
    struct buffer *held_buffer;
    uint8_t key[];
};

struct restore_copy *restore_copy_create(struct restore_site *site, const struct meta_restore *request);
void restore_copy_destroy(struct restore_copy *copy); /* between turns */
void restore_copy_turn(struct restore_copy *copy);
/* Ends a running turn without waiting for the tier. `done` may run inside this call. */
void restore_copy_cancel(struct restore_copy *copy);

#endif
