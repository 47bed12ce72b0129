#include "features/identity/federation/client_certificate.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <time.h>

#define SECURITY_LEVEL 2 /* RSA from 2048 bits on, no SHA-1 */

static X509_STORE *store_of(const char *authorities, unsigned *ret_count)
{
    X509_STORE *store = X509_STORE_new();
    BIO *text = BIO_new_mem_buf(authorities != NULL ? authorities : "", -1);
    *ret_count = 0;
    for (X509 *one; store != NULL && text != NULL && (one = PEM_read_bio_X509(text, NULL, NULL, NULL)) != NULL; X509_free(one)) {
        *ret_count += X509_STORE_add_cert(store, one) == 1 ? 1 : 0;
    }
    BIO_free(text);
    ERR_clear_error();
    return store;
}

enum errc client_certificate_authorities(const char *authorities, unsigned *ret_count, struct error *e)
{
    unsigned count;
    X509_STORE_free(store_of(authorities, &count));
    if (count == 0 || strstr(authorities, "PRIVATE KEY") != NULL) {
        return error_set(
            e, ERRC_INVALID,
            "ca must contain the CA certificates that sign client certificates, in PEM format and without a private key: ca=@FILE");
    }
    if (ret_count != NULL) {
        *ret_count = count;
    }
    return ERRC_OK;
}

static enum errc holder_read(X509 *own, struct client_certificate *ret, struct error *e)
{
    const X509_NAME *subject = X509_get_subject_name(own);
    const int index = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    uint8_t *name = NULL;
    struct tm end;
    const bool has_one = index >= 0 && X509_NAME_get_index_by_NID(subject, NID_commonName, index) < 0;
    const int len = has_one ? ASN1_STRING_to_UTF8(&name, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, index))) : 0;
    bool ok = len > 0 && len < CLIENT_NAME_BYTES && ASN1_TIME_to_tm(X509_get0_notAfter(own), &end) == 1 &&
              (X509_get_extension_flags(own) & EXFLAG_XKUSAGE) != 0;
    for (int i = 0; ok && i < len; i++) {
        ok = name[i] >= ' ';
    }
    if (ok) {
        *ret = (struct client_certificate){ .expires_ms = (uint64_t)timegm(&end) * 1000 };
        memcpy(ret->name, name, (size_t)len);
    }
    OPENSSL_free(name);
    return ok ? ERRC_OK : error_set(e, ERRC_DENIED, "The client's certificate needs one CN, and the extended key usage clientAuth");
}

enum errc client_certificate_check(struct slice chain, const char *authorities, uint64_t wall_ms, struct client_certificate *ret,
                                   struct error *e)
{
    unsigned count;
    X509_STORE *store = store_of(authorities, &count);
    X509_STORE_CTX *context = X509_STORE_CTX_new();
    STACK_OF(X509) *shown = sk_X509_new_null();
    const uint8_t *at = chain.data, *end = chain.data + chain.len;
    for (X509 *one; shown != NULL && at < end && (one = d2i_X509(NULL, &at, end - at)) != NULL;) {
        if (sk_X509_push(shown, one) == 0) {
            X509_free(one);
        }
    }
    X509 *own = sk_X509_value(shown, 0);
    enum errc rc = ERRC_OK;
    if (own == NULL || store == NULL || context == NULL || X509_STORE_CTX_init(context, store, own, shown) != 1 ||
        X509_STORE_CTX_set_purpose(context, X509_PURPOSE_SSL_CLIENT) != 1) {
        rc = error_set(e, ERRC_DENIED, "The client's certificate cannot be read");
    } else {
        X509_STORE_CTX_set_flags(context, X509_V_FLAG_PARTIAL_CHAIN); /* an authority need not be a root */
        X509_STORE_CTX_set_time(context, 0, (time_t)(wall_ms / 1000));
        X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(context), SECURITY_LEVEL);
        rc = X509_verify_cert(context) == 1 ? holder_read(own, ret, e)
                                            : error_set(e, ERRC_DENIED, "The client's certificate is refused: %s",
                                                        X509_verify_cert_error_string(X509_STORE_CTX_get_error(context)));
    }
    X509_STORE_CTX_free(context);
    sk_X509_pop_free(shown, X509_free);
    X509_STORE_free(store);
    ERR_clear_error();
    return rc;
}
