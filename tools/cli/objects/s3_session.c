#include "tools/cli/objects/s3_session.h"

#include "features/remote/http/backoff.h"
#include "features/remote/remote_answer.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/connection_probe.h"
#include "tools/cli/objects/interrupt.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#define CONNECT_MS 15000
#define STALL_MS   60000

void s3_session_open(struct s3_session *session, const struct connection *connection)
{
    *session = (struct s3_session){ .connection = connection };
    (void)snprintf(session->region, sizeof(session->region), "%s", connection->region[0] != '\0' ? connection->region : "us-east-1");
    session->config = (struct s3_link_config){
        .endpoint = connection->endpoint,
        .keys = { session->region, connection->access_key, connection->secret_key, connection->session_token },
        .route = { .ca_file = connection_ca_file(connection) },
        .retry = HTTP_RETRY_NEVER,
        .connect_ms = CONNECT_MS,
        .timeout_ms = STALL_MS,
        .stops = interrupt_flag(),
    };
    session->link = s3_link_create(&session->config);
}

void s3_session_open_anonymous(struct s3_session *session, const struct connection *connection)
{
    s3_session_open(session, connection);
    session->config.is_anonymous = true;
}

void s3_session_close(struct s3_session *session)
{
    s3_link_destroy(session->link);
}

/* A socket or a download that got the number of a closed stream would receive our output. The wrong direction makes every use fail. */
static enum errc closed_streams_reserve(struct error *e)
{
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", (fd == STDIN_FILENO ? O_WRONLY : O_RDONLY) | O_CLOEXEC) < 0) {
            return error_set_sys(e, errno, "cannot open /dev/null");
        }
    }
    return ERRC_OK;
}

/* An empty ID is usually an unset shell variable, and would select the current version. */
static enum errc version_id_check(const struct command_call *call, struct error *e)
{
    for (unsigned i = 0; i < call->given_count; i++) {
        if (strcmp(call->given[i].option->name, "--version-id") == 0 && call->given[i].value[0] == '\0') {
            return error_set(e, ERRC_INVALID, "--version-id is empty");
        }
    }
    return ERRC_OK;
}

