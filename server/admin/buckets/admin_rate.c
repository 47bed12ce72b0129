/* All rates are one setting, which is read, changed and written in one job of admin_jobs. Gateways look at it each second. */
#include "server/admin/buckets/admin_rate.h"

#include "features/identity/store/users_change.h"
#include "gateway/request/access/rate_meters.h"
#include "server/admin/buckets/limit_verbs.h"
#include "server/server.h"

#define PAGE 1000

static const char *const members[RATE_KINDS] = { "requests_per_second", "bytes_in_per_second", "bytes_out_per_second" };

/* ---- the setting ---- */

struct rates {
    struct meta_call call; /* that the list borrows */
    struct rate_list list;
};

/* To be ended in any case. FORMAT, CORRUPT: they are there, and cannot be read. */
static enum errc rates_get(struct server *server, struct rates *ret, struct error *e)
{
    *ret = (struct rates){ .list.count = 0 };
    enum errc rc = meta_call_setting(&server->context, &ret->call, RATES_SETTING, e);
    if (rc != ERRC_OK || ret->call.op.setting.outcome != META_OK) {
        return rc;
    }
    rc = rate_list_decode(ret->call.op.setting.value, &ret->list);
    return rc == ERRC_OK ? rc : error_set(e, rc, "the list of rate limits cannot be read: %s", errc_text(rc));
}

static enum errc rates_put(struct server *server, const struct rates *rates, struct error *e)
{
    struct enc value = ENC_INIT;
    rate_list_encode(&value, &rates->list);
    const enum errc rc = meta_setting_write(&server->context, RATES_SETTING, enc_slice(&value), e);
    enc_free(&value);
    return rc;
}

static void rates_end(struct rates *rates)
{
    rate_list_free(&rates->list);
    meta_call_end(&rates->call);
}

static json_t *rate_json(const struct rate *rate)
{
    json_t *json = json_pack("{s:s,s:o}", "scope", rate_scope_text(rate->scope), "name", identity_text_json(rate->name));
    for (unsigned kind = 0; kind < RATE_KINDS; kind++) {
        (void)json_object_set_new(json, members[kind], limit_json(rate->per_second[kind], 0));
    }
    return json;
}

/* ---- list ---- */

/* SCOPE/ID: what `after` and `next` are. */
static json_t *place_json(const struct rate *rate)
{
    return json_sprintf("%s/%.*s", rate_scope_text(rate->scope), (int)rate->id.len, (const char *)rate->id.data);
}

static json_t *rates_page(const struct rate_list *list, const char *after)
{
    json_t *rates = json_array();
    json_t *last = NULL;
    size_t at = 0;
    for (; at < list->count && json_array_size(rates) < PAGE; at++) {
        json_decref(last);
        last = place_json(&list->rates[at]);
        if (last != NULL && strcmp(json_string_value(last), after) > 0) { /* "account" is before "key", as in the list */
            (void)json_array_append_new(rates, rate_json(&list->rates[at]));
        }
    }
    json_t *json = json_pack("{s:o,s:O?}", "rates", rates, "next", at < list->count ? last : NULL);
    json_decref(last);
    return json;
}

unsigned admin_rates(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct rates rates;
    enum errc rc = rates_get(query->server, &rates, e);
    *ret_json = rates_page(&rates.list, admin_param_or(query, "after", ""));
    rates_end(&rates);
    return rc == ERRC_OK ? 200 : 503;
}

/* ---- set, remove ---- */

/* Scope, id and name of the one that the body means; where he is not there, as the body has them. */
static unsigned holder_find(const struct admin_query *query, struct identity_set *set, struct rate *ret_rate, struct error *e)
{
    const char *scope = identity_body_text(query, "scope");
    const char *name = identity_body_text(query, "name");
    const struct principal *owner;
    *ret_rate = (struct rate){ .scope = strcmp(scope, "key") == 0 ? RATE_OF_KEY : RATE_OF_ACCOUNT, .id = slice_str(name),
                               .name = slice_str(name) };
    if (strcmp(scope, rate_scope_text(ret_rate->scope)) != 0) {
        return server_fail(e, 400, "'scope' must be account or key");
    }
    if (ret_rate->scope == RATE_OF_KEY) {
        bool is_known = identity_set_key_owner(set, ret_rate->id) != NULL || strcmp(name, query->server->credentials.access_key) == 0;
        return is_known ? 200 : identity_fail(e, 404, "there is no access key '%.128s': see 'cairn key list'", name);
    }
    unsigned status = limit_account_find(query->server, set, name, &owner, e);
    if (status == 200) {
        ret_rate->id = owner->account.number;
        ret_rate->name = limit_account_name(owner);
    }
    return status;
}

