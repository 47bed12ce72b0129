#include "features/identity/iam/iam_policies.h"

#include "features/identity/iam/iam_page.h"
#include "features/identity/iam/iam_shapes.h"

#include <inttypes.h>
#include <stdio.h>

#define VERSION_ID_BYTES 12

static const enum identity_kind holders[] = { IDENTITY_GROUP, IDENTITY_ROLE, IDENTITY_USER }; /* in the order of their records' names */
#define HOLDER_KINDS (sizeof(holders) / sizeof(holders[0]))

/* ---- who has it ---- */

struct uses {
    struct iam_call *call;
    const struct identity *policy;
    enum iam_use use;
    size_t count;
    enum identity_kind kind; /* that is asked for */
};

static bool is_use(const struct uses *uses, const struct identity *holder)
{
    return uses->use == IAM_AS_BOUNDARY ? slice_equal(holder->boundary, uses->policy->name)
                                        : iam_index(holder->attached, holder->attached_count, uses->policy->name) < holder->attached_count;
}

static struct identity_term term_of(const struct uses *uses)
{
    return uses->use == IAM_AS_BOUNDARY ? identity_term_bounded_by(uses->policy->name)
                                        : identity_term_having(IDENTITY_POLICY, uses->policy->name);
}

/* All accounts have the canned policies: a tenant's question reads his own records, not everybody's. */
static struct identity_term term_for(const struct uses *uses, enum identity_kind kind)
{
    return uses->policy->canned && !iam_is_roots(uses->call) ? identity_term_all_in(uses->call->account, kind) : term_of(uses);
}

static bool on_holder(void *data, const struct identity *holder)
{
    struct uses *uses = data;
    uses->count += holder->kind == uses->kind && iam_is_visible(uses->call, holder) && is_use(uses, holder) ? 1 : 0;
    return true;
}

static bool stop_at_first(void *data, const struct identity *holder)
{
    (void)data;
    (void)holder;
    return false;
}

size_t iam_policy_uses(struct iam_call *call, const struct identity *policy, enum iam_use use)
{
    struct uses uses = { .call = call, .policy = policy, .use = use };
    if (!policy->canned) {
        return identity_set_walk(call->set, term_of(&uses), SLICE_EMPTY, NULL, NULL);
    }
    /* Its holders may belong to any account, so only the first is looked at. */
    if (identity_set_walk(call->set, term_of(&uses), SLICE_EMPTY, stop_at_first, NULL) == 0) {
        return 0;
    }
    for (size_t i = 0; i < HOLDER_KINDS; i++) {
        uses.kind = holders[i];
        (void)identity_set_walk(call->set, term_for(&uses, uses.kind), SLICE_EMPTY, on_holder, &uses);
    }
    return uses.count;
}

static bool use_read(struct iam_call *call, enum iam_use *ret_use)
{
    size_t index;
    const bool ok = iam_choice_read(call, "PolicyUsageFilter", (const char *const[]){ "PermissionsPolicy", "PermissionsBoundary", NULL },
                                    &index);
    *ret_use = index == 1 ? IAM_AS_BOUNDARY : IAM_AS_POLICY;
    return ok;
}

static bool holder_fits(struct iam_page *page, const struct identity *holder)
{
    const struct uses *uses = page->data;
    return holder->kind == uses->kind && is_use(uses, holder);
}

static void holder_write(struct iam_page *page, const struct identity *holder)
{
    struct iam_call *call = page->call;
    s3_xml_open(call->out, "member");
    s3_xml_element(call->out, iam_word(call, "", holder->kind, "Name"), identity_short_name(holder->name));
    s3_xml_element(call->out, iam_word(call, "", holder->kind, "Id"), holder->id);
    s3_xml_close(call->out, "member");
}

bool iam_policy_holders(struct iam_call *call)
{
    struct uses uses = { .call = call, .policy = call->entity };
    struct iam_page page;
    size_t only;
    if (!iam_page_begin(call, &page) || !use_read(call, &uses.use) ||
        !iam_choice_read(call, "EntityFilter", (const char *const[]){ "Group", "Role", "User", NULL }, &only)) {
        return false;
    }
    page.fits = holder_fits;
    page.write = holder_write;
    page.data = &uses;
    for (size_t i = 0; i < HOLDER_KINDS; i++) {
        const char *element = iam_word(call, "Policy", holders[i], "s");
        uses.kind = holders[i];
        s3_xml_open(call->out, element);
        if (i == only || query_text(call->query, "EntityFilter") == NULL) {
            iam_page_walk(&page, term_for(&uses, uses.kind));
        }
        s3_xml_close(call->out, element);
    }
    return iam_page_end(&page);
}

