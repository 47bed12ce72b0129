#include "server/supervisor/founding.h"

#include "common/base/mem.h"
#include "common/io/log.h"
#include "server/datadir/process_identity.h"
#include "server/datadir/unfinished_format.h"
#include "server/supervisor/machine_dirs.h"
#include "server/supervisor/machine_keys.h"
#include "server/supervisor/machine_voter.h"
#include "server/supervisor/role_setup.h"
#include "server/supervisor/scheme_choice.h"

#include <string.h>

/* Every directory must have the final record before another machine is admitted, since the unfinished one lets founding begin again. */
static enum errc founding_finish(struct supervisor *supervisor, const json_t *layout, struct error *e)
{
    scheme_choice_note(supervisor, layout);
    (void)machine_record_set(supervisor, "founding", NULL);
    if (machine_record_save(supervisor, e) != ERRC_OK) {
        return e->code;
    }
    LOG_INFO(log_event("cluster_founded"), log_text("cluster", member_text(supervisor->record, "cluster")));
    return ERRC_OK;
}

static enum errc remains_remove(const char *dir, const char *name, struct error *e)
{
    char *path = mem_format("%s/%s", dir, name);
    const enum errc rc = folder_tree_remove(path, e);
    mem_free(path);
    return rc;
}

/* No machine and no client has seen the secret of an unfinished attempt. */
static enum errc attempt_discard(const struct supervisor *supervisor, struct error *e)
{
    if (machine_dirs_have(supervisor, "segments")) {
        return error_set(e, ERRC_EXISTS,
                         "the directories hold data, although their cluster was never completed: mount all of this machine's disks");
    }
    for (unsigned i = 0; i < supervisor->dir_count; i++) {
        const struct data_dir *dir = &supervisor->dirs[i].found;
        if (dir->kind == DATA_DIR_KNOWN &&
            (remains_remove(dir->path, CREDENTIALS_NAME, e) != ERRC_OK || remains_remove(dir->path, "voter", e) != ERRC_OK)) {
            return e->code;
        }
    }
    return ERRC_OK;
}

static void credentials_create(struct supervisor *supervisor)
{
    struct credentials credentials;
    if (cluster_id_is_zero(supervisor->cluster)) {
        env_random(env_real(), supervisor->cluster.bytes, ID_BYTES);
    }
    credentials_generate(env_real(), supervisor->cluster, &credentials);
    memcpy(credentials.access_key, supervisor->root.access_key, sizeof(credentials.access_key));
    memcpy(credentials.secret_key, supervisor->root.secret_key, sizeof(credentials.secret_key));
    machine_keys_take(supervisor, &credentials);
    mem_wipe(&credentials, sizeof(credentials));
}

enum errc founding_create(struct supervisor *supervisor, const json_t *layout, struct scheme scheme, struct error *e)
{
    const struct server_options *options = supervisor->options;
    if (attempt_discard(supervisor, e) != ERRC_OK) {
        return e->code;
    }
    credentials_create(supervisor);
    json_t *members = json_pack("{s:s,s:b,s:b,s:s,s:o}", "founding", STAGE_EMPTY, "forming", true, "alone", options->machines->count == 1,
                                "zone", options->zone, "wish", scheme_choice_wish(options));
    if (machine_dirs_enroll(supervisor, members, e) != ERRC_OK || machine_keys_settle(supervisor, e) != ERRC_OK ||
        machine_voter_place(supervisor, e) != ERRC_OK || role_run_init(supervisor, scheme, e) != ERRC_OK) {
        return e->code;
    }
    return founding_finish(supervisor, layout, e);
}

/* Once metadata has begun to move, only the same voter can continue. Before that, the single server may have run again. */
static enum errc voter_resume_or_place(struct supervisor *supervisor, struct error *e)
{
    if (machine_dirs_have(supervisor, "metadata-moved")) {
        supervisor->voter_data = mem_strdup(member_text(supervisor->record, "voter"));
        return ERRC_OK;
    }
    json_t *members = json_pack("{s:s,s:b,s:s}", "founding", STAGE_SINGLE, "alone", true, "zone", supervisor->options->zone);
    if (machine_dirs_enroll(supervisor, members, e) != ERRC_OK || machine_voter_place(supervisor, e) != ERRC_OK) {
        return e->code;
    }
    return machine_record_save(supervisor, e);
}

enum errc founding_convert(struct supervisor *supervisor, struct error *e)
{
    for (unsigned i = 0; i < supervisor->dir_count; i++) {
        if (supervisor->dirs[i].found.kind != DATA_DIR_KNOWN) {
            return error_set(e, ERRC_NOT_FOUND,
                             "'%s' is not a disk of this server: mount it, or leave it out until the server has been converted",
                             supervisor->dirs[i].found.path);
        }
    }
    if (machine_keys_open(supervisor, e) != ERRC_OK || voter_resume_or_place(supervisor, e) != ERRC_OK) {
        return e->code;
    }
    struct process_identity identity;
    const bool has_moved = process_identity_read(env_real(), supervisor->voter_data, &identity, NULL) == ERRC_OK;
    if (!has_moved && role_run_init(supervisor, (struct scheme){ 0, 0 }, e) != ERRC_OK) {
        return e->code;
    }
    json_auto_t *layout = json_pack("[o]", machine_dirs_sizes(supervisor));
    return founding_finish(supervisor, layout, e);
}
