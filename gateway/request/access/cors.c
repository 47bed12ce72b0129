#include "gateway/request/access/cors.h"

#include "common/base/mem.h"
#include "gateway/request/document_load.h"
#include "gateway/s3/documents/s3_cors.h"

#include <fnmatch.h>

#define VARY "Origin, Access-Control-Request-Headers, Access-Control-Request-Method"
/* Browsers ignore the star in requests with credentials. */
#define EXPOSED "ETag, Date, Accept-Ranges, Content-Range, Content-Encoding, Content-Disposition, x-amz-request-id, x-amz-version-id, *"

static void add_header(struct request *r, const char *name, struct slice value)
{
    if (value.len > 0) {
        (void)request_header(r, name, value); /* a value that no header can hold is left out */
    }
}

/* ---- caches ---- */

static bool has_vary(const struct request *r)
{
    bool has = false;
    for (size_t i = 0; i < r->header_count; i++) {
        has = has || slice_equal_str(r->headers[i].name, "Vary");
    }
    return has;
}

void cors_vary(struct request *r)
{
    bool is_read = slice_equal_str(r->s3.method, "GET") || slice_equal_str(r->s3.method, "HEAD");
    if (is_read && ((r->bucket.documents & META_DOC_BIT(META_DOC_CORS)) != 0 || request_config(r)->answers_as_minio) && !has_vary(r)) {
        request_header_str(r, "Vary", VARY);
    }
}

/* ---- what the rules say ---- */

/* "A,b" becomes "a, b". */
static struct slice names_normalize(struct request *r, struct slice text)
{
    uint8_t *bytes = request_zalloc(r, 2 * text.len + 1); /* of a header */
    size_t len = 0;
    bool is_after_comma = false;
    for (size_t i = 0; i < text.len; i++) {
        const uint8_t c = text.data[i];
        if (c == ',' || c == ' ' || c == '\t') {
            is_after_comma = is_after_comma || c == ',';
            continue;
        }
        if (is_after_comma && len > 0) {
            bytes[len++] = ',';
            bytes[len++] = ' ';
        }
        is_after_comma = false;
        bytes[len++] = (uint8_t)(c >= 'A' && c <= 'Z' ? c + ('a' - 'A') : c);
    }
    return slice_of(bytes, len);
}

/* As MinIO does, unless the bucket has rules of its own. */
static bool allows_every_origin(const struct request *r)
{
    return request_config(r)->answers_as_minio && r->site == NULL && r->document == NULL && r->document_status == ERRC_OK;
}

/* MinIO's variable wins over its stored setting. The setting is read for each request, so that all gateways agree at once. */
static bool needs_stored_origins(const struct request *r)
{
    return request_config(r)->answers_as_minio && request_config(r)->cors_origins == NULL && r->site == NULL;
}

static void origins_ask(struct request *r, request_step *next)
{
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(CORS_ORIGINS_SETTING) };
    if (needs_stored_origins(r)) {
        (void)request_query(r, &query, next); /* found again as r->calls */
    } else {
        next(r);
    }
}

static bool origins_include(struct slice origins, struct slice origin)
{
    char *patterns = mem_strndup((const char *)origins.data, origins.len), *text = mem_strndup((const char *)origin.data, origin.len);
    bool is_listed = false;
    for (char *rest = patterns; rest != NULL && !is_listed;) {
        const char *pattern = strsep(&rest, ", ");
        const bool is_ipv6 = strchr(pattern, '[') != NULL; /* fnmatch() would read a set of characters */
        is_listed = (is_ipv6 ? strcmp(pattern, text) : fnmatch(pattern, text, FNM_NOESCAPE)) == 0;
    }
    mem_free(text);
    mem_free(patterns);
    return is_listed;
}

/* After origins_ask(). The server's list limits a bucket's own rules too. It does not cover websites. */
static bool server_allows_origin(const struct request *r, struct slice origin)
{
    if (needs_stored_origins(r)) {
        const struct meta_op *op = &r->calls->op;
        return op->status == ERRC_OK && (op->setting.value.len == 0 || origins_include(op->setting.value, origin));
    }
    const char *origins = request_config(r)->cors_origins;
    return origins == NULL || r->site != NULL || origins_include(slice_str(origins), origin);
}

/* False: no rule allows it. */
static bool allow(struct request *r, const struct s3_cors_request *wanted, bool is_preflight)
{
    struct s3_cors_answer answer;
    if (!server_allows_origin(r, wanted->origin)) {
        return false;
    }
    if (allows_every_origin(r)) {
        answer = (struct s3_cors_answer){ .origin = wanted->origin,
                                          .methods = slice_str("GET, PUT, POST, DELETE, HEAD"),
                                          .exposed = slice_str(EXPOSED) };
    } else if (r->document == NULL || !s3_cors_allows(&r->scratch, r->document, wanted, &answer)) {
        return false;
    }
    add_header(r, "Access-Control-Allow-Origin", answer.origin);
    add_header(r, "Access-Control-Allow-Methods", answer.methods);
    add_header(r, "Access-Control-Allow-Headers", is_preflight ? names_normalize(r, wanted->headers) : SLICE_EMPTY);
    add_header(r, "Access-Control-Expose-Headers", answer.exposed);
    add_header(r, "Access-Control-Max-Age", answer.max_age);
    if (!slice_equal_str(answer.origin, "*")) {
        request_header_str(r, "Access-Control-Allow-Credentials", "true");
    }
    return true;
}

