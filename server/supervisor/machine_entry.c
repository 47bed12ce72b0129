#include "server/supervisor/machine_entry.h"

#include "server/supervisor/decisions/entry_plan.h"
#include "server/supervisor/decisions/scheme_choice.h"
#include "server/supervisor/dir_access.h"
#include "server/supervisor/founding.h"
#include "server/supervisor/machine_dirs.h"
#include "server/supervisor/machine_keys.h"
#include "server/supervisor/peers/peer_socket.h"
#include "server/supervisor/peers/peer_survey.h"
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

void machine_entry_announce(struct supervisor *supervisor)
{
    const struct machine_facts *facts = &supervisor->facts;
    struct peer_hello *hello = &supervisor->hello;
    if (hello->list == NULL) {
        hello->list = machine_list_text(supervisor->options->machines);
        scheme_choice_wish(supervisor->options, supervisor->wish);
    }
    hello->name = supervisor->self->name;
    hello->wish = supervisor->wish;
    hello->root_keys = supervisor->root_keys_fingerprint;
    hello->has_key_file = supervisor->options->master_key_file != NULL;
    entry_hello_update(facts, &supervisor->state.record, hello);
    supervisor_announce(supervisor);
    supervisor_publish(supervisor, "shares", json_string(supervisor->state.record.shares));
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

static void stage_announce(struct entry *entry, enum machine_stage stage)
{
    entry->is_done = true;
    entry->supervisor->hello.stage = stage;
    entry->supervisor->hello.cluster = entry->supervisor->facts.cluster;
    supervisor_announce(entry->supervisor);
}

/* Gives the member's answer, or NULL after saying why there is none. */
static json_t *admission_ask(struct supervisor *supervisor, const struct entry_plan *plan)
{
    char address[SERVER_ADDRESS_TEXT_BYTES];
    const struct server_address own = machine_address(supervisor->self->s3, MACHINE_PORT_SUPERVISOR);
    server_address_text(&own, address);
    struct error refusal = ERROR_INIT;
    json_auto_t *request =
        json_pack("{s:s,s:s,s:s,s:b,s:s,s:b}", "op", "join", "name", supervisor->self->name, "address", address, "only_as_replacement",
                  plan->only_as_replacement, "zone", supervisor->options->zone, "witness", supervisor->options->is_witness);
    json_auto_t *answer = peer_channel_call(supervisor->tls, &plan->member->address, &supervisor->root_key, request, JOIN_MS, &refusal);
    if (plan->only_as_replacement && !member_flag(answer, "is_replacement")) {
        waiting_say(supervisor, "%s", plan->waiting);
        return NULL;
    }
    if (answer == NULL) {
        waiting_say(supervisor, "cannot join yet: %s", refusal.text);
    }
    return json_incref(answer);
}

static enum errc join_try(struct entry *entry, const struct entry_plan *plan, struct error *e)
{
    struct supervisor *supervisor = entry->supervisor;
    struct peer_hello member;
    json_auto_t *answer = admission_ask(supervisor, plan);
    if (answer == NULL) {
        return ERRC_OK;
    }
    if (peer_hello_parse(answer, &member, NULL) != ERRC_OK || !machine_keys_receive(supervisor, answer)) {
        waiting_say(supervisor, "cannot join yet: the answer is invalid");
        return ERRC_OK;
    }
    stage_announce(entry, STAGE_LOCKED);
    struct machine_record *record = machine_record_begin(supervisor);
    record->is_forming = member.is_forming;
    /* The cluster has already applied the wish of its members, and a newcomer must not undo a later change. */
    (void)snprintf(record->wish, sizeof(record->wish), "%s", member.wish);
    const enum errc rc = machine_dirs_enroll(supervisor, e);
    return rc == ERRC_OK ? machine_keys_settle(supervisor, e) : rc;
}

static void ports_check(struct peer_survey *others)
{
    FOR_EACH_OF (reply, others->replies, others->count) {
        reply->is_usable = reply->is_usable && peer_ports_check(reply->address, &reply->error) == ERRC_OK;
    }
}

static enum errc entry_try(struct entry *entry, struct error *e)
{
    struct supervisor *supervisor = entry->supervisor;
    PEER_SURVEY(others);
    peer_survey_run(supervisor, &others, &supervisor->root_key, "hello");
    if (entry_would_found(&supervisor->hello, &others)) {
        ports_check(&others);
    }
    const uint32_t disks = entry_disks_checksum(&supervisor->facts);
    dir_access_settle(supervisor);
    if (entry_disks_checksum(&supervisor->facts) != disks) {
        return ERRC_WOULD_BLOCK;
    }
    struct entry_plan plan;
    entry_hello_update(&supervisor->facts, &supervisor->state.record, &supervisor->hello);
    supervisor->facts.others = &others;
    const enum errc rc = entry_plan_make(&supervisor->facts, &supervisor->state.record, &supervisor->hello, &plan, e);
    supervisor->facts.others = NULL;
    if (rc != ERRC_OK) {
        return rc;
    }
    supervisor->hello.agrees = plan.agrees;
    supervisor_announce(supervisor);
    if (plan.step == ENTRY_WAIT && supervisor->options->inits_cluster) {
        return error_set(e, ERRC_UNAVAILABLE, "%s", plan.waiting);
    }
    if (plan.step == ENTRY_WAIT) {
        waiting_say(supervisor, "%s", plan.waiting);
        return ERRC_OK;
    }
    if (plan.step == ENTRY_JOIN) {
        return join_try(entry, &plan, e);
    }
    stage_announce(entry, STAGE_FOUNDING);
    ports_release(entry);
    json_auto_t *layout = entry_layout(&supervisor->hello, plan.step == ENTRY_FOUND ? &others : NULL);
    return plan.step == ENTRY_FOUND ? founding_create(supervisor, layout, &plan, e) : founding_convert(supervisor, layout, e);
}

enum errc machine_entry_run(struct supervisor *supervisor, struct error *e)
{
    struct entry entry = { .supervisor = supervisor, .held = { -1, -1 } };
    enum errc rc = ERRC_OK;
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
