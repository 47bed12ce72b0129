/* object_post - what a form upload adds to object_put.c: the answer that the form asks for. */
#ifndef GATEWAY_HANDLERS_OBJECT_POST_H
#define GATEWAY_HANDLERS_OBJECT_POST_H

#include "gateway/request/handler_request.h"

/* The object of r->body.form is committed; headers of the new version are set. etag: without quotes. */
void object_post_answer(struct request *r, const char *etag);

#endif
