#include "server/recovery/restore_sources.h"

#include "common/base/for_each.h"
#include "common/base/mem.h"
#include "common/messages/metadata_history.h"
#include "common/rpc/rpc_schema.h"
#include "features/service/json_setting.h"
#include "server/cluster/machine_json.h"
#include "server/recovery/scheduled_remote.h"
#include "server/recovery/voter_source.h"

#include <sys/param.h>
#include <unistd.h>

#define VOTER_START_WAIT_S 20

struct restore_sources *restore_sources_create(struct restore_session *session)
{
    struct restore_sources *sources = mem_zalloc(sizeof(*sources));
    sources->session = session;
    sources->wanted = command_has(session->call, "--from") ? NULL : command_value(session->call, "--backup");
    sources->facts = (struct source_facts){ .sources = sources->list, .accepts_missing = command_has(session->call, "--partial") };
    return sources;
}

void restore_sources_destroy(struct restore_sources *sources)
{
    scheduled_remote_close(sources->remote);
    mem_free(sources);
}

static bool has_from(const struct restore_sources *sources)
{
    return command_has(sources->session->call, "--from");
}

struct restore_source restore_sources_make(const struct restore_sources *sources, enum source_kind kind, const char *name,
                                           const char *place)
{
    struct restore_source source = { .kind = kind, .is_named = sources->wanted != NULL && strcmp(sources->wanted, name) == 0 };
    (void)snprintf(source.name, sizeof(source.name), "%s", name);
    (void)snprintf(source.place, sizeof(source.place), "%s", place);
    return source;
}

/* A source is readable unless it has a problem. */
void restore_sources_put(struct restore_sources *sources, struct restore_source source)
{
    if (source.state == SOURCE_READABLE && source.problem.code != ERRC_OK) {
        source.state = SOURCE_UNREADABLE;
    }
    FOR_EACH_OF (known, sources->list, sources->facts.count) {
        if (known->kind == source.kind && strcmp(known->name, source.name) == 0 && strcmp(known->place, source.place) == 0) {
            *known = source;
            return;
        }
    }
    const size_t room = source.is_named ? SOURCES_MAX : SOURCES_MAX - 1;
    if (sources->facts.count >= room) {
        sources->is_truncated = true;
        return;
    }
    sources->list[sources->facts.count++] = source;
}

/* ---- voters ---- */

static bool is_listed(const struct restore_sources *sources, const struct reached_process *voter)
{
    FOR_EACH_OF (known, sources->list, sources->facts.count) {
        if (known->kind == SOURCE_VOTER && strcmp(known->name, voter->address) == 0) {
            return true;
        }
    }
    return false;
}

static void running_voter_add(struct restore_sources *sources, struct reached_process *voter, const char *place)
{
    struct restore_source source = restore_sources_make(sources, SOURCE_VOTER, voter->address, place);
    struct enc memory = ENC_INIT;
    struct voter_log_reply reply;
    if (cluster_reach_log_read(&sources->session->cluster, voter, VOTER_TAIL_NONE, 0, &memory, &reply, &source.problem) == ERRC_OK) {
        source.point = (struct backup_point){ .index = reply.index, .term = reply.term };
        source.is_forked = reply.is_forked;
    }
    enc_free(&memory);
    if (source.problem.code != ERRC_OK || source.point.index > 0) { /* one that was only joining has nothing */
        restore_sources_put(sources, source);
    }
}

