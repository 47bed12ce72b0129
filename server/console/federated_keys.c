#include "server/console/federated_keys.h"

#include "common/base/digest.h"
#include "common/base/hex.h"
#include "common/io/log.h"
#include "features/identity/federation/provider.h"
#include "gateway/access/session_revocation.h"

#define NAME_HASH_BYTES      12
#define NAME_SHOWN_BYTES_MAX 32
#define DAY_SECONDS          86400u

const char *federated_keys_holder(struct query_call *call, const struct session_token *session)
{
    uint8_t hash[SHA256_BYTES];
    char hex[2 * NAME_HASH_BYTES + 1];
    hmac_sha256(session->provider_id, session->subject, hash);
    hex_encode(hash, NAME_HASH_BYTES, hex);
    const int shown = session->provider.len < NAME_SHOWN_BYTES_MAX ? (int)session->provider.len : NAME_SHOWN_BYTES_MAX;
    return arena_format(&call->arena, "%.*s-%s", shown, (const char *)session->provider.data, hex);
}

uint32_t federated_keys_seconds_max(struct identity_set *set, const struct session_token *session)
{
    const struct identity *record = identity_set_find(set, IDENTITY_PROVIDER, session->provider);
    struct provider provider;
    if (record == NULL) {
        return 0;
    }
    provider_init(&provider, record, NULL);
    const unsigned days = provider_text(&provider, "key-days") != NULL ? provider_number(&provider, "key-days") : 0;
    provider_done(&provider);
    return days * DAY_SECONDS;
}

static const struct session_token *stored_user(const struct identity *holder)
{
    return holder != NULL ? identity_entry_of(holder)->federated : NULL;
}

bool federated_keys_are_revoked(struct identity_set *set, const struct identity *user)
{
    if (stored_user(user) == NULL) {
        return false;
    }
    const struct identity *list = identity_set_find(set, IDENTITY_REVOCATIONS, slice_str(SESSION_REVOCATIONS_NAME));
    return list != NULL && session_is_revoked(stored_user(user), list->text);
}

/* `first` is the sign-in that revocations are compared with. */
static void user_store(struct users_change *change, const struct session_token *latest, const struct session_token *first)
{
    struct session_token user = *latest;
    user.use = SESSION_FOR_OWN_KEYS;
    user.access_key = user.secret_key = user.sign_in = SLICE_EMPTY;
    user.expires_ms = user.ends_ms = 0;
    user.revision = first->revision;
    user.issued_ms = first->issued_ms;
    session_token_encode(&user, &change->list);
    change->target.text = enc_slice(&change->list);
}

unsigned federated_keys_target(struct query_call *call, struct users_change *change)
{
    const struct session_token *session = call->principal->session;
    const char *name = federated_keys_holder(call, session);
    const struct identity *holder = identity_set_find(change->set, IDENTITY_USER, slice_str(name));
    if (users_view_level(change->set) < IDENTITY_FORMS_LEVEL) {
        return identity_fail(change->e, 409, "Federated users can have access keys once every process of the cluster has been upgraded.");
    }
    if (holder == NULL) {
        const unsigned status = identity_target_new(change, IDENTITY_USER, name, "AIDA");
        user_store(change, session, session);
        return status;
    }
    if (holder->disabled || stored_user(holder) == NULL) {
        return identity_fail(change->e, 409, "The user '%s', which holds your keys, is disabled or unusable. Ask an administrator.", name);
    }
    change->target = *holder;
    if (holder->key_count == 0 || federated_keys_are_revoked(change->set, holder)) {
        change->target.key_count = 0;
        user_store(change, session, session);
    }
    return 200;
}

struct refresh {
    struct slice holder;
    const struct session_token *session;
};

static const struct identity *outdated_find(struct identity_set *set, const struct refresh *refresh)
{
    const struct identity *holder = identity_set_find(set, IDENTITY_USER, refresh->holder);
    const struct session_token *stored = stored_user(holder), *latest = refresh->session;
    if (stored == NULL || federated_keys_are_revoked(set, holder)) {
        return NULL;
    }
    const bool is_same = slice_equal(stored->granted, latest->granted) && slice_equal(stored->claims, latest->claims) &&
                         slice_equal(stored->name, latest->name);
    return is_same ? NULL : holder;
}

static enum errc refresh_decide(struct users_change *change)
{
    const struct refresh *refresh = change->data;
    const struct identity *holder = outdated_find(change->set, refresh);
    if (holder == NULL) {
        return ERRC_DENIED;
    }
    change->target = *holder;
    user_store(change, refresh->session, stored_user(holder));
    return ERRC_OK;
}

void federated_keys_refresh(struct query_call *call, struct identity_set *set, const struct session_token *session)
{
    struct refresh refresh = { slice_str(federated_keys_holder(call, session)), session };
    const struct users_changer changer = {
        .process = call->process, .data = &refresh, .decide = refresh_decide, .ret_wait_ms = &call->wait_ms
    };
    struct error e = ERROR_INIT;
    const enum errc rc = outdated_find(set, &refresh) != NULL ? users_change_make(&changer, &e) : ERRC_OK;
    if (rc != ERRC_OK && rc != ERRC_DENIED) {
        LOG_WARN(log_event("federated_keys_not_refreshed"), log_slice("user", refresh.holder), log_error_of(&e));
    }
}
