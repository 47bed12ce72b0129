/* Goal: the cursor of a thousand gateways fits into a URL, and survives the polling of another reader. */
#include "server/admin/live/survey.h"
#include "server/cluster/survey_desk.h"
#include "server/server.h"
#include "tests/lib/turn_env.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>

static struct server server;

static void text_is_of(json_t *text, const json_t *cursor)
{
    json_t *found = survey_cursor_read(&server, json_string_value(text));
    assert_in_range(json_string_length(text), 1, 20);
    assert_true(json_equal(found, cursor));
    json_decref(found);
    json_decref(text);
}

static void a_long_cursor_stays_on_the_leader(void **state)
{
    static struct turn_env env;
    json_t *cursor = json_object();
    (void)state;
    turn_env_init(&env);
    server.surveys = survey_desk_create(&env.env, NULL, NULL, NULL);
    for (unsigned i = 0; i < 1024; i++) {
        char key[16];
        (void)snprintf(key, sizeof(key), "%012x", i);
        (void)json_object_set_new(cursor, key, json_integer(i));
    }
    json_t *waiting = survey_cursor_text(&server, cursor);
    for (unsigned i = 0; i < 70; i++) {
        text_is_of(survey_cursor_text(&server, cursor), cursor);
    }
    text_is_of(waiting, cursor);
    assert_null(survey_cursor_read(&server, "18446744073709551615"));
    json_decref(cursor);
    survey_desk_free(server.surveys);
    turn_env_done(&env);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(a_long_cursor_stays_on_the_leader) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
