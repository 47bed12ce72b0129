#include "server/export/export_source.h"

#include "common/base/for_each.h"
#include "common/base/mem.h"
#include "common/base/wording.h"
#include "common/messages/metadata_history.h"
#include "features/service/json_setting.h"
#include "metadata/log/mirror.h"
#include "server/export/shadow_folder.h"

#include <string.h>

#define CALL_STALL_MS   20000
#define MAP_ARENA_BYTES (512u << 20)

/* ---- voters ---- */

/* Only its state says which directory a voter's folder is. If that is damaged, the voter does without the folder. */
static struct disk_id folder_id(struct cluster_id cluster, const char *path)
{
    struct mirror mirror;
    struct mirror_state *state = mem_zalloc(sizeof(*state));
    struct disk_id id = { { 0 } };
    mirror_init(&mirror, env_real(), cluster, id, path);
    if (mirror_state_read(&mirror, state, NULL) == ERRC_OK) {
        id = state->self;
    }
    mirror_done(&mirror);
    mem_free(state);
    return id;
}

static enum errc voter_read(struct export_voter *voter, struct stopped_store *store, const char *scratch, struct error *e)
{
    struct voter_dir dirs[VOTER_DIRS_MAX];
    char *shadows[VOTER_DIRS_MAX] = { NULL };
    struct voter_config config = { .env = env_real(),
                                   .kv_factory = kv_factory_rocksdb(),
                                   .executor = store->context.completions,
                                   .cluster = store->dirs->cluster,
                                   .dirs = dirs };
    FOR_EACH_OF (dir, store->dirs->of, store->dirs->count) {
        if (dir->voter_path == NULL || !node_id_equal(dir->voter, voter->node) || config.dir_count == VOTER_DIRS_MAX ||
            e->code != ERRC_OK) {
            continue;
        }
        struct error why = ERROR_INIT;
        char *shadow = shadows[config.dir_count] = mem_format("%s/voter-%u", scratch, (unsigned)(dir - store->dirs->of));
        if (shadow_folder_add(dir->voter_path, shadow, "metadata", &why) == ERRC_NO_SPACE) {
            *e = why;
        } else if (why.code != ERRC_OK) {
            (void)fprintf(stderr, "cairn: warning: the metadata in '%s' cannot be used: %s\n", dir->voter_path, why.text);
        }
        dirs[config.dir_count++] = (struct voter_dir){ folder_id(config.cluster, shadow), shadow };
    }
    const enum errc rc = e->code == ERRC_OK ? stopped_voter_open(&config, &voter->stopped, e) : e->code;
    FOR_EACH_OF (shadow, shadows, config.dir_count) {
        mem_free(*shadow);
    }
    return rc;
}

static const struct export_voter *voter_find(const struct export_source *source, struct node_id node)
{
    FOR_EACH_OF (voter, source->voters, source->voter_count) {
        if (node_id_equal(voter->node, node)) {
            return voter;
        }
    }
    return NULL;
}

static enum errc voter_add(struct export_source *source, const struct export_dir *dir, struct stopped_store *store, const char *scratch,
                           struct error *e)
{
    if (source->voter_count == EXPORT_VOTERS_MAX) {
        return error_set(e, ERRC_INVALID, "the directories belong to more than %u voters", EXPORT_VOTERS_MAX);
    }
    struct export_voter *voter = &source->voters[source->voter_count++];
    const bool is_single = node_id_is_zero(dir->voter);
    char name[ID_HEX_BYTES], place[SOURCE_PLACE_BYTES];
    voter->node = dir->voter;
    id_hex(voter->node.bytes, name);
    (void)snprintf(place, sizeof(place), "the voter in %s", dir->voter_path);
    struct restore_source found =
        restore_sources_make(&source->sources, SOURCE_VOTER, is_single ? "server" : name, is_single ? "the server's directories" : place);
    if (voter_read(voter, store, scratch, &found.problem) == ERRC_NO_SPACE) {
        *e = found.problem;
        return e->code;
    }
    if (voter->stopped.lacks_dirs && !source->sources.facts.accepts_missing) {
        (void)error_set(&found.problem, ERRC_UNAVAILABLE,
                        "half or more of its directories are missing, and may have newer metadata. Give them, or add --partial");
    }
    found.point = (struct backup_point){ .index = voter->stopped.index, .term = voter->stopped.term };
    restore_sources_put(&source->sources, found);
    return ERRC_OK;
}

static bool member_is_readable(const struct export_source *source, const struct raft_core_member *member)
{
    for (unsigned i = 0; i < source->voter_count; i++) {
        const struct restore_source *found = &source->sources.list[i];
        const bool is_single = node_id_is_zero(source->voters[i].node) && member->node[0] == '\0';
        if (found->state == SOURCE_READABLE && (is_single || strcmp(found->name, member->node) == 0)) {
            return true;
        }
    }
    return false;
}

/* A majority has every acknowledged change, so nothing that is missing can matter. */
static bool has_majority(const struct export_source *source)
{
    const struct restore_source *best = source_prefer(source->sources.list, source->voter_count);
    if (best == NULL) {
        return false;
    }
    const struct raft_core_members *members = &source->voters[best - source->sources.list].stopped.members;
    unsigned voting_count = 0, readable_count = 0;
    FOR_EACH_OF (member, members->list, members->count) {
        voting_count += member->votes;
        readable_count += member->votes && member_is_readable(source, member);
    }
    return 2 * readable_count > voting_count;
}

