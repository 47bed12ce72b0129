/*
 * access_check - every request's way through access_decide(): fetches what a decision needs, and no more.
 *
 *   documents of the bucket (cached by revision) -> each need of the operation: decided
 *                                                     | depends on the object -> ASKED -> again
 *                                                     | depends on the account's public access block -> ASKED -> again
 *
 * dispatch.c sends every operation through access_operation() before its handler. GetObject and HeadObject, which have a single query,
 * come here with its answer, before a byte goes out. Whoever finds a further resource in a request (the source of a copy, each key of
 * DeleteObjects) asks with a check of its own. No 2xx leaves without a decision (gate.c asserts it).
 *
 * Thread: the request's loop.  Memory: checks live in the request's arenas; what they refer to is released with the request.
 */
#ifndef GATEWAY_REQUEST_ACCESS_ACCESS_CHECK_H
#define GATEWAY_REQUEST_ACCESS_ACCESS_CHECK_H

#include "common/messages/metadata_messages.h"
#include "gateway/access/access_actions.h"
#include "gateway/access/bucket_access.h"

struct request;

/* Details of an answer that need a right of their own. */
enum access_extra { ACCESS_SEE_TAG_COUNT, ACCESS_SEE_RETENTION, ACCESS_SEE_LEGAL_HOLD, ACCESS_SEE_ABSENCE, ACCESS_EXTRAS };
enum access_extra_state { ACCESS_EXTRA_UNDECIDED, ACCESS_EXTRA_ALLOWED, ACCESS_EXTRA_DENIED };

/* Written by access_need.c. */
struct access_decision {
    struct access_need need;
    enum access_verdict verdict;
    struct access_ground ground;
    bool is_ready; /* a worker has made it, and it has not been handed out */
};

struct access_check {
    /* what is asked about */
    struct meta_bucket bucket;      /* id 0: the service, or a bucket that is yet to be */
    struct slice bucket_name, key;
    struct slice version_id;        /* as text; empty: the current one */
    struct slice entry_etag;        /* DeleteObjects: that must match; empty: none */
    struct access_need needs[ACCESS_NEEDS_MAX + 1];
    size_t need_count;

    /* what was found */
    bool has_object;
    struct access_object object;
    struct meta_row row;            /* of the object, where it exists */
    struct meta_attributes attributes; /* of the object */
    const struct bucket_access *documents; /* stay until the request ends; NULL without a bucket */
    bool has_account_block;
    struct public_access_block account_block;
    bool has_upload_seal;           /* of a part or a complete, where a condition asks for encryption: what its upload has */
    enum sse_mode upload_mode;
    struct slice upload_key_arn;
    const struct meta_object_reply *moved; /* of a rename, once its source is known; the three above are that object's then */
    bool knows_copied_tags;                /* access_copy() */

    bool is_one_of_many;            /* set by the caller: where metadata fail, the request goes on, with the reason in `failed` */
    enum s3_error failed;
    enum errc status;               /* of the question that failed; OK: it was answered */
    bool allowed;                   /* the answer */
    const char *why;                /* not allowed: static, for the log */
    struct access_ground ground;    /* of the need that was refused, else of the first one that something allowed */

    /* its own */
    size_t at;                      /* of needs */
    enum access_extra extra_at;
    enum access_extra_state extras[ACCESS_EXTRAS];
    struct access_decision decision;
    struct policy_budget budget;    /* of all needs together */
    bool reads_as_minio;            /* during the second of two decisions */
    const struct access_need *deciding; /* what conditions are asked about; NULL between decisions */
    struct request *request;
    void (*next)(struct request *r);
};

/* What a body says that conditions may ask for. */
struct access_document {
    const struct meta_attributes *attributes; /* tags, retention, legal hold; NULL: none */
    struct slice location;          /* LocationConstraint */
    struct policy_values fields;    /* OptionalFields of an inventory */
    const struct s3_tag *tags;      /* for a bucket: of CreateBucket and TagResource */
    size_t tag_count;
};

/* Keeps documents for as long as the request. */
struct access_held {
    struct bucket_access *access;
    struct access_held *older;
};

/* `next` runs, now or later, when check->allowed is known; a failure of metadata is answered in here (but see is_one_of_many). One check of
 * a request at a time. */
void access_check_run(struct request *r, struct access_check *check, void (*next)(struct request *r));
/* What a query has found, for a check that runs after it: bucket, row and attributes. */
void access_check_found(struct access_check *check, const struct meta_object_reply *reply);

