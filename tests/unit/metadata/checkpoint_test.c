/*
 * Goal: checkpoints are as cheap as hard links allow: a file that RocksDB writes once is not copied and not fetched where
 * the DIR has it already.
 *
 * Method: a map whose checkpoints are a few files of a simulated disk, named like RocksDB's.
 */
#include "metadata/log/checkpoint_fetch.h"
#include "metadata/log/checkpoint_stage.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "metadata/log/checkpoint_files.h"
#include "tests/lib/dir_fault.h"
#include "tests/sim/lib/env_sim.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define DISK_BYTES (16u << 20)
#define SOURCE "/source"
#define TARGET "/target"
#define OLDER TARGET "/checkpoint-0000000000000005"
#define NEWER TARGET "/checkpoint-0000000000000009"

/* Its files are those of `names`; each holds its name and the map's age. */
struct files_kv {
    struct kv kv;
    struct env *env;
    const char *const *names;
    unsigned age;
};

static void file_write(struct env *env, const char *folder, const char *name, const char *text)
{
    struct env_file *file = NULL;
    char *path = mem_format("%s/%s", folder, name);
    const struct iovec part = { (void *)(uintptr_t)text, strlen(text) };
    assert_int_equal(env->vt->open(env, path, ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE, &file, NULL), ERRC_OK);
    assert_int_equal(env->vt->pwritev(env, file, &part, 1, 0, NULL), ERRC_OK);
    env->vt->close(env, file);
    mem_free(path);
}

/* Tables stay as they are; CURRENT is another one each time. */
static enum errc files_checkpoint(struct kv *kv, const char *path, struct error *e)
{
    struct files_kv *files = container_of(kv, struct files_kv, kv);
    enum errc rc = files->env->vt->mkdir(files->env, path, e);
    char *current = mem_format("CURRENT %u", files->age);
    for (unsigned i = 0; files->names[i] != NULL && rc == ERRC_OK; i++) {
        file_write(files->env, path, files->names[i], files->names[i]);
    }
    file_write(files->env, path, "CURRENT", current);
    mem_free(current);
    return rc;
}

static const struct kv_vt files_vt = { .checkpoint = files_checkpoint };

static uint64_t inode_of(struct env *env, const char *folder, const char *name)
{
    struct env_stat stat;
    char *path = mem_format("%s/%s", folder, name);
    assert_int_equal(env->vt->stat_path(env, path, &stat, NULL), ERRC_OK);
    mem_free(path);
    return stat.inode;
}

static void a_restored_state_shares_its_tables(void **state)
{
    (void)state;
    static const char *const names[] = { "000007.sst", "000008.blob", NULL };
    struct env_sim *sim = env_sim_create(1, DISK_BYTES);
    struct env *env = env_sim_env(sim);
    struct files_kv files = { { &files_vt }, env, names, 1 };
    struct error e = ERROR_INIT;
    assert_int_equal(env->vt->mkdir(env, SOURCE, NULL), ERRC_OK);
    assert_int_equal(checkpoint_make(env, &files.kv, SOURCE, (struct checkpoint_info){ 5, 1 }, &e), ERRC_OK);
    assert_int_equal(checkpoint_restore(env, SOURCE, 5, SOURCE "/store", &e), ERRC_OK);
    const char *made = SOURCE "/checkpoint-0000000000000005";
    assert_int_equal(inode_of(env, SOURCE "/store", names[0]), inode_of(env, made, names[0]));
    assert_int_equal(inode_of(env, SOURCE "/store", names[1]), inode_of(env, made, names[1]));
    assert_int_not_equal(inode_of(env, SOURCE "/store", "CURRENT"), inode_of(env, made, "CURRENT"));
    env_sim_destroy(sim);
}

/* The n-th change of the disk fails, for every n; then the power. A second attempt believes nothing that only reads back. */
static void a_second_attempt_is_durable(void **state)
{
    (void)state;
    static const char *const names[] = { "000007.sst", NULL };
    bool failed = true;
    for (long n = 1; failed; n++) {
        struct env_sim *sim = env_sim_create((uint64_t)n, DISK_BYTES);
        struct files_kv files = { { &files_vt }, env_sim_env(sim), names, 1 };
        struct checkpoint_info info = { 5, 1 };
        struct dir_fault fault;
        struct error e = ERROR_INIT;
        dir_fault_init(&fault, files.env);
        fault.sync_failed = env_sim_sync_failed;
        assert_int_equal(files.env->vt->mkdir(files.env, SOURCE, NULL), ERRC_OK);
        assert_int_equal(files.env->vt->fsync_dir(files.env, "/", NULL), ERRC_OK);
        atomic_store(&fault.fail_change, n);
        failed = checkpoint_make(&fault.env, &files.kv, SOURCE, info, &e) != ERRC_OK;
        atomic_store(&fault.fail_change, 0);
        error_clear(&e);
        assert_int_equal(checkpoint_make(&fault.env, &files.kv, SOURCE, info, &e), ERRC_OK);
        struct env_sim *left = env_sim_crash_clone(sim, (uint64_t)n);
        assert_int_equal(checkpoint_restore(env_sim_env(left), SOURCE, 5, SOURCE "/store", &e), ERRC_OK);
        env_sim_destroy(left);
        env_sim_destroy(sim);
        assert_true(n < 100);
    }
}

