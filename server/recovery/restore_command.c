/* `cairn recovery restore`. README.md lists its steps, and what a crash at each leaves. */
#include "common/base/for_each.h"
#include "common/base/mem.h"
#include "common/base/wording.h"
#include "common/rpc/rpc_schema.h"
#include "metadata/voter/voter_rebuild.h"
#include "server/cluster/machine_json.h"
#include "server/datadir/unfinished_format.h"
#include "server/recovery/restore_sources.h"
#include "server/recovery/server_restore.h"
#include "server/recovery/voter/restored_voter.h"
#include "tools/cli/admin_run.h"

#define VOTER_OPTIONS 4

struct restore {
    struct restore_session *session;
    struct restore_sources *sources;
    const json_t *machine; /* that gets the voter; NULL for separate roles */
    char *words[VOTER_OPTIONS + 1];
    int word_count;
    struct server_options options; /* borrows the words */
    struct process_identity voter;
};

static bool is_from_remote(const struct restore *restore)
{
    return command_has(restore->session->call, "--from");
}

static void word_add(struct restore *restore, const char *option, const char *value)
{
    if (value != NULL) {
        restore->words[restore->word_count++] = mem_format("%s=%s", option, value);
    }
}

static enum errc machine_words_add(struct restore *restore, struct error *e)
{
    if (restore->word_count > 1) {
        return error_set(e, ERRC_INVALID, "a machine chooses --data, --listen, --advertise and --name by itself");
    }
    char *folder = machine_reach_voter_folder(&restore->session->machines, e);
    word_add(restore, "--data", folder);
    word_add(restore, "--advertise", member_text(restore->machine, "voter"));
    word_add(restore, "--name", member_text(restore->machine, "name"));
    mem_free(folder);
    return e->code;
}

static enum errc options_read(struct restore *restore, struct error *e)
{
    static const char *const names[VOTER_OPTIONS] = { "--data", "--listen", "--advertise", "--name" };
    const struct server_options *options = &restore->options;
    if (!is_from_remote(restore) && command_has(restore->session->call, "--endpoint")) {
        return error_set(e, ERRC_INVALID, "--endpoint needs --from");
    }
    restore->words[restore->word_count++] = mem_strdup("restore");
    for (unsigned i = 0; i < VOTER_OPTIONS; i++) {
        word_add(restore, names[i], command_value(restore->session->call, names[i]));
    }
    if ((restore->machine != NULL && machine_words_add(restore, e) != ERRC_OK) ||
        server_options_parse(SERVER_METADATA_REBUILD, restore->word_count, restore->words, &restore->options, e) != ERRC_OK) {
        return e->code;
    }
    if (options->advertise.port == 0 && (options->listen.port == 0 || server_address_is_any(&options->listen))) {
        return error_set(e, ERRC_INVALID, "give the address at which others reach the new voter, with --listen or --advertise");
    }
    return ERRC_OK;
}

/* ---- the database ---- */

static bool is_member(const struct meta_node *node, enum cluster_role role)
{
    return node->role == role && node->state != META_NODE_REMOVED_FOR_EVER;
}

/* Any of them may have been the only one that was online when the last pieces were written. */
static unsigned missing_disks_print(const struct restore_session *session)
{
    unsigned count = 0;
    for (uint32_t i = 0; i < session->map.disk_count; i++) {
        const struct meta_disk *disk = &session->map.disks[i];
        const struct meta_node *node = meta_cluster_node(&session->map, disk->node);
        if (node != NULL && disk->state != META_DISK_REMOVED && id_table_find(&session->cluster.disks, disk->id.bytes) == NULL) {
            (void)printf("The disk %.*s:%.*s does not answer.\n", (int)node->name.len, (const char *)node->name.data, (int)disk->path.len,
                         (const char *)disk->path.data);
            count++;
        }
    }
    return count;
}

static enum errc completeness_check(const struct restore_session *session, struct error *e)
{
    const struct log_replay *replay = &session->replay;
    const bool may_have_more =
        missing_disks_print(session) > 0 || session->disks->pieces.list.silent_disks > 0 || replay->obstacle.code == ERRC_UNAVAILABLE;
    if (may_have_more && !command_has(session->call, "--partial")) {
        return error_set(e, ERRC_UNAVAILABLE,
                         "nothing was changed: disks that do not answer may hold more. Bring them back, or add --partial if they are lost");
    }
    return ERRC_OK;
}

/* Its successor has the same name, so only the id of its storage node can tell. */
static bool machine_was_replaced(const struct restore *restore)
{
    const struct reached_process *storage =
        cluster_reach_add(&restore->session->cluster, ROLE_STORAGE_NODE, slice_str(member_text(restore->machine, "storage")));
    const struct meta_node *node = storage->client != NULL ? meta_cluster_node(&restore->session->map, storage->id) : NULL;
    return node != NULL && node->state == META_NODE_REMOVED_FOR_EVER;
}

