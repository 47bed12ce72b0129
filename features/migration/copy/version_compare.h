/*
 * version_compare - decides whether received bytes and stored copies match what the source says. Pure.
 *
 * The functions that return a text return NULL for a match, and otherwise the reason for the report.
 */
#ifndef FEATURES_MIGRATION_COPY_VERSION_COMPARE_H
#define FEATURES_MIGRATION_COPY_VERSION_COMPARE_H

#include "features/migration/source/source_list.h"
#include "features/migration/source/source_object.h"

/* `etag` and `checksum` were computed from the bytes. An empty ETag could not be, because the part boundaries are unknown. */
const char *version_compare_sums(const struct source_object *source, struct slice etag, const struct checksum_value *checksum);
/* Whether that check had anything to compare with. */
bool version_compare_has_sum(const struct source_object *source, bool has_same_parts);
const char *version_compare_row(const struct remote_entry *source, const struct meta_row *copy);
/* `copy` is decrypted. */
const char *version_compare_record(const struct source_object *source, const struct meta_object_reply *copy, bool is_encrypted);
/* The parts that differ, as enum meta_version_part. The tags are decrypted. */
unsigned version_compare_attributes(const struct meta_attributes *source, const struct meta_attributes *copy);

#endif
