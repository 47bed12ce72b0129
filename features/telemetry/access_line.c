/* A record as a line of an S3 access log. */
#include "features/telemetry/record_lines.h"

#include "gateway/access/acl.h"
#include "gateway/s3/s3_time.h"
#include "gateway/s3/s3_uri.h"

#include <ctype.h>
#include <inttypes.h>

#define SECRET_NAME_BYTES_MAX 160 /* each letter of the longest one escaped */

static void escaped_write(struct enc *out, struct slice text, bool keeps_spaces)
{
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];
        if (c < ' ' || c > '~' || c == '"' || c == '\\' || (c == ' ' && !keeps_spaces)) {
            enc_format(out, "%%%02X", c);
        } else {
            enc_u8(out, c);
        }
    }
}

/* By its end: a URL that was copied out of a page has "amp;" before each name. */
static bool is_secret(struct slice raw_name)
{
    static const char *const ends[] = { "Signature", "Security-Token", "encryption-customer-key", "LDAPPassword", "WebIdentityToken" };
    uint8_t decoded[SECRET_NAME_BYTES_MAX];
    size_t len;
    if (raw_name.len > sizeof(decoded) || !s3_uri_decode(raw_name, true, decoded, &len)) {
        return false;
    }
    for (size_t i = 0; i < sizeof(ends) / sizeof(ends[0]); i++) {
        if (len >= strlen(ends[i]) && s3_name_equal(slice_skip(slice_of(decoded, len), len - strlen(ends[i])), ends[i])) {
            return true;
        }
    }
    return false;
}

static size_t until(struct slice text, char end)
{
    const uint8_t *at = text.len > 0 ? memchr(text.data, end, text.len) : NULL;
    return at != NULL ? (size_t)(at - text.data) : text.len;
}

void record_url_write(struct enc *out, struct slice url)
{
    size_t len = until(url, '?');
    escaped_write(out, slice_of(url.data, len), false);
    for (url = slice_skip(url, len); url.len > 0; url = slice_skip(url, len)) {
        enc_u8(out, url.data[0]); /* '?' or '&' */
        url = slice_skip(url, 1);
        len = until(url, '&');
        struct slice name = slice_of(url.data, until(slice_of(url.data, len), '='));
        bool hides = name.len < len && is_secret(name);
        escaped_write(out, hides ? name : slice_of(url.data, len), false);
        enc_raw(out, "=XXXX", hides ? 5 : 0);
    }
}

/* ---- fields: each with the space before it ---- */

static void text_field(struct enc *out, struct slice text)
{
    enc_u8(out, ' ');
    escaped_write(out, text.len > 0 ? text : slice_str("-"), false);
}

static void word_field(struct enc *out, const char *word)
{
    text_field(out, word != NULL ? slice_str(word) : SLICE_EMPTY);
}

static void number_field(struct enc *out, bool is_known, uint64_t number)
{
    if (is_known) {
        enc_format(out, " %" PRIu64, number);
    } else {
        word_field(out, NULL);
    }
}

static struct slice header_of(const struct request_record *record, const char *name)
{
    struct slice value = SLICE_EMPTY;
    return s3_header_get(record->s3, name, &value) && value.len > 0 ? value : slice_str("-");
}

/* Where it is not the subresource in capitals. */
static const char *resource_of(const struct s3_request *s3)
{
    static const char *const names[][3] = {
        /* subresource, of a bucket, of an object */
        { "uploadId", NULL, "UPLOAD" }, { "uploads", "UPLOADS", "UPLOADS" },
        { "delete", "MULTI_OBJECT_DELETE", NULL }, { "policy", "BUCKETPOLICY", NULL }, { "policyStatus", "POLICY_STATUS", NULL },
        { "logging", "LOGGING_STATUS", NULL }, { "versions", "BUCKETVERSIONS", NULL }, { "tagging", "TAGGING", "OBJECT_TAGGING" },
        { "object-lock", "OBJECT_LOCK_CONFIGURATION", NULL }, { "attributes", NULL, "OBJECT_ATTRIBUTES" }, { "list-type", "BUCKET", NULL },
    };
    const char *selector = s3->operation != S3_OPERATION_NONE ? s3_operation_row(s3->operation)->query : "";
    if (s3->operation == S3_OPERATION_UPLOAD_PART || s3->operation == S3_OPERATION_UPLOAD_PART_COPY) {
        return "PART";
    }
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        const char *name = names[i][s3->key.len > 0 ? 2 : 1];
        if (name != NULL && strcmp(selector, names[i][0]) == 0) {
            return name;
        }
    }
    return selector[0] != '\0' ? selector : s3->key.len > 0 ? "OBJECT" : "BUCKET";
}

