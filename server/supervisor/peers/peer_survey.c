#include "server/supervisor/peers/peer_survey.h"

#include "server/supervisor/peers/peer_socket.h"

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
    FOR_EACH_OF (peer, supervisor->state.record.peers, supervisor->state.record.peer_count) {
        peer_add(survey, peer->host, *peer);
    }
}

static void *call_main(void *data)
{
    const struct survey_call *call = data;
    struct peer_reply *reply = call->reply;
    json_auto_t *request = json_pack("{s:s}", "op", call->op);
    error_clear(&reply->error);
    reply->answer = peer_channel_call(call->supervisor->tls, &reply->address, call->key, request, SURVEY_MS, &reply->error);
    reply->is_usable = reply->answer != NULL && peer_hello_parse(reply->answer, &reply->hello, &reply->error) == ERRC_OK;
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
