/* The routes of `cairn machine`: list, ok-to-stop, replace and remove. A zone's ok-to-stop is that of all its machines. */
#include "server/admin/admin_api.h"
#include "server/admin/admin_routes.h"
#include "server/admin/cluster/admin_node.h"
#include "server/admin/cluster/machine_guards.h"
#include "server/admin/cluster/machine_view.h"
#include "server/cluster/class_codes.h"
#include "server/cluster/cluster.h"
#include "server/cluster/links/failing_links.h"

#include <string.h>
#include <sys/param.h>

#define HEARTBEAT_POLL_MS 200

struct machine_request {
    const struct admin_query *query;
    const struct meta_cluster_reply *map;
    const char *name;
    bool is_zone; /* the name is a zone's, and there is no machine */
    json_t *view, *machine;
    const struct meta_node *storage; /* NULL: the machine has none */
    bool is_dry_run, is_forced;
    struct machine_subject subject;
};

typedef unsigned machine_action(const struct machine_request *request, json_t **ret_json, struct error *e);

static unsigned single_server_refuse(struct error *e)
{
    return server_fail(e, 409, "this server is not a cluster: see docs/guides/cluster.md");
}

/* Supervisors ask every two seconds, so it does not wait for topology_lock. */
unsigned admin_machines(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    if (query->server->cluster == NULL) {
        return single_server_refuse(e);
    }
    META_CALL(call);
    if (meta_call_map(query->process, &call, e) != ERRC_OK) {
        return 503;
    }
    *ret_json = machine_view_make(query->server, &call.op.cluster, e);
    return *ret_json != NULL ? 200 : 503;
}

static bool is_meant(const struct machine_request *request, const json_t *machine)
{
    return request->is_zone ? member_is(machine, "zone", request->name) : machine == request->machine;
}

static bool names_any(const struct machine_request *request)
{
    FOR_EACH_IN (machine, request->view, "machines") {
        if (is_meant(request, machine)) {
            return true;
        }
    }
    return false;
}

/* `kind` is "machine" or "zone". */
static unsigned action_run(const struct admin_query *query, const char *kind, const char *name, machine_action *action, json_t **ret_json,
                           struct error *e)
{
    if (query->server->cluster == NULL) {
        return single_server_refuse(e);
    }
    if (name[0] == '\0') {
        (void)error_set(e, ERRC_INVALID, "specify the %s's name", kind);
        return 400;
    }
    META_CALL(call);
    cluster_map_begin(query->server);
    json_auto_t *view = meta_call_map(query->process, &call, e) == ERRC_OK ? machine_view_make(query->server, &call.op.cluster, e) : NULL;
    if (view == NULL) {
        return 503;
    }
    struct machine_request request = {
        .query = query,
        .map = &call.op.cluster,
        .name = name,
        .is_zone = strcmp(kind, "zone") == 0,
        .view = view,
        .is_dry_run = member_flag(query->body, "dry_run"),
        .is_forced = member_flag(query->body, "force"),
        .subject = { query->server, &call.op.cluster, view, name },
    };
    if (!request.is_zone) {
        request.machine = machine_named(view, name);
        request.storage = machine_subject_storage(&request.subject);
    }
    if (!names_any(&request)) {
        (void)error_set(e, ERRC_NOT_FOUND, "no %s is called '%s': see 'cairn %s list'", kind, name, kind);
        return 404;
    }
    return action(&request, ret_json, e);
}

/* ---- ok-to-stop ---- */

/* What a request remembers while it is repeated. */
struct machine_wait {
    uint64_t asked_ns;
    uint64_t log_index; /* the end of the leader's log at that time */
};

