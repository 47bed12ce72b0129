#include "server/s3_port/site_door.h"

#include "common/base/digest.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/kms/kms_record.h"
#include "features/kms/kms_static_key.h"
#include "features/replication/site/site_baseline.h"
#include "features/replication/site/site_difference.h"
#include "features/replication/site/site_resume.h"
#include "features/replication/site/site_revocation.h"
#include "features/replication/site/site_takeover.h"
#include "gateway/s3/s3_uri.h"
#include "server/admin/admin_gate.h"
#include "server/admin/admin_task.h"
#include "server/admin/buckets/limit_verbs.h"
#include "server/server.h"

#include <stdlib.h>

#define TARGET "/" SITE_PATH "?" SITE_FROM "="
#define PING_BYTES_MAX 128

struct site_door {
    struct server *server;
    struct http_handler behind;
};

/* loop -> admin_turn -> loop */
struct site_job {
    struct admin_task task;
    unsigned status;
    struct error e;
    struct enc box;
    char *summary; /* for the audit record */
};

static bool is_same(struct cluster_id x, struct cluster_id y)
{
    return memcmp(x.bytes, y.bytes, sizeof(x.bytes)) == 0;
}

/* ---- becoming a stand-by ---- */

static bool is_static_key(const struct site_item *item)
{
    struct dec record = dec_of(item->value);
    if (!slice_starts(item->name, slice_str(KMS_KEY_RECORDS)) || dec_u8(&record) != 1) {
        return false;
    }
    const struct slice text = dec_bytes(&record);
    json_auto_t *key = json_loadb((const char *)text.data, text.len, 0, NULL);
    return strcmp(kms_text(key, "description"), KMS_STATIC_KEY_DESCRIPTION) == 0;
}

/* Nobody asked for the key that MINIO_KMS_SECRET_KEY brings, so it must not prevent this. An alias is nothing without another key. */
static bool has_own_items(const struct site_items *items)
{
    for (size_t i = 0; i < items->count; i++) {
        if (!slice_starts(items->all[i].name, slice_str(KMS_ALIAS_RECORDS)) && !is_static_key(&items->all[i])) {
            return true;
        }
    }
    return false;
}

static unsigned emptiness_check(struct server *server, struct error *e)
{
    unsigned status = 200;
    for (uint8_t scope = SITE_IDENTITIES; status == 200 && scope <= SITE_BUCKETS; scope++) {
        struct site_items items;
        status = site_items_read(&server->context, &(struct site_place){ .scope = scope }, &items, e);
        if (status == 200 && has_own_items(&items)) {
            status = server_fail(e, 409,
                                 scope == SITE_BUCKETS ? "it has buckets: a standby must start empty"
                                                       : "it has users, groups or policies, or keys: a standby must start empty");
        }
        site_items_end(&items);
    }
    return status;
}

/* Once it is one its clients make nothing more: then a second look holds. */
static unsigned join(struct server *server, const struct site_state *before, struct cluster_id first, struct error *e)
{
    const struct site_state state = { .role = META_SITE_STAND_BY, .partner = first, .since_ms = env_wall_ms(server->env) };
    struct error later = ERROR_INIT;
    if (site_has_standby(before)) {
        return server_fail(e, 409, "it has a standby of its own: run 'cairn site remove' there first");
    }
    if (before->role == META_SITE_STAND_BY && !is_same(before->partner, first)) {
        return server_fail(e, 409, "it is the standby of another site");
    }
    unsigned status = http_status_of(service_level_check(&server->context, "sites", META_REPLICATION_LEVEL, e));
    status = status == 200 ? emptiness_check(server, e) : status;
    status = status == 200 ? http_status_of(site_state_put(&server->context, &state, true, e)) : status;
    if (status != 200) {
        return status;
    }
    status = emptiness_check(server, e);
    if (status == 200) {
        LOG_INFO(log_event("site_stands_by"));
    } else if (site_state_put(&server->context, before, false, &later) != ERRC_OK) {
        LOG_ERROR(log_event("site_join_not_undone"), log_text("error", later.text), log_text("note", "run 'cairn site promote --force'"));
    }
    return status;
}

/* ---- being one ---- */

static unsigned index_write(struct server *server, const struct site_place *place, struct enc *ret_answer, struct error *e)
{
    struct site_items items;
    uint8_t hash[SHA256_BYTES];
    unsigned status = site_items_read(&server->context, place, &items, e);
    for (size_t i = 0; status == 200 && i < items.count; i++) {
        sha256_once(items.all[i].value.data, items.all[i].value.len, hash);
        meta_pairs_append(ret_answer, items.all[i].name, slice_of(hash, sizeof(hash)));
    }
    site_items_end(&items);
    return status;
}

