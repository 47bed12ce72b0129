/*
 * iam_providers - actions on the records of OpenID Connect providers.
 */
#ifndef FEATURES_IDENTITY_IAM_IAM_PROVIDERS_H
#define FEATURES_IDENTITY_IAM_IAM_PROVIDERS_H

#include "features/identity/iam/iam_call.h"

bool iam_provider_create(struct iam_call *call);
bool iam_provider_get(struct iam_call *call);
bool iam_provider_list(struct iam_call *call);
bool iam_provider_delete(struct iam_call *call);
bool iam_provider_client_add(struct iam_call *call);
bool iam_provider_client_remove(struct iam_call *call);
bool iam_provider_thumbprints(struct iam_call *call);

bool iam_provider_is_oidc(const struct identity *provider); /* IAM shows no others */

#endif
