#include "server/supervisor/peers/peer_survey.h"

#include "server/supervisor/peers/peer_socket.h"
#include "server/supervisor/waiting_page.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SURVEY_MS 3000
#define PROBE_MS  1500

struct survey_call {
    const struct supervisor *supervisor;
    const struct peer_key *key;
    const char *op;
    struct peer_reply *reply;
    pthread_t thread;
    bool has_thread;
};

static void peer_add(struct peer_survey *survey, const char *name, struct server_address address)
{
    for (unsigned i = 0; i < survey->count; i++) {
        if (survey->replies[i].address.port == address.port && strcmp(survey->replies[i].address.host, address.host) == 0) {
            return;
        }
    }
    if (survey->count < PEERS_MAX) {
        struct peer_reply *reply = &survey->replies[survey->count++];
        (void)snprintf(reply->name, sizeof(reply->name), "%s", name);
        reply->address = address;
    }
}

void peer_survey_list(const struct supervisor *supervisor, struct peer_survey *survey)
{
    const struct machine_list *list = supervisor->options->machines;
    for (const struct listed_machine *machine = list->machines; machine < list->machines + list->count; machine++) {
        if (machine != supervisor->self) {
            peer_add(survey, machine->name, machine_address(machine->s3, MACHINE_PORT_SUPERVISOR));
        }
    }
    FOR_EACH_IN (peer, supervisor->record, "peers") {
        struct server_address address;
        if (json_is_string(peer) && server_address_parse_named(json_string_value(peer), &address, NULL) == ERRC_OK) {
            peer_add(survey, address.host, address);
        }
    }
}

static void *call_main(void *data)
{
    const struct survey_call *call = data;
    struct peer_reply *reply = call->reply;
    json_auto_t *request = json_pack("{s:s}", "op", call->op);
    error_clear(&reply->error);
    reply->answer = peer_channel_call(call->supervisor->tls, &reply->address, call->key, request, SURVEY_MS, &reply->error);
    reply->ahead_s = member_number(reply->answer, "time_ms") / 1000 - (int64_t)(env_wall_ms(env_real()) / 1000);
    return NULL;
}

void peer_survey_run(const struct supervisor *supervisor, struct peer_survey *survey, const struct peer_key *key, const char *op)
{
    struct survey_call calls[PEERS_MAX] = { 0 };
    peer_survey_list(supervisor, survey);
    for (unsigned i = 0; i < survey->count; i++) {
        if (survey->replies[i].answer != NULL || survey->replies[i].error.code == ERRC_UNAVAILABLE) {
            continue;
        }
        calls[i] = (struct survey_call){ .supervisor = supervisor, .key = key, .op = op, .reply = &survey->replies[i] };
        calls[i].has_thread = pthread_create(&calls[i].thread, NULL, call_main, &calls[i]) == 0;
        if (!calls[i].has_thread) {
            (void)call_main(&calls[i]);
        }
    }
    for (unsigned i = 0; i < survey->count; i++) {
        if (calls[i].has_thread) {
            (void)pthread_join(calls[i].thread, NULL);
        }
    }
}

void peer_survey_done(struct peer_survey *survey)
{
    for (unsigned i = 0; i < survey->count; i++) {
        json_decref(survey->replies[i].answer);
    }
}

void peer_reply_reject(struct peer_reply *reply, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(reply->error.text, sizeof(reply->error.text), format, arguments);
    va_end(arguments);
    reply->error.code = ERRC_CONFLICT;
    json_decref(reply->answer);
    reply->answer = NULL;
}

void peer_reply_check_clock(struct peer_reply *reply)
{
    if (reply->answer != NULL && llabs(reply->ahead_s) > CLOCK_SKEW_S_MAX) {
        peer_reply_reject(reply, "its clock is %lld minutes %s this machine's: correct the wrong one, with 'timedatectl set-ntp true'",
                          (llabs(reply->ahead_s) + 30) / 60, reply->ahead_s > 0 ? "ahead of" : "behind");
    }
}

static const struct peer_reply *next_failure(const struct peer_survey *survey, const struct peer_reply *from)
{
    while (from < survey->replies + survey->count && from->answer != NULL) {
        from++;
    }
    return from < survey->replies + survey->count ? from : NULL;
}

bool peer_survey_report(struct supervisor *supervisor, const struct peer_survey *survey, const char *lead)
{
    struct enc text = ENC_INIT;
    unsigned silent_port = 0;
    for (const struct peer_reply *reply = next_failure(survey, survey->replies), *next; reply != NULL; reply = next) {
        next = next_failure(survey, reply + 1);
        enc_format(&text, "%s%s", text.len > 0 ? ", " : "", reply->name);
        if (next == NULL || strcmp(next->error.text, reply->error.text) != 0) {
            enc_format(&text, " (%s)", reply->error.text);
        }
        silent_port = reply->error.code == ERRC_UNAVAILABLE ? reply->address.port : silent_port;
    }
    if (text.len == 0) {
        return false;
    }
    if (silent_port != 0) {
        enc_format(&text, ". Start Cairn there, and open TCP ports %u to %u between all machines", silent_port,
                   silent_port + MACHINE_PORT_STORAGE);
    }
    waiting_say(supervisor, "%swaiting for %.*s", lead, (int)text.len, (const char *)text.data);
    enc_free(&text);
    return true;
}

bool peer_address_of(const json_t *machine, struct server_address *ret)
{
    if (server_address_parse_named(member_text(machine_process(machine, "storage-node"), "address"), ret, NULL) != ERRC_OK) {
        return false;
    }
    ret->port = (uint16_t)(ret->port - MACHINE_PORT_STORAGE);
    return true;
}

enum errc peer_ports_check(struct server_address address, struct error *e)
{
    for (unsigned port = MACHINE_PORT_SUPERVISOR; port <= MACHINE_PORT_STORAGE; port++, address.port++) {
        int fd = -1;
        if (peer_socket_connect(&address, peer_deadline_ns(PROBE_MS), &fd, e) != ERRC_OK) {
            return ERRC_UNAVAILABLE;
        }
        (void)close(fd);
    }
    return ERRC_OK;
}
