#include "gateway/access/policy/policy_grants.h"

#include "gateway/access/policy/policy_document.h"
#include "gateway/access/policy/policy_parser.h"

/* An exception from a Deny is a grant too. */
static bool is_grant(const struct policy_statement *statement)
{
    return statement->effect == POLICY_ALLOW || statement->principals.negated;
}

static bool is_name_of(const struct policy_principal *named, const struct principal *principal)
{
    if (named->form == POLICY_PRINCIPAL_USER_NAME) {
        return principal->kind == PRINCIPAL_USER && slice_equal(named->name, principal_full_name(principal));
    }
    return named->form == POLICY_PRINCIPAL_ARN &&
           (slice_equal(named->name, principal->arn) || slice_equal(named->name, principal->role_arn));
}

enum policy_mention policy_statement_mentions(const struct policy *policy, size_t index, const struct principal *principal)
{
    const struct policy_statement *statement = &policy->statements[index];
    enum policy_mention mention = POLICY_MENTION_NONE;
    for (size_t i = 0; i < statement->principals.count; i++) {
        const struct policy_principal *named = &statement->principals.items[i];
        if (!is_name_of(named, principal)) {
            continue;
        }
        if (!is_grant(statement) || name_pin_admits(named->pin, policy_pinned_id(principal))) {
            return POLICY_MENTION_LIVE;
        }
        mention = POLICY_MENTION_DEAD;
    }
    return mention;
}

bool policy_denies_with_exceptions(const struct policy *policy)
{
    for (size_t i = 0; i < policy->statement_count; i++) {
        if (policy->statements[i].effect == POLICY_DENY && policy->statements[i].resources.negated) {
            return true;
        }
    }
    return false;
}

/* ---- edits ---- */

struct comparison {
    const struct policy_edit *edit;
    const json_t *stored, *edited; /* the member Statement of each */
};

/* How a grant of the edited policy relates to the stored grants for the same name. They are bits of a set. */
enum origin { ORIGIN_KEPT = 1, ORIGIN_CHANGED = 2, ORIGIN_NEW = 4 };

/* NULL unless the statement is a grant to this name. */
static const struct policy_principal *grantee_find(const struct policy_statement *statement, struct slice name)
{
    for (size_t i = 0; is_grant(statement) && i < statement->principals.count; i++) {
        if (slice_equal(statement->principals.items[i].name, name)) {
            return &statement->principals.items[i];
        }
    }
    return NULL;
}

static struct name_pin stored_pin_find(const struct policy *stored, struct slice name)
{
    for (size_t i = 0; i < stored->statement_count; i++) {
        const struct policy_principal *named = grantee_find(&stored->statements[i], name);
        if (named != NULL) {
            return named->pin;
        }
    }
    return (struct name_pin){ .is_set = false };
}

static enum origin origin_of(const struct comparison *comparison, size_t index, struct slice name)
{
    const struct policy *stored = comparison->edit->stored;
    enum origin origin = ORIGIN_NEW;
    for (size_t i = 0; i < stored->statement_count; i++) {
        if (grantee_find(&stored->statements[i], name) == NULL ||
            !slice_equal(stored->statements[i].sid, comparison->edit->edited->statements[index].sid)) {
            continue;
        }
        if (json_equal(policy_list_at(comparison->stored, i), policy_list_at(comparison->edited, index))) {
            return ORIGIN_KEPT;
        }
        origin = ORIGIN_CHANGED;
    }
    return origin;
}

static unsigned origins_of(const struct comparison *comparison, struct slice name)
{
    const struct policy *edited = comparison->edit->edited;
    unsigned origins = 0;
    for (size_t i = 0; i < edited->statement_count; i++) {
        if (grantee_find(&edited->statements[i], name) != NULL) {
            origins |= origin_of(comparison, i, name);
        }
    }
    return origins;
}

static enum errc pin_keep(const struct comparison *comparison, const struct policy_principal *named, struct enc *pins, struct error *e)
{
    const struct policy_edit *edit = comparison->edit;
    const struct name_pin pin = stored_pin_find(edit->stored, named->name);
    if (!pin.is_set || name_pins_find(enc_slice(pins), named->name).is_set) {
        return ERRC_OK;
    }
    const struct principal *holder = policy_principal_holder(named, edit->find, edit->data);
    if (holder != NULL && name_pin_admits(pin, policy_pinned_id(holder))) {
        return ERRC_OK;
    }
    const unsigned origins = origins_of(comparison, named->name);
    if (origins == ORIGIN_NEW) {
        return ERRC_OK;
    }
    const bool is_visible = holder != NULL && (edit->account.len == 0 || slice_equal(holder->account.number, edit->account));
    if (origins != ORIGIN_KEPT && is_visible) {
        return error_set(e, ERRC_INVALID,
                         "The policy has a grant for an earlier holder of the name %.*s, which the present one would inherit. Remove that "
                         "name from the policy and save it first.",
                         (int)named->name.len, (const char *)named->name.data);
    }
    name_pins_add(pins, named->name, slice_str(POLICY_NOBODYS_ID));
    return ERRC_OK;
}

enum errc policy_pins_keep(const struct policy_edit *edit, struct enc *pins, struct error *e)
{
    if (edit->stored == NULL) {
        return ERRC_OK;
    }
    json_auto_t *stored = json_loadb((const char *)edit->stored_text.data, edit->stored_text.len, 0, NULL);
    json_auto_t *edited = json_loadb((const char *)edit->edited_text.data, edit->edited_text.len, 0, NULL);
    const struct comparison comparison = { edit, json_object_get(stored, "Statement"), json_object_get(edited, "Statement") };
    enum errc rc = ERRC_OK;
    for (size_t i = 0; rc == ERRC_OK && i < edit->edited->statement_count; i++) {
        const struct policy_statement *statement = &edit->edited->statements[i];
        for (size_t k = 0; rc == ERRC_OK && is_grant(statement) && k < statement->principals.count; k++) {
            rc = pin_keep(&comparison, &statement->principals.items[k], pins, e);
        }
    }
    return rc;
}