/* ---- loading ---- */

static void session_unload(struct restore_session *session)
{
    if (session->kv == NULL) {
        session->machine = NULL; /* a voter owns it */
    }
    restore_session_unload(session);
}

static enum errc database_learn(struct export_source *source, struct error *e)
{
    struct enc value = ENC_INIT;
    struct history history;
    json_auto_t *record = restore_session_setting_json(&source->session, SETTING_RESTORE_RECORD, e);
    if (record != NULL && restore_session_setting(&source->session, META_SETTING_HISTORY, &value, e) == ERRC_OK &&
        history_decode(enc_slice(&value), &history) != ERRC_OK) {
        (void)error_set(e, ERRC_CORRUPT, "its history is malformed");
    }
    enc_free(&value);
    source->sources.facts.record = restore_record_parse(record);
    for (unsigned i = 0; i < source->voter_count && e->code == ERRC_OK; i++) {
        source->sources.list[i].is_forked |= history_has_keeper(&history, source->voters[i].node);
    }
    return e->code;
}

static enum errc candidate_load(struct export_source *source, struct restore_source *candidate, const char *folder, struct error *e)
{
    struct restore_session *session = &source->session;
    session_unload(session);
    const enum errc rc = candidate->kind == SOURCE_VOTER
                             ? stopped_voter_replay(&source->voters[candidate - source->sources.list].stopped, &session->machine, e)
                             : restore_sources_load_disks(session, candidate, folder, e);
    return rc == ERRC_OK ? database_learn(source, e) : rc;
}

/* A backup may turn out to end earlier than its listing says, and then another source is the best. */
static enum errc best_load(struct export_source *source, const char *folder, struct error *e)
{
    struct restore_sources *sources = &source->sources;
    for (const struct restore_source *best; (best = source_prefer(sources->list, sources->facts.count)) != NULL;) {
        if (sources->wanted != NULL && !best->is_named) {
            return error_set(e, ERRC_NOT_FOUND, "there is no copy '%s' that can be read", sources->wanted);
        }
        if (best == sources->loaded) {
            return ERRC_OK;
        }
        struct restore_source *candidate = sources->loaded = &sources->list[best - sources->list];
        if (candidate_load(source, candidate, folder, &candidate->problem) != ERRC_OK) {
            candidate->state = SOURCE_UNREADABLE;
            sources->loaded = NULL;
        }
        if (candidate->problem.code == ERRC_NO_SPACE) {
            return error_set(e, ERRC_NO_SPACE, "%s", candidate->problem.text);
        }
    }
    return error_set(e, ERRC_NOT_FOUND,
                     "no copy of the metadata can be read. Give more directories, or first run 'cairn recovery restore' if it is lost");
}

static enum errc choice_judge(struct export_source *source, struct error *e)
{
    struct restore_sources *sources = &source->sources;
    if (!has_majority(source) && !sources->facts.accepts_missing) {
        return error_set(e, ERRC_UNAVAILABLE,
                         "the voters that are missing may have newer metadata. Give the directories of most voters, or add --partial");
    }
    sources->facts.accepts_missing = true;
    return restore_sources_judge(sources, e);
}

enum errc export_source_load(struct export_source *source, const struct command_call *call, struct stopped_store *store,
                             const char *scratch, struct error *e)
{
    struct restore_sources *sources = &source->sources;
    sources->session = &source->session;
    sources->wanted = command_value(call, "--backup");
    sources->facts = (struct source_facts){ .sources = sources->list, .accepts_missing = command_has(call, "--partial") };
    arena_init(&source->session.map_arena, MAP_ARENA_BYTES);
    source->session.disks = disk_store_create(
        &(struct disk_store_config){ store->context.completions, store->context.credentials, stopped_store_roster, store, CALL_STALL_MS });
    FOR_EACH_OF (dir, store->dirs->of, store->dirs->count) {
        if (dir->voter_path != NULL && voter_find(source, dir->voter) == NULL && voter_add(source, dir, store, scratch, e) != ERRC_OK) {
            return e->code;
        }
    }
    restore_sources_add_disks(sources);
    char *folder = mem_format("%s/backup", scratch);
    const enum errc rc = best_load(source, folder, e);
    mem_free(folder);
    restore_sources_print(sources);
    if (rc != ERRC_OK || choice_judge(source, e) != ERRC_OK) {
        return e->code;
    }
    ASSERT(sources->loaded != NULL);
    (void)printf("Exporting from %s (log entry %llu, %s).\n", sources->loaded->place, (unsigned long long)sources->loaded->point.index,
                 COUNT_OF(restore_session_objects(&source->session), "object"));
    return ERRC_OK;
}

void export_source_close(struct export_source *source)
{
    session_unload(&source->session);
    FOR_EACH_OF (voter, source->voters, source->voter_count) {
        stopped_voter_close(&voter->stopped);
    }
    catalog_free(&source->session.catalog);
    disk_store_destroy(source->session.disks);
    arena_done(&source->session.map_arena);
}
