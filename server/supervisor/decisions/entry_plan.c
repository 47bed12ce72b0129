#include "server/supervisor/decisions/entry_plan.h"

#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "common/base/level.h"
#include "server/cluster/machine_scheme.h"
#include "server/supervisor/decisions/disk_plan.h"
#include "server/supervisor/decisions/scheme_choice.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

struct entry {
    const struct machine_facts *facts;
    const struct peer_hello *own;
    struct peer_survey *others;
    struct entry_plan *plan;
};

__attribute__((format(printf, 2, 3))) static void entry_wait(struct entry *entry, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(entry->plan->waiting, sizeof(entry->plan->waiting), format, arguments);
    va_end(arguments);
}

static bool others_are_awaited(struct entry *entry)
{
    return peer_survey_explain(entry->others, "", entry->plan->waiting, sizeof(entry->plan->waiting));
}

bool entry_is_needed(const struct machine_record *record)
{
    return !machine_record_exists(record) || record->founding != FOUNDING_NONE;
}

enum errc entry_witness_check(const struct machine_facts *facts, const struct machine_record *record, struct error *e)
{
    const bool is_witness = facts->options->is_witness;
    if (!is_witness && record->is_witness && !entry_is_needed(record)) {
        return error_set(e, ERRC_INVALID,
                         "this machine joined as a witness: start it with --witness. To store shards here, remove it and add it again");
    }
    const bool has_other_store = !cluster_id_is_zero(facts->cluster) && !record->is_witness && record->founding != FOUNDING_FROM_EMPTY;
    FOR_EACH_OF (dir, facts->dirs, is_witness ? facts->disk_count : 0) {
        if (dir->has_shards || (has_other_store && dir->kind == DATA_DIR_KNOWN)) {
            return error_set(e, ERRC_INVALID,
                             "'%s' is a disk for shards, which a witness would not serve: omit --witness, or give it an empty directory",
                             dir->path);
        }
    }
    return ERRC_OK;
}

uint32_t entry_disks_checksum(const struct machine_facts *facts)
{
    uint32_t checksum = 0;
    FOR_EACH_OF (dir, facts->dirs, facts->dir_count) {
        checksum = crc32c_update(checksum, dir->disk.bytes, ID_BYTES);
        checksum = crc32c_update(checksum, dir->voter.id.bytes, ID_BYTES);
    }
    return checksum;
}

static enum machine_stage stage_of(const struct machine_facts *facts, const struct machine_record *record)
{
    if (cluster_id_is_zero(facts->cluster) || record->founding == FOUNDING_FROM_EMPTY) {
        return STAGE_EMPTY;
    }
    if (machine_record_exists(record)) {
        return record->founding == FOUNDING_FROM_SERVER ? STAGE_SINGLE : STAGE_LOCKED;
    }
    bool has_metadata = false, has_moved = false;
    FOR_EACH_OF (dir, facts->dirs, facts->disk_count) {
        has_metadata |= dir->has_server_metadata;
        has_moved |= dir->has_moved_metadata;
    }
    return has_metadata && !has_moved ? STAGE_SINGLE : STAGE_LOCKED;
}

void entry_hello_update(const struct machine_facts *facts, const struct machine_record *record, struct peer_hello *hello)
{
    hello->stage = stage_of(facts, record);
    hello->cluster = facts->cluster;
    hello->zone = entry_is_needed(record) ? facts->options->zone : record->zone;
    hello->is_witness = facts->options->is_witness;
    hello->disk_count = hello->is_witness ? 0 : facts->disk_count;
    for (unsigned i = 0; i < hello->disk_count; i++) {
        hello->disk_bytes[i] = facts->dirs[i].total_bytes;
    }
}

bool entry_would_found(const struct peer_hello *own, const struct peer_survey *others)
{
    FOR_EACH_OF (reply, others->replies, others->count) {
        if (reply->is_usable && peer_hello_has_cluster(&reply->hello)) {
            return false;
        }
    }
    return !peer_hello_has_cluster(own);
}

