/*
 * request_authenticate - S3's steps in gate.h: the one call of auth_check(), and of auth_form_check() once the fields of a form are there.
 *
 * Thread: the request's loop.
 */
#ifndef GATEWAY_REQUEST_ACCESS_REQUEST_AUTHENTICATE_H
#define GATEWAY_REQUEST_ACCESS_REQUEST_AUTHENTICATE_H

#include "gateway/request/handler_request.h"

void request_gate_init(struct request *r);
/* `next` runs with r->auth filled, or the request is refused. */
void request_authenticate(struct request *r, request_step *next);

#endif
