/*
 * auth_request - the one door through which every request passes before a handler sees it.
 *
 * Recognises each form of credentials (S3-SURFACE 2.1), refuses everything else, and hands back a
 * verified principal, the way the payload is protected and what the chunk decoder needs. No handler
 * reads credentials itself. Pure: no clock (the caller gives the time), no I/O.
 * Thread: a config with its key cache belongs to one executor.
 * Memory: results are values or views of the request and its arena, and a reference to the principal;
 * auth_result_wipe() erases keys and releases it.
 */
#ifndef GATEWAY_AUTH_REQUEST_H
#define GATEWAY_AUTH_REQUEST_H

#include "common/base/digest.h"
#include "common/base/error.h"
#include "common/base/slice.h"
#include "gateway/access/principal.h"
#include "gateway/s3/s3_request.h"

#include <stdbool.h>
#include <stdint.h>

#define AUTH_SKEW_MAX_MS (15u * 60 * 1000)
#define AUTH_PRESIGN_SECONDS_MAX 604800u
#define AUTH_ACCESS_KEY_BYTES_MAX 128
#define AUTH_SECRET_BYTES_MAX 128
#define AUTH_DATE_BYTES 16  /* 20130524T000000Z */
#define AUTH_SCOPE_BYTES 128
#define AUTH_SIGNATURE_BYTES 64 /* hex digits */

struct auth_identity {
    const char *service; /* set by the caller: what the request is signed for (static), or NULL */
    uint64_t as_of_ms;   /* likewise: the time at which a session must not have expired; 0: now */
    char secret[AUTH_SECRET_BYTES_MAX];
    size_t secret_len;
    struct principal *principal; /* whose key it is */
    enum s3_error refusal;       /* where it is nobody's; NONE: InvalidAccessKeyId. SlowDown: that has to be read first */
    const char *why;             /* the refusal's message (static), or NULL */
};

struct auth_identities {
    /* Fills *ret_identity; false: no such key, or it is disabled or expired. The caller wipes the secret after use
     * and releases the principal. */
    bool (*find)(void *data, struct slice access_key, struct auth_identity *ret_identity);
    void *data;
    /* The same for a key that comes with a session token. NULL: there are none. */
    bool (*find_session)(void *data, struct slice access_key, struct slice token, struct auth_identity *ret_identity);
};

struct auth_key_cache; /* auth_sigv4.h */

struct auth_config {
    struct auth_identities identities;
    struct slice region;
    bool any_region;                    /* accept every region name in a scope */
    bool refuse_unsigned_without_tls;   /* UNSIGNED-PAYLOAD over plain http: AccessDenied */
    bool accepts_v2;                    /* signature version 2, else InvalidRequest */
    bool answers_as_minio;              /* tolerate changes by proxies that cannot affect a request */
    bool allow_anonymous;               /* no credentials at all: principal_anonymous(); else AccessDenied */
    struct auth_key_cache *cache;       /* may be NULL */
    const char *service;                /* not NULL: a request of IAM or STS, signed for this service ... */
    struct slice body_hex;              /* ... whose body has this SHA-256 */
};

static inline const char *auth_service(const struct auth_config *config)
{
    return config->service != NULL ? config->service : "s3";
}

enum auth_form { AUTH_FORM_NONE, AUTH_FORM_HEADER, AUTH_FORM_PRESIGNED, AUTH_FORM_POST };

enum auth_payload {
    AUTH_PAYLOAD_NO_HASH,                 /* plain body; payload_text stands for its hash, and no body has that */
    AUTH_PAYLOAD_SHA256,                  /* plain body; its SHA-256 must be payload_sha256 */
    AUTH_PAYLOAD_UNSIGNED,                /* plain body */
    AUTH_PAYLOAD_CHUNKS_SIGNED,           /* aws-chunked */
    AUTH_PAYLOAD_CHUNKS_SIGNED_TRAILER,   /* aws-chunked, signed trailer */
    AUTH_PAYLOAD_CHUNKS_UNSIGNED_TRAILER, /* aws-chunked, unsigned chunks and trailer */
};

struct auth_result {
    enum auth_form form;                  /* NONE: anonymous */
    struct slice access_key;              /* view of the arena; anonymous: empty */
    struct slice tried_key;               /* likewise: the key whose signature was compared. It is also written on an error */
    struct principal *principal;          /* a reference */
    size_t secret_bytes;                  /* the length of the secret that signed */
    bool is_v2;                           /* signature version 2 */
    bool has_unsigned_acl;                /* of a PutObject, which must be refused unless its bucket ignores the header */
    enum auth_payload payload;
    struct slice payload_text;            /* x-amz-content-sha256 as sent, or what counts without it */
    uint8_t payload_sha256[SHA256_BYTES]; /* AUTH_PAYLOAD_SHA256 */
    uint64_t decoded_bytes;               /* chunk modes: length of the object */
    struct slice trailer_name;            /* lower case; empty: no trailer declared */
    uint8_t signing_key[SHA256_BYTES];    /* chunk modes with signatures */
    struct arena *arena;                  /* chunk modes with signatures: for what a refusal shows, as is `canonical` */
    struct slice canonical;
    char seed_signature[AUTH_SIGNATURE_BYTES + 1];
    char date[AUTH_DATE_BYTES + 1]; /* empty: a URL of version 2, which does not say when it was signed */
    char scope[AUTH_SCOPE_BYTES]; /* date/region/s3/aws4_request */
};

static inline bool auth_payload_is_chunked(enum auth_payload payload)
{
    return payload >= AUTH_PAYLOAD_CHUNKS_SIGNED;
}

static inline bool auth_payload_has_chunk_signatures(enum auth_payload payload)
{
    return payload == AUTH_PAYLOAD_CHUNKS_SIGNED || payload == AUTH_PAYLOAD_CHUNKS_SIGNED_TRAILER;
}

/*
 * request  parsed by s3_request_parse()
 * wall_ms  now, milliseconds since 1970 UTC
 * Errors   those of S3-SURFACE 2.1-2.8 and 2.10; on an error only ret->tried_key is written.
 */
MUST_CHECK enum s3_error auth_check(const struct auth_config *config, struct s3_request *request,
                                    uint64_t wall_ms, struct auth_result *ret,
                                    struct s3_error_info *err);

void auth_result_wipe(struct auth_result *result);

#endif
