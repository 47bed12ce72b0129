/*
 * remote_config - another S3 service as a partner: its address, keys and limits. Remotes are kept as targets are, in a list of their own
 * (REMOTES_SETTING).
 */
#ifndef FEATURES_REMOTE_POOL_REMOTE_CONFIG_H
#define FEATURES_REMOTE_POOL_REMOTE_CONFIG_H

#include "common/messages/metadata_targets.h"
#include "features/remote/s3_link.h"
#include "features/remote/targets/target_kind.h"
#include "features/service/meta_call.h"

#define REMOTE_IDS_FROM     (UINT64_C(1) << 32) /* their duties stand beside those of targets */
#define REMOTE_PARALLEL_MAX 64
#define REMOTE_HOURS        24

struct remote_config {
    struct target_config target;
    char *endpoint;
    struct s3_link_config link; /* borrows both; its stops and filter are the user's to set */
    unsigned parallel;
    uint64_t rates[REMOTE_HOURS]; /* bytes a second in each hour of UTC; 0: no limit */
    uint64_t total_rates[REMOTE_HOURS];
};

extern const struct target_kind remote_kind; /* its name and settings */

/* The list borrows the call. Blocks. UNAVAILABLE; FORMAT: it cannot be decoded. */
MUST_CHECK enum errc remotes_read(const struct service_context *process, struct meta_call *call, struct target_list *ret, struct error *e);

/* Both are to be ended in any case. INVALID, with a text for the operator; CORRUPT: the box is not of this name and key. */
MUST_CHECK enum errc remote_config_read(json_t *settings, struct remote_config *ret, struct error *e);
MUST_CHECK enum errc remote_config_unseal(const uint8_t key[SEALED_BOX_KEY_BYTES], struct slice name, struct slice box,
                                          struct remote_config *ret, struct error *e);
void remote_config_end(struct remote_config *config);

/* "50MiB", "8-18=10MiB,100MiB": from one hour to before another, and at all other times. False: it is no such text. */
bool remote_rates_read(const char *text, uint64_t ret_rates[REMOTE_HOURS]);

#endif
