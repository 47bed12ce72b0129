#include "features/migration/users/import_rights.h"

#include "gateway/access/policy/minio_policy.h"
#include "gateway/access/policy/policy.h"

#include <stdio.h>

#define RENAMED_PREFIX "minio-"

static bool names_have(const struct slice *names, uint32_t count, struct slice name)
{
    for (uint32_t i = 0; i < count; i++) {
        if (slice_equal(names[i], name)) {
            return true;
        }
    }
    return false;
}

/* Neither list has a name twice. */
static bool names_equal(const struct slice *names, uint32_t count, const struct slice *others, uint32_t other_count)
{
    for (uint32_t i = 0; i < other_count; i++) {
        if (!names_have(names, count, others[i])) {
            return false;
        }
    }
    return count == other_count;
}

bool import_rights_equal(const struct identity *existing, const struct identity *wanted)
{
    return existing->damage == ERRC_OK && slice_equal(existing->name, wanted->name) && existing->disabled == wanted->disabled &&
           existing->inline_count == 0 && existing->boundary.len == 0 && existing->text.len == 0 && !existing->owns_account &&
           names_equal(existing->attached, existing->attached_count, wanted->attached, wanted->attached_count) &&
           names_equal(existing->groups, existing->group_count, wanted->groups, wanted->group_count);
}

/* Turns the outcome for a policy or group into that for a record which names it. */
static enum errc dependency_check(const struct import_step *step, enum errc outcome, const char *kind, const char *name, struct error *e)
{
    if (outcome == ERRC_EXISTS || (outcome == ERRC_OK && step->options->is_dry_run)) {
        return ERRC_OK;
    }
    return error_set(e, ERRC_INVALID, "its %s '%s' is not imported", kind, name);
}

/* ---- policies ---- */

/* The same text allows more if it was put through IAM or by an earlier release. */
static bool policy_is_same(const struct identity *existing, struct slice text)
{
    return existing->damage == ERRC_OK && !existing->star_is_iam && (existing->is_strict || existing->canned) &&
           minio_policy_equal(existing->text, text);
}

static enum errc policy_name_choose(struct import_step *step, const char *name, struct identity *policy, struct error *e)
{
    char other_name[sizeof(RENAMED_PREFIX) + IDENTITY_NAME_BYTES_MAX];
    (void)snprintf(other_name, sizeof(other_name), RENAMED_PREFIX "%s", name);
    const bool may_rename = identity_name_valid(IDENTITY_POLICY, slice_str(other_name)) &&
                            iam_archive_spelling(step->options->archive, IAM_FILE_POLICIES, other_name) == NULL;
    const struct identity *namesake = identity_set_find(step->set, IDENTITY_POLICY, slice_str(name));
    const struct identity *renamed = may_rename ? identity_set_find(step->set, IDENTITY_POLICY, slice_str(other_name)) : NULL;
    if (renamed != NULL && policy_is_same(renamed, policy->text)) {
        policy->name = renamed->name;
        return ERRC_EXISTS;
    }
    if (namesake != NULL && policy_is_same(namesake, policy->text)) {
        policy->name = namesake->name;
        return ERRC_EXISTS;
    }
    if (namesake == NULL) {
        return ERRC_OK;
    }
    if (!may_rename || renamed != NULL) {
        return error_set(e, ERRC_CONFLICT, "a different policy has this name here, and '%s' is not available either", other_name);
    }
    policy->name = import_step_keep(step, slice_str(other_name));
    return ERRC_OK;
}

/* Returns an outcome as import_step_report() takes it. */
static enum errc policy_plan(struct import_step *step, const char *name, struct identity *policy, json_t *notes, struct error *e)
{
    *policy = (struct identity){ .kind = IDENTITY_POLICY, .name = slice_str(name), .is_strict = true };
    if (policy_canned(policy->name) != NULL && json_object_get(step->options->archive->mapped_policies, name) == NULL) {
        return error_set(e, ERRC_CANCELED, "it is built in, and nobody in the archive has it");
    }
    if (import_name_check(step, IAM_FILE_POLICIES, IDENTITY_POLICY, name, e) != ERRC_OK) {
        return ERRC_INVALID;
    }
    struct enc text = ENC_INIT;
    const enum errc rc =
        minio_policy_import(iam_archive_entry(step->options->archive, IAM_FILE_POLICIES, name), step->level, &text, notes, e);
    policy->text = import_step_keep(step, enc_slice(&text));
    enc_free(&text);
    return rc == ERRC_OK ? policy_name_choose(step, name, policy, e) : rc;
}

