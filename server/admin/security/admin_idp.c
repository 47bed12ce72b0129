/* admin_idp - the verbs of identity providers, and of the policies that their users and groups have (docs/reference/admin-api.md). */
#include "features/identity/federation/client_certificate.h"
#include "features/identity/federation/directory.h"
#include "features/identity/federation/issuer_fetch.h"
#include "features/identity/federation/provider_mapping.h"
#include "features/identity/store/users_change.h"
#include "gateway/access/policy/policy.h"
#include "server/admin/admin_routes.h"
#include "server/admin/buckets/outbound_settings.h"
#include "server/server.h"

#include <stdlib.h>

#define NO_PROVIDER "there is no provider '%.128s': see 'cairn idp list'"
#define TEXT(slice) (int)(slice).len, (const char *)(slice).data

/* ---- list, show ---- */

static json_t *provider_json(const struct identity *record)
{
    struct provider provider;
    struct enc arn = ENC_INIT;
    provider_init(&provider, record, NULL);
    if (provider.type == PROVIDER_OIDC) {
        identity_arn(record, &arn);
    }
    json_t *json = json_pack("{s:o,s:s,s:s,s:o,s:o,s:o,s:o}", "name", identity_text_json(record->name), "type",
                             provider_type_text(provider.type), "state",
                             record->damage != ERRC_OK ? "damaged" : record->disabled ? "disabled" : "enabled", "account",
                             identity_text_json(record->account), "arn", arn.len > 0 ? identity_text_json(enc_slice(&arn)) : json_null(),
                             "created", identity_time_json(record->created_ms), "settings", provider_settings_shown(&provider));
    provider_done(&provider);
    enc_free(&arn);
    return json;
}

static void provider_add(const struct admin_query *query, struct identity_set *set, const struct identity *record, json_t *list)
{
    (void)query;
    (void)set;
    (void)json_array_append_new(list, provider_json(record));
}

static json_t *list_show(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    (void)ret_status;
    (void)e;
    return identity_page_json(query, set, IDENTITY_PROVIDER, "providers", provider_add);
}

unsigned admin_idps(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, list_show, ret_json, e);
}

static void policies_add(const struct identity *mapping, json_t *list)
{
    for (uint32_t i = 0; i < mapping->attached_count; i++) {
        const struct slice name = mapping->attached[i];
        (void)json_array_append_new(list, identity_text_json(policy_canned(name) != NULL ? name : identity_short_name(name)));
    }
}

static json_t *mapping_json(const struct identity *mapping)
{
    bool is_group;
    const struct slice who = mapping_who(mapping, &is_group);
    json_t *policies = json_array();
    policies_add(mapping, policies);
    return json_pack("{s:o,s:o}", is_group ? "group" : "user", identity_text_json(who), "policies", policies);
}

static bool mapping_add(void *data, const struct identity *mapping)
{
    return json_array_append_new(data, mapping_json(mapping)) == 0;
}

static json_t *one_show(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    const char *name = admin_param_or(query, "name", "");
    const struct identity *record = identity_set_find(set, IDENTITY_PROVIDER, slice_str(name));
    if (record == NULL) {
        *ret_status = identity_fail(e, 404, NO_PROVIDER, name);
        return NULL;
    }
    json_t *json = provider_json(record), *mappings = json_array();
    mapping_walk(set, record, mapping_add, mappings);
    (void)json_object_set_new(json, "mappings", mappings);
    return json;
}

unsigned admin_idp_show(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, one_show, ret_json, e);
}

/* ---- test ---- */

static bool on_person_mapping(void *policies, const struct identity *mapping)
{
    policies_add(mapping, policies);
    return true;
}

