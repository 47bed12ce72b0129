/*
 * target_kind - what one kind of target does: an adapter to the client library of its protocol.
 *
 * Its functions block, each for the target's timeout at most, on a thread that is the target's alone. A link is closed after any error.
 */
#ifndef FEATURES_REMOTE_TARGETS_TARGET_KIND_H
#define FEATURES_REMOTE_TARGETS_TARGET_KIND_H

#include "features/remote/targets/target_config.h"

#define TARGET_RUN_MAX 256

struct target_message {
    const char *id;     /* the same in each repeat, and in no other message */
    const char *event;  /* "ObjectCreated:Put" */
    const char *bucket;
    struct slice key;   /* terminated, like the next; empty in a test */
    struct slice body;
};

struct target_setting {
    const char *name;   /* NULL: the end */
    const char *values; /* "on|off"; "#": a number from 1 on; NULL: any text */
    bool is_needed;
};

struct target_kind {
    const char *name;
    const char *refusal;                   /* this build leaves the kind out, and sets nothing below; otherwise NULL */
    const char *schemes;                   /* of its URLs: "http|https" */
    const char *example;
    bool needs_path;
    const struct target_setting *settings; /* besides format and timeout */
    unsigned tries;                        /* of a message that it refuses, before that is passed over; 0: for ever */
    bool is_never_greeted;
    bool refuses_whole_runs;               /* its INVALID may be caused by any message that it has not taken */
    uint32_t idle_ms_max;                  /* a link that was not used for so long is made anew; 0: it keeps */

    /* What the table of settings cannot say. INVALID, with a text for the operator. May be NULL. */
    enum errc (*check)(const struct target_config *config, struct error *e);
    /* The config outlives the link. */
    enum errc (*open)(const struct target_config *config, void **ret_link, struct error *e);
    /*
     * A run has no key twice, so its messages may travel in any order. OK: the other side has made all of them its own.
     * ret_taken  so many from the first on it has, where it has not all; 0 at the call
     * Errors     INVALID it answered the next one, and said no; any other: it is away, or something is wrong with every message
     */
    enum errc (*send)(void *link, const struct target_message *messages, size_t count, size_t *ret_taken, struct error *e);
    void (*close)(void *link);
};

extern const struct target_kind target_webhook, target_lambda, target_kafka, target_nats, target_amqp, target_redis, target_postgresql,
    target_mqtt, target_purge;

/* A `check` for kinds whose scheme ends in "s" with TLS: ca-file is refused where no certificate would be verified. */
enum errc target_kind_check_tls(const struct target_config *config, struct error *e);

const struct target_kind *target_kind_find(struct slice name); /* NULL: none */
extern const char target_kind_names[];                         /* for messages */

#endif
