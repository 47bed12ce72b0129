#include "remote/http/http_trust.h"

#include "remote/http/system_ca.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

/* libcurl takes one file only. A machine without a bundle still trusts the caller's file. */
static CURLcode system_bundle_add(CURL *curl, void *context, void *unused)
{
    (void)curl;
    (void)unused;
    if (SSL_CTX_load_verify_file(context, system_ca_find().bundle) != 1) {
        ERR_clear_error();
    }
    return CURLE_OK;
}

void http_trust_set(CURL *curl, const char *ca_file, bool trusts_ca_file_only)
{
    const struct system_ca system = system_ca_find();
    (void)curl_easy_setopt(curl, CURLOPT_PROXY_CAINFO, system.bundle);
    (void)curl_easy_setopt(curl, CURLOPT_PROXY_CAPATH, system.folder);
    (void)curl_easy_setopt(curl, CURLOPT_CAINFO, ca_file != NULL ? ca_file : system.bundle);
    if (ca_file != NULL && trusts_ca_file_only) {
        (void)curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
        return;
    }
    (void)curl_easy_setopt(curl, CURLOPT_CAPATH, system.folder);
    if (ca_file != NULL && (system.folder == NULL || system.is_custom)) {
        (void)curl_easy_setopt(curl, CURLOPT_CA_CACHE_TIMEOUT, 0L); /* a cached store is shared by all who name this file */
        (void)curl_easy_setopt(curl, CURLOPT_SSL_CTX_FUNCTION, system_bundle_add);
    }
}
