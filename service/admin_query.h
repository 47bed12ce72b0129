/*
 * admin_query - what an admin verb is asked.
 *
 * A verb fills *ret_json (gives) and returns the HTTP status; on a status other than 200 the answer is {"error": e->text}. Runs on
 * server->admin_jobs.
 */
#ifndef SERVICE_ADMIN_QUERY_H
#define SERVICE_ADMIN_QUERY_H

#include <jansson.h>

#define ADMIN_STAND_BY "this site is a stand-by: do it at the first site or, if that is lost, run 'cairn site promote' here"

struct server;

struct admin_query {
    struct server *server;
    struct service_context *process; /* the part of it that features use */
    json_t *params;                  /* the decoded query parameters, which need not be UTF-8, or NULL; owned by the job */
    json_t *body;                    /* the parsed request body or NULL; owned by the job */
};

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
