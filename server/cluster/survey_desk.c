#include "server/cluster/survey_desk.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"

#include <pthread.h>
#include <stdatomic.h>

#define QUEUED_MAX 32 /* questions that wait for the thread, which a slow disk may hold up */
#define LISTS        256 /* a ticket is in the list of the first byte of its node id, with which its number ends too */
#define CURSORS_KEPT 64

enum ticket_state { TICKET_WAITING, TICKET_SENT, TICKET_ANSWERED };

struct ticket {
    struct list link;
    uint64_t number;
    struct node_id node;
    enum ticket_state state;
    struct enc question, answer;
};

struct kept_cursor {
    uint64_t number;
    bool is_awaited; /* it was not recalled yet */
    struct enc text;
};

struct survey_desk {
    struct env *env;
    struct rpc_channel channel;
    struct executor *completions;
    survey_respond *respond;
    void *data;
    atomic_uint queued_count;
    pthread_mutex_t lock;    /* for the rest */
    struct executor *worker; /* NULL until the first question */
    struct list tickets[LISTS];
    struct kept_cursor cursors[CURSORS_KEPT];
    uint64_t last_number;
};

/* A call may outlive its ticket. */
struct direct_call {
    struct rpc_call call;
    struct survey_desk *desk;
    uint64_t number;
    struct node_id node;
    struct enc question;
};

/* ---- tickets ---- */

static struct ticket *ticket_find(struct survey_desk *desk, uint64_t number)
{
    struct list *tickets = &desk->tickets[number % LISTS];
    for (struct list *link = tickets->next; link != tickets; link = link->next) {
        struct ticket *ticket = container_of(link, struct ticket, link);
        if (ticket->number == number) {
            return ticket;
        }
    }
    return NULL;
}

static struct ticket *ticket_waiting_for(struct survey_desk *desk, struct node_id node)
{
    struct list *tickets = &desk->tickets[node.bytes[0]];
    for (struct list *link = tickets->next; link != tickets; link = link->next) {
        struct ticket *ticket = container_of(link, struct ticket, link);
        if (ticket->state == TICKET_WAITING && node_id_equal(ticket->node, node)) {
            return ticket;
        }
    }
    return NULL;
}

static void answer_store(struct survey_desk *desk, uint64_t number, struct node_id node, struct slice answer)
{
    (void)pthread_mutex_lock(&desk->lock);
    struct ticket *ticket = ticket_find(desk, number);
    if (ticket != NULL && ticket->state == TICKET_SENT && node_id_equal(ticket->node, node)) {
        ticket->state = TICKET_ANSWERED;
        enc_raw(&ticket->answer, answer.data, answer.len);
    }
    (void)pthread_mutex_unlock(&desk->lock);
}

static void on_direct_answer(struct rpc_call *call)
{
    struct direct_call *direct = call->data;
    answer_store(direct->desk, direct->number, direct->node, call->status == ERRC_OK ? enc_slice(&call->reply) : SLICE_EMPTY);
    rpc_call_release(call);
    enc_free(&direct->question);
    mem_free(direct);
}

static void direct_send(struct survey_desk *desk, const struct ticket *ticket, struct rpc_channel *channel)
{
    struct direct_call *direct = mem_alloc(sizeof(*direct));
    *direct = (struct direct_call){ .desk = desk, .number = ticket->number, .node = ticket->node };
    enc_raw(&direct->question, ticket->question.data, ticket->question.len);
    direct->call = (struct rpc_call){ .method = RPC_SURVEY_ASK,
                                      .head = enc_slice(&direct->question),
                                      .deadline_ns = env_now_ns(desk->env) + SURVEY_TIMEOUT_NS,
                                      .reply_to = desk->completions,
                                      .done = on_direct_answer,
                                      .data = direct };
    rpc_call_start(channel, &direct->call);
}

uint64_t survey_desk_ask(struct survey_desk *desk, struct node_id node, struct rpc_channel *channel, struct slice question)
{
    struct ticket *ticket = mem_alloc(sizeof(*ticket));
    *ticket = (struct ticket){ .node = node, .state = channel != NULL ? TICKET_SENT : TICKET_WAITING };
    enc_raw(&ticket->question, question.data, question.len);
    (void)pthread_mutex_lock(&desk->lock);
    ticket->number = ++desk->last_number * LISTS + node.bytes[0];
    list_append(&desk->tickets[node.bytes[0]], &ticket->link);
    (void)pthread_mutex_unlock(&desk->lock);
    if (channel != NULL) {
        direct_send(desk, ticket, channel);
    }
    return ticket->number;
}

bool survey_desk_is_pending(struct survey_desk *desk, uint64_t ticket)
{
    (void)pthread_mutex_lock(&desk->lock);
    const struct ticket *found = ticket_find(desk, ticket);
    const bool is_pending = found != NULL && found->state != TICKET_ANSWERED;
    (void)pthread_mutex_unlock(&desk->lock);
    return is_pending;
}

struct enc survey_desk_close(struct survey_desk *desk, uint64_t ticket)
{
    struct enc answer = ENC_INIT;
    (void)pthread_mutex_lock(&desk->lock);
    struct ticket *found = ticket_find(desk, ticket);
    if (found != NULL) {
        answer = found->answer;
        list_remove(&found->link);
        enc_free(&found->question);
        mem_free(found);
    }
    (void)pthread_mutex_unlock(&desk->lock);
    return answer;
}

