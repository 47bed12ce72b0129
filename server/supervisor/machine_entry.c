#include "server/supervisor/machine_entry.h"

#include "common/base/mem.h"
#include "server/supervisor/founding.h"
#include "server/supervisor/machine_dirs.h"
#include "server/supervisor/machine_keys.h"
#include "server/supervisor/mount_place.h"
#include "server/supervisor/peers/peer_socket.h"
#include "server/supervisor/peers/peer_survey.h"
#include "server/supervisor/scheme_choice.h"
#include "server/supervisor/waiting_page.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define JOIN_MS    15000
#define HELD_PORTS 2

struct entry {
    struct supervisor *supervisor;
    int held[HELD_PORTS]; /* the ports of the voter and the storage node, so that others can test them before anything is formatted */
    bool is_done;
};

bool machine_entry_is_needed(const struct supervisor *supervisor)
{
    return supervisor->record == NULL || json_object_get(supervisor->record, "founding") != NULL;
}

static const char *stage_of(const struct supervisor *supervisor)
{
    if (cluster_id_is_zero(supervisor->cluster) || member_is(supervisor->record, "founding", STAGE_EMPTY)) {
        return STAGE_EMPTY;
    }
    const bool has_server =
        supervisor->record == NULL && machine_dirs_have(supervisor, "metadata") && !machine_dirs_have(supervisor, "metadata-moved");
    return has_server || member_is(supervisor->record, "founding", STAGE_SINGLE) ? STAGE_SINGLE : STAGE_LOCKED;
}

void machine_entry_announce(struct supervisor *supervisor)
{
    char cluster[ID_HEX_BYTES] = "";
    if (!cluster_id_is_zero(supervisor->cluster)) {
        id_hex(supervisor->cluster.bytes, cluster);
    }
    char *list = machine_list_text(supervisor->options->machines);
    supervisor_announce(supervisor, json_pack("{s:s,s:s,s:s,s:s,s:o,s:o}", "name", supervisor->self->name, "stage", stage_of(supervisor),
                                              "cluster", cluster, "list", list, "wish", scheme_choice_wish(supervisor->options), "disks",
                                              machine_dirs_sizes(supervisor)));
    supervisor_announce(supervisor, json_pack("{s:b}", "key_file", supervisor->options->master_key_file != NULL));
    supervisor_publish(supervisor, "shares", json_string(member_text(supervisor->record, "shares")));
    mem_free(list);
}

static void ports_release(struct entry *entry)
{
    for (unsigned i = 0; i < HELD_PORTS; i++) {
        if (entry->held[i] >= 0) {
            (void)close(entry->held[i]);
            entry->held[i] = -1;
        }
    }
}

static void probes_discard(const struct entry *entry)
{
    for (unsigned i = 0; i < HELD_PORTS; i++) {
        for (int fd = (int)TEMP_FAILURE_RETRY(accept4(entry->held[i], NULL, NULL, SOCK_CLOEXEC)); fd >= 0;
             fd = (int)TEMP_FAILURE_RETRY(accept4(entry->held[i], NULL, NULL, SOCK_CLOEXEC))) {
            (void)close(fd);
        }
    }
}

static void key_file_check(const json_t *own, struct peer_reply *reply)
{
    if (member_flag(reply->answer, "key_file") && !member_flag(own, "key_file")) {
        peer_reply_reject(reply, "it has --master-key-file: give this machine one too, or its disks would reveal the cluster's secrets");
    }
}

/* ---- joining ---- */

static enum errc join_through(struct entry *entry, const struct peer_reply *member, struct error *e)
{
    struct supervisor *supervisor = entry->supervisor;
    char address[SERVER_ADDRESS_TEXT_BYTES];
    const struct server_address own = machine_address(supervisor->self->s3, MACHINE_PORT_SUPERVISOR);
    server_address_text(&own, address);
    struct error refusal = ERROR_INIT;
    json_auto_t *request = json_pack("{s:s,s:s,s:s}", "op", "join", "name", supervisor->self->name, "address", address);
    json_auto_t *answer = peer_channel_call(supervisor->tls, &member->address, &supervisor->root_key, request, JOIN_MS, &refusal);
    if (!machine_keys_receive(supervisor, answer)) {
        waiting_say(supervisor, "cannot join yet: %s", answer == NULL ? refusal.text : "the answer is invalid");
        return ERRC_OK;
    }
    entry->is_done = true;
    supervisor_announce(supervisor, json_pack("{s:s,s:s}", "stage", STAGE_LOCKED, "cluster", member_text(answer, "cluster")));
    /* The cluster has already applied the wish of its members, and a newcomer must not undo a later change. */
    json_t *members = json_pack("{s:b,s:s,s:s}", "forming", member_flag(answer, "forming"), "zone", supervisor->options->zone, "wish",
                                member_text(answer, "wish"));
    const enum errc rc = machine_dirs_enroll(supervisor, members, e);
    return rc == ERRC_OK ? machine_keys_settle(supervisor, e) : rc;
}

