#include "tools/cli/objects/copy_plan.h"

#include "common/base/amount_text.h"
#include "tools/cli/objects/local_file.h"

#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#define PART_BYTES_MIN (UINT64_C(5) << 20)
#define PART_BYTES_MAX (UINT64_C(1) << 30)

static bool is_local_folder(const char *path)
{
    struct stat status;
    return strcmp(path, "-") != 0 && stat(path, &status) == 0 && S_ISDIR(status.st_mode);
}

static enum errc destination_read(struct copy_plan *plan, struct error *e)
{
    if (plan->destination[0] == '\0') {
        return error_set(e, ERRC_INVALID, "the destination is empty");
    }
    if (object_url_has_scheme(plan->destination)) {
        const enum errc rc = object_url_parse(plan->destination, &plan->url, e);
        plan->kind = TO_STORE;
        plan->is_into_folder = object_key_is_folder(plan->url.key);
        if (rc == ERRC_OK && !object_key_is_safe_path(plan->url.key)) { /* each copy to "s3://BUCKET/." would replace the last */
            return error_set(e, ERRC_INVALID, "S3 takes '.', '..' and '//' literally: write '%.150s' without them", plan->destination);
        }
        return rc;
    }
    if (strncasecmp(plan->destination, "s3:", strlen("s3:")) == 0 || strstr(plan->destination, "://") != NULL) {
        return error_set(e, ERRC_INVALID, "'%.150s' looks like a URL: write s3://BUCKET/KEY, or ./PATH for a file", plan->destination);
    }
    plan->kind = local_path_is_stream(plan->destination) ? TO_STREAM : TO_DISK;
    plan->is_into_folder = object_key_is_folder(plan->destination) || is_local_folder(plan->destination);
    if (plan->kind == TO_STREAM && plan->options.is_move) {
        return error_set(e, ERRC_INVALID, "nothing can be moved to standard output, a pipe or a device: use 'cairn cp'");
    }
    if (plan->kind == TO_STREAM && plan->is_recursive) {
        return error_set(e, ERRC_INVALID, "with -r, the destination must be a folder");
    }
    return ERRC_OK;
}

static enum errc file_check(const struct copy_plan *plan, const char *source, struct error *e)
{
    const bool is_input = strcmp(source, "-") == 0;
    struct stat status;
    if (plan->kind != TO_STORE) {
        return error_set(e, ERRC_INVALID, "either the source or the destination must begin with s3://");
    }
    if (plan->options.uses_default_encryption) {
        return error_set(e, ERRC_INVALID, "--default-encryption applies only within the store: an upload always gets the default");
    }
    if (plan->options.is_move && (is_input || (lstat(source, &status) == 0 && !S_ISREG(status.st_mode) && !S_ISDIR(status.st_mode)))) {
        return error_set(e, ERRC_INVALID, "'%.150s' is a stream, a symbolic link or a special file: use 'cairn cp'", source);
    }
    if (is_input && plan->is_into_folder) {
        return error_set(e, ERRC_INVALID, "standard input has no name: give the whole key as s3://BUCKET/KEY");
    }
    if (is_local_folder(source) && !plan->is_recursive) {
        return error_set(e, ERRC_INVALID, "'%.150s' is a folder: add -r", source);
    }
    return ERRC_OK;
}

static enum errc nesting_check(const struct copy_plan *plan, struct object_url source, struct error *e)
{
    struct object_url destination = plan->url;
    object_url_make_folder(&source);
    object_url_make_folder(&destination);
    if (slice_starts(slice_str(destination.key), slice_str(source.key))) {
        return error_set(e, ERRC_INVALID, "a folder cannot be %s into itself", plan->options.is_move ? "moved" : "copied");
    }
    return ERRC_OK;
}

static enum errc same_bucket_check(const struct copy_plan *plan, const struct object_url *source, struct error *e)
{
    const struct copy_options *options = &plan->options;
    struct object_url target;
    if (options->is_move && (options->content_type != NULL || options->storage_class != NULL || options->uses_default_encryption)) {
        return error_set(e, ERRC_INVALID, "a move within a bucket only renames, and cannot change the type, class or encryption");
    }
    if (plan->is_recursive) {
        return nesting_check(plan, *source, e);
    }
    if (copy_plan_target(plan, source->key, &target, e) == ERRC_OK && strcmp(target.key, source->key) == 0 && options->version_id == NULL) {
        return error_set(e, ERRC_INVALID, "the source and the destination are the same object, '%.150s'", source->key);
    }
    return e->code;
}

static enum errc object_check(const struct copy_plan *plan, const char *source, struct error *e)
{
    struct object_url url;
    if (object_url_parse(source, &url, e) != ERRC_OK) {
        return e->code;
    }
    if (object_key_is_folder(url.key) && !plan->is_recursive) {
        return error_set(e, ERRC_INVALID, "'%.150s' is a folder: add -r", source);
    }
    return plan->kind == TO_STORE && strcmp(url.bucket, plan->url.bucket) == 0 ? same_bucket_check(plan, &url, e) : ERRC_OK;
}

