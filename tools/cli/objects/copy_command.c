/* `cairn cp`, `cairn mv` and `cairn cat` */
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/objects/copy_plan.h"
#include "tools/cli/objects/dialog.h"
#include "tools/cli/objects/file_download.h"
#include "tools/cli/objects/file_upload.h"
#include "tools/cli/objects/interrupt.h"
#include "tools/cli/objects/local_file.h"
#include "tools/cli/objects/store_copy.h"
#include "tools/cli/objects/tree_copy.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

struct copy {
    struct copy_plan plan;
    int root_fd; /* TO_DISK: the folder, once it is open */
    struct copy_batch batch;
    bool has_seen_all; /* every source was started or reported */
};

static enum errc file_start(struct copy *copy, const char *path, struct error *e)
{
    struct object_url url;
    if (copy_plan_target(&copy->plan, path, &url, e) != ERRC_OK) {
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

static enum errc download_start(struct copy *copy, const struct object_url *url, struct error *e)
{
    const struct copy_plan *plan = &copy->plan;
    if (plan->is_into_folder && copy->root_fd < 0 && local_folder_open(plan->destination, &copy->root_fd, e) != ERRC_OK) {
        return e->code;
    }
    const char *path = plan->is_into_folder ? object_key_last_name(url->key) : plan->destination;
    file_download_start(&copy->batch, &(struct download_order){ .url = url, .root_fd = copy->root_fd, .path = path });
    return ERRC_OK;
}

static enum errc object_start(struct copy *copy, const char *source, struct error *e)
{
    struct object_url url, target;
    if (object_url_parse(source, &url, e) != ERRC_OK) {
        return e->code;
    }
    if (copy->plan.kind != TO_STORE) {
        return download_start(copy, &url, e);
    }
    if (copy_plan_target(&copy->plan, url.key, &target, e) == ERRC_OK) {
        store_copy_start(&copy->batch, &(struct store_copy_order){ .source = &url, .destination = &target });
    }
    return e->code;
}

static void files_measure(struct copy *copy)
{
    for (unsigned i = 0; i < copy->plan.source_count; i++) {
        struct stat status;
        if (stat(copy->plan.sources[i], &status) == 0) {
            copy->batch.expected_bytes += (uint64_t)status.st_size;
        }
    }
}

static enum errc tree_start(struct copy *copy, struct error *e)
{
    const struct copy_plan *plan = &copy->plan;
    struct object_url source, destination = plan->url;
    object_url_make_folder(&destination);
    if (!object_url_has_scheme(plan->sources[0])) {
        return tree_copy_upload(&copy->batch, plan->sources[0], &destination, e);
    }
    if (object_url_parse(plan->sources[0], &source, e) != ERRC_OK) {
        return e->code;
    }
    object_url_make_folder(&source);
    if (plan->kind == TO_STORE) {
        return tree_copy_within(&copy->batch, &source, &destination, e);
    }
    return tree_copy_download(&copy->batch, &source, plan->destination, &copy->root_fd, e);
}

static enum errc sources_start(struct copy *copy, struct error *e)
{
    if (copy->plan.is_recursive) {
        return tree_start(copy, e);
    }
    if (copy->plan.kind == TO_STORE) {
        files_measure(copy);
    }
    for (unsigned i = 0; i < copy->plan.source_count && copy_batch_walk_check(&copy->batch, e) == ERRC_OK; i++) {
        struct error problem = ERROR_INIT;
        const char *source = copy->plan.sources[i];
        const enum errc rc = object_url_has_scheme(source) ? object_start(copy, source, &problem) : file_start(copy, source, &problem);
        if (rc != ERRC_OK) {
            copy_batch_fail(&copy->batch, source, &problem);
        }
    }
    return e->code;
}

static enum errc copy_run(struct copy *copy, struct s3_session *session, struct error *e)
{
    if (copy->plan.kind != TO_STREAM) { /* a stream leaves nothing to clean up, and a write to it may block for ever */
        interrupt_catch();
    }
    copy->root_fd = -1;
    copy_batch_begin(&copy->batch, session, &copy->plan.options);
    copy->has_seen_all = sources_start(copy, e) == ERRC_OK;
    copy_batch_wait(&copy->batch);
    if (copy->root_fd >= 0) {
        (void)close(copy->root_fd);
    }
    if (!copy->has_seen_all || interrupt_check(e) != ERRC_OK) {
        return e->code;
    }
    const uint64_t failed = copy->batch.failed_count;
    const char *done = copy->plan.options.is_move ? "moved" : "copied";
    return failed == 0 ? ERRC_OK : error_set(e, ERRC_IO, "%" PRIu64 " file%s could not be %s", failed, dialog_plural(failed), done);
}

static void format_totals(const json_t *json)
{
    char amount[FORMAT_AMOUNT_BYTES];
    const bool is_move = json_object_get(json, "moved") != NULL;
    const long long count = format_number(json, is_move ? "moved" : "copied"), unverified = format_number(json, "unverified");
    (void)printf("%s %lld file%s, %s.\n", is_move ? "Moved" : "Copied", count, dialog_plural((uint64_t)count),
                 format_bytes(format_number(json, "bytes"), amount));
    if (unverified > 0) {
        (void)printf("%lld of them had no stored checksum, so only the size was checked.\n", unverified);
    }
}

static json_t *totals_json(const struct copy *copy)
{
    const struct copy_batch *batch = &copy->batch;
    const json_int_t count = (json_int_t)batch->copied_count, bytes = (json_int_t)batch->copied_bytes;
    const json_int_t failed = (json_int_t)batch->failed_count, unverified = (json_int_t)batch->unverified_count;
    if (!batch->options.is_move) {
        return json_pack("{s:I,s:I,s:I,s:I,s:I}", "copied", count, "bytes", bytes, "failed", failed, "skipped",
                         (json_int_t)batch->skipped_count, "unverified", unverified);
    }
    const bool is_complete = copy->has_seen_all && json_array_size(batch->not_moved) == batch->failed_count;
    return json_pack("{s:I,s:I,s:I,s:I,s:O,s:b}", "moved", count, "bytes", bytes, "failed", failed, "unverified", unverified, "not_moved",
                     batch->not_moved, "not_moved_truncated", !is_complete);
}

static enum errc cp_run(const struct command_call *call, struct s3_session *session, struct error *e)
{
    struct copy copy = { .root_fd = -1 };
    if (copy_plan_read(call, &copy.plan, e) != ERRC_OK) {
        return e->code;
    }
    const enum errc rc = copy_run(&copy, session, e);
    const struct copy_batch *batch = &copy.batch;
    const bool is_silent = copy.plan.kind == TO_STREAM || command_has(call, "--quiet") || (rc != ERRC_OK && batch->copied_count == 0);
    if (call->json || !is_silent) {
        (void)admin_answer_print(call, totals_json(&copy), format_totals);
    }
    if (batch->options.is_move && !copy.has_seen_all && batch->copied_count + batch->failed_count > 0) {
        dialog_say("%s: the rest was not moved either, and is not listed here; run the command again to continue", copy.plan.sources[0]);
    }
    copy_batch_done(&copy.batch);
    return rc;
}

static enum errc cat_run(const struct command_call *call, struct s3_session *session, struct error *e)
{
    const struct copy_options options = { .worker_count = COPY_WORKERS_DEFAULT,
                                          .part_bytes = COPY_PART_BYTES_DEFAULT,
                                          .version_id = command_value(call, "--version-id") };
    for (unsigned i = 0; i < call->argument_count && e->code == ERRC_OK; i++) { /* one batch each, so that their bytes cannot mix */
        struct object_url url;
        struct copy copy = {
            .plan = { .sources = &call->arguments[i], .source_count = 1, .destination = "-", .kind = TO_STREAM, .options = options }
        };
        if (object_url_parse_object(call->arguments[i], &url, e) == ERRC_OK) {
            (void)copy_run(&copy, session, e);
            copy_batch_done(&copy.batch);
        }
    }
    return e->code;
}

int cp_command(const struct command_call *call)
{
    return s3_session_command(call, cp_run);
}

int cat_command(const struct command_call *call)
{
    return s3_session_command(call, cat_run);
}
