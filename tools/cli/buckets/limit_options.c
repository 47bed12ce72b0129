#include "tools/cli/buckets/limit_options.h"

#include "common/base/amount_text.h"
#include "common/base/assert.h"
#include "tools/cli/admin.h"
#include "tools/cli/admin_run.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static enum errc limit_add(const struct limit_option *limit, const char *text, json_t *limits, struct error *e)
{
    uint64_t value = 0;
    bool is_none = strcmp(text, "none") == 0;
    if (!is_none && !(limit->is_size ? amount_text_read_size : amount_text_read_count)(text, &value)) {
        return error_set(e, ERRC_INVALID, "%s wants %s, or none; not '%.40s'", limit->name,
                         limit->is_size ? "a size, as 500MiB, 10GB or 1.5TiB" : "a number, as 500 or 20k", text);
    }
    if (!is_none && value < limit->least) {
        return error_set(e, ERRC_INVALID, "%s is %" PRIu64 "%s at least; 'none' takes the limit away", limit->name, limit->least,
                         limit->is_size ? " bytes" : "");
    }
    (void)json_object_set_new(limits, limit->member, is_none ? json_null() : json_integer((json_int_t)value));
    return ERRC_OK;
}

static enum errc options_parse(int argc, char **argv, const struct limit_option *limits, struct admin_options *ret_options,
                               json_t **ret_limits, struct error *e)
{
    const char *texts[LIMIT_OPTIONS_MAX] = { NULL };
    struct admin_own_option own[LIMIT_OPTIONS_MAX + 1] = { { NULL, NULL, NULL } };
    size_t count = 0;
    for (; limits[count].name != NULL; count++) {
        ASSERT(count < LIMIT_OPTIONS_MAX);
        own[count] = (struct admin_own_option){ limits[count].name, &texts[count], NULL };
    }
    json_t *given = json_object();
    enum errc rc = admin_options_parse_own(argc, argv, own, ret_options, e);
    for (size_t i = 0; rc == ERRC_OK && i < count; i++) {
        rc = texts[i] != NULL ? limit_add(&limits[i], texts[i], given, e) : ERRC_OK;
    }
    if (rc != ERRC_OK) {
        json_decref(given);
        return rc;
    }
    *ret_limits = given;
    return ERRC_OK;
}

int limit_verb_run(int argc, char **argv, const struct limit_option *rows, const char *help,
                   int (*run)(const struct admin_options *options, json_t *limits))
{
    struct admin_options options;
    struct error e = ERROR_INIT;
    json_t *limits;
    if (options_parse(argc, argv, rows, &options, &limits, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    if (options.help) {
        (void)printf("%s%s", help, admin_common_help);
    }
    int status = options.help ? 0 : run(&options, limits);
    json_decref(limits);
    return status;
}

json_t *limit_options_body(const struct admin_options *options, json_t *limits)
{
    return admin_body_text(admin_body_text(json_copy(limits), "scope", options->arguments[1]), "name", options->arguments[2]);
}
