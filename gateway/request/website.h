/*
 * website - the website endpoint: GET and HEAD of a bucket's pages by anybody, answered for browsers.
 *
 * It stands on object_get, which calls back here instead of answering where a page differs from an object. Who may read what is
 * decided as for every anonymous request.
 * Source: S3-SURFACE 4.19; AWS "Hosting a static website using Amazon S3", "Configuring a webpage redirect".
 */
#ifndef GATEWAY_REQUEST_WEBSITE_H
#define GATEWAY_REQUEST_WEBSITE_H

#include "gateway/request/handler_request.h"

struct site; /* of a request of this endpoint: r->site */

/* Entry of struct http_handler; data is the gateway. */
void website_request(void *data, struct http_request *http);

/* The object is there and may be read. True: it was answered in another way than by its bytes. */
bool website_found(struct request *r, const struct meta_body *body);
/* Instead of the XML document for r->err. */
void website_refused(struct request *r);

#endif
