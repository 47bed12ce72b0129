/*
 * policy_grants - the statements that name a user or role, and whether they still mean the present holder of the name (name_pin.h).
 *
 * A grant is dead if it was stored for an earlier holder. Pure.
 */
#ifndef GATEWAY_ACCESS_POLICY_POLICY_GRANTS_H
#define GATEWAY_ACCESS_POLICY_POLICY_GRANTS_H

#include "gateway/access/policy/policy.h"

enum policy_mention { POLICY_MENTION_NONE, POLICY_MENTION_LIVE, POLICY_MENTION_DEAD };

/* Whether the statement at this index, from 0, names this very user or role. A Deny is never dead. */
enum policy_mention policy_statement_mentions(const struct policy *policy, size_t index, const struct principal *principal);

/* Whether a Deny has NotResource. The keys that it spares and that an Allow covers may match no sample (policy_samples.h). */
bool policy_denies_with_exceptions(const struct policy *policy);

struct policy_edit {
    const struct policy *stored, *edited; /* `stored` was parsed with its pins, and is NULL if it is missing or unreadable */
    struct slice stored_text, edited_text;
    policy_principal_find *find; /* is asked only for names in `edited` */
    void *data;
    struct slice account; /* the editor's number; empty for root */
};

/*
 * Appends the pins that keep dead grants dead. Call it before policy_pins_write().
 * INVALID: the edit changes a dead grant, or adds another grant for its name. One pin cannot give the two different meanings.
 * A name of another account just stays dead then, because the refusal would reveal that somebody holds it.
 */
MUST_CHECK enum errc policy_pins_keep(const struct policy_edit *edit, struct enc *pins, struct error *e);

#endif
