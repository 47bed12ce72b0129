/*
 * provider_turn - how many calls may wait for providers: one that is away keeps a few threads, and the others go on.
 *
 * Thread: any that may wait. One for the process.
 */
#ifndef FEATURES_IDENTITY_FEDERATION_PROVIDER_TURN_H
#define FEATURES_IDENTITY_FEDERATION_PROVIDER_TURN_H

#include "features/identity/federation/provider.h"

#define PROVIDER_TURNS_MAX 6          /* of one provider */
#define PROVIDER_TURNS_OF_TENANTS 8   /* of all that are not of root's account */
#define PROVIDER_TURNS_OF_ROOT 18     /* of all that are: with those of tenants fewer than the threads of their lane */

/* Waits for a turn only while turns keep ending. LIMIT. */
MUST_CHECK enum errc provider_turn_take(const struct provider *provider, unsigned *ret_turn, struct error *e);
void provider_turn_end(unsigned turn);

#endif
