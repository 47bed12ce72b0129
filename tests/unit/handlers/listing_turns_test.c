/* When an account's listings wait for each other. The executor is a mock that only notes what was posted. */
#include "gateway/request/listing_turns.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define SECOND_NS UINT64_C(1000000000)

static struct task *posted;

static void post(struct executor *executor, struct task *task)
{
    (void)executor;
    posted = task;
}

/* Does the second of two listings wait for the first? */
static bool must_wait(struct listing_turns *turns, const char *account, uint64_t now_ns)
{
    struct executor executor = { .vt = &(const struct executor_vt){ .post = post } };
    struct listing_turn first = { .executor = &executor }, second = first;
    assert_true(listing_turn_take(turns, &first, slice_str(account), now_ns));
    const bool waits = !listing_turn_take(turns, &second, slice_str(account), now_ns);
    posted = NULL;
    listing_turn_end(turns, &first);
    assert_ptr_equal(posted, waits ? &second.task : NULL);
    posted = NULL;
    listing_turn_end(turns, &second);
    return waits;
}

static void only_large_listings_beside_another_account_wait(void **state)
{
    (void)state;
    for (unsigned other_loop = 0; other_loop < 2; other_loop++) {
        struct listing_turns *turns = listing_turns_create(2);
        listing_turns_note_request(turns, 0, slice_str("acme"), 1);
        listing_turns_note_large_page(turns, slice_str("acme"), 1);
        assert_false(must_wait(turns, "acme", 2));
        listing_turns_note_request(turns, other_loop, slice_str("beta"), 10);
        listing_turns_note_request(turns, 0, slice_str("acme"), 11);
        assert_true(must_wait(turns, "acme", 12));
        assert_false(must_wait(turns, "beta", 12));
        assert_false(must_wait(turns, "acme", SECOND_NS + 1)); /* the large page is too old */
        listing_turns_note_large_page(turns, slice_str("acme"), SECOND_NS + 2);
        assert_true(must_wait(turns, "acme", SECOND_NS + 3));
        assert_false(must_wait(turns, "acme", SECOND_NS + 10)); /* beta's request is too old */
        listing_turns_destroy(turns);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(only_large_listings_beside_another_account_wait) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