static bool is_in_cluster(const json_t *hello)
{
    return hello != NULL && !member_is(hello, "stage", STAGE_EMPTY) && !member_is(hello, "stage", STAGE_SINGLE);
}

/* Returns the member to ask. NULL: the replies say why there is none. */
static const struct peer_reply *member_choose(const json_t *own, struct peer_survey *survey)
{
    const struct peer_reply *chosen = NULL;
    for (struct peer_reply *reply = survey->replies; reply < survey->replies + survey->count; reply++) {
        peer_reply_check_clock(reply);
        key_file_check(own, reply);
        if (!is_in_cluster(reply->answer)) {
            continue;
        }
        if (member_is(reply->answer, "stage", STAGE_FOUNDING)) {
            peer_reply_reject(reply, "it is creating the cluster");
        } else if (member_is(own, "stage", STAGE_SINGLE) ||
                   !(member_is(own, "cluster", "") || member_is(own, "cluster", member_text(reply->answer, "cluster")))) {
            peer_reply_reject(reply, FOREIGN_PEER_TEXT);
        } else if (!member_flag(reply->answer, "reaches_leader")) {
            peer_reply_reject(reply, "it has the disks of a cluster that has no leader yet");
        } else if (chosen != NULL && !member_is(chosen->answer, "cluster", member_text(reply->answer, "cluster"))) {
            peer_reply_reject(reply, "it belongs to another cluster than %s: correct the list", chosen->name);
            return NULL;
        } else if (chosen == NULL) {
            chosen = reply;
        }
    }
    return chosen;
}

static enum errc join_try(struct entry *entry, const json_t *own, struct peer_survey *survey, struct error *e)
{
    const struct peer_reply *member = member_choose(own, survey);
    supervisor_announce(entry->supervisor, json_pack("{s:b}", "agrees", false));
    if (member != NULL) {
        return join_through(entry, member, e);
    }
    if (!peer_survey_report(entry->supervisor, survey, "")) {
        waiting_say(
            entry->supervisor,
            "this machine's disks belong to another cluster, and none of its machines is listed: correct the list, or empty the disks");
    }
    return ERRC_OK;
}

/* ---- founding ---- */

static void agreement_check(const json_t *own, struct peer_reply *reply)
{
    const json_t *hello = reply->answer;
    if (!member_is(hello, "list", member_text(own, "list"))) {
        peer_reply_reject(reply, "its list is different, and a new cluster needs the same one on every machine: it has %s",
                          member_text(hello, "list"));
    } else if (!member_is(hello, "name", reply->name)) {
        peer_reply_reject(reply, "%s answers at that address: list each machine once, and check DNS", member_text(hello, "name"));
    } else if (!member_is(hello, "wish", member_text(own, "wish"))) {
        peer_reply_reject(reply, "its erasure scheme is %s, and this machine's is %s: choose the same on every machine",
                          member_text(hello, "wish"), member_text(own, "wish"));
    } else if (!member_is(hello, "cluster", "") && !member_is(own, "cluster", "")) {
        peer_reply_reject(reply, "both it and this machine have a store, and two cannot be merged: give one of them empty directories");
    } else if (peer_ports_check(reply->address, &reply->error) != ERRC_OK) {
        json_decref(reply->answer);
        reply->answer = NULL;
    } else {
        peer_reply_check_clock(reply);
        key_file_check(own, reply);
    }
}

/* The machine that has a single server's data, or that began to found before a crash. Otherwise the first by name. */
static const char *founder_of(const struct supervisor *supervisor, const json_t *own, const struct peer_survey *survey)
{
    for (unsigned i = 0; i < survey->count; i++) {
        if (!member_is(survey->replies[i].answer, "cluster", "")) {
            return survey->replies[i].name;
        }
    }
    return member_is(own, "cluster", "") ? supervisor->options->machines->machines[0].name : supervisor->self->name;
}

