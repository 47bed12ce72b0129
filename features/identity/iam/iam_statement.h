/* iam_statement - tells a simulation's caller which statement has decided: its policy, the kind of that, and its place in the text. */
#ifndef FEATURES_IDENTITY_IAM_IAM_STATEMENT_H
#define FEATURES_IDENTITY_IAM_IAM_STATEMENT_H

#include "features/identity/iam/iam_call.h"
#include "gateway/access/access_decide.h"

struct iam_policy_source {
    const char *type;  /* AWS's PolicySourceType */
    struct slice text; /* empty: not known */
    struct slice holder; /* of an inline policy */
};

bool iam_statement_is_of(const struct access_ground *ground, const struct policy *policy);
/* Among the stored policies that apply to `holder`. */
struct iam_policy_source iam_statement_source(struct iam_call *call, const struct identity *holder, const struct access_ground *ground);
/* A member of MatchedStatements. */
void iam_statement_write(struct enc *out, const struct access_ground *ground, struct iam_policy_source source);

#endif
