#include "features/identity/iam/sts_vouched.h"

#include "common/http/http_client_chain.h"
#include "features/identity/federation/client_certificate.h"
#include "features/identity/federation/directory.h"
#include "features/identity/federation/provider_mapping.h"
#include "features/identity/federation/provider_turn.h"
#include "features/service/service_context.h"
#include "gateway/access/text_list.h"

#define GRANTED_MAX 100
#define USER_CHARACTERS_MAX 256
#define TEXT(slice) (int)(slice).len, (const char *)(slice).data

bool vouched_run(struct query_call *call, struct identity_set *set, bool (*run)(struct vouched *vouched))
{
    struct vouched vouched = { .call = call, .set = set };
    const bool ok = run(&vouched);
    provider_done(&vouched.provider);
    enc_free(&vouched.granted);
    enc_free(&vouched.claims);
    return ok;
}

/* ---- providers ---- */

struct search {
    enum provider_type type;
    const char *wanted;
    struct enc names;
};

static bool provider_note(void *data, const struct identity *record)
{
    struct search *search = data;
    struct provider provider;
    provider_init(&provider, record, NULL);
    if (provider.type == search->type && !record->disabled && (search->wanted == NULL || slice_equal_str(record->name, search->wanted))) {
        enc_bytes(&search->names, record->name);
    }
    provider_done(&provider);
    return true;
}

struct slice vouched_providers(struct vouched *vouched, enum provider_type type)
{
    struct search search = { .type = type, .wanted = query_text(vouched->call, "ProviderId") };
    (void)identity_set_walk(vouched->set, identity_term_all_in(slice_str(ACCOUNT_ROOT), IDENTITY_PROVIDER), SLICE_EMPTY, provider_note, &search);
    return query_keep(vouched->call, &search.names);
}

bool vouched_provider_take(struct vouched *vouched, const struct identity *record, enum provider_type type)
{
    if (record == NULL || record->disabled) {
        return false;
    }
    provider_done(&vouched->provider);
    provider_init(&vouched->provider, record, vouched->call->process->forbid_targets);
    return vouched->provider.type == type;
}

bool vouched_fail(struct vouched *vouched, unsigned status, const char *code, const char *text)
{
    char *plain = arena_format(&vouched->call->arena, "%s", text);
    for (size_t i = 0; plain[i] != '\0'; i++) {
        plain[i] = plain[i] >= ' ' && plain[i] <= '~' ? plain[i] : '?';
    }
    return query_fail(vouched->call, status, code, "%s", plain);
}

/* Anybody can ask: what lies in the operator's network is told in his log only. */
bool vouched_fail_away(struct vouched *vouched, enum errc code, const struct error *story)
{
    if (code == ERRC_LIMIT) {
        return vouched_fail(vouched, 400, "Throttling", story->text);
    }
    return vouched_fail(vouched, 400, "IDPCommunicationError",
                        "The identity provider is unavailable: try again. The operator can find the cause with 'cairn idp test'");
}

/* ---- what he is given ---- */

static void record_grant(struct vouched *vouched, const struct identity *record)
{
    char name[IDENTITY_RECORD_NAME_BYTES];
    identity_record_name(record->kind, record->name, name);
    for (struct slice rest = enc_slice(&vouched->granted), had; text_list_next(&rest, &had);) {
        if (slice_equal_str(had, name)) {
            return;
        }
    }
    enc_bytes(&vouched->granted, slice_str(name));
}

/* One that is missing might have forbidden something: it is not passed over. */
bool vouched_grant_policies(struct vouched *vouched, struct slice names, const char *by)
{
    for (struct slice name; provider_list_next(&names, ',', &name);) {
        const struct identity *policy = mapping_policy_find(vouched->set, vouched->provider.record->account, name);
        if (policy == NULL || slice_equal_str(policy->name, POLICY_ADMINISTRATOR)) { /* only an operator's mapping gives that one */
            return vouched_fail(vouched, 403, "IDPRejectedClaim",
                                arena_format(&vouched->call->arena, "%s names the policy '%.*s', which the provider's account does not have",
                                             by, name.len < IDENTITY_NAME_BYTES_MAX ? (int)name.len : IDENTITY_NAME_BYTES_MAX,
                                             (const char *)name.data));
        }
        record_grant(vouched, policy);
    }
    return true;
}

