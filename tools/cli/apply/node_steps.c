#include "tools/cli/apply/node_steps.h"

#include "common/base/env.h"
#include "common/base/hex.h"
#include "common/base/mem.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/apply/apply_machine.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define WAIT_SECONDS 300
#define POLL_NS 250000000
#define DRAIN_POLL_SECONDS 2
#define DRAIN_EMPTY_POLLS 5 /* gateways write to it until they have heard of the drain, for some seconds */
#define DRAIN_TELL_POLLS 15
#define ACCESS_KEY_RANDOM_BYTES 10
#define SECRET_KEY_RANDOM_BYTES 20
#define TOKEN_MINUTES 15

bool node_is_heard(const json_t *process)
{
    return json_is_integer(json_object_get(process, "level")); /* voters send no heartbeats; this is known of every role */
}

json_t *node_process_find(const json_t *processes, const char *name, const char *role)
{
    json_t *found = NULL, *process;
    size_t index;
    json_array_foreach(processes, index, process) {
        if (strcmp(format_text(process, "name"), name) == 0 && apply_same(apply_text(process, "role"), role) &&
            !apply_same(apply_text(process, "state"), "removed") && (found == NULL || node_is_heard(process))) {
            found = process;
        }
    }
    return found;
}

json_t *node_disks_index(const json_t *status)
{
    const json_t *disks = json_object_get(status, "disks");
    json_t *index = json_object();
    for (size_t i = json_array_size(disks); i-- > 0;) {
        json_t *disk = json_array_get(disks, i);
        const char *node = format_text(disk, "node");
        if (json_object_get(index, node) == NULL) {
            (void)json_object_set_new(index, node, json_object());
        }
        (void)json_object_set(json_object_get(index, node), format_text(disk, "path"), disk);
    }
    return index;
}

json_t *node_disk_find(const json_t *index, const char *name, const char *path)
{
    return json_object_get(json_object_get(index, name), path);
}

static const json_t *machine_of(const struct apply *apply, const json_t *data)
{
    return json_object_get(json_object_get(apply->file.root, "nodes"), apply_text(data, "name"));
}

/* Until `attempt` succeeds; else its last words. Wrong keys do not get better. */
static enum errc await(struct apply *apply, apply_step_fn attempt, const json_t *data, struct error *e)
{
    uint64_t until_ns = env_now_ns(env_real()) + WAIT_SECONDS * UINT64_C(1000000000);
    enum errc rc;
    while ((rc = attempt(apply, data, e)) != ERRC_OK && rc != ERRC_DENIED && env_now_ns(env_real()) < until_ns) {
        error_clear(e);
        (void)nanosleep(&(struct timespec){ .tv_nsec = POLL_NS }, NULL); /* woken early: it is asked a little sooner */
    }
    return rc;
}

static enum errc post_await(struct apply *apply, const char *path, json_t *body, struct error *e)
{
    json_t *data = apply_post_data(path, body);
    enum errc rc = await(apply, apply_post_step, data, e);
    json_decref(data);
    return rc;
}

/* ---- what comes ---- */

/* The folders above it too. Returns an errno. */
static int profile_write(char *path, const char *text)
{
    for (char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        (void)mkdir(path, 0700); /* it is there, or open() says what is wrong */
        *slash = '/';
    }
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) {
        return errno;
    }
    int failure = dprintf(fd, "%s", text) < 0 || fsync(fd) != 0 ? errno : 0;
    (void)close(fd); /* synced */
    if (failure != 0) {
        (void)unlink(path);
    }
    return failure;
}

