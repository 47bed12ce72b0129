#include "tools/cli/buckets/transform_verb.h"

#include "common/base/duration.h"
#include "common/base/mem.h"
#include "tools/cli/accounts_option.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/buckets/journal_verb.h"

#include <stdio.h>
#include <string.h>

static const char help[] =
    "Usage: cairn transform add NAME URL [SETTING=VALUE]... [LIMIT]... [--accounts A,B] [--replace] [OPTION]...\n"
    "   or: cairn transform bind|unbind NAME BUCKET[/PREFIX] [OPTION]...\n"
    "   or: cairn transform list [OPTION]...\n"
    "   or: cairn transform remove NAME [OPTION]...\n"
    "Functions that a GET passes through: the object is POSTed to the URL, and the client gets the answer (docs/features/transforms.md).\n"
    "add     clients ask for it with ?transform=NAME. Settings: secret, authorization, ca-file, proxy; SETTING=@FILE takes one from a "
    "file.\n"
    "        --replace gives one that there is another URL, other settings and limits, and keeps its paths\n"
    "bind    every GET below the path passes through it; HEAD, ranges, copies and renames from there are refused.\n"
    "        --replace takes the path from another transform\n"
    "unbind  what is stored there is handed out as it is again\n"
    "remove  once no path is bound to it\n\n"
    "Limits:\n"
    "  --timeout TIME        for a call, without its waits for the client and the disks (60s; up to 15m)\n"
    "  --max-object SIZE     larger objects are refused (5GiB)\n"
    "  --max-answer SIZE     longer answers are refused, or cut (5GiB)\n"
    "  --parallel COUNT      calls at a time from each gateway; further ones get SlowDown (32; up to 256)\n"
    "\n" ACCOUNTS_OPTION_HELP;

struct transform_words {
    const char *timeout, *max_object, *max_answer, *parallel, *accounts;
    bool replaces;
};

static void format_transform(const json_t *row)
{
    char object[FORMAT_AMOUNT_BYTES], answer[FORMAT_AMOUNT_BYTES];
    size_t index;
    json_t *path;
    (void)printf("%s\n  URL      %s\n  Limits   %lld s, %lld at a time, objects of %s, answers of %s\n", format_text(row, "name"),
                 format_text(row, "url"), format_number(row, "timeout_seconds"), format_number(row, "parallel"),
                 format_bytes(format_number(row, "max_object_bytes"), object),
                 format_bytes(format_number(row, "max_answer_bytes"), answer));
    accounts_option_print("  Accounts ", row);
    json_array_foreach(json_object_get(row, "paths"), index, path) {
        const json_t *prefix = json_object_get(path, "prefix");
        (void)printf("  Path     %s/", format_text(path, "bucket"));
        format_key(json_string_value(prefix), json_string_length(prefix));
        accounts_option_print("  of account: ", path);
    }
    if (index == 0) {
        (void)printf("  Paths    none: clients ask for it with ?transform=%s\n", format_text(row, "name"));
    }
}

static void format_transforms(const json_t *json)
{
    size_t index;
    json_t *row;
    json_array_foreach(json_object_get(json, "transforms"), index, row) {
        format_transform(row);
    }
    if (index == 0) {
        (void)printf("There are no transforms.\n");
    }
}

static void format_removed(const json_t *json)
{
    (void)printf("The transform %s is removed.\n", format_text(json, "name"));
}

static json_t *name_body(const struct admin_options *options, bool replaces)
{
    return admin_body_text(json_pack("{s:b}", "replace", replaces), "name", options->arguments[1]);
}

static bool seconds_read(const char *text, uint64_t *ret_seconds)
{
    *ret_seconds = duration_seconds(text, UINT32_MAX);
    return *ret_seconds > 0;
}