/* x-amz-expected-bucket-owner, or its like for the source of a copy, against the owner's canonical id. AccessDenied,
 * InvalidBucketOwnerAWSAccountID. */
MUST_CHECK enum s3_error access_expected_owner(struct request *r, const char *header, struct slice owner);

/* The operation, on r->bucket where it has one. What is not allowed is answered: 403. The check is r->access. */
void access_operation(struct request *r, void (*next)(struct request *r));
/* After a body, which can take its time: where the operation was allowed for what was at the key, or was not, it is decided anew. */
void access_again(struct request *r, void (*next)(struct request *r));
/*
 * Before a change that a document in the body asks for. Where a condition depends on the document, access_operation() has let the request
 * pass without a decision, which comes now; where it depended on the object, it is decided anew, as by access_again().
 */
void access_document(struct request *r, const struct access_document *document, void (*next)(struct request *r));
/*
 * Authorizes the destination of a rename for the object that moves there, as a PUT of such an object would be. If a condition depends on
 * that object, access_operation() has let the request pass without a decision. Borrows `moved`.
 */
void access_move(struct request *r, const struct meta_object_reply *moved, void (*next)(struct request *r));
/* Authorizes the destination of a copy for the tags that it takes from its source. Until then the decision is provisional. */
void access_copy(struct request *r, struct slice tags, void (*next)(struct request *r));
/* All of that for a handler that has asked for bucket and object at once; sets r->bucket. A missing bucket is answered in here, and so is
 * another owner than x-amz-expected-bucket-owner. */
void access_object_read(struct request *r, const struct meta_object_reply *reply, void (*next)(struct request *r));
/* For the request's record, before a 403 with words of the caller's. */
void access_refusal_note(struct request *r, const struct access_check *check);
/* Answers 403. */
void access_refuse(struct request *r, const struct access_check *check);

/* After access_operation: may the caller be told that a key is missing? */
bool access_may_list(struct request *r);
bool access_may_see(struct request *r, enum access_extra extra);
/* After the operation was allowed on an object: this action on it as well? */
bool access_may_also(struct request *r, const char *action);

/* The block of the bucket and of its owner's account, together; `next` finds it as r->access.account_block, has_account_block set. */
void access_block_ask(struct request *r, void (*next)(struct request *r));

/* The bucket is requester-pays, and the caller has agreed to that. */
bool access_charges(const struct request *r);

/* For access_renewal.h: would the operation on the bucket be allowed now, with these instead of what it was allowed with? */
bool access_would_allow(struct request *r, struct principal *principal, const struct bucket_access *documents,
                        const struct public_access_block *account_block);
/* Neither root nor of the bucket's account. */
bool access_is_foreign(const struct principal *principal, struct slice bucket_owner);

void access_done(struct request *r); /* with the request */

/* Setting that holds an account's public access block. */
struct slice access_block_setting(struct arena *arena, struct slice canonical_id);
/* The documents of a bucket that a decision needs, or an answer, and the answer to that question. */
#define ACCESS_DOCUMENTS                                                                                                                   \
    (META_DOC_BIT(META_DOC_POLICY) | META_DOC_BIT(META_DOC_ACL) | META_DOC_BIT(META_DOC_OWNERSHIP) |                                       \
     META_DOC_BIT(META_DOC_PUBLIC_ACCESS) | META_DOC_BIT(META_DOC_REQUEST_PAYMENT) | META_DOC_BIT(META_DOC_LIFECYCLE) |                    \
     META_DOC_BIT(META_DOC_TAGGING) | META_DOC_BIT(META_DOC_ABAC) | META_DOC_BIT(META_DOC_ENCRYPTION) | META_DOC_BIT(META_DOC_SNAPSHOT))
struct bucket_documents access_documents(const struct meta_documents_reply *reply);

/* access_values.c: condition keys of S3-SURFACE 4.17 but those of the principal; data: struct access_check. */
bool access_value(void *data, struct slice key, struct policy_values *ret);
/* Afterwards access_value() writes only to r->values, and so may run on another thread. */
void access_values_prepare(struct access_check *check);
bool access_copies_tags(const struct request *r);
/* From now on s3:RequestObjectTag... stands for these tags (meta_pairs): those that a copy or a rename takes along. */
void access_tags_set(struct request *r, struct slice tags);

#endif
