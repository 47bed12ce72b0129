/*
 * policy_names - the actions and condition keys that a policy may name.
 *
 * Source: AWS "Service Authorization Reference", Actions, resources, and condition keys for Amazon S3; "AWS global condition context keys";
 * S3-SURFACE 4.17 for what newer operations need. Pure.
 */
#ifndef GATEWAY_ACCESS_POLICY_POLICY_NAMES_H
#define GATEWAY_ACCESS_POLICY_POLICY_NAMES_H

#include "common/base/slice.h"

#include <stdbool.h>

enum policy_resource_kind { /* bits: what an action acts on, what a resource can be */
    POLICY_ON_NOTHING = 0,  /* accounts, jobs, access points: no bucket and no object */
    POLICY_ON_BUCKET = 1,
    POLICY_ON_OBJECT = 2,
};

/* Kinds of all S3 actions that the compiled pattern matches; false: it matches none. */
bool policy_action_kinds(struct slice pattern, unsigned *ret_kinds);
/* Does a bucket policy know this condition key? */
bool policy_key_known(struct slice key);
/* Can a request for one of the actions that the compiled pattern matches have this key? Doubtful ones can. */
bool policy_key_applies(struct slice key, struct slice pattern);

/* The actions that AWS lacks. */
#define POLICY_OWN_ACTION_COUNT 3
extern const char *const policy_own_actions[POLICY_OWN_ACTION_COUNT];
bool policy_action_is_own(struct slice action);
/* Of a compiled pattern: s3:List* is, and s3:*, * and s3:ListBucket are not. */
bool policy_action_is_partial(struct slice pattern);

#endif