/* ---- policies ---- */

bool iam_policy_create(struct iam_call *call)
{
    struct identity draft = { .path = SLICE_EMPTY };
    if (!iam_new_name_read(call, "PolicyName", &draft.name) || !iam_path_read(call, "Path", &draft.path) ||
        !iam_create(call, draft, "ANPA") || !iam_description_read(call, &call->target->description) ||
        !iam_document_read(call, "PolicyDocument", POLICY_IDENTITY, &call->target->text)) {
        return false;
    }
    call->target->star_is_iam = true;
    call->target->is_strict = true;
    iam_entity_write(call, "Policy", call->target, IAM_WHOLE);
    return true;
}

bool iam_policy_delete(struct iam_call *call)
{
    call->change->remove = true;
    if (iam_policy_uses(call, call->entity, IAM_AS_POLICY) + iam_policy_uses(call, call->entity, IAM_AS_BOUNDARY) > 0) {
        return query_fail(call->query, 409, "DeleteConflict", "Cannot delete a policy attached to entities, or that is a boundary.");
    }
    return call->entity->other_count == 0 ||
           query_fail(call->query, 409, "DeleteConflict", "This policy has more than one version: delete those that are not the default.");
}

static bool is_used(struct iam_page *page, const struct identity *policy)
{
    return iam_policy_uses(page->call, policy, *(const enum iam_use *)page->data) > 0;
}

static void policy_write(struct iam_page *page, const struct identity *policy)
{
    iam_entity_write(page->call, "member", policy, IAM_BRIEF);
}

/* Their keys come before those of all records. */
static void canned_list(struct iam_page *page)
{
    struct slice keys[POLICY_CANNED_COUNT];
    const struct identity *canned[POLICY_CANNED_COUNT];
    for (size_t i = 0; i < POLICY_CANNED_COUNT; i++) {
        canned[i] = identity_set_find(page->call->set, IDENTITY_POLICY, slice_str(policy_canned_name(i)));
        const bool fits = iam_page_has_path(page, canned[i]) && (page->fits == NULL || page->fits(page, canned[i]));
        keys[i] = slice_str(fits ? arena_format(&page->call->query->arena, "canned/%s", policy_canned_name(i)) : "");
    }
    for (size_t i; (i = iam_page_next(page, keys, POLICY_CANNED_COUNT)) < POLICY_CANNED_COUNT && iam_page_takes(page, keys[i]);) {
        policy_write(page, canned[i]);
    }
}

bool iam_policy_list(struct iam_call *call)
{
    enum { ALL, CANNED, LOCAL };
    struct iam_page page;
    enum iam_use use;
    size_t scope;
    bool only_attached;
    if (!iam_page_begin(call, &page) || !use_read(call, &use) || !iam_flag_read(call, "OnlyAttached", &only_attached) ||
        !iam_choice_read(call, "Scope", (const char *const[]){ "All", "AWS", "Local", NULL }, &scope)) {
        return false;
    }
    page.fits = only_attached || query_text(call->query, "PolicyUsageFilter") != NULL ? is_used : NULL;
    page.write = policy_write;
    page.data = &use;
    s3_xml_open(call->out, "Policies");
    if (scope != LOCAL) {
        canned_list(&page);
    }
    if (scope != CANNED) {
        iam_page_walk(&page, identity_term_all_in(call->account, IDENTITY_POLICY));
    }
    s3_xml_close(call->out, "Policies");
    return iam_page_end(&page);
}

/* ---- versions: the one in force has the index other_count ---- */

struct identity_version iam_version_in_force(const struct identity *policy)
{
    return (struct identity_version){ policy->version > 0 ? policy->version : 1,
                                      policy->version_ms > 0 ? policy->version_ms : policy->created_ms, policy->text, policy->is_strict };
}