/* They are on a disk here before any cluster has them. */
enum errc node_keys_step(struct apply *apply, const json_t *data, struct error *e)
{
    uint8_t random[ACCESS_KEY_RANDOM_BYTES + SECRET_KEY_RANDOM_BYTES];
    env_random(env_real(), random, sizeof(random));
    hex_encode(random, ACCESS_KEY_RANDOM_BYTES, apply->admin.access_key);
    hex_encode(random + ACCESS_KEY_RANDOM_BYTES, SECRET_KEY_RANDOM_BYTES, apply->admin.secret_key);
    char *voters = apply_machine_voters(&apply->file, MACHINE_ADMIN_PORT), *path = mem_strdup(apply_text(data, "path"));
    char *text = mem_format("admin = %s\naccess_key = %s\nsecret_key = %s\n", voters, apply->admin.access_key, apply->admin.secret_key);
    int failure = profile_write(path, text);
    enum errc rc = failure != 0 ? error_set_sys(e, failure, "cannot create %s", path) : ERRC_OK;
    mem_wipe(text, strlen(text));
    mem_free(text);
    mem_free(path);
    mem_free(voters);
    return rc;
}

enum errc node_install_step(struct apply *apply, const json_t *data, struct error *e)
{
    return apply_machine_install(apply, machine_of(apply, data), e);
}

static enum errc process_check(struct apply *apply, const json_t *data, struct error *e)
{
    json_t *answer = NULL;
    enum errc rc = apply_ask(apply, "nodes", NULL, &answer, e);
    const json_t *process = node_process_find(json_object_get(answer, "nodes"), apply_text(data, "name"), apply_text(data, "role"));
    if (rc == ERRC_OK && !node_is_heard(process)) {
        rc = error_set(e, ERRC_TIMEOUT,
                       "the process is running, but has not contacted the voters: see 'journalctl -u cairn-%s' on its machine",
                       apply_text(data, "role"));
    }
    json_decref(answer);
    return rc;
}

/* The one disk of the data, or all of the machine. */
static enum errc disks_check(struct apply *apply, const json_t *data, struct error *e)
{
    json_t *status = NULL, *path;
    size_t index;
    enum errc rc = apply_ask(apply, "status", NULL, &status, e);
    json_auto_t *disks = node_disks_index(status);
    json_array_foreach(json_object_get(machine_of(apply, data), "disks"), index, path) {
        bool is_meant = json_object_get(data, "path") == NULL || json_equal(path, json_object_get(data, "path"));
        const json_t *disk = node_disk_find(disks, apply_text(data, "name"), json_string_value(path));
        if (rc == ERRC_OK && is_meant && !apply_same(apply_text(disk, "state"), "online")) {
            rc = error_set(e, ERRC_TIMEOUT, "%s did not enter service: see 'cairn disk list'", json_string_value(path));
        }
    }
    if (rc == ERRC_OK && json_is_true(json_object_get(data, "is_last")) && format_number(status, "placement_groups") == 0) {
        rc = error_set(e, ERRC_TIMEOUT, "there are too few disks to write to: see 'cairn status'");
    }
    json_decref(status);
    return rc;
}

enum errc node_found_step(struct apply *apply, const json_t *data, struct error *e)
{
    enum errc rc = apply_machine_start(apply, apply_text(data, "name"), "metadata", NULL, e);
    apply->is_new = rc != ERRC_OK;
    return rc == ERRC_OK ? await(apply, process_check, data, e) : rc;
}

enum errc node_join_step(struct apply *apply, const json_t *data, struct error *e)
{
    const char *role = apply_text(data, "role");
    json_t *made = NULL;
    enum errc rc = apply_post(apply, "tokens", json_pack("{s:s,s:i}", "role", role, "expires_minutes", TOKEN_MINUTES), &made, e);
    rc = rc == ERRC_OK ? apply_machine_start(apply, apply_text(data, "name"), role, format_text(made, "token"), e) : rc;
    json_decref(made);
    rc = rc == ERRC_OK ? await(apply, process_check, data, e) : rc;
    return rc == ERRC_OK && strcmp(role, "storage-node") == 0 ? await(apply, disks_check, data, e) : rc;
}

/* It is refused until the stand-by has nearly everything. */
enum errc node_promote_step(struct apply *apply, const json_t *data, struct error *e)
{
    return post_await(apply, "metadata/promote", json_pack("{s:s}", "node", apply_text(data, "name")), e);
}