static unsigned report_take(struct server *server, struct slice value, struct error *e)
{
    struct site_report report;
    if (!site_report_decode(value, &report)) {
        return server_fail(e, 400, "it cannot read the report: upgrade it");
    }
    report.told_ms = env_wall_ms(server->env);
    return site_status_of(site_report_put(&server->context, &report, true, e));
}

static unsigned tell_take(struct server *server, const struct site_beat *beat, const struct site_message *message, struct error *e)
{
    unsigned status = http_status_of(site_beat_put(&server->context, beat, message->beat + 1, e));
    if (status == 200) {
        status = report_take(server, message->value, e);
    }
    /* A repeated report may be a late one, which changes have overtaken. */
    const bool is_new = beat->count == message->beat;
    return status == 200 && is_new ? site_resume_note_report(&server->context, message->beat + 1, e) : status;
}

static unsigned sender_check(const struct site_state *state, const struct site_beat *beat, const struct site_message *message,
                             struct error *e)
{
    if (message->ask == SITE_PROGRESS) {
        return site_standby_check(state, message, e);
    }
    return message->ask >= SITE_SURVEY ? site_rejoiner_check(state, message, e) : site_primary_check(state, beat, message, e);
}

static unsigned message_answer(struct server *server, const struct site_message *message, struct enc *ret_answer, struct error *e)
{
    struct site_state state;
    struct site_beat beat;
    unsigned status = http_status_of(site_state_get(&server->context, &state, e));
    status = status == 200 ? http_status_of(site_beat_get(&server->context, &beat, e)) : status;
    if (status != 200 || message->ask == SITE_JOIN) {
        enc_raw(ret_answer, server->credentials.cluster.bytes, sizeof(server->credentials.cluster.bytes));
        status = status == 200 ? join(server, &state, message->from, e) : status;
        return status == 200 ? http_status_of(site_beat_put(&server->context, &beat, message->beat, e)) : status;
    }
    if (!is_same(message->to, server->credentials.cluster)) {
        return server_fail(e, 409, "it is not the store that was added: correct the remote, or run 'cairn site remove' and add it again");
    }
    if (message->ask == SITE_PREPARE || message->ask == SITE_LEAD) {
        return site_takeover_answer(&server->context, &state, &beat, message, ret_answer, e);
    }
    status = sender_check(&state, &beat, message, e);
    if (status != 200) {
        return status;
    }
    switch (message->ask) {
    case SITE_PING:
    case SITE_CHECK: return 200;
    case SITE_VERSIONS:
        return site_difference_answer(&server->context, message, ret_answer, e);
    case SITE_KEY_MERGE:
        return site_key_merge(&server->context, message, e);
    case SITE_SURVEY:
    case SITE_INDEX: return index_write(server, &message->place, ret_answer, e);
    case SITE_TELL:
        return tell_take(server, &beat, message, e);
    case SITE_PARTS:
        return site_other_parts_answer(&server->context, &beat, message, ret_answer, e);
    case SITE_REVOKE:
        return site_revocation_apply(&server->context, message, e);
    case SITE_PROGRESS:
        return site_resume_answer(&server->context, &state, &beat, ret_answer, e);
    default:
        return site_item_take(&server->context, &message->place, message->name, message->ask == SITE_PUT ? &message->value : NULL, e);
    }
}

/* ---- requests ---- */

static void job_reply(struct admin_task *task)
{
    struct site_job *job = container_of(task, struct site_job, task);
    if (job->status == 200) {
        admin_call_reply(job->task.call, 200, "application/octet-stream", enc_slice(&job->box));
    } else {
        admin_call_fail(job->task.call, job->status, job->e.text);
    }
    enc_free(&job->box);
    free(job->summary);
    mem_free(job);
}

/* An item's name may be binary. */
static json_t *name_json(struct slice name)
{
    struct enc text = ENC_INIT;
    s3_uri_encode(&text, name, true);
    json_t *json = json_stringn(text.len > 0 ? (const char *)text.data : "", text.len);
    enc_free(&text);
    return json;
}

