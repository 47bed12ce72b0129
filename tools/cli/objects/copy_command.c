/* `cairn cp` and `cairn cat` */
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/objects/dialog.h"
#include "tools/cli/objects/file_download.h"
#include "tools/cli/objects/file_upload.h"
#include "tools/cli/objects/interrupt.h"
#include "tools/cli/objects/local_file.h"
#include "tools/cli/objects/tree_copy.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#define WORKERS_DEFAULT    8
#define PART_BYTES_DEFAULT (UINT64_C(16) << 20)
#define PART_BYTES_MIN     (UINT64_C(5) << 20)
#define PART_BYTES_MAX     (UINT64_C(1) << 30)

enum destination_kind { TO_STORE, TO_DISK, TO_STREAM };

struct copy {
    char **sources;
    unsigned source_count;
    bool is_recursive;
    const char *destination;
    enum destination_kind kind;
    bool is_into_folder;
    struct object_url url; /* TO_STORE */
    int root_fd;           /* TO_DISK: the folder, once it is open */
    struct copy_options options;
    struct copy_batch batch;
};

/* ---- the command line ---- */

static bool is_local_folder(const char *path)
{
    struct stat status;
    return strcmp(path, "-") != 0 && stat(path, &status) == 0 && S_ISDIR(status.st_mode);
}

static enum errc destination_read(struct copy *copy, struct error *e)
{
    if (copy->destination[0] == '\0') {
        return error_set(e, ERRC_INVALID, "the destination is empty");
    }
    if (object_url_has_scheme(copy->destination)) {
        const enum errc rc = object_url_parse(copy->destination, &copy->url, e);
        copy->kind = TO_STORE;
        copy->is_into_folder = object_key_is_folder(copy->url.key);
        if (rc == ERRC_OK && !object_key_is_safe_path(copy->url.key)) { /* each copy to "s3://BUCKET/." would replace the last */
            return error_set(e, ERRC_INVALID, "S3 takes '.', '..' and '//' literally: write '%.150s' without them", copy->destination);
        }
        return rc;
    }
    if (strncasecmp(copy->destination, "s3:", strlen("s3:")) == 0 || strstr(copy->destination, "://") != NULL) {
        return error_set(e, ERRC_INVALID, "'%.150s' looks like a URL: write s3://BUCKET/KEY, or ./PATH for a file", copy->destination);
    }
    copy->kind = local_path_is_stream(copy->destination) ? TO_STREAM : TO_DISK;
    copy->is_into_folder = object_key_is_folder(copy->destination) || is_local_folder(copy->destination);
    if (copy->kind == TO_STREAM && copy->is_recursive) {
        return error_set(e, ERRC_INVALID, "with -r, the destination must be a folder");
    }
    return ERRC_OK;
}

static enum errc source_check(const struct copy *copy, const char *source, struct error *e)
{
    const bool is_object = object_url_has_scheme(source);
    if (is_object && copy->kind == TO_STORE) {
        return error_set(e, ERRC_INVALID, "one side must be local; 'cairn batch copy' copies within the store");
    }
    if (!is_object && copy->kind != TO_STORE) {
        return error_set(e, ERRC_INVALID, "either the source or the destination must begin with s3://");
    }
    if (strcmp(source, "-") == 0 && copy->is_into_folder) {
        return error_set(e, ERRC_INVALID, "standard input has no name: give the whole key as s3://BUCKET/KEY");
    }
    struct object_url url;
    if (is_object && object_url_parse(source, &url, e) != ERRC_OK) {
        return e->code;
    }
    const bool is_folder = is_object ? object_key_is_folder(url.key) : is_local_folder(source);
    if (is_folder && !copy->is_recursive) {
        return error_set(e, ERRC_INVALID, "'%.150s' is a folder: add -r to copy its contents", source);
    }
    return ERRC_OK;
}

