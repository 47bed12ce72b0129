/*
 * read_events - s3:ObjectAccessed events: reads that a notification rule asks for are appended to the bucket's journal.
 *
 * No read waits for that. Each loop gathers its events in bounded memory and proposes one batch at a time, so a crash loses some.
 * Thread: the request's loop.
 */
#ifndef GATEWAY_REQUEST_READ_EVENTS_H
#define GATEWAY_REQUEST_READ_EVENTS_H

#include "gateway/request/handler_request.h"

/* Sets access->read_filter from the bucket's notification configuration, if that is among the documents. */
void read_events_rules_take(struct bucket_access *access, const struct meta_documents_reply *reply);
/* At the end of every request. */
void read_events_note(struct request *r);

#endif
