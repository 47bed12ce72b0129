#include "server/iam/iam_entities.h"

#include "server/admin/bucket_walk.h"
#include "server/admin/limits_end.h"
#include "server/admin/quota_rows.h"
#include "server/iam/iam_grants.h"
#include "server/iam/iam_page.h"
#include "server/iam/iam_shapes.h"
#include "server/iam/sts_session.h"

#include <stdio.h>

static size_t member_count(struct iam_call *call, const struct identity *group)
{
    return identity_set_walk(call->set, identity_term_having(IDENTITY_GROUP, group->name), SLICE_EMPTY, NULL, NULL);
}

/* ---- roles ---- */

bool iam_role_update(struct iam_call *call)
{
    return iam_description_read(call, &call->target->description) &&
           query_number(call->query, "MaxSessionDuration", IAM_ROLE_SECONDS_LEAST, STS_ROLE_SECONDS_MAX,
                        &call->target->session_seconds_max);
}

bool iam_role_describe(struct iam_call *call)
{
    if (!iam_role_update(call)) {
        return false;
    }
    iam_entity_write(call, "Role", call->target, IAM_WHOLE);
    return true;
}

static bool trust_read(struct iam_call *call, const char *parameter)
{
    if (!iam_document_read(call, parameter, POLICY_TRUST, &call->target->text)) {
        return false;
    }
    identity_target_trust_pin(call->change);
    return true;
}

bool iam_role_trust(struct iam_call *call)
{
    return trust_read(call, "PolicyDocument");
}

/* ---- all three ---- */

bool iam_entity_create(struct iam_call *call)
{
    const enum identity_kind kind = call->action->kind;
    struct identity draft = { .path = SLICE_EMPTY };
    if (!iam_new_name_read(call, iam_word(call, "", kind, "Name"), &draft.name) || !iam_path_read(call, "Path", &draft.path) ||
        !iam_create(call, draft, kind == IDENTITY_USER ? "AIDA" : kind == IDENTITY_GROUP ? "AGPA" : "AROA") ||
        (kind != IDENTITY_GROUP && !iam_boundary_begin(call))) {
        return false;
    }
    if (kind == IDENTITY_ROLE) {
        call->target->session_seconds_max = IAM_ROLE_SECONDS_LEAST;
        if (!iam_role_update(call) || !trust_read(call, "AssumeRolePolicyDocument")) {
            return false;
        }
    }
    iam_entity_write(call, iam_noun(kind), call->target, IAM_WHOLE);
    return true;
}

/* Policies too. */
bool iam_entity_get(struct iam_call *call)
{
    const struct identity *entity = call->entity;
    if (entity == NULL) { /* root, of himself */
        s3_xml_open(call->out, "User");
        s3_xml_element(call->out, "UserId", call->query->principal->user_id);
        s3_xml_element(call->out, "Arn", call->query->principal->arn);
        s3_xml_close(call->out, "User");
        return true;
    }
    iam_entity_write(call, iam_noun(entity->kind), entity, IAM_WHOLE);
    return entity->kind != IDENTITY_GROUP || iam_page_of_term(call, "Users", identity_term_having(IDENTITY_GROUP, entity->name));
}

bool iam_entity_list(struct iam_call *call)
{
    return iam_page_of_term(call, iam_word(call, "", call->action->kind, "s"), identity_term_all_in(call->account, call->action->kind));
}

static bool is_not_owner(struct iam_call *call)
{
    return !call->entity->owns_account ||
           query_fail(call->query, 400, "UnmodifiableEntity",
                      "This user owns the account: he keeps his name, and the operator deletes him");
}

bool iam_entity_delete(struct iam_call *call)
{
    const struct identity *entity = call->entity;
    const char *first = entity->key_count > 0        ? "delete access keys"
                        : entity->attached_count > 0 ? "detach all policies"
                        : entity->inline_count > 0   ? "delete policies"
                        : entity->group_count > 0    ? "remove the user from all groups"
                        : entity->kind == IDENTITY_GROUP && member_count(call, entity) > 0 ? "remove users from group"
                                                                                           : NULL;
    call->change->remove = true;
    call->change->afterwards = entity->kind == IDENTITY_USER ? limits_end_of_user : NULL;
    return is_not_owner(call) &&
           (first == NULL || query_fail(call->query, 409, "DeleteConflict", "Cannot delete entity, must %s first.", first));
}

/* ---- another name ---- */

struct counted {
    struct slice user;
    bool has_bucket;
};

static enum errc on_bucket(void *data, const struct meta_bucket *bucket, struct slice user, struct error *e)
{
    struct counted *counted = data;
    (void)bucket;
    (void)e;
    counted->has_bucket = counted->has_bucket || slice_equal(user, counted->user);
    return ERRC_OK;
}

