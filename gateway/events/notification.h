/*
 * notification - a bucket's notification configuration (S3-SURFACE 4.23): checked, and taken apart by target. Pure.
 */
#ifndef GATEWAY_EVENTS_NOTIFICATION_H
#define GATEWAY_EVENTS_NOTIFICATION_H

#include "common/messages/metadata_journal.h"
#include "gateway/events/target_list.h"
#include "gateway/s3/s3_documents.h"

extern const struct s3_document notification_document;

/* Of a checked document: one for each target that it names, in the arena. InvalidArgument: an ARN that is none of the list's. */
MUST_CHECK enum s3_error notification_subscriptions(struct arena *arena, const struct s3_xml_node *root, const struct target_list *targets,
                                                    struct slice region, struct slice owner, struct meta_notification_put *ret,
                                                    struct s3_error_info *err);

#endif
