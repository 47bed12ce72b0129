/*
 * request_accounts - who the accounts are that a request speaks of. A gateway does not know them all: a step asks, waits if it has to, and
 * runs again; from then on the answers stand for the rest of the request.
 *
 * Thread: the request's loop.
 */
#ifndef GATEWAY_REQUEST_ACCESS_REQUEST_ACCOUNTS_H
#define GATEWAY_REQUEST_ACCESS_REQUEST_ACCOUNTS_H

#include "gateway/request/handler_request.h"

/* No reference. NULL: nobody, or not known yet. */
struct principal *request_account(struct request *r, enum account_question question, struct slice text);
bool request_accounts_missing(const struct request *r);
/* False: every answer so far was final. True: `again` runs when they are, or the request fails. */
bool request_accounts_await(struct request *r, request_step *again);
struct account_directory request_accounts(struct request *r); /* request_account() for gateway/access */
void request_accounts_done(struct request *r);

#endif
