#include "features/identity/iam/iam_entities.h"

#include "features/identity/iam/bucket_walk.h"
#include "features/identity/iam/iam_grants.h"
#include "features/identity/iam/iam_page.h"
#include "features/identity/iam/iam_shapes.h"
#include "features/identity/iam/sts_session.h"
#include "features/identity/store/key_use.h"
#include "features/service/service_context.h"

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
    const bool is_edit = query_text(call->query, "IfRevision") != NULL;
    return identity_target_trust_pin(call->change, is_edit ? call->entity : NULL) == ERRC_OK ||
           query_fail(call->query, 400, "MalformedPolicyDocument", "%s", call->change->e->text);
}

bool iam_role_trust(struct iam_call *call)
{
    return iam_revision_check(call, call->entity->text) && trust_read(call, "PolicyDocument");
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

static bool role_get(struct iam_call *call)
{
    struct service_context *process = call->query->process;
    struct error e = ERROR_INIT;
    uint64_t used_ms = 0;
    if (key_use_read(process, identity_term_name(IDENTITY_ROLE, call->entity->name), &used_ms, &e) != ERRC_OK) {
        return query_fail_unavailable(call->query, &e);
    }
    s3_xml_open(call->out, "Role");
    iam_members_write(call, call->entity, IAM_WHOLE);
    s3_xml_open(call->out, "RoleLastUsed");
    if (used_ms != 0) {
        s3_xml_element_time(call->out, "LastUsedDate", used_ms);
        s3_xml_element(call->out, "Region", slice_str(process->region));
    }
    s3_xml_close(call->out, "RoleLastUsed");
    s3_xml_close(call->out, "Role");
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
    if (entity->kind == IDENTITY_ROLE) {
        return role_get(call);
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
                      "This user owns the account, so it cannot be renamed, and only the operator can delete it");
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
    call->change->afterwards = entity->kind == IDENTITY_USER ? call->query->process->hooks->user_deleted : NULL;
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

/* A quota has its user's name, and so has each bucket that counts for him. */
static bool name_is_free_to_go(struct iam_call *call)
{
    const struct identity *entity = call->entity;
    bool has_quota = false;
    struct counted counted = { entity->name, false };
    if (call->query->process->hooks->user_has_quota(call->query->process, entity->name, &has_quota, call->change->e) != ERRC_OK ||
        bucket_walk_run(call->query->process, &(struct bucket_walk){ true, on_bucket, &counted }, call->change->e) != ERRC_OK) {
        return query_fail_unavailable(call->query, call->change->e);
    }
    return (!has_quota && !counted.has_bucket) ||
           query_fail(call->query, 409, "EntityTemporarilyUnmodifiable",
                      "A user who has a quota, or whose buckets count toward one, cannot be renamed: create another user");
}

struct member_search {
    struct slice new_name;
    struct iam_call *call;
    struct slice found;
    enum identity_kind kind;
};

/* If only the case of the name changes, the walk also meets the members that have been moved. */
static bool on_member(void *data, const struct identity *member)
{
    struct member_search *search = data;
    if (s3_names_equal(search->new_name, search->call->entity->name) &&
        iam_index(member->groups, member->group_count, search->new_name) < member->group_count) {
        return true;
    }
    search->found = arena_copy(&search->call->query->arena, member->name);
    search->kind = member->kind;
    return false;
}

static bool member_move(struct iam_call *call, const struct identity *member, struct slice new_name)
{
    struct identity *moved = call->target;
    if (member == NULL || member->damage != ERRC_OK) {
        return query_fail(call->query, 409, "ConcurrentModification",
                          "A member of the group has just been deleted or cannot be read: try again");
    }
    *moved = *member;
    moved->group_count = 0;
    for (uint32_t i = 0; i < member->group_count; i++) {
        if (!s3_names_equal(member->groups[i], call->entity->name) && !s3_names_equal(member->groups[i], new_name)) {
            moved->groups[moved->group_count++] = member->groups[i];
        }
    }
    if (moved->group_count < member->group_count) { /* otherwise it has just left, and this write will be stale */
        moved->groups[moved->group_count++] = new_name;
    }
    return true;
}

/*
 * Members name their groups, and a write changes one record. So the group is copied to its new name, its members are moved one by one, and
 * then it replaces the copy. Everybody keeps the same rights throughout, and the same call resumes a rename that was interrupted.
 */
static bool group_rename_step(struct iam_call *call, bool new_name_exists)
{
    struct member_search search = { .new_name = call->target->name, .call = call };
    (void)identity_set_walk(call->set, identity_term_having(IDENTITY_GROUP, call->entity->name), SLICE_EMPTY, on_member, &search);
    if (search.found.len == 0 || !users_view_is_indexed(call->set)) { /* without the index, the write refuses any rename */
        return true;
    }
    call->is_preparation = true;
    call->change->only_adds = true;
    call->change->former_name = SLICE_EMPTY;
    return !new_name_exists || member_move(call, identity_set_find(call->set, search.kind, search.found), search.new_name);
}

static bool has_inline(const struct identity *group, const struct identity_document *document)
{
    for (uint32_t i = 0; i < group->inline_count; i++) {
        if (slice_equal(group->inlines[i].name, document->name)) {
            return slice_equal(group->inlines[i].text, document->text);
        }
    }
    return false;
}

static bool groups_grant_the_same(const struct identity *a, const struct identity *b)
{
    bool is_same = a->disabled == b->disabled && a->attached_count == b->attached_count && a->inline_count == b->inline_count;
    for (uint32_t i = 0; is_same && i < a->attached_count; i++) {
        is_same = iam_index(b->attached, b->attached_count, a->attached[i]) < b->attached_count;
    }
    for (uint32_t i = 0; is_same && i < a->inline_count; i++) {
        is_same = has_inline(b, &a->inlines[i]);
    }
    return is_same;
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
        const bool is_copy = others[i] != NULL && kind == IDENTITY_GROUP && slice_equal(others[i]->id, call->entity->id) &&
                             slice_equal_str(others[i]->name, change->name);
        if (is_copy && !groups_grant_the_same(others[i], call->entity)) {
            return query_fail(call->query, 409, "ConcurrentModification",
                              "The group has both names until its rename is finished, and one of them has been changed: "
                              "give both the same policies and state, and repeat the call");
        }
        if (others[i] != NULL && !is_copy && !slice_equal(others[i]->name, call->entity->name)) {
            return query_fail(call->query, 409, "EntityAlreadyExists", "%s with name %.*s already exists.", iam_noun(kind), IAM_TEXT(name));
        }
    }
    change->former_name = call->entity->name;
    call->target->name = slice_str(change->name);
    return kind == IDENTITY_GROUP ? group_rename_step(call, others[1] != NULL) : name_is_free_to_go(call);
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
        *ret_index = identity_membership_find(user, call->entity->name);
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
