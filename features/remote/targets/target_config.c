#include "features/remote/targets/target_config.h"

#include "common/base/mem.h"
#include "features/remote/http/url_parts.h"
#include "features/remote/targets/target_kind.h"

#include <stdlib.h>

#define TIMEOUT_S 10
#define TIMEOUT_S_MAX 20       /* a stop waits for libraries that block */
#define TIMEOUT_S_MAX_HTTP 900 /* the longest run of a Lambda function */
#define NUMBER_DIGITS_MAX 9
#define TEXT_BYTES_MAX 4096

static const struct target_setting common[] = { { "url", NULL, true }, { "format", "aws|minio|cloudevents", false },
                                                { "timeout", "#", false }, { NULL, NULL, false } };

static bool is_among(const char *word, const char *words)
{
    for (size_t len; *words != '\0'; words += len + (words[len] == '|')) {
        len = strcspn(words, "|");
        if (slice_equal_str(slice_of(words, len), word)) {
            return true;
        }
    }
    return false;
}

static const struct target_setting *setting_find(const struct target_setting *settings, const char *name)
{
    for (; settings->name != NULL && strcmp(settings->name, name) != 0; settings++) {
    }
    return settings->name != NULL ? settings : NULL;
}

/* Values go into headers and into other protocols' lines. */
static enum errc value_check(const struct target_setting *setting, const json_t *value, struct error *e)
{
    const char *text = json_string_value(value);
    size_t len = json_string_length(value);
    if (text == NULL || len == 0 || len > TEXT_BYTES_MAX || strcspn(text, "\r\n") != len) {
        return error_set(e, ERRC_INVALID, "'%s' must be one line of 1 to %d bytes", setting->name, TEXT_BYTES_MAX);
    }
    if (strcmp(setting->name, "proxy") == 0 && !url_is_proxy(text)) {
        return error_set(e, ERRC_INVALID, "'proxy' must look like " PROXY_URL_FORM);
    }
    if (setting->values != NULL && strcmp(setting->values, "#") == 0) {
        bool is_number = strspn(text, "0123456789") == len && len <= NUMBER_DIGITS_MAX && text[0] != '0';
        return is_number ? ERRC_OK : error_set(e, ERRC_INVALID, "'%s' must be a positive integer", setting->name);
    }
    return setting->values == NULL || is_among(text, setting->values)
               ? ERRC_OK
               : error_set(e, ERRC_INVALID, "'%s' must be one of %s", setting->name, setting->values);
}

static enum errc settings_check(const struct target_kind *kind, json_t *settings, struct error *e)
{
    const char *name;
    json_t *value;
    json_object_foreach(settings, name, value) {
        const struct target_setting *setting = setting_find(common, name);
        setting = setting != NULL ? setting : setting_find(kind->settings, name);
        enum errc rc = setting != NULL ? value_check(setting, value, e)
                                       : error_set(e, ERRC_INVALID, "a %s target has no setting '%.64s': see 'cairn target --help'",
                                                   kind->name, name);
        if (rc != ERRC_OK) {
            return rc;
        }
    }
    for (const struct target_setting *setting = kind->settings; setting->name != NULL; setting++) {
        if (setting->is_needed && json_object_get(settings, setting->name) == NULL) {
            return error_set(e, ERRC_INVALID, "a %s target needs %s=...", kind->name, setting->name);
        }
    }
    return ERRC_OK;
}

static enum errc url_take(const struct target_kind *kind, struct target_config *config, struct error *e)
{
    const char *text = target_config_text(config, "url", "");
    struct url_parts url;
    enum errc rc = ERRC_OK;
    if (!url_parts_read(text, &url) || !is_among(url.scheme, kind->schemes) || (kind->needs_path && url.path[1] == '\0') ||
        (url.has_query && !is_among("http", kind->schemes))) {
        rc = error_set(e, ERRC_INVALID, "the URL of a %s target must look like %s", kind->name, kind->example);
    } else if (url.has_user) {
        rc = error_set(
            e, ERRC_INVALID,
            "the URL must not contain credentials, because lists show it: give user and password as settings (see 'cairn target --help')");
    } else {
        config->scheme = mem_strdup(url.scheme);
        config->host = mem_strdup(url.host);
        config->path = mem_strdup(url.path + 1);
        config->port = url.port;
        config->place = mem_strndup(text, strcspn(text, "?#"));
    }
    url_parts_end(&url);
    return rc;
}

