#include "server/admin/cluster/status_scheme.h"

#include "common/base/wording.h"
#include "features/service/json_set.h"
#include "server/admin/space/weak_schemes.h"
#include "server/cluster/medium_room.h"
#include "server/server.h"

#define BUCKETS_MAX 1000

static json_t *suggestion_json(const struct meta_cluster_reply *map, struct layout_class standard)
{
    const unsigned disks = medium_room_disks(map, standard.medium);
    if (disks < 2 || disks >= (unsigned)standard.k + standard.m) {
        return json_null();
    }
    struct layout_class best;
    const bool survives_node = medium_room_best_scheme(map, standard.medium, &best);
    if (!survives_node) {
        server_erasure_default(disks, &best.k, &best.m);
    }
    return json_pack("{s:i,s:i,s:o,s:b}", "disks_needed", standard.k + standard.m, "disks", (int)disks, "suggested",
                     json_sprintf("%u+%u", best.k, best.m), "survives_node", survives_node);
}

/* For a store that has gained disks, and whose default is still without parity. */
static json_t *parity_suggestion_json(const struct meta_cluster_reply *map, struct layout_class standard)
{
    const unsigned disks = medium_room_disks(map, standard.medium);
    struct layout_class best;
    if (standard.m > 0 || disks < 2) {
        return json_null();
    }
    if (!medium_room_best_scheme(map, standard.medium, &best)) {
        server_erasure_default(disks, &best.k, &best.m);
    }
    return json_sprintf("%u+%u", best.k, best.m);
}

static void page_search(struct server *server, unsigned order, json_t *found)
{
    META_CALL(call);
    struct error e = ERROR_INIT;
    const struct meta_query query = { .type = META_QRY_BUCKETS, .from = order, .limit = BUCKETS_MAX };
    if (meta_call_query(&server->context, &call, &query, &e) != ERRC_OK) {
        return;
    }
    for (uint32_t i = 0; i < call.op.buckets.count; i++) {
        const struct meta_bucket *bucket = &call.op.buckets.buckets[i];
        if (!cluster_map_has_class(server->map, bucket->class_k, bucket->class_m, bucket->class_medium)) {
            (void)json_object_setn_new(found, (const char *)bucket->name.data, bucket->name.len,
                                       json_sprintf("%u+%u", bucket->class_k, bucket->class_m));
        }
    }
}

void status_scheme_add(struct server *server, const struct meta_cluster_reply *map, struct layout_class standard, json_t *status)
{
    const bool can_change = voter_level(server->voter) >= LEVEL_MACHINES;
    const bool has_groups = cluster_map_has_class(server->map, standard.k, standard.m, standard.medium);
    json_t *suggestion = can_change && !has_groups ? suggestion_json(map, standard) : json_null();
    json_t *buckets = json_object();
    /* The index has one bucket of each scheme, so that a healthy store reads no others. */
    if (can_change && (has_groups || json_is_object(suggestion))) {
        page_search(server, META_BUCKETS_BY_CLASS, buckets);
    }
    if (json_object_size(buckets) > 0) {
        page_search(server, 0, buckets);
    }
    (void)json_object_set_new(status, "scheme_too_wide", suggestion);
    (void)json_object_set_new(status, "buckets_too_wide", buckets);
    json_number_set(status, "weak_data_bytes", weak_schemes_data_bytes(server, map, standard));
    (void)json_object_set_new(status, "scheme_with_parity", can_change ? parity_suggestion_json(map, standard) : json_null());
}

/* Takes the text and the command. */
static void problem_add(json_t *problems, const char *id, json_t *text, json_t *command)
{
    (void)json_array_append_new(problems, json_pack("{s:s,s:o,s:o}", "id", id, "text", text, "command", command));
}

static void default_advise(const json_t *status, const json_t *facts, json_t *problems)
{
    const char *suggested = json_string_value(json_object_get(facts, "suggested"));
    json_t *text = json_sprintf("The default erasure scheme %s needs %s, and there are %lld. Add disks, or change it to %s, which "
                                "survives the loss of a %s. Then switch existing buckets with 'cairn bucket class BUCKET STANDARD'.",
                                json_string_value(json_object_get(status, "erasure")),
                                COUNT_OF(json_integer_value(json_object_get(facts, "disks_needed")), "disk"),
                                json_integer_value(json_object_get(facts, "disks")), suggested,
                                json_is_true(json_object_get(facts, "survives_node")) ? "machine" : "disk");
    problem_add(problems, "scheme_too_wide", text, json_sprintf("cairn class set STANDARD %s", suggested));
}

void status_scheme_advise(const json_t *status, json_t *problems)
{
    const json_t *facts = json_object_get(status, "scheme_too_wide");
    if (json_is_object(facts)) {
        default_advise(status, facts, problems);
    }
    const char *bucket;
    json_t *scheme;
    json_object_foreach(json_object_get(status, "buckets_too_wide"), bucket, scheme)
    {
        json_t *text = json_sprintf("The bucket %s refuses writes, because there are too few disks for its erasure scheme %s.", bucket,
                                    json_string_value(scheme));
        problem_add(problems, "bucket_too_wide", text, json_sprintf("cairn bucket class %s STANDARD", bucket));
    }
}