/* Another voter, whose checkpoint 9 lies in SOURCE. */
struct teller {
    struct rpc_channel channel;
    struct env *env;
    char *asked; /* names of files */
    const char *refused; /* a file whose pieces time out; NULL: none */
    atomic_bool done;
    enum errc rc;
};

static void piece_tell(struct teller *teller, const struct snapshot_request *request, struct enc *reply)
{
    struct env_file *file = NULL;
    struct env *env = teller->env;
    size_t len = 0;
    char *name = mem_strndup((const char *)request->name.data, request->name.len);
    char *path = mem_format(SOURCE "/checkpoint-0000000000000009/%s", name);
    char *longer = mem_format("%s%s ", teller->asked, name);
    mem_free(teller->asked);
    teller->asked = longer;
    assert_int_equal(env->vt->open(env, path, ENV_OPEN_READ, &file, NULL), ERRC_OK);
    assert_int_equal(env->vt->pread(env, file, enc_reserve(reply, request->length), request->length, request->offset, &len, NULL),
                     ERRC_OK);
    reply->len = len;
    env->vt->close(env, file);
    mem_free(path);
    mem_free(name);
}

static void on_call(struct rpc_channel *channel, struct rpc_call *call)
{
    struct teller *teller = container_of(channel, struct teller, channel);
    struct snapshot_request request;
    assert_int_equal(snapshot_request_decode(call->head, &request), ERRC_OK);
    if (teller->refused != NULL && slice_equal_str(request.name, teller->refused)) {
        rpc_call_finish(call, ERRC_TIMEOUT);
        return;
    }
    if (request.kind == SNAPSHOT_DESCRIBE) {
        const struct snapshot_description description = { .index = 9, .entry = { .term = 1 } };
        snapshot_description_encode(&call->reply, &description);
    } else {
        piece_tell(teller, &request, &call->reply);
    }
    rpc_call_finish(call, ERRC_OK);
}

static const struct rpc_channel_vt teller_vt = { on_call };

static void on_fetched(void *data, enum errc rc, const struct snapshot_description *description, const struct error *e)
{
    struct teller *teller = data;
    (void)description;
    (void)e;
    teller->rc = rc;
    atomic_store(&teller->done, true);
}

static const char *const tables_before[] = { "000007.sst", "000008.blob", NULL };
static const char *const tables_now[] = { "000007.sst", "000008.blob", "000009.sst", NULL };

/* TARGET has checkpoint 5; the other voter has 9, with one table more. */
static struct env_sim *two_checkpoints(struct teller *teller)
{
    struct env_sim *sim = env_sim_create(1, DISK_BYTES);
    struct env *env = env_sim_env(sim);
    struct files_kv files = { { &files_vt }, env, tables_before, 1 };
    struct error e = ERROR_INIT;
    assert_int_equal(env->vt->mkdir(env, SOURCE, NULL), ERRC_OK);
    assert_int_equal(env->vt->mkdir(env, TARGET, NULL), ERRC_OK);
    assert_int_equal(checkpoint_make(env, &files.kv, SOURCE, (struct checkpoint_info){ 5, 1 }, &e), ERRC_OK);
    assert_int_equal(checkpoint_copy(env, SOURCE, TARGET, 5, true, &e), ERRC_OK);
    files.names = tables_now;
    files.age = 2;
    assert_int_equal(checkpoint_make(env, &files.kv, SOURCE, (struct checkpoint_info){ 9, 1 }, &e), ERRC_OK);
    *teller = (struct teller){ .channel = { &teller_vt }, .env = env, .asked = mem_strdup("") };
    return sim;
}