void import_rights_decide_policy(struct import_step *step, const char *name)
{
    struct error reason = ERROR_INIT;
    json_t *notes = json_array();
    const enum errc outcome = policy_plan(step, name, &step->record, notes, &reason);
    json_t *details = import_step_report(step, "policy", name, outcome, &reason);
    if (!slice_equal_str(step->record.name, name)) {
        import_details_list(details, "its name here", &step->record.name, 1);
    }
    step->writes = outcome == ERRC_OK;
    if (step->writes) {
        (void)json_array_extend(details, notes);
    }
    json_decref(notes);
}

enum errc import_rights_attach(struct import_step *step, const json_t *mapping, struct identity *holder, struct error *e)
{
    json_t *policies = json_object_get(mapping, "policies"), *unused;
    const char *name;
    if (json_object_size(policies) > IDENTITY_ATTACHED_MAX) {
        return error_set(e, ERRC_LIMIT, "it has more than %d policies", IDENTITY_ATTACHED_MAX);
    }
    json_object_foreach(policies, name, unused)
    {
        struct identity policy;
        struct error policy_error = ERROR_INIT;
        if (iam_archive_entry(step->options->archive, IAM_FILE_POLICIES, name) == NULL) {
            return error_set(e, ERRC_NOT_FOUND, "its policy '%s' is not in the archive", name);
        }
        if (dependency_check(step, policy_plan(step, name, &policy, NULL, &policy_error), "policy", name, e) != ERRC_OK) {
            return ERRC_INVALID;
        }
        if (!names_have(holder->attached, holder->attached_count, policy.name)) {
            holder->attached[holder->attached_count++] = policy.name;
        }
    }
    return ERRC_OK;
}

/* ---- groups ---- */

static enum errc group_plan(struct import_step *step, const char *name, struct identity *group, struct error *e)
{
    const struct iam_archive *archive = step->options->archive;
    *group = (struct identity){ .kind = IDENTITY_GROUP, .name = slice_str(name) };
    if (import_name_check(step, IAM_FILE_GROUPS, IDENTITY_GROUP, name, e) != ERRC_OK ||
        import_status_read(iam_archive_entry(archive, IAM_FILE_GROUPS, name), &group->disabled, e) != ERRC_OK ||
        import_rights_attach(step, iam_archive_entry(archive, IAM_FILE_GROUP_MAPPINGS, name), group, e) != ERRC_OK) {
        return ERRC_INVALID;
    }
    const struct identity *existing = identity_set_find(step->set, IDENTITY_GROUP, group->name);
    if (existing == NULL) {
        return ERRC_OK;
    }
    if (!import_rights_equal(existing, group)) {
        return error_set(e, ERRC_CONFLICT, "a group with this name exists here, with other policies or another status");
    }
    return ERRC_EXISTS;
}

void import_rights_decide_group(struct import_step *step, const char *name)
{
    struct error reason = ERROR_INIT;
    const enum errc outcome = group_plan(step, name, &step->record, &reason);
    json_t *details = import_step_report(step, "group", name, outcome, &reason);
    step->writes = outcome == ERRC_OK;
    if (step->writes) {
        import_details_rights(details, &step->record);
    }
}

enum errc import_rights_give(struct import_step *step, const char *user, json_t *notes, struct error *e)
{
    const json_t *groups = json_object_get(step->options->archive->groups_by_user, user);
    if (json_array_size(groups) > IDENTITY_GROUPS_MAX) {
        return error_set(e, ERRC_LIMIT, "it is in more than %d groups", IDENTITY_GROUPS_MAX);
    }
    for (size_t i = 0; i < json_array_size(groups); i++) {
        const char *name = json_string_value(json_array_get(groups, i));
        struct identity group;
        struct error group_error = ERROR_INIT;
        if (dependency_check(step, group_plan(step, name, &group, &group_error), "group", name, e) != ERRC_OK) {
            return ERRC_INVALID;
        }
        if (group.disabled) {
            step->record.disabled = true;
            (void)json_array_append_new(notes, json_sprintf("MinIO refuses every member of the disabled group '%s'", name));
        }
        step->record.groups[step->record.group_count++] = group.name;
    }
    return import_rights_attach(step, iam_archive_entry(step->options->archive, IAM_FILE_USER_MAPPINGS, user), &step->record, e);
}
