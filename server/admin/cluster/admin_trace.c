/* The admin API's side of `cairn trace`. */
#include "server/admin/admin_api.h"
#include "server/metrics/trace.h"
#include "server/server.h"

#include <stdlib.h>

unsigned admin_trace(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    char *end = NULL;
    const struct trace_filter filter = { admin_param(query, "bucket"), admin_param(query, "status") };
    if (query->server->s3.trace == NULL) {
        return server_fail(e, 409, "this process serves no S3 requests: give --admin the admin port of a gateway");
    }
    if (admin_param(query, "status") != NULL && !trace_status_valid(admin_param(query, "status"))) {
        return server_fail(e, 400, "a status must be three digits, or one digit and xx: 404, 5xx");
    }
    uint64_t after = admin_param(query, "after") != NULL ? strtoull(admin_param(query, "after"), &end, 10) : 0;
    if (admin_param(query, "after") != NULL && (end == admin_param(query, "after") || *end != '\0')) {
        return server_fail(e, 400, "'after' must be a line number");
    }
    *ret_json = trace_answer(query->server->s3.trace, admin_param(query, "after") != NULL, after, &filter);
    return 200;
}
