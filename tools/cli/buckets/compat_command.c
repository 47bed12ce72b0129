/* `cairn compat`: MinIO's behavior for one bucket, or for the whole store. */
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/cluster/cluster_verb.h"
#include "tools/cli/objects/dialog.h"

#include <stdio.h>

#define BUCKET_ROUTE "/admin/v1/buckets/compat"

static void bucket_print(const json_t *answer)
{
    json_t *changed = json_object_get(answer, "changed"), *effects = json_object_get(answer, "effects");
    (void)printf("%s:%s", format_text(answer, "bucket"), json_object_size(changed) == 0 ? " no change" : "");
    for (void *at = json_object_iter(changed); at != NULL; at = json_object_iter_next(changed, at)) {
        (void)printf(" %s=%s", json_object_iter_key(at), format_text(changed, json_object_iter_key(at)));
    }
    (void)putchar('\n');
    for (size_t i = 0; i < json_array_size(effects); i++) {
        const char *text = json_string_value(json_array_get(effects, i));
        (void)printf("  - %s\n", text != NULL ? text : "");
    }
}

static void change_print(const json_t *answer)
{
    bucket_print(answer);
    if (format_flag(answer, "dry_run")) {
        (void)puts("This was a dry run. Nothing was changed.");
    }
}

int compat_set_command(const struct command_call *call)
{
    static const char *const options[][2] = {
        { "--acls", "acls" }, { "--access", "access" }, { "--slashes", "slashes" }, { "--upload-expiry", "upload_expiry" }
    };
    json_t *body = json_pack("{s:s,s:b}", "bucket", call->arguments[0], "dry_run", command_has(call, "--dry-run"));
    bool has_setting = false;
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
        body = admin_body_text(body, options[i][1], command_value(call, options[i][0]));
        has_setting = has_setting || command_has(call, options[i][0]);
    }
    if (!has_setting) {
        json_decref(body);
        return admin_syntax_fail(call, "give a setting to change; 'cairn bucket show' prints the current ones");
    }
    return admin_post_print(call, BUCKET_ROUTE, body, change_print);
}

/* Gives the answers for all buckets. NULL: *e is set. */
static json_t *buckets_adopt(const struct command_call *call, bool is_dry_run, struct error *e)
{
    json_auto_t *listing = NULL;
    json_auto_t *answers = json_array();
    if (admin_pages_join(&call->connection, "/admin/v1/buckets", &listing, e) != ERRC_OK) {
        return NULL;
    }
    const json_t *buckets = json_object_get(listing, "buckets");
    for (size_t i = 0; i < json_array_size(buckets); i++) {
        const char *name = format_text(json_array_get(buckets, i), "name");
        json_t *answer = NULL;
        if (cluster_post(&call->connection, BUCKET_ROUTE, json_pack("{s:s,s:b,s:b}", "bucket", name, "adopt", true, "dry_run", is_dry_run),
                         &answer, e) != ERRC_OK) {
            (void)error_wrap(e, "stopped at the bucket '%s', and can be repeated", name);
            return NULL;
        }
        (void)json_array_append_new(answers, answer);
    }
    return json_pack("{s:s,s:b,s:O}", "compat", "minio-exact", "dry_run", is_dry_run, "buckets", answers);
}

static void preview_print(const json_t *json)
{
    const json_t *buckets = json_object_get(json, "buckets");
    for (size_t i = 0; i < json_array_size(buckets); i++) {
        bucket_print(json_array_get(buckets, i));
    }
    (void)puts("With access=minio, whoever may read an SSE-KMS object needs no kms: permission, even without keys, and the built-in\n"
               "policy readonly does not allow listing. With slashes=trim, users' policies must name keys without a leading slash.\n"
               "New buckets will get all four settings. See docs/reference/minio-exact.md.");
}

static void adoption_print(const json_t *json)
{
    (void)printf(
        "The store and its %zu buckets now use minio-exact. Restart the server or the gateways, without another --compat, for the\n"
        "rest of that mode. Stored policies keep their meaning until you store them again with mc.\n",
        json_array_size(json_object_get(json, "buckets")));
}

int compat_adopt_command(const struct command_call *call)
{
    struct error e = ERROR_INIT;
    const bool is_dry_run = command_has(call, "--dry-run");
    if (call->json && !is_dry_run && !command_has(call, "--yes")) {
        return admin_syntax_fail(call, "--json needs --dry-run or --yes");
    }
    if (is_dry_run || !call->json) {
        json_t *preview = buckets_adopt(call, true, &e);
        const int status = preview != NULL ? admin_answer_print(call, preview, preview_print) : admin_fail(&e);
        if (status != 0 || is_dry_run) {
            return status;
        }
    }
    /* The mode comes first, so that no bucket that is created meanwhile is left out. */
    if (dialog_ask(call, "nothing was changed", &e) != ERRC_OK ||
        cluster_post(&call->connection, "/admin/v1/compat", json_pack("{s:s}", "compat", "minio-exact"), NULL, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    json_t *done = buckets_adopt(call, false, &e);
    return done != NULL ? admin_answer_print(call, done, adoption_print) : admin_fail(&e);
}
