/*
 * author - who started work that outlives the request: replication rules, a batch job. The work goes on while its author keeps the rights.
 *
 * A user is remembered by name and id, so that rotating keys stops nothing and a later user of that name inherits nothing. A key with a
 * policy of its own is remembered too. A session is remembered by its token, whose expiry does not count. Conditions see where the original
 * request came from and how it was signed. The stored form is in docs/formats/identities.md.
 * Thread: that of the identity set, which must be one that reads what it lacks (users_view.h).
 */
#ifndef GATEWAY_ACCESS_AUTHOR_H
#define GATEWAY_ACCESS_AUTHOR_H

#include "gateway/access/identity_login.h"
#include "gateway/access/policy/policy.h"
#include "gateway/s3/s3_time.h"

#define AUTHOR_CONTEXT_KEYS 9

struct author_request {
    const struct principal *principal;
    struct slice access_key, token;
    bool (*value)(void *data, struct slice key, struct policy_values *ret); /* as in struct policy_request */
    void *data;
};
/* The permanent access key that asked for this session of a role; else empty. Work ends when its user is deleted or disabled. */
struct slice author_assumer_key(const struct principal *principal);
/* The key that signed, or the one that a console session stands in for. */
struct slice author_access_key(const struct principal *principal, struct slice signing_key);
void author_write(const struct author_request *request, struct enc *out);
/* Also records who has author_assumer_key(), unless that is NULL, so that the work survives a rotation of the key. */
void author_write_assumed(const struct author_request *request, const struct principal *assumer, struct enc *out);

struct author {
    struct principal *principal; /* NULL: deleted, disabled, suspended or revoked */
    const char *arn;             /* as it was then */

    struct json_t *stored;
    struct slice context[AUTHOR_CONTEXT_KEYS];
    struct slice time, epoch, region;
    char time_text[S3_TIME_ISO_BYTES], epoch_text[sizeof("18446744073709551615")];
};

/* The author borrows `region`, outlives the set, and must not be moved. Any thread may read it. */
void author_open(struct author *author, struct slice stored, struct identity_set *set, struct slice region, uint64_t wall_ms);
void author_close(struct author *author); /* one that is all zero is fine */
/* For policy_request.value, with the author as `data`. */
bool author_value(void *data, struct slice key, struct policy_values *ret);

#endif
