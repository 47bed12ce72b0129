#include "features/remote/http/http_trust.h"

#include "features/remote/http/system_ca.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

/* Parsing the system's bundle costs far more than a handshake, so all connections share its certificates until the file changes. */
static struct {
    pthread_mutex_t lock;
    struct stat file;
    STACK_OF(X509_INFO) * items;
} parsed = { .lock = PTHREAD_MUTEX_INITIALIZER };

static void bundle_refresh(const char *path)
{
    struct stat file = { .st_ino = 0 };
    if (stat(path, &file) == 0 && parsed.items != NULL && file.st_ino == parsed.file.st_ino && file.st_size == parsed.file.st_size &&
        file.st_ctim.tv_sec == parsed.file.st_ctim.tv_sec && file.st_ctim.tv_nsec == parsed.file.st_ctim.tv_nsec) {
        return;
    }
    BIO *input = BIO_new_file(path, "re");
    sk_X509_INFO_pop_free(parsed.items, X509_INFO_free);
    parsed.items = input != NULL ? PEM_X509_INFO_read_bio(input, NULL, NULL, "") : NULL;
    parsed.file = file;
    (void)BIO_free(input);
}

/* A machine without a bundle still trusts the caller's file. */
static CURLcode system_bundle_add(CURL *curl, void *context, void *unused)
{
    (void)curl;
    (void)unused;
    (void)pthread_mutex_lock(&parsed.lock);
    bundle_refresh(system_ca_find().bundle);
    for (int i = 0; i < sk_X509_INFO_num(parsed.items); i++) {
        X509 *certificate = sk_X509_INFO_value(parsed.items, i)->x509;
        if (certificate != NULL) {
            (void)X509_STORE_add_cert(SSL_CTX_get_cert_store(context), certificate); /* on failure it is not trusted */
        }
    }
    (void)pthread_mutex_unlock(&parsed.lock);
    ERR_clear_error();
    return CURLE_OK;
}

void http_trust_set(CURL *curl, const char *ca_file, bool trusts_ca_file_only)
{
    const struct system_ca system = system_ca_find();
    (void)curl_easy_setopt(curl, CURLOPT_PROXY_CAINFO, system.bundle);
    (void)curl_easy_setopt(curl, CURLOPT_PROXY_CAPATH, system.folder);
    /* libcurl gets a bundle that is missing, so that its error names the file. */
    (void)curl_easy_setopt(curl, CURLOPT_CAINFO, ca_file != NULL || access(system.bundle, R_OK) == 0 ? ca_file : system.bundle);
    if (ca_file != NULL && trusts_ca_file_only) {
        (void)curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
        return;
    }
    (void)curl_easy_setopt(curl, CURLOPT_CAPATH, system.folder);
    if (ca_file == NULL || system.folder == NULL || system.is_custom) {
        (void)curl_easy_setopt(curl, CURLOPT_CA_CACHE_TIMEOUT, 0L); /* a cached store is shared by all who name this file */
        (void)curl_easy_setopt(curl, CURLOPT_SSL_CTX_FUNCTION, system_bundle_add);
    }
}