static json_t *disk_sizes(const struct peer_hello *hello)
{
    json_t *sizes = json_array();
    FOR_EACH_OF (bytes, hello->disk_bytes, hello->disk_count) {
        (void)json_array_append_new(sizes, json_integer((json_int_t)*bytes));
    }
    return sizes;
}

static void layout_add(json_t *layout, const struct peer_hello *hello)
{
    if (!hello->is_witness) {
        (void)json_array_append_new(layout, disk_sizes(hello));
    }
}

static bool has_zone(const struct peer_hello *hello)
{
    return hello->zone != NULL && hello->zone[0] != '\0';
}

/* False: it has no zone. */
static bool zone_add(json_t *layout, json_t *by_zone, const struct peer_hello *hello)
{
    if (!has_zone(hello) || hello->is_witness) {
        return has_zone(hello);
    }
    json_auto_t *sizes = disk_sizes(hello);
    if (json_array_extend(json_object_get(by_zone, hello->zone), sizes) != 0) {
        (void)json_object_set(by_zone, hello->zone, sizes);
        (void)json_array_append(layout, sizes);
    }
    return true;
}

/* A layout in which each zone counts as one machine. NULL: there are too few zones, or some machine has not named one. */
static json_t *zone_layout(const struct entry *entry, const struct peer_hello *left_out)
{
    json_auto_t *layout = json_array(), *by_zone = json_object();
    bool is_whole = entry->own == left_out || zone_add(layout, by_zone, entry->own);
    FOR_EACH_OF (reply, entry->others->replies, entry->others->count) {
        is_whole = is_whole && (&reply->hello == left_out || zone_add(layout, by_zone, &reply->hello));
    }
    return is_whole && json_array_size(layout) >= RULE_ZONES_MIN ? json_incref(layout) : NULL;
}

/* So that a machine can be removed, or rebuilt within its zone. */
static struct scheme zone_scheme_narrow(const struct entry *entry, struct scheme scheme)
{
    for (unsigned i = 0; i <= entry->others->count; i++) {
        json_auto_t *rest = zone_layout(entry, i < entry->others->count ? &entry->others->replies[i].hello : entry->own);
        if (rest != NULL) {
            scheme = scheme_choice_narrow(entry->facts->options, scheme, rest);
        }
    }
    return scheme;
}

json_t *entry_layout(const struct peer_hello *own, const struct peer_survey *others)
{
    json_t *layout = json_array();
    layout_add(layout, own);
    if (others == NULL) {
        return layout;
    }
    FOR_EACH_OF (reply, others->replies, others->count) {
        if (reply->is_usable) {
            layout_add(layout, &reply->hello);
        }
    }
    return layout;
}

static void settings_check(const struct peer_hello *own, struct peer_reply *reply)
{
    peer_reply_check_clock(reply);
    if (reply->is_usable && reply->hello.has_key_file && !own->has_key_file) {
        peer_reply_reject(reply, "it has --master-key-file: give this machine one too, or its disks would reveal the cluster's secrets");
    }
    if (reply->is_usable && own->is_witness && reply->hello.zone == NULL) {
        peer_reply_reject(reply, "its release has no witnesses: upgrade it first");
    }
}

/* ---- the directories ---- */

enum dirs_standing { DIRS_ARE_READY, DIRS_LOOK_UNMOUNTED, DIRS_ARE_AWAITED };

