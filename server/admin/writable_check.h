/*
 * writable_check - answers /readyz/writable: 200 only if this process is ready, and its site is the one that clients should write to.
 *
 * Thread: the admin loop's. It does not block.
 */
#ifndef SERVER_ADMIN_WRITABLE_CHECK_H
#define SERVER_ADMIN_WRITABLE_CHECK_H

struct admin_call;
struct server;

void writable_check_answer(struct server *server, struct admin_call *call);

#endif
