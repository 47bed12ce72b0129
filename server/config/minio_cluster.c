#include "server/config/minio_cluster.h"

#include "common/base/mem.h"
#include "server/config/dir_pattern.h"

#include <arpa/inet.h>
#include <string.h>

#define MACHINES_MAX  64
#define DISKS_MAX     64 /* of a machine */
#define VOTERS        3
#define S3_PORT       "9000"
#define ADDRESS_BYTES 300 /* a name of the DNS and what stands around it */

struct machine {
    char *name;
    char *disks[DISKS_MAX];
    unsigned disk_count;
};

struct plan {
    struct machine machines[MACHINES_MAX];
    unsigned count;
    char port[8]; /* of S3 */
};

/* ---- what the URLs say ---- */

/* NULL: there is no room for another one. */
static struct machine *machine_of(struct plan *plan, const char *name)
{
    for (unsigned i = 0; i < plan->count; i++) {
        if (strcmp(plan->machines[i].name, name) == 0) {
            return &plan->machines[i];
        }
    }
    if (plan->count == MACHINES_MAX) {
        return NULL;
    }
    struct machine *machine = &plan->machines[plan->count++];
    machine->name = mem_strdup(name);
    return machine;
}

static enum errc disks_add(struct plan *plan, const char *name, char **disks, unsigned count, struct error *e)
{
    struct machine *machine = machine_of(plan, name);
    if (machine == NULL) {
        return error_set(e, ERRC_INVALID, "'%s' is one too many: at most %u machines", name, MACHINES_MAX);
    }
    if (count > DISKS_MAX - machine->disk_count) {
        return error_set(e, ERRC_INVALID, "'%s' has more than %u disks", name, DISKS_MAX);
    }
    for (unsigned i = 0; i < count; i++) {
        machine->disks[machine->disk_count++] = mem_strdup(disks[i]);
    }
    return ERRC_OK;
}

/* Each disk of `paths` on each machine of `hosts`: patterns both. */
static enum errc machines_add(struct plan *plan, const char *hosts, const char *paths, struct error *e)
{
    char *names[MACHINES_MAX], *disks[DISKS_MAX];
    unsigned name_count = 0, disk_count = 0;
    enum errc rc = dir_pattern_expand(hosts, MACHINES_MAX, names, &name_count, e);
    rc = rc == ERRC_OK ? dir_pattern_expand(paths, DISKS_MAX, disks, &disk_count, e) : rc;
    for (unsigned i = 0; rc == ERRC_OK && i < name_count; i++) {
        rc = disks_add(plan, names[i], disks, disk_count, e);
    }
    dir_pattern_free(names, name_count);
    dir_pattern_free(disks, disk_count);
    return rc;
}

/* http://HOST[:PORT]/PATH, of which HOST and PATH may be patterns. */
static enum errc url_add(struct plan *plan, const char *url, struct error *e)
{
    const char *host = strstr(url, "://") + 3;
    const char *path = strchr(host, '/');
    if (path == NULL || path == host) {
        return error_set(e, ERRC_INVALID, "'%s' is not http://HOST[:PORT]/PATH", url);
    }
    char *name = mem_strndup(host, (size_t)(path - host));
    char *colon = strrchr(name, ':');
    if (colon != NULL && strchr(colon, ']') == NULL) {
        *colon = '\0';
        (void)snprintf(plan->port, sizeof(plan->port), "%s", colon + 1);
    }
    enum errc rc = machines_add(plan, name, path, e);
    mem_free(name);
    return rc;
}

/* ---- what is typed ---- */

/* Names are looked up by the shell, since Cairn takes numbers. */
static const char *address(const struct machine *machine, char text[ADDRESS_BYTES])
{
    unsigned char binary[16];
    bool numeric = inet_pton(AF_INET, machine->name, binary) == 1 || machine->name[0] == '[';
    (void)snprintf(text, ADDRESS_BYTES, "%s%s%s", numeric ? "" : "$(ip ", machine->name, numeric ? "" : ")");
    return text;
}

static void join_print(const char *role, FILE *out)
{
    (void)fprintf(out, " --join $first:7000 --token \"$(token %s)\"", role);
}

