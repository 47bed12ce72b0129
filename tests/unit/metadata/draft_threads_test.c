/*
 * Goal: drafts on real threads and RocksDB leave the same rows, including the chain, as commands that are applied one by one.
 *
 * Method: a seeded log over few keys is applied directly, and then again with a thread for each step while another one queries.
 */
#include "common/base/assert.h"
#include "common/base/level.h"
#include "common/base/mem.h"
#include "metadata/machine/machine_draft.h"
#include "tests/lib/draft_replay.h"
#include "tests/lib/machine_fixture.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <unistd.h>

#define OPERATIONS     1500
#define DRAFT_COMMANDS 7

enum stage { CREATED, LOOKED, DECIDED, HASHED, WRITTEN, STAGE_COUNT };

static struct machine *machine;
static struct slice *commands;
static size_t command_count, draft_count;
static struct machine_draft *drafts[MACHINE_DRAFTS_MAX];
static sem_t reached[STAGE_COUNT];
static atomic_bool has_ended;

static void upload(struct fixture *f, uint64_t bucket, const char *key)
{
    struct fixture_upload parts = { bucket, key, { 0 } };
    (void)fixture_upload_begin(f, &parts);
    (void)fixture_upload_part(f, &parts, 1, 2);
    assert_int_equal(fixture_upload_complete(f, &parts, 1, 2).outcome, META_OK);
}

/* A bucket's documents are deleted as a range. */
static void bucket_cycle(struct fixture *f)
{
    const struct meta_command command = { .type = META_CMD_BUCKET_DELETE, .bucket_delete.name = slice_str("brief") };
    const struct meta_document_put put = { .bucket_id = fixture_bucket(f, "brief", META_VERSIONING_UNSET),
                                           .document = { META_DOC_POLICY, SLICE_EMPTY, slice_str("{}") } };
    assert_int_equal(fixture_apply(f, &(struct meta_command){ .type = META_CMD_DOCUMENT_PUT, .document_put = put }).outcome, META_OK);
    assert_int_equal(fixture_apply(f, &command).outcome, META_OK);
}

static void operation(struct fixture *f, uint64_t random)
{
    const uint64_t bucket = 1 + (random >> 20) % 2;
    const char key[] = { (char)('a' + (random >> 30) % 8), '\0' };
    const struct meta_result put = fixture_put(f, bucket, key, "bytes");
    switch ((random >> 40) % 8) {
    case 0:
        (void)fixture_delete(f, bucket, key);
        break;
    case 1:
        (void)fixture_delete_version(f, bucket, key, (struct meta_version_ref){ .seq = put.seq, .nonce = put.nonce });
        break;
    case 2:
        (void)fixture_set(f, bucket, key, NULL, META_SET_TAGS, (struct meta_attributes){ .tags = slice_str("t") });
        break;
    case 3:
        upload(f, bucket, key);
        break;
    case 4:
        bucket_cycle(f);
        break;
    default:
        break;
    }
}

static void log_make(struct fixture *f)
{
    uint64_t random = 45;
    (void)fixture_bucket(f, "plain", META_VERSIONING_UNSET);
    (void)fixture_bucket(f, "versions", META_VERSIONING_ENABLED);
    for (unsigned i = 0; i < OPERATIONS; i++) {
        operation(f, fixture_random(&random));
        if (i == OPERATIONS / 10) {
            fixture_level(f, (uint8_t)level_ours());
        }
    }
    commands = mem_alloc(f->index * sizeof(*commands));
    for (struct dec dec = dec_of(enc_slice(&f->log)); dec_left(&dec) > 0;) {
        commands[command_count++] = dec_bytes(&dec);
    }
    assert_int_equal(command_count, f->index);
    draft_count = (command_count + DRAFT_COMMANDS - 1) / DRAFT_COMMANDS;
}

static struct machine_draft *draft_await(size_t number, enum stage stage)
{
    ASSERT(TEMP_FAILURE_RETRY(sem_wait(&reached[stage])) == 0);
    return drafts[number % MACHINE_DRAFTS_MAX];
}

static void *looker(void *unused)
{
    for (size_t n = 0; n < draft_count; n++) {
        struct machine_draft *draft = draft_await(n, CREATED);
        for (size_t i = n * DRAFT_COMMANDS; i < (n + 1) * DRAFT_COMMANDS && i < command_count; i++) {
            machine_draft_look_ahead(draft, commands[i]);
        }
        (void)sem_post(&reached[LOOKED]);
    }
    return unused;
}