enum errc target_config_read(const struct target_kind *kind, json_t *settings, struct target_config *ret, struct error *e)
{
    *ret = (struct target_config){ .settings = json_incref(settings), .hold = mem_zalloc(sizeof(*ret->hold)) };
    if (kind->refusal != NULL) {
        return error_set(e, ERRC_UNSUPPORTED, "%s", kind->refusal);
    }
    enum errc rc = settings_check(kind, settings, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    const char *format = target_config_text(ret, "format", "aws");
    ret->format = strcmp(format, "aws") == 0 ? EVENT_FORMAT_AWS : strcmp(format, "minio") == 0 ? EVENT_FORMAT_MINIO
        : EVENT_FORMAT_CLOUDEVENTS;
    unsigned most_s = is_among("http", kind->schemes) ? TIMEOUT_S_MAX_HTTP : TIMEOUT_S_MAX;
    if (target_config_number(ret, "timeout", TIMEOUT_S) > most_s) {
        return error_set(e, ERRC_INVALID, "'timeout' must be at most %u seconds", most_s);
    }
    ret->timeout_ms = target_config_number(ret, "timeout", TIMEOUT_S) * 1000;
    rc = url_take(kind, ret, e);
    return rc == ERRC_OK && kind->check != NULL ? kind->check(ret, e) : rc;
}

enum errc target_config_unseal(const struct target_kind *kind, const uint8_t key[SEALED_BOX_KEY_BYTES], struct slice name, struct slice box,
                               struct target_config *ret, struct error *e)
{
    struct enc text = ENC_INIT;
    json_t *settings = sealed_box_open(key, name, box, &text) == ERRC_OK ? json_loadb((const char *)text.data, text.len, 0, NULL) : NULL;
    *ret = (struct target_config){ .settings = NULL };
    enum errc rc =
        settings != NULL ? target_config_read(kind, settings, ret, e) : error_set(e, ERRC_CORRUPT, "its settings cannot be decrypted");
    json_decref(settings);
    mem_wipe(text.data, text.len);
    enc_free(&text);
    return rc;
}

void target_config_seal(const struct target_config *config, struct env *env, const uint8_t key[SEALED_BOX_KEY_BYTES], struct slice name,
                        struct enc *out)
{
    uint8_t nonce[SEALED_BOX_NONCE_BYTES];
    size_t len = json_dumpb(config->settings, NULL, 0, JSON_COMPACT);
    char *text = mem_alloc(len);
    (void)json_dumpb(config->settings, text, len, JSON_COMPACT);
    env_random(env, nonce, sizeof(nonce));
    sealed_box_close(key, nonce, name, slice_of(text, len), out);
    mem_wipe(text, len);
    mem_free(text);
}

void target_config_end(struct target_config *config)
{
    json_decref(config->settings);
    mem_free(config->scheme);
    mem_free(config->host);
    mem_free(config->path);
    mem_free(config->place);
    mem_free(config->hold);
    *config = (struct target_config){ .settings = NULL };
}

const char *target_config_text(const struct target_config *config, const char *name, const char *otherwise)
{
    const char *text = json_string_value(json_object_get(config->settings, name));
    return text != NULL ? text : otherwise;
}

unsigned target_config_number(const struct target_config *config, const char *name, unsigned otherwise)
{
    const char *text = target_config_text(config, name, NULL);
    return text != NULL ? (unsigned)strtoul(text, NULL, 10) : otherwise;
}

const char *target_config_content_type(const struct target_config *config)
{
    return config->format == EVENT_FORMAT_CLOUDEVENTS ? "application/cloudevents+json" : "application/json";
}

uint64_t target_deadline_ns(const struct target_config *config)
{
    return env_now_ns(env_real()) + config->timeout_ms * UINT64_C(1000000);
}

enum errc target_may_wait(const struct target_config *config, uint64_t deadline_ns, const char *who, struct error *e)
{
    if (atomic_load(config->stops)) {
        return error_set(e, ERRC_CANCELED, "delivery is stopping");
    }
    return env_now_ns(env_real()) < deadline_ns ? ERRC_OK
           : error_set(e, ERRC_TIMEOUT, "%s did not answer in %u s", who, config->timeout_ms / 1000);
}
