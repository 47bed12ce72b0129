/* `cairn export`. README.md lists its steps, and what a crash at each leaves. */
#include "common/base/mem.h"
#include "common/base/wording.h"
#include "server/datadir/data_dir.h"
#include "server/datadir/unfinished_format.h"
#include "server/export/export_source.h"
#include "server/export/export_walk.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/terminal.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct export_run {
    const struct command_call *call;
    struct export_dirs dirs;
    struct credentials credentials;
    struct export_folder folder;
    char *scratch; /* NULL until it exists */
    struct stopped_store store;
    struct export_source source;
    struct export_tally tally;
};

static const char *scratch_parent(const struct command_call *call)
{
    const char *given = command_value(call, "--scratch");
    return given != NULL ? given : "/var/tmp";
}

/* The metadata has the store's keys in encrypted form, which the output must not have. */
static enum errc scratch_check_apart(const struct export_run *run, const char *parent, struct error *e)
{
    char *target = data_dir_path_resolve(run->folder.path);
    const size_t len = strlen(target);
    if (strncmp(parent, target, len) == 0 && (parent[len] == '/' || parent[len] == '\0')) {
        (void)error_set(e, ERRC_INVALID, "--scratch is inside the export: choose another place");
    }
    mem_free(target);
    return e->code;
}

/* Its name follows from the target, which is locked, so a run removes what an interrupted one has left. */
static enum errc scratch_create(struct export_run *run, struct error *e)
{
    struct stat target, found;
    if (fstat(run->folder.fd, &target) != 0) {
        return error_set_sys(e, errno, "cannot read '%s'", run->folder.path);
    }
    char *parent = data_dir_path_resolve(scratch_parent(run->call));
    char *path = mem_format("%s/cairn-export-%llx-%llx", parent, (unsigned long long)target.st_dev, (unsigned long long)target.st_ino);
    const bool is_left_over = lstat(path, &found) == 0 && S_ISDIR(found.st_mode) && found.st_uid == geteuid();
    if (scratch_check_apart(run, parent, e) == ERRC_OK && (!is_left_over || folder_tree_remove(path, e) == ERRC_OK) &&
        mkdir(path, 0700) != 0) {
        (void)error_set_sys(e, errno, "cannot create '%s' (see --scratch)", path);
    }
    mem_free(parent);
    if (e->code != ERRC_OK) {
        mem_free(path);
        return e->code;
    }
    run->scratch = path;
    (void)printf("Replaying the metadata in '%s'. If you interrupt this, run it again or delete that folder.\n", path);
    return ERRC_OK;
}

static enum errc store_load(struct export_run *run, struct error *e)
{
    if (stopped_store_open(&run->store, &run->dirs, &run->credentials, run->scratch, e) != ERRC_OK ||
        export_source_load(&run->source, run->call, &run->store, run->scratch, e) != ERRC_OK) {
        return e->code == ERRC_NO_SPACE ? error_wrap(e, "give a --scratch with more room") : e->code;
    }
    return stopped_store_serve(&run->store, run->source.session.machine, e);
}

static enum errc selection_read(struct export_run *run, struct export_selection *ret, struct error *e)
{
    const char *only = command_value(run->call, "--only");
    *ret = (struct export_selection){ .has_versions = command_has(run->call, "--versions") };
    if (only == NULL) {
        ret->expected_count = ret->has_versions ? 0 : restore_session_objects(&run->source.session);
        return ERRC_OK;
    }
    const size_t len = strcspn(only, "/");
    ret->bucket = slice_of(only, len);
    ret->prefix = slice_str(only[len] == '/' ? only + len + 1 : "");
    META_CALL(call);
    if (len > 0 && meta_call_bucket(&run->store.context, &call, ret->bucket, e) != ERRC_OK) {
        return e->code;
    }
    return call.op.buckets.count > 0 ? ERRC_OK : error_set(e, ERRC_NOT_FOUND, "the store has no bucket '%.*s'", (int)len, only);
}

static json_t *source_json(const struct export_run *run, const struct export_selection *selection)
{
    const struct backup_point *point = &run->source.sources.loaded->point;
    char cluster[ID_HEX_BYTES];
    id_hex(run->dirs.cluster.bytes, cluster);
    return json_pack("{s:s,s:I,s:I,s:o,s:o,s:b}", "cluster_id", cluster, "term", (json_int_t)point->term, "log_entry",
                     (json_int_t)point->index, "bucket", terminal_json_string(selection->bucket), "prefix",
                     terminal_json_string(selection->prefix), "versions", selection->has_versions);
}