int s3_session_command(const struct command_call *call, s3_command_fn command)
{
    struct error e = ERROR_INIT;
    if (closed_streams_reserve(&e) != ERRC_OK || version_id_check(call, &e) != ERRC_OK ||
        connection_require(&call->connection, CONNECTION_S3, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    struct s3_session session;
    s3_session_open(&session, &call->connection);
    enum errc rc = command(call, &session, &e);
    s3_session_close(&session);
    if ((fflush(stdout) != 0 || ferror(stdout)) && rc == ERRC_OK) {
        rc = error_set(&e, ERRC_IO, "cannot write to standard output");
    }
    const int status = rc == ERRC_OK ? 0 : admin_fail(&e);
    interrupt_deliver();
    return status;
}

void s3_call_for(struct s3_call *request, const char *method, const struct object_url *url)
{
    s3_call_init(request, method, slice_str(url->bucket), slice_str(url->key));
}

void s3_call_for_setting(struct s3_call *request, const char *method, const char *bucket, const char *setting)
{
    s3_call_init(request, method, slice_str(bucket), SLICE_EMPTY);
    s3_call_param(request, setting, SLICE_EMPTY);
}

/* NULL if the answer is not such a document. */
static struct s3_xml_node *answer_tree(struct s3_call *request, const char *root_name)
{
    struct s3_xml_node *root = remote_answer_tree(enc_slice(&request->answer), &request->arena);
    return remote_answer_is_named(root, root_name) ? root : NULL;
}

static enum errc endpoint_fail(const struct s3_session *session, const char *problem, struct error *e)
{
    struct error cause = ERROR_INIT;
    if (connection_probe_address(session->config.endpoint, session->config.route.ca_file, CONNECTION_S3, &cause) != ERRC_OK) {
        return error_set(e, ERRC_UNAVAILABLE, "%s", cause.text);
    }
    return error_set(e, ERRC_UNAVAILABLE, "cannot use the S3 endpoint %s: %s", session->config.endpoint, problem);
}

static enum errc refusal_kind(const struct s3_call *request)
{
    const struct slice code = s3_call_answer_text(request, "Code");
    if (remote_answer_rejects_keys(code) ||
        remote_answer_is_among(code, WORDS("NoSuchBucket", "InvalidStorageClass", "ServiceUnavailable"))) {
        return ERRC_UNAVAILABLE;
    }
    if (request->status == 404) {
        return ERRC_NOT_FOUND;
    }
    return request->status == 403 ? ERRC_DENIED : ERRC_IO;
}

/* The bucket or argument that an error is about. The answer names the bucket only if it is not the request's own. */
static struct slice error_subject(const struct s3_call *request, const struct s3_xml_node *root)
{
    if (!slice_equal_str(s3_xml_child_text(root, "Code"), "NoSuchBucket")) {
        return s3_xml_child_text(root, "ArgumentValue");
    }
    const struct slice named = s3_xml_child_text(root, "BucketName");
    return named.len > 0 || request->bucket_len == 0 ? named : slice_of(request->target.data + 1, request->bucket_len);
}

static enum errc refusal_explain(const struct s3_session *session, struct s3_call *request, struct error *e)
{
    const struct s3_xml_node *root = answer_tree(request, "Error");
    const struct slice code = s3_xml_child_text(root, "Code"), message = s3_xml_child_text(root, "Message");
    const struct slice argument = error_subject(request, root);
    if (code.len > 0 && message.len > 0) {
        (void)error_set(e, refusal_kind(request), "%.*s: %.*s", (int)code.len, (const char *)code.data, (int)message.len,
                        (const char *)message.data);
        return argument.len > 0 ? error_wrap(e, "'%.*s'", S3_SHOWN(argument)) : e->code;
    }
    char problem[64];
    (void)snprintf(problem, sizeof(problem), "the server answered with status %ld", request->status);
    if (s3_call_answer_header(request, "x-amz-request-id").len == 0) {
        return endpoint_fail(session, problem, e);
    }
    return error_set(e, refusal_kind(request), "%s", problem);
}

static bool region_learn(struct s3_session *session, const struct s3_call *request)
{
    const struct slice region = s3_call_answer_text(request, "Region");
    if (request->status != 400 || region.len == 0 || slice_equal_str(region, session->region)) {
        return false;
    }
    (void)snprintf(session->region, sizeof(session->region), "%.*s", (int)region.len, (const char *)region.data);
    return true;
}

static enum errc request_repeat(struct s3_session *session, struct s3_call *request, struct error *e)
{
    error_clear(e);
    if (request->rewind != NULL && !request->rewind(request->data)) {
        return error_set(e, ERRC_CANCELED, "the request cannot be repeated");
    }
    return s3_call_run(session->link, request, e);
}

/* Nothing is retried until some session has had an answer, so that a wrong address is reported at once. */
static enum errc request_send(struct s3_session *session, struct s3_call *request, struct error *e)
{
    static atomic_bool endpoint_has_answered;
    if (atomic_load(&endpoint_has_answered)) {
        session->config.retry = HTTP_RETRY_TRANSIENT;
        return s3_call_run(session->link, request, e);
    }
    const enum errc rc = s3_call_run(session->link, request, e);
    if (request->status == 0) {
        return rc;
    }
    atomic_store(&endpoint_has_answered, true);
    session->config.retry = HTTP_RETRY_TRANSIENT;
    const bool is_transient = rc == ERRC_UNAVAILABLE || backoff_is_transient(request->status);
    return is_transient ? request_repeat(session, request, e) : rc;
}

enum errc s3_session_run(struct s3_session *session, struct s3_call *request, struct error *e)
{
    struct error cause = ERROR_INIT;
    enum errc rc = request_send(session, request, &cause);
    if (rc == ERRC_OK && region_learn(session, request)) {
        rc = request_repeat(session, request, &cause);
    }
    if (rc == ERRC_UNAVAILABLE || rc == ERRC_CORRUPT) {
        return endpoint_fail(session, cause.text, e);
    }
    if (rc != ERRC_OK) {
        return error_set(e, rc, "%s", cause.text);
    }
    /* Other successful answers may contain error codes, such as that of DeleteObjects for single keys. */
    const bool has_succeeded = request->result_element != NULL ? s3_call_succeeded(request) : request->status / 100 == 2;
    return has_succeeded ? ERRC_OK : refusal_explain(session, request, e);
}

enum errc s3_session_run_to_end(struct s3_session *session, struct s3_call *request, struct error *e)
{
    session->config.stops = NULL;
    const enum errc rc = s3_session_run(session, request, e);
    session->config.stops = interrupt_flag();
    return rc;
}

enum errc s3_session_run_xml(struct s3_session *session, struct s3_call *request, const char *root_name, struct s3_xml_node **ret_root,
                             struct error *e)
{
    *ret_root = NULL;
    const enum errc rc = s3_session_run(session, request, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    *ret_root = answer_tree(request, root_name);
    return *ret_root != NULL ? ERRC_OK : endpoint_fail(session, "its answer is not the expected S3 document", e);
}
