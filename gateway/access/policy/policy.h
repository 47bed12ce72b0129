/*
 * policy - bucket and identity policies: JSON text to an immutable document, and what it says about one request.
 *
 * The engine looks at one policy. Whoever has several (the user's own, his groups', the bucket's) asks each and combines the answers: any
 * POLICY_DENY refuses (S3-SURFACE 4.17). Pure: no clock, no look-ups but the caller's callbacks.
 * A parsed policy may be read from any thread. It owns its memory and borrows nothing of the text.
 * Source: S3-SURFACE 4.16, 4.17; AWS "IAM JSON policy elements reference".
 */
#ifndef GATEWAY_ACCESS_POLICY_POLICY_H
#define GATEWAY_ACCESS_POLICY_POLICY_H

#include "common/base/codec.h"
#include "common/base/error.h"
#include "common/base/slice.h"
#include "gateway/access/policy/policy_budget.h"
#include "gateway/access/principal.h"

#include <stdbool.h>
#include <stddef.h>

#define POLICY_TEXT_BYTES_MAX 20480 /* AWS "Bucket policies": 20 KB; identity policies are held to the same */

struct policy;

enum policy_kind {
    POLICY_BUCKET,   /* names principals; every resource lies in the bucket */
    POLICY_IDENTITY, /* belongs to its principal and names none */
    POLICY_TRUST,    /* of a role: names principals, and no resources */
    POLICY_KEY,      /* of a key of the KMS: names principals, and actions of kms: */
};

struct policy_scope {
    enum policy_kind kind;
    struct slice bucket; /* name; of an identity policy empty */
    /*
     * Does the user that the policy names exist? `name` is a canonical id (64 hex digits) or his ARN. NULL: not asked. New policies
     * are checked; one read back from the store isn't: its users may have gone since.
     */
    bool (*principal_exists)(void *data, struct slice name);
    void *data;
    const struct principal *author; /* unless it is NULL or root, only users and roles of its own account have to exist */
    /* A bucket's policy that is to be stored, and is held to today's rules for conditions (S3-SURFACE B22). One read back from the store
     * may have been taken before there were any, and goes on as it did. A new identity policy names no unknown cairn: action. */
    bool is_new;
    /* An identity policy that was given through IAM, where "*" and NotAction allow iam: and kms: actions as well. In others they mean S3
     * and STS, as they did before there was any IAM. cairn: actions are allowed only by what names them. */
    bool star_is_iam;
    struct slice pins; /* name_pin.h. Those of a stored bucket policy are taken from its text */
    bool is_strict; /* policy_edition.h. A stored bucket policy says it by itself */
    bool takes_minio_forms; /* in an identity policy a Principal is ignored, and admin: and kms: actions need no Resource */
    bool is_adapted;        /* minio_policy.h made the text, and has measured the one that it was given */
};

/*
 * Returns  ERRC_OK and a policy for policy_destroy()
 * Errors   INVALID: S3 code MalformedPolicy, with error->text as its message
 */
MUST_CHECK enum errc policy_parse(struct slice text, const struct policy_scope *scope, struct policy **ret, struct error *error);
void policy_destroy(struct policy *policy); /* NULL is fine */

#define POLICY_FLAW_BYTES 240
/* Where a text stops being JSON: "line 3, column 14: unexpected token near '}'". False: it is JSON, or does not begin with a brace. */
bool policy_flaw(struct slice text, char ret_where[POLICY_FLAW_BYTES]);

struct policy_values {
    const struct slice *items; /* they and their bytes stay until policy_evaluate() returns */
    size_t count;
};

/* Which Allow of a policy that names principals counts. A Deny always does. */
enum policy_naming {
    POLICY_NAMES_ANYHOW,
    POLICY_NAMES_HIM,     /* not by his account alone: as anybody, by his ARN or by that of his role */
    POLICY_NAMES_HIS_ARN,
};

/* For reports: what is taken for granted of conditions whose keys do not follow from the principal. */
enum policy_assume {
    POLICY_ASSUME_NOTHING,
    POLICY_ASSUME_BEST,   /* those of an Allow hold, those of a Deny do not */
    POLICY_ASSUME_WORST,  /* the other way round */
};

