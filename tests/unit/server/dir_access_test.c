/* Work on a machine's directories, with real threads and files. A semaphore stands for a disk that hangs. */
#include "common/base/mem.h"
#include "server/datadir/unfinished_format.h"
#include "server/supervisor/dir_access.h"
#include "server/supervisor/disk_call.h"

#include <errno.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

struct scene {
    char folder[PATH_MAX];
    char *path, *moved;
    struct supervisor supervisor;
};

static sem_t may_return, has_returned;

static int scene_create(void **state)
{
    struct scene *scene = *state = mem_zalloc(sizeof(*scene));
    (void)snprintf(scene->folder, sizeof(scene->folder), "%s/cairn-dir-XXXXXX", getenv("TMPDIR") != NULL ? getenv("TMPDIR") : "/tmp");
    assert_non_null(mkdtemp(scene->folder));
    scene->supervisor.facts.dirs[0].path = scene->path = mem_format("%s/disk", scene->folder);
    scene->moved = mem_format("%s/moved", scene->folder);
    scene->supervisor.facts.dir_count = scene->supervisor.facts.disk_count = 1;
    assert_int_equal(mkdir(scene->path, 0700), 0);
    dir_access_settle(&scene->supervisor);
    assert_int_equal(scene->supervisor.facts.dirs[0].kind, DATA_DIR_EMPTY);
    return 0;
}

static int scene_destroy(void **state)
{
    struct scene *scene = *state;
    const enum errc rc = folder_tree_remove(scene->folder, NULL);
    mem_free(scene->path);
    mem_free(scene->moved);
    mem_free(scene);
    return rc == ERRC_OK ? 0 : -1;
}

static bool disk_exchange(const struct scene *scene)
{
    return rename(scene->path, scene->moved) == 0 && mkdir(scene->path, 0700) == 0;
}

/* `data` points to a scene whose disk is exchanged first, or to NULL. */
static enum errc voter_folder_make(const struct dir_facts *dir, const char *path, void *data, struct error *e)
{
    const struct scene *scene = *(const struct scene **)data;
    char *folder = mem_format("%s/" VOTER_FOLDER_NAME, path);
    (void)dir;
    const enum errc rc =
        scene == NULL || disk_exchange(scene) ? env_real()->vt->mkdir(env_real(), folder, e) : error_set_sys(e, errno, "mv");
    mem_free(folder);
    return rc;
}

static enum errc work_run(struct scene *scene, const struct scene *exchanged, struct error *e)
{
    struct supervisor *supervisor = &scene->supervisor;
    return dir_access_run(supervisor, &supervisor->facts.dirs[0], voter_folder_make, &exchanged, sizeof(void *), e);
}

static void work_updates_the_facts_and_its_errors_name_the_directory(void **state)
{
    struct scene *scene = *state;
    struct error e = ERROR_INIT;
    assert_int_equal(work_run(scene, NULL, &e), ERRC_OK);
    assert_int_equal(scene->supervisor.facts.dirs[0].voter.state, COPY_UNFINISHED);
    assert_int_equal(work_run(scene, NULL, &e), ERRC_EXISTS);
    assert_non_null(strstr(e.text, "/disk/voter"));
}

static void nothing_is_done_to_a_disk_that_came_after_the_decision(void **state)
{
    struct scene *scene = *state;
    assert_true(disk_exchange(scene));
    assert_int_equal(work_run(scene, NULL, NULL), ERRC_CONFLICT);
    assert_int_equal(rmdir(scene->path), 0);
    assert_int_equal(rmdir(scene->moved), 0);
}

static void work_stays_on_the_disk_that_it_began_on(void **state)
{
    struct scene *scene = *state;
    assert_int_equal(work_run(scene, scene, NULL), ERRC_OK);
    assert_int_equal(rmdir(scene->path), 0);
    assert_int_not_equal(rmdir(scene->moved), 0);
}

static void hang_and_count(void *data)
{
    (void)TEMP_FAILURE_RETRY(sem_wait(&may_return));
    ++*(int *)data;
    (void)sem_post(&has_returned);
}

static void a_call_that_hangs_can_be_awaited_again_or_abandoned(void **state)
{
    (void)state;
    const int given = 1;
    assert_true(sem_init(&may_return, 0, 0) == 0 && sem_init(&has_returned, 0, 0) == 0);
    struct disk_call *awaited = disk_call_start(hang_and_count, &given, sizeof(given));
    disk_call_release(disk_call_start(hang_and_count, &given, sizeof(given)));
    assert_null(disk_call_wait(awaited, 1000));
    assert_true(sem_post(&may_return) == 0 && sem_post(&may_return) == 0);
    const int *result = disk_call_wait(awaited, 600 * NS_PER_SECOND);
    assert_true(result != NULL && *result == 2);
    disk_call_release(awaited);
    assert_true(TEMP_FAILURE_RETRY(sem_wait(&has_returned)) == 0 && TEMP_FAILURE_RETRY(sem_wait(&has_returned)) == 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_call_that_hangs_can_be_awaited_again_or_abandoned),
        cmocka_unit_test_setup_teardown(work_updates_the_facts_and_its_errors_name_the_directory, scene_create, scene_destroy),
        cmocka_unit_test_setup_teardown(nothing_is_done_to_a_disk_that_came_after_the_decision, scene_create, scene_destroy),
        cmocka_unit_test_setup_teardown(work_stays_on_the_disk_that_it_began_on, scene_create, scene_destroy),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
