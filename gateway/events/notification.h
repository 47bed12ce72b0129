/*
 * notification - a bucket's notification configuration (S3-SURFACE 4.23): checked, and taken apart by target. Pure.
 */
#ifndef GATEWAY_EVENTS_NOTIFICATION_H
#define GATEWAY_EVENTS_NOTIFICATION_H

#include "common/messages/metadata_journal.h"
#include "gateway/events/target_list.h"
#include "gateway/s3/documents/s3_documents.h"

extern const struct s3_document notification_document;

struct notification_scope {
    const struct target_list *targets; /* all of them */
    const char *audit_target;
    struct slice region, owner;
    bool skips_validation; /* root's account may name a target that is added later; its events wait until then */
};

/* Of a checked document: one for each target that it names, in the arena. InvalidArgument: an ARN of no target that the owner may use. */
MUST_CHECK enum s3_error notification_subscriptions(struct arena *arena, const struct s3_xml_node *root,
                                                    const struct notification_scope *scope, struct meta_notification_put *ret,
                                                    struct s3_error_info *err);
/* Appends an encoded event_filter of a checked document's rules for reads; nothing if it has none. */
void notification_read_filter(const struct s3_xml_node *root, struct enc *out);

#endif
