#include "server/admin/speedtest/speedtest_run.h"

#include "common/base/mem.h"
#include "features/service/json_set.h"
#include "server/admin/speedtest/speedtest_crew.h"
#include "server/admin/speedtest/speedtest_pairs.h"
#include "server/admin/speedtest/speedtest_probe.h"
#include "server/admin/speedtest/speedtest_scratch.h"
#include "server/admin/speedtest/speedtest_verdict.h"
#include "server/server.h"

#include <sys/param.h>

#define OVERTIME_MS     90000 /* for the calls that are under way when a measurement's time is up */
#define DISK_DURATIONS  3     /* writes, reads and syncs */
#define S3_ROOM_DIVISOR 2     /* all objects fit into this part of one disk's room, so it is safe even if the disks share a file system */

struct steps {
    const struct speedtest_run *run;
    json_t *report;
    struct speedtest_crew crew;
    struct crew_member **machines; /* one member for each name, those with disks first */
    struct speedtest_pairs pairs;
};

static void step_begin(struct steps *steps, const char *name)
{
    (void)json_object_set_new(steps->report, "step", json_string(name));
    json_number_set(steps->report, "step_number", survey_number(steps->report, "step_number") + 1);
    steps->run->on_step(steps->run->data);
}

/* False: the test was stopped, and the results are worthless. */
static bool step_measure(struct steps *steps, const char *name, unsigned durations)
{
    const struct speedtest_run *run = steps->run;
    step_begin(steps, name);
    speedtest_crew_measure(&steps->crew, durations * run->plan.duration_ms + OVERTIME_MS);
    return run->continues(run->data);
}

static json_t *order_make(const struct steps *steps, const char *kind)
{
    return json_pack("{s:s,s:I}", "kind", kind, "duration_ms", (json_int_t)steps->run->plan.duration_ms);
}

static void note_add(struct steps *steps, const char *part, const char *reason)
{
    (void)json_array_append_new(json_object_get(steps->report, "skipped"), json_pack("{s:s,s:s}", "part", part, "reason", reason));
}

/* ---- disks ---- */

static void disk_fill(const struct steps *steps, json_t *disk)
{
    const char *reason = "it is not in service";
    for (const struct crew_member *member = steps->crew.members; member < steps->crew.members + steps->crew.count; member++) {
        json_t *measured = json_object_get(member->result, survey_text(disk, "id"));
        if (measured != NULL) {
            (void)json_object_update(disk, measured);
            return;
        }
        const json_t *node = json_object_get(disk, "node");
        if (survey_text(member->result, "error") != NULL && (json_is_null(node) || json_equal(node, member->name))) {
            reason = survey_text(member->result, "error");
        }
    }
    (void)json_object_set_new(disk, "error", json_string(reason));
}

static bool disks_measure(struct steps *steps)
{
    const json_t *disks = json_object_get(steps->report, "disks");
    for (unsigned i = 0; i < steps->crew.count && steps->crew.members[i].has_disks; i++) {
        steps->crew.members[i].order = order_make(steps, "disks");
        json_number_set(steps->crew.members[i].order, "space_bytes", steps->run->plan.space_bytes);
    }
    if (!step_measure(steps, "disks", DISK_DURATIONS)) {
        return false;
    }
    for (size_t i = 0; i < json_array_size(disks); i++) {
        disk_fill(steps, json_array_get(disks, i));
    }
    return true;
}

/* ---- links ---- */

static void pairs_plan(struct steps *steps)
{
    json_auto_t *seen = json_object();
    unsigned count = 0, storage_count = 0;
    steps->machines = (struct crew_member **)mem_zalloc((steps->crew.count + 1) * sizeof(struct crew_member *));
    for (struct crew_member *member = steps->crew.members; member < steps->crew.members + steps->crew.count; member++) {
        if (json_object_get(seen, json_string_value(member->name)) == NULL) {
            (void)json_object_set_new(seen, json_string_value(member->name), json_true());
            steps->machines[count++] = member;
            storage_count += member->has_disks;
        }
    }
    steps->pairs = speedtest_pairs_plan(storage_count, count);
}

