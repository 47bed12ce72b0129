/*
 *   CHECK -> (identities old, or the signer not known) REFRESHING the identities -> CHECK -> next
 *                                                        ^ more has to be read -------'
 */
#include "gateway/handlers/request_authenticate.h"

#include "gateway/auth/auth_form.h"
#include "gateway/handlers/cors.h"
#include "gateway/handlers/gateway_state.h"

#define ROUNDS_MAX 8

/* Newer identities that are waited for. In the request's scratch arena. */
struct refresh {
    struct task task;
    struct request *request;
    request_step *next;
    enum errc status;
    unsigned rounds;
};

/* The fields of the form are complete; so far the request was nobody's. */
static enum s3_error check_form(struct request *r)
{
    struct upload_body *body = &r->body;
    struct auth_form_range range;
    struct auth_result auth;
    enum s3_error code = auth_form_check(&r->gateway->auth[r->http->loop_index], body->form, &r->s3, r->wall_ms, &auth, &range, &r->err);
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

/* A rate is his whose signature it is: nobody uses up another's. */
static void checked(struct request *r, enum s3_error code, request_step *next)
{
    if (code == S3_ERROR_NONE && request_rate_admit(r) == S3_ERROR_NONE) {
        next(r);
    } else {
        refuse(r);
    }
}

/* On the directory's executor. */
static void refreshed(void *data, enum errc status)
{
    struct refresh *refresh = data;
    refresh->status = status;
    executor_post(refresh->request->executor, &refresh->task);
}

static void refresh_begin(struct refresh *refresh)
{
    const struct account_source *accounts = &request_config(refresh->request)->accounts;
    request_hold(refresh->request);
    accounts->refresh(accounts->data, refreshed, refresh);
}

static void refreshed_run(struct task *task)
{
    struct refresh *refresh = container_of(task, struct refresh, task);
    struct request *r = refresh->request;
    request_resume(r);
    if (refresh->status != ERRC_OK) { /* nobody can say whether there is such a key: worth another try */
        request_fail_errc(r, refresh->status, NULL);
        return;
    }
    r->err = (struct s3_error_info)S3_ERROR_INFO_INIT;
    enum s3_error code = check_signature(r);
    if (code == S3_ERROR_SLOW_DOWN && ++refresh->rounds < ROUNDS_MAX) {
        refresh_begin(refresh);
    } else {
        checked(r, code, refresh->next);
    }
}

void request_authenticate(struct request *r, request_step *next)
{
    const struct gateway_config *config = &r->gateway->config;
    bool is_current = config->identities_are_current == NULL || config->identities_are_current(config->identities.data);
    enum s3_error code = is_current ? check_signature(r) : S3_ERROR_SLOW_DOWN; /* so far nobody can say */
    if ((code != S3_ERROR_INVALID_ACCESS_KEY_ID && code != S3_ERROR_SLOW_DOWN) || config->accounts.refresh == NULL) {
        checked(r, code, next);
        return;
    }
    struct refresh *refresh = request_zalloc(r, sizeof(*refresh));
    *refresh = (struct refresh){ .task.run = refreshed_run, .request = r, .next = next };
    refresh_begin(refresh);
}