static enum errc sources_check(const struct copy_plan *plan, struct error *e)
{
    if (plan->source_count > 1 && plan->is_recursive) {
        return error_set(e, ERRC_INVALID, "-r applies to the contents of one folder, so it takes only one source");
    }
    if (plan->source_count > 1 && !plan->is_into_folder) {
        return error_set(e, ERRC_INVALID, "with several sources, the destination must be a folder: end it with a slash");
    }
    json_t *names = json_object();
    enum errc rc = ERRC_OK;
    for (unsigned i = 0; i < plan->source_count && rc == ERRC_OK; i++) {
        const char *name = object_key_last_name(plan->sources[i]);
        rc = object_url_has_scheme(plan->sources[i]) ? object_check(plan, plan->sources[i], e) : file_check(plan, plan->sources[i], e);
        if (rc == ERRC_OK && json_object_get(names, name) != NULL) {
            rc = error_set(e, ERRC_INVALID, "two sources are named '%.100s', and one would overwrite the other", name);
        }
        (void)json_object_set_new_nocheck(names, name, json_true());
    }
    json_decref(names);
    return rc;
}

static enum errc sizes_read(const struct command_call *call, struct copy_options *options, struct error *e)
{
    const char *parallel = command_value(call, "--parallel"), *part_size = command_value(call, "--part-size");
    uint64_t workers = COPY_WORKERS_DEFAULT, bytes = COPY_PART_BYTES_DEFAULT;
    if (parallel != NULL && (!amount_text_read_count(parallel, &workers) || workers == 0 || workers > TASK_POOL_WORKERS_MAX)) {
        return error_set(e, ERRC_INVALID, "--parallel must be a number from 1 to %d", TASK_POOL_WORKERS_MAX);
    }
    if (part_size != NULL && (!amount_text_read_size(part_size, &bytes) || bytes < PART_BYTES_MIN || bytes > PART_BYTES_MAX)) {
        return error_set(e, ERRC_INVALID, "--part-size must be between 5MiB and 1GiB");
    }
    options->worker_count = (unsigned)workers;
    options->part_bytes = bytes;
    return ERRC_OK;
}

static enum errc options_read(const struct command_call *call, struct copy_plan *plan, struct error *e)
{
    struct copy_options *options = &plan->options;
    options->content_type = command_value(call, "--content-type");
    options->storage_class = command_value(call, "--storage-class");
    options->version_id = options->is_move ? NULL : command_value(call, "--version-id");
    options->keeps_existing = options->is_move && !command_has(call, "--overwrite");
    options->uses_default_encryption = command_has(call, "--default-encryption");
    options->shows_progress = isatty(STDERR_FILENO) && !call->json && !command_has(call, "--quiet") && plan->kind != TO_STREAM;
    if (plan->kind != TO_STORE && (options->content_type != NULL || options->storage_class != NULL || options->uses_default_encryption)) {
        return error_set(e, ERRC_INVALID, "--content-type, --storage-class and --default-encryption do not apply to downloads");
    }
    if (options->version_id != NULL && (!object_url_has_scheme(plan->sources[0]) || plan->is_recursive || plan->source_count > 1)) {
        return error_set(e, ERRC_INVALID, "--version-id applies only when the source is one object");
    }
    if (call->json && plan->kind == TO_STREAM) {
        return error_set(e, ERRC_INVALID, "--json cannot be used when the object goes to standard output, a pipe or a device");
    }
    return sizes_read(call, options, e);
}

enum errc copy_plan_read(const struct command_call *call, struct copy_plan *plan, struct error *e)
{
    *plan = (struct copy_plan){
        .sources = call->arguments,
        .source_count = call->argument_count - 1,
        .is_recursive = command_has(call, "--recursive"),
        .destination = call->arguments[call->argument_count - 1],
        .options.is_move = command_is(call, "mv"),
    };
    if (destination_read(plan, e) != ERRC_OK || options_read(call, plan, e) != ERRC_OK || sources_check(plan, e) != ERRC_OK) {
        return e->code;
    }
    if (plan->is_recursive && !object_url_has_scheme(plan->sources[0])) {
        plan->is_recursive = is_local_folder(plan->sources[0]);
        plan->options.local_root = plan->is_recursive ? plan->sources[0] : NULL;
    }
    return ERRC_OK;
}

enum errc copy_plan_target(const struct copy_plan *plan, const char *source_path, struct object_url *ret, struct error *e)
{
    *ret = plan->url;
    return plan->is_into_folder ? object_url_append(ret, object_key_last_name(source_path), e) : ERRC_OK;
}
