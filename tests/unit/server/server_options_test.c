/*
 * Goal: the configuration file says what the flags say, flags come before it, and what is wrong is named with file and line;
 * the example that is shipped is good for each role; the rows of the table are whole.
 * Method: files of our own in a temporary folder; deploy/debian/cairn.ini with its comments taken away.
 */
#include "common/base/mem.h"
#include "server/config/option_rows.h"

#include <regex.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#define ARGUMENTS_MAX 16

static char folder[64], config[96], secret[96];

static void file_write(const char *path, const char *text)
{
    FILE *out = fopen(path, "we");
    assert_non_null(out);
    assert_true(fputs(text, out) >= 0);
    assert_int_equal(fclose(out), 0);
}

/* Parses `cairn COMMAND --config CONFIG arguments...` with the file's text; the arguments end with NULL. */
static enum errc parse(enum server_command command, const char *text, struct server_options *options, struct error *e, ...)
{
    static char words[ARGUMENTS_MAX][128]; /* options borrow it */
    char *argv[ARGUMENTS_MAX + 1] = { words[0], words[1], words[2] };
    int argc = 3;
    va_list list;
    file_write(config, text);
    (void)snprintf(words[0], sizeof(words[0]), "cairn");
    (void)snprintf(words[1], sizeof(words[1]), "--config");
    (void)snprintf(words[2], sizeof(words[2]), "%s", config);
    va_start(list, e);
    for (const char *word = va_arg(list, const char *); word != NULL; word = va_arg(list, const char *)) {
        assert_true(argc < ARGUMENTS_MAX);
        (void)snprintf(words[argc], sizeof(words[argc]), "%s", word);
        argv[argc] = words[argc];
        argc++;
    }
    va_end(list);
    *e = (struct error)ERROR_INIT;
    return server_options_parse(command, argc, argv, options, e);
}

static void refused_at(enum server_command command, const char *text, unsigned line, const char *word)
{
    struct server_options options;
    struct error e;
    char where[128];
    (void)snprintf(where, sizeof(where), "%s:%u: ", config, line);
    assert_int_equal(parse(command, text, &options, &e, NULL), ERRC_INVALID);
    if (strncmp(e.text, where, strlen(where)) != 0 || strstr(e.text, word) == NULL) {
        fail_msg("'%s' is not '%s' with '%s'", e.text, where, word);
    }
    server_options_close(&options);
}

static void file_says_what_flags_say(void **state)
{
    (void)state;
    struct server_options options;
    struct error e;
    assert_int_equal(parse(SERVER_ALL,
                           "# comment\n[gateway]\nnonsense = 1\n[server]\n  dir =  /a b  \r\ndir=/c;d\nerasure = 1+1\nany-region = yes\n"
                           "metrics-auth=off\nwebsite-listen=:3\nwebsite-domain=a\nwebsite-domain=b\n; comment\n[common]\nregion = eu-1\ns3-listen = [::1]:1\n\n[server]\ns3-listen = :2",
                           &options, &e, NULL), ERRC_OK);
    assert_int_equal(options.dir_count, 2);
    assert_string_equal(options.dirs[0], "/a b");
    assert_string_equal(options.dirs[1], "/c;d");
    assert_true(options.has_erasure && options.erasure_k == 1 && options.erasure_m == 1);
    assert_true(options.any_region && !options.metrics_auth);
    assert_string_equal(options.region, "eu-1");
    assert_int_equal(options.s3_listen.port, 2);
    assert_int_equal(options.admin_listen.port, 9001);
    assert_int_equal(options.website_listen.port, 3);
    assert_int_equal(options.website_domain_count, 2);
    assert_string_equal(options.website_domains[1], "b");
    server_options_close(&options);
}

static void quotes_and_letter_case_do_not_matter(void **state)
{
    (void)state;
    struct server_options options;
    struct error e;
    const char *text = "[Common]\nREGION = \"eu-1\"\n[SERVER]\nDir = '/a b '\ndir = \"/c\ndir = /d\"e\"\nS3-Listen = \":2\"\nthreads='3'\n";
    assert_int_equal(parse(SERVER_ALL, text, &options, &e, NULL), ERRC_OK);
    assert_string_equal(options.region, "eu-1");
    assert_int_equal(options.dir_count, 3);
    assert_string_equal(options.dirs[0], "/a b ");
    assert_string_equal(options.dirs[1], "\"/c"); /* a quote that ends nothing is part of the name */
    assert_string_equal(options.dirs[2], "/d\"e\"");
    assert_int_equal(options.s3_listen.port, 2);
    assert_int_equal(options.threads, 3);
    server_options_close(&options);
    refused_at(SERVER_ALL, "[server]\ndir = /d\nREGION = a\nregion = b\n", 4, "before");
    refused_at(SERVER_ALL, "[server]\ndir = \"\"\n", 2, "empty");
    refused_at(SERVER_ALL, "[server]\na-key-that-is-longer-than-any-key-of-this-program-could-ever-come-to-be = b\n", 2, "unknown key 'a-key");
}

