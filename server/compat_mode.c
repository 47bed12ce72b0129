#include "server/compat_mode.h"

#include "features/service/json_setting.h"
#include "gateway/access/bucket_compat.h"
#include "server/config/environment.h"
#include "server/server.h"

enum errc compat_mode_store(struct server *server, enum compat_mode mode, struct error *e)
{
    json_t *value = json_pack("{s:b,s:b}", "minio", mode != COMPAT_AWS, "exact", mode == COMPAT_MINIO_EXACT);
    return json_setting_put(&server->context, COMPAT_SETTING, value, e);
}

const char *compat_mode_name(enum compat_mode mode)
{
    static const char *const names[] = { "aws", "minio", "minio-exact" };
    return names[mode];
}

enum errc compat_mode_read(struct server *server, enum compat_mode *ret_mode, struct error *e)
{
    json_auto_t *setting = json_setting_get(&server->context, COMPAT_SETTING, e);
    if (setting == NULL) {
        return e->code;
    }
    *ret_mode = json_is_true(json_object_get(setting, "minio")) ? COMPAT_MINIO : COMPAT_AWS;
    if (json_is_true(json_object_get(setting, "exact"))) {
        *ret_mode = COMPAT_MINIO_EXACT;
    }
    return ERRC_OK;
}

enum errc compat_mode_initialize(struct server *server, struct error *e)
{
    if (server->options.minio.is_named_minio || server->options.minio.names_cluster) {
        return compat_mode_store(server, COMPAT_MINIO_EXACT, e);
    }
    return environment_keys_are_minios() ? compat_mode_store(server, COMPAT_MINIO, e) : ERRC_OK;
}

enum errc compat_mode_start(struct server *server, struct error *e)
{
    enum compat_mode stored = COMPAT_AWS;
    if (compat_mode_read(server, &stored, e) != ERRC_OK) {
        return e->code;
    }
    enum compat_mode wanted = stored;
    for (int mode = COMPAT_AWS; mode <= COMPAT_MINIO_EXACT && server->options.compat != NULL; mode++) {
        if (strcmp(server->options.compat, compat_mode_name((enum compat_mode)mode)) == 0) {
            wanted = (enum compat_mode)mode;
        }
    }
    server->context.answers_as_minio = wanted != COMPAT_AWS;
    server->context.is_minio_exact = wanted == COMPAT_MINIO_EXACT;
    return wanted == stored ? ERRC_OK : compat_mode_store(server, wanted, e);
}
