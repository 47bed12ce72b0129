/*
 * http_trust - tells libcurl which certificate authorities a transfer trusts.
 */
#ifndef FEATURES_REMOTE_HTTP_HTTP_TRUST_H
#define FEATURES_REMOTE_HTTP_HTTP_TRUST_H

#include <curl/curl.h>
#include <stdbool.h>

/* The system's, and those of `ca_file` if it is not NULL. An HTTPS proxy is checked against the system's alone. */
void http_trust_set(CURL *curl, const char *ca_file, bool trusts_ca_file_only);

#endif