static enum errc person_test(struct identity_set *set, const struct provider *provider, const char *user, json_t *json, struct error *e)
{
    json_t *person = NULL;
    const enum errc rc = directory_person(provider, user, NULL, &person, NULL, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    json_t *policies = json_array();
    json_decref(mapping_walk_person(set, provider->record, person, on_person_mapping, policies));
    (void)json_object_set_new(person, "policies", policies);
    (void)json_object_set_new(json, "user", person);
    return ERRC_OK;
}

static void servers_test(const struct provider *provider, json_t *json)
{
    json_t *servers = json_array();
    for (struct slice rest = slice_str(provider->url), url; provider_list_next(&rest, ',', &url);) {
        struct error e = ERROR_INIT;
        const bool answers = directory_server_try(provider, url, &e) == ERRC_OK;
        (void)json_array_append_new(servers, json_pack("{s:o,s:s?}", "url", identity_text_json(url), "error", answers ? NULL : e.text));
    }
    (void)json_object_set_new(json, "servers", servers);
}

static enum errc keys_test(const struct provider *provider, json_t *json, struct error *e)
{
    json_t *keys = NULL, *shown = json_array(), *key;
    size_t index;
    const enum errc rc = issuer_fetch(provider, &keys, e);
    json_array_foreach(keys, index, key) {
        (void)json_array_append_new(shown, json_pack("{s:O?,s:O?}", "kid", json_object_get(key, "kid"), "kty", json_object_get(key, "kty")));
    }
    (void)json_object_set_new(json, "keys", shown);
    json_decref(keys);
    return rc;
}

static json_t *test_show(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    const char *name = identity_body_text(query, "name"), *user = identity_body_text(query, "user");
    const struct identity *record = identity_set_find(set, IDENTITY_PROVIDER, slice_str(name));
    struct provider provider;
    unsigned count = 0;
    enum errc rc = ERRC_OK;
    if (record == NULL) {
        *ret_status = identity_fail(e, 404, NO_PROVIDER, name);
        return NULL;
    }
    provider_init(&provider, record, query->server->options.forbid_targets);
    provider.tenant_proxy = query->server->options.tenant_issuer_proxy;
    json_t *json = json_pack("{s:o,s:s}", "name", identity_text_json(record->name), "type", provider_type_text(provider.type));
    if (*user != '\0') {
        rc = provider.type == PROVIDER_LDAP ? person_test(set, &provider, user, json, e)
                                            : error_set(e, ERRC_INVALID, "only a provider of type ldap looks users up");
    } else if (provider.type == PROVIDER_LDAP) {
        servers_test(&provider, json);
    } else if (provider.type == PROVIDER_OIDC) {
        rc = keys_test(&provider, json, e);
    } else {
        rc = client_certificate_authorities(provider_text(&provider, "ca"), &count, e);
        (void)json_object_set_new(json, "authorities", json_integer(count));
    }
    *ret_status = rc == ERRC_OK ? 200 : rc == ERRC_INVALID ? 400 : 409;
    provider_done(&provider);
    return json;
}

unsigned admin_idp_test(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, test_show, ret_json, e);
}

/* ---- add, set ---- */

static unsigned provider_target(struct users_change *change)
{
    const char *name = identity_body_text(change->query, "name");
    return identity_set_find(change->set, IDENTITY_PROVIDER, slice_str(name)) != NULL ? identity_target(change, IDENTITY_PROVIDER, name)
                                                                                      : identity_fail(change->e, 404, NO_PROVIDER, name);
}

static unsigned policies_check(struct users_change *change, const char *names)
{
    for (struct slice rest = slice_str(names != NULL ? names : ""), name; provider_list_next(&rest, ',', &name);) {
        const struct identity *policy = mapping_policy_find(change->set, change->target.account, name);
        if (policy == NULL) {
            return identity_fail(change->e, 404, "the provider's account has no policy '%.*s': see 'cairn policy list'", TEXT(name));
        }
        if (slice_equal_str(policy->name, POLICY_ADMINISTRATOR)) {
            return server_fail(change->e, 400, "give " POLICY_ADMINISTRATOR " to single people or groups with 'cairn idp attach'");
        }
    }
    return 200;
}

