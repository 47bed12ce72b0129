/*
 * Goal: the command table is well formed, and the parser returns what was typed, in any order and spelling.
 * Method: examples; seeded random valid lines for every row of the table; and seeded random sequences of its words.
 */
#include "tools/cli/command/command_call.h"

#include "common/base/codec.h"
#include "common/base/mem.h"
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define WORDS_MAX 128

/* Parses words with spaces between. Returns the error, or "NAME: ARGUMENT... OPTION=VALUE...", allocated. */
static char *outcome_of(const char *line)
{
    char *text = mem_strdup(line), *words[WORDS_MAX], *rest = NULL;
    int count = 0;
    for (char *word = strtok_r(text, " ", &rest); word != NULL; word = strtok_r(NULL, " ", &rest)) {
        words[count++] = word;
    }
    struct command_call call;
    struct error e = ERROR_INIT;
    struct enc out = ENC_INIT;
    const bool is_valid = command_call_parse(&call, count, words, &e) == ERRC_OK;
    enc_format(&out, is_valid ? "%s:" : "%s", is_valid ? call.command->name : e.text);
    for (unsigned i = 0; is_valid && i < call.argument_count; i++) {
        enc_format(&out, " %s", call.arguments[i]);
    }
    for (unsigned i = 0; is_valid && i < call.given_count; i++) {
        enc_format(&out, " %s=%s", call.given[i].option->name, command_value(&call, call.given[i].option->name));
    }
    enc_u8(&out, 0);
    command_call_done(&call);
    mem_free(text);
    return (char *)out.data;
}

static void outcome_check(const char *line, const char *expected)
{
    char *outcome = outcome_of(line);
    if (strcmp(outcome, expected) != 0) {
        fail_msg("'%s' gives \"%s\", not \"%s\"", line, outcome, expected);
    }
    mem_free(outcome);
}

static void examples(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        { "--profile user user add list", "user create: list --profile=user" },
        { "kms key info k", "kms key show: k" },
        { "target rm t", "target remove: t" },
        { "group remove g u", "group remove: g u" },
        { "group remove g", "an argument is missing: expected GROUP USER" },
        { "group delete g u", "unexpected argument 'u'" },
        { "group rm g", "'rm' is ambiguous. Did you mean 'cairn group delete' or 'cairn group remove'?" },
        { "stauts --wait 1m", "unknown command 'stauts'. Did you mean 'cairn status'?" },
        { "mb s3://photos", "unknown command 'mb'. Did you mean 'cairn bucket create'?" },
        { "kms key rotat", "unknown command 'rotat'. Did you mean 'cairn kms key rotate'?" },
        { "xyzzy", "unknown command 'xyzzy'" },
        { "status --wiat=1m", "unknown option '--wiat'. Did you mean '--wait'?" },
        { "status secret=abc", "unexpected argument 'secret'" },
        { "status --wait", "--wait needs a value: DURATION" },
        { "user delete u --force=no", "--force takes no value" },
        { "changes b", "the option --reader NAME is required" },
        { "rate remove user u", "'user' is not one of account|key" },
        { "--admin a:1 server d", "options must come after 'cairn server'" },
        { "metadata --data list", "metadata:" },
        { "explain s3://b/ -- --json", "explain: b --json" },
        { "explain b s3://key/", "explain: b s3://key/" },
        { "journal list s3://", "journal list: s3://" },
        { "quota show bucket s3://b", "quota show: bucket b" },
        { "quota show user s3://b", "quota show: user s3://b" },
        { "batch delete keys.csv", "batch delete: keys.csv" },
        { "batch rename b/old/ b/new/", "batch rename: s3://b/old/ s3://b/new/" },
        { "metadata backup --to ./b", "metadata backup: --to=./b" },
        { "token create --role r --expires 2h", "token create: --role=r --expires=120" },
        { "lifecycle preview b --days 36h", "--days: 36h is not a whole number of days" },
        { "cp -rq a b", "cp: a b --recursive= --quiet=" },
        { "cp -- -rq b", "cp: -rq b" },
        { "cp -rx a b", "unknown option '-rx'" },
        { "cp -rq=1 a b", "unknown option '-rq'" },
        { "cp -quiet a b", "unknown option '-quiet'. Did you mean '--quiet'?" },
        { "cp a b --content-type -rq", "cp: a b --content-type=-rq" },
        { "bucket -yy delete b", "bucket delete: b --yes= --yes=" },
        { "login --duration 1h", "login: --duration=3600" },
        /* What earlier releases accepted, and what they refused. */
        { "token create --role r --expires 5", "token create: --role=r --expires=5" },
        { "metadata backup --from s3://b", "metadata backup: --to=s3://b" },
        { "repair status --dry-run", "repair status: --dry-run=" },
        { "repair pause --dry-run", "unknown option '--dry-run'" },
        { "status --wait 1m --wait 2m", "status: --wait=2m --wait=2m" },
        { "session revoke --key a --key b", "--key is given twice" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        outcome_check(rows[i][0], rows[i][1]);
    }
}

