#include "features/migration/users/import_users.h"

#include "common/base/bytes.h"
#include "common/base/digest.h"
#include "common/base/typed_text.h"
#include "features/identity/store/root_keys.h"
#include "features/migration/users/import_keys.h"
#include "features/migration/users/import_rights.h"
#include "gateway/s3/s3_request.h"

#include <stdio.h>
#include <strings.h>

/* A user that the account has made through IAM has another record name, but takes the name too. */
static const struct identity *namesake_find(const struct import_step *step)
{
    const struct identity *user = identity_set_find(step->set, IDENTITY_USER, step->record.name);
    return user != NULL ? user
                        : identity_set_get(step->set, identity_term_in_account(step->record.account, IDENTITY_USER, step->record.name));
}

/* Keys are added to a user that exists only if they get the rights there that the archive gives them. */
static bool existing_adopt(struct import_step *step, const struct identity *existing)
{
    if (!slice_equal(existing->account, step->record.account) || !import_rights_equal(existing, &step->record)) {
        return false;
    }
    step->record = *existing;
    return true;
}

/* Returns an outcome as import_step_report() takes it. */
static enum errc user_plan(struct import_step *step, const char *name, json_t *notes, struct error *e)
{
    const json_t *entry = iam_archive_entry(step->options->archive, IAM_FILE_USERS, name);
    struct identity_key key;
    step->record = (struct identity){ .kind = IDENTITY_USER, .name = slice_str(name), .account = step->options->account };
    if (strcasecmp(name, ACCOUNT_ROOT_NAME) == 0 || s3_name_starts(step->record.name, ROOT_KEY_HOLDER)) {
        return error_set(e, ERRC_INVALID, "this name is reserved");
    }
    if (import_name_check(step, IAM_FILE_USERS, IDENTITY_USER, name, e) != ERRC_OK ||
        import_keys_read_pair(step, name, entry, &key, e) != ERRC_OK || import_status_read(entry, &step->record.disabled, e) != ERRC_OK ||
        import_rights_give(step, name, notes, e) != ERRC_OK) {
        return ERRC_INVALID;
    }
    const struct identity *existing = namesake_find(step);
    if (existing == NULL) {
        return import_keys_add(step, &key, e);
    }
    const struct identity_key *own = import_keys_find(existing, &key);
    if (own == NULL) {
        return error_set(e, ERRC_CONFLICT, "a user with this name and other keys exists here");
    }
    if (own->disabled || own->expires_ms != 0 || own->policy.len > 0 || !existing_adopt(step, existing)) {
        return error_set(e, ERRC_CONFLICT, "it exists here with other rights, another status or in another account");
    }
    return ERRC_EXISTS;
}

void import_users_decide(struct import_step *step, const char *name)
{
    struct error reason = ERROR_INIT;
    json_t *notes = json_array();
    const enum errc outcome = user_plan(step, name, notes, &reason);
    json_t *details = import_step_report(step, "user", name, outcome, &reason);
    if (outcome == ERRC_OK) {
        import_details_rights(details, &step->record);
        (void)json_array_extend(details, notes);
    }
    json_decref(notes);
    if (outcome == ERRC_OK || outcome == ERRC_EXISTS) {
        import_keys_decide(step, name);
        return;
    }
    error_clear(&reason);
    (void)error_set(&reason, ERRC_INVALID, "its user '%s' is skipped", name);
    import_keys_skip(step, name, &reason);
}

static void shared_holder_name(struct slice account, char name[USER_NAME_BYTES_MAX + 1])
{
    if (slice_equal_str(account, ACCOUNT_ROOT)) {
        (void)snprintf(name, USER_NAME_BYTES_MAX + 1, ROOT_KEY_HOLDER);
    } else {
        (void)snprintf(name, USER_NAME_BYTES_MAX + 1, ROOT_KEY_HOLDER "-%.*s", (int)account.len, (const char *)account.data);
    }
}

/* An earlier import, of fewer keys, may have given the key to the shared holder. */
static void single_holder_name(const struct import_step *step, const char *access_key, char name[USER_NAME_BYTES_MAX + 1])
{
    uint8_t hash[SHA256_BYTES];
    const struct identity *owner = identity_set_key_owner(step->set, slice_str(access_key));
    shared_holder_name(step->options->account, name);
    if (owner == NULL || !slice_equal_str(owner->name, name)) {
        sha256_once(access_key, strlen(access_key), hash);
        (void)snprintf(name, USER_NAME_BYTES_MAX + 1, ROOT_KEY_HOLDER "-%016llx", (unsigned long long)load_be64(hash));
    }
}

