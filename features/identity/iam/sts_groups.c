#include "features/identity/iam/sts_groups.h"

#include "features/identity/federation/provider.h"
#include "features/identity/federation/provider_mapping.h"
#include "gateway/access/text_list.h"

#define LOOKUPS_MAX 2048 /* 1,024 groups under two keys. Each may be a query of the metadata */

static bool key_is_of_claim(struct slice key, const char *claim)
{
    const size_t len = strlen(claim);
    return key.len > len && key.data[key.len - len - 1] == ':' && slice_equal_str(slice_skip(key, key.len - len), claim);
}

struct slice sts_groups_reduce(struct query_call *call, struct identity_set *set, const struct identity *provider, struct slice claims,
                               enum sts_groups_kept kept)
{
    struct provider settings;
    struct enc reduced = ENC_INIT, marks = ENC_INIT;
    struct slice key, value, last_marked = SLICE_EMPTY;
    size_t lookups = 0;
    provider_init(&settings, provider, NULL);
    const char *claim = provider_text(&settings, "groups-claim");
    while (text_pair_next(&claims, &key, &value)) {
        const bool is_group = key_is_of_claim(key, "groups") || (claim != NULL && key_is_of_claim(key, claim));
        const bool is_looked_up = is_group && kept != STS_GROUPS_UNKNOWN && lookups < LOOKUPS_MAX;
        lookups += is_looked_up;
        if (!is_group || (is_looked_up && mapping_find(set, provider, true, value) != NULL)) {
            text_pair_add(&reduced, key, value);
        } else if ((kept != STS_GROUPS_MAPPED || !is_looked_up) && !slice_equal(key, last_marked)) {
            text_pair_add(&marks, slice_str(SESSION_PARTIAL_KEYS), key);
            last_marked = key;
        }
    }
    enc_raw(&reduced, marks.data, marks.len);
    enc_free(&marks);
    provider_done(&settings);
    return query_keep(call, &reduced);
}
