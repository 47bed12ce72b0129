/*
 * document_load - a configuration document of the request's bucket, for the gateway's own use.
 *
 * One question to metadata, and a tree in the request's scratch arena: documents that requests go by are small.
 */
#ifndef GATEWAY_REQUEST_DOCUMENT_LOAD_H
#define GATEWAY_REQUEST_DOCUMENT_LOAD_H

#include "gateway/request/handler_request.h"
#include "gateway/s3/documents/s3_documents.h"

/* next runs with r->document; NULL: there is no such document, or no such bucket, or metadata does not answer (r->document_status). */
void document_load(struct request *r, enum meta_document_kind kind, const struct s3_document *document, request_step *next);

#endif
