/* A leader's view and a peer's hello are taken whole or not at all. The samples are in the corpus of the fuzz target. */
#include "server/cluster/cluster_view.h"
#include "server/supervisor/decisions/peer_hello.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

typedef bool answer_check(json_t *answer);

static json_t *sample_load(const char *path)
{
    json_t *sample = json_load_file(path, 0, NULL);
    assert_non_null(sample);
    return sample;
}

static bool view_is_taken(json_t *answer)
{
    struct error e = ERROR_INIT;
    struct cluster_view *view = cluster_view_parse(answer, &e);
    assert_int_equal(e.code, view != NULL ? ERRC_OK : ERRC_FORMAT);
    cluster_view_destroy(view);
    return e.code == ERRC_OK;
}

static bool hello_is_taken(json_t *answer)
{
    struct peer_hello hello;
    return peer_hello_parse(answer, &hello, NULL) == ERRC_OK;
}

/* Takes out each member of `part` and of all that it holds, and gives it a wrong type. Returns how many there were. */
static unsigned members_spoil(json_t *answer, json_t *part, answer_check *is_taken)
{
    unsigned count = 0;
    for (size_t i = 0; i < json_array_size(part); i++) {
        count += members_spoil(answer, json_array_get(part, i), is_taken);
    }
    json_auto_t *members = json_copy(part);
    for (void *at = json_object_iter(members); at != NULL; at = json_object_iter_next(members, at)) {
        const char *name = json_object_iter_key(at);
        (void)json_object_del(part, name);
        const bool is_optional = is_taken(answer);
        (void)json_object_set_new(part, name, json_null());
        if (is_optional || is_taken(answer)) {
            fail_msg("it is taken without '%s'", name);
        }
        (void)json_object_set(part, name, json_object_iter_value(at));
        count += 1 + members_spoil(answer, json_object_iter_value(at), is_taken);
    }
    return count;
}

static void a_view_that_lacks_any_member_is_refused(void **state)
{
    (void)state;
    json_auto_t *answer = sample_load("fuzz/corpus/machine_input/view");
    assert_int_equal(members_spoil(answer, answer, view_is_taken), 42);
    assert_true(view_is_taken(answer));
    assert_false(view_is_taken(NULL));
}

static void a_hello_that_lacks_any_member_is_refused(void **state)
{
    (void)state;
    json_auto_t *answer = sample_load("fuzz/corpus/machine_input/hello");
    assert_int_equal(members_spoil(answer, answer, hello_is_taken), 10);
    assert_true(hello_is_taken(answer));
    (void)json_object_set_new(answer, "stage", json_string("witness"));
    assert_false(hello_is_taken(answer));
}

static void an_unknown_value_is_refused_and_an_unknown_member_ignored(void **state)
{
    (void)state;
    static const char *const names[] = { "role", "state", "intent", "id", "new_member" };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        json_auto_t *answer = sample_load("fuzz/corpus/machine_input/view");
        json_t *storage = json_array_get(json_object_get(json_array_get(json_object_get(answer, "machines"), 0), "processes"), 1);
        (void)json_object_set_new(storage, names[i], json_string("new"));
        assert_int_equal(view_is_taken(answer), strcmp(names[i], "new_member") == 0);
    }
}

static void a_view_says_what_its_answer_says(void **state)
{
    (void)state;
    json_t *answer = sample_load("fuzz/corpus/machine_input/view");
    struct cluster_view *view = cluster_view_parse(answer, &(struct error)ERROR_INIT);
    json_decref(answer);
    const struct view_machine *machine = view_machine_named(view, "a");
    const struct view_process *voter = view_machine_process(machine, ROLE_METADATA);
    const struct view_process *storage = view_process_with_id(view, machine->disks[0].node);
    assert_true(voter->votes && voter->leads && voter->is_running && !view_machine_runs(machine, ROLE_GATEWAY));
    assert_string_equal(voter->address, "a:19001");
    assert_true(storage->intent == INTENT_REMOVE && storage->shard_count == 5 && !view_storage_is_empty(view, storage));
    assert_false(view_storage_is_empty(view, voter));
    assert_int_equal(view_staying_count(view), 0);
    assert_true(view_id_is_removed(view, (struct node_id){ { [ID_BYTES - 1] = 9 } }));
    assert_true(view->epoch == 1 && view->scheme.k == 4 && view->scheme.m == 2);
    cluster_view_destroy(view);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_view_that_lacks_any_member_is_refused),
        cmocka_unit_test(a_hello_that_lacks_any_member_is_refused),
        cmocka_unit_test(an_unknown_value_is_refused_and_an_unknown_member_ignored),
        cmocka_unit_test(a_view_says_what_its_answer_says),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