static void operation_field(struct enc *out, const struct request_record *record)
{
    const struct s3_request *s3 = record->s3;
    bool copies = s3->operation == S3_OPERATION_COPY_OBJECT || s3->operation == S3_OPERATION_UPLOAD_PART_COPY;
    if (record->subject->role == RECORD_OF_ENTRY) {
        word_field(out, "BATCH.DELETE.OBJECT");
        return;
    }
    word_field(out, record->is_website ? "WEBSITE." : "REST.");
    escaped_write(out, copies ? slice_str("COPY") : s3->method, false);
    enc_u8(out, '.');
    for (const char *c = record->is_website ? "OBJECT" : resource_of(s3); *c != '\0'; c++) {
        enc_raw(out, "_", isupper((uint8_t)c[0]) && islower((uint8_t)c[1]) ? 1 : 0); /* requestPayment: REQUEST_PAYMENT */
        enc_u8(out, *c == '-' ? '_' : (uint8_t)toupper((uint8_t)*c));
    }
    if (record->subject->role == RECORD_OF_SOURCE) {
        enc_format(out, "%s", copies ? "_GET" : "_SOURCE");
    }
}

static bool needs_acl(const struct request_record *record)
{
    enum s3_operation operation = record->s3->operation;
    struct slice canned = SLICE_EMPTY;
    (void)s3_value_get(record->s3, "x-amz-acl", &canned);
    bool sets = acl_grants_present(record->s3) ||
                (canned.len > 0 && !slice_equal_str(canned, "private") && !slice_equal_str(canned, "bucket-owner-full-control"));
    return record->subject->ground.by == ACCESS_BY_ACL || operation == S3_OPERATION_PUT_BUCKET_ACL ||
           operation == S3_OPERATION_PUT_OBJECT_ACL || (sets && record->subject->role == RECORD_OF_REQUEST);
}

/* From the request line to the user agent. What belongs to the exchange stands in the request's own line alone. */
static void exchange_fields(struct enc *out, const struct request_record *record)
{
    bool is_own = record->subject->role == RECORD_OF_REQUEST;
    if (is_own) {
        enc_raw(out, " \"", 2);
        escaped_write(out, record->s3->method, false);
        enc_u8(out, ' ');
        record_url_write(out, record->s3->target);
        enc_format(out, " HTTP/1.%u\"", record->http->minor_version);
    } else {
        word_field(out, NULL);
    }
    number_field(out, record->status != 0, record->status);
    word_field(out, record->error != S3_ERROR_NONE ? s3_error_code(record->error) : NULL);
    number_field(out, is_own && record->sent_bytes > 0, record->sent_bytes);
    number_field(out, record->subject->has_size, record->subject->size);
    number_field(out, is_own, record->total_ms);
    number_field(out, is_own, record->turnaround_ms);
    if (is_own) {
        enc_raw(out, " \"", 2);
        record_url_write(out, header_of(record, "Referer"));
        enc_raw(out, "\" \"", 3);
        escaped_write(out, header_of(record, "User-Agent"), true);
        enc_u8(out, '"');
    } else {
        enc_raw(out, " - -", 4);
    }
}

void access_line_write(struct enc *out, const struct request_record *record)
{
    static const char *const forms[] = { NULL, "AuthHeader", "QueryString", "HtmlForm" };
    const struct record_subject *subject = record->subject;
    const struct principal *who = record->auth->principal;
    char t[S3_TIME_HTTP_BYTES]; /* Sun, 06 Nov 1994 08:49:37 GMT */
    s3_time_http(record->wall_ms, t);
    escaped_write(out, subject->bucket->owner, false);
    text_field(out, subject->bucket_name);
    enc_format(out, " [%.2s/%.3s/%.4s:%.8s +0000]", t + 5, t + 8, t + 12, t + 17);
    text_field(out, record->address);
    text_field(out, who == NULL ? SLICE_EMPTY : who->kind == PRINCIPAL_ROOT ? who->account.canonical_id : who->arn);
    word_field(out, record->id);
    operation_field(out, record);
    enc_raw(out, " -", subject->key.len > 0 ? 1 : 2);
    s3_uri_encode(out, subject->key, true);
    exchange_fields(out, record);
    text_field(out, subject->version_id);
    word_field(out, record->host_id);
    word_field(out, record->auth->form == AUTH_FORM_NONE ? NULL : record->auth->is_v2 ? "SigV2" : "SigV4");
    word_field(out, record->http->tls_cipher);
    word_field(out, forms[record->auth->form]);
    text_field(out, header_of(record, "Host"));
    word_field(out, record->http->tls_version);
    word_field(out, NULL); /* access point */
    word_field(out, needs_acl(record) ? "Yes" : NULL);
    enc_u8(out, '\n');
}
