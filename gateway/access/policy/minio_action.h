/*
 * minio_action - MinIO's admin: and kms: actions. Pure.
 *
 * Each allows its own calls of MinIO's admin API and nothing else, because the cairn: action of the same call covers much more.
 */
#ifndef GATEWAY_ACCESS_POLICY_MINIO_ACTION_H
#define GATEWAY_ACCESS_POLICY_MINIO_ACTION_H

#include "common/base/slice.h"

/* What they are asked about. MinIO's policies name this, "*", or no resource. */
#define MINIO_ACTION_RESOURCE "arn:aws:s3:::*"

/* call: a path below /minio/admin/v3/. NULL: no action of MinIO's allows it. */
const char *minio_action_of_call(struct slice call);
bool minio_action_is(struct slice action);
/* Is this pattern of a policy one of MinIO's actions that has no counterpart here? */
bool minio_action_is_idle(struct slice pattern);

#endif