static enum errc sources_check(const struct copy *copy, struct error *e)
{
    if (copy->source_count > 1 && copy->is_recursive) {
        return error_set(e, ERRC_INVALID, "-r copies the contents of one folder, so it takes only one source");
    }
    if (copy->source_count > 1 && !copy->is_into_folder) {
        return error_set(e, ERRC_INVALID, "with several sources, the destination must be a folder: end it with a slash");
    }
    json_t *names = json_object();
    enum errc rc = ERRC_OK;
    for (unsigned i = 0; i < copy->source_count && rc == ERRC_OK; i++) {
        const char *name = object_key_last_name(copy->sources[i]);
        rc = source_check(copy, copy->sources[i], e);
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
    uint64_t workers = WORKERS_DEFAULT, bytes = PART_BYTES_DEFAULT;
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

static enum errc options_read(const struct command_call *call, struct copy *copy, struct error *e)
{
    struct copy_options *options = &copy->options;
    options->content_type = command_value(call, "--content-type");
    options->storage_class = command_value(call, "--storage-class");
    options->version_id = command_value(call, "--version-id");
    options->shows_progress = isatty(STDERR_FILENO) && !call->json && !command_has(call, "--quiet") && copy->kind != TO_STREAM;
    if (copy->kind != TO_STORE && (options->content_type != NULL || options->storage_class != NULL)) {
        return error_set(e, ERRC_INVALID, "--content-type and --storage-class apply only to uploads");
    }
    if (options->version_id != NULL && (copy->kind == TO_STORE || copy->is_recursive || copy->source_count > 1)) {
        return error_set(e, ERRC_INVALID, "--version-id applies only to the download of one object");
    }
    if (call->json && copy->kind == TO_STREAM) {
        return error_set(e, ERRC_INVALID, "--json cannot be used when the object goes to standard output, a pipe or a device");
    }
    return sizes_read(call, options, e);
}

/* ---- copying ---- */

static enum errc file_start(struct copy *copy, const char *path, struct error *e)
{
    struct object_url url = copy->url;
    if (copy->is_into_folder && object_url_append(&url, object_key_last_name(path), e) != ERRC_OK) {
        return e->code;
    }
    const bool is_input = strcmp(path, "-") == 0;
    const int fd = is_input ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return error_set_sys(e, errno, "cannot open it");
    }
    file_upload_start(&copy->batch, fd, is_input ? "standard input" : path, &url);
    return ERRC_OK;
}

static enum errc object_start(struct copy *copy, const char *source, struct error *e)
{
    struct object_url url;
    if (object_url_parse(source, &url, e) != ERRC_OK) {
        return e->code;
    }
    if (copy->is_into_folder && copy->root_fd < 0 && local_folder_open(copy->destination, &copy->root_fd, e) != ERRC_OK) {
        return e->code;
    }
    const char *path = copy->is_into_folder ? object_key_last_name(url.key) : copy->destination;
    file_download_start(&copy->batch, &(struct download_order){ .url = &url, .root_fd = copy->root_fd, .path = path });
    return ERRC_OK;
}

static void files_measure(struct copy *copy)
{
    for (unsigned i = 0; i < copy->source_count; i++) {
        struct stat status;
        if (stat(copy->sources[i], &status) == 0) {
            copy->batch.expected_bytes += (uint64_t)status.st_size;
        }
    }
}

static enum errc tree_start(struct copy *copy, struct error *e)
{
    struct object_url folder;
    if (object_url_parse(copy->kind == TO_STORE ? copy->destination : copy->sources[0], &folder, e) != ERRC_OK) {
        return e->code;
    }
    object_url_make_folder(&folder);
    if (copy->kind == TO_STORE) {
        return tree_copy_upload(&copy->batch, copy->sources[0], &folder, e);
    }
    return tree_copy_download(&copy->batch, &folder, copy->destination, &copy->root_fd, e);
}

static enum errc sources_start(struct copy *copy, struct error *e)
{
    if (copy->is_recursive && (copy->kind != TO_STORE || is_local_folder(copy->sources[0]))) {
        return tree_start(copy, e);
    }
    if (copy->kind == TO_STORE) {
        files_measure(copy);
    }
    for (unsigned i = 0; i < copy->source_count && copy_batch_check(&copy->batch, e) == ERRC_OK; i++) {
        struct error problem = ERROR_INIT;
        const char *source = copy->sources[i];
        const enum errc rc = copy->kind == TO_STORE ? file_start(copy, source, &problem) : object_start(copy, source, &problem);
        if (rc != ERRC_OK) {
            copy_batch_fail(&copy->batch, source, &problem);
        }
    }
    return e->code;
}

static enum errc copy_run(struct copy *copy, struct s3_session *session, struct error *e)
{
    if (copy->kind != TO_STREAM) { /* a stream leaves nothing to clean up, and a write to it may block for ever */
        interrupt_catch();
    }
    copy->root_fd = -1;
    copy_batch_begin(&copy->batch, session, &copy->options);
    const enum errc rc = sources_start(copy, e);
    copy_batch_wait(&copy->batch);
    if (copy->root_fd >= 0) {
        (void)close(copy->root_fd);
    }
    if (rc != ERRC_OK || interrupt_check(e) != ERRC_OK) {
        return e->code;
    }
    const uint64_t failed = copy->batch.failed_count;
    return failed == 0 ? ERRC_OK : error_set(e, ERRC_IO, "%" PRIu64 " file%s could not be copied", failed, dialog_plural(failed));
}

static void format_totals(const json_t *json)
{
    char amount[FORMAT_AMOUNT_BYTES];
    const long long copied = format_number(json, "copied"), unverified = format_number(json, "unverified");
    (void)printf("Copied %lld file%s, %s.\n", copied, dialog_plural((uint64_t)copied), format_bytes(format_number(json, "bytes"), amount));
    if (unverified > 0) {
        (void)printf("%lld of them had no stored checksum, so only the size was checked.\n", unverified);
    }
}

static json_t *totals_json(const struct copy_batch *batch)
{
    return json_pack("{s:I,s:I,s:I,s:I,s:I}", "copied", (json_int_t)batch->copied_count, "bytes", (json_int_t)batch->copied_bytes, "failed",
                     (json_int_t)batch->failed_count, "skipped", (json_int_t)batch->skipped_count, "unverified",
                     (json_int_t)batch->unverified_count);
}

static enum errc cp_run(const struct command_call *call, struct s3_session *session, struct error *e)
{
    struct copy copy = {
        .sources = call->arguments,
        .source_count = call->argument_count - 1,
        .is_recursive = command_has(call, "--recursive"),
        .destination = call->arguments[call->argument_count - 1],
    };
    if (destination_read(&copy, e) != ERRC_OK || sources_check(&copy, e) != ERRC_OK || options_read(call, &copy, e) != ERRC_OK) {
        return e->code;
    }
    const enum errc rc = copy_run(&copy, session, e);
    const bool is_silent = copy.kind == TO_STREAM || command_has(call, "--quiet") || (rc != ERRC_OK && copy.batch.copied_count == 0);
    if (call->json || !is_silent) {
        (void)admin_answer_print(call, totals_json(&copy.batch), format_totals);
    }
    return rc;
}

static enum errc cat_run(const struct command_call *call, struct s3_session *session, struct error *e)
{
    const struct copy_options options = { WORKERS_DEFAULT, PART_BYTES_DEFAULT, .version_id = command_value(call, "--version-id") };
    for (unsigned i = 0; i < call->argument_count; i++) { /* one batch each, so that their bytes cannot mix */
        struct object_url url;
        struct copy copy = { .sources = &call->arguments[i], .source_count = 1, .destination = "-", .kind = TO_STREAM, .options = options };
        if (object_url_parse_object(call->arguments[i], &url, e) != ERRC_OK || copy_run(&copy, session, e) != ERRC_OK) {
            return e->code;
        }
    }
    return ERRC_OK;
}

int cp_command(const struct command_call *call)
{
    return s3_session_command(call, cp_run);
}

int cat_command(const struct command_call *call)
{
    return s3_session_command(call, cat_run);
}
