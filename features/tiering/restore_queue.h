/*
 * restore_queue - decides whose restore has the next turn, and whether there is room for it.
 *
 * There is one queue for each bucket and class with restores. Accounts take turns, and so do the queues of one account. Each class has
 * its own slots, so a tier that hangs holds up no other. No I/O; thread: the caller's.
 */
#ifndef FEATURES_TIERING_RESTORE_QUEUE_H
#define FEATURES_TIERING_RESTORE_QUEUE_H

#include "common/base/list.h"
#include "common/base/storage_class.h"
#include "common/messages/metadata_messages.h"

#define RESTORE_CLASS_SLOTS 4

struct restore_queue {
    struct list link;
    uint64_t bucket_id;
    char class_name[STORAGE_CLASS_NAME_BYTES_MAX + 1];
    uint64_t pending_count, restored_bytes; /* as of the last survey, and what was completed since */
    bool is_listed;                         /* by the survey in progress */
    uint64_t turn, account_turn;            /* the latest of this queue, and of any queue of its account */

    bool is_described; /* the next three are set */
    char bucket[BUCKET_NAME_BYTES_MAX + 1];
    uint64_t account; /* a hash of the owner's id */
    uint8_t class_k, class_m, class_medium;

    struct list copies; /* those that have begun: struct restore_copy */
    unsigned copy_count, running_count;
    uint64_t copy_bytes; /* the sizes of their versions */

    /* A pass offers each pending request once, in the order of keys. */
    struct enc after_key;
    uint64_t after_seq;
    uint64_t paused_until_ns; /* until then no further copy begins */
    unsigned failure_count;   /* since the last success */
    bool lacks_space, pass_lacks_space;
};

struct restore_queues {
    struct list all;
    uint64_t turn;
};

/* A survey notes each row, and then sweeps. That removes the other queues, once they have no copies. */
struct restore_queue *restore_queues_note(struct restore_queues *queues, const struct meta_tier_usage *usage);
void restore_queues_sweep(struct restore_queues *queues);

/* Gives the next turn to a queue that can continue or begin a copy. NULL: there is none. */
struct restore_queue *restore_queues_next(struct restore_queues *queues, uint64_t now_ns);
/*
 * Whether the queue may begin a copy of `size` bytes, given the free bytes of its medium. Afterwards, as much space must be free as the
 * account's copies take, and a third of what all copies take. So restores cannot fill the disks, and one account leaves room for others.
 */
bool restore_queues_have_room(const struct restore_queues *queues, const struct restore_queue *queue, uint64_t size, uint64_t free_bytes);

#endif
