#include "tools/cli/admin_http.h"

#include "common/base/codec.h"
#include "common/base/mem.h"
#include "features/remote/http/http_client.h"
#include "gateway/s3/s3_uri.h"
#include "tools/cli/connection_probe.h"
#include "tools/cli/objects/dialog.h"
#include "tools/cli/terminal.h"

#include <string.h>
#include <unistd.h>

#define THROTTLED_TRIES_MAX 100
#define ANSWER_BYTES_MAX (64u << 20)
#define REQUEST_MS_MAX   300000
#define CONNECT_MS_MAX   10000
#define HEALTH_MS_MAX    3000
#define NO_LEADER_TEXT   "the metadata has no leader" /* every release begins its error with this only if no leader saw the request */

/* The server's own words where it gave some: {"error": "..."} or an S3 error's Message. */
static enum errc answer_fail(long status, const struct enc *answer, struct error *e)
{
    json_t *raw = json_loadb((const char *)answer->data, answer->len, 0, NULL);
    json_t *json = terminal_escaped(raw); /* the message may quote a user's text */
    json_decref(raw);
    const char *text = json_string_value(json_object_get(json, "error"));
    enum errc rc;
    if (text != NULL && json_is_true(json_object_get(json, "starting"))) { /* nothing was done, and another voter may be ready */
        rc = error_set(e, ERRC_WOULD_BLOCK, "%s", text);
    } else if (text != NULL) {
        rc = error_set(e, status == 403 ? ERRC_DENIED : status == 404 ? ERRC_NOT_FOUND : status == 410 ? ERRC_CONFLICT : ERRC_IO,
                       "%s", text);
    } else if (status == 403) {
        rc = error_set(e, ERRC_DENIED, "the server refused the keys (status 403)");
    } else if (status == 404) {
        rc = error_set(e, ERRC_UNSUPPORTED, "this process does not answer that: of a cluster --admin has to name voters, and gateways for "
                       "'cairn trace' and 'cairn top' only. Or it is of an earlier release: upgrade every process");
    } else {
        rc = error_set(e, ERRC_IO, "the server answered with status %ld", status);
    }
    json_decref(json);
    return rc;
}

/* Something has answered, but not as an admin port does. */
static bool address_is_suspect(const struct http_call *call)
{
    if (call->status == 0) {
        return call->was_connected && call->outcome != HTTP_CALL_TIMED_OUT;
    }
    return call->status / 100 != 2 && slice_starts(enc_slice(&call->answer), slice_str("<"));
}

static enum errc call_judge(const struct http_call *call, const char *admin, const char *ca_file, struct error *e)
{
    if (address_is_suspect(call) && connection_probe_address(admin, ca_file, CONNECTION_ADMIN, e) != ERRC_OK) {
        return ERRC_IO;
    }
    if (call->outcome != HTTP_CALL_ANSWERED) { /* without a connection it can go to another address, and is not done twice */
        return error_set(e, call->was_connected ? ERRC_IO : ERRC_UNAVAILABLE,
                         "cannot ask %s: %s (is the server running, and is this its admin port?)", admin, call->problem);
    }
    return call->status / 100 == 2 ? ERRC_OK : answer_fail(call->status, &call->answer, e);
}

static enum errc request_text(const struct connection *options, const char *admin, const char *method, const char *target, const char *body,
                              struct enc *answer, struct error *e)
{
    const struct aws_keys keys = { "us-east-1", options->access_key, options->secret_key, options->session_token };
    char *url = mem_format("%s%s", admin, target);
    struct http_call call = { .method = method,
                              .url = url,
                              .body = slice_str(body != NULL ? body : ""),
                              .expects_continue = true,
                              .keys = &keys,
                              .service = "s3",
                              .deadline_ns =
                                  http_deadline_ns(options->timeout_s > 0 ? options->timeout_s * UINT64_C(1000) : REQUEST_MS_MAX),
                              .connect_ms = CONNECT_MS_MAX,
                              .answer_bytes_max = ANSWER_BYTES_MAX };
    http_call_run_once(&(struct http_route){ .ca_file = connection_ca_file(options) }, &call);
    /* Nothing was changed. The server itself waits for as long as the remote has asked. */
    for (unsigned tries = 1; call.status == 429 && tries < THROTTLED_TRIES_MAX && options->timeout_s == 0; tries++) {
        dialog_say("requests are being throttled: trying again");
        (void)sleep(1);
        call.deadline_ns = http_deadline_ns(REQUEST_MS_MAX);
        http_call_run_once(&(struct http_route){ .ca_file = connection_ca_file(options) }, &call);
    }
    const enum errc rc = call_judge(&call, admin, connection_ca_file(options), e);
    enc_raw(answer, call.answer.data, call.answer.len);
    http_call_end(&call);
    mem_free(url);
    return rc;
}

