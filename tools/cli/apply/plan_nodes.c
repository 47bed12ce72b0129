/*
 * Machines of the file: the first voter, further voters, storage nodes, disks, gateways. A process has its machine's name.
 *
 * A machine is looked at over ssh only where something is to be set up on it. That there is no cluster is never concluded from silence:
 * every machine must say that it has none.
 */
#include "common/base/mem.h"
#include "common/base/storage_class.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/apply/apply_machine.h"
#include "tools/cli/apply/apply_parts.h"
#include "tools/cli/apply/node_steps.h"

#include <stdlib.h>
#include <unistd.h>

static const char *const roles[] = { "metadata", "storage-node", "gateway" };
#define ROLE_COUNT (sizeof(roles) / sizeof(roles[0]))

struct nodes {
    struct apply_plan *plan;
    const struct apply_file *file;
    json_t *machines;            /* the file's */
    json_t *processes, *members; /* the cluster's; NULL while there is none */
    json_t *seen;                /* by machine: apply_machine_look() */
    const char *founder;         /* of a cluster that this plan makes */
};

static enum errc look(struct nodes *all, const char *name, json_t **ret_seen, struct error *e)
{
    enum errc rc = ERRC_OK;
    if ((*ret_seen = json_object_get(all->seen, name)) == NULL) {
        rc = apply_machine_look(all->plan->apply, json_object_get(all->machines, name), ret_seen, e);
        (void)json_object_set_new(all->seen, name, *ret_seen);
    }
    return rc == ERRC_OK ? rc : error_wrap(e, "%s", name);
}

/* `what`: "cluster" or "node". */
static const char *seen_id(const json_t *seen, const char *what, const char *role)
{
    char key[32];
    (void)snprintf(key, sizeof(key), "%s:%s", what, role);
    return apply_text(seen, key);
}

static json_t *step_data(const char *name, const char *role)
{
    return json_pack("{s:s,s:s}", "name", name, "role", role);
}

static enum errc package_plan(struct nodes *all, const char *name, json_t *seen, struct error *e)
{
    const json_t *package = json_object_get(all->file->root, "package");
    if (apply_text(seen, "package") != NULL) {
        return ERRC_OK;
    }
    if (package == NULL) {
        return apply_file_fail(
            all->file, json_object_get(all->machines, name), e,
            "%s does not have Cairn's package: install it, or add 'package: FILE.deb' to the file ('make deb' builds one)", name);
    }
    char *path = apply_file_path(all->file, json_string_value(package));
    bool is_there = access(path, R_OK) == 0;
    mem_free(path);
    apply_plan_about(all->plan, "machine", name);
    apply_plan_add(all->plan, APPLY_ADD, node_install_step, step_data(name, ""), "the package %s", json_string_value(package));
    (void)json_object_set_new(seen, "package", json_string("planned"));
    return is_there ? ERRC_OK
                    : apply_file_fail(all->file, package, e, "the package cannot be read; its path is relative to this file's directory");
}

/* ---- a new cluster ---- */

/* The first voter may have made the cluster in a run that was interrupted before it was started. */
static enum errc machines_are_new(struct nodes *all, struct error *e)
{
    const char *name;
    json_t *machine, *seen;
    json_object_foreach(all->machines, name, machine) {
        if (look(all, name, &seen, e) != ERRC_OK) {
            return e->code;
        }
        for (size_t i = strcmp(name, all->founder) == 0; i < ROLE_COUNT; i++) {
            if (seen_id(seen, "cluster", roles[i]) != NULL) {
                return error_set(e, ERRC_UNAVAILABLE,
                                 "%s belongs to the cluster %s, but no voter answers at %s or the others: start them, "
                                 "or give their addresses with --admin",
                                 name, seen_id(seen, "cluster", roles[i]), all->plan->apply->admin.admins[0]);
            }
        }
    }
    return ERRC_OK;
}

