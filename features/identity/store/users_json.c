/* Users, groups and their policies as the admin API shows them. A secret key is never among it. */
#include "common/base/mem.h"
#include "features/identity/store/users_change.h"
#include "gateway/s3/s3_time.h"

json_t *identity_text_json(struct slice text)
{
    return json_stringn(text.len > 0 ? (const char *)text.data : "", text.len);
}

json_t *identity_time_json(uint64_t wall_ms)
{
    char text[S3_TIME_ISO_BYTES];
    if (wall_ms == 0) {
        return json_null();
    }
    s3_time_iso(wall_ms, text);
    return json_string(text);
}

json_t *identity_holder_json(const struct identity *holder, json_t *json)
{
    json_t *attached = json_array();
    json_t *inlines = json_array();
    for (uint32_t i = 0; i < holder->attached_count; i++) {
        (void)json_array_append_new(attached, identity_text_json(holder->attached[i]));
    }
    for (uint32_t i = 0; i < holder->inline_count; i++) {
        (void)json_array_append_new(inlines, identity_text_json(holder->inlines[i].name));
    }
    (void)json_object_set_new(json, "policies", attached);
    (void)json_object_set_new(json, "inline_policies", inlines);
    if (holder->boundary.len > 0) {
        (void)json_object_set_new(json, "boundary", identity_text_json(holder->boundary));
    }
    return json;
}

static const char *user_state(struct identity_set *set, const struct identity *user)
{
    return user->damage != ERRC_OK ? "damaged" : user->disabled ? "disabled" : identity_is_refused(set, user) ? "refused" : "enabled";
}

/* Whose keys this user holds, if they are those of somebody from an identity provider. */
static void federated_add(const struct identity *user, json_t *json)
{
    struct session_token owner;
    if (user->text.len > 0 && session_token_decode(user->text, &owner) == ERRC_OK) {
        (void)json_object_set_new(json, "federated",
                                  json_pack("{s:o,s:o,s:o}", "provider", identity_text_json(owner.provider), "name",
                                            identity_text_json(owner.name), "subject", identity_text_json(owner.subject)));
    }
}

json_t *identity_user_json(struct identity_set *set, const struct identity *user)
{
    json_t *json = json_object();
    (void)json_object_set_new(json, "name", identity_text_json(user->name));
    (void)json_object_set_new(json, "state", json_string(user_state(set, user)));
    if (user->damage != ERRC_OK) {
        return json;
    }
    char canonical_id[CANONICAL_ID_BYTES + 1];
    struct enc arn = ENC_INIT;
    account_canonical_id(user->account, canonical_id);
    identity_arn(user, &arn);
    const struct principal *owner = user->owns_account ? NULL : identity_account(set, ACCOUNT_BY_CANONICAL_ID, slice_str(canonical_id));
    (void)json_object_set_new(json, "canonical_id", json_string(canonical_id));
    (void)json_object_set_new(json, "display_name", identity_text_json(owner != NULL ? owner->account.display_name : user->display_name));
    (void)json_object_set_new(json, "email", identity_text_json(owner != NULL ? owner->account.email : user->email));
    (void)json_object_set_new(json, "account", identity_text_json(user->account));
    (void)json_object_set_new(json, "owns_account", json_boolean(user->owns_account));
    (void)json_object_set_new(json, "arn", identity_text_json(enc_slice(&arn)));
    enc_free(&arn);
    (void)json_object_set_new(json, "user_id", identity_text_json(user->id));
    federated_add(user, json);
    (void)json_object_set_new(json, "created", identity_time_json(user->created_ms));
    json_t *groups = json_array();
    for (uint32_t i = 0; i < user->group_count; i++) {
        (void)json_array_append_new(groups, identity_text_json(user->groups[i]));
    }
    (void)json_object_set_new(json, "groups", groups);
    (void)json_object_set_new(json, "access_keys", json_integer(user->key_count));
    return identity_holder_json(user, json);
}

json_t *identity_keys_json(const struct identity *user, uint64_t now_ms)
{
    json_t *keys = json_array();
    for (uint32_t i = 0; i < user->key_count; i++) {
        const struct identity_key *key = &user->keys[i];
        const char *state = key->disabled ? "disabled" : key->expires_ms != 0 && key->expires_ms <= now_ms ? "expired" : "enabled";
        json_t *json = json_object();
        (void)json_object_set_new(json, "access_key", identity_text_json(key->access_key));
        (void)json_object_set_new(json, "user", identity_text_json(user->name));
        (void)json_object_set_new(json, "state", json_string(state));
        (void)json_object_set_new(json, "created", identity_time_json(key->created_ms));
        (void)json_object_set_new(json, "expires", identity_time_json(key->expires_ms));
        (void)json_object_set_new(json, "name", identity_text_json(key->label));
        (void)json_object_set_new(json, "description", identity_text_json(key->description));
        (void)json_object_set_new(json, "has_policy", json_boolean(key->policy.len > 0));
        (void)json_array_append_new(keys, json);
    }
    return keys;
}

struct page {
    const struct admin_query *query;
    struct identity_set *set;
    void (*add)(const struct admin_query *query, struct identity_set *set, const struct identity *identity, json_t *list);
    json_t *list, *last;
    bool has_more;
};

static bool page_add(void *data, const struct identity *identity)
{
    struct page *page = data;
    page->has_more = json_array_size(page->list) >= IDENTITIES_PAGE_ROWS && users_view_is_indexed(page->set);
    if (!page->has_more) {
        page->add(page->query, page->set, identity, page->list);
        json_decref(page->last);
        page->last = identity_text_json(identity->name);
    }
    return !page->has_more;
}

json_t *identity_page_json(const struct admin_query *query, struct identity_set *set, enum identity_kind kind, const char *member,
                           void (*add)(const struct admin_query *query, struct identity_set *set, const struct identity *identity,
                                       json_t *list))
{
    struct page page = { .query = query, .set = set, .add = add, .list = json_array() };
    char *after = mem_format("%s/%s", identity_kind_text(kind), admin_param_or(query, "after", ""));
    (void)identity_set_walk(set, identity_term_all(kind), slice_str(after), page_add, &page);
    json_t *json = json_pack("{s:o}", member, page.list);
    if (page.has_more) {
        (void)json_object_set(json, "next", page.last);
    }
    json_decref(page.last);
    mem_free(after);
    return json;
}
