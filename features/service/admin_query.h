/*
 * admin_query - what an admin verb is asked.
 *
 * A verb fills *ret_json (gives) and returns the HTTP status; on a status other than 200 the answer is {"error": e->text}. Runs on
 * server->admin_jobs, or beside it if its route says so (server/admin/admin_turn.h).
 */
#ifndef FEATURES_SERVICE_ADMIN_QUERY_H
#define FEATURES_SERVICE_ADMIN_QUERY_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define ADMIN_STAND_BY "this site is a standby: make this change at the primary site or, if that is lost, run 'cairn site promote' here"

struct server;
struct users_change;

/* A command never sleeps. It notes here what its answer must wait for, and returns (server/admin/admin_turn.h). */
struct admin_wait {
    uint64_t delay_ms;               /* from the command's return */
    bool needs_identities;           /* instead of a delay: until this process has read the identities again */
    bool repeats;                    /* after the delay the answer is discarded, and the command runs again */
    void *state;                     /* what the command keeps between repeats; freed with mem_free() */
    struct users_change *unfinished; /* for users_change_finish(), after the wait */
    /* Instead of a delay before a repeat: a long read for a command that cannot leave the admin thread. It runs beside that thread. */
    void (*long_read)(struct server *server, void *state);
};

struct admin_query {
    struct server *server;
    struct service_context *process; /* the part of it that features use */
    json_t *params;                  /* the decoded query parameters, which need not be UTF-8, or NULL; owned by the job */
    json_t *body;                    /* the parsed request body or NULL; owned by the job */
    struct admin_wait *wait;         /* NULL: no client waits for an answer */
};

/* Holds the answer back for at least this long. */
static inline void admin_delay(const struct admin_query *query, uint64_t delay_ms)
{
    if (query->wait != NULL && query->wait->delay_ms < delay_ms) {
        query->wait->delay_ms = delay_ms;
    }
}

static inline void admin_repeat(struct admin_wait *wait, uint64_t delay_ms)
{
    wait->repeats = true;
    wait->delay_ms = delay_ms;
}

/* NULL: the request does not have it. */
static inline const char *admin_param(const struct admin_query *query, const char *name)
{
    return json_string_value(json_object_get(query->params, name));
}

static inline const char *admin_param_or(const struct admin_query *query, const char *name, const char *fallback)
{
    const char *value = admin_param(query, name);
    return value != NULL ? value : fallback;
}

#endif
