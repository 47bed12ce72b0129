#include "features/remote/http/service_health.h"

#include "common/base/env.h"

#include <pthread.h>

#define FAILURES_MAX 64
#define TEXT_BYTES   256
#define SHOWN_S      900 /* a service that was removed never succeeds again */
#define NS_PER_S     UINT64_C(1000000000)

struct failure {
    const char *kind; /* NULL: the slot is free */
    uint64_t at_ns;
    char name[TEXT_BYTES], error[TEXT_BYTES];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct failure failures[FAILURES_MAX];

static void printable_copy(char room[TEXT_BYTES], struct slice text)
{
    size_t len = 0;
    for (; len < text.len && len + 1 < TEXT_BYTES; len++) {
        room[len] = (char)(text.data[len] >= ' ' && text.data[len] <= '~' ? text.data[len] : '?');
    }
    room[len] = '\0';
}

void service_health_note(const char *kind, struct slice name, const char *error)
{
    struct failure latest = { .kind = kind, .at_ns = env_now_ns(env_real()) };
    struct failure *oldest = failures;
    printable_copy(latest.name, name);
    (void)pthread_mutex_lock(&lock);
    for (struct failure *slot = failures; slot < failures + FAILURES_MAX; slot++) {
        if (slot->kind != NULL && strcmp(slot->kind, kind) == 0 && strcmp(slot->name, latest.name) == 0) {
            *slot = (struct failure){ .kind = NULL };
        }
        if (slot->at_ns < oldest->at_ns) {
            oldest = slot;
        }
    }
    if (error != NULL) {
        printable_copy(latest.error, slice_str(error));
        *oldest = latest;
    }
    (void)pthread_mutex_unlock(&lock);
}

json_t *service_health_failing(void)
{
    json_t *rows = json_array();
    (void)pthread_mutex_lock(&lock);
    const uint64_t now_ns = env_now_ns(env_real());
    for (const struct failure *slot = failures; slot < failures + FAILURES_MAX; slot++) {
        const uint64_t age_s = (now_ns - slot->at_ns) / NS_PER_S;
        if (slot->kind != NULL && age_s < SHOWN_S) {
            (void)json_array_append_new(rows, json_pack("{s:s,s:s,s:s,s:I}", "kind", slot->kind, "name", slot->name, "error", slot->error,
                                                        "seconds_ago", (json_int_t)age_s));
        }
    }
    (void)pthread_mutex_unlock(&lock);
    return rows;
}