static void fetch(struct env_sim *sim, struct teller *teller)
{
    struct executor *executor = teller->env->vt->executor_create(teller->env, "fetch", 1);
    const struct checkpoint_fetch_config config = { .env = teller->env, .executor = executor, .channel = &teller->channel,
                                                    .metadata_dir = TARGET, .done = on_fetched, .data = teller };
    checkpoint_fetch_start(&config);
    env_sim_run_until(sim, &teller->done);
    executor_destroy(executor);
}

/* The checkpoint that was fetched before came too late, and a newer one is wanted. A link that was left behind by an attempt at yet
 * another one is not written to. */
static void only_what_is_new_is_fetched(void **state)
{
    (void)state;
    struct teller teller;
    struct error e = ERROR_INIT;
    struct env_sim *sim = two_checkpoints(&teller);
    struct env *env = teller.env;
    assert_int_equal(env->vt->mkdir(env, TARGET "/fetching", NULL), ERRC_OK);
    assert_int_equal(env->vt->link(env, OLDER "/CURRENT", TARGET "/fetching/000009.sst", &e), ERRC_OK);
    fetch(sim, &teller);
    assert_int_equal(teller.rc, ERRC_OK);
    assert_null(strstr(teller.asked, "000007.sst"));
    assert_null(strstr(teller.asked, "000008.blob"));
    assert_non_null(strstr(teller.asked, "000009.sst"));
    assert_int_equal(inode_of(env, NEWER, "000007.sst"), inode_of(env, OLDER, "000007.sst"));
    assert_int_equal(checkpoint_restore(env, TARGET, 9, TARGET "/store", &e), ERRC_OK);
    assert_int_equal(checkpoint_restore(env, TARGET, 5, TARGET "/store", &e), ERRC_OK);
    mem_free(teller.asked);
    env_sim_destroy(sim);
}

/* What came before the sync failed reads back whole, and is not on the disk. */
static void a_file_whose_sync_failed_comes_again(void **state)
{
    (void)state;
    struct teller teller;
    struct dir_fault fault;
    struct error e = ERROR_INIT;
    struct env_sim *sim = two_checkpoints(&teller);
    struct env *env = teller.env;
    assert_int_equal(env->vt->fsync_dir(env, "/", &e), ERRC_OK);
    dir_fault_init(&fault, env);
    fault.sync_failed = env_sim_sync_failed;
    teller.env = &fault.env;
    dir_fault_set(&fault, TARGET "/fetching", DIR_FAULT_SYNC, ERRC_IO);
    fetch(sim, &teller);
    assert_int_equal(teller.rc, ERRC_IO);
    dir_fault_set(&fault, TARGET "/fetching", DIR_FAULT_NONE, ERRC_IO);
    atomic_store(&teller.done, false);
    fetch(sim, &teller);
    assert_int_equal(teller.rc, ERRC_OK);
    struct env_sim *left = env_sim_crash_clone(sim, 1);
    assert_int_equal(checkpoint_restore(env_sim_env(left), TARGET, 9, TARGET "/store", &e), ERRC_OK);
    mem_free(teller.asked);
    env_sim_destroy(left);
    env_sim_destroy(sim);
}

static uint64_t rotten_inode;
static const struct env_vt *sound_vt;

/* A bad sector: the file can't be read, whatever its name. */
static enum errc rotten_open(struct env *env, const char *path, unsigned flags, struct env_file **ret_file, struct error *e)
{
    struct env_stat stat;
    bool rotten = sound_vt->stat_path(env, path, &stat, NULL) == ERRC_OK && stat.inode == rotten_inode;
    return rotten ? error_set(e, ERRC_IO, "'%s' can't be read", path) : sound_vt->open(env, path, flags, ret_file, e);
}

static void a_damaged_older_file_is_fetched(void **state)
{
    (void)state;
    struct teller teller;
    struct error e = ERROR_INIT;
    struct env_sim *sim = two_checkpoints(&teller);
    struct env *env = teller.env;
    file_write(env, OLDER, "000007.sst", "000001.sst"); /* of the same size */
    struct env_vt vt = *env->vt;
    sound_vt = env->vt;
    rotten_inode = inode_of(env, OLDER, "000008.blob");
    vt.open = rotten_open;
    env->vt = &vt;
    fetch(sim, &teller);
    assert_int_equal(teller.rc, ERRC_OK);
    assert_int_equal(env->vt->mkdir(env, "/third", NULL), ERRC_OK);
    assert_int_equal(checkpoint_copy(env, TARGET, "/third", 9, true, &e), ERRC_OK); /* reads and checks all of it */
    env->vt = sound_vt;
    mem_free(teller.asked);
    env_sim_destroy(sim);
}

static unsigned staged_reads;