static enum errc request_one(const struct connection *options, const char *admin, const char *method, const char *target, const char *body,
                             json_t **ret_json, struct error *e)
{
    struct enc answer = ENC_INIT;
    enum errc rc = request_text(options, admin, method, target, body, &answer, e);
    json_error_t where;
    json_t *json = rc == ERRC_OK ? json_loadb((const char *)answer.data, answer.len, JSON_ALLOW_NUL, &where) : NULL;
    if (rc == ERRC_OK && json == NULL) {
        rc = error_set(e, ERRC_CORRUPT, "%s answered with something else than JSON: is it an admin port?", admin);
    }
    *ret_json = json;
    enc_free(&answer);
    return rc;
}

char *admin_escape(const char *text)
{
    struct enc escaped = ENC_INIT;
    s3_uri_encode(&escaped, slice_str(text), false);
    enc_u8(&escaped, 0);
    return (char *)escaped.data;
}

enum errc admin_fetch(const struct connection *options, const char *target, struct enc *ret_answer, struct error *e)
{
    return request_text(options, options->admins[0], "GET", target, NULL, ret_answer, e);
}

/* In the order in which addresses are asked. */
enum prospect { PROSPECT_GOOD, PROSPECT_NO_LEADER, PROSPECT_SILENT, PROSPECT_COUNT };

/* A process that hangs, or whose machine does, still accepts connections, and a command would wait for it for minutes. */
static enum prospect prospect_of(const struct connection *options, const char *admin)
{
    char *url = mem_format("%s/readyz", admin);
    struct http_call call = {
        .method = "GET", .url = url, .deadline_ns = http_deadline_ns(HEALTH_MS_MAX), .answer_bytes_max = ANSWER_BYTES_MAX
    };
    http_call_run_once(&(struct http_route){ .ca_file = connection_ca_file(options) }, &call);
    const bool lacks_leader = call.status == 503 || slice_starts(enc_slice(&call.answer), slice_str("ready\nmetadata: no leader"));
    http_call_end(&call);
    mem_free(url);
    if (call.outcome == HTTP_CALL_TIMED_OUT) {
        return PROSPECT_SILENT;
    }
    return lacks_leader ? PROSPECT_NO_LEADER : PROSPECT_GOOD;
}

bool admin_is_silent(const struct connection *options, unsigned index)
{
    return prospect_of(options, options->admins[index]) == PROSPECT_SILENT;
}

/* A change goes to another address only if it certainly was not made. A read also does if this voter has lost its leader meanwhile.
 * While the root keys are being rotated, some machines refuse keys that others accept. */
static bool may_ask_another(const struct connection *options, const char *admin, const char *method, const struct error *e)
{
    if (e->code != ERRC_IO) {
        return e->code == ERRC_UNAVAILABLE || e->code == ERRC_WOULD_BLOCK || e->code == ERRC_DENIED;
    }
    if (slice_starts(slice_str(e->text), slice_str(NO_LEADER_TEXT))) {
        return true;
    }
    return strcmp(method, "GET") == 0 && options->admin_count > 1 && prospect_of(options, admin) != PROSPECT_GOOD;
}

enum errc admin_request(const struct connection *options, const char *method, const char *target, const char *body, json_t **ret_json,
                        struct error *e)
{
    const unsigned count = options->admin_count;
    if (count == 0) {
        return connection_require(options, CONNECTION_ADMIN, e);
    }
    struct error reported = ERROR_INIT;
    bool has_answer = false; /* it says more than a refused connection to another voter */
    bool met_leaderless = false;
    enum prospect prospects[CONNECTION_ADMINS_MAX] = { PROSPECT_GOOD };
    for (unsigned i = 0; i < PROSPECT_COUNT * count; i++) {
        const enum prospect round = (enum prospect)(i / count);
        const char *admin = options->admins[i % count];
        if (round == PROSPECT_GOOD && count > 1) {
            prospects[i] = prospect_of(options, admin);
            met_leaderless = met_leaderless || prospects[i] == PROSPECT_NO_LEADER;
        }
        /* On a busy machine all may seem silent. Once one has answered, those that stay silent are not waited for. */
        if (prospects[i % count] != round || (round == PROSPECT_SILENT && has_answer && prospect_of(options, admin) == PROSPECT_SILENT)) {
            continue;
        }
        struct error last = ERROR_INIT;
        const enum errc rc = request_one(options, admin, method, target, body, ret_json, &last);
        if (rc == ERRC_OK) {
            return rc;
        }
        if (rc == ERRC_UNSUPPORTED && (reported.code == ERRC_DENIED || (met_leaderless && (round == PROSPECT_GOOD || has_answer)))) {
            continue; /* a gateway, listed after the voters, must not hide what they say */
        }
        last.code = rc;
        if (!may_ask_another(options, admin, method, &last)) {
            return error_set(e, rc, "%s", last.text);
        }
        if (!has_answer || rc == ERRC_IO || (rc == ERRC_DENIED && reported.code != ERRC_IO)) {
            reported = last;
            has_answer = rc != ERRC_UNAVAILABLE;
        }
    }
    return error_set(e, reported.code == ERRC_WOULD_BLOCK ? ERRC_UNAVAILABLE : reported.code, "%s", reported.text);
}