/* A machine can prove that it has no voter. */
static void machine_voter_add(struct restore_sources *sources, const json_t *machine)
{
    struct cluster_reach *cluster = &sources->session->cluster;
    const bool has_answered = !member_is(machine, "name", "");
    char place[SOURCE_PLACE_BYTES];
    (void)snprintf(place, sizeof(place), "the voter of %s", member_text(machine, has_answered ? "name" : "address"));
    struct restore_source source =
        restore_sources_make(sources, SOURCE_VOTER, member_text(machine, has_answered ? "voter" : "address"), place);
    if (!has_answered) {
        source.state = SOURCE_SILENT;
        (void)error_set(&source.problem, ERRC_UNAVAILABLE, "the machine does not answer");
        restore_sources_put(sources, source);
        return;
    }
    struct reached_process *voter = cluster_reach_add(cluster, ROLE_METADATA, slice_str(source.name));
    const bool has_folder = !member_is(machine, "metadata", "");
    for (unsigned waited_s = 0; has_folder && !cluster_reach_retry(cluster, voter) && waited_s < VOTER_START_WAIT_S; waited_s++) {
        (void)sleep(1);
    }
    if (voter->client != NULL) {
        running_voter_add(sources, voter, place);
    } else if (has_folder) {
        (void)error_set(&source.problem, ERRC_UNAVAILABLE, "it does not start from '%s': see the machine's log",
                        member_text(machine, "metadata"));
        restore_sources_put(sources, source);
    } else if (member_flag(machine, "may_have_metadata")) {
        (void)error_set(&source.problem, ERRC_UNAVAILABLE, "a directory that may hold it cannot be read");
        restore_sources_put(sources, source);
    }
}

static void other_voters_add(struct restore_sources *sources)
{
    const bool has_machines = sources->session->machines.machines != NULL;
    for (struct reached_process *voter = sources->session->cluster.processes; voter != NULL; voter = voter->next) {
        if (voter->role != ROLE_METADATA || is_listed(sources, voter)) {
            continue;
        }
        char place[SOURCE_PLACE_BYTES];
        (void)snprintf(place, sizeof(place), "the voter at %s", voter->address);
        if (voter->client != NULL && cluster_reach_find(&sources->session->cluster, voter->id) == voter) {
            running_voter_add(sources, voter, place);
        } else if (voter->client == NULL && !has_machines) {
            struct restore_source source = restore_sources_make(sources, SOURCE_VOTER, voter->address, place);
            source.state = SOURCE_SILENT;
            (void)error_set(&source.problem, ERRC_UNAVAILABLE, "it does not answer");
            restore_sources_put(sources, source);
        }
    }
}

/* ---- the data disks ---- */

static void catalog_add(struct restore_sources *sources, struct piece_name name)
{
    struct piece_store *store = &sources->session->disks->pieces;
    char id[CATALOG_ID_BYTES];
    struct catalog catalog;
    struct restore_source source = restore_sources_make(sources, SOURCE_DISKS, catalog_id(name, id), "the data disks");
    if (backup_catalog_read(store, name, &catalog, &source.problem) == ERRC_OK && !catalog_has_checkpoint(&catalog, &store->list)) {
        (void)error_set(&source.problem, ERRC_NOT_FOUND, "parts of it are missing");
    }
    if (source.problem.code == ERRC_OK) {
        source.point = backup_catalog_end(store, &catalog);
    }
    catalog_free(&catalog);
    restore_sources_put(sources, source);
}

void restore_sources_add_disks(struct restore_sources *sources)
{
    struct piece_store *store = &sources->session->disks->pieces;
    struct restore_source whole = restore_sources_make(sources, SOURCE_DISKS, "", "the data disks");
    if (store->vt->list(store, &whole.problem) != ERRC_OK) {
        restore_sources_put(sources, whole);
        return;
    }
    for (size_t i = 0; i < store->list.count && store->list.entries[i].name.kind == PIECE_CATALOG; i++) {
        catalog_add(sources, store->list.entries[i].name);
    }
}

/* Returns whether it has looked again. */
static bool disks_survey(struct restore_sources *sources)
{
    const uint32_t disk_count = sources->session->cluster.disks.count;
    if (disk_count == sources->surveyed_disk_count) {
        return false;
    }
    sources->surveyed_disk_count = disk_count;
    restore_sources_add_disks(sources);
    return true;
}

static bool node_progress_add(struct cluster_reach *cluster, struct reached_process *node, struct disk_progress *progress)
{
    struct enc reply = ENC_INIT;
    const bool has_answered = node != NULL && cluster_reach_call(cluster, node, RPC_RESTORE_PROGRESS, SLICE_EMPTY, &reply, NULL) == ERRC_OK;
    struct dec dec = dec_of(enc_slice(&reply));
    const uint64_t index = dec_u64(&dec), wall_ms = dec_u64(&dec);
    const bool is_valid = has_answered && dec_done(&dec);
    if (is_valid && index > progress->index) {
        *progress = (struct disk_progress){ .index = index, .wall_ms = wall_ms };
    }
    enc_free(&reply);
    return is_valid;
}