/* The target's text becomes `json`, which is taken, with the body's settings. */
static unsigned settings_write(struct users_change *change, json_t *json)
{
    struct identity *target = &change->target;
    json_t *settings = json_object_get(change->query->body, "settings");
    unsigned status =
        provider_settings_apply(json, settings, slice_equal_str(target->account, ACCOUNT_ROOT), change->e) == ERRC_OK ? 200 : 400;
    if (status == 200) {
        status = outbound_settings_check(change->query, change->e);
    }
    status = status == 200 ? policies_check(change, json_string_value(json_object_get(settings, "policy"))) : status;
    const bool is_issuer = status == 200 && provider_type_of(json_string_value(json_object_get(json, "type"))) == PROVIDER_OIDC;
    const struct slice subject = is_issuer ? provider_subject_of(json_string_value(json_object_get(json, "url"))) : SLICE_EMPTY;
    const struct identity *other =
        is_issuer ? identity_set_get(change->set, identity_term_subject(target->account, IDENTITY_PROVIDER, subject)) : NULL;
    if (other != NULL && !slice_equal(other->name, target->name)) {
        status = identity_fail(change->e, 409, "the provider '%.*s' has this issuer already: add more client ids to its client-id setting",
                               TEXT(other->name));
    } else if (is_issuer && target->subject.len > 0 && !slice_equal(target->subject, subject)) {
        status = identity_fail(change->e, 409, "a provider's issuer cannot be changed: add a new provider, and remove this one");
    }
    char *text = json_dumps(json, JSON_COMPACT | JSON_PRESERVE_ORDER);
    enc_raw(&change->list, subject.data, subject.len);
    enc_format(&change->list, "%s", text != NULL ? text : "");
    target->subject = slice_of(change->list.data, subject.len);
    target->text = slice_skip(enc_slice(&change->list), subject.len);
    free(text);
    json_decref(json);
    return status;
}

static unsigned add_decide(struct users_change *change)
{
    const char *whose = identity_body_text(change->query, "account");
    const struct identity *user = identity_set_find(change->set, IDENTITY_USER, slice_str(whose));
    const bool is_roots = *whose == '\0' || strcmp(whose, ACCOUNT_ROOT_NAME) == 0;
    if (!is_roots && (user == NULL || user->damage != ERRC_OK)) {
        return identity_fail(change->e, 404, "--account must be root or a user of the account, and there is no user '%.128s'", whose);
    }
    const unsigned status = http_status_of_refusal(identity_target_new_in(
        change, is_roots ? slice_str(ACCOUNT_ROOT) : user->account, IDENTITY_PROVIDER, identity_body_text(change->query, "name"), "AOPA"));
    change->target.disabled = json_is_false(json_object_get(change->query->body, "enabled"));
    return status == 200 ? settings_write(change, json_pack("{s:s}", "type", identity_body_text(change->query, "type"))) : status;
}

static json_t *provider_answer(const struct users_change *change, struct identity_set *set)
{
    (void)set;
    return provider_json(&change->target);
}

unsigned admin_idp_add(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return users_change_run(query, add_decide, provider_answer, ret_json, e);
}

static unsigned set_decide(struct users_change *change)
{
    const json_t *enabled = json_object_get(change->query->body, "enabled"), *settings = json_object_get(change->query->body, "settings");
    struct identity *target = &change->target;
    const unsigned status = provider_target(change);
    if (status != 200 || (!json_is_boolean(enabled) && !json_is_object(settings))) {
        return status != 200 ? status : server_fail(change->e, 400, "give 'settings', or 'enabled' as true or false");
    }
    target->disabled = json_is_boolean(enabled) ? json_is_false(enabled) : target->disabled;
    return json_object_size(settings) > 0 ? settings_write(change, json_loadb((const char *)target->text.data, target->text.len, 0, NULL))
                                          : 200;
}

unsigned admin_idp_set(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return users_change_run(query, set_decide, provider_answer, ret_json, e);
}

/* ---- remove ---- */

