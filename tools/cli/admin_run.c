#include "tools/cli/admin_run.h"

#include "common/base/duration.h"
#include "common/base/mem.h"
#include "tools/cli/command/command_help.h"
#include "tools/cli/terminal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

int admin_fail(const struct error *e)
{
    char *text = terminal_text(e->text, strlen(e->text));
    (void)fprintf(stderr, "cairn: %s\n", text);
    mem_free(text);
    return e->code == ERRC_INVALID ? EXIT_USAGE : EXIT_FAILED;
}

int admin_usage_fail(const char *text)
{
    (void)fprintf(stderr, "cairn: %s\n", text);
    return EXIT_USAGE;
}

int admin_syntax_fail(const struct command_call *call, const char *text)
{
    char *shown = terminal_text(text, strlen(text));
    (void)admin_usage_fail(shown);
    mem_free(shown);
    command_usage_print(call->command);
    return EXIT_USAGE;
}

int admin_keys_check(const struct command_call *call)
{
    struct error e = ERROR_INIT;
    const enum connection_port port = (call->command->flags & COMMAND_S3) != 0 ? CONNECTION_S3 : CONNECTION_ADMIN;
    return connection_require(&call->connection, port, &e) == ERRC_OK ? 0 : admin_fail(&e);
}

/* Prints the answer by `format`, or as JSON; takes the reference. */
int admin_answer_print(const struct command_call *call, json_t *json, void (*format)(const json_t *json))
{
    if (call->json) {
        terminal_json_print(json, stdout, JSON_INDENT(2) | JSON_PRESERVE_ORDER);
        (void)putchar('\n');
    } else {
        terminal_format(json, format);
    }
    json_decref(json);
    return 0;
}

int admin_request_print(const struct command_call *call, const char *method, const char *target, const char *body,
                        void (*format)(const json_t *json))
{
    struct error e = ERROR_INIT;
    json_t *json = NULL;
    if (admin_request(&call->connection, method, target, body, &json, &e) != ERRC_OK) {
        (void)fprintf(stderr, "cairn: %s\n", e.text);
        return EXIT_FAILED;
    }
    return admin_answer_print(call, json, format);
}

int admin_show_print(const struct command_call *call, const char *path, void (*format)(const json_t *json))
{
    char *name = admin_escape(call->arguments[0]);
    char *target = mem_format("%s?name=%s", path, name);
    int status = admin_request_print(call, "GET", target, NULL, format);
    mem_free(target);
    mem_free(name);
    return status;
}

json_t *admin_body_text(json_t *body, const char *name, const char *text)
{
    if (text == NULL || json_object_set_new(body, name, json_string(text)) == 0) {
        return body;
    }
    json_decref(body);
    return NULL;
}

int admin_post_print(const struct command_call *call, const char *target, json_t *body, void (*format)(const json_t *json))
{
    char *text = body != NULL ? json_dumps(body, JSON_COMPACT) : NULL;
    json_decref(body);
    int status = text != NULL ? admin_request_print(call, "POST", target, text, format) : admin_usage_fail("a name is not valid UTF-8");
    free(text);
    return status;
}

json_t *admin_action_body(const struct command_call *call)
{
    return json_pack("{s:s,s:b}", "action", call->action, "dry_run", command_has(call, "--dry-run"));
}

const char *admin_action_state(const struct command_call *call)
{
    if (command_is(call, "drain")) {
        return "draining";
    }
    return command_is(call, "remove") ? "removed" : call->action;
}

const char *admin_time_value(const struct command_call *call, const char *name, char buffer[ADMIN_TIME_BYTES])
{
    const char *value = command_value(call, name);
    const time_t now = time(NULL), age = value != NULL ? (time_t)duration_seconds(value, (uint64_t)now) : 0;
    if (age == 0) {
        return value;
    }
    struct tm parts;
    (void)strftime(buffer, ADMIN_TIME_BYTES, "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&(time_t){ now - age }, &parts));
    return buffer;
}
