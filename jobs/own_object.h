/*
 * own_object - the command that stores a file which the store itself has made, as a PUT would: a report, an inventory, a log. Pure.
 */
#ifndef JOBS_OWN_OBJECT_H
#define JOBS_OWN_OBJECT_H

#include "common/base/digest.h"
#include "gateway/data/object_writer.h"

struct job_file {
    uint64_t bucket_id;
    struct slice key;         /* copied, like the type */
    const char *content_type;
    struct slice bytes;
};

/* Zeroed at first; must not move once it is prepared. */
struct own_object {
    struct meta_command put;
    struct enc key, headers;
    char etag[2 * MD5_BYTES + 1];
    uint8_t sum[8];
};

/* All of the command but where the bytes are. */
void own_object_prepare(struct own_object *object, struct env *env, const struct job_file *file);
/* The rest, borrowed from the writer. */
void own_object_written(struct own_object *object, const struct object_writer_result *data);
void own_object_free(struct own_object *object);

#endif