/* Members have their group's name; a quota has its user's, and so has each bucket that counts for him. */
static bool name_is_free_to_go(struct iam_call *call)
{
    const struct identity *entity = call->entity;
    struct meta_quota quota = { .scope = META_QUOTA_USER, .name = entity->name };
    struct counted counted = { entity->name, false };
    if (entity->kind == IDENTITY_GROUP) {
        return member_count(call, entity) == 0 ||
               query_fail(call->query, 409, "EntityTemporarilyUnmodifiable", "A group is renamed while it has no users: remove them first");
    }
    if (quota_rows_get(call->query->server, &quota, call->change->e) != ERRC_OK ||
        bucket_walk_run(call->query->server, &(struct bucket_walk){ true, on_bucket, &counted }, call->change->e) != ERRC_OK) {
        return query_fail_unavailable(call->query, call->change->e);
    }
    return (!quota_has_limits(&quota) && !counted.has_bucket) ||
           query_fail(call->query, 409, "EntityTemporarilyUnmodifiable",
                      "A user who has a quota, or buckets that count for him, keeps his name: make another user");
}

static bool name_change(struct iam_call *call, struct slice name)
{
    struct users_change *change = call->change;
    const enum identity_kind kind = call->entity->kind;
    const struct slice account = iam_is_roots(call) ? SLICE_EMPTY : call->account;
    (void)snprintf(change->name, sizeof(change->name), "%.*s%s%.*s", IAM_TEXT(account), account.len > 0 ? "/" : "", IAM_TEXT(name));
    const struct identity *others[] = { identity_set_get(call->set, identity_term_in_account(call->account, kind, name)),
                                        identity_set_find(call->set, kind, slice_str(change->name)) };
    for (size_t i = 0; i < 2; i++) {
        if (others[i] != NULL && !slice_equal(others[i]->name, call->entity->name)) {
            return query_fail(call->query, 409, "EntityAlreadyExists", "%s with name %.*s already exists.", iam_noun(kind), IAM_TEXT(name));
        }
    }
    change->former_name = call->entity->name;
    call->target->name = slice_str(change->name);
    return name_is_free_to_go(call);
}

/* As on AWS, the caller has to be allowed it under the new ARN as well. */
bool iam_entity_rename(struct iam_call *call)
{
    const char *parameter = iam_word(call, "New", call->action->kind, "Name");
    const struct slice former = identity_short_name(call->entity->name);
    struct identity draft = { .kind = call->entity->kind, .name = former, .account = call->account, .path = call->entity->path };
    if ((query_text(call->query, parameter) != NULL && !iam_new_name_read(call, parameter, &draft.name)) ||
        !iam_path_read(call, "NewPath", &draft.path) || !iam_authorize(call, &draft, iam_arn(call, &draft))) {
        return false;
    }
    const bool keeps_name = slice_equal(draft.name, former);
    call->change->same = keeps_name && slice_equal(draft.path, call->entity->path);
    call->target->path = draft.path;
    return call->change->same || (is_not_owner(call) && (keeps_name || name_change(call, draft.name)));
}

/* ---- who is in a group: it is the user's record that says so ---- */

static bool member_find(struct iam_call *call, uint32_t *ret_index)
{
    const struct identity *user = iam_find(call, IDENTITY_USER, "UserName");
    if (user != NULL) {
        *call->target = *user;
        *ret_index = iam_index(user->groups, user->group_count, call->entity->name);
    }
    return user != NULL;
}

bool iam_group_join(struct iam_call *call)
{
    struct identity *user = call->target;
    uint32_t index;
    if (!member_find(call, &index)) {
        return false;
    }
    if (index == IDENTITY_GROUPS_MAX) {
        return iam_full(call, "GroupsPerUser", IDENTITY_GROUPS_MAX);
    }
    call->change->same = index < user->group_count;
    user->groups[index] = call->entity->name;
    user->group_count += call->change->same ? 0 : 1;
    return true;
}

bool iam_group_leave(struct iam_call *call)
{
    struct identity *user = call->target;
    uint32_t index;
    if (!member_find(call, &index)) {
        return false;
    }
    call->change->same = index == user->group_count;
    if (!call->change->same) {
        iam_remove(user->groups, sizeof(user->groups[0]), &user->group_count, index);
    }
    return true;
}

static void group_write(struct iam_call *call, size_t index)
{
    iam_members_write(call, identity_set_find(call->set, IDENTITY_GROUP, call->entity->groups[index]), IAM_BRIEF);
}

bool iam_groups_of_user(struct iam_call *call)
{
    const struct identity *user = call->entity;
    struct slice keys[IDENTITY_GROUPS_MAX];
    for (uint32_t i = 0; i < user->group_count; i++) {
        keys[i] = iam_is_visible(call, identity_set_find(call->set, IDENTITY_GROUP, user->groups[i])) ? user->groups[i] : SLICE_EMPTY;
    }
    return iam_page_of_keys(call, "Groups", keys, user->group_count, group_write);
}