/* An empty Origin is none (S3-SURFACE B4). */
static bool origin_get(const struct request *r, struct slice *ret)
{
    return s3_header_get(&r->s3, "origin", ret) && s3_trim(*ret).len > 0;
}

/* The headers of a preflight choose the rule of an actual request too, where a client sends them there (S3-SURFACE B4). */
static struct s3_cors_request wanted_read(const struct request *r)
{
    struct s3_cors_request wanted = { .method = r->s3.method };
    (void)origin_get(r, &wanted.origin); /* is there */
    if (s3_header_get(&r->s3, "access-control-request-method", &wanted.method)) {
        wanted.method = s3_trim(wanted.method);
    }
    (void)s3_header_get(&r->s3, "access-control-request-headers", &wanted.headers); /* may be absent */
    return wanted;
}

/* ---- actual requests ---- */

static void actual_decide(struct request *r)
{
    struct s3_cors_request wanted = wanted_read(r);
    (void)allow(r, &wanted, false); /* not allowed: the browser keeps the answer from the page */
    if (r->document != NULL || allows_every_origin(r)) {
        request_header_str(r, "Vary", VARY);
    }
    r->cors_next(r);
}

static void actual_loaded(struct request *r)
{
    origins_ask(r, actual_decide);
}

void cors_then(struct request *r, request_step *next)
{
    struct slice origin;
    if (r->s3.bucket.len == 0 || !origin_get(r, &origin)) {
        next(r);
        return;
    }
    r->cors_next = next;
    document_load(r, META_DOC_CORS, &s3_document_cors, actual_loaded);
}

/* ---- preflights ---- */

static void forbid(struct request *r, struct slice method, const char *message)
{
    bool of_object = r->document != NULL && r->s3.key.len > 0;
    (void)s3_fail(&r->err, S3_ERROR_ACCESS_FORBIDDEN, message); /* sent now */
    s3_error_add(&r->err, "Method", method.len > 0 ? method : r->s3.method);
    s3_error_add(&r->err, "ResourceType", slice_str(of_object ? "OBJECT" : "BUCKET"));
    request_fail(r);
}

/* The first name of the list that no header can have; empty: there is none. */
static struct slice bad_name(struct slice headers)
{
    while (headers.len > 0) {
        const uint8_t *comma = memchr(headers.data, ',', headers.len);
        size_t len = comma != NULL ? (size_t)(comma - headers.data) : headers.len;
        struct slice name = s3_trim(slice_of(headers.data, len));
        if (name.len > 0 && !s3_cors_header_valid(name)) {
            return name;
        }
        headers = slice_skip(headers, len + 1);
    }
    return SLICE_EMPTY;
}

static void refuse_value(struct request *r, const char *header, struct slice value)
{
    request_fail_with(r, S3_ERROR_BAD_REQUEST,
                      arena_format(&r->scratch, "Invalid %s: %.*s", header, (int)value.len, (const char *)value.data));
}

static void preflight_decide(struct request *r)
{
    struct slice method = SLICE_EMPTY;
    bool has_method = s3_header_get(&r->s3, "access-control-request-method", &method);
    struct s3_cors_request wanted = wanted_read(r);
    struct slice name = bad_name(wanted.headers);
    method = s3_trim(method);
    if (r->document_status != ERRC_OK) {
        request_fail_errc(r, r->document_status, NULL);
    } else if (needs_stored_origins(r) && r->calls->op.status != ERRC_OK) {
        request_fail_errc(r, r->calls->op.status, NULL);
    } else if (r->document == NULL && !allows_every_origin(r)) { /* told before what the request lacks (S3-SURFACE E32) */
        forbid(r, method, "CORSResponse: CORS is not enabled for this bucket.");
    } else if (!has_method) {
        request_fail_with(r, S3_ERROR_BAD_REQUEST, "Insufficient information. Access-Control-Request-Method request header needed.");
    } else if (!s3_cors_method_valid(method)) {
        refuse_value(r, "Access-Control-Request-Method", method);
    } else if (name.len > 0) {
        refuse_value(r, "Access-Control-Request-Headers", name);
    } else if (allow(r, &wanted, true)) {
        request_header_str(r, "Vary", VARY);
        r->gate.is_authorized = true; /* by the rules: nothing else is told */
        request_reply_empty(r, 200);
    } else {
        forbid(r, method, NULL);
    }
}

static void preflight_loaded(struct request *r)
{
    origins_ask(r, preflight_decide);
}

void cors_preflight(struct request *r)
{
    struct slice ignored;
    if (!origin_get(r, &ignored)) {
        request_fail_with(r, S3_ERROR_BAD_REQUEST, "Insufficient information. Origin request header needed.");
    } else if (r->s3.bucket.len == 0) {
        request_fail_with(r, S3_ERROR_ACCESS_FORBIDDEN, NULL);
    } else {
        document_load(r, META_DOC_CORS, &s3_document_cors, preflight_loaded);
    }
}
