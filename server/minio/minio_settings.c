/* `mc admin config` for the settings that start scripts change: the allowed origins and compression. Others name their equivalent. */
#include "common/base/level.h"
#include "features/identity/store/users_change.h"
#include "gateway/request/access/cors.h"
#include "server/minio/minio_verbs.h"
#include "server/server.h"

#define ORIGINS_BYTES_MAX 4096

static unsigned origins_get(struct minio_request *request)
{
    META_CALL(call);
    if (meta_call_setting(&request->server->context, &call, CORS_ORIGINS_SETTING, &request->e) != ERRC_OK) {
        return 503;
    }
    const char *variable = request->server->options.minio.cors_origins;
    const struct slice origins = variable != NULL ? slice_str(variable) : call.op.setting.value;
    enc_raw(&request->bytes, origins.data, origins.len);
    enc_format(&request->bytes, "%s", origins.len > 0 ? "" : "*");
    return 200;
}

/* mc reads settings as words, so the blanks after commas are left out. */
static unsigned origins_set(struct minio_request *request, const char *value)
{
    struct service_context *process = &request->server->context;
    const char *variable = request->server->options.minio.cors_origins;
    if (!process->answers_as_minio) {
        return server_fail(&request->e, 409, "with --compat aws, only a bucket's own rules allow origins: use 'mc cors set'");
    }
    if (variable != NULL && strcmp(variable, value) != 0) {
        return server_fail(&request->e, 409, "MINIO_API_CORS_ALLOW_ORIGIN decides this: change the variable, or unset it");
    }
    if (strlen(value) > ORIGINS_BYTES_MAX) {
        return identity_fail(&request->e, 400, "the list of origins can have at most %d bytes", ORIGINS_BYTES_MAX);
    }
    struct enc origins = ENC_INIT;
    for (const char *at = value; *at != '\0'; at++) {
        enc_raw(&origins, at, (unsigned char)*at > ' ' ? 1 : 0);
    }
    enum errc rc = service_level_check(process, "stored origins", LEVEL_MINIO_TOOLS, &request->e);
    rc = rc == ERRC_OK ? meta_setting_write(process, CORS_ORIGINS_SETTING, enc_slice(&origins), &request->e) : rc;
    enc_free(&origins);
    return http_status_of(rc);
}

static unsigned compression_get(struct minio_request *request)
{
    json_auto_t *answer = NULL;
    const unsigned status = minio_ask(request, "GET", "/admin/v1/compression", NULL, NULL, &answer);
    enc_format(&request->bytes, "%s", minio_text(answer, "compression"));
    return status;
}

static unsigned compression_set(struct minio_request *request, const char *value)
{
    return minio_change(request, "/admin/v1/compression", json_pack("{s:s}", "compression", value));
}

static unsigned region_get(struct minio_request *request)
{
    enc_format(&request->bytes, "%s", request->server->options.region);
    return 200;
}

#define USE_REGION  "set the region with --region or MINIO_REGION"
#define USE_OPTIONS "set options in cairn.ini ('cairn server --help')"

static const struct setting {
    const char *subsystem, *key;
    unsigned (*get)(struct minio_request *request);                    /* appends the value to the answer */
    unsigned (*set)(struct minio_request *request, const char *value); /* NULL: it can only be read */
    const char *initial;
    const char *advice; /* for the rest of the subsystem */
} settings[] = {
    { "api", "cors_allow_origin", origins_get, origins_set, "",
      "only cors_allow_origin can be set: limit requests with 'cairn rate', and " USE_OPTIONS },
    { "compression", "enable", compression_get, compression_set, "off",
      "only enable can be set: choose what to compress with 'cairn bucket compression'" },
    { "region", "name", region_get, NULL, NULL, USE_REGION },
    { "site", "region", region_get, NULL, NULL, USE_REGION },
};

/* Takes the subsystem off the text. NULL: it is not offered. */
static const struct setting *setting_take(struct slice *text)
{
    const uint8_t *blank = text->len > 0 ? memchr(text->data, ' ', text->len) : NULL;
    const struct slice word = slice_of(text->data, blank != NULL ? (size_t)(blank - text->data) : text->len);
    *text = s3_trim(slice_skip(*text, word.len));
    for (size_t i = 0; i < sizeof(settings) / sizeof(settings[0]); i++) {
        if (slice_equal_str(word, settings[i].subsystem)) {
            return &settings[i];
        }
    }
    return NULL;
}

static unsigned refuse(struct minio_request *request, const struct setting *setting)
{
    request->code = "NotImplemented";
    return server_fail(&request->e, 501,
                       setting != NULL ? setting->advice
                                       : "only api, compression and notify_webhook are supported: add other targets with 'cairn target "
                                         "add', identity providers with 'cairn idp add', and " USE_OPTIONS);
}

unsigned minio_settings_get(struct minio_request *request, struct slice text)
{
    const struct setting *setting = setting_take(&text);
    if (setting == NULL) {
        return refuse(request, NULL);
    }
    enc_format(&request->bytes, "%s %s=", setting->subsystem, setting->key);
    const unsigned status = setting->get(request);
    enc_format(&request->bytes, "\n");
    return status;
}

/* The call itself needs only the permission for event targets. */
static unsigned setting_change(struct minio_request *request, const struct setting *setting, const char *value)
{
    if (!request->caller->is_root) {
        request->code = "AccessDenied";
        return server_fail(&request->e, 403, "access denied: only root may change this setting with mc");
    }
    return setting->set(request, value);
}

unsigned minio_settings_set(struct minio_request *request, struct slice text)
{
    const struct setting *setting = setting_take(&text);
    if (setting == NULL || setting->set == NULL) {
        return refuse(request, setting);
    }
    json_auto_t *pairs = minio_pairs_read(text);
    const char *value = json_string_value(json_object_get(pairs, setting->key));
    if (value == NULL || json_object_size(pairs) > 1 || !slice_starts(text, slice_str(setting->key))) {
        return refuse(request, setting);
    }
    return setting_change(request, setting, value);
}

unsigned minio_settings_reset(struct minio_request *request, struct slice text)
{
    const struct setting *setting = setting_take(&text);
    if (setting == NULL || setting->set == NULL || (text.len > 0 && !slice_equal_str(text, setting->key))) {
        return refuse(request, setting);
    }
    return setting_change(request, setting, setting->initial);
}
