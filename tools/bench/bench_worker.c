#include "tools/bench/bench_worker.h"

#include "common/base/assert.h"
#include "common/base/env.h"
#include "common/base/mem.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#define SCRATCH_BYTES (256u << 10)
#define EVENTS_PER_WAIT 64
#define WAIT_MS 200
#define LOOK_MS 50   /* between looks at requests that wait to be sent again */
#define MIX_GET 45u /* of 100; then stat, put, delete */
#define MIX_STAT 75u
#define MIX_PUT 90u

struct worker_state {
    struct bench_worker *worker;
    struct bench_job *job;
    struct bench_connection *connections;
    unsigned active;     /* connections with a request */
    unsigned refused;    /* of them: those that wait to send it again */
    uint64_t random;     /* xorshift state */
    uint64_t *own;       /* mixed: indexes that this worker put and has not deleted */
    size_t own_count, own_room;
    uint8_t *scratch;
    int epoll;
};

static uint64_t random_next(struct worker_state *state)
{
    state->random ^= state->random << 13;
    state->random ^= state->random >> 7;
    state->random ^= state->random << 17;
    return state->random;
}

static void failure_note(struct worker_state *state, const struct bench_request *request, const char *text)
{
    struct bench_result *result = &state->worker->result;
    if (request->step == BENCH_STEP_ABORT) {
        return; /* the failure that led to it has been counted */
    }
    result->failed++;
    if (result->failure[0] == '\0') {
        (void)snprintf(result->failure, sizeof(result->failure), "%s of object %llu: %s",
                       request->op == BENCH_MAKE_BUCKET ? "make bucket" : bench_op_name(request->op),
                       (unsigned long long)request->object, text);
    }
}

static void own_push(struct worker_state *state, uint64_t object)
{
    if (state->own_count == state->own_room) {
        state->own_room = state->own_room == 0 ? 1024 : 2 * state->own_room;
        state->own = mem_realloc(state->own, state->own_room * sizeof(state->own[0]));
    }
    state->own[state->own_count++] = object;
}

static void mixed_choose(struct worker_state *state, struct bench_request *request)
{
    uint64_t dice = random_next(state) % 100;
    request->object = random_next(state) % state->job->objects;
    if (dice < MIX_GET) {
        request->op = BENCH_GET;
    } else if (dice < MIX_STAT) {
        request->op = BENCH_STAT;
    } else if (dice < MIX_PUT || state->own_count == 0) {
        request->op = BENCH_PUT;
        request->object = atomic_fetch_add(&state->job->next_put, 1);
    } else {
        request->op = BENCH_DELETE;
        request->object = state->own[--state->own_count];
    }
}

static bool is_canceled(const struct bench_job *job)
{
    return job->is_canceled != NULL && atomic_load(job->is_canceled);
}

static bool is_over(const struct bench_job *job)
{
    return is_canceled(job) || (job->deadline_ns != 0 && env_now_ns(env_real()) >= job->deadline_ns);
}

/* False: the job is done. */
static bool request_choose(struct worker_state *state, struct bench_request *request)
{
    struct bench_job *job = state->job;
    if (is_over(job) || state->worker->result.failed >= BENCH_FAILURES_MAX) {
        return false;
    }
    uint64_t turn = atomic_fetch_add(&job->next, 1);
    if (job->requests != 0 && turn >= job->requests) {
        return false;
    }
    if (job->op == BENCH_MIXED) {
        mixed_choose(state, request);
    } else {
        request->op = job->op;
        request->object = job->random ? random_next(state) % job->objects : turn;
    }
    const struct bench_options *options = job->options;
    request->step = request->op == BENCH_PUT && options->part_bytes > 0 ? BENCH_STEP_CREATE : BENCH_STEP_SINGLE;
    request->offset = 0;
    if (request->op == BENCH_GET && options->range_bytes > 0 && options->range_order == BENCH_RANGE_RANDOM) {
        request->offset = random_next(state) % (options->object_bytes - options->range_bytes + 1);
    }
    return true;
}

/* Moves to the next range of a sequential read. False: there is none. */
static bool range_advance(const struct bench_job *job, struct bench_request *request)
{
    if (request->range_bytes == 0 || job->options->range_order != BENCH_RANGE_SEQUENTIAL || is_over(job)) {
        return false;
    }
    request->offset += request->range_bytes;
    return request->offset < job->options->object_bytes;
}

