/*
 * default_things - buckets and users that a start makes where there are none of their names: CAIRN_DEFAULT_BUCKETS (or
 * MINIO_DEFAULT_BUCKETS) and CAIRN_DEFAULT_USERS.
 *
 *   a,b:public        buckets; behind the colon what strangers may do: private (nothing), download, upload, public (both)
 *   ann:SECRET:readonly    users by their access key, and what they may do in all buckets of the operator: a policy, readwrite if none is
 * named
 *
 * The variables are looked at twice: before anything is written, so that what cannot be stops the start, and when they are made.
 * Thread: main.
 */
#ifndef SERVER_CONFIG_DEFAULT_THINGS_H
#define SERVER_CONFIG_DEFAULT_THINGS_H

#include "common/base/error.h"

#include <stdbool.h>
#include <stddef.h>

#define DEFAULT_THINGS_MAX 100 /* of either kind */
#define DEFAULT_POLICY     "readwrite"

enum default_access { DEFAULT_PRIVATE, DEFAULT_DOWNLOAD, DEFAULT_UPLOAD, DEFAULT_PUBLIC };

struct default_bucket {
    const char *name;
    enum default_access access;
};

struct default_user {
    const char *name, *secret, *policy;
};

struct default_things {
    struct default_bucket buckets[DEFAULT_THINGS_MAX];
    unsigned bucket_count;
    struct default_user users[DEFAULT_THINGS_MAX];
    unsigned user_count;
    char *bucket_text, *user_text; /* what the names point into */
    size_t user_text_len;
};

/* INVALID: a name that no bucket or user can have, with that name; never a secret. Gives what default_things_free() takes. */
MUST_CHECK enum errc default_things_read(struct default_things *ret_things, struct error *e);
void default_things_free(struct default_things *things);
bool default_bucket_name_fits(const char *name);

#endif
