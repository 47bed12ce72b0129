/*
 * The name in MINIO_KMS_SECRET_KEY, which MinIO's buckets and clients use for SSE-KMS, becomes the alias of a KMS key in root's account.
 *
 * That happens once for each name, and the metadata remembers it, so no start brings back a key or alias that an operator has removed.
 */
#include "common/base/level.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "common/secrets/master_key.h"
#include "features/kms/kms_static_key.h"
#include "features/replication/bucket/site_state.h"
#include "server/admin/admin_api.h"
#include "server/server.h"
#include "server/start/server_steps.h"

#define CREATED_SETTING "minio-kms-key/" /* and the name */

/* A key that already has the alias is the one that the operator means, whatever its state. */
static enum errc key_create(struct server *server, const char *name, struct error *e)
{
    json_auto_t *body = json_pack("{s:s,s:s}", "alias", name, "description", KMS_STATIC_KEY_DESCRIPTION);
    if (body == NULL) {
        return error_set(e, ERRC_INVALID, "the key's name is not UTF-8");
    }
    json_auto_t *params = json_pack("{s:o}", "name", json_sprintf("alias/%s", name)), *created = NULL, *found = NULL;
    const struct admin_query query = { .server = server, .process = &server->context, .params = params, .body = body };
    if (admin_kms_key_create(&query, &created, e) != 200 && admin_kms_key_show(&query, &found, &(struct error)ERROR_INIT) != 200) {
        return ERRC_INVALID;
    }
    error_clear(e);
    return ERRC_OK;
}

static enum errc key_ensure(struct server *server, const char *name, const char *setting, struct error *e)
{
    META_CALL(call);
    struct site_state site = { .role = META_SITE_NONE };
    unsigned level = 0;
    if (meta_call_setting(&server->context, &call, setting, e) != ERRC_OK || site_state_get(&server->context, &site, e) != ERRC_OK ||
        meta_level_read(&server->context, &level, e) != ERRC_OK) {
        return ERRC_UNAVAILABLE;
    }
    if (call.op.setting.value.len > 0) {
        return ERRC_OK;
    }
    struct error why = ERROR_INIT;
    enum errc rc = ERRC_OK;
    if (level < LEVEL_MINIO_TOOLS) {
        rc = error_set(&why, ERRC_UNSUPPORTED, "it needs format level 13: restart this process once all others are upgraded");
    } else if (site_is_writable(&site)) { /* a standby has the keys of the first site, and must not add one after a promotion */
        rc = key_create(server, name, &why);
    }
    rc = rc == ERRC_OK ? meta_setting_write(&server->context, setting, slice_str("1"), &why) : rc;
    if (rc != ERRC_OK) { /* a full store must still start, and so must one whose key has a name that no alias can have */
        LOG_WARN(log_event("static_key_not_named"), log_text("name", name), log_error_of(&why));
    }
    return ERRC_OK;
}

enum errc server_step_minio_kms_key(struct server *server, struct error *e)
{
    const char *path = server->options.minio.static_key_file;
    char *name = path != NULL ? master_key_file_name(path) : NULL;
    if (name == NULL) {
        return ERRC_OK;
    }
    char *setting = mem_format(CREATED_SETTING "%s", name);
    const enum errc rc = key_ensure(server, name, setting, e);
    mem_free(setting);
    mem_free(name);
    return rc;
}
