#include "server/cluster/cluster_view.h"

#include "common/base/mem.h"
#include "common/base/storage_class.h"
#include "server/cluster/durability_rule.h"
#include "server/cluster/machine_json.h"
#include "server/cluster/machine_scheme.h"

#include <stdarg.h>
#include <string.h>

/* ---- parsing ---- */

static enum errc members_read(json_t *object, struct error *e, const char *format, ...)
{
    json_error_t why;
    va_list arguments;
    va_start(arguments, format);
    const int result = json_vunpack_ex(object, &why, 0, format, arguments);
    va_end(arguments);
    return result == 0 ? ERRC_OK : error_set(e, ERRC_FORMAT, "%s", why.text);
}

static enum errc id_read(const char *text, uint8_t ret_bytes[ID_BYTES], struct error *e)
{
    return text != NULL && id_from_hex(text, strlen(text), ret_bytes) ? ERRC_OK : error_set(e, ERRC_FORMAT, "an id is invalid");
}

/* The names end with NULL. */
static enum errc word_read(const char *word, const char *const *names, unsigned *ret_index, struct error *e)
{
    for (unsigned i = 0; names[i] != NULL; i++) {
        if (strcmp(word, names[i]) == 0) {
            *ret_index = i;
            return ERRC_OK;
        }
    }
    return error_set(e, ERRC_FORMAT, "the value '%.40s' is unknown", word);
}

/* Never NULL, so that an empty array can be walked too. */
static void *items_create(const json_t *array, size_t item_bytes)
{
    return mem_zalloc((json_array_size(array) + 1) * item_bytes);
}

static enum errc voter_parse(json_t *json, struct view_process *process, struct error *e)
{
    int votes = 0, leads = 0, is_salvaged = 0;
    const char *condition = "";
    const enum errc rc =
        members_read(json, e, "{s:b,s:b,s?b,s?s}", "votes", &votes, "leads", &leads, "salvaged", &is_salvaged, "condition", &condition);
    process->is_stalled = strcmp(condition, "stalled") == 0;
    process->is_salvaged = is_salvaged;
    process->votes = votes;
    process->leads = leads;
    return rc;
}

/* The leader counts the shards only of a storage node that has an intent. */
static enum errc intent_parse(json_t *json, struct view_process *process, struct error *e)
{
    static const char *const intents[] = { "replace", "remove", NULL };
    if (json_object_get(json, "intent") == NULL && json_object_get(json, "shards") == NULL) {
        return ERRC_OK;
    }
    const char *intent = "";
    json_int_t shards = 0;
    unsigned index = 0;
    if (members_read(json, e, "{s:s,s:I}", "intent", &intent, "shards", &shards) != ERRC_OK ||
        word_read(intent, intents, &index, e) != ERRC_OK) {
        return ERRC_FORMAT;
    }
    process->intent = index == 0 ? INTENT_REPLACE : INTENT_REMOVE;
    process->shard_count = (uint64_t)shards;
    return ERRC_OK;
}

static enum errc process_parse(json_t *json, struct view_process *process, struct error *e)
{
    static const char *const role_names[] = { "metadata", "storage-node", "gateway", NULL };
    static const enum cluster_role roles[] = { ROLE_METADATA, ROLE_STORAGE_NODE, ROLE_GATEWAY };
    static const char *const states[] = { "in", "draining", "maintenance", NULL };
    const char *id = "", *role = "", *state = "";
    int is_running = 0;
    unsigned role_index = 0, state_index = 0;
    if (members_read(json, e, "{s:s,s:s,s:s,s:s,s:s,s:b}", "id", &id, "role", &role, "state", &state, "zone", &process->zone, "address",
                     &process->address, "running", &is_running) != ERRC_OK ||
        id_read(id, process->id.bytes, e) != ERRC_OK || word_read(role, role_names, &role_index, e) != ERRC_OK ||
        word_read(state, states, &state_index, e) != ERRC_OK) {
        return ERRC_FORMAT;
    }
    process->role = roles[role_index];
    process->is_running = is_running;
    process->is_of_witness = json_is_true(json_object_get(json, "witness"));
    process->is_in_maintenance = strcmp(state, "maintenance") == 0;
    return process->role == ROLE_METADATA ? voter_parse(json, process, e) : intent_parse(json, process, e);
}

static enum errc disk_parse(json_t *json, struct view_disk *disk, struct error *e)
{
    const char *id = "", *node = "";
    int is_online = 0, has_failed = 0, is_slow = 0;
    json_int_t total_bytes = 0;
    if (members_read(json, e, "{s:s,s:s,s:s,s:b,s:b,s?b,s:I}", "id", &id, "node", &node, "path", &disk->path, "online", &is_online,
                     "failed", &has_failed, "slow", &is_slow, "total_bytes", &total_bytes) != ERRC_OK ||
        id_read(id, disk->id.bytes, e) != ERRC_OK || id_read(node, disk->node.bytes, e) != ERRC_OK) {
        return ERRC_FORMAT;
    }
    disk->is_online = is_online;
    disk->has_failed = has_failed;
    disk->is_slow = is_slow;
    disk->total_bytes = (uint64_t)total_bytes;
    return ERRC_OK;
}