static void flags_come_first(void **state)
{
    (void)state;
    struct server_options options;
    struct error e;
    const char *text = "[common]\nregion = a\ndomain = c\n[server]\ndomain = d1\ndomain = d2\ndir = /d1\ndir = /d2\nthreads = 3\n"
                       "metrics-auth = yes\nany-region = yes\n";
    assert_int_equal(parse(SERVER_ALL, text, &options, &e, NULL), ERRC_OK);
    assert_int_equal(options.domain_count, 2); /* those of [common] are replaced */
    server_options_close(&options);
    assert_int_equal(parse(SERVER_ALL, text, &options, &e, "--domain=x", "--region", "b", "--metrics-auth=no", "/d3", "--domain", "y",
                           "/d4", "/d5", NULL), ERRC_OK);
    assert_int_equal(options.domain_count, 2);
    assert_string_equal(options.domains[0], "x");
    assert_string_equal(options.domains[1], "y");
    assert_int_equal(options.dir_count, 3);
    assert_string_equal(options.dirs[0], "/d3");
    assert_string_equal(options.region, "b");
    assert_int_equal(options.threads, 3);
    assert_true(!options.metrics_auth && options.any_region);
    server_options_close(&options);
}

static void wrong_lines_are_named(void **state)
{
    (void)state;
    refused_at(SERVER_ALL, "[server]\ndir = /d\nthread = 3\n", 3, "'thread'");
    refused_at(SERVER_ALL, "\n\n[common]\nthreads = 300\n[server]\ndir = /d\n", 4, "256");
    refused_at(SERVER_ALL, "[server]\ndir = /d\n[sever]\n", 3, "[sever]");
    refused_at(SERVER_ALL, "[server]\ndir = /d\nregion = a\nregion = b\n", 4, "before");
    refused_at(SERVER_ALL, "[server]\ndir /d\n", 2, "KEY = VALUE");
    refused_at(SERVER_ALL, "[server]\n= d\n", 2, "KEY = VALUE");
    refused_at(SERVER_ALL, "dir = /d\n", 1, "section");
    refused_at(SERVER_ALL, "[server\n", 1, "[NAME]");
    refused_at(SERVER_ALL, "[\n", 1, "[NAME]");
    refused_at(SERVER_ALL, "[ ]\n", 1, "[NAME]");
    refused_at(SERVER_ALL, "[server]\ndir =\n", 2, "empty");
    refused_at(SERVER_ALL, "[server]\nany-region = maybe\n", 2, "yes or no");
    refused_at(SERVER_ALL, "[server]\nbucket-defaults = new\n", 2, "classic|aws");
    refused_at(SERVER_ALL, "[server]\nhelp = yes\n", 2, "'help'");
    refused_at(SERVER_ALL, "[server]\nconfig = /x\n", 2, "'config'");
    refused_at(SERVER_ALL, "# as a Mac of old saves it\r[server]\rdirs = /x\r", 3, "'dirs'");
    refused_at(SERVER_ALL, "[server]\nrack = a\n", 2, "'rack'");
    refused_at(SERVER_GATEWAY, "[gateway]\njoin = 10.0.0.1:1,no_where:2\n", 2, "numeric");
    refused_at(SERVER_GATEWAY, "[gateway]\njoin = 10.0.0.256:1\n", 2, "numeric");
    refused_at(SERVER_GATEWAY, "[gateway]\njoin = a..b:1\n", 2, "numeric");
    refused_at(SERVER_METADATA, "[metadata]\nlisten = voter-0:7000\n", 2, "numeric");
    refused_at(SERVER_METADATA, "[metadata]\nadvertise = a23456789.b23456789.c23456789.d23456789.e23456789.f234567890:7000\n", 2, "64");
    refused_at(SERVER_ALL, "[server]\nstart-without =\n", 2, "empty");
    refused_at(SERVER_ALL, "[server]\ntls-cert =\n", 2, "empty");
    refused_at(SERVER_ALL, "[server]\ndomain = s3.example.org:9000\n", 2, "domain name");
    refused_at(SERVER_ALL, "[server]\ndomain = .example.org\n", 2, "domain name");
    refused_at(SERVER_METADATA, "[metadata]\nadvertise = 0.0.0.0:7000\n", 2, "reach");
    refused_at(SERVER_METADATA, "[metadata]\nadvertise = 10.0.0.1:0\n", 2, "reach");
    refused_at(SERVER_METADATA, "[metadata]\nerasure = 4\n", 2, "K+M"); /* a key of `cluster init` */
    refused_at(SERVER_METADATA, "[common]\nthreads = 300\n", 2, "256"); /* of other roles */
}