static enum errc outcome_report(struct export_run *run, struct error *e)
{
    const struct export_tally *tally = &run->tally;
    char bytes[FORMAT_AMOUNT_BYTES];
    json_auto_t *outcome = json_pack("{s:s,s:I,s:I,s:I}", "state", tally->unreadable_count == 0 ? "complete" : "incomplete", "objects",
                                     (json_int_t)tally->exported_count, "bytes", (json_int_t)tally->exported_bytes, "unreadable",
                                     (json_int_t)tally->unreadable_count);
    if (export_folder_finish(&run->folder, outcome, e) != ERRC_OK) {
        return e->code;
    }
    (void)printf("Exported %s (%s) to '%s'.\n", COUNT_OF(tally->exported_count, "object"),
                 format_bytes((long long)tally->exported_bytes, bytes), run->folder.path);
    if (tally->present_count > 0) {
        (void)printf("An earlier run had written %llu of them.\n", (unsigned long long)tally->present_count);
    }
    if (tally->renamed_count > 0) {
        (void)printf("The folder 'renamed' has %s whose key cannot be a path. The manifest gives each key.\n",
                     COUNT_OF(tally->renamed_count, "file"));
    }
    if (tally->unreadable_count > 0) {
        return error_set(e, ERRC_UNAVAILABLE, "the export is incomplete: %s/unreadable.jsonl lists %s", run->folder.path,
                         COUNT_OF(tally->unreadable_count, "problem"));
    }
    return ERRC_OK;
}

static enum errc objects_export(struct export_run *run, struct error *e)
{
    struct export_selection selection;
    if (scratch_create(run, e) != ERRC_OK || store_load(run, e) != ERRC_OK || selection_read(run, &selection, e) != ERRC_OK) {
        return e->code;
    }
    json_auto_t *source = source_json(run, &selection);
    if (export_folder_begin(&run->folder, source, e) == ERRC_OK &&
        export_walk_run(&run->store, &run->folder, &selection, &run->tally, e) == ERRC_OK) {
        (void)outcome_report(run, e);
    }
    return e->code == ERRC_NO_SPACE ? error_wrap(e, "make room, and run the same command to resume") : e->code;
}

static enum errc export_steps(struct export_run *run, struct error *e)
{
    const struct command_call *call = run->call;
    const struct key_files files = { .master_key = command_value(call, "--master-key-file"),
                                     .recovery = command_value(call, "--recovery-file") };
    if (export_dirs_open(call->arguments, call->argument_count, &run->dirs, e) != ERRC_OK ||
        export_dirs_check_outside(&run->dirs, command_value(call, "--to"), e) != ERRC_OK ||
        export_dirs_check_outside(&run->dirs, scratch_parent(call), e) != ERRC_OK ||
        export_dirs_credentials(&run->dirs, &files, &run->credentials, e) != ERRC_OK) {
        return e->code;
    }
    if (export_folder_open(&run->folder, command_value(call, "--to"), e) == ERRC_OK) {
        (void)objects_export(run, e);
    }
    stopped_store_close(&run->store);
    export_source_close(&run->source);
    if (run->scratch != NULL && folder_tree_remove(run->scratch, NULL) != ERRC_OK) {
        (void)fprintf(stderr, "cairn: warning: '%s' could not be removed. It holds the store's metadata.\n", run->scratch);
    }
    export_folder_close(&run->folder);
    return e->code;
}

int export_command(const struct command_call *call)
{
    struct export_run *run = mem_zalloc(sizeof(*run));
    struct error e = ERROR_INIT;
    restore_process_prepare();
    (void)signal(SIGXFSZ, SIG_IGN);
    run->call = call;
    const enum errc rc = export_steps(run, &e);
    export_dirs_close(&run->dirs);
    mem_wipe(&run->credentials, sizeof(run->credentials));
    mem_free(run->scratch);
    mem_free(run);
    if (rc == ERRC_OK) {
        return 0;
    }
    (void)fprintf(stderr, "cairn: %s\n", e.text);
    return rc == ERRC_INVALID ? EXIT_USAGE : EXIT_FAILED;
}