static bool round_measure(struct steps *steps, unsigned round)
{
    const struct speedtest_pair *end = steps->pairs.all + steps->pairs.count;
    for (const struct speedtest_pair *pair = steps->pairs.all; pair < end; pair++) {
        if (pair->round == round) {
            json_t *order = steps->machines[pair->from]->order = order_make(steps, "link");
            json_id_set(order, "node", steps->machines[pair->to]->node.bytes);
            (void)json_object_set(order, "address", steps->machines[pair->to]->address);
        }
    }
    if (!step_measure(steps, "links", 1)) {
        return false;
    }
    for (const struct speedtest_pair *pair = steps->pairs.all; pair < end; pair++) {
        const struct crew_member *from = steps->machines[pair->from];
        if (pair->round == round && json_object_get(from->result, "is_local") == NULL) {
            json_t *link = json_pack("{s:O,s:O}", "from", from->name, "to", steps->machines[pair->to]->name);
            (void)json_object_update(link, from->result);
            (void)json_array_append_new(json_object_get(steps->report, "links"), link);
        }
    }
    return true;
}

static bool links_measure(struct steps *steps)
{
    for (unsigned round = 0; round < steps->pairs.round_count; round++) {
        if (!round_measure(steps, round)) {
            return false;
        }
    }
    if (json_array_size(json_object_get(steps->report, "links")) == 0) {
        note_add(steps, "links", "all running processes are on one machine");
    }
    return true;
}

/* ---- S3 ---- */

static uint64_t objects_per_gateway(const struct steps *steps, unsigned gateway_count)
{
    const struct speedtest_plan *plan = &steps->run->plan;
    const uint64_t data_shards = survey_number(steps->report, "data_shards"), parity_shards = survey_number(steps->report, "parity_shards");
    json_auto_t *disks = speedtest_disks_in_use(steps->report);
    const uint64_t disk_count = json_array_size(disks);
    const uint64_t stored_bytes = MIN(plan->room_bytes / S3_ROOM_DIVISOR, MIN(plan->space_bytes, plan->room_bytes) * disk_count);
    /* Small objects are stored as whole copies. */
    const uint64_t cost_bytes =
        MAX(plan->object_bytes * (data_shards + parity_shards) / data_shards, MIN(plan->object_bytes, 128U << 10) * (parity_shards + 1));
    return stored_bytes / cost_bytes / gateway_count;
}

/* The total is over the time of the slowest gateway, because the others went faster only at its cost. */
static json_t *operation_json(const struct steps *steps)
{
    const uint64_t object_bytes = steps->run->plan.object_bytes;
    json_t *gateways = json_array();
    uint64_t objects = 0, elapsed_ns = 0;
    for (const struct crew_member *member = steps->crew.members; member < steps->crew.members + steps->crew.count; member++) {
        if (member->is_gateway) {
            const uint64_t own_objects = survey_number(member->result, "objects"),
                           own_ns = survey_number(member->result, "elapsed_us") * 1000;
            json_t *row = json_pack("{s:O}", "node", member->name);
            json_number_set(row, "bytes_per_second", speedtest_rate(own_objects * object_bytes, own_ns));
            (void)json_object_update(row, member->result);
            (void)json_array_append_new(gateways, row);
            objects += own_objects;
            elapsed_ns = MAX(elapsed_ns, own_ns);
        }
    }
    return json_pack("{s:I,s:I,s:I,s:o}", "bytes_per_second", (json_int_t)speedtest_rate(objects * object_bytes, elapsed_ns),
                     "objects_per_second", (json_int_t)speedtest_rate(objects, elapsed_ns), "elapsed_us", (json_int_t)(elapsed_ns / 1000),
                     "gateways", gateways);
}

