/* Advice about remote classes. It never suggests deleting versions, because a standby or a replica would repeat that. */
#include "common/base/mem.h"
#include "server/admin/cluster/status_advice_parts.h"

#include <string.h>

#define RECOVER_FIRST "fetch the objects from a standby, replica or backup before you delete anything (docs/guides/restore.md)."

static void state_advise(const struct advice *advice, const json_t *tier, const char *test)
{
    const char *name = text_of(tier, "name"), *state = text_of(tier, "state"), *error = text_of(tier, "error");
    json_t *list = number_of(tier, "live_bytes") > 0 ? advice->problems : advice->notices;
    char *way_out = number_of(tier, "versions") + number_of(tier, "live_bytes") > 0
                        ? mem_strdup("If its data is gone for good, " RECOVER_FIRST)
                        : mem_format("Only if its data is gone for good, run 'cairn class remove %s --force'.", name);
    if (strcmp(state, "unreadable") == 0) {
        advise(list, "tier_unreadable", test,
               "The class %s cannot be read (%s). Bring its remote back, or correct it with "
               "'cairn remote add --replace', and test it with the command below. %s",
               name, error, way_out);
    } else if (strcmp(state, "unmarked") == 0) {
        advise(list, "tier_unmarked", "cairn fsck",
               "The remote of the class %s lacks the object cairn-probe: it is another store, or data "
               "was deleted there. If a check finds nothing missing, run '%s'. %s",
               name, test, way_out);
    } else if (strcmp(state, "endangered") == 0) {
        advise(list, "tier_endangered", test, "The class %s is at risk, because %s. Then test it.", name, error);
    } else if (strcmp(state, "unwritable") == 0) {
        advise(advice->notices, "tier_unwritable", test,
               "Objects cannot move to the class %s, and stay where they are (%s). "
               "Check the remote's free space and permissions. Then test it.",
               name, error);
    }
    mem_free(way_out);
}

static void tier_advise(const struct advice *advice, const json_t *tier)
{
    const char *name = text_of(tier, "name");
    char *test = mem_format("cairn class set %s --remote %s", name, text_of(tier, "remote"));
    state_advise(advice, tier, test);
    if (number_of(tier, "bad_bundles") > 0) {
        advise(advice->problems, "tier_damaged", "cairn fsck",
               "Some objects in the class %s cannot be read. Its remote has lost, damaged or refused at least %lld of its bundles, and a "
               "check "
               "lists them and their objects. Put the bundles back and check again, or " RECOVER_FIRST,
               name, number_of(tier, "bad_bundles"));
    }
    if (flag_of(tier, "check_failed")) {
        advise(advice->notices, "tier_unchecked", "cairn fsck",
               "The bundles of the class %s could not be checked. The log gives the cause as tier_check_failed.", name);
    }
    if (text_of(tier, "rules_doubt")[0] != '\0') {
        advise(advice->notices, "tier_rules_unknown", test,
               "The class %s may be at risk, because %s. Make sure that no rule there expires or archives its data.", name,
               text_of(tier, "rules_doubt"));
    }
    if (text_of(tier, "owner_error")[0] != '\0') {
        advise(advice->notices, "tier_owner_unknown", "cairn class claim --help",
               "Deletions in the class %s are waiting for a check of ownership (%s). If the remote is full or its record is damaged, "
               "and no copy of this store is needed, claim the data.",
               name, text_of(tier, "owner_error"));
    }
    mem_free(test);
}

bool status_advice_tiers(const struct advice *advice)
{
    const json_t *tiers = json_object_get(advice->status, "tiers");
    bool has_damage = false;
    for (size_t i = 0; i < json_array_size(tiers); i++) {
        tier_advise(advice, json_array_get(tiers, i));
        has_damage = has_damage || number_of(json_array_get(tiers, i), "bad_bundles") > 0;
    }
    if (flag_of(json_array_get(tiers, 0), "deletions_held")) {
        advise(advice->notices, "tier_deletions_held", "cairn class claim --help",
               "Nothing is deleted in remote classes, because this store was copied or restored, or a copy of it has used them. "
               "Claim the data on the one store that you keep, and never on a trial copy.");
    }
    if (flag_of(advice->status, "restores_lack_space")) {
        advise(advice->notices, "restores_lack_space", "cairn disk list",
               "Restores of archived objects are waiting for local space. Add disks, or wait until restored copies expire.");
    }
    return has_damage;
}
