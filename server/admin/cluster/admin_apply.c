/*
 * admin_apply - whose turn it is: one `cairn apply` at a time changes a cluster (server/admin/openapi/buckets.yaml).
 *
 * Kept in the memory of the voter that leads. A new one knows of no turn until its holder asks again; should another come first, the
 * holder learns of it then, and stops. Returns the HTTP status. Thread: server->admin_jobs.
 */
#include "server/admin/admin_routes.h"
#include "server/server.h"

#include <stdio.h>
#include <string.h>

#define HOLDER_BYTES 128
#define TURN_SECONDS_MAX 600
#define SECOND_NS UINT64_C(1000000000)

static struct {
    char holder[HOLDER_BYTES];
    uint64_t until_ns;
} turn; /* a process has one admin thread */

static bool holder_valid(const char *holder)
{
    size_t len = 0;
    while (holder[len] >= ' ' && holder[len] < 0x7f) {
        len++;
    }
    return holder[len] == '\0' && len > 0 && len < HOLDER_BYTES;
}

unsigned admin_apply_turn(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    const char *holder = NULL;
    json_int_t seconds = 0;
    if (json_unpack(query->body, "{s:s,s:I}", "holder", &holder, "seconds", &seconds) != 0 || !holder_valid(holder) || seconds < 0 ||
        seconds > TURN_SECONDS_MAX) {
        return server_fail(e, 400, "'holder' must be 1 to 127 printable characters, and 'seconds' 0 to 600");
    }
    uint64_t now_ns = env_now_ns(query->server->env);
    bool is_granted = now_ns >= turn.until_ns || strcmp(turn.holder, holder) == 0;
    if (is_granted) {
        (void)snprintf(turn.holder, sizeof(turn.holder), "%s", holder);
        turn.until_ns = now_ns + (uint64_t)seconds * SECOND_NS;
    }
    *ret_json = json_pack("{s:b,s:s,s:I}", "granted", is_granted, "holder", turn.holder, "seconds",
                          (json_int_t)((turn.until_ns - now_ns + SECOND_NS - 1) / SECOND_NS));
    return 200;
}
