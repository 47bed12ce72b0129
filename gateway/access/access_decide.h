/*
 * access_decide - may this principal do this action here? The one place that says so.
 *
 * Any Deny refuses. Root may do everything else. Others need: in their own account an Allow of their policies, of the bucket's policy, or a
 * grant to everybody; in another account one of their own policies and one of the bucket's side (policy or ACL); without an account the
 * bucket's side alone. A grant to an account does not reach its users by itself: they have what their policies give them.
 * A bucket policy that names its own account allows it to that account's administrator. One that an earlier release stored
 * (policy_edition.h) allows it to the account's other users too, and not to sessions of roles, guests or outsiders.
 * A snapshot is read-only, and denies what its source denied (snapshot_mark.h).
 * A boundary, a key's policy and a session's policy give nothing, and each has to allow it as well; as on AWS, a bucket policy of his own
 * account that names the very user or session needs none of them.
 *
 * Objects that another account has written belong to it (but for BucketOwnerEnforced): its account and the object's ACL decide who reads
 * them, and no Allow of the bucket's policy does.
 *
 * Pure: what is missing is asked for by the verdict, fetched by the caller, and asked again with it.
 * Source: S3-SURFACE 4.14-4.17, 4.20; AWS "How Amazon S3 authorizes a request for an object operation".
 */
#ifndef GATEWAY_ACCESS_ACCESS_DECIDE_H
#define GATEWAY_ACCESS_ACCESS_DECIDE_H

#include "gateway/access/bucket_access.h"
#include "gateway/access/policy/policy.h"
#include "gateway/access/principal.h"
#include "gateway/s3/documents/s3_acl.h"

enum access_on { ACCESS_ON_SERVICE, ACCESS_ON_BUCKET, ACCESS_ON_OBJECT };

struct access_need {
    const char *action;             /* s3:GetObject */
    enum access_on on;
    const char *denied_with;        /* in a bucket without versions a Deny of this action by its policy refuses, too; NULL: none */
    enum s3_permission bucket_acl;  /* grant of the bucket's ACL that is enough; 0: none is */
    enum s3_permission object_acl;  /* likewise of the object's; its owner decides then. Of an object that isn't there only a Deny is
                                       looked for: the caller asks for access_action_list() besides */
    bool is_policy;                 /* of the bucket's policy itself: no policy shuts root out */
    bool takes_account;             /* never for anonymous users, whatever is granted */
    bool is_of_lock;                /* it is not needed in a bucket without Object Lock */
    bool is_of_acl_header;          /* it is not needed where ACLs are ignored */
    bool is_aws_only;               /* it is not needed with MinIO's rules */
    bool of_upload;                 /* `object` is the upload: who began it may, too */
};

struct access_object {
    bool exists;
    struct slice owner;             /* canonical id */
    struct slice acl;
    bool is_callers_upload; /* begun by this very user or session, and not only by its account */
};

enum access_by {
    ACCESS_UNDECIDED,
    ACCESS_BY_ROOT,
    ACCESS_BY_USER_POLICY,
    ACCESS_BY_BUCKET_POLICY,
    ACCESS_BY_ACL,
    ACCESS_BY_RULE,                 /* none of these: nothing allows it, or a block or ownership forbids it; nothing is there to protect */
};

/* What decided. Its texts live as long as the principal and the bucket's documents. */
struct access_ground {
    enum access_by by;
    bool allows;
    const char *action;
    struct slice policy;            /* the name of a user's */
    size_t statement;               /* from 1; 0: no policy decided */
    struct slice sid;
    const char *why;                /* of a refusal */
};

struct access_question {
    const struct principal *principal;
    struct slice resource;          /* ARN */
    const struct bucket_access *bucket; /* NULL: of the service, or a bucket that is yet to be */
    struct slice bucket_owner;      /* canonical id */
    bool is_versioned;              /* the bucket, or was once */
    bool is_owner_gone;             /* its account is suspended or deleted. A request finds that out only once it is allowed */
    bool is_minio_exact;            /* the store's mode, which counts where there is no bucket */
    bool accepts_charge;            /* x-amz-request-payer */
    const struct access_object *object; /* NULL: not looked up */
    const struct public_access_block *account_block; /* of the bucket owner's account; NULL: not looked up */
    bool (*value)(void *data, struct slice key, struct policy_values *ret); /* as in struct policy_request */
    void *data;
    struct access_ground *ground;   /* set with ALLOWED and DENIED; may be NULL */
    enum policy_assume assume;
    struct policy_budget *budget; /* these two as in struct policy_request */
    size_t lookup_steps;
};

enum access_verdict {
    ACCESS_ALLOWED,
    ACCESS_DENIED,
    ACCESS_ASK_OBJECT,              /* depends on the object: ask again with `object` */
    ACCESS_ASK_ACCOUNT,             /* depends on the account's block: likewise with `account_block` */
};

/* Does the bucket's policy (NULL: no bucket) or one of the principal's name a condition key of these groups (enum policy_want)? */
bool access_wants(const struct principal *principal, const struct bucket_access *bucket, unsigned keys);

/* *ret_why: why it was denied, for the log (static). */
enum access_verdict access_decide(const struct access_question *question, const struct access_need *need, const char **ret_why);

/* For work that another right allows: does a Deny forbid it? Also true where one may have been missed. Asks for no object or block. */
bool access_denies(const struct access_question *question, const struct access_need *need);

/* ---- what is not about buckets ---- */

/* An action of IAM, STS or the admin port. Root may; others need an Allow of their policies within their limits. ret_ground may be NULL. */
bool access_allows(const struct policy_request *request, struct access_ground *ret_ground);
/* Whether one of those policies denies it explicitly. Where two actions permit the same effect, a Deny of either must win. */
bool access_is_denied(const struct policy_request *request);
/* Why the principal can use no admin command, whatever its policies say (static). NULL: they decide. */
const char *access_operator_refusal(const struct principal *principal, bool is_minio_exact);
/*
 * May he, or whom request->provider vouches for, do this to the role (request->resource) of that account? The trust policy has to allow it;
 * unless it names him and he is of that account, his own policies too.
 */
bool access_trusts(const struct policy_request *request, const struct policy *trust, struct slice account);

#endif
