/* A record as a line of the audit. */
#include "features/telemetry/record_lines.h"

#include "common/base/assert.h"
#include "common/base/hex.h"
#include "features/telemetry/json_line.h"
#include "gateway/events/change_json.h"

#include <stdio.h>

#define BEGINNING "{\"id\":\""

static json_t *line_begin(const char *id, uint64_t wall_ms, const char *node, const char *kind)
{
    return json_pack("{s:s,s:o,s:o,s:s}", "id", id, "time", change_json_time(wall_ms), "node", change_json_text(slice_str(node)), "kind",
                     kind);
}

static json_t *line_begin_now(struct env *env, const char *node, const char *kind)
{
    uint8_t random[10];
    char id[2 * sizeof(random) + 1];
    env_random(env, random, sizeof(random));
    hex_encode(random, sizeof(random), id);
    return line_begin(id, env_wall_ms(env), node, kind);
}

struct slice audit_line_id(struct slice line)
{
    struct slice rest = slice_skip(line, strlen(BEGINNING));
    const uint8_t *end = memchr(rest.data, '"', rest.len);
    ASSERT(end != NULL);
    return slice_of(rest.data, (size_t)(end - rest.data));
}

/* What is empty is left out. */
static void text_set(json_t *json, const char *name, struct slice text)
{
    if (text.len > 0) {
        (void)json_object_set_new_nocheck(json, name, change_json_text(text));
    }
}

static void number_set(json_t *json, const char *name, uint64_t number)
{
    (void)json_object_set_new_nocheck(json, name, json_integer((json_int_t)number));
}

static json_t *decision_json(const struct access_ground *ground)
{
    static const char *const names[] = {
        [ACCESS_BY_ROOT] = "root", [ACCESS_BY_USER_POLICY] = "user-policy", [ACCESS_BY_BUCKET_POLICY] = "bucket-policy",
        [ACCESS_BY_ACL] = "acl", [ACCESS_BY_RULE] = "rule",
    };
    json_t *json = json_pack("{s:s,s:s,s:s}", "effect", ground->allows ? "Allow" : "Deny", "action",
                             ground->action != NULL ? ground->action : "", "by",
                             names[ground->by]);
    text_set(json, "policy", ground->policy);
    if (ground->statement > 0) {
        number_set(json, "statement", ground->statement);
    }
    text_set(json, "sid", ground->sid);
    text_set(json, "reason", slice_str(ground->why != NULL ? ground->why : ""));
    return json;
}

static void exchange_set(json_t *json, const struct request_record *record)
{
    struct slice agent = SLICE_EMPTY;
    struct enc url = ENC_INIT;
    record_url_write(&url, record->s3->target);
    text_set(json, "method", record->s3->method);
    text_set(json, "uri", enc_slice(&url));
    text_set(json, "user_agent", s3_header_get(record->s3, "User-Agent", &agent) ? agent : SLICE_EMPTY);
    number_set(json, "received", record->received_bytes);
    number_set(json, "sent", record->sent_bytes);
    if (record->is_cut) {
        (void)json_object_set_new_nocheck(json, "cut", json_true());
    }
    number_set(json, "ms", record->total_ms);
    enc_free(&url);
}

void audit_line_write(struct enc *out, const char *node, const struct request_record *record)
{
    static const char *const kinds[] = { [RECORD_OF_REQUEST] = "request", [RECORD_OF_ENTRY] = "entry", [RECORD_OF_SOURCE] = "source" };
    const struct record_subject *subject = record->subject;
    const struct principal *who = record->auth->principal;
    char id[48];
    (void)snprintf(id, sizeof(id), "%s%s%.0u", record->id, record->number > 0 ? "-" : "", record->number); /* the first has none */
    json_t *json = line_begin(id, record->wall_ms, node, kinds[subject->role]);
    text_set(json, "operation", record->s3->operation != S3_OPERATION_NONE ? slice_str(s3_operation_name(record->s3->operation)) : SLICE_EMPTY);
    text_set(json, "bucket", subject->bucket_name);
    text_set(json, "key", subject->key);
    text_set(json, "version_id", subject->version_id);
    if (subject->is_delete_marker) {
        (void)json_object_set_new_nocheck(json, "delete_marker", json_true());
    }
    if (subject->has_size) {
        number_set(json, "size", subject->size);
    }
    number_set(json, "status", record->status);
    text_set(json, "error", record->error != S3_ERROR_NONE ? slice_str(s3_error_code(record->error)) : SLICE_EMPTY);
    text_set(json, "principal", who == NULL ? SLICE_EMPTY : who->kind == PRINCIPAL_ANONYMOUS ? slice_str("anonymous") : who->arn);
    text_set(json, "access_key", record->auth->access_key);
    text_set(json, "address", record->address);
    if (subject->ground.by != ACCESS_UNDECIDED) {
        (void)json_object_set_new_nocheck(json, "decision", decision_json(&subject->ground));
    }
    if (subject->role == RECORD_OF_REQUEST) {
        exchange_set(json, record);
    }
    json_line_end(out, json);
}

void audit_line_write_admin(struct enc *out, struct env *env, const char *node, const struct admin_record *record)
{
    json_t *json = line_begin_now(env, node, "admin");
    const char *port = strrchr(record->peer, ':');
    size_t bracket = record->peer[0] == '[' && port != NULL ? 1 : 0;
    text_set(json, "operation", record->path);
    number_set(json, "status", record->status);
    text_set(json, "principal", record->principal);
    text_set(json, "address", port != NULL ? slice_of(record->peer + bracket, (size_t)(port - record->peer) - 2 * bracket) : SLICE_EMPTY);
    text_set(json, "method", record->method);
    text_set(json, "query", record->query);
    text_set(json, "body", record->body);
    json_line_end(out, json);
}

void audit_line_write_sign_in(struct enc *out, struct env *env, const char *node, const struct sign_in_record *record)
{
    json_t *json = line_begin_now(env, node, "sign-in");
    text_set(json, "operation", slice_str("SignIn"));
    text_set(json, "protocol", slice_str(record->protocol));
    number_set(json, "status", 403);
    text_set(json, "error", slice_str(record->reason));
    text_set(json, "access_key", record->name);
    text_set(json, "address", record->address);
    if (record->skipped > 0) {
        number_set(json, "skipped", record->skipped);
    }
    json_line_end(out, json);
}

void audit_line_write_lost(struct enc *out, struct env *env, const char *node, uint64_t count)
{
    json_t *json = line_begin_now(env, node, "lost");
    number_set(json, "count", count);
    json_line_end(out, json);
}