/* The record of an unfinished founding counts too: its disks may be the ones that are missing. */
static enum dirs_standing dirs_judge(struct entry *entry, const struct machine_record *record)
{
    const struct machine_facts *facts = entry->facts;
    enum dirs_standing standing = DIRS_ARE_READY;
    FOR_EACH_OF (dir, facts->dirs, facts->disk_count) {
        struct format_evidence evidence = disk_evidence(facts, record, dir);
        evidence.may_create = true;
        const enum format_verdict verdict = format_proof_judge(&evidence);
        char problem[MACHINE_TEXT_BYTES];
        ASSERT(!dir->is_stale);
        const bool may_hide_cluster = dir->kind == DATA_DIR_UNREADABLE && entry->own->stage != STAGE_LOCKED;
        if (verdict == FORMAT_NOT_MOUNTED) {
            entry_wait(entry,
                       "this machine has had a disk at '%s', which is not mounted. Mount its disks, or empty ones if they are lost. To "
                       "use the bare directory, run 'cairn machine replace %s' with --admin set to another machine, or start with "
                       "--allow-system-disk",
                       dir->path, facts->self->name);
            standing = DIRS_LOOK_UNMOUNTED;
        } else if ((may_hide_cluster || (verdict != FORMAT_NOT_EMPTY && verdict != FORMAT_ALLOWED)) &&
                   disk_problem_explain(facts, record, dir, problem)) {
            entry_wait(entry, "cannot use '%s': %s", dir->path, problem);
            return DIRS_ARE_AWAITED;
        }
    }
    return standing;
}

/* ---- joining ---- */

static bool is_foreign(const struct peer_hello *own, const struct peer_hello *other)
{
    return own->stage == STAGE_SINGLE || (!cluster_id_is_zero(own->cluster) && !cluster_id_equal(own->cluster, other->cluster));
}

/* NULL: the replies say why there is no member to ask. */
static const struct peer_reply *member_choose(struct entry *entry)
{
    const struct peer_reply *chosen = NULL;
    FOR_EACH_OF (reply, entry->others->replies, entry->others->count) {
        settings_check(entry->own, reply);
        if (!reply->is_usable || !peer_hello_has_cluster(&reply->hello)) {
            continue;
        }
        if (reply->hello.stage == STAGE_FOUNDING) {
            peer_reply_reject(reply, "it is creating the cluster");
        } else if (is_foreign(entry->own, &reply->hello)) {
            peer_reply_reject(reply, FOREIGN_PEER_TEXT);
        } else if (!reply->hello.reaches_leader) {
            peer_reply_reject(reply, "it has the disks of a cluster that has no leader yet");
        } else if (chosen != NULL && !cluster_id_equal(chosen->hello.cluster, reply->hello.cluster)) {
            peer_reply_reject(reply, "it belongs to another cluster than %s: correct the list", chosen->name);
            return NULL;
        } else if (chosen == NULL) {
            chosen = reply;
        }
    }
    return chosen;
}

static void join_plan(struct entry *entry)
{
    entry->plan->member = member_choose(entry);
    if (entry->plan->member != NULL) {
        entry->plan->step = ENTRY_JOIN;
    } else if (!entry->plan->only_as_replacement && !others_are_awaited(entry)) {
        entry_wait(
            entry,
            "this machine's disks belong to another cluster, and none of its machines is listed: correct the list, or empty the disks");
    }
}

bool entry_disk_may_unlock(const struct cluster_view *view, struct disk_id id)
{
    const struct view_disk *disk = view_disk_with_id(view, id);
    struct node_id own_id;
    memcpy(own_id.bytes, id.bytes, ID_BYTES);
    const struct view_process *storage = view_process_with_id(view, disk != NULL ? disk->node : own_id);
    if (storage == NULL || (disk == NULL && !(storage->is_of_witness && storage->role == ROLE_STORAGE_NODE))) {
        return false;
    }
    return storage->intent != INTENT_REPLACE && !storage->is_running;
}

static bool all_have_zones(const struct cluster_view *view)
{
    FOR_EACH_OF (machine, view->machines, view->machine_count) {
        if (view_machine_stays(machine) && view_machine_process(machine, ROLE_STORAGE_NODE)->zone[0] == '\0') {
            return false;
        }
    }
    return view_staying_count(view) > 0;
}

static bool zone_is_in_use(const struct cluster_view *view, const char *zone)
{
    FOR_EACH_OF (machine, view->machines, view->machine_count) {
        if (view_machine_stays(machine) && strcmp(view_machine_process(machine, ROLE_STORAGE_NODE)->zone, zone) == 0) {
            return true;
        }
    }
    return false;
}