/* It would stop as soon as it learns of its removal, and take the only voter with it. */
static enum errc machine_check_member(const struct restore *restore, struct error *e)
{
    if (restore->machine == NULL) {
        return ERRC_OK;
    }
    const char *name = member_text(restore->machine, "name");
    bool was_removed = false, is_listed = false;
    FOR_EACH_OF (node, restore->session->map.nodes, restore->session->map.node_count) {
        if (node->role == ROLE_STORAGE_NODE && slice_equal_str(node->name, name)) {
            is_listed |= is_member(node, ROLE_STORAGE_NODE);
            was_removed |= !is_member(node, ROLE_STORAGE_NODE);
        }
    }
    if ((was_removed && !is_listed) || machine_was_replaced(restore)) {
        return error_set(e, ERRC_CONFLICT, "%s was removed from the cluster, or replaced: run this on another machine", name);
    }
    return ERRC_OK;
}

static void moment_print(struct restore_session *session, const struct restore_source *source, struct restore_origin origin)
{
    const struct log_replay *replay = &session->replay;
    char moment[MOMENT_TEXT_BYTES];
    if (replay->pieces_left == 1) {
        (void)printf("The last piece of the log is unfinished or damaged: %s.\n", replay->obstacle.text);
    } else if (replay->pieces_left > 1) {
        (void)printf("The log is damaged, and its last %llu pieces cannot be used: %s.\n", (unsigned long long)replay->pieces_left,
                     replay->obstacle.text);
    }
    (void)printf("The %s has every change up to %s (log entry %llu, %s).\n", source->kind == SOURCE_VOTER ? "voter" : "backup",
                 origin.point.wall_ms != 0 ? restore_moment_text(origin.point.wall_ms, moment) : "an unknown moment",
                 (unsigned long long)origin.point.index, COUNT_OF((unsigned long long)restore_session_objects(session), "object"));
}

static enum errc database_load(struct restore *restore, const char *folder, struct restore_origin *ret_origin, struct error *e)
{
    struct restore_session *session = restore->session;
    struct restore_sources *sources = restore->sources;
    if (restore_sources_load(sources, folder, e) == ERRC_CONFLICT) {
        return e->code;
    }
    restore_sources_print(sources);
    if (e->code != ERRC_OK || cluster_reach_check_no_majority(&session->cluster, e) != ERRC_OK ||
        (!is_from_remote(restore) && completeness_check(session, e) != ERRC_OK) || restore_sources_judge(sources, e) != ERRC_OK ||
        machine_check_member(restore, e) != ERRC_OK) {
        return e->code;
    }
    *ret_origin = source_origin(&sources->facts, sources->loaded);
    moment_print(session, sources->loaded, *ret_origin);
    return session->kv->vt->flush(session->kv, e);
}

static enum errc voter_create(struct restore *restore, struct error *e)
{
    struct restore_session *session = restore->session;
    struct restored_voter voter = { .options = &restore->options,
                                    .secrets = &session->secrets,
                                    .terms.admits_only_root = command_has(session->call, "--root-only") };
    char *folder = voter_rebuild_folder(restore->options.data);
    const enum errc rc = database_load(restore, folder, &voter.terms.origin, e);
    mem_free(folder);
    restore_session_unload(session);
    if (rc != ERRC_OK) {
        return rc;
    }
    voter.terms.highest_term = restore_sources_highest_term(restore->sources);
    voter.epoch = session->cluster.epoch;
    return restored_voter_create(&voter, &restore->voter, e);
}

/* A machine's folder holds nothing but earlier attempts. With separate roles, the operator's must not be another process's. */
static enum errc folder_prepare(struct restore *restore, struct error *e)
{
    const struct voter_dir dir = { .path = restore->options.data };
    const struct cluster_id cluster = restore->session->secrets.credentials.cluster;
    struct process_identity found;
    if (process_identity_read(env_real(), dir.path, &found, NULL) == ERRC_OK &&
        (found.role != ROLE_METADATA || !cluster_id_equal(found.cluster, cluster))) {
        return error_set(e, ERRC_EXISTS, "'%s' belongs to another process: give an empty --data", dir.path);
    }
    char *attempt = mem_format("%s/metadata", dir.path);
    const enum errc rc = restore->machine != NULL ? folder_tree_remove(attempt, e) : ERRC_OK;
    mem_free(attempt);
    return rc == ERRC_OK ? voter_rebuild_begin(env_real(), cluster, &dir, e) : rc;
}

static enum errc voter_write(struct restore *restore, struct error *e)
{
    struct env *env = env_real();
    struct env_file *lock = NULL;
    if (process_identity_lock(env, restore->options.data, &lock, e) != ERRC_OK) {
        return e->code;
    }
    if (folder_prepare(restore, e) == ERRC_OK && voter_create(restore, e) != ERRC_OK) {
        voter_rebuild_abandon(env, restore->options.data);
    }
    env->vt->close(env, lock);
    return e->code;
}

/* ---- fencing ---- */