static enum errc limits_add(json_t *body, const struct transform_words *words, struct error *e)
{
    const struct { const char *name, *text, *form; bool (*read)(const char *text, uint64_t *ret); } limits[] = {
        { "timeout_seconds", words->timeout, "--timeout takes a time like 30s or 5m", seconds_read },
        { "max_object_bytes", words->max_object, "--max-object takes a size like 100MiB", amount_text_read_size },
        { "max_answer_bytes", words->max_answer, "--max-answer takes a size like 100MiB", amount_text_read_size },
        { "parallel", words->parallel, "--parallel takes a whole number", amount_text_read_count },
    };
    for (size_t i = 0; i < sizeof(limits) / sizeof(limits[0]); i++) {
        uint64_t value;
        if (limits[i].text == NULL) {
            continue;
        }
        if (!limits[i].read(limits[i].text, &value)) {
            return error_set(e, ERRC_INVALID, "%s, not '%.64s'", limits[i].form, limits[i].text);
        }
        (void)json_object_set_new(body, limits[i].name, json_integer((json_int_t)value));
    }
    return ERRC_OK;
}

static int add_run(const struct admin_options *options, const struct transform_words *words)
{
    struct error e = ERROR_INIT;
    json_t *body = name_body(options, words->replaces), *settings = NULL;
    if (limits_add(body, words, &e) != ERRC_OK || target_settings_read(options, 2, &settings, &e) != ERRC_OK) {
        json_decref(body);
        return admin_fail(&e);
    }
    (void)json_object_set_new(body, "settings", settings);
    return admin_post_print(options, "/admin/v1/transforms", accounts_option_add(body, words->accounts), format_transform);
}

static int path_run(const struct admin_options *options, const char *target, bool replaces)
{
    const char *path = options->arguments[2] + (strncmp(options->arguments[2], "s3://", 5) == 0 ? 5 : 0);
    size_t len = strcspn(path, "/");
    char *bucket = mem_strndup(path, len);
    json_t *body = admin_body_text(name_body(options, replaces), "bucket", bucket);
    body = admin_body_text(body, "prefix", path + len + (path[len] == '/'));
    mem_free(bucket);
    return admin_post_print(options, target, body, format_transform);
}

static int verb_run(const struct admin_options *options, const struct transform_words *words)
{
    const char *verb = options->argument_count > 0 ? options->arguments[0] : "";
    bool has_limits = words->timeout != NULL || words->max_object != NULL || words->max_answer != NULL || words->parallel != NULL ||
                      words->accounts != NULL;
    if (strcmp(verb, "add") == 0 && options->argument_count >= 3) {
        return add_run(options, words);
    }
    if (strcmp(verb, "bind") == 0 && options->argument_count == 3 && !has_limits) {
        return path_run(options, "/admin/v1/transforms/bind", words->replaces);
    }
    unsigned count = has_limits || words->replaces ? 0 : options->argument_count;
    if (strcmp(verb, "unbind") == 0 && count == 3) {
        return path_run(options, "/admin/v1/transforms/unbind", false);
    }
    if (strcmp(verb, "list") == 0 && count == 1) {
        return admin_request_print(options, "GET", "/admin/v1/transforms", NULL, format_transforms);
    }
    if (strcmp(verb, "remove") == 0 && count == 2) {
        return admin_post_print(options, "/admin/v1/transforms/remove", name_body(options, false), format_removed);
    }
    return admin_usage_fail("usage: cairn transform add NAME URL [SETTING=VALUE]...; bind|unbind NAME BUCKET[/PREFIX]; list; remove NAME");
}

int admin_transform_run(int argc, char **argv)
{
    struct transform_words words = { .replaces = false };
    const struct admin_own_option own[] = { { "--timeout", &words.timeout, NULL },
                                            { "--max-object", &words.max_object, NULL },
                                            { "--max-answer", &words.max_answer, NULL },
                                            { "--parallel", &words.parallel, NULL },
                                            { "--accounts", &words.accounts, NULL },
                                            { "--replace", NULL, &words.replaces },
                                            { NULL, NULL, NULL } };
    struct admin_options options;
    struct error e = ERROR_INIT;
    if (admin_options_parse_own(argc, argv, own, &options, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    if (options.help) {
        (void)printf("%s%s", help, admin_common_help);
        return 0;
    }
    return verb_run(&options, &words);
}
