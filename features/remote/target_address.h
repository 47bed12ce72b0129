/*
 * target_address - the ranges that a process connects to no target in: --forbid-targets, as "169.254.0.0/16,fe80::/10". NULL: none.
 */
#ifndef FEATURES_REMOTE_TARGET_ADDRESS_H
#define FEATURES_REMOTE_TARGET_ADDRESS_H

#include "common/base/error.h"
#include "features/remote/http/address_filter.h"

#include <sys/socket.h>

#define TARGET_FORBIDDEN_TEXT ADDRESS_FORBIDDEN_TEXT

bool target_address_allowed(const char *forbidden, const struct sockaddr *address);
/* For libraries that show no socket: every address that the name has now. DENIED, UNAVAILABLE. Blocks. */
MUST_CHECK enum errc target_address_check(const char *forbidden, const char *host, struct error *e);

#endif