/* A node that does not answer may be the only one that was running at the end. */
static struct disk_progress progress_ask(struct restore_session *session)
{
    struct disk_progress progress = { .is_known = false };
    bool is_complete = true;
    FOR_EACH_OF (node, session->map.nodes, session->map.node_count) {
        if (node->role == ROLE_STORAGE_NODE && node->state != META_NODE_REMOVED_FOR_EVER) {
            is_complete &= node_progress_add(&session->cluster, cluster_reach_find(&session->cluster, node->id), &progress);
        }
    }
    progress.is_known = is_complete && progress.index > 0;
    return progress;
}

/* ---- remotes ---- */

static enum errc named_remote_add(struct restore_sources *sources, struct error *e)
{
    const struct remote_restore remote = restore_session_remote(sources->session);
    struct remote_backup backup;
    if (remote_restore_find(&remote, &backup, e) != ERRC_OK) {
        return e->code;
    }
    struct restore_source source = restore_sources_make(sources, SOURCE_REMOTE, backup.name, remote.from);
    source.point = backup.point;
    source.is_named = true;
    restore_sources_put(sources, source);
    return ERRC_OK;
}

/* An unreadable backup has no place in the log, but its name begins with its time. */
static bool remote_is_older(const struct restore_source *source, const struct restore_source *known)
{
    if (source->problem.code != ERRC_OK) {
        return strcmp(source->name, known->name) < 0;
    }
    return terms_share_history(known->point.term, source->point.term) && backup_point_compare(source->point, known->point) <= 0;
}

/* Of the many backups of a history, only the newest can be chosen without being named. */
static void on_remote_backup(void *data, const struct remote_backup *backup)
{
    struct restore_sources *sources = data;
    struct restore_source source = restore_sources_make(sources, SOURCE_REMOTE, backup->name, scheduled_remote_place(sources->remote));
    source.point = backup->point;
    source.problem = backup->problem;
    FOR_EACH_OF (known, sources->list, sources->facts.count) {
        if (known->kind == SOURCE_REMOTE && known->state == SOURCE_READABLE && remote_is_older(&source, known) && !source.is_named) {
            return;
        }
    }
    restore_sources_put(sources, source);
}

static void scheduled_remote_add(struct restore_sources *sources)
{
    struct error problem = ERROR_INIT;
    if (sources->remote != NULL || (sources->remote = scheduled_remote_open(sources->session, &problem)) == NULL) {
        return;
    }
    const struct remote_restore remote = scheduled_remote_source(sources->remote);
    if (problem.code != ERRC_OK || remote_restore_list(&remote, on_remote_backup, sources, &problem) != ERRC_OK) {
        struct restore_source source = restore_sources_make(sources, SOURCE_REMOTE, "", scheduled_remote_place(sources->remote));
        source.problem = problem;
        restore_sources_put(sources, source);
    }
}

/* ---- loading ---- */

static enum errc voter_load(struct restore_session *session, struct restore_source *source, const char *folder, struct error *e)
{
    struct reached_process *voter = cluster_reach_add(&session->cluster, ROLE_METADATA, slice_str(source->name));
    struct backup_point reached = { .index = 0 };
    if (restore_session_clear(session, folder, e) != ERRC_OK ||
        voter_source_fetch(&session->cluster, voter, folder, &reached, e) != ERRC_OK ||
        restore_session_open_database(session, folder, e) != ERRC_OK ||
        voter_source_replay(&session->cluster, voter, session->machine, &reached, e) != ERRC_OK) {
        return e->code;
    }
    source->point = reached;
    return ERRC_OK;
}

enum errc restore_sources_load_disks(struct restore_session *session, struct restore_source *source, const char *folder, struct error *e)
{
    if (restore_session_find(session, source->name, e) != ERRC_OK || restore_session_load(session, folder, e) != ERRC_OK) {
        return e->code;
    }
    source->point = session->replay.reached;
    return ERRC_OK;
}

