#include "tools/cli/apply/apply_turn.h"

#include "common/base/assert.h"
#include "common/base/env.h"
#include "common/base/mem.h"

#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <time.h>
#include <unistd.h>

#define TURN_SECONDS 15
#define AGAIN_SECONDS 3
#define HOST_BYTES 65

struct apply_turn {
    const struct apply *apply;
    char *holder;
    pthread_t thread;
    sem_t ended;
    atomic_bool is_lost;
};

static enum errc turn_ask(const struct apply_turn *turn, int seconds, struct error *e)
{
    json_t *answer = NULL;
    enum errc rc = apply_post(turn->apply, "apply/turn", json_pack("{s:s,s:i}", "holder", turn->holder, "seconds", seconds), &answer, e);
    if (rc == ERRC_OK && !json_is_true(json_object_get(answer, "granted"))) {
        const char *holder = apply_text(answer, "holder");
        rc = error_set(e, ERRC_CONFLICT, "another 'cairn apply' is changing this cluster (%s). Run this again when that has ended, or "
                       "%d s after it was killed", holder != NULL ? holder : "?", TURN_SECONDS);
    }
    json_decref(answer);
    return rc;
}

static void *turn_keep(void *data)
{
    struct apply_turn *turn = data;
    while (!turn->is_lost) {
        struct timespec until;
        (void)clock_gettime(CLOCK_MONOTONIC, &until);
        until.tv_sec += AGAIN_SECONDS;
        if (TEMP_FAILURE_RETRY(sem_clockwait(&turn->ended, CLOCK_MONOTONIC, &until)) == 0) {
            break;
        }
        struct error e = ERROR_INIT;
        turn->is_lost = turn_ask(turn, TURN_SECONDS, &e) == ERRC_CONFLICT; /* where nobody answers, nobody else gets it either */
    }
    return NULL;
}

enum errc apply_turn_take(const struct apply *apply, struct apply_turn **ret_turn, struct error *e)
{
    char host[HOST_BYTES] = "";
    uint32_t chance; /* containers share names and numbers */
    (void)gethostname(host, sizeof(host) - 1);
    env_random(env_real(), &chance, sizeof(chance));
    char *escaped = admin_escape(host);
    struct apply_turn *turn = mem_zalloc(sizeof(*turn));
    turn->apply = apply;
    turn->holder = mem_format("process %ld on %.64s, run %08x", (long)getpid(), escaped, chance);
    mem_free(escaped);
    enum errc rc = turn_ask(turn, TURN_SECONDS, e);
    if (rc != ERRC_OK) {
        mem_free(turn->holder);
        mem_free(turn);
        return rc;
    }
    bool is_kept = sem_init(&turn->ended, 0, 0) == 0 && pthread_create(&turn->thread, NULL, turn_keep, turn) == 0;
    ASSERT(is_kept);
    *ret_turn = turn;
    return ERRC_OK;
}

enum errc apply_turn_check(struct apply_turn *turn, struct error *e)
{
    return turn != NULL && turn->is_lost ? error_set(e, ERRC_CONFLICT, "another 'cairn apply' has begun to change this cluster") : ERRC_OK;
}

void apply_turn_end(struct apply_turn *turn)
{
    if (turn == NULL) {
        return;
    }
    struct error e = ERROR_INIT;
    (void)sem_post(&turn->ended);
    (void)pthread_join(turn->thread, NULL);
    (void)turn_ask(turn, 0, &e); /* else it runs out */
    (void)sem_destroy(&turn->ended);
    mem_free(turn->holder);
    mem_free(turn);
}
