/*
 * migration_caller - what a gateway needs from the sources of migrating buckets. features/migration/live implements it.
 *
 * No function blocks, and no callback runs inside one.
 * Thread: an order or a download belongs to its executor.
 */
#ifndef GATEWAY_REQUEST_MIGRATION_CALLER_H
#define GATEWAY_REQUEST_MIGRATION_CALLER_H

#include "common/base/buffer.h"
#include "common/base/env.h"
#include "common/messages/metadata_messages.h"

struct block_cipher;
struct migration_download;

enum migration_work {
    MIGRATION_DESCRIBE, /* answers META_QRY_OBJECT with the source's version, without its data */
    MIGRATION_PULL,     /* copies the key, and then answers META_QRY_OBJECT from the metadata */
    MIGRATION_LIST,     /* answers META_QRY_LIST or META_QRY_LIST_VERSIONS with the rows of both sides */
    MIGRATION_COMMIT,   /* fetches what a command lacked, and proposes it again */
};

/* The order, and what it borrows, must stay unchanged until `done` runs. */
struct migration_order {
    enum migration_work work;
    uint64_t bucket_id;
    struct slice message;    /* the encoded query or command */
    struct slice version_id; /* the text of the query's version */
    bool needs_tags;         /* asks for them even if the source announces none */
    const struct block_cipher *cipher;
    const atomic_bool *is_abandoned; /* the client has left */
    struct executor *executor;
    void (*done)(struct migration_order *order);

    struct error error; /* TIMEOUT: the command may have been applied */
    struct enc reply;   /* encoded as the metadata service would; the caller frees it */
};

/* Copied by open. */
struct migration_range {
    uint64_t bucket_id;
    struct slice key, version_id, etag;
    uint64_t first, length, object_bytes;
    struct executor *executor;
    void (*on_ready)(void *data);
    void *data;
};

struct migration_caller {
    void (*order)(struct migration_caller *caller, struct migration_order *order);
    /* The next four behave like their counterparts in gateway/data/object_reader.h. */
    struct migration_download *(*open)(struct migration_caller *caller, const struct migration_range *range);
    enum errc (*next)(struct migration_download *download, struct slice *ret_bytes, struct buffer **ret_buffer);
    void (*close)(struct migration_download *download);
    const struct error *(*error)(const struct migration_download *download);
    bool (*is_pressed)(struct migration_caller *caller); /* few more downloads fit */
};

/* True for the answer to MIGRATION_DESCRIBE. A stored row always has a seq. */
static inline bool migration_row_is_at_source(const struct meta_row *row)
{
    return row->is_imported && row->seq == 0;
}

#endif