static const struct machine_wait *wait_of(const struct machine_request *request)
{
    struct admin_wait *repeated = request->query->wait;
    if (repeated->state != NULL) {
        return repeated->state;
    }
    struct server *server = request->query->server;
    struct voter_status voter;
    voter_status(server->voter, &voter);
    struct machine_wait *wait = repeated->state = mem_alloc(sizeof(*wait));
    *wait = (struct machine_wait){ .asked_ns = env_now_ns(server->env) };
    for (unsigned i = 0; i < voter.member_count; i++) {
        wait->log_index = MAX(wait->log_index, voter.members[i].match_index);
    }
    return wait;
}

/* A process that has just stopped counts as running for some seconds. So each must send a new heartbeat, or run out of time. */
static bool awaits_heartbeats(const struct machine_request *request)
{
    struct server *server = request->query->server;
    const uint64_t asked_ns = wait_of(request)->asked_ns;
    for (uint32_t i = 0; i < request->map->node_count; i++) {
        const uint64_t age_ns = cluster_heard_age(server, request->map->nodes[i].id);
        if (age_ns < CLUSTER_SILENT_NS + HEARTBEAT_POLL_MS * UINT64_C(1000000) && age_ns > env_now_ns(server->env) - asked_ns) {
            return true;
        }
    }
    return false;
}

/* Likewise, a disk that hangs shows only when there is something to write. Each voter must store a new entry, or run out of time. */
static bool awaits_voters(const struct machine_request *request)
{
    const uint64_t log_index = wait_of(request)->log_index;
    struct voter_status voter;
    voter_status(request->query->server->voter, &voter);
    for (const struct voter_member_status *member = voter.members; member < voter.members + voter.member_count; member++) {
        if (member->votes && member->condition == VOTER_WORKING && member->match_index <= log_index) {
            voter_probe(request->query->server->voter);
            return true;
        }
    }
    return false;
}

static void voter_reasons_add(const struct machine_request *request, json_t *reasons)
{
    unsigned voters = 0, voters_left = 0;
    json_auto_t *troubles = json_array();
    FOR_EACH_IN (machine, request->view, "machines") {
        FOR_EACH_IN (process, machine, "processes") {
            voters += member_flag(process, "votes");
            if (!member_flag(process, "votes") || is_meant(request, machine)) {
                continue;
            }
            if (member_is(process, "condition", "working")) {
                voters_left++;
            } else {
                (void)json_array_append_new(
                    troubles, json_sprintf("the voter %s is %s", member_text(machine, "name"), member_text(process, "condition")));
            }
        }
    }
    if (2 * voters_left <= voters) {
        (void)json_array_append_new(reasons,
                                    json_sprintf("only %u of %u voters would be working, which is not a majority", voters_left, voters));
        (void)json_array_extend(reasons, troubles);
    }
}

static void gateway_reasons_add(const struct machine_request *request, json_t *reasons)
{
    unsigned gateways_left = 0, gateways_stopped = 0;
    FOR_EACH_IN (machine, request->view, "machines") {
        gateways_left += !is_meant(request, machine) && machine_role_runs(machine, "gateway");
        gateways_stopped += is_meant(request, machine) && machine_role_runs(machine, "gateway");
        const bool is_between =
            machine_stays(machine) && machine_role_runs(machine, "storage-node") && !machine_role_runs(machine, "gateway");
        if (is_between && !is_meant(request, machine) && member_flag(request->view, "supervised")) {
            (void)json_array_append_new(reasons, json_sprintf("%s is starting or stopping", member_text(machine, "name")));
        }
    }
    if (gateways_left == 0 && gateways_stopped > 0) {
        (void)json_array_append_new(reasons, json_string("no other machine serves S3"));
    }
}

static bool would_stop(const struct machine_request *request, const struct meta_node *node)
{
    FOR_EACH_IN (machine, request->view, "machines") {
        if (slice_equal_str(node->name, member_text(machine, "name"))) {
            return is_meant(request, machine);
        }
    }
    return false;
}

struct outage_search {
    const struct machine_request *request;
    const struct meta_node *from, *to; /* NULL: none was found */
};

