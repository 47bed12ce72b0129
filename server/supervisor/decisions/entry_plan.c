#include "server/supervisor/decisions/entry_plan.h"

#include "common/base/assert.h"
#include "common/base/crc32c.h"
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
    hello->disk_count = facts->disk_count;
    for (unsigned i = 0; i < facts->disk_count; i++) {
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

static void layout_add(json_t *layout, const struct peer_hello *hello)
{
    json_t *sizes = json_array();
    FOR_EACH_OF (bytes, hello->disk_bytes, hello->disk_count) {
        (void)json_array_append_new(sizes, json_integer((json_int_t)*bytes));
    }
    (void)json_array_append_new(layout, sizes);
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
    const struct view_process *storage = disk != NULL ? view_process_with_id(view, disk->node) : NULL;
    return storage != NULL && storage->intent != INTENT_REPLACE && !storage->is_running;
}

enum errc entry_admission_check(const struct cluster_view *view, const char *name, bool *ret_is_replacement, struct error *e)
{
    const struct view_process *namesake = view_machine_process(view_machine_named(view, name), ROLE_STORAGE_NODE);
    *ret_is_replacement = namesake != NULL && namesake->intent == INTENT_REPLACE;
    if (namesake == NULL) {
        return view_staying_count(view) < MACHINES_MAX
                   ? ERRC_OK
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
    return ERRC_OK;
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
    const enum errc rc = scheme_choice_make(entry->facts->options, layout, &entry->plan->scheme, e);
    if (rc != ERRC_OK) {
        return rc;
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
