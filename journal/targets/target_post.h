/*
 * target_post - what every POST to an operator's URL has in common (libcurl): where it may go, and how it is signed.
 *
 * Redirects are not followed, and no proxy of the environment is used: the address that is checked is the one that gets the request.
 */
#ifndef JOURNAL_TARGETS_TARGET_POST_H
#define JOURNAL_TARGETS_TARGET_POST_H

#include "journal/targets/target_config.h"

#include <curl/curl.h>

struct target_post {
    CURL *curl;                /* the caller cleans it up, and frees the next */
    struct curl_slist *headers;
    const char *forbidden;
    bool is_forbidden;         /* an address was */
    char problem[CURL_ERROR_SIZE];
};

/* The post stays where it is from here on. */
void target_post_init(struct target_post *post, const struct target_config *config, const char *url);
/* NULL: nothing. Empty: not even libcurl's own header of that name. */
void target_post_header(struct target_post *post, const char *name, const char *value);
/* As Standard Webhooks has it: HMAC-SHA256 of "ID.SECONDS.PAYLOAD". */
void target_post_sign(struct target_post *post, struct slice secret, const char *id, struct slice payload);
const char *target_post_problem(const struct target_post *post, CURLcode code);

/* The key that the setting `secret` stands for, if any, into an empty `out`. CORRUPT, with a text for the operator. */
MUST_CHECK enum errc target_post_secret(const struct target_config *config, struct enc *out, struct error *e);

#endif