static void on_outage(void *data, const struct meta_node *from, const struct meta_node *to)
{
    struct outage_search *search = data;
    if (!would_stop(search->request, from) && !would_stop(search->request, to)) {
        search->from = from;
        search->to = to;
    }
}

/* The other checks assume that the processes which remain can reach each other. */
static void link_reasons_add(const struct machine_request *request, json_t *reasons)
{
    struct outage_search search = { .request = request };
    failing_links_walk_outages(request->query->server, request->map, on_outage, &search);
    if (search.from != NULL) {
        (void)json_array_append_new(reasons, json_sprintf("%.*s cannot reach %.*s: see 'cairn status'", (int)search.from->name.len,
                                                          (const char *)search.from->name.data, (int)search.to->name.len,
                                                          (const char *)search.to->name.data));
    }
}

static enum errc disk_reasons_add(const struct machine_request *request, const struct node_choice *choice, json_t *reasons, struct error *e)
{
    struct server *server = request->query->server;
    struct code_set codes;
    if (class_codes_in_use(server, &codes, e) != ERRC_OK) {
        return e->code;
    }
    for (const struct layout_class *code = codes.at; code < codes.at + codes.count; code++) {
        if (machine_count_of(server, request->map, code->medium, NULL).disks_with_space >= 2 &&
            machine_count_of(server, request->map, code->medium, choice).disks_with_space < 2) {
            const bool has_medium = code->medium != MEDIUM_ANY;
            (void)json_array_append_new(reasons, json_sprintf("writes would be refused, because they need two %s%sdisks that have space",
                                                              has_medium ? medium_name(code->medium) : "", has_medium ? " " : ""));
            break;
        }
    }
    return ERRC_OK;
}

static enum errc storage_reasons_add(const struct machine_request *request, json_t *reasons, struct error *e)
{
    struct server *server = request->query->server;
    const struct node_choice choice = { request->storage, request->is_zone ? request->name : NULL };
    struct disk_holdings held;
    if (admin_nodes_holdings(server, request->map, &choice, &held, e) != ERRC_OK) {
        return e->code;
    }
    if (held.unsafe > 0) {
        (void)json_array_append_new(reasons,
                                    json_sprintf("%llu extents could not be read: see 'cairn status'", (unsigned long long)held.unsafe));
    }
    struct error refusal = ERROR_INIT;
    if (admin_node_writes_continue(server, request->map, &choice, &refusal) != 200) {
        (void)json_array_append_new(reasons, json_string(refusal.text));
        return ERRC_OK;
    }
    return disk_reasons_add(request, &choice, reasons, e);
}

static unsigned stop_judge(const struct machine_request *request, json_t **ret_json, struct error *e)
{
    if (awaits_voters(request) || awaits_heartbeats(request)) {
        admin_repeat(request->query->wait, HEARTBEAT_POLL_MS);
        return server_fail(e, 503, "the leader is waiting to hear from the other machines: try again");
    }
    json_auto_t *reasons = json_array();
    voter_reasons_add(request, reasons);
    gateway_reasons_add(request, reasons);
    link_reasons_add(request, reasons);
    if ((request->is_zone || request->storage != NULL) && storage_reasons_add(request, reasons, e) != ERRC_OK) {
        return 503;
    }
    *ret_json = json_pack("{s:s,s:b,s:O}", "name", request->name, "ok", json_array_size(reasons) == 0, "reasons", reasons);
    return 200;
}

unsigned admin_machine_ok_to_stop(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return action_run(query, "machine", admin_param_or(query, "name", ""), stop_judge, ret_json, e);
}

unsigned admin_zone_ok_to_stop(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return action_run(query, "zone", admin_param_or(query, "name", ""), stop_judge, ret_json, e);
}

/* ---- replace and remove ---- */

static bool is_supervised(const struct machine_request *request)
{
    return member_flag(request->view, "supervised") && request->storage != NULL;
}

static unsigned separate_roles_refuse(struct error *e)
{
    return server_fail(
        e, 409,
        "this command is for machines that run 'cairn server --cluster': with separate roles, use 'cairn node' and 'cairn metadata'");
}

