/*
 * edge_file - the file of a gateway's cache: a label, and a ring of records with bytes of objects.
 *
 * Nothing in it is synced or trusted: a record counts only if it bears this file's salt, stands at the position that it names, has the key
 * that is asked for and the checksum of all that. Which record is where knows edge_cache.h.
 * Bytes: docs/formats/cache.md.   Thread: any, several at once; every call blocks.
 */
#ifndef GATEWAY_DATA_EDGE_FILE_H
#define GATEWAY_DATA_EDGE_FILE_H

#include "common/base/env.h"
#include "common/base/id.h"

#define EDGE_FILE_NAME "cairn-cache"
#define EDGE_FILE_BYTES_MIN (UINT64_C(16) << 20)
#define EDGE_RECORD_HEAD_BYTES 72

/* Names bytes that never change. The extent alone would, were its id not given twice by a cluster that has been set back. */
struct edge_key {
    uint64_t nonce; /* of the object's version */
    struct extent_id extent;
    uint32_t offset, length; /* in the extent; 1 to CELL_BYTES_MAX */
};

/* A position counts the bytes of the ring for ever, from ring_bytes on: 0 is none. No record crosses the end of a segment. */
struct edge_file {
    struct env *env;
    struct env_file *file;
    uint8_t salt[ID_BYTES]; /* clients never see it, so no object can pass for a record */
    uint64_t segment_bytes, ring_bytes;
};

/*
 * Makes folder and file where they are not there, and locks the file. One that is damaged, or of another size or version, is emptied.
 *
 * bytes   that the file will have at most; EDGE_FILE_BYTES_MIN or more
 * Errors  CONFLICT: it is in use, or another cluster's; else why it cannot be made. Each with a text for the operator.
 */
MUST_CHECK enum errc edge_file_open(struct env *env, const char *folder, struct cluster_id cluster, uint64_t bytes, struct edge_file *ret,
                                    struct error *e);
void edge_file_close(struct edge_file *file);

MUST_CHECK enum errc edge_file_write(const struct edge_file *file, uint64_t position, const struct edge_key *key, const uint8_t *bytes,
                                     struct error *e);
/* False: that record is not there, or not whole; the target then holds anything. */
bool edge_file_read(const struct edge_file *file, uint64_t position, const struct edge_key *key, uint8_t *target);
/* What the record at this place of the ring says of itself; its bytes are not looked at. False: none begins there. */
bool edge_file_peek(const struct edge_file *file, uint64_t place, uint64_t *ret_position, struct edge_key *ret_key);

#endif
