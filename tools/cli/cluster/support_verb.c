/*
 * `cairn support bundle`: one tar.gz with what somebody needs who is to help: it asks every address of --admin, writes the
 * answers into a folder of its own and has tar(1) pack them. No file of the server is read, so no key can come along;
 * that the secret key of this very command is in no answer is made sure of as well.
 */
#include "common/base/codec.h"
#include "common/base/mem.h"
#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/terminal.h"

#include <errno.h>
#include <ftw.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define NAME_BYTES 128
#define FOLDER "cairn-support"

extern char **environ;

/* Of each address. `voters`: a gateway has no such path, and it is no fault. */
static const struct {
    const char *target, *file;
    bool voters;
} questions[] = {
    { "/admin/v1/config", "config.json", false },
    { "/metrics", "metrics.txt", false },
    { "/admin/v1/log", "log.txt", false },
    { "/admin/v1/status", "status.json", true },
    { "/admin/v1/durability", "durability.json", true },
    { "/admin/v1/disks", "disks.json", true },
    { "/admin/v1/topology", "topology.json", true },
    { "/admin/v1/nodes", "nodes.json", true },
    { "/admin/v1/machines", "machines.json", true },
    { "/metrics/voter", "voter-metrics.txt", true },
    { "/admin/v1/fsck", "fsck.json", true },
    { "/admin/v1/classes", "classes.json", true },
};
#define QUESTION_COUNT (sizeof(questions) / sizeof(questions[0]))

struct bundle {
    const struct command_call *call;
    char *base;            /* temporary, 0700 */
    FILE *notes;           /* what could not be had */
    unsigned answered;     /* addresses */
};

/* Blanks the secret key wherever it stands. */
static void secret_blank(const struct command_call *call, struct enc *text)
{
    size_t len = strlen(call->connection.secret_key);
    uint8_t *at = text->data;
    while (len > 0 && text->len > 0 && (at = memmem(at, text->len - (size_t)(at - text->data), call->connection.secret_key, len)) != NULL) {
        memset(at, '*', len);
        at += len;
    }
}

/* Findings whose text names an object. */
static void objects_blank(json_t *json)
{
    size_t index;
    json_t *finding;
    json_array_foreach(json_object_get(json, "findings"), index, finding) {
        const char *kind = json_string_value(json_object_get(finding, "kind"));
        if (kind != NULL && strcmp(kind, "object_unreadable") == 0) {
            (void)json_object_set_new(finding, "text", json_string("(left out)"));
        }
    }
}

/* All but the series of access keys. */
static void metrics_write(FILE *file, struct slice text)
{
    static const char of_key[] = "{scope=\"key\"";
    while (text.len > 0) {
        const uint8_t *end = memchr(text.data, '\n', text.len);
        size_t len = end != NULL ? (size_t)(end - text.data) + 1 : text.len;
        if (memmem(text.data, len, of_key, strlen(of_key)) == NULL) {
            (void)fwrite(text.data, 1, len, file);
        }
        text = slice_skip(text, len);
    }
}

/* JSON is written with line breaks, a log as the lines that it is. */
static void answer_write(FILE *file, const char *name, const struct enc *answer)
{
    json_t *json = strstr(name, ".json") != NULL || strcmp(name, "log.txt") == 0
                       ? json_loadb((const char *)answer->data, answer->len, 0, NULL) : NULL;
    const char *log = strcmp(name, "log.txt") == 0 ? json_string_value(json_object_get(json, "log")) : NULL;
    if (log != NULL) {
        (void)fputs(log, file);
    } else if (json != NULL) {
        objects_blank(json);
        terminal_json_print(json, file, JSON_INDENT(2) | JSON_PRESERVE_ORDER);
        (void)fputc('\n', file);
    } else if (strcmp(name, "metrics.txt") == 0) {
        metrics_write(file, enc_slice(answer));
    } else {
        (void)fwrite(answer->data, 1, answer->len, file);
    }
    json_decref(json);
}

static enum errc file_write(const char *path, const char *name, const struct enc *answer, struct error *e)
{
    FILE *file = fopen(path, "wxe");
    if (file == NULL) {
        return error_set(e, ERRC_IO, "cannot write '%s': %s", path, strerror(errno));
    }
    answer_write(file, name, answer);
    bool failed = ferror(file) != 0;
    failed = fclose(file) != 0 || failed;
    return failed ? error_set(e, ERRC_IO, "cannot write '%s': %s", path, strerror(errno)) : ERRC_OK;
}

static enum errc answer_fetch(const struct connection *one, const char *target, struct enc *answer, struct error *e)
{
    if (strcmp(target, "/admin/v1/topology") != 0) {
        return admin_fetch(one, target, answer, e);
    }
    json_t *joined = NULL;
    const enum errc rc = admin_pages_join(one, "/admin/v1/topology?paged=true", &joined, e);
    if (rc == ERRC_OK) {
        const size_t len = json_dumpb(joined, NULL, 0, JSON_COMPACT);
        (void)json_dumpb(joined, (char *)enc_reserve(answer, len), len, JSON_COMPACT);
        json_decref(joined);
    }
    return rc;
}

