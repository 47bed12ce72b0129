/*
 * bind_guard - remembers that a directory has refused bind-password, so that logins do not get the service's account locked.
 *
 * A refusal applies to the provider's settings as they were: any change ends it. Thread: any. One for the process.
 */
#ifndef FEATURES_IDENTITY_FEDERATION_BIND_GUARD_H
#define FEATURES_IDENTITY_FEDERATION_BIND_GUARD_H

#include "features/identity/federation/provider.h"

#define BIND_GUARD_MINUTES 60 /* longer than the time for which directories usually count failures */

/* After a refusal, true for one caller every BIND_GUARD_MINUTES. */
bool bind_guard_admits(const struct provider *provider);
void bind_guard_note(const struct provider *provider, bool is_refused);

#endif
