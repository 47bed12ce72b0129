/* Goal: blocks of every size keep their bytes among others, whichever thread takes them and gives them back, and memory comes back. */
#include "common/base/assert.h"
#include "common/base/buffer.h"
#include "common/base/buffer_idle.h"
#include "common/base/mem.h"
#include "common/base/memory_limit.h"
#include "common/base/thread_shard.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define THREADS 4
#define HELD 24 /* by each thread: several regions of the larger classes */
#define STEPS 4000

static bool all_are(const struct buffer *buffer, uint8_t value)
{
    return buffer->len == 0 || (buffer->data[0] == value && memcmp(buffer->data, buffer->data + 1, buffer->len - 1) == 0);
}

/* Takes and gives back at random; what it holds is filled with a value of its own, at both ends of the room. */
static void *worker(void *data)
{
    unsigned seed = *(unsigned *)data;
    struct buffer *held[HELD] = { NULL };
    uint8_t values[HELD] = { 0 };
    for (unsigned i = 0; i < STEPS; i++) {
        size_t at = (size_t)rand_r(&seed) % HELD;
        if (held[at] != NULL) {
            ASSERT(all_are(held[at], values[at]));
            ASSERT(held[at]->data[held[at]->capacity - 1] == values[at]);
            buffer_unref(held[at]);
        }
        size_t wanted = 1 + (size_t)rand_r(&seed) % ((size_t)4096 << (rand_r(&seed) % 12)); /* some above the largest class */
        held[at] = buffer_new(wanted);
        ASSERT(held[at]->capacity >= wanted);
        ASSERT((uintptr_t)held[at]->data % BUFFER_ALIGNMENT == 0);
        values[at] = (uint8_t)rand_r(&seed);
        held[at]->len = wanted < 64 ? wanted : 64;
        memset(held[at]->data, values[at], held[at]->len);
        held[at]->data[held[at]->capacity - 1] = values[at];
    }
    for (size_t at = 0; at < HELD; at++) {
        buffer_unref(held[at]);
    }
    return NULL;
}

static void threads_run(void *(*run)(void *seed))
{
    pthread_t threads[THREADS];
    unsigned seeds[THREADS];
    for (unsigned i = 0; i < THREADS; i++) {
        seeds[i] = i + 1;
        assert_int_equal(pthread_create(&threads[i], NULL, run, &seeds[i]), 0);
    }
    for (unsigned i = 0; i < THREADS; i++) {
        assert_int_equal(pthread_join(threads[i], NULL), 0);
    }
}

static void threads_keep_their_blocks_apart(void **state)
{
    (void)state;
    threads_run(worker);
    assert_int_equal(buffer_live_bytes(), 0);
    buffer_trim();
}

/* A region that a class has given back serves another one: no more memory than the most that was held at one time. */
static void a_free_region_serves_any_size(void **state)
{
    (void)state;
    struct buffer *first = buffer_new(BUFFER_CAPACITY_MAX);
    const uint8_t *memory = first->data;
    buffer_unref(first);
    struct buffer *parts[64];
    for (size_t i = 0; i < 64; i++) {
        parts[i] = buffer_new(64u << 10);
        assert_true(parts[i]->data >= memory && parts[i]->data < memory + BUFFER_CAPACITY_MAX);
        for (size_t j = 0; j < i; j++) {
            assert_ptr_not_equal(parts[i]->data, parts[j]->data);
        }
    }
    for (size_t i = 0; i < 64; i++) {
        buffer_unref(parts[i]);
    }
    first = buffer_new(1u << 20);
    assert_ptr_equal(first->data, memory);
    buffer_unref(first);
    buffer_trim();
}

static _Atomic(struct buffer *) passed[HELD];

/* Frees what other threads made, while idle memory is being released. */
static void *passer(void *data)
{
    unsigned seed = *(unsigned *)data;
    for (unsigned i = 0; i < STEPS; i++) {
        struct buffer *made = buffer_new((size_t)4096 << (rand_r(&seed) % 9));
        made->len = 64;
        memset(made->data, rand_r(&seed), made->len);
        struct buffer *got = atomic_exchange(&passed[rand_r(&seed) % HELD], made);
        ASSERT(got == NULL || all_are(got, got->data[0]));
        buffer_unref(got);
        if (i % 256 == 0) {
            buffer_idle_release();
        }
    }
    return NULL;
}

static void blocks_outlive_their_threads_and_end_on_others(void **state)
{
    (void)state;
    threads_run(passer);
    assert_true(buffer_live_bytes() > 0);
    for (size_t i = 0; i < HELD; i++) {
        buffer_unref(atomic_exchange(&passed[i], NULL));
    }
    assert_int_equal(buffer_live_bytes(), 0);
    buffer_trim();
    assert_int_equal(buffer_idle_bytes(), 0);
}

static void only_what_stays_unused_is_released(void **state)
{
    (void)state;
    buffer_unref(buffer_new(4096));
    buffer_unref(buffer_new(1u << 20));
    for (unsigned i = 0; i < 3; i++) {
        buffer_idle_release();
        assert_int_equal(buffer_idle_bytes(), 4096 + BUFFER_CAPACITY_MAX);
        buffer_unref(buffer_new(4096));
        buffer_unref(buffer_new(1u << 20));
    }
    buffer_idle_release();
    buffer_unref(buffer_new(4096));
    buffer_idle_release();
    assert_int_equal(buffer_idle_bytes(), 4096);
    buffer_idle_release();
    assert_int_equal(buffer_idle_bytes(), 0);
}

static void all_pools_together_keep_a_share_of_the_memory(void **state)
{
    (void)state;
    const uint64_t usual_bytes = memory_limit_bytes();
    struct buffer *held[48];
    memory_limit_set(UINT64_C(2) << 30);
    for (unsigned i = 0; i < 48; i++) {
        thread_shard_number_set(i);
        held[i] = buffer_new(i < 24 ? BUFFER_CAPACITY_MAX : 4096);
    }
    for (unsigned i = 0; i < 48; i++) {
        buffer_unref(held[i]);
    }
    assert_int_equal(buffer_idle_bytes(), memory_limit_bytes() / 32);
    buffer_trim();
    memory_limit_set(usual_bytes);
}

static void mapped_memory_is_zero(void **state)
{
    (void)state;
    uint8_t *p = mem_map(5u << 20);
    for (size_t i = 0; i < 5u << 20; i += 4096) {
        assert_int_equal(p[i], 0);
        p[i] = 1;
    }
    mem_unmap(p, 5u << 20);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(threads_keep_their_blocks_apart),
        cmocka_unit_test(a_free_region_serves_any_size),
        cmocka_unit_test(blocks_outlive_their_threads_and_end_on_others),
        cmocka_unit_test(only_what_stays_unused_is_released),
        cmocka_unit_test(all_pools_together_keep_a_share_of_the_memory),
        cmocka_unit_test(mapped_memory_is_zero),
    };
    thread_shard_count_set(THREADS - 1); /* two threads share a pool */
    return cmocka_run_group_tests(tests, NULL, NULL);
}