static enum errc keys_plan(struct nodes *all, bool is_made, struct error *e)
{
    if (all->plan->apply->admin.access_key[0] != '\0') {
        return ERRC_OK;
    }
    char *path = getenv("HOME") != NULL ? mem_format("%s/.config/cairn/profile", getenv("HOME")) : NULL;
    enum errc rc = ERRC_OK;
    if (is_made || path == NULL || access(path, F_OK) == 0) {
        rc = error_set(e, ERRC_INVALID, "no keys: set CAIRN_ACCESS_KEY and CAIRN_SECRET_KEY to the root keys");
    } else {
        apply_plan_about(all->plan, "keys", "root");
        apply_plan_add(all->plan, APPLY_ADD, node_keys_step, json_pack("{s:s}", "path", path), "generated, and written to %s", path);
    }
    mem_free(path);
    return rc;
}

static enum errc founding_plan(struct nodes *all, struct error *e)
{
    const json_t *named = json_object_get(all->file->root, "cluster");
    const char *name, *key = all->plan->apply->admin.access_key;
    json_t *machine;
    json_object_foreach(all->machines, name, machine) {
        all->founder = all->founder == NULL && apply_machine_has(machine, "metadata") ? name : all->founder;
    }
    enum errc rc = machines_are_new(all, e);
    json_t *seen = json_object_get(all->seen, all->founder);
    const char *made = seen_id(seen, "cluster", "metadata");
    if (rc == ERRC_OK && named != NULL && !apply_same(made, json_string_value(named))) {
        return apply_file_fail(
            all->file, named, e,
            "this file is for the cluster %s, and none of its machines belongs to that cluster. To create a new cluster, remove this line",
            json_string_value(named));
    }
    rc = rc == ERRC_OK ? keys_plan(all, made != NULL, e) : rc;
    rc = rc == ERRC_OK ? package_plan(all, all->founder, seen, e) : rc;
    apply_plan_about(all->plan, "metadata", all->founder);
    if (made != NULL) {
        apply_plan_add(all->plan, APPLY_CHANGE, node_found_step, step_data(all->founder, "metadata"),
                       "started; it belongs to the cluster %s", made);
    } else {
        apply_plan_add(all->plan, APPLY_ADD, node_found_step, step_data(all->founder, "metadata"), "creates a new cluster, %s%s%s",
                       apply_file_erasure(all->file), *key != '\0' ? ", whose root keys are those of the access key " : "", key);
    }
    all->plan->founding_count = all->plan->count;
    return rc;
}

/* ---- processes and disks ---- */

static enum errc new_disk_check(struct nodes *all, const char *name, const json_t *disk, const json_t *seen, struct error *e)
{
    const char *path = json_string_value(disk), *state = apply_text(seen, path);
    if (strncmp(path, MACHINE_DISKS_FOLDER, strlen(MACHINE_DISKS_FOLDER)) != 0) {
        return apply_file_fail(all->file, disk, e, "mount %s below " MACHINE_DISKS_FOLDER ": the service cannot write anywhere else", path);
    }
    if (state == NULL || apply_same(state, "missing")) {
        return apply_file_fail(all->file, disk, e, "%s has no directory %s: mount the disk there", name, path);
    }
    if (apply_same(state, "link")) {
        return apply_file_fail(all->file, disk, e, "%s of %s leads through a symbolic link: mount the disk there", path, name);
    }
    if (apply_same(state, "used")) {
        return apply_file_fail(all->file, disk, e, "%s of %s is not empty, and only an empty directory becomes a disk", path, name);
    }
    if (apply_same(state, "empty-on-root")) {
        apply_plan_note(all->plan, "%s:%s is on the root file system: check that its disk is mounted", name, path);
    }
    return ERRC_OK;
}

