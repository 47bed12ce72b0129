#include "server/admin/admin_audit.h"

#include "common/io/log.h"
#include "server/cluster/roles/server_logs.h"
#include "server/server.h"

#include <jansson.h>
#include <stdlib.h>

#define WHOLE_BYTES_MAX 256 /* a body up to this size is shown as it is */
#define HEAD_BYTES      48
#define TAIL_BYTES      136 /* an ARN ends with its name, of up to 128 bytes */
#define DUMP_FLAGS      (JSON_COMPACT | JSON_PRESERVE_ORDER | JSON_ENCODE_ANY)

/* The members with which admin routes name what they change. */
static const char *const subjects[] = {
    "name", "user", "group", "role", "account", "access_key", "bucket", "policy", "node", "disk", "id"
};

static size_t character_start(const char *text, size_t at)
{
    while (at > 0 && ((unsigned char)text[at] & 0xC0) == 0x80) {
        at--;
    }
    return at;
}

/* A long text keeps both of its ends. Any other long value is shown as such a text. */
static json_t *value_shorten(json_t *value)
{
    char *dump = json_is_string(value) ? NULL : json_dumps(value, DUMP_FLAGS);
    const char *text = dump != NULL ? dump : json_string_value(value);
    const size_t len = text != NULL ? strlen(text) : 0;
    json_t *shown = NULL;
    if (len <= HEAD_BYTES + TAIL_BYTES) {
        shown = json_incref(value);
    } else {
        shown = json_sprintf("%.*s...%s", (int)character_start(text, HEAD_BYTES), text, text + character_start(text, len - TAIL_BYTES));
    }
    free(dump);
    return shown;
}

/* The summary is ASCII, so that the log's escaping cannot make it too long for a line. False: the member did not fit. */
static bool member_add(json_t *summary, const char *name, json_t *value)
{
    (void)json_object_set_new(summary, name, value_shorten(value));
    if (json_dumpb(summary, NULL, 0, DUMP_FLAGS | JSON_ENSURE_ASCII) <= AUDIT_BODY_BYTES_MAX - sizeof(",\"...\":true")) {
        return true;
    }
    (void)json_object_del(summary, name);
    return false;
}

/* Names, flags and numbers say what a request does. False: one of them did not fit. */
static bool short_members_add(json_t *summary, json_t *body)
{
    json_t *value = NULL;
    const char *name = NULL;
    json_object_foreach(body, name, value)
    {
        if (json_dumpb(value, NULL, 0, DUMP_FLAGS | JSON_ENSURE_ASCII) <= TAIL_BYTES && !member_add(summary, name, value)) {
            return false;
        }
    }
    return true;
}

bool admin_audit_has_room(json_t *body)
{
    json_t *summary = json_object();
    const bool has_room = short_members_add(summary, body);
    json_decref(summary);
    return has_room;
}

/* Subjects that are plain names come first: no padding in another member can then take their room. */
static json_t *summary_make(json_t *body)
{
    json_t *summary = json_object(), *value = NULL;
    const char *name = NULL;
    for (size_t i = 0; i < sizeof(subjects) / sizeof(subjects[0]); i++) {
        value = json_object_get(body, subjects[i]);
        if (json_is_string(value) && json_dumpb(value, NULL, 0, DUMP_FLAGS | JSON_ENSURE_ASCII) <= TAIL_BYTES) {
            (void)member_add(summary, subjects[i], value); /* tried again below */
        }
    }
    (void)short_members_add(summary, body); /* otherwise the request was refused */
    json_object_foreach(body, name, value)
    {
        if (json_object_get(summary, name) == NULL && !member_add(summary, name, value)) {
            (void)json_object_set_new(summary, "...", json_true());
            break;
        }
    }
    return summary;
}

static void json_append(const json_t *json, size_t flags, struct enc *out)
{
    const size_t len = json_dumpb(json, NULL, 0, flags);
    (void)json_dumpb(json, (char *)enc_reserve(out, len), len, flags);
}

void admin_audit_body(struct slice body, struct enc *out)
{
    static const char *const secrets[] = { "secret_key", "settings", "archive" }; /* of a key, a target and imported users */
    json_t *json = body.len > 0 ? json_loadb((const char *)body.data, body.len, 0, NULL) : NULL;
    if (!json_is_object(json)) {
        json_decref(json);
        return;
    }
    for (size_t i = 0; i < sizeof(secrets) / sizeof(secrets[0]); i++) {
        const json_t *value = json_object_get(json, secrets[i]);
        if (value != NULL && !json_is_boolean(value)) { /* a class's "archive" is a flag */
            (void)json_object_set_new(json, secrets[i], json_string("(not shown)"));
        }
    }
    if (json_dumpb(json, NULL, 0, DUMP_FLAGS) <= WHOLE_BYTES_MAX) {
        json_append(json, DUMP_FLAGS, out);
    } else {
        json_t *summary = summary_make(json);
        json_append(summary, DUMP_FLAGS | JSON_ENSURE_ASCII, out);
        json_decref(summary);
    }
    json_decref(json);
}

void admin_change_log(const struct server *server, const char *peer, struct slice principal_arn, const struct admin_request *request,
                      unsigned status)
{
    if (slice_equal_str(request->method, "GET") || slice_equal_str(request->path, "/admin/v1/changes/ack")) { /* a part of reading */
        return;
    }
    struct enc body = ENC_INIT;
    admin_audit_body(request->body, &body);
    const struct admin_record record = { peer, request->method, request->path, request->query, enc_slice(&body), status, principal_arn };
    server_logs_admin(server->logs, &record);
    const struct log_field fields[] = {
        log_event("admin_change"),      log_text("peer", peer),    log_slice("path", request->path),
        log_slice("body", record.body), log_u64("status", status), log_slice("principal", principal_arn),
    };
    const size_t count = sizeof(fields) / sizeof(fields[0]);
    struct error e = ERROR_INIT;
    log_write(NULL, LOG_LEVEL_INFO, fields, count);
    if (server->options.audit_log != NULL && log_append(server->options.audit_log, fields, count, &e) != ERRC_OK) {
        LOG_ERROR(log_event("audit_log_failed"), log_error_of(&e));
    }
    enc_free(&body);
}