static struct identity_version version_at(const struct identity *policy, size_t index)
{
    return index < policy->other_count ? policy->others[index] : iam_version_in_force(policy);
}

static void version_write(struct enc *out, struct identity_version version, bool is_default)
{
    enc_format(out, "<VersionId>v%" PRIu32 "</VersionId>", version.number);
    s3_xml_element_bool(out, "IsDefaultVersion", is_default);
    s3_xml_element_time(out, "CreateDate", version.created_ms);
}

static bool version_find(struct iam_call *call, uint32_t *ret_index)
{
    char id[VERSION_ID_BYTES];
    const char *text;
    if (!query_text_check(call->query, "VersionId", 2, IDENTITY_NAME_BYTES_MAX, ".-", &text)) {
        return false;
    }
    for (*ret_index = 0; *ret_index <= call->entity->other_count; (*ret_index)++) {
        (void)snprintf(id, sizeof(id), "v%" PRIu32, version_at(call->entity, *ret_index).number);
        if (strcmp(id, text) == 0) {
            return true;
        }
    }
    return iam_absent(call, "policy version", text);
}

static void version_swap(struct identity *policy, uint32_t index)
{
    const struct identity_version chosen = policy->others[index];
    policy->others[index] = iam_version_in_force(policy);
    policy->version = chosen.number;
    policy->version_ms = chosen.created_ms;
    policy->text = chosen.text;
    policy->is_strict = chosen.is_strict;
}

/* star_is_iam stays: it is of all versions, and an older one must not come to allow more than when it was written. */
bool iam_version_create(struct iam_call *call)
{
    struct identity *policy = call->target;
    struct identity_version made = { .number = (policy->versions_made > 0 ? policy->versions_made : 1) + 1,
                                     .created_ms = call->change->now_ms,
                                     .is_strict = true };
    bool is_default;
    if (!iam_flag_read(call, "SetAsDefault", &is_default) || !iam_document_read(call, "PolicyDocument", POLICY_IDENTITY, &made.text) ||
        !iam_revision_check(call, policy->text)) {
        return false;
    }
    if (policy->other_count == IDENTITY_VERSIONS_MAX - 1) {
        return iam_full(call, "VersionsPerPolicy", IDENTITY_VERSIONS_MAX);
    }
    policy->versions_made = made.number;
    policy->others[policy->other_count++] = made;
    if (is_default) {
        version_swap(policy, policy->other_count - 1);
    }
    s3_xml_open(call->out, "PolicyVersion");
    version_write(call->out, made, is_default);
    s3_xml_close(call->out, "PolicyVersion");
    return true;
}

bool iam_version_get(struct iam_call *call)
{
    uint32_t index;
    if (!version_find(call, &index)) {
        return false;
    }
    s3_xml_open(call->out, "PolicyVersion");
    iam_document_write(call->out, "Document", version_at(call->entity, index).text);
    version_write(call->out, version_at(call->entity, index), index == call->entity->other_count);
    s3_xml_close(call->out, "PolicyVersion");
    return true;
}

bool iam_version_delete(struct iam_call *call)
{
    struct identity *policy = call->target;
    uint32_t index;
    if (!version_find(call, &index)) {
        return false;
    }
    if (index == policy->other_count) {
        return query_fail(call->query, 409, "DeleteConflict", "Cannot delete the default version of a policy.");
    }
    iam_remove(policy->others, sizeof(policy->others[0]), &policy->other_count, index);
    return true;
}

bool iam_version_choose(struct iam_call *call)
{
    uint32_t index;
    if (!version_find(call, &index)) {
        return false;
    }
    call->change->same = index == call->target->other_count;
    if (!call->change->same) {
        version_swap(call->target, index);
    }
    return true;
}

static void member_write(struct iam_call *call, size_t index)
{
    version_write(call->out, version_at(call->entity, index), index == call->entity->other_count);
}

/* The newest first. */
bool iam_version_list(struct iam_call *call)
{
    struct slice keys[IDENTITY_VERSIONS_MAX];
    for (uint32_t i = 0; i <= call->entity->other_count; i++) {
        keys[i] = slice_str(arena_format(&call->query->arena, "%08" PRIx32, UINT32_MAX - version_at(call->entity, i).number));
    }
    return iam_page_of_keys(call, "Versions", keys, call->entity->other_count + 1, member_write);
}