/* What lies in its folder already must be this cluster's, and nobody whom the cluster knows by another name or has taken out. */
static enum errc stranger_check(struct nodes *all, const char *name, const char *role, const json_t *seen, struct error *e)
{
    const json_t *machine = json_object_get(all->machines, name);
    size_t index;
    json_t *process;
    for (size_t i = 0; i < ROLE_COUNT && all->founder == NULL; i++) {
        const char *cluster = seen_id(seen, "cluster", roles[i]);
        if (cluster != NULL && !apply_same(cluster, apply_text(all->plan->status, "cluster_id"))) {
            return apply_file_fail(all->file, machine, e, "%s belongs to another cluster, %s. Nothing was changed", name, cluster);
        }
    }
    json_array_foreach(all->processes, index, process) {
        if (!apply_same(apply_text(process, "id"), seen_id(seen, "node", role))) {
            continue;
        }
        return apply_same(apply_text(process, "state"), "removed")
                   ? apply_file_fail(all->file, machine, e, "the %s process of %s was removed: delete /var/lib/cairn/%s there", role, name,
                                     role)
                   : apply_file_fail(all->file, machine, e, "the cluster knows this %s process as %s, and a process cannot be renamed",
                                     role, format_text(process, "name"));
    }
    return ERRC_OK;
}

static enum errc join_plan(struct nodes *all, const char *name, const json_t *machine, const char *role, struct error *e)
{
    const json_t *disks = strcmp(role, "storage-node") == 0 ? json_object_get(machine, "disks") : NULL;
    struct enc words = ENC_INIT;
    json_t *seen, *disk;
    size_t index;
    enum errc rc = look(all, name, &seen, e);
    rc = rc == ERRC_OK ? stranger_check(all, name, role, seen, e) : rc;
    rc = rc == ERRC_OK ? package_plan(all, name, seen, e) : rc;
    enc_format(&words, "joins at %s", apply_text(machine, "address"));
    if (apply_text(machine, "zone") != NULL) {
        enc_format(&words, ", in zone %s", apply_text(machine, "zone"));
    }
    json_array_foreach(disks, index, disk) {
        rc = rc == ERRC_OK ? new_disk_check(all, name, disk, seen, e) : rc;
        enc_format(&words, "%s %s", index == 0 ? ", with" : "", json_string_value(disk));
    }
    apply_plan_about(all->plan, role, name);
    apply_plan_add(all->plan, APPLY_ADD, node_join_step, step_data(name, role), "%.*s", (int)words.len, (const char *)words.data);
    enc_free(&words);
    return rc;
}

/* A process that is there. */
static enum errc process_check(struct nodes *all, const char *name, const json_t *machine, const json_t *process, struct error *e)
{
    const char *role = format_text(process, "role");
    json_t *there = apply_process_machine(process);
    const char *keys[] = { "address", "zone", apply_same(role, "storage-node") ? "rack" : "zone" };
    enum errc rc = ERRC_OK;
    for (size_t i = 0; rc == ERRC_OK && i < 3; i++) {
        const json_t *wanted = json_object_get(machine, keys[i]), *is = json_object_get(i == 0 ? there : process, keys[i]);
        if (wanted != NULL && is != NULL && !json_equal(wanted, is)) {
            rc = apply_file_fail(all->file, wanted, e,
                                 "the %s process %s has the %s '%s', which cannot be changed. Check that the file is for this cluster",
                                 role, name, keys[i], json_string_value(is));
        }
    }
    if (!apply_same(apply_text(process, "state"), "in")) {
        apply_plan_note(all->plan, "%s %s is %s, and is left unchanged ('cairn node in')", role, name, format_text(process, "state"));
    } else if (!node_is_heard(process)) {
        apply_plan_note(all->plan, "%s %s is not responding (run 'systemctl enable --now cairn-%s' on its machine)", role, name, role);
    }
    json_decref(there);
    return rc;
}

