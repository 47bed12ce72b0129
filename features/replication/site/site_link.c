#include "features/replication/site/site_link.h"

#include "common/base/digest.h"
#include "common/base/mem.h"
#include "features/identity/store/users_change.h"
#include "features/journal/duty_record.h"
#include "features/service/service_context.h"
#include "gateway/events/replication_rules.h"

#include <sys/param.h>

#define TIMEOUT_MS_MAX 10000 /* `cairn site add` has its answer before its own client gives up */

void site_link_close(struct site_link *link)
{
    remote_close(link->remote);
    enc_free(&link->text);
    memset(link, 0, sizeof(*link));
}

static unsigned link_load(struct site_link *link, const struct site_state *state, struct error *e)
{
    link->partner = state->partner;
    link->epoch = state->epoch;
    return http_status_of(site_beat_get(link->process, &link->beat, e));
}

unsigned site_link_open(struct site_link *link, struct service_context *process, const struct site_state *state, const atomic_bool *stops,
                        struct error *e)
{
    site_link_close(link);
    const enum errc rc = remote_open_fresh(process->sources, slice_str(state->remote), stops, &link->remote, e);
    if (rc == ERRC_INVALID) {
        error_clear(e);
        return identity_fail(e, 404, "there is no remote '%s': add it with 'cairn remote add', using the root keys of that site",
                             state->remote);
    }
    if (rc != ERRC_OK) {
        return rc == ERRC_FORMAT ? 500 : 503;
    }
    struct s3_link_config *config = remote_link_config(link->remote);
    config->timeout_ms = MIN(config->timeout_ms, TIMEOUT_MS_MAX);
    link->process = process;
    return link_load(link, state, e);
}

/* ---- a message ---- */

static unsigned refusal_read(const struct s3_call *call, struct error *e)
{
    char text[ERROR_TEXT_BYTES];
    json_t *json = call->answer.len > 0 ? json_loadb((const char *)call->answer.data, call->answer.len, 0, NULL) : NULL;
    const char *why = json_string_value(json_object_get(json, "error"));
    duty_record_text(text, sizeof(text), slice_str(why != NULL ? why : ""));
    bool is_ours = why != NULL && call->status >= 400 && call->status < 600;
    json_decref(json);
    return is_ours
               ? identity_fail(e, (unsigned)call->status, "the other site: %s", text)
               : identity_fail(e, 502, "the other site answers %ld, and does not appear to be a Cairn that supports sites", call->status);
}

unsigned site_link_ask(struct site_link *link, struct site_message message, struct error *e)
{
    const char *secret = remote_link_config(link->remote)->keys.secret_key;
    struct error why = ERROR_INIT;
    struct enc box = ENC_INIT;
    char from[ID_HEX_BYTES];
    unsigned status = 200;
    message.from = link->process->credentials->cluster;
    message.to = link->partner;
    message.beat = link->beat.count;
    message.epoch = link->epoch;
    site_message_seal(link->process->env, secret, &message, &box);
    id_hex(message.from.bytes, from);
    S3_CALL(call, "POST", slice_str(SITE_PATH), SLICE_EMPTY);
    call.bucket_len = 0;
    s3_call_param(&call, SITE_FROM, slice_str(from));
    call.body = enc_slice(&box);
    enc_reset(&link->text);
    if (remote_send(link->remote, &call, &why) != ERRC_OK) {
        status = identity_fail(e, 502, "the other site does not answer: %s", why.text);
    } else if (call.status != 200 || !site_answer_open(secret, call.body, enc_slice(&call.answer), &link->text, &link->answer)) {
        status = refusal_read(&call, e);
    }
    enc_free(&box);
    return status;
}

unsigned site_link_ask_role(struct site_link *link, enum site_ask ask, const struct site_state *state, struct error *e)
{
    struct enc value = ENC_INIT;
    site_state_encode(&value, state);
    const unsigned status = site_link_ask(link, (struct site_message){ .ask = (uint8_t)ask, .value = enc_slice(&value) }, e);
    enc_free(&value);
    if (status == SITE_ASK_UNKNOWN) {
        error_clear(e);
        return server_fail(e, status, "the other site runs an earlier release: upgrade it");
    }
    return status;
}

static unsigned sender_check(struct site_link *link, struct error *e)
{
    struct site_state state;
    struct site_report report;
    if (site_state_get(link->process, &state, e) != ERRC_OK || site_report_get(link->process, &report, e) != ERRC_OK ||
        link_load(link, &state, e) != 200) {
        return 503;
    }
    if (!site_is_sending(&state)) {
        return server_fail(e, 409, "this site is not mirrored any more");
    }
    /* A standby that was restored too has the same beat, and would accept. */
    return site_is_restored(&link->beat, &report) ? server_fail(e, 409, "this site was restored: see 'cairn site status'") : 200;
}

bool site_mirror_check(void *data, struct remote *remote, struct error *e)
{
    struct site_link borrowed = { .process = data, .remote = remote };
    const bool may_send =
        sender_check(&borrowed, e) == 200 && site_link_ask(&borrowed, (struct site_message){ .ask = SITE_CHECK }, e) == 200;
    enc_free(&borrowed.text);
    return may_send;
}

/* ---- a place ---- */

bool site_index_has(const struct site_items *index, const struct site_item *item)
{
    const struct site_item *listed = site_items_find(index, item->name);
    uint8_t hash[SHA256_BYTES];
    sha256_once(item->value.data, item->value.len, hash);
    return listed != NULL && slice_equal(listed->value, slice_of(hash, sizeof(hash)));
}

unsigned site_link_index(struct site_link *link, enum site_ask ask, const struct site_place *place, struct site_items *ret, struct error *e)
{
    struct meta_pair pair;
    unsigned status = site_link_ask(link, (struct site_message){ .ask = (uint8_t)ask, .place = *place }, e);
    for (size_t at = 0; status == 200 && meta_pairs_next(link->answer, &at, &pair);) {
        site_items_add(ret, pair.name, pair.value);
    }
    return status;
}

static unsigned item_send(struct site_link *link, const struct site_copy *copy, enum site_ask ask, struct slice name, struct slice value,
                          struct error *e)
{
    const struct site_message message = { .ask = (uint8_t)ask, .place = copy->place, .name = name, .value = value };
    unsigned status = copy->held != NULL && site_items_find(copy->held, name) != NULL ? 200 : site_link_ask(link, message, e);
    if (status != SITE_ITEM_REFUSED && status != SITE_ITEM_STAYS && status != 413) {
        return status;
    }
    copy->refused(copy->data, name, status == SITE_ITEM_STAYS && ask == SITE_REMOVE, e->text);
    error_clear(e);
    return 200;
}

/* What goes goes first, users before what they refer to; what comes comes in the other order. */
unsigned site_link_copy(struct site_link *link, const struct site_copy *copy, struct error *e)
{
    struct site_items there = { .count = 0 };
    unsigned status = site_link_index(link, SITE_INDEX, &copy->place, &there, e);
    for (size_t i = there.count; status == 200 && i-- > 0;) {
        if (site_items_find(copy->items, there.all[i].name) == NULL) {
            status = item_send(link, copy, SITE_REMOVE, there.all[i].name, SLICE_EMPTY, e);
        }
    }
    for (size_t i = 0; status == 200 && i < copy->items->count; i++) {
        const struct site_item *item = &copy->items->all[i];
        if (!site_index_has(&there, item)) {
            status = item_send(link, copy, SITE_PUT, item->name, item->value, e);
        }
    }
    site_items_end(&there);
    return status;
}
