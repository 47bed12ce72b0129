/* Admin verbs of roles: policies without keys, which those whom the role trusts take on for a while. */
#include "common/base/duration.h"
#include "server/admin/security/admin_identities.h"
#include "server/admin/security/admin_revision.h"
#include "server/server.h"

#include <stdlib.h>

#define SESSION_SECONDS_USUAL 3600u
#define SESSION_SECONDS_LONGEST 43200u /* as STS gives them */
#define DESCRIPTION_BYTES_MAX 1000

static json_t *role_json(struct identity_set *set, const struct identity *role)
{
    const char *state = role->damage != ERRC_OK ? "damaged" : identity_is_refused(set, role) ? "refused" : "ok";
    json_t *json = json_pack("{s:o,s:s}", "name", identity_text_json(role->name), "state", state);
    if (role->damage != ERRC_OK) {
        return json;
    }
    struct enc arn = ENC_INIT;
    identity_arn(role, &arn);
    (void)json_object_update_new(json, json_pack("{s:o,s:o,s:o,s:o,s:o,s:i}", "account", identity_text_json(role->account), "arn",
                                                 identity_text_json(enc_slice(&arn)), "role_id", identity_text_json(role->id), "created",
                                                 identity_time_json(role->created_ms), "description", identity_text_json(role->description),
                                                 "max_session_seconds",
                                                 (int)(role->session_seconds_max != 0 ? role->session_seconds_max : SESSION_SECONDS_USUAL)));
    enc_free(&arn);
    return identity_holder_json(role, json);
}

static void role_add(const struct admin_query *query, struct identity_set *set, const struct identity *role, json_t *roles)
{
    (void)query;
    (void)json_array_append_new(roles, role_json(set, role));
}

static json_t *roles_show(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    (void)ret_status;
    (void)e;
    return identity_page_json(query, set, IDENTITY_ROLE, "roles", role_add);
}

static json_t *role_show(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    const char *name = admin_param_or(query, "name", "");
    const struct identity *role = identity_set_find(set, IDENTITY_ROLE, slice_str(name));
    if (role == NULL) {
        *ret_status = identity_fail(e, 404, "there is no role '%.128s': see 'cairn role list'", name);
        return NULL;
    }
    json_t *json = admin_revision_add(role_json(set, role), role->text);
    if (role->text.len > 0) {
        (void)json_object_set_new(json, "trust", json_loadb((const char *)role->text.data, role->text.len, 0, NULL));
    }
    *ret_status = identity_use_add(query->server, identity_term_name(IDENTITY_ROLE, role->name), json, e) == ERRC_OK ? 200 : 503;
    return json;
}

/* ---- changes ---- */

/* A document, or one user. */
static unsigned trust_take(struct users_change *change)
{
    const char *text = identity_body_text(change->query, "trust"), *name = identity_body_text(change->query, "trust_user");
    const struct identity *user = *name != '\0' ? identity_set_find(change->set, IDENTITY_USER, slice_str(name)) : NULL;
    if ((*text != '\0') == (*name != '\0')) {
        return server_fail(change->e, 400, "specify whom the role trusts: --trust FILE, or --trust-user USER");
    }
    if (*name != '\0' && (user == NULL || user->damage != ERRC_OK)) {
        return identity_fail(change->e, 404, "there is no user '%.64s': see 'cairn user list'", name);
    }
    if (user != NULL) {
        struct enc arn = ENC_INIT;
        identity_arn(user, &arn);
        json_t *document = json_pack("{s:s,s:[{s:s,s:{s:o},s:s}]}", "Version", "2012-10-17", "Statement", "Effect", "Allow", "Principal",
                                     "AWS", identity_text_json(enc_slice(&arn)), "Action", "sts:AssumeRole");
        char *made = json_dumps(document, JSON_COMPACT | JSON_PRESERVE_ORDER);
        enc_format(&change->list, "%s", made != NULL ? made : "");
        free(made);
        json_decref(document);
        enc_free(&arn);
    }
    const bool is_edit = user == NULL && json_object_get(change->query->body, "if_revision") != NULL;
    const struct identity *edited_role = is_edit ? identity_set_find(change->set, IDENTITY_ROLE, change->target.name) : NULL;
    change->target.text = user != NULL ? enc_slice(&change->list) : slice_str(text);
    if (identity_target_trust_pin(change, edited_role) != ERRC_OK) {
        return 400;
    }
    return identity_policy_check(change, POLICY_TRUST, change->target.text);
}

