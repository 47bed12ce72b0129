/*
 * Goal: the variables and the recorded seeds choose the seeds, bad settings are errors, and every failure prints a command that replays it.
 *
 * Method: with PROBE_FAULT set, this program is a small simulation that fails at one seed. The tests run it and read its output.
 */
#include "tests/sim/lib/seed_loop.h"

#include "common/base/assert.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#define FAILING_SEED  UINT64_C(5000000002)
#define FAILING_RANGE "CAIRN_FIRST_SEED=5000000000 VOTER_SEEDS=4"
#define OUTPUT_BYTES  16384
#define COMMAND_BYTES 4096

static const char *program;
static char output[OUTPUT_BYTES];

/* ---- the probe ---- */

static bool is_fault(const char *name)
{
    const char *fault = getenv("PROBE_FAULT");
    return fault != NULL && strcmp(fault, name) == 0;
}

static void fault_strike(void)
{
    assert_false(is_fault("cmocka"));
    ASSERT(!is_fault("assert"));
    if (is_fault("crash") || is_fault("kill")) {
        (void)raise(is_fault("crash") ? SIGSEGV : SIGKILL);
    }
    if (is_fault("sanitizer")) {
        _exit(1); /* This is how a sanitizer ends the program after its report. */
    }
}

static void probe(void **state)
{
    (void)state;
    struct seed_loop loop = seed_loop_begin(SIMULATION_VOTER, 7, 2);
    while (seed_loop_next(&loop)) {
        print_message("<%" PRIu64 ">", loop.seed);
        if (loop.seed == FAILING_SEED) {
            fault_strike();
        }
    }
    assert_false(is_fault("afterwards"));
}

static int probe_main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(probe) };
    (void)setrlimit(RLIMIT_CORE, &(struct rlimit){ 0, 0 });
    cmocka_set_test_filter(seed_loop_setup());
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Returns the wait status, and leaves what the command printed in `output`. */
static int shell_run(const char *command)
{
    FILE *file = tmpfile();
    assert_non_null(file);
    const pid_t pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        (void)dup2(fileno(file), STDOUT_FILENO);
        (void)dup2(fileno(file), STDERR_FILENO);
        execl("/bin/sh", "sh", "-c", command, (char *)NULL);
        _exit(127);
    }
    int status = 0;
    assert_int_equal(TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)), pid);
    assert_int_equal(fseek(file, 0, SEEK_SET), 0);
    output[fread(output, 1, sizeof(output) - 1, file)] = '\0';
    (void)fclose(file);
    return status;
}

static int probe_run(const char *fault, const char *variables)
{
    char command[COMMAND_BYTES];
    (void)snprintf(command, sizeof(command), "PROBE_FAULT=%s %s '%s'", fault, variables, program);
    return shell_run(command);
}

/* Returns what follows the part. */
static const char *after(const char *printed, const char *part)
{
    const char *found = strstr(printed, part);
    if (found == NULL) {
        print_error("%s\n", printed);
        fail_msg("'%s' is missing", part);
        return "";
    }
    return found + strlen(part);
}

/* ---- tests ---- */

static int variables_clear(void **state)
{
    (void)state;
    for (unsigned i = 0; i < SIMULATION_COUNT; i++) {
        (void)unsetenv(simulation_rows[i].replay_variable);
        (void)unsetenv(simulation_rows[i].count_variable);
    }
    return unsetenv("CAIRN_FIRST_SEED") | unsetenv("CAIRN_SIMULATION");
}

static void the_range_and_the_recorded_seeds_run(void **state)
{
    (void)state;
    assert_int_equal(probe_run("none", ""), 0);
    (void)after(output, "probe\n<7><8><900203>");
    assert_int_equal(probe_run("none", "CAIRN_FIRST_SEED=0 VOTER_SEEDS=3"), 0);
    (void)after(output, "probe\n<0><1><2><900203>");
    assert_int_equal(probe_run("none", "CAIRN_FIRST_SEED=9223372036854775807"), 0);
    (void)after(output, "probe\n<9223372036854775807><0><900203>");
    assert_int_equal(probe_run("none", "CAIRN_FIRST_SEED=50 VOTER_SEED=0"), 0);
    (void)after(output, "probe\n<0>VOTER ran 1 seeds");
    assert_null(strstr(output, "replay"));
}

static void bad_values_are_errors_that_name_the_variable(void **state)
{
    (void)state;
    static const char *const names[] = { "CAIRN_FIRST_SEED", "VOTER_SEEDS", "VOTER_SEED", "CAIRN_SIMULATION" };
    static const char *const values[] = { "", "-1", "+1", " 1", "1 ", "1x", "0x10", "1.5", "9223372036854775808", "18446744073709551617" };
    for (size_t n = 0; n < sizeof(names) / sizeof(names[0]); n++) {
        for (size_t v = 0; v < sizeof(values) / sizeof(values[0]); v++) {
            char text[64];
            (void)snprintf(text, sizeof(text), "%s='%s'", names[n], values[v]);
            assert_int_equal(probe_run("none", text), W_EXITCODE(2, 0));
            (void)snprintf(text, sizeof(text), "%s: '%s' is not", names[n], values[v]);
            (void)after(output, text);
        }
    }
    assert_int_equal(probe_run("none", "VOTER_SEEDS=0"), W_EXITCODE(2, 0));
    assert_int_equal(probe_run("none", "CAIRN_SIMULATION=VOTER"), W_EXITCODE(2, 0)); /* It belongs to another program. */
}

