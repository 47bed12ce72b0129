/*
 * target_post - what every POST to an operator's URL has in common: how it gets there, and how it is signed.
 */
#ifndef FEATURES_REMOTE_TARGETS_TARGET_POST_H
#define FEATURES_REMOTE_TARGETS_TARGET_POST_H

#include "features/remote/http/http_client.h"
#include "features/remote/targets/target_config.h"

/* What the settings say. Both borrow the config. */
struct http_route target_post_route(const struct target_config *config);
struct aws_keys target_post_keys(const struct target_config *config);
/* As Standard Webhooks has it: HMAC-SHA256 of "ID.SECONDS.PAYLOAD". */
void target_post_sign(struct http_call *post, struct slice secret, const char *id, struct slice payload);

/* The key that the setting `secret` stands for, if any, into an empty `out`. CORRUPT, with a text for the operator. */
MUST_CHECK enum errc target_post_secret(const struct target_config *config, struct enc *out, struct error *e);

#endif