/* Of each kind that has any: the last value that is taken, and the first that is not. */
static void bounds_are_kept(void **state)
{
    (void)state;
    static const struct {
        enum server_command command;
        const char *key, *least, *most, *below, *above;
    } cases[] = {
        { SERVER_ALL, "threads", "1", "256", "0", "257" },
        { SERVER_ALL, "fsck-every", "5s", "365d", "4s", "8761h" },
        { SERVER_METADATA, "certificate-life", "10s", "365d", "9s", "366d" },
        { SERVER_METADATA, "repair-wait", "5s", "30d", "4s", "31d" },
        { SERVER_ALL, "erasure", "1+0", "16+4", "0+1", "17+1" },
        { SERVER_ALL, "s3-listen", ":0", ":65535", ":", ":65536" },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const char *const values[] = { cases[i].least, cases[i].most, cases[i].below, cases[i].above };
        for (unsigned nth = 0; nth < 4; nth++) {
            struct server_options options;
            struct error e;
            char text[128];
            (void)snprintf(text, sizeof(text), "[common]\n%s = %s\ndata = /d\nlisten = 10.0.0.1:7\n[server]\ndir = /d\n", cases[i].key,
                           values[nth]);
            if ((parse(cases[i].command, text, &options, &e, NULL) == ERRC_OK) != (nth < 2)) {
                fail_msg("%s = %s: '%s'", cases[i].key, values[nth], e.text);
            }
            server_options_close(&options);
        }
    }
}

static void every_address_is_none_to_be_reached_at(void **state)
{
    (void)state;
    struct server_options options;
    struct error e = ERROR_INIT;
    char *all[] = { "metadata", "--data", "/d", "--listen", ":7000" };
    assert_int_equal(server_options_parse(SERVER_METADATA, 5, all, &options, &e), ERRC_INVALID);
    assert_non_null(strstr(e.text, "--advertise"));
    server_options_close(&options);
    char *told[] = { "metadata", "--data", "/d", "--listen", ":7000", "--advertise", "10.0.0.1:7000" };
    assert_int_equal(server_options_parse(SERVER_METADATA, 7, told, &options, &e), ERRC_OK);
    server_options_close(&options);
}

/* Random hosts, against the same rule as a regular expression; what is taken is told as it was given. */
static void names_of_hosts_are_taken(void **state)
{
    static const char alphabet[] = "aZ7-._ ";
    unsigned seed = 1, taken = 0;
    regex_t rule;
    (void)state;
    assert_int_equal(regcomp(&rule, "^([aZ7]([aZ7-]*[aZ7])?[.])*[aZ]([aZ7-]*[aZ7])?:1$", REG_EXTENDED | REG_NOSUB), 0);
    for (unsigned round = 0; round < 20000; round++) {
        char text[16] = "", told[SERVER_ADDRESS_TEXT_BYTES];
        struct server_address address;
        size_t len = 1 + round % 6; /* too short for a numeric one */
        for (size_t i = 0; i < len; i++) {
            text[i] = alphabet[(size_t)rand_r(&seed) % (sizeof(alphabet) - 1)];
        }
        memcpy(text + len, ":1", 3);
        bool is_taken = server_address_parse_named(text, &address, NULL) == ERRC_OK;
        assert_int_equal(is_taken, regexec(&rule, text, 0, NULL, 0) == 0);
        if (is_taken) {
            server_address_text(&address, told);
            assert_string_equal(told, text);
            taken++;
        }
    }
    regfree(&rule);
    assert_true(taken > 0);
}