static void holder_report(struct import_step *step, const char *name)
{
    const struct error none = ERROR_INIT;
    if (step->writes && step->record.id.len == 0) {
        import_details_rights(import_step_report(step, "user", name, ERRC_OK, &none), &step->record);
    }
}

static enum errc root_holder_plan(struct import_step *step, const char *parent, const char *holder, struct error *e)
{
    const struct slice account = step->options->account;
    if (strcmp(parent, step->options->source_root) != 0) {
        return error_set(e, ERRC_NOT_FOUND, "its user '%s' is not in the archive: if that is MinIO's root user, name it with --root-user",
                         parent);
    }
    step->record = (struct identity){ .kind = IDENTITY_USER,
                                      .name = import_step_keep(step, slice_str(holder)),
                                      .account = account,
                                      .attached_count = 1,
                                      .attached = { slice_str(ROOT_KEY_POLICY) } };
    const struct identity *existing = namesake_find(step);
    if (existing != NULL && !existing_adopt(step, existing)) {
        return error_set(e, ERRC_CONFLICT, "the user '%s' is disabled here, or has other rights than " ROOT_KEY_POLICY, holder);
    }
    return ERRC_OK;
}

void import_users_decide_parent(struct import_step *step, const char *name)
{
    struct error reason = ERROR_INIT;
    char holder[USER_NAME_BYTES_MAX + 1];
    shared_holder_name(step->options->account, holder);
    if (root_holder_plan(step, name, holder, &reason) != ERRC_OK) {
        import_keys_skip(step, name, &reason);
        return;
    }
    import_keys_decide(step, name);
    holder_report(step, holder);
}

void import_users_decide_single_key(struct import_step *step, const char *name)
{
    const char *parent = iam_archive_text(iam_archive_entry(step->options->archive, IAM_FILE_KEYS, name), "parent");
    struct error reason = ERROR_INIT;
    char holder[USER_NAME_BYTES_MAX + 1];
    single_holder_name(step, name, holder);
    if (root_holder_plan(step, parent, holder, &reason) != ERRC_OK) {
        (void)import_step_report(step, "key", name, ERRC_INVALID, &reason);
        return;
    }
    import_keys_decide_one(step, name);
    holder_report(step, holder);
}

/* No command is offered if a policy is missing, because that one may hold a Deny. */
static void mapping_report(struct import_step *step, enum iam_file file, const char *name)
{
    struct error reason = ERROR_INIT, flaw = ERROR_INIT;
    struct identity holder = { .attached_count = 0 };
    const enum errc outcome =
        error_set(&reason, ERRC_UNSUPPORTED, "the archive has no such user or group: for one of LDAP or OpenID, use 'cairn idp attach'");
    json_t *details = import_step_report(step, "mapping", name, outcome, &reason);
    if (import_rights_attach(step, iam_archive_entry(step->options->archive, file, name), &holder, &flaw) != ERRC_OK) {
        (void)json_array_append_new(details, json_string(flaw.text));
        return;
    }
    if (holder.attached_count == 0) {
        return;
    }
    struct enc command = ENC_INIT;
    enc_format(&command, "cairn idp attach PROVIDER");
    for (uint32_t i = 0; i < holder.attached_count; i++) {
        char policy[IDENTITY_NAME_BYTES_MAX + 1];
        (void)snprintf(policy, sizeof(policy), "%.*s", (int)holder.attached[i].len, (const char *)holder.attached[i].data);
        enc_u8(&command, ' ');
        typed_text_shell_word(&command, policy);
    }
    enc_format(&command, " --%s ", file == IAM_FILE_GROUP_MAPPINGS ? "group" : "user");
    typed_text_shell_word(&command, name);
    (void)json_array_append_new(details, json_stringn((const char *)command.data, command.len));
    enc_free(&command);
}

void import_users_decide_user_mapping(struct import_step *step, const char *name)
{
    mapping_report(step, IAM_FILE_USER_MAPPINGS, name);
}

void import_users_decide_group_mapping(struct import_step *step, const char *name)
{
    mapping_report(step, IAM_FILE_GROUP_MAPPINGS, name);
}

void import_users_decide_external_mapping(struct import_step *step, const char *name)
{
    mapping_report(step, IAM_FILE_EXTERNAL_MAPPINGS, name);
}