/* After PUTs that failed, a gateway's objects have gaps. */
static uint64_t readable_count(const json_t *put)
{
    return json_object_get(put, "error") == NULL ? survey_number(put, "objects") : 0;
}

/* Each gateway writes up to objects_max objects or, with 0, reads each of them once, which no cache can answer. */
static bool operation_measure(struct steps *steps, const char *name, uint64_t objects_max)
{
    for (unsigned i = 0; i < steps->crew.count; i++) {
        struct crew_member *member = &steps->crew.members[i];
        if (member->is_gateway) {
            member->order = order_make(steps, "s3");
            (void)json_object_set_new(member->order, "writes", json_boolean(objects_max > 0));
            json_number_set(member->order, "objects", objects_max > 0 ? objects_max : readable_count(member->result));
            json_number_set(member->order, "folder", i);
            json_number_set(member->order, "object_bytes", steps->run->plan.object_bytes);
            json_number_set(member->order, "concurrency", steps->run->plan.concurrency);
        }
    }
    if (!step_measure(steps, name, 1)) {
        return false;
    }
    (void)json_object_set_new(steps->report, name, operation_json(steps));
    return true;
}

static enum errc s3_measure(struct steps *steps, struct error *e)
{
    struct service_context *process = &steps->run->server->context;
    unsigned gateway_count = 0;
    for (unsigned i = 0; i < steps->crew.count; i++) {
        gateway_count += steps->crew.members[i].is_gateway;
    }
    if (gateway_count == 0) {
        note_add(steps, "s3", "no gateway is running");
        return ERRC_OK;
    }
    const uint64_t objects_max = objects_per_gateway(steps, gateway_count);
    if (objects_max == 0) {
        return error_set(e, ERRC_NO_SPACE, "there is too little space for one object at each gateway: lower --size, or raise --space");
    }
    enum errc rc = speedtest_scratch_remove(process, e);
    rc = rc == ERRC_OK ? speedtest_scratch_create(process, e) : rc;
    if (rc == ERRC_UNSUPPORTED) {
        note_add(steps, "s3", e->text);
        *e = (struct error)ERROR_INIT;
        return ERRC_OK;
    }
    if (rc == ERRC_OK && operation_measure(steps, "put", objects_max)) {
        (void)operation_measure(steps, "get", 0); /* the caller notices a stop */
    }
    return rc;
}

/* ---- the run ---- */

static enum errc parts_measure(struct steps *steps, struct error *e)
{
    const struct speedtest_plan *plan = &steps->run->plan;
    if (plan->has_links) {
        pairs_plan(steps);
    }
    json_number_set(steps->report, "step_count", (plan->has_disks ? 1 : 0) + steps->pairs.round_count + (plan->has_s3 ? 2 : 0) + 1);
    const bool continues = (!plan->has_disks || disks_measure(steps)) && (!plan->has_links || links_measure(steps));
    const enum errc rc = continues && plan->has_s3 ? s3_measure(steps, e) : ERRC_OK;
    if (rc == ERRC_OK && !steps->run->continues(steps->run->data)) {
        return error_set(e, ERRC_CANCELED, "the test was stopped");
    }
    return rc;
}

enum errc speedtest_run(const struct speedtest_run *run, struct error *e)
{
    struct steps steps = { .run = run,
                           .report = run->report,
                           .crew = { .server = run->server, .continues = run->continues, .data = run->data } };
    enum errc rc = speedtest_crew_gather(&steps.crew, e);
    rc = rc == ERRC_OK ? parts_measure(&steps, e) : rc;
    (void)json_object_set_new(run->report, "outliers", speedtest_outliers(run->report));
    if (run->plan.has_disks && run->plan.has_links) {
        (void)json_object_set_new(run->report, "bottlenecks", speedtest_bottlenecks(run->report));
    }
    step_begin(&steps, "cleanup");
    speedtest_crew_dismiss(&steps.crew);
    speedtest_crew_free(&steps.crew);
    mem_free((void *)steps.machines);
    mem_free(steps.pairs.all);
    return rc;
}
