/*
 * Goal: lines that several threads add at once arrive whole and in each thread's order, or are counted as lost.
 *
 * Method: real threads, and a mock outlet that takes everything.
 */
#include "features/telemetry/line_queue.h"

#include "tests/lib/waiting.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#define THREAD_COUNT 4
#define LINE_COUNT   20000
#define LINE_BYTES   8 /* the thread's digit, six digits and a newline */

static struct line_queue queue;
static struct {
    unsigned next_numbers[THREAD_COUNT], disordered_count;
    uint64_t told_lost_count;
} outlet;
static atomic_bool is_stopped;

static void lines_pass(struct line_queue *self, struct slice lines)
{
    for (size_t at = 0; at < lines.len; at += LINE_BYTES) {
        const char *line = (const char *)lines.data + at;
        const unsigned number = (unsigned)strtoul(line + 1, NULL, 10);
        unsigned *next_number = &outlet.next_numbers[line[0] - '0'];
        outlet.disordered_count += number < *next_number || line[LINE_BYTES - 1] != '\n';
        *next_number = number + 1;
    }
    line_queue_passed(self, lines.len, &(struct error){ .code = ERRC_OK });
}

static void on_lost(struct line_queue *self, uint64_t count, struct enc *notice)
{
    (void)self;
    (void)notice;
    outlet.told_lost_count += count;
}

static void on_stopped(struct line_queue *self)
{
    (void)self;
    is_stopped = true;
}

static void stop_run(struct task *task)
{
    (void)task;
    line_queue_stop(&queue);
}

static void *lines_add(void *digit)
{
    for (unsigned i = 0; i < LINE_COUNT; i++) {
        char line[LINE_BYTES + 1];
        (void)snprintf(line, sizeof(line), "%c%06u\n", *(char *)digit, i);
        line_queue_add(&queue, slice_of(line, LINE_BYTES));
    }
    return NULL;
}

static void threads_run(size_t bytes_max)
{
    static char digits[] = "0123";
    const struct line_kind kind = { .bytes_max = bytes_max, .on_lost = on_lost };
    struct executor *executor = env_real()->vt->executor_create(env_real(), "outlet", 1);
    queue = (struct line_queue){ .executor = executor, .kind = &kind, .pass = lines_pass, .stopped = on_stopped };
    memset(&outlet, 0, sizeof(outlet));
    is_stopped = false;
    line_queue_init(&queue);
    pthread_t threads[THREAD_COUNT];
    for (unsigned i = 0; i < THREAD_COUNT; i++) {
        assert_int_equal(pthread_create(&threads[i], NULL, lines_add, &digits[i]), 0);
    }
    for (unsigned i = 0; i < THREAD_COUNT; i++) {
        assert_int_equal(pthread_join(threads[i], NULL), 0);
    }
    struct task stop = { .run = stop_run };
    executor_post(executor, &stop);
    WAIT_UNTIL(is_stopped);
    executor_destroy(executor);
    assert_int_equal(outlet.disordered_count, 0);
    assert_int_equal(queue.passed + queue.lost, THREAD_COUNT * LINE_COUNT);
    assert_int_equal(outlet.told_lost_count, queue.lost);
    assert_int_equal(queue.waiting, 0);
    line_queue_done(&queue);
}

static void nothing_is_lost_while_there_is_room(void **state)
{
    (void)state;
    threads_run((size_t)THREAD_COUNT * LINE_COUNT * LINE_BYTES);
    assert_int_equal(queue.lost, 0);
}

static void every_loss_is_counted(void **state)
{
    (void)state;
    threads_run(LINE_BYTES);
    assert_true(queue.lost > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(nothing_is_lost_while_there_is_room), cmocka_unit_test(every_loss_is_counted) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
