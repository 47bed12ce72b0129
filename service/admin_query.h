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
    /* decoded query parameters or NULL; owned by the job */
    char *bucket, *key, *version_id, *after, *status, *index, *name, *offset, *days, *by, *since, *until, *every;
    json_t *body;                    /* the parsed request body or NULL; owned by the job */
};

#endif