/* The record never has an item's value, which may be a secret. */
static void change_describe(struct site_job *job, const struct site_message *message)
{
    static const char *const changes[SITE_ASK_END] = { [SITE_JOIN] = "join", [SITE_PUT] = "put",         [SITE_REMOVE] = "remove",
                                                       [SITE_LEAD] = "lead", [SITE_KEY_MERGE] = "merge", [SITE_REVOKE] = "revoke" };
    ASSERT(message->ask < SITE_ASK_END);
    if (changes[message->ask] == NULL || job->status == SITE_TAKING_OVER) {
        job->task.needs_no_record = true;
        return;
    }
    json_t *json = json_pack("{s:s,s:o,s:o}", "change", changes[message->ask], "name", name_json(message->name), "bucket",
                             name_json(message->place.bucket));
    job->summary = json_dumps(json, JSON_COMPACT | JSON_PRESERVE_ORDER);
    job->task.change.body = slice_str(job->summary != NULL ? job->summary : "");
    json_decref(json);
}

static enum admin_work job_work(struct admin_task *task)
{
    (void)task;
    return WORK_SITE_CHANGE;
}

static unsigned job_run(struct admin_task *task)
{
    struct site_job *job = container_of(task, struct site_job, task);
    struct server *server = job->task.server;
    const struct slice body = job->task.call->request.body;
    struct enc text = ENC_INIT, answer = ENC_INIT;
    struct site_message message;
    if (site_message_open(server->credentials.secret_key, body, &text, &message)) {
        job->status = message_answer(server, &message, &answer, &job->e);
        change_describe(job, &message);
    } else {
        job->status = server_fail(&job->e, 400, "it cannot read the message");
    }
    if (job->status == 200) {
        site_answer_seal(server->env, server->credentials.secret_key, body, enc_slice(&answer), &job->box);
    }
    site_text_end(&text);
    enc_free(&answer);
    return job->status;
}

/* A ping comes while this site's admin thread waits for the sender. False: it is another message. */
static bool ping_answer(struct server *server, struct admin_call *call)
{
    const struct slice body = call->request.body;
    struct enc text = ENC_INIT, box = ENC_INIT;
    struct site_message message;
    const bool is_ping = body.len <= PING_BYTES_MAX && site_message_open(server->credentials.secret_key, body, &text, &message) &&
                         message.ask == SITE_PING && is_same(message.to, server->credentials.cluster);
    if (is_ping) {
        site_answer_seal(server->env, server->credentials.secret_key, body, SLICE_EMPTY, &box);
        admin_call_reply(call, 200, "application/octet-stream", enc_slice(&box));
    }
    site_text_end(&text);
    enc_free(&box);
    return is_ping;
}

static void on_call(struct server *server, struct admin_call *call, struct admin_caller *caller)
{
    char own[ID_HEX_BYTES];
    id_hex(server->credentials.cluster.bytes, own);
    if (caller->status == 503) {
        admin_call_fail(call, caller->status, caller->refusal);
    } else if (caller->status != 200) {
        admin_call_fail(call, 403, "these are not its root keys, or the clocks differ: change the keys with 'cairn remote add --replace'");
    } else if (slice_equal_str(slice_skip(call->http->target, strlen(TARGET)), own)) { /* here: admin_jobs may be who is asking */
        admin_call_fail(call, 409, "it is this site itself, or was created from a copy of it");
    } else if (!ping_answer(server, call)) {
        struct site_job *job = mem_zalloc(sizeof(*job));
        *job = (struct site_job){ .task = { .server = server,
                                            .call = call,
                                            .caller = caller,
                                            .name = TARGET,
                                            .work_of = job_work,
                                            .run = job_run,
                                            .reply = job_reply },
                                  .e = ERROR_INIT };
        admin_task_start(&job->task);
    }
}

static void on_request(void *data, struct http_request *http)
{
    struct site_door *door = data;
    if (http->target.len > 1 && http->target.data[1] == TARGET[1] && slice_starts(http->target, slice_str(TARGET)) &&
        slice_equal_str(http->method, "POST")) {
        admin_gate_enter(door->server, http, (struct admin_need){ .action = MAY_ROOT_ONLY }, on_call);
    } else {
        door->behind.on_request(door->behind.data, http);
    }
}

static void on_bad_request(void *data, enum http_bad_kind kind, const char *peer, struct arena *arena, struct http_bad_reply *bad)
{
    const struct http_handler *behind = &((struct site_door *)data)->behind;
    behind->on_bad_request(behind->data, kind, peer, arena, bad);
}

struct site_door *site_door_create(struct server *server, struct http_handler behind)
{
    struct site_door *door = mem_alloc(sizeof(*door));
    *door = (struct site_door){ server, behind };
    return door;
}

void site_door_destroy(struct site_door *door)
{
    mem_free(door);
}

struct http_handler site_door_handler(struct site_door *door)
{
    return (struct http_handler){ .on_request = on_request, .on_bad_request = on_bad_request, .data = door };
}
