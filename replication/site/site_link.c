#include "replication/site/site_link.h"

#include "common/base/digest.h"
#include "common/base/mem.h"
#include "gateway/events/replication_rules.h"
#include "identity/store/users_change.h"
#include "journal/duty_record.h"
#include "service/service_context.h"

#define TIMEOUT_MS_MAX 10000 /* `cairn site add` has its answer before its own client gives up */

void site_link_close(struct site_link *link)
{
    s3_link_destroy(link->link);
    if (link->box.len > 0) {
        remote_config_end(&link->config);
    }
    enc_free(&link->box);
    enc_free(&link->text);
    memset(link, 0, sizeof(*link));
}

static unsigned link_make(struct site_link *link, struct service_context *process, const struct target *remote, const atomic_bool *stops,
                          struct error *e)
{
    struct s3_link_config *config = &link->config.link;
    uint8_t key[SEALED_BOX_KEY_BYTES];
    site_link_close(link);
    enc_raw(&link->box, remote->box.data, remote->box.len);
    server_targets_key(process, key);
    enum errc rc = remote_config_unseal(key, remote->name, remote->box, &link->config, e);
    mem_wipe(key, sizeof(key));
    config->stops = stops;
    config->route.filter.forbidden = process->forbid_targets;
    config->timeout_ms = config->timeout_ms < TIMEOUT_MS_MAX ? config->timeout_ms : TIMEOUT_MS_MAX;
    link->link = rc == ERRC_OK ? s3_link_create(config) : NULL;
    return rc == ERRC_OK ? 200 : 500;
}

unsigned site_link_open(struct site_link *link, struct service_context *process, const struct site_state *state, const atomic_bool *stops,
                        struct error *e)
{
    META_CALL(call);
    struct target_list list = { .count = 0 };
    unsigned status = http_status_of(remotes_read(process, &call, &list, e));
    const struct target *remote = status == 200 ? target_list_find(&list, slice_str(state->remote)) : NULL;
    if (status == 200 && remote == NULL) {
        status = identity_fail(e, 404, "there is no remote '%s': add it with 'cairn remote add', using the root keys of that site",
                               state->remote);
    } else if (status == 200 && (link->link == NULL || !slice_equal(enc_slice(&link->box), remote->box))) {
        status = link_make(link, process, remote, stops, e);
    }
    link->process = process;
    link->partner = state->partner;
    return status == 200 ? http_status_of(site_beat_get(process, &link->beat, e)) : status;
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
    const char *secret = link->config.link.keys.secret_key;
    struct error why = ERROR_INIT;
    struct enc box = ENC_INIT;
    struct s3_call call;
    char from[ID_HEX_BYTES];
    unsigned status = 200;
    message.from = link->process->credentials->cluster;
    message.to = link->partner;
    message.beat = link->beat.count;
    site_message_seal(link->process->env, secret, &message, &box);
    id_hex(message.from.bytes, from);
    s3_call_init(&call, "POST", slice_str(SITE_PATH), SLICE_EMPTY);
    call.bucket_len = 0;
    s3_call_param(&call, SITE_FROM, slice_str(from));
    call.body = enc_slice(&box);
    enc_reset(&link->text);
    if (s3_call_run(link->link, &call, &why) != ERRC_OK) {
        status = identity_fail(e, 502, "the other site does not answer: %s", why.text);
    } else if (call.status != 200 || !site_answer_open(secret, call.body, enc_slice(&call.answer), &link->text, &link->answer)) {
        status = refusal_read(&call, e);
    }
    s3_call_end(&call);
    enc_free(&box);
    return status;
}

bool site_mirror_check(void *data, struct s3_link *link, const struct remote_config *config, struct error *e)
{
    struct site_link borrowed = { .process = data, .config = *config, .link = link };
    struct site_state state;
    unsigned status = http_status_of(site_state_get(data, &state, e));
    borrowed.partner = state.partner;
    status = status != 200 || state.role == META_SITE_FIRST ? status : server_fail(e, 409, "this site is not mirrored any more");
    status = status == 200 ? http_status_of(site_beat_get(data, &borrowed.beat, e)) : status;
    status = status == 200 ? site_link_ask(&borrowed, (struct site_message){ .ask = SITE_CHECK }, e) : status;
    enc_free(&borrowed.text);
    return status == 200;
}

/* ---- a place ---- */

static unsigned index_get(struct site_link *link, const struct site_place *place, struct site_items *ret, struct error *e)
{
    struct meta_pair pair;
    unsigned status = site_link_ask(link, (struct site_message){ .ask = SITE_INDEX, .place = *place }, e);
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
    uint8_t hash[SHA256_BYTES];
    unsigned status = index_get(link, &copy->place, &there, e);
    for (size_t i = there.count; status == 200 && i-- > 0;) {
        if (site_items_find(copy->items, there.all[i].name) == NULL) {
            status = item_send(link, copy, SITE_REMOVE, there.all[i].name, SLICE_EMPTY, e);
        }
    }
    for (size_t i = 0; status == 200 && i < copy->items->count; i++) {
        const struct site_item *item = &copy->items->all[i], *theirs = site_items_find(&there, item->name);
        sha256_once(item->value.data, item->value.len, hash);
        if (theirs == NULL || !slice_equal(theirs->value, slice_of(hash, sizeof(hash)))) {
            status = item_send(link, copy, SITE_PUT, item->name, item->value, e);
        }
    }
    site_items_end(&there);
    return status;
}