/* One address: its folder, a file for each answer, a note for each that failed. */
static enum errc address_ask(struct bundle *bundle, const struct connection *one, struct error *e)
{
    char name[NAME_BYTES];
    (void)snprintf(name, sizeof(name), "%s", strstr(one->admins[0], "://") + 3);
    for (char *c = name; *c != '\0'; c++) {
        *c = strchr("/:[]", *c) != NULL ? '_' : *c;
    }
    char *folder = mem_format("%s/" FOLDER "/%s", bundle->base, name);
    enum errc rc =
        mkdir(folder, 0700) == 0 || errno == EEXIST ? ERRC_OK : error_set(e, ERRC_IO, "cannot create '%s': %s", folder, strerror(errno));
    unsigned had = 0;
    for (size_t i = 0; i < QUESTION_COUNT && rc == ERRC_OK; i++) {
        struct enc answer = ENC_INIT;
        struct error failed = ERROR_INIT;
        if (answer_fetch(one, questions[i].target, &answer, &failed) == ERRC_OK) {
            char *path = mem_format("%s/%s", folder, questions[i].file);
            secret_blank(bundle->call, &answer);
            rc = file_write(path, questions[i].file, &answer, e);
            mem_free(path);
            had++;
        } else {
            (void)fprintf(bundle->notes, "%s%s: %s%s\n", one->admins[0], questions[i].target, failed.text,
                          questions[i].voters ? " (only voters provide this)" : "");
        }
        enc_free(&answer);
    }
    bundle->answered += had > 0 ? 1 : 0;
    mem_free(folder);
    return rc;
}

static enum errc addresses_ask(struct bundle *bundle, struct error *e)
{
    enum errc rc = ERRC_OK;
    for (unsigned i = 0; i < bundle->call->connection.admin_count && rc == ERRC_OK; i++) {
        const struct connection one = connection_only(&bundle->call->connection, i);
        rc = address_ask(bundle, &one, e);
    }
    if (rc == ERRC_OK && bundle->answered == 0) {
        rc = error_set(e, ERRC_UNAVAILABLE, "no address of --admin answered, or the keys are wrong: nothing was written");
    }
    return rc;
}

static enum errc pack(const struct bundle *bundle, const char *output, struct error *e)
{
    char *base = bundle->base;
    char *file = mem_strdup(output);
    char tar[] = "tar", folder_option[] = "-C", make[] = "-czf", folder[] = FOLDER;
    char *const argv[] = { tar, make, file, folder_option, base, folder, NULL };
    pid_t pid;
    int status = 0;
    enum errc rc = ERRC_OK;
    if (posix_spawnp(&pid, "tar", NULL, NULL, argv, environ) != 0) {
        rc = error_set(e, ERRC_IO, "cannot run tar: install it, and try again");
    } else if (TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)) != pid || !WIFEXITED(status) || WEXITSTATUS(status) != 0) {
        (void)unlink(output);
        rc = error_set(e, ERRC_IO, "tar could not write '%s'", output);
    }
    mem_free(file);
    return rc;
}

static int on_leftover(const char *path, const struct stat *info, int type, struct FTW *place)
{
    (void)info;
    (void)type;
    (void)place;
    return remove(path);
}

static enum errc bundle_fill(struct bundle *bundle, struct error *e)
{
    char *folder = mem_format("%s/" FOLDER, bundle->base);
    char *notes = mem_format("%s/notes.txt", folder);
    enum errc rc = ERRC_OK;
    bundle->notes = mkdir(folder, 0700) == 0 ? fopen(notes, "wxe") : NULL;
    if (bundle->notes == NULL) {
        rc = error_set(e, ERRC_IO, "cannot write in '%s': %s", bundle->base, strerror(errno));
    } else {
        (void)fprintf(bundle->notes, "cairn %s\n", CAIRN_VERSION);
        rc = addresses_ask(bundle, e);
        if (fclose(bundle->notes) != 0 && rc == ERRC_OK) {
            rc = error_set(e, ERRC_IO, "cannot write '%s': %s", notes, strerror(errno));
        }
    }
    mem_free(notes);
    mem_free(folder);
    return rc;
}

static enum errc bundle_make(const struct command_call *call, const char *output, struct error *e)
{
    const char *temporary = getenv("TMPDIR");
    struct bundle bundle = { .call = call };
    (void)umask(077);
    if (access(output, F_OK) == 0) {
        return error_set(e, ERRC_EXISTS, "'%s' already exists: choose another file with --output", output);
    }
    bundle.base = mem_format("%s/cairn-support-XXXXXX", temporary != NULL ? temporary : "/tmp");
    enum errc rc =
        mkdtemp(bundle.base) != NULL ? ERRC_OK : error_set(e, ERRC_IO, "cannot create a folder for temporary files: %s", strerror(errno));
    if (rc == ERRC_OK) {
        rc = bundle_fill(&bundle, e);
        rc = rc == ERRC_OK ? pack(&bundle, output, e) : rc;
        (void)nftw(bundle.base, on_leftover, 8, FTW_DEPTH | FTW_PHYS); /* what stays is the operator's own, 0700 */
    }
    mem_free(bundle.base);
    return rc;
}

int support_bundle_command(const struct command_call *call)
{
    struct error e = ERROR_INIT;
    char name[64];
    struct tm parts;
    time_t now = time(NULL);
    (void)gmtime_r(&now, &parts);
    (void)strftime(name, sizeof(name), "cairn-support-%Y%m%dT%H%M%SZ.tar.gz", &parts);
    const char *output = command_has(call, "--output") ? command_value(call, "--output") : name;
    if (bundle_make(call, output, &e) != ERRC_OK) {
        (void)fprintf(stderr, "cairn: %s\n", e.text);
        return EXIT_FAILED;
    }
    if (call->json) {
        json_t *json = json_pack("{s:s}", "file", output);
        terminal_json_print(json, stdout, JSON_COMPACT);
        (void)putchar('\n');
        json_decref(json);
    } else {
        (void)printf("%s\n", output);
    }
    return 0;
}