static enum errc counting_open(struct env *env, const char *path, unsigned flags, struct env_file **ret_file, struct error *e)
{
    const enum errc rc = sound_vt->open(env, path, flags, ret_file, e);
    staged_reads += rc == ERRC_OK && flags == ENV_OPEN_READ && strstr(path, CHECKPOINT_STAGE_NAME) != NULL;
    return rc;
}

static void a_fetched_file_is_neither_read_nor_fetched_again(void **state)
{
    (void)state;
    struct teller teller;
    struct env_sim *sim = two_checkpoints(&teller);
    struct env_vt vt = *teller.env->vt;
    assert_int_equal(checkpoint_prune(teller.env, TARGET, 0, NULL), ERRC_OK);
    sound_vt = teller.env->vt;
    vt.open = counting_open;
    teller.env->vt = &vt;
    teller.refused = "000009.sst";
    fetch(sim, &teller);
    assert_int_equal(teller.rc, ERRC_TIMEOUT);
    assert_non_null(strstr(teller.asked, "CURRENT")); /* the last file was requested before the third was answered */
    teller.refused = NULL;
    teller.asked[0] = '\0';
    atomic_store(&teller.done, false);
    fetch(sim, &teller);
    assert_int_equal(teller.rc, ERRC_OK);
    assert_string_equal(teller.asked, MANIFEST_NAME " 000009.sst CURRENT ");
    assert_int_equal(staged_reads, 0);
    teller.env->vt = sound_vt;
    mem_free(teller.asked);
    env_sim_destroy(sim);
}

/* CURRENT is copied first, and differs in every checkpoint although its name and size stay. */
static void a_copy_in_rounds_ends_while_checkpoints_change(void **state)
{
    (void)state;
    static const char *const names[] = { "a.sst", "b.sst", "c.sst", NULL };
    struct env_sim *sim = env_sim_create(1, DISK_BYTES);
    struct env *env = env_sim_env(sim);
    struct files_kv files = { { &files_vt }, env, names, 0 };
    struct checkpoint_round round = { .step_bytes = 1, .missing_bytes = UINT64_MAX };
    assert_int_equal(env->vt->mkdir(env, SOURCE, NULL), ERRC_OK);
    assert_int_equal(env->vt->mkdir(env, TARGET, NULL), ERRC_OK);
    while (round.missing_bytes > 0 && ++files.age < 9) {
        assert_int_equal(checkpoint_make(env, &files.kv, SOURCE, (struct checkpoint_info){ files.age, 1 }, NULL), ERRC_OK);
        assert_int_equal(checkpoint_stage_copy(env, SOURCE, TARGET, files.age, &round, NULL), ERRC_OK);
    }
    assert_int_equal(files.age, 4);
    assert_int_equal(checkpoint_restore(env, TARGET, files.age, TARGET "/store", NULL), ERRC_OK);
    env_sim_destroy(sim);
}

/* Earlier releases list files in the order of the directory. */
static void a_large_unsorted_manifest_is_searched(void **state)
{
    (void)state;
    struct env_sim *sim = env_sim_create(1, DISK_BYTES);
    struct manifest written = { .info = { 5, 1 }, .count = 65536 }, read;
    written.files = mem_zalloc(written.count * sizeof(*written.files));
    for (size_t i = 0; i < written.count; i++) {
        (void)snprintf(written.files[i].name, FILE_NAME_BYTES, "%06zu.sst", i * 7919 % written.count);
        written.files[i].size = i;
    }
    assert_int_equal(env_sim_env(sim)->vt->mkdir(env_sim_env(sim), SOURCE, NULL), ERRC_OK);
    assert_int_equal(manifest_write(env_sim_env(sim), SOURCE, &written, NULL), ERRC_OK);
    assert_int_equal(manifest_read(env_sim_env(sim), SOURCE, 5, &read, NULL), ERRC_OK);
    for (size_t i = 0; i < written.count; i++) {
        assert_int_equal(manifest_find(&read, written.files[i].name)->size, i);
    }
    manifest_free(&read);
    manifest_free(&written);
    env_sim_destroy(sim);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_restored_state_shares_its_tables),
        cmocka_unit_test(a_second_attempt_is_durable),
        cmocka_unit_test(only_what_is_new_is_fetched),
        cmocka_unit_test(a_file_whose_sync_failed_comes_again),
        cmocka_unit_test(a_damaged_older_file_is_fetched),
        cmocka_unit_test(a_fetched_file_is_neither_read_nor_fetched_again),
        cmocka_unit_test(a_copy_in_rounds_ends_while_checkpoints_change),
        cmocka_unit_test(a_large_unsorted_manifest_is_searched),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
