#include "server/admin/space/compression_saving.h"

#include "common/base/level.h"
#include "metadata/voter/voter.h"
#include "server/admin/space/census_keeper.h"
#include "server/server.h"

#define NS_PER_SECOND UINT64_C(1000000000)

static uint64_t bucket_saving(const struct census *census, const struct census_bucket *bucket)
{
    uint64_t saved_bytes = 0;
    for (size_t i = 0; i < bucket->row_count; i++) {
        const struct census_row *row = &census->rows[bucket->first_row + i];
        if (row->holder == META_SPACE_CURRENT || row->holder == META_SPACE_NONCURRENT) {
            saved_bytes += row->sum.saved_bytes;
        }
    }
    return saved_bytes;
}

json_t *compression_savings(struct server *server, bool by_owner, uint64_t *ret_age_seconds)
{
    CENSUS_VIEW(view);
    struct error ignored = ERROR_INIT;
    *ret_age_seconds = 0;
    if (voter_level(server->voter) < LEVEL_COMPRESSION) {
        return json_object();
    }
    if (census_keeper_get(server, CENSUS_ANY, &view, &ignored) != ERRC_OK || view.census == NULL) {
        return NULL;
    }
    *ret_age_seconds = view.is_fresh ? 0 : (env_now_ns(server->env) - view.census->began_ns + NS_PER_SECOND - 1) / NS_PER_SECOND;
    json_t *savings = json_object();
    for (size_t i = 0; i < view.census->bucket_count; i++) {
        const struct census_bucket *bucket = &view.census->buckets[i];
        const json_int_t saved_bytes = (json_int_t)bucket_saving(view.census, bucket);
        const char *name = by_owner ? bucket->owner : bucket->name;
        if (saved_bytes > 0) {
            (void)json_object_set_new(savings, name, json_integer(json_integer_value(json_object_get(savings, name)) + saved_bytes));
        }
    }
    return savings;
}
