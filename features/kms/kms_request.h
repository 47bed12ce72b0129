/*
 * kms_request - one action of the KMS, in the words of AWS's protocol: for the door on the S3 port, and for admin verbs.
 *
 * Thread: begins on one that may wait for the metadata. It never waits for a key service: then it ends on a thread of that.
 * Source: AWS KMS API Reference.
 */
#ifndef FEATURES_KMS_KMS_REQUEST_H
#define FEATURES_KMS_KMS_REQUEST_H

#include "features/kms/kms_rights.h"
#include "features/kms/kms_use.h"

struct kms_request;

struct kms_action {
    const char *name;
    bool (*run)(struct kms_request *request); /* false: it has set the fault */
    const char *parameters;                   /* all that it heeds, with a space before and behind each. Any other is refused */
    bool is_recorded;                         /* it changes something: a line in the log and the audit */
};

struct kms_request {
    struct kms *kms;
    const struct kms_action *action;
    struct key_asker who;       /* principal NULL: an operator's verb, which no policy is asked about */
    char account[ACCOUNT_NUMBER_BYTES + 1];
    json_t *in;                 /* taken */
    const char *service, *remote_key, *region; /* of CreateKey; only verbs say them. NULL: none */
    void (*done)(struct kms_request *request);

    /* the answer */
    struct kms_fault fault;
    json_t *out;
    uint64_t wait_ms;           /* before it leaves: a change is in force everywhere by then */

    /* the actions' */
    bool has_asked_policies;
    struct kms_fault absence;   /* set when a hidden key is found; it becomes the answer unless request_may() allows that key */
    json_t *tags;               /* that it gives; NULL: none */
    struct kms_use use;         /* started after `run`, if that sets ... */
    void (*used)(struct kms_request *request); /* ... this, which may set both anew */
    struct kms_found target;    /* ReEncrypt */
    struct enc context, target_context, plain, blob;
};

const struct kms_action *kms_action_find(struct slice name); /* NULL: there is none */
bool kms_request_start(struct kms_request *request);         /* true: answered already. Else `done` runs */
void kms_request_end(struct kms_request *request);

/* ---- for actions: each returns false where it has set the fault ---- */

/* *ret stays as it is where none is given; least > 0 demands a text. */
bool request_text(struct kms_request *request, const char *name, size_t least, size_t most, const char **ret);
bool request_number(struct kms_request *request, const char *name, uint32_t least, uint32_t most, uint32_t *ret);
bool request_flag(struct kms_request *request, const char *name, bool *ret);
bool request_word(struct kms_request *request, const char *name, const char *only); /* is not given, or that */

bool request_key_search(struct kms_request *request, const struct kms_search *search, enum kms_how how, struct kms_found *ret);
bool request_key_find(struct kms_request *request, const char *name, enum kms_how how, uint32_t version, struct kms_found *ret,
                      struct slice *ret_alias);
/* action: without "kms:"; NULL: the request's. key NULL: of no key. asker: NULL, or has the context and the alias. */
bool request_may(struct kms_request *request, const char *action, const struct kms_record *key, const struct kms_asker *asker);
json_t *request_time_json(uint64_t wall_ms);

/* A page of the records with this prefix; `row` gives NULL for one that is left out. */
bool request_page(struct kms_request *request, const char *prefix, const char *member,
                  json_t *(*row)(struct kms_request *request, const struct kms_record *record));

extern const struct kms_action kms_key_actions[], kms_alias_actions[], kms_crypto_actions[]; /* each ends with one without a name */

#endif