static enum errc disks_plan(struct nodes *all, const char *name, const json_t *machine, const json_t *process, struct error *e)
{
    json_t *seen, *path;
    size_t index;
    json_array_foreach(json_object_get(machine, "disks"), index, path) {
        const json_t *disk = node_disk_find(all->plan->disks, name, json_string_value(path));
        const char *state = apply_text(disk, "state");
        if (apply_same(apply_text(disk, "placement"), "draining")) {
            apply_plan_note(all->plan, "the disk %s:%s is draining, and is left unchanged ('cairn disk in')", name,
                            json_string_value(path));
        } else if (node_is_heard(process) && (apply_same(state, "absent") || apply_same(state, "fenced"))) {
            apply_plan_note(all->plan, "the disk %s:%s is out of service ('cairn disk list')", name, json_string_value(path));
        }
        if (disk != NULL) {
            continue;
        }
        if (look(all, name, &seen, e) != ERRC_OK || new_disk_check(all, name, path, seen, e) != ERRC_OK) {
            return e->code;
        }
        json_t *data = json_pack("{s:s,s:s,s:O,s:b}", "name", name, "id", format_text(process, "id"), "path", path, "is_taken",
                                 apply_same(apply_text(seen, json_string_value(path)), "taken"));
        apply_plan_about(all->plan, "storage-node", name);
        apply_plan_add(all->plan, APPLY_ADD, node_disk_step, data, "the disk %s", json_string_value(path));
    }
    return ERRC_OK;
}

static bool votes(const struct nodes *all, const json_t *process)
{
    size_t index;
    json_t *member;
    json_array_foreach(all->members, index, member) {
        if (apply_same(apply_text(member, "node"), apply_text(process, "id"))) {
            return apply_same(apply_text(member, "role"), "voter");
        }
    }
    return false;
}

static enum errc role_plan(struct nodes *all, const char *role, struct error *e)
{
    const char *name;
    json_t *machine;
    enum errc rc = ERRC_OK;
    json_object_foreach(all->machines, name, machine) {
        const json_t *process = node_process_find(all->processes, name, role);
        bool is_voter = strcmp(role, "metadata") == 0;
        if (rc != ERRC_OK || !apply_machine_has(machine, role) || (is_voter && apply_same(name, all->founder))) {
            continue;
        }
        rc = process == NULL ? join_plan(all, name, machine, role, e) : process_check(all, name, machine, process, e);
        if (rc == ERRC_OK && process != NULL && strcmp(role, "storage-node") == 0) {
            rc = disks_plan(all, name, machine, process, e);
        }
        if (is_voter && !votes(all, process)) {
            apply_plan_about(all->plan, role, name);
            apply_plan_add(all->plan, APPLY_CHANGE, node_promote_step, step_data(name, role), "votes");
        }
    }
    return rc;
}

/* ---- the whole ---- */

static enum errc code_check(struct nodes *all, const char *code, struct error *e)
{
    const char *name;
    json_t *machine;
    size_t count = 0;
    uint8_t k = 0, m = 0;
    json_object_foreach(all->machines, name, machine) {
        count += json_array_size(json_object_get(machine, "disks"));
    }
    if (code != NULL && storage_class_code_parse(code, &k, &m, NULL) == ERRC_OK && count < (size_t)k + m) {
        return apply_file_fail(all->file, all->machines, e, "the erasure scheme %s needs %d disks, and these nodes have %zu", code, k + m,
                               count);
    }
    return ERRC_OK;
}

/* Where the file's disks are all that there will be, they must do for every code. */
static enum errc codes_check(struct nodes *all, struct error *e)
{
    const struct apply *apply = all->plan->apply;
    const json_t *named = json_object_get(all->file->root, "erasure");
    const char *erasure = apply->is_new || named != NULL ? apply_file_erasure(all->file) : format_text(all->plan->status, "erasure"), *name;
    json_t *code;
    if (!apply->is_new && !apply->removes) {
        return ERRC_OK;
    }
    enum errc rc = code_check(all, erasure, e);
    json_object_foreach(json_object_get(all->file->root, "classes"), name, code) {
        rc = rc == ERRC_OK ? code_check(all, json_string_value(code), e) : rc;
    }
    return rc;
}

