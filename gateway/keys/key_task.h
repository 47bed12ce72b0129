/*
 * key_task - an object's key is made and wrapped, unwrapped, or wrapped anew, with whatever the key service has to give for that.
 *
 *   begin -> (the cluster's key: ASKED) -> (that of a KMS: ASKED) -> ended
 *
 * Each begin returns true where the task has ended at once, as with cached keys; else `done` runs later, and until then the task and all
 * that it borrows must stay. A task that has ended may begin again. Thread: its executor.
 */
#ifndef GATEWAY_KEYS_KEY_TASK_H
#define GATEWAY_KEYS_KEY_TASK_H

#include "gateway/keys/key_service.h"
#include "gateway/keys/key_wrap.h"

/* How a key is to be wrapped. All borrowed. */
struct key_choice {
    enum sse_mode mode;
    bool may_stay_plain;         /* nobody has asked for it who would have been refused before META_SEAL_LEVEL */
    bool bucket_key;
    struct slice key_id;
    struct slice context;        /* JSON, the client's or that of an earlier wrap; may be empty */
    const uint8_t *customer_key;
    struct slice owner, bucket, key; /* set by the caller: the canonical id of the bucket's owner, and the object's names */
};

/* What the request asks for (NULL: nothing), else the bucket, else the process (service NULL: nothing). */
struct key_choice key_choose(const struct key_service *service, const struct s3_encryption *asked,
                             const struct s3_bucket_encryption *bucket);
/* A client's context: a JSON object of texts, which may repeat the ARN that S3 adds for this object. */
bool key_context_valid(struct slice context, struct slice bucket, struct slice key);

struct key_task {
    /* set by the owner; the rest is zero at first */
    struct key_service *service;
    struct env *env;
    struct executor *executor;
    struct key_asker asker;
    void (*done)(struct key_task *task);

    /* at its end */
    enum key_status status;      /* DENIED also of a wrong customer's key, DAMAGED of a wrap that does not open */
    const char *message;         /* unless OK */
    struct object_seal seal;     /* its key */
    struct key_wrap wrap;        /* after make and rewrap it borrows the task. Mode NONE after make: the object stays plain */

    struct key_choice choice;    /* mode NONE: it unwraps */
    struct key_call call;
    uint8_t secret[2 * WRAPPING_KEY_BYTES];
    size_t secret_len;
    uint8_t salt[KEY_WRAP_SALT_BYTES];
    struct enc cluster_blob, context, made;
};

/* A new key. choice->mode is not NONE. */
bool key_task_make(struct key_task *task, const struct key_choice *choice);
/* customer_key: with SSE_CUSTOMER. The wrap's bytes are borrowed for as long as task->wrap is used. */
bool key_task_open(struct key_task *task, const struct key_wrap *wrap, const uint8_t *customer_key);
/* After open: the same key, wrapped otherwise. */
bool key_task_rewrap(struct key_task *task, const struct key_choice *choice);
/* Wipes and frees; not while `done` is due. */
void key_task_end(struct key_task *task);

#endif