struct policy_request {
    struct slice action;               /* s3:GetObject */
    struct slice resource;             /* arn:aws:s3:::bucket, arn:aws:s3:::bucket/key; of ListBuckets arn:aws:s3:::* */
    const struct principal *principal; /* never NULL: principal_anonymous() */
    /*
     * The values of a condition key of this request; false: the request does not have it. `key` is spelled as the policy spells it: compare
     * without regard to case. Asked only when a statement that fits otherwise depends on it. The keys that follow from the principal
     * (aws:PrincipalArn, aws:PrincipalAccount, aws:PrincipalType, aws:userid, aws:username, his `keys`) are answered by the engine and
     * never asked.
     */
    bool (*value)(void *data, struct slice key, struct policy_values *ret);
    void *data;
    /* Not empty: the store itself asks, under this name (s3.amazonaws.com), and `principal` is the anonymous one. An Allow counts only
     * where it names the service: what is given to the public depends on blocks that are not asked here. */
    struct slice service;
    /* Not empty: somebody asks whom this provider (its ARN) vouches for. Likewise. */
    struct slice provider;
    enum policy_naming naming;
    enum policy_assume assume;
    bool ignores_public;               /* an Allow for "*" does not count */
    bool is_limit;                     /* the policy gives nothing: its "*" is every action */
    /* Asks whether some resource that begins with `resource` may be denied: a Deny's conditions on the resource are taken to hold. */
    bool is_of_any_resource;
    struct policy_budget *budget;      /* shared by all policies of one authorization; NULL: the call has its own */
    size_t lookup_steps;               /* what `value` costs beyond POLICY_LOOKUP_STEPS, if the caller can send very many keys */
};

enum policy_effect { POLICY_NONE, POLICY_ALLOW, POLICY_DENY };

struct policy_decision {
    enum policy_effect effect;
    size_t statement; /* 1 for the first; 0 when none matched */
    struct slice sid; /* of that statement, borrowed from the policy; often empty */
};

/* The first Deny that matches, else the first Allow that matches, else POLICY_NONE. POLICY_DENY also if the budget is spent. */
struct policy_decision policy_evaluate(const struct policy *policy, const struct policy_request *request);

/* For people who ask what decided; empty until it is given (copied), which is before anybody else has the policy. */
void policy_name_set(struct policy *policy, struct slice name);
struct slice policy_name(const struct policy *policy);

/* Groups of condition keys whose values must be fetched before a decision. */
enum policy_want {
    POLICY_WANTS_EXISTING_TAGS = 1 << 0,
    POLICY_WANTS_OBJECT_TAGS = 1 << 1,
    POLICY_WANTS_LOCK = 1 << 2,
    POLICY_WANTS_LOCATION = 1 << 3,
    POLICY_WANTS_BUCKET_TAGS = 1 << 4,
    POLICY_WANTS_INVENTORY_FIELDS = 1 << 5,
    POLICY_WANTS_ENCRYPTION = 1 << 6,
    POLICY_WANTS_OTHER_HEADERS = 1 << 7,
    POLICY_WANTS_VERSION_ID = 1 << 8,
};

/* Does any condition or variable name a key of one of these groups (enum policy_want)? Takes constant time. */
bool policy_wants(const struct policy *policy, unsigned wants);

bool policy_is_strict(const struct policy *policy); /* policy_edition.h */
bool policy_needs_level_11(const struct policy *policy); /* older programs cannot read it, and would refuse its holders */

/* Public in the sense of "Blocking public access", The meaning of "public": some Allow is not tied to fixed values. */
bool policy_is_public(const struct policy *policy);

bool policy_has_denial(const struct policy *policy); /* NULL has none */

size_t policy_bytes(const struct policy *policy); /* of memory; NULL: 0 */

/* Ready-made identity policies: readwrite, readonly ... as MinIO has them, aws/AmazonS3FullAccess ... as AWS has, cairn/OnCall. */
#define POLICY_CANNED_COUNT 13
/* Everything that a policy can allow. No stored policy has such a name, and no claim or setting of an identity provider can name it. */
#define POLICY_ADMINISTRATOR       "cairn/Administrator"
#define POLICY_ADMINISTRATOR_LEVEL 12
const char *policy_canned(struct slice name); /* NULL: no such name */
const char *policy_canned_name(size_t index);

/* Returns who has this ARN now, without a reference; NULL: nobody. */
typedef const struct principal *policy_principal_find(void *data, struct slice arn);
/* Appends a pin for each user and role that the policy names and that exists. */
void policy_pins_write(const struct policy *policy, policy_principal_find *find, void *data, struct enc *pins);

#endif