static enum errc found_try(struct entry *entry, const json_t *own, struct peer_survey *survey, struct error *e)
{
    struct supervisor *supervisor = entry->supervisor;
    json_auto_t *layout = json_pack("[O]", json_object_get(own, "disks"));
    for (struct peer_reply *reply = survey->replies; reply < survey->replies + survey->count; reply++) {
        if (reply->answer != NULL) {
            (void)json_array_append(layout, json_object_get(reply->answer, "disks"));
            agreement_check(own, reply);
        }
    }
    const bool agrees = !peer_survey_report(supervisor, survey, "");
    supervisor_announce(supervisor, json_pack("{s:b}", "agrees", agrees));
    struct scheme scheme;
    if (!agrees || scheme_choice_make(supervisor->options, layout, &scheme, e) != ERRC_OK) {
        return e->code;
    }
    const char *founder = founder_of(supervisor, own, survey);
    if (strcmp(founder, supervisor->self->name) != 0) {
        waiting_say(supervisor, "waiting for %s to create the cluster. If this lasts, see its log", founder);
        return ERRC_OK;
    }
    for (struct peer_reply *reply = survey->replies; reply < survey->replies + survey->count; reply++) {
        if (!member_flag(reply->answer, "agrees")) {
            peer_reply_reject(reply, "it is not ready yet; if this lasts, see its log");
        }
    }
    if (peer_survey_report(supervisor, survey, "")) {
        return ERRC_OK;
    }
    entry->is_done = true;
    supervisor_announce(supervisor, json_pack("{s:s}", "stage", STAGE_FOUNDING));
    ports_release(entry);
    return member_is(own, "stage", STAGE_SINGLE) ? founding_convert(supervisor, e) : founding_create(supervisor, layout, scheme, e);
}

/* ---- either ---- */

static bool awaits_mount(struct supervisor *supervisor)
{
    for (unsigned i = 0; i < supervisor->dir_count; i++) {
        const struct data_dir *dir = &supervisor->dirs[i].found;
        if (dir->kind != DATA_DIR_KNOWN && mount_is_missing(dir->path)) {
            waiting_say(supervisor, "/etc/fstab has a disk for '%s' that is not mounted: mount it, or remove that line", dir->path);
            return true;
        }
    }
    return false;
}

/* Silence never founds a cluster: every listed machine must say that it belongs to none. */
static enum errc entry_try(struct entry *entry, struct error *e)
{
    struct supervisor *supervisor = entry->supervisor;
    PEER_SURVEY(survey);
    peer_survey_run(supervisor, &survey, &supervisor->root_key, "hello");
    const unsigned unusable = machine_dirs_count(supervisor, DATA_DIR_UNREADABLE), known = machine_dirs_count(supervisor, DATA_DIR_KNOWN);
    machine_dirs_scan(supervisor);
    if (machine_dirs_count(supervisor, DATA_DIR_UNREADABLE) != unusable || machine_dirs_count(supervisor, DATA_DIR_KNOWN) != known) {
        return ERRC_WOULD_BLOCK;
    }
    machine_entry_announce(supervisor);
    if (awaits_mount(supervisor)) {
        return ERRC_OK;
    }
    json_auto_t *own = supervisor_published(supervisor, "hello");
    bool has_cluster = is_in_cluster(own);
    for (unsigned i = 0; i < survey.count; i++) {
        has_cluster = has_cluster || is_in_cluster(survey.replies[i].answer);
    }
    return has_cluster ? join_try(entry, own, &survey, e) : found_try(entry, own, &survey, e);
}

static enum errc lone_check(const struct supervisor *supervisor, struct error *e)
{
    if (strcmp(stage_of(supervisor), STAGE_LOCKED) == 0) {
        return error_set(e, ERRC_INVALID, "the directories belong to another cluster: add its machines to the list, or empty them");
    }
    if (!supervisor->options->inits_cluster) {
        return error_set(e, ERRC_INVALID,
                         "the directories hold no cluster, and no other machine is listed. Mount the disks, or add the cluster's other "
                         "machines to the list. To create a cluster of this machine alone, run this command once with --init");
    }
    return ERRC_OK;
}

enum errc machine_entry_run(struct supervisor *supervisor, struct error *e)
{
    struct entry entry = { .supervisor = supervisor, .held = { -1, -1 } };
    enum errc rc = supervisor->options->machines->count == 1 ? lone_check(supervisor, e) : ERRC_OK;
    for (unsigned i = 0; i < HELD_PORTS && rc == ERRC_OK; i++) {
        const struct server_address address = machine_address(supervisor->listen, MACHINE_PORT_VOTER + i);
        rc = peer_socket_listen(&address, &entry.held[i], e);
    }
    while (rc == ERRC_OK && (rc = entry_try(&entry, e)) == ERRC_OK && !entry.is_done) {
        probes_discard(&entry);
        supervisor_pause(supervisor, SUPERVISOR_WAIT_MS);
    }
    ports_release(&entry);
    return rc;
}
