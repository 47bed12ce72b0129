#include "server/supervisor/founding.h"

#include "common/base/mem.h"
#include "common/io/log.h"
#include "server/datadir/unfinished_format.h"
#include "server/supervisor/decisions/own_voter.h"
#include "server/supervisor/decisions/scheme_choice.h"
#include "server/supervisor/dir_access.h"
#include "server/supervisor/machine_dirs.h"
#include "server/supervisor/machine_keys.h"
#include "server/supervisor/machine_voter.h"
#include "server/supervisor/role_setup.h"

#include <string.h>

/* Every directory must have the final record before another machine is admitted, since the unfinished one lets founding begin again. */
static enum errc founding_finish(struct supervisor *supervisor, const json_t *layout, struct error *e)
{
    struct machine_record *record = &supervisor->state.record;
    scheme_choice_note(supervisor->options, layout, record);
    record->founding = FOUNDING_NONE;
    if (machine_record_save(supervisor, e) != ERRC_OK) {
        return e->code;
    }
    char cluster[ID_HEX_BYTES];
    id_hex(record->cluster.bytes, cluster);
    LOG_INFO(log_event("cluster_founded"), log_text("cluster", cluster));
    return ERRC_OK;
}

static enum errc remains_remove(const struct dir_facts *dir, const char *path, void *data, struct error *e)
{
    (void)dir;
    (void)data;
    char *credentials = mem_format("%s/" CREDENTIALS_NAME, path), *voter = mem_format("%s/" VOTER_FOLDER_NAME, path);
    const enum errc rc = folder_tree_remove(credentials, e) == ERRC_OK ? folder_tree_remove(voter, e) : e->code;
    mem_free(credentials);
    mem_free(voter);
    return rc;
}

/* No machine and no client has seen the secret of an unfinished attempt. */
static enum errc attempt_discard(struct supervisor *supervisor, struct error *e)
{
    FOR_EACH_OF (dir, supervisor->facts.dirs, supervisor->facts.disk_count) {
        if (dir->kind == DATA_DIR_KNOWN && dir_access_run(supervisor, dir, remains_remove, NULL, 0, e) != ERRC_OK) {
            return e->code;
        }
    }
    return ERRC_OK;
}

static void credentials_create(struct supervisor *supervisor)
{
    struct credentials credentials;
    struct cluster_id cluster = supervisor->facts.cluster;
    if (cluster_id_is_zero(cluster)) {
        env_random(env_real(), cluster.bytes, ID_BYTES);
    }
    credentials_generate(env_real(), cluster, &credentials);
    memcpy(credentials.access_key, supervisor->root.access_key, sizeof(credentials.access_key));
    memcpy(credentials.secret_key, supervisor->root.secret_key, sizeof(credentials.secret_key));
    machine_keys_take(supervisor, &credentials);
    mem_wipe(&credentials, sizeof(credentials));
}

enum errc founding_create(struct supervisor *supervisor, const json_t *layout, const struct entry_plan *plan, struct error *e)
{
    if (attempt_discard(supervisor, e) != ERRC_OK) {
        return e->code;
    }
    credentials_create(supervisor);
    struct machine_record *record = machine_record_begin(supervisor);
    record->founding = FOUNDING_FROM_EMPTY;
    record->is_forming = true;
    record->is_alone = supervisor->options->machines->count == 1;
    scheme_choice_wish(supervisor->options, record->wish);
    if (machine_dirs_enroll(supervisor, e) != ERRC_OK || machine_keys_settle(supervisor, e) != ERRC_OK ||
        machine_voter_place(supervisor, e) != ERRC_OK || role_run_init(supervisor, plan, e) != ERRC_OK) {
        return e->code;
    }
    return founding_finish(supervisor, layout, e);
}

static enum errc voter_resume(struct supervisor *supervisor, struct error *e)
{
    FOR_EACH_OF (dir, supervisor->facts.dirs, supervisor->facts.dir_count) {
        if (own_voter_is_recorded_in(&supervisor->state.record, dir)) {
            own_voter_note_placed(&supervisor->facts, &supervisor->state, dir);
            return ERRC_OK;
        }
    }
    return error_set(e, ERRC_NOT_FOUND, "the conversion has begun to move the metadata to '%s': give the same directories as before",
                     supervisor->state.record.voter);
}

/* Once metadata has begun to move, only the same voter can continue. Before that, the single server may have run again. */
static enum errc voter_resume_or_place(struct supervisor *supervisor, struct error *e)
{
    FOR_EACH_OF (dir, supervisor->facts.dirs, supervisor->facts.disk_count) {
        if (dir->has_moved_metadata) {
            return voter_resume(supervisor, e);
        }
    }
    struct machine_record *record = machine_record_begin(supervisor);
    record->founding = FOUNDING_FROM_SERVER;
    record->is_alone = true;
    if (machine_dirs_enroll(supervisor, e) != ERRC_OK || machine_voter_place(supervisor, e) != ERRC_OK) {
        return e->code;
    }
    return machine_record_save(supervisor, e);
}

enum errc founding_convert(struct supervisor *supervisor, const json_t *layout, struct error *e)
{
    if (machine_keys_open(supervisor, e) != ERRC_OK || voter_resume_or_place(supervisor, e) != ERRC_OK) {
        return e->code;
    }
    const bool has_moved = supervisor->facts.dirs[supervisor->state.voter.dir].voter.state == COPY_WHOLE;
    if (!has_moved && role_run_init(supervisor, &(struct entry_plan){ .step = ENTRY_CONVERT }, e) != ERRC_OK) {
        return e->code;
    }
    return founding_finish(supervisor, layout, e);
}
