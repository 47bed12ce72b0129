#include "features/replication/site/site_baseline.h"

#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/identity/store/users_read.h"
#include "features/replication/site/site_change.h"
#include "features/replication/site/site_decision.h"
#include "features/service/service_context.h"

#define BASELINE_SETTING   "site-baseline"
#define BASELINE_BYTES_MAX (1u << 20) /* it is one log entry */
#define ANSWER_BYTES_MAX   (7u << 20) /* a link reads 8 MiB */
#define VERSION            1

/* ---- recording ---- */

static unsigned place_append(struct service_context *process, const struct site_place *place, struct enc *baseline, struct error *e)
{
    SITE_ITEMS(items);
    const unsigned status = site_items_read(process, place, &items, e);
    for (size_t i = 0; status == 200 && i < items.count; i++) {
        site_baseline_append(baseline, place, &items.all[i]);
    }
    return status == 200 && baseline->len > BASELINE_BYTES_MAX ? server_fail(e, 413, "there are too many identities and settings") : status;
}

static unsigned places_append(struct service_context *process, struct enc *baseline, struct error *e)
{
    SITE_ITEMS(buckets);
    unsigned status = site_items_read(process, &(struct site_place){ .scope = SITE_BUCKETS }, &buckets, e);
    for (uint8_t scope = 0; status == 200 && scope < SITE_SCOPE_END; scope++) {
        if (scope != SITE_DOCUMENTS) {
            status = place_append(process, &(struct site_place){ .scope = scope }, baseline, e);
        }
    }
    for (size_t i = 0; status == 200 && i < buckets.count; i++) {
        status = place_append(process, &(struct site_place){ .scope = SITE_DOCUMENTS, .bucket = buckets.all[i].name }, baseline, e);
    }
    return status;
}

/* It is sealed like the identities, because a digest would let anyone test guesses of a secret key. */
static unsigned baseline_write(struct service_context *process, struct slice text, struct error *e)
{
    uint8_t key[SEALED_BOX_KEY_BYTES], nonce[SEALED_BOX_NONCE_BYTES];
    struct enc box = ENC_INIT;
    identity_record_key(process->credentials, key);
    env_random(process->env, nonce, sizeof(nonce));
    sealed_box_close(key, nonce, slice_str(BASELINE_SETTING), text, &box);
    mem_wipe(key, sizeof(key));
    const enum errc rc = meta_setting_write(process, BASELINE_SETTING, enc_slice(&box), e);
    enc_free(&box);
    return http_status_of(rc);
}

static unsigned baseline_make(struct service_context *process, struct error *e)
{
    struct site_beat beat;
    if (service_level_check(process, "baselines", LEVEL_SITES, e) != ERRC_OK || site_beat_get(process, &beat, e) != ERRC_OK) {
        return 503;
    }
    struct enc text = ENC_INIT;
    enc_u8(&text, VERSION);
    enc_uint(&text, beat.count);
    enc_u64(&text, 0); /* an entry that matches no part, so that the baseline of an empty store is not empty */
    enc_u64(&text, 0);
    unsigned status = places_append(process, &text, e);
    if (status == 200) {
        status = baseline_write(process, enc_slice(&text), e);
    }
    site_text_end(&text);
    return status;
}

void site_baseline_record(struct service_context *process)
{
    struct error e = ERROR_INIT;
    if (baseline_make(process, &e) != 200) {
        LOG_WARN(log_event("site_baseline_failed"), log_text("error", e.text),
                 log_text("note", "continuing: a rejoin will not know which site made a change"));
    }
}

/* ---- reading ---- */

/* Appends this site's baseline, unless it has none that can be read and that both sites started from. */
static unsigned baseline_read(struct service_context *process, uint64_t own_beat, uint64_t other_beat, struct enc *out, struct error *e)
{
    META_CALL(call);
    if (meta_call_setting(process, &call, BASELINE_SETTING, e) != ERRC_OK) {
        return 503;
    }
    uint8_t key[SEALED_BOX_KEY_BYTES];
    struct enc text = ENC_INIT;
    identity_record_key(process->credentials, key);
    const bool opens = sealed_box_open(key, slice_str(BASELINE_SETTING), call.op.setting.value, &text) == ERRC_OK;
    mem_wipe(key, sizeof(key));
    struct dec dec = dec_of(enc_slice(&text));
    if (opens && dec_u8(&dec) == VERSION && site_baseline_is_common(dec_uint(&dec), own_beat, other_beat)) {
        const struct slice entries = dec_raw(&dec, dec_left(&dec));
        enc_raw(out, entries.data, entries.len);
    }
    site_text_end(&text);
    return 200;
}

static unsigned parts_append(struct service_context *process, const struct site_place *place, struct enc *out, struct error *e)
{
    SITE_ITEMS(items);
    const unsigned status = site_items_read(process, place, &items, e);
    if (status == SITE_ITEM_REFUSED) { /* there is no such bucket */
        error_clear(e);
        return 200;
    }
    struct enc parts = ENC_INIT;
    for (size_t i = 0; status == 200 && i < items.count; i++) {
        enc_reset(&parts);
        site_parts_encode(&parts, place->scope, &items.all[i]);
        meta_pairs_append(out, items.all[i].name, enc_slice(&parts));
    }
    enc_free(&parts);
    return status;
}

unsigned site_other_parts_answer(struct service_context *process, const struct site_beat *beat, const struct site_message *message,
                                 struct enc *ret_answer, struct error *e)
{
    struct enc baseline = ENC_INIT;
    unsigned status = baseline_read(process, beat->count, message->beat, &baseline, e);
    enc_uint(ret_answer, beat->count);
    enc_bytes(ret_answer, enc_slice(&baseline));
    site_text_end(&baseline);
    if (status == 200) {
        status = parts_append(process, &message->place, ret_answer, e);
    }
    return status == 200 && ret_answer->len > ANSWER_BYTES_MAX ? server_fail(e, 413, "it has too many identities") : status;
}

unsigned site_other_parts_ask(struct site_link *link, const struct site_place *place, struct site_other_parts *ret, struct error *e)
{
    const unsigned status = site_link_ask(link, (struct site_message){ .ask = SITE_PARTS, .place = *place }, e);
    if (status == SITE_ASK_UNKNOWN || status == 413) {
        error_clear(e);
        return 200;
    }
    if (status != 200) {
        return status;
    }
    struct dec answer = dec_of(link->answer);
    const uint64_t other_beat = dec_uint(&answer);
    const struct slice baseline = dec_bytes(&answer), pairs = dec_raw(&answer, dec_left(&answer));
    if (answer.failed) {
        return server_fail(e, 502, "the other site's list of parts is malformed");
    }
    struct meta_pair pair;
    for (size_t at = 0; meta_pairs_next(pairs, &at, &pair);) {
        site_items_add(&ret->items, pair.name, pair.value);
    }
    ret->is_known = true;
    enc_raw(&ret->baseline, baseline.data, baseline.len);
    return baseline.len > 0 ? 200 : baseline_read(link->process, link->beat.count, other_beat, &ret->baseline, e);
}

void site_other_parts_end(struct site_other_parts *parts)
{
    site_items_end(&parts->items);
    site_text_end(&parts->baseline);
}
