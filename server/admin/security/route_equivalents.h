/* route_equivalents - the actions of IAM and KMS that have the same effect as an admin route. Pure. */
#ifndef SERVER_ADMIN_SECURITY_ROUTE_EQUIVALENTS_H
#define SERVER_ADMIN_SECURITY_ROUTE_EQUIVALENTS_H

#include "common/base/slice.h"

/* The resource on which the action is evaluated. Most are named by a field: a member of a POST's body, or a parameter of a GET. */
enum route_subject {
    SUBJECT_NONE,    /* the route has no equivalent */
    SUBJECT_ACCOUNT, /* "*", as for IAM's lists */
    SUBJECT_ANY,     /* many, or not known in advance: a Deny on any resource of the service counts */
    SUBJECT_USER,
    SUBJECT_GROUP,
    SUBJECT_ROLE,
    SUBJECT_POLICY,
    SUBJECT_PROVIDER,
    SUBJECT_NEW_USER, /* these two are in the account that "account" names */
    SUBJECT_NEW_ROLE,
    SUBJECT_NEW_POLICY,    /* only if there is no such policy */
    SUBJECT_STORED_POLICY, /* only if there is one */
    SUBJECT_KEY_OWNER,     /* the user who has this access key */
    SUBJECT_ACCOUNT_OWNER,
    SUBJECT_PRINCIPAL, /* NAME, user/NAME, group/NAME, role/NAME or key/ACCESS-KEY */
    SUBJECT_KMS_KEY,
    SUBJECT_OBJECT_KEY,   /* the KMS key of this object in "bucket", if it has one */
    SUBJECT_NEW_ALIAS,    /* only if there is no such alias */
    SUBJECT_STORED_ALIAS, /* only if there is one */
};

struct route_equivalent {
    const char *method, *path;
    const char *action;
    enum route_subject subject;
    const char *field; /* that names the subject */
    /*
     * Conditions, all of which must hold, with a space between. FIELD: it is a text, and not empty. FIELD=TEXT: it begins so.
     * FIELD?: it is true, or an object with members. ! negates.
     */
    const char *when;
    const char *policy_field; /* that names the policy of the condition key iam:PolicyARN */
};

/* The route's next row after `previous`, or with NULL its first. NULL: there is none. */
const struct route_equivalent *route_equivalent_next(struct slice method, struct slice path, const struct route_equivalent *previous);

#endif
