/* `mc admin kms key`, and `mc admin replicate status` and `info`. */
#include "features/replication/bucket/site_state.h"
#include "server/minio/minio_verbs.h"
#include "server/server.h"

#include <fnmatch.h>

/* MinIO's names of keys are aliases in root's account here. */
static unsigned key_status(struct minio_request *request, const char *name, json_t **ret_json)
{
    const char *alias = arena_format(&request->arena, "%s%s", slice_starts(slice_str(name), slice_str("alias/")) ? "" : "alias/", name);
    json_t *key = NULL;
    const unsigned status = minio_ask(request, "GET", "/admin/v1/kms/keys/show", alias, NULL, &key);
    if (status != 200) {
        return status;
    }
    const char *service = minio_text(key, "service");
    json_t *problem = NULL;
    if (strcmp(minio_text(key, "state"), "enabled") != 0) {
        problem = json_sprintf("the key is %s", minio_text(key, "state"));
    } else if (*service != '\0' && minio_change(request, "/admin/v1/kms/services/test", json_pack("{s:s}", "name", service)) != 200) {
        problem = json_sprintf("its key service is failing: see 'cairn kms service test %s'", service);
        minio_forget(request);
    }
    *ret_json = json_pack("{s:s,s:O*,s:O*}", "key-id", name, "encryption-error", problem, "decryption-error", problem);
    json_decref(problem);
    json_decref(key);
    return 200;
}

unsigned minio_kms_key_status(struct minio_request *request, json_t **ret_json)
{
    const char *name = minio_param(request, "key-id");
    if (*name != '\0') {
        return key_status(request, name, ret_json);
    }
    *ret_json = json_pack("{s:s}", "key-id", "cluster-key"); /* of SSE-S3; it cannot be disabled */
    return minio_ask(request, "GET", "/admin/v1/kms", NULL, NULL, NULL);
}

unsigned minio_kms_key_create(struct minio_request *request, json_t **ret_json)
{
    (void)ret_json;
    json_t *body = json_pack("{s:s}", "alias", minio_param(request, "key-id"));
    return body != NULL ? minio_change(request, "/admin/v1/kms/keys", body) : server_fail(&request->e, 400, "the name is not UTF-8");
}

unsigned minio_kms_keys(struct minio_request *request, json_t **ret_json)
{
    const char *pattern = *minio_param(request, "pattern") != '\0' ? minio_param(request, "pattern") : "*";
    json_auto_t *answer = NULL;
    const unsigned status = minio_ask(request, "GET", "/admin/v1/kms/keys", NULL, NULL, &answer);
    size_t index, alias_index;
    json_t *key, *alias;
    *ret_json = json_array();
    json_array_foreach(json_object_get(answer, "keys"), index, key)
    {
        json_array_foreach(json_object_get(key, "aliases"), alias_index, alias)
        {
            const char *name = json_string_value(alias) + strlen("alias/");
            if (strcmp(minio_text(key, "account"), ACCOUNT_ROOT) == 0 && fnmatch(pattern, name, 0) == 0) {
                (void)json_array_append_new(*ret_json, json_pack("{s:s,s:O}", "name", name, "createdAt", json_object_get(key, "created")));
            }
        }
    }
    return status;
}

/* mc shows counts of each kind of entity on each site, which a standby's mirror does not keep. */
unsigned minio_site_status(struct minio_request *request, json_t **ret_json)
{
    struct site_state site;
    const unsigned status = http_status_of(site_state_get(&request->server->context, &site, &request->e));
    if (status != 200) {
        return status;
    }
    if (site.role != META_SITE_NONE) {
        return server_fail(&request->e, 409, "this store is one of two sites, which mc cannot show: run 'cairn site status'");
    }
    *ret_json = json_pack("{s:b}", "Enabled", false);
    return 200;
}
