#include "tools/cli/apply/apply_ssh.h"

#include "common/base/codec.h"
#include "common/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define WORDS_MAX 20
#define OUTPUT_BYTES_MAX (64u << 10)
#define SSH_FAILED 255
#define AS_ROOT "sh -c 'if [ \"$(id -u)\" = 0 ]; then exec sh -s; else exec sudo -n sh -s; fi'"

/* The script is a function that the last line calls: of one that is cut off on the way nothing runs. */
static void input_write(struct enc *out, const char *script, json_t *values)
{
    const char *name;
    json_t *value;
    enc_format(out, "set -eu\nexport LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin\ncd /\n");
    json_object_foreach(values, name, value) {
        enc_format(out, "%s='", name);
        for (const char *at = json_string_value(value); *at != '\0'; at++) {
            enc_raw(out, *at == '\'' ? "'\\''" : at, *at == '\'' ? 4 : 1);
        }
        enc_format(out, "'\n");
    }
    enc_format(out, "main() {\n%s}\nmain </dev/null\n", script);
}

/* A file in memory: nothing lies on a disk, and nobody waits for a pipe. -1 with errno. */
static int input_open(const char *script, json_t *values)
{
    struct enc text = ENC_INIT;
    input_write(&text, script, values);
    int fd = memfd_create("script", MFD_CLOEXEC);
    if (fd >= 0 && pwrite(fd, text.data, text.len, 0) != (ssize_t)text.len) {
        (void)close(fd);
        fd = -1;
        errno = ENOMEM;
    }
    mem_wipe(text.data, text.len);
    enc_free(&text);
    return fd;
}

/* Returns an errno. */
static int ssh_spawn(const struct apply_file *file, const char *destination, int input, int output, pid_t *ret_pid)
{
    const json_t *ssh = json_object_get(file->root, "ssh");
    char *config = apply_text(ssh, "config") != NULL ? apply_file_path(file, apply_text(ssh, "config")) : NULL;
    const char *words[WORDS_MAX] = { "ssh", "-T", "-oConnectTimeout=30", "-oServerAliveInterval=30" };
    size_t count = 4;
    if (!isatty(STDIN_FILENO)) {
        words[count++] = "-oBatchMode=yes";
    }
    if (config != NULL) {
        words[count++] = "-F";
        words[count++] = config;
    }
    if (apply_text(ssh, "user") != NULL && strchr(destination, '@') == NULL) {
        words[count++] = "-l";
        words[count++] = apply_text(ssh, "user");
    }
    words[count++] = "--";
    words[count++] = destination;
    words[count++] = AS_ROOT;
    posix_spawn_file_actions_t actions;
    (void)posix_spawn_file_actions_init(&actions); /* these fail for want of memory only, and then so does the next */
    (void)posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO);
    (void)posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
    int failure = posix_spawnp(ret_pid, "ssh", &actions, NULL, (char *const *)words, environ);
    (void)posix_spawn_file_actions_destroy(&actions);
    mem_free(config);
    return failure;
}

static enum errc ssh_await(pid_t pid, const char *destination, struct error *e)
{
    int status = 0;
    if (TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)) < 0) {
        return error_set_sys(e, errno, "cannot wait for ssh");
    }
    if (!WIFEXITED(status) || WEXITSTATUS(status) == SSH_FAILED) {
        return error_set(e, ERRC_UNAVAILABLE, "ssh to %s failed: set up key-based login, as root or as a user who can run sudo",
                         destination);
    }
    return WEXITSTATUS(status) == 0 ? ERRC_OK : error_set(e, ERRC_IO, "a command on %s failed; see its output above", destination);
}

enum errc apply_ssh_run(const struct apply_file *file, const char *destination, const char *script, json_t *values, char **ret_text,
                        struct error *e)
{
    int input = input_open(script, values), output = memfd_create("output", MFD_CLOEXEC);
    pid_t pid = 0;
    int failure = input < 0 || output < 0 ? errno : ssh_spawn(file, destination, input, output, &pid);
    json_decref(values);
    enum errc rc = failure != 0 ? error_set_sys(e, failure, "cannot run ssh (package openssh-client)") : ssh_await(pid, destination, e);
    char *text = mem_zalloc(OUTPUT_BYTES_MAX + 1);
    if (pread(output, text, OUTPUT_BYTES_MAX, 0) > 0 && rc != ERRC_OK) {
        (void)fputs(text, stderr); /* a login that refuses says so here */
    }
    if (rc == ERRC_OK && ret_text != NULL) {
        *ret_text = text;
    } else {
        mem_free(text);
    }
    (void)close(input);
    (void)close(output);
    return rc;
}
