#include "gateway/request/access/request_authenticate.h"

#include "gateway/auth/auth_form.h"
#include "gateway/request/access/cors.h"
#include "gateway/request/gateway_state.h"

/* The fields of the form are complete; so far the request was nobody's. */
static enum s3_error check_form(struct request *r)
{
    struct upload_body *body = &r->body;
    struct auth_form_range range;
    struct auth_result auth;
    enum s3_error code = auth_form_check(&r->gateway->auth[r->http->loop_index], body->form, &r->s3, r->wall_ms, &auth, &range, &r->err);
    r->auth.tried_key = auth.tried_key;
    if (code == S3_ERROR_NONE) {
        auth_result_wipe(&r->auth);
        r->auth = auth;
        body->bytes_min = range.min;
        body->bytes_max = range.max;
    }
    return code;
}

static enum s3_error check_signature(struct request *r)
{
    if (r->body.form != NULL) {
        return check_form(r);
    }
    enum s3_error code = auth_check(&r->gateway->auth[r->http->loop_index], &r->s3, r->wall_ms, &r->auth, &r->err);
    bool is_read = slice_equal_str(r->s3.method, "GET") || slice_equal_str(r->s3.method, "HEAD");
    return code == S3_ERROR_NONE && r->http->content_length == 0 && !is_read ? upload_body_check_empty(r) : code; /* before the bucket */
}

/* Signed for another region: SDKs take the right one from the document, and of an answer to HEAD from the header. */
static void refuse(struct request *r)
{
    for (size_t i = 0; i < r->err.extra_count && r->s3.bucket.len > 0; i++) {
        if (strcmp(r->err.extras[i].name, "Region") == 0) {
            (void)request_header(r, "x-amz-bucket-region", r->err.extras[i].value); /* ours, from the configuration */
        }
    }
    if (r->body.form != NULL) {
        request_fail(r); /* its cross-origin headers are there already */
    } else {
        cors_then(r, request_fail);
    }
}

static bool is_presigned_download(const struct request *r)
{
    return r->auth.form == AUTH_FORM_PRESIGNED &&
           (r->s3.operation == S3_OPERATION_GET_OBJECT || r->s3.operation == S3_OPERATION_GET_BUCKET_ARCHIVE);
}

static enum s3_error authenticate(struct gate *gate)
{
    struct request *r = container_of(gate, struct request, gate);
    r->err = (struct s3_error_info)S3_ERROR_INFO_INIT;
    const enum s3_error code = check_signature(r);
    gate_note_signature(gate, r->auth.tried_key, code == S3_ERROR_NONE ? &r->auth : NULL);
    gate->principal = r->auth.principal;
    gate->access_key = r->auth.access_key;
    if (code == S3_ERROR_NONE && r->http->is_download && !is_presigned_download(r)) {
        return s3_fail(&r->err, S3_ERROR_ACCESS_DENIED, "This address serves only presigned downloads.");
    }
    return code;
}

static void on_verdict(struct gate *gate)
{
    struct request *r = container_of(gate, struct request, gate);
    request_resume(r);
    if (gate->verdict == GATE_PASSED) {
        r->admitted_next(r);
        return;
    }
    if (gate->refreshed != ERRC_OK) { /* nobody can say whether there is such a key: worth another try */
        request_fail_errc(r, gate->refreshed, NULL);
        return;
    }
    if (gate->verdict == GATE_THROTTLED) {
        (void)s3_fail(&r->err, S3_ERROR_SLOW_DOWN, gate->message); /* sent below */
    }
    refuse(r);
}

static void record(struct gate *gate, unsigned status)
{
    struct request *r = container_of(gate, struct request, gate);
    ASSERT(status == r->status);
    request_record_tell(r, r->sent_bytes);
}

void request_gate_init(struct request *r)
{
    static const struct gate_steps steps = { .authenticate = authenticate, .on_verdict = on_verdict, .record = record };
    const struct gateway_config *config = request_config(r);
    r->gate = (struct gate){ .steps = &steps,
                             .http = r->http,
                             .directory = { config->identities_are_current, config->identities.data, config->accounts },
                             .rated_by = r->gateway,
                             .sign_ins = config->sign_ins,
                             .protocol = SIGN_IN_S3,
                             .env = config->env };
}

void request_authenticate(struct request *r, request_step *next)
{
    r->admitted_next = next;
    request_hold(r);
    gate_admit(&r->gate);
}
