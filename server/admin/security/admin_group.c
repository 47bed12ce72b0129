/* Admin verbs of groups: what is attached to a group holds for each of its members. A member's record names his groups. */
#include "common/base/level.h"
#include "features/identity/store/users_change.h"
#include "server/admin/admin_api.h"
#include "server/admin/buckets/limit_verbs.h"
#include "server/server.h"

static bool member_add(void *data, const struct identity *user)
{
    return json_array_append_new(data, identity_text_json(user->name)) == 0;
}

static json_t *members_json(struct identity_set *set, struct slice group)
{
    json_t *members = json_array();
    (void)identity_set_walk(set, identity_term_having(IDENTITY_GROUP, group), SLICE_EMPTY, member_add, members);
    return members;
}

static json_t *group_json(struct identity_set *set, const struct identity *group)
{
    json_t *json = json_pack("{s:o,s:s,s:o,s:o}", "name", identity_text_json(group->name), "state",
                             group->damage == ERRC_OK ? "ok" : "damaged", "members", members_json(set, group->name), "created",
                             identity_time_json(group->created_ms));
    (void)json_object_set_new(json, "enabled", json_boolean(!group->disabled));
    return identity_holder_json(group, json);
}

static void group_add(const struct admin_query *query, struct identity_set *set, const struct identity *group, json_t *groups)
{
    (void)query;
    (void)json_array_append_new(groups, group_json(set, group));
}

static json_t *groups_show(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    (void)ret_status;
    (void)e;
    return identity_page_json(query, set, IDENTITY_GROUP, "groups", group_add);
}

unsigned admin_groups(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, groups_show, ret_json, e);
}

static unsigned create_decide(struct users_change *change)
{
    return identity_target_new(change, IDENTITY_GROUP, identity_body_text(change->query, "name"), "AGPA");
}

unsigned admin_group_create(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return users_change_run(query, create_decide, identity_name_answer, ret_json, e);
}

static unsigned delete_decide(struct users_change *change)
{
    const char *name = identity_body_text(change->query, "name");
    const struct identity *group = identity_set_find(change->set, IDENTITY_GROUP, slice_str(name));
    if (group == NULL) {
        return identity_fail(change->e, 404, "there is no group '%.128s': see 'cairn group list'", name);
    }
    json_t *members = members_json(change->set, group->name);
    bool has_members = json_array_size(members) > 0;
    json_decref(members);
    if (has_members) {
        return identity_fail(change->e, 409, "the group '%s' has members: run 'cairn group remove %s USER' for each first", name, name);
    }
    change->target = *group;
    change->remove = true;
    return 200;
}

unsigned admin_group_delete(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return users_change_run(query, delete_decide, identity_name_answer, ret_json, e);
}

static unsigned state_decide(struct users_change *change)
{
    const json_t *enabled = json_object_get(change->query->body, "enabled");
    if (!json_is_boolean(enabled)) {
        return server_fail(change->e, 400, "'enabled' must be true or false");
    }
    const unsigned status = identity_target(change, IDENTITY_GROUP, identity_body_text(change->query, "name"));
    if (status != 200) {
        return status;
    }
    change->same = change->target.disabled == json_is_false(enabled);
    change->target.disabled = json_is_false(enabled);
    return change->same ? 200 : http_status_of(service_level_check(change->process, "disabled groups", LEVEL_MINIO, change->e));
}

unsigned admin_group_state(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return users_change_run(query, state_decide, identity_name_answer, ret_json, e);
}

/* ---- add, remove ---- */

static unsigned member_decide(struct users_change *change)
{
    const char *name = identity_body_text(change->query, "group");
    const json_t *member = json_object_get(change->query->body, "member");
    const struct identity *group = identity_set_find(change->set, IDENTITY_GROUP, slice_str(name));
    unsigned status = identity_target(change, IDENTITY_USER, identity_body_text(change->query, "user"));
    if (status != 200) {
        return status;
    }
    if (group == NULL || !json_is_boolean(member)) {
        return group == NULL ? identity_fail(change->e, 404, "there is no group '%.128s': see 'cairn group list'", name)
                             : server_fail(change->e, 400, "'member' must be true or false");
    }
    struct identity *user = &change->target;
    uint32_t at = identity_membership_find(user, group->name);
    change->same = json_is_true(member) == (at < user->group_count);
    if (change->same) {
        return 200;
    }
    if (json_is_true(member) && user->group_count == IDENTITY_GROUPS_MAX) {
        return identity_fail(change->e, 409, "a user can be in at most %d groups", IDENTITY_GROUPS_MAX);
    }
    if (json_is_true(member)) {
        user->groups[user->group_count++] = group->name;
    } else {
        user->group_count--;
        memmove(&user->groups[at], &user->groups[at + 1], (user->group_count - at) * sizeof(user->groups[0]));
    }
    return 200;
}

static json_t *member_answer(const struct users_change *change, struct identity_set *set)
{
    const struct identity *group = identity_set_find(set, IDENTITY_GROUP, slice_str(identity_body_text(change->query, "group")));
    return group != NULL ? group_json(set, group) : json_object();
}

unsigned admin_group_member(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return users_change_run(query, member_decide, member_answer, ret_json, e);
}