static void *hasher(void *unused)
{
    for (size_t n = 0; n < draft_count; n++) {
        machine_draft_hash(draft_await(n, DECIDED));
        (void)sem_post(&reached[HASHED]);
    }
    return unused;
}

static void *writer(void *unused)
{
    for (size_t n = 0; n < draft_count; n++) {
        ASSERT(machine_draft_write(draft_await(n, HASHED), NULL) == ERRC_OK);
        (void)sem_post(&reached[WRITTEN]);
    }
    return unused;
}

static void *reader(void *unused)
{
    static const uint8_t types[] = { META_QRY_OBJECT, META_QRY_OBJECT, META_QRY_MAP, META_QRY_JOURNALS };
    for (unsigned i = 0; !atomic_load(&has_ended); i++) {
        const struct meta_query query = { .type = types[i % sizeof(types)], .bucket_id = 1, .key = slice_str("a"), .want_body = true };
        struct enc bytes = ENC_INIT, reply = ENC_INIT;
        meta_query_encode(&bytes, &query);
        ASSERT(machine_query(machine, enc_slice(&bytes), false, &reply, NULL) == ERRC_OK);
        enc_free(&bytes);
        enc_free(&reply);
    }
    return unused;
}

static void decide(size_t n)
{
    struct enc results = ENC_INIT;
    struct error e = ERROR_INIT;
    struct machine_draft *draft = draft_await(n, LOOKED);
    machine_draft_begin(draft);
    for (size_t i = n * DRAFT_COMMANDS; i < (n + 1) * DRAFT_COMMANDS && i < command_count; i++) {
        ASSERT(machine_draft_decide(draft, i + 1, 0, &commands[i], &results, &e) == ERRC_OK);
    }
    (void)sem_post(&reached[DECIDED]);
    enc_free(&results);
}

/* Half of the open drafts are ahead of the one that is being decided. */
static void drafts_run(void)
{
    const size_t half = MACHINE_DRAFTS_MAX / 2;
    for (size_t n = 0; n < draft_count + MACHINE_DRAFTS_MAX; n++) {
        if (n >= MACHINE_DRAFTS_MAX) {
            machine_draft_close(draft_await(n - MACHINE_DRAFTS_MAX, WRITTEN));
        }
        if (n < draft_count) {
            drafts[n % MACHINE_DRAFTS_MAX] = machine_draft_create(machine);
            (void)sem_post(&reached[CREATED]);
        }
        if (n >= half && n - half < draft_count) {
            decide(n - half);
        }
    }
}

static void threads_run(struct kv *kv)
{
    static void *(*const mains[])(void *) = { looker, hasher, writer, reader };
    pthread_t threads[4];
    assert_int_equal(machine_open(kv, &machine, NULL), ERRC_OK);
    for (unsigned i = 0; i < STAGE_COUNT; i++) {
        assert_int_equal(sem_init(&reached[i], 0, 0), 0);
    }
    for (unsigned i = 0; i < 4; i++) {
        assert_int_equal(pthread_create(&threads[i], NULL, mains[i], NULL), 0);
    }
    drafts_run();
    atomic_store(&has_ended, true);
    for (unsigned i = 0; i < 4; i++) {
        assert_int_equal(pthread_join(threads[i], NULL), 0);
    }
    machine_close(machine);
}

static void threads_leave_the_same_rows(void **state)
{
    (void)state;
    struct kv_factory *factory = kv_factory_rocksdb();
    const struct kv_options options = { .create = true, .memtable_bytes = 512U << 10 };
    char paths[2][32] = { "/tmp/cairn-draft-XXXXXX", "/tmp/cairn-draft-XXXXXX" };
    struct kv *maps[2];
    struct fixture f;
    for (unsigned i = 0; i < 2; i++) {
        assert_non_null(mkdtemp(paths[i]));
        assert_int_equal(factory->open(factory, paths[i], &options, &maps[i], NULL), ERRC_OK);
    }
    fixture_open_on(&f, maps[0]);
    log_make(&f);
    threads_run(maps[1]);
    draft_rows_compare(maps[0], maps[1]);
    maps[1]->vt->close(maps[1]);
    fixture_close(&f);
    mem_free(commands);
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(factory->destroy(factory, paths[i], NULL), ERRC_OK);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(threads_leave_the_same_rows) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