static unsigned limits_read(const json_t *body, const struct rate *there, struct rate *rate, struct error *e)
{
    unsigned status = 200, named = 0;
    for (unsigned kind = 0; status == 200 && kind < RATE_KINDS; kind++) {
        named += json_object_get(body, members[kind]) != NULL;
        rate->per_second[kind] = there != NULL ? there->per_second[kind] : 0;
        status = limit_read(body, members[kind], kind == RATE_REQUESTS ? 1 : RATE_LOT_BYTES_MIN, 0, &rate->per_second[kind], e);
    }
    return status != 200 || named > 0 ? status : identity_fail(e, 400, "specify a limit: %s, %s or %s", members[0], members[1], members[2]);
}

static unsigned rate_set(const struct admin_query *query, struct rates *rates, struct rate *rate, struct error *e)
{
    unsigned status = limits_read(query->body, rate_list_find(&rates->list, rate->scope, rate->id), rate, e);
    status = status == 200 ? http_status_of(service_level_check(query->process, "rates", META_QUOTA_LEVEL, e)) : status;
    if (status == 200 && rate_list_put(&rates->list, rate) != ERRC_OK) {
        return identity_fail(e, 409, "there are %d rate limits already: remove some", RATES_MAX);
    }
    return status != 200 || rates_put(query->server, rates, e) == ERRC_OK ? status : 503;
}

static json_t *set_run(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    struct rates rates;
    struct rate rate;
    *ret_status = holder_find(query, set, &rate, e);
    if (*ret_status != 200) {
        return NULL;
    }
    *ret_status = rates_get(query->server, &rates, e) == ERRC_OK ? rate_set(query, &rates, &rate, e) : 503;
    rates_end(&rates);
    return rate_json(&rate);
}

unsigned admin_rate_set(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, set_run, ret_json, e);
}

/* Whoever is not there is found by the name that the list shows: root keys are changed, and the end of a user may have broken off. */
static bool rate_remove(struct rate_list *list, const struct rate *rate)
{
    if (rate_list_remove(list, rate->scope, rate->id)) {
        return true;
    }
    for (size_t i = 0; i < list->count; i++) {
        if (list->rates[i].scope == rate->scope && slice_equal(list->rates[i].name, rate->name)) {
            return rate_list_remove(list, rate->scope, list->rates[i].id);
        }
    }
    return false;
}

static json_t *remove_run(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    struct rates rates;
    struct rate rate;
    if (holder_find(query, set, &rate, e) == 400) {
        *ret_status = 400;
        return NULL;
    }
    error_clear(e);
    enum errc rc = rates_get(query->server, &rates, e);
    if (rc == ERRC_OK && !rate_remove(&rates.list, &rate)) {
        *ret_status = identity_fail(e, 404, "the %s '%.128s' has no rate limit: see 'cairn rate list'", rate_scope_text(rate.scope),
                                    identity_body_text(query, "name"));
    } else {
        *ret_status = rc == ERRC_OK && rates_put(query->server, &rates, e) == ERRC_OK ? 200 : 503;
    }
    rates_end(&rates);
    return rate_json(&rate);
}

unsigned admin_rate_remove(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, remove_run, ret_json, e);
}

/* ---- for the verbs of users and keys ---- */

enum errc admin_rate_of_user(struct server *server, const struct identity *user, json_t *json, struct error *e)
{
    struct rates rates;
    json_t *his = json_array();
    enum errc rc = rates_get(server, &rates, e);
    for (uint32_t i = 0; i <= user->key_count; i++) {
        const struct rate *rate = i == 0 ? rate_list_find(&rates.list, RATE_OF_ACCOUNT, user->account)
                                         : rate_list_find(&rates.list, RATE_OF_KEY, user->keys[i - 1].access_key);
        if (rate != NULL) {
            (void)json_array_append_new(his, rate_json(rate));
        }
    }
    (void)json_object_set_new(json, "rates", his);
    rates_end(&rates);
    return rc;
}

static enum errc rates_forget(struct server *server, struct slice account, const struct identity_key *keys, uint32_t key_count,
                              struct error *e)
{
    struct rates rates;
    enum errc rc = rates_get(server, &rates, e);
    bool changed = rate_list_remove(&rates.list, RATE_OF_ACCOUNT, account);
    for (uint32_t i = 0; i < key_count; i++) {
        changed = rate_list_remove(&rates.list, RATE_OF_KEY, keys[i].access_key) || changed;
    }
    rc = changed ? rates_put(server, &rates, e) : rc;
    rates_end(&rates);
    return rc;
}

enum errc admin_rate_user_end(struct server *server, const struct identity *user, struct error *e)
{
    return rates_forget(server, user->owns_account ? user->account : SLICE_EMPTY, user->keys, user->key_count, e);
}

enum errc admin_rate_key_end(struct server *server, struct slice access_key, struct error *e)
{
    return rates_forget(server, SLICE_EMPTY, &(struct identity_key){ .access_key = access_key }, 1, e);
}