static enum errc machine_parse(json_t *json, struct view_machine *machine, struct error *e)
{
    const char *state = "";
    if (members_read(json, e, "{s:s,s:s,s:[],s:[]}", "name", &machine->name, "state", &state, "processes", "disks") != ERRC_OK) {
        return ERRC_FORMAT;
    }
    const json_t *processes = json_object_get(json, "processes"), *disks = json_object_get(json, "disks");
    machine->is_offline = strcmp(state, "offline") == 0;
    machine->processes = items_create(processes, sizeof(*machine->processes));
    machine->disks = items_create(disks, sizeof(*machine->disks));
    enum errc rc = ERRC_OK;
    for (size_t i = 0; i < json_array_size(processes) && rc == ERRC_OK; i++) {
        machine->processes[i].name = machine->name;
        rc = process_parse(json_array_get(processes, i), &machine->processes[machine->process_count++], e);
    }
    for (size_t i = 0; i < json_array_size(disks) && rc == ERRC_OK; i++) {
        rc = disk_parse(json_array_get(disks, i), &machine->disks[machine->disk_count++], e);
    }
    return rc;
}

static enum errc summary_parse(json_t *json, struct cluster_view *view, struct error *e)
{
    const char *erasure = "";
    json_int_t epoch = 0, authority_step = 0, usable_bytes = 0;
    int is_supervised = 0, is_planning = 0, needs_salvage = 0, survives = 0, is_forked = 0, level = 0;
    if (members_read(json, e, "{s:I,s:I,s:I,s:s,s:b,s:b,s:b,s:b,s?b,s?i,s:[],s:[]}", "epoch", &epoch, "authority_step", &authority_step,
                     "usable_bytes", &usable_bytes, "erasure", &erasure, "supervised", &is_supervised, "planning", &is_planning,
                     "needs_salvage", &needs_salvage, "scheme_survives_machine", &survives, "forked", &is_forked, "level", &level,
                     "machines", "removed") != ERRC_OK ||
        storage_class_code_parse(erasure, &view->scheme.k, &view->scheme.m, e) != ERRC_OK) {
        return ERRC_FORMAT;
    }
    view->epoch = (uint64_t)epoch;
    view->authority_step = (uint64_t)authority_step;
    view->usable_bytes = (uint64_t)usable_bytes;
    view->is_supervised = is_supervised;
    view->is_planning = is_planning;
    view->needs_salvage = needs_salvage;
    view->is_forked = is_forked;
    view->shares_filesystem = json_is_true(json_object_get(json, "shares_filesystem"));
    view->has_zone_rule = member_is(json, "durability_rule", DURABILITY_RULE_ZONE);
    view->scheme_survives_zone = member_flag(json, "scheme_survives_zone");
    view->level = level > 0 ? (unsigned)level : 0;
    view->scheme_survives_machine = survives;
    return ERRC_OK;
}

struct cluster_view *cluster_view_parse(json_t *answer, struct error *e)
{
    const json_t *machines = json_object_get(answer, "machines"), *removed = json_object_get(answer, "removed");
    struct cluster_view *view = mem_zalloc(sizeof(*view));
    view->source = json_incref(answer);
    view->machines = items_create(machines, sizeof(*view->machines));
    view->removed = items_create(removed, sizeof(*view->removed));
    enum errc rc = summary_parse(answer, view, e);
    for (size_t i = 0; i < json_array_size(machines) && rc == ERRC_OK; i++) {
        rc = machine_parse(json_array_get(machines, i), &view->machines[view->machine_count++], e);
    }
    for (size_t i = 0; i < json_array_size(removed) && rc == ERRC_OK; i++) {
        rc = id_read(json_string_value(json_array_get(removed, i)), view->removed[view->removed_count++].bytes, e);
    }
    if (rc != ERRC_OK) {
        (void)error_wrap(e, "this release does not understand the leader's list of machines");
        cluster_view_destroy(view);
        return NULL;
    }
    return view;
}

void cluster_view_destroy(struct cluster_view *view)
{
    if (view == NULL) {
        return;
    }
    FOR_EACH_OF (machine, view->machines, view->machine_count) {
        mem_free(machine->processes);
        mem_free(machine->disks);
    }
    mem_free(view->machines);
    mem_free(view->removed);
    json_decref(view->source);
    mem_free(view);
}

/* ---- questions ---- */

const struct view_machine *view_machine_named(const struct cluster_view *view, const char *name)
{
    FOR_EACH_OF (machine, view->machines, view->machine_count) {
        if (strcmp(machine->name, name) == 0) {
            return machine;
        }
    }
    return NULL;
}