static void voter_print(const struct plan *plan, unsigned index, FILE *out)
{
    char own[ADDRESS_BYTES];
    unsigned disks = 0;
    uint8_t k, m;
    for (unsigned i = 0; i < plan->count; i++) {
        disks += plan->machines[i].disk_count;
    }
    server_erasure_default(disks, &k, &m);
    (void)address(&plan->machines[index], own);
    if (index == 0) {
        (void)fprintf(out, "cairn cluster init --data /var/lib/cairn/voter --listen %s:7000 --erasure %u+%u\n", own, k, m);
    }
    (void)fprintf(out, "cairn metadata --data /var/lib/cairn/voter --listen %s:7000 --admin-listen %s:9001 --name v%u", own, own,
                  index + 1);
    if (index > 0) {
        join_print("metadata", out);
    }
    (void)fprintf(out, " &\n");
    if (index == 0) {
        (void)fprintf(out, "until cairn metadata list --admin $first:9001 > /dev/null 2>&1; do sleep 1; done\n");
    } else {
        (void)fprintf(out, "until cairn metadata promote v%u --admin $first:9001 > /dev/null 2>&1; do sleep 1; done\n", index + 1);
    }
}

static void machine_print(const struct plan *plan, unsigned index, FILE *out)
{
    char own[ADDRESS_BYTES];
    const struct machine *machine = &plan->machines[index];
    (void)fprintf(out, "\n# on %s\n", machine->name);
    if (index < VOTERS && plan->count >= VOTERS) {
        voter_print(plan, index, out);
    } else if (index == 0) {
        voter_print(plan, index, out); /* two voters would be no better than one */
    }
    (void)fprintf(out, "cairn storage-node --data /var/lib/cairn/node --listen %s:7001", address(machine, own));
    join_print("storage-node", out);
    for (unsigned i = 0; i < machine->disk_count; i++) {
        (void)fprintf(out, " %s", machine->disks[i]);
    }
    (void)fprintf(out, " &\ncairn gateway --data /var/lib/cairn/gateway --s3-listen 0.0.0.0:%s --admin-listen 127.0.0.1:9002", plan->port);
    join_print("gateway", out);
    (void)fprintf(out, " &\n");
}

static void plan_print(const struct plan *plan, FILE *out)
{
    char first[ADDRESS_BYTES];
    (void)fprintf(out,
                  "Run these commands on each machine in turn; docs/operate/deploy-cluster.md has them as services.\n\n"
                  "# on every machine, with the same root keys\n"
                  "export CAIRN_ACCESS_KEY=\"${MINIO_ROOT_USER:?}\" CAIRN_SECRET_KEY=\"${MINIO_ROOT_PASSWORD:?}\"\n"
                  "ip() { getent ahostsv4 \"$1\" | awk '{ print $1; exit }'; }\n"
                  "token() { cairn token create --role \"$1\" --admin \"$first:9001\"; }\n"
                  "first=%s\n",
                  address(&plan->machines[0], first));
    for (unsigned i = 0; i < plan->count; i++) {
        machine_print(plan, i, out);
    }
}

void minio_cluster_print(const struct server_options *options, FILE *out)
{
    struct plan *plan = mem_zalloc(sizeof(*plan));
    struct error e = ERROR_INIT;
    enum errc rc = ERRC_OK;
    (void)snprintf(plan->port, sizeof(plan->port), "%s", S3_PORT);
    for (unsigned i = 0; rc == ERRC_OK && i < options->dir_count; i++) {
        rc = strstr(options->dirs[i], "://") != NULL ? url_add(plan, options->dirs[i], &e) : ERRC_OK;
    }
    if (rc != ERRC_OK) {
        (void)fprintf(out, "%s\n", e.text);
    } else if (plan->count > 0) {
        plan_print(plan, out);
    }
    for (unsigned i = 0; i < plan->count; i++) {
        dir_pattern_free(plan->machines[i].disks, plan->machines[i].disk_count);
        mem_free(plan->machines[i].name);
    }
    mem_free(plan);
}
