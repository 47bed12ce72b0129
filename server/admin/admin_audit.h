/*
 * admin_audit - the audit record of a change, whichever protocol asked for it.
 *
 * The record shows the body in a bounded form from which the caller cannot push out the names of what was changed.
 * Thread: any that may block.
 */
#ifndef SERVER_ADMIN_ADMIN_AUDIT_H
#define SERVER_ADMIN_ADMIN_AUDIT_H

#include "common/messages/cluster_messages.h"

#define AUDIT_BODY_BYTES_MAX 1536

struct server;

/* Writes who has changed what, and the result, to the log, the audit and --audit-log. Call it before the answer. Reads are ignored. */
void admin_change_log(const struct server *server, const char *peer, struct slice principal_arn, const struct admin_request *request,
                      unsigned status);

/* Appends the body as a record shows it: JSON of at most AUDIT_BODY_BYTES_MAX bytes, without secrets. Nothing if it is no JSON object. */
void admin_audit_body(struct slice body, struct enc *out);
/* False: the body has so many short members that its record could lack one that matters. It must then be refused. */
struct json_t;
bool admin_audit_has_room(struct json_t *body);

#endif
