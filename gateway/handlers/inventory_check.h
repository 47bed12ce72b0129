/*
 * inventory_check - an inventory configuration is taken only if it can be carried out, and the caller may have that done.
 *
 *   what it asks for is offered -> its fields are allowed -> ASKED (the destination) -> each kind of file: the store may deliver it
 *   (gateway/access/delivery.h), and within one account the caller may write it
 *
 * One that is not enabled needs no destination. Thread: the request's loop. Takes r->state.
 */
#ifndef GATEWAY_HANDLERS_INVENTORY_CHECK_H
#define GATEWAY_HANDLERS_INVENTORY_CHECK_H

#include "gateway/request/handler_request.h"
#include "gateway/s3/documents/s3_xml_tree.h"

/* root: the checked document. `next` runs, now or later; or the request is refused. */
void inventory_check(struct request *r, const struct s3_xml_node *root, request_step *next);

#endif
