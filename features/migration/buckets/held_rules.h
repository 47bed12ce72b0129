/*
 * held_rules - disables a bucket's lifecycle rules for its migration, and enables the same rules at the end.
 *
 * The list of held rules has the first 8 bytes of the SHA-256 of each rule's ID. Pure.
 */
#ifndef FEATURES_MIGRATION_BUCKETS_HELD_RULES_H
#define FEATURES_MIGRATION_BUCKETS_HELD_RULES_H

#include "gateway/s3/documents/s3_xml_tree.h"

/* `root` is a checked configuration, so each rule has an ID. Appends the document as it is stored, and the rules that were enabled. */
void held_rules_disable(struct s3_xml_node *root, struct enc *stored, struct enc *held);
/* Appends the stored document with those rules enabled. Returns false if that would change nothing. */
bool held_rules_enable(struct slice stored, struct slice held, struct enc *out);
bool held_rules_disable_again(struct slice stored, struct slice held, struct enc *out); /* the reverse */

#endif
