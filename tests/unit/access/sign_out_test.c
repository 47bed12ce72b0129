/* Every sign-out stays in force, however many follow, and one user's sign-outs end nobody else's session. */
#include "gateway/access/session_revocation.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>

#define SIGN_OUTS 7000u
#define NOW_MS    UINT64_C(1800000000000)
#define ROOT      0u

static char ids[SIGN_OUTS + 1][21];
static struct enc list;

/* Session `number` begins at that revision, and signs out at the next. */
static struct session_token session_of(unsigned user, unsigned number)
{
    (void)snprintf(ids[user], sizeof(ids[0]), "ACON%016u", user);
    (void)snprintf(ids[number], sizeof(ids[0]), "ACON%016u", number);
    return (struct session_token){ .kind = SESSION_USER,
                                   .source = user == ROOT ? SLICE_EMPTY : slice_str(ids[user]),
                                   .source_id = slice_str(ids[user]),
                                   .sign_in = slice_str(ids[number]),
                                   .revision = number };
}

static void sign_out(struct session_token session, uint64_t now_ms)
{
    struct enc next = ENC_INIT;
    session_sign_out_add_owned(enc_slice(&list), &session, session.revision + 1, now_ms, &next);
    enc_free(&list);
    list = next;
    assert_true(list.len <= SESSION_REVOCATIONS_BYTES_MAX);
}

static bool has_ended(struct session_token session)
{
    return session_has_signed_out(&session, enc_slice(&list));
}

static void a_few_users_cannot_end_other_sessions(void **state)
{
    (void)state;
    for (unsigned number = 1; number < SIGN_OUTS; number++) {
        assert_false(has_ended(session_of(1 + number % 3, number)));
        sign_out(session_of(1 + number % 3, number), NOW_MS);
    }
    for (unsigned number = 1; number < SIGN_OUTS; number++) {
        assert_true(has_ended(session_of(1 + number % 3, number)));
    }
    assert_false(has_ended(session_of(ROOT, 0)));
    assert_false(has_ended(session_of(4, 0)));
    enc_free(&list);
}

static void thousands_of_users_cannot_end_the_session_of_root(void **state)
{
    (void)state;
    sign_out(session_of(ROOT, 1), NOW_MS);
    for (unsigned number = 2; number < SIGN_OUTS; number++) {
        sign_out(session_of(number, number), NOW_MS);
    }
    for (unsigned number = 2; number < SIGN_OUTS; number++) {
        assert_true(has_ended(session_of(number, number)));
    }
    assert_true(has_ended(session_of(ROOT, 1)));
    assert_false(has_ended(session_of(ROOT, 0)));
    assert_false(has_ended(session_of(SIGN_OUTS, SIGN_OUTS / 2)));
    enc_free(&list);
}

static void entries_of_both_forms_last_as_long_as_a_session(void **state)
{
    (void)state;
    const uint64_t life_ms = SESSION_CONSOLE_SECONDS_MAX * UINT64_C(1000);
    session_sign_out_add(SLICE_EMPTY, &(struct session_revocation){ REVOCATION_OF_KEY, session_of(1, 1).sign_in, 2, NOW_MS }, &list);
    sign_out(session_of(1, 2), NOW_MS);
    sign_out(session_of(1, 3), NOW_MS + life_ms);
    assert_true(has_ended(session_of(1, 1)) && has_ended(session_of(1, 2)));
    assert_false(has_ended(session_of(1, 0)));
    sign_out(session_of(1, 4), NOW_MS + 2 * life_ms);
    assert_false(has_ended(session_of(1, 1)) || has_ended(session_of(1, 2)));
    enc_free(&list);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_few_users_cannot_end_other_sessions),
        cmocka_unit_test(thousands_of_users_cannot_end_the_session_of_root),
        cmocka_unit_test(entries_of_both_forms_last_as_long_as_a_session),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