static void nodes_fence(struct restore *restore)
{
    struct cluster_reach *cluster = &restore->session->cluster;
    struct enc head = ENC_INIT, reply = ENC_INIT;
    enc_u64(&head, restore->voter.epoch);
    enc_raw(&head, restore->voter.node.bytes, ID_BYTES);
    enc_bytes(&head, slice_str(restore->voter.address));
    for (struct reached_process *node = cluster->processes; node != NULL; node = node->next) {
        if (node->client != NULL) {
            error_clear(&node->error);
            node->is_fenced = cluster_reach_call(cluster, node, RPC_RESTORE_FENCE, enc_slice(&head), &reply, &node->error) == ERRC_OK;
        }
    }
    enc_free(&head);
    enc_free(&reply);
}

/* NULL: it is fenced. */
static const char *unfenced_reason(const struct restore_session *session, const struct meta_node *node)
{
    for (size_t i = 0; i < json_array_size(session->machines.machines); i++) {
        const json_t *machine = json_array_get(session->machines.machines, i);
        if (slice_equal_str(node->name, member_text(machine, "name"))) {
            return member_flag(machine, "fenced") ? NULL : member_text(machine, "error");
        }
    }
    if (session->machines.machines != NULL) {
        return "its machine does not answer";
    }
    if (node->role == ROLE_GATEWAY) {
        return "gateways cannot be called";
    }
    const struct reached_process *reached = cluster_reach_find(&session->cluster, node->id);
    if (reached == NULL) {
        return "it does not answer";
    }
    return reached->is_fenced ? NULL : reached->error.text;
}

static void outcome_print(const struct restore *restore)
{
    const struct meta_cluster_reply *map = &restore->session->map;
    unsigned unfenced_count = 0;
    for (const struct meta_node *node = map->nodes; node < map->nodes + map->node_count; node++) {
        const char *reason = unfenced_reason(restore->session, node);
        if (reason != NULL && (is_member(node, ROLE_STORAGE_NODE) || is_member(node, ROLE_GATEWAY))) {
            (void)printf("Not fenced: the %s %.*s (%s)\n", node->role == ROLE_GATEWAY ? "gateway" : "storage node", (int)node->name.len,
                         (const char *)node->name.data, reason);
            unfenced_count++;
        }
    }
    if (unfenced_count == 0) {
        (void)printf("Every storage node and gateway now refuses the former voters.\n");
    } else {
        (void)printf("These accept a former voter until they learn of the restore, so keep the former voters from starting.\n");
    }
    if (restore->machine == NULL) {
        (void)printf("Start the voter:  cairn metadata --data %s --listen %s\n"
                     "If that address is new, restart the processes that were not fenced with it in --join.\n",
                     restore->options.data, restore->voter.address);
    }
    FOR_EACH_OF (source, restore->sources->list, restore->machine == NULL ? restore->sources->facts.count : 0) {
        if (source->kind == SOURCE_VOTER && source->state != SOURCE_SILENT) {
            (void)printf("Stop %s. It is no longer a member.\n", source->place);
        }
    }
    (void)printf("The metadata is restored. Once 'cairn status' answers, run 'cairn recovery finish%s', unless this is a trial.\n",
                 command_has(restore->session->call, "--partial") ? " --partial" : "");
}

static enum errc restore_steps(struct restore *restore, struct error *e)
{
    struct restore_session *session = restore->session;
    if (options_read(restore, e) != ERRC_OK || cluster_reach_check_no_majority(&session->cluster, e) != ERRC_OK) {
        return e->code;
    }
    machine_reach_serve_disks(&session->machines, &session->secrets);
    if (restore_session_reach_nodes(session, e) != ERRC_OK || cluster_reach_check_no_majority(&session->cluster, e) != ERRC_OK ||
        voter_write(restore, e) != ERRC_OK || machine_reach_fence(&session->machines, restore->voter.epoch, e) != ERRC_OK) {
        return e->code;
    }
    if (restore->machine == NULL) {
        nodes_fence(restore);
    }
    outcome_print(restore);
    return ERRC_OK;
}

static enum errc restore_run(struct restore_session *session, struct error *e)
{
    struct restore restore = { .session = session,
                               .sources = restore_sources_create(session),
                               .machine = json_array_get(session->machines.machines, 0) };
    const enum errc rc = restore_steps(&restore, e);
    restore_sources_destroy(restore.sources);
    server_options_close(&restore.options);
    for (int i = 0; i < restore.word_count; i++) {
        mem_free(restore.words[i]);
    }
    return rc;
}

int recovery_restore_command(const struct command_call *call)
{
    struct restore_target target = { .recovery_file = command_value(call, "--recovery-file") };
    struct error e = ERROR_INIT;
    if (call->argument_count > 0) {
        return restore_session_run(call, target, server_restore_run);
    }
    return restore_target_of_cluster(call, &target, &e) == ERRC_OK ? restore_session_run(call, target, restore_run)
                                                                   : admin_usage_fail(e.text);
}