static enum errc recorded_parse(char *text, struct seed_settings *settings, struct error *e)
{
    FILE *file = fmemopen(text, strlen(text), "r");
    assert_non_null(file);
    const enum errc rc = seed_settings_add_recorded(settings, SIMULATION_NODE, file, e);
    (void)fclose(file);
    return rc;
}

static void a_simulation_takes_its_own_recorded_seeds(void **state)
{
    (void)state;
    char text[] = "# a comment\n\nNODE 5 a lost shard\nTIER 6 a leak\nNODE 9000000000 no final newline";
    struct seed_settings settings = { .recorded_count = 0 };
    struct error e = ERROR_INIT;
    assert_int_equal(recorded_parse(text, &settings, &e), ERRC_OK);
    assert_int_equal(settings.recorded_count, 2);
    assert_int_equal(settings.recorded[0], 5);
    assert_int_equal(settings.recorded[1], 9000000000);
    settings.recorded_count = RECORDED_SEEDS_MAX;
    assert_int_equal(recorded_parse(text, &settings, &e), ERRC_LIMIT);
}

static void a_bad_recorded_line_is_an_error_for_every_simulation(void **state)
{
    (void)state;
    static const char *const lines[] = { "TIER",        "TIER 5",      "TIER 5 ",   "TIER  5 why", "TIER -5 why",
                                         "TIER 5x why", "TIERS 5 why", "5 why not", " TIER 5 why", "TIER 18446744073709551616 why" };
    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        char text[80];
        struct seed_settings settings = { .recorded_count = 0 };
        struct error e = ERROR_INIT;
        (void)snprintf(text, sizeof(text), "NODE 1 why\n%s\nNODE 2 why\n", lines[i]);
        assert_int_equal(recorded_parse(text, &settings, &e), ERRC_INVALID);
        (void)after(e.text, "recorded_seeds.txt:2: ");
    }
}

static uint64_t seeds_run_for_goal(uint64_t goal_seed)
{
    struct seed_loop loop = seed_loop_begin(SIMULATION_NODE, 100, 2);
    loop.settings.recorded_count = 0;
    bool is_met = false;
    while (seed_loop_next_until(&loop, is_met)) {
        is_met = is_met || loop.seed == goal_seed;
    }
    return loop.run_count;
}

static void only_a_chosen_range_grows_to_meet_its_goal(void **state)
{
    (void)state;
    assert_int_equal(seeds_run_for_goal(104), 2);
    assert_int_equal(setenv("CAIRN_FIRST_SEED", "100", 1), 0);
    assert_int_equal(seeds_run_for_goal(100), 2);
    assert_int_equal(seeds_run_for_goal(104), 5);
    assert_int_equal(seeds_run_for_goal(99), 2 + SEED_LOOP_EXTRA_MAX);
}

static void every_kind_of_failure_prints_a_command_that_replays_it(void **state)
{
    (void)state;
    static const char *const faults[] = { "cmocka", "assert", "crash", "kill", "sanitizer" };
    for (size_t i = 0; i < sizeof(faults) / sizeof(faults[0]); i++) {
        char command[COMMAND_BYTES];
        assert_int_not_equal(probe_run(faults[i], FAILING_RANGE), 0);
        (void)after(output, "\"VOTER 5000000002 <what it found>\" to tests/sim/recorded_seeds.txt");
        const char *replay = after(output, "replay: ");
        (void)snprintf(command, sizeof(command), "PROBE_FAULT=%s %.*s", faults[i], (int)strcspn(replay, "\n"), replay);
        assert_int_not_equal(shell_run(command), 0);
        (void)after(output, "probe\n<5000000002>");
    }
}

static void a_failure_after_the_loop_blames_no_seed(void **state)
{
    (void)state;
    assert_int_not_equal(probe_run("afterwards", FAILING_RANGE), 0);
    assert_null(strstr(output, "replay: "));
    (void)after(output, "repeat: CAIRN_SIMULATION=VOTER " FAILING_RANGE " ");
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(the_range_and_the_recorded_seeds_run, variables_clear),
        cmocka_unit_test_setup(bad_values_are_errors_that_name_the_variable, variables_clear),
        cmocka_unit_test(a_simulation_takes_its_own_recorded_seeds),
        cmocka_unit_test(a_bad_recorded_line_is_an_error_for_every_simulation),
        cmocka_unit_test_setup(only_a_chosen_range_grows_to_meet_its_goal, variables_clear),
        cmocka_unit_test_setup(every_kind_of_failure_prints_a_command_that_replays_it, variables_clear),
        cmocka_unit_test_setup(a_failure_after_the_loop_blames_no_seed, variables_clear),
    };
    (void)argc;
    program = argv[0];
    return getenv("PROBE_FAULT") != NULL ? probe_main() : cmocka_run_group_tests(tests, NULL, NULL);
}
