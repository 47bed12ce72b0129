/*
 *   CONFIGURATION -> redirected by a rule, or
 *   OBJECT  found: redirected by its own header, or its bytes
 *     | refused
 *     +-> FOLDER (path without slash)  its index document is there: redirected to path + "/"
 *           | refused
 *           +-> redirected by a rule for the error's code, or ERROR_DOCUMENT with the code of the first refusal, or a small page
 */
#include "gateway/request/website.h"

#include "common/base/assert.h"
#include "gateway/request/access/cors.h"
#include "gateway/request/dispatch.h"
#include "gateway/request/document_load.h"
#include "gateway/request/gateway_state.h"
#include "gateway/request/operations.h"
#include "gateway/s3/documents/s3_website.h"
#include "gateway/s3/documents/s3_xml_write.h"
#include "gateway/s3/s3_uri.h"

enum site_step { SITE_CONFIGURATION, SITE_OBJECT, SITE_FOLDER, SITE_ERROR_DOCUMENT };

struct site {
    enum site_step step;
    const struct s3_xml_node *configuration;
    struct s3_website_place place;
    struct s3_error_info refusal; /* the first one */
    struct s3_error_info second;  /* of the error document; no code: it was not tried */
    size_t header_count;          /* of every answer */
};

/* ---- answers ---- */

static void page_item(struct enc *out, const char *name, struct slice value)
{
    s3_xml_raw(out, "<li>");
    s3_xml_raw(out, name);
    s3_xml_raw(out, ": ");
    s3_xml_text(out, value);
    s3_xml_raw(out, "</li>\n");
}

static void page_error(struct enc *out, const struct s3_error_info *err)
{
    page_item(out, "Code", slice_str(s3_error_told_code(err)));
    page_item(out, "Message", slice_str(err->message != NULL ? err->message : s3_error_text(err->code)));
    for (size_t i = 0; i < err->extra_count; i++) {
        page_item(out, err->extras[i].name, err->extras[i].value);
    }
    if (err->code == S3_ERROR_METHOD_NOT_ALLOWED) {
        page_item(out, "ResourceType", slice_str("OBJECT"));
    }
}

/* Built as AWS builds it: programs look for its items (S3-SURFACE E44). */
static void answer_page(struct request *r)
{
    const struct s3_error_info *err = &r->site->refusal;
    unsigned status = s3_error_told_status(err);
    const char *message = err->message != NULL ? err->message : s3_error_text(err->code);
    char *title = arena_format(&r->scratch, "%u %s", status, http_reason(status));
    ASSERT(title != NULL);
    request_header_str(r, "x-amz-error-code", s3_error_told_code(err));
    request_header_str(r, "x-amz-error-message", message);
    if (err->code == S3_ERROR_METHOD_NOT_ALLOWED) {
        request_header_str(r, "Allow", "GET, HEAD");
    }
    r->err = *err;
    if (r->http->is_head) {
        request_reply_empty(r, status);
        return;
    }
    enc_reset(&r->out);
    s3_xml_raw(&r->out, "<html>\n<head><title>");
    s3_xml_raw(&r->out, title);
    s3_xml_raw(&r->out, "</title></head>\n<body>\n<h1>");
    s3_xml_raw(&r->out, title);
    s3_xml_raw(&r->out, "</h1>\n<ul>\n");
    page_error(&r->out, err);
    page_item(&r->out, "RequestId", slice_str(r->id));
    page_item(&r->out, "HostId", slice_str(r->host_id));
    s3_xml_raw(&r->out, "</ul>\n");
    if (r->site->second.code != S3_ERROR_NONE) {
        s3_xml_raw(&r->out, "<h3>The error document cannot be shown either</h3>\n<ul>\n");
        page_error(&r->out, &r->site->second);
        s3_xml_raw(&r->out, "</ul>\n");
    }
    s3_xml_raw(&r->out, "<hr/>\n</body>\n</html>\n");
    request_reply_document(r, status, "text/html; charset=utf-8");
}

/* A redirection tells what the configuration or the object's owner made public by it. */
static void answer_redirect(struct request *r, unsigned status, struct slice location)
{
    r->err = (struct s3_error_info)S3_ERROR_INFO_INIT;
    if (!request_header(r, "Location", location)) {
        (void)s3_fail(&r->site->refusal, S3_ERROR_INTERNAL_ERROR, "The redirect location cannot be sent in a header."); /* sent now */
        answer_page(r);
        return;
    }
    r->gate.is_authorized = true;
    request_reply_empty(r, status);
}

/* ---- objects ---- */

/* Begins anew: what an object that was tried before has left is given back. */
static void site_get(struct request *r, enum site_step step, struct slice key)
{
    if (r->cleanup != NULL) {
        r->cleanup(r);
        r->cleanup = NULL;
    }
    r->state = NULL;
    r->header_count = r->site->header_count;
    if (step != SITE_ERROR_DOCUMENT) { /* the log names why it is sent */
        r->err = (struct s3_error_info)S3_ERROR_INFO_INIT;
    }
    r->access = (struct access_check){ .need_count = 0 };
    r->site->step = step;
    r->s3.key = key;
    object_get(r);
}

