/*
 * policy_samples - which keys of a bucket are worth asking about: those that a policy's Allows name, with `*` and `?` as themselves.
 *
 * A wildcard fits itself, so "home/ann/" and a star is a key that the statement covers, and reads like its pattern. Pure.
 */
#ifndef GATEWAY_ACCESS_POLICY_POLICY_SAMPLES_H
#define GATEWAY_ACCESS_POLICY_POLICY_SAMPLES_H

#include "common/base/codec.h"
#include "gateway/access/policy/policy.h"

/* Appends ARNs that are not there yet to a list of text_list.h. Variables stand for what they are to this principal. NULL: nothing. */
void policy_samples(const struct policy *policy, const struct principal *principal, struct slice bucket, struct enc *arns);
/* Likewise the key prefixes that its resources in the bucket and its conditions on s3:prefix begin with. They may repeat. */
void policy_sample_prefixes(const struct policy *policy, const struct principal *principal, struct slice bucket, struct enc *prefixes);

#endif
