/*
 * sts_session - what all actions that give temporary keys share: what a session is limited to, who may be a role, and the keys themselves.
 *
 * Texts of the session borrow from the call and from the set. Thread: a lane's.
 */
#ifndef FEATURES_IDENTITY_IAM_STS_SESSION_H
#define FEATURES_IDENTITY_IAM_STS_SESSION_H

#include "features/identity/iam/query_call.h"
#include "gateway/access/identity_login.h"

#define STS_NAME_OTHERS "_+=,.@-"
#define STS_SECONDS_USUAL 3600u
#define STS_ROLE_SECONDS_MAX 43200u

/* DurationSeconds. */
bool sts_duration_read(struct query_call *call, uint32_t usual, uint32_t most, struct session_token *session);
/* Policy and PolicyArns, which are of session->account. */
bool sts_limits_read(struct query_call *call, struct identity_set *set, struct session_token *session);

/*
 * Makes it a session of the role that RoleArn names, with RoleSessionName, DurationSeconds and its limits, if the role trusts the caller
 * with `action`, and with sts:TagSession and sts:SetSourceIdentity where the session has those. Conditions see what is in call->context.
 * provider   the ARN of who vouches for a caller without a signature; else empty
 */
bool sts_role_assume(struct query_call *call, struct identity_set *set, const char *action, struct slice provider,
                     struct session_token *session);

/* Gives it keys and writes Credentials; then, as it is of a role or a guest, AssumedRoleUser or FederatedUser, and what else it has. */
bool sts_session_issue(struct query_call *call, struct identity_set *set, struct session_token *session);

/* Writes the answer for a session that has been given keys. Its arguments are valid only during the call. */
typedef void sts_answer_write(struct query_call *call, struct identity_set *set, struct slice token, const struct principal *principal);
bool sts_session_issue_as(struct query_call *call, struct identity_set *set, struct session_token *session, sts_answer_write *write);

#endif
