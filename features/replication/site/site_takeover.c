#include "features/replication/site/site_takeover.h"

#include "common/base/mem.h"
#include "features/identity/store/users_change.h"
#include "features/kms/kms_key.h"
#include "features/replication/site/site_kept.h"
#include "features/replication/site/site_link.h"
#include "features/service/service_context.h"

#define PING_MS 5000 /* less than the sender waits */

unsigned site_standby_check(const struct site_state *state, const struct site_message *message, struct error *e)
{
    const bool is_partner = cluster_id_equal(state->partner, message->from);
    if (is_partner && state->epoch < message->epoch && state->role != META_SITE_PROMOTED) {
        return server_fail(e, 409, "it was restored to a time before the sites changed roles: run 'cairn site rejoin' there");
    }
    if (!is_partner || state->role != META_SITE_STAND_BY) {
        return server_fail(e, SITE_REPLACED, "it has been promoted");
    }
    if (state->step == SITE_STEP_COMPARING || (state->step == SITE_STEP_REJOINING && state->epoch != message->epoch)) {
        return server_fail(e, 503, "it is rejoining");
    }
    return 200;
}

unsigned site_primary_check(const struct site_state *state, const struct site_beat *beat, const struct site_message *message,
                            struct error *e)
{
    const unsigned status = site_standby_check(state, message, e);
    if (status != 200) {
        return status;
    }
    if (state->epoch > message->epoch || beat->count > message->beat + 1) {
        return server_fail(e, 409, SITE_DIRECTION_UNKNOWN_TEXT);
    }
    if (beat->count < message->beat) {
        return server_fail(e, 409, "it was restored or rebuilt, and has lost data: run 'cairn site rejoin' there");
    }
    return 200;
}

unsigned site_rejoiner_check(const struct site_state *state, const struct site_message *message, struct error *e)
{
    if (!cluster_id_equal(state->partner, message->from)) {
        return server_fail(e, 409, "it was never paired with this site, or has had another standby since");
    }
    if (!site_is_writable(state) || state->role == META_SITE_LEAVING) {
        return server_fail(e, 409, "it is not the primary, and has not been promoted. To exchange the roles, use 'cairn site switch'");
    }
    return 200;
}

/* ---- could this site lead? ---- */

static unsigned remote_check(struct service_context *process, const struct site_state *next, struct error *e)
{
    META_CALL(call);
    SITE_LINK(link);
    struct target_list remotes;
    if (remotes_read(process, &call, &remotes, e) != ERRC_OK) {
        return 503;
    }
    const struct target *remote = target_list_find(&remotes, slice_str(next->remote));
    if (remote == NULL || !slice_equal(remote->accounts, process->root->account.canonical_id)) {
        return identity_fail(e, 409, "it needs a remote with this site's root keys: run 'cairn remote add %s ... --accounts root' there",
                             next->remote);
    }
    if (site_link_open(&link, process, next, NULL, e) != 200) {
        return 503;
    }
    remote_link_config(link.remote)->timeout_ms = PING_MS;
    if (site_link_ask(&link, (struct site_message){ .ask = SITE_PING }, e) != 200) {
        (void)error_wrap(e, "its remote '%s' does not lead back here", next->remote);
        return 409;
    }
    return 200;
}

static unsigned prepare(struct service_context *process, const struct site_state *state, const struct site_beat *beat,
                        const struct site_message *message, const struct site_state *sender, struct error *e)
{
    const bool is_switch = sender->step == SITE_STEP_DRAINING;
    const unsigned status = is_switch ? site_primary_check(state, beat, message, e) : site_rejoiner_check(state, message, e);
    if (status != 200) {
        return status;
    }
    if (state->step != SITE_STEP_NONE) {
        return server_fail(e, 409, "it has not finished the last change of roles");
    }
    if (!is_switch && state->role == META_SITE_FIRST && sender->role != META_SITE_STAND_BY && sender->epoch >= state->epoch) {
        return server_fail(
            e, 409,
            "it is the site that was replaced: run 'cairn site rejoin' there, or 'cairn site remove' there if it is to stay the primary");
    }
    struct site_state next = *state;
    memcpy(next.remote, sender->reverse_remote, sizeof(next.remote));
    return remote_check(process, &next, e);
}

/* ---- leading ---- */

