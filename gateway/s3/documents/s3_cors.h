/*
 * s3_cors - which cross-origin requests a CORS configuration allows, and what a browser is told.
 *
 * The first rule in document order wins for which origin, method and every asked header match; origins are compared
 * with their letter case, headers without. `*` stands for any text, once in a value.
 * Source: S3-SURFACE 4.18; AWS "API_PutBucketCors", "Elements of a CORS configuration".
 */
#ifndef GATEWAY_S3_CORS_H
#define GATEWAY_S3_CORS_H

#include "gateway/s3/documents/s3_documents.h"

#define S3_CORS_RULES_MAX 100

struct s3_cors_request {
    struct slice origin;
    struct slice method;
    struct slice headers; /* Access-Control-Request-Headers: a comma list; empty: none */
};

struct s3_cors_answer {
    struct slice origin;  /* "*" where the rule says exactly that */
    struct slice methods; /* comma lists of the rule */
    struct slice exposed; /* empty: none */
    struct slice max_age; /* empty: none */
};

/* GET, PUT, POST, DELETE, HEAD. */
bool s3_cors_method_valid(struct slice method);
/* Could a header be called so? `*` is a character like others. */
bool s3_cors_header_valid(struct slice name);

/* configuration: a checked document. False: no rule allows it. ret stands in the arena. */
bool s3_cors_allows(struct arena *arena, const struct s3_xml_node *configuration, const struct s3_cors_request *request,
                    struct s3_cors_answer *ret);

#endif