static void names_check(const struct command *row, const char *names)
{
    for (struct slice rest = slice_str(names != NULL ? names : ""); rest.len > 0;) {
        assert_non_null(command_family_option_find(row, command_list_take(&rest, ' ')));
    }
}

static void the_table_is_well_formed(void **state)
{
    (void)state;
    for (const struct command *row = command_table + 1; row->name != NULL; row++) {
        const size_t parent_len = strlen(command_parent(row)->name);
        assert_ptr_equal(command_last_word(row), row->name + parent_len + (parent_len > 0));
        assert_true(row->kind != COMMAND_KIND_TOPIC || command_next_child(row, NULL) != NULL);
        names_check(row, row->tolerated);
        names_check(row, row->repeatable);
        const struct command_option_list options = command_options_of(row);
        for (unsigned i = 0; i < options.count; i++) {
            assert_ptr_equal(command_option_find(row, slice_str(options.items[i]->name)), options.items[i]);
        }
    }
}

/* Appends the arguments of a valid line. A value that begins with '_' is never rewritten as a bucket or a duration. */
static void arguments_write(const struct command *row, uint64_t *random, struct enc *out)
{
    for (unsigned i = 0;; i++) {
        struct command_argument argument = command_argument_at(row, i);
        if (argument.placeholder.len == 0 || (!argument.is_required && fixture_random(random) % 2 == 0)) {
            break;
        }
        const struct slice choice = command_list_take(&argument.placeholder, '|');
        if (argument.is_choice) {
            enc_format(out, " %.*s", (int)choice.len, (const char *)choice.data);
        } else {
            enc_format(out, " _%u", i);
        }
    }
    enc_u8(out, 0);
}

static void random_line_check(const struct command *row, uint64_t *random)
{
    static const char *const values[] = { "_", "_a=b", "--help", "--", "-" };
    struct enc arguments = ENC_INIT, line = ENC_INIT, expected = ENC_INIT;
    arguments_write(row, random, &arguments);
    char *words = mem_format("%s%s", row->name, (const char *)arguments.data), *rest = words;
    enc_format(&expected, "%s:%s", row->name, (const char *)arguments.data);
    const struct command_option_list options = command_options_of(row);
    for (unsigned i = options.count; i-- > 0;) {
        const struct command_option *option = options.items[i];
        if (strcmp(option->name, "--help") == 0 || (!option->is_required && fixture_random(random) % 2 == 0)) {
            continue;
        }
        /* Common options can come anywhere, and the others anywhere after the command's name. */
        const bool is_anywhere = i >= options.own_count && command_parent(row)->kind != COMMAND_KIND_PROGRAM;
        while (rest != NULL && ((!is_anywhere && rest < words + strlen(row->name)) || fixture_random(random) % 3 == 0)) {
            enc_format(&line, " %s", strsep(&rest, " "));
        }
        const char *value = option->value[0] != '\0' ? values[fixture_random(random) % 5] : "";
        enc_format(&line, " %s%c%s", option->name, value[0] != '\0' && fixture_random(random) % 2 == 0 ? '=' : ' ', value);
        enc_format(&expected, " %s=%s", option->name, value);
    }
    enc_format(&line, " %s", rest != NULL ? rest : "");
    enc_u8(&line, 0);
    enc_u8(&expected, 0);
    outcome_check((const char *)line.data, (const char *)expected.data);
    mem_free(words);
    enc_free(&arguments);
    enc_free(&line);
    enc_free(&expected);
}

