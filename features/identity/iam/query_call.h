/*
 * query_call - one call of AWS's Query protocol, as IAM and STS speak it (S3-SURFACE 6): its parameters, who may, and the answer.
 *
 * An action runs on a thread that may wait. It returns true and has written the members of its result to `out`, or false and has set the
 * error. Functions here that return false have set it. Memory: texts live in the call's arena, until it is answered.
 */
#ifndef FEATURES_IDENTITY_IAM_QUERY_CALL_H
#define FEATURES_IDENTITY_IAM_QUERY_CALL_H

#include "gateway/access/access_decide.h"
#include "gateway/s3/s3_request.h"

#include <stdatomic.h>

#define QUERY_MESSAGE_BYTES 1024

struct http_request;
struct identity_set;
struct query_call;
struct query_values;
struct service_context;

/* Each has threads of its own: who waits for a provider holds up nobody who needs none. */
enum query_lane { QUERY_LANE_IAM, QUERY_LANE_STS, QUERY_LANE_PROVIDERS, QUERY_LANE_KMS, QUERY_LANE_REPORTS, QUERY_LANES };

enum query_flag {
    QUERY_UNSIGNED = 1,        /* it brings its own proof, and has no principal */
    QUERY_NO_RESULT = 2,       /* its answer has no Result element */
    QUERY_RECORDED = 4,        /* it changes something, or gives keys: a line in the log and the audit */
    QUERY_ENDS_ITSELF = 8,     /* it calls `end`, before it returns or later and from any thread */
    QUERY_NEEDS_NO_RIGHT = 16, /* every caller with valid keys may */
    QUERY_QUEUES = 32,         /* it waits for a rate limit, instead of being refused */
    QUERY_UNRATED = 64,        /* it takes access away, which no rate limit may hold up */
};

/* Only the tag keys of resources, which are policies and providers, are case-sensitive. */
enum query_tags_of { QUERY_TAGS_OF_PRINCIPAL, QUERY_TAGS_OF_SESSION, QUERY_TAGS_OF_RESOURCE };

struct query_action {
    const char *name;
    bool (*run)(struct query_call *call);
    const char *parameters; /* all that it heeds, with a space between; of a list its name. Any other is refused */
    unsigned flags;
};

struct query_service {
    const char *name, *version, *xmlns;
    const struct query_action *(*find)(struct slice action); /* NULL: there is none */
    /* Of one that does not answer in XML; else NULL. */
    const char *content_type;
    void (*answer_write)(const struct query_call *call, const char *id, struct enc *out);
    /* How many objects or buckets the call names for a lookup, each of which counts as a request. NULL: no action does. */
    size_t (*item_count)(const struct query_call *call);
};

struct query_call {
    struct service_context *process;
    const struct http_request *http;  /* not to be answered */
    const struct query_service *service;
    const struct query_action *action;
    struct arena arena;
    struct s3_param *params;          /* of the query and of the body; each value is UTF-8 without NUL, and ends with one */
    size_t param_count;
    struct principal *principal;      /* NULL: QUERY_UNSIGNED */
    struct slice access_key;
    uint64_t now_ms;
    struct enc context;               /* condition keys, as pairs of text_list.h */
    const struct query_values *values; /* those of them that policies have asked for */
    bool has_asked_policies;           /* without it an action cannot succeed */
    void (*end)(struct query_call *call);
    atomic_bool client_is_gone; /* written by the request's loop */

    struct enc out;
    uint64_t wait_ms;                 /* before the answer leaves: a change is in force at every gateway by then */
    struct slice given;               /* for the record: whom keys were given to */
    struct slice tried_person;        /* the DN whose password was tried */
    unsigned status;
    const char *code;
    char message[QUERY_MESSAGE_BYTES];
};

/* Sets the error, unless one is set. Returns false. code: static */
__attribute__((format(printf, 4, 5))) bool query_fail(struct query_call *call, unsigned status, const char *code, const char *format, ...);
/* 503: the metadata do not answer. Takes the place of any other. */
bool query_fail_unavailable(struct query_call *call, const struct error *story);

/* For work that changes nothing. False: the client has closed its connection. */
bool query_has_client(struct query_call *call);

/* ---- parameters ---- */

const char *query_text(const struct query_call *call, const char *name); /* NULL: not given */
/* NAME.member.N, or with a field NAME.member.N.FIELD; N from 1. */
const char *query_member(const struct query_call *call, const char *name, size_t number, const char *field);
/* How many members the list has. More than `most`, or a gap in their numbers: ValidationError. */
bool query_member_count(struct query_call *call, const char *name, size_t most, size_t *ret_count);
/* Of `least` to `most` characters; `others`: all that it may have besides letters and digits (NULL: any). least 0: it may be left out. */
bool query_text_check(struct query_call *call, const char *name, size_t least, size_t most, const char *others, const char **ret_text);
/* *number stays as it is where none is given. */
bool query_number(struct query_call *call, const char *name, uint32_t least, uint32_t most, uint32_t *number);
/* Tags.member.N.Key and .Value as pairs, no two alike but for case. They become aws:RequestTag/KEY and aws:TagKeys as well. */
bool query_tags(struct query_call *call, enum query_tags_of holder, struct slice *ret_pairs);
/* The one of these pairs that is called so, in any case of letters. */
bool query_tag_find(struct slice pairs, struct slice wanted, struct slice *ret_name, struct slice *ret_value);
/* A copy in the call's arena, which holds whatever a request and some records can make; the encoder is freed. */
struct slice query_keep(struct query_call *call, struct enc *bytes);

/* ---- who may ---- */

void query_context_begin(struct query_call *call); /* adds the keys that every call has: its client, time and region */
void query_context_add(struct query_call *call, const char *prefix, struct slice name, struct slice value); /* a key may have several */
/* With the call's condition keys and its principal, the anonymous one where it has none. */
struct policy_request query_request(struct query_call *call, const char *action, struct slice resource);
bool query_deny(struct query_call *call, const char *action, struct slice resource, const char *why); /* AccessDenied */
/* May the caller do this ("iam:CreateUser") by his own policies? */
bool query_authorize(struct query_call *call, const char *action, struct slice resource);

/* Opens a view of the identities (features/identity/store/users_view.h) around `run`; what that decided counts only if all could be
 * read. */
bool query_with_identities(struct query_call *call, bool (*run)(struct query_call *call, struct identity_set *set));

/* A required parameter that has the form of an ARN. */
bool query_arn(struct query_call *call, const char *name, const char **ret_arn);
bool query_tag_keys_equal(enum query_tags_of holder, struct slice a, struct slice b);

#endif
