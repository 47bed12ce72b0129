/*
 * log_reader - reads committed entries from a log or its archive, while other threads append to it and trim it.
 *
 * It keeps one segment open and remembers where its records begin, so going on and going back are both cheap. Calls block.
 */
#ifndef METADATA_LOG_LOG_READER_H
#define METADATA_LOG_LOG_READER_H

#include "metadata/log/mirror.h"

/* Zeroed at first. */
struct log_reader {
    struct env *env;
    struct env_file *file;
    uint32_t mark;
    uint64_t first_index;
    uint32_t *offsets; /* of the segment's first `count` records */
    size_t count, capacity;
};

/* The entry borrows its data, which is appended to `ret_data`. False: it is missing or damaged. */
bool log_reader_read(struct log_reader *reader, const struct mirror *mirror, uint64_t index, struct raft_core_entry *ret_entry,
                     struct enc *ret_data);
void log_reader_close(struct log_reader *reader); /* it may be used again */

#endif
