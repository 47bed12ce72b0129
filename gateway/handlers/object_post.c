/*
 * A form upload (POST Object, S3-SURFACE 2.9).
 *
 *   READING (fields) -> authenticated by its policy -> ASKED (bucket) -> authorised -> object_put.c, whose answer is given here
 *
 * The credentials, the key and everything else that PutObject has in its head stand in the body before the file. Once they are
 * there they take the place of the request's headers, and the file is read as the body of a PutObject.
 */
#include "gateway/handlers/object_post.h"

#include "common/base/assert.h"
#include "gateway/request/access/request_authenticate.h"
#include "gateway/request/key_slashes.h"
#include "gateway/request/operations.h"
#include "gateway/s3/documents/s3_xml_write.h"
#include "gateway/s3/minio_extensions.h"
#include "gateway/s3/s3_form_headers.h"
#include "gateway/s3/s3_known_names.h"
#include "gateway/s3/s3_uri.h"

/* ---- the answer ---- */

static struct slice text_keep(struct request *r, struct enc *text)
{
    struct slice copy = arena_copy(&r->scratch, enc_slice(text)); /* bounded by the form */
    ASSERT(IMPLIES(copy.len > 0, copy.data != NULL));
    enc_free(text);
    return copy;
}

static void text_add(struct enc *text, const char *more)
{
    enc_raw(text, more, strlen(more));
}

/* URL of the object, as the bucket was addressed. */
static struct slice location_make(struct request *r)
{
    struct enc text = ENC_INIT;
    struct slice host;
    if (!s3_header_get(&r->s3, "host", &host)) {
        host = SLICE_EMPTY;
    }
    text_add(&text, r->http->client_uses_tls ? "https://" : "http://");
    enc_raw(&text, host.data, host.len);
    text_add(&text, "/");
    if (!r->s3.is_virtual_hosted) {
        enc_raw(&text, r->s3.bucket.data, r->s3.bucket.len);
        text_add(&text, "/");
    }
    s3_uri_encode(&text, r->s3.key, true);
    return text_keep(r, &text);
}

/* False: there is no place to go to that a browser would take. */
static bool redirect_make(struct request *r, const char *etag, struct slice *ret_url)
{
    struct slice url;
    const struct s3_form *form = r->body.form;
    if (!s3_form_get(form, "success_action_redirect", &url) && !s3_form_get(form, "redirect", &url)) {
        return false;
    }
    if (!s3_name_starts(url, "http://") && !s3_name_starts(url, "https://")) {
        return false;
    }
    struct enc text = ENC_INIT;
    enc_raw(&text, url.data, url.len);
    text_add(&text, memchr(url.data, '?', url.len) == NULL ? "?bucket=" : "&bucket=");
    s3_uri_encode(&text, r->s3.bucket, false);
    text_add(&text, "&key=");
    s3_uri_encode(&text, r->s3.key, false);
    text_add(&text, "&etag=%22");
    text_add(&text, etag);
    text_add(&text, "%22");
    *ret_url = text_keep(r, &text);
    return true;
}

static void created_answer(struct request *r, struct slice location, const char *etag)
{
    s3_xml_raw(&r->out, "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n");
    s3_xml_open(&r->out, "PostResponse");
    s3_xml_element(&r->out, "Location", location);
    s3_xml_element(&r->out, "Bucket", r->s3.bucket);
    s3_xml_element(&r->out, "Key", r->s3.key);
    s3_xml_element_etag(&r->out, "ETag", slice_str(etag));
    s3_xml_close(&r->out, "PostResponse");
    request_reply_xml(r, 201);
}

void object_post_answer(struct request *r, const char *etag)
{
    struct slice url, status = SLICE_EMPTY;
    if (redirect_make(r, etag, &url) && request_header(r, "Location", url)) {
        request_reply_empty(r, 303);
        return;
    }
    struct slice location = location_make(r);
    (void)request_header(r, "Location", location); /* of encoded bytes */
    (void)s3_form_get(r->body.form, "success_action_status", &status); /* empty: 204 */
    if (slice_equal_str(status, "201")) {
        created_answer(r, location, etag);
    } else {
        request_reply_empty(r, slice_equal_str(status, "200") ? 200 : 204);
    }
}

/* ---- from the form to PutObject ---- */

static void post_named(struct request *r)
{
    request_bucket(r, object_put);
}

static void post_authenticated(struct request *r)
{
    unsigned ignored; /* of reads */
    if (s3_form_headers(r->body.form, &r->s3, &r->err) != S3_ERROR_NONE ||
        (request_config(r)->answers_as_minio && minio_extensions_check(&r->s3, &r->err) != S3_ERROR_NONE) ||
        s3_known_names_check(&r->s3, request_config(r)->ignored_headers, &ignored, &r->err) != S3_ERROR_NONE) {
        request_fail(r);
    } else {
        key_slashes_then(r, post_named);
    }
}

/* The fields are complete, and the first bytes of the file are at hand. */
static void post_filled(struct request *r)
{
    struct slice key;
    if (s3_form_expand(r->body.form, &r->err) != S3_ERROR_NONE ||
        s3_form_key(r->body.form, &key, &r->err) != S3_ERROR_NONE) { /* before a condition of the policy misses it */
        request_fail(r);
    } else {
        request_authenticate(r, post_authenticated);
    }
}

/* ---- the fields ---- */

static void on_fields(void *data, struct http_request *http, const struct http_piece *piece)
{
    struct request *r = data;
    struct upload_body *body = &r->body;
    struct slice nothing;
    enum s3_error code = S3_ERROR_NONE;
    if (piece->code != ERRC_OK) {
        code = s3_fail(&r->err, piece->code == ERRC_TIMEOUT ? S3_ERROR_REQUEST_TIMEOUT : S3_ERROR_INCOMPLETE_BODY, NULL);
    }
    body->input = piece->data;
    body->at_end = piece->is_end;
    while (code == S3_ERROR_NONE && body->input.len > 0 && !body->form->at_file) {
        code = s3_form_push(body->form, &body->input, &nothing, &r->err);
    }
    body->length -= code == S3_ERROR_NONE ? piece->data.len - body->input.len : 0;
    if (code == S3_ERROR_NONE && !body->form->at_file && piece->is_end) {
        code = s3_form_finish(body->form, &r->err);
    }
    if (code == S3_ERROR_NONE && !body->form->at_file) {
        http_body_read(http, on_fields, r);
        return;
    }
    request_resume(r);
    if (code == S3_ERROR_NONE) {
        post_filled(r);
    } else {
        request_fail(r);
    }
}

void object_post(struct request *r)
{
    struct slice type = SLICE_EMPTY;
    struct s3_form *form = request_zalloc(r, sizeof(*form));
    (void)s3_header_get(&r->s3, "content-type", &type); /* empty: no form */
    if (s3_form_init(form, type, &r->scratch, &r->err) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    if (r->auth.form != AUTH_FORM_NONE) {
        request_fail_with(r, S3_ERROR_INVALID_REQUEST, "A form upload must be signed in its form fields, not in its headers.");
        return;
    }
    if (r->http->content_length < 0) {
        request_fail_with(r, S3_ERROR_MISSING_CONTENT_LENGTH, NULL);
        return;
    }
    r->body.form = form;
    r->body.length = (uint64_t)r->http->content_length;
    request_hold(r);
    http_body_deadline(r->http, DOCUMENT_MS); /* of the fields: the file has none */
    http_body_read(r->http, on_fields, r);
}