/* The configuration first: a disk that is in service and not in there would be lost at the node's next start. */
enum errc node_disk_step(struct apply *apply, const json_t *data, struct error *e)
{
    const char *path = apply_text(data, "path");
    enum errc rc = apply_machine_disk(apply, machine_of(apply, data), path, true, e);
    if (rc == ERRC_OK && !json_is_true(json_object_get(data, "is_taken"))) {
        rc = apply_post(apply, "disks/add", json_pack("{s:O,s:s}", "node", json_object_get(data, "id"), "path", path), NULL, e);
    }
    return rc == ERRC_OK ? await(apply, disks_check, data, e) : rc;
}

/* ---- what leaves ---- */

/* `holder`: "disk" or "node". */
static enum errc drain_await(struct apply *apply, const char *holder, const json_t *id, struct error *e)
{
    const char *path = strcmp(holder, "disk") == 0 ? "disks/state" : "nodes/state";
    for (unsigned poll = 0, empty_count = 0;; poll++) {
        json_t *answer = NULL;
        enum errc rc = apply_post(apply, path, json_pack("{s:O,s:s,s:b}", holder, id, "state", "draining", "dry_run", true), &answer, e);
        const json_t *count = json_object_get(answer, "shards_on_it");
        long long left = json_is_integer(count) ? json_integer_value(count) : -1;
        json_decref(answer);
        empty_count = left == 0 ? empty_count + 1 : 0;
        if (rc != ERRC_OK || empty_count == DRAIN_EMPTY_POLLS) {
            return rc;
        }
        if (left != 0 && poll % DRAIN_TELL_POLLS == 0) {
            (void)fprintf(stderr,
                          "  %lld shards remain to be moved (see 'cairn rebalance status'). They keep moving if you stop this command.\n",
                          left);
        }
        (void)sleep(DRAIN_POLL_SECONDS);
    }
}

enum errc node_disk_leave_step(struct apply *apply, const json_t *data, struct error *e)
{
    json_t *id = json_object_get(data, "id");
    enum errc rc = drain_await(apply, "disk", id, e);
    rc = rc == ERRC_OK ? apply_machine_disk(apply, machine_of(apply, data), apply_text(data, "path"), false, e) : rc;
    return rc == ERRC_OK ? post_await(apply, "disks/state", json_pack("{s:O,s:s}", "disk", id, "state", "removed"), e) : rc;
}

static enum errc silence_check(struct apply *apply, const json_t *data, struct error *e)
{
    json_t *answer = NULL, *process;
    size_t index;
    enum errc rc = apply_ask(apply, "nodes", NULL, &answer, e);
    json_array_foreach(json_object_get(answer, "nodes"), index, process) {
        if (json_equal(json_object_get(process, "id"), json_object_get(data, "id")) && node_is_heard(process)) {
            rc = error_set(e, ERRC_CONFLICT, "it is still running");
        }
    }
    json_decref(answer);
    return rc;
}

/* A machine that is dead is not asked. A voter is stopped when it votes no more: else the others might be too few to take it out. */
enum errc node_leave_step(struct apply *apply, const json_t *data, struct error *e)
{
    const char *role = apply_text(data, "role");
    json_t *id = json_object_get(data, "id");
    struct error ignored = ERROR_INIT;
    enum errc rc = strcmp(role, "storage-node") == 0 ? drain_await(apply, "node", id, e) : ERRC_OK;
    bool runs = json_is_true(json_object_get(data, "was_heard")) || silence_check(apply, data, &ignored) != ERRC_OK;
    if (rc == ERRC_OK && strcmp(role, "metadata") == 0) {
        rc = apply_post(apply, "metadata/remove", json_pack("{s:O}", "node", id), NULL, e);
    }
    if (rc == ERRC_OK && runs) {
        rc = apply_machine_stop(apply, json_object_get(data, "machine"), role, json_string_value(id), e);
    }
    rc = rc == ERRC_OK && strcmp(role, "gateway") == 0 ? await(apply, silence_check, data, e) : rc;
    if (rc == ERRC_OK && strcmp(role, "storage-node") == 0) {
        rc = post_await(apply, "nodes/state", json_pack("{s:O,s:s}", "node", id, "state", "removed"), e);
    }
    return rc;
}
