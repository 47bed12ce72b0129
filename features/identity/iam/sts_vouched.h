/*
 * sts_vouched - the actions whose caller has no keys yet, and what they share: a provider vouches for him (docs/reference/tenants.md).
 *
 * Thread: the providers' lane.
 */
#ifndef FEATURES_IDENTITY_IAM_STS_VOUCHED_H
#define FEATURES_IDENTITY_IAM_STS_VOUCHED_H

#include "features/identity/federation/provider.h"
#include "features/identity/iam/sts_session.h"

struct vouched {
    struct query_call *call;
    struct identity_set *set;
    struct provider provider;
    struct session_token session;
    struct enc granted, claims; /* become the session's */
    bool (*issue)(struct vouched *vouched); /* gives the session its keys and writes the answer; NULL: as STS does */
};

/* Around `run`, which sets the provider. */
bool vouched_run(struct query_call *call, struct identity_set *set, bool (*run)(struct vouched *vouched));
/* The names of the providers of this type in root's account that are in use, as a list; of them only the one that ProviderId names. */
struct slice vouched_providers(struct vouched *vouched, enum provider_type type);
/* False: there is none, or it is of another type or out of use. No error is set. */
bool vouched_provider_take(struct vouched *vouched, const struct identity *record, enum provider_type type);

/* As query_fail(), for texts that have come from outside. */
bool vouched_fail(struct vouched *vouched, unsigned status, const char *code, const char *text);
/* Of LIMIT and UNAVAILABLE. */
bool vouched_fail_away(struct vouched *vouched, enum errc code, const struct error *story);

/* Policies with commas between. `by`: who names them, for the error. */
bool vouched_grant_policies(struct vouched *vouched, struct slice names, const char *by);
/* For --compat minio, where a claim may hold any group of the person: names that are no policy are skipped. */
void vouched_grant_known_policies(struct vouched *vouched, struct slice names);
/* False: there is no such mapping. No error is set. */
bool vouched_grant_mapping(struct vouched *vouched, bool is_group, struct slice who);

/* Makes it a session with what was granted and the provider's own policies; it ends by `latest_ms` (0: whenever). */
bool vouched_as_himself(struct vouched *vouched, struct slice name, uint64_t latest_ms);
bool vouched_issue(struct vouched *vouched, struct slice subject);

/* Both end with vouched_issue(). The first takes LDAPUsername, LDAPPassword and ProviderId from the call. */
bool vouched_by_directory(struct vouched *vouched);
bool vouched_by_token(struct vouched *vouched, const char *token);

bool sts_web_identity(struct query_call *call);
bool sts_login_providers(struct query_call *call);
bool sts_ldap_identity(struct query_call *call);
bool sts_certificate(struct query_call *call);

#endif
