/*
 * apply_turn - one `cairn apply` at a time changes a cluster.
 *
 * The turn is lent for some seconds and asked for again by a thread of its own, so that of a run that was killed ends by itself.
 */
#ifndef TOOLS_CLI_APPLY_APPLY_TURN_H
#define TOOLS_CLI_APPLY_APPLY_TURN_H

#include "tools/cli/apply/apply_plan.h"

struct apply_turn;

/* CONFLICT: it is another's. Borrows `apply`, whose admin options must stay as they are. */
MUST_CHECK enum errc apply_turn_take(const struct apply *apply, struct apply_turn **ret_turn, struct error *e);
/* CONFLICT: another has got it meanwhile. NULL is fine here and below. */
MUST_CHECK enum errc apply_turn_check(struct apply_turn *turn, struct error *e);
void apply_turn_end(struct apply_turn *turn);

#endif
