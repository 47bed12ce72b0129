/*
 * own_object - the command that stores a file which the store itself has made, as a PUT would: a report, an inventory, a log.
 *
 *   prepare -> seal (the owner: LOOKED FOR -> its key: MADE) -> the caller writes -> written
 *
 * A key of a KMS is used with the rights of an account's owner, never with the store's own: else anybody could have it write under any
 * key by naming that as his bucket's default. The ETag is an MD5 in every mode, for an inventory's manifest has that of each file.
 * Thread: the executor of its own_keys.
 */
#ifndef FEATURES_JOBS_OWN_OBJECT_H
#define FEATURES_JOBS_OWN_OBJECT_H

#include "common/base/digest.h"
#include "gateway/data/object_writer.h"
#include "gateway/keys/key_task.h"

#define OWN_ENCRYPTION_UNREADABLE "the encryption configuration of the bucket cannot be read: put it again"

struct job_file {
    uint64_t bucket_id;
    struct slice key;         /* copied, like the type */
    const char *content_type;
    struct slice bytes;
    enum sse_mode mode;       /* NONE: as its bucket wants it, by the rights of that one's owner */
    struct slice key_id;      /* with a mode; borrowed, like the next */
    struct slice key_user;    /* the canonical id of the account that sends it, whose rights count for that; empty: the store */
};

struct own_keys {
    struct key_service *service;
    struct account_source accounts;
    struct env *env;
    struct executor *executor;
};

/* Zeroed at first; must not move once it is prepared. */
struct own_object {
    struct meta_command put;
    struct enc key, headers;
    char etag[2 * MD5_BYTES + 1];
    uint8_t sum[8];

    /* after own_object_seal() */
    enum key_status status;
    const char *message;      /* unless OK */

    struct job_file file;
    struct arena arena;
    struct own_keys keys;
    struct key_choice choice;
    struct slice key_user, bucket_owner;
    struct principal *user;
    struct task looked;       /* for the user */
    enum errc look_status;
    struct key_task task;
    void (*done)(void *data);
    void *data;
};

/* The encryption among these documents; the key's id in the arena. False: it cannot be read. */
MUST_CHECK bool own_bucket_encryption(const struct meta_documents_reply *reply, struct arena *arena, struct s3_bucket_encryption *ret);
/* Where the bytes of a put are, borrowed from the writer. */
void own_put_written(struct meta_object_put *put, const struct object_writer_result *data);

/* All of the command but its envelope, and where the bytes are. */
void own_object_prepare(struct own_object *object, struct env *env, const struct job_file *file);
/* Its envelope, if it is to have one. bucket: with its encryption; borrowed until done(), which runs now or later. */
void own_object_seal(struct own_object *object, const struct own_keys *keys, const struct meta_documents_reply *bucket,
                     void (*done)(void *data), void *data);
/* For the writer; NULL: it stays plain. */
const struct object_key *own_object_key(const struct own_object *object);
/* The rest. */
void own_object_written(struct own_object *object, const struct object_writer_result *data);
/* Wipes its key; it is as if zeroed. */
void own_object_free(struct own_object *object);

/* The query must have asked for META_DOC_SNAPSHOT, as must that for own_object_seal(). */
bool own_bucket_is_read_only(const struct meta_documents_reply *reply);

#endif