static bool has_wrong_range(const struct bench_response *response)
{
    const uint64_t range_bytes = response->request->range_bytes;
    return range_bytes > 0 && response->status < 300 && (response->status != 206 || response->body_bytes != range_bytes);
}

static const char *failure_detail(const struct bench_response *response)
{
    if (has_wrong_range(response)) {
        return "without the requested range";
    }
    if (response->request->step == BENCH_STEP_PART && response->status < 300) {
        return "without an ETag";
    }
    return response->mismatch ? "with wrong bytes" : response->error;
}

static void response_fail(struct worker_state *state, const struct bench_response *response)
{
    char text[BENCH_FAILURE_BYTES];
    (void)snprintf(text, sizeof(text), "status %u %.180s", response->status, failure_detail(response));
    failure_note(state, response->request, text);
}

static bool is_success(const struct bench_response *response)
{
    if (response->request->op == BENCH_MAKE_BUCKET && response->status == 409) {
        /* SeaweedFS gives the second code to the owner too. Without access to the bucket, the next request fails. */
        return strstr(response->error, "BucketAlreadyOwnedByYou") != NULL || strstr(response->error, "BucketAlreadyExists") != NULL;
    }
    return response->status >= 200 && response->status < 300 && !response->mismatch && !has_wrong_range(response);
}

/* A multipart upload counts as one put, when it is complete. */
static void response_count(struct worker_state *state, struct bench_connection *connection)
{
    const struct bench_response *response = &connection->response;
    struct bench_result *result = &state->worker->result;
    enum bench_op op = connection->request.op;
    const uint64_t start_ns = connection->request.step == BENCH_STEP_SINGLE ? connection->start_ns : connection->upload_ns;
    const uint64_t sent_bytes = op == BENCH_PUT ? state->job->options->object_bytes : 0;
    if (op < BENCH_OP_COUNT) {
        bench_histogram_add(&result->latency[op], connection->last_ns - start_ns);
        result->ok[op]++;
    }
    if (op == BENCH_PUT && state->job->op == BENCH_MIXED) {
        own_push(state, connection->request.object);
    }
    result->sent_bytes += sent_bytes;
    result->received_bytes += response->body_bytes;
    result->keys += response->keys;
    atomic_fetch_add(&state->job->done, 1);
    atomic_fetch_add(&state->job->moved_bytes, sent_bytes + response->body_bytes);
}

static bool upload_response_take(struct worker_state *state, struct bench_connection *connection)
{
    if (connection->request.step == BENCH_STEP_ABORT) {
        return false;
    }
    if (connection->request.step == BENCH_STEP_CREATE) {
        connection->upload_ns = connection->start_ns;
    }
    const enum bench_upload_progress progress =
        bench_upload_advance(&connection->upload, state->job->options, &connection->response, &connection->request);
    if (progress == BENCH_UPLOAD_COMPLETE) {
        response_count(state, connection);
        connection->request.step = BENCH_STEP_SINGLE; /* nothing is left to abort */
    } else if (progress == BENCH_UPLOAD_FAILED) {
        response_fail(state, &connection->response);
    }
    return progress == BENCH_UPLOAD_CONTINUES;
}

/* True: the connection's request is now the next one for the same object. */
static bool response_take(struct worker_state *state, struct bench_connection *connection)
{
    atomic_store(&state->job->last_ns, connection->last_ns); /* of several workers, any of the last ones will do */
    if (!is_success(&connection->response)) {
        response_fail(state, &connection->response);
        return false;
    }
    if (connection->request.step != BENCH_STEP_SINGLE) {
        return upload_response_take(state, connection);
    }
    response_count(state, connection);
    return range_advance(state->job, &connection->request);
}

/* False: it was refused because others wait; to be sent again. */
static bool was_taken(struct worker_state *state, struct bench_connection *connection)
{
    if (connection->response.status != 503 || strstr(connection->response.error, "SlowDown") == NULL) {
        return true;
    }
    state->worker->result.refused++;
    state->refused++;
    connection->again_ns = env_now_ns(env_real()) + BENCH_REFUSED_MS * 1000000ull;
    return false;
}