void vouched_grant_known_policies(struct vouched *vouched, struct slice names)
{
    for (struct slice name; provider_list_next(&names, ',', &name);) {
        if (name.len == 0 || memchr(name.data, '/', name.len) != NULL) { /* a group's path; never a built-in policy such as cairn/OnCall */
            continue;
        }
        const struct identity *policy = mapping_policy_find(vouched->set, vouched->provider.record->account, name);
        if (policy != NULL) {
            record_grant(vouched, policy);
        }
    }
}

bool vouched_grant_mapping(struct vouched *vouched, bool is_group, struct slice who)
{
    const struct identity *mapping = mapping_find(vouched->set, vouched->provider.record, is_group, who);
    if (mapping != NULL) {
        record_grant(vouched, mapping);
    }
    return mapping != NULL;
}

bool vouched_as_himself(struct vouched *vouched, struct slice name, uint64_t latest_ms)
{
    struct query_call *call = vouched->call;
    struct session_token *session = &vouched->session;
    const char *fixed = provider_text(&vouched->provider, "policy");
    const uint32_t most = provider_number(&vouched->provider, "max-seconds");
    if (fixed != NULL && !vouched_grant_policies(vouched, slice_str(fixed), "The provider's setting 'policy'")) {
        return false;
    }
    const size_t count = text_list_count(enc_slice(&vouched->granted));
    if (count == 0 || count > GRANTED_MAX) {
        return count == 0
                   ? query_fail(call, 403, "AccessDenied", "No policy is attached to this identity or its groups: see 'cairn idp attach'")
                   : query_fail(call, 403, "AccessDenied", "More than %d policies and groups with policies apply", GRANTED_MAX);
    }
    session->kind = SESSION_EXTERNAL;
    session->account = vouched->provider.record->account;
    session->name = name;
    session->granted = enc_slice(&vouched->granted);
    if (!sts_duration_read(call, most < STS_SECONDS_USUAL ? most : STS_SECONDS_USUAL, most, session)) {
        return false;
    }
    session->expires_ms = latest_ms != 0 && latest_ms < session->expires_ms ? latest_ms : session->expires_ms;
    return sts_limits_read(call, vouched->set, session);
}

bool vouched_issue(struct vouched *vouched, struct slice subject)
{
    struct query_call *call = vouched->call;
    struct session_token *session = &vouched->session;
    session->provider = vouched->provider.record->name;
    session->provider_id = vouched->provider.record->id;
    session->subject = subject;
    session->claims = enc_slice(&vouched->claims);
    if (vouched->issue != NULL ? !vouched->issue(vouched) : !sts_session_issue(call, vouched->set, session)) {
        return false;
    }
    call->given = slice_str(arena_format(&call->arena, "%.*s %.*s", TEXT(call->given), TEXT(subject)));
    return true;
}

/* ---- LDAP ---- */

static bool on_mapping(void *vouched, const struct identity *mapping)
{
    record_grant(vouched, mapping);
    return true;
}

static bool person_issue(struct vouched *vouched, const json_t *person)
{
    const struct slice dn = slice_str(json_string_value(json_object_get(person, "dn")));
    const struct slice name = slice_str(json_string_value(json_object_get(person, "name")));
    const json_t *groups = json_object_get(person, "groups");
    json_t *mapped_groups = mapping_walk_person(vouched->set, vouched->provider.record, person, on_mapping, vouched);
    text_pair_add(&vouched->claims, slice_str("ldap:username"), name);
    text_pair_add(&vouched->claims, slice_str("ldap:user"), dn);
    for (size_t i = 0; i < json_array_size(groups); i++) {
        const char *group = json_string_value(json_array_get(groups, i));
        if (json_object_get(mapped_groups, group) != NULL || provider_setting_is(&vouched->provider, "session-groups", "all")) {
            text_pair_add(&vouched->claims, slice_str("ldap:groups"), slice_str(group));
        }
    }
    json_decref(mapped_groups);
    return vouched_as_himself(vouched, name, 0) && vouched_issue(vouched, dn);
}

