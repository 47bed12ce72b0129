#include "server/supervisor/decisions/peer_hello.h"

#include "common/base/codec.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char *const stage_names[] = {
    [STAGE_EMPTY] = "empty", [STAGE_SINGLE] = "single", [STAGE_FOUNDING] = "founding", [STAGE_LOCKED] = "locked", [STAGE_MEMBER] = "member"
};

json_t *peer_hello_json(const struct peer_hello *hello)
{
    char cluster[ID_HEX_BYTES] = "";
    if (!cluster_id_is_zero(hello->cluster)) {
        id_hex(hello->cluster.bytes, cluster);
    }
    json_t *disks = json_array();
    FOR_EACH_OF (bytes, hello->disk_bytes, hello->disk_count) {
        (void)json_array_append_new(disks, json_integer((json_int_t)*bytes));
    }
    json_t *json =
        json_pack("{s:s,s:s,s:s,s:s,s:s,s:o,s:b,s:b}", "name", hello->name, "stage", stage_names[hello->stage], "cluster", cluster, "list",
                  hello->list, "wish", hello->wish, "disks", disks, "key_file", hello->has_key_file, "agrees", hello->agrees);
    if (hello->zone != NULL) {
        (void)json_object_update_new(json, json_pack("{s:s,s:b}", "zone", hello->zone, "witness", hello->is_witness));
    }
    if (hello->stage == STAGE_MEMBER) {
        (void)json_object_update_new(json,
                                     json_pack("{s:I,s:s,s:b,s:b,s:b,s:s*}", "epoch", (json_int_t)hello->epoch, "root_keys",
                                               hello->root_keys, "forming", hello->is_forming, "reaches_leader", hello->reaches_leader,
                                               "lacks_voter", hello->lacks_voter, "voter_needs", hello->voter_needs));
    }
    return json;
}

static bool stage_parse(const char *name, enum machine_stage *ret)
{
    for (enum machine_stage stage = STAGE_EMPTY; stage <= STAGE_MEMBER; stage++) {
        if (strcmp(name, stage_names[stage]) == 0) {
            *ret = stage;
            return true;
        }
    }
    return false;
}

static bool disks_parse(const json_t *disks, struct peer_hello *hello)
{
    bool is_valid = json_is_array(disks) && json_array_size(disks) <= SERVER_ALL_DIRS_MAX;
    for (size_t i = 0; i < json_array_size(disks) && is_valid; i++) {
        is_valid = json_is_integer(json_array_get(disks, i));
        hello->disk_bytes[hello->disk_count++] = (uint64_t)json_integer_value(json_array_get(disks, i));
    }
    return is_valid;
}

/* A member of 0.10.0 adds the last two only after its first round. Without them, it is not asked for anything. */
static bool membership_parse(json_t *json, struct peer_hello *hello)
{
    json_int_t epoch = 0;
    int is_forming = 0, reaches_leader = 0, lacks_voter = 0;
    const bool is_complete =
        json_unpack(json, "{s:I,s:s,s:b,s?b,s?b,s?s}", "epoch", &epoch, "root_keys", &hello->root_keys, "forming", &is_forming,
                    "reaches_leader", &reaches_leader, "lacks_voter", &lacks_voter, "voter_needs", &hello->voter_needs) == 0;
    hello->epoch = (uint64_t)epoch;
    hello->is_forming = is_forming;
    hello->reaches_leader = reaches_leader;
    hello->lacks_voter = lacks_voter;
    return is_complete && epoch >= 0;
}

enum errc peer_hello_parse(json_t *json, struct peer_hello *ret, struct error *e)
{
    struct peer_hello hello = { .root_keys = "" };
    const char *stage = "", *cluster = "";
    int has_key_file = 0, agrees = 0, is_witness = 0;
    if (json_unpack(json, "{s:s,s:s,s:s,s:s,s:s,s:b,s?b,s?s,s?b}", "name", &hello.name, "stage", &stage, "cluster", &cluster, "list",
                    &hello.list, "wish", &hello.wish, "key_file", &has_key_file, "agrees", &agrees, "zone", &hello.zone, "witness",
                    &is_witness) != 0 ||
        !stage_parse(stage, &hello.stage) || !disks_parse(json_object_get(json, "disks"), &hello) ||
        (cluster[0] != '\0' && !id_from_hex(cluster, strlen(cluster), hello.cluster.bytes)) ||
        (hello.stage == STAGE_MEMBER && !membership_parse(json, &hello))) {
        return error_set(e, ERRC_FORMAT, "this release does not understand its answer: run the same release on every machine");
    }
    hello.has_key_file = has_key_file;
    hello.agrees = agrees;
    hello.is_witness = is_witness;
    *ret = hello;
    return ERRC_OK;
}

bool peer_hello_has_cluster(const struct peer_hello *hello)
{
    return hello->stage != STAGE_EMPTY && hello->stage != STAGE_SINGLE;
}

bool peer_address_of(const struct view_machine *machine, struct server_address *ret)
{
    const struct view_process *storage = view_machine_process(machine, ROLE_STORAGE_NODE);
    if (storage == NULL || server_address_parse_named(storage->address, ret, NULL) != ERRC_OK) {
        return false;
    }
    ret->port = (uint16_t)(ret->port - MACHINE_PORT_STORAGE);
    return true;
}

void peer_reply_reject(struct peer_reply *reply, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(reply->error.text, sizeof(reply->error.text), format, arguments);
    va_end(arguments);
    reply->error.code = ERRC_CONFLICT;
    reply->is_usable = false;
}

void peer_reply_check_clock(struct peer_reply *reply)
{
    if (reply->is_usable && llabs(reply->ahead_s) > CLOCK_SKEW_S_MAX) {
        peer_reply_reject(reply, "its clock is %lld minutes %s this machine's: correct the wrong one, with 'timedatectl set-ntp true'",
                          (llabs(reply->ahead_s) + 30) / 60, reply->ahead_s > 0 ? "ahead of" : "behind");
    }
}

static const struct peer_reply *next_failure(const struct peer_survey *survey, const struct peer_reply *from)
{
    while (from < survey->replies + survey->count && from->is_usable) {
        from++;
    }
    return from < survey->replies + survey->count ? from : NULL;
}

bool peer_survey_explain(const struct peer_survey *survey, const char *lead, char *ret_text, size_t capacity)
{
    struct enc text = ENC_INIT;
    unsigned silent_port = 0;
    for (const struct peer_reply *reply = next_failure(survey, survey->replies), *next; reply != NULL; reply = next) {
        next = next_failure(survey, reply + 1);
        enc_format(&text, "%s%s", text.len > 0 ? ", " : "", reply->name);
        if (next == NULL || strcmp(next->error.text, reply->error.text) != 0) {
            enc_format(&text, " (%s)", reply->error.text);
        }
        if (reply->error.code == ERRC_UNAVAILABLE) {
            silent_port = reply->address.port;
        }
    }
    if (text.len == 0) {
        return false;
    }
    if (silent_port != 0) {
        enc_format(&text, ". Start Cairn there, and open TCP ports %u to %u between all machines", silent_port,
                   silent_port + MACHINE_PORT_STORAGE);
    }
    (void)snprintf(ret_text, capacity, "%swaiting for %.*s", lead, (int)text.len, (const char *)text.data);
    enc_free(&text);
    return true;
}
