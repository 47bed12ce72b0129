/* Loops ask who a key belongs to while its record changes under them; under ThreadSanitizer too. */
#include "common/base/list.h"
#include "common/base/thread_shard.h"
#include "features/identity/store/users_directory.h"
#include "features/identity/store/users_read.h"
#include "tests/lib/identity_voter.h"

#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

#define ASKERS 4
#define CHANGES 30

static struct identity_voter voter;
static struct credentials credentials = { .access_key = "ROOT", .secret_key = "root-secret", .cluster_secret = { 1, 2, 3 } };
static struct users_directory *directory;
static atomic_bool ended;

static void user_put(void)
{
    const struct identity ann = {
        .kind = IDENTITY_USER, .name = slice_str("ann"), .id = slice_str("AIDA"), .account = slice_str("123456789012"),
        .owns_account = true, .email = slice_str("ann@example.com"), .key_count = 1,
        .keys = { { .access_key = slice_str("KEY-ANN"), .secret_key = slice_str("secret") } },
    };
    identity_voter_put(&voter, &ann);
}

static void refresh(void);

/* Each principal is kept beyond the next one, as requests do. */
static void *asker_run(void *data)
{
    struct principal *kept = principal_anonymous(), *owner;
    const struct account_source accounts = users_directory_accounts(directory);
    const struct auth_identities identities = users_directory_identities(directory);
    (void)data;
    while (!atomic_load(&ended) || kept->kind == PRINCIPAL_ANONYMOUS) {
        struct auth_identity identity = { .service = "s3" };
        if (!identities.find(identities.data, slice_str("KEY-ANN"), &identity)) {
            assert_int_equal(identity.refusal, S3_ERROR_SLOW_DOWN); /* not read yet; never "there is none" */
            refresh();
            continue;
        }
        assert_true(slice_equal_str(slice_of(identity.secret, identity.secret_len), "secret"));
        assert_true(kept->kind == PRINCIPAL_ANONYMOUS || slice_equal_str(kept->name, "ann"));
        principal_unref(kept);
        kept = identity.principal;
        const bool is_known = accounts.find(accounts.data, ACCOUNT_BY_EMAIL, slice_str("ann@example.com"), &owner);
        assert_int_equal(owner != NULL, is_known);
        principal_unref(owner);
    }
    principal_unref(kept);
    return NULL;
}

/* The directory starts and stops on its executor. */
struct there {
    struct task task;
    const struct users_directory_config *config;
    sem_t done;
};

static void on_done(void *data)
{
    (void)sem_post(data);
}

static void start_there(struct task *task)
{
    struct there *there = container_of(task, struct there, task);
    directory = users_directory_start(there->config);
    on_done(&there->done);
}

static void stop_there(struct task *task)
{
    users_directory_stop(directory, on_done, &container_of(task, struct there, task)->done);
}

static void run_there(struct there *there, void (*run)(struct task *task))
{
    there->task.run = run;
    (void)sem_init(&there->done, 0, 0);
    executor_post(there->config->executor, &there->task);
    (void)TEMP_FAILURE_RETRY(sem_wait(&there->done));
    (void)sem_destroy(&there->done);
}

static void on_refreshed(void *data, enum errc status)
{
    assert_int_equal(status, ERRC_OK);
    on_done(data);
}

static void refresh(void)
{
    sem_t done;
    (void)sem_init(&done, 0, 0);
    users_directory_refresh(directory, on_refreshed, &done);
    (void)TEMP_FAILURE_RETRY(sem_wait(&done));
    (void)sem_destroy(&done);
}

static void askers_never_see_a_record_that_is_gone(void **state)
{
    uint8_t key[SEALED_BOX_KEY_BYTES];
    struct env *env = env_real();
    struct metadata_client meta;
    pthread_t askers[ASKERS];
    identity_record_key(&credentials, key);
    identity_voter_open(&voter, *(enum identity_voter_age *)*state, key);
    atomic_store(&ended, false);
    user_put();
    struct executor *executor = env->vt->executor_create(env, "directory", 1);
    struct principal *root = principal_root(slice_str(ACCOUNT_ROOT), slice_str(ACCOUNT_ROOT_NAME));
    metadata_client_init(&meta, &voter.channel, env, 1000);
    const struct users_directory_config config = { .env = env, .executor = executor, .meta = &meta, .credentials = &credentials,
                                                      .root = root };
    struct there there = { .config = &config };
    run_there(&there, start_there);
    refresh();
    for (unsigned i = 0; i < ASKERS; i++) {
        assert_int_equal(pthread_create(&askers[i], NULL, asker_run, NULL), 0);
    }
    for (unsigned i = 0; i < CHANGES; i++) {
        user_put();
        refresh();
    }
    atomic_store(&ended, true);
    for (unsigned i = 0; i < ASKERS; i++) {
        assert_int_equal(pthread_join(askers[i], NULL), 0);
    }
    run_there(&there, stop_there);
    executor_destroy(executor);
    metadata_client_done(&meta);
    identity_voter_close(&voter);
    assert_int_equal(root->references, 1); /* the set was freed */
    principal_unref(root);
}

int main(void)
{
    static enum identity_voter_age indexed = VOTER_INDEXED, older = VOTER_OLDER;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_prestate(askers_never_see_a_record_that_is_gone, &indexed),
        cmocka_unit_test_prestate(askers_never_see_a_record_that_is_gone, &older),
    };
    thread_shard_count_set(3);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
