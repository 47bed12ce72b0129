/* sign_in_report - writes the failed sign-ins that gateway/request/access/sign_in_guard.h reports to the log and the audit. */
#ifndef SERVER_ADMIN_SECURITY_SIGN_IN_REPORT_H
#define SERVER_ADMIN_SECURITY_SIGN_IN_REPORT_H

#include "gateway/request/access/sign_in_guard.h"

struct server;

/* The caller destroys it. has_audit: it is used only between the start and the end of server->logs. */
struct sign_in_guard *sign_in_report_guard_create(struct server *server, bool has_audit);

#endif
