/*
 * `cairn cluster enter`: before a process starts, gets it a token if it needs one, or makes the cluster.
 *
 * A second cluster beside one that is only out of reach would be the worst that can come of it. So silence never founds one: the
 * founder does when every other voter has said, by its beacon, that it belongs to none.
 */
#include "common/base/env.h"
#include "common/base/mem.h"
#include "common/base/role.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/beacon.h"
#include "tools/cli/cluster/cluster_verb.h"

#include <errno.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define EMPTY_LINE  "cairn: this voter belongs to no cluster\n"
#define ENDS_SOON_S 3600        /* a certificate that may not last until its process has started */

struct entry {
    struct connection connection;
    const char *role, *data, *token_file, *name, *founder, *others;
    struct beacon beacon;
    char *const *disks; /* ends with NULL */
    int init_argc;
    char **init_argv;
};

static enum errc set_aside(const char *folder, struct node_id node, struct error *e)
{
    char id[ID_HEX_BYTES];
    size_t len = strlen(folder);
    while (len > 1 && folder[len - 1] == '/') {
        len--;
    }
    id_hex(node.bytes, id);
    char *aside = mem_format("%.*s.removed-%.8s", (int)len, folder, id);
    enum errc rc = ERRC_OK;
    if (rename(folder, aside) == 0) {
        (void)fprintf(stderr, "this node was removed from the cluster: '%s' was renamed to '%s', and can be deleted\n", folder, aside);
    } else if (errno != ENOENT) {
        rc = error_set_sys(e, errno, "this node was removed from the cluster, and '%s' cannot be renamed: empty it", folder);
    }
    mem_free(aside);
    return rc;
}

/* Asked once: when all start together no voter answers, and none would if this waited. */
static bool is_removed(const struct entry *entry, struct node_id node)
{
    json_t *nodes = NULL;
    struct error ignored = ERROR_INIT;
    bool removed = cluster_request(&entry->connection, "GET", "/admin/v1/nodes", NULL, &nodes, &ignored) == ERRC_OK &&
                   cluster_is(cluster_node_find(nodes, node), "state", "removed");
    json_decref(nodes);
    return removed;
}

/* --data goes last: while it is there, a run that was cut short is taken up again. */
static enum errc all_set_aside(const struct entry *entry, struct node_id node, struct error *e)
{
    enum errc rc = ERRC_OK;
    for (unsigned i = 0; entry->disks[i] != NULL && rc == ERRC_OK; i++) {
        rc = set_aside(entry->disks[i], node, e);
    }
    return rc == ERRC_OK ? set_aside(entry->data, node, e) : rc;
}

static enum errc token_write(const struct entry *entry, const json_t *answer, struct error *e)
{
    char *folder = mem_strdup(entry->token_file);
    char *name = mem_strdup(entry->token_file);
    enum errc rc = certificate_file_write(env_real(), dirname(folder), basename(name), format_text(answer, "token"), e);
    mem_free(folder);
    mem_free(name);
    return rc;
}

static enum errc others_check(const char *others, struct error *e)
{
    for (const char *at = others; at != NULL && *at != '\0';) {
        char address[CONNECTION_TEXT_BYTES];
        size_t len = strcspn(at, ",");
        (void)snprintf(address, sizeof(address), "%.*s", (int)len, at);
        if (!beacon_says(address, EMPTY_LINE)) {
            return error_set(e, ERRC_UNAVAILABLE,
                             "no voter answers, and no cluster will be created until %s confirms that it belongs to none", address);
        }
        at += len + (at[len] == ',' ? 1 : 0);
    }
    return ERRC_OK;
}

