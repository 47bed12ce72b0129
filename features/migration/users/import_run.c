#include "features/migration/users/import_run.h"

#include "features/identity/store/users_change.h"
#include "features/identity/store/users_view.h"
#include "features/migration/users/import_rights.h"
#include "features/migration/users/import_users.h"
#include "features/service/service_context.h"

#include <stdio.h>

#define PAGE_ITEMS 250
#define PAGE_NS    UINT64_C(500000000)

struct import_run {
    struct service_context *process;
    const struct import_options *options;
    uint64_t deadline_ns;
    json_t *items;
    enum errc status;
    struct error *e;

    import_decide *decide; /* the current step */
    const char *name;
    struct import_step step;
};

bool import_run_walk(const struct iam_archive *archive, size_t *position, import_visit *visit, void *data)
{
    json_t *const *files = archive->files;
    const struct {
        json_t *names, *except;
        import_decide *decide;
    } phases[] = {
        { files[IAM_FILE_POLICIES], NULL, import_rights_decide_policy },
        { files[IAM_FILE_GROUPS], NULL, import_rights_decide_group },
        { files[IAM_FILE_USERS], NULL, import_users_decide },
        { archive->keys_by_parent, files[IAM_FILE_USERS], import_users_decide_parent },
        { archive->single_keys, NULL, import_users_decide_single_key },
        { files[IAM_FILE_USER_MAPPINGS], files[IAM_FILE_USERS], import_users_decide_user_mapping },
        { files[IAM_FILE_GROUP_MAPPINGS], files[IAM_FILE_GROUPS], import_users_decide_group_mapping },
        { files[IAM_FILE_EXTERNAL_MAPPINGS], files[IAM_FILE_USERS], import_users_decide_external_mapping },
    };
    size_t index = 0;
    for (size_t i = 0; i < sizeof(phases) / sizeof(phases[0]); i++) {
        const char *name;
        json_t *unused;
        json_object_foreach(phases[i].names, name, unused)
        {
            if (index++ < *position || json_object_get(phases[i].except, name) != NULL) {
                continue;
            }
            if (!visit(data, phases[i].decide, name)) {
                return false;
            }
            *position = index;
        }
    }
    return true;
}

static void step_decide(struct import_run *run, struct identity_set *set)
{
    import_step_done(&run->step);
    import_step_init(&run->step, run->options, set, env_wall_ms(run->process->env));
    run->step.level = users_view_level(set);
    run->decide(&run->step, run->name);
}

static enum errc step_preview(struct import_run *run)
{
    struct identity_set *set = NULL;
    if (users_view_open(run->process, &set, run->e) != ERRC_OK) {
        return ERRC_UNAVAILABLE;
    }
    step_decide(run, set);
    const enum errc rc = users_view_status(set, run->e);
    users_view_close(set);
    return rc == ERRC_OK ? ERRC_OK : ERRC_UNAVAILABLE;
}

static enum errc record_create(struct users_change *change, struct identity *record)
{
    static const char *const id_prefixes[] = { [IDENTITY_USER] = "AIDA", [IDENTITY_GROUP] = "AGPA", [IDENTITY_POLICY] = "ANPA" };
    char name[IDENTITY_NAME_BYTES_MAX + 1];
    (void)snprintf(name, sizeof(name), "%.*s", (int)record->name.len, (const char *)record->name.data);
    const enum errc rc = identity_target_new_in(change, slice_str(ACCOUNT_ROOT), record->kind, name, id_prefixes[record->kind]);
    record->id = change->target.id;
    record->created_ms = change->now_ms;
    return rc;
}

/* Runs again if any identity changes before the record is written. DENIED: there is nothing to write. */
static enum errc on_change(struct users_change *change)
{
    struct import_run *run = change->data;
    step_decide(run, change->set);
    if (!run->step.writes) {
        return ERRC_DENIED;
    }
    if (identity_account(change->set, ACCOUNT_BY_PRINCIPAL, run->options->account) == NULL) {
        return error_set(change->e, ERRC_CONFLICT, "the account was deleted during the import");
    }
    const enum errc rc = run->step.record.id.len == 0 ? record_create(change, &run->step.record) : ERRC_OK;
    change->target = run->step.record;
    change->only_adds = true;
    return rc;
}

static enum errc step_apply(struct import_run *run)
{
    const enum errc rc = users_change_make(&(struct users_changer){ .process = run->process, .data = run, .decide = on_change }, run->e);
    return rc == ERRC_DENIED ? ERRC_OK : rc;
}

static bool on_step(void *data, import_decide *decide, const char *name)
{
    struct import_run *run = data;
    const size_t item_count = json_array_size(run->items);
    if (item_count >= PAGE_ITEMS || (item_count > 0 && env_now_ns(run->process->env) >= run->deadline_ns)) {
        return false;
    }
    run->decide = decide;
    run->name = name;
    run->status = run->options->is_dry_run ? step_preview(run) : step_apply(run);
    return run->status == ERRC_OK && json_array_extend(run->items, run->step.items) == 0;
}

enum errc import_run_page(struct service_context *process, const struct import_options *options, size_t position, json_t **ret_page,
                          struct error *e)
{
    struct import_run run = {
        .process = process, .options = options, .deadline_ns = env_now_ns(process->env) + PAGE_NS, .items = json_array(), .e = e
    };
    const bool is_complete = import_run_walk(options->archive, &position, on_step, &run);
    if (run.status == ERRC_OK) {
        *ret_page = json_pack("{s:O,s:o}", "items", run.items, "next", is_complete ? json_null() : json_integer((json_int_t)position));
    }
    import_step_done(&run.step);
    json_decref(run.items);
    return run.status;
}