/* Begins requests on an idle connection until one has to wait or the job is done. is_chosen: the first is already in `request`. */
static void connection_next(struct worker_state *state, struct bench_connection *connection, bool is_chosen)
{
    connection->again_ns = 0;
    for (;; is_chosen = false) {
        if (!is_chosen && !bench_upload_abort(&connection->request) && !request_choose(state, &connection->request)) {
            bench_connection_close(connection);
            state->active--;
            return;
        }
        if (bench_request_build(&connection->request, state->job->options, state->job->body) != ERRC_OK) {
            failure_note(state, &connection->request, "the request cannot be built");
            continue;
        }
        if (bench_connection_begin(connection, &state->job->address) == CONNECTION_WAITING) {
            return;
        }
        failure_note(state, &connection->request, connection->failure);
    }
}

static void connection_event(struct worker_state *state, struct bench_connection *connection)
{
    switch (bench_connection_run(connection, state->scratch, SCRATCH_BYTES)) {
    case CONNECTION_WAITING:
        return;
    case CONNECTION_ANSWERED:
        if (was_taken(state, connection)) {
            connection_next(state, connection, response_take(state, connection));
        }
        return;
    case CONNECTION_FAILED:
        failure_note(state, &connection->request, connection->failure);
        connection_next(state, connection, false);
        return;
    }
}

static void stalled_fail(struct worker_state *state)
{
    uint64_t now = env_now_ns(env_real());
    for (unsigned i = 0; i < state->worker->connections; i++) {
        struct bench_connection *connection = &state->connections[i];
        if (connection->fd >= 0 && now > connection->last_ns &&
            now - connection->last_ns > BENCH_STALL_MS * 1000000ull) {
            failure_note(state, &connection->request, "no progress for 60 seconds");
            bench_connection_close(connection);
            connection_next(state, connection, false);
        }
    }
}

static void refused_repeat(struct worker_state *state)
{
    uint64_t now = env_now_ns(env_real());
    for (unsigned i = 0; i < state->worker->connections && state->refused > 0; i++) {
        struct bench_connection *connection = &state->connections[i];
        if (connection->again_ns != 0 && now >= connection->again_ns) {
            state->refused--;
            connection_next(state, connection, state->job->leaves_no_gaps || !is_over(state->job));
        }
    }
}

static void loop_run(struct worker_state *state)
{
    struct epoll_event events[EVENTS_PER_WAIT];
    uint64_t checked_ns = env_now_ns(env_real());
    uint64_t looked_ns = checked_ns;
    while (state->active > 0 && !is_canceled(state->job)) {
        int count = epoll_wait(state->epoll, events, EVENTS_PER_WAIT, state->refused > 0 ? LOOK_MS : WAIT_MS);
        ASSERT(count >= 0 || errno == EINTR);
        for (int i = 0; i < count; i++) {
            connection_event(state, events[i].data.ptr);
        }
        uint64_t now = env_now_ns(env_real());
        if (now - looked_ns > LOOK_MS * 1000000ull) {
            looked_ns = now;
            refused_repeat(state);
        }
        if (now - checked_ns > 1000000000ull) {
            checked_ns = now;
            stalled_fail(state);
        }
    }
}

void *bench_worker_run(void *data)
{
    struct bench_worker *worker = data;
    struct worker_state state = { .worker = worker, .job = worker->job, .active = worker->connections };
    state.random = 0x2545f4914f6cdd1dull * (worker->index + 1u);
    state.epoll = epoll_create1(EPOLL_CLOEXEC);
    if (state.epoll < 0) {
        worker->result.failed = 1;
        (void)snprintf(worker->result.failure, sizeof(worker->result.failure), "cannot watch connections: %s", strerror(errno));
        return NULL;
    }
    state.scratch = mem_alloc(SCRATCH_BYTES);
    state.connections = mem_zalloc(worker->connections * sizeof(state.connections[0]));
    for (unsigned i = 0; i < worker->connections; i++) {
        bench_connection_init(&state.connections[i], state.epoll, worker->job->body,
                              worker->job->options->verify ? worker->job->body : NULL);
    }
    for (unsigned i = 0; i < worker->connections; i++) {
        connection_next(&state, &state.connections[i], false);
    }
    loop_run(&state);
    for (unsigned i = 0; i < worker->connections; i++) {
        bench_connection_close(&state.connections[i]);
        bench_upload_done(&state.connections[i].upload);
    }
    mem_free(state.connections);
    mem_free(state.scratch);
    mem_free(state.own);
    (void)close(state.epoll);
    return NULL;
}
