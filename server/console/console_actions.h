/*
 * console_actions - the calls that only the console needs (docs/internals/console.md, "Actions").
 *
 * They pass server/s3_port/query_door.h like those of STS, and follow the conventions of features/identity/iam/query_call.h, but answer in
 * JSON.
 */
#ifndef SERVER_CONSOLE_CONSOLE_ACTIONS_H
#define SERVER_CONSOLE_CONSOLE_ACTIONS_H

#include "features/identity/iam/sts_vouched.h"

#define CONSOLE_ITEMS_MAX 100

extern const struct query_service console_service;

/* Makes `json`, which it takes, the answer. */
bool console_answer(struct query_call *call, json_t *json);
/* The error of a function that returns an HTTP status. */
bool console_fail(struct query_call *call, unsigned status, const struct error *e);

typedef bool console_action(struct query_call *call, struct identity_set *set);

/* console_session.c */
console_action console_sign_in, console_session_renew, console_session_get, console_sign_out;
/* Makes it a console session that cannot be renewed beyond `ends_ms` (0: the usual limit), and answers with its keys. */
bool console_session_begin(struct query_call *call, struct identity_set *set, struct session_token *session, uint64_t ends_ms);
/* The key that signed in. NULL: root or a federated user. */
const struct identity_key *console_parent_key(struct identity_set *set, const struct session_token *session);

/* console_providers.c */
console_action console_providers_list, console_ldap_sign_in, console_openid_start, console_openid_sign_in;

/* console_rights.c */
console_action console_access_check;
bool console_allows(struct query_call *call, const struct principal *principal, const char *action, struct slice resource);
/* Whether a Deny in the principal's own policies forbids it, and not only the lack of an Allow. */
bool console_denies(struct query_call *call, const struct principal *principal, const char *action, struct slice resource);
bool console_may_operate(struct query_call *call, const struct principal *principal, const char *operator_action);

/* console_places.c, console_public.c, console_quota.c, console_archive.c */
console_action console_places_list, console_public_check, console_quota_check, console_archive_get;

/* console_storage.c */
console_action console_bucket_storage_list, console_account_usage_get;
/* By the principal's own policies. GetAccountUsage also asks each bucket's. */
bool console_may_see_usage(struct query_call *call, const struct principal *principal);

/* console_grants.c */
console_action console_bucket_grants_list;

/* console_link.c */
console_action console_link_create;

/* console_link_list.c */
struct share_link;
console_action console_links_list, console_link_revoke;
/* Both change the caller's list. The change is in force at every gateway when the call is answered. */
bool console_link_enter(struct query_call *call, const struct share_link *link);
bool console_link_remove(struct query_call *call, struct slice id);

/* console_keys.c */
console_action console_keys_list, console_key_create, console_key_update, console_key_delete;
/* Why the user may not do to their own keys what this IAM action does. NULL: they may. */
const char *console_keys_refusal(struct query_call *call, struct identity_set *set, const struct principal *principal,
                                 const char *iam_action);
/* Whether a Deny forbids this IAM action on the user's own keys, or managing them at all. */
bool console_keys_are_denied(struct query_call *call, struct identity_set *set, const struct principal *principal, const char *iam_action);

/* console_password.c */
console_action console_password_change;
/* Why the user may not change the secret of the key that signed in. NULL: they may. */
const char *console_password_refusal(struct query_call *call, struct identity_set *set, const struct principal *principal);

#endif
