#include "server/supervisor/supervisor.h"

#include "server/supervisor/peers/peer_socket.h"

#include <time.h>

#define HAND_OVER_MS 4000
#define NEWS_MS      60000
#define NS_PER_S     1000000000

enum handed_state { HANDED_WAITING, HANDED_RUNNING, HANDED_DONE };

struct handed_request {
    enum handed_state state;
    supervisor_handler *handler;
    const json_t *request;
    json_t *answer;
    struct error *e;
};

void supervisor_init(struct supervisor *supervisor, struct server_options *options, int argc, char **argv)
{
    pthread_condattr_t monotonic;
    supervisor->options = options;
    supervisor->facts.options = options;
    supervisor->roles.argc = argc;
    supervisor->roles.argv = argv;
    supervisor->timers = json_object();
    supervisor->published = json_object();
    (void)pthread_mutex_init(&supervisor->lock, NULL);
    (void)pthread_mutex_init(&supervisor->roles.lock, NULL);
    (void)pthread_condattr_init(&monotonic);
    (void)pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    (void)pthread_cond_init(&supervisor->changed, &monotonic);
    (void)pthread_condattr_destroy(&monotonic);
}

void supervisor_publish(struct supervisor *supervisor, const char *name, json_t *value)
{
    (void)pthread_mutex_lock(&supervisor->lock);
    (void)json_object_set_new(supervisor->published, name, value);
    (void)pthread_mutex_unlock(&supervisor->lock);
}

void supervisor_announce(struct supervisor *supervisor)
{
    supervisor_publish(supervisor, "hello", peer_hello_json(&supervisor->hello));
}

json_t *supervisor_published(struct supervisor *supervisor, const char *name)
{
    (void)pthread_mutex_lock(&supervisor->lock);
    json_t *copy = json_deep_copy(json_object_get(supervisor->published, name));
    (void)pthread_mutex_unlock(&supervisor->lock);
    return copy;
}

void supervisor_wake(struct supervisor *supervisor)
{
    (void)pthread_mutex_lock(&supervisor->lock);
    supervisor->is_woken = true;
    (void)pthread_cond_broadcast(&supervisor->changed);
    (void)pthread_mutex_unlock(&supervisor->lock);
}

static struct timespec time_after(unsigned ms)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    const int64_t ns = now.tv_nsec + (int64_t)ms * (NS_PER_S / 1000);
    return (struct timespec){ .tv_sec = now.tv_sec + ns / NS_PER_S, .tv_nsec = ns % NS_PER_S };
}

json_t *supervisor_hand_over(struct supervisor *supervisor, supervisor_handler *handler, const json_t *request, struct error *e)
{
    struct handed_request handed = { HANDED_WAITING, handler, request, NULL, e };
    const struct timespec deadline = time_after(HAND_OVER_MS);
    (void)pthread_mutex_lock(&supervisor->lock);
    do {
        if (supervisor->handed == NULL) {
            supervisor->handed = &handed;
            (void)pthread_cond_broadcast(&supervisor->changed);
        }
    } while (pthread_cond_timedwait(&supervisor->changed, &supervisor->lock, &deadline) == 0 && handed.state == HANDED_WAITING);
    while (handed.state == HANDED_RUNNING) {
        (void)pthread_cond_wait(&supervisor->changed, &supervisor->lock);
    }
    if (supervisor->handed == &handed) {
        supervisor->handed = NULL;
        (void)pthread_cond_broadcast(&supervisor->changed);
    }
    (void)pthread_mutex_unlock(&supervisor->lock);
    if (handed.state == HANDED_WAITING) {
        (void)error_set(e, ERRC_UNAVAILABLE, SUPERVISOR_BUSY_TEXT);
    }
    return handed.answer;
}

/* Under the lock, which it releases meanwhile. */
static void handed_run(struct supervisor *supervisor)
{
    struct handed_request *handed = supervisor->handed;
    if (handed == NULL || handed->state != HANDED_WAITING) {
        return;
    }
    handed->state = HANDED_RUNNING;
    (void)pthread_mutex_unlock(&supervisor->lock);
    handed->answer = handed->handler(supervisor, handed->request, handed->e);
    (void)pthread_mutex_lock(&supervisor->lock);
    handed->state = HANDED_DONE;
    (void)pthread_cond_broadcast(&supervisor->changed);
}

void supervisor_pause(struct supervisor *supervisor, unsigned ms)
{
    const struct timespec deadline = time_after(ms);
    (void)pthread_mutex_lock(&supervisor->lock);
    do {
        handed_run(supervisor);
    } while (!supervisor->is_woken && pthread_cond_timedwait(&supervisor->changed, &supervisor->lock, &deadline) == 0);
    supervisor->is_woken = false;
    (void)pthread_mutex_unlock(&supervisor->lock);
}

bool supervisor_is_due(struct supervisor *supervisor, const char *subject, unsigned period_ms)
{
    const char *name;
    json_t *due;
    void *next;
    json_object_foreach_safe(supervisor->timers, next, name, due)
    {
        if ((uint64_t)json_integer_value(due) <= peer_deadline_ns(0)) {
            (void)json_object_del(supervisor->timers, name);
        }
    }
    if (json_object_get(supervisor->timers, subject) != NULL) {
        return false;
    }
    (void)json_object_set_new_nocheck(supervisor->timers, subject, json_integer((json_int_t)peer_deadline_ns(period_ms)));
    return true;
}

bool supervisor_is_news(struct supervisor *supervisor, const char *text)
{
    return supervisor_is_due(supervisor, text, NEWS_MS);
}