static enum errc remote_load(struct restore_sources *sources, const struct restore_source *source, const char *folder, struct error *e)
{
    struct restore_session *session = sources->session;
    struct remote_restore remote = has_from(sources) ? restore_session_remote(session) : scheduled_remote_source(sources->remote);
    remote.backup = source->name;
    if (restore_session_clear(session, folder, e) != ERRC_OK || remote_restore_fetch(&remote, folder, e) != ERRC_OK) {
        return e->code;
    }
    return restore_session_open_database(session, folder, e);
}

static enum errc source_load(struct restore_sources *sources, struct restore_source *source, const char *folder, struct error *e)
{
    switch (source->kind) {
    case SOURCE_VOTER:
        return voter_load(sources->session, source, folder, e);
    case SOURCE_DISKS:
        return restore_sources_load_disks(sources->session, source, folder, e);
    case SOURCE_REMOTE:
        return remote_load(sources, source, folder, e);
    }
    return ERRC_INTERNAL;
}

/* After a rollback, the metadata names the voters that kept the other history. */
static enum errc forked_voters_mark(struct restore_sources *sources, struct error *e)
{
    struct enc value = ENC_INIT;
    struct history history;
    if (restore_session_setting(sources->session, META_SETTING_HISTORY, &value, e) == ERRC_OK &&
        history_decode(enc_slice(&value), &history) != ERRC_OK) {
        (void)error_set(e, ERRC_CORRUPT, "its history is malformed");
    }
    enc_free(&value);
    FOR_EACH_OF (source, sources->list, e->code == ERRC_OK ? sources->facts.count : 0) {
        if (source->kind == SOURCE_VOTER && source->state == SOURCE_READABLE) {
            source->is_forked |=
                history_has_keeper(&history, cluster_reach_add(&sources->session->cluster, ROLE_METADATA, slice_str(source->name))->id);
        }
    }
    return e->code;
}

static enum errc database_learn(struct restore_sources *sources, struct error *e)
{
    struct restore_session *session = sources->session;
    json_auto_t *record = restore_session_setting_json(session, SETTING_RESTORE_RECORD, e);
    if (record == NULL || restore_session_reach_members(session, e) != ERRC_OK) {
        return e->code;
    }
    sources->facts.record = restore_record_parse(record);
    other_voters_add(sources);
    scheduled_remote_add(sources);
    return forked_voters_mark(sources, e);
}

static enum errc best_load(struct restore_sources *sources, const char *folder, struct error *e)
{
    for (;;) {
        /* More disks may have more of the loaded backup's log. */
        const bool is_outdated = disks_survey(sources) && sources->loaded != NULL && sources->loaded->kind == SOURCE_DISKS;
        const struct restore_source *preferred = source_prefer(sources->list, sources->facts.count);
        if (preferred == NULL) {
            sources->loaded = NULL;
            return error_set(e, ERRC_NOT_FOUND, "no copy of the metadata can be read. If you have a remote backup, give --from");
        }
        if (preferred == sources->loaded && !is_outdated) {
            return ERRC_OK;
        }
        struct restore_source *source = sources->loaded = &sources->list[preferred - sources->list];
        if (source_load(sources, source, folder, &source->problem) == ERRC_OK && database_learn(sources, &source->problem) == ERRC_OK) {
            continue;
        }
        source->state = SOURCE_UNREADABLE;
        sources->loaded = NULL;
        /* The next best must not stand in for the named one, nor because this machine lacks space. */
        if (source->is_named || source->problem.code == ERRC_NO_SPACE) {
            return error_set(e, source->problem.code, "%s", source->problem.text);
        }
    }
}