static void bytes_that_are_no_text_are_refused(void **state)
{
    (void)state;
    struct option_file file;
    struct error e = ERROR_INIT;
    assert_int_equal(option_file_parse("[a]\nb=\0c\n", 9, "f", OPTION_SYNTAX_INI, &file, &e), ERRC_INVALID);
    assert_string_equal(e.text, "f:2: found a NUL byte: this is not a text file");
    e = (struct error)ERROR_INIT;
    char *many = mem_zalloc(8 * OPTION_FILE_ENTRIES_MAX);
    memcpy(many, "[a]\n", 4);
    for (size_t i = 0; i < OPTION_FILE_ENTRIES_MAX; i++) {
        memcpy(many + 4 + 4 * i, "b=c\n", 4);
    }
    assert_int_equal(option_file_parse(many, strlen(many), "f", OPTION_SYNTAX_INI, &file, &e), ERRC_INVALID);
    assert_non_null(strstr(e.text, "too many"));
    mem_free(many);
}

static void init_reads_the_voters_section(void **state)
{
    (void)state;
    struct server_options options;
    struct error e;
    const char *text = "[metadata]\ndata = /v\nlisten = 127.0.0.1:7\nadmin-listen = :5\nerasure = 2+1\n";
    assert_int_equal(parse(SERVER_CLUSTER_INIT, text, &options, &e, NULL), ERRC_OK);
    assert_string_equal(options.data, "/v");
    assert_true(options.has_erasure && options.admin_listen.port == 9001);
    server_options_close(&options);
    assert_int_equal(parse(SERVER_METADATA, text, &options, &e, NULL), ERRC_OK);
    assert_true(!options.has_erasure && options.admin_listen.port == 5);
    server_options_close(&options);
}

static void token_comes_from_a_file(void **state)
{
    (void)state;
    struct server_options options;
    struct error e;
    char text[256];
    (void)snprintf(text, sizeof(text), "[gateway]\ndata = /g\njoin = 10.0.0.1:7\ntoken-file = %s\n", secret);
    assert_int_equal(parse(SERVER_GATEWAY, text, &options, &e, NULL), ERRC_OK); /* used and removed */
    assert_null(options.token);
    server_options_close(&options);
    file_write(secret, "the-token\n");
    assert_int_equal(parse(SERVER_GATEWAY, text, &options, &e, NULL), ERRC_OK);
    assert_string_equal(options.token, "the-token");
    server_options_close(&options);
    assert_int_equal(parse(SERVER_GATEWAY, text, &options, &e, "--token", "other", NULL), ERRC_OK);
    assert_string_equal(options.token, "other");
    server_options_close(&options);
    const char *const bad[] = { "", "\n", "two words\n", "two\nlines\n" };
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        file_write(secret, bad[i]);
        assert_int_equal(parse(SERVER_GATEWAY, text, &options, &e, NULL), ERRC_INVALID);
        assert_non_null(strstr(e.text, secret));
        server_options_close(&options);
    }
    assert_int_equal(unlink(secret), 0);
}

static void a_token_does_not_stay_on_the_command_line(void **state)
{
    (void)state;
    struct server_options options;
    struct error e;
    char words[][32] = { "gateway", "--data", "/g", "--join", ":7", "--token", "the-secret", "--token=the-secret" };
    char *apart[] = { words[0], words[1], words[2], words[3], words[4], words[5], words[6] };
    char *joined[] = { words[0], words[1], words[2], words[3], words[4], words[7] };
    assert_int_equal(server_options_parse(SERVER_GATEWAY, 7, apart, &options, &e), ERRC_OK);
    assert_string_equal(options.token, "the-secret");
    assert_string_equal(apart[6], "xxxxxxxxxx");
    server_options_close(&options);
    assert_int_equal(server_options_parse(SERVER_GATEWAY, 6, joined, &options, &e), ERRC_OK);
    assert_string_equal(options.token, "the-secret");
    assert_string_equal(joined[5], "--token=xxxxxxxxxx");
    server_options_close(&options);
}