/* `namesake` is the storage node that it would replace, or NULL. */
static enum errc applicant_check(const struct cluster_view *view, struct entry_applicant applicant, const struct view_process *namesake,
                                 struct error *e)
{
    if (applicant.is_witness && view->level < LEVEL_ZONES) {
        return error_set(e, ERRC_UNSUPPORTED, "a witness needs format level %u: finish the upgrade of all machines", LEVEL_ZONES);
    }
    if (applicant.is_witness && namesake != NULL && !namesake->is_of_witness) {
        return error_set(e, ERRC_CONFLICT, "a witness cannot take the place of %s, which stores shards: omit --witness", applicant.name);
    }
    if (applicant.zone != NULL && applicant.zone[0] == '\0' && all_have_zones(view)) {
        return error_set(e, ERRC_CONFLICT, "all other machines have a zone: start this one with --zone too");
    }
    /* A new zone is allowed, because the old site may be lost for good. */
    if (view->has_zone_rule && namesake != NULL && applicant.zone != NULL && strcmp(applicant.zone, namesake->zone) != 0 &&
        zone_is_in_use(view, applicant.zone)) {
        return error_set(e, ERRC_CONFLICT, "%s was in the zone %s: start its replacement with that zone, or with a new one", applicant.name,
                         namesake->zone);
    }
    return ERRC_OK;
}

enum errc entry_admission_check(const struct cluster_view *view, struct entry_applicant applicant, bool *ret_is_replacement,
                                struct error *e)
{
    const char *name = applicant.name;
    const struct view_process *namesake = view_machine_process(view_machine_named(view, name), ROLE_STORAGE_NODE);
    *ret_is_replacement = namesake != NULL && namesake->intent == INTENT_REPLACE;
    if (namesake == NULL) {
        return view_staying_count(view) < MACHINES_MAX
                   ? applicant_check(view, applicant, NULL, e)
                   : error_set(e, ERRC_LIMIT, "the cluster has %d machines, which is the limit", MACHINES_MAX);
    }
    if (namesake->is_running) {
        return error_set(e, ERRC_EXISTS, "a machine called %s is running, or was a few seconds ago: each machine needs its own name", name);
    }
    if (namesake->intent == INTENT_STAY) {
        return error_set(e, ERRC_EXISTS,
                         "this machine's data is not in its directories. Mount its disks, or if they are lost, run 'cairn machine replace "
                         "%s' with --admin set to another machine",
                         name);
    }
    return applicant_check(view, applicant, namesake, e);
}

/* ---- founding ---- */

static void agreement_check(const struct peer_hello *own, struct peer_reply *reply)
{
    const struct peer_hello *hello = &reply->hello;
    if (strcmp(hello->list, own->list) != 0) {
        peer_reply_reject(reply, "its list is different, and a new cluster needs the same one on every machine: it has %s", hello->list);
    } else if (strcmp(hello->name, reply->name) != 0) {
        peer_reply_reject(reply, "%s answers at that address: list each machine once, and check DNS", hello->name);
    } else if (strcmp(hello->wish, own->wish) != 0) {
        peer_reply_reject(reply, "its erasure scheme is %s, and this machine's is %s: choose the same on every machine", hello->wish,
                          own->wish);
    } else if (has_zone(own) && hello->zone != NULL && !has_zone(hello)) {
        peer_reply_reject(reply, "it has no zone, and this machine has one: give --zone to every machine, or to none");
    } else if (has_zone(hello) && !has_zone(own)) {
        peer_reply_reject(reply, "it has a zone, and this machine has none: give --zone to every machine, or to none");
    } else if (!cluster_id_is_zero(hello->cluster) && !cluster_id_is_zero(own->cluster)) {
        peer_reply_reject(reply, "both it and this machine have a store, and two cannot be merged: give one of them empty directories");
    } else {
        settings_check(own, reply);
    }
}

/* The machine that has a single server's data, or that began to found before a crash. Otherwise the first by name. */
static const char *founder_name(const struct entry *entry)
{
    FOR_EACH_OF (reply, entry->others->replies, entry->others->count) {
        if (!cluster_id_is_zero(reply->hello.cluster)) {
            return reply->name;
        }
    }
    return cluster_id_is_zero(entry->own->cluster) ? entry->facts->options->machines->machines[0].name : entry->facts->self->name;
}

