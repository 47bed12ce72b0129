/* Whose restore runs next, and how much space restores may take, with seeded random queues. */
#include "features/tiering/restore_queue.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#define ACCOUNTS   5
#define DISK_BYTES UINT64_C(1000000000)

static struct restore_queue *queue_add(struct restore_queues *queues, uint64_t bucket_id, const char *class_name, uint64_t account)
{
    const struct meta_tier_usage usage = { .bucket_id = bucket_id, .storage_class = slice_str(class_name), .restoring = 1000 };
    struct restore_queue *queue = restore_queues_note(queues, &usage);
    queue->account = account;
    queue->class_k = 4;
    queue->class_m = 2;
    return queue;
}

static void queues_end(struct restore_queues *queues)
{
    restore_queues_sweep(queues);
    assert_false(list_empty(&queues->all));
    restore_queues_sweep(queues);
    assert_true(list_empty(&queues->all));
}

static void more_buckets_give_an_account_no_more_turns(void **state)
{
    unsigned short seed[3] = { 1, 2, 3 };
    (void)state;
    for (unsigned round = 0; round < 50; round++) {
        struct restore_queues queues = { .turn = 0 };
        unsigned turns[ACCOUNTS] = { 0 };
        list_init(&queues.all);
        for (uint64_t id = 0; id < 40; id++) {
            (void)queue_add(&queues, id + 1, "COLD", id < ACCOUNTS ? id : (uint64_t)nrand48(seed) % 2);
        }
        for (unsigned turn = 0; turn < 40 * ACCOUNTS; turn++) {
            assert_int_equal(turns[restore_queues_next(&queues, 0)->account]++, turn / ACCOUNTS);
        }
        list_for_each(node, &queues.all)
        {
            assert_true(container_of(node, struct restore_queue, link)->turn > 0);
        }
        queues_end(&queues);
    }
}

static void a_busy_class_or_a_paused_queue_is_skipped(void **state)
{
    struct restore_queues queues = { .turn = 0 };
    (void)state;
    list_init(&queues.all);
    struct restore_queue *busy = queue_add(&queues, 1, "COLD", 1), *other = queue_add(&queues, 1, "OTHER", 1);
    struct restore_queue *behind = queue_add(&queues, 2, "COLD", 2);
    assert_ptr_equal(restore_queues_next(&queues, 0), busy);
    busy->copy_count = busy->running_count = RESTORE_CLASS_SLOTS;
    other->paused_until_ns = 10;
    assert_null(restore_queues_next(&queues, 9));
    assert_ptr_equal(restore_queues_next(&queues, 10), other);
    busy->running_count--; /* a large copy has ended one turn */
    assert_ptr_equal(restore_queues_next(&queues, 10), behind);
    busy->copy_count = busy->running_count = 0;
    queues_end(&queues);
}

/* Each account restores all that it may. Some copies stay unfinished, so the disks do not show them yet. */
static void an_account_takes_at_most_half_and_all_three_quarters(void **state)
{
    unsigned short seed[3] = { 4, 5, 6 };
    (void)state;
    for (unsigned round = 0; round < 50; round++) {
        struct restore_queues queues = { .turn = 0 };
        uint64_t free_bytes = DISK_BYTES, taken_bytes = 0;
        list_init(&queues.all);
        for (uint64_t account = 0; account < ACCOUNTS; account++) {
            struct restore_queue *queue = queue_add(&queues, account + 1, "COLD", account);
            for (uint64_t size = 4; restore_queues_have_room(&queues, queue, size, free_bytes);
                 size = (uint64_t)nrand48(seed) % 1000000 * 4) {
                const bool is_finished = nrand48(seed) % 4 != 0;
                *(is_finished ? &queue->restored_bytes : &queue->copy_bytes) += size;
                free_bytes -= is_finished ? size / 4 * 6 : 0;
                taken_bytes += size / 4 * 6;
            }
            const uint64_t most_bytes = account == 0 ? DISK_BYTES / 2 : DISK_BYTES / 4 * 3;
            assert_in_range(taken_bytes, most_bytes - DISK_BYTES / 100, most_bytes);
        }
        queues_end(&queues);
    }
}

static void copies_on_another_medium_take_no_room(void **state)
{
    struct restore_queues queues = { .turn = 0 };
    (void)state;
    list_init(&queues.all);
    struct restore_queue *fast = queue_add(&queues, 1, "COLD", 0), *other = queue_add(&queues, 2, "COLD", 0);
    fast->class_medium = other->class_medium = MEDIUM_NVME;
    other->restored_bytes = DISK_BYTES;
    assert_false(restore_queues_have_room(&queues, fast, 4, DISK_BYTES));
    other->class_medium = MEDIUM_HDD;
    assert_true(restore_queues_have_room(&queues, fast, 4, DISK_BYTES));
    queues_end(&queues);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(more_buckets_give_an_account_no_more_turns),
        cmocka_unit_test(a_busy_class_or_a_paused_queue_is_skipped),
        cmocka_unit_test(an_account_takes_at_most_half_and_all_three_quarters),
        cmocka_unit_test(copies_on_another_medium_take_no_room),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
