/* `mc admin kms key status` and `mc admin replicate status`. */
#include "features/replication/bucket/site_state.h"
#include "server/minio/minio_verbs.h"
#include "server/server.h"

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