static unsigned refusal_status(enum errc rc)
{
    return rc == ERRC_CONFLICT ? 409 : 503;
}

static unsigned storage_state_set(const struct machine_request *request, const char *state, json_t **ret_json, struct error *e)
{
    const char *id = member_text(machine_process(request->machine, "storage-node"), "id");
    json_auto_t *body = json_pack("{s:s,s:s,s:b}", "node", id, "state", state, "dry_run", request->is_dry_run);
    struct admin_query query = *request->query;
    query.body = body;
    return admin_node_state(&query, ret_json, e);
}

/* The intent is stored last, so a command that was interrupted shows no effect in the list and is repeated. */
static unsigned intent_store(const struct machine_request *request, const char *intent, struct error *e)
{
    return request->is_dry_run || machine_intent_set(request->query->server, request->storage->id, intent, e) == ERRC_OK ? 200 : 503;
}

/* Their data is rebuilt at once, and not after --repair-wait. They return to service if the machine does. */
static unsigned disks_fail(const struct machine_request *request, struct error *e)
{
    for (uint32_t i = 0; i < request->map->disk_count && !request->is_dry_run; i++) {
        const struct meta_disk *disk = &request->map->disks[i];
        if (node_id_equal(disk->node, request->storage->id) && disk->state == META_DISK_IN &&
            cluster_disk_state_put(request->query->server, disk, META_DISK_OUT, e) != ERRC_OK) {
            return 503;
        }
    }
    return 200;
}

static unsigned replacement_begin(const struct machine_request *request, json_t **ret_json, struct error *e)
{
    if (!is_supervised(request)) {
        return separate_roles_refuse(e);
    }
    if (!cluster_node_silent(request->query->server, request->storage->id)) {
        if (!machine_role_runs(request->machine, "storage-node") || awaits_heartbeats(request)) {
            admin_repeat(request->query->wait, HEARTBEAT_POLL_MS); /* it has just stopped, or this leader is new: a few seconds will tell */
        }
        return server_fail(e, 409,
                           "the machine is running: stop it first. To keep full redundancy, add another machine "
                           "and use 'cairn machine remove'");
    }
    const enum errc rc = request->is_forced ? ERRC_OK : machine_guard_replacement(&request->subject, e);
    if (rc != ERRC_OK) {
        return refusal_status(rc);
    }
    unsigned status = disks_fail(request, e);
    if (status == 200) {
        status = storage_state_set(request, "in", ret_json, e); /* it ends maintenance, which would hold up the repair */
    }
    if (status != 200) {
        return status;
    }
    (void)json_object_set_new(*ret_json, "state", json_string("replacing"));
    return intent_store(request, "replace", e);
}

unsigned admin_machine_replace(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return action_run(query, "machine", member_text(query->body, "name"), replacement_begin, ret_json, e);
}

static unsigned removal_begin(const struct machine_request *request, json_t **ret_json, struct error *e)
{
    if (!is_supervised(request)) {
        return separate_roles_refuse(e);
    }
    const enum errc rc = machine_guard_removal(&request->subject, request->is_forced, e);
    struct error refusal = ERROR_INIT;
    if (rc == ERRC_CONFLICT && machine_guard_replacement(&request->subject, &refusal) == ERRC_OK) {
        (void)error_wrap(e, "the machine can be replaced once it is stopped ('cairn machine replace'), but not removed");
    }
    if (rc != ERRC_OK) {
        return refusal_status(rc);
    }
    const unsigned status = storage_state_set(request, "draining", ret_json, e);
    if (status != 200) {
        return status;
    }
    (void)json_object_set_new(*ret_json, "state", json_string("removing"));
    return intent_store(request, "remove", e);
}

unsigned admin_machine_remove(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return action_run(query, "machine", member_text(query->body, "name"), removal_begin, ret_json, e);
}
