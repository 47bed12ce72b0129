#include "server/admin/speedtest/speedtest_agent.h"

#include "server/admin/speedtest/speedtest_probe.h"
#include "server/server.h"

typedef json_t *probe_function(const struct speedtest_probe *probe);

static struct {
    pthread_mutex_t lock;
    uint64_t id;
    struct executor *thread; /* NULL: no measurement is under way */
    struct task task;
    struct server *server;
    probe_function *measure;
    json_t *order;
    json_t *result; /* the thread's until has_ended */
    atomic_bool is_canceled, has_ended;
} agent = { .lock = PTHREAD_MUTEX_INITIALIZER };

static void measurement_run(struct task *task)
{
    (void)task;
    agent.result = agent.measure(&(struct speedtest_probe){ agent.server, agent.order, &agent.is_canceled });
    atomic_store(&agent.has_ended, true);
}

static probe_function *probe_find(const struct server *server, const char *kind)
{
    if (strcmp(kind, "disks") == 0 && server->node != NULL) {
        return probe_disks;
    }
    if (strcmp(kind, "link") == 0 && server->cluster != NULL) {
        return probe_link;
    }
    return strcmp(kind, "s3") == 0 && server->s3.front != NULL ? probe_s3 : NULL;
}

static void measurement_begin(struct server *server, const json_t *order)
{
    const char *kind = survey_text(order, "kind");
    agent.measure = kind != NULL ? probe_find(server, kind) : NULL;
    if (agent.measure == NULL) {
        agent.result = json_pack("{s:s}", "error", "it does not support this measurement");
        return;
    }
    agent.server = server;
    agent.order = json_deep_copy(order);
    atomic_store(&agent.is_canceled, false);
    atomic_store(&agent.has_ended, false);
    agent.task.run = measurement_run;
    agent.thread = server->env->vt->executor_create(server->env, "speed-probe", 1);
    executor_post(agent.thread, &agent.task);
}

static void measurement_join(void)
{
    executor_destroy(agent.thread);
    agent.thread = NULL;
    json_decref(agent.order);
    agent.order = NULL;
}

static void id_adopt(uint64_t id)
{
    json_decref(agent.result);
    agent.result = NULL;
    agent.id = id;
}

static json_t *question_answer(struct server *server, uint64_t id, const json_t *order)
{
    if (agent.thread != NULL && atomic_load(&agent.has_ended)) {
        measurement_join();
    }
    if (id != agent.id && agent.thread != NULL) {
        atomic_store(&agent.is_canceled, true);
        agent.id = 0; /* a partial result belongs to nobody */
    } else if (id != agent.id) {
        id_adopt(id);
    }
    if (agent.thread == NULL && agent.result == NULL && order != NULL && atomic_load(&server->context.ready)) {
        measurement_begin(server, order);
    }
    const bool is_busy = agent.thread != NULL;
    return json_pack("{s:b,s:o*}", "is_busy", is_busy, "result", is_busy ? NULL : json_deep_copy(agent.result));
}

static json_t *agent_respond(struct server *server, const struct survey_question *question, struct error *e)
{
    (void)e;
    (void)pthread_mutex_lock(&agent.lock);
    json_t *answer = question_answer(server, survey_number(question->params, "id"), json_object_get(question->params, "order"));
    (void)pthread_mutex_unlock(&agent.lock);
    return answer;
}

const struct survey_topic speedtest_topic = { .name = "speedtest", .asks_voters = true, .answer = agent_respond };

void speedtest_agent_stop(void)
{
    (void)pthread_mutex_lock(&agent.lock);
    if (agent.thread != NULL) {
        atomic_store(&agent.is_canceled, true);
        measurement_join();
    }
    id_adopt(0);
    (void)pthread_mutex_unlock(&agent.lock);
}