static void every_valid_line_comes_back(void **state)
{
    (void)state;
    uint64_t random = 39;
    for (const struct command *row = command_table; row->name != NULL; row++) {
        for (unsigned round = 0; round < 20 && row->kind == COMMAND_KIND_PARSED; round++) {
            random_line_check(row, &random);
        }
    }
}

static void any_line_is_accepted_or_explained(void **state)
{
    (void)state;
    static const char *const odd[] = { "--", "-", "--=", "-h", "rm", "s3://", "s3:///", "99999999999999999999d", "1s", "\xff" };
    uint64_t random = 40;
    for (const struct command *row = command_table; row->name != NULL; row++) {
        const struct command_option_list options = command_options_of(row);
        for (unsigned round = 0; round < 20; round++) {
            struct enc line = ENC_INIT;
            const uint64_t name_at = fixture_random(&random) % 2, count = 2 + fixture_random(&random) % 5;
            for (unsigned i = 0; i < count; i++) {
                const uint64_t pick = fixture_random(&random) % (options.count + sizeof(odd) / sizeof(odd[0]));
                const char *word = pick < options.count ? options.items[pick]->name : odd[pick - options.count];
                enc_format(&line, " %s", i == name_at ? row->name : word);
            }
            enc_u8(&line, 0);
            char *outcome = outcome_of((const char *)line.data);
            assert_true(outcome[0] != '\0' && outcome[0] != ':');
            mem_free(outcome);
            enc_free(&line);
        }
    }
}

static void letters_of(const struct command *row, char letters[COMMAND_OPTIONS_MAX + 1])
{
    const struct command_option_list options = command_options_of(row);
    for (unsigned i = 0; i < options.count; i++) {
        const char *alias = options.items[i]->alias;
        if (alias != NULL && alias[1] != '-') {
            assert_int_equal(strlen(alias), 2);
            assert_string_equal(options.items[i]->value, "");
            *letters++ = alias[1];
        }
    }
    *letters = '\0';
}

/* The group stands before the last word of the command's name, or after its arguments. */
static char *outcome_with(const struct command *row, const struct enc *group, bool is_early)
{
    const char *last = command_last_word(row);
    const int early_len = is_early && last != row->name ? (int)group->len : 0;
    char *line = mem_format("%.*s%.*s %s a b %.*s", (int)(last - row->name), row->name, early_len, (const char *)group->data, last,
                            (int)group->len - early_len, (const char *)group->data);
    char *outcome = outcome_of(line);
    mem_free(line);
    return outcome;
}

static void letter_group_check(const struct command *row, const char *letters, uint64_t *random)
{
    struct enc joined = ENC_INIT, apart = ENC_INIT;
    enc_u8(&joined, '-');
    for (uint64_t left = 2 + fixture_random(random) % 20; left > 0; left--) {
        const char letter = letters[fixture_random(random) % strlen(letters)];
        enc_u8(&joined, (uint8_t)letter);
        enc_format(&apart, "-%c ", letter);
    }
    const bool is_early = fixture_random(random) % 2 == 0;
    char *of_joined = outcome_with(row, &joined, is_early), *of_apart = outcome_with(row, &apart, is_early);
    assert_string_equal(of_joined, of_apart);
    joined.data[1 + fixture_random(random) % (joined.len - 1)] = 'Z';
    char *of_wrong = outcome_with(row, &joined, false);
    if (strstr(of_wrong, "unknown") != of_wrong) {
        fail_msg("a wrong letter for '%s' gives \"%s\"", row->name, of_wrong);
    }
    mem_free(of_wrong);
    mem_free(of_joined);
    mem_free(of_apart);
    enc_free(&joined);
    enc_free(&apart);
}

static void joined_letters_mean_the_same_as_single_ones(void **state)
{
    (void)state;
    uint64_t random = 41;
    for (const struct command *row = command_table; row->name != NULL; row++) {
        char letters[COMMAND_OPTIONS_MAX + 1];
        letters_of(row, letters);
        for (unsigned round = 0; round < 20 && row->kind == COMMAND_KIND_PARSED; round++) {
            letter_group_check(row, letters, &random);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(examples),
        cmocka_unit_test(the_table_is_well_formed),
        cmocka_unit_test(every_valid_line_comes_back),
        cmocka_unit_test(joined_letters_mean_the_same_as_single_ones),
        cmocka_unit_test(any_line_is_accepted_or_explained),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
