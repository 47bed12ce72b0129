#include "server/admin/security/sign_in_report.h"

#include "common/io/log.h"
#include "gateway/access/session_token.h"
#include "server/cluster/roles/server_logs.h"
#include "server/server.h"

#include <stdio.h>

#define NAME_BYTES_MAX     128
#define UNKNOWN_NAME_BYTES 3

/* An unknown key may be a secret that was typed into the wrong field, unless it has the form of Cairn's own keys. */
static struct slice name_shown(const struct sign_in_attempt *attempt, char ret_text[NAME_BYTES_MAX + sizeof("...")])
{
    const struct slice name = attempt->name;
    const bool is_generated = slice_starts(name, slice_str("AKIA")) || slice_starts(name, slice_str(SESSION_KEY_PREFIX));
    const size_t shown_bytes = attempt->result == SIGN_IN_UNKNOWN_KEY && !is_generated ? UNKNOWN_NAME_BYTES : NAME_BYTES_MAX;
    if (name.len <= shown_bytes) {
        return name;
    }
    (void)snprintf(ret_text, NAME_BYTES_MAX + sizeof("..."), "%.*s...", (int)shown_bytes, (const char *)name.data);
    return slice_str(ret_text);
}

static void failure_write(struct server_logs *logs, const struct sign_in_attempt *attempt, uint64_t skipped)
{
    char text[NAME_BYTES_MAX + sizeof("...")];
    const struct sign_in_record record = { .protocol = sign_in_protocol_name(attempt->protocol),
                                           .reason = sign_in_failure_name(attempt->result),
                                           .name = name_shown(attempt, text),
                                           .address = attempt->address,
                                           .skipped = skipped };
    const struct log_field fields[] = {
        log_event("sign_in_failed"),    log_text("protocol", record.protocol), log_text("reason", record.reason),
        log_slice("name", record.name), log_slice("address", record.address),  log_u64("skipped", skipped),
    };
    log_write(NULL, LOG_LEVEL_WARN, fields, sizeof(fields) / sizeof(fields[0]));
    if (logs != NULL) {
        server_logs_sign_in(logs, &record);
    }
}

static void on_failure(void *data, const struct sign_in_attempt *attempt, uint64_t skipped)
{
    const struct server *server = data;
    failure_write(server != NULL ? server->logs : NULL, attempt, skipped);
}

struct sign_in_guard *sign_in_report_guard_create(struct server *server, bool has_audit)
{
    struct sign_in_guard_config config = { .slows_down = strcmp(server->options.slow_failed_sign_ins, "on") == 0,
                                           .report = on_failure,
                                           .data = has_audit ? server : NULL };
    env_random(server->env, &config.seed, sizeof(config.seed));
    return sign_in_guard_create(&config);
}