/* Returns only if that cannot be begun. */
static enum errc found(const struct entry *entry, struct error *e)
{
    static char program[] = "cairn", command[] = "cluster", verb[] = "init";
    char **argv = mem_zalloc(((size_t)entry->init_argc + 4) * sizeof(*argv));
    argv[0] = program;
    argv[1] = command;
    argv[2] = verb;
    for (int i = 0; i < entry->init_argc; i++) {
        argv[3 + i] = entry->init_argv[i];
    }
    (void)execv("/proc/self/exe", argv);
    enum errc rc = error_set_sys(e, errno, "'cairn cluster init' cannot be run");
    mem_free(argv);
    return rc;
}

static enum errc token_await(struct entry *entry, struct error *e)
{
    bool founds = entry->founder != NULL && strcmp(entry->founder, entry->name) == 0;
    enum errc rc = beacon_set(&entry->beacon, true, e);
    while (rc == ERRC_OK) {
        struct error why = ERROR_INIT;
        json_t *answer = NULL;
        enum errc asked = cluster_token_create(&entry->connection, entry->role, &answer, &why);
        if (asked == ERRC_OK) {
            rc = token_write(entry, answer, e);
            json_decref(answer);
            cluster_say(rc == ERRC_OK ? "the join token was written" : "cannot write the join token");
            return rc;
        }
        if (asked == ERRC_DENIED && cluster_has_storage_key(&entry->connection)) {
            return error_set(e, asked, "%s: do the voters have the same CAIRN_STORAGE_KEY_FILE?", why.text);
        }
        if (asked == ERRC_DENIED) {
            return error_set(e, asked, "%s: are these the root keys of that cluster?", why.text);
        }
        if (asked == ERRC_UNAVAILABLE && founds) {
            error_clear(&why);
            if (others_check(entry->others, &why) == ERRC_OK) {
                return found(entry, e);
            }
        }
        cluster_say(why.text);
        beacon_wait(&entry->beacon, 1);
    }
    return rc;
}

static enum errc enter(struct entry *entry, enum cluster_role role, struct error *e)
{
    struct certificate_identity self;
    enum errc rc = cluster_self_read(entry->data, &self, e);
    if (rc == ERRC_OK && role != ROLE_GATEWAY && is_removed(entry, self.node)) {
        rc = all_set_aside(entry, self.node, e);
        return rc == ERRC_OK ? token_await(entry, e) : rc;
    }
    /* a voter issues its own */
    bool ends = rc == ERRC_OK && role != ROLE_METADATA && self.not_after_s < (int64_t)(env_wall_ms(env_real()) / 1000) + ENDS_SOON_S;
    if (rc == ERRC_NOT_FOUND || ends) {
        error_clear(e);
        return token_await(entry, e);
    }
    if (rc == ERRC_OK) {
        cluster_say("this process has already joined the cluster");
    }
    return rc;
}

int cluster_enter_command(const struct command_call *call)
{
    struct entry entry = { .role = command_value(call, "--role"),
                           .data = command_value(call, "--data"),
                           .token_file = command_value(call, "--token-file"),
                           .name = command_value(call, "--name"),
                           .founder = command_value(call, "--founder"),
                           .others = command_value(call, "--others"),
                           .beacon = { .address = command_value(call, "--beacon"), .line = EMPTY_LINE, .fd = -1 },
                           .disks = call->arguments,
                           .init_argc = call->argc - call->tail_at,
                           .init_argv = call->argv + call->tail_at };
    struct error e = ERROR_INIT;
    enum cluster_role role = ROLE_NONE;
    const int status = cluster_verb_begin(call, &entry.connection);
    if (status != 0) {
        return status;
    }
    if (!cluster_role_from_name(slice_str(entry.role), &role) || role == ROLE_ADMIN) {
        return admin_usage_fail("--role must be metadata, storage-node or gateway");
    }
    if (entry.founder != NULL && (role != ROLE_METADATA || entry.name == NULL || entry.others == NULL || entry.init_argc == 0)) {
        return admin_usage_fail(
            "--founder requires --role metadata, --name, --others (which can be empty), and the options of 'cairn cluster init' after --");
    }
    return enter(&entry, role, &e) == ERRC_OK ? 0 : admin_fail(&e);
}