bool survey_desk_has_questions(struct survey_desk *desk, struct node_id node)
{
    (void)pthread_mutex_lock(&desk->lock);
    const bool has_questions = ticket_waiting_for(desk, node) != NULL;
    (void)pthread_mutex_unlock(&desk->lock);
    return has_questions;
}

/* ---- long cursors ---- */

uint64_t survey_desk_keep(struct survey_desk *desk, struct slice cursor)
{
    (void)pthread_mutex_lock(&desk->lock);
    struct kept_cursor *place = &desk->cursors[0];
    for (unsigned i = 1; i < CURSORS_KEPT; i++) {
        struct kept_cursor *other = &desk->cursors[i];
        if (other->is_awaited == place->is_awaited ? other->number < place->number : place->is_awaited) {
            place = other;
        }
    }
    const uint64_t number = ++desk->last_number;
    enc_free(&place->text);
    *place = (struct kept_cursor){ .number = number, .is_awaited = true };
    enc_raw(&place->text, cursor.data, cursor.len);
    (void)pthread_mutex_unlock(&desk->lock);
    return number;
}

struct enc survey_desk_recall(struct survey_desk *desk, uint64_t number)
{
    struct enc text = ENC_INIT;
    (void)pthread_mutex_lock(&desk->lock);
    for (unsigned i = 0; i < CURSORS_KEPT; i++) {
        struct kept_cursor *kept = &desk->cursors[i];
        if (kept->number == number) {
            kept->is_awaited = false;
            enc_raw(&text, kept->text.data, kept->text.len);
        }
    }
    (void)pthread_mutex_unlock(&desk->lock);
    return text;
}

/* ---- calls ---- */

static enum errc pull_serve(struct survey_desk *desk, struct rpc_call *call)
{
    struct dec head = dec_of(call->head);
    const uint64_t number = dec_u64(&head);
    const struct slice answer = dec_bytes(&head);
    if (call->peer == NULL || !dec_done(&head)) {
        return error_set(&call->error, ERRC_CORRUPT, "the answer to a survey is malformed");
    }
    answer_store(desk, number, call->peer->node, answer);
    (void)pthread_mutex_lock(&desk->lock);
    struct ticket *next = ticket_waiting_for(desk, call->peer->node);
    if (next != NULL) {
        next->state = TICKET_SENT;
        enc_u64(&call->reply, next->number);
        enc_bytes(&call->reply, enc_slice(&next->question));
    }
    (void)pthread_mutex_unlock(&desk->lock);
    return ERRC_OK;
}

static void question_answer(struct task *task)
{
    struct rpc_call *call = container_of(task, struct rpc_call, task);
    struct survey_desk *desk = call->service_data;
    desk->respond(desk->data, call->head, &call->reply);
    (void)atomic_fetch_sub(&desk->queued_count, 1);
    rpc_call_finish(call, ERRC_OK);
}

static void question_queue(struct survey_desk *desk, struct rpc_call *call)
{
    (void)atomic_fetch_add(&desk->queued_count, 1);
    call->service_data = desk;
    call->task.run = question_answer;
    (void)pthread_mutex_lock(&desk->lock);
    if (desk->worker == NULL) {
        desk->worker = desk->env->vt->executor_create(desk->env, "survey", 1);
    }
    executor_post(desk->worker, &call->task);
    (void)pthread_mutex_unlock(&desk->lock);
}

void survey_desk_serve(struct survey_desk *desk, struct rpc_call *call)
{
    if (call->method == RPC_SURVEY_PULL) {
        rpc_call_finish(call, pull_serve(desk, call));
    } else if (atomic_load(&desk->queued_count) >= QUEUED_MAX) {
        rpc_call_finish(call, error_set(&call->error, ERRC_LIMIT, "too many surveys are waiting"));
    } else {
        question_queue(desk, call);
    }
}

static void on_call(struct rpc_channel *channel, struct rpc_call *call)
{
    survey_desk_serve(container_of(channel, struct survey_desk, channel), call);
}

struct rpc_channel *survey_desk_channel(struct survey_desk *desk)
{
    return &desk->channel;
}

struct survey_desk *survey_desk_create(struct env *env, struct executor *completions, survey_respond *respond, void *data)
{
    static const struct rpc_channel_vt vt = { on_call };
    struct survey_desk *desk = mem_alloc(sizeof(*desk));
    uint32_t epoch; /* keeps a late answer to an earlier run of this process from matching a ticket */
    env_random(env, &epoch, sizeof(epoch));
    *desk = (struct survey_desk){
        .env = env, .channel.vt = &vt, .completions = completions, .respond = respond, .data = data, .last_number = (uint64_t)epoch << 23
    };
    (void)pthread_mutex_init(&desk->lock, NULL);
    for (unsigned i = 0; i < LISTS; i++) {
        list_init(&desk->tickets[i]);
    }
    return desk;
}

void survey_desk_stop(struct survey_desk *desk)
{
    if (desk != NULL && desk->worker != NULL) {
        executor_destroy(desk->worker);
    }
}

void survey_desk_free(struct survey_desk *desk)
{
    if (desk != NULL) {
        for (unsigned i = 0; i < CURSORS_KEPT; i++) {
            enc_free(&desk->cursors[i].text);
        }
        (void)pthread_mutex_destroy(&desk->lock);
        mem_free(desk);
    }
}