enum errc restore_sources_load(struct restore_sources *sources, const char *folder, struct error *e)
{
    struct restore_session *session = sources->session;
    const char *wanted = command_value(session->call, "--backup");
    for (size_t i = 0; i < json_array_size(session->machines.machines); i++) {
        machine_voter_add(sources, json_array_get(session->machines.machines, i));
    }
    other_voters_add(sources);
    if (cluster_reach_check_no_majority(&session->cluster, e) != ERRC_OK ||
        (has_from(sources) && named_remote_add(sources, e) != ERRC_OK) || best_load(sources, folder, e) != ERRC_OK) {
        return e->code;
    }
    if (wanted != NULL && (sources->loaded == NULL || !sources->loaded->is_named)) {
        sources->loaded = NULL;
        return error_set(e, ERRC_NOT_FOUND, "there is no backup '%s' that can be read", wanted);
    }
    sources->facts.progress = progress_ask(session);
    sources->facts.now_ms = env_wall_ms(env_real());
    return ERRC_OK;
}

/* ---- the outcome ---- */

static const char *relation_text(const struct restore_sources *sources, const struct restore_source *source)
{
    const struct restore_source *loaded = sources->loaded;
    if (loaded == NULL) {
        return "";
    }
    if (source == loaded) {
        return source->is_named ? " (as you asked)" : " (the newest)";
    }
    if (!source_has_more(&sources->facts, source, loaded)) {
        return "";
    }
    return terms_share_history(source->point.term, loaded->point.term) && !source->is_forked ? " (newer)" : " (another history)";
}

static void source_print(const struct restore_sources *sources, const struct restore_source *source)
{
    char moment[MOMENT_TEXT_BYTES];
    (void)printf("  %s%s%s%s\n", source->place, source->name[0] != '\0' ? ", as " : "", source->name, relation_text(sources, source));
    if (source->state != SOURCE_READABLE) {
        (void)printf("      cannot be used: %s\n", source->problem.text);
        return;
    }
    (void)printf("      term %llu, log entry %llu%s%s\n", (unsigned long long)source->point.term, (unsigned long long)source->point.index,
                 source->point.wall_ms != 0 ? ", from " : "",
                 source->point.wall_ms != 0 ? restore_moment_text(source->point.wall_ms, moment) : "");
}

void restore_sources_print(const struct restore_sources *sources)
{
    if (sources->facts.count > 0) {
        (void)printf("Copies of the metadata:\n");
    }
    FOR_EACH_OF (source, sources->list, sources->facts.count) {
        source_print(sources, source);
    }
    FOR_EACH_OF (source, sources->list, sources->facts.count) {
        if (sources->loaded != NULL && sources->loaded->is_named && source_has_more(&sources->facts, source, sources->loaded)) {
            (void)printf("Warning: the copy that you named lacks changes from %s (%s).\n", source->place, source->name);
        }
    }
}

enum errc restore_sources_judge(const struct restore_sources *sources, struct error *e)
{
    if (sources->is_truncated && !sources->loaded->is_named && !sources->facts.accepts_missing) {
        return error_set(e, ERRC_LIMIT,
                         "nothing was changed: there are more copies than can be compared, so a newer one may be unlisted. "
                         "Choose one with --backup, or add --partial");
    }
    const struct source_verdict verdict = source_judge(&sources->facts, sources->loaded);
    switch (verdict.ruling) {
    case SOURCE_TAKE:
        return ERRC_OK;
    case SOURCE_HAS_RIVAL:
        return error_set(e, ERRC_CONFLICT,
                         "nothing was changed: these copies are from different histories, and each has changes that the other lacks. "
                         "Choose with '--backup %s' or '--backup %s'",
                         sources->loaded->name, verdict.other->name);
    case SOURCE_NEEDS_OPTION:
        if (verdict.other->state == SOURCE_READABLE) {
            return error_set(e, ERRC_CONFLICT, "nothing was changed: %s is running and has more. Add --partial to do without it",
                             verdict.other->place);
        }
        return error_set(e, ERRC_UNAVAILABLE,
                         "nothing was changed: %s may have newer metadata. Bring it back, or add --partial if it is lost",
                         verdict.other->place);
    }
    return ERRC_INTERNAL;
}

uint64_t restore_sources_highest_term(const struct restore_sources *sources)
{
    uint64_t term = 0;
    FOR_EACH_OF (source, sources->list, sources->facts.count) {
        term = MAX(term, source->point.term);
    }
    return term;
}