static unsigned longest_take(struct users_change *change)
{
    const char *longest = identity_body_text(change->query, "max_session");
    const uint64_t seconds = duration_seconds(longest, SESSION_SECONDS_LONGEST);
    if (*longest != '\0' && seconds < SESSION_SECONDS_USUAL) {
        return server_fail(change->e, 400, "a role's maximum session duration must be 1h to 12h");
    }
    change->target.session_seconds_max = *longest != '\0' ? (uint32_t)seconds : change->target.session_seconds_max;
    return 200;
}

static unsigned create_decide(struct users_change *change)
{
    const char *account = identity_body_text(change->query, "account");
    const struct principal *owner = identity_account_named(change->set, *account != '\0' ? account : ACCOUNT_ROOT_NAME);
    const struct slice description = slice_str(identity_body_text(change->query, "description"));
    if (owner == NULL) {
        return identity_fail(change->e, 404, "there is no account '%.64s': see 'cairn account list'", account);
    }
    if (description.len > DESCRIPTION_BYTES_MAX) {
        return identity_fail(change->e, 400, "a description can have at most %d bytes", DESCRIPTION_BYTES_MAX);
    }
    unsigned status = http_status_of_refusal(
        identity_target_new_in(change, owner->account.number, IDENTITY_ROLE, identity_body_text(change->query, "name"), "AROA"));
    change->target.description = description;
    change->target.session_seconds_max = SESSION_SECONDS_USUAL;
    status = status == 200 ? trust_take(change) : status;
    status = status == 200 ? longest_take(change) : status;
    return status == 200 ? identity_policies_give(change) : status;
}

static unsigned trust_decide(struct users_change *change)
{
    const bool only_longest = *identity_body_text(change->query, "max_session") != '\0' &&
                              json_object_get(change->query->body, "trust") == NULL &&
                              json_object_get(change->query->body, "trust_user") == NULL;
    unsigned status = identity_target(change, IDENTITY_ROLE, identity_body_text(change->query, "name"));
    if (status == 200) {
        status = admin_revision_check(change, change->target.text);
    }
    status = status == 200 && !only_longest ? trust_take(change) : status;
    return status == 200 ? longest_take(change) : status;
}

/* A damaged one too. */
static unsigned delete_decide(struct users_change *change)
{
    const char *name = identity_body_text(change->query, "name");
    const struct identity *role = identity_set_find(change->set, IDENTITY_ROLE, slice_str(name));
    if (role == NULL) {
        return identity_fail(change->e, 404, "there is no role '%.128s': see 'cairn role list'", name);
    }
    change->target = *role;
    change->remove = true;
    return 200;
}

static json_t *role_answer(const struct users_change *change, struct identity_set *set)
{
    const struct identity *role = identity_set_find(set, IDENTITY_ROLE, change->target.name);
    return role != NULL ? role_json(set, role) : json_pack("{s:o}", "name", identity_text_json(change->target.name));
}

unsigned admin_roles(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, roles_show, ret_json, e);
}

unsigned admin_role_show(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, role_show, ret_json, e);
}

unsigned admin_role_create(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return users_change_run(query, create_decide, role_answer, ret_json, e);
}

unsigned admin_role_trust(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return users_change_run(query, trust_decide, role_answer, ret_json, e);
}

unsigned admin_role_delete(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return users_change_run(query, delete_decide, role_answer, ret_json, e);
}
