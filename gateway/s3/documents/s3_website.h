/*
 * s3_website - the website configuration of a bucket: what a path of the website endpoint stands for.
 *
 * Rules without an error code run before the object is looked up, those with one when that code would be answered; the
 * first that fits wins.
 * Source: S3-SURFACE 4.19; AWS "API_PutBucketWebsite", "Configuring a webpage redirect".
 */
#ifndef GATEWAY_S3_WEBSITE_H
#define GATEWAY_S3_WEBSITE_H

#include "common/base/codec.h"
#include "gateway/s3/documents/s3_documents.h"

#define S3_ROUTING_RULES_MAX 50

struct s3_website_place { /* where a request came in */
    bool is_tls;
    struct slice host;    /* with its port */
    struct slice key;     /* decoded */
};

struct s3_website_redirect {
    unsigned status;
    struct slice location; /* a URL, encoded */
};

/* configuration: a checked document. True: the request is redirected, whatever is there. */
bool s3_website_redirect_all(struct arena *arena, const struct s3_xml_node *configuration,
                             const struct s3_website_place *place, struct s3_website_redirect *ret);
/* error: the status that would be answered, 0: before the lookup. */
bool s3_website_route(struct arena *arena, const struct s3_xml_node *configuration, const struct s3_website_place *place,
                      unsigned error, struct s3_website_redirect *ret);
/* Key of what is served for a path: with the index document's name, where it is empty or ends with a slash. */
struct slice s3_website_key(struct arena *arena, const struct s3_xml_node *configuration, struct slice key);
/* key + "/" + index document: what makes a path without slash a folder. */
struct slice s3_website_folder_key(struct arena *arena, const struct s3_xml_node *configuration, struct slice key);

#endif
