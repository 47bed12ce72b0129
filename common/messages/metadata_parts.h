/*
 * metadata_parts - fields that several messages of the metadata service have; only the files that describe them include it.
 */
#ifndef COMMON_MESSAGES_METADATA_PARTS_H
#define COMMON_MESSAGES_METADATA_PARTS_H

#include "common/messages/fields.h"
#include "common/messages/metadata_messages.h"

#define X(part) extern const struct fields part##_fields;
META_PARTS(X)
X(extent)
X(extent_ref)
X(meta_bucket_lock)
X(meta_document) X(meta_body) X(meta_job) X(meta_quota) X(meta_usage_point) X(meta_destination)
#undef X
    extern const struct fields meta_limits_fields,
    meta_import_fields, meta_source_object_fields;
extern const struct fields meta_sweep_fields;
extern const struct fields meta_bundle_fields, meta_backup_fields, meta_tier_total_fields, meta_tier_usage_fields, meta_restore_fields;

#endif
