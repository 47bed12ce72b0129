/*
 * request_record - who did what: at its end a request tells gateway_config.record of itself, and of each further object that it named.
 *
 * Nothing is made for a bucket without access logs, unless the gateway records all requests.
 * Thread: the request's loop.  Memory: a record is borrowed for the call.
 */
#ifndef GATEWAY_REQUEST_REQUEST_RECORD_H
#define GATEWAY_REQUEST_REQUEST_RECORD_H

#include "common/http/http_request.h"
#include "common/messages/metadata_messages.h"
#include "gateway/access/access_decide.h"
#include "gateway/auth/auth_request.h"

struct request;

enum record_role {
    RECORD_OF_REQUEST,
    RECORD_OF_ENTRY,                  /* of DeleteObjects */
    RECORD_OF_SOURCE,                 /* of a copy or a rename */
};

struct record_subject {
    enum record_role role;
    const struct meta_bucket *bucket; /* id 0: none was found, or looked for */
    struct slice bucket_name, key;
    struct slice version_id;          /* that was named, read or made */
    bool is_delete_marker;
    bool has_size;
    uint64_t size;                    /* of the whole object, or of a part */
    enum s3_error error;              /* of an entry */
    struct access_ground ground;
    struct record_subject *next;
};

struct request_record {
    const struct record_subject *subject;
    unsigned number;                  /* among those of its request, from 0 */
    const struct s3_request *s3;
    const struct http_request *http;
    const struct auth_result *auth;   /* principal NULL: he is not who he claims to be, or it did not come so far */
    const char *id, *host_id;
    struct slice address;
    bool is_website;
    bool is_cut;                      /* the answer was begun and could not be finished */
    uint64_t wall_ms;
    unsigned status;                  /* 0: the client left before there was one */
    enum s3_error error;
    uint64_t received_bytes, sent_bytes;
    uint64_t total_ms, turnaround_ms; /* the latter from the end of the request to the head of the answer */
};

static inline bool record_is_logged(const struct meta_bucket *bucket)
{
    return (bucket->documents & META_DOC_BIT(META_DOC_LOGGING)) != 0;
}

bool request_is_recorded(const struct request *r, const struct meta_bucket *bucket);
/* Borrows it until the request ends. Those that are added last are told first. */
void request_subject_add(struct request *r, struct record_subject *subject);
/* After the check of a source, as it is now. */
struct access_check;
void request_source_add(struct request *r, const struct access_check *check);
/* The request goes on with other keys, as a website does after a refusal: its record stays that of the present one. */
void request_subject_keep(struct request *r);
/* At the end, while the answers of the metadata are still there. */
void request_record_tell(struct request *r, uint64_t sent_bytes);

#endif
