/* query_form - parses the URL-encoded parameters of an IAM or STS call. It runs before authentication. Pure. */
#ifndef FEATURES_IDENTITY_IAM_QUERY_FORM_H
#define FEATURES_IDENTITY_IAM_QUERY_FORM_H

#include "features/identity/iam/query_call.h"

/* Sets the call's parameters, service and action. False: it has set the call's error. */
bool query_form_read(struct query_call *call, struct slice query, struct slice body);

#endif