/* An unfinished founding is discarded, and a single server is converted whole, so every directory must be what it seems. */
static enum errc founder_check(const struct entry *entry, struct error *e)
{
    FOR_EACH_OF (dir, entry->facts->dirs, entry->facts->disk_count) {
        if (entry->own->stage == STAGE_SINGLE && dir->kind != DATA_DIR_KNOWN) {
            return error_set(e, ERRC_NOT_FOUND,
                             "'%s' is not a disk of this server: mount it, or leave it out until the server has been converted", dir->path);
        }
        if (entry->own->stage == STAGE_EMPTY && dir->has_shards) {
            return error_set(e, ERRC_EXISTS,
                             "the directories hold data, although their cluster was never completed: mount all of this machine's disks");
        }
    }
    return ERRC_OK;
}

static enum errc founding_plan(struct entry *entry, struct error *e)
{
    FOR_EACH_OF (reply, entry->others->replies, entry->others->count) {
        if (reply->is_usable) {
            agreement_check(entry->own, reply);
        }
    }
    if (others_are_awaited(entry)) {
        return ERRC_OK;
    }
    json_auto_t *layout = entry_layout(entry->own, entry->others);
    if (json_array_size(layout) == 0) {
        entry_wait(entry, "every listed machine is a witness, so nothing could be stored: omit --witness on those that have the disks");
        return ERRC_OK;
    }
    json_auto_t *zones = zone_layout(entry, NULL);
    const enum errc rc = scheme_choice_make(entry->facts->options, zones != NULL ? zones : layout, &entry->plan->scheme, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (zones != NULL) {
        entry->plan->scheme = zone_scheme_narrow(entry, entry->plan->scheme);
        entry->plan->has_zone_rule = machine_scheme_survives(zones, entry->plan->scheme);
    }
    entry->plan->agrees = true;
    const char *founder = founder_name(entry);
    if (strcmp(founder, entry->facts->self->name) != 0) {
        entry_wait(entry, "waiting for %s to create the cluster. If this lasts, see its log", founder);
        return ERRC_OK;
    }
    FOR_EACH_OF (reply, entry->others->replies, entry->others->count) {
        if (!reply->hello.agrees) {
            peer_reply_reject(reply, "it is not ready yet; if this lasts, see its log");
        }
    }
    if (others_are_awaited(entry)) {
        return ERRC_OK;
    }
    entry->plan->step = entry->own->stage == STAGE_SINGLE ? ENTRY_CONVERT : ENTRY_FOUND;
    return founder_check(entry, e);
}

/* ---- either ---- */

enum errc entry_plan_make(const struct machine_facts *facts, const struct machine_record *record, const struct peer_hello *own,
                          struct entry_plan *ret, struct error *e)
{
    *ret = (struct entry_plan){ .step = ENTRY_WAIT };
    struct entry entry = { facts, own, facts->others, ret };
    const enum dirs_standing standing = dirs_judge(&entry, record);
    if (standing == DIRS_ARE_AWAITED) {
        return ERRC_OK;
    }
    ret->only_as_replacement = standing == DIRS_LOOK_UNMOUNTED;
    const bool is_alone = facts->options->machines->count == 1 && standing == DIRS_ARE_READY;
    if (is_alone && own->stage == STAGE_LOCKED) {
        return error_set(e, ERRC_INVALID, "the directories belong to another cluster: add its machines to the list, or empty them");
    }
    if (is_alone && !facts->options->inits_cluster) {
        entry_wait(&entry, "the directories hold no cluster, and no other machine is listed. Mount the disks, or add the cluster's other "
                           "machines to the list. To create a cluster of this machine alone, stop it, and run this command once with --init");
        return ERRC_OK;
    }
    if (!entry_would_found(own, facts->others)) {
        join_plan(&entry);
        return ERRC_OK;
    }
    return standing == DIRS_ARE_READY ? founding_plan(&entry, e) : ERRC_OK;
}