static void a_token_wants_voters_to_ask(void **state)
{
    (void)state;
    struct server_options options;
    struct error e;
    assert_int_equal(parse(SERVER_GATEWAY, "[gateway]\ndata = /g\ntoken = t\n", &options, &e, NULL), ERRC_INVALID);
    assert_non_null(strstr(e.text, "--join"));
    server_options_close(&options);
    assert_int_equal(parse(SERVER_GATEWAY, "[common]\njoin = :1,:2\n[gateway]\ndata = /g\n", &options, &e, NULL), ERRC_OK);
    assert_int_equal(options.join_count, 2);
    server_options_close(&options);
}

static char *file_text(const char *path)
{
    char *text = mem_zalloc(1 << 16);
    FILE *in = fopen(path, "re");
    assert_non_null(in);
    assert_true(fread(text, 1, (1 << 16) - 1, in) > 0);
    assert_int_equal(fclose(in), 0);
    return text;
}

/* "#key = value" becomes "key = value"; "# Words" stay comments. */
static void comments_open(char *text)
{
    for (char *line = text; line != NULL && *line != '\0';) {
        if (line[0] == '#' && line[1] >= 'a' && line[1] <= 'z') {
            line[0] = ' ';
        }
        line = strchr(line, '\n');
        line = line != NULL ? line + 1 : NULL;
    }
}

static void shipped_example_is_good_for_each_role(void **state)
{
    (void)state;
    static const enum server_command commands[] = { SERVER_ALL, SERVER_METADATA, SERVER_STORAGE_NODE, SERVER_GATEWAY };
    char *text = file_text("../deploy/debian/cairn.ini");
    comments_open(text);
    *strstr(text, " start-without =") = '#'; /* it excludes the key cluster */
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        struct server_options options;
        struct error e;
        if (parse(commands[i], text, &options, &e, NULL) != ERRC_OK) {
            fail_msg("%s", e.text);
        }
        server_options_close(&options);
    }
    mem_free(text);
}

/* What the parsers and the pages take for granted. */
static void rows_are_whole(void **state)
{
    (void)state;
    unsigned count = 0;
    for (const struct option_row *row = option_rows; row->name != NULL; row++, count++) {
        char help[OPTION_HELP_BYTES] = "";
        bool has_bounds = row->kind == OPTION_NUMBER || row->kind == OPTION_DURATION || row->kind == OPTION_SIZE;
        bool knows_members = row->kind == OPTION_CODE || row->kind == OPTION_SMALL_CLASSES;
        assert_true((row->argument == NULL) == (row->kind == OPTION_SWITCH));
        assert_true((row->least != NULL) == has_bounds && (row->most != NULL) == has_bounds);
        assert_true((row->member == 0) == knows_members);
        assert_true((row->list_count == 0) == (row->list_max == 0));
        if (row->help != NULL) {
            option_row_help(row, help);
            assert_true(strlen(help) + 1 < sizeof(help)); /* nothing was cut off */
        }
        for (const struct option_row *other = option_rows; other < row; other++) {
            assert_true((other->commands & row->commands) == 0 || strcmp(other->name, row->name) != 0);
        }
    }
    assert_true(count > 0 && count < OPTION_ROWS_MAX);
}

static int folder_make(void **state)
{
    (void)state;
    (void)snprintf(folder, sizeof(folder), "/tmp/cairn-options-XXXXXX");
    if (mkdtemp(folder) == NULL) {
        return -1;
    }
    (void)snprintf(config, sizeof(config), "%s/cairn.ini", folder);
    (void)snprintf(secret, sizeof(secret), "%s/token", folder);
    return 0;
}

static int folder_remove(void **state)
{
    (void)state;
    return unlink(config) == 0 && rmdir(folder) == 0 ? 0 : -1;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(file_says_what_flags_say),
        cmocka_unit_test(quotes_and_letter_case_do_not_matter),
        cmocka_unit_test(flags_come_first),
        cmocka_unit_test(wrong_lines_are_named),
        cmocka_unit_test(bounds_are_kept),
        cmocka_unit_test(every_address_is_none_to_be_reached_at),
        cmocka_unit_test(names_of_hosts_are_taken),
        cmocka_unit_test(bytes_that_are_no_text_are_refused),
        cmocka_unit_test(init_reads_the_voters_section),
        cmocka_unit_test(token_comes_from_a_file),
        cmocka_unit_test(a_token_does_not_stay_on_the_command_line), cmocka_unit_test(a_token_wants_voters_to_ask),
        cmocka_unit_test(shipped_example_is_good_for_each_role), cmocka_unit_test(rows_are_whole),
    };
    return cmocka_run_group_tests(tests, folder_make, folder_remove);
}