static enum errc kinship_check(struct nodes *all, struct error *e)
{
    const char *name;
    json_t *machine;
    json_object_foreach(all->machines, name, machine) {
        if (apply_machine_has(machine, "metadata") && node_process_find(all->processes, name, "metadata") != NULL) {
            return ERRC_OK;
        }
    }
    return apply_file_fail(all->file, all->machines, e,
                           "none of these machines is a voter of the cluster %s: check that the file is for this cluster. Nothing "
                           "was changed",
                           format_text(all->plan->status, "cluster_id"));
}

/* New voters are promoted before any voter is removed. */
static enum errc voter_count_check(struct nodes *all, struct error *e)
{
    const char *name;
    json_t *machine, *member;
    size_t index;
    unsigned count = 0;
    json_array_foreach(all->members, index, member) {
        count += apply_same(apply_text(member, "role"), "voter");
    }
    json_object_foreach(all->machines, name, machine) {
        count += apply_machine_has(machine, "metadata") && !votes(all, node_process_find(all->processes, name, "metadata"));
    }
    if (count <= APPLY_VOTERS_MAX + 1) {
        return ERRC_OK;
    }
    return apply_file_fail(all->file, all->machines, e,
                           "the old and the new voters together would be %u, and the limit is %d: replace one at a time, with --remove",
                           count, APPLY_VOTERS_MAX + 1);
}

/* Without `s3`: a gateway of the file, if possible one that runs. */
static enum errc endpoint_choose(struct nodes *all, struct error *e)
{
    const json_t *chosen = NULL;
    const char *name;
    json_t *machine;
    bool runs = false;
    json_object_foreach(all->machines, name, machine) {
        if (!runs && apply_machine_has(machine, "gateway")) {
            const json_t *process = node_process_find(all->processes, name, "gateway");
            runs = node_is_heard(process);
            chosen = runs || chosen == NULL ? machine : chosen;
            all->plan->s3_is_to_come = !runs && (all->plan->s3_is_to_come || process == NULL);
        }
    }
    if (chosen == NULL || all->plan->apply->has_endpoint) {
        return ERRC_OK;
    }
    char *address = apply_machine_address(chosen, MACHINE_S3_PORT), *url = mem_format("http://%s", address);
    enum errc rc = s3_client_endpoint_set(&all->plan->apply->s3, url, e);
    mem_free(url);
    mem_free(address);
    return rc;
}

static enum errc machines_plan(struct nodes *all, struct error *e)
{
    struct apply_plan *plan = all->plan;
    if (!plan->apply->is_new && (kinship_check(all, e) != ERRC_OK || voter_count_check(all, e) != ERRC_OK)) {
        return e->code;
    }
    enum errc rc = codes_check(all, e);
    rc = rc == ERRC_OK && plan->apply->is_new ? founding_plan(all, e) : rc;
    rc = rc == ERRC_OK ? role_plan(all, "metadata", e) : rc;
    size_t count = plan->count;
    rc = rc == ERRC_OK ? role_plan(all, "storage-node", e) : rc;
    if (plan->count > count) {
        (void)json_object_set_new(plan->steps[plan->count - 1].data, "is_last", json_true());
    }
    rc = rc == ERRC_OK ? role_plan(all, "gateway", e) : rc;
    return rc == ERRC_OK ? endpoint_choose(all, e) : rc;
}

enum errc apply_nodes_plan(struct apply_plan *plan, struct error *e)
{
    struct nodes all = { .plan = plan, .file = &plan->apply->file, .machines = json_object_get(plan->apply->file.root, "nodes") };
    json_t *metadata = NULL;
    if (all.machines == NULL) {
        return ERRC_OK;
    }
    enum errc rc = apply_ask(plan->apply, "nodes", NULL, &plan->nodes, e);
    rc = rc == ERRC_OK ? apply_ask(plan->apply, "metadata", NULL, &metadata, e) : rc;
    all.processes = json_object_get(plan->nodes, "nodes");
    all.members = json_object_get(metadata, "members");
    all.seen = json_object();
    plan->disks = node_disks_index(plan->status);
    rc = rc == ERRC_OK ? machines_plan(&all, e) : rc;
    json_decref(all.seen);
    json_decref(metadata);
    return rc;
}