bool website_found(struct request *r, const struct meta_body *body)
{
    const struct site *site = r->site;
    struct meta_pair pair;
    if (site->step == SITE_FOLDER) {
        struct enc path = ENC_INIT;
        enc_u8(&path, '/');
        s3_uri_encode(&path, site->place.key, true);
        enc_u8(&path, '/');
        answer_redirect(r, 302, arena_copy(&r->scratch, enc_slice(&path)));
        enc_free(&path);
        return true;
    }
    for (size_t at = 0; meta_pairs_next(body->headers, &at, &pair);) {
        if (slice_equal_str(pair.name, "x-amz-website-redirect-location")) {
            answer_redirect(r, 301, pair.value);
            return true;
        }
    }
    return false;
}

/* ---- refusals ---- */

static void answer_error(struct request *r)
{
    struct site *site = r->site;
    unsigned status = s3_error_told_status(&site->refusal);
    struct s3_website_redirect redirect;
    struct slice document = s3_xml_child_text(s3_xml_child(site->configuration, "ErrorDocument"), "Key");
    if (s3_website_route(&r->scratch, site->configuration, &site->place, status, &redirect)) {
        r->header_count = site->header_count;
        answer_redirect(r, redirect.status, redirect.location);
    } else if (document.len > 0 && status < 500) {
        r->status_as = status;
        r->err = site->refusal;
        r->s3.header_count = 0; /* conditions and ranges were meant for the page */
        if (site->refusal.code == S3_ERROR_INVALID_RANGE) {
            site->header_count = r->header_count; /* Content-Range goes with the 416, whatever its body */
        }
        site_get(r, SITE_ERROR_DOCUMENT, document);
    } else {
        answer_page(r);
    }
}

void website_refused(struct request *r)
{
    struct site *site = r->site;
    struct slice key = site->place.key;
    if (site->step == SITE_CONFIGURATION || site->step == SITE_OBJECT) {
        site->refusal = r->err;
        request_subject_keep(r);
    }
    if (site->step == SITE_FOLDER && s3_error_status(r->err.code) >= 500) { /* the folder may exist */
        site->refusal = r->err;
    }
    int status = s3_error_status(site->refusal.code);
    bool may_be_folder = site->step == SITE_OBJECT && (status == 404 || status == 403) && key.len > 0 && key.data[key.len - 1] != '/';
    if (may_be_folder) {
        site_get(r, SITE_FOLDER, s3_website_folder_key(&r->scratch, site->configuration, key));
    } else if (site->step == SITE_OBJECT || site->step == SITE_FOLDER) {
        answer_error(r);
    } else {
        if (site->step == SITE_ERROR_DOCUMENT) {
            site->second = r->err;
        }
        r->status_as = 0;
        r->header_count = site->header_count;
        answer_page(r);
    }
}

/* ---- the request ---- */

static void site_loaded(struct request *r)
{
    struct site *site = r->site;
    struct s3_website_redirect redirect;
    if (r->document_status != ERRC_OK) {
        request_fail_errc(r, r->document_status, NULL);
        return;
    }
    if (r->document == NULL) {
        bool no_bucket = r->calls->op.documents.outcome == META_NO_BUCKET;
        (void)s3_fail(&r->err, no_bucket ? S3_ERROR_NO_SUCH_BUCKET : S3_ERROR_NO_SUCH_WEBSITE_CONFIGURATION, NULL); /* sent now */
        s3_error_add(&r->err, "BucketName", r->s3.bucket);
        request_fail(r);
        return;
    }
    site->configuration = r->document;
    r->bucket = r->calls->op.documents.bucket; /* for cors_vary() of a redirection */
    if (s3_website_redirect_all(&r->scratch, site->configuration, &site->place, &redirect) ||
        s3_website_route(&r->scratch, site->configuration, &site->place, 0, &redirect)) {
        answer_redirect(r, redirect.status, redirect.location);
        return;
    }
    site_get(r, SITE_OBJECT, s3_website_key(&r->scratch, site->configuration, site->place.key));
}

static void site_load(struct request *r)
{
    r->site->header_count = r->header_count;
    if (gateway_knows_transforms(r->gateway, r->http)) {
        document_load(r, META_DOC_WEBSITE, &s3_document_website, site_loaded);
    } else {
        request_transforms_ask(r, site_load); /* whose answer counts for this request */
    }
}

void website_request(void *data, struct http_request *http)
{
    struct gateway *gateway = data;
    struct request *r = dispatch_begin(gateway, http);
    r->site = request_zalloc(r, sizeof(*r->site));
    r->auth.principal = principal_anonymous();
    if (s3_request_parse_site(&r->s3, &gateway->config.site, r->arena, &r->err) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    if (dispatch_overloaded(r)) {
        return;
    }
    r->site->place = (struct s3_website_place){ .is_tls = http->client_uses_tls, .host = r->s3.host, .key = r->s3.key };
    cors_then(r, site_load);
}
