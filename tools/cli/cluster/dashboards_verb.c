/* `cairn support dashboards` */
#include "common/base/mem.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/cluster/monitoring_files.h"
#include "tools/cli/terminal.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define DEFAULT_FOLDER "cairn-monitoring"

/* Under another name first: Grafana and Prometheus may read it at any moment. */
static enum errc file_write(const char *path, const struct monitoring_file *file, struct error *e)
{
    char *fresh = mem_format("%s.%ld.new", path, (long)getpid());
    FILE *out = fopen(fresh, "wxe");
    bool done = out != NULL && fwrite(file->data, 1, file->bytes, out) == file->bytes;
    done = out != NULL && fclose(out) == 0 && done && rename(fresh, path) == 0;
    enum errc rc =
        done ? ERRC_OK : error_set(e, ERRC_IO, "cannot write '%s': %s; choose another directory with --output", path, strerror(errno));
    if (!done && out != NULL) {
        (void)unlink(fresh); /* the error that counts is noted */
    }
    mem_free(fresh);
    return rc;
}

static enum errc files_write(const char *folder, json_t *paths, struct error *e)
{
    enum errc rc = ERRC_OK;
    if (mkdir(folder, 0777) != 0 && errno != EEXIST) {
        return error_set(e, ERRC_IO, "cannot create '%s': %s; choose another directory with --output", folder, strerror(errno));
    }
    for (const struct monitoring_file *file = monitoring_files; rc == ERRC_OK && file->name != NULL; file++) {
        char *path = mem_format("%s/%s", folder, file->name);
        rc = file_write(path, file, e);
        (void)json_array_append_new(paths, json_string(path));
        mem_free(path);
    }
    return rc;
}

static void written_print(const char *folder)
{
    for (const struct monitoring_file *file = monitoring_files; file->name != NULL; file++) {
        (void)printf("%s/%s\n", folder, file->name);
    }
    (void)fflush(stdout);
    (void)fprintf(stderr, "\nAdd the contents of cairn-prometheus.example.yml to your Prometheus configuration, and import the *.json "
                          "files into Grafana.\nSee docs/guides/monitor.md.\n");
}

int support_dashboards_command(const struct command_call *call)
{
    const char *folder = command_has(call, "--output") ? command_value(call, "--output") : DEFAULT_FOLDER;
    struct error e = ERROR_INIT;
    json_t *json = json_pack("{s:[]}", "files");
    enum errc rc = files_write(folder, json_object_get(json, "files"), &e);
    if (rc != ERRC_OK) {
        (void)fprintf(stderr, "cairn: %s\n", e.text);
    } else if (call->json) {
        terminal_json_print(json, stdout, JSON_COMPACT);
        (void)putchar('\n');
    } else {
        written_print(folder);
    }
    json_decref(json);
    return rc == ERRC_OK ? 0 : EXIT_FAILED;
}