static unsigned lead(struct service_context *process, const struct site_state *state, uint64_t history, const struct site_beat *beat,
                     const struct site_message *message, const struct site_state *sender, struct error *e)
{
    const bool is_switch = sender->step == SITE_STEP_HANDING_OVER;
    if (cluster_id_equal(state->partner, message->from) && state->epoch == sender->epoch && state->role != META_SITE_STAND_BY &&
        state->role != META_SITE_PROMOTED) {
        /* A repetition. The sender's command returns only when this site accepts writes. */
        return state->step == SITE_STEP_NONE ? 200 : server_fail(e, SITE_TAKING_OVER, "it is taking over");
    }
    struct site_message as_primary = *message;
    as_primary.epoch--;
    const unsigned status = is_switch ? site_primary_check(state, beat, &as_primary, e) : site_rejoiner_check(state, message, e);
    if (is_switch && status == 409) {
        error_clear(e);
        return server_fail(e, status, "a site was restored during the switch: run '" SITE_FORCED_PROMOTION "' here, and let it rejoin");
    }
    if (status != 200) {
        return status;
    }
    if (state->epoch >= sender->epoch || (!is_switch && sender->other_history != history)) {
        return server_fail(e, SITE_REPLACED, "it was restored meanwhile, or its role has changed");
    }
    struct site_state next = { .role = is_switch ? META_SITE_SWITCHING : META_SITE_FIRST,
                               .partner = state->partner,
                               .since_ms = env_wall_ms(process->env),
                               .epoch = sender->epoch,
                               .fences = sender->fences || state->fences,
                               .step = is_switch ? SITE_STEP_TAKING_OVER : SITE_STEP_RESTARTING };
    memcpy(next.remote, sender->reverse_remote, sizeof(next.remote));
    memcpy(next.reverse_remote, sender->remote, sizeof(next.reverse_remote));
    if (site_beat_put(process, beat, message->beat, e) != ERRC_OK || site_state_change(process, state, &next, e) != ERRC_OK) {
        return 503;
    }
    return server_fail(e, SITE_TAKING_OVER, "it is taking over");
}

unsigned site_takeover_answer(struct service_context *process, const struct site_state *state, const struct site_beat *beat,
                              const struct site_message *message, struct enc *ret_answer, struct error *e)
{
    struct site_state sender = { .role = META_SITE_NONE };
    if (!site_state_decode(message->value, &sender)) {
        return server_fail(e, 400, "it cannot read the message");
    }
    const enum errc rc = sender.applies_revocations ? service_level_check(process, SITE_REVOCATIONS_FEATURE, LEVEL_SITES, e)
                                                    : service_level_check(process, "switches and rejoins", META_SITE_SWITCH_LEVEL, e);
    if (rc != ERRC_OK) {
        return http_status_of(rc);
    }
    META_CALL(call);
    uint64_t kept_keys = 0;
    if (site_kept_count_keys(process, &kept_keys, e) != 200 ||
        meta_call_query(process, &call, &(struct meta_query){ .type = META_QRY_STATUS }, e) != ERRC_OK) {
        return 503;
    }
    const uint64_t history = state->since_ms + (call.op.service_status.index >> 32); /* a restore adds 2^32 to the index */
    enc_uint(ret_answer, state->epoch);
    enc_uint(ret_answer, history);
    enc_uint(ret_answer, kept_keys);
    return message->ask == SITE_PREPARE ? prepare(process, state, beat, message, &sender, e)
                                        : lead(process, state, history, beat, message, &sender, e);
}

/* docs/formats/keys.md has the record. */
unsigned site_key_merge(struct service_context *process, const struct site_message *message, struct error *e)
{
    struct dec record = dec_of(message->value);
    struct kms_fault fault = { .trouble = KMS_FINE };
    const bool is_known = dec_u8(&record) == 1 && dec_bytes(&record).len > 0;
    const struct slice materials = dec_raw(&record, dec_left(&record));
    if (!is_known || message->name.len >= KMS_RECORD_NAME_BYTES || !slice_starts(message->name, slice_str(KMS_KEY_RECORDS))) {
        return server_fail(e, 400, "it cannot read a KMS key");
    }
    char *name = mem_strndup((const char *)message->name.data, message->name.len);
    const bool is_merged = kms_key_merge(process->kms, (struct kms_change){ .name = name, .fault = &fault }, materials);
    mem_free(name);
    return is_merged ? 200 : server_fail(e, 503, fault.message);
}
