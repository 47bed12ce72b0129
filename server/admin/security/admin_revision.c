#include "server/admin/security/admin_revision.h"

#include "common/base/revision.h"
#include "features/service/service_context.h"
#include "gateway/access/policy/policy_written.h"

json_t *admin_revision_add(json_t *json, struct slice document)
{
    const struct revision revision = revision_of(policy_written_strip(document));
    (void)json_object_set_new(json, "revision", json_string(revision.text));
    return json;
}

unsigned admin_revision_check(const struct users_change *change, struct slice document)
{
    if (json_object_get(change->query->body, "if_revision") == NULL) {
        return 200;
    }
    const struct slice expected = slice_str(identity_body_text(change->query, "if_revision"));
    if (!revision_is_valid(expected)) {
        return server_fail(change->e, 400, "'if_revision' must be the revision that was read with the document, or 'none'");
    }
    return revision_matches(expected, policy_written_strip(document)) ? 200 : server_fail(change->e, 412, REVISION_MISMATCH);
}
