#include "server/compat_mode.h"

#include "server/config/environment.h"
#include "server/server.h"
#include "service/json_setting.h"

static enum errc mode_store(struct server *server, bool is_minio, struct error *e)
{
    return json_setting_put(&server->context, SETTING_COMPAT, json_pack("{s:b}", "minio", is_minio), e);
}

enum errc compat_mode_read(struct server *server, bool *ret_is_minio, struct error *e)
{
    json_t *setting = json_setting_get(&server->context, SETTING_COMPAT, e);
    if (setting == NULL) {
        return e->code;
    }
    *ret_is_minio = json_is_true(json_object_get(setting, "minio"));
    json_decref(setting);
    return ERRC_OK;
}

enum errc compat_mode_initialize(struct server *server, struct error *e)
{
    return environment_keys_are_minios() ? mode_store(server, true, e) : ERRC_OK;
}

enum errc compat_mode_start(struct server *server, struct error *e)
{
    const enum errc rc = compat_mode_read(server, &server->context.answers_as_minio, e);
    if (rc != ERRC_OK || server->options.compat == NULL) {
        return rc;
    }
    const bool wants_minio = strcmp(server->options.compat, "minio") == 0;
    if (wants_minio == server->context.answers_as_minio) {
        return ERRC_OK;
    }
    server->context.answers_as_minio = wants_minio;
    return mode_store(server, wants_minio, e);
}
