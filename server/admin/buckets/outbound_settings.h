/*
 * outbound_settings - keeps settings of outside services from being stored while some process would ignore or reject them.
 */
#ifndef SERVER_ADMIN_BUCKETS_OUTBOUND_SETTINGS_H
#define SERVER_ADMIN_BUCKETS_OUTBOUND_SETTINGS_H

#include "common/base/error.h"
#include "features/service/admin_query.h"

/* Looks at "settings" in the body, and returns the HTTP status. Waits. */
unsigned outbound_settings_check(const struct admin_query *query, struct error *e);

#endif