const struct view_process *view_process_with_id(const struct cluster_view *view, struct node_id id)
{
    FOR_EACH_OF (machine, view->machines, view->machine_count) {
        FOR_EACH_OF (process, machine->processes, machine->process_count) {
            if (node_id_equal(process->id, id)) {
                return process;
            }
        }
    }
    return NULL;
}

const struct view_disk *view_disk_with_id(const struct cluster_view *view, struct disk_id id)
{
    FOR_EACH_OF (machine, view->machines, view->machine_count) {
        FOR_EACH_OF (disk, machine->disks, machine->disk_count) {
            if (disk_id_equal(disk->id, id)) {
                return disk;
            }
        }
    }
    return NULL;
}

static bool process_is_preferred(const struct view_process *process, const struct view_process *other)
{
    if (process->is_running != other->is_running) {
        return process->is_running;
    }
    return process->intent == INTENT_STAY && other->intent != INTENT_STAY;
}

const struct view_process *view_machine_process(const struct view_machine *machine, enum cluster_role role)
{
    if (machine == NULL) {
        return NULL;
    }
    const struct view_process *best = NULL;
    FOR_EACH_OF (process, machine->processes, machine->process_count) {
        if (process->role == role && (best == NULL || process_is_preferred(process, best))) {
            best = process;
        }
    }
    return best;
}

bool view_machine_runs(const struct view_machine *machine, enum cluster_role role)
{
    const struct view_process *process = view_machine_process(machine, role);
    return process != NULL && process->is_running;
}

bool view_machine_stays(const struct view_machine *machine)
{
    const struct view_process *storage = view_machine_process(machine, ROLE_STORAGE_NODE);
    return storage != NULL && storage->intent != INTENT_REMOVE;
}

unsigned view_staying_count(const struct cluster_view *view)
{
    unsigned count = 0;
    FOR_EACH_OF (machine, view->machines, view->machine_count) {
        count += view_machine_stays(machine);
    }
    return count;
}

bool view_machine_is_witness(const struct view_machine *machine)
{
    const struct view_process *storage = view_machine_process(machine, ROLE_STORAGE_NODE);
    return storage != NULL && storage->is_of_witness;
}

unsigned view_witness_count(const struct cluster_view *view)
{
    unsigned count = 0;
    FOR_EACH_OF (machine, view->machines, view->machine_count) {
        count += view_machine_stays(machine) && view_machine_is_witness(machine);
    }
    return count;
}

unsigned machine_voter_target(unsigned machine_count)
{
    if (machine_count >= 5) {
        return 5;
    }
    return machine_count < 3 ? machine_count : 3;
}

/* How many of the machines that stay could vote, with at most so many in each zone. */
static unsigned voter_places(const struct cluster_view *view, unsigned per_zone)
{
    unsigned places = 0;
    FOR_EACH_OF (machine, view->machines, view->machine_count) {
        if (!view_machine_stays(machine)) {
            continue;
        }
        const char *zone = view_machine_process(machine, ROLE_STORAGE_NODE)->zone;
        unsigned earlier_count = 0;
        for (const struct view_machine *earlier = view->machines; earlier < machine; earlier++) {
            earlier_count += view_machine_stays(earlier) && strcmp(view_machine_process(earlier, ROLE_STORAGE_NODE)->zone, zone) == 0;
        }
        places += earlier_count < per_zone;
    }
    return places;
}

struct voter_quota view_voter_quota(const struct cluster_view *view, unsigned machine_count)
{
    const unsigned target = machine_voter_target(machine_count);
    if ((!view->has_zone_rule && view_witness_count(view) == 0) || voter_places(view, 1) < RULE_ZONES_MIN) {
        return (struct voter_quota){ target, target };
    }
    return voter_places(view, 2) >= 5 ? (struct voter_quota){ 5, 2 } : (struct voter_quota){ 3, 1 };
}

bool view_id_is_removed(const struct cluster_view *view, struct node_id id)
{
    FOR_EACH_OF (removed, view->removed, view->removed_count) {
        if (node_id_equal(*removed, id)) {
            return true;
        }
    }
    return false;
}

bool view_storage_is_empty(const struct cluster_view *view, const struct view_process *storage)
{
    return storage->intent != INTENT_STAY && storage->shard_count == 0 && !view->needs_salvage;
}

json_t *view_layout(const struct cluster_view *view)
{
    json_t *layout = json_array();
    FOR_EACH_OF (machine, view->machines, view->machine_count) {
        if (!view_machine_stays(machine)) {
            continue;
        }
        const struct node_id storage = view_machine_process(machine, ROLE_STORAGE_NODE)->id;
        json_auto_t *sizes = json_array();
        FOR_EACH_OF (disk, machine->disks, machine->disk_count) {
            if (node_id_equal(disk->node, storage)) {
                (void)json_array_append_new(sizes, json_integer((json_int_t)disk->total_bytes));
            }
        }
        if (json_array_size(sizes) > 0) {
            (void)json_array_append(layout, sizes);
        }
    }
    return layout;
}