static unsigned remove_decide(struct users_change *change)
{
    const char *name = identity_body_text(change->query, "name");
    const struct identity *record = identity_set_find(change->set, IDENTITY_PROVIDER, slice_str(name));
    if (record == NULL) {
        return identity_fail(change->e, 404, NO_PROVIDER, name);
    }
    change->target = *record;
    change->remove = true;
    return 200;
}

static bool orphan_note(void *data, const struct identity *mapping)
{
    return json_array_append_new(data, json_pack("[o,o]", identity_text_json(mapping->name), identity_text_json(mapping->description))) ==
           0;
}

/* The names of mappings whose provider is gone. */
static json_t *orphans_show(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    json_t *all = json_array(), *orphans = json_array(), *pair;
    const char *name, *of;
    size_t index;
    (void)query;
    (void)ret_status;
    (void)e;
    (void)identity_set_walk(set, identity_term_all(IDENTITY_MAPPING), SLICE_EMPTY, orphan_note, all);
    json_array_foreach(all, index, pair) {
        if (json_unpack(pair, "[s,s]", &name, &of) == 0 && *of != '\0') {
            const struct identity *provider = identity_set_find(set, IDENTITY_PROVIDER, slice_str(of));
            if (provider == NULL ||
                (provider->damage == ERRC_OK && !mapping_is_of(&(struct identity){ .name = slice_str(name) }, provider))) {
                (void)json_array_append_new(orphans, json_string(name));
            }
        }
    }
    json_decref(all);
    return orphans;
}

static enum errc orphan_decide(struct users_change *change)
{
    change->target = (struct identity){ .kind = IDENTITY_MAPPING, .name = slice_str(json_string_value(change->data)) };
    change->remove = true;
    change->only_adds = true; /* no session goes by it any more: no gateway is waited for */
    return ERRC_OK;
}

/* Mappings go after their provider, and also where an earlier call, or IAM, has left them: they would keep policies from being deleted. */
unsigned admin_idp_remove(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    const unsigned status = users_change_run(query, remove_decide, identity_name_answer, ret_json, e);
    struct error later = ERROR_INIT;
    json_t *orphans = NULL;
    unsigned swept = status == 200 || status == 404 ? identity_show_run(query, orphans_show, &orphans, &later) : 200;
    for (size_t i = 0; swept == 200 && i < json_array_size(orphans); i++) {
        swept = http_status_of_refusal(users_change_make(
            &(struct users_changer){ .process = query->process, .data = json_array_get(orphans, i), .decide = orphan_decide }, &later));
    }
    json_decref(orphans);
    return status == 200 && swept != 200
               ? identity_fail(e, swept, "the provider is removed, but some of its mappings remain: repeat the command (%s)", later.text)
               : status;
}

/* ---- attach, detach ---- */

/* Appends whom the body means, as the provider calls him. */
static unsigned who_read(struct users_change *change, const struct identity *record, bool *ret_is_group, struct enc *out)
{
    const char *user = identity_body_text(change->query, "user"), *group = identity_body_text(change->query, "group");
    const char *who = *user != '\0' ? user : group;
    struct provider provider;
    provider_init(&provider, record, NULL);
    const enum provider_type type = provider.type;
    provider_done(&provider);
    *ret_is_group = *group != '\0';
    if ((*user != '\0') == *ret_is_group || strlen(who) > MAPPING_WHO_BYTES_MAX || (*ret_is_group && type == PROVIDER_CERTIFICATE)) {
        return server_fail(change->e, 400,
                           "specify either --user with a sub, a DN or a certificate's CN, or --group with a group's name or DN");
    }
    if (type == PROVIDER_LDAP) {
        return directory_name_normalize(who, out, change->e) == ERRC_OK ? 200 : 400;
    }
    enc_raw(out, who, strlen(who));
    return 200;
}

