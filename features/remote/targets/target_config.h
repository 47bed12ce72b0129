/*
 * target_config - the URL and the settings of one target: a JSON object of texts, which the metadata keep sealed.
 */
#ifndef FEATURES_REMOTE_TARGETS_TARGET_CONFIG_H
#define FEATURES_REMOTE_TARGETS_TARGET_CONFIG_H

#include "common/base/crypto/sealed_box.h"
#include "common/base/env.h"
#include "gateway/events/event_message.h"

#include <jansson.h>
#include <stdatomic.h>

struct target_kind;

/* A Retry-After of the target. It is kept here because a link is closed after each error. */
struct target_hold {
    uint64_t until_ns;
    struct error cause;
};

struct target_config {
    json_t *settings;          /* with "url" */
    char *scheme, *host;       /* host: an IPv6 address without brackets */
    char *path;                /* decoded, without its first slash */
    char *place;               /* the URL without its query, which may hold a secret */
    unsigned port;             /* 0: not given */
    enum event_format format;
    uint32_t timeout_ms;
    struct target_hold *hold;

    /* set by whoever opens links */
    const char *forbidden;     /* target_address.h */
    const atomic_bool *stops;  /* the process does: waits may end early */
};

/* Takes a reference of the settings. To be ended in any case. INVALID, with a text for the operator. */
MUST_CHECK enum errc target_config_read(const struct target_kind *kind, json_t *settings, struct target_config *ret, struct error *e);
/* The same out of a box. CORRUPT: it is not one of this name and key. */
MUST_CHECK enum errc target_config_unseal(const struct target_kind *kind, const uint8_t key[SEALED_BOX_KEY_BYTES], struct slice name,
                                          struct slice box, struct target_config *ret, struct error *e);
void target_config_seal(const struct target_config *config, struct env *env, const uint8_t key[SEALED_BOX_KEY_BYTES], struct slice name,
                        struct enc *out);
void target_config_end(struct target_config *config); /* a zeroed one is fine */

const char *target_config_text(const struct target_config *config, const char *name, const char *otherwise);
unsigned target_config_number(const struct target_config *config, const char *name, unsigned otherwise);
const char *target_config_content_type(const struct target_config *config);

/* For adapters that wait in steps. */
#define TARGET_STEP_MS 100
uint64_t target_deadline_ns(const struct target_config *config);
/* TIMEOUT, CANCELED: no further step. `who` does not answer. */
MUST_CHECK enum errc target_may_wait(const struct target_config *config, uint64_t deadline_ns, const char *who, struct error *e);

#endif
