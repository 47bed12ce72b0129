/*
 * The leader has a follower audit its copy of the metadata, and takes over the result (docs/formats/rpc.md, "Surveys").
 * Voters compare the hashes of all that they write, so a defect that a command made is in every copy. Other defects are in one copy
 * alone, so a copy with findings is audited again: a clean result from another voter would end the alert.
 */
#include "common/base/mem.h"
#include "server/cluster/cluster.h"
#include "server/cluster/survey_desk.h"
#include "server/cluster/voter_links.h"
#include "server/fsck/fsck_parts.h"

#include <stdlib.h>

#define LAG_ENTRIES_MAX  10000
#define SILENT_POLLS_MAX 10 /* in a row; one lost answer must not waste hours of work */

static json_int_t number_of(const json_t *json, const char *name)
{
    return json_integer_value(json_object_get(json, name));
}

static const char *text_of(const json_t *json, const char *name)
{
    const char *text = json_string_value(json_object_get(json, name));
    return text != NULL ? text : "";
}

/* The follower's fsck_answer(); NULL if it gives none. */
static json_t *follower_ask(struct fsck *fsck, const struct metadata_voter *follower, bool begins)
{
    struct survey_desk *desk = fsck->server->surveys;
    char *question = mem_format("{\"topic\":\"" FSCK_SURVEY_TOPIC "\",\"params\":{\"begin\":%s}}", begins ? "true" : "false");
    const uint64_t ticket = survey_desk_ask(desk, follower->node, follower->channel, slice_str(question));
    const uint64_t deadline_ns = env_now_ns(fsck->server->env) + SURVEY_TIMEOUT_NS;
    do {
        fsck_pause(fsck, 1);
    } while (survey_desk_is_pending(desk, ticket) && !fsck_stopped(fsck) && env_now_ns(fsck->server->env) < deadline_ns);
    struct enc text = survey_desk_close(desk, ticket);
    json_t *answer = json_loadb((const char *)text.data, text.len, 0, NULL);
    enc_free(&text);
    mem_free(question);
    if (number_of(answer, "run") == 0) {
        json_decref(answer);
        return NULL;
    }
    return answer;
}

/* NULL if the follower does not finish. */
static json_t *follower_run(struct fsck *fsck, const struct metadata_voter *follower)
{
    json_t *answer = follower_ask(fsck, follower, true);
    for (unsigned silent = 0; strcmp(text_of(answer, "state"), "running") == 0;) {
        atomic_store(&fsck->done, (uint64_t)number_of(answer, "phase_done"));
        atomic_store(&fsck->total, (uint64_t)number_of(answer, "phase_total"));
        json_t *next = fsck_stopped(fsck) ? NULL : follower_ask(fsck, follower, false);
        silent = next == NULL ? silent + 1 : 0;
        if (next != NULL || silent == SILENT_POLLS_MAX) {
            json_decref(answer);
            answer = next;
        }
    }
    return answer;
}

static void finding_add(struct fsck *fsck, const char *voter, const char *kind, const char *text)
{
    char *whole = mem_format("on the voter %s: %s", voter, text);
    fsck_found(fsck, kind, whole);
    mem_free(whole);
}

/* Only the first findings come with a text, so the counts are taken over too. */
static void result_take(struct fsck *fsck, const char *voter, const json_t *answer)
{
    const json_t *findings = json_object_get(answer, "findings");
    for (size_t i = 0; i < json_array_size(findings); i++) {
        const json_t *finding = json_array_get(findings, i);
        finding_add(fsck, voter, text_of(finding, "kind"), text_of(finding, "text"));
    }
    (void)pthread_mutex_lock(&fsck->lock);
    (void)json_object_update(fsck->by_kind, json_object_get(answer, "findings_by_kind"));
    (void)json_object_update(fsck->checked, json_object_get(answer, "checked"));
    (void)json_object_set_new(fsck->checked, "follower", json_string(voter));
    fsck->finding_count += (uint64_t)number_of(answer, "finding_count") - json_array_size(findings);
    (void)pthread_mutex_unlock(&fsck->lock);
}

/* False if another copy has to be audited. */
static bool follower_audit(struct fsck *fsck, const struct metadata_voter *follower)
{
    struct voter_status own;
    char voter[ID_HEX_BYTES];
    id_hex(follower->node.bytes, voter);
    voter_status(fsck->server->voter, &own);
    json_t *answer = follower_run(fsck, follower);
    const uint64_t index = (uint64_t)number_of(json_object_get(answer, "checked"), "metadata_index");
    const bool is_damaged = json_is_true(json_object_get(answer, "damaged"));
    const bool is_done = strcmp(text_of(answer, "state"), "done") == 0 && index + LAG_ENTRIES_MAX >= own.applied_index;
    if (is_damaged) {
        finding_add(fsck, voter, "voter_damaged", text_of(answer, "error"));
    } else if (is_done) {
        result_take(fsck, voter, answer);
    }
    if (is_damaged || number_of(answer, "finding_count") > 0) {
        fsck->suspect_follower = follower->node;
    } else if (is_done && node_id_equal(fsck->suspect_follower, follower->node)) {
        fsck->suspect_follower = (struct node_id){ { 0 } };
    }
    json_decref(answer);
    return is_done;
}

bool fsck_follower_audit(struct fsck *fsck)
{
    struct metadata_voter voters[CLUSTER_VOTERS_MAX];
    const unsigned count = fsck->server->cluster != NULL ? voter_links_list(fsck->server, voters) : 0;
    for (unsigned i = 0; i < count; i++) {
        if (node_id_equal(voters[i].node, fsck->suspect_follower)) {
            fsck->next_follower = i;
        }
    }
    for (unsigned i = 0; i < count && !fsck_stopped(fsck); i++) {
        const struct metadata_voter *follower = &voters[fsck->next_follower++ % count];
        char version[IDENTITY_TEXT_BYTES];
        unsigned level = 0;
        (void)voter_links_program(fsck->server, follower->node, version, &level); /* otherwise it stays 0 */
        if (level >= SURVEY_LEVEL && follower_audit(fsck, follower)) {
            return true;
        }
    }
    return false;
}