/* Gateways of an earlier release would not find a mapping under a folded DN. */
static void new_mapping_name(struct identity_set *set, const struct identity *provider, bool is_group, struct slice who,
                             char ret_name[MAPPING_NAME_BYTES])
{
    struct enc folded = ENC_INIT, subject = ENC_INIT;
    mapping_who_fold(provider, who, &folded);
    mapping_subject(provider, is_group, users_view_level(set) >= IDENTITY_FORMS_LEVEL ? enc_slice(&folded) : who, &subject);
    mapping_name(enc_slice(&subject), ret_name);
    enc_free(&folded);
    enc_free(&subject);
}

/* The mapping that the body means, which may be new, into the target. */
static unsigned mapping_target(struct users_change *change)
{
    struct enc who = ENC_INIT;
    char name[MAPPING_NAME_BYTES];
    bool is_group = false;
    unsigned status = provider_target(change);
    const struct identity provider = change->target;
    status = status == 200 ? who_read(change, &provider, &is_group, &who) : status;
    const struct identity *found = status == 200 ? mapping_find_any_spelling(change->set, &provider, is_group, enc_slice(&who)) : NULL;
    if (status == 200 && found == NULL) {
        mapping_subject(&provider, is_group, enc_slice(&who), &change->list);
        new_mapping_name(change->set, &provider, is_group, enc_slice(&who), name);
        status = http_status_of_refusal(identity_target_new_in(change, provider.account, IDENTITY_MAPPING, name, "AMPA"));
    }
    if (found != NULL && found->damage != ERRC_OK) {
        status =
            identity_fail(change->e, 409, "the record of this mapping cannot be read (%s): remove the provider", errc_text(found->damage));
    }
    change->target = found != NULL ? *found : change->target;
    change->target.subject = found != NULL ? found->subject : enc_slice(&change->list);
    change->target.description = provider.name;
    enc_free(&who);
    return status;
}

static unsigned policy_move(struct users_change *change, struct slice name, bool attaches)
{
    struct identity *mapping = &change->target;
    const struct identity *policy = mapping_policy_find(change->set, mapping->account, name);
    uint32_t at = 0;
    if (policy == NULL) {
        return identity_fail(change->e, 404, "the provider's account has no policy '%.*s': see 'cairn policy list'", TEXT(name));
    }
    while (at < mapping->attached_count && !slice_equal(mapping->attached[at], policy->name)) {
        at++;
    }
    if (attaches && at == IDENTITY_ATTACHED_MAX) {
        return identity_fail(change->e, 409, "a user or group can have at most %d policies", IDENTITY_ATTACHED_MAX);
    }
    if (attaches && at == mapping->attached_count) {
        mapping->attached[mapping->attached_count++] = policy->name;
    } else if (!attaches && at == mapping->attached_count) { /* a name that was mistyped is not to look like rights that were taken */
        return identity_fail(change->e, 404, "the policy '%.*s' is not attached there: see 'cairn idp show'", TEXT(name));
    } else if (!attaches) {
        mapping->attached[at] = mapping->attached[--mapping->attached_count];
    }
    return 200;
}

static unsigned policies_move(struct users_change *change, bool attaches)
{
    const json_t *policies = json_object_get(change->query->body, "policies");
    unsigned status =
        json_array_size(policies) > 0 ? mapping_target(change) : server_fail(change->e, 400, "'policies' must be a list of names");
    for (size_t i = 0; status == 200 && i < json_array_size(policies); i++) {
        const char *name = json_string_value(json_array_get(policies, i));
        status = policy_move(change, slice_str(name != NULL ? name : ""), attaches);
    }
    change->remove = change->target.attached_count == 0;
    return status;
}

static unsigned attach_decide(struct users_change *change)
{
    return policies_move(change, true);
}

static unsigned detach_decide(struct users_change *change)
{
    return policies_move(change, false);
}

static json_t *mapping_answer(const struct users_change *change, struct identity_set *set)
{
    (void)set;
    return mapping_json(&change->target);
}

unsigned admin_idp_attach(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return users_change_run(query, attach_decide, mapping_answer, ret_json, e);
}

unsigned admin_idp_detach(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return users_change_run(query, detach_decide, mapping_answer, ret_json, e);
}