bool vouched_by_directory(struct vouched *vouched)
{
    struct query_call *call = vouched->call;
    struct slice names = vouched_providers(vouched, PROVIDER_LDAP), name;
    struct error e = ERROR_INIT;
    const char *user, *password = query_text(call, "LDAPPassword");
    json_t *person = NULL;
    struct enc dn = ENC_INIT;
    unsigned turn;
    if (!query_text_check(call, "LDAPUsername", 1, USER_CHARACTERS_MAX, NULL, &user)) {
        return false;
    }
    if (!text_list_next(&names, &name) || names.len > 0 ||
        !vouched_provider_take(vouched, identity_set_find(vouched->set, IDENTITY_PROVIDER, name), PROVIDER_LDAP)) {
        return query_fail(call, 400, "InvalidParameterValue", "%s",
                          names.len > 0 ? "There are several LDAP directories: choose one with ProviderId"
                                        : "There is no such directory: see 'cairn idp'");
    }
    enum errc rc = provider_turn_take(&vouched->provider, &turn, &e);
    if (rc == ERRC_OK) {
        rc = directory_person(&vouched->provider, user, password != NULL ? password : "", &person, &dn, &e);
        provider_turn_end(turn);
        call->tried_person = query_keep(call, &dn);
    }
    const bool ok = rc == ERRC_OK                              ? person != NULL && person_issue(vouched, person)
                    : rc == ERRC_DENIED || rc == ERRC_CONFLICT ? vouched_fail(vouched, 403, "AccessDenied", e.text)
                                                               : vouched_fail_away(vouched, rc, &e);
    json_decref(person);
    return ok;
}

static bool ldap_with(struct query_call *call, struct identity_set *set)
{
    return vouched_run(call, set, vouched_by_directory);
}

bool sts_ldap_identity(struct query_call *call)
{
    return query_with_identities(call, ldap_with);
}

/* ---- certificates ---- */

static bool holder_issue(struct vouched *vouched, const struct client_certificate *holder)
{
    const struct slice name = slice_str(holder->name);
    const bool names_policy = !vouched_grant_mapping(vouched, false, name) && provider_text(&vouched->provider, "policy") == NULL &&
                              provider_setting_is(&vouched->provider, "name-is-policy", "yes") && identity_name_valid(IDENTITY_POLICY, name) &&
                              strchr(holder->name, ',') == NULL;
    return (!names_policy || vouched_grant_policies(vouched, name, "The certificate's CN")) &&
           vouched_as_himself(vouched, name, holder->expires_ms) && vouched_issue(vouched, name);
}

static bool certificate_run(struct vouched *vouched)
{
    const struct slice chain = http_client_chain(vouched->call->http);
    struct client_certificate holder;
    struct error e = ERROR_INIT;
    if (chain.len == 0) {
        return query_fail(vouched->call, 400, "InvalidParameterValue",
                          "No client certificate was presented: this requires https and a server with --tls-client-certificates");
    }
    for (struct slice names = vouched_providers(vouched, PROVIDER_CERTIFICATE), name; text_list_next(&names, &name);) {
        error_clear(&e);
        if (vouched_provider_take(vouched, identity_set_find(vouched->set, IDENTITY_PROVIDER, name), PROVIDER_CERTIFICATE) &&
            client_certificate_check(chain, provider_text(&vouched->provider, "ca"), vouched->call->now_ms, &holder, &e) == ERRC_OK) {
            return holder_issue(vouched, &holder);
        }
    }
    return vouched_fail(vouched, 400, "InvalidClientCertificate",
                        e.code != ERRC_OK ? e.text : "There is no such provider for certificates: see 'cairn idp'");
}

static bool certificate_with(struct query_call *call, struct identity_set *set)
{
    return vouched_run(call, set, certificate_run);
}

bool sts_certificate(struct query_call *call)
{
    return query_with_identities(call, certificate_with);
}
