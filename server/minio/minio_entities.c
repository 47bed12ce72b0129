/* `mc admin policy entities`: who has which policy. */
#include "gateway/s3/s3_time.h"
#include "server/minio/minio_verbs.h"
#include "server/server.h"

static bool is_named(struct minio_request *request, const char *parameter)
{
    return *minio_param(request, parameter) != '\0';
}

/* Unlike MinIO, a question without users and groups lists those who have the policies too, which scripts for Cairn read. */
static bool is_listed(struct minio_request *request, const char *kind, json_t *holder)
{
    if (is_named(request, "user") || is_named(request, "group")) {
        return is_named(request, kind) && minio_is_asked(request, kind, minio_text(holder, "name"));
    }
    size_t index;
    json_t *policy;
    json_array_foreach(json_object_get(holder, "policies"), index, policy)
    {
        if (minio_is_asked(request, "policy", json_string_value(policy))) {
            return true;
        }
    }
    return false;
}

/* NULL: it has no policy, or is missing. */
static json_t *group_mapping(json_t *group)
{
    json_t *policies = json_object_get(group, "policies");
    return json_array_size(policies) > 0 ? json_pack("{s:s,s:O}", "group", minio_text(group, "name"), "policies", policies) : NULL;
}

/* Takes the list. MinIO leaves out an empty one. */
static void list_set(json_t *json, const char *name, json_t *list)
{
    if (json_array_size(list) > 0) {
        (void)json_object_set(json, name, list);
    }
    json_decref(list);
}

static json_t *user_mappings(struct minio_request *request, json_t *users, json_t *groups)
{
    json_t *mappings = json_array(), *user, *name;
    size_t index, group_index;
    json_array_foreach(users, index, user)
    {
        if (!is_listed(request, "user", user)) {
            continue;
        }
        json_t *inherited = json_array(), *policies = json_object_get(user, "policies");
        json_array_foreach(json_object_get(user, "groups"), group_index, name)
        {
            (void)json_array_append_new(inherited, group_mapping(minio_named(groups, json_string_value(name))));
        }
        json_auto_t *mapping = json_pack("{s:s,s:O}", "user", minio_text(user, "name"), "policies", policies);
        if (json_array_size(policies) + json_array_size(inherited) > 0) {
            (void)json_array_append(mappings, mapping);
        }
        list_set(mapping, "memberOfMappings", inherited);
    }
    return mappings;
}

static json_t *group_mappings(struct minio_request *request, json_t *groups)
{
    json_t *mappings = json_array(), *group;
    size_t index;
    json_array_foreach(groups, index, group)
    {
        if (is_listed(request, "group", group)) {
            (void)json_array_append_new(mappings, group_mapping(group));
        }
    }
    return mappings;
}

/* Adds each holder to the list `kind` of its policies' mappings. */
static void holders_add(struct minio_request *request, json_t *holders, const char *kind, json_t *by_policy, json_t *mappings)
{
    json_t *holder, *policy;
    size_t index, policy_index;
    json_array_foreach(holders, index, holder)
    {
        json_array_foreach(json_object_get(holder, "policies"), policy_index, policy)
        {
            const char *name = json_string_value(policy);
            if (!minio_is_asked(request, "policy", name)) {
                continue;
            }
            if (json_object_get(by_policy, name) == NULL) {
                (void)json_object_set_new(by_policy, name, json_pack("{s:s}", "policy", name));
                (void)json_array_append(mappings, json_object_get(by_policy, name));
            }
            json_t *mapping = json_object_get(by_policy, name);
            if (json_object_get(mapping, kind) == NULL) {
                (void)json_object_set_new(mapping, kind, json_array());
            }
            (void)json_array_append(json_object_get(mapping, kind), json_object_get(holder, "name"));
        }
    }
}

static json_t *policy_mappings(struct minio_request *request, json_t *users, json_t *groups)
{
    json_auto_t *by_policy = json_object();
    json_t *mappings = json_array();
    holders_add(request, users, "users", by_policy, mappings);
    holders_add(request, groups, "groups", by_policy, mappings);
    return mappings;
}

unsigned minio_policy_entities(struct minio_request *request, json_t **ret_json)
{
    json_auto_t *user_list = NULL, *group_list = NULL;
    unsigned status = minio_ask(request, "GET", "/admin/v1/users", NULL, NULL, &user_list);
    status = status == 200 ? minio_ask(request, "GET", "/admin/v1/groups", NULL, NULL, &group_list) : status;
    if (status != 200) {
        return status;
    }
    json_t *users = json_object_get(user_list, "users"), *groups = json_object_get(group_list, "groups");
    char now[S3_TIME_ISO_BYTES];
    s3_time_iso(env_wall_ms(request->server->env), now);
    *ret_json = json_pack("{s:s}", "timestamp", now);
    (void)json_object_set_new(*ret_json, "userMappings", user_mappings(request, users, groups));
    (void)json_object_set_new(*ret_json, "groupMappings", group_mappings(request, groups));
    if (is_named(request, "policy") || (!is_named(request, "user") && !is_named(request, "group"))) {
        list_set(*ret_json, "policyMappings", policy_mappings(request, users, groups));
    }
    return 200;
}
